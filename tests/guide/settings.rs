//! Generates the reference pages of scenario settings from the JSON schema and the outlines in `settings/`.
//!
//! An outline is Markdown in which a line `@PATH JSON` stands for a setting and an example of its value. Indented lines
//! after it are further examples. A part of the path in parentheses is not shown. The schema supplies the description,
//! the default and the nested settings. A line `@PATH` only names a setting that users do not write. Generation fails
//! if any other setting has no example.

use std::collections::BTreeSet;
use std::fmt::Write;

use serde_json::{Map, Value, json};

use crate::schema::first_errors;

/// The outlines, by the names of their pages.
const OUTLINES: [(&str, &str); 3] = [
    ("scenarios", include_str!("settings/scenarios.md")),
    ("faults", include_str!("settings/faults.md")),
    ("programs", include_str!("settings/programs.md")),
];

/// A field of the schema.
#[derive(Clone)]
struct Setting<'a> {
    name: &'a str,
    about: String,
    schema: &'a Value,
}

impl Setting<'_> {
    /// The schema has many copies of settings such as `every`. They count as one, and are described once.
    fn identity(&self) -> (String, String) {
        (self.name.to_owned(), self.about.clone())
    }
}

/// A line of an outline that stands for a setting.
struct Entry<'a> {
    path: &'a str,
    examples: Vec<&'a str>,
}

impl<'a> Entry<'a> {
    fn parse(text: &'a str) -> Option<Self> {
        let text = text.strip_prefix('@')?;
        let (path, examples) = text.split_once(' ').unwrap_or((text, ""));
        Some(Self { path, examples: examples.lines().map(str::trim).collect() })
    }
}

/// The lines of an outline, with each setting's further examples joined to its line.
fn paragraphs(outline: &str) -> Vec<String> {
    let mut all: Vec<String> = Vec::new();
    for line in outline.lines() {
        match all.last_mut() {
            Some(last) if last.starts_with('@') && line.starts_with(' ') => *last += &format!("\n{line}"),
            _ => all.push(line.to_owned()),
        }
    }
    all
}

fn description(schema: &Value) -> Option<String> {
    Some(schema["description"].as_str()?.split_whitespace().collect::<Vec<_>>().join(" "))
}

struct Reference<'a> {
    schema: &'a Value,
    described: BTreeSet<(String, String)>,
    problems: Vec<String>,
}

impl<'a> Reference<'a> {
    /// A schema with all its alternatives, and those of its items. Randomized values are left out.
    fn forms(&self, schema: &'a Value) -> Vec<&'a Value> {
        let definition = schema["$ref"].as_str().and_then(|link| link.strip_prefix("#/$defs/"));
        let linked = definition.filter(|name| *name != "open").map(|name| &self.schema["$defs"][name]);
        let listed = ["anyOf", "oneOf", "allOf"].into_iter().filter_map(|key| schema[key].as_array()).flatten();
        let items = ["items", "additionalProperties"].into_iter().map(|key| &schema[key]).filter(|it| it.is_object());
        let inner = linked.into_iter().chain(listed).chain(items).flat_map(|inner| self.forms(inner));
        [schema].into_iter().chain(inner).collect()
    }

    fn fields(&self, schema: &'a Value) -> Vec<Setting<'a>> {
        let mut fields: Vec<Setting<'a>> = Vec::new();
        for form in self.forms(schema) {
            for (name, field) in form["properties"].as_object().into_iter().flatten() {
                // The description of an enum's variant is on the object around its only field.
                let is_variant =
                    form["required"] == json!([name]) && form["properties"].as_object().unwrap().len() == 1;
                let own = self.forms(field).into_iter().find_map(description);
                let about = description(form).filter(|_| is_variant).or(own).unwrap_or_default();
                if fields.iter().all(|known| known.name != name) {
                    fields.push(Setting { name, about, schema: field });
                }
            }
        }
        fields
    }

    /// The top-level settings. `params` and `workload` are those of unmodified binaries.
    fn top_level(&self) -> Vec<Setting<'a>> {
        let is_program = |each: &&Value| each["if"]["properties"]["protocol"]["const"] == "program";
        let program = &self.schema["allOf"].as_array().unwrap().iter().find(is_program).unwrap()["then"]["properties"];
        let setting = |(name, schema): (&'a String, &'a Value)| Setting {
            name,
            about: self.forms(schema).into_iter().find_map(description).unwrap_or_default(),
            schema: if name == "params" || name == "workload" { &program[name] } else { schema },
        };
        self.schema["properties"].as_object().unwrap().iter().map(setting).collect()
    }

    fn find(&self, path: &str) -> Setting<'a> {
        let (mut fields, mut found) = (self.top_level(), None);
        for name in path.replace(['(', ')'], "").split('.') {
            let setting = fields.into_iter().find(|field| field.name == name).unwrap_or_else(|| panic!("no {path}"));
            fields = self.fields(setting.schema);
            found = Some(setting);
        }
        found.unwrap()
    }

    fn summary(&self, setting: &Setting<'a>) -> String {
        let default = self.forms(setting.schema).into_iter().map(|form| &form["default"]).find(|it| !it.is_null());
        let is_empty = |value: &&Value| [json!(""), json!([]), json!({})].contains(value);
        match default.filter(|value| !is_empty(value) && !value.is_object() && !setting.about.contains("efault")) {
            Some(default) => format!("{} Default: `{default}`.", setting.about),
            None => setting.about.clone(),
        }
    }

    /// The strings that a setting accepts, with their descriptions.
    fn values(&self, setting: &Setting<'a>) -> Vec<(String, String)> {
        let value = |form: &Value| Some((form["const"].as_str()?.to_owned(), description(form)?));
        let forms = self.forms(setting.schema);
        // The description of a constant setting is not repeated.
        forms.into_iter().filter_map(value).filter(|(_, about)| *about != setting.about).collect()
    }

    /// Lists the values and the nested settings of a setting, unless they are described elsewhere.
    fn details(&mut self, page: &mut String, setting: &Setting<'a>, entry: &Entry<'_>, indent: usize) {
        let margin = " ".repeat(indent);
        let forms = self.forms(setting.schema);
        let is_nested = indent > 2;
        for (value, about) in self.values(setting) {
            if self.described.insert((value.clone(), about.clone())) || !is_nested {
                let _ = writeln!(page, "{margin}- `\"{value}\"`: {about}");
            }
        }
        let mut shared = Vec::new();
        for field in self.fields(setting.schema) {
            if !self.described.insert(field.identity()) {
                shared.push(format!("`{}`", field.name));
                continue;
            }
            if field.about.is_empty() || !entry.examples.concat().contains(&format!("\"{}\":", field.name)) {
                self.problems.push(format!("{}: {} needs a description and an example", entry.path, field.name));
            }
            let _ = writeln!(page, "{margin}- `{}`: {}", field.name, self.summary(&field));
            self.details(page, &field, entry, indent + 2);
        }
        // Distributions and targets can be strings, and have sections of their own.
        let is_object = forms.iter().all(|form| form["type"] != "string");
        if is_object && (entry.path.contains('.') || is_nested) && !shared.is_empty() {
            let _ = writeln!(page, "{margin}- It also takes {}.", shared.join(", "));
        }
    }

    fn write_setting(&mut self, page: &mut String, entry: &Entry<'_>) {
        let setting = self.find(entry.path);
        let label = entry.path.rsplit(')').next().unwrap_or_default();
        if entry.examples.is_empty() {
            let _ = writeln!(page, "- `{label}`");
            return;
        }
        let _ = writeln!(page, "- **`{label}`**: {}", self.summary(&setting));
        self.details(page, &setting, entry, 2);
        let examples = entry.examples.iter().map(|example| format!("  \"{}\": {example}\n", setting.name));
        let _ = writeln!(page, "  ```json\n{}  ```", examples.collect::<String>());
    }
}

/// The pages with their names.
pub(crate) fn pages(schema: &Value) -> Vec<(&'static str, String)> {
    let mut reference = Reference { schema, described: BTreeSet::new(), problems: Vec::new() };
    let outlines = OUTLINES.map(|(name, outline)| (name, paragraphs(outline)));
    for entry in outlines.iter().flat_map(|(_, lines)| lines).filter_map(|line| Entry::parse(line)) {
        let setting = reference.find(entry.path);
        let values = reference.values(&setting);
        reference.described.extend(values.into_iter().chain([setting.identity()]));
    }
    let mut pages = Vec::new();
    for (name, lines) in &outlines {
        let mut page = String::new();
        for line in lines {
            match Entry::parse(line) {
                Some(entry) => reference.write_setting(&mut page, &entry),
                None => page += &format!("{line}\n"),
            }
        }
        pages.push((*name, page));
    }
    // Nested settings are reached from these.
    let missing = reference.top_level().into_iter().filter(|it| !reference.described.contains(&it.identity()));
    let missing: Vec<String> = missing.map(|setting| format!("{} is in no outline", setting.name)).collect();
    let problems = [reference.problems, missing].concat();
    assert!(problems.is_empty(), "fix tests/guide/settings:\n{}", problems.join("\n"));
    pages
}

/// The errors in the examples of the outlines.
pub(crate) fn invalid_examples(schema: &Value) -> Vec<String> {
    let reference = Reference { schema, described: BTreeSet::new(), problems: Vec::new() };
    let lines: Vec<String> = OUTLINES.iter().flat_map(|(_, outline)| paragraphs(outline)).collect();
    // One schema has each setting as a property under its path, and each example is an object with one such property.
    let (mut properties, mut examples) = (Map::new(), Vec::new());
    for Entry { path, examples: texts } in lines.iter().filter_map(|line| Entry::parse(line)) {
        properties.insert(path.to_owned(), reference.find(path).schema.clone());
        for text in texts {
            let value: Value = serde_json::from_str(text).unwrap_or_else(|error| panic!("{path}: {text}: {error}"));
            examples.push(json!({ path: value }));
        }
    }
    assert!(!examples.is_empty());
    let schema = json!({ "$defs": schema["$defs"], "properties": properties });
    first_errors(&schema, &examples).into_iter().flatten().collect()
}
