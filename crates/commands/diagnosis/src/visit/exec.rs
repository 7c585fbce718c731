//! `--exec`: runs a command on a service, on a branch of the run. Virtual time stands still while it waits for input.

use std::io::{self, IsTerminal, Read, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::Duration;

use seedstorm_base::ids::NodeId;
use seedstorm_base::time::{Span, Time};
use seedstorm_campaign::runner::inspection::StoppedRun;
use seedstorm_cli::report::terminal::visible;
use seedstorm_cli::terminal::console::Console;
use seedstorm_cli::terminal::error::CliError;
use seedstorm_cli::terminal::exit::Exit;
use seedstorm_cli::terminal::interrupt;
use seedstorm_model::process::computer::{CommandProgress, Computer};

use super::instant::{Instant, Route, computer_of};
use super::raw_terminal::RawTerminal;

/// After this much virtual time, a command gets the input that is there, although it does not seem to wait for any.
const UNASKED: Span = Span::secs(1);
/// How long a look for input waits.
const LOOK: Duration = Duration::from_millis(50);
/// A command that keeps the processor busy may take twice its timeout in real time, and at least this long.
const LEAST_REAL_TIME: Duration = Duration::from_secs(60);
/// Ctrl-] three times in a row ends a command on a terminal, which gets Ctrl-C like any other key.
const LEAVE: [u8; 3] = [0x1d; 3];

/// The standard input, which is read only once the command may want it.
#[derive(Default)]
struct Input {
    parts: Option<Receiver<Vec<u8>>>,
    has_ended: bool,
}

impl Input {
    /// The next bytes, if any come within this time. No bytes are the end.
    fn look(&mut self, patience: Duration) -> Option<Vec<u8>> {
        let parts = self.parts.get_or_insert_with(|| {
            let (sender, receiver) = mpsc::sync_channel(0);
            std::thread::spawn(move || {
                let mut buffer = vec![0; 1 << 16];
                while let Ok(length @ 1..) = io::stdin().read(&mut buffer)
                    && sender.send(buffer[..length].to_vec()).is_ok()
                {}
            });
            receiver
        });
        match parts.recv_timeout(patience) {
            Err(RecvTimeoutError::Disconnected) if !std::mem::replace(&mut self.has_ended, true) => Some(Vec::new()),
            part => part.ok(),
        }
    }
}

/// Passes on what a command has written. A terminal gets control characters as text, a pipe or a file as they are.
fn pass_on(bytes: &[u8], mut to: impl Write + IsTerminal) -> io::Result<()> {
    if bytes.is_empty() {
        return Ok(());
    }
    if !to.is_terminal() {
        return to.write_all(bytes).and_then(|()| to.flush());
    }
    let text = String::from_utf8_lossy(bytes);
    for part in text.split_inclusive(['\n', '\t']) {
        let (words, end) = part.split_at(part.trim_end_matches(['\n', '\t']).len());
        write!(to, "{}{end}", visible(words))?;
    }
    to.flush()
}

/// A command that runs on a node.
struct Visit<'a> {
    run: &'a mut dyn StoppedRun,
    node: NodeId,
    name: &'a str,
    timeout: Span,
    /// Whether the timeout applies. It does not while a person types.
    is_limited: bool,
    /// Whether the user has been told that the program of the node has ended.
    has_noted_end: bool,
    /// Is set by Ctrl-C if a person types into a shell that has no terminal.
    ctrl_c: Option<Arc<AtomicBool>>,
    /// The virtual time of the last input, when the next look for input is due, and the real time of the steps since.
    last_input: Time,
    looks_at: Time,
    computed: Duration,
}

impl Visit<'_> {
    fn computer(&mut self) -> Result<&mut dyn Computer, CliError> {
        let (name, now) = (self.name, self.run.now());
        let gone = || CliError::input(format!("--exec: {name} went down at {now}, before the command ended"));
        self.run.computer(self.node).ok_or_else(gone)
    }

    /// Lets the command notice new input or a signal.
    fn wake(&mut self) {
        let now = self.run.now();
        (self.last_input, self.looks_at, self.computed) = (now, now + UNASKED.min(self.timeout), Duration::ZERO);
        self.run.branch_and_wake(self.node);
    }

    /// Processes the next event, unless it is time to look for input.
    fn step(&mut self) -> Result<bool, CliError> {
        let (began, most) = (std::time::Instant::now(), LEAST_REAL_TIME.max(2 * Duration::from_nanos(self.timeout.0)));
        let has_stepped = self.run.step_on_branch(self.looks_at);
        self.computed += began.elapsed();
        if self.is_limited && self.computed > most {
            return Err(hangs(&format!("{}s of real time", most.as_secs())));
        }
        Ok(has_stepped)
    }

    /// No input has come, although the command may need some. Lets more virtual time pass, up to the timeout.
    fn go_on(&mut self) -> Result<(), CliError> {
        let deadline = self.last_input + self.timeout;
        if self.is_limited && self.looks_at >= deadline {
            return Err(hangs(&format!("{} of virtual time", self.timeout)));
        }
        self.looks_at = deadline.min(self.looks_at + self.looks_at.since(self.last_input));
        Ok(())
    }

    /// Says once that the program of the node has ended. Returns whether it has printed that now.
    fn note_program_end(&mut self, progress: &CommandProgress) -> bool {
        let Some(end) = progress.program_end.as_ref().filter(|_| !self.has_noted_end) else { return false };
        let (now, name) = (self.run.now(), self.name);
        Console::new(false).print_note(&format!("at {now}, the program of {name} {end}; its machine stays up"));
        self.has_noted_end = true;
        true
    }

    /// As [`go_on`](Self::go_on), for a command on a terminal, which has had no input for this much real time. It may
    /// be an editor, so the user gets the timeout in real time too for the first key.
    fn go_on_at_terminal(&mut self, waited: Duration) -> Result<(), CliError> {
        if !self.is_limited {
            self.looks_at = self.looks_at + UNASKED;
        } else if self.looks_at < self.last_input + self.timeout || waited >= Duration::from_nanos(self.timeout.0) {
            self.go_on()?;
        }
        Ok(())
    }

    /// Connects the terminal of the command with the user's until the command ends, and returns its exit code.
    fn converse_on_terminal(&mut self, terminal: &RawTerminal) -> Result<u8, CliError> {
        let (mut input, mut last_keys, mut size) = (Input::default(), [0; LEAVE.len()], None);
        let began = std::time::Instant::now();
        while last_keys != LEAVE && !input.has_ended && !interrupt::stop_flag().load(Ordering::Relaxed) {
            let (rows, columns) = terminal.size();
            if size.replace((rows, columns)) != Some((rows, columns)) {
                self.computer()?.resize_terminal(rows, columns);
                self.wake();
            }
            let mut progress = self.computer()?.poll_command();
            if self.note_program_end(&progress) {
                // In raw mode, the note leaves the cursor in its column.
                progress.output.insert(0, b'\r');
            }
            if io::stdout().write_all(&progress.output).and_then(|()| io::stdout().flush()).is_err() {
                break;
            }
            if let Some(code) = progress.exit_code {
                return Ok(code);
            }
            let has_printed = !progress.output.is_empty();
            if has_printed {
                // The command may wait for room in its terminal.
                self.run.branch_and_wake(self.node);
            }
            let is_busy = has_printed || !progress.awaits_input && self.step()?;
            if let Some(keys) = input.look(if is_busy { Duration::ZERO } else { LOOK }) {
                last_keys = keys.iter().fold(last_keys, |[_, second, third], &key| [second, third, key]);
                self.is_limited = false;
                self.computer()?.send_input(&keys);
                self.wake();
            } else if !is_busy && !progress.awaits_input {
                self.go_on_at_terminal(began.elapsed())?;
            }
        }
        Err(CliError::new(Exit::Interrupted, "interrupted"))
    }

    /// Runs the command until it ends, and returns its exit code.
    fn converse(&mut self) -> Result<u8, CliError> {
        let mut input = Input::default();
        self.wake();
        while !interrupt::stop_flag().load(Ordering::Relaxed) {
            let progress = self.computer()?.poll_command();
            self.note_program_end(&progress);
            if pass_on(&progress.output, io::stdout()).and(pass_on(&progress.errors, io::stderr())).is_err() {
                // As if SIGPIPE had killed it.
                return Ok(141);
            }
            if let Some(code) = progress.exit_code {
                return Ok(code);
            }
            if self.ctrl_c.as_ref().is_some_and(|flag| flag.swap(false, Ordering::Relaxed)) {
                self.computer()?.interrupt_command();
                self.wake();
            } else if !progress.awaits_input && self.step()? {
                continue;
            } else if let Some(bytes) = input.look(LOOK) {
                self.computer()?.send_input(&bytes);
                self.wake();
            } else if !progress.awaits_input {
                self.go_on()?;
            }
        }
        Err(CliError::new(Exit::Interrupted, "interrupted"))
    }
}

fn hangs(limit: &str) -> CliError {
    CliError::new(
        Exit::Unknown,
        format!("--exec: the command has not ended after {limit}; raise the limit with --timeout"),
    )
}

fn execute(
    run: &mut dyn StoppedRun,
    (node, name): (NodeId, &str),
    (words, timeout): (&[String], Span),
) -> Result<u8, CliError> {
    let (now, is_paused) = (run.now(), run.condition(node) == "paused");
    let computer = computer_of(run, (node, name))?;
    if is_paused {
        Console::new(false)
            .print_note(&format!("{name} is paused at {now}, so the command begins when the pause ends"));
    }
    let terminal = RawTerminal::enter();
    let started =
        if terminal.is_some() { computer.start_command_on_terminal(words) } else { computer.start_command(words) };
    started.map_err(|why| CliError::input(format!("--exec: at {now} on {name}, {why}")))?;
    let is_typed_into = words.is_empty() && io::stdin().is_terminal();
    let mut visit = Visit {
        run,
        node,
        name,
        timeout,
        is_limited: !is_typed_into,
        has_noted_end: false,
        ctrl_c: (is_typed_into && terminal.is_none()).then(interrupt::redirect_ctrl_c),
        last_input: now,
        looks_at: now,
        computed: Duration::ZERO,
    };
    match &terminal {
        Some(terminal) => visit.converse_on_terminal(terminal),
        None => visit.converse(),
    }
}

pub(super) fn run(
    route: &Route<'_>,
    instant: &Instant,
    (words, timeout): (&[String], Span),
    console: &mut Console,
) -> Result<Exit, CliError> {
    let (node, name, words) = (route.node, route.name.clone(), words.to_vec());
    let (code, _) = route.visit(instant, move |run| (execute(run, (node, &name), (&words, timeout)), false))?;
    console.exit_code_of_command = Some(code?);
    Ok(Exit::Holds)
}
