//! A server: a machine with its program, as a part of a node.

mod boot;
mod computer;
mod loops;
mod orders;
mod remarks;
pub(crate) mod sessions;
mod startup_checks;
pub(crate) mod talker;
mod turn;
mod volumes;

use std::fmt;

use seedstorm_application::event::{Event, Order, ProgramEnd, StoreEvent};
use seedstorm_base::ids::NodeId;
use seedstorm_base::time::{Span, Time};
use seedstorm_kernel::activity;
use seedstorm_kernel::runner::give_up;
use seedstorm_kernel::scenario::ScenarioError;
use seedstorm_machine::files::{Change, Files, LostPage, Tree};
use seedstorm_machine::net::{Segment, Sockets};
use seedstorm_machine::syncs::{RESTARTS_AFTER, Syncs};
use seedstorm_model::process::os::{Condition, Strike};
use seedstorm_model::process::{DiskError, Durable, FaultPoints, Io, Process, WriteId};
use seedstorm_model::property::Evidence;
use seedstorm_operations::excerpt;
use seedstorm_search::route::Passage;
use seedstorm_supervisor::{Clocks, Exit, JitterReport, Machine, Session, Snapshot, UserCommand};

pub(crate) use self::boot::BootParams;
pub(crate) use self::turn::{TurnContext, TurnEffects};
use crate::context::RunContext;
use crate::context::restarts::{Schedule, Start};
use crate::facts::crashes;
use crate::facts::exit::ProgramExit;
use crate::facts::fact::{Fact, NodeFact, RESTARTED};
use crate::facts::log::{MOST_FACTS, last_words, reason};
use crate::launch::program::{JudgedExits, Program};
use crate::snapshots::start::start;
use crate::world::commands::Commands;
use crate::world::draws::machine_seed;
use crate::world::status::Inquiry;
use crate::world::{NodeWorld, UPTIME};

/// Ends the run, which says nothing about the program.
fn end_run(why: impl Into<String>) -> ! {
    give_up(ScenarioError::new("", why))
}

/// What a server knows besides its machine.
#[derive(Clone)]
struct ServerState {
    program: Program,
    /// The name of its group of nodes.
    group: String,
    start: Start,
    /// The syncs that the disk has not finished.
    syncs: Syncs<u64>,
    /// When its program, which has ended because of a fault, is started again.
    restarts_at: Option<u64>,
    has_restarted: bool,
    /// Whether a sync may have failed since its last turn.
    may_have_lost: bool,
    /// Whether its program has got SIGTERM, and whether a child has been killed since its last turn.
    is_terminating: bool,
    /// Whether the orchestrator judges its crashes too, and learns of a restart after a disk error.
    reports_crashes: bool,
    has_lost_child: bool,
    /// Until when its program must listen on the port that clients ask, unless it has done so.
    listens_by: Option<u64>,
    /// The open ports that the orchestrator knows of.
    reported_ports: Vec<u16>,
    /// How the program has ended, if it has.
    ended: Option<Exit>,
    inquiries: Vec<Inquiry>,
    /// The instructions that it has not carried out, and the commands that it has started for others.
    orders: Vec<Order>,
    commands: Commands,
    /// Whether its program has exited, and only the orchestrator may start it again.
    is_stopped: bool,
    /// Whether an endless loop has been reported. The machine does not run again.
    is_looping: bool,
    /// The command that the user has started on a branch.
    user_command: Option<UserCommand>,
    /// The processes of a client program.
    sessions: sessions::Sessions,
}

/// A machine with its program.
pub struct Server {
    machine: Box<Machine<NodeWorld>>,
    state: ServerState,
}

/// A server as it was.
pub(crate) struct ServerSnapshot(Snapshot<NodeWorld>, ServerState);

impl ServerSnapshot {
    /// How much memory it takes at most, with the files of its disk.
    pub(crate) fn bytes(&self) -> u64 {
        self.0.bytes() + self.0.world().stored_bytes()
    }

    /// The name of its machine.
    pub(crate) fn host(&self) -> &str {
        &self.0.world().name
    }

    pub(crate) fn restore(&self) -> Result<Server, String> {
        Ok(Server { machine: Box::new(self.0.restore()?), state: self.1.clone() })
    }
}

impl Server {
    /// A snapshot from which runs with other seeds can go on.
    pub(crate) fn snapshot_for_other_seeds(&mut self) -> Result<ServerSnapshot, String> {
        if self.machine.world.has_reached_point {
            return Err(
                "a program reaches a fault point during the boot, and whether the point fires depends on the seed"
                    .to_owned(),
            );
        }
        self.snapshot()
    }

    pub(crate) fn snapshot(&mut self) -> Result<ServerSnapshot, String> {
        if self.state.is_looping {
            return Err("a program is in an endless loop".to_owned());
        }
        Ok(ServerSnapshot(self.machine.snapshot()?, self.state.clone()))
    }

    pub(crate) fn world(&mut self) -> &mut NodeWorld {
        &mut self.machine.world
    }

    /// The latest start of its program.
    pub(crate) fn start(&self) -> Start {
        self.state.start
    }

    pub(crate) fn machine(&mut self) -> &mut Machine<NodeWorld> {
        &mut self.machine
    }

    /// Starts its program once more, to talk to it.
    pub(crate) fn start_session(&mut self) -> Session {
        self.machine.start_session(&self.state.program.command).unwrap_or_else(|why| end_run(why.to_string()))
    }

    /// Whether a program may end now because of a fault.
    #[must_use]
    pub fn excuses_end(&self, now: u64) -> bool {
        self.state.syncs.excuses(now)
    }

    /// Its sockets.
    pub fn sockets(&mut self) -> &mut Sockets {
        &mut self.machine.world.sockets
    }

    /// A message has arrived.
    pub fn receive<P: Process>(&mut self, from: NodeId, segment: Segment, io: &Io<'_, P>) {
        self.machine.world.begin_turn(io.now().0, &io.conditions());
        self.deliver(from, segment);
    }

    /// Delivers a segment in a turn that has already begun.
    pub(crate) fn deliver(&mut self, from: NodeId, segment: Segment) {
        let world = &self.machine.world;
        if world.faults.conditions.paused.is_some() {
            self.machine.expire_timers(world.sockets.now - world.lag);
        }
        self.machine.world.receive(from, segment);
    }

    /// Lets its program run, and passes on what that has written. Returns when it goes on by itself.
    pub fn turn<P: Process<Disk = Files>>(&mut self, io: &mut Io<'_, P>) -> Option<u64> {
        self.machine.world.draws.set_seed(machine_seed(io));
        let (written, wakes_at) = self.work(TurnContext::of(io, self.state.may_have_lost), io.points());
        self.await_syncs(&written.pass_on(io));
        wakes_at
    }

    /// Lets its program run. Returns what that has written, and when it goes on by itself.
    pub(crate) fn work(&mut self, situation: TurnContext, points: &mut FaultPoints) -> (TurnEffects, Option<u64>) {
        let TurnContext { now, wall, is_short, conditions, lost_pages, restarts, granularity } = situation;
        activity::check_cancelled();
        activity::reach(Time(now));
        self.machine.world.begin_turn(now, &conditions);
        if conditions.paused.is_some() || self.state.is_looping {
            return (TurnEffects::default(), None);
        }
        self.lose_pages(&lost_pages, now);
        if self.state.restarts_at.is_some_and(|at| at <= now) {
            self.restart(now, restarts);
        }
        self.follow_orders((now, wall + self.state.program.date_offset), restarts);
        self.machine.set_short_turns(is_short);
        self.machine.set_granularity(granularity);
        self.machine.set_preemptions(&conditions.preemptions);
        self.machine.set_jitter(&conditions.jitter);
        let mut wakes_at = self.state.restarts_at;
        if self.can_run() {
            std::mem::swap(points, &mut self.machine.world.points);
            wakes_at = self.run(now, wall + self.state.program.date_offset);
            std::mem::swap(points, &mut self.machine.world.points);
            self.state.commands.poll(&mut self.machine);
            // The machine stays up for a command of the user.
            self.state.ended =
                self.machine.ended().filter(|_| !self.state.program.is_idle && self.state.user_command.is_none());
            if self.state.ended.is_some() {
                let world = &mut self.machine.world;
                world.log.close_lines((Time(now), world.sockets.me()));
            }
        }
        let remarks = self.take_remarks(now);
        self.check_port(now);
        self.report_ports();
        self.report_openings();
        self.check_facts();
        let mut noticed = self.take_noticed(now);
        noticed.extend(self.machine.take_preempted().into_iter().map(Condition::Preempted));
        noticed.append(&mut self.machine.world.log.anchors.reached);
        if !self.state.syncs.excuses(now) {
            self.check_libraries();
        } else if self.may_be_deliberate_end() {
            self.state.restarts_at = Some(now + RESTARTS_AFTER);
            (wakes_at, self.state.ended) = (self.state.restarts_at, None);
            let event = self.state.reports_crashes.then(|| Event::Store(StoreEvent::Restarts).into());
            self.machine.world.log.facts.extend(event);
        }
        if self.report_exit() {
            wakes_at = None;
        }
        self.record_work();
        let used_files = self.take_used_files();
        let (may_loop, too_long) = (self.may_loop(), self.too_long_computation());
        let jitter = self.take_jitter_report();
        let NodeWorld { changes, unsupported, full_disk, .. } = &mut self.machine.world;
        let (changes, unsupported, full_disk) =
            (std::mem::take(changes), std::mem::take(unsupported), full_disk.take());
        let effects =
            TurnEffects { noticed, changes, unsupported, used_files, full_disk, remarks, may_loop, too_long, jitter };
        (effects, wakes_at)
    }

    /// Whether its program has just ended by itself, in a way that a correct one may after an error.
    fn may_be_deliberate_end(&self) -> bool {
        let is_reported = || self.state.reports_crashes && self.exit().is_some_and(|it| it.end.is_segmentation_fault());
        self.state.ended.is_some_and(|exit| !exit.is_crash(true)) && !self.state.is_terminating && !is_reported()
    }

    /// Tells the run how much its programs have worked at a stretch, and which anchors they have passed.
    fn record_work(&mut self) {
        RunContext::with(|context| {
            context.loops.add_work(self.machine.most_work());
            let passages = self.take_passages();
            if let Some(route) = &mut context.route {
                route.add(passages);
            }
        });
    }

    fn can_run(&self) -> bool {
        self.state.restarts_at.is_none() && !self.state.is_stopped && !self.machine.world.runners.is_halted()
    }

    /// The delays of this turn, with the times of the run.
    fn take_jitter_report(&mut self) -> JitterReport {
        let mut report = self.machine.take_jitter_report();
        report.delays.iter_mut().for_each(|delay| delay.at.0 += self.machine.world.lag);
        report
    }

    fn check_facts(&self) {
        match self.machine.world.log.facts.get(MOST_FACTS) {
            Some(NodeFact::Event(_)) => end_run(format!(
                "{} reports more than {MOST_FACTS} assertions and numbers at once; report totals instead",
                self.machine.world.name
            )),
            Some(NodeFact::Reported(Fact { name, .. })) => end_run(format!(
                "a server reports more than {MOST_FACTS} facts at once; make the pattern of {name} more specific"
            )),
            None => {}
        }
    }

    /// Learns of the pages that failed syncs have lost, and evicts those whose time has come.
    fn lose_pages(&mut self, pages: &[LostPage], now: u64) {
        self.state.may_have_lost = false;
        if !pages.is_empty() {
            self.machine.world.lose(pages, now).into_iter().for_each(|file| self.machine.set_sync_error(file, true));
        }
        let due = self.machine.world.faults.take_due_pages(now);
        self.machine.evict(due);
    }

    /// The conditions that programs have noticed in this turn. Their errors, and a killed child, excuse an exit.
    fn take_noticed(&mut self, now: u64) -> Vec<Condition> {
        let world = &mut self.machine.world;
        if world.sockets.take_bad_lookup() {
            world.faults.notice(Condition::Lookups);
        }
        let noticed = world.faults.take_noticed();
        let is_error = |&condition: &Condition| world.faults.gives_errors(condition);
        if std::mem::take(&mut self.state.has_lost_child) || noticed.iter().any(is_error) {
            self.state.syncs.refuse(now);
        }
        noticed
    }

    /// Applies a fault, and returns whether it had an effect. Programs notice it in the next turn.
    pub fn strike(&mut self, strike: &Strike) -> bool {
        let has_program = !self.state.program.is_idle && self.state.restarts_at.is_none() && !self.state.is_stopped;
        match *strike {
            Strike::Reset { ref peers, silent, odds, drawn } => self.sockets().reset(peers, silent, odds, drawn),
            Strike::ResetLoopback { silent, odds, drawn } => self.sockets().reset_loopback(silent, odds, drawn),
            Strike::Terminate => {
                self.state.is_terminating = has_program && self.machine.terminate();
                self.state.is_terminating
            }
            Strike::PauseClient(_) => false,
            Strike::KillChild(drawn) => {
                let has_killed = has_program && self.machine.kill_child(drawn);
                self.state.has_lost_child |= has_killed;
                has_killed
            }
        }
    }

    /// A turn of the machine, between the steps of its inquiries. Returns when either goes on.
    fn run(&mut self, now: u64, wall: u64) -> Option<u64> {
        for inquiry in &mut self.state.inquiries {
            inquiry.before(&mut self.machine, now).unwrap_or_else(|why| end_run(why.to_string()));
        }
        let lag = self.machine.world.lag;
        let wakes_at = match self.machine.turn(now - lag, Clocks { wall, boot: UPTIME + now - lag }) {
            Ok(wakes_at) => wakes_at.map(|at| at.saturating_add(lag)),
            Err(_) if self.report_endless_loop() => return None,
            Err(why) => self.end_for(&why),
        };
        let next = |inquiry: &mut Inquiry| if inquiry.after(&mut self.machine, now) { now + 1 } else { inquiry.due };
        self.state.inquiries.iter_mut().map(next).chain(wakes_at).min()
    }

    /// Ends the run, since the machine can't go on.
    fn end_for(&self, why: &str) -> ! {
        activity::check_cancelled();
        let sockets = &self.machine.world.sockets;
        RunContext::with(|context| context.obstacles.add(sockets.me(), sockets.misses.clone()));
        RunContext::with(|context| context.add_unsupported(self.machine.world.unsupported.clone()));
        RunContext::with(|context| context.full_disks.extend(self.machine.world.full_disk.clone()));
        let mut last = self.last_words();
        RunContext::with(|context| context.credentials.hide(&mut last));
        let last = if last.is_empty() { last } else { format!("; its last lines{last}") };
        end_run(if self.state.program.judged_exits == JudgedExits::All || self.state.program.is_idle {
            format!("on {}, {why}{last}", self.machine.world.name)
        } else {
            why.to_owned()
        })
    }

    /// The disk has these syncs to do.
    pub(crate) fn await_syncs(&mut self, syncs: &[(WriteId, u64)]) {
        syncs.iter().for_each(|&(write, sync)| self.state.syncs.add(write, sync));
    }

    /// Ends a turn, after all that was sent in it: a program that has ended refuses to run.
    pub fn finish<P: Process>(&mut self, io: &mut Io<'_, P>) {
        match self.exit() {
            Some(_) if self.is_terminating() => io.exit(),
            Some(exit) => io.refuse(exit.end.to_string()),
            None => {}
        }
    }

    /// Whether its program has been asked to exit, and has not crashed since.
    pub(crate) fn is_terminating(&self) -> bool {
        let may_abort = self.state.syncs.excuses(self.machine.world.sockets.now);
        self.state.is_terminating && !self.state.ended.is_some_and(|exit| exit.is_crash(may_abort))
    }

    /// How its program has ended in the last turn, if it has.
    pub(crate) fn exit(&self) -> Option<ProgramExit> {
        let (exit, world) = (self.state.ended?, &self.machine.world);
        let program = self.state.program.command.program.clone();
        let (message, has_served) = (world.log.exit_message(), world.sockets.has_served());
        let crash = crashes::of_go(&world.log.last_burst()).or_else(|| self.machine.crash().cloned());
        let is_by_exception = world.log.has_uncaught_exception();
        let last_output = last_words(&self.printed());
        let first_error = world.log.first_error(&last_output);
        let end = ProgramEnd { program, exit, crash, first_error, last_output, message, is_by_exception, has_served };
        Some(ProgramExit { host: world.name.clone(), end })
    }

    /// The evidence of [such an end](Process::refusal).
    #[must_use]
    pub fn refusal(&self) -> Option<Evidence> {
        self.exit().map(|exit| exit.evidence(&self.state.group))
    }

    /// The last error in its log, or else the last line, with the name of its machine.
    #[must_use]
    pub fn last_error(&self) -> Option<String> {
        reason(&self.printed()).map(|line| format!("{} logged: {}", self.machine.world.name, excerpt(line.trim())))
    }

    /// Starts the program again, on the same machine.
    fn restart(&mut self, now: u64, restarts: Option<Schedule>) {
        self.state.inquiries.iter_mut().for_each(|inquiry| inquiry.withdraw(&mut self.machine));
        self.state.inquiries = Inquiry::all(&self.state.program.questions, now);
        self.state.commands.kill(None, &mut self.machine);
        (self.state.is_stopped, self.state.user_command) = (false, None);
        self.machine.abandon_all_mutexes();
        // Children may have outlived it, with their sockets.
        self.machine.kill();
        let empty = NodeWorld::new((NodeId(0), 0), 0, Tree::default());
        let world = std::mem::replace(&mut self.machine.world, empty);
        let (node, times) = (world.sockets.me(), [self.state.start.at, now]);
        let slot = restarts.and_then(|it| it.slot(node, times, self.machine.fingerprint()));
        (self.machine, self.state.start) = start(&self.state.program, world, slot, now);
        if !self.state.program.facts.is_empty() || !self.state.inquiries.is_empty() {
            self.machine.world.log.facts.push(Fact::new(RESTARTED, Vec::new()).into());
        }
        (self.state.restarts_at, self.state.syncs, self.state.has_restarted) = (None, Syncs::default(), true);
    }

    /// The disk has finished all writes up to this one.
    pub fn synced(&mut self, upto: WriteId) {
        for sync in self.state.syncs.finish(upto) {
            self.machine.world.end_sync(sync, 0);
        }
    }

    /// A write has failed. The program gets an error for it.
    pub fn sync_failed(&mut self, failed: WriteId, error: DiskError, now: u64) {
        self.state.may_have_lost = true;
        if let Some((sync, error)) = self.state.syncs.fail(failed, error, now) {
            self.machine.world.end_sync(sync, error);
        }
    }

    /// Writes to the disk that the owners of robust mutexes have died. The programs are about to be killed.
    pub(crate) fn abandon_mutexes(&mut self, disk: &mut Files) {
        let earlier = self.machine.world.changes.len();
        self.machine.abandon_all_mutexes();
        for (change, _) in self.machine.world.changes.drain(earlier..) {
            // The creation of the file may still be on its way to the disk.
            if matches!(&change, Change::Write { file, .. } if disk.seen.data.contains_key(file)) {
                disk.apply(change);
            }
        }
    }

    /// Ends all programs at once. Their sockets are closed.
    pub fn kill(&mut self) {
        self.machine.kill();
    }

    /// How far the work of its programs has taken their clock past the instant of the latest turn.
    #[must_use]
    pub fn time_ahead(&self) -> Span {
        let world = &self.machine.world;
        Span((self.machine.now() + world.lag).saturating_sub(world.sockets.now))
    }

    /// A number that differs if two runs do.
    #[must_use]
    pub fn fingerprint(&self) -> u64 {
        self.machine.fingerprint()
    }

    /// Whether the program was started again since the last call.
    pub fn take_restart(&mut self) -> bool {
        std::mem::take(&mut self.state.has_restarted)
    }

    /// What its programs have printed for the simulation since the last call: texts behind
    /// [`REPORT_PREFIX`](crate::REPORT_PREFIX).
    pub fn take_reports(&mut self) -> Vec<Vec<u8>> {
        std::mem::take(&mut self.machine.world.reports)
    }

    /// What its programs have passed since the last call, for a caller that records the route of the run itself.
    pub fn take_passages(&mut self) -> Vec<Passage> {
        std::mem::take(&mut self.machine.world.log.anchors.passed)
    }

    /// The facts that were found since the last call.
    pub fn take_facts(&mut self) -> Vec<Fact> {
        self.take_node_facts().iter().map(NodeFact::to_fact).collect()
    }

    /// The same, with the events for the lifecycle as such.
    pub(crate) fn take_node_facts(&mut self) -> Vec<NodeFact> {
        std::mem::take(&mut self.machine.world.log.facts)
    }

    /// The end of what its programs have printed.
    #[must_use]
    pub fn printed(&self) -> String {
        self.machine.world.log.end()
    }

    /// What its program has printed last, as the end of a message.
    fn last_words(&self) -> String {
        let last = last_words(&self.printed());
        if last.is_empty() { last } else { format!(": {last}") }
    }
}

impl Server {
    /// Adds what it has answered and printed last, and its sockets.
    pub fn describe(&self, fields: &mut fmt::DebugStruct<'_, '_>) {
        const SHOWN: usize = 10;
        self.state.inquiries.iter().for_each(|inquiry| inquiry.describe(fields));
        let text = self.printed();
        let lines: Vec<&str> = text.lines().collect();
        if !lines.is_empty() {
            fields.field("printed", &&lines[lines.len().saturating_sub(SHOWN)..]);
        }
        fields.field("sockets", &self.machine.world.sockets);
    }
}
