//! Chooses from a recorded run what each fault could wait for.
//!
//! The best trigger is the last request or reply before the fault, counted within its test. Without one, it is a change
//! of a file or a log line, and then the start of the test. A fault that needs its system call stays there.

use std::sync::Arc;

use seedstorm_base::ids::{NodeId, NodeNames};
use seedstorm_base::time::{Span, Time};
use seedstorm_campaign::campaign::stated::Stated;
use seedstorm_kernel::sim::Outcome;
use seedstorm_model::fault::request::RequestFault;
use seedstorm_model::fault::trigger::{Occurrence, Trigger, TriggerEvent};
use seedstorm_model::fault::{AfterFact, Fault, FaultEntry, Target};
use seedstorm_model::process::anchor::{Anchor, Route, Visit};
use seedstorm_model::process::jitter::{DelayedThreads, FixedDelay, Jitter};
use seedstorm_model::process::site::Call;

use super::visits::{is_telling, test_at, without_random_names};

/// The versions of one fault, the most stable first and the present one last. A version may have several entries.
pub(crate) type Versions = Vec<Vec<FaultEntry>>;

/// A shorter delay after a trigger is tried as none. Latencies vary by as much, so it could pass the next event.
const NEGLIGIBLE: Span = Span::ms(1);
/// A request that lies further back than this says little about the state of a program.
const RECENT: Span = Span::ms(50);
/// Random delays of threads become a list if there are at most this many.
const MOST_DELAYS: usize = 64;

/// What may change about the start of a fault.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Freedom {
    /// A seed has chosen it, so it may move.
    Drawn,
    /// The scenario states its time, which a trigger must meet exactly.
    StatedTime,
    /// The scenario states what it waits for.
    StatedTrigger,
}

impl Freedom {
    pub(crate) fn of(entry: &FaultEntry, stated: &Stated) -> Self {
        if stated.may_move(entry) {
            Self::Drawn
        } else if stated.has_trigger(entry) && !entry.follows_test() {
            Self::StatedTrigger
        } else {
            Self::StatedTime
        }
    }
}

/// A run whose plan had the [recording entry](super::recording_entry).
pub(crate) struct Recording<'a> {
    outcome: &'a Outcome,
    route: &'a Route,
    /// The anchors of the route, with patterns in place of random names.
    patterns: Vec<Anchor>,
    names: NodeNames,
    /// When the test commands have started. A cluster has none.
    tests_begin: Option<Time>,
}

/// A delay with two significant digits, or none if it is negligible.
fn rounded(delay: Span) -> Span {
    if delay < NEGLIGIBLE { Span::ZERO } else { Span(delay.0 - delay.0 % 10_u64.pow(delay.0.ilog10() - 1)) }
}

fn waiting_for(event: &Occurrence, plus: Span, entry: &FaultEntry) -> FaultEntry {
    let after = AfterFact { fact: event.trigger.to_string(), plus, nth: event.nth };
    FaultEntry { at: None, after: Some(after), ..entry.clone() }
}

impl<'a> Recording<'a> {
    pub(crate) fn new(outcome: &'a Outcome, route: &'a Route, names: NodeNames) -> Self {
        let start = outcome.occurrences.all.iter().find(|it| it.trigger.event == TriggerEvent::Start);
        Self {
            outcome,
            route,
            patterns: without_random_names(route).anchors,
            names,
            tests_begin: start.map(|it| it.at),
        }
    }

    /// The versions of each entry of the plan that was recorded.
    pub(crate) fn choices(&self, timeline: &[FaultEntry], freedom: &dyn Fn(&FaultEntry) -> Freedom) -> Vec<Versions> {
        let mut all = Vec::new();
        for (index, entry) in (0..).zip(timeline) {
            let mut versions: Versions = match &entry.kind {
                _ if entry.test().is_some() || entry.trigger().is_some() && self.route.tests.is_empty() => Vec::new(),
                Fault::Jitter(jitter) => Vec::from_iter(self.delays_in_tests(index, entry, jitter)),
                Fault::Request(fault) => Vec::from_iter(self.request_in_test(entry, fault).map(|it| vec![it])),
                _ => self.triggered(entry, freedom(entry)).into_iter().map(|it| vec![it]).collect(),
            };
            versions.push(vec![entry.clone()]);
            versions.dedup();
            all.push(versions);
        }
        all
    }

    /// One entry for each machine and test in which the entry with this index has delayed threads.
    fn delays_in_tests(&self, index: u32, entry: &FaultEntry, jitter: &Jitter) -> Option<Vec<FaultEntry>> {
        let delays = self.outcome.delays.iter().filter(|delay| delay.entry == index);
        if jitter.only.is_none() && delays.clone().count() > MOST_DELAYS
            || delays.clone().all(|it| it.in_test.is_none())
        {
            return None;
        }
        let mut groups: Vec<(NodeId, Option<Arc<str>>, Vec<FixedDelay>)> = Vec::new();
        for delay in delays {
            let (test, fixed) = delay.in_test.clone().map_or((None, delay.fixed), |(test, fixed)| (Some(test), fixed));
            match groups.iter_mut().find(|group| group.0 == delay.node && group.1 == test) {
                Some((.., known)) => known.push(fixed),
                None => groups.push((delay.node, test, vec![fixed])),
            }
        }
        let entries = groups.into_iter().zip(1..).map(|((node, test, only), number)| FaultEntry {
            id: if number == 1 { entry.id.clone() } else { format!("{}.{number}", entry.id) },
            at: Some(self.outcome.plan.start()),
            after: None,
            lasts: None,
            kind: Fault::Jitter(Jitter {
                test,
                only: Some(only.into()),
                threads: DelayedThreads::All,
                ..jitter.clone()
            }),
            who: Target::node(node),
        });
        Some(entries.collect())
    }

    /// A fault at a request that counts only the calls of the test in which it has struck.
    fn request_in_test(&self, entry: &FaultEntry, fault: &RequestFault) -> Option<FaultEntry> {
        let strike = self.outcome.occurrences.strikes.iter().find(|(id, ..)| *id == entry.id);
        let (test, nth) = strike.map_or((None, fault.nth), |(_, test, nth)| (Some(Arc::clone(test)), *nth));
        let after = AfterFact { fact: Trigger::start_of(test).to_string(), plus: Span::ZERO, nth: 1 };
        // Calls that are numbered differently get other draws, so the first struck call replaces a share.
        let share = fault.share.filter(|_| strike.is_none());
        let kind = Fault::Request(RequestFault { nth, share, ..fault.clone() });
        self.tests_begin.map(|_| FaultEntry { at: None, after: Some(after), kind, ..entry.clone() })
    }

    /// The versions of any other fault.
    fn triggered(&self, entry: &FaultEntry, freedom: Freedom) -> Vec<FaultEntry> {
        let plan = &self.outcome.plan;
        let began = plan.timeline.iter().find(|it| it.id == entry.id).and_then(|it| it.at);
        let Some(began) = began.filter(|&at| at > plan.start()) else { return Vec::new() };
        // The end of the fault period no longer cuts the fault short, because it waits for it.
        let left = self.outcome.occurrences.faults_end.map(|end| end.since(began));
        let lasts =
            entry.lasts.into_iter().chain(left.filter(|_| entry.lasts.is_some() || has_length(&entry.kind))).min();
        let entry = &FaultEntry { lasts, ..entry.clone() };
        let own = self.own_visit(entry, began);
        let is_aimed = own.is_some_and(|index| self.route.visits[index].at == began);
        // The clients of a cluster follow the clock, so there an anchor is best found from a time.
        let at_own = own.filter(|_| self.tests_begin.is_some()).map(|index| self.event_of(index));
        let exactly = |event: &Occurrence| waiting_for(event, began.since(event.at), entry);
        if freedom == Freedom::StatedTrigger || is_aimed && at_own.is_none() {
            return Vec::from_iter(at_own.as_ref().map(exactly));
        }
        let last = self.last_event(entry, began);
        let mut versions = Vec::new();
        if let Some(last) = last.as_ref().filter(|_| freedom == Freedom::Drawn) {
            versions.extend(self.at_first_request(entry, began, last));
            // A delay would meet the window between two calls less reliably than the call itself.
            if !is_aimed || last.nodes.is_some() && began.since(last.at) < NEGLIGIBLE {
                versions.push(waiting_for(last, rounded(began.since(last.at)), entry));
            }
        }
        versions.extend(if is_aimed { at_own } else { last }.as_ref().map(exactly));
        versions
    }

    fn pattern_of(&self, index: usize) -> &Anchor {
        &self.patterns[self.route.visits[index].anchor as usize]
    }

    /// The visit at which an entry has reached the anchor that it has now.
    fn own_visit(&self, entry: &FaultEntry, began: Time) -> Option<usize> {
        let (after, visits) = (entry.after.as_ref()?, &self.route.visits);
        let (anchor, machine) = match entry.trigger() {
            Some(Trigger { event: TriggerEvent::Anchor(anchor), machine, .. }) => (anchor, machine),
            _ => (Anchor::parse(&after.fact).ok()??, None),
        };
        let watches = |node| machine.as_ref().map_or_else(|| entry.watches(node), |it| **it == self.names.of(node));
        let is_counted =
            |it: &Visit| Some(it.at) >= entry.at && anchor.matches(self.route.anchor_of(it)) && watches(it.node);
        let counted = (0..visits.len()).filter(|&index| is_counted(&visits[index]));
        let index =
            counted.skip(after.nth.saturating_sub(1) as usize).find(|&it| visits[it].at + after.plus == began)?;
        // Which lines are new depends on all earlier tests. The text of the line is the next visit.
        Some(index + usize::from(anchor == Anchor::NewLine)).filter(|&index| index < visits.len())
    }

    /// The trigger for a visit, counted on its machine and within its test.
    fn event_of(&self, index: usize) -> Occurrence {
        let (route, anchor) = (self.route, self.pattern_of(index));
        let Visit { at, node, .. } = route.visits[index];
        let test = test_at(route, node, index);
        let is_counted = |(index, it): &(usize, &Visit)| {
            let is_alike = it.node == node && Some(it.at) >= self.tests_begin && anchor.matches(route.anchor_of(it));
            is_alike && test_at(route, node, *index) == test
        };
        let nth = 1 + route.visits[..index].iter().enumerate().filter(is_counted).count() as u64;
        let (machine, event) = (Some(self.names.of(node).into()), TriggerEvent::Anchor(anchor.clone()));
        let trigger = Trigger { test: test.cloned(), machine, callee: None, event };
        Occurrence { at, trigger, nth, nodes: None, follows_tests: true }
    }

    /// The most stable event before a fault.
    fn last_event(&self, entry: &FaultEntry, began: Time) -> Option<Occurrence> {
        let last = self.outcome.occurrences.all.iter().rfind(|it| it.follows_tests && it.at <= began)?;
        let (route, has_request) = (self.route, last.nodes.is_some());
        let mut counts = vec![0_u32; route.anchors.len()];
        route.visits.iter().filter(|it| entry.watches(it.node)).for_each(|it| counts[it.anchor as usize] += 1);
        let is_better = |visit: &Visit| {
            let anchor = route.anchor_of(visit);
            // A line that a service repeats may be the log of a health check.
            let is_unique =
                counts[visit.anchor as usize] == 1 && (anchor.is_on_file() || matches!(anchor, Anchor::Line(_)));
            let is_stable = if has_request {
                is_unique && visit.at.since(last.at) > RECENT.max(began.since(visit.at))
            } else {
                is_unique || anchor.is_on_file() || route.spared.contains(visit.node) && *anchor != Anchor::NewLine
            };
            // A request that is too short to show its protocol is seen only in the system calls of the test.
            let is_of_test = || {
                !has_request
                    && route.spared.contains(visit.node)
                    && anchor.site().is_some_and(|it| it.call.is_message())
            };
            is_stable && is_telling(visit, route) && (entry.watches(visit.node) || is_of_test())
        };
        // A visit at the very instant of the fault may be its effect, such as a call of the restarted program.
        let [first, end] = [last.at, Time(began.0 - 1)].map(|at| route.visits.partition_point(|visit| visit.at <= at));
        Some(
            (first..end).rfind(|&it| is_better(&route.visits[it])).map_or_else(|| last.clone(), |it| self.event_of(it)),
        )
    }

    /// Moves a fault that has begun before the first request of the failed test, and has lasted until then, to the
    /// system call that sends that request. No earlier event would move along if the test began with a longer pause.
    fn at_first_request(&self, entry: &FaultEntry, began: Time, last: &Occurrence) -> Option<FaultEntry> {
        let (route, outcome) = (self.route, self.outcome);
        let failed = outcome.tests.iter().filter(|test| test.failure.is_some()).map(|test| test.name.as_str());
        let mut names = outcome.violation.iter().map(|it| it.property.as_str()).chain(failed);
        // Go may name the package of a test only at its end.
        let is_same =
            |name: &str, test: &str| name.strip_suffix(test).is_some_and(|it| it.is_empty() || it.ends_with('.'));
        let test = names.find_map(|name| route.tests.iter().map(|(.., test)| &**test).find(|test| is_same(name, test)));
        if self.tests_begin.is_none()
            || last.nodes.is_some() && (test.is_none() || test == last.trigger.test.as_deref())
        {
            return None;
        }
        let sends = |anchor: &Anchor| {
            matches!(anchor, Anchor::Call(_))
                && anchor.site().is_some_and(|it| matches!(it.call, Call::Connect | Call::Send))
        };
        let index = (0..route.visits.len()).find(|&index| {
            let visit = &route.visits[index];
            route.spared.contains(visit.node)
                && sends(route.anchor_of(visit))
                && (test.is_none() || test == test_at(route, visit.node, index).map(|it| &**it))
        })?;
        let event = self.event_of(index);
        let passed = event.at.since(began);
        let moved = FaultEntry { lasts: entry.lasts.map(|lasts| lasts - passed.min(lasts)), ..entry.clone() };
        (moved.lasts != Some(Span::ZERO)).then(|| waiting_for(&event, rounded(began.since(event.at)), &moved))
    }
}

/// Whether a fault without `lasts` goes on until the faults stop.
fn has_length(fault: &Fault) -> bool {
    !matches!(
        fault,
        Fault::Jump { .. } | Fault::Reset { .. } | Fault::KillChild {} | Fault::Start {} | Fault::Retire {}
    )
}
