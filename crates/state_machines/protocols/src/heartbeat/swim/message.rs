//! Contents of messages between members.

use super::member_state::{MemberState, Update};
use seedstorm_model::process::NodeId;

/// What every SWIM message carries.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct SwimHeader {
    /// The probe that this message is part of, if any.
    pub probe: Option<Probe>,
    /// The sender's incarnation.
    pub incarnation: u32,
    /// The sender's view of the receiver, which may have to refute it.
    pub you: MemberState,
    /// Updates about other members: those to be spread, or all known states in an exchange of states.
    pub updates: Vec<Update>,
    /// Who suspects members in `updates`; only with Lifeguard.
    pub accusations: Vec<Accusation>,
}

/// A member has failed to reach another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Accusation {
    /// The suspicion.
    pub suspicion: Update,
    /// The member that probed it in vain.
    pub by: NodeId,
}

/// A member's check whether another one is alive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Probe {
    /// The member that probes.
    pub origin: NodeId,
    /// The member that must answer.
    pub target: NodeId,
    /// The current period of the member that probes.
    pub period: u64,
}
