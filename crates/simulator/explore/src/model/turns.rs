//! Every way in which a node's turn can go. Effects have the meaning that the simulator gives them.

use std::collections::VecDeque;
use std::rc::Rc;

use super::clients::Moment;
use super::{Event, Model, Strike, violation};
use crate::coverage::{Gap, MAX_COMBINATIONS};
use crate::world::{Armed, Content, Envelope, Seat};
use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::content_hash;
use seedstorm_base::time::{Span, Time};
use seedstorm_history::operations::Answer;
use seedstorm_kernel::runner::stepwise::{Call, Effect, Handle, Input, Named, Sight};
use seedstorm_kernel::sim::{ENDLESS, PANIC};
use seedstorm_model::process::{ChosenDraws, WriteId};
use seedstorm_model::property::{Evidence, Violation, WorldEvent};

/// A node that calls itself more often in one step is taken to do so for ever.
const MAX_CALLS: u32 = 10_000;

/// Why a node does something.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Cause {
    Input(Input),
    Sync,
    Boot,
    Crash,
}

/// One way in which a turn goes, with those that follow at the same instant.
#[derive(Debug)]
pub(super) struct Turn {
    pub(super) seat: Handle,
    pub(super) sent: Box<[Handle]>,
    /// What the properties are shown.
    pub(super) sights: Handle,
    /// What the node adds to the history.
    pub(super) calls: Option<Handle>,
    /// Whether only properties can notice it.
    pub(super) is_quiet: bool,
    pub(super) crashes: bool,
    /// What the kernel finds wrong after the sights.
    pub(super) broken: Option<Rc<Violation>>,
    /// Empty unless a path is recorded.
    pub(super) events: Box<[Event]>,
}

/// A turn so far.
#[derive(Clone)]
struct Run {
    node: NodeId,
    now: Time,
    seat: Seat,
    sent: Vec<Handle>,
    sights: Vec<Sight>,
    calls: Vec<Moment>,
    events: Vec<Event>,
    /// Writes of whose sync the node is told after its turn.
    notices: VecDeque<WriteId>,
    draws: ChosenDraws,
    handlers_called: u32,
}

/// Where crashes may cut a turn short, and the turns that result.
struct Strikes<'a> {
    at_barriers: bool,
    between_effects: bool,
    struck: &'a mut Vec<Turn>,
}

type Stopped = Rc<Violation>;

impl Model<'_> {
    #[inline]
    pub(super) fn turns(&mut self, node: NodeId, seat: Handle, cause: Cause, now: Time, may_crash: bool) -> Rc<[Turn]> {
        let key = content_hash(&(seat, cause, now, u64::from(node.0) << 1 | u64::from(may_crash)));
        if let Some(known) = self.turns.get(key) {
            return Rc::clone(known);
        }
        let turns = self.compute_turns(node, seat, cause, now, may_crash);
        self.turns.set(key, Rc::clone(&turns));
        turns
    }

    #[cold]
    fn compute_turns(&mut self, node: NodeId, seat: Handle, cause: Cause, now: Time, may_crash: bool) -> Rc<[Turn]> {
        let (mut whole, mut struck) = (Vec::new(), Vec::new());
        let mut offsets = Some(Vec::new());
        while let Some(chosen) = offsets {
            let mut run = Run {
                node,
                now,
                seat: self.seats[seat].clone(),
                sent: Vec::new(),
                sights: Vec::new(),
                calls: Vec::new(),
                events: Vec::new(),
                notices: VecDeque::new(),
                draws: ChosenDraws { offsets: chosen, ..ChosenDraws::default() },
                handlers_called: 0,
            };
            if cause == Cause::Crash {
                self.crash(&run, Strike::BetweenTurns, &mut struck);
                break;
            }
            // A plan can neither strike before the run begins, nor wait for the turn of a node that is down.
            let (at_barriers, between_effects) = (may_crash && run.seat.life > 0, may_crash && cause != Cause::Boot);
            let broken = self.run(&mut run, cause, Strikes { at_barriers, between_effects, struck: &mut struck }).err();
            offsets = self.next_offsets(&run.draws, whole.len() + 1);
            let turn = self.finish(run, false, broken);
            let is_silent = turn.sent.is_empty() && turn.calls.is_none() && turn.broken.is_none();
            whole.push(Turn { is_quiet: is_silent && turn.seat == seat, ..turn });
        }
        whole.into_iter().chain(struck).collect()
    }

    fn finish(&mut self, mut run: Run, crashes: bool, broken: Option<Stopped>) -> Turn {
        run.seat.timers.sort_unstable();
        Turn {
            seat: self.seats.add(run.seat),
            sent: run.sent.as_slice().into(),
            sights: self.checks.sights.add(run.sights),
            calls: (!run.calls.is_empty()).then(|| self.callers.histories.add(run.calls)),
            is_quiet: false,
            crashes,
            broken,
            events: if self.events.is_some() { run.events.into() } else { Box::default() },
        }
    }

    fn run(&mut self, run: &mut Run, cause: Cause, mut strikes: Strikes<'_>) -> Result<(), Stopped> {
        let input = match cause {
            Cause::Input(_) if run.seat.machine.memory.is_none() => return Ok(()),
            Cause::Input(input) => {
                run.seat.timers.retain(|armed| input != Input::Timer(armed.timer));
                Some(input)
            }
            Cause::Sync => {
                while run.notices.is_empty() && self.sync_oldest(run)? {}
                run.notices.pop_front().map(Input::Synced)
            }
            Cause::Boot | Cause::Crash => {
                run.seat.life += 1;
                run.events.push(Event::Boots(run.node));
                run.sights.push(Sight::Event(WorldEvent::Boot { node: run.node, life: run.seat.life }));
                None
            }
        };
        self.take_turn(run, input, &mut strikes)?;
        // A plan can name the effects of the first turn of an instant only.
        strikes.between_effects = false;
        while let Some(upto) = run.notices.pop_front() {
            self.take_turn(run, Some(Input::Synced(upto)), &mut strikes)?;
        }
        Ok(())
    }

    fn take_turn(&mut self, run: &mut Run, input: Option<Input>, strikes: &mut Strikes<'_>) -> Result<(), Stopped> {
        let mut effects = VecDeque::from(self.call_handler(run, input)?);
        let (mut left, mut has_news) = (0, false);
        while let Some(effect) = effects.pop_front() {
            if strikes.between_effects && has_news && self.is_worth_a_crash_before(&effect) {
                self.crash(run, Strike::After(left), strikes.struck);
            }
            left += 1;
            match effect {
                Effect::Send(to, message) if to == run.node => {
                    effects.extend(self.call_handler(run, Some(Input::Message(to, message)))?);
                }
                Effect::Persist(record) if !self.rules.syncs_at_once() => {
                    self.force(run, record, None)?;
                    if strikes.at_barriers {
                        self.crash(run, Strike::AtBarrier, strikes.struck);
                    }
                    run.events.push(Event::Barrier);
                    while self.sync_oldest(run)? {}
                    has_news = false;
                }
                effect => {
                    has_news |= !matches!(effect, Effect::Arm(..) | Effect::Disarm(_));
                    self.release(run, effect)?;
                }
            }
        }
        run.sights.push(Sight::Turn(run.node, run.seat.life, run.seat.machine));
        Ok(())
    }

    /// Whether a crash just before this effect can lead to something that no crash after it leads to.
    fn is_worth_a_crash_before(&self, effect: &Effect) -> bool {
        match effect {
            Effect::Fact(_) | Effect::Invoke(..) | Effect::Return(..) => true,
            Effect::Send(..) | Effect::Reply(..) => {
                !self.rules.may_leave_messages() || matches!(effect, Effect::Reply(..))
            }
            Effect::Persist(_) | Effect::Write(..) => self.rules.syncs_at_once() || !self.rules.reduces,
            Effect::WriteUnforced(_) => !self.rules.reduces,
            Effect::Arm(..) | Effect::Disarm(_) | Effect::Refuse(_) => false,
        }
    }

    fn call_handler(&mut self, run: &mut Run, input: Option<Input>) -> Result<Vec<Effect>, Stopped> {
        run.handlers_called += 1;
        if run.handlers_called > MAX_CALLS {
            return Err(violation(ENDLESS, Evidence::new("a node calls itself without end").node(run.node)));
        }
        let Run { node, now, .. } = *run;
        let before = run.draws.made.len();
        let call = Call { node, machine: run.seat.machine, input, now, last_write: run.seat.last_write };
        let called = self.call(call, &mut run.draws);
        run.events.extend(run.draws.made[before..].iter().map(|&draw| Event::Draws(node, draw)));
        let called = called.map_err(|evidence| violation(PANIC, evidence.node(node)))?;
        (run.seat.machine.memory, run.seat.last_write) = (Some(called.memory), called.last_write);
        Ok(called.effects)
    }

    fn release(&mut self, run: &mut Run, effect: Effect) -> Result<(), Stopped> {
        let node = run.node;
        match effect {
            Effect::Send(to, _) if to.0 >= self.rules.nodes => {
                return Err(violation(PANIC, Evidence::new("a node sends to one that does not exist").node(node)));
            }
            Effect::Send(to, message) => self.post(run, Envelope::new(to, Content::Message(node, message))),
            Effect::Reply(id, reply) if id.client.0 < self.rules.policy.clients => {
                self.post(run, Envelope::new(node, Content::Reply(id, reply)));
            }
            Effect::Reply(..) => {}
            Effect::Arm(timer, after) => self.arm(run, timer, after),
            Effect::Disarm(timer) => {
                run.seat.timers.retain(|armed| armed.timer != timer);
                run.events.push(Event::Disarms(node, timer));
            }
            Effect::Persist(record) => self.force(run, record, None)?,
            Effect::Write(record, id) => self.force(run, record, Some(id))?,
            Effect::WriteUnforced(record) => run.seat.cached.push(record),
            Effect::Invoke(id, op) => {
                run.calls.push(Moment::Invoked(id, op));
                run.sights.push(Sight::Event(WorldEvent::Invoke { id }));
            }
            Effect::Return(id, reply) => {
                run.calls.push(Moment::Returned(id, Answer::Ok, Some(reply)));
                run.sights.push(Sight::Event(WorldEvent::Return { id, answer: Answer::Ok }));
            }
            Effect::Fact(fact) => self.report(run, fact)?,
            Effect::Refuse(why) => {
                let evidence =
                    Evidence::new("a node stopped with an error, although no fault had damaged or wiped its disk");
                return Err(violation("clean_boot", evidence.node(node).value("reason", why)));
            }
        }
        Ok(())
    }

    fn post(&mut self, run: &mut Run, envelope: Envelope) {
        let sent = self.envelopes.add(envelope);
        run.sent.push(sent);
        run.events.push(Event::Sends(sent));
    }

    fn arm(&mut self, run: &mut Run, timer: Handle, after: Span) {
        let budget = self.kinds.0.get(timer.content_hash()).copied().unwrap_or_else(|| {
            let kind = self.code.kind(Named::Timer(timer));
            let budget = self.rules.timer_budget(&kind);
            self.coverage.timers.insert(kind);
            self.kinds.0.set(timer.content_hash(), budget);
            budget
        });
        let due = if self.clocks_move() { run.now + after } else { Time::ZERO };
        run.seat.timers.retain(|armed| armed.timer != timer);
        run.seat.timers.push(Armed { timer, due, budget });
        run.events.push(Event::Arms(run.node, timer, after));
    }

    fn report(&mut self, run: &mut Run, fact: Handle) -> Result<(), Stopped> {
        run.sights.push(Sight::Fact(run.node, run.seat.life, fact));
        run.events.push(Event::Reports(run.node, fact));
        let is_forbidden = self.kinds.1.get(fact.content_hash()).copied().unwrap_or_else(|| {
            let kind = self.code.kind(Named::Fact(fact));
            let is_forbidden = self.rules.scenario.never.contains(&kind);
            self.coverage.facts.insert(kind);
            self.kinds.1.set(fact.content_hash(), is_forbidden);
            is_forbidden
        });
        if is_forbidden {
            let evidence = Evidence::new("a node reported a fact that the scenario forbids").node(run.node);
            return Err(violation("never", evidence));
        }
        Ok(())
    }

    /// Sends a record to the disk, after those of its file that are in the page cache.
    fn force(&mut self, run: &mut Run, record: Handle, notice: Option<WriteId>) -> Result<(), Stopped> {
        let file = self.code.file(record);
        let earlier: Vec<Handle> = run.seat.cached.extract_if(.., |earlier| self.code.file(*earlier) == file).collect();
        for record in earlier.into_iter().map(|earlier| (earlier, None)).chain([(record, notice)]) {
            run.seat.unsynced.push(record);
            run.events.extend((!self.rules.syncs_at_once()).then_some(Event::Issues(run.node)));
        }
        while self.rules.syncs_at_once() && self.sync_oldest(run)? {}
        Ok(())
    }

    /// Returns whether there was a record to sync.
    fn sync_oldest(&mut self, run: &mut Run) -> Result<bool, Stopped> {
        if run.seat.unsynced.is_empty() {
            return Ok(false);
        }
        let (record, notice) = run.seat.unsynced.remove(0);
        run.events.push(Event::Synced(run.node));
        run.notices.extend(notice);
        self.apply_record(run, record).map(|()| true)
    }

    fn apply_record(&mut self, run: &mut Run, record: Handle) -> Result<(), Stopped> {
        let applied = self.code.apply(run.seat.machine.disk, record);
        run.seat.machine.disk = applied.map_err(|evidence| violation(PANIC, evidence))?;
        Ok(())
    }

    /// The sets of records that may survive a crash, as bits: any first part of those of each file.
    fn survivors(&mut self, records: &[Handle]) -> Vec<u64> {
        let files: Vec<u8> = records.iter().map(|&record| self.code.file(record)).collect();
        let mut all = vec![0u64];
        for (place, file) in files.iter().enumerate() {
            if place == u64::BITS as usize || all.len() > MAX_COMBINATIONS {
                self.coverage.gaps.insert(Gap::ManyRecords);
                break;
            }
            let needed = files[..place].iter().rposition(|earlier| earlier == file).map_or(0, |earlier| 1 << earlier);
            let more: Vec<u64> =
                all.iter().filter(|&&set| set & needed == needed).map(|set| set | 1 << place).collect();
            all.extend(more);
        }
        all
    }

    /// Adds the ways in which a crash ends this turn now.
    fn crash(&mut self, run: &Run, strike: Strike, struck: &mut Vec<Turn>) {
        let (mut down, node) = (run.clone(), run.node);
        let issued = down.seat.unsynced.drain(..).map(|(record, _)| record);
        let records: Vec<Handle> = issued.chain(down.seat.cached.drain(..)).collect();
        down.seat.machine.memory = None;
        down.seat.timers.clear();
        down.sights.extend([Sight::Event(WorldEvent::Crash { node, lost_disk: false }), Sight::Checkpoint]);
        for survivors in self.survivors(&records) {
            let mut ended = down.clone();
            let mut kept = (0..u64::BITS).zip(&records).filter(|(place, _)| survivors >> place & 1 == 1);
            let broken = kept.try_for_each(|(_, &record)| self.apply_record(&mut ended, record)).err();
            ended.events.push(Event::Crashes(node, strike, survivors, records.len() as u32));
            let turn = self.finish(ended, true, broken);
            let is_same = |it: &Turn| (it.seat, &it.sent, it.sights) == (turn.seat, &turn.sent, turn.sights);
            if turn.broken.is_some() || !struck.iter().any(is_same) {
                struck.push(turn);
            }
        }
    }
}
