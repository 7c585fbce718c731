//! Splits a command into arguments as Compose does.
//!
//! This differs from a POSIX shell: `#` starts no comment, a backslash also escapes any character in double quotes,
//! and an unquoted operator such as `&&` ends the command.

/// Returns the arguments, and the operator at which Compose drops the rest of the text, if there is one.
pub(crate) fn split(text: &str) -> Result<(Vec<String>, Option<char>), &'static str> {
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    // The character that ends the current quotation or command substitution.
    let mut closer = None;
    let mut chars = text.chars();
    while let Some(c) = chars.next() {
        match (c, closer) {
            ('\\', _) if closer != Some('\'') => {
                word.get_or_insert_default().push(
                    match chars.next().ok_or("expected a character after the last \\")? {
                        'n' => '\n',
                        't' => '\t',
                        other => other,
                    },
                );
            }
            ('"' | '\'', None) => {
                closer = Some(c);
                word.get_or_insert_default();
            }
            ('"' | '\'', Some(end)) if c == end => closer = None,
            (' ' | '\t' | '\r' | '\n', None) => words.extend(word.take()),
            (';' | '&' | '|' | '<' | '>', None) => {
                // In `2>file`, the number belongs to the operator.
                words.extend(word.filter(|word| c != '>' || !word.starts_with(|c: char| c.is_ascii_digit())));
                return Ok((words, Some(c)));
            }
            ('(' | ')', None) if c == ')' || !word.as_ref().is_some_and(|word| word.ends_with('$')) => {
                return Err("parentheses need quotes, because no shell runs this command");
            }
            _ => {
                closer = match (c, closer) {
                    ('(', None) => Some(')'),
                    ('`', None) => Some('`'),
                    _ => closer.filter(|&end| end != c),
                };
                word.get_or_insert_default().push(c);
            }
        }
    }
    words.extend(word);
    if closer.is_some() { Err("expected a closing quote") } else { Ok((words, None)) }
}
