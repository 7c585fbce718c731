//! Error messages for values that can be written in several forms. The parser tries one form after another, so its
//! error only says that none fits. This module inspects the value and finds the part that is wrong.

use serde::de::DeserializeOwned;
use serde_json::Value;

use seedstorm_base::distribution::Distribution;
use seedstorm_base::json;
use seedstorm_base::rng::Ratio;
use seedstorm_base::suggest::unknown_name;
use seedstorm_base::time::Span;
use seedstorm_model::fault::Target;

/// Finds the wrong part of `value`, if `text` is the parser's error that no form fits. Returns its path and the
/// message.
pub(super) fn explain(text: &str, value: &Value) -> Option<(String, String)> {
    if text == refusal_of::<Distribution>() {
        return Some(explain_distribution(value));
    }
    if text == refusal_of::<Target>() {
        return Some(explain_target(value));
    }
    None
}

/// The parser's error for a value that has none of the forms of `T`. It ends with what `T` expects, so comparing with
/// it tells which type has refused a value, whatever the wording.
fn refusal_of<T: DeserializeOwned>() -> String {
    json::from_value::<T>(&Value::Null).err().map(|error| error.message).unwrap_or_default()
}

fn at_value(message: impl Into<String>) -> (String, String) {
    (String::new(), message.into())
}

fn at_subpath(step: &str, (path, message): (String, String)) -> (String, String) {
    (format!("{step}{path}"), message)
}

const DISTRIBUTIONS: [(&str, &[&str]); 7] = [
    ("constant", &[]),
    ("uniform", &[]),
    ("exponential", &["min", "mean"]),
    ("normal", &["mean", "deviation"]),
    ("log_normal", &["median", "sigma_milli"]),
    ("pareto", &["min", "alpha_milli"]),
    ("bimodal", &["fast", "slow", "odds"]),
];

fn explain_distribution(value: &Value) -> (String, String) {
    match value {
        Value::Array(_) => explain_uniform(value),
        Value::Object(fields) => match fields.iter().next() {
            Some((name, inner)) if fields.len() == 1 => {
                at_subpath(&format!(".{name}"), explain_named_distribution(name, inner))
            }
            _ => at_value(unknown_name("expected one named distribution", "", DISTRIBUTIONS.map(|(name, _)| name))),
        },
        other => explain_span(other),
    }
}

fn explain_uniform(value: &Value) -> (String, String) {
    match value.as_array().map(Vec::as_slice) {
        Some([low, high]) => {
            let wrong = |item: &Value| json::from_value::<Span>(item).is_err();
            if wrong(low) { at_subpath("[0]", explain_span(low)) } else { at_subpath("[1]", explain_span(high)) }
        }
        _ => at_value("expected a pair of durations, such as [\"1ms\", \"10ms\"]"),
    }
}

fn explain_named_distribution(name: &str, inner: &Value) -> (String, String) {
    let Some((_, known)) = DISTRIBUTIONS.iter().find(|(known, _)| *known == name) else {
        return at_value(unknown_name("unknown distribution", name, DISTRIBUTIONS.map(|(name, _)| name)));
    };
    if known.is_empty() {
        return if name == "uniform" { explain_uniform(inner) } else { explain_span(inner) };
    }
    let Some(fields) = inner.as_object() else {
        return at_value(format!("expected an object with {}, found {}", known.join(", "), show(inner)));
    };
    if let Some(field) = fields.keys().find(|field| !known.contains(&field.as_str())) {
        return at_subpath(&format!(".{field}"), at_value(unknown_name("unknown field", field, known.iter().copied())));
    }
    for &field in *known {
        let optional = name == "exponential" && field == "min";
        match fields.get(field) {
            None if optional => {}
            None => return at_value(format!("{field:?} is missing")),
            Some(value) => {
                if let Some(wrong) = explain_parameter(field, value) {
                    return at_subpath(&format!(".{field}"), wrong);
                }
            }
        }
    }
    at_value("not a distribution")
}

/// Returns what is wrong with a parameter of a distribution, or `None` if it is valid.
fn explain_parameter(field: &str, value: &Value) -> Option<(String, String)> {
    if field == "odds" {
        let error = json::from_value::<Ratio>(value).err()?;
        return Some(at_value(if value.is_string() { error.message } else { not_odds(value) }));
    }
    if field.ends_with("_milli") {
        return (!value.is_u64())
            .then(|| at_value(format!("expected a whole number of thousandths, found {}", show(value))));
    }
    json::from_value::<Span>(value).err().map(|_| explain_span(value))
}

fn explain_span(value: &Value) -> (String, String) {
    match value.as_str().map(str::parse::<Span>) {
        Some(Err(error)) => at_value(error.to_string()),
        _ => at_value(not_span(value)),
    }
}

fn not_span(value: &Value) -> String {
    let hint = value.as_u64().map(|number| format!("; did you mean \"{number}ms\"?")).unwrap_or_default();
    format!("expected a duration with its unit, such as \"150ms\", found {}{hint}", show(value))
}

fn not_odds(value: &Value) -> String {
    let fraction = value.as_f64().filter(|odds| (0.0..=1.0).contains(odds));
    let hint = fraction.map(|_| format!("; did you mean \"{value}\"?")).unwrap_or_default();
    format!("expected a probability as a string, such as \"0.1%\" or \"3/100\", found {}{hint}", show(value))
}

const TARGET_KINDS: [&str; 7] = ["group", "all_of", "links_between", "zone", "share", "role", "fact"];

fn explain_target(value: &Value) -> (String, String) {
    match value {
        Value::String(word) => {
            at_value(format!("unknown target {word:?}; a name has letters, and nodes are written as [0, 2, \"5-9\"]"))
        }
        Value::Array(items) => {
            let node = |item: &Value| item.as_u64().is_some_and(|node| node <= u32::MAX.into());
            let range = |item: &Value| {
                let (first, last) = item.as_str().and_then(|text| text.split_once('-'))?;
                Some(first.trim().parse::<u32>().ok()? <= last.trim().parse::<u32>().ok()?)
            };
            let wrong = items.iter().position(|item| !node(item) && range(item) != Some(true)).unwrap_or(0);
            let found = items.get(wrong).map_or_else(String::new, show);
            at_subpath(
                &format!("[{wrong}]"),
                at_value(format!("expected a node's number or a range such as \"5-9\", found {found}")),
            )
        }
        Value::Object(fields) => match fields.iter().next() {
            Some((name, _)) if fields.len() == 1 && !TARGET_KINDS.contains(&name.as_str()) => {
                at_subpath(&format!(".{name}"), at_value(unknown_name("unknown kind of target", name, TARGET_KINDS)))
            }
            Some((name, inner)) if fields.len() == 1 => {
                let expected = match name.as_str() {
                    "group" | "all_of" => "a name or a list of names",
                    "links_between" => "a list with the names of two groups",
                    "share" => "a share such as \"30%\"",
                    _ => "a name",
                };
                at_subpath(&format!(".{name}"), at_value(format!("expected {expected}, found {}", show(inner))))
            }
            _ => at_value(unknown_name("expected one kind of target", "", TARGET_KINDS)),
        },
        other => {
            at_value(format!("expected a node's number, a list of nodes, a word or a role, found {}", show(other)))
        }
    }
}

/// The message "expected …, found …", with the value that was probably meant.
pub(super) fn mismatch(found: &str, expected: &str, at: Option<&Value>) -> String {
    let shown = at.map_or_else(|| found.to_owned(), show);
    if let Some(value) = at {
        if refusal_of::<Span>().ends_with(expected) {
            return not_span(value);
        }
        if refusal_of::<Ratio>().ends_with(expected) {
            return not_odds(value);
        }
        if expected == "unit" {
            return "it has no settings; write only the word".to_owned();
        }
    }
    format!("expected {}, found {shown}", plain_type_name(expected))
}

/// What serde expected, without the names of Rust types.
fn plain_type_name(expected: &str) -> String {
    let whole = |high: &str| format!("a whole number from 0 to {high}");
    match expected {
        "u8" => whole("255"),
        "u16" => whole("65535"),
        "u32" => whole("4294967295"),
        "u64" | "usize" => "a whole number, not negative".to_owned(),
        "i8" | "i16" | "i32" | "i64" => "a whole number".to_owned(),
        "f32" | "f64" => "a number".to_owned(),
        "a boolean" => "true or false".to_owned(),
        "a sequence" => "a list".to_owned(),
        "a map" => "an object".to_owned(),
        "string or map" => "a word or an object".to_owned(),
        "Seed" | "a borrowed string" => "a string".to_owned(),
        _ if expected.starts_with("struct ") || expected.starts_with("internally tagged enum") => {
            "an object".to_owned()
        }
        _ => plain_length(expected),
    }
}

fn plain_length(expected: &str) -> String {
    let starts = ["an array of length ", "a tuple of size ", "tuple variant ", "struct variant "];
    match starts.iter().find_map(|start| Some((*start, expected.strip_prefix(start)?))) {
        Some(("struct variant ", _)) => "an object".to_owned(),
        Some(("tuple variant ", rest)) => {
            let count = rest.rsplit_once("with ").map_or("several elements", |(_, count)| count);
            format!("a list of {count}")
        }
        Some((_, count)) => format!("a list of {count} items"),
        None => expected.to_owned(),
    }
}

/// The text for a value in a message.
pub(super) fn show(value: &Value) -> String {
    match value {
        Value::Null => "null".to_owned(),
        Value::Bool(flag) => flag.to_string(),
        Value::Number(number) => format!("the number {number}"),
        Value::String(text) => format!("the text {text:?}"),
        Value::Array(items) if items.is_empty() => "an empty list".to_owned(),
        Value::Array(items) => format!("a list of {}", items.len()),
        Value::Object(_) => "an object".to_owned(),
    }
}
