//! Compares the texts in the causes of failures when a credential is hidden in one of them.
//!
//! A file of an older version has the credential itself, and must still be recognised as the same failure.

use seedstorm_base::credentials::HIDDEN;

/// Reduces a message to its words with `reduce`, for which a hidden credential is a value like any number. The
/// placeholder then follows the words, because the credential may have left words of its own in a stored failure.
pub(super) fn reduced(message: &str, reduce: impl Fn(&str) -> String) -> String {
    let words = reduce(&message.replace(HIDDEN, "0"));
    if message.contains(HIDDEN) && !words.is_empty() { format!("{words} {HIDDEN}") } else { words }
}

/// Whether two texts are equal, or one has a hidden credential and all of its words are in the other, in their order.
pub(super) fn agree(one: &str, other: &str) -> bool {
    fn words(text: &str) -> impl Iterator<Item = &str> {
        let parts = text.split(HIDDEN).flat_map(|part| part.split(|char: char| !char.is_alphanumeric()));
        parts.filter(|word| !word.is_empty())
    }
    let is_within = |hidden: &str, whole: &str| {
        let mut rest = words(whole);
        hidden.contains(HIDDEN) && !whole.contains(HIDDEN) && words(hidden).all(|word| rest.any(|it| it == word))
    };
    one == other || is_within(one, other) || is_within(other, one)
}

#[cfg(test)]
mod tests {
    use seedstorm_base::credentials::Known;

    use crate::failure::{Exit, FailureCause, ServiceExit, TestCase};

    fn exit_with(message: &str) -> FailureCause {
        let last_output = &format!("RuntimeError: {message}");
        let (service, host, program) = ("api", "api", "python3");
        let exit = Exit::Code(1);
        let exit = ServiceExit {
            service,
            host,
            exit,
            crash: None,
            program,
            last_output,
            message,
            has_served: true,
            hint: None,
        };
        FailureCause::of(&exit.evidence())
    }

    #[test]
    fn an_exit_recurs_after_its_credential_is_hidden() {
        let now = exit_with("session <hidden> is lost");
        for token in ["4f9c21d7e0", "open-sesame", "'open-sesame'", "<hidden>"] {
            assert!(exit_with(&format!("session {token} is lost")).recurs_as(&now), "{token}");
        }
        assert!(!exit_with("session 4f9c21d7e0 is locked").recurs_as(&now));
        assert!(!exit_with("session <hidden> is not lost").recurs_as(&now));
    }

    #[test]
    fn a_test_recurs_after_its_credential_is_hidden() {
        let mut known = Known::default();
        known.add("open-sesame");
        let traceback = "  File \"t.py\", line 3, in f\n    assert ok('open-sesame')\nAssertionError: open-sesame";
        for output in [traceback, "the login with open-sesame has failed"] {
            let stored = TestCase::in_output(output).unwrap();
            let mut now = stored.clone();
            now.hide(&known);
            assert!(!format!("{now:?}").contains("sesame") && stored.recurs_as(&now), "{now:?}");
        }
    }
}
