//! A caller: it watches which instances are registered, calls one of them after another, and counts the calls that were
//! answered.

use super::instance::instances;
use super::message::{Fact, Message, Timer, UserFact};
use super::node::rest;
use super::session::{Session, random_server};
use super::{Action, Answer, Coordination, Event, Name, Outcome, Reply, Revision};
use crate::kv::Value;
use seedstorm_base::ids::{NodeId, OpId};
use seedstorm_base::vec_map::VecMap;
use seedstorm_model::process::Io;

/// The key under which all callers count their calls.
pub(super) fn calls() -> Name {
    "calls".into()
}

/// A caller's memory.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Caller {
    /// Its session to count calls, and another to list the instances, which must not wait.
    sessions: [Session; 2],
    /// The instances that it knows, by their keys.
    instances: VecMap<Name, NodeId>,
    /// The first revision of which it does not know the changes. 0 before it has a list.
    next: Revision,
    /// Identifies its last call, also across restarts.
    call: u64,
    /// Number of its calls.
    calls: u64,
    /// The instance that it is calling.
    calling: Option<NodeId>,
}

impl Caller {
    pub(super) fn boot(boots: u32, io: &mut Io<'_, Coordination>) -> Self {
        let sessions = [0, 1].map(|number| Session::new(number, boots, io));
        let mut caller = Self { sessions, instances: VecMap::new(), next: 0, call: 0, calls: 0, calling: None };
        caller.list(io);
        rest(io);
        caller
    }

    /// The first revision of which it does not know the changes.
    pub(super) fn next(&self) -> Revision {
        self.next
    }

    pub(super) fn calls(&self) -> u64 {
        self.calls
    }

    fn list(&mut self, io: &mut Io<'_, Coordination>) {
        self.next = 0;
        io.disarm(Timer::KeepAlive);
        self.sessions[1].ask(Action::List(instances()).into(), io);
    }

    /// Asks for the next changes. If there are none for a while, it asks a random server: this one may be cut off.
    fn watch(&self, io: &mut Io<'_, Coordination>) {
        let server = random_server(io);
        io.send(server, Message::Watch(instances(), self.next));
        io.arm(Timer::KeepAlive, io.config().params.keep_alive);
    }

    pub(super) fn on_timer(&mut self, timer: Timer, io: &mut Io<'_, Coordination>) {
        match timer {
            Timer::Again(0) if !io.config().params.nonces => self.sessions[0].ask_anew(io),
            Timer::Again(number) => self.sessions[usize::from(number)].ask_again(io),
            Timer::KeepAlive => self.watch(io),
            Timer::Continue => self.call(io),
            Timer::NoReply => self.on_end_of_call(false, io),
            Timer::Server(_) => {}
        }
    }

    fn call(&mut self, io: &mut Io<'_, Coordination>) {
        if self.instances.is_empty() {
            return rest(io);
        }
        let chosen = io.choose(self.instances.len() as u64) as usize;
        let Some(&to) = self.instances.values().nth(chosen) else { return };
        self.calls += 1;
        self.call = self.sessions[0].unique(self.calls);
        self.calling = Some(to);
        io.send(to, Message::Call(self.call));
        io.arm(Timer::NoReply, io.config().params.timeout);
    }

    pub(super) fn on_called(&mut self, call: u64, io: &mut Io<'_, Coordination>) {
        if call == self.call {
            self.on_end_of_call(true, io);
        }
    }

    fn on_end_of_call(&mut self, answered: bool, io: &mut Io<'_, Coordination>) {
        let Some(to) = self.calling.take() else { return };
        io.disarm(Timer::NoReply);
        io.fact(Fact::User(UserFact::Called { to, answered }));
        if answered {
            self.sessions[0].ask(Action::Add(calls(), 1).into(), io);
        } else {
            rest(io);
        }
    }

    pub(super) fn on_answer(&mut self, id: OpId, reply: Reply, io: &mut Io<'_, Coordination>) {
        let [counts, lists] = &mut self.sessions;
        if let Some(Answer::Txn { revision, results, .. }) = lists.on_reply(id, reply.clone(), io) {
            let items = results.into_iter().flat_map(|found| match found {
                Outcome::Items(items) => items,
                _ => Vec::new(),
            });
            self.instances = items.filter_map(|(key, item)| Some((key, node(&item.value)?))).collect();
            self.next = revision + 1;
            io.fact(Fact::User(UserFact::Listed { at: revision }));
            self.watch(io);
        } else if let Some(Answer::Txn { revision, .. }) = counts.on_reply(id, reply, io) {
            io.fact(Fact::User(UserFact::Counted { at: revision }));
            rest(io);
        }
    }

    /// Handles the answer to a watch, unless it is one to an earlier one.
    pub(super) fn on_changes(&mut self, from: Revision, answer: Answer, io: &mut Io<'_, Coordination>) {
        match answer {
            _ if from != self.next => {}
            Answer::Events(events, upto) => {
                for Event { key, value, .. } in &events {
                    match value.as_ref().and_then(node) {
                        Some(node) => drop(self.instances.insert(key.clone(), node)),
                        None => drop(self.instances.remove(key)),
                    }
                }
                self.next = upto + 1;
                io.fact(Fact::User(UserFact::Changed { from, upto, events }));
                self.watch(io);
            }
            // Some changes are no longer known.
            _ => self.list(io),
        }
    }
}

/// The node in the value of an instance's key.
fn node(value: &Value) -> Option<NodeId> {
    value.text().parse().ok().map(NodeId)
}
