//! Owns the proxy of a run: gives it the segments and the faults at requests, and reports faults that never struck.

use std::cmp::Reverse;

use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::rng::{Ratio, Seed};
use seedstorm_base::time::Time;
use seedstorm_model::fault::request::RequestAction;
use seedstorm_model::fault::trigger::TriggerEvent;
use seedstorm_model::fault::{FaultEntry, FaultKind, FaultPlan};
use seedstorm_model::orchestrator::{Intervention, Transit, TriggerSource};
use seedstorm_model::property::{Phase, WorldEvent};
use seedstorm_oracle::stepper::Stepper;
use seedstorm_proxy::{AimedFault, Notice, Proxy, Segment};

use super::Lifecycle;
use crate::presets::is_exposed;
use crate::secrets::{Secrets, replace_placeholders};
use crate::spec::{Application, Role, Service};

/// How many similar calls a warning names.
const MOST_SUGGESTED: usize = 3;

#[derive(Clone, Default)]
pub(super) struct Requests {
    /// Only runs that await, hold or break calls have one.
    pub(super) proxy: Option<Proxy>,
    pub(super) faults_stopped: Option<Time>,
    /// Whether a fault at a request names a test or the test command, so that the fault period may wait for it.
    has_tied_fault: bool,
    /// It decides which calls belong to the share of a fault.
    plan_seed: Seed,
    /// The deliveries that wait until the lifecycle has frozen the tests, and those that may follow now.
    deferred: Vec<Intervention<Segment>>,
    released: Vec<Intervention<Segment>>,
}

fn nodes_where(application: &Application, is_meant: &dyn Fn(&Service) -> bool) -> NodeSet {
    application.services.iter().filter(|service| is_meant(service)).map(|service| service.node).collect()
}

/// The machines of tests, drivers and built-in clients.
pub(super) fn test_nodes(application: &Application) -> NodeSet {
    nodes_where(application, &|it| matches!(it.role, Role::Test | Role::Clients) || it.settings.driver.is_some())
}

fn waits_for_calls(entry: &FaultEntry) -> bool {
    entry
        .trigger()
        .is_some_and(|it| entry.only_records() || matches!(it.event, TriggerEvent::Request(_) | TriggerEvent::Reply(_)))
}

fn new_proxy(application: &Application) -> Proxy {
    let mut proxy = Proxy::new(test_nodes(application));
    if application.shared_settings().stepping.as_ref().is_some_and(|stepping| stepping.hides_tls) {
        proxy.hide_tls();
    }
    let secrets = Secrets::of(application.shared_settings());
    proxy.mask_shapes(secrets.values().into_values().collect(), move |shape| {
        secrets
            .occur_in(shape.as_bytes())
            .then(|| replace_placeholders(&secrets.mask(shape), &mut |_| Some("#".to_owned())))
    });
    proxy
}

impl Requests {
    pub(super) fn new(application: &Application, plan: &FaultPlan) -> Self {
        let has_steps = application.shared_settings().stepping.is_some();
        let mut requests = Self {
            proxy: (has_steps || plan.timeline.iter().any(waits_for_calls)).then(|| new_proxy(application)),
            plan_seed: plan.seeds.plan,
            ..Self::default()
        };
        for (index, entry) in (0..).zip(&plan.timeline) {
            requests.add_fault(application, index, entry);
        }
        requests
    }

    fn add_fault(&mut self, application: &Application, index: u32, entry: &FaultEntry) {
        let Some(fault) = entry.kind.request() else { return };
        self.has_tied_fault |= entry.after.is_some();
        let named = |name: &String| NodeSet::range(application.layout.nodes_named(name).unwrap_or_default());
        let may_strike = |service: &Service| {
            is_exposed(service, FaultKind::Request.name())
                && (fault.action != RequestAction::Kill || is_exposed(service, FaultKind::Kill.name()))
                && (fault.action != RequestAction::Terminate || is_exposed(service, FaultKind::Terminate.name()))
        };
        let callers = fault.caller.as_ref().map_or_else(|| nodes_where(application, &may_strike), named);
        let callees = fault.callee.as_ref().map_or_else(|| NodeSet::range(0..application.layout.len()), named);
        let proxy = self.proxy.get_or_insert_with(|| new_proxy(application));
        proxy.add_fault(AimedFault::new(index, entry, fault, [callers, callees], self.plan_seed));
    }

    pub(super) fn on_world_event(&mut self, now: Time, event: &WorldEvent) {
        match *event {
            WorldEvent::Crash { node, .. } | WorldEvent::Refused { node } | WorldEvent::Retire { node } => {
                self.on_down(node);
            }
            WorldEvent::Phase(Phase::Liveness) => self.faults_stopped = Some(now),
            _ => {}
        }
    }

    /// Gives the second machine a segment that seems to come from the first.
    pub(super) fn deliver(&mut self, [from, to]: [NodeId; 2], segment: Option<Segment>) {
        self.released.extend(segment.map(|msg| Intervention::Deliver { from, to, msg }));
    }

    /// The program of a machine has ended.
    pub(super) fn on_down(&mut self, node: NodeId) {
        if let Some(proxy) = &mut self.proxy {
            proxy.on_down(node);
        }
    }

    /// The warnings about faults that have struck no call. A run that has failed may have ended before their calls.
    pub(super) fn notes(&self, application: &Application, has_failed: bool) -> Vec<String> {
        let mut notes = Vec::new();
        for aimed in self.proxy.iter().flat_map(Proxy::faults).filter(|aimed| aimed.strikes == 0 && !has_failed) {
            if aimed.fault.share.is_some_and(Ratio::is_never) {
                continue;
            }
            let test = aimed.test.as_ref().map(|test| format!(" in {test}")).unwrap_or_default();
            let mut note = format!("the fault {:?} never struck{test}: {}", aimed.id, why_unstruck(aimed, application));
            if aimed.has_seen_other_protocol && aimed.matches == 0 {
                note += "; only plain HTTP/1 requests can get an error, not HTTP/2, gRPC, TLS or other protocols";
            }
            notes.push(Secrets::of(application.shared_settings()).mask(&note));
        }
        notes
    }
}

fn why_unstruck(AimedFault { fault, matches, was_due, others, .. }: &AimedFault, application: &Application) -> String {
    let call = &fault.call;
    if *was_due {
        return match fault.action {
            RequestAction::Duplicate => format!("no test had an open HTTP/1 request to duplicate at `{call}`"),
            RequestAction::Error | RequestAction::ErrorAfter => {
                format!("each call that matched `{call}` was pipelined behind another, or was already broken")
            }
            _ => format!("another fault had already broken each call that matched `{call}`"),
        };
    }
    if let Some(share) = fault.share
        && *matches >= fault.nth
    {
        return format!("`{call}` matched {matches} of the calls, but none was drawn for its `share` of {share}");
    }
    if *matches > 0 {
        return format!("its `nth` is {}, but `{call}` matched only {matches} of the calls", fault.nth);
    }
    let mut rest: Vec<_> = others.iter().map(|other| (similarity(call, &other.2), other)).collect();
    let mut similar = Vec::new();
    while similar.len() < MOST_SUGGESTED
        && let Some(best) = (0..rest.len()).min_by_key(|&index| Reverse(rest[index].0))
    {
        let (_, (caller, callee, shape)) = rest.remove(best);
        let [caller, callee] = [caller, callee].map(|&node| &application.service(node).name);
        similar.push(format!("`{shape}` from {caller} to {callee}"));
    }
    let caller = fault.caller.as_deref().unwrap_or("a service");
    let callee = fault.callee.as_ref().map_or_else(String::new, |callee| format!(" to {callee}"));
    let seen = if similar.is_empty() {
        "no machine has called another while faults were allowed".to_owned()
    } else {
        format!("the most similar calls were {}", similar.join(", "))
    };
    format!("no call from {caller}{callee} matched `{call}`; {seen}")
}

/// How many trigrams of a pattern occur in a shape.
fn similarity(pattern: &str, shape: &str) -> usize {
    let occurs = |trigram: &&[u8]| shape.as_bytes().windows(3).any(|other| other.eq_ignore_ascii_case(trigram));
    pattern.as_bytes().windows(3).filter(occurs).count()
}

impl Lifecycle {
    /// Adds the entry with this index in the plan, if it is a fault at a request.
    pub fn add_fault(&mut self, index: u32, entry: &FaultEntry) {
        self.requests.add_fault(&self.application, index, entry);
    }

    /// A segment from the first machine is about to reach the second. Returns whether it is withheld.
    pub fn intercept(&mut self, now: Time, nodes: [NodeId; 2], segment: &Segment) -> bool {
        if self.loses(now, nodes, segment) {
            return true;
        }
        let Some(proxy) = self.proxy_at(now) else { return false };
        let is_withheld = proxy.intercept(now, nodes, segment);
        self.drain_notices();
        let [from, to] = nodes;
        let is_deferred =
            !is_withheld && self.tests.runs_on(to) && self.stepper().is_some_and(Stepper::must_freeze_first);
        if is_deferred {
            let arrival = segment.packet().map(|packet| Transit { from, to, is_departure: false, packet });
            self.requests.deferred.extend(arrival.map(Intervention::Capture));
            self.requests.deferred.push(Intervention::Deliver { from, to, msg: segment.clone() });
        }
        is_withheld || is_deferred
    }

    /// Whether a capture leaves out that this segment is sent.
    #[must_use]
    pub fn hides(&self, segment: &Segment) -> bool {
        self.requests.proxy.as_ref().is_some_and(|proxy| proxy.hides(segment))
    }

    /// Takes what the proxy wants to happen to the traffic.
    pub fn take_interventions(&mut self) -> Vec<Intervention<Segment>> {
        let mut all = std::mem::take(&mut self.requests.released);
        all.extend(self.requests.proxy.as_mut().map(Proxy::take_interventions).unwrap_or_default());
        all
    }

    pub(super) fn work_on_requests(&mut self) {
        let now = self.agenda.now;
        if let Some(proxy) = self.proxy_at(now) {
            proxy.work(now);
            self.drain_notices();
            self.work_on_steps();
            self.requests.released.append(&mut self.requests.deferred);
            self.drain_notices();
        }
    }

    /// The proxy, after it was told whether faults may strike now.
    fn proxy_at(&mut self, now: Time) -> Option<&mut Proxy> {
        let is_booting = now <= self.agenda.boot_ends;
        let objection =
            if self.requests.has_tied_fault { self.holds_triggers_back(now) } else { self.holds_faults_back(now) };
        let are_paused = is_booting || self.requests.faults_stopped.is_some() || objection.is_some();
        let proxy = self.requests.proxy.as_mut()?;
        self.agenda.now = now;
        proxy.pause_faults(are_paused);
        Some(proxy)
    }

    /// Takes the notices of the proxy, and schedules its next work. This follows each use of the proxy.
    fn drain_notices(&mut self) {
        let is_counted = self.holds_triggers_back(self.agenda.now).is_none();
        let Some(proxy) = &mut self.requests.proxy else { return };
        let now = self.agenda.now;
        for notice in proxy.take_notices() {
            if let Notice::Struck { entry, .. } = notice
                && let Some(aimed) = proxy.faults().iter().find(|aimed| aimed.entry == entry)
                && let Some(status) = aimed.fault.error_status()
            {
                self.tests.suite.outages.add_status(now, status);
            }
            if let Some(triggers) = &mut self.triggers {
                triggers.on_notice(now, &notice, proxy, is_counted);
            }
            if self.stepped.as_mut().is_some_and(|stepped| stepped.stepper.on_notice(now, notice, proxy)) {
                self.agenda.wake(now);
            }
        }
        if let Some(due) = proxy.due() {
            self.agenda.wake(due);
        }
    }
}
