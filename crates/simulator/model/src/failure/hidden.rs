//! Compares the texts in the causes of failures when a credential is hidden in one of them.
//!
//! A file of an older version has the credential itself, and must still be recognised as the same failure.

use seedstorm_base::credentials::HIDDEN;

/// A word that marks the place of a credential while a message is reduced to its words.
const MARK: &str = "Hiddencredential";

/// Reduces a message to its words with `reduce`, for which a hidden credential is a value like any number. The
/// placeholder stays, because the credential may have left words of its own there in a stored failure.
pub(super) fn reduced(message: &str, reduce: impl Fn(&str) -> String) -> String {
    let (as_value, plain) = (format!("0 {MARK} 0"), reduce(&message.replace(HIDDEN, "0")));
    if plain.is_empty() || !message.contains(HIDDEN) {
        return plain;
    }
    let marked = reduce(&message.replace(HIDDEN, &as_value)).replace(&as_value, HIDDEN).replace(MARK, HIDDEN);
    // The mark can change what else is dropped, as within quotes. The placeholder then follows the words.
    let letters = |text: &str| text.replace(HIDDEN, "").replace(|char: char| !char.is_alphabetic(), "");
    if letters(&marked) == letters(&plain) { marked } else { format!("{plain} {HIDDEN}") }
}

/// Whether two texts are equal, or differ only in punctuation and where one of them has a hidden credential.
pub(super) fn agree(one: &str, other: &str) -> bool {
    let letters = |text: &str| text.replace(|char: char| !char.is_alphanumeric(), "");
    let matches = |hidden: &str, whole: &str| {
        let parts = Vec::from_iter(hidden.split(HIDDEN).map(letters));
        let [first, middle @ .., last] = &parts[..] else { return None };
        let whole = letters(Some(whole).filter(|it| !it.contains(HIDDEN))?);
        let inner = whole.strip_prefix(first)?.strip_suffix(last)?;
        middle.iter().try_fold(inner, |rest, part| Some(rest.split_once(part)?.1)).map(drop)
    };
    one == other || matches(one, other).or_else(|| matches(other, one)).is_some()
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
        assert!(exit_with("bad key 'session:4f9c21d7e0'").recurs_as(&exit_with("bad key 'session:<hidden>'")));
        assert!(!exit_with("session 4f9c21d7e0 is locked").recurs_as(&now));
        assert!(!exit_with("session <hidden> is not lost").recurs_as(&now));
        assert!(!exit_with("session 4f9c21d7e0 is not lost").recurs_as(&now));
    }

    #[test]
    fn an_assertion_recurs_after_its_credential_is_hidden() {
        let asserting = |code: &str| exit_with(&format!("AssertionError assert {code}"));
        let now = asserting("login(password='<hidden>')");
        assert!(asserting("login(password='hunter22')").recurs_as(&now));
        assert!(!asserting("not login(password='hunter22')").recurs_as(&now));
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
