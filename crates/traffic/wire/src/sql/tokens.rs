//! Splits SQL into tokens. It accepts any text, including a statement that is cut off inside a string.

use crate::shape::is_among;

/// The words that shapes have in upper case.
const KEYWORDS: &str = "SELECT FROM WHERE AND AS ON SET INSERT INTO VALUES UPDATE DELETE ALL ALTER ARRAY ASC BETWEEN \
    BY CASE CONFLICT CREATE CROSS CURSOR DEFAULT DESC DISTINCT DO DROP DUPLICATE ELSE END EXCEPT EXISTS FALSE FOR \
    GROUP HAVING IGNORE ILIKE IN INNER INTERSECT INTERVAL IS JOIN LEFT LIKE LIMIT MERGE NOT NOTHING NULL OF OFFSET OR \
    ORDER OUTER OVER RETURNING RIGHT SAVEPOINT TABLE THEN TO TRUE UNION USING WHEN WITH";

/// The rules for quotes and comments.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Dialect {
    Postgres,
    Mysql,
    /// What users write in a scenario. It has the identifiers of both, `#` in names, and placeholders such as `%s`.
    Pattern,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Class {
    /// A keyword or the first word of a statement, in upper case.
    Keyword,
    /// Another word, or an identifier without its quotes.
    Name,
    /// A literal or a parameter. Its text is `?`.
    Value,
    Symbol,
}

#[derive(Clone)]
pub(super) struct Token {
    pub(super) class: Class,
    pub(super) text: String,
}

impl Token {
    pub(super) fn value() -> Self {
        Self { class: Class::Value, text: "?".to_owned() }
    }

    /// Its text, unless it is a name. A column that is called `"DELETE"` is thus not taken for the keyword.
    pub(super) fn syntax(&self) -> &str {
        if self.class == Class::Name { "" } else { &self.text }
    }
}

/// The syntax of the token at this index, which may lie outside the list.
pub(super) fn syntax_at(tokens: &[Token], index: usize) -> &str {
    tokens.get(index).map_or("", Token::syntax)
}

fn is_word(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || byte == b'_' || !byte.is_ascii()
}

/// The position of the first byte from `start` on that fails the test.
fn span(bytes: &[u8], start: usize, test: fn(u8) -> bool) -> usize {
    (start..bytes.len()).find(|&at| !test(bytes[at])).unwrap_or(bytes.len())
}

/// The end of the string or the identifier whose quote is at `start`.
fn quoted(bytes: &[u8], start: usize, has_escapes: bool) -> usize {
    let mut at = start + 1;
    while let Some(&byte) = bytes.get(at) {
        let is_quote = byte == bytes[start];
        if is_quote && bytes.get(at + 1) != Some(&byte) {
            return at + 1;
        }
        at += if is_quote || has_escapes && byte == b'\\' { 2 } else { 1 };
    }
    bytes.len()
}

/// A quoted name has its own quote twice.
fn unquoted(name: &str) -> String {
    let (quote, rest) = name.split_at(1);
    rest.strip_suffix(quote).unwrap_or(rest).replace(&quote.repeat(2), quote)
}

fn comment(bytes: &[u8], can_nest: bool) -> usize {
    let (mut at, mut depth) = (2, 1);
    while depth > 0 && at < bytes.len() {
        (at, depth) = match bytes[at..] {
            [b'*', b'/', ..] => (at + 2, depth - 1),
            [b'/', b'*', ..] if can_nest => (at + 2, depth + 1),
            _ => (at + 1, depth),
        };
    }
    at
}

fn number(bytes: &[u8]) -> usize {
    let end = span(bytes, 1, |byte| is_word(byte) || byte == b'.');
    match bytes[end - 1..] {
        [b'e' | b'E', b'+' | b'-', b'0'..=b'9', ..] => span(bytes, end + 1, is_word),
        _ => end,
    }
}

/// The length of a parameter such as `$1`, or of a string such as `$tag$text$tag$`.
fn dollar(text: &str) -> usize {
    let end = span(text.as_bytes(), 1, is_word);
    if !text[end..].starts_with('$') {
        return end;
    }
    let (tag, rest) = text.split_at(end + 1);
    rest.find(tag).map_or(text.len(), |length| length + 2 * tag.len())
}

/// The class and the length of the first token. White space and comments have no class.
pub(super) fn first(text: &str, dialect: Dialect) -> (Option<Class>, usize) {
    let bytes = text.as_bytes();
    let (is_mysql, is_pattern) = (dialect == Dialect::Mysql, dialect == Dialect::Pattern);
    let line = || (None, span(bytes, 1, |byte| byte != b'\n'));
    let (class, length) = match *bytes {
        [..=b' ', ..] => return (None, span(bytes, 1, |byte| byte <= b' ')),
        [b'-', b'-', b'!'..=u8::MAX, ..] if is_mysql => (Class::Symbol, 1),
        [b'-', b'-', ..] => return line(),
        [b'#', ..] if is_mysql => return line(),
        [b'/', b'*', ..] => return (None, comment(bytes, !is_mysql)),
        [b'\'', ..] => (Class::Value, quoted(bytes, 0, is_mysql)),
        [b'"', ..] if is_mysql => (Class::Value, quoted(bytes, 0, true)),
        [b'"' | b'`', ..] => (Class::Name, quoted(bytes, 0, false)),
        [b'e' | b'E', b'\'', ..] => (Class::Value, quoted(bytes, 1, true)),
        [b'b' | b'B' | b'n' | b'N' | b'x' | b'X', b'\'', ..] => (Class::Value, quoted(bytes, 1, is_mysql)),
        [b'0'..=b'9', ..] | [b'.', b'0'..=b'9', ..] => (Class::Value, number(bytes)),
        [b'$', ..] if !is_mysql => (Class::Value, dollar(text)),
        [b'?', ..] => (Class::Value, 1),
        [b':', b':' | b'=', ..] => (Class::Symbol, 2),
        [b'%' | b':', b'a'..=b'z', ..] if is_pattern => (Class::Value, span(bytes, 1, is_word)),
        [b'<' | b'>' | b'=' | b'!' | b'|' | b'&' | b'~' | b'@', ..] | [b'-' | b'#', b'>', ..] => {
            (Class::Symbol, span(bytes, 1, |byte| b"<>=|&~@".contains(&byte)))
        }
        [byte, ..] if is_word(byte) => (Class::Keyword, span(bytes, 1, |byte| is_word(byte) || byte == b'$')),
        _ => (Class::Symbol, 1),
    };
    (Some(class), length)
}

/// Takes the tokens up to the next semicolon.
pub(super) fn take_statement(rest: &mut &str, dialect: Dialect) -> Vec<Token> {
    let mut tokens = Vec::new();
    while !rest.is_empty() {
        let (class, length) = first(rest, dialect);
        let text = &rest[..length];
        *rest = &rest[length..];
        tokens.push(match class {
            None => continue,
            Some(Class::Symbol) if text == ";" => break,
            Some(Class::Value) => Token::value(),
            // MySQL's clients put the character set before some strings.
            Some(Class::Keyword) if matches!(text, "_binary" | "_utf8" | "_utf8mb4") => continue,
            Some(Class::Keyword) => {
                let upper = text.to_ascii_uppercase();
                if tokens.last().is_none_or(|last: &Token| last.syntax() != "." && is_among(&upper, KEYWORDS)) {
                    Token { class: Class::Keyword, text: upper }
                } else {
                    Token { class: Class::Name, text: text.to_owned() }
                }
            }
            Some(Class::Name) => Token { class: Class::Name, text: unquoted(text) },
            Some(class) => Token { class, text: text.to_owned() },
        });
    }
    tokens
}
