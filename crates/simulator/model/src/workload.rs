//! Client workloads: which operations clients invoke, and how they interpret the replies.

use serde::{Deserialize, Serialize};

use crate::conflict::Access;
use crate::fault::draw::Placement;
use crate::process::Process;
use seedstorm_base::ids::{ClientId, NodeId, OpId};
use seedstorm_base::rng::{RandomSource, Stream};
use seedstorm_base::time::Span;
use seedstorm_history::operations::Answer;
use seedstorm_history::{HistoryOp, Value};

/// Number of operations per client that a healed core must answer.
pub const LIVENESS_OPS: u32 = 3;

/// Generates the operations of clients. Each operation is a pure function of the client and its number, so that
/// removing one from a run does not change the others.
pub trait Workload<P: Process>: Sized {
    /// Settings under `workload` in a scenario, in addition to those of [`ClientPolicy`].
    type Params: Serialize + serde::de::DeserializeOwned + Default + Clone;

    /// A workload with these settings.
    fn new(params: &Self::Params) -> Self;

    /// The `n`-th operation of a client; `None` if there are no more. All randomness comes from `rng`.
    fn op(&self, client: ClientId, n: u64, rng: &mut dyn RandomSource) -> Option<P::Op>;

    /// As [`op`](Workload::op), but for a healed core, which must be able to answer the operation.
    fn liveness_op(&self, client: ClientId, n: u64, rng: &mut dyn RandomSource) -> Option<P::Op> {
        self.op(client, n, rng)
    }

    /// An operation written in a scenario's script, such as `"put k1 v"`.
    ///
    /// # Errors
    /// What is wrong with the text, and what was expected.
    fn parse(text: &str) -> Result<P::Op, String>;

    /// What a reply means to the client.
    fn outcome(op: &P::Op, reply: &P::Reply) -> Outcome;

    /// The operation as an exported history shows it: with its argument or, if there is a reply, with its result.
    fn to_history_op(op: &P::Op, reply: Option<&P::Reply>) -> HistoryOp {
        let text = reply.map_or_else(|| format!("{op:?}"), |reply| format!("{reply:?}"));
        HistoryOp::new("ask", Value::from(text.as_str()))
    }

    /// The name under which outcomes of this operation are counted, such as `put`. `None` if it is no client's
    /// operation, but an operator's.
    fn name_of(op: &P::Op) -> Option<&'static str> {
        let exported = Self::to_history_op(op, None);
        (!exported.is_operator).then_some(exported.f)
    }

    /// Whether a client may retry the operation although an earlier attempt may have taken effect.
    fn idempotent(op: &P::Op) -> bool;

    /// Whether a reply with the outcome [`Refused`](Outcome::Refused) means that the service is unavailable. By
    /// default it is an answer of a working service, such as "insufficient funds".
    fn is_unavailable(_op: &P::Op, _refusal: &P::Reply) -> bool {
        false
    }

    /// Whether it has any operations. Only [`NoClients`] has none.
    #[doc(hidden)]
    const HAS_OPERATIONS: bool = true;

    /// Why a setting under `workload` has no effect beside the others, if it has none.
    #[doc(hidden)]
    fn why_unused(&self, _field: &str) -> Option<&'static str> {
        None
    }

    /// An operation and its reply in the words of reports, if it is one of a store.
    #[doc(hidden)]
    fn access(_op: &P::Op, _reply: Option<&P::Reply>) -> Option<Access> {
        None
    }

    /// Whether the history also has the replies that refuse an operation.
    const KEEPS_REFUSALS: bool = false;

    /// As [`op`](Workload::op), for operations that change in the course of a run. On average, `rank` operations of all
    /// clients are due before this one, whatever is removed or answered.
    fn op_at(&self, id: OpId, _rank: u64, rng: &mut dyn RandomSource) -> Option<P::Op> {
        self.op(id.client, id.n, rng)
    }

    /// A reply has reached a client that waits for one. This is for clients that remember what they are told, and for
    /// operations with several requests.
    fn on_reply(&mut self, _id: OpId, _op: &P::Op, reply: P::Reply) -> Step<P::Op, P::Reply> {
        Step::Judge(reply)
    }

    /// An operation has succeeded. Returns the one that its client must invoke next, and how long it waits before that.
    /// The client holds a lock in that time.
    #[doc(hidden)]
    fn release_after(&self, _op: &P::Op, _rng: &mut dyn FnMut() -> Stream) -> Option<(Span, P::Op)> {
        None
    }

    /// The outcome of an operation that a node has [invoked](crate::process::Io::invoke) itself.
    #[doc(hidden)]
    fn answer_to_node(_reply: &P::Reply) -> Answer {
        Answer::Ok
    }

    /// Whether clients end as in Jepsen: the heal does not interrupt their operations, and [final
    /// ones](Workload::final_op) follow. The system has recovered when no client has a final operation left.
    fn has_finale(&self) -> bool {
        false
    }

    /// The `n`-th final operation of a client, and how long it waits before that; `None` if there are no more. The heal
    /// is `since_heal` ago.
    fn final_op(&mut self, _client: ClientId, _n: u64, _since_heal: Span) -> Option<(Span, P::Op)> {
        None
    }
}

/// What a client does with a reply.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step<O, R> {
    /// It goes by the [outcome](Workload::outcome) of this reply.
    Judge(R),
    /// It sends this request, as a part of the same operation.
    Ask(O),
    /// It waits for another reply.
    Ignore,
}

/// What a reply means to the client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// It took effect.
    Ok,
    /// This attempt did not take effect and never will. Other attempts would fail, too.
    Refused,
    /// This attempt did not take effect and never will. This node may accept the operation.
    Redirect(NodeId),
    /// This attempt did not take effect and never will. A later attempt may succeed.
    Busy,
    /// It may have taken effect or not, and the client gives up.
    Unknown,
}

/// The behaviour of clients: the settings under `workload` that all protocols share.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct ClientPolicy {
    /// Number of clients.
    pub clients: u32,
    /// Total number of operations, which are divided evenly among the clients.
    pub ops: u64,
    /// Mean time between two operations of one client (exponentially distributed). By default, the operations are
    /// spread over the safety phase.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub every: Option<Span>,
    /// Whether the load is open-loop (operations are due on a fixed schedule) or closed-loop (an operation is due only
    /// after the client's previous one has ended).
    #[serde(skip_serializing_if = "Load::is_open")]
    pub load: Load,
    /// An operation counts as available if it is answered within this time after it was due. Default: `timeout`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deadline: Option<Span>,
    /// How long a client waits for the reply to one attempt.
    pub timeout: Span,
    /// Maximum number of attempts per operation.
    pub attempts: u32,
    /// How long a client waits before its first retry after a "busy" reply. The wait doubles with each retry, and
    /// `jitter` adds a random time of up to the same length.
    pub backoff: Span,
    /// The longest wait before a retry after a "busy" reply, not counting jitter.
    pub backoff_max: Span,
    /// Whether clients add a random time to their backoff. Without jitter, clients that were rejected at the same time
    /// also retry at the same time.
    #[serde(skip_serializing_if = "is_true")]
    pub jitter: bool,
    /// Where clients run: `"beside"` a node, whose network faults then affect them too; `"apart"` from all nodes; or
    /// `"drawn"`, which chooses at random for each client.
    pub stands: ClientPlacement,
    /// Operations that clients send at fixed times. A client with scripted operations sends no random ones, and its
    /// share of `ops` is dropped.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub script: Vec<Scripted>,
}

/// For switches that are written only if they are off.
#[doc(hidden)]
#[must_use]
pub fn is_true(switch: &bool) -> bool {
    *switch
}

impl Default for ClientPolicy {
    fn default() -> Self {
        Self {
            clients: 0,
            ops: 0,
            every: None,
            load: Load::Open,
            deadline: None,
            timeout: Span::ms(500),
            attempts: 8,
            backoff: Span::ms(20),
            backoff_max: Span::ms(320),
            jitter: true,
            stands: ClientPlacement::Drawn,
            script: Vec::new(),
        }
    }
}

impl ClientPolicy {
    /// Maximum number of requests that can reach nodes within this time. The attempts per operation are limited, and
    /// each may follow one redirect at once; then the client waits for a reply, a timeout or the backoff. The network
    /// may duplicate each request.
    #[must_use]
    pub fn requests_within(&self, span: Span) -> u64 {
        let ops = self.ops.saturating_add(self.script.len() as u64);
        let waits = (span.0 / self.timeout.min(self.backoff).0.max(1)).saturating_add(1);
        let by_time = ops.saturating_add(waits.saturating_mul(self.clients.into())).saturating_mul(2);
        let by_number = ops.saturating_mul(self.attempts.max(1).into()).saturating_mul(2);
        by_time.min(by_number).saturating_mul(2)
    }
}

/// Whether the load is open-loop or closed-loop.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Load {
    /// Open-loop: operations are due on a schedule that outages do not change. A client that was delayed sends its
    /// overdue operations one after another.
    #[default]
    Open,
    /// Closed-loop: an operation is due only after the previous one has ended, so an outage delays few operations.
    Closed,
}

impl Load {
    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde requires a reference")]
    fn is_open(&self) -> bool {
        *self == Self::Open
    }
}

/// Where clients run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum ClientPlacement {
    /// The seed decides for each client whether it is co-located with a node or remote.
    Drawn,
    /// Each client is co-located with a node: the first with n0, the second with n1, and so on, round-robin.
    Beside,
    /// All clients are remote, so partitions between nodes do not affect their links.
    Apart,
}

impl From<ClientPlacement> for Placement {
    fn from(placement: ClientPlacement) -> Self {
        match placement {
            ClientPlacement::Drawn => Self::Drawn,
            ClientPlacement::Beside => Self::CoLocated,
            ClientPlacement::Apart => Self::Remote,
        }
    }
}

/// One operation of a script.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct Scripted {
    /// When the client sends the operation. If the client is still busy with an earlier one, it sends it later.
    pub at: seedstorm_base::time::Time,
    /// The client that sends the operation.
    pub client: ClientId,
    /// The operation, in the syntax of the workload.
    pub op: String,
    /// The number of the node that the client contacts first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<NodeId>,
}

/// A workload for protocols without clients.
#[derive(Clone, Copy, Debug, Default)]
pub struct NoClients;

/// No settings.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct NoParams {}

impl<P: Process> Workload<P> for NoClients {
    type Params = NoParams;

    const HAS_OPERATIONS: bool = false;

    fn new(_params: &NoParams) -> Self {
        Self
    }

    fn op(&self, _client: ClientId, _n: u64, _rng: &mut dyn RandomSource) -> Option<P::Op> {
        None
    }

    fn parse(_text: &str) -> Result<P::Op, String> {
        Err("this protocol has no clients".to_owned())
    }

    fn outcome(_op: &P::Op, _reply: &P::Reply) -> Outcome {
        Outcome::Ok
    }

    fn idempotent(_op: &P::Op) -> bool {
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_are_bounded_by_attempts_and_by_time() {
        let policy = ClientPolicy { clients: 3, ops: 300, attempts: 8, ..ClientPolicy::default() };
        assert_eq!(policy.requests_within(Span::secs(30)), 300 * 8 * 2 * 2);
        assert_eq!(policy.requests_within(Span::secs(1)), (300 + 3 * 51) * 2 * 2);
        let endless = ClientPolicy { backoff: Span::ZERO, attempts: u32::MAX, ops: u64::MAX, ..policy };
        assert_eq!(endless.requests_within(Span(u64::MAX)), u64::MAX);
    }
}
