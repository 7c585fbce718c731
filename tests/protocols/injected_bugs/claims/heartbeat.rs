//! The claims in the stories of failure detectors.

use seedstorm::sim::{Condition, Record, RecordKind};
use seedstorm::time::Time;

use super::{ARGUMENT, Claim, Rule, Run, id, is_fact};

pub(super) const RULES: &[Rule] = &[
    ("NODE suspected (?:that )?NODE", |it| it.reports(&it.words[1], &format!("Suspected({})", &it.words[2]))),
    ("NODE suspected NODE, which was running", |it| condition(it, &it.words[2], it.at) == Condition::Up),
    ("NODE suspected that NODE was down; it had not yet read", |it| {
        let arrival = last_arrival(it.past(), &it.words[2], &it.words[1]);
        arrival.is_some_and(|arrival| condition(it, &it.words[1], arrival.at) == Condition::Paused)
    }),
    ("NODE trusted NODE again", |it| it.reports(&it.words[1], &format!("Trusted({})", &it.words[2]))),
    ("NODE still suspected NODE", |it| suspects(it.past(), &it.words[1], &it.words[2])),
    ("NODE still trusted NODE, which", |it| !suspects(it.past(), &it.words[1], &it.words[2])),
    ("NODE still trusted NODE after that", |it| {
        [before_end(it), it.past()].iter().any(|records| !suspects(records, &it.words[1], &it.words[2]))
    }),
    ("the latest sign of life from NODE reached NODE", |it| {
        let is_last = |records| last_arrival(records, &it.words[1], &it.words[2]).is_some_and(|last| last.at == it.at);
        is_last(before_end(it)) || is_last(&it.run.trace)
    }),
    ("NODE was paused until", |it| condition(it, &it.words[1], it.at) == Condition::Paused),
    ("NODE(?:, which)? had been running", |it| condition(it, &it.words[1], it.at) == Condition::Up),
    ("NODE, which had been down", |it| {
        !matches!(condition(it, &it.words[1], it.at), Condition::Up | Condition::Paused)
    }),
    ("NODE recorded NODE as suspect", |it| it.reports(&it.words[1], "Learned")),
    ("NODE declared NODE suspect", |it| it.reports(&it.words[1], "Declared")),
    ("NODE gave up a probe of NODE, and called it suspect", |it| it.reports(&it.words[1], "Unreached")),
    ("NODE counted NODE as a member that suspects", |it| it.reports(&it.words[1], "Confirmed")),
    ("had not suspected that incarnation first|^Every monitored node that never crashed.*", ARGUMENT),
];

/// The records before the instant of the violation.
fn before_end<'a>(it: &Claim<'a>) -> &'a [Record] {
    &it.run.trace[..it.run.trace.partition_point(|record| record.at < it.run.end)]
}

fn condition(it: &Claim<'_>, node: &str, at: Time) -> Condition {
    let Run { runner, scenario, plan, .. } = it.run;
    let mut view = runner.typed(scenario).unwrap().view(scenario, plan).unwrap();
    while view.step(at) {}
    view.node(id(node)).0
}

/// The last message of a peer that reached a monitor. The peer's own pings do not count.
fn last_arrival<'a>(records: &'a [Record], peer: &str, monitor: &str) -> Option<&'a Record> {
    let is_dropped = |place: usize| records.get(place + 1).is_some_and(|next| next.what == RecordKind::Dropped);
    let mut arrivals = records.iter().enumerate().filter(|(_, it)| it.what == RecordKind::Deliver && it.on == monitor);
    let last = arrivals.rfind(|&(place, it)| it.peer == peer && !it.detail.starts_with("Ping(") && !is_dropped(place));
    last.map(|(_, record)| record)
}

/// Whether a monitor's last report about a peer since its boot is a suspicion.
fn suspects(records: &[Record], monitor: &str, peer: &str) -> bool {
    let (suspected, trusted) = (format!("Suspected({peer})"), format!("Trusted({peer})"));
    let mut own = records.iter().filter(|record| record.on == monitor);
    let last = own.rfind(|it| it.what == RecordKind::Boot || is_fact(it, &suspected) || is_fact(it, &trusted));
    last.is_some_and(|record| is_fact(record, &suspected))
}
