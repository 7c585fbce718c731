//! Prints a statement so that its executions look the same, whatever their values and however many there are.

use super::tokens::{Class, Token, syntax_at};
use crate::shape::without_generated_end;

/// A longer list of selected columns is left out, so that the table stays visible.
const MAX_COLUMN_BYTES: usize = 48;

pub(super) fn normalise(mut tokens: Vec<Token>) -> String {
    hide_names(&mut tokens);
    print(&collapse_lists(merge_values(tokens)))
}

/// Whether an identifier contains a long number or a hash, unlike `address2`, `t1_0` and `sha256`.
fn is_generated(name: &str) -> bool {
    name.split(['_', '-']).any(|word| {
        let digits = word.bytes().filter(u8::is_ascii_digit).count();
        digits >= 4 || word.len() >= 8 && word.bytes().all(|byte| byte.is_ascii_hexdigit())
    })
}

/// Replaces the names that drivers and test frameworks generate, and the unquoted values of settings.
fn hide_names(tokens: &mut Vec<Token>) {
    let hidden = match syntax_at(tokens, 0) {
        "SAVEPOINT" | "RELEASE" | "FETCH" | "MOVE" | "CLOSE" | "DEALLOCATE" => Some(tokens.len() - 1),
        "ROLLBACK" if tokens.iter().any(|token| token.syntax() == "TO") => Some(tokens.len() - 1),
        "DECLARE" => Some(1),
        "SET" => {
            let value = tokens.iter().position(|token| matches!(token.syntax(), "=" | "TO")).map(|sign| sign + 1);
            value.inspect(|value| tokens.truncate(value + 1))
        }
        _ => None,
    };
    for index in 1..tokens.len() {
        let follows = |distance: usize, word: &str| {
            tokens.get(index.wrapping_sub(distance)).is_some_and(|token| token.text.eq_ignore_ascii_case(word))
        };
        if hidden == Some(index) || follows(1, "OF") && follows(2, "CURRENT") {
            tokens[index] = Token::value();
        } else if tokens[index].class == Class::Name {
            let before = tokens[index - 1].syntax();
            let is_table = matches!(before, "FROM" | "INTO" | "UPDATE" | "JOIN" | "TABLE" | "COPY" | "TRUNCATE");
            let is_schema = syntax_at(tokens, index + 1) == "." && (is_table || syntax_at(tokens, index + 3) == ".");
            let is_created = follows(1, "SCHEMA") || follows(1, "DATABASE");
            let is_handle = matches!(before, "USE" | "PREPARE" | "EXECUTE" | "LISTEN" | "UNLISTEN" | "NOTIFY");
            if is_schema || is_created || is_handle || is_generated(&tokens[index].text) {
                tokens[index].text = without_generated_end(&tokens[index].text);
            }
        }
    }
}

/// The syntax of a token near the end. The last one has the distance 1.
fn back(tokens: &[Token], distance: usize) -> &str {
    syntax_at(tokens, tokens.len().wrapping_sub(distance))
}

/// Whether a sign after this token belongs to a number.
fn expects_operand(token: &Token) -> bool {
    !matches!(token.syntax(), "" | "?" | ")" | "]" | "END")
}

/// Makes one value of `NULL`, of `-1` and of `'2024-01-01'::date`, since a driver writes any of them for a parameter.
fn merge_values(tokens: Vec<Token>) -> Vec<Token> {
    let mut kept: Vec<Token> = Vec::new();
    let mut tokens = tokens.into_iter().peekable();
    while let Some(token) = tokens.next() {
        match (back(&kept, 1), token.syntax()) {
            ("IS" | "NOT", "NULL" | "TRUE" | "FALSE") => kept.push(token),
            (_, "NULL" | "TRUE" | "FALSE") => kept.push(Token::value()),
            ("-" | "+", "?") if kept.iter().nth_back(1).is_some_and(expects_operand) => {
                kept.pop();
                kept.push(token);
            }
            ("?" | "]", "::") => {
                tokens.next();
                while tokens.next_if(|token| token.syntax() == "[").is_some() {
                    tokens.next();
                }
            }
            _ => kept.push(token),
        }
    }
    kept
}

/// Keeps only the first row of `VALUES` and the first value of `IN`, and makes one value of an array.
fn collapse_lists(tokens: Vec<Token>) -> Vec<Token> {
    let mut kept: Vec<Token> = Vec::new();
    // For each open bracket: its position, and whether it begins a further row.
    let mut open: Vec<(usize, bool)> = Vec::new();
    let mut row_end = None;
    for token in tokens {
        match token.syntax() {
            "(" | "[" => open.push((kept.len(), back(&kept, 1) == "," && row_end == Some(kept.len() - 1))),
            ")" | "]" => match open.pop() {
                Some((start, true)) => {
                    kept.truncate(start - 1);
                    row_end = Some(kept.len());
                    continue;
                }
                Some((start, false)) => {
                    let (before, inside) = kept.split_at(start);
                    let has_only_values = || inside[1..].iter().all(|it| matches!(it.syntax(), "?" | "," | "[" | "]"));
                    match (back(before, 2), back(before, 1)) {
                        (_, "ARRAY") if has_only_values() => {
                            kept.truncate(start - 1);
                            kept.push(Token::value());
                            continue;
                        }
                        (_, "IN") if has_only_values() => kept.truncate(start + 2),
                        (_, "VALUES") | ("IN", "(") => row_end = Some(kept.len() + 1),
                        _ => {}
                    }
                }
                None => {}
            },
            _ => {}
        }
        kept.push(token);
    }
    kept
}

fn print(tokens: &[Token]) -> String {
    let mut text = String::new();
    // Where the columns of `SELECT` begin in the text, at this level of parentheses and at the outer ones.
    let (mut columns, mut outer) = (None, Vec::new());
    let mut is_table = false;
    for (index, token) in tokens.iter().enumerate() {
        let (before, syntax) = (back(&tokens[..index], 1), token.syntax());
        match syntax {
            "(" => outer.push(columns.take()),
            ")" => columns = outer.pop().flatten(),
            "FROM" if before != "DISTINCT" => {
                if let Some(start) = columns.take().filter(|start| text.len() - start > MAX_COLUMN_BYTES) {
                    text.truncate(start);
                    text += " ...";
                }
            }
            _ => {}
        }
        let is_call = syntax == "(" && before.is_empty() && !is_table;
        let is_attached = matches!(before, "(" | "[" | "." | "::" | "@" | "@@")
            || matches!(syntax, ")" | "[" | "]" | "," | "." | "::");
        if index > 0 && !is_call && !is_attached {
            text.push(' ');
        }
        text += &token.text;
        is_table = matches!(syntax, "INTO" | "TABLE" | "COPY") || is_table && matches!(syntax, "" | ".");
        if syntax == "SELECT" {
            columns = Some(text.len());
        }
    }
    text
}
