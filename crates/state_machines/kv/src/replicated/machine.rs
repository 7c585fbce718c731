//! The machine, and how a cluster answers its clients.

use seedstorm_base::ids::NodeId;
use seedstorm_base::time::Span;
use seedstorm_model::process::Payload;
use seedstorm_model::workload::Outcome;

/// A request to a cluster that replicates a machine with these operations.
pub trait ServiceRequest<O> {
    /// The operation on the machine, if it is one.
    fn operation(&self) -> Option<&O>;
}

impl<O> ServiceRequest<O> for O {
    fn operation(&self) -> Option<&O> {
        Some(self)
    }
}

/// A deterministic state machine that executes operations one after another. The default is its initial state.
pub trait StateMachine: Payload + Default + 'static {
    /// An operation that clients request.
    type Op: Payload;
    /// The result of an operation. The default is the answer to requests that do not concern the machine, such as a
    /// change of the cluster's membership.
    type Answer: Payload + Default;

    /// Executes an operation. The result depends on nothing but the state and the operation.
    fn apply(&mut self, op: &Self::Op) -> Self::Answer;

    /// Answers an operation that has no effect. `None`, the default, stands for operations that may have one.
    fn read(&self, _op: &Self::Op) -> Option<Self::Answer> {
        None
    }

    /// Whether an operation is one that [`read`](StateMachine::read) answers. Override it if that takes long.
    fn is_read(&self, op: &Self::Op) -> bool {
        self.read(op).is_some()
    }

    /// Whether the log tells the machine the time, so that its operations can depend on it. The time begins with the
    /// log, never goes back, and passes at the pace of the leader's clock. Only Raft does that.
    const IS_TIMED: bool = false;

    /// It is this time now. Called before each operation.
    fn pass_time(&mut self, _now: Span) {}

    /// The time that it was told last.
    fn now(&self) -> Span {
        Span::ZERO
    }

    /// When something happens next even without an operation, such as the end of a lease.
    fn wakes_at(&self) -> Option<Span> {
        None
    }

    /// Executes an operation with this bug, if the machine has bugs that can be injected.
    fn apply_with_bug(&mut self, op: &Self::Op, _bug: &'static str) -> Self::Answer {
        self.apply(op)
    }

    /// A new leader's first entry is applied, with this bug.
    fn lead_with_bug(&mut self, _bug: &'static str) {}
}

/// The reply to a client.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Reply<A> {
    /// The operation took effect, with this result.
    Answer(A),
    /// This attempt has no effect; ask this node instead.
    Redirect(NodeId),
    /// This attempt has no effect; retry later.
    Busy,
    /// This attempt has no effect, and retries would soon fail as well, for this reason. Digests cover its text, so it
    /// must not be reworded.
    Refused(&'static str),
    /// This attempt may have taken effect or not.
    Unknown,
}

impl<A> Reply<A> {
    /// What it means to the client.
    #[must_use]
    pub const fn outcome(&self) -> Outcome {
        match *self {
            Self::Answer(_) => Outcome::Ok,
            Self::Redirect(node) => Outcome::Redirect(node),
            Self::Busy => Outcome::Busy,
            Self::Refused(_) => Outcome::Refused,
            Self::Unknown => Outcome::Unknown,
        }
    }
}
