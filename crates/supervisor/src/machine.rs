//! The processes and threads of a machine, and who runs next.
//!
//! Threads take turns. They change when one waits, at some system calls, and behind calls that wake another thread: at
//! places that chance chooses. A turn of the machine ends when all threads wait.

mod exec;
mod inside;
mod loading;
mod objects;
mod preempt;
mod programs;
mod real;
mod run;
mod snapshot;
mod spin;
mod thread;

pub(crate) use exec::USER;

pub use programs::{Errand, Talk};
pub use snapshot::Snapshot;
pub(crate) use thread::{Alarm, Answer, Descriptor, Memory, Next, Process, Shared, State, Thread, Timer, View, Wait};

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};
use std::fs::File;
use std::rc::Rc;

use libc::pid_t;
use seedstorm_machine::files::FileId;

use crate::board::Board;
use crate::clock::Clock;
use crate::command::{Command, StartError};
use crate::exit::Exit;
use crate::guest;
use crate::installed::Installed;
use crate::object::{Kind, Object};
use crate::pages::Pages;
use crate::seat::Seat;
use crate::sites::Sites;
use crate::world::World;

/// Out of how many system calls one is a chance for another thread.
const SWITCH: u64 = 16;
/// For how long a machine may work without ever waiting. A program that never waits would go on for ever.
const BUSY: u64 = 1_000_000_000;
/// How long a turn may take. A machine that needs longer goes on in another turn.
const SLICE: u64 = 10_000_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Event {
    Timeout { thread: usize, wait: u64 },
    Timer { object: usize, set: u64 },
    Alarm { process: usize, set: u64 },
    Interval { process: usize, id: i32, set: u64 },
}

/// What the clocks of a machine show, in nanoseconds.
#[derive(Clone, Copy, Debug)]
pub struct Clocks {
    /// Since the beginning of 1970.
    pub wall: u64,
    /// Since the machine was switched on.
    pub boot: u64,
}

/// The processes of a machine. Dropping it ends them at once.
pub struct Machine<W: World> {
    /// What its programs see of the world.
    pub world: W,
    pub(crate) now: u64,
    /// When the current turn ends at the latest.
    turn_ends: u64,
    pub(crate) clock: Clock,
    /// Whether the latest program has a loader for libraries, and where its first random bytes are.
    has_loader: bool,
    first_chance: u64,
    /// Whether libraries are being loaded ahead, and whether a clock was read meanwhile.
    pub(crate) is_loading: bool,
    has_read_early: bool,
    /// Whether calls may be answered inside programs, and what that takes.
    answers_inside: bool,
    board: Board,
    sites: Sites,
    used: inside::Used,
    /// While the supervisor catches up with such a call: what that has written. The program's memory has changed since.
    pub(crate) lent_memory: Option<Vec<u8>>,
    /// How many calls were answered inside, and how many have stopped their threads.
    answered_inside: u64,
    stops: u64,
    pub(crate) installed: Installed,
    pub(crate) processes: Vec<Process>,
    pub(crate) threads: Vec<Thread>,
    /// The descriptors of each table.
    pub(crate) tables: Vec<BTreeMap<i32, Descriptor>>,
    pub(crate) objects: Vec<Object>,
    /// Files that programs have opened, as the real kernel knows them.
    pub(crate) contents: BTreeMap<FileId, File>,
    /// Those of them that programs can change through memory.
    pub(crate) mapped: BTreeSet<FileId>,
    /// The files that were written with `O_DIRECT` since the last sync.
    pub(crate) direct: BTreeSet<FileId>,
    /// The objects of `inotify`.
    pub(crate) watchers: Vec<usize>,
    next_memory: usize,
    /// System V shared memory, by its numbers.
    pub(crate) shared: BTreeMap<usize, Shared>,
    /// How many bytes its programs have printed.
    pub(crate) printed: u64,
    next_id: u32,
    pub(crate) ready: Vec<usize>,
    /// Threads that could run, but have lost their processor until all others wait.
    away: Vec<usize>,
    /// How many more system calls others make, at most, before these come back.
    returns_after: u64,
    /// After how many more calls, made while others are ready, one of these gets a chance.
    switches_after: u64,
    /// Threads that wait for others in a loop, and whether anything has happened since they last looked.
    spinning: Vec<usize>,
    has_moved: bool,
    /// After how many system calls of others they look again in any case.
    looks_after: u64,
    events: BinaryHeap<Reverse<(u64, u64, Event)>>,
    pub(crate) scheduled: u64,
    waits: u64,
    /// Since when some thread has always been ready.
    busy_since: Option<u64>,
    /// Stands for all system calls and all data.
    pub(crate) fingerprint: u64,
    /// How many instructions were stepped.
    stepped: u64,
    /// Whether the current system call has woken a thread.
    has_woken: bool,
    /// Why the machine cannot go on.
    pub(crate) unknown: Option<String>,
    /// A snapshot has none: it has no processes of its own, and never runs.
    seat: Option<Rc<Seat>>,
}

impl<W: World> std::fmt::Debug for Machine<W> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Machine").field("processes", &self.processes.len()).finish_non_exhaustive()
    }
}

impl<W: World> Machine<W> {
    /// Starts a program on a machine that has no others.
    ///
    /// # Errors
    /// The program can't run here.
    pub fn start(world: W, command: &Command) -> Result<Self, StartError> {
        let mut machine = Self::idle(world, command)?;
        let (real, program) = command.start()?;
        let [input, output] = [Kind::Nothing, Kind::Output].map(|kind| machine.add_object(kind));
        machine.add_program((real, &program), [input, output, output]);
        Ok(machine)
    }

    /// A machine on which this program is installed. It runs only in [talks](Self::begin_talk).
    ///
    /// # Errors
    /// There is no such program.
    pub fn idle(world: W, command: &Command) -> Result<Self, StartError> {
        guest::prepare();
        let (seat, program) = (Seat::take(), command.find()?);
        let pages = Rc::new(Pages::new());
        Ok(Self {
            world,
            now: 0,
            turn_ends: 0,
            clock: Clock::new(Rc::clone(&pages)),
            has_loader: false,
            first_chance: 0,
            is_loading: false,
            has_read_early: false,
            answers_inside: true,
            board: Board::new(pages),
            sites: Sites::default(),
            used: Default::default(),
            lent_memory: None,
            answered_inside: 0,
            stops: 0,
            installed: Installed::new(&program, &command.read_only),
            processes: Vec::new(),
            threads: Vec::new(),
            tables: Vec::new(),
            objects: Vec::new(),
            contents: BTreeMap::new(),
            mapped: BTreeSet::new(),
            direct: BTreeSet::new(),
            watchers: Vec::new(),
            next_memory: 0,
            shared: BTreeMap::new(),
            printed: 0,
            next_id: 100,
            ready: Vec::new(),
            away: Vec::new(),
            returns_after: 0,
            switches_after: SWITCH,
            spinning: Vec::new(),
            has_moved: false,
            looks_after: 0,
            events: BinaryHeap::new(),
            scheduled: 0,
            waits: 0,
            busy_since: None,
            fingerprint: 0,
            stepped: 0,
            has_woken: false,
            unknown: None,
            seat: Some(seat),
        })
    }

    /// A number that stands for all that its programs have done: each system call, its time and its data.
    #[must_use]
    pub fn fingerprint(&self) -> u64 {
        self.fingerprint
    }

    /// Stops programs at each system call, also at those that could be answered inside them. That is slower, and gives
    /// the same run. It must be said before the first turn.
    pub fn stop_at_each_call(&mut self) {
        self.answers_inside = false;
    }

    /// How many system calls have stopped their threads, and how many were answered inside programs.
    #[must_use]
    pub fn calls(&self) -> [u64; 2] {
        [self.stops, self.answered_inside]
    }

    /// How the first program has ended, if it has.
    #[must_use]
    pub fn ended(&self) -> Option<Exit> {
        self.processes.first()?.how_ended()
    }

    /// Lets all threads run until they wait. Returns when the machine has to run again, unless something reaches it
    /// before.
    ///
    /// # Errors
    /// A program has asked the system for something that the simulation does not know. The machine can't go on.
    pub fn turn(&mut self, now: u64, clocks: Clocks) -> Result<Option<u64>, String> {
        guest::tick();
        // A machine that has computed for long is ahead of the cluster.
        self.now = self.now.max(now);
        self.clock.set_offsets(clocks.boot.wrapping_sub(now), clocks.wall.wrapping_sub(now));
        self.wake_for_world();
        let wakes_at = self.run_threads()?;
        self.note_all_writes();
        self.unknown.take().map_or(Ok(wakes_at), Err)
    }

    fn run_threads(&mut self) -> Result<Option<u64>, String> {
        self.turn_ends = self.now + SLICE;
        let mut last_process = 0;
        loop {
            while let Some(&Reverse((time, _, event))) = self.events.peek()
                && time <= self.now
            {
                self.events.pop();
                self.handle(event);
            }
            self.wake_spinning();
            self.bring_back();
            if self.ready.is_empty() {
                self.busy_since = None;
                break;
            }
            if self.now > self.turn_ends {
                if self.now - *self.busy_since.get_or_insert(self.now) > BUSY && !self.world.may_stay_busy() {
                    return Err(format!(
                        "{} works without ever waiting, which never ends in virtual time; turn off its busy polling, \
                         or look for an endless loop",
                        self.processes[last_process].name()
                    ));
                }
                return Ok(Some(self.now));
            }
            let choice = (self.world.random() % self.ready.len() as u64) as usize;
            let thread = self.ready.swap_remove(choice);
            last_process = self.threads[thread].process;
            self.run_thread(thread);
            if let Some(unknown) = self.unknown.take() {
                return Err(unknown);
            }
            if self.world.sockets().take_news() {
                self.wake_for_files();
            }
        }
        // Waits that have ended before their time need no turn.
        while let Some(Reverse((_, _, Event::Timeout { thread, wait }))) = self.events.peek()
            && !self.is_waiting(*thread, *wait)
        {
            self.events.pop();
        }
        Ok(self.events.peek().map(|Reverse((time, ..))| *time))
    }

    /// Wakes those who wait for what has come from outside.
    fn wake_for_world(&mut self) {
        if self.world.sockets().take_news() {
            self.wake_for_files();
        }
        for thread in 0..self.threads.len() {
            if self.threads[thread].state == State::Blocked(Wait::Disk)
                && self.threads[thread].sync.is_none_or(|sync| self.world.sync_result(sync).is_some())
            {
                self.wake(thread, Next::Call);
            }
        }
    }

    pub(crate) fn wake_for_files(&mut self) {
        for thread in 0..self.threads.len() {
            if self.threads[thread].state == State::Blocked(Wait::Files) {
                self.wake(thread, Next::Call);
            }
        }
    }

    pub(crate) fn at(&mut self, time: u64, event: Event) {
        self.scheduled += 1;
        self.events.push(Reverse((time, self.scheduled, event)));
    }

    fn is_waiting(&self, thread: usize, wait: u64) -> bool {
        matches!(self.threads[thread].state, State::Blocked(_)) && self.threads[thread].wait == wait
    }

    fn handle(&mut self, event: Event) {
        self.has_moved = true;
        match event {
            Event::Timeout { thread, wait } => {
                if let State::Blocked(what) = self.threads[thread].state
                    && self.is_waiting(thread, wait)
                {
                    let next = match what {
                        Wait::Futex { .. } => Next::Return(-i64::from(libc::ETIMEDOUT)),
                        Wait::Time | Wait::Borrower(_) => Next::Return(0),
                        Wait::Files | Wait::Child | Wait::Disk | Wait::Signal => Next::Call,
                    };
                    self.wake(thread, next);
                }
            }
            Event::Timer { object, set } => self.expire(object, set),
            Event::Alarm { process, set } => self.ring(process, set),
            Event::Interval { process, id, set } => self.end_interval(process, id, set),
        }
    }

    pub(crate) fn wake(&mut self, thread: usize, next: Next) {
        if let State::Blocked(_) = self.threads[thread].state {
            self.threads[thread].state = State::Ready(next);
            self.ready.push(thread);
            self.has_woken = true;
        }
    }

    pub(crate) fn add_thread(&mut self, real: pid_t, id: u32, process: usize) -> usize {
        // The place of a thread that has ended is used again, so that programs may start any number of them.
        let gone = self.threads.iter().position(|thread| thread.state == State::Gone);
        let index = gone.unwrap_or(self.threads.len());
        let thread = Thread {
            real,
            id,
            process,
            registers: guest::registers(real),
            is_behind_call: false,
            state: State::Ready(Next::Run),
            deadline: None,
            wait: 0,
            clear_at_end: 0,
            born: 0,
            sync: None,
            written: 0,
            restarts: false,
            has_waited: false,
            awaits: None,
            is_signalled: false,
            spins_at: None,
            naps: 0,
            hopes: 0,
        };
        match gone {
            Some(index) => self.threads[index] = thread,
            None => self.threads.push(thread),
        }
        self.processes[process].threads.push(index);
        self.ready.push(index);
        self.has_woken = true;
        index
    }

    pub(crate) fn forget(&mut self, thread: usize) {
        self.threads[thread].state = State::Gone;
        self.ready.retain(|&ready| ready != thread);
        self.away.retain(|&away| away != thread);
        self.spinning.retain(|&spinning| spinning != thread);
    }

    pub(crate) fn new_id(&mut self) -> u32 {
        self.next_id += 1;
        self.next_id
    }

    pub(crate) fn new_memory(&mut self) -> usize {
        self.next_memory += 1;
        self.next_memory
    }

    /// Whether another thread or an event should come before the running thread's next system call.
    fn should_switch(&mut self) -> bool {
        let is_due = self.events.peek().is_some_and(|Reverse((time, ..))| *time <= self.now);
        self.returns_after = self.returns_after.saturating_sub(1);
        let comes_back = !self.away.is_empty() && self.returns_after == 0;
        is_due || self.now > self.turn_ends || comes_back || self.looks_again() || self.gives_chance()
    }

    /// Whether one of the threads that are ready gets a chance now. When the next one does is drawn ahead.
    fn gives_chance(&mut self) -> bool {
        self.switches_after -= u64::from(!self.ready.is_empty());
        if self.switches_after > 0 {
            return false;
        }
        self.switches_after = 1;
        while !self.world.random().is_multiple_of(SWITCH) {
            self.switches_after += 1;
        }
        true
    }

    /// How many calls the running thread can make without a [switch](Self::should_switch), and before which time, if
    /// they wake no other.
    fn undisturbed(&self) -> (u64, u64) {
        let counts =
            [(&self.ready, self.switches_after), (&self.away, self.returns_after), (&self.spinning, self.looks_after)];
        let calls = counts.iter().filter(|(threads, _)| !threads.is_empty()).map(|(_, left)| left.saturating_sub(1));
        let next_event = self.events.peek().map_or(u64::MAX, |Reverse((time, ..))| *time);
        (calls.min().unwrap_or(u64::MAX), next_event.min(self.turn_ends + 1))
    }

    /// Lets threads that were away run again, once all others wait or have done much.
    fn bring_back(&mut self) {
        if self.ready.is_empty() || self.returns_after == 0 {
            self.ready.append(&mut self.away);
        }
    }

    /// Puts a running thread behind all that are ready.
    fn put_back(&mut self, index: usize, next: Next) {
        self.threads[index].state = State::Ready(next);
        self.ready.push(index);
    }
}

impl<W: World> Drop for Machine<W> {
    fn drop(&mut self) {
        if self.seat.is_some() {
            self.kill();
        }
    }
}
