//! Substitutes `$VAR` and `${VAR}` in all of Compose's forms.

use crate::place::{Error, child_key};
use crate::report::Report;
use crate::tree::{Kind, Node, Style};

const NESTING_MAX: usize = 16;
const MALFORMED: &str =
    "expected ${NAME}, ${NAME:-default}, ${NAME:?message} or ${NAME:+text}; write $$ for a literal $";

/// Returns the value of a variable.
pub(crate) type Lookup<'a> = &'a dyn Fn(&str) -> Option<String>;

/// The substitution in one value.
pub(crate) struct Substitution<'a> {
    pub(crate) lookup: Lookup<'a>,
    pub(crate) report: &'a Report,
    /// Attaches the position of the value to a message.
    pub(crate) locate: &'a dyn Fn(String) -> Error,
}

impl Substitution<'_> {
    /// Returns `text` with its variables replaced, or reports an error.
    pub(crate) fn apply(&self, text: &str) -> Option<String> {
        let mut output = String::new();
        let result = self.expand(text, &mut output, 0);
        result.map_err(|message| self.report.error((self.locate)(message))).ok().map(|()| output)
    }

    fn expand(&self, mut text: &str, output: &mut String, depth: usize) -> Result<(), String> {
        if depth > NESTING_MAX {
            return Err(format!("expected at most {NESTING_MAX} levels of nested variables"));
        }
        while let Some((before, after)) = text.split_once('$') {
            output.push_str(before);
            let (name, rest) = split_name(after);
            text = if let Some(inner) = after.strip_prefix('{') {
                let end = closing_brace(inner).ok_or(MALFORMED)?;
                self.braced(&inner[..end], output, depth)?;
                &inner[end + 1..]
            } else if name.is_empty() {
                output.push('$');
                after.strip_prefix('$').unwrap_or(after)
            } else {
                self.braced(name, output, depth)?;
                rest
            };
        }
        output.push_str(text);
        Ok(())
    }

    /// Expands what stands between `${` and `}`.
    fn braced(&self, inner: &str, output: &mut String, depth: usize) -> Result<(), String> {
        let (name, rest) = split_name(inner);
        if name.is_empty() || rest == ":" {
            return Err(MALFORMED.to_owned());
        }
        let value = (self.lookup)(name).filter(|value| !(rest.starts_with(':') && value.is_empty()));
        self.report.charge(value.as_ref().map_or(32, String::len))?;
        let mut rest = rest.strip_prefix(':').unwrap_or(rest).chars();
        match (rest.next(), value) {
            (None | Some('-' | '?'), Some(value)) => output.push_str(&value),
            (None, None) => {
                self.report.warn((self.locate)(format!("the variable {name} is not set, so it is left blank")));
            }
            (Some('-'), None) | (Some('+'), Some(_)) => self.expand(rest.as_str(), output, depth + 1)?,
            (Some('+'), None) => {}
            (Some('?'), None) => {
                let mut reason = String::new();
                self.expand(rest.as_str(), &mut reason, depth + 1)?;
                let reason = if reason.is_empty() { reason } else { format!(" ({reason})") };
                return Err(format!("the variable {name} needs a value{reason}; set it in the environment or in .env"));
            }
            _ => return Err(MALFORMED.to_owned()),
        }
        Ok(())
    }
}

fn split_name(text: &str) -> (&str, &str) {
    if text.starts_with(|c: char| c.is_ascii_digit()) {
        return ("", text);
    }
    text.split_at(text.find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(text.len()))
}

/// Finds the brace that closes `${`. As in Compose, the last brace does so if they are unbalanced.
fn closing_brace(text: &str) -> Option<usize> {
    let mut open = 1_usize;
    for (index, byte) in text.bytes().enumerate() {
        match byte {
            b'{' => open += 1,
            b'}' if open == 1 => return Some(index),
            b'}' => open -= 1,
            _ => {}
        }
    }
    text.rfind('}')
}

/// Substitutes in all values below `node`, but not in keys.
pub(crate) fn substitute(node: &mut Node, key: &str, report: &Report) {
    match &mut node.kind {
        Kind::Scalar(text, style) if text.contains('$') => {
            let style = if *style == Style::Plain { Style::Substituted } else { *style };
            let text = text.clone();
            let lookup = &|name: &str| node.origin.variables.get(name).cloned();
            let result = Substitution { lookup, report, locate: &|message| node.error(key, message) }.apply(&text);
            node.kind = result.map_or(Kind::Scalar(text, Style::Failed), |text| Kind::Scalar(text, style));
        }
        Kind::Scalar(..) => {}
        Kind::List(items) => {
            for (index, item) in items.iter_mut().enumerate() {
                substitute(item, &format!("{key}[{index}]"), report);
            }
        }
        Kind::Map(entries) => {
            for (name, value) in entries {
                substitute(value, &child_key(key, name), report);
            }
        }
    }
}
