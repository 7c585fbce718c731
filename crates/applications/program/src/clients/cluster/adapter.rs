//! What the clients of a store need of a protocol: an [`Adapter`] carries out one call, and says what came of it.

use std::collections::BTreeSet;

use seedstorm_application::cluster::{Answer, Rehearsal, Sample, Status, TransactionSurvey, VALUE};
use seedstorm_application::event::WarmUpFailure;
use seedstorm_application::secrets::Secrets;
use seedstorm_base::ids::{ClientId, OpId};
use seedstorm_base::time::Span;
use seedstorm_kv::kv::{self, Op};
use seedstorm_operations::{Transaction, Value, excerpt};

use super::requester::Requester;
use super::tasks::{Clock, Draws, Task};
use super::workload::abridged;
use crate::facts::fact::NodeFact;
use crate::server::Server;

/// One way to talk to the servers of a store. It knows neither faults nor what a call is good for. Servers are named by
/// their *places*, which count from 0.
pub(crate) trait Adapter {
    /// Carries out a call. It has ended, or is given up, when the future is dropped.
    fn ask<'a>(&'a self, request: Request<'a>) -> Task<'a, Response>;

    /// A call to the server at this place as messages show it, without secrets.
    fn show(&self, call: Call<'_>, _place: usize) -> String {
        call.to_op().map(|op| abridged(&op.to_string())).unwrap_or_default()
    }

    /// Says which setting may cause a problem of the warm-up. `exchanges` has the last calls with their results.
    fn explain(&self, problem: Problem, exchanges: Vec<String>) -> WarmUpFailure;

    /// Whether it has only words of letters and digits as values, because it puts them into the user's templates.
    fn needs_words(&self) -> bool {
        false
    }

    /// Whether it learns what answers mean from their [forms](Form).
    fn learns(&self) -> bool {
        false
    }

    /// The answers to a write, a read and a read of an unwritten key among these, if it learns them.
    fn examples(&self, _samples: &[Sample]) -> [String; 3] {
        Default::default()
    }

    /// Gets ready for the first call, once the servers listen.
    fn start<'a>(&'a self, _requester: &'a Requester<'a>) -> Task<'a, Result<(), WarmUpFailure>> {
        Box::pin(async { Ok(()) })
    }

    /// Its own part of a survey. The servers at `writers` have acknowledged writes, and that at `writer` did so first.
    fn survey<'a>(
        &'a self,
        _requester: &'a Requester<'a>,
        _writer: usize,
        _writers: &'a [usize],
    ) -> Task<'a, Findings> {
        Box::pin(async { Ok(None) })
    }

    /// Whether all servers can bear idle connections. This may block a server, so nothing else should follow.
    fn try_keep_alive<'a>(&'a self, _requester: &'a Requester<'a>) -> Task<'a, bool> {
        Box::pin(async { false })
    }

    /// The warm-up has ended, and this is known about the store.
    fn begin_load(&self, _known: &Rehearsal) {}

    /// Closes the idle connections, as a pool does in time. A proxy may have led them to a server that it no longer
    /// uses.
    fn reconnect(&self) {}

    /// Stops the process of a client until its next call. Returns whether there is one.
    fn pause(&self, _client: ClientId) -> bool {
        false
    }

    /// Ends the process of a client. Its next call starts another one.
    fn replace(&self, _client: ClientId) {}

    /// Starts and collects its commands. It is called before and after the programs of the clients' machine run.
    fn use_machine(&self, _machine: &mut Server) {}

    /// All calls have got as far as they can for now.
    fn end_turn(&self, _clock: &Clock) {}

    /// The facts that its node has yet to report.
    fn take_facts(&self) -> Vec<NodeFact> {
        Vec::new()
    }
}

/// The result of [`Adapter::survey`].
pub(crate) type Findings = Result<Option<TransactionSurvey>, WarmUpFailure>;

/// A key of the store. Each adapter names it in its own way.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Key {
    OfWorkload(u64),
    /// One for the calls that the clients make on their own.
    Own(u32),
}

impl Key {
    /// Its name for an adapter whose keys are those of the key-value workload. It fits into a signed 32-bit number.
    pub(crate) fn number(self) -> kv::Key {
        const FIRST_OWN: u32 = 2_000_000_000;
        kv::Key(match self {
            Self::OfWorkload(number) => number as u32,
            Self::Own(number) => FIRST_OWN + number,
        })
    }
}

/// What a server is asked to do.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Call<'a> {
    Get {
        key: Key,
    },
    /// A read of the local copy of a server.
    LocalGet {
        key: Key,
    },
    Put {
        key: Key,
        value: &'a str,
    },
    Append {
        key: Key,
        value: &'a str,
    },
    Cas {
        key: Key,
        old: &'a str,
        new: &'a str,
    },
    Transaction(&'a Transaction),
    /// An operation on a queue, a lock or a counter, for the process of this client.
    Object {
        call: &'a seedstorm_operations::Call,
        client: ClientId,
        /// Whether only the process that has answered the client's last call can carry it out.
        continues: bool,
    },
}

impl Call<'_> {
    pub(crate) const fn key(self) -> Option<Key> {
        match self {
            Self::Get { key } | Self::LocalGet { key } => Some(key),
            Self::Put { key, .. } | Self::Append { key, .. } | Self::Cas { key, .. } => Some(key),
            Self::Transaction(_) | Self::Object { .. } => None,
        }
    }

    /// The call as an operation of the key-value workload, if it is one.
    pub(crate) fn to_op(self) -> Option<Op> {
        let key = self.key()?.number();
        Some(match self {
            Self::Get { .. } | Self::LocalGet { .. } | Self::Transaction(_) | Self::Object { .. } => Op::Get(key),
            Self::Put { value, .. } => Op::Put(key, value.into()),
            Self::Append { value, .. } => Op::Append(key, value.into()),
            Self::Cas { old, new, .. } => Op::Cas { key, old: old.into(), new: new.into() },
        })
    }
}

#[derive(Clone, Copy)]
pub(crate) struct Request<'a> {
    pub(crate) call: Call<'a>,
    /// The server to ask. A driver may take that only as a suggestion.
    pub(crate) place: usize,
    /// How long the caller waits for an answer.
    pub(crate) patience: Span,
    /// The operation of the workload that it is a part of, if any.
    pub(crate) operation: Option<OpId>,
    pub(crate) clock: &'a Clock,
    pub(crate) draws: &'a Draws,
}

/// What came of a call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Meaning {
    /// A write has taken effect.
    Done,
    /// A compare-and-set has found another value.
    Mismatch,
    /// A read has found this text, or that its key has none.
    Value(String),
    Missing,
    /// The answer for a missing key, in a store whose errors look the same.
    MaybeMissing,
    /// A transaction has committed with these results.
    Committed(Transaction),
    /// An operation on an object has taken effect, with this result and this position in a queue. Either may be null.
    Returned {
        value: Value,
        position: Value,
    },
    /// It was rolled back because of another one.
    Conflict,
    /// It was rolled back for another reason, after it had sent a write.
    Aborted,
    /// The call has had no effect, and never will.
    Failed,
    /// The same, because the adapter or the server does not have such calls.
    Unsupported,
    /// A successful answer of a form that was not learned.
    Unrecognised,
    /// An answer which leaves open whether the call has had its effect.
    Unknown,
    /// There was no answer.
    Silence,
    /// The same, and the call has certainly not reached a server that carries it out.
    Unreached,
}

/// An answer as it is compared with others, before its meaning is known.
#[derive(Clone, Debug)]
pub(crate) struct Form {
    pub(crate) answer: Answer,
    /// Whether it has neither the status of an error nor such a word.
    pub(crate) is_success: bool,
    /// Whether it could acknowledge a write.
    pub(crate) may_acknowledge: bool,
    /// Whether it is more than a plain error, which a server could also give because it has no leader.
    pub(crate) is_specific: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct Response {
    pub(crate) meaning: Meaning,
    /// The answer, or why there was none, as messages show it.
    pub(crate) text: String,
    pub(crate) form: Form,
    /// The places of the servers to which the call is known to have gone.
    pub(crate) visited: Vec<usize>,
    /// The place of the server that has answered, if that is known.
    pub(crate) server: Option<usize>,
    /// Whether a server has said anything.
    pub(crate) is_from_server: bool,
}

impl Response {
    /// A response whose meaning the protocol states. It is not known where its call has gone.
    pub(crate) fn new(meaning: Meaning, text: String) -> Self {
        use Meaning::{Committed, Done, Mismatch, Missing, Returned, Value};
        let is_success = matches!(meaning, Done | Mismatch | Value(_) | Missing | Committed(_) | Returned { .. });
        let body = if let Value(value) = &meaning { value.clone() } else { String::new() };
        let answer = Answer { status: Status::Typed { is_error: !is_success }, body };
        let form = Form { answer, is_success, may_acknowledge: is_success, is_specific: is_success };
        let is_from_server = !matches!(meaning, Meaning::Silence | Meaning::Unreached);
        Self { meaning, text, form, visited: Vec::new(), server: None, is_from_server }
    }

    /// The same for an adapter that cannot tell the error of a server from one of the connection.
    pub(crate) fn without_source(self) -> Self {
        Self { is_from_server: self.form.is_success, ..self }
    }

    /// Whether it is the answer of the server at this place, or of one to which that has redirected the call.
    pub(crate) fn is_through(&self, place: usize) -> bool {
        self.server.is_some() && self.visited.contains(&place)
    }

    /// The response with this answer of a key-value store.
    pub(crate) fn of(answer: kv::Answer, secrets: &Secrets) -> Self {
        let (meaning, text) = match answer {
            kv::Answer::Value(Some(value)) => {
                let text = excerpt(&secrets.mask(&abridged(value.text())));
                return Self::new(Meaning::Value(value.into()), text);
            }
            kv::Answer::Value(None) => (Meaning::Missing, "no value"),
            kv::Answer::Mismatch | kv::Answer::Differs(_) => (Meaning::Mismatch, "another value"),
            kv::Answer::Done | kv::Answer::Swapped | kv::Answer::Length(_) => (Meaning::Done, "done"),
        };
        Self::new(meaning, text.to_owned())
    }

    /// Says that no answer has come in this time.
    pub(crate) fn late(patience: Span) -> Self {
        Self::new(Meaning::Silence, format!("no answer within {patience}"))
    }

    /// The same for a call that has gone to the server at `asked`, which may have redirected it to `answering`.
    pub(crate) fn through(self, asked: usize, answering: Option<usize>) -> Self {
        let server = answering.unwrap_or(asked);
        let visited = if server == asked { vec![asked] } else { vec![asked, server] };
        Self { visited, server: Some(server), ..self }
    }

    pub(crate) const fn is_answer(&self) -> bool {
        !matches!(self.meaning, Meaning::Silence | Meaning::Unreached)
    }

    /// The values that it has, with their padding, unless it has the status of an error.
    pub(crate) fn values(&self) -> BTreeSet<&str> {
        let Answer { status, body } = &self.form.answer;
        VALUE.find_iter(body).filter(|_| status.is_success()).map(|found| found.as_str()).collect()
    }
}

/// Why a store cannot be tested through an adapter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Problem {
    NoWrite,
    /// A write had a successful answer, but no read has returned it.
    NoReadBack,
    UnwrittenHasValue,
    NoAnswerForUnwritten,
    /// A replica acknowledges writes that do not reach its primary.
    WritableReplica,
    /// The local copy of a server has only some of the writes, or too few servers have any.
    PartialCopy,
    NoCopies,
    /// An operation on an object has not worked, as this says.
    OfObject(&'static str),
}

impl Problem {
    /// The failure of a warm-up with this problem, which the setting at this path under `params` seems to cause.
    pub(crate) fn of(self, setting: &str, remedy: &'static str, exchanges: Vec<String>) -> WarmUpFailure {
        const FOR_REPLICA: &str =
            "make the replica refuse or forward writes, or leave it out of the servers of the clients";
        const FOR_PARTS: &str = "copies can be compared only if each has all keys; leave out the local read";
        const FOR_COPIES: &str = "the read must return the value from the node that gets it, without a redirect";
        let summary = match self {
            Self::NoWrite | Self::NoReadBack => "no put could be read back",
            Self::UnwrittenHasValue => "a key that was never written has a value",
            Self::NoAnswerForUnwritten => "no read of a key without a value got an answer",
            Self::WritableReplica => "writes replicate in only one direction",
            Self::PartialCopy => "the local copy of a node has some keys, and lacks others",
            Self::NoCopies => "too few nodes have returned a value from their local copy",
            Self::OfObject(summary) => summary,
        };
        let remedy = match self {
            Self::WritableReplica => FOR_REPLICA,
            Self::PartialCopy => FOR_PARTS,
            Self::NoCopies => FOR_COPIES,
            _ => remedy,
        };
        WarmUpFailure { setting: setting.to_owned(), summary, remedy, exchanges }
    }
}
