//! A server: a machine with its program, as a part of a node.

use std::fmt;

use seedstorm_base::ids::NodeId;
use seedstorm_kernel::runner::give_up;
use seedstorm_kernel::scenario::ScenarioError;
use seedstorm_machine::files::{Files, Tree};
use seedstorm_machine::hosts::Hosts;
use seedstorm_machine::net::{Segment, Sockets};
use seedstorm_machine::syncs::{RESTARTS_AFTER, Syncs};
use seedstorm_model::process::{DiskError, Io, Process, WriteId};
use seedstorm_supervisor::{Clocks, Command, Machine};

use crate::world::Surroundings;

/// What clocks that count from boot show at the start, since programs subtract from it.
const UPTIME: u64 = 3_600_000_000_000;
/// What the wall clock shows at the start: the beginning of 2026.
const START: u64 = 1_767_225_600_000_000_000;

/// How long a program may take until it listens on the port that clients ask. It may first have to find its peers.
const LISTENS_WITHIN: u64 = 40_000_000_000;

/// How many processors programs see, unless told otherwise. With one, many runtimes would start one thread only.
pub(crate) const PROCESSORS: u32 = 2;

/// What a server runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Program {
    pub(crate) command: Command,
    /// Files that it has from the start, by their paths.
    pub(crate) files: Vec<(String, String)>,
    /// How many processors it sees.
    pub(crate) processors: u32,
    /// The port that clients ask, if it is known.
    pub(crate) port: Option<u16>,
}

impl Program {
    /// A program with its arguments. It sees two processors.
    pub fn new<T: Into<String>>(program: impl Into<String>, args: impl IntoIterator<Item = T>) -> Self {
        let args = args.into_iter().map(Into::into).collect();
        let command = Command { program: program.into(), args, ..Command::default() };
        Self { command, files: Vec::new(), processors: PROCESSORS, port: None }
    }

    /// Sets an environment variable.
    #[must_use]
    pub fn env(mut self, name: &str, value: impl fmt::Display) -> Self {
        self.command.env.push(format!("{name}={value}"));
        self
    }

    /// Adds a file that it has from the start, by its absolute path.
    #[must_use]
    pub fn file(mut self, path: impl Into<String>, text: impl Into<String>) -> Self {
        self.files.push((path.into(), text.into()));
        self
    }

    /// Lets it read a real file or folder, by its absolute path, as it reads the installed system.
    #[must_use]
    pub fn read_only(mut self, path: impl Into<String>) -> Self {
        self.command.read_only.push(path.into());
        self
    }

    /// Sets how many processors it sees, from 1 to 64. One thread runs at a time in any case.
    #[must_use]
    pub fn processors(mut self, count: u32) -> Self {
        self.processors = count.clamp(1, 64);
        self
    }
}

/// Ends the run, which says nothing about the program.
fn end_run(why: impl Into<String>) -> ! {
    give_up(ScenarioError::new("", why))
}

/// A machine with its program.
pub struct Server {
    program: Program,
    machine: Box<Machine<Surroundings>>,
    /// The syncs that the disk has not finished.
    syncs: Syncs<u64>,
    /// When its program, which has ended because of a bad disk, is started again.
    restarts_at: Option<u64>,
    has_restarted: bool,
    /// Until when its program must listen on the port that clients ask, unless it has done so.
    listens_by: Option<u64>,
    /// How the program has ended, if it has.
    ended: Option<String>,
}

/// Starts the program.
fn start(program: &Program, mut surroundings: Surroundings) -> Box<Machine<Surroundings>> {
    program.files.iter().for_each(|(path, text)| surroundings.provide(path, text));
    surroundings.processors = program.processors;
    Box::new(Machine::start(surroundings, &program.command).unwrap_or_else(|why| end_run(why.to_string())))
}

impl Server {
    /// Switches the machine on.
    pub fn boot<P: Process>(program: Program, hosts: &Hosts, disk: &Files, io: &mut Io<'_, P>) -> Self {
        let mut surroundings = Surroundings::new((io.me(), io.layout().len()), io.choose(u64::MAX), disk.seen.clone());
        (surroundings.name, surroundings.hosts) = (hosts.name_of(io.me()).to_owned(), hosts.to_string());
        Self {
            machine: start(&program, surroundings),
            listens_by: program.port.map(|_| io.now().0 + LISTENS_WITHIN),
            program,
            syncs: Syncs::default(),
            restarts_at: None,
            has_restarted: false,
            ended: None,
        }
    }

    /// Its sockets.
    pub fn sockets(&mut self) -> &mut Sockets {
        &mut self.machine.world.sockets
    }

    /// A message has arrived.
    pub fn receive<P: Process>(&mut self, from: NodeId, segment: Segment, io: &Io<'_, P>) {
        self.machine.world.receive(from, segment, io.now().0);
    }

    /// Lets its program run, and passes on what that has written. Returns when it goes on by itself.
    pub fn turn<P: Process<Disk = Files>>(&mut self, io: &mut Io<'_, P>) -> Option<u64> {
        let now = io.now().0;
        self.machine.world.sockets.now = now;
        self.machine.world.has_full_disk = io.disk_is_full();
        if self.restarts_at.is_some_and(|at| at <= now) {
            self.restart(io);
        }
        let mut wakes_at = self.restarts_at;
        if self.restarts_at.is_none() {
            let clocks = Clocks { wall: START.saturating_add_signed(io.wall().0), boot: UPTIME + now };
            self.machine.world.points = std::mem::take(io.points());
            wakes_at = self.machine.turn(now, clocks).unwrap_or_else(|unknown| end_run(unknown));
            *io.points() = std::mem::take(&mut self.machine.world.points);
            self.ended = self.machine.ended();
            self.check_libraries();
        }
        self.check_port(now);
        if std::mem::take(&mut self.machine.world.has_refused_write) {
            self.syncs.refuse(now);
            io.write_refused();
        }
        if self.ended.is_some() && self.syncs.excuses(now) {
            self.restarts_at = Some(now + RESTARTS_AFTER);
            (wakes_at, self.ended) = (self.restarts_at, None);
        }
        for (change, sync) in std::mem::take(&mut self.machine.world.changes) {
            let write = io.write(change);
            if let Some(sync) = sync {
                self.syncs.add(write, sync);
            }
        }
        wakes_at
    }

    /// Ends a turn, after all that was sent in it: a program that has ended refuses to run.
    pub fn finish<P: Process>(&mut self, io: &mut Io<'_, P>) {
        if let Some(how) = self.ended.take() {
            io.refuse(format!("{} {how}{}", self.program.command.program, self.last_words()));
        }
    }

    /// Ends the run if the program listens elsewhere, because clients would get no answer.
    fn check_port(&mut self, now: u64) {
        let Some((by, port)) = self.listens_by.zip(self.program.port) else { return };
        let ports: Vec<(u16, bool)> = self.sockets().listened().collect();
        if ports.contains(&(port, true)) {
            self.listens_by = None;
        } else if now > by && ports.contains(&(port, false)) {
            end_run(format!(
                "the program listens on 127.0.0.1:{port}, which no client reaches: let it listen on {{address}} or 0.0.0.0"
            ));
        } else if now > by && !ports.is_empty() {
            let ports = ports.iter().map(|(port, _)| port.to_string()).collect::<Vec<_>>().join(", ");
            end_run(format!(
                "clients ask port {port}, but the program listens on {ports}: change \"port\" or the command"
            ));
        }
    }

    /// Ends the run if the program has never begun, which is no fault of its own.
    fn check_libraries(&self) {
        // What the loader of glibc says.
        const LACKS: &str = ": error while loading shared libraries: ";
        let printed = self.ended.as_ref().map(|_| self.printed()).unwrap_or_default();
        if let Some((program, why)) = printed.lines().last().and_then(|line| line.split_once(LACKS)) {
            let library = why.split(':').next().unwrap_or_default();
            end_run(format!(
                "{program} needs the library {library}; install it, or name its folder under \"read_only\" and in \
                 LD_LIBRARY_PATH"
            ));
        }
    }

    /// Starts the program again, on the same machine.
    fn restart<P: Process>(&mut self, io: &Io<'_, P>) {
        // Children may have outlived it, with their sockets.
        self.machine.kill();
        let empty = Surroundings::new((io.me(), 0), 0, Tree::default());
        let surroundings = std::mem::replace(&mut self.machine.world, empty);
        self.machine = start(&self.program, surroundings);
        (self.restarts_at, self.syncs, self.has_restarted) = (None, Syncs::default(), true);
    }

    /// The disk has finished all writes up to this one.
    pub fn synced(&mut self, upto: WriteId) {
        for sync in self.syncs.finish(upto) {
            self.machine.world.end_sync(sync, 0);
        }
    }

    /// A write has failed. The program gets an error for it.
    pub fn sync_failed(&mut self, failed: WriteId, error: DiskError, now: u64) {
        if let Some((sync, error)) = self.syncs.fail(failed, error, now) {
            self.machine.world.end_sync(sync, error);
        }
    }

    /// Ends all programs at once. Their sockets are closed.
    pub fn kill(&mut self) {
        self.machine.kill();
    }

    /// A number that differs if two runs do.
    #[must_use]
    pub fn fingerprint(&self) -> u64 {
        self.machine.fingerprint()
    }

    /// Whether the program was started again since the last call.
    pub fn take_restart(&mut self) -> bool {
        std::mem::take(&mut self.has_restarted)
    }

    /// What its programs have printed for the simulation since the last call: texts behind
    /// [`REPORT_PREFIX`](crate::REPORT_PREFIX).
    pub fn take_reports(&mut self) -> Vec<Vec<u8>> {
        std::mem::take(&mut self.machine.world.reports)
    }

    /// The end of what its programs have printed.
    #[must_use]
    pub fn printed(&self) -> String {
        self.machine.world.printed()
    }

    /// The last lines that a program has printed. Many tell the reason first, and then that they end.
    fn last_words(&self) -> String {
        const LINES: usize = 4;
        const LENGTH: usize = 400;
        let text = self.printed();
        let lines: Vec<&str> = text.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
        let last = lines[lines.len().saturating_sub(LINES)..].join("; ");
        let start = last.char_indices().rev().nth(LENGTH).map_or(0, |(at, _)| at);
        if last.is_empty() { last } else { format!(": {}", &last[start..]) }
    }
}

impl Server {
    /// Adds what it has printed last, and its sockets.
    pub fn describe(&self, fields: &mut fmt::DebugStruct<'_, '_>) {
        const SHOWN: usize = 10;
        let text = self.printed();
        let lines: Vec<&str> = text.lines().collect();
        if !lines.is_empty() {
            fields.field("printed", &&lines[lines.len().saturating_sub(SHOWN)..]);
        }
        fields.field("sockets", &self.machine.world.sockets);
    }
}
