//! Counts the calls that match a fault, and decides which of them it strikes.

use std::sync::Arc;

use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::rng::{RngKey, Seed};
use seedstorm_base::time::{Span, Time};
use seedstorm_model::fault::FaultEntry;
use seedstorm_model::fault::request::RequestFault;
use seedstorm_wire::{CallKind, Pattern, Protocol};

use crate::notice::SeenCall;

/// How many different calls are remembered for the warning about a fault that has matched none.
const MOST_OTHERS: usize = 200;

/// A fault at a request, with the machines that its names stand for.
#[derive(Clone)]
pub struct AimedFault {
    /// The name of its entry in the plan.
    pub id: String,
    /// The fault as the plan states it.
    pub fault: RequestFault,
    /// How many calls have matched.
    pub matches: u32,
    /// How many calls it has struck.
    pub strikes: u32,
    /// Whether `nth` and `share` have selected any call.
    pub was_due: bool,
    /// Whether it answers with errors, and its machines have made a call that is not HTTP/1.
    pub has_seen_other_protocol: bool,
    /// The callers, callees and shapes of the calls that were seen before the first match.
    pub others: Vec<(NodeId, NodeId, Arc<str>)>,
    /// The test in which it counts calls, if it does not always.
    pub test: Option<String>,
    /// How many calls had matched when the latest test started.
    pub matches_before_test: u32,
    /// The index of its entry in the plan.
    pub entry: u32,
    pub(crate) is_counting: bool,
    pub(crate) lasts: Span,
    from: Time,
    share_key: RngKey,
    pattern: Pattern,
    callers: NodeSet,
    callees: NodeSet,
}

impl AimedFault {
    /// The fault of the entry with this index, for calls from the first set of machines to the second.
    #[must_use]
    pub fn new(
        index: u32,
        entry: &FaultEntry,
        fault: &RequestFault,
        [callers, callees]: [NodeSet; 2],
        plan_seed: Seed,
    ) -> Self {
        Self {
            id: entry.id.clone(),
            fault: fault.clone(),
            matches: 0,
            strikes: 0,
            was_due: false,
            has_seen_other_protocol: false,
            others: Vec::new(),
            test: entry.test(),
            matches_before_test: 0,
            entry: index,
            is_counting: entry.test().is_none(),
            lasts: entry.length().unwrap_or_default(),
            from: entry.at.unwrap_or_default(),
            share_key: RngKey::new(plan_seed).fold_in_str("share").fold_in_str(&entry.id),
            pattern: Pattern::new(&fault.call),
            callers,
            callees,
        }
    }

    /// Counts a call if it matches. Returns whether the fault is due at it.
    pub(crate) fn count(&mut self, seen: &SeenCall, now: Time) -> bool {
        if !self.is_counting || now < self.from || self.strikes >= self.fault.most_strikes() {
            return false;
        }
        let is_on_link = self.callers.contains(seen.caller) && self.callees.contains(seen.callee);
        if self.fault.error_status().is_some() && seen.call.protocol != Some(Protocol::Http1) {
            self.has_seen_other_protocol |= is_on_link;
        } else if is_on_link && self.pattern.matches(&seen.call) {
            self.matches = self.matches.saturating_add(1);
            let bits = self.share_key.fold_in(self.matches.into()).bits();
            let is_due = self.matches >= self.fault.nth && self.fault.share.is_none_or(|share| share.hit(bits));
            self.was_due |= is_due;
            return is_due;
        }
        if self.matches == 0 && self.others.len() < MOST_OTHERS && seen.call.kind != CallKind::Setup {
            let other = (seen.caller, seen.callee, Arc::clone(&seen.call.shape));
            if !self.others.contains(&other) {
                self.others.push(other);
            }
        }
        false
    }
}
