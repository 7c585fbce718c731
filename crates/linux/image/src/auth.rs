//! Answers the challenge of a registry with a password or a token.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;

use crate::credentials::{Credential, Credentials};
use crate::http::{Client, is_loopback, parse_url};
use crate::manifest;
use crate::name::Name;

/// A parameter of a challenge such as `Bearer realm="…",service="…"`.
fn parameter<'a>(challenge: &'a str, name: &str) -> Option<&'a str> {
    let value = &challenge[challenge.to_ascii_lowercase().find(&format!("{name}="))? + name.len() + 1..];
    value.strip_prefix('"').map_or_else(|| value.split(',').next(), |quoted| quoted.split('"').next())
}

fn encoded(text: &str) -> String {
    let escaped =
        |byte: u8| if byte.is_ascii_alphanumeric() { char::from(byte).to_string() } else { format!("%{byte:02X}") };
    text.bytes().map(escaped).collect()
}

/// The header `Authorization` that this challenge asks for, or `None` if the credentials are missing or refused.
pub(crate) fn authorization(
    client: &Client,
    name: &Name,
    challenge: &str,
    credentials: &mut Credentials,
) -> Result<Option<String>, String> {
    let credential = &credentials.found;
    let basic = match credential {
        Some(Credential::Login(pair)) => Some(format!("Basic {}", STANDARD.encode(pair))),
        _ => None,
    };
    if !challenge.to_ascii_lowercase().starts_with("bearer ") {
        return Ok(basic);
    }
    let realm =
        parameter(challenge, "realm").ok_or("the registry asks for a token, but does not say where to get it")?;
    let uri = parse_url(realm)?;
    if credential.is_some() && uri.scheme_str() != Some("https") && !is_loopback(&uri) && !name.is_plain_http {
        return Err("the registry asks for credentials over a connection without TLS".to_owned());
    }
    let (service, scope) =
        (parameter(challenge, "service").unwrap_or_default(), format!("repository:{}:pull", name.repository));
    let answer = match credential {
        Some(Credential::IdentityToken(token)) => {
            let form = [("grant_type", "refresh_token"), ("refresh_token", token), ("client_id", "seedstorm")];
            client.send(realm, &[], (None, &[&form[..], &[("service", service), ("scope", &scope)]].concat()))?
        }
        _ => {
            let separator = if realm.contains('?') { '&' } else { '?' };
            let url = format!("{realm}{separator}service={}&scope={}", encoded(service), encoded(&scope));
            client.send(&url, &[], (basic.as_deref(), &[]))?
        }
    };
    if answer.status() != 200 {
        let status = answer.response.status();
        credentials.problems.push(format!("its token service answers {status}{}", answer.explanation()));
        return Ok(None);
    }
    let document: Value = manifest::parse(&answer.bytes()?, "the answer with the token")?;
    let token = ["token", "access_token"].iter().find_map(|field| document[field].as_str().filter(|it| !it.is_empty()));
    Ok(token.map(|token| format!("Bearer {token}")))
}
