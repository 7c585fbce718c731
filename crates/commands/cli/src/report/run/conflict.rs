//! The write and the read of a store that are impossible together, in words.

use seedstorm_base::shorten;
use seedstorm_model::conflict::{Conflict, REPLACED_VALUES, Reason, Step};
use seedstorm_model::label::Label;
use seedstorm_model::property::Evidence;

use super::abridged::without_padding;
use super::excerpt::format_instant;
use crate::report::terminal::{short_duration, without_colours};

/// How many characters of a request or a result are shown. The evidence in JSON has all.
const LONGEST: usize = 120;

fn short(text: &str) -> String {
    shorten::middle(&without_padding(text), LONGEST)
}

/// Says why the result is wrong.
pub(crate) fn sentence(Conflict { reason, write, earlier_read, wrong, .. }: &Conflict) -> String {
    let key = &wrong.access.key;
    let subject = if wrong.access.written.is_none() { "the read" } else { "the later write" };
    let gap = |earlier: &Option<Step>| {
        let ended = earlier.as_ref().and_then(|step| step.ended).unwrap_or(wrong.sent);
        short_duration(wrong.sent.since(ended.min(wrong.sent)))
    };
    let lacks =
        |what: &str| format!("{subject} began {} after a write of {key} was acknowledged, but {what}", gap(write));
    match reason {
        Reason::Missing => lacks("found no value"),
        Reason::Stale => lacks("found an older value"),
        Reason::Incomplete => lacks("found a value without it"),
        Reason::MissingEverywhere => format!("the acknowledged write of {key} is on no node"),
        Reason::Refused => format!("{subject} found the value of a write of {key} that the store had refused"),
        Reason::Repeated => format!("{subject} found this append twice in {key}"),
        Reason::Unwritten => format!("nobody wrote the value that {subject} found in {key}"),
        Reason::OtherKey => format!("nobody wrote this value to {key}; it belongs to another key"),
        Reason::Reverted => format!(
            "{subject} began {} after a read of {key} had returned another value, and no order of the writes gives \
             both results",
            gap(earlier_read)
        ),
        Reason::Other => format!("no order of the operations on {key} gives this result"),
    }
}

/// The operations of a conflict, why they are impossible together, and the other values of its evidence. `servers` has
/// the name of the node that has answered each of the [steps](Conflict::steps), as far as they are known.
pub fn rows(conflict: &Conflict, evidence: &Evidence, servers: &[Option<String>]) -> Vec<(String, String)> {
    let row = |(place, step): (usize, &Step)| {
        let server = match servers.get(place) {
            _ if conflict.reason == Reason::MissingEverywhere && *step == conflict.wrong => "all nodes ".to_owned(),
            Some(Some(name)) => format!("{name} "),
            _ => String::new(),
        };
        let (at, access) = (format_instant(step.ended.unwrap_or(step.sent)), &step.access);
        let label = if access.written.is_some() { Label::Write } else { Label::Read };
        label.row(format!("{server}at {at}: {} => {}", short(&access.asked), short(&access.answered)))
    };
    let mut rows: Vec<_> = conflict.steps().enumerate().map(row).collect();
    let possible = evidence.get("possible values").filter(|it| conflict.reason == Reason::Other && !it.is_empty());
    let possible = possible.map(|values| format!("; the key could have had {}", short(values))).unwrap_or_default();
    rows.push(Label::Wrong.row(sentence(conflict) + &possible));
    let others = evidence.details().filter(|(name, _)| !REPLACED_VALUES.contains(&name.as_str()));
    rows.extend(others.map(|(name, text)| (name.clone(), without_colours(text))));
    rows
}
