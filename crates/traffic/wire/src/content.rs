//! Reads what an HTTP response says besides its status. Many applications report a failure under 200 or 302.

use std::io::Read;

use flate2::bufread::GzDecoder;

use crate::body::{Field, Kind, is_json, json_fields};
use crate::call::Content;
use crate::digest::Digest;
use crate::routes::Routes;
use crate::shape::is_among;
use crate::value::{MAX_VALUE_BYTES, lossy};

/// The names of the numbers that serve as a second status code.
const CODES: &str = "code errcode errno errorCode error_code status statusCode status_code";

/// The start of a body as text, without gzip's compression.
pub(crate) fn text(body: &[u8]) -> String {
    if !body.starts_with(b"\x1f\x8b") {
        return lossy(body);
    }
    let mut plain = Vec::new();
    // The stream may be cut off, which is an error only after its start has been read.
    _ = GzDecoder::new(body).take(MAX_VALUE_BYTES as u64).read_to_end(&mut plain);
    lossy(&plain)
}

/// For a request that only reads, `false` is an ordinary result, and the status may be that of a stored object.
fn admits_failure(Field { name, value, kind, .. }: &Field, is_write: bool) -> bool {
    let value = value.to_ascii_lowercase();
    match (name.to_ascii_lowercase().as_str(), kind) {
        ("error" | "errors", Kind::Object) => true,
        ("error" | "errors", _) => !value.is_empty() && !is_among(&value, "0 false no none null ok success"),
        ("ok" | "success", _) => value == "false",
        ("result" | "status", _) => is_write && is_among(&value, "error fail failed failure false"),
        _ => false,
    }
}

/// The content of a response with the status 200 and this start of a body.
pub(crate) fn of_body(body: &str, is_write: bool) -> Content {
    let body = body.trim_start();
    // An empty object is no error.
    let mut members = if body.starts_with('{') { json_fields(&body.replace("{}", "null")) } else { Vec::new() };
    members.retain(|field| field.is_top_level);
    let code = members.iter().find(|field| field.kind == Kind::Literal && is_among(&field.name, CODES));
    let outline = match code {
        // A long code may be generated, such as a PIN.
        Some(code) if code.value.len() > 3 => "a long code",
        Some(code) => &code.value,
        None if is_json(body) => "JSON",
        None if body.is_empty() => "empty",
        None if body.starts_with('<') => "markup",
        None => "text",
    };
    let is_failure = members.iter().any(|field| admits_failure(field, is_write));
    Content { is_failure, is_markup: body.starts_with('<'), outline: Digest::of(outline).0 as u32 }
}

/// The content of a redirect to this location.
pub(crate) fn of_redirect(location: &str) -> Content {
    let is_failure = location.split(['?', '&', '#']).skip(1).any(|it| it.split('=').next() == Some("error"));
    let route = Routes::default().route(location.split('#').next().unwrap_or_default());
    Content { is_failure, is_markup: false, outline: Digest::of(&route).0 as u32 }
}
