//! Executes the fault plan: entries begin, find their targets, take effect, and end.

mod awaiting;
mod links;
mod machines;
mod nodes;
mod onset;
mod progress;
mod requests;
mod triggers;

use serde_json::Value;

use super::Sim;
use super::event::Event;
use super::network::LinkEffect;
use super::trace::RecordKind;
use onset::{Begun, Cluster};
pub(super) use progress::{AffectedNode, Faults};
use seedstorm_base::ids::{Endpoint, NodeId, NodeSet};
use seedstorm_base::rng::content_hash;
use seedstorm_base::time::Time;
use seedstorm_model::fault::links::{Cut, Links, Shape};
use seedstorm_model::fault::{Fault, FaultEntry, FaultKind, StrikePoint, Target};
use seedstorm_model::process::Process;
use seedstorm_model::property::{Phase, Properties};
use seedstorm_model::workload::Workload;

impl<P: Process, C: Properties<P>, W: Workload<P>> Sim<P, C, W> {
    /// Entries begin after all other events of their instant, in the order of the plan. An entry that waited for a fact
    /// therefore begins at the same point when it is replayed as a resolved entry.
    pub(super) fn schedule_plan(&mut self) {
        for (place, entry) in (0..).zip(&self.plan.timeline).filter(|(_, entry)| entry.kind.request().is_none()) {
            if let Some(at) = entry.at.filter(|_| entry.after.is_none() || entry.follows_test()) {
                self.queue.push_last(at.min(Time::MAX).0, place, Event::FaultBegins { entry: place });
            }
        }
    }

    /// Ends the entries that last until this fact, and schedules those that wait for it.
    pub(super) fn start_after_fact(&mut self, place: usize) {
        let (name, count) = self.facts.counts.name(place);
        for entry in self.faults.end_at(name, self.now) {
            self.queue.push(self.now.0, Event::FaultEnds { entry });
        }
        for (entry, plus) in self.faults.awaiting.take(&self.plan.timeline, (name, count), self.now) {
            self.queue.push_last((self.now + plus).0, entry, Event::FaultBegins { entry });
        }
    }

    /// Schedules the entries that wait for a node or a link to return. The first boots are no repairs.
    pub(super) fn start_after_repair(&mut self) {
        if self.now > Time::ZERO && self.faults.is_waiting_for_facts() {
            for (entry, plus) in self.faults.awaiting.take_at_repair(&self.plan.timeline, self.now) {
                self.queue.push_last((self.now + plus).0, entry, Event::FaultBegins { entry });
            }
        }
    }

    /// Records which of a node's fixed draws were used since its last boot.
    pub(super) fn record_used_draws(&mut self, node: NodeId) {
        let slot = &self.nodes.0[node.index()];
        for (fixed, drawn) in self.plan.draws.iter().zip(&mut self.faults.drawn) {
            *drawn |= fixed.node == node && slot.has_drawn(fixed);
        }
    }

    pub(super) fn entry(&self, entry: u32) -> &FaultEntry {
        &self.plan.timeline[entry as usize]
    }

    pub(super) fn entry_key(&self, entry: u32) -> u64 {
        self.faults.entries[entry as usize].key
    }

    /// Whether an entry only describes the machine on which a test runs, so that it may begin before the test does.
    fn is_in_background(&self, entry: u32) -> bool {
        match self.entry(entry).kind {
            Fault::Jitter(_) => true,
            Fault::Jump { .. } => self.now == self.plan.start(),
            _ => false,
        }
    }

    #[inline(never)]
    pub(super) fn onset(&mut self, entry: u32) {
        let (now, is_awaited) = (self.now, P::HAS_SOCKETS && self.faults.entries[entry as usize].is_awaited);
        let is_in_time = self.phase_state.admits_faults(now) || is_awaited && self.phase_state.phase == Phase::Safety;
        if !is_in_time || self.postpone_for_test(entry) {
            return;
        }
        let objection = if is_awaited {
            self.triggers().and_then(|it| it.holds_triggers_back(now))
        } else {
            self.orchestrator().and_then(|it| it.holds_back(self.entry(entry), now))
        };
        if let Some(why) = objection
            && !self.is_in_background(entry)
        {
            return self.no_effect(entry, why);
        }
        // These entries have been moved closer together than they were drawn.
        let planned = self.entry(entry);
        if P::HAS_SOCKETS && planned.follows_test() && self.faults.is_sequence_active(planned.sequence(), self.now) {
            return self.no_effect(entry, "the previous fault of its kind is still active");
        }
        let late = match &self.entry(entry).who {
            Target::Role(role) => Some(self.nodes_with_role(role)),
            Target::Fact(fact) => Some(self.facts.counts.last(fact).into_iter().collect()),
            _ => None,
        };
        let cluster = Cluster {
            plan: &self.plan,
            layout: self.layout.exposed(),
            zones: &self.world.network.zones,
            node: &|node| self.nodes.0[node.index()].target_state(),
        };
        match self.faults.try_begin(entry, self.now, late, &cluster) {
            Err(why) => self.no_effect(entry, why),
            Ok(Begun { nodes, fault, ends }) => {
                self.apply_fault(entry, &nodes, &fault);
                if let Some(ends) = ends {
                    self.queue.push(ends.0, Event::FaultEnds { entry });
                }
                self.checkpoint_if_due();
            }
        }
    }

    fn nodes_with_role(&self, role: &str) -> NodeSet {
        let of_orchestrator = self.orchestrator().and_then(|it| it.nodes_with_role(role));
        of_orchestrator
            .unwrap_or_else(|| self.node_with_role(role, |_| true).into_iter().map(|(node, _)| node).collect())
    }

    pub(super) fn apply_fault(&mut self, entry: u32, nodes: &NodeSet, fault: &Fault) {
        match fault {
            Fault::Crash { strike, .. } | Fault::Kill { strike } | Fault::Pause { strike }
                if *strike != StrikePoint::Between =>
            {
                self.prepare_for(nodes, |cold| cold.waiting_for_turn.push_back(entry));
                if let Some(within) = self.orchestrator().and_then(|it| it.kill_within())
                    && !matches!(fault, Fault::Pause { .. })
                {
                    self.queue.push((self.now + within).0, Event::KillIsOverdue { entry });
                }
            }
            Fault::Crash { .. } | Fault::Kill { .. } | Fault::Power { .. } | Fault::Wipe {} | Fault::Damage { .. } => {
                for node in nodes.iter() {
                    self.crash_by(entry, node);
                }
            }
            Fault::Pause { .. } => nodes.iter().for_each(|node| self.pause(entry, node)),
            Fault::Slow { by } => self.change(entry, nodes, |cold| cold.slow += *by),
            // These take effect only when a sync fails.
            Fault::SyncFail {} => self.prepare_for(nodes, |cold| cold.failing_syncs.push_back(entry)),
            Fault::DiskFull { .. } => self.prepare_for(nodes, |cold| cold.full_disks.push(entry)),
            Fault::DiskStall {} => {
                nodes.iter().for_each(|node| self.advance_disk(node));
                self.prepare_for(nodes, |cold| cold.stalls.push(entry));
            }
            Fault::ReadError {}
            | Fault::ReadOnly {}
            | Fault::TooManyFiles {}
            | Fault::Dns { .. }
            | Fault::Reset { .. }
            | Fault::Terminate { .. }
            | Fault::GracefulUpgrade { .. }
            | Fault::KillChild {}
            | Fault::ShortWrite {}
            | Fault::Interrupt {}
            | Fault::Preempt { .. }
            | Fault::Jitter(_)
            | Fault::NewAddress {} => self.apply_to_machines(entry, nodes, fault),
            Fault::Drift { ppm } => self.drift(entry, nodes, *ppm),
            Fault::Jump { by, back } => self.change(entry, nodes, |cold| cold.clock.jump(*by, *back)),
            Fault::Start {} => nodes.iter().for_each(|node| self.start(entry, node)),
            Fault::Retire {} => nodes.iter().for_each(|node| self.retire(entry, node)),
            Fault::Upgrade { params } => nodes.iter().for_each(|node| self.upgrade(entry, node, params)),
            Fault::Partition { links } => self.apply_to_links(entry, links, LinkEffect::Cut),
            Fault::Clog { links } => self.apply_to_links(entry, links, LinkEffect::Clog),
            Fault::Loss { links, odds } => self.apply_to_links(entry, links, LinkEffect::Lose(*odds)),
            Fault::Delay { .. } if P::HAS_SOCKETS && fault.is_on_loopback() => {
                self.apply_to_machines(entry, nodes, fault);
            }
            Fault::Delay { links, by } => self.apply_to_links(entry, links, LinkEffect::Slow(*by)),
            Fault::Duplicate { links, odds } => self.apply_to_links(entry, links, LinkEffect::Repeat(*odds)),
            // The orchestrator applies it.
            Fault::Request(_) => {}
            Fault::Membership {} => self.change_membership(entry, nodes),
            Fault::Operator { command } => nodes.iter().for_each(|node| self.operate(entry, *command, node)),
            Fault::PauseHolder {} => self.clients.pauses.push_back(entry),
        }
    }

    #[inline(never)]
    pub(super) fn end(&mut self, entry: u32) {
        // The heal ends all active entries, so there may be nothing left to end.
        if !self.faults.is_on(entry) {
            return;
        }
        let (due, is_over) = self.faults.take_ended(entry, self.now);
        let kind = self.entry(entry).kind.clone();
        for target in &due {
            self.end_on_node(entry, *target, &kind);
        }
        if is_over {
            self.end_entry(entry, &kind);
        }
        self.checkpoint();
    }

    /// An entry that waited has taken effect: on this node it begins only now.
    pub(super) fn begin_on_node(&mut self, entry: u32, node: NodeId) {
        let (now, life) = (self.now, self.life(node));
        let lasts = self.entry(entry).lasts;
        let targets = &mut self.faults.entries[entry as usize].nodes;
        let Some(target) = targets.iter_mut().find(|target| target.node == node) else { return };
        target.life = life;
        if let (None, Some(lasts)) = (target.ends, lasts) {
            target.ends = Some(now + lasts);
            self.queue.push((now + lasts).0, Event::FaultEnds { entry });
        }
    }

    fn end_entry(&mut self, entry: u32, kind: &Fault) {
        if kind.links().is_some() {
            self.restore_links(entry);
        }
        self.log.record(self.now, RecordKind::End, 0, self.entry_key(entry), 0);
        self.trace_entry(RecordKind::End, None, entry, "");
    }

    /// Removes the faults that wait for a turn or a sync, then ends all active entries on the nodes of the healed core.
    /// On all other nodes the faults stay for ever. Links have been healed before.
    pub(super) fn end_faults_in(&mut self, core: &NodeSet) {
        self.cancel_pending_faults(core);
        self.faults.stop_waiting();
        for entry in self.faults.take_active(&self.plan) {
            let kind = self.entry(entry).kind.clone();
            for target in std::mem::take(&mut self.faults.entries[entry as usize].nodes) {
                if core.contains(target.node) {
                    self.end_on_node(entry, target, &kind);
                }
            }
        }
    }

    /// Ends all active entries before their time, on all nodes and links.
    pub(super) fn end_active_entries(&mut self, all: &NodeSet) {
        self.cancel_pending_faults(all);
        for entry in self.faults.take_active(&self.plan) {
            let kind = self.entry(entry).kind.clone();
            for target in std::mem::take(&mut self.faults.entries[entry as usize].nodes) {
                self.end_on_node(entry, target, &kind);
            }
            self.faults.entries[entry as usize].cut_at = Some(self.now);
            self.end_entry(entry, &kind);
        }
    }

    /// Removes the faults that wait for a turn or a sync. In the core, this includes those inside the current turn.
    fn cancel_pending_faults(&mut self, core: &NodeSet) {
        for node in self.layout.nodes() {
            let slot = &mut self.nodes.0[node.index()];
            if let Some(cold) = &mut slot.cold {
                cold.waiting_for_turn.clear();
                cold.failing_syncs.clear();
                if cold.terminated_by.is_some() {
                    self.queue.push(self.now.0, Event::GraceEnds { node, life: slot.life });
                }
                if core.contains(node) {
                    cold.full_disks.clear();
                    cold.due_in_turn.clear();
                }
            }
            slot.update_plain();
        }
    }

    pub(super) fn took_effect(&mut self, entry: u32, node: Option<NodeId>) {
        let kind = self.entry(entry).kind.kind();
        // A fault on loopback or at a request takes effect only on a connection that is in use.
        let meets_traffic = P::HAS_SOCKETS && (self.entry(entry).kind.is_on_loopback() || kind == FaultKind::Request);
        self.faults.record_effect(entry, kind, meets_traffic || self.clients.are_waiting() || self.is_test_waiting());
        let (now, lasts) = (self.now, self.entry(entry).lasts);
        // A delay that outlasts the run, as `delay=20ms` gives it, is a latency. It does not end the start-up.
        let is_latency = kind == FaultKind::Delay && lasts.is_none_or(|lasts| lasts >= self.world.run_for);
        if !is_latency {
            self.clients.stats.service.fault(now);
        }
        self.tell_orchestrator(|it| it.on_fault(now, kind, node, lasts));
        let key = self.entry_key(entry);
        self.log.record_event(self.now, RecordKind::Fault, node.map_or(u32::MAX, |node| node.0).into(), key, 0);
        if self.tracer.is_some() {
            let about = describe(self.faults.resolved(entry).unwrap_or(self.entry(entry)));
            self.trace_entry(RecordKind::Fault, node, entry, &about);
        }
    }

    /// Records the fault points that a handler has hit. They are no effects, which a crash could cut off.
    #[cold]
    pub(super) fn record_hits(&mut self, node: NodeId) {
        for name in std::mem::take(&mut self.outbox.points.hits) {
            self.log.record(self.now, RecordKind::Point, node.0.into(), content_hash(&name), 0);
            self.trace(RecordKind::Point, Endpoint::Node(node), None, || name.clone());
        }
    }

    pub(super) fn no_effect(&mut self, entry: u32, why: &str) {
        self.trace_entry(RecordKind::Idle, None, entry, why);
    }

    pub(super) fn no_effect_on(&mut self, entry: u32, node: NodeId, why: &str) {
        self.trace_entry(RecordKind::Idle, Some(node), entry, why);
    }

    pub(super) fn trace_entry(&mut self, what: RecordKind, node: Option<NodeId>, entry: u32, about: &str) {
        if self.tracer.is_some() {
            let detail = with_id(self.entry(entry), about);
            self.trace_record(what, node.map(Endpoint::Node), None, &|| detail.clone(), None);
        }
    }

    /// Marks these kinds of faults as requested by the scenario.
    pub fn configure(&mut self, kinds: &[FaultKind]) {
        for &kind in kinds {
            self.faults.coverage.counts_mut(kind).configured = true;
        }
    }
}

/// The links that a fault cuts or clogs.
fn cuts_of(fault: &Fault) -> &[Cut] {
    match fault {
        Fault::Partition { links } | Fault::Clog { links } => &links.cut,
        _ => &[],
    }
}

fn with_id(entry: &FaultEntry, about: &str) -> String {
    format!("{} {about}", entry.id).trim_end().to_owned()
}

/// Describes in a few words what an entry does, for a trace.
fn describe(entry: &FaultEntry) -> String {
    let lasts = entry.lasts.map_or_else(String::new, |lasts| format!(" for {lasts}"));
    let what = match &entry.kind {
        Fault::Partition { links } | Fault::Clog { links } => describe_links(links),
        Fault::Loss { links, odds } | Fault::Duplicate { links, odds } => {
            format!("{odds} on {}", describe_links(links))
        }
        Fault::Delay { links, .. } => format!("on {}", describe_links(links)),
        Fault::Crash { strike: StrikePoint::After(kept), .. }
        | Fault::Kill { strike: StrikePoint::After(kept) }
        | Fault::Pause { strike: StrikePoint::After(kept) } => {
            format!("while handling an event, after {kept} of its effects")
        }
        Fault::Slow { by } => format!("each event takes {by} longer"),
        Fault::Drift { ppm } => format!("{ppm} ppm"),
        Fault::Request(fault) => fault.describe(None),
        Fault::Jump { by, back } => format!("{}{by}", if *back { "-" } else { "+" }),
        Fault::Upgrade { params } | Fault::GracefulUpgrade { params, .. } if !params.is_empty() => {
            format!("to {}", Value::Object(params.clone()))
        }
        Fault::Reset { links, silent, .. } => {
            format!("{}on {}", if *silent { "silently " } else { "" }, describe_links(links))
        }
        _ => String::new(),
    };
    format!("{what}{lasts}")
}

fn describe_links(links: &Links) -> String {
    if links.shape == Shape::Loopback {
        return "loopback".to_owned();
    }
    let pair = |cut: &Cut| format!("{}->{}", cut.from, cut.to);
    let pairs: Vec<String> = links.cut.iter().map(pair).collect();
    pairs.join(" ")
}
