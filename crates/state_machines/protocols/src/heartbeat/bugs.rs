//! Bugs that can be injected. Each is one condition at the place where the rule that it breaks is enforced.

use super::swim::SwimBug;
use crate::bug_table::joined;
use seedstorm_model::protocol::{BugInfo, Bugs};

/// A bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Bugs)]
pub(super) enum Bug {
    /// A paused node checks its peers before it has processed the messages that arrived meanwhile.
    #[bug(
        breaks("strong_accuracy"),
        reached = "any detector but SWIM; pauses longer than the shift or the timeout, and no other faults",
        source = "CASSANDRA-9183 (max local pause), as in scylladb/scylladb issue 957; restatedev/restate issue 5156"
    )]
    OwnPause,
    /// Any heartbeat makes its sender trusted, however old it is.
    #[bug(
        breaks("detection_bound"),
        reached = "crashes, and delays longer than the shift; \"passive\", \"active\" or \"hybrid\"",
        source = "Chen, Toueg and Aguilera, 2002, on common failure detectors; quickwit-oss/chitchat issue 132"
    )]
    StaleBeat,
    /// A node that was suspected once stays suspected forever, however many heartbeats it sends.
    #[bug(
        breaks("eventual_strong_accuracy", "eventual_weak_accuracy"),
        reached = "any detector but SWIM, and a suspicion that was wrong or whose node restarted",
        source = "edwardcapriolo/gossip issue 15: members that come back are taken to be dead"
    )]
    NeverAgain,
    /// The gap between heartbeats during an outage is recorded as a normal interval, so the next crash is detected
    /// late.
    #[bug(
        breaks("detection_bound", "strong_completeness"),
        reached = "\"phi\", and two crashes of one node",
        source = "CASSANDRA-3273; akka/akka-core pull request 25259: \"a long pause will skew the stats\""
    )]
    OutageLearned,
    /// A restarted node trusts every node that it has not heard from yet, because it has no statistics for them.
    #[bug(
        breaks("weak_completeness", "strong_completeness"),
        reached = "\"phi\", and a node that restarts while another is down",
        source = "akka/akka-core pull request 526 (issue 2182) and pull request 1029 (issue 2907)"
    )]
    UnheardIsWell,
    /// A node that is silent on one channel is suspected, although it is heard on the other.
    #[bug(
        breaks("strong_accuracy"),
        reached = "\"hybrid\", and single losses",
        source = "the union of two detectors adds their mistake rates; their intersection multiplies them"
    )]
    OneChannel,
}

/// All bugs, including those of SWIM, as scenarios and reports show them.
pub(super) const BUGS: &[BugInfo] = &joined::<{ Bug::BUGS.len() + SwimBug::BUGS.len() }>(Bug::BUGS, SwimBug::BUGS);
