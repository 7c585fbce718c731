//! `--gdb`: attaches gdb to a process at an instant.
//!
//! Each connection of gdb is one session with one process. To go to another instant, gdb names it in a `monitor`
//! command and connects again, while the run is repeated up to there. So gdb keeps its breakpoints, and forgets all
//! else.

use std::cell::RefCell;
use std::process::{Child, Command};
use std::rc::Rc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::Digest;
use seedstorm_campaign::runner::RunResult;
use seedstorm_campaign::runner::inspection::StoppedRun;
use seedstorm_cli::pipeline::run_request::nondeterminism_error;
use seedstorm_cli::report::run::verdict::{self, run_verdict};
use seedstorm_cli::report::terminal::clipped;
use seedstorm_cli::terminal::console::Console;
use seedstorm_cli::terminal::error::CliError;
use seedstorm_cli::terminal::exit::Exit;
use seedstorm_cli::terminal::interrupt;
use seedstorm_cli::terminal::shell::quote;
use seedstorm_kernel::scenario::Expect;
use seedstorm_model::process::computer::DebuggerLink;

use super::args::VisitArgs;
use super::gdb_link::{Link, Listener, Next};
use super::instant::{Instant, Route, computer_of};

/// The programs that only start another one.
const WRAPPERS: [&str; 8] = ["sh", "bash", "dash", "ash", "tini", "dumb-init", "docker-init", "gosu"];

/// The settings and the commands that gdb gets. `ADDRESS` stands for the socket.
const SCRIPT: &str = include_str!("gdb_script.gdb");

/// The socket, and the gdb that connects to it unless the user starts one.
struct Endpoint {
    listener: Listener,
    /// The command of gdb until it is started, and then its process.
    command: Option<Command>,
    child: Option<Child>,
    /// What is said when a gdb of the user's is first waited for.
    invitation: Option<String>,
    /// A connection that has come while no run was stopped.
    early: Option<Link>,
    /// The process that is asked for, by its id or by a part of its command line.
    process: Option<String>,
    /// Whether there has been a session.
    has_served: bool,
}

impl Endpoint {
    /// `directory` is for the script and the default socket.
    fn new(args: &VisitArgs, directory: &std::path::Path) -> Result<Self, CliError> {
        let listener =
            Listener::bind(&args.listen.clone().unwrap_or_else(|| directory.join("socket").display().to_string()))?;
        let script = directory.join("seedstorm.gdb");
        std::fs::write(&script, SCRIPT.replace("ADDRESS", &listener.address()))
            .map_err(|error| CliError::unwritable(&script, &error))?;
        let mut gdb = Command::new("gdb");
        gdb.args(["-q", "-x"]).arg(&script).args(&args.words);
        let invitation = format!(
            "waiting for a debugger on {}; start one with: gdb -x {}",
            listener.address(),
            quote(&script.to_string_lossy())
        );
        let (command, invitation) = if args.listen.is_some() { (None, Some(invitation)) } else { (Some(gdb), None) };
        Ok(Self {
            listener,
            command,
            child: None,
            invitation,
            early: None,
            process: args.process.clone(),
            has_served: false,
        })
    }

    /// Waits for the next connection. Returns `None` if gdb has exited.
    fn accept(&mut self) -> Result<Option<Link>, CliError> {
        if let Some(mut command) = self.command.take() {
            let missing =
                |error| CliError::input(format!("--gdb: gdb does not start: {error}; install it, or use --listen"));
            self.child = Some(command.spawn().map_err(missing)?);
            interrupt::leave_ctrl_c_to_child();
        }
        self.invitation.take().into_iter().for_each(|text| Console::new(false).print_note(&text));
        while !interrupt::stop_flag().load(Ordering::Relaxed) {
            if let Some(link) = self.early.take().or_else(|| self.listener.accept()) {
                return Ok(Some(link));
            }
            if self.child.as_mut().is_some_and(|child| !matches!(child.try_wait(), Ok(None))) {
                return Ok(None);
            }
            std::thread::sleep(Duration::from_millis(5));
        }
        Err(CliError::new(Exit::Interrupted, "interrupted"))
    }
}

impl Drop for Endpoint {
    fn drop(&mut self) {
        self.child.iter_mut().for_each(|child| _ = child.kill().and_then(|()| child.wait()));
    }
}

/// The process with this id or this part of its command line, or else the oldest that is no wrapper.
fn choose<'a>(processes: &'a [(u32, String)], wanted: Option<&str>) -> Result<&'a (u32, String), String> {
    let is_wrapper = |line: &str| {
        WRAPPERS.contains(&line.split(' ').next().and_then(|it| it.rsplit('/').next()).unwrap_or_default())
    };
    let found = match wanted {
        Some(word) => {
            processes.iter().find(|(id, line)| word.parse().map_or_else(|_| line.contains(word), |it: u32| it == *id))
        }
        None => processes.iter().find(|(_, line)| !is_wrapper(line)).or(processes.first()),
    };
    let listed: Vec<String> =
        processes.iter().take(20).map(|(id, line)| format!("{id} ({})", clipped(line, 40))).collect();
    found.ok_or_else(|| match wanted {
        Some(word) if !listed.is_empty() => format!("has no process {word:?}; it has {}", listed.join(", ")),
        _ => "has no process; choose another instant with --at".to_owned(),
    })
}

/// Serves sessions from where the run has stopped. Returns the instant to which gdb wants to go, if any.
fn serve(
    run: &mut dyn StoppedRun,
    (node, name): (NodeId, &str),
    endpoint: &mut Endpoint,
) -> Result<Option<Instant>, CliError> {
    // The process of the last session, to which gdb returns if it has asked for one that does not exist.
    let mut last: Option<String> = None;
    loop {
        let (now, processes) = (run.now(), computer_of(run, (node, name))?.processes());
        let (id, line) = match choose(&processes, endpoint.process.as_deref()) {
            Ok(found) => found,
            Err(why) => {
                let error = CliError::input(format!("--gdb: at {now}, {name} {why}"));
                if endpoint.process.is_none() || !endpoint.has_served {
                    return Err(error);
                }
                Console::new(false).print_error(&error);
                endpoint.process = last.take();
                continue;
            }
        };
        (last, endpoint.has_served) = (Some(id.to_string()), true);
        let others =
            if processes.len() > 1 { format!("; `processes` lists all {}", processes.len()) } else { String::new() };
        Console::new(false).print_note(&format!("at {now}, process {id} of {name}: {}{others}", clipped(line, 80)));
        let Some(mut link) = endpoint.accept()? else { return Ok(None) };
        computer_of(run, (node, name))?.attach(*id, Box::new(link.share()));
        while link.is_open() {
            let is_over = !run.step();
            if link.is_open() && (is_over || link.has_input()) {
                run.computer(node).into_iter().for_each(|computer| computer.interrupt(is_over));
            }
            if is_over {
                break;
            }
        }
        match link.take_next() {
            Some(Next::Process(other)) => endpoint.process = Some(other.unwrap_or(*id).to_string()),
            Some(Next::Instant(instant)) => return Ok(Some(instant)),
            None => return Ok(None),
        }
    }
}

pub(super) fn debug(
    args: &VisitArgs,
    (route, first): (&Route<'_>, Instant),
    digest: Option<Digest>,
    console: &mut Console,
) -> Result<Exit, CliError> {
    let directory = tempfile::tempdir().map_err(|error| CliError::unwritable(&std::env::temp_dir(), &error))?;
    let endpoint = Rc::new(RefCell::new(Endpoint::new(args, directory.path())?));
    // The last instant that has led to a session.
    let (mut instant, mut reached) = (first, None);
    loop {
        let (shared, node, name) = (Rc::clone(&endpoint), route.node, route.name.clone());
        let visited = route.visit(&instant, move |run| {
            let next = serve(run, (node, &name), &mut shared.borrow_mut());
            let completes = matches!(next, Ok(None));
            while completes && run.step() {}
            (next, completes)
        });
        match visited.and_then(|(next, result)| Ok((next?, result))) {
            Ok((Some(next), _)) => reached = Some(std::mem::replace(&mut instant, next)),
            Ok((None, result)) => {
                let mut endpoint = endpoint.borrow_mut();
                // After the end of its process, gdb may still go back.
                endpoint.early = if endpoint.child.is_some() { endpoint.accept()? } else { None };
                if let Some(result) = result.filter(|_| endpoint.early.is_none()) {
                    return report(route, &result, digest, console);
                }
                reached = Some(instant.clone());
            }
            Err(error) => {
                let Some(before) = reached.take().filter(|_| error.exit == Exit::Input) else { return Err(error) };
                console.print_error(&error);
                instant = before;
            }
        }
    }
}

/// Says how the run has ended after the last session.
fn report(
    route: &Route<'_>,
    result: &RunResult,
    digest: Option<Digest>,
    console: &mut Console,
) -> Result<Exit, CliError> {
    let (request, outcome) = (route.request, &result.outcome);
    if result.interrupted {
        return Err(CliError::new(Exit::Interrupted, "interrupted"));
    }
    let verdict = run_verdict(&Expect::Holds, outcome);
    console.print(&verdict::text_in((request.runner, request.scenario), &verdict, outcome, None, console.format()));
    match digest {
        Some(recorded) if recorded != outcome.digest => {
            let message =
                "the run differs from the recorded one; `replay` without --gdb says what has changed".to_owned();
            Err(CliError { message, ..nondeterminism_error() })
        }
        Some(_) => {
            console.print_note("the run is identical to the recorded one");
            Ok(Exit::from(&verdict))
        }
        None => Ok(Exit::from(&verdict)),
    }
}
