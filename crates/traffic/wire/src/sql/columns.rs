//! Finds the values that an SQL text assigns to columns, or compares with them.

use std::ops::Range;

use super::tokens::{Class, Dialect, first};
use crate::connection::Protocol;

/// A value in an SQL text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ColumnValue<'a> {
    /// The name of its column, without its table.
    pub column: &'a str,
    /// Where it is.
    pub source: Source,
}

/// Where a statement has a value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Source {
    /// These bytes of its text are a literal, with its quotes.
    Literal(Range<usize>),
    /// It is the parameter at this position, counted from 0.
    Parameter(usize),
}

/// The words that end the expression which belongs to a column.
const ENDS: [&str; 9] = ["AND", "FROM", "LIMIT", "ON", "OR", "ORDER", "RETURNING", "WHEN", "WHERE"];
const COMPARISONS: [&str; 6] = ["=", "<>", "!=", "IN", "LIKE", "ILIKE"];

fn is_any(word: &str, list: &[&str]) -> bool {
    list.iter().any(|it| it.eq_ignore_ascii_case(word))
}

/// What has been read of a text.
#[derive(Default)]
struct Reader<'a> {
    depth: usize,
    last_name: &'a str,
    /// The column of the current expression, and the depth at which that has begun.
    compared: Option<(&'a str, usize)>,
    /// The column to which the current `CASE` gives its value.
    chosen: Option<(&'a str, usize)>,
    /// The names in the last parentheses.
    listed: Vec<&'a str>,
    /// Within `VALUES`: its depth, and the position in the current row.
    row: Option<(usize, usize)>,
}

impl<'a> Reader<'a> {
    fn read_word(&mut self, word: &'a str) {
        if word.eq_ignore_ascii_case("VALUES") && self.row.is_none() && self.compared.is_none() {
            self.row = Some((self.depth, 0));
        } else if word.eq_ignore_ascii_case("CASE") {
            self.chosen = self.compared.take();
        } else if is_any(word, &["THEN", "ELSE"]) {
            self.compared = self.chosen;
        } else if is_any(word, &COMPARISONS) {
            self.compared = self.compared.or(Some((self.last_name, self.depth)));
        } else if is_any(word, &ENDS) {
            self.compared = None;
            self.row.take_if(|(depth, _)| *depth == self.depth);
        } else if !word.eq_ignore_ascii_case("NOT") {
            self.read_name(word);
        }
    }

    fn read_name(&mut self, name: &'a str) {
        self.last_name = name;
        if self.row.is_none() && self.depth > 0 {
            self.listed.push(name);
        }
    }

    fn read_symbol(&mut self, symbol: &'a str) {
        match (symbol, &mut self.row) {
            ("(", row) => {
                match row {
                    Some((depth, position)) if *depth == self.depth => *position = 0,
                    Some(_) => {}
                    None => self.listed.clear(),
                }
                self.depth += 1;
            }
            (")", _) => {
                self.compared.take_if(|(_, depth)| *depth == self.depth);
                self.depth = self.depth.saturating_sub(1);
            }
            (",", Some((depth, position))) if *depth + 1 == self.depth => *position += 1,
            (",", _) => _ = self.compared.take_if(|(_, depth)| *depth == self.depth),
            // The name before a dot is that of a table.
            (".", None) => _ = self.listed.pop(),
            (";", _) => *self = Self::default(),
            _ if is_any(symbol, &COMPARISONS) => self.compared = self.compared.or(Some((self.last_name, self.depth))),
            _ => {}
        }
    }

    fn column(&self) -> Option<&'a str> {
        let listed = self.row.and_then(|(_, position)| self.listed.get(position));
        listed.copied().or(self.compared.map(|(column, _)| column))
    }
}

/// The values in `column = value`, in `column IN (values)` and in the rows of `INSERT INTO t (columns) VALUES`.
#[must_use]
pub fn column_values(text: &str, protocol: Protocol) -> Vec<ColumnValue<'_>> {
    let dialect = if protocol == Protocol::Mysql { Dialect::Mysql } else { Dialect::Postgres };
    let (mut reader, mut found) = (Reader::default(), Vec::new());
    let (mut at, mut placeholders) = (0, 0);
    while at < text.len() {
        let (class, length) = first(&text[at..], dialect);
        let token = &text[at..at + length];
        match class {
            Some(Class::Keyword) => reader.read_word(token),
            Some(Class::Name) => reader.read_name(token.trim_matches(['"', '`'])),
            Some(Class::Symbol) => reader.read_symbol(token),
            Some(Class::Value) => {
                placeholders += usize::from(token == "?");
                let source = match token.strip_prefix('$').and_then(|number| number.parse::<usize>().ok()) {
                    Some(number) => Source::Parameter(number.saturating_sub(1)),
                    None if token == "?" => Source::Parameter(placeholders - 1),
                    None => Source::Literal(at..at + length),
                };
                found.extend(reader.column().map(|column| ColumnValue { column, source }));
            }
            None => {}
        }
        at += length;
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    fn values(text: &str, protocol: Protocol) -> String {
        let describe = |ColumnValue { column, source }| match source {
            Source::Literal(range) => format!("{column}={}", &text[range]),
            Source::Parameter(position) => format!("{column}={position}"),
        };
        Vec::from_iter(column_values(text, protocol).into_iter().map(describe)).join(" ")
    }

    #[test]
    fn each_value_has_its_column() {
        for (text, expected) in [
            (r#"UPDATE t SET "a" = $2, b = crypt('x', $3) WHERE t.c = 'it''s' LIMIT 1"#, "a=1 b='x' b=2 c='it''s'"),
            ("INSERT INTO s.t (a, t.b) VALUES ('x', f(1, 2)), ($1, 'y') RETURNING 3", "a='x' b=1 b=2 a=0 b='y'"),
            ("INSERT INTO t (a) VALUES (1) ON CONFLICT (a) DO UPDATE SET b = 2", "a=1 b=2"),
            ("SELECT 1 FROM t WHERE (a NOT IN ('x', 'y')) OR value = 'z'; SELECT 2", "a='x' a='y' value='z'"),
            ("INSERT INTO t (key, value) VALUES ('k', 'v", "key='k' value='v"),
            ("UPDATE t SET a = CASE WHEN (id = 1) THEN 'x' WHEN id = 2 THEN 'y' END", "id=1 a='x' id=2 a='y'"),
            ("INSERT INTO t VALUES (1)", ""),
        ] {
            assert_eq!(values(text, Protocol::Postgres), expected, "{text}");
        }
        assert_eq!(values("SELECT ? FROM t WHERE `a` = ? AND b = \"x\"", Protocol::Mysql), "a=1 b=\"x\"");
    }
}
