//! Clients and their history. They follow redirects, retry and give up by the rules of the simulator's clients; when
//! they stop waiting, and whom they ask, is open.

use std::rc::Rc;

use super::{Checked, Event, Model};
use crate::memo::Memo;
use crate::world::{Content, Envelope, World};
use seedstorm_base::ids::{ClientId, NodeId, OpId};
use seedstorm_base::rng::content_hash;
use seedstorm_base::time::Time;
use seedstorm_history::operations::{Answer, History, Operation};
use seedstorm_kernel::runner::stepwise::{Handle, Sight, Table};
use seedstorm_model::property::WorldEvent;
use seedstorm_model::workload::{Outcome, Step};

#[derive(Default)]
pub(super) struct Callers {
    states: Table<Clients>,
    pub(super) histories: Table<Vec<Moment>>,
    changes: Memo<Rc<Change>>,
}

#[derive(Clone, Hash)]
struct Clients {
    list: Vec<Client>,
    history: Handle,
}

#[derive(Clone, Copy, Default, Hash)]
struct Client {
    /// The number of operations that have ended.
    ended: u64,
    attempt: Option<Attempt>,
}

/// An operation in progress.
#[derive(Clone, Copy, Hash)]
struct Attempt {
    op: Handle,
    to: NodeId,
    tries: u32,
    /// Requests that may still take effect.
    unsettled: u32,
    is_redirected: bool,
    backs_off: bool,
}

/// The beginning or the end of an operation.
#[derive(Clone, Copy, Debug, Hash)]
pub(super) enum Moment {
    Invoked(OpId, Handle),
    Returned(OpId, Answer, Option<Handle>),
}

/// What clients react to.
#[derive(Clone, Copy, Hash)]
pub(super) enum Happening {
    Asks(ClientId, NodeId),
    /// A client stops waiting, before or after the heal.
    Wakes(ClientId, NodeId, bool),
    Reply(Handle),
    /// A request will arrive once more.
    Duplicated(OpId),
    /// A node adds these moments to the history.
    Calls(Handle),
}

/// What follows from a happening.
#[derive(Default)]
struct Reaction {
    moments: Vec<Moment>,
    request: Option<Handle>,
    events: Vec<Event>,
}

struct Change {
    clients: Handle,
    sights: Option<Handle>,
    reaction: Reaction,
}

impl Model<'_> {
    pub(super) fn first_clients(&mut self) -> Handle {
        let history = self.callers.histories.add(Vec::new());
        self.callers.states.add(Clients { list: vec![Client::default(); self.rules.scripts.len()], history })
    }

    fn client(&self, clients: Handle, client: ClientId) -> &Client {
        &self.callers.states[clients].list[client.index()]
    }

    /// The operation that a client may begin now, and the node that its script names.
    pub(super) fn next_operation(&self, clients: Handle, client: ClientId) -> Option<(OpId, Handle, Option<NodeId>)> {
        let Client { ended, attempt: None } = *self.client(clients, client) else { return None };
        let &place = self.rules.scripts[client.index()].get(ended as usize)?;
        Some((OpId { client, n: ended }, self.code.script()[place], self.rules.policy.script[place].to))
    }

    pub(super) fn is_waiting(&self, clients: Handle, client: ClientId) -> bool {
        self.client(clients, client).attempt.is_some()
    }

    /// Whether more than one of a client's requests may still be answered.
    pub(super) fn has_several_requests(&self, clients: Handle, client: ClientId) -> bool {
        self.client(clients, client).attempt.is_some_and(|attempt| attempt.unsettled > 1)
    }

    pub(super) fn is_open(&self, clients: Handle, id: OpId) -> bool {
        self.client(clients, id.client).ended == id.n && self.is_waiting(clients, id.client)
    }

    /// Whether an operation is open with its first request, to a node that the client could have asked first.
    pub(super) fn still_asks(&self, clients: Handle, id: OpId, op: Handle) -> bool {
        let is_same = |attempt: Attempt| attempt.op == op && self.rules.askable.contains(&attempt.to);
        self.is_open(clients, id) && self.client(clients, id.client).attempt.is_some_and(is_same)
    }

    /// The first client whose script has not ended.
    pub(super) fn unanswered(&self, clients: Handle) -> Option<OpId> {
        let all = (0..).map(ClientId).zip(&self.callers.states[clients].list).zip(&self.rules.scripts);
        let mut open = all.filter(|((_, it), script)| it.ended < script.len() as u64);
        open.next().map(|((client, it), _)| OpId { client, n: it.ended })
    }

    pub(super) fn history_of(&self, clients: Handle) -> Handle {
        self.callers.states[clients].history
    }

    /// Lets the clients of a state react. Returns the request that one of them sends.
    pub(super) fn tell_clients(&mut self, world: &mut World, happening: Happening) -> Checked<Option<Handle>> {
        let key = content_hash(&(world.clients, happening));
        let change = self.callers.changes.get(key).cloned().unwrap_or_else(|| {
            let change = Rc::new(self.change(world.clients, happening));
            self.callers.changes.set(key, Rc::clone(&change));
            change
        });
        if let Some(events) = &mut self.events {
            events.extend_from_slice(&change.reaction.events);
        }
        world.clients = change.clients;
        if let Some(sights) = change.sights {
            world.checks = self.show(world, sights)?;
        }
        Ok(change.reaction.request)
    }

    #[cold]
    fn change(&mut self, before: Handle, happening: Happening) -> Change {
        let (mut clients, mut out) = (self.callers.states[before].clone(), Reaction::default());
        self.react(before, &mut clients.list, happening, &mut out);
        let sight = |moment: &Moment| match *moment {
            Moment::Invoked(id, _) => Sight::Event(WorldEvent::Invoke { id }),
            Moment::Returned(id, answer, _) => Sight::Event(WorldEvent::Return { id, answer }),
        };
        let sights = (!out.moments.is_empty()).then(|| self.checks.sights.add(out.moments.iter().map(sight).collect()));
        let mut history = self.callers.histories[clients.history].clone();
        history.extend(&out.moments);
        // The properties have seen these in the node's turn.
        if let Happening::Calls(calls) = happening {
            history.extend(&self.callers.histories[calls]);
        }
        // A history only says which operations ended before which began, so the order of neighbours does not matter.
        let is_invoked = |moment: &Moment| matches!(moment, Moment::Invoked(..));
        for alike in history.chunk_by_mut(|a, b| is_invoked(a) == is_invoked(b)) {
            alike.sort_by_key(|&(Moment::Invoked(id, _) | Moment::Returned(id, ..))| id);
        }
        clients.history = self.callers.histories.add(history);
        Change { clients: self.callers.states.add(clients), sights, reaction: out }
    }

    fn react(&mut self, before: Handle, list: &mut [Client], happening: Happening, out: &mut Reaction) {
        match happening {
            Happening::Asks(client, to) => {
                let Some((id, op, _)) = self.next_operation(before, client) else { return };
                out.moments.push(Moment::Invoked(id, op));
                out.events.push(Event::Invokes(id, to));
                let attempt = Attempt { op, to, tries: 0, unsettled: 0, is_redirected: false, backs_off: false };
                self.request(id, &mut list[client.index()], attempt, out);
            }
            Happening::Wakes(client, to, is_healed) => {
                let it = &mut list[client.index()];
                let Some(mut attempt) = it.attempt else { return };
                if is_healed {
                    // It repeats what it may repeat without end. Counting stops, so that a circle is one.
                    (attempt.tries, attempt.unsettled) = (0, if attempt.unsettled > 0 { u32::MAX / 2 } else { 0 });
                }
                self.retry(OpId { client, n: it.ended }, it, Attempt { to, is_redirected: false, ..attempt }, out);
            }
            Happening::Reply(sent) => {
                let Envelope { to: from, content: Content::Reply(id, reply), .. } = self.envelopes[sent] else {
                    return;
                };
                if self.is_open(before, id) {
                    self.answer(id, &mut list[id.client.index()], (from, reply), out);
                }
            }
            Happening::Duplicated(id) if self.is_open(before, id) => {
                list[id.client.index()].attempt.iter_mut().for_each(|attempt| attempt.unsettled += 1);
            }
            Happening::Duplicated(_) | Happening::Calls(_) => {}
        }
    }

    fn request(&mut self, id: OpId, client: &mut Client, attempt: Attempt, out: &mut Reaction) {
        let tries = attempt.tries + u32::from(!attempt.is_redirected);
        client.attempt = Some(Attempt { tries, unsettled: attempt.unsettled + 1, backs_off: false, ..attempt });
        let request = self.envelopes.add(Envelope::new(attempt.to, Content::Request(id, attempt.op)));
        out.request = Some(request);
        out.events.extend([Event::Sends(request), Event::Waits(id.client, true)]);
    }

    fn retry(&mut self, id: OpId, client: &mut Client, attempt: Attempt, out: &mut Reaction) {
        let is_last = attempt.tries >= self.rules.policy.attempts && !attempt.is_redirected;
        if is_last || attempt.unsettled > 0 && !self.code.is_idempotent(attempt.op) {
            return end(id, client, failure(attempt), None, out);
        }
        self.request(id, client, attempt, out);
    }

    fn answer(&mut self, id: OpId, client: &mut Client, (from, reply): (NodeId, Handle), out: &mut Reaction) {
        let Some(mut attempt) = client.attempt else { return };
        let settled = attempt.unsettled.saturating_sub(1);
        let (outcome, reply) = match self.code.on_reply(id, attempt.op, reply) {
            Step::Judge(judged) => judged,
            Step::Ask(op) if !attempt.backs_off => {
                return self.request(id, client, Attempt { op, unsettled: settled, ..attempt }, out);
            }
            Step::Ask(_) | Step::Ignore => return,
        };
        if outcome != Outcome::Ok && (attempt.backs_off || from != attempt.to) {
            return;
        }
        if outcome != Outcome::Unknown {
            attempt.unsettled = settled;
        }
        match outcome {
            Outcome::Ok => end(id, client, Answer::Ok, Some(reply), out),
            Outcome::Refused => end(id, client, failure(attempt), self.code.keeps_refusals().then_some(reply), out),
            Outcome::Unknown => end(id, client, failure(attempt), Some(reply), out),
            Outcome::Redirect(to) if to.0 < self.rules.nodes && !attempt.is_redirected => {
                self.retry(id, client, Attempt { to, is_redirected: true, ..attempt }, out);
            }
            Outcome::Redirect(_) | Outcome::Busy => {
                client.attempt = Some(Attempt { is_redirected: false, backs_off: true, ..attempt });
                out.events.push(Event::Waits(id.client, false));
            }
        }
    }

    /// A history as properties know it. Its instants only number its moments.
    pub(super) fn history(&self, moments: Handle) -> History<Handle, Handle> {
        let mut history: History<Handle, Handle> = History::default();
        for (at, &moment) in (1..).map(Time).zip(&self.callers.histories[moments]) {
            match moment {
                Moment::Invoked(id, op) => {
                    let is_lost = |it: &&Operation<_, _>| {
                        it.id.client == id.client && matches!(it.returned, Some((_, Answer::Info)))
                    };
                    let lost = history.operations.iter().filter(is_lost).count() as u64;
                    let process = u64::from(id.client.0) + lost * u64::from(self.rules.policy.clients);
                    history.invoke(Operation { id, process, op, invoked: at, returned: None, reply: None });
                }
                Moment::Returned(id, answer, reply) => {
                    if let Some(place) = history.operations.iter().rposition(|it| it.id == id && it.returned.is_none())
                    {
                        history.close(place, at, answer, reply);
                    }
                }
            }
        }
        history
    }
}

fn failure(attempt: Attempt) -> Answer {
    if attempt.unsettled == 0 { Answer::Fail } else { Answer::Info }
}

fn end(id: OpId, client: &mut Client, answer: Answer, reply: Option<Handle>, out: &mut Reaction) {
    *client = Client { ended: id.n + 1, attempt: None };
    out.moments.push(Moment::Returned(id, answer, reply));
    out.events.push(Event::Returns(id, answer, reply));
}
