//! The events that machines report to the [lifecycle](crate::lifecycle), and the orders that they get from it.

use std::fmt;

use seedstorm_base::ids::NodeId;
use seedstorm_base::time::Span;
use seedstorm_model::failure::{self, Crash, Exit, LoopingProgram, TestCase};
use seedstorm_model::orchestrator::{AssertionKind, Awaited};
use seedstorm_model::property::Evidence;
use seedstorm_proxy::Opening;
use seedstorm_suite::{Reason, Report, TestProgress};

use crate::cluster::{Phrase, Probe, Survey};
use crate::settings::Change;

/// Identifies a command that the lifecycle has started.
pub type CommandId = u32;

/// A command that runs beside the program of a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Task {
    /// The health check of the service.
    Healthcheck,
    /// The test with this index among those of the service.
    Test(usize),
    /// The same, with the hooks that report each test of a suite.
    Suite(usize),
    /// The command that removes this server from a store, or adds it.
    Membership(Change, NodeId),
    /// The operator's command with this index, for this server.
    Operator(usize, NodeId),
}

impl Task {
    /// Whether it is a test.
    #[must_use]
    pub const fn is_test(self) -> bool {
        matches!(self, Self::Test(_) | Self::Suite(_))
    }
}

/// An instruction for a machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    /// Starts the program, or restarts it. On a node of clients, it starts their warm-up.
    Start,
    /// Starts a command.
    Run(CommandId, Task),
    /// Kills a command, with all processes that it has started.
    Kill(CommandId),
    /// Lets a machine go on after [`Event::SuiteReady`].
    Resume,
    /// Makes a machine report [`Event::TestProgress`] from now on, for its running suites and for later ones.
    ReportTests,
    /// The same for all test commands. The machine also counts anchors and delays from the start of each test.
    FollowTests,
    /// Makes a machine that follows tests begin a turn with each, so that it can be measured or saved there.
    SplitTests,
    /// Makes a machine report [`Event::Opened`].
    WatchOpenings,
    /// The same, and lets the proxy see the connections on the machine's loopback.
    RouteLoopback,
    /// Makes a machine report [`Event::WroteSqlite`].
    WatchSqlite,
    /// Makes a machine report [`StoreEvent::Rewrote`] until it goes down.
    WatchRewrites,
    /// The same for [`StoreEvent::Restarts`], and for a crash, which otherwise ends the run, as [`Event::Exited`].
    ReportCrashes,
    /// Kills the program, and starts it again.
    Restart,
    /// Stops all programs and their monotonic clock. The sockets go on.
    Freeze,
    /// Ends that.
    Thaw,
    /// An instruction for the clients of a store.
    Store(StoreOrder),
}

/// An instruction for the clients of a replicated store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StoreOrder {
    /// A node is cut off in the rehearsal. The clients report [`StoreEvent::Probed`] and [`StoreEvent::CutMayEnd`].
    Rehearse {
        /// The node.
        node: NodeId,
        /// How long the others may take to serve.
        limit: Span,
        /// For how long the cut goes on after a failover.
        after_failover: Span,
        /// Whether the result counts for the verdict.
        is_counted: bool,
    },
    /// The store has recovered from that. The clients survey it, and report [`StoreEvent::Rehearsed`].
    Survey,
    /// A server is cut off. The clients find out whether the others serve, and report [`StoreEvent::Probed`].
    Probe {
        /// The server.
        node: NodeId,
        /// How long the others may take.
        limit: Span,
        /// Whether the result counts for the verdict.
        is_counted: bool,
    },
    /// What the clients may expect of this server from now on.
    Expect(NodeId, Presence),
    /// The clients find out whether this server serves without the others, and report [`StoreEvent::IsAlone`].
    Examine(NodeId),
    /// The clients write a value of 2 kB, and report [`StoreEvent::WroteLarger`].
    WriteLarger,
    /// The faults have stopped, and the store has this much time to recover.
    Recover(Span),
    /// It has recovered. The clients compare the copies of its servers, and report [`StoreEvent::Compared`].
    Compare,
}

/// Whether a server belongs to its store.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Presence {
    /// It does.
    #[default]
    Member,
    /// It may have been removed. It need not answer, but what it answers must be right.
    Doubtful,
    /// It has stopped for good, or has lost its disk and not rejoined. It gets no requests.
    Absent,
}

/// How far a store has recovered after the faults.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Recovery {
    /// What it has yet to do.
    pub awaited: Option<Awaited>,
    /// The server that has taken the first write.
    pub writer: Option<NodeId>,
    /// Whether clients need the run to go on for their last reads.
    pub is_reading: bool,
}

/// What the clients and the servers of a replicated store report.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StoreEvent {
    /// How the servers have served without the one that is cut off, or else their last answers.
    Probed(Result<Probe, Vec<String>>),
    /// The clients need to reach the cut-off server now.
    LetsClientsReach,
    /// The cut-off server has left their read unanswered.
    CutOffHangs,
    /// They have seen enough of the cut of the rehearsal.
    CutMayEnd,
    /// The step of the rehearsal is over.
    Rehearsed {
        /// Their survey after the cut, if the store has served again.
        survey: Option<Box<Survey>>,
        /// Whether an acknowledged write of the cut was missing then.
        has_lost_writes: bool,
        /// Such a write in words, if the store has certainly broken its promise by that.
        lost_write: Option<String>,
    },
    /// The recovery has got further.
    Recovery(Recovery),
    /// An answer with a successful status has no known meaning.
    Unrecognised {
        /// A text that is equal for all answers of its form.
        outline: String,
        /// The answer with its request.
        example: String,
    },
    /// This server lacks an acknowledged write, although the time for the recovery is up.
    Lacks(NodeId),
    /// A queue still delivers missing messages, although the time for its drain is up.
    StillDelivers,
    /// A write was acknowledged, by this server if that is known.
    Acknowledged(Option<NodeId>),
    /// A client has not gone to this server when it was asked to, so it is not known whether that serves again.
    Avoided(NodeId),
    /// A server has answered for the first time since it was absent.
    Answered(NodeId),
    /// Whether the examined server has accepted a write that only it returns.
    IsAlone(bool),
    /// Whether a value of 2 kB could be read back.
    WroteLarger(bool),
    /// The first lasting difference between the copies of the servers, if there is one.
    Compared(Option<Difference>),
    /// A server has replaced or truncated a file.
    Rewrote,
    /// A server has exited right after a disk error, and its machine will start it again.
    Restarts,
}

/// A key whose copies differ.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Difference {
    /// The read of a copy, as messages show it.
    pub read: String,
    /// The servers, each with what it has.
    pub copies: Vec<(NodeId, String)>,
    /// For how long they have been seen to differ.
    pub lasted: Span,
}

/// The program of a service has exited.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProgramEnd {
    /// The name of the program.
    pub program: String,
    /// How it has ended.
    pub exit: Exit,
    /// The crash that has ended it, if its place is known. Digests must not cover it, so its text leaves it out.
    pub crash: Option<Crash>,
    /// Its assertion or its first error, if its last lines do not have that. Digests must not cover it either.
    pub first_error: Option<String>,
    /// The last lines that it has printed.
    pub last_output: String,
    /// The line with which it has said why it ends, or an empty string.
    pub message: String,
    /// Whether an exception that nobody has caught has ended it, as far as its output shows.
    pub is_by_exception: bool,
    /// Whether its machine has answered any request since it booted.
    pub has_served: bool,
}

impl ProgramEnd {
    /// Adds its first error to the evidence of this end, unless the program has exited with code 0.
    #[must_use]
    pub fn with_first_error(&self, evidence: Evidence) -> Evidence {
        match &self.first_error {
            Some(error) if self.exit != Exit::Code(0) => failure::with_first_error(evidence, error),
            _ => evidence,
        }
    }

    /// Whether a segmentation fault has ended it, also if a handler, a shell or a parent has then chosen its status.
    #[must_use]
    pub fn is_segmentation_fault(&self) -> bool {
        const SIGSEGV: i32 = 11;
        let is_recorded = self.crash.as_ref().is_some_and(|crash| crash.signal == Some(SIGSEGV));
        is_recorded || [Exit::Signal(SIGSEGV), Exit::Code(128 + SIGSEGV)].contains(&self.exit)
    }

    /// Advice if a shell has not found a relative path, on a machine whose working directory is not the project.
    #[must_use]
    pub fn hint_on_path(&self) -> Option<&'static str> {
        const NOT_FOUND: Exit = Exit::Code(127);
        (self.exit == NOT_FOUND && self.message.contains("./")).then_some(
            r#"scripts run in /root; with "read_only": ["."], they find your working directory at /seedstorm/project"#,
        )
    }
}

impl fmt::Display for ProgramEnd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { program, exit, last_output, .. } = self;
        write!(f, "{program} {exit}{}{last_output}", if last_output.is_empty() { "" } else { ": " })
    }
}

/// A health check or a test has ended.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CommandEnd {
    /// The command.
    pub id: CommandId,
    /// How it has ended, or `None` if it was killed by an order or together with the program of its service.
    pub exit: Option<Exit>,
    /// The crash that has ended it, if its place is known.
    pub crash: Option<Box<Crash>>,
    /// The lines of its output that say why it has failed, or the last line of a change of membership that has not.
    pub last_output: String,
    /// The assertion or error that has made a test fail, if its output shows one.
    pub case: Option<TestCase>,
    /// The results of its single tests.
    pub tests: Box<Report>,
    /// The error at the end of its output, unless it has passed.
    pub error: Reason,
}

/// One report about an assertion.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Evaluation {
    /// What the assertion claims.
    pub kind: AssertionKind,
    /// The message, which identifies the assertion.
    pub message: String,
    /// Its condition, or `None` in an entry of a catalog, which only says that the assertion exists.
    pub condition: Option<bool>,
    /// Its place in the source code, or an empty string.
    pub location: String,
    /// The details that the program has given, or an empty string.
    pub details: String,
}

/// Why the clients did not get ready for the load.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WarmUpFailure {
    /// The path under `params` of the setting that seems to be wrong, such as `client.requests.put`.
    pub setting: String,
    /// What is wrong, in a phrase without details.
    pub summary: &'static str,
    /// What the user can do about it.
    pub remedy: &'static str,
    /// The requests, and the answer of each server.
    pub exchanges: Vec<String>,
}

/// Something that has happened on a machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// The program has exited.
    Exited(ProgramEnd),
    /// A command has ended.
    CommandEnded(CommandEnd),
    /// A program has evaluated or declared an assertion.
    Assertion(Evaluation),
    /// A program uses an SDK of Antithesis, or its format.
    UsesSdk,
    /// A program reports that the setup is complete.
    SetupComplete,
    /// The clients on a node are ready for the load, with their survey if they have made one, or else say what they
    /// have tried.
    WarmedUp(Result<Option<Box<Survey>>, WarmUpFailure>),
    /// A report of the clients of a store.
    Store(StoreEvent),
    /// A server has logged these words, which may mean that it has become the leader.
    LeaderPhrase(Phrase),
    /// A program asks for a period without faults.
    StopFaults(Span),
    /// A program pauses the faults (`true`), or lets them go on (`false`).
    PauseFaults(bool),
    /// The TCP ports on which other machines can reach this one have changed to these.
    Listening(Vec<u16>),
    /// A program reports a metric for sweeps.
    Measured {
        /// The name of the metric.
        name: String,
        /// Its value.
        thousandths: u64,
    },
    /// A program has printed a report that cannot be read, for this reason.
    MalformedReport(String),
    /// The machine has changed a shared volume, and another one waits for that.
    VolumeChanged,
    /// A program is in an endless loop, so its machine has stopped.
    EndlessLoop(LoopingProgram),
    /// The runner of this command is about to run its first test. Its machine waits for [`Order::Resume`].
    SuiteReady(CommandId),
    /// Tests of a suite have begun or ended in this turn. It is reported only after [`Order::ReportTests`].
    TestProgress(Vec<TestProgress>),
    /// Processes have begun to open these connections. It is reported only after [`Order::WatchOpenings`].
    Opened(Vec<Opening>),
    /// A program has written to a database of SQLite in this turn. It is reported only after [`Order::WatchSqlite`].
    WroteSqlite,
}
