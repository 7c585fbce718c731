//! Reads and writes JSON, with a single deserializer and a single serializer.
//!
//! Serde compiles the code of a type again for every deserializer and serializer that the type is used with. All texts
//! are therefore parsed to plain values first, which one deserializer reads, and one serializer writes all texts.

mod locate;
mod source;
mod strict;
mod style;

use std::fmt;
use std::io;

use serde::de::{DeserializeOwned, Visitor};
use serde::{Deserializer, Serialize};
use serde_json::Value;

pub use locate::{Alternatives, Place, line_and_column, locate};
pub use strict::parse;

/// An error in a value, and its place.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Error {
    /// The place in the value, such as `cells[2].seed`; empty for the whole value.
    pub path: String,
    /// What is wrong there.
    pub message: String,
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.path.is_empty() {
            write!(f, "{}: ", self.path)?;
        }
        f.write_str(&self.message)
    }
}

impl std::error::Error for Error {}

/// Reads a typed value from a plain JSON value.
///
/// # Errors
/// A field is unknown, missing or of the wrong type.
pub fn from_value<T: DeserializeOwned>(value: &Value) -> Result<T, Error> {
    T::deserialize(source::ValueDeserializer(value))
}

/// Reads a typed value from a text.
///
/// # Errors
/// The text is not JSON, contains a field twice, or has a field that is unknown, missing or of the wrong type. The
/// message names the line.
pub fn from_str<T: DeserializeOwned>(text: &str) -> Result<T, Error> {
    let value = parse(text).map_err(|error| Error { path: String::new(), message: error.to_string() })?;
    from_value(&value).map_err(|error| {
        let (line, column) = locate(text, &error.path, &());
        Error { message: format!("{} at line {line} column {column}", error.message), ..error }
    })
}

/// Returns a value as JSON text, on one line.
///
/// # Panics
/// If the value cannot be JSON, such as a map with lists as keys. No type of seedstorm is like that.
#[must_use]
pub fn to_string(value: &(impl Serialize + ?Sized)) -> String {
    style::write(value, None)
}

/// Returns a value as JSON text, with a line for each field.
///
/// # Panics
/// If the value cannot be JSON.
#[must_use]
pub fn to_string_pretty(value: &(impl Serialize + ?Sized)) -> String {
    style::write(value, Some(0))
}

/// Converts a typed value to a plain JSON value.
///
/// # Panics
/// If the value cannot be JSON.
#[must_use]
pub fn to_value(value: &(impl Serialize + ?Sized)) -> Value {
    serde_json::from_str(&to_string(value)).expect("it was written as JSON")
}

/// Writes a value on a line of its own.
///
/// # Errors
/// `out` cannot be written to.
pub fn write_line(out: &mut (impl io::Write + ?Sized), value: &(impl Serialize + ?Sized)) -> io::Result<()> {
    let mut line = to_string(value);
    line.push('\n');
    out.write_all(line.as_bytes())
}

/// The JSON schema of a type, without references to other schemas.
#[cfg(feature = "schema")]
#[must_use]
pub fn schema_of<T: schemars::JsonSchema>() -> Value {
    let settings = schemars::generate::SchemaSettings::draft2020_12().with(|settings| {
        settings.inline_subschemas = true;
        settings.meta_schema = None;
    });
    settings.into_generator().into_root_schema_for::<T>().to_value()
}

/// A schema derived from an example: the names of its fields, with their values as defaults.
#[must_use]
pub fn schema_by_example<T: Serialize + DeserializeOwned>(value: &T) -> Value {
    let mut fields = to_value(value).as_object().cloned().unwrap_or_default();
    // Fields without a default may be left out of the example.
    for &name in fields_of::<T>().unwrap_or_default() {
        fields.entry(name).or_insert(Value::Null);
    }
    serde_json::json!({ "type": "object", "properties": schemas_by_default(&fields) })
}

/// The schemas of fields with these defaults, and of the fields and items in them.
fn schemas_by_default(fields: &serde_json::Map<String, Value>) -> Value {
    let schema = |(name, value): (&String, &Value)| {
        let schema = match value {
            Value::Null => serde_json::json!({}),
            Value::Array(_) => serde_json::json!({ "default": value, "items": {} }),
            Value::Object(inner) => serde_json::json!({ "default": value, "properties": schemas_by_default(inner) }),
            _ => serde_json::json!({ "default": value }),
        };
        (name.clone(), schema)
    };
    Value::Object(fields.iter().map(schema).collect())
}

/// The names of a struct's fields, as serde knows them; `None` if the type is not a struct.
#[must_use]
pub fn fields_of<T: DeserializeOwned>() -> Option<&'static [&'static str]> {
    let mut fields = None;
    // This always ends in an error, but only after the type has named its fields.
    let _ = T::deserialize(Fields(&mut fields));
    fields
}

/// Records which fields a type asks for.
struct Fields<'a>(&'a mut Option<&'static [&'static str]>);

impl<'de> Deserializer<'de> for Fields<'_> {
    type Error = serde::de::value::Error;

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Self::Error> {
        *self.0 = Some(fields);
        self.deserialize_any(visitor)
    }

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Self::Error> {
        Err(serde::de::Error::custom("there is nothing to read"))
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &'static str, visitor: V) -> Result<V::Value, Self::Error> {
        visitor.visit_newtype_struct(self)
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf option unit unit_struct
        seq tuple tuple_struct map enum identifier ignored_any
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde::Deserialize;
    use serde_json::json;

    use super::*;

    #[derive(Debug, PartialEq, Default, Serialize, Deserialize)]
    #[serde(deny_unknown_fields, default)]
    struct Sample {
        numbers: BTreeMap<u32, Vec<u8>>,
        choice: Option<Choice>,
        pair: [f64; 2],
    }

    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    enum Choice {
        Word,
        Number(i64),
        Fields { flag: bool },
    }

    #[test]
    fn errors_name_the_field_and_the_line() {
        let wrong = |text| from_str::<Sample>(text).unwrap_err().to_string();
        let cases = [
            (
                "{\"numbers\": {\n \"7\": [1, 300]}}",
                "numbers.7[1]: invalid value: integer `300`, expected u8 at line 2 column 11",
            ),
            ("{} {}", "trailing characters at line 1 column 4"),
            ("{\"pair\": [1, 2], \"pair\": []}", "duplicate field \"pair\" at line 1 column 23"),
            (
                "{\"pear\": 1}",
                "pear: unknown field `pear`, expected one of `numbers`, `choice`, `pair` at line 1 column 2",
            ),
            ("{\"pair\": [1, 2, 3]}", "pair: invalid length 3, expected 2 elements in sequence at line 1 column 2"),
            (
                "{\"choice\": \"number\"}",
                "choice.number: invalid type: unit variant, expected newtype variant at line 1 column 2",
            ),
            (
                "{\"choice\": {\"fields\": {\"flag\": null}}}",
                "choice.fields.flag: invalid type: null, expected a boolean at line 1 column 24",
            ),
            ("[]", "invalid type: sequence, expected struct Sample at line 1 column 1"),
        ];
        for (text, message) in cases {
            assert_eq!(wrong(text), message, "{text}");
        }
    }

    #[test]
    fn values_are_read_back_as_they_were_written() {
        let choices = [None, Some(Choice::Word), Some(Choice::Number(-3)), Some(Choice::Fields { flag: true })];
        for choice in choices {
            let sample = Sample { numbers: BTreeMap::from([(1, vec![2]), (3, vec![])]), choice, pair: [0.1, 2e300] };
            assert_eq!(to_string(&sample), serde_json::to_string(&sample).unwrap());
            assert_eq!(to_string_pretty(&sample), serde_json::to_string_pretty(&sample).unwrap());
            assert_eq!(from_str(&to_string_pretty(&sample)).as_ref(), Ok(&sample));
            assert_eq!(from_value(&to_value(&sample)), Ok(sample));
        }
    }

    #[test]
    fn fields_are_known_without_a_value() {
        assert_eq!(fields_of::<Sample>(), Some(["numbers", "choice", "pair"].as_slice()));
        assert_eq!(fields_of::<Choice>(), None);
        let schema = schema_by_example(&Sample { choice: Some(Choice::Fields { flag: true }), ..Sample::default() });
        assert_eq!(schema["properties"]["pair"], json!({ "default": [0.0, 0.0], "items": {} }));
        assert_eq!(schema["properties"]["choice"]["properties"]["fields"]["properties"]["flag"]["default"], true);
        assert_eq!(schema_by_example(&Sample::default())["properties"]["choice"], json!({}));
    }
}
