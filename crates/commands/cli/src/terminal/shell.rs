//! Commands in the form in which they are typed into a shell.

use std::path::PathBuf;

use super::test_process;

/// The command with these arguments, as the user can copy it: with the program's name as it was called, or with the
/// test that is running.
pub fn command(arguments: &str) -> String {
    let variable = || format!("{}={}", test_process::VARIABLE, quote(arguments));
    if let Some(test) = test_process::running_test() {
        let package = std::env::var("CARGO_PKG_NAME").map_or_else(|_| String::new(), |name| format!(" -p {name}"));
        return format!("{} cargo test{package} {} -- --exact --include-ignored", variable(), quote(&test));
    }
    let name = std::env::args_os().next().map(|name| name.to_string_lossy().into_owned());
    let name = quote(&name.filter(|name| !name.is_empty()).unwrap_or_else(|| "seedstorm".to_owned()));
    if test_process::is_test() { format!("{} {name}", variable()) } else { format!("{name} {arguments}") }
}

/// Quotes a word if a shell would not read it as one word.
pub fn quote(word: &str) -> String {
    let plain = |c: char| c.is_alphanumeric() || "/._-+=:,@%".contains(c);
    if !word.is_empty() && word.chars().all(plain) {
        return word.to_owned();
    }
    format!("'{}'", word.replace('\'', r"'\''"))
}

/// The name of this program, without its directory.
pub(crate) fn program_name() -> String {
    let path = PathBuf::from(std::env::args_os().next().unwrap_or_default());
    path.file_stem().map_or_else(|| "seedstorm".to_owned(), |name| name.to_string_lossy().into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_are_quoted_for_a_shell() {
        assert_eq!(quote("a/b-c.json"), "a/b-c.json");
        assert_eq!(quote("a b"), "'a b'");
        assert_eq!(quote("it's"), r"'it'\''s'");
    }
}
