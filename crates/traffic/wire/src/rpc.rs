//! Recognises APIs that serve many procedures under one path: JSON-RPC, and those with the parameter `action`.

use crate::body::{Field, Kind, fields, is_json, json_fields};
use crate::shape::{is_among, is_value};

/// The verbs in the names of procedures that only read.
const READS: &str = "count describe download fetch find get has is list lookup query search show view";
/// The words after such a verb that suggest a change, as in `findOneAndUpdate` and `list_add`.
const WRITES: &str = "add and create delete edit insert or remove save set update";

fn name_in<'a>(fields: &'a [Field], key: &str) -> Option<&'a str> {
    let name = &fields.iter().find(|field| field.is_top_level && field.name == key)?.value;
    let is_name = !name.is_empty() && name.chars().all(|char| char.is_ascii_alphanumeric() || "_-./".contains(char));
    is_name.then_some(name)
}

/// The method of a JSON-RPC request. Of a batch, it is the first that may write.
pub(crate) fn json_method(fields: &[Field]) -> Option<&str> {
    name_in(fields, "jsonrpc")?;
    fields.chunks(1).filter_map(|field| name_in(field, "method")).min_by_key(|name| only_reads(name))
}

/// The parameter `action` of a query string, or else of a form.
pub(crate) fn action(query: &str, body: &str) -> Option<String> {
    let mut forms = [query, body].into_iter().filter(|text| !is_json(text));
    forms.find_map(|text| name_in(&fields(text), "action").filter(|name| !is_value(name)).map(str::to_owned))
}

/// Whether a name such as `getTask`, `list_users` or `host.get` says that its procedure changes nothing.
pub(crate) fn only_reads(name: &str) -> bool {
    let mut spaced = String::new();
    for char in name.rsplit(['.', '/']).next().unwrap_or_default().chars() {
        spaced.extend(char.is_ascii_uppercase().then_some('_'));
        spaced.push(char.to_ascii_lowercase());
    }
    let mut words = spaced.split(['_', '-']).filter(|word| !word.is_empty());
    words.next().is_some_and(|verb| is_among(verb, READS)) && !words.any(|word| is_among(word, WRITES))
}

/// Whether the body of a JSON-RPC response has an error.
pub(crate) fn has_error(body: &str) -> bool {
    json_fields(body).iter().any(|field| field.is_top_level && field.name == "error" && field.kind != Kind::Literal)
}
