//! Says in words what a fault does, and where in a program it begins.

use seedstorm_base::distribution::Distribution;
use seedstorm_base::ids::{NodeNames, NodeSet};
use seedstorm_base::time::Span;
use seedstorm_model::fault::trigger::{Trigger, TriggerEvent};
use seedstorm_model::fault::{AfterFact, Fault, FaultEntry};
use seedstorm_model::process::anchor::Anchor;

use crate::entry::{Harm, rounded};

pub(crate) fn listed(nodes: &NodeSet, names: &NodeNames) -> String {
    const SHOWN: usize = 6;
    let more = if nodes.len() > SHOWN { format!(" and {} more", nodes.len() - SHOWN) } else { String::new() };
    nodes.iter().take(SHOWN).map(|node| names.of(node)).collect::<Vec<_>>().join(", ") + &more
}

/// The links of a fault, of which those in both directions count once.
fn links_in_words(links: &[[NodeSet; 2]], names: &NodeNames) -> String {
    let is_mutual = |[from, to]: &[NodeSet; 2]| links.iter().position(|[a, b]| (a, b) == (to, from));
    let describe = |(place, link): (usize, &[NodeSet; 2])| {
        let [from, to] = [&link[0], &link[1]].map(|nodes| listed(nodes, names));
        match is_mutual(link) {
            Some(other) if other == place => Some(format!("among {from}")),
            Some(other) => (other >= place).then(|| format!("between {from} and {to}")),
            None => Some(format!("from {from} to {to}")),
        }
    };
    let all: Vec<String> = links.iter().enumerate().filter_map(describe).take(4).collect();
    if all.is_empty() { "on all links".to_owned() } else { all.join("; ") }
}

/// Says who is cut off, if the fault is a partition into two parts. That is the smaller part.
pub(crate) fn isolation(fault: &Fault, links: &[[NodeSet; 2]], names: &NodeNames) -> Option<String> {
    let (Fault::Partition { .. }, [[one, other], back]) = (fault, links) else { return None };
    let (few, many) = if one.len() <= other.len() { (one, other) } else { (other, one) };
    let verb = if few.len() == 1 { "was" } else { "were" };
    let is_mutual = back.each_ref() == [other, one];
    is_mutual.then(|| format!("{} {verb} cut off from {}", listed(few, names), listed(many, names)))
}

/// What the fault does, and whether its nodes are down afterwards.
fn effect(fault: &Fault, who: &str, links: &str) -> (String, bool) {
    let text = match fault {
        Fault::Crash { .. } | Fault::Power { .. } => return (format!("power failure of {who}"), true),
        Fault::Kill { .. } => return (format!("SIGKILL to {who}"), true),
        Fault::Wipe {} => return (format!("power failure of {who}, which loses its whole disk"), true),
        Fault::Damage { .. } => return (format!("power failure of {who}, which damages its disk"), true),
        Fault::Terminate { .. } => return (format!("SIGTERM to {who}"), true),
        Fault::Upgrade { .. } | Fault::GracefulUpgrade { .. } => return (format!("upgrade of {who}"), true),
        Fault::NewAddress {} => return (format!("restart of {who} at a new address"), true),
        Fault::Request(fault) => return (fault.describe(Some(who)), fault.action.ends_caller()),
        Fault::Pause { .. } => format!("pause of {who}"),
        Fault::Preempt { .. } => format!("a thread of {who} is preempted"),
        Fault::Jitter(jitter) => match jitter.only.as_deref() {
            Some([one]) => format!("a thread of {who} (id {}) is delayed by {}", one.thread, rounded(one.by)),
            _ => format!("threads of {who} are delayed by up to {}", rounded(jitter.by)),
        },
        Fault::KillChild {} => format!("SIGKILL to a child process of {who}"),
        Fault::Slow { by } => format!("{who} takes {} longer for each event", rounded(*by)),
        Fault::Partition { .. } => format!("partition {links}"),
        Fault::Clog { .. } => format!("packets are held back {links}"),
        Fault::Delay { by: Distribution::Constant(by), .. } if fault.is_on_loopback() => {
            format!("packets are delayed by {} {links}", rounded(*by))
        }
        Fault::Delay { by: Distribution::Uniform(least, most), .. } if fault.is_on_loopback() => {
            format!("packets are delayed by {} to {} {links}", rounded(*least), rounded(*most))
        }
        Fault::Delay { .. } => format!("packets are delayed {links}"),
        Fault::Loss { .. } => format!("packets are lost {links}"),
        Fault::Duplicate { .. } => format!("packets are duplicated {links}"),
        Fault::Reset { silent, .. } => {
            format!("connections {} {links}", if *silent { "go silent" } else { "are reset" })
        }
        Fault::SyncFail {} => format!("an fsync of {who} fails with EIO"),
        Fault::DiskFull { .. } => format!("the disk of {who} is full"),
        Fault::DiskStall {} => format!("the disk of {who} stalls every fsync"),
        Fault::ReadError {} => format!("reads of {who} fail with EIO"),
        Fault::ReadOnly {} => format!("the disk of {who} is read-only"),
        Fault::TooManyFiles {} => format!("{who} has too many open files"),
        Fault::ShortWrite {} => format!("writes of {who} are short"),
        Fault::Interrupt {} => format!("system calls of {who} fail with EINTR"),
        Fault::Dns { .. } => format!("DNS lookups of {who} are disrupted"),
        Fault::Drift { ppm } => format!("the clock of {who} drifts by {ppm} ppm"),
        Fault::Jump { by, back } => {
            format!("the clock of {who} jumps {} by {}", if *back { "back" } else { "forward" }, rounded(*by))
        }
        Fault::Membership {} => format!("a change of membership begins to remove {who}"),
        Fault::Operator { command } => format!("command {} of the operator runs for {who}", command + 1),
        Fault::PauseHolder {} => "pause of the client that holds the lock".to_owned(),
        Fault::Start {} => format!("first start of {who}"),
        Fault::Retire {} => format!("{who} stops permanently"),
    };
    (text, false)
}

pub(crate) fn harm(fault: &Fault, stops_nodes: bool) -> Harm {
    match fault {
        _ if stops_nodes => Harm::Breaks,
        Fault::Request(_) | Fault::KillChild {} | Fault::Reset { .. } | Fault::Retire {} => Harm::Breaks,
        Fault::Pause { .. }
        | Fault::PauseHolder {}
        | Fault::Preempt { .. }
        | Fault::Slow { .. }
        | Fault::Partition { .. }
        | Fault::Clog { .. }
        | Fault::Delay { .. }
        | Fault::Loss { .. }
        | Fault::DiskStall {} => Harm::Stalls,
        Fault::SyncFail {}
        | Fault::DiskFull { .. }
        | Fault::ReadError {}
        | Fault::ReadOnly {}
        | Fault::TooManyFiles {} => Harm::FailsCalls,
        Fault::Jitter(_) => Harm::DelaysThreads,
        Fault::Start {} => Harm::None,
        _ => Harm::Unseen,
    }
}

fn place(AfterFact { fact, plus, .. }: &AfterFact) -> Option<String> {
    let after = if *plus < Span::us(1) { "right after".to_owned() } else { format!("{} after", rounded(*plus)) };
    let plain = || Some(Trigger { event: TriggerEvent::Anchor(Anchor::parse(fact).ok()??), ..Trigger::start_of(None) });
    let Trigger { test, machine, event, .. } = Trigger::parse(fact).ok()?.or_else(plain)?;
    let (who, whose) =
        (machine.as_deref().unwrap_or("it"), machine.as_ref().map_or("its".to_owned(), |it| format!("{it}'s")));
    Some(match event {
        TriggerEvent::Start => format!("{after} the start of {}", test.as_deref().unwrap_or("the test command")),
        TriggerEvent::Request(call) => format!("{after} the request `{call}`"),
        TriggerEvent::Reply(call) => format!("{after} the reply to `{call}`"),
        TriggerEvent::Anchor(Anchor::Call(site)) if *plus == Span::ZERO => {
            format!("right before {whose} call `{site}`")
        }
        TriggerEvent::Anchor(Anchor::Call(site)) => format!("{after} {whose} call `{site}` began"),
        TriggerEvent::Anchor(Anchor::Return(site)) => format!("{after} {whose} call `{site}`"),
        TriggerEvent::Anchor(Anchor::Line(text)) => format!("{after} {who} logged `{text}`"),
        TriggerEvent::Anchor(Anchor::NewLine) => format!("{after} a new kind of log line"),
    })
}

/// Describes a fault that has struck these nodes or links after waiting for this. Also returns whether the nodes are
/// down afterwards.
pub(crate) fn describe(
    entry: &FaultEntry,
    (nodes, links): (&NodeSet, &[[NodeSet; 2]]),
    after: Option<&AfterFact>,
    names: &NodeNames,
) -> (String, bool) {
    let who = listed(nodes, names);
    let links = if entry.kind.is_on_loopback() {
        format!("between the processes of {who}")
    } else {
        links_in_words(links, names)
    };
    let (mut text, stops_nodes) = effect(&entry.kind, &who, &links);
    let lasts = entry.lasts.filter(|&lasts| lasts > Span::ZERO && !matches!(entry.kind, Fault::SyncFail {}));
    text.extend(lasts.map(|lasts| format!("{} for {}", if stops_nodes { ", down" } else { "" }, rounded(lasts))));
    text.extend(after.and_then(place).map(|place| format!(", {place}")));
    (text, stops_nodes)
}
