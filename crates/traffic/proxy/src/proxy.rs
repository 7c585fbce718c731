//! A transparent TCP proxy that stands in front of every machine.
//!
//! It sees each segment at its delivery. At first it only watches a connection: it puts the segments in order and
//! decodes them, and they pass unchanged, so the run is the same as without a proxy. In order to hold or break a call,
//! it takes the connection over: it withholds and acknowledges the segments of both programs, and sends their data on
//! in segments of its own.
//!
//! Both modes run the same code. Data is queued when it arrives and forwarded at the end of the event; while the proxy
//! only watches, forwarding just advances the counters. So it can take over at the very segment that completes a call.

mod borrowing;
mod calls;
mod delays;
mod error_responses;
mod local_servers;
mod relay;
mod stepping;
mod strikes;
#[cfg(test)]
mod tests;
mod tls;

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::Arc;

use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::time::{Span, Time};
use seedstorm_machine::segment::Segment;
use seedstorm_model::orchestrator::Intervention;
use seedstorm_wire::Routes;

use crate::connection::{Connection, Gate, Mode};
use crate::fault::AimedFault;
use crate::notice::{CallId, Notice, SeenCall};
use local_servers::LocalServers;
use strikes::{Outage, Race};

/// What the proxy does with a connection when a timer expires.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Timer {
    /// Completes the handshake of a silent test, because its server may have to speak first.
    Accept,
    /// Stops waiting for the rest of a test's request.
    Report,
    /// Closes the unused connection to the server of a waiting request.
    Park,
    /// Sends the SYN again.
    Reopen,
    /// Shows the test that the server has closed the idle connection.
    Close,
    /// Stops waiting for the replies to a client that is gone.
    Drain,
    /// Ends a wait for the server of a request that gets an injected error.
    Upstream,
    /// Refuses it, after a wait.
    Refuse,
    /// Forwards a delayed write.
    Forward(CallId),
    /// Forwards a call that a fault has delayed.
    EndDelay(CallId),
    /// Lets a stream of changes pass again.
    CatchUp,
}

/// Returns a shape without its secrets, if it has any.
type Mask = Rc<dyn Fn(&str) -> Option<String>>;

/// Follows the calls of one run, and holds or breaks some.
///
/// After each use, its owner takes the [notices](Self::take_notices) and the
/// [interventions](Self::take_interventions), and calls [`work`](Self::work) when that is [due](Self::due).
#[derive(Clone, Default)]
pub struct Proxy {
    now: Time,
    /// The connections by their clients' numbers. A clone of the proxy copies only those that change.
    connections: BTreeMap<u64, Rc<Connection>>,
    /// For each connection that the proxy has opened to a server, the one that it belongs to.
    upstreams: BTreeMap<u64, u64>,
    opened: u64,
    timers: Vec<(Time, u64, Timer)>,
    routes: Routes,
    mask: Option<Mask>,
    secrets: Vec<String>,
    next_call: u64,
    /// When a call was last asked or answered.
    active_at: Time,
    /// The machines of tests, and those whose requests wait to be admitted.
    tests: NodeSet,
    stepped: Option<NodeSet>,
    local: LocalServers,
    /// For each port that was used, whether it has served HTTP/1.
    serves_http: BTreeMap<(NodeId, u16), bool>,
    /// The callers, callees and ports that have been reported as not decodable.
    undecoded: BTreeSet<(NodeId, NodeId, u16)>,
    faults: Vec<AimedFault>,
    hides_tls: bool,
    is_disarmed: bool,
    are_faults_paused: bool,
    outages: Vec<Outage>,
    races: Vec<Race>,
    /// When faults will send a stop signal, with their entries and the calls that they have struck.
    signals: Vec<(Time, u32, SeenCall)>,
    /// The callers and the callees between which the proxy waits for an SQL connection, and the one that it has got.
    wanted: Option<[NodeSet; 2]>,
    borrowed: Option<u64>,
    /// What the statement must name at which it takes that connection.
    wanted_table: Arc<str>,
    /// How many more SQL writes are delayed, and by how much.
    write_delays: (u32, Span),
    notices: Vec<Notice>,
    interventions: Vec<Intervention<Segment>>,
}

impl Proxy {
    /// A proxy for a run whose tests are on these machines. It ignores connections that are already open.
    #[must_use]
    pub fn new(tests: NodeSet) -> Self {
        Self { tests, ..Self::default() }
    }

    /// Replaces each shape for which `mask` returns a text. A secret may look like a name, and shapes are stored.
    /// `values` has all secrets, including those that look like ordinary words.
    pub fn mask_shapes(&mut self, values: Vec<String>, mask: impl Fn(&str) -> Option<String> + 'static) {
        self.secrets = values;
        self.mask = Some(Rc::new(mask));
    }

    /// A segment from the first machine is about to reach the second. Returns whether the proxy withholds it.
    pub fn intercept(&mut self, now: Time, nodes: [NodeId; 2], segment: &Segment) -> bool {
        self.set_time(now);
        let Some(link) = segment.link() else { return false };
        let id = self.upstreams.get(&link.connection).copied().unwrap_or(link.connection);
        if let Segment::Open { ports, way, .. } = *segment
            && !self.connections.contains_key(&id)
        {
            self.connections.insert(id, Rc::new(Connection::new(id, nodes, ports, way)));
        }
        let mut is_withheld = false;
        self.update(id, &mut |proxy, connection| {
            let (caller, callee) = (connection.caller, connection.callee);
            if nodes == if link.is_back { [callee, caller] } else { [caller, callee] } {
                proxy.receive(connection, link, segment);
                is_withheld = connection.mode != Mode::Watching;
            }
        });
        is_withheld
    }

    /// Whether a capture must leave out that this segment is sent, because the proxy reports it under another number.
    #[must_use]
    pub fn hides(&self, segment: &Segment) -> bool {
        segment.link().is_some_and(|link| {
            let id = self.upstreams.get(&link.connection).unwrap_or(&link.connection);
            link.is_back && self.connections.get(id).is_some_and(|connection| connection.is_renumbered())
        })
    }

    /// The program of a machine has ended.
    pub fn on_down(&mut self, node: NodeId) {
        for connection in self.connections.values_mut() {
            if connection.caller == node {
                Rc::make_mut(connection).is_caller_gone = true;
            } else if connection.callee == node {
                Rc::make_mut(connection).keep_alive.is_server_gone = true;
            }
        }
    }

    /// When [`work`](Self::work) has to be called next, if ever.
    #[must_use]
    pub fn due(&self) -> Option<Time> {
        let races = self.races.iter().map(|race| race.ends(self.active_at));
        self.timers.iter().map(|&(at, ..)| at).chain(races).chain(self.signals.iter().map(|&(at, ..)| at)).min()
    }

    /// Does what is due.
    pub fn work(&mut self, now: Time) {
        self.set_time(now);
        while let Some(index) = self.timers.iter().position(|&(at, ..)| at <= now) {
            let (_, id, timer) = self.timers.remove(index);
            self.update(id, &mut |proxy, connection| proxy.on_timer(connection, timer));
        }
        self.end_races();
        self.send_signals();
    }

    /// The values that the requests so far have shown.
    #[must_use]
    pub fn routes(&self) -> &Routes {
        &self.routes
    }

    /// Takes what has happened since the last call.
    pub fn take_notices(&mut self) -> Vec<Notice> {
        std::mem::take(&mut self.notices)
    }

    /// Takes what the simulator has to do, in this order and before it delivers any other segment.
    pub fn take_interventions(&mut self) -> Vec<Intervention<Segment>> {
        std::mem::take(&mut self.interventions)
    }

    fn set_time(&mut self, now: Time) {
        self.now = now;
        self.outages.retain(|outage| now < outage.ends());
    }

    fn is_test(&self, node: NodeId) -> bool {
        self.tests.contains(node) || self.is_stepped(node)
    }

    fn is_stepped(&self, node: NodeId) -> bool {
        self.stepped.as_ref().is_some_and(|nodes| nodes.contains(node))
    }

    /// Changes a connection, sends what it then has to send, and forgets it if it is over. Meanwhile it is not in
    /// `connections`, so that `change` can update the others.
    fn update(&mut self, id: u64, change: &mut dyn FnMut(&mut Self, &mut Connection)) {
        let Some(mut shared) = self.connections.remove(&id) else { return };
        let connection = Rc::make_mut(&mut shared);
        change(self, connection);
        self.flush(connection);
        if connection.client.is_finished() && connection.server.is_finished() {
            self.fail_calls(connection, |_| true);
            self.upstreams.remove(&connection.server.link.connection);
            self.timers.retain(|&(_, owner, _)| owner != id);
        } else {
            self.connections.insert(id, shared);
        }
    }

    /// Updates the connection of a call, unless that call has ended. `change` also gets the index of the call.
    fn update_call(&mut self, call: CallId, change: &mut dyn FnMut(&mut Self, &mut Connection, usize)) {
        if let Some((id, index)) = self.connections.iter().find_map(|(&id, it)| Some((id, it.index_of(call)?))) {
            self.update(id, &mut |proxy, connection| change(proxy, connection, index));
        }
    }

    fn select(&self, is_meant: &dyn Fn(&Connection) -> bool) -> Vec<u64> {
        self.connections.values().filter(|it| is_meant(it)).map(|it| it.id()).collect()
    }

    fn set_timer(&mut self, id: u64, timer: Timer, after: Span) {
        self.cancel_timer(id, timer);
        self.timers.push((self.now + after, id, timer));
    }

    fn cancel_timer(&mut self, id: u64, timer: Timer) {
        self.timers.retain(|&(_, owner, other)| (owner, other) != (id, timer));
    }

    fn on_timer(&mut self, connection: &mut Connection, timer: Timer) {
        match timer {
            Timer::Drain => connection.calls.iter_mut().for_each(|call| call.is_awaited = false),
            Timer::Upstream if connection.mode == Mode::Answering => self.on_slow_upstream(connection),
            Timer::Upstream => {}
            Timer::Refuse => self.cut(connection),
            _ if connection.mode != Mode::Relaying => {}
            Timer::Accept => self.complete_handshake(connection),
            Timer::Report => self.report_incomplete(connection),
            Timer::Park => self.park_if_idle(connection),
            Timer::Reopen => self.send_open(connection),
            Timer::Close => self.reveal_close(connection),
            Timer::CatchUp => connection.is_held = false,
            Timer::Forward(call) | Timer::EndDelay(call) => {
                if let Some(index) = connection.index_of(call) {
                    connection.calls[index].gate = Gate::Free;
                }
            }
        }
    }
}
