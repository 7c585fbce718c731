//! Recognises the secrets in the values of variables, such as the credentials in URLs and options.

use base64::prelude::{BASE64_STANDARD_NO_PAD, Engine};
use seedstorm_base::secret_names::is_plain_key;
pub use seedstorm_base::secret_names::{is_distinctive, is_flag, is_plain_name, is_secret_name};

/// Whether a text is a short word such as `development`, or a number such as `5432`, `1500ms` or `127.0.0.1`.
fn is_word_or_number(text: &str) -> bool {
    const LONGEST_WORD: usize = 12;
    const LONGEST_UNIT: usize = 3;
    const MOST_DIGITS: usize = 8;
    // A random string has upper-case letters among its lower-case ones.
    let has_one_case = !text.contains(char::is_lowercase) || !text.chars().skip(1).any(char::is_uppercase);
    let is_word = text.len() <= LONGEST_WORD && text.chars().all(|char| char.is_ascii_alphabetic() || char == '_');
    let number = text.trim_end_matches(char::is_alphabetic);
    let is_digits = |part: &str| part.len() <= MOST_DIGITS && part.bytes().all(|byte| byte.is_ascii_digit());
    let is_number = text.len() - number.len() <= LONGEST_UNIT && number.splitn(4, '.').all(is_digits);
    (is_word && has_one_case) || is_number
}

/// Whether a value is plainly no secret, whatever its variable is called: a number, a short word, a host with its port,
/// or a URL that has only such parts besides its host. The token of a webhook or a Sentry DSN is no such part.
#[must_use]
pub fn is_harmless(value: &str) -> bool {
    const SHORTEST_SECRET: usize = 6;
    let is_plain = |part: &str| part.len() < SHORTEST_SECRET || is_word_or_number(part);
    let Some((scheme, rest)) = value.split_once("://") else {
        let is_port = |port: &str| port.parse::<u16>().is_ok();
        return is_plain(value.rsplit_once(':').filter(|(_, port)| is_port(port)).map_or(value, |(host, _)| host));
    };
    let (authority, path) = rest.split_once(['/', '?', '#', ';', ' ']).unwrap_or((rest, ""));
    let (user, host) = authority.rsplit_once('@').unwrap_or(("", authority));
    let is_host = host.chars().all(|char| char.is_ascii_alphanumeric() || ".-_:[]".contains(char));
    // A driver such as `psycopg2` in `postgresql+psycopg2://` has a digit.
    let scheme = scheme.trim_end_matches(char::is_numeric).split(['+', ':']);
    let mut parts = scheme.chain([user]).chain(path.split(['/', '?', '&', '=', '.', ':']));
    is_host && !has_credentials(value) && parts.all(is_plain)
}

/// Whether a word is `user:password` in base64, as after `Basic` in the header `Authorization`.
pub(super) fn is_basic_credential(word: &str) -> bool {
    let Ok(decoded) = BASE64_STANDARD_NO_PAD.decode(word.trim_end_matches('=')) else { return false };
    String::from_utf8(decoded).is_ok_and(|text| text.contains(':') && !text.contains(char::is_control))
}

/// The password in `scheme://user:password@host` or in Go's `user:password@tcp(host)`, or a token in place of the user.
fn password_in(word: &str) -> Option<&str> {
    const SHORTEST_TOKEN: usize = 20;
    let account = match word.split_once("://") {
        Some((_, rest)) => rest.rsplit_once('@')?.0,
        None => word.rsplit_once("@tcp(")?.0,
    };
    match account.split_once(':') {
        Some((user, password)) => {
            let is_port = password.split_once('/').is_some_and(|(port, _)| port.parse::<u16>().is_ok());
            (!user.contains('/') && !is_port).then_some(password)
        }
        None => (account.len() >= SHORTEST_TOKEN && !account.contains('/')).then_some(account),
    }
}

/// The credentials in a text: those of URLs, and the values of parameters such as `password=x` or `--token x`.
#[must_use]
pub fn credentials_in(text: &str) -> Vec<&str> {
    let mut found = Vec::new();
    let mut previous = "";
    for word in text.split([' ', '\t', '\n', '"', '\'']).filter(|word| !word.is_empty()) {
        if word.matches("://").count() > 1 {
            found.extend(word.split([',', ';']).filter_map(password_in));
        } else {
            found.extend(password_in(word));
        }
        for (name, value) in word.split(['?', '&', ';']).filter_map(|parameter| parameter.split_once('=')) {
            if is_secret_name(name) {
                found.push(value);
            }
        }
        let follows_option = previous.starts_with("--") && !previous.contains('=') && is_secret_name(previous);
        let follows_scheme = previous == "Bearer" || (previous == "Basic" && is_basic_credential(word));
        if (follows_option || follows_scheme) && !word.starts_with('-') {
            found.push(word);
        }
        previous = word;
    }
    found.retain(|credential| !credential.is_empty());
    found
}

/// Whether a field only names something, as `"sort_key": "created_at"` does.
fn is_identifier_field(name: &str, value: &str) -> bool {
    is_plain_key(name) && value.chars().all(|char| char.is_ascii_lowercase() || char == '_')
}

/// The values of the fields of JSON such as `"password": "x"`.
fn secret_fields_in(text: &str) -> Vec<&str> {
    let parts: Vec<&str> = text.split('"').collect();
    let mut found = Vec::new();
    for window in parts.windows(3) {
        if let [name, between, value] = *window
            && between.trim() == ":"
            && is_secret_name(name)
            && !is_flag(value)
            && !is_identifier_field(name, value)
        {
            found.push(value);
        }
    }
    found
}

/// Whether a value contains credentials, in a URL, an option or JSON.
#[must_use]
pub fn has_credentials(value: &str) -> bool {
    !credentials_in(value).is_empty() || !secret_fields_in(value).is_empty()
}

/// The parts of a secret that output must not show. Of a connection string, these are only its credentials, so that
/// the names of hosts stay. Logs are read line by line, so the long lines of a key count by themselves.
#[must_use]
pub fn sensitive_parts<'a>(name: &str, value: &'a str) -> Vec<&'a str> {
    const SHORTEST_LINE: usize = 16;
    let value = value.trim();
    let mut parts = credentials_in(value);
    if parts.is_empty() || (is_secret_name(name) && !value.contains("://")) {
        parts.push(value);
    }
    parts.extend(secret_fields_in(value));
    if value.contains('\n') {
        let lines = value.lines().map(str::trim);
        parts.extend(lines.filter(|line| line.len() >= SHORTEST_LINE && !line.starts_with("-----")));
    }
    parts.retain(|part| !part.is_empty());
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_plain_values_are_harmless() {
        let urls = ["postgres://app@db-1.internal:5432/shop_test?sslmode=disable", "sqlite:///tmp/test.db"];
        for value in ["", "5432", "1500ms", "127.0.0.1:80", "v2", "Development", "cache:6379"].iter().chain(&urls) {
            assert!(is_harmless(value), "{value}");
        }
        let urls = ["pg://u:pw@db", "https://0a1b2c3d@errors.example/1", "https://chat.example/hooks/T0a1B2c3D4"];
        for value in
            ["sk_made_up_value", "hunter2", "aBcDeFgH", "4111111111111111", "key_0a1b http://a"].iter().chain(&urls)
        {
            assert!(!is_harmless(value), "{value}");
        }
    }

    #[test]
    fn basic_credentials_are_told_from_words() {
        assert_eq!(credentials_in("Basic YW5uOnNlc2FtZQ== for the Basic plan"), ["YW5uOnNlc2FtZQ=="]);
    }

    #[test]
    fn a_key_in_json_may_be_an_identifier() {
        let text = r#"{"sort_key": "created_at", "hmac_key": "abc", "secretKey": "def", "key": "x1", "auth": "off"}"#;
        assert_eq!(secret_fields_in(text), ["abc", "def", "x1"]);
    }

    #[test]
    fn credentials_are_found_in_connection_strings() {
        for text in ["pg://u:p@w@db/x", "redis://:p@w@c", "u:p@w@tcp(db)/x", "Host=a;Password=p@w", "x --token p@w"] {
            assert_eq!(credentials_in(text), ["p@w"], "{text}");
        }
        for text in ["pg://app@db/x", "http://a:80/@scope", "db:1@sha256:00", "mailto:a@b", "x --auth --port 1"] {
            assert!(credentials_in(text).is_empty(), "{text}");
        }
    }
}
