//! Reads what an HTTP response says besides its status. Many applications report a failure under 200 or 302.

use crate::body::{Field, Kind, is_json, json_fields};
use crate::call::Content;
use crate::compression::without_gzip;
use crate::digest::Digest;
use crate::form::{CODES, FAILURES};
use crate::routes::Routes;
use crate::shape::is_among;
use crate::value::MAX_VALUE_BYTES;

/// For a request that only reads, `false` is an ordinary result, and the status may be that of a stored object.
fn admits_failure(Field { name, value, kind, .. }: &Field, is_write: bool) -> bool {
    let value = value.to_ascii_lowercase();
    match (name.to_ascii_lowercase().as_str(), kind) {
        ("error" | "errors", Kind::Object) => true,
        ("error" | "errors", _) => !value.is_empty() && !is_among(&value, "0 false no none null ok success"),
        ("ok" | "success", _) => value == "false",
        ("result" | "status", _) => is_write && is_among(&value, FAILURES),
        _ => false,
    }
}

fn top_level_members(body: &str) -> Vec<Field> {
    // An empty object is no error.
    let mut members = if body.starts_with('{') { json_fields(&body.replace("{}", "null")) } else { Vec::new() };
    members.retain(|field| field.is_top_level);
    members
}

/// Reproducers store this hash, so what goes into it must stay the same.
fn outline(start: &[u8]) -> u32 {
    let text = without_gzip(start, MAX_VALUE_BYTES);
    let (body, members) = (text.trim_start(), top_level_members(text.trim_start()));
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
    Digest::of(outline).0 as u32
}

/// The content of a response with the status 200. It has these first bytes, and this decompressed text.
pub(crate) fn of_body(start: &[u8], text: &str, is_write: bool) -> Content {
    let body = text.trim_start();
    let is_failure = top_level_members(body).iter().any(|field| admits_failure(field, is_write));
    let is_null = body.trim_end() == "null";
    Content { is_failure, is_markup: body.starts_with('<'), is_null, outline: outline(start), form: None }
}

/// The content of a redirect to this location.
pub(crate) fn of_redirect(location: &str) -> Content {
    let is_failure = location.split(['?', '&', '#']).skip(1).any(|it| it.split('=').next() == Some("error"));
    let route = Routes::default().route(location.split('#').next().unwrap_or_default());
    Content { is_failure, outline: Digest::of(&route).0 as u32, ..Content::default() }
}

/// A hash of the identifier of what a POST has created: its location, or else the first member of the body whose name
/// ends with `id`. If the response `is_stated` to have created something, a body of one word counts too.
pub(crate) fn identifier(location: &str, text: &str, is_stated: bool) -> Option<u64> {
    let body = text.trim();
    // Each response has its own `request_id` or `traceId`.
    let is_id = |field: &&Field| {
        let name = field.name.to_ascii_lowercase();
        let is_of_call = ["request", "trace", "correlation"].iter().any(|word| name.starts_with(word));
        (is_among(&name, "id _id uuid guid") || name.ends_with("_id") || field.name.ends_with("Id")) && !is_of_call
    };
    let fields = if body.starts_with('{') { json_fields(body) } else { Vec::new() };
    let word = Some(body).filter(|it| is_stated && !it.is_empty() && !is_json(it) && !it.contains(char::is_whitespace));
    let member = fields.iter().filter(is_id).min_by_key(|field| (!field.is_top_level, field.name != "id"));
    let location = Some(location).filter(|it| is_stated && !it.is_empty());
    location.or(member.map(|field| &*field.value)).or(word).map(|text| Digest::of(text).0)
}
