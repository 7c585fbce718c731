//! Messages, timers and facts.

use crate::{heartbeat, primary_backup};
use seedstorm_base::ids::{NodeId, OpId};
use seedstorm_base::time::{Span, Time};
use seedstorm_model::process::{MonotonicTime, Names};

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Names)]
pub enum Message {
    /// A request to a server of the next layer.
    Ask {
        /// The attempt, by the caller's numbers.
        attempt: u64,
        /// The request from outside that it belongs to.
        request: OpId,
        /// How long the caller waits.
        left: Span,
    },
    /// The answer to an attempt.
    Answer {
        /// The attempt.
        attempt: u64,
        /// What came of it.
        result: Verdict,
    },
    /// What a node has seen since its last report.
    Report(Report),
    /// A message of the failure detector.
    Health(heartbeat::Message),
    /// A message between the copies of the data, and their monitors.
    Data(Box<primary_backup::Message>),
}

/// What came of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Verdict {
    /// It is done.
    Done,
    /// It failed, or the server had too much to do.
    Failed,
    /// Only this server can do it.
    Elsewhere(NodeId),
}

/// What a node has seen in some time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Report {
    /// Whether its requests came from outside.
    pub is_outermost: bool,
    /// Number of requests that were done.
    pub done: u64,
    /// Number of requests that failed.
    pub failed: u64,
    /// How long those that were done took, together.
    pub took: Span,
    /// Number of requests that wait for a worker.
    pub queue: u64,
}

/// A node's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    /// The next request comes from outside.
    Arrival,
    /// This worker has finished.
    Worked(u32),
    /// An attempt has timed out, or a request is to be tried again.
    Due,
    /// It is time for a report.
    Report,
    /// One of the failure detector.
    Health(heartbeat::Timer),
    /// One of the copies of the data.
    Data(primary_backup::Timer),
}

/// What a node reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Names)]
pub enum Fact {
    /// A request came from outside.
    Asked,
    /// A request that came from outside at this time is done.
    Served(Time),
    /// A request that came from outside at this time has failed.
    Failed(Time),
    /// A worker begins with a request.
    Began(Waiting),
    /// A caller sends a request to a server.
    Tried {
        /// The server.
        to: NodeId,
        /// The reason.
        why: Why,
        /// Whether it only finds out if the server works again.
        is_probe: bool,
        /// How long it waits for the answer.
        left: Span,
        /// The request that the caller does this for.
        of: Waiting,
    },
    /// A caller sends nothing but probes to this server from now on.
    Ejected(NodeId),
    /// A caller uses this server again.
    Returned(NodeId),
    /// A server had too much to do to accept a request.
    Rejected,
    /// The monitoring raises an alarm.
    Alarm(Alarm),
    /// There is no reason for this alarm any more.
    AlarmEnds(Alarm),
}

/// A request that a caller waits for, on the clock of the node that has it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Waiting {
    /// When it came.
    pub came: MonotonicTime,
    /// How long the caller waited from then on.
    pub left: Span,
    /// The time now.
    pub now: MonotonicTime,
}

/// Why a request is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Why {
    /// It is the first try.
    First,
    /// The last one failed.
    Retry,
    /// The last one takes long.
    Hedge,
    /// Another server named this one.
    Redirect,
}

/// A kind of alarm.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Alarm {
    /// A report was beyond a fixed limit.
    Threshold,
    /// The error budget is used up too fast.
    BurnRate,
    /// The latency has shifted.
    Cusum {
        /// Number of reports since the last such alarm.
        reports: u64,
    },
}
