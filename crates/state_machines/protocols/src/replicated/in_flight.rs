//! How a leader handles clients' commands, independently of the protocol.

use super::{Replicated, SessionStatus, StateMachine};
use seedstorm_base::ids::{ClientId, OpId};
use seedstorm_kv::lookup::Lookup;

/// Each client's last command that the leader has added to its log. A command is answered once, when it is applied. If
/// each retry were added to the log again, clients that wait for a slow log would slow it down further.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct InFlightCommands {
    last: Lookup<ClientId, u64>,
}

/// How a leader handles a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RequestStatus<A> {
    /// The command is added to the log.
    New,
    /// The command is already in the log and is answered when it is applied.
    InFlight,
    /// The command took effect before, with this answer.
    Completed(A),
    /// The client has already sent a later command and does not wait for this one.
    Superseded,
}

impl InFlightCommands {
    /// Decides how to handle a command, and records it if it is added to the log. `state` is the state applied so
    /// far.
    pub fn classify<M: StateMachine>(&mut self, id: OpId, state: &Replicated<M>) -> RequestStatus<M::Answer> {
        match state.session_status(id) {
            SessionStatus::Never if self.track(id) => RequestStatus::New,
            SessionStatus::Never => RequestStatus::InFlight,
            SessionStatus::Last(answer) => RequestStatus::Completed(answer),
            SessionStatus::Past => RequestStatus::Superseded,
        }
    }

    /// Records a command that is added to the log. Returns whether it is later than all previous ones of its client.
    pub fn track(&mut self, id: OpId) -> bool {
        self.last.raise(id.client, id.n)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kv::{Key, Op, Store};

    fn id(n: u64) -> OpId {
        OpId { client: ClientId(4), n }
    }

    #[test]
    fn command_is_logged_once_and_then_answered_from_the_session() {
        let (mut in_flight, mut state) = (InFlightCommands::default(), Replicated::<Store>::default());
        assert_eq!(in_flight.classify(id(0), &state), RequestStatus::New);
        assert_eq!(in_flight.classify(id(0), &state), RequestStatus::InFlight);
        assert_eq!(in_flight.classify(id(2), &state), RequestStatus::New);
        assert_eq!(in_flight.classify(id(1), &state), RequestStatus::InFlight, "an older command is too late");
        assert_eq!(
            in_flight.classify(id(2), &state),
            RequestStatus::InFlight,
            "the older one does not replace the latest"
        );
        let answer = state.apply(id(2), &Op::Append(Key(0), "ab".into())).unwrap();
        assert_eq!(in_flight.classify(id(2), &state), RequestStatus::Completed(answer));
        assert_eq!(in_flight.classify(id(1), &state), RequestStatus::Superseded);
    }
}
