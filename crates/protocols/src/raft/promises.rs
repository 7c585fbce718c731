//! The promises of Raft that settings and lost disks give up.

use super::RaftConfig;
use seedstorm_base::ids::Voters;
use seedstorm_model::protocol::GivenUp;

/// The properties that need disks to remember: first votes and terms, then entries.
pub(super) const NEED_DISKS: &[&str] = &[
    "one_vote_per_term",
    "election_safety",
    "log_matching",
    "monotone_terms",
    "committed_durable",
    "leader_completeness",
    "state_machine_safety",
    "snapshot_faithful",
    "fresh_reads",
    "exactly_once",
    "replicas_equal",
    "linearizable",
    "session_order",
    "changes_done",
];

/// Those of them that need the entries.
const NEED_LOGS: &[&str] = NEED_DISKS.split_at(3).1;

impl RaftConfig {
    /// See [`Protocol::gives_up`](seedstorm_model::protocol::Protocol::gives_up).
    pub(super) fn gives_up(&self) -> Vec<GivenUp> {
        let mut all = Vec::new();
        if !self.params.sync.is_each_write() {
            all.push(GivenUp::by("sync", "confirmed writes survive crashes of machines", NEED_LOGS));
        }
        if self.initial.has_quorum(self.voting_only()) {
            all.push(GivenUp::by("voting_only", "any majority can serve clients", &[]));
        }
        all
    }

    /// What these settings give up if they are those of a service on Raft, under this name.
    #[cfg(feature = "all")]
    pub(crate) fn gives_up_as(&self, name: &str) -> Option<GivenUp> {
        let promise = "what the coordination service has recorded survives crashes of machines";
        (!self.params.sync.is_each_write()).then(|| GivenUp::by(&format!("{name}.sync"), promise, NEED_LOGS))
    }

    pub(super) fn voting_only(&self) -> Voters {
        self.params.voting_only.iter().collect()
    }
}
