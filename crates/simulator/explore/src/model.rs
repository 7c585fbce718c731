//! The states of a scenario and the steps between them.
//!
//! A node's turn depends only on its own state and its input, and a property only on what it is shown. Far fewer of
//! these differ than states of the whole, so each is computed once and then looked up.

mod checks;
mod clients;
mod draws;
mod event;
mod moves;
mod recovery;
mod turns;

use std::rc::Rc;

use crate::coverage::Coverage;
use crate::memo::Memo;
use crate::rules::Rules;
use crate::world::{Content, Envelope, Left, Move, Seat, Step, World};
use checks::Checks;
use clients::{Callers, Happening};
pub(crate) use event::{Event, Strike};
pub(crate) use recovery::{PATIENCE, Recovery};
use seedstorm_base::ids::{ClientId, NodeId};
use seedstorm_base::time::Time;
use seedstorm_kernel::runner::stepwise::{Handle, Input, Machine, Named, Sight, Stepwise, Table};
use seedstorm_kernel::scenario::{ScenarioError, Timing};
use seedstorm_model::process::WriteId;
use seedstorm_model::property::{Evidence, Phase, Violation, WorldEvent};
use turns::{Cause, Turn};

/// The result of what may violate a property.
pub(crate) type Checked<T> = Result<T, Rc<Violation>>;

/// A scenario with all that one thread has computed of it.
pub(crate) struct Model<'a> {
    pub(crate) rules: &'a Rules<'a>,
    pub(crate) code: Box<dyn Stepwise>,
    pub(crate) coverage: Coverage,
    pub(crate) seats: Table<Seat>,
    pub(crate) envelopes: Table<Envelope>,
    turns: Memo<Rc<[Turn]>>,
    /// What the scenario says about each timer and fact: its budget, and whether it is forbidden.
    kinds: (Memo<Option<u8>>, Memo<bool>),
    checks: Checks,
    callers: Callers,
    /// Healed states from which the nodes recover.
    recovering: Memo<()>,
    /// Whether steps that change nothing are reported as [idle](Progress::Idle).
    skips_idle: bool,
    purpose: Purpose,
    /// How many steps it has taken.
    pub(crate) age: u64,
    /// What has happened, if a path is recorded.
    pub(crate) events: Option<Vec<Event>>,
}

/// What a model is used for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    Search,
    /// Single paths, of which every step is taken.
    Follow,
    /// One path, with its events.
    Record,
}

/// Whether a step leads anywhere.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Progress {
    Moved,
    /// Whatever can happen after it can also happen without it. The state after it is not computed.
    Idle,
}

/// The ways in which a move can go. Those without a crash come first.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Branches {
    pub(crate) whole: u32,
    pub(crate) all: u32,
}

fn violation(property: &str, evidence: Evidence) -> Rc<Violation> {
    Rc::new(Violation { property: property.to_owned(), at: Time::ZERO, evidence })
}

impl<'a> Model<'a> {
    pub(crate) fn new(rules: &'a Rules<'a>, purpose: Purpose) -> Result<Self, ScenarioError> {
        let code = rules.runner.stepwise(rules.scenario)?;
        let properties = code.properties().iter().map(|&(name, _)| name).collect();
        Ok(Self {
            rules,
            code,
            coverage: Coverage { properties, ..Coverage::default() },
            seats: Table::default(),
            envelopes: Table::default(),
            turns: Memo::default(),
            kinds: Default::default(),
            checks: Checks::default(),
            callers: Callers::default(),
            recovering: Memo::default(),
            skips_idle: purpose == Purpose::Search && rules.may_leave_messages(),
            purpose,
            age: 0,
            events: (purpose == Purpose::Record).then(Vec::new),
        })
    }

    /// The state before the first node boots.
    pub(crate) fn start(&mut self) -> World {
        let seat = self.seats.add(Seat {
            machine: Machine { memory: None, disk: self.code.empty_disk() },
            life: 0,
            last_write: WriteId(0),
            timers: Vec::new(),
            unsynced: Vec::new(),
            cached: Vec::new(),
        });
        World {
            seats: vec![seat; self.rules.nodes as usize],
            transit: Vec::new(),
            checks: self.first_checks(),
            clients: self.first_clients(),
            left: self.rules.budget(),
            now: Time::ZERO,
        }
    }

    /// Takes a step whose move is possible, and leaves the next state in `after`. A branch that does not exist stands
    /// for the first one.
    #[inline]
    pub(crate) fn apply(&mut self, world: &World, step: Step, after: &mut World) -> (Branches, Checked<Progress>) {
        self.apply_some(world, step, true, after)
    }

    /// As [`apply`](Self::apply). Without `strikes`, the branches in which a crash cuts a turn short are not computed.
    pub(crate) fn apply_some(
        &mut self,
        world: &World,
        step: Step,
        strikes: bool,
        after: &mut World,
    ) -> (Branches, Checked<Progress>) {
        self.age += 1;
        let Some((node, cause, now)) = self.cause_of(world, step.what) else {
            return (Branches { whole: 1, all: 1 }, self.apply_without_turn(world, step.what, after));
        };
        let turns = self.turns(node, world.seats[node.index()], cause, now, strikes && world.left.crashes > 0);
        let all = turns.len() as u32;
        let whole = if all == 1 { 1 } else { turns.iter().filter(|turn| !turn.crashes).count() as u32 };
        let turn = turns.get(step.branch as usize).unwrap_or(&turns[0]);
        (Branches { whole, all }, self.apply_turn(world, step.what, (node, now, turn), after))
    }

    /// The node that a move concerns, what it does, and when.
    fn cause_of(&self, world: &World, what: Move) -> Option<(NodeId, Cause, Time)> {
        let (node, cause) = match what {
            Move::Deliver(sent) | Move::Duplicate(sent) => {
                (self.envelopes[sent].to, Cause::Input(self.envelopes[sent].input()?))
            }
            Move::Fire(node, timer) => {
                let due = self.armed(world, node, timer).due;
                return Some((node, Cause::Input(Input::Timer(timer)), due.max(world.now)));
            }
            Move::Sync(node) => (node, Cause::Sync),
            Move::Crash(node) => (node, Cause::Crash),
            Move::Boot(node) => (node, Cause::Boot),
            Move::Ask(client, node) if self.rules.has_prompt_requests(world.left) => {
                let (id, op, _) = self.next_operation(world.clients, client)?;
                (node, Cause::Input(Input::Request(id, op)))
            }
            Move::Ask(..) | Move::Lose(_) | Move::Retry(..) | Move::Heal => return None,
        };
        Some((node, cause, world.now))
    }

    fn apply_without_turn(&mut self, world: &World, what: Move, after: &mut World) -> Checked<Progress> {
        after.clone_from(world);
        match what {
            Move::Lose(sent) => {
                after.left.losses -= 1;
                after.transit.remove(place_of(after, sent));
                self.note(Event::Lost(sent));
            }
            Move::Retry(client, node) => {
                after.left.retries -= u8::from(!world.left.is_healed);
                self.note(Event::Wakes(client, node));
                self.let_clients_send(after, Happening::Wakes(client, node, world.left.is_healed))?;
            }
            Move::Ask(client, node) => self.let_clients_send(after, Happening::Asks(client, node))?,
            Move::Deliver(reply) => {
                after.transit.remove(place_of(after, reply));
                self.deliver_reply(after, reply)?;
                if self.skips_idle && after.clients == world.clients {
                    return Ok(Progress::Idle);
                }
            }
            Move::Duplicate(_) | Move::Fire(..) | Move::Sync(_) | Move::Crash(_) | Move::Boot(_) => {
                unreachable!("{what:?} is a turn")
            }
            Move::Heal => {
                after.left = Left { is_healed: true, ..Left::default() };
                let heal = self.checks.sights.add(vec![Sight::Event(WorldEvent::Phase(Phase::Liveness))]);
                after.checks = self.show(world, heal)?;
            }
        }
        Ok(Progress::Moved)
    }

    fn apply_turn(
        &mut self,
        world: &World,
        what: Move,
        (node, now, turn): (NodeId, Time, &Turn),
        after: &mut World,
    ) -> Checked<Progress> {
        let is_delivery = matches!(what, Move::Deliver(_) | Move::Duplicate(_));
        if self.skips_idle && is_delivery && turn.is_quiet && self.show(world, turn.sights)? == world.checks {
            return Ok(Progress::Idle);
        }
        after.clone_from(world);
        after.now = now;
        self.begin(world, what, after)?;
        if let Some(events) = &mut self.events {
            events.extend_from_slice(&turn.events);
        }
        after.seats[node.index()] = turn.seat;
        after.left.crashes -= u8::from(turn.crashes);
        after.checks = self.show(after, turn.sights)?;
        turn.broken.clone().map_or(Ok(()), Err)?;
        if let Some(calls) = turn.calls {
            self.tell_clients(after, Happening::Calls(calls))?;
        }
        for &sent in &turn.sent {
            if self.is_prompt(after, sent) { self.deliver_reply(after, sent)? } else { self.send(after, sent) }
        }
        let is_idle = matches!(what, Move::Ask(client, _) if self.has_asked_in_vain(world, client, turn, after));
        Ok(if is_idle { Progress::Idle } else { Progress::Moved })
    }

    /// What a move does before the turn of its node.
    fn begin(&mut self, world: &World, what: Move, after: &mut World) -> Checked<()> {
        match what {
            Move::Deliver(sent) => {
                after.transit.remove(place_of(after, sent));
                self.note(Event::Arrives(sent));
            }
            Move::Duplicate(sent) => {
                let (envelope, place) = (self.envelopes[sent], place_of(after, sent));
                after.left.duplicates -= 1;
                after.transit[place] = self.envelopes.add(Envelope { is_copy: true, ..envelope });
                if !self.rules.scenario.network.fifo {
                    after.transit.sort_unstable();
                }
                self.note(Event::ArrivesFirst(sent));
                if let Content::Request(id, _) = envelope.content {
                    self.tell_clients(after, Happening::Duplicated(id))?;
                }
            }
            Move::Fire(node, timer) => {
                if let Some(budget) = self.armed(world, node, timer).budget.filter(|_| !world.left.is_healed) {
                    after.left.timers[usize::from(budget)] -= 1;
                }
                self.note(Event::Fires(node, timer, after.now.since(world.now)));
            }
            Move::Ask(client, node) => {
                let request = self.tell_clients(after, Happening::Asks(client, node))?;
                request.into_iter().for_each(|request| self.note(Event::Arrives(request)));
            }
            _ => {}
        }
        Ok(())
    }

    /// Whether a reply reaches its client at once. A later arrival only makes the operation longer, and so permits more
    /// histories, unless the client can do something meanwhile, or another reply can come first.
    fn is_prompt(&self, world: &World, sent: Handle) -> bool {
        let Content::Reply(id, _) = self.envelopes[sent].content else { return false };

        let has_rival = || self.rules.explore.duplicates > 0 || self.has_several_requests(world.clients, id.client);
        self.rules.reduces
            && !((self.rules.may_be_missed(world.left) || has_rival()) && self.is_open(world.clients, id))
    }

    /// Whether a client that may ask any node was only sent away or ignored. It can ask the right one later instead.
    fn has_asked_in_vain(&self, world: &World, client: ClientId, turn: &Turn, after: &World) -> bool {
        let is_reply = |&sent: &Handle| matches!(self.envelopes[sent].content, Content::Reply(..));
        let is_unchanged = after.seats == world.seats && turn.sent.iter().all(is_reply);
        self.skips_idle
            && is_unchanged
            && self
                .next_operation(world.clients, client)
                .is_some_and(|(id, op, to)| to.is_none() && self.still_asks(after.clients, id, op))
    }

    fn deliver_reply(&mut self, world: &mut World, reply: Handle) -> Checked<()> {
        self.note(Event::Arrives(reply));
        self.let_clients_send(world, Happening::Reply(reply))
    }

    fn let_clients_send(&mut self, world: &mut World, happening: Happening) -> Checked<()> {
        let request = self.tell_clients(world, happening)?;
        request.into_iter().for_each(|request| self.send(world, request));
        Ok(())
    }

    fn send(&self, world: &mut World, sent: Handle) {
        let place = if self.rules.scenario.network.fifo {
            world.transit.partition_point(|&other| self.envelopes[other].link() <= self.envelopes[sent].link())
        } else {
            world.transit.partition_point(|&other| other < sent)
        };
        world.transit.insert(place, sent);
    }

    fn note(&mut self, event: Event) {
        self.events.iter_mut().for_each(|events| events.push(event));
    }

    fn clocks_move(&self) -> bool {
        self.rules.explore.time != Timing::Late
    }

    /// The kind of what is in an envelope, as plans name it.
    pub(crate) fn kind_of(&self, envelope: Envelope) -> String {
        match envelope.content {
            Content::Message(_, message) => self.code.kind(Named::Message(message)),
            Content::Request(..) => "request".to_owned(),
            Content::Reply(..) => "reply".to_owned(),
        }
    }

    pub(crate) fn machines(&self, world: &World) -> Vec<Machine> {
        world.seats.iter().map(|&seat| self.seats[seat].machine).collect()
    }
}

fn place_of(world: &World, sent: Handle) -> usize {
    world.transit.iter().position(|&other| other == sent).expect("only what is in transit can arrive")
}
