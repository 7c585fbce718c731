//! What the operations of a machine must do, for the properties.

use std::fmt::Debug;
use std::hash::Hash;
use std::marker::PhantomData;

use crate::replicated::StateMachine;
use seedstorm_base::time::Span;

/// The operations of a model's machine.
pub type ModelOp<S> = <<S as Model>::Machine as StateMachine>::Op;

/// The answers of a model's machine.
pub type ModelAnswer<S> = <<S as Model>::Machine as StateMachine>::Answer;

/// What the operations of a machine must do, according to their documentation. It has code of its own, so that a
/// mistake in the machine does not also hide it.
///
/// Each operation concerns one part of the state, such as a key, so that a history can be checked part by part. The
/// last six functions only speed that up, most of them as those of the same names in
/// [`linearizability::Model`](seedstorm_history::linearizability::Model).
pub trait Model: Debug + 'static {
    /// The machine that it judges.
    type Machine: StateMachine;
    /// Names a part of the state; `()` if there is only one.
    type Part: Clone + Ord + Debug;
    /// The content of a part. The default is the initial one.
    type State: Clone + Default + Eq + Hash + Debug;

    /// The part that an operation concerns.
    fn part(op: &ModelOp<Self>) -> Self::Part;

    /// The content of a part according to the machine. `None`, the default, if that is not compared: answers are, in
    /// any case.
    fn held(_machine: &Self::Machine, _part: &Self::Part) -> Option<Self::State> {
        None
    }

    /// Changes the content of the part as the operation does, and returns the correct answer.
    fn execute(state: &mut Self::State, op: &ModelOp<Self>) -> ModelAnswer<Self>;

    /// Whether an answer that a client saw agrees with the correct one. It may say less.
    fn fits(seen: &ModelAnswer<Self>, correct: &ModelAnswer<Self>) -> bool {
        seen == correct
    }

    /// Changes the content of the part as the time does, for machines [whose operations depend on
    /// it](StateMachine::IS_TIMED).
    fn pass_time(_state: &mut Self::State, _now: Span) {}

    /// Whether an operation never changes the state if it has this answer, or whatever its answer is.
    fn is_read(_op: &ModelOp<Self>, _answer: Option<&ModelAnswer<Self>>) -> bool {
        false
    }

    /// Whether a read may have this answer in this state or a later one, if no operation that may lose state comes
    /// between.
    fn may_become(_state: &Self::State, _answer: &ModelAnswer<Self>) -> bool {
        true
    }

    /// Whether a part of the state may be lost by an operation with this answer.
    fn may_lose_state(_op: &ModelOp<Self>, _answer: Option<&ModelAnswer<Self>>) -> bool {
        true
    }

    /// Whether `other` may show, by this answer or by what it does, that `op` took effect before it. An operation with
    /// an unknown outcome that no other one may show counts as one that did not happen.
    fn may_show(_op: &ModelOp<Self>, _other: &ModelOp<Self>, _answer: Option<&ModelAnswer<Self>>) -> bool {
        true
    }

    /// What these operations, with their answers, cannot tell apart. By default they can tell everything apart.
    fn blur(_calls: &[(&ModelOp<Self>, Option<&ModelAnswer<Self>>)]) -> Option<Box<dyn Blur<Self>>> {
        None
    }

    /// Approximate heap size of a state in bytes.
    fn heap_bytes(_state: &Self::State) -> usize {
        0
    }
}

/// Makes states and operations equal that lead to the same answers in one history, so that a search tries only one of
/// them.
pub trait Blur<S: Model + ?Sized> {
    /// The state that stands for this one.
    fn state(&self, state: S::State) -> S::State;

    /// The operation that stands for this one.
    fn op(&self, op: &ModelOp<S>) -> ModelOp<S>;
}

/// A model that is the machine itself. It notices what replication does wrong, but no mistake in the machine.
#[derive(Clone, Debug, Hash)]
pub struct Itself<M>(PhantomData<M>);

impl<M: StateMachine> Model for Itself<M> {
    type Machine = M;
    type Part = ();
    type State = M;

    fn part(_op: &M::Op) {}

    fn held(machine: &M, (): &()) -> Option<M> {
        Some(machine.clone())
    }

    fn execute(machine: &mut M, op: &M::Op) -> M::Answer {
        machine.apply(op)
    }

    fn pass_time(machine: &mut M, now: Span) {
        machine.pass_time(now);
    }

    fn is_read(op: &M::Op, _answer: Option<&M::Answer>) -> bool {
        M::default().read(op).is_some()
    }
}
