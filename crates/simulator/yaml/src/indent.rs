//! Indents the continuation lines of brackets and quoted strings.
//!
//! YAML requires these lines to be indented more than their key. Compose does not, and many files rely on that:
//!
//! ```yaml
//! command: [
//!   "serve",
//! ]
//! ```
//!
//! Leading spaces have no meaning on such lines, so adding some gives valid YAML with the intended value.

use std::collections::BTreeMap;

/// Returns the repaired text and the number of spaces added to each line.
///
/// Returns nothing if the text exceeds `bytes_max`, or if a bracket or quote is never closed.
pub(crate) fn repair(text: &str, bytes_max: usize) -> Option<(String, BTreeMap<usize, usize>)> {
    let (mut output, mut added) = (String::new(), BTreeMap::new());
    let mut flow = Flow::default();
    // The column of the key or dash that owns the current value, and whether that is a plain or block scalar.
    let (mut owner, mut is_in_scalar) = (0, false);
    for (index, line) in text.split_inclusive('\n').enumerate() {
        let indent = line.len() - line.trim_start_matches(' ').len();
        if line.trim().is_empty() {
            // Blank lines end nothing.
        } else if flow.depth > 0 || flow.quote.is_some() {
            if indent <= owner {
                added.insert(index + 1, owner + 1 - indent);
                output.push_str(&" ".repeat(owner + 1 - indent));
            }
            flow.scan(line);
        } else if !(is_in_scalar && indent > owner) {
            let value = value_of(line, &mut owner);
            is_in_scalar = !value.is_empty() && !value.starts_with(['[', '{', '"', '\'', '#']);
            if !is_in_scalar {
                flow = Flow::default();
                flow.scan(value);
            }
        }
        output.push_str(line);
        if output.len() > bytes_max {
            return None;
        }
    }
    (flow.depth == 0 && flow.quote.is_none()).then_some((output, added))
}

/// Skips the dashes, key, anchor and tag of a line, and sets `owner` to the column of the key or the last dash.
fn value_of<'a>(line: &'a str, owner: &mut usize) -> &'a str {
    let line = line.trim_end();
    let mut rest = line.trim_start();
    let ends_word = |after: &&str| after.is_empty() || after.starts_with([' ', '\t']);
    while let Some(after) = rest.strip_prefix('-').filter(ends_word) {
        *owner = line.len() - rest.len();
        rest = after.trim_start();
    }
    let key_end = match rest.chars().next() {
        Some('[' | '{' | '#') | None => None,
        Some(quote @ ('"' | '\'')) => rest[1..].find(quote).map(|end| end + 2),
        _ => {
            let code = rest.split(" #").next().unwrap_or_default();
            code.match_indices(':').map(|(at, _)| at).find(|at| ends_word(&&rest[at + 1..]))
        }
    };
    if let Some(after) = key_end.and_then(|end| rest[end..].strip_prefix(':')).filter(ends_word) {
        *owner = line.len() - rest.len();
        rest = after.trim_start();
    }
    while rest.starts_with(['&', '!']) {
        rest = rest.trim_start_matches(|c: char| !c.is_whitespace()).trim_start();
    }
    rest
}

/// The brackets and the quote that are open.
#[derive(Default)]
struct Flow {
    depth: usize,
    quote: Option<char>,
    /// Whether a plain scalar has started, in which quotes are ordinary characters.
    is_in_word: bool,
}

impl Flow {
    fn scan(&mut self, line: &str) {
        let mut chars = line.chars();
        let mut previous = ' ';
        while let Some(c) = chars.next() {
            match (c, self.quote) {
                ('\\', Some('"')) => _ = chars.next(),
                (_, Some(quote)) if c == quote => self.quote = None,
                (_, Some(_)) => {}
                ('#', None) if previous.is_whitespace() => return,
                ('"' | '\'', None) if !self.is_in_word => self.quote = Some(c),
                ('[' | '{', None) => (self.depth, self.is_in_word) = (self.depth + 1, false),
                (']' | '}', None) => (self.depth, self.is_in_word) = (self.depth.saturating_sub(1), false),
                (',' | ':', None) => self.is_in_word = false,
                _ => self.is_in_word |= !c.is_whitespace(),
            }
            previous = c;
        }
    }
}
