//! A machine together with its clients' sessions.

use hashbrown::hash_table::Entry;
use serde::{Deserialize, Serialize};

use super::StateMachine;
use crate::lookup::Lookup;
use seedstorm_base::ids::{ClientId, OpId};

/// The replicated state: a machine and the sessions of its clients. It depends only on the applied commands and their
/// order.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(bound(
    serialize = "M: Serialize, M::Answer: Serialize",
    deserialize = "M: Deserialize<'de>, M::Answer: Deserialize<'de>"
))]
pub struct Replicated<M: StateMachine> {
    machine: M,
    sessions: Lookup<ClientId, Session<M::Answer>>,
}

/// The last command of a client that took effect.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Session<A> {
    n: u64,
    answer: A,
}

/// What a replica knows about an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SessionStatus<A> {
    /// It has not taken effect.
    Never,
    /// It is the client's last command that took effect, with this answer.
    Last(A),
    /// A later command of the client took effect. Whether this one did is no longer known; it cannot take effect any
    /// more.
    Past,
}

impl<M: StateMachine> Replicated<M> {
    /// The machine.
    #[must_use]
    pub fn machine(&self) -> &M {
        &self.machine
    }

    /// The machine, to tell it the time, and for bugs that are injected.
    #[doc(hidden)]
    pub fn machine_mut(&mut self) -> &mut M {
        &mut self.machine
    }

    /// Returns what is known about an operation.
    #[must_use]
    #[inline(always)]
    pub fn session_status(&self, id: OpId) -> SessionStatus<M::Answer> {
        match self.sessions.get(&id.client) {
            Some(session) if session.n > id.n => SessionStatus::Past,
            Some(session) if session.n == id.n => SessionStatus::Last(session.answer.clone()),
            _ => SessionStatus::Never,
        }
    }

    /// Applies a command, which takes effect unless it did before. Returns `None` if it is too late to be answered.
    pub fn apply(&mut self, id: OpId, op: &M::Op) -> Option<M::Answer> {
        self.execute_once(id, |machine| machine.apply(op)).cloned()
    }

    /// Records in the client's session that a command took effect which does not concern the machine.
    pub fn record_command(&mut self, id: OpId) {
        self.execute_once(id, |_| M::Answer::default());
    }

    /// Executes a command unless it took effect before. Returns `None` if it is too late to be answered.
    #[inline]
    #[doc(hidden)]
    pub fn execute_once(&mut self, id: OpId, execute: impl FnOnce(&mut M) -> M::Answer) -> Option<&M::Answer> {
        let (_, session) = match self.sessions.entry(&id.client) {
            Entry::Occupied(known) if known.get().1.n >= id.n => known.into_mut(),
            Entry::Occupied(known) => {
                let (_, session) = known.into_mut();
                *session = Session { n: id.n, answer: execute(&mut self.machine) };
                return Some(&session.answer);
            }
            Entry::Vacant(place) => {
                place.insert((id.client, Session { n: id.n, answer: execute(&mut self.machine) })).into_mut()
            }
        };
        (session.n == id.n).then_some(&session.answer)
    }

    /// Executes a command even if it took effect before.
    #[doc(hidden)]
    pub fn execute(&mut self, id: OpId, execute: impl FnOnce(&mut M) -> M::Answer) -> &M::Answer {
        &self.sessions.insert(id.client, Session { n: id.n, answer: execute(&mut self.machine) }).answer
    }

    /// A copy of the machine without sessions.
    #[doc(hidden)]
    pub fn without_sessions(&self) -> Self {
        Self { machine: self.machine.clone(), sessions: Lookup::default() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kv::{Answer, Key, Op, Store};

    fn id(n: u64) -> OpId {
        OpId { client: ClientId(1), n }
    }

    fn append(text: &str) -> Op {
        Op::Append(Key(0), text.into())
    }

    #[test]
    fn repeated_command_takes_effect_once_with_the_same_answer() {
        let mut state = Replicated::<Store>::default();
        assert_eq!(state.apply(id(3), &append("ab")), Some(Answer::Length(2)));
        assert_eq!(state.apply(id(3), &append("ab")), Some(Answer::Length(2)));
        assert_eq!(state.machine().get(Key(0)), Some("ab".into()));
    }

    #[test]
    fn late_command_never_takes_effect() {
        let mut state = Replicated::<Store>::default();
        state.apply(id(3), &append("new"));
        assert_eq!(state.apply(id(2), &append("old")), None);
        assert_eq!(state.session_status(id(2)), SessionStatus::Past);
        assert_eq!(state.machine().get(Key(0)), Some("new".into()));
    }

    #[test]
    fn recorded_command_is_answered_and_older_ones_are_too_late() {
        let mut state = Replicated::<Store>::default();
        state.record_command(id(3));
        assert_eq!(state.session_status(id(3)), SessionStatus::Last(Answer::Done));
        state.record_command(id(2));
        assert_eq!(
            (state.session_status(id(3)), state.apply(id(2), &append("a"))),
            (SessionStatus::Last(Answer::Done), None)
        );
        state.apply(id(4), &append("a"));
        assert_eq!(state.without_sessions().machine().get(Key(0)), Some("a".into()));
        assert_eq!(state.without_sessions().session_status(id(4)), SessionStatus::Never);
    }
}
