//! Reads the lines of JSON with which programs report assertions: seedstorm's own, and those of version 1.1 of the
//! protocol of the Antithesis SDKs.

use std::collections::BTreeSet;

use seedstorm_application::event::{Evaluation, Event};
use seedstorm_base::rng::content_hash;
use seedstorm_model::orchestrator::AssertionKind;
use seedstorm_operations::excerpt;
use serde_json::{Map, Value};

use crate::facts::fact::shortened;

/// How many different reports a machine passes on, and how many malformed ones.
const MOST_REPORTS: usize = 100_000;
const MOST_MALFORMED: u32 = 3;
/// How many characters of the details of an assertion are kept.
const LONGEST_DETAILS: usize = 2_000;

/// The Go SDK fails this assertion itself if it cannot measure coverage. That says nothing about the application.
const WITHOUT_CGO: &str = "Go application under test compiled with CGO enabled";

const KINDS: [(&str, AssertionKind); 5] = [
    ("always", AssertionKind::Always),
    ("always_or_unreachable", AssertionKind::AlwaysOrUnreachable),
    ("sometimes", AssertionKind::Sometimes),
    ("reachable", AssertionKind::Reachable),
    ("unreachable", AssertionKind::Unreachable),
];

type Fields = Map<String, Value>;

/// The reports of one machine. Only the first pass and the first failure of an assertion are events.
#[derive(Clone, Default)]
pub(crate) struct Reports {
    seen: BTreeSet<u64>,
    malformed: u32,
    uses_sdk: bool,
    /// What the last line means for the guided search: the hash of a new assertion, or of a guidance with its value.
    pub(crate) progress: Option<(u64, Option<i64>)>,
}

/// How many bytes of a line may be a report.
pub(crate) const LONGEST_LINE: usize = 16 << 20;

/// Whether a line with this start may be a report.
pub(crate) fn may_be_in(line: &[u8]) -> bool {
    let text = String::from_utf8_lossy(line);
    ["\"seedstorm\"", "\"antithesis_", "{'seedstorm'"].iter().any(|key| text.contains(key))
}

/// The report in a line that a program has printed, if it is meant to be one. A logger or a test runner may print
/// something before it. It then counts only if it is valid, because the line may also quote source code.
pub(crate) fn in_output(line: &[u8]) -> Option<&[u8]> {
    let (before, report) = line.split_at(line.iter().position(|&byte| byte == b'{').filter(|_| may_be_in(line))?);
    let key = report[1..].trim_ascii_start();
    let value = ["\"seedstorm\"", "'seedstorm'"].iter().find_map(|name| key.strip_prefix(name.as_bytes()));
    let value = value.and_then(|rest| rest.trim_ascii_start().strip_prefix(b":"));
    let is_meant = value.is_some_and(|it| it.trim_ascii_start().starts_with(b"{")) || key.starts_with(b"\"antithesis_");
    let has_report = |fields: Fields| {
        ["seedstorm", "antithesis_assert"].iter().any(|it| fields.get(*it).is_some_and(Value::is_object))
    };
    let is_alone = before.iter().all(|byte| b" \t.".contains(byte));
    (is_meant && is_alone || serde_json::from_slice(report).is_ok_and(has_report)).then_some(report)
}

impl Reports {
    /// The new events in a line.
    pub(crate) fn read(&mut self, line: &[u8]) -> Vec<Event> {
        if line.trim_ascii().is_empty() {
            return Vec::new();
        }
        let parsed = serde_json::from_slice::<Fields>(line).map_err(|_| "it is not a JSON object".to_owned());
        let is_of_sdk =
            |fields: &Fields| ["antithesis_sdk", "antithesis_assert"].iter().any(|it| fields.contains_key(*it));
        let is_new_sdk = parsed.as_ref().is_ok_and(is_of_sdk) && !std::mem::replace(&mut self.uses_sdk, true);
        self.progress = parsed.as_ref().ok().and_then(guidance_in).map(|(subject, value)| (subject, Some(value)));
        let event = match parsed.and_then(|fields| event_in(&fields)) {
            Ok(Some(Event::Assertion(it))) => {
                let hash = content_hash(&(&it.message, it.kind.name(), it.condition));
                let is_new = self.seen.len() < MOST_REPORTS && self.seen.insert(hash);
                self.progress = (is_new && it.condition.is_some()).then_some((hash, None));
                is_new.then_some(Event::Assertion(it))
            }
            Ok(event) => event,
            Err(why) => {
                self.malformed = self.malformed.saturating_add(1);
                let line = excerpt(String::from_utf8_lossy(line).trim());
                (self.malformed <= MOST_MALFORMED).then(|| Event::MalformedReport(format!("{why}: {line}")))
            }
        };
        is_new_sdk.then_some(Event::UsesSdk).into_iter().chain(event).collect()
    }
}

/// The hash of the name of a guidance, and its value in thousandths. The sign makes higher values the better ones.
fn guidance_in(fields: &Fields) -> Option<(u64, i64)> {
    let (name, value, is_maximized) = match fields.get("seedstorm") {
        Some(own) => {
            let name = own.get("maximize").or(own.get("minimize"))?;
            (name, own["value"].as_f64()?, own.get("maximize").is_some())
        }
        None => {
            let report = fields.get("antithesis_guidance").filter(|report| report["hit"] == true)?;
            let data = &report["guidance_data"];
            let value = match report["guidance_type"].as_str()? {
                "numeric" => data["left"].as_f64()? - data["right"].as_f64()?,
                "boolean" => data.as_object()?.values().filter(|holds| **holds == true).count() as f64,
                _ => return None,
            };
            (&report["message"], value, report["maximize"].as_bool()?)
        }
    };
    Some((content_hash(&(name.as_str()?, is_maximized)), (if is_maximized { value } else { -value } * 1000.0) as i64))
}

/// Other lines are guidance, or events of the program's own, which have no effect on the run.
fn event_in(fields: &Fields) -> Result<Option<Event>, String> {
    if let Some(own) = fields.get("seedstorm") {
        if own.get("maximize").or(own.get("minimize")).is_some() {
            let why = "\"maximize\" and \"minimize\" need a name, and a number under \"value\"";
            return guidance_in(fields).map(|_| None).ok_or_else(|| why.to_owned());
        }
        return own_event(own).map(Some);
    }
    if let Some(assertion) = fields.get("antithesis_assert").filter(|it| it["message"] != WITHOUT_CGO) {
        return sdk_assertion(assertion).map(Some);
    }
    Ok(fields.get("antithesis_setup").filter(|setup| setup["status"] == "complete").map(|_| Event::SetupComplete))
}

fn flag(report: &Value, name: &str) -> Result<bool, String> {
    report[name].as_bool().ok_or_else(|| format!("{name:?} must be true or false"))
}

fn assertion(
    kind: AssertionKind,
    (report, name): (&Value, &str),
    condition: Option<bool>,
    location: &str,
) -> Result<Event, String> {
    let message = report[name].as_str().filter(|message| !message.trim().is_empty());
    let message = shortened(message.ok_or_else(|| format!("{name:?} must be the message of the assertion"))?);
    let details = match &report["details"] {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        details => details.to_string(),
    };
    let details = details.chars().take(LONGEST_DETAILS).collect();
    Ok(Event::Assertion(Evaluation { kind, message, condition, location: shortened(location), details }))
}

fn own_event(report: &Value) -> Result<Event, String> {
    let has = |name: &str| report.get(name).is_some();
    if let Some((name, kind)) = KINDS.into_iter().find(|(name, _)| has(name)) {
        let needs_condition = !matches!(kind, AssertionKind::Reachable | AssertionKind::Unreachable);
        let condition = if needs_condition { flag(report, "condition")? } else { true };
        return assertion(kind, (report, name), Some(condition), report["location"].as_str().unwrap_or_default());
    }
    if has("measure") {
        let is_plain = |name: &&str| {
            (1..=40).contains(&name.len()) && name.bytes().all(|it| it.is_ascii_alphanumeric() || it == b'_')
        };
        let name = report["measure"].as_str().filter(is_plain);
        let name = name.ok_or("\"measure\" must be a name of up to 40 letters, digits and underscores")?;
        let value = report["value"].as_f64().filter(|value| (0.0..=1e12).contains(value));
        let value = value.ok_or("\"value\" must be a number from 0 to 1e12")?;
        return Ok(Event::Measured { name: name.to_owned(), thousandths: (value * 1000.0).round() as u64 });
    }
    if has("pause_faults") {
        return flag(report, "pause_faults").map(Event::PauseFaults);
    }
    if has("stop_faults") {
        let span = report["stop_faults"].as_str().and_then(|span| span.parse().ok());
        return span.map(Event::StopFaults).ok_or_else(|| "\"stop_faults\" must be a time such as \"5s\"".to_owned());
    }
    let keys = "\"always\", \"sometimes\", \"reachable\", \"unreachable\", \"measure\", \"maximize\", \
        \"minimize\", \"stop_faults\", \"pause_faults\" or \"ready\"";
    (report["ready"] == true).then_some(Event::SetupComplete).ok_or_else(|| format!("it needs one of {keys}"))
}

fn sdk_assertion(report: &Value) -> Result<Event, String> {
    let kind = match (report["assert_type"].as_str(), flag(report, "must_hit")?) {
        (Some("always"), true) => AssertionKind::Always,
        (Some("always"), false) => AssertionKind::AlwaysOrUnreachable,
        (Some("sometimes"), _) => AssertionKind::Sometimes,
        (Some("reachability"), true) => AssertionKind::Reachable,
        (Some("reachability"), false) => AssertionKind::Unreachable,
        _ => return Err("\"assert_type\" must be \"always\", \"sometimes\" or \"reachability\"".to_owned()),
    };
    let is_about_reaching = report["assert_type"] == "reachability";
    let condition = flag(report, "hit")?.then(|| if is_about_reaching { Ok(true) } else { flag(report, "condition") });
    let place = &report["location"];
    let text =
        |name: &str, before: &str| place[name].as_str().filter(|it| !it.is_empty()).map(|it| format!("{before}{it}"));
    let line = place["begin_line"].as_u64().filter(|&line| line > 0).map(|line| format!(":{line}"));
    let location: String = [text("file", ""), line, text("function", " in ")].into_iter().flatten().collect();
    let location = location.strip_prefix("/seedstorm/project/").unwrap_or(&location);
    assertion(kind, (report, "message"), condition.transpose()?, location.trim())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_first_pass_and_the_first_failure_are_events() {
        let mut reports = Reports::default();
        let line = |holds: bool| format!(r#"{{"seedstorm": {{"always": "a", "condition": {holds}, "details": [1]}}}}"#);
        let counts = [true, true, false, false, true].map(|holds| reports.read(line(holds).as_bytes()).len());
        assert_eq!(counts, [1, 0, 1, 0, 0]);
    }

    #[test]
    fn each_kind_of_report_is_an_event() {
        let lines = [
            r#"{"antithesis_assert": {"message": "m", "assert_type": "always", "must_hit": false, "hit": false,
                "location": {"file": "a.go", "begin_line": 7, "function": "f"}}}"#,
            r#"{"antithesis_setup": {"status": "complete"}}"#,
            r#"{"seedstorm": {"measure": "lost", "value": 1.5}}"#,
            r#"{"seedstorm": {"stop_faults": "1.5s"}}"#,
            r#"{"seedstorm": {"always": 7}}"#,
        ];
        let mut reports = Reports::default();
        let events: Vec<Event> = lines.iter().flat_map(|line| reports.read(line.as_bytes())).collect();
        assert!(matches!(&events[1], Event::Assertion(it) if it.location == "a.go:7 in f" && it.condition.is_none()));
        let measured = Event::Measured { name: "lost".to_owned(), thousandths: 1500 };
        assert_eq!(events[2..5], [Event::SetupComplete, measured, Event::StopFaults("1.5s".parse().unwrap())]);
        assert!(matches!(events[..], [Event::UsesSdk, _, _, _, _, Event::MalformedReport(_)]));
    }

    #[test]
    fn other_output_is_no_report() {
        let is_report = |line: &str| in_output(line.as_bytes()).is_some();
        assert!(is_report(r#"..{ "seedstorm" : {}}"#) && is_report(r#"{"antithesis_assert": 1"#));
        assert!(![r#"{"seedstorm": 1}"#, r#"print('{"seedstorm": {}}')"#, "...", ""].into_iter().any(is_report));
    }
}
