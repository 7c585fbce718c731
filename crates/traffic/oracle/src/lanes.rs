//! Sorts the calls of a race by their requests, and finds the read on which the held one has relied.

use std::collections::BTreeSet;

use seedstorm_wire::CallKind;

use crate::comparison::Comparison;
use crate::record::{StepCall, is_mutating};
use crate::reference::is_sql;
use crate::tables::{key_of, may_be_written_by};
use seedstorm_base::shorten;
use seedstorm_model::race::{RaceCall, RaceView, Role};

/// How many calls a view has, and how many characters each.
const MOST_CALLS: usize = 40;
const LONGEST_CALL: usize = 400;

pub(crate) struct Lanes<'a> {
    /// The calls in the order of their ends, each with whether it is made for B.
    calls: Vec<(bool, &'a StepCall)>,
    held: Option<&'a StepCall>,
    /// The read of A that B has made outdated.
    pub(crate) read: Option<&'a StepCall>,
    /// A later such read, of a table that is not damaged.
    pub(crate) later_read: Option<&'a StepCall>,
    /// The damaged tables, and those of these reads.
    contested: BTreeSet<String>,
    /// The damaged columns.
    columns: Vec<String>,
}

/// The statement or the command without its values.
pub(crate) fn text_of(call: &StepCall) -> &str {
    match &call.long_shape {
        _ if call.seen.call.kind == CallKind::Commit && call.tables.is_empty() => "COMMIT",
        Some(shape) => shape,
        None => &call.seen.call.shape,
    }
}

/// The tables of a call, or else its key or its path.
pub(crate) fn named_by(call: &StepCall) -> BTreeSet<String> {
    if is_sql(call) {
        return call.tables.iter().map(|it| key_of(&it.table)).collect();
    }
    call.seen.call.shape.split(' ').skip(1).take(1).map(|it| it.trim_end_matches("/#").to_owned()).collect()
}

/// Those that it may have changed.
pub(crate) fn changed_by(call: &StepCall) -> BTreeSet<String> {
    if is_sql(call) && !call.is_opaque {
        return may_be_written_by(call).map(|it| key_of(&it.table)).collect();
    }
    if call.is_opaque || is_mutating(call.seen.call.kind) { named_by(call) } else { BTreeSet::new() }
}

/// Whether a query may return one of these columns. Shiori reads an account, and then asks whether its new name exists.
fn selects(call: &StepCall, columns: &[String]) -> bool {
    let list = text_of(call).split(" FROM ").next().unwrap_or_default();
    columns.iter().any(|column| list.ends_with('*') || list.ends_with("...") || shorten::names(list, column))
}

impl<'a> Lanes<'a> {
    /// The damaged tables are in lower case.
    pub(crate) fn of(run: Comparison<'a>, damaged: BTreeSet<String>, columns: Vec<String>) -> Self {
        let held = run.record.strikes.first.as_ref().map(|seen| seen.id);
        let with_sender = |call: &'a StepCall| Some((*run.record.senders.of_calls.get(&call.seen.id)? > 0, call));
        let is_work = |call: &&StepCall| call.seen.call.kind != CallKind::Setup;
        let calls = Vec::from_iter(run.step.activity.calls.iter().filter(is_work).filter_map(with_sender));
        let held = calls.iter().map(|it| it.1).find(|call| Some(call.seen.id) == held);
        let mut lanes = Self { calls, held, read: None, later_read: None, contested: damaged, columns };
        let reads = lanes.outdated_reads();
        let is_of_damaged = |call: &&StepCall| !named_by(call).is_disjoint(&lanes.contested);
        let of_damaged = reads.iter().copied().filter(is_of_damaged).max_by_key(|call| selects(call, &lanes.columns));
        lanes.later_read = reads.last().copied().filter(|last| of_damaged.is_some() && !is_of_damaged(last));
        lanes.read = of_damaged.or(reads.last().copied());
        lanes.contested.extend(lanes.read.into_iter().chain(lanes.later_read).flat_map(named_by));
        lanes
    }

    pub(crate) fn of_request(&self, is_second: bool) -> impl Iterator<Item = &'a StepCall> {
        self.calls.iter().filter(move |it| it.0 == is_second).map(|it| it.1)
    }

    /// The calls of A from the held one on.
    pub(crate) fn after_hold(&self) -> impl Iterator<Item = &'a StepCall> {
        self.of_request(false).filter(|call| self.held.is_some_and(|held| call.seen.id >= held.seen.id))
    }

    /// The reads of A before the hold, of something that B changes.
    fn outdated_reads(&self) -> Vec<&'a StepCall> {
        let changed: BTreeSet<String> = self.of_request(true).flat_map(changed_by).collect();
        let is_earlier = |call: &&StepCall| self.held.is_some_and(|held| call.seen.id < held.seen.id);
        let is_outdated =
            |call: &&StepCall| call.seen.call.kind == CallKind::Read && !named_by(call).is_disjoint(&changed);
        self.of_request(false).filter(is_earlier).filter(is_outdated).collect()
    }

    fn role(&self, call: &StepCall) -> Role {
        let is = |other: Option<&StepCall>| other.is_some_and(|other| other.seen.id == call.seen.id);
        let is_contested = !named_by(call).is_disjoint(&self.contested);
        match call.seen.call.kind {
            _ if is(self.held) => Role::Held,
            _ if is(self.read) || is(self.later_read) => Role::Outdated,
            CallKind::Commit if call.tables.is_empty() => Role::Commit,
            kind if is_mutating(kind) && is_contested => Role::Conflict,
            kind if is_mutating(kind) || is_contested => Role::Related,
            _ => Role::Other,
        }
    }

    /// A view without results.
    pub(crate) fn view(&self, routes: [String; 2]) -> RaceView {
        let columns = self.columns.clone();
        let shown = |&(is_of_second, call): &(bool, &StepCall)| RaceCall {
            is_of_second,
            text: text_of(call).to_owned(),
            role: self.role(call),
        };
        let mut view =
            RaceView { routes, calls: self.calls.iter().map(shown).collect(), columns, ..RaceView::default() };
        view.calls.dedup();
        let kept: BTreeSet<usize> = view.by_importance().into_iter().take(MOST_CALLS).collect();
        let short = |&position: &usize| {
            let call: &RaceCall = &view.calls[position];
            RaceCall { text: shorten::statement(&call.text, &view.columns, LONGEST_CALL), ..*call }
        };
        RaceView { omitted: self.calls.len() - kept.len(), calls: kept.iter().map(short).collect(), ..view }
    }
}
