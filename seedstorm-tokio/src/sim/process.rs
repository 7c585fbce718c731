//! A process for each run. Services and libraries keep counters, caches and seeds in `static`s, so a run in the process
//! of another one would depend on it. And a service that aborts, overflows its stack or never returns ends its own run
//! only.
//!
//! Every thread that starts runs has a worker: a process of the same program that never reaches `main` ([`worker`]).
//! For each run the worker forks. As it has a single thread and does nothing else, all runs begin in the same state.

mod progress;
mod worker;

use std::cell::RefCell;
use std::io::{self, ErrorKind, Read, Write};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use seedstorm::fault::FaultPlan;
use seedstorm::process::NodeId;
use seedstorm::process::anchor::Route;
use seedstorm::property::Evidence;
use seedstorm::runner::remote::{RunMessage, RunRequest};
use seedstorm::runner::{RunOptions, RunResult};
use seedstorm::scenario::{Scenario, ScenarioError};
use seedstorm::time::Time;
use serde::{Deserialize, Serialize};

use crate::sim::service::Service;
pub(crate) use progress::{begin_turn, end_run, end_turn};
pub(crate) use worker::{draw, record_passages};

/// How long a run may take to stop before its process is killed.
const STOP_WITHIN: Duration = Duration::from_secs(2);

/// How often a waiting thread looks at the `stop` flag.
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// What a worker sends: messages of a run, or how it was lost.
#[derive(Debug, Serialize, Deserialize)]
enum Answer<M> {
    Run(M),
    /// The anchors of the run, if they were asked for. They come before its last message.
    Route(Route),
    /// The process of the run ended before the run did.
    Lost(Loss),
}

/// How a process was lost.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Loss {
    why: String,
    /// What to do about it, if that is known.
    instead: String,
    /// The last instant that is known, and the node whose code ran.
    at: Time,
    node: Option<NodeId>,
}

/// The function that describes a service, as another process of the same program finds it.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct ServiceAddress(usize);

/// Something whose place in the program is the same in all processes. A function would not do: the compiler may make
/// copies of it.
static ANCHOR: AtomicBool = AtomicBool::new(false);

fn anchor() -> usize {
    (&raw const ANCHOR).addr()
}

impl ServiceAddress {
    pub(crate) fn of(service: fn() -> Service) -> Self {
        Self((service as usize).wrapping_sub(anchor()))
    }

    /// Differs between the services of a program.
    pub(crate) fn number(self) -> usize {
        self.0
    }

    pub(crate) fn service(self) -> fn() -> Service {
        // SAFETY: the address comes from `of` in a process of the same program, where it was that of such a function.
        unsafe { std::mem::transmute::<usize, fn() -> Service>(self.0.wrapping_add(anchor())) }
    }
}

/// Writes a message with its length before it.
fn send(out: &mut impl Write, message: &impl Serialize) -> io::Result<()> {
    let mut bytes = vec![0; size_of::<u64>()];
    rmp_serde::encode::write_named(&mut bytes, message).map_err(io::Error::other)?;
    let length = bytes.len() as u64 - size_of::<u64>() as u64;
    bytes[..size_of::<u64>()].copy_from_slice(&length.to_le_bytes());
    out.write_all(&bytes)
}

/// Reads a message.
fn receive<T: for<'de> Deserialize<'de>>(from: &mut impl Read) -> io::Result<T> {
    let mut length = [0; size_of::<u64>()];
    from.read_exact(&mut length)?;
    let mut bytes = vec![0; u64::from_le_bytes(length) as usize];
    from.read_exact(&mut bytes)?;
    rmp_serde::from_slice(&bytes).map_err(io::Error::other)
}

/// A process that forks for each run.
struct Worker {
    process: Child,
    socket: UnixStream,
}

thread_local! {
    static WORKER: RefCell<Option<Worker>> = const { RefCell::new(None) };
}

impl Worker {
    fn start() -> io::Result<Self> {
        let (socket, other) = UnixStream::pair()?;
        socket.set_read_timeout(Some(LOOK_EVERY))?;
        let mut command = Command::new("/proc/self/exe");
        command
            .env(worker::MARK, "1")
            .stdin(Stdio::from(OwnedFd::from(other)))
            .stdout(Stdio::null())
            // An interrupt from the terminal reaches this process only, which then stops the run.
            .process_group(0);
        // SAFETY: `personality` may be called between `fork` and `exec`.
        unsafe {
            command.pre_exec(|| {
                // The same addresses in all runs. Where that is forbidden, only a service that depends on them notices.
                libc::personality(libc::ADDR_NO_RANDOMIZE as _);
                // A worker must not outlive the thread that it works for.
                libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL);
                Ok(())
            });
        }
        Ok(Self { process: command.spawn()?, socket })
    }

    fn signal(&self, signal: libc::c_int) {
        // SAFETY: this sends a signal to the worker and its run, which are a process group of their own.
        unsafe { libc::kill(-self.process.id().cast_signed(), signal) };
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        self.signal(libc::SIGKILL);
        let _ = self.process.wait();
    }
}

/// Reads what a worker answers, and stops its run when `stop` is set.
struct Answers<'a> {
    worker: &'a Worker,
    stop: Option<&'a AtomicBool>,
    stopping_since: Option<Instant>,
}

impl Read for Answers<'_> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        loop {
            match (&self.worker.socket).read(into) {
                Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) => {}
                other => return other,
            }
            let stops = self.stop.is_some_and(|stop| stop.load(Ordering::Relaxed));
            match self.stopping_since {
                None if stops => {
                    self.worker.signal(libc::SIGTERM);
                    self.stopping_since = Some(Instant::now());
                }
                Some(since) if since.elapsed() > STOP_WITHIN => self.worker.signal(libc::SIGKILL),
                _ => {}
            }
        }
    }
}

/// A run that another process has begun.
pub(crate) struct Run {
    worker: Worker,
    plan: FaultPlan,
    /// Whether the worker has answered completely, and waits for another run.
    is_done: bool,
    pub(crate) route: Route,
}

impl Run {
    /// Begins a run of this service.
    ///
    /// # Panics
    /// If the system cannot start another process.
    pub(crate) fn begin(
        service: fn() -> Service,
        scenario: &Scenario,
        plan: FaultPlan,
        options: &RunOptions<'_>,
    ) -> Self {
        let request = (ServiceAddress::of(service), RunRequest::new(scenario, plan.clone(), options));
        let known = WORKER.take();
        // A worker that was waiting may have been killed meanwhile.
        let reached = known.and_then(|worker| send(&mut &worker.socket, &request).is_ok().then_some(worker));
        let worker = reached.unwrap_or_else(|| {
            let started = Worker::start().and_then(|worker| {
                send(&mut &worker.socket, &request)?;
                Ok(worker)
            });
            started.unwrap_or_else(|error| panic!("cannot start a process for the run: {error}"))
        });
        Self { worker, plan, is_done: false, route: Route::default() }
    }

    /// Receives the next message. Returns the result at the end.
    ///
    /// # Errors
    /// The scenario is invalid.
    pub(crate) fn next(&mut self, options: &mut RunOptions<'_>) -> Result<Option<RunResult>, ScenarioError> {
        let mut answers = Answers { worker: &self.worker, stop: options.stop, stopping_since: None };
        let loss = match receive::<Answer<RunMessage>>(&mut answers) {
            Ok(Answer::Run(message)) => {
                let received = message.receive(options);
                self.is_done = !matches!(received, Ok(None));
                return received;
            }
            Ok(Answer::Route(route)) => {
                self.route = route;
                return Ok(None);
            }
            Ok(Answer::Lost(loss)) => loss,
            Err(error) => Loss { why: format!("the process of the run was lost: {error}"), ..Loss::default() },
        };
        let mut evidence = Evidence::new(&loss.why);
        if let Some(node) = loss.node {
            evidence = evidence.node(node);
        }
        if !loss.instead.is_empty() {
            evidence = evidence.text("instead", loss.instead);
        }
        let stopped = options.stop.is_some_and(|stop| stop.load(Ordering::Relaxed));
        Ok(Some(RunResult::of_lost_process(self.plan.clone(), loss.at, evidence, stopped)))
    }

    /// Keeps the worker for the next run of this thread, unless it has lost this one.
    pub(crate) fn end(self) {
        WORKER.set(self.is_done.then_some(self.worker));
    }
}
