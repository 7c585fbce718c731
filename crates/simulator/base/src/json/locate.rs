//! Finds the place in a JSON text that a path refers to. The text is known to be valid JSON.

/// A place in a text: line and column, both counted from 1, columns in characters.
pub type Place = (usize, usize);

/// Settings for which a text lists several alternatives. Paths do not contain the number of the alternative.
pub trait Alternatives {
    /// Whether a field of this name holds alternatives instead of a setting.
    fn holds(&self, name: &str) -> bool;
    /// The alternative that was chosen at this path, at this depth of nested alternatives.
    fn taken(&self, path: &str, depth: usize) -> Option<usize>;
}

/// No alternatives.
impl Alternatives for () {
    fn holds(&self, _: &str) -> bool {
        false
    }

    fn taken(&self, _: &str, _: usize) -> Option<usize> {
        None
    }
}

/// Returns the place that `path` (such as `faults.timeline[2].who`) refers to: the field's name if the path ends in a
/// field, otherwise the item. If the text ends earlier than the path, returns the last place on the way. The path need
/// not name the alternative of an open setting, because `open` knows which one was chosen.
#[must_use]
pub fn locate(text: &str, path: &str, open: &dyn Alternatives) -> Place {
    let mut walk = Walk { text, at: 0, depth: 0 };
    walk.blanks();
    let offset = walk.descend(path, 0, open);
    line_and_column(text, offset)
}

/// Returns the line and column of a byte offset.
#[must_use]
pub fn line_and_column(text: &str, offset: usize) -> Place {
    let before = &text[..offset.min(text.len())];
    let line = before.bytes().filter(|&byte| byte == b'\n').count() + 1;
    let column = before.rsplit('\n').next().map_or(0, |tail| tail.chars().count()) + 1;
    (line, column)
}

struct Walk<'a> {
    text: &'a str,
    at: usize,
    /// Current depth of nested alternatives of one open setting.
    depth: usize,
}

impl Walk<'_> {
    fn peek(&self) -> u8 {
        self.text.as_bytes().get(self.at).copied().unwrap_or(0)
    }

    fn blanks(&mut self) {
        while matches!(self.peek(), b' ' | b'\t' | b'\n' | b'\r' | b',' | b':') {
            self.at += 1;
        }
    }

    /// Continues from the value that begins here, along `path[done..]`. Returns the offset that the path refers to.
    fn descend(&mut self, path: &str, done: usize, open: &dyn Alternatives) -> usize {
        let start = self.at;
        let found = match self.peek() {
            b'{' => self.member(path, done, open),
            b'[' => self.nth(path, done, open),
            _ => None,
        };
        found.unwrap_or(start)
    }

    fn nth(&mut self, path: &str, done: usize, open: &dyn Alternatives) -> Option<usize> {
        let (n, length) = index(&path[done..])?;
        self.depth = 0;
        self.item(n).then(|| self.descend(path, done + length, open))
    }

    fn member(&mut self, path: &str, done: usize, open: &dyn Alternatives) -> Option<usize> {
        let rest = path[done..].strip_prefix('.').unwrap_or(&path[done..]);
        let skipped = path.len() - rest.len();
        // A name may itself contain a dot, such as the name of a zone. The longest name that fits is used.
        let mut best: Option<(String, usize, usize)> = None;
        let mut alternatives: Option<usize> = None;
        self.members(|name, at, value| {
            let ends = |tail: &str| matches!(tail.bytes().next(), None | Some(b'.' | b'['));
            let fits = !rest.is_empty() && rest.strip_prefix(name).is_some_and(ends);
            if fits && best.as_ref().is_none_or(|(longest, ..)| longest.len() < name.len()) {
                best = Some((name.to_owned(), at, value));
            }
            if open.holds(name) {
                alternatives = Some(value);
            }
        });
        if let Some((name, at, value)) = best {
            self.at = value;
            self.depth = 0;
            let deeper = self.descend(path, skipped + name.len(), open);
            return Some(if deeper == value { at } else { deeper });
        }
        // The path refers to the setting after one alternative was chosen; the text lists several.
        self.at = alternatives?;
        let alternatives = self.at;
        let chosen = open.taken(&path[..done], self.depth)?;
        self.depth += 1;
        Some(if self.item(chosen) { self.descend(path, done, open) } else { alternatives })
    }

    /// Visits the members of the object that begins here, with the name, the offset of the name, and the offset of the
    /// value.
    fn members(&mut self, mut visit: impl FnMut(&str, usize, usize)) {
        self.at += 1;
        self.blanks();
        while self.at < self.text.len() && self.peek() != b'}' {
            let key = self.at;
            self.skip();
            let name: String = serde_json::from_str(&self.text[key..self.at]).unwrap_or_default();
            self.blanks();
            visit(&name, key, self.at);
            self.skip();
            self.blanks();
        }
        self.at += 1;
    }

    /// Moves to the `n`-th item of the list that begins here. Returns whether it exists.
    fn item(&mut self, n: usize) -> bool {
        if self.peek() != b'[' {
            return false;
        }
        self.at += 1;
        self.blanks();
        for _ in 0..n {
            if self.peek() == b']' {
                return false;
            }
            self.skip();
            self.blanks();
        }
        self.peek() != b']'
    }

    /// Skips the value that begins here.
    fn skip(&mut self) {
        match self.peek() {
            b'"' => self.skip_string(),
            b'{' | b'[' => self.skip_nested(),
            _ => {
                while self.at < self.text.len()
                    && !matches!(self.peek(), b',' | b'}' | b']' | b' ' | b'\n' | b'\r' | b'\t')
                {
                    self.at += 1;
                }
            }
        }
    }

    fn skip_string(&mut self) {
        self.at += 1;
        while self.at < self.text.len() && self.peek() != b'"' {
            self.at += if self.peek() == b'\\' { 2 } else { 1 };
        }
        self.at += 1;
    }

    fn skip_nested(&mut self) {
        let mut depth = 0usize;
        while self.at < self.text.len() {
            match self.peek() {
                b'"' => {
                    self.skip_string();
                    continue;
                }
                b'{' | b'[' => depth += 1,
                b'}' | b']' => depth -= 1,
                _ => {}
            }
            self.at += 1;
            if depth == 0 {
                return;
            }
        }
    }
}

/// Returns the index at the start of a path, and the length of its text.
fn index(rest: &str) -> Option<(usize, usize)> {
    let (number, _) = rest.strip_prefix('[')?.split_once(']')?;
    Some((number.parse().ok()?, number.len() + 2))
}
