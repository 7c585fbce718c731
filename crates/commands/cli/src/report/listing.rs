//! The lists of available protocols with their settings, properties and bugs, and of faults, shapes and distributions.

use serde::Serialize;
use serde_json::Value;

use super::terminal::{TextFormat, TextReport, TextStyle, clipped};
use seedstorm_base::json;
use seedstorm_campaign::runner::{KERNEL_PROPERTIES, Runner};
use seedstorm_model::fault::FaultKind;
use seedstorm_model::fault::links::Shape;
use seedstorm_model::property::PropertyInfo;
use seedstorm_model::protocol::BugInfo;

/// A part of the listing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ListingPart {
    /// Protocols with their settings.
    Protocols,
    /// Invariants.
    Properties,
    /// Bugs that can be injected.
    Bugs,
    /// Kinds of faults, shapes of partitions, distributions of durations.
    Faults,
}

/// The whole listing. Parts that were not requested are empty.
#[derive(Clone, Debug, Serialize)]
pub struct Listing {
    /// Protocols.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub protocols: Vec<ProtocolEntry>,
    /// The properties that every protocol is checked for in the liveness phase.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub common_properties: Vec<PropertyInfo>,
    /// Kinds of faults.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub faults: Vec<NamedItem>,
    /// Shapes of partitions and other link faults.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub shapes: Vec<NamedItem>,
    /// Distributions of durations.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub distributions: Vec<NamedItem>,
}

/// A protocol.
#[derive(Clone, Debug, Serialize)]
pub struct ProtocolEntry {
    /// Its name.
    pub name: &'static str,
    /// A short description.
    pub about: &'static str,
    /// The names of its groups of nodes.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<&'static str>,
    /// Its settings, under `params` in a scenario.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub params: Vec<Param>,
    /// Its settings under `workload`, in addition to those of all protocols.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub workload: Vec<Param>,
    /// Its invariants.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub properties: Vec<PropertyInfo>,
    /// The bugs that can be injected.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub bugs: Vec<BugInfo>,
    /// The roles of its nodes.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub roles: Vec<&'static str>,
    /// The kinds of facts that nodes report.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub facts: Vec<&'static str>,
    /// The kinds of messages between nodes.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub messages: Vec<&'static str>,
    /// The kinds of facts that should be reported at least once in a campaign.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub sometimes: Vec<&'static str>,
}

/// A setting.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Param {
    /// Its name.
    pub name: String,
    /// Its default value.
    #[serde(skip_serializing_if = "Value::is_null")]
    pub default: Value,
    /// What it means.
    pub about: String,
}

/// A name with its description.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct NamedItem {
    /// The name, as written in a scenario.
    pub name: String,
    /// The description.
    pub about: String,
}

const DISTRIBUTIONS: [(&str, &str); 8] = [
    (r#""5ms""#, "constant"),
    (r#"["1ms", "10ms"]"#, "uniform, both ends included"),
    (r#"{"exponential": {"min": "1ms", "mean": "5ms"}}"#, "min plus an exponentially distributed time with this mean"),
    (r#"{"normal": {"mean": "5ms", "deviation": "1ms"}}"#, "normal, cut off at zero"),
    (r#"{"log_normal": {"median": "3ms", "sigma_milli": 900}}"#, "log-normal; sigma of the logarithm in thousandths"),
    (r#"{"pareto": {"min": "1ms", "alpha_milli": 1500}}"#, "heavy-tailed; the shape in thousandths"),
    (
        r#"{"bimodal": {"fast": "1ms", "slow": "80ms", "odds": "1%"}}"#,
        "bimodal: usually fast, sometimes slow, each +-10%",
    ),
    (
        r#"{"pareto_exponential": {"min": "1ms", "alpha_milli": 1500, "mean": "5ms", "odds": "10%"}}"#,
        "Pareto, or with probability \"odds\" exponential with this mean",
    ),
];

impl Listing {
    /// Lists this part, or everything if `part` is `None`.
    #[must_use]
    pub fn of(runners: &[&dyn Runner], part: Option<ListingPart>) -> Self {
        let wants = |wanted| part.is_none_or(|part| part == wanted);
        let about_protocols = part != Some(ListingPart::Faults);
        let protocols: &[&dyn Runner] = if about_protocols { runners } else { &[] };
        let faults = wants(ListingPart::Faults);
        Self {
            protocols: protocols.iter().map(|runner| ProtocolEntry::of(*runner, &wants)).collect(),
            common_properties: if wants(ListingPart::Properties) { KERNEL_PROPERTIES.to_vec() } else { Vec::new() },
            faults: if faults {
                FaultKind::ALL.iter().map(|kind| named(kind.name(), kind.about())).collect()
            } else {
                Vec::new()
            },
            shapes: if faults { shapes() } else { Vec::new() },
            distributions: if faults {
                DISTRIBUTIONS.iter().map(|(name, about)| named(name, about)).collect()
            } else {
                Vec::new()
            },
        }
    }
}

impl ProtocolEntry {
    fn of(runner: &dyn Runner, wants: &dyn Fn(ListingPart) -> bool) -> Self {
        let schema = runner.schema();
        let whole = wants(ListingPart::Protocols);
        let names = runner.names();
        let params = |schema: &Value| if whole { params(schema) } else { Vec::new() };
        Self {
            name: runner.name(),
            about: runner.about(),
            groups: if whole { runner.groups().to_vec() } else { Vec::new() },
            params: params(&schema.params),
            workload: params(&schema.workload),
            properties: if wants(ListingPart::Properties) { runner.properties() } else { Vec::new() },
            bugs: if wants(ListingPart::Bugs) { runner.bugs().to_vec() } else { Vec::new() },
            roles: if whole { names.roles.to_vec() } else { Vec::new() },
            facts: if whole { names.facts.to_vec() } else { Vec::new() },
            messages: if whole { names.messages.to_vec() } else { Vec::new() },
            sometimes: if whole { runner.sometimes().to_vec() } else { Vec::new() },
        }
    }
}

fn named(name: &str, about: &str) -> NamedItem {
    NamedItem { name: name.to_owned(), about: sentence(about) }
}

/// Joins the lines of a documentation text.
fn sentence(text: &str) -> String {
    text.split_whitespace().collect::<Vec<&str>>().join(" ")
}

/// Returns the settings that a schema describes.
fn params(schema: &Value) -> Vec<Param> {
    let fields = schema.get("properties").and_then(Value::as_object);
    let param = |(name, field): (&String, &Value)| Param {
        name: name.clone(),
        default: field.get("default").cloned().unwrap_or_default(),
        about: sentence(field.get("description").and_then(Value::as_str).unwrap_or_default()),
    };
    fields.into_iter().flatten().map(param).collect()
}

/// Without the feature `schema` there are no descriptions: they are taken from the schema.
#[cfg(not(feature = "schema"))]
fn shapes() -> Vec<NamedItem> {
    let all = Shape::PARTITIONS.iter().chain([&Shape::All, &Shape::Loopback]);
    all.map(|shape| named(json::to_value(shape).as_str().unwrap_or_default(), "")).collect()
}

#[cfg(feature = "schema")]
fn shapes() -> Vec<NamedItem> {
    let schema = json::schema_of::<Shape>();
    let variants = schema.get("oneOf").and_then(Value::as_array);
    let text = |variant: &Value, key: &str| variant.get(key).and_then(Value::as_str).unwrap_or_default().to_owned();
    variants
        .into_iter()
        .flatten()
        .map(|variant| named(&text(variant, "const"), &text(variant, "description")))
        .collect()
}

/// Formats the listing as text.
#[must_use]
pub fn text(listing: &Listing, format: TextFormat) -> String {
    let mut out = TextReport::new(format);
    for protocol in &listing.protocols {
        out.heading(&format!("{}: {}", protocol.name, protocol.about));
        protocol_text(&mut out, protocol);
    }
    if !listing.common_properties.is_empty() {
        out.heading("All protocols");
        add_items(
            &mut out,
            "properties",
            listing.common_properties.iter().map(|info| (info.name, property_text(info))),
        );
    }
    add_section(&mut out, "Faults", pairs(&listing.faults));
    add_section(&mut out, "Shapes of partitions and other link faults", pairs(&listing.shapes));
    if !listing.distributions.is_empty() {
        out.heading("Distributions of durations");
        for NamedItem { name, about } in &listing.distributions {
            out.raw(&format!("  {name}"));
            out.row_in(TextStyle::Aside, "", about);
        }
    }
    out.into_text()
}

/// Formats one line for each protocol, without its sources. Of a long description, it has the first clause.
#[must_use]
pub fn overview_text(listing: &Listing, format: TextFormat) -> String {
    let mut out = TextReport::new(format);
    out.heading("Protocols");
    let width = listing.protocols.iter().map(|protocol| protocol.name.len()).max().unwrap_or(0);
    for ProtocolEntry { name, about, .. } in &listing.protocols {
        let room = format.width.saturating_sub(width + 4);
        let mut about = about.split(" (").next().unwrap_or(about);
        if about.chars().count() > room {
            about = about.split([':', ',']).next().unwrap_or(about);
        }
        out.raw(&format!("  {name:width$}  {}", format.paint(TextStyle::Aside, &clipped(about, room))));
    }
    out.into_text()
}

/// Formats only the names in the listing.
#[must_use]
pub fn names_text(listing: &Listing, format: TextFormat) -> String {
    let mut out = TextReport::new(format);
    for protocol in &listing.protocols {
        out.heading(&format!("{}: {}", protocol.name, protocol.about));
        out.row("groups", &protocol.groups.join(", "));
        out.row("params", &names(protocol.params.iter().map(|param| param.name.as_str())));
        out.row("properties", &names(protocol.properties.iter().map(|info| info.name)));
        out.row("bugs", &names(protocol.bugs.iter().map(|bug| bug.name)));
    }
    out.heading("All protocols");
    out.row("properties", &names(listing.common_properties.iter().map(|info| info.name)));
    out.row("faults", &names(listing.faults.iter().map(|fault| fault.name.as_str())));
    out.row("shapes", &names(listing.shapes.iter().map(|shape| shape.name.as_str())));
    out.into_text()
}

fn names<'a>(names: impl Iterator<Item = &'a str>) -> String {
    names.collect::<Vec<&str>>().join(", ")
}

fn pairs(named: &[NamedItem]) -> impl Iterator<Item = (&str, &str)> {
    named.iter().map(|NamedItem { name, about }| (name.as_str(), about.as_str()))
}

fn protocol_text(out: &mut TextReport, protocol: &ProtocolEntry) {
    out.row("groups", &protocol.groups.join(", "));
    settings(out, "params", &protocol.params);
    settings(out, "workload", &protocol.workload);
    add_items(out, "properties", protocol.properties.iter().map(|info| (info.name, property_text(info))));
    for (n, bug) in protocol.bugs.iter().enumerate() {
        out.subject(if n == 0 { "bugs" } else { "" }, bug.name);
        out.detail(TextStyle::Plain, bug.about);
        out.detail(TextStyle::Aside, &format!("may violate {}", bug.breaks.join(", ")));
        if !bug.reached.is_empty() {
            out.detail(TextStyle::Aside, &format!("needs {}", bug.reached));
        }
        if !bug.source.is_empty() {
            out.detail(TextStyle::Aside, &format!("seen in {}", bug.source));
        }
    }
    out.row("roles", &protocol.roles.join(", "));
    out.row("facts", &protocol.facts.join(", "));
    out.row("messages", &protocol.messages.join(", "));
    out.row("sometimes", &protocol.sometimes.join(", "));
}

fn property_text(info: &PropertyInfo) -> String {
    let needs: Vec<&str> = info.needs.iter().map(|kind| kind.name()).collect();
    let needs = if needs.is_empty() { String::new() } else { format!(" (needs {})", needs.join(" or ")) };
    let only = if info.optional { " (checked only if the scenario lists it under \"checks\")" } else { "" };
    format!("{}{needs}{only}", info.about)
}

fn settings(out: &mut TextReport, label: &str, params: &[Param]) {
    for (n, Param { name, default, about }) in params.iter().enumerate() {
        let default =
            if default.is_null() { String::new() } else { format!(" = {}", default.to_string().replace(',', ", ")) };
        out.subject(if n == 0 { label } else { "" }, &format!("{name}{default}"));
        out.detail(TextStyle::Aside, about);
    }
}

fn add_items<'a>(out: &mut TextReport, label: &str, items: impl Iterator<Item = (&'a str, String)>) {
    for (n, (name, about)) in items.enumerate() {
        out.subject(if n == 0 { label } else { "" }, name);
        out.detail(TextStyle::Aside, &about);
    }
}

fn add_section<'a>(out: &mut TextReport, title: &str, items: impl Iterator<Item = (&'a str, &'a str)>) {
    for (n, (name, about)) in items.enumerate() {
        if n == 0 {
            out.heading(title);
        }
        if about.is_empty() {
            out.row_raw(name, "");
        } else {
            out.row(name, about);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedstorm_base::distribution::Distribution;

    #[test]
    fn every_distribution_in_the_list_can_be_parsed() {
        for (spelling, _) in DISTRIBUTIONS {
            assert!(serde_json::from_str::<Distribution>(spelling).is_ok(), "{spelling}");
        }
    }

    #[test]
    fn every_shape_is_listed_with_a_description() {
        let shapes = shapes();
        assert_eq!(shapes.len(), Shape::PARTITIONS.len() + 2);
        assert!(shapes.iter().all(|shape| !shape.name.is_empty() && !shape.about.is_empty()));
    }
}
