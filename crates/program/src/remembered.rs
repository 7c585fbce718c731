//! Servers that need not run for as long as an earlier run has had the same turns.
//!
//! A machine does the same whenever it is told the same. So a run notes the turns of each server up to an instant from
//! which other runs will differ, and takes a snapshot there. A later run plays these turns back, without any process.
//! As soon as a server is told something else, the latest snapshot on its way is restored, or else the machine boots.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;
use std::sync::{Mutex, PoisonError};

use seedstorm_base::ids::NodeId;
use seedstorm_kernel::runner::give_up;
use seedstorm_kernel::scenario::ScenarioError;
use seedstorm_machine::alarm::Alarm;
use seedstorm_machine::files::{Files, Tree};
use seedstorm_machine::net::{Segment, Sent};
use seedstorm_model::process::{DiskError, FaultPoints, Io, Process, WriteId};
use seedstorm_model::property::Evidence;

use crate::exit::ProgramExit;
use crate::fact::Fact;
use crate::server::{Outset, Server, ServerSnapshot, Situation, Written};

/// How many snapshots of each node a thread keeps.
const KEPT: usize = 3;

/// What a run may do to be quick.
#[derive(Clone, Default)]
pub(crate) struct Shortcuts {
    /// Whether programs are stopped at each call.
    pub(crate) is_plain: bool,
    /// The last instants that the run may have in common with others, in ascending order.
    pub(crate) forks: Vec<u64>,
}

thread_local! {
    /// Those of the run on this thread.
    static SHORTCUTS: RefCell<Shortcuts> = RefCell::default();
    /// The one that was used last is last.
    static PASTS: RefCell<Vec<Rc<Past>>> = const { RefCell::new(Vec::new()) };
}

/// Why snapshots were not taken or restored.
static SLOWDOWNS: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

impl Shortcuts {
    /// They hold for the runs that `run` makes.
    pub(crate) fn during<T>(self, run: impl FnOnce() -> T) -> T {
        let before = SHORTCUTS.replace(self);
        let result = run();
        SHORTCUTS.set(before);
        result
    }

    pub(crate) fn current() -> Self {
        SHORTCUTS.with_borrow(Clone::clone)
    }
}

fn note_slowdown(why: &str) {
    let note = format!("runs boot by themselves, which is slower than a snapshot: {why}");
    SLOWDOWNS.lock().unwrap_or_else(PoisonError::into_inner).insert(note);
}

pub(crate) fn take_slowdowns() -> Vec<String> {
    std::mem::take(&mut *SLOWDOWNS.lock().unwrap_or_else(PoisonError::into_inner)).into_iter().collect()
}

/// A node that has a server.
pub(crate) trait Host: Process<Msg = Segment, Disk = Files, Fact = Fact> {
    /// Its timer for all that the server waits for.
    const ALARM: Self::Timer;
}

/// Why a server has a turn.
#[derive(Clone, PartialEq)]
pub(crate) enum Cause {
    Boot,
    Message(NodeId, Segment),
    Timer,
    Synced(WriteId),
    SyncFailed(WriteId, DiskError),
}

/// All that a server is told in a turn.
#[derive(Clone, PartialEq)]
struct Told {
    cause: Cause,
    situation: Situation,
    /// Decides all that is drawn in it.
    seed: u64,
}

/// All that it does then.
#[derive(Clone)]
struct Done {
    written: Written,
    facts: Vec<Fact>,
    sent: Sent,
    next_turn: Option<u64>,
    ended: Option<ProgramExit>,
    fingerprint: u64,
}

struct Turn {
    told: Told,
    done: Done,
    syncs: Vec<(WriteId, u64)>,
    /// The server's last error after this turn.
    last_error: Option<String>,
}

/// The first turns of a server, and what it was after them.
struct Past {
    outset: Outset,
    turns: Vec<Rc<Turn>>,
    snapshot: ServerSnapshot,
}

impl Told {
    fn tell(self, server: &mut Server, points: &mut FaultPoints) -> Done {
        let (now, world) = (self.situation.now, server.world());
        world.reseed(self.seed);
        world.sockets.now = now;
        match self.cause {
            Cause::Boot => {}
            Cause::Message(from, segment) => world.receive(from, segment, now),
            Cause::Timer => world.sockets.resend(),
            Cause::Synced(upto) => server.synced(upto),
            Cause::SyncFailed(write, error) => server.sync_failed(write, error, now),
        }
        let (written, wakes_at) = server.work(self.situation, points);
        let (sent, next_turn) = server.world().outgoing(wakes_at);
        Done {
            written,
            facts: server.take_facts(),
            sent,
            next_turn,
            ended: server.exit(),
            fingerprint: server.fingerprint(),
        }
    }
}

impl Done {
    /// It writes before anything is sent, since a crash in the middle of a turn must not lose what an answer promises.
    fn pass_on<P: Host>(self, alarm: &mut Alarm, io: &mut Io<'_, P>) -> Vec<(WriteId, u64)> {
        let syncs = self.written.pass_on(io);
        self.facts.into_iter().for_each(|fact| io.fact(fact));
        alarm.send(self.sent, self.next_turn, P::ALARM, io);
        self.ended.into_iter().for_each(|exit| io.refuse(exit.to_string()));
        syncs
    }
}

/// A server, which runs or is played back.
pub(crate) struct Remembered {
    outset: Outset,
    /// `None` while it is played back.
    server: Option<Server>,
    /// Those that begin with its turns so far.
    pasts: Vec<Rc<Past>>,
    /// Its turns, up to the last fork.
    turns: Vec<Rc<Turn>>,
    /// The forks that it has not passed, the next one last.
    forks: Vec<u64>,
    fingerprint: u64,
}

impl Remembered {
    /// If there are forks, the disk is empty.
    pub(crate) fn new(outset: Outset, files: &Tree, mut forks: Vec<u64>) -> Self {
        forks.reverse();
        let fits = |past: &&Rc<Past>| !forks.is_empty() && past.outset == outset;
        let pasts: Vec<Rc<Past>> = PASTS.with_borrow(|pasts| pasts.iter().filter(fits).cloned().collect());
        let server = pasts.is_empty().then(|| Server::switch_on(outset.clone(), files.clone()));
        Self { outset, server, pasts, turns: Vec::new(), forks, fingerprint: 0 }
    }

    pub(crate) fn turn<P: Host>(&mut self, cause: Cause, alarm: &mut Alarm, io: &mut Io<'_, P>) {
        let told = Told { cause, situation: Situation::of(io), seed: io.choose(u64::MAX) };
        if let Some(turn) = self.play_back(&told) {
            self.fingerprint = turn.done.fingerprint;
            turn.done.clone().pass_on(alarm, io);
            return self.turns.push(turn);
        }
        self.pass_forks(told.situation.now);
        let noted = (!self.forks.is_empty()).then(|| told.clone());
        let done = told.tell(self.running(), io.points());
        self.fingerprint = done.fingerprint;
        let noted = noted.map(|told| (told, done.clone()));
        let syncs = done.pass_on(alarm, io);
        self.running().await_syncs(&syncs);
        if let Some((told, done)) = noted {
            let last_error = self.running().last_error();
            self.turns.push(Rc::new(Turn { told, done, syncs, last_error }));
        }
    }

    /// The turn of an earlier run that has been told the same.
    fn play_back(&mut self, told: &Told) -> Option<Rc<Turn>> {
        let number = self.turns.len();
        let is_same = |past: &Past| past.turns.get(number).is_some_and(|turn| turn.told == *told);
        let turn = Rc::clone(&self.pasts.iter().find(|past| is_same(past))?.turns[number]);
        self.pasts.retain(|past| past.turns.len() <= number || is_same(past));
        // The run that has noted it has passed these, too.
        self.forks.retain(|&fork| fork >= told.situation.now);
        Some(turn)
    }

    /// Takes a snapshot if a turn at this instant is the first behind a fork, unless there is one.
    fn pass_forks(&mut self, now: u64) {
        let is_known = self.pasts.iter().any(|past| past.turns.len() == self.turns.len());
        self.running();
        let mut has_passed = false;
        while self.forks.pop_if(|fork| *fork < now).is_some() {
            has_passed = true;
        }
        if has_passed && !is_known && !self.turns.is_empty() {
            match self.running().snapshot() {
                Ok(snapshot) => {
                    keep(Rc::new(Past { outset: self.outset.clone(), turns: self.turns.clone(), snapshot }));
                }
                Err(why) => note_slowdown(&why),
            }
        }
        if self.forks.is_empty() {
            self.turns = Vec::new();
        }
    }

    /// The server, which runs from now on.
    pub(crate) fn running(&mut self) -> &mut Server {
        self.server.get_or_insert_with(|| after(&self.outset, &self.turns, std::mem::take(&mut self.pasts)))
    }

    /// The server, unless it is played back.
    pub(crate) fn server(&self) -> Option<&Server> {
        self.server.as_ref()
    }

    /// The evidence of its program's end, if that has ended in the last turn.
    pub(crate) fn refusal(&self) -> Option<Evidence> {
        match &self.server {
            Some(server) => server.refusal(),
            None => self.turns.last()?.done.ended.as_ref().map(ProgramExit::evidence),
        }
    }

    /// The last error in its log.
    pub(crate) fn last_error(&self) -> Option<String> {
        self.server.as_ref().map_or_else(|| self.turns.last()?.last_error.clone(), Server::last_error)
    }

    /// A number that differs if two runs do.
    pub(crate) fn fingerprint(&self) -> u64 {
        self.fingerprint
    }
}

/// A server that has had these turns. The pasts agree with them, as far as both go.
fn after(outset: &Outset, turns: &[Rc<Turn>], pasts: Vec<Rc<Past>>) -> Server {
    let past = pasts.into_iter().filter(|past| past.turns.len() <= turns.len()).max_by_key(|past| past.turns.len());
    if past.is_none() {
        note_slowdown(
            "they differ during their boot, by faults of a timeline, or by clocks or settings that are drawn",
        );
    }
    let restored = past.and_then(|past| Some((restore(&past)?, past.turns.len())));
    let (mut server, had) = restored.unwrap_or_else(|| (Server::switch_on(outset.clone(), Tree::default()), 0));
    for turn in &turns[had..] {
        let done = turn.told.clone().tell(&mut server, &mut FaultPoints::default());
        // Its disk and its peers have what it did the first time.
        if done.fingerprint != turn.done.fingerprint {
            let why = "a program has not repeated what it did in an earlier run; `gate` with \"shortcuts\": false \
                       names the first system call that differs";
            give_up(ScenarioError::new("", why));
        }
        server.await_syncs(&turn.syncs);
    }
    server
}

/// The server of a past. That is the latest from now on, or is forgotten if it has no server any more.
fn restore(past: &Rc<Past>) -> Option<Server> {
    PASTS.with_borrow_mut(|pasts| pasts.retain(|known| !Rc::ptr_eq(known, past)));
    let server = past.snapshot.restore().inspect_err(|why| note_slowdown(why)).ok()?;
    keep(Rc::clone(past));
    Some(server)
}

/// Keeps a past as the latest. The oldest of its node may go.
fn keep(past: Rc<Past>) {
    PASTS.with_borrow_mut(|pasts| {
        let own: Vec<usize> = (0..pasts.len()).filter(|&at| pasts[at].outset.node() == past.outset.node()).collect();
        if own.len() >= KEPT {
            pasts.remove(own[0]);
        }
        pasts.push(past);
    });
}
