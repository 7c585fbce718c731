//! A machine alone in the world: its network leads to itself, and its disk takes no time.

use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::{RandomSource, RngKey, Seed, Stream};
use seedstorm_base::time::Span;
use seedstorm_machine::files::{Change, Tree};
use seedstorm_machine::net::Sockets;
use seedstorm_supervisor::{COMPUTE_LIMIT, Clocks, Command, Machine, Observer, Settings, World};

#[derive(Clone)]
pub(crate) struct Alone {
    random: Stream,
    sockets: Sockets,
    files: Tree,
    pub(crate) printed: Vec<u8>,
    /// What programs have used although it is not supported; `None` if that ends the run.
    pub(crate) unsupported: Option<Vec<String>>,
    pub(crate) compute_limit: Span,
}

impl Alone {
    fn new(seed: u64) -> Self {
        let random = RngKey::new(Seed(seed)).stream();
        let (sockets, files) = (Sockets::new(NodeId(0), 1), Tree::default());
        Self { random, sockets, files, printed: Vec::new(), unsupported: None, compute_limit: COMPUTE_LIMIT }
    }
}

impl World for Alone {
    fn random(&mut self) -> u64 {
        self.random.next()
    }

    fn next_random(&self) -> Option<u64> {
        Some(self.random.clone().next())
    }

    fn sockets(&mut self) -> &mut Sockets {
        &mut self.sockets
    }

    fn files(&self) -> &Tree {
        &self.files
    }

    fn change(&mut self, change: Change) {
        self.files.apply(&change);
    }

    fn sync(&mut self, _: Change) -> u64 {
        0
    }

    fn sync_result(&self, _: u64) -> Option<i32> {
        Some(0)
    }

    fn settings(&self) -> Settings<'_> {
        Settings { compute_limit: self.compute_limit, work_limit: 400_000, ..Settings::default() }
    }
}

impl Observer for Alone {
    fn tolerates(&mut self, _: &str, what: &str) -> bool {
        self.unsupported.as_mut().map(|all| all.push(what.to_owned())).is_some()
    }

    fn print(&mut self, bytes: &[u8]) {
        self.printed.extend(bytes);
    }
}

/// Two hours.
const LONGEST: u64 = 7_200_000_000_000;

/// What a run comes to: what was printed, how the program ended, and when.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Ran {
    pub(crate) printed: String,
    pub(crate) ended: String,
    pub(crate) at: u64,
    /// Stands for all that the program has done.
    pub(crate) fingerprint: u64,
}

/// A program and its arguments.
pub(crate) fn command(words: &[&str]) -> Command {
    let args = words[1..].iter().map(|&arg| arg.to_owned()).collect();
    Command { program: words[0].to_owned(), args, ..Command::default() }
}

/// Runs a program to its end.
pub(crate) fn run(words: &[&str], seed: u64) -> Ran {
    try_run(&command(words), seed).unwrap_or_else(|why| panic!("{why}"))
}

/// The same, or says why the machine cannot go on.
pub(crate) fn try_run(command: &Command, seed: u64) -> Result<Ran, String> {
    finish(&mut start(command, seed)?, |_| ())
}

pub(crate) fn start(command: &Command, seed: u64) -> Result<Machine<Alone>, String> {
    Machine::start(Alone::new(seed), command).map_err(|error| error.to_string())
}

/// Runs a machine to its end. `between` gets it before each turn.
pub(crate) fn finish(
    machine: &mut Machine<Alone>,
    mut between: impl FnMut(&mut Machine<Alone>),
) -> Result<Ran, String> {
    loop {
        between(machine);
        let mut now = machine.world.sockets.now;
        let clocks = Clocks { wall: 1_767_225_600_000_000_000 + now, boot: 3_600_000_000_000 + now };
        assert!(now < LONGEST, "the program does not end: {}", String::from_utf8_lossy(&machine.world.printed));
        let wakes_at = machine.turn(now, clocks)?;
        if let Some(ended) = machine.ended().map(|exit| exit.to_string()) {
            let printed = String::from_utf8_lossy(&machine.world.printed).into_owned();
            return Ok(Ran { printed, ended, at: now, fingerprint: machine.fingerprint() });
        }
        let world = &mut machine.world;
        let sent = world.sockets.take_sent();
        if sent.is_empty() {
            let next = wakes_at.into_iter().chain(world.sockets.resend_at()).min();
            now = next.expect("the program waits for something").max(now);
            world.sockets.now = now;
            world.sockets.resend();
        }
        for (_, segment) in sent {
            world.sockets.receive(NodeId(0), segment, || world.random.next());
        }
    }
}
