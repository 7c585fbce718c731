//! The faults of a run as the list beside the cluster view.

use serde_json::{Value, json};

use super::board::Played;
use super::edits::selects;
use crate::report::html::Escaped;
use seedstorm_base::ids::{Endpoint, NodeNames, NodeSet};
use seedstorm_base::time::{Span, Time};
use seedstorm_model::fault::links::{Cut, Shape};
use seedstorm_model::fault::{FaultEntry, FaultKind, FixedFate, MessageOverride, Target};

struct Line {
    /// Missing for a fault that waits for something which has not happened.
    at: Option<Time>,
    text: String,
    has_effect: bool,
    /// The action that removes it.
    removal: Value,
}

/// The items of the list, in the order of time.
pub(super) fn html(played: &Played, names: &NodeNames) -> String {
    let faults = &played.position.scenario.faults;
    let of_timeline = faults.timeline.iter().map(|planned| {
        let executed = played.outcome.plan.timeline.iter().find(|entry| entry.id == planned.id);
        let began = played.effects.get(&planned.id).map(|effect| effect.began);
        let text = describe_fault(executed.unwrap_or(planned));
        let removal = json!({ "remove_fault": planned.id });
        Line { at: began.or(planned.at), text, has_effect: began.is_some(), removal }
    });
    let of_messages = faults.messages.iter().enumerate().map(|(place, fixed)| {
        let sent_at = played.fates.iter().find(|message| selects(fixed, message)).and_then(|it| it.sent_at);
        let removal = json!({ "remove_fate": place });
        Line { at: sent_at.or(fixed.sent_at), text: describe_fate(fixed), has_effect: sent_at.is_some(), removal }
    });
    let mut lines: Vec<Line> = of_timeline.chain(of_messages).collect();
    lines.sort_by_key(|line| line.at.unwrap_or(Time::MAX));
    lines.iter().map(|line| line.html(names)).collect()
}

impl Line {
    fn html(&self, names: &NodeNames) -> String {
        let time =
            |at: Time| format!("<a href=\"#t={at}\">{}.{:03}s</a>", at.0 / 1_000_000_000, at.0 / 1_000_000 % 1_000);
        let (at, text) = (self.at.map(time).unwrap_or_default(), Escaped(names.replace_in(&self.text)));
        let note = if self.has_effect { "" } else { " <i class=\"dim\">no effect</i>" };
        let removal = Escaped(&self.removal);
        format!(
            "<li>{at}<span>{text}{note}</span><button data-action=\"{removal}\" aria-label=\"remove: {text}\">remove</button></li>\n"
        )
    }
}

fn describe_fault(FaultEntry { kind, who, lasts, .. }: &FaultEntry) -> String {
    let lasts = lasts.map(|lasts| format!(" for {}", rounded(lasts))).unwrap_or_default();
    let name = if kind.kind() == FaultKind::Partition { "cut" } else { kind.kind().name() };
    match (kind.links(), who) {
        (Some(links), Target::Nodes(nodes)) if name == "cut" && links.shape == Shape::Isolate => {
            format!("isolate {}{lasts}", listed(nodes))
        }
        (Some(links), _) => format!("{name} {}{lasts}", describe_links(&links.cut)),
        (None, Target::Nodes(nodes)) => format!("{name} {}{lasts}", listed(nodes)),
        (None, _) => format!("{name}{lasts}"),
    }
}

/// Two cuts in opposite directions are written as one.
fn describe_links(cuts: &[Cut]) -> String {
    let describe = |(place, Cut { from, to }): (usize, &Cut)| {
        let arrow = match cuts.iter().position(|other| other.from == *to && other.to == *from) {
            Some(opposite) if opposite < place => return None,
            Some(_) => "↔",
            None => "→",
        };
        Some(format!("{} {arrow} {}", listed(from), listed(to)))
    };
    cuts.iter().enumerate().filter_map(describe).collect::<Vec<_>>().join(", ")
}

/// In whole milliseconds, unless it is shorter than ten of them.
fn rounded(span: Span) -> Span {
    if span < Span::ms(10) { span } else { Span::ms(span.0 / Span::ms(1).0) }
}

fn listed(nodes: &NodeSet) -> String {
    nodes.iter().map(|node| node.to_string()).collect::<Vec<_>>().join(" ")
}

fn describe_fate(MessageOverride { from, to, kind, fate, .. }: &MessageOverride) -> String {
    let message = format!("{kind} {} → {}", Endpoint::from(*from), Endpoint::from(*to));
    match fate {
        FixedFate::Drop => format!("drop {message}"),
        FixedFate::Deliver(delay) => format!("{message} takes {}", rounded(*delay)),
        FixedFate::Twice(..) => format!("{message} arrives twice"),
    }
}
