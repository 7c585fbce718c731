//! Recognises secrets by their names.

/// A name is that of a secret if one of its words ends with one of these, as in `PGPASSWORD`.
const ENDINGS: [&str; 9] = ["CREDENTIAL", "KEY", "PASS", "PASSPHRASE", "PASSWD", "PASSWORD", "PWD", "SECRET", "TOKEN"];
/// The same for whole words.
const WORDS: [&str; 10] = ["AUTH", "AUTHORIZATION", "COOKIE", "CREDS", "JWT", "PAT", "PEPPER", "PW", "SALT", "WEBHOOK"];
/// Words that have such an ending by accident.
const LOOKALIKES: [&str; 7] = ["BYPASS", "COMPASS", "HOTKEY", "MISSKEY", "MONKEY", "OLDPWD", "VALKEY"];
/// The last words of names that only say something about a secret, as in `PASSWORD_FILE`.
#[rustfmt::skip]
const PLAIN_ENDS: [&str; 27] = [
    "ADDR", "ADDRESS", "ALGORITHM", "COUNT", "DIR", "DOMAIN", "ENABLED", "ENDPOINT", "FILE", "HOST", "IMAGE", "LENGTH",
    "METHOD", "MODE", "NAME", "PATH", "PORT", "PREFIX", "SIZE", "TAG", "TIMEOUT", "TTL", "TYPE", "URL", "USER",
    "USERNAME", "VERSION",
];
/// Long words that are popular as passwords of test setups, or that occur in the output of most programs.
#[rustfmt::skip]
const COMMON_WORDS: [&str; 12] = [
    "application", "assertion", "assertionerror", "connection", "development", "elasticsearch", "exception",
    "integration", "localhost", "postgresql", "production", "traceback",
];

/// Whether a variable is evidently no secret, such as `AUTH_HOST`.
#[must_use]
pub fn is_plain_name(name: &str) -> bool {
    let name = name.to_ascii_uppercase();
    let last = name.rsplit(|char: char| !char.is_ascii_alphabetic()).next().unwrap_or_default();
    name == "PWD" || name == "HOME" || (PLAIN_ENDS.contains(&last) && !name.ends_with("WEBHOOK_URL"))
}

/// Whether a variable has the name of a secret, such as `API_KEY`, but not `VALKEY_VERSION`.
#[must_use]
pub fn is_secret_name(name: &str) -> bool {
    let is_secret = |word: &str| {
        let singular = word.strip_suffix('S').unwrap_or(word);
        let has_ending = ENDINGS.iter().any(|ending| word.ends_with(ending) || singular.ends_with(ending));
        WORDS.contains(&word) || (has_ending && !LOOKALIKES.contains(&word))
    };
    !is_plain_name(name) && name.to_ascii_uppercase().split(|char: char| !char.is_ascii_alphabetic()).any(is_secret)
}

/// Whether a value only turns something on or off, as in `USE_AUTH=true`.
#[must_use]
pub fn is_flag(value: &str) -> bool {
    ["", "0", "1", "true", "false", "yes", "no", "on", "off"].iter().any(|flag| value.eq_ignore_ascii_case(flag))
}

/// Whether a text is unlikely to occur in the output of a program by chance.
#[must_use]
pub fn is_distinctive(text: &str) -> bool {
    if text.chars().all(|char| char.is_ascii_alphabetic()) || text.chars().all(|char| char.is_ascii_digit()) {
        return text.len() >= 9 && !COMMON_WORDS.contains(&text.to_ascii_lowercase().as_str());
    }
    text.len() >= 6
}

/// Whether a name means a key by which something is found, such as `key` or `sort_key`.
#[must_use]
pub fn is_plain_key(name: &str) -> bool {
    const KINDS: [&str; 9] = ["", "cache", "foreign", "partition", "primary", "range", "routing", "shard", "sort"];
    let name = name.to_ascii_lowercase();
    name.strip_suffix("key").is_some_and(|start| KINDS.contains(&start.trim_end_matches(['_', '-'])))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_count_by_their_words() {
        for name in ["PGPASSWORD", "api_key", "SECRET_KEY_BASE", "DB_PASS2", "apiToken", "SLACK_WEBHOOK_URL"] {
            assert!(is_secret_name(name), "{name}");
        }
        for name in ["VALKEY_VERSION", "VALKEY", "KEYCLOAK_REALM", "AUTHOR", "PASSWORD_FILE", "AUTH_URL", "PWD"] {
            assert!(!is_secret_name(name), "{name}");
        }
    }
}
