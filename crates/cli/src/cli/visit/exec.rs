//! `--exec`: runs a command on a service, on a branch of the run. Virtual time stands still while it waits for input.

use std::io::{self, IsTerminal, Read, Write};
use std::sync::atomic::Ordering;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::Duration;

use super::instant::{Instant, Route, computer_of};
use crate::cli::console::Console;
use crate::cli::error::CliError;
use crate::cli::exit::Exit;
use crate::cli::interrupt;
use crate::report::terminal::visible;
use seedstorm_base::ids::NodeId;
use seedstorm_base::time::Span;
use seedstorm_campaign::runner::inspection::StoppedRun;

/// After this much virtual time, a command gets the input that is there, although it does not seem to wait for any.
const UNASKED: Span = Span::secs(1);
/// How long a look for input waits.
const LOOK: Duration = Duration::from_millis(50);

/// The standard input, which is read only once the command may want it.
#[derive(Default)]
struct Input {
    parts: Option<Receiver<Vec<u8>>>,
    has_ended: bool,
}

impl Input {
    /// The next bytes, if any come soon. No bytes are the end.
    fn look(&mut self) -> Option<Vec<u8>> {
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
        match parts.recv_timeout(LOOK) {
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

/// Runs a command until it ends, and returns its exit code.
fn converse(
    run: &mut dyn StoppedRun,
    (node, name): (NodeId, &str),
    (words, timeout): (&[String], Span),
) -> Result<u8, CliError> {
    let (began, is_paused) = (run.now(), run.condition(node) == "paused");
    computer_of(run, (node, name))?
        .start_command(words)
        .map_err(|why| CliError::input(format!("--exec: at {began} on {name}, {why}")))?;
    if is_paused {
        Console::new(false)
            .print_note(&format!("{name} is paused at {began}, so the command begins when the pause ends"));
    }
    run.branch_and_wake(node);
    let (mut input, mut last_input, mut looks_at) = (Input::default(), began, began + UNASKED);
    while !interrupt::stop_flag().load(Ordering::Relaxed) {
        let now = run.now();
        let gone = || {
            CliError::input(format!(
                "--exec: {name} went down at {now}, before the command ended; choose an earlier instant with --at"
            ))
        };
        let progress = run.computer(node).ok_or_else(gone)?.poll_command();
        if pass_on(&progress.output, io::stdout()).and(pass_on(&progress.errors, io::stderr())).is_err() {
            // As if SIGPIPE had killed it.
            return Ok(141);
        }
        if let Some(code) = progress.exit_code {
            return Ok(code);
        }
        let deadline = last_input + timeout;
        if !progress.awaits_input && run.step_on_branch(deadline.min(looks_at)) {
            continue;
        }
        if let Some(bytes) = input.look() {
            run.computer(node).ok_or_else(gone)?.send_input(&bytes);
            run.branch_and_wake(node);
            (last_input, looks_at) = (now, now + UNASKED);
        } else if !progress.awaits_input && looks_at >= deadline {
            let message =
                format!("--exec: the command has not ended after {timeout} of virtual time; --timeout allows more");
            return Err(CliError::new(Exit::Unknown, message));
        } else if !progress.awaits_input {
            looks_at = looks_at + UNASKED.max(looks_at.since(last_input));
        }
    }
    Err(CliError::new(Exit::Interrupted, "interrupted"))
}

pub(super) fn run(
    route: &Route<'_>,
    instant: &Instant,
    (words, timeout): (&[String], Span),
    console: &mut Console,
) -> Result<Exit, CliError> {
    let (node, name, words) = (route.node, route.name.clone(), words.to_vec());
    let (code, _) = route.visit(instant, move |run| (converse(run, (node, &name), (&words, timeout)), false))?;
    console.exit_code_of_command = Some(code?);
    Ok(Exit::Holds)
}
