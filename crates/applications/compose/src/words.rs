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

/// Quotes a word for a POSIX shell.
pub(crate) fn quote(word: &str) -> String {
    if !word.is_empty() && word.chars().all(|c| c.is_ascii_alphanumeric() || "-_./=:,+@".contains(c)) {
        return word.to_owned();
    }
    format!("'{}'", word.replace('\'', r"'\''"))
}

/// Joins words into a command line for a POSIX shell.
pub(crate) fn join(words: &[String]) -> String {
    words.iter().map(|word| quote(word)).collect::<Vec<_>>().join(" ")
}

/// The words that run a line for a POSIX shell. A shell is among them only if the line needs more than quoting.
pub(crate) fn of_shell_line(line: &str) -> Result<Vec<String>, &'static str> {
    let (mut closer, mut needs_shell) = (None, false);
    for c in line.trim().chars() {
        match (c, closer) {
            ('"' | '\'', None) => closer = Some(c),
            _ if closer == Some(c) => closer = None,
            ('$' | '`' | '\\', Some('"')) => needs_shell = true,
            (_, None) => needs_shell |= "$`\\;&|<>()*?~\n".contains(c),
            _ => {}
        }
    }
    if !needs_shell {
        let words = shlex::split(line).ok_or("expected a closing quote")?;
        let first = words.first().ok_or("expected a command")?;
        if !first.contains('=') && ![".", ":", "!", "cd", "exec", "exit", "export"].contains(&first.as_str()) {
            return Ok(words);
        }
    }
    Ok(["sh", "-c", line].map(str::to_owned).into())
}
