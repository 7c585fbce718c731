//! Finds the variables that a line names.

use std::ops::Range;

use seedstorm_application::secrets::Syntax;

/// A use of a variable: `$NAME`, `${NAME…}`, or `~` for `HOME`.
pub(super) struct Reference<'a> {
    pub(super) name: &'a str,
    pub(super) range: Range<usize>,
    /// Whether it says what an unset variable means, as `${NAME:-default}` does.
    pub(super) has_default: bool,
    /// Whether it is `$NAME` or `${NAME}` in capitals. Only these count in a request, which may have words such as
    /// `$set`.
    pub(super) is_simple: bool,
}

fn is_in_name(char: char) -> bool {
    char.is_ascii_alphanumeric() || char == '_'
}

impl Reference<'_> {
    /// Whether a line sets this variable itself.
    pub(super) fn is_assigned_in(&self, line: &str) -> bool {
        line.match_indices(self.name).any(|(start, name)| {
            let (before, after) = (&line[..start], &line[start + name.len()..]);
            let is_read = ["for ", "read ", "read -r "].iter().any(|word| before.ends_with(word));
            !before.ends_with(is_in_name) && (after.starts_with('=') || is_read && !after.starts_with(is_in_name))
        })
    }
}

/// The variable whose `$` is at this position.
fn variable_at(line: &str, start: usize) -> Option<Reference<'_>> {
    let after = &line[start + 1..];
    let braced = after.strip_prefix('{').and_then(|rest| rest.split_once('}')).map(|(inner, _)| inner);
    let text = braced.map_or(after, |inner| inner.trim_start_matches('#'));
    let (name, rest) = text.split_at(text.find(|char| !is_in_name(char)).unwrap_or(text.len()));
    name.starts_with(|first: char| !first.is_ascii_digit()).then(|| Reference {
        name,
        range: start..start + 1 + braced.map_or(name.len(), |inner| inner.len() + 2),
        has_default: braced.is_some() && rest.trim_start_matches(':').starts_with(['-', '=', '+']),
        is_simple: braced.is_none_or(|inner| inner == name) && !name.contains(char::is_lowercase),
    })
}

/// The home directory, if the `~` at this position begins a path.
fn home_at(line: &str, start: usize) -> Option<Reference<'_>> {
    let separates = |char: Option<char>| char.is_none_or(|char| char.is_whitespace() || "=:;&|()<>'\"".contains(char));
    let next = line[start + 1..].chars().next();
    let is_path = separates(line[..start].chars().next_back()) && (next == Some('/') || separates(next));
    is_path.then_some(Reference { name: "HOME", range: start..start + 1, has_default: true, is_simple: false })
}

/// The variables of a line, in order. Those in single quotes count too, because `sh -c` may get that text.
pub(super) fn references(line: &str) -> Vec<Reference<'_>> {
    let at = |(start, sign)| if sign == "$" { variable_at(line, start) } else { home_at(line, start) };
    line.match_indices(['$', '~']).filter_map(at).collect()
}

/// Whether the credential at this place of a text only says where its value comes from, as in `--password $P`.
pub(super) fn is_reference(text: &str, range: &Range<usize>, syntax: Syntax) -> bool {
    let credential = &text[range.clone()];
    if syntax == Syntax::Command {
        let is_expanded = credential.starts_with(['$', '`']) || credential.starts_with("~/");
        return is_expanded && !text[..range.start].ends_with('\'');
    }
    references(credential).first().is_some_and(|it| it.is_simple && it.range.len() == credential.len())
}
