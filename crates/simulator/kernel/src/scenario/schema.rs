//! The JSON schema of scenario files. Editors use it to complete and describe fields, and to mark errors.

use schemars::generate::SchemaSettings;
use serde_json::{Map, Value, json};

use super::open_settings::OPEN_SECTIONS;
use super::plain_faults::REPAIR;
use super::{FORMAT, ProtocolSchema, Scenario};
use crate::sim::config::{ClockConfig, DiskConfig, NetworkConfig, NodeConfig};
use seedstorm_base::json::schema_of;
use seedstorm_model::fault::spec::Faults;
use seedstorm_model::workload::ClientPolicy;

/// The schema of scenario files for these protocols.
#[must_use]
pub fn schema(protocols: &[ProtocolSchema<'_>]) -> Value {
    let mut root = SchemaSettings::draft2020_12().into_generator().into_root_schema_for::<Scenario>();
    root.insert("title".to_owned(), "seedstorm scenario".into());
    root.insert("description".to_owned(), "The top-level settings of a scenario file.".into());
    let names: Vec<&str> = protocols.iter().map(|protocol| protocol.name).collect();
    let sections = [
        ("nodes", schema_of::<super::Nodes>()),
        ("network", schema_of::<NetworkConfig>()),
        ("disk", schema_of::<DiskConfig>()),
        ("clock", schema_of::<ClockConfig>()),
        ("node", schema_of::<NodeConfig>()),
        ("faults", with_plain_names(schema_of::<Faults>())),
    ];
    if let Some(fields) = root.get_mut("properties").and_then(Value::as_object_mut) {
        fields.insert(
            "seedstorm".to_owned(),
            json!({ "description": "The version of the file format.", "const": FORMAT }),
        );
        fields
            .insert("protocol".to_owned(), json!({ "description": "The protocol that the nodes run.", "enum": names }));
        for (name, part) in sections {
            fields.insert(name.to_owned(), allow_open(part));
        }
        // The former name, which reproducers still have.
        if let Some(mut max_seeds) = fields.get("max_seeds").cloned() {
            max_seeds["description"] = "An older alias of `max_seeds`, which reproducers still use.".into();
            fields.insert("most_seeds".to_owned(), max_seeds);
        }
        for name in OPEN_SECTIONS {
            fields.entry(name).or_insert_with(|| json!({ "type": "object" }));
        }
        fields.insert(
            "$schema".to_owned(),
            json!({ "description": "The path or URL of this JSON schema, for editors.", "type": "string" }),
        );
    }
    if let Some(definitions) = root.ensure_object().entry("$defs").or_insert_with(|| json!({})).as_object_mut() {
        definitions.insert("open".to_owned(), open_setting());
    }
    root.insert("allOf".to_owned(), protocols.iter().map(for_protocol).collect());
    root.to_value()
}

/// Adds the plain names of faults to the schema of the section `faults`.
fn with_plain_names(mut faults: Value) -> Value {
    let fields = &mut faults["properties"];
    for name in ["crashes", "partitions"] {
        let description = format!("The number of {name} per minute, as with `--set {name}=10`.");
        fields[name] = json!({ "description": description, "type": "number", "minimum": 0 });
    }
    fields[REPAIR] =
        json!({ "description": "How long a crashed node stays down.", "type": ["string", "array", "object"] });
    for (name, example) in [("loss", "5%"), ("delay", "20ms")] {
        let random = fields[name].take();
        let description = format!(
            "{} A single value, such as `\"{example}\"`, applies throughout, as with `--set`.",
            random["description"].as_str().unwrap_or_default()
        );
        fields[name] = json!({ "description": description, "anyOf": [random, { "type": ["string", "number"] }] });
    }
    faults
}

/// The part of the schema that applies if a file names this protocol.
fn for_protocol(protocol: &ProtocolSchema<'_>) -> Value {
    let mut then = Map::new();
    let params = allow_open(protocol.params.clone());
    then.insert("params_of".to_owned(), json!({ "additionalProperties": params }));
    let upgrade = json!({ "properties": { "params": params } });
    then.insert("faults".to_owned(), json!({ "properties": { "upgrade": upgrade } }));
    then.insert("params".to_owned(), params);
    then.insert(
        "workload".to_owned(),
        allow_open(merge_schemas(schema_of::<ClientPolicy>(), protocol.workload.clone())),
    );
    then.insert("bug".to_owned(), json!({ "enum": protocol.bugs }));
    then.insert("checks".to_owned(), json!({ "items": { "enum": protocol.properties } }));
    then.insert(
        "expect".to_owned(),
        json!({ "anyOf": [
        { "const": "holds" },
        { "type": "object", "properties": { "violates": { "enum": protocol.properties } }, "required": ["violates"] },
    ] }),
    );
    json!({
        "if": { "properties": { "protocol": { "const": protocol.name } }, "required": ["protocol"] },
        "then": { "description": protocol.about, "properties": then },
    })
}

/// One object schema with the fields of both. If the protocol's part has alternatives, their fields are all allowed
/// together: each alternative alone would reject the shared fields, which are in the same object.
fn merge_schemas(mut shared: Value, own: Value) -> Value {
    let mut fields = Map::new();
    collect_fields(&own, &mut fields);
    if let Some(known) = shared.get_mut("properties").and_then(Value::as_object_mut) {
        known.extend(fields);
    }
    shared
}

fn collect_fields(schema: &Value, fields: &mut Map<String, Value>) {
    for (name, field) in schema.get("properties").and_then(Value::as_object).into_iter().flatten() {
        match fields.get_mut(name) {
            Some(known) if known != field => *known = json!({ "anyOf": [known.take(), field] }),
            Some(_) => {}
            None => drop(fields.insert(name.clone(), field.clone())),
        }
    }
    for key in ["oneOf", "anyOf"] {
        let alternatives = schema.get(key).and_then(Value::as_array);
        alternatives.into_iter().flatten().for_each(|alternative| collect_fields(alternative, fields));
    }
}

/// The schema of an open setting.
fn open_setting() -> Value {
    json!({
        "description": "A randomized setting, for which each seed picks its own value.",
        "oneOf": [
            {
                "type": "object",
                "properties": { "one_of": {
                    "description": "Each seed picks one of these values.",
                    "type": "array", "minItems": 1,
                } },
                "required": ["one_of"],
                "additionalProperties": false,
            },
            {
                "type": "object",
                "properties": { "between": {
                    "description": "Each seed picks a value in this inclusive range of integers, durations or \
                        probabilities.",
                    "type": "array", "minItems": 2, "maxItems": 2, "items": { "type": ["integer", "string"] },
                } },
                "required": ["between"],
                "additionalProperties": false,
            },
        ],
    })
}

/// Extends a schema so that the value itself, and every value in it, can be an open setting.
fn allow_open(mut schema: Value) -> Value {
    allow_open_within(&mut schema);
    let description = schema.get("description").cloned();
    let mut either = json!({ "anyOf": [schema, { "$ref": "#/$defs/open" }] });
    if let (Some(description), Some(either)) = (description, either.as_object_mut()) {
        either.insert("description".to_owned(), description);
    }
    either
}

fn allow_open_within(schema: &mut Value) {
    let Some(schema) = schema.as_object_mut() else { return };
    for key in ["properties", "patternProperties"] {
        if let Some(fields) = schema.get_mut(key).and_then(Value::as_object_mut) {
            fields.values_mut().for_each(|field| *field = allow_open(field.take()));
        }
    }
    for key in ["items", "additionalProperties"] {
        if let Some(inner) = schema.get_mut(key).filter(|inner| inner.is_object()) {
            *inner = allow_open(inner.take());
        }
    }
    if let Some(items) = schema.get_mut("prefixItems").and_then(Value::as_array_mut) {
        items.iter_mut().for_each(|item| *item = allow_open(item.take()));
    }
    for key in ["anyOf", "oneOf", "allOf"] {
        let alternatives = schema.get_mut(key).and_then(Value::as_array_mut);
        alternatives.into_iter().flatten().for_each(allow_open_within);
    }
}
