//! The protocols that come with seedstorm, ready to run.
//!
//! The scheduler is generic over the protocol, so it is compiled once for each. That happens here, and nowhere else: an
//! edit of a command or a report does not repeat it.

use seedstorm_kernel::runner::{ProtocolRunner, Runner};
use seedstorm_protocols::{
    checkpoint::Worker, coordination::Coordination, heartbeat::Heartbeat, multi_paxos::MultiPaxos, paxos::Paxos,
    primary_backup::PrimaryBackup, raft::Raft, ring::Ring, rumor::Rumor, service::Service, three_phase::ThreePhase,
    two_phase::TwoPhase,
};

/// The protocols that come with seedstorm.
///
/// It is a `static`, so that they are compiled in this crate. With a `const`, every program that uses it would compile
/// them again.
pub static BUILT_IN: &[&dyn Runner] = &[
    ProtocolRunner::<Paxos>::NEW,
    ProtocolRunner::<MultiPaxos>::NEW,
    ProtocolRunner::<Raft>::NEW,
    ProtocolRunner::<Coordination>::NEW,
    ProtocolRunner::<PrimaryBackup>::NEW,
    ProtocolRunner::<Worker>::NEW,
    ProtocolRunner::<Ring>::NEW,
    ProtocolRunner::<Service>::NEW,
    ProtocolRunner::<TwoPhase>::NEW,
    ProtocolRunner::<ThreePhase>::NEW,
    ProtocolRunner::<Heartbeat>::NEW,
    ProtocolRunner::<Rumor>::NEW,
];
