//! Turns: an input reaches a node, its handler runs, and its effects leave in the order in which it requested them.

use std::mem::ManuallyDrop;

use super::Sim;
use super::event::Event;
use super::node::{Status, Waiting, Work};
use super::timers::TimerCheck;
use super::trace::{RecordKind, message_text};
use seedstorm_base::ids::{Endpoint, NodeId, OpId};
use seedstorm_base::rng::content_hash;
use seedstorm_base::time::{MonotonicTime, Span, WallTime};
use seedstorm_model::process::turn::{self, Input};
use seedstorm_model::process::{Durable, Io, Process};
use seedstorm_model::property::{EventContext, NodeView, Properties, WorldEvent};
use seedstorm_model::workload::Workload;

/// What happens to the next effects after one effect of a turn.
#[derive(PartialEq, Eq)]
pub(super) enum Flow {
    /// The next effect may leave.
    Next,
    /// The remaining effects must wait, or were discarded.
    Stop,
}

impl<P: Process, C: Properties<P>, W: Workload<P>> Sim<P, C, W> {
    #[inline(always)]
    pub(super) fn deliver(&mut self, to: NodeId, from: NodeId, hash: u64, msg: P::Msg, order: u64) {
        let (sender, receiver) = (Some(from), Some(to));
        if !self.network.is_clear(sender, receiver) {
            let ends = [Endpoint::Node(from), Endpoint::Node(to)];
            if self.network.is_cut(sender, receiver) {
                return self.drop_message(RecordKind::Cut, ends, hash, Some(order));
            }
            if let Some(entry) = self.network.clogged_by(sender, receiver) {
                return self.hold_message((entry, order), ends[0], ends[1], Event::Deliver { to, from, hash, msg });
            }
        }
        if P::HAS_SOCKETS && self.intercept([from, to], hash, &msg, order) {
            return;
        }
        self.log.record_event(self.now, RecordKind::Deliver, to.0.into(), from.0.into(), hash);
        self.counters.delivered += 1;
        let ends = [Endpoint::Node(to), Endpoint::Node(from)];
        self.trace_message(RecordKind::Deliver, ends, |_| Some(order), || message_text::<P>(&msg));
        self.capture_message([to, from], false, &msg);
        self.show_to_orchestrator([from, to], false, &msg);
        if self.recorder.is_some() {
            self.record_arrival(from, to, &msg);
        }
        if P::NOTICES_RECONNECTS {
            self.reconnect_if_broken(to, from);
        }
        if P::OUTLIVED_BY_MACHINE {
            self.reach_machine([from, to], hash, &msg);
        }
        if self.exchange.is_of_interest(hash, self.log.events) {
            return self.deliver_observed([from, to], hash, msg);
        }
        // Unlike `input`, each branch has its own value, so that the usual one need not be in memory.
        if self.nodes.0[to.index()].plain {
            self.turn(to, Input::Message { from, msg });
        } else {
            self.input_slow_path(to, Input::Message { from, msg });
        }
    }

    /// Tells a running node that its connection to `peer` is there again, if it had broken.
    fn reconnect_if_broken(&mut self, node: NodeId, peer: NodeId) {
        if !self.nodes.0[node.index()].is_up() || !self.broken_connections.remove(&(peer, node)) {
            return;
        }
        self.log.record_event(self.now, RecordKind::Reconnect, node.0.into(), peer.0.into(), 0);
        self.trace(RecordKind::Reconnect, Endpoint::Node(node), Some(Endpoint::Node(peer)), String::new);
        self.input_outlined(node, Input::Reconnected(peer));
    }

    pub(super) fn handle_timer_event(&mut self, node: NodeId, order: u64) {
        let slot = &mut self.nodes.0[node.index()];
        let busy = !(slot.plain || slot.cold().is_ready() || P::HAS_SOCKETS && slot.is_paused());
        match slot.timers.check_event(self.now, order, busy) {
            TimerCheck::Void => {}
            TimerCheck::Early(at, order) => self.queue.push_with(at.0, order, Event::Timer { node }),
            TimerCheck::Fires(timer) => {
                self.log.record_event(self.now, RecordKind::Timer, node.0.into(), content_hash(&timer), 0);
                self.counters.timers += 1;
                self.trace(RecordKind::Timer, Endpoint::Node(node), None, || format!("{timer:?}"));
                if busy {
                    self.nodes.0[node.index()].cold().inbox.push_back(Waiting::Timer(order));
                } else {
                    self.input(node, Input::Timer(timer));
                }
            }
        }
    }

    pub(super) fn request(&mut self, to: NodeId, id: OpId, op: P::Op, order: u64) {
        let client = Self::client_endpoint(id);
        let client_node = self.clients.colocated_node(id.client);
        let hash = content_hash(&id);
        if self.network.is_cut(client_node, Some(to)) {
            self.drop_message(RecordKind::Cut, [client, Endpoint::Node(to)], hash, Some(order));
            return;
        }
        if let Some(entry) = self.network.clogged_by(client_node, Some(to)) {
            self.hold_message((entry, order), client, Endpoint::Node(to), Event::Request { to, id, op });
            return;
        }
        self.log.record_event(self.now, RecordKind::Request, to.0.into(), client.word(), hash);
        self.counters.delivered += 1;
        let ends = [Endpoint::Node(to), client];
        self.trace_message(RecordKind::Request, ends, |_| Some(order), || format!("{id} {op:?}"));
        self.input_outlined(to, Input::Request { id, op });
    }

    /// Gives an input to a node: its turn begins, or the input waits, or it is dropped.
    #[inline(always)]
    pub(super) fn input(&mut self, node: NodeId, input: Input<P>) {
        if self.nodes.0[node.index()].plain {
            self.turn(node, input);
        } else {
            self.input_slow_path(node, input);
        }
    }

    /// Like [`input`](Self::input), but not inlined, for rare inputs: `input` compiles the whole turn into each caller.
    #[inline(never)]
    pub(super) fn input_outlined(&mut self, node: NodeId, input: Input<P>) {
        self.input(node, input);
    }

    pub(super) fn input_slow_path(&mut self, node: NodeId, input: Input<P>) {
        let room = self.world.node.inbox as usize;
        let slot = &mut self.nodes.0[node.index()];
        if slot.status != Status::Up {
            return self.drop_input(node, "the node is down");
        }
        let cold = slot.cold();
        if cold.is_ready() {
            self.record_input(node, &input);
            self.turn_outlined(node, input);
            self.nodes.0[node.index()].update_plain();
            return self.checkpoint_if_due();
        }
        if P::HAS_SOCKETS && cold.pauses > 0 && matches!(input, Input::Message { .. } | Input::Timer(_)) {
            return self.turn_of_sockets(node, input);
        }
        // Notifications of finished syncs are never dropped, because the node would wait for them for ever.
        if cold.inbox.len() >= room && !matches!(input, Input::Synced(_) | Input::SyncFailed(..) | Input::Wake) {
            if P::NOTICES_RECONNECTS
                && let Input::Message { from: peer, .. } | Input::Reconnected(peer) = input
            {
                self.broken_connections.extend([(peer, node), (node, peer)]);
            }
            return self.drop_input(node, "its inbox is full");
        }
        cold.inbox.push_back(Waiting::Input(input));
    }

    fn drop_input(&mut self, node: NodeId, why: &str) {
        self.counters.dropped += 1;
        self.log.record(self.now, RecordKind::Dropped, node.0.into(), 0, 0);
        self.trace(RecordKind::Dropped, Endpoint::Node(node), None, || why.to_owned());
    }

    #[inline(always)]
    fn turn(&mut self, node: NodeId, input: Input<P>) {
        let input = ManuallyDrop::new(input);
        self.prepare(node);
        self.call_handler(node, ManuallyDrop::into_inner(input));
        self.after_handler(node);
    }

    #[inline(always)]
    fn after_handler(&mut self, node: NodeId) {
        if self.nodes.0[node.index()].plain && self.world.node.service.is_zero() {
            self.release_effects(node);
        } else {
            self.start_service(node);
        }
    }

    /// Like [`turn`](Self::turn), but not inlined, for nodes that were busy and for turns that are observed.
    #[inline(never)]
    pub(super) fn turn_outlined(&mut self, node: NodeId, input: Input<P>) {
        self.prepare(node);
        self.call_handler(node, input);
        self.observe_answer(node);
        self.after_handler(node);
    }

    /// Passes the node's write ids and random draws to the outbox.
    #[inline(always)]
    pub(super) fn prepare(&mut self, node: NodeId) {
        let slot = &self.nodes.0[node.index()];
        self.outbox.last_write = slot.last_write;
        let draws = &mut self.outbox.rng;
        draws.node_and_boot = [node.0.into(), slot.life.into()];
        draws.instant = self.now.0;
        draws.in_turn = self.instant_draws.count(node, self.now);
        draws.since_boot = slot.draws.into();
        if !self.plan.draws.is_empty() {
            self.fix_draws(node, slot.life);
        }
    }

    #[cold]
    fn fix_draws(&mut self, node: NodeId, life: u32) {
        let here = self.plan.draws.iter().filter(|fixed| (fixed.node, fixed.life) == (node, life));
        self.outbox.rng.fixed = here.map(|fixed| (fixed.nth, fixed.value.bits())).collect();
    }

    #[inline(always)]
    pub(super) fn call_handler(&mut self, node: NodeId, input: Input<P>) {
        // If a panic before the handler had to drop the input, every message would be copied once more.
        let input = ManuallyDrop::new(input);
        self.update_conditions(node);
        let slot = &mut self.nodes.0[node.index()];
        let clocks = clocks(slot, self.now);
        let config = self.configs.numbered(slot.config);
        let disk_is_full = has_full_disk(slot);
        let Some(state) = &mut slot.state else { return drop(ManuallyDrop::into_inner(input)) };
        let io = Io::new(node, clocks, &self.layout, config, &mut self.outbox).with_full_disk(disk_is_full);
        let io = if P::Disk::HAS_PAGE_CACHE { io.with_machine(&self.conditions, &slot.disk) } else { io };
        Self::capture_turn(self.now, Some(node));
        turn::turn(state, ManuallyDrop::into_inner(input), io);
        Self::capture_turn(self.now, None);
        if let Some(fingerprint) = state.fingerprint() {
            self.log.record(self.now, RecordKind::Fact, node.0.into(), u64::MAX, fingerprint);
        }
        if let Some(ahead) = state.time_ahead() {
            slot.cold().busy_until = self.now + ahead;
        }
        slot.last_write = self.outbox.last_write;
        if self.outbox.rng.since_boot != u64::from(slot.draws) {
            slot.draws = u32::try_from(self.outbox.rng.since_boot).unwrap_or(u32::MAX);
            self.instant_draws.set(node, self.now, self.outbox.rng.in_turn);
        }
        if !self.outbox.points.hits.is_empty() {
            self.record_hits(node);
        }
    }

    /// Boots a node that is down, at its first start and at every restart.
    pub(super) fn boot(&mut self, node: NodeId) {
        self.record_used_draws(node);
        let slot = &mut self.nodes.0[node.index()];
        slot.life += 1;
        slot.draws = 0;
        slot.status = Status::Up;
        let life = slot.life;
        if P::NOTICES_RECONNECTS {
            // To a new process, all connections are new. To the others, only the one to it.
            self.broken_connections.retain(|&(_, to)| to != node);
            let others = self.layout.nodes().filter(|&other| other != node && life > 1);
            self.broken_connections.extend(others.map(|other| (node, other)));
        }
        self.log.record_event(self.now, RecordKind::Boot, node.0.into(), life.into(), 0);
        self.counters.boots += 1;
        self.trace(RecordKind::Boot, Endpoint::Node(node), None, || format!("boot number {life}"));
        self.prepare(node);
        // The draws of a new process are other ones anyway.
        self.outbox.rng.in_turn = 0;
        self.update_conditions(node);
        let slot = &mut self.nodes.0[node.index()];
        let clocks = clocks(slot, self.now);
        let config = self.configs.numbered(slot.config);
        let disk_is_full = has_full_disk(slot);
        let io = Io::new(node, clocks, &self.layout, config, &mut self.outbox).with_full_disk(disk_is_full);
        let io = if P::Disk::HAS_PAGE_CACHE { io.with_machine(&self.conditions, &slot.disk) } else { io };
        Self::capture_turn(self.now, Some(node));
        let state = slot.state.insert(turn::boot(&slot.disk, io));
        Self::capture_turn(self.now, None);
        if let Some(fingerprint) = state.fingerprint() {
            self.log.record(self.now, RecordKind::Fact, node.0.into(), u64::MAX, fingerprint);
        }
        if let Some(ahead) = state.time_ahead() {
            slot.cold().busy_until = self.now + ahead;
        }
        slot.last_write = self.outbox.last_write;
        slot.draws = u32::try_from(self.outbox.rng.since_boot).unwrap_or(u32::MAX);
        slot.update_plain();
        self.instant_draws.set(node, self.now, self.outbox.rng.in_turn);
        self.record_hits(node);
        self.world_event(&WorldEvent::Boot { node, life });
        self.start_service(node);
        self.handle_waiting_inputs(node);
        self.checkpoint_if_due();
    }

    /// The node's handler has run. Before its effects leave, the turn takes its service time, and a crash or a pause
    /// may interrupt it.
    fn start_service(&mut self, node: NodeId) {
        let service = self.service_time(node);
        self.apply_waiting_faults(node);
        let slot = &mut self.nodes.0[node.index()];
        let paused = slot.is_paused();
        if service == Span::ZERO && !paused {
            return self.release_effects(node);
        }
        let cold = slot.cold();
        std::mem::swap(&mut cold.held_effects, &mut self.outbox.effects);
        cold.work = if service == Span::ZERO { Work::Due } else { Work::Serving };
        cold.remaining_service = service;
        slot.update_plain();
        if service > Span::ZERO && !paused {
            self.continue_service(node);
        }
    }

    /// Continues the service time of the current turn.
    pub(super) fn continue_service(&mut self, node: NodeId) {
        let slot = &mut self.nodes.0[node.index()];
        let life = slot.life;
        let cold = slot.cold();
        cold.service_ends = self.now + cold.remaining_service;
        self.queue.push(cold.service_ends.0, Event::TurnEnds { node, life });
    }

    pub(super) fn service_time(&self, node: NodeId) -> Span {
        let slot = &self.nodes.0[node.index()];
        let slow = slot.cold.as_ref().map_or(Span::ZERO, |cold| cold.slow);
        if self.world.node.service.is_zero() {
            return slow;
        }
        let key = self.service_rng_key.fold_in4([node.0.into(), slot.life.into(), self.now.0, 0]);
        self.world.node.service.sample(key.bits()) + slow
    }

    pub(super) fn turn_ends(&mut self, node: NodeId, life: u32) {
        let slot = &mut self.nodes.0[node.index()];
        // A pause has postponed the end of the turn, or the heal has brought it forward.
        let stale = slot.is_paused() || slot.cold().service_ends != self.now;
        if slot.life == life && slot.is_up() && slot.cold().work == Work::Serving && !stale {
            self.continue_turn(node);
            self.checkpoint_if_due();
        }
    }

    /// The current turn has finished waiting: its effects leave, unless the node is paused.
    pub(super) fn continue_turn(&mut self, node: NodeId) {
        let slot = &mut self.nodes.0[node.index()];
        let cold = slot.cold();
        if cold.pauses > 0 {
            cold.work = Work::Due;
            return;
        }
        cold.work = Work::Idle;
        std::mem::swap(&mut cold.held_effects, &mut self.outbox.effects);
        self.prepare(node);
        self.release_effects(node);
        self.handle_waiting_inputs(node);
    }

    /// Handles waiting inputs for as long as the node is free.
    pub(super) fn handle_waiting_inputs(&mut self, node: NodeId) {
        while let Some(waiting) = self.next_waiting(node) {
            if let Some(touched) = &mut self.touched {
                touched.insert(node);
            }
            match waiting {
                Waiting::Input(input) => {
                    self.record_input(node, &input);
                    self.turn_outlined(node, input);
                }
                Waiting::Timer(order) => {
                    if let Some(timer) = self.nodes.0[node.index()].timers.take_due(order) {
                        self.turn_outlined(node, Input::Timer(timer));
                    }
                }
            }
        }
        self.nodes.0[node.index()].update_plain();
    }

    fn next_waiting(&mut self, node: NodeId) -> Option<Waiting<P>> {
        let is_frozen = self.is_frozen();
        let cold = self.nodes.0[node.index()].cold.as_mut()?;
        if cold.is_ready() && !is_frozen { cold.inbox.pop_front() } else { None }
    }

    /// Releases the effects in the outbox, up to the first barrier, crash or pause. All kinds of turns share this
    /// code: a copy for each does not fit the processor's cache.
    #[inline(never)]
    fn release_effects(&mut self, node: NodeId) {
        self.ordinals.new_turn();
        let is_struck = self.nodes.0[node.index()].cold.as_ref().is_some_and(|cold| !cold.due_in_turn.is_empty());
        loop {
            if is_struck && self.is_stopped_before_effect(node) {
                return self.hold_remaining_effects(node);
            }
            let Some(effect) = self.outbox.effects.pop_front() else { return self.finish_turn(node) };
            if self.release_effect(node, effect) == Flow::Stop {
                if is_struck {
                    // At a barrier the write is issued but not synced yet, and this is how a crash finds it.
                    self.apply_due_faults(node, false);
                }
                return;
            }
        }
    }

    /// Whether a crash or a pause ends the turn here. Otherwise, those that wait come one effect closer.
    #[cold]
    fn is_stopped_before_effect(&mut self, node: NodeId) -> bool {
        let at_end = self.outbox.effects.is_empty();
        let is_stopped = self.apply_due_faults(node, at_end);
        if !is_stopped && !at_end && !self.is_frozen() {
            self.nodes.0[node.index()].cold().due_in_turn.iter_mut().for_each(|(left, _)| *left -= 1);
        }
        is_stopped
    }

    /// Keeps the remaining effects of a turn until the node is resumed. If the node is down, there are none.
    fn hold_remaining_effects(&mut self, node: NodeId) {
        let slot = &mut self.nodes.0[node.index()];
        if slot.is_up() {
            let cold = slot.cold();
            std::mem::swap(&mut cold.held_effects, &mut self.outbox.effects);
            cold.work = Work::Due;
            slot.update_plain();
        }
    }

    #[inline(always)]
    fn finish_turn(&mut self, node: NodeId) {
        let slot = &self.nodes.0[node.index()];
        let Some(state) = &slot.state else { return };
        let at = EventContext { now: self.now, node, life: slot.life };
        let view = NodeView { node, state, disk: &slot.disk, mid_turn: false };
        self.properties.on_turn(at, view, &mut self.property_results);
    }
}

/// Whether a node must know that its disk is full. Only one that simulates an operating system asks.
#[inline(always)]
fn has_full_disk<P: Process>(slot: &super::node::Slot<P>) -> bool {
    P::OUTLIVED_BY_MACHINE && slot.cold.as_ref().is_some_and(|cold| !cold.full_disks.is_empty())
}

#[inline(always)]
fn clocks<P: Process>(slot: &super::node::Slot<P>, now: seedstorm_base::time::Time) -> (MonotonicTime, WallTime) {
    match &slot.cold {
        None => (MonotonicTime(now.0), WallTime(i64::try_from(now.0).unwrap_or(i64::MAX))),
        Some(cold) => {
            let local = cold.clock.local(now);
            (local, cold.clock.wall(local))
        }
    }
}
