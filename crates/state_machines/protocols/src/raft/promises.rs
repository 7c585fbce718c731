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
            let promise = "acknowledged writes survive machine crashes";
            all.push(GivenUp::by("sync", promise, &["committed_durable"]).after_data_loss(NEED_LOGS));
        }
        if self.initial.has_quorum(self.voting_only()) {
            all.push(GivenUp::by("voting_only", "any majority can serve clients", &[]));
        }
        all
    }

    /// What these settings give up as those of a coordination service, in this section. `dependent` are the properties
    /// that rely on what the service has recorded.
    #[cfg(feature = "all")]
    pub(crate) fn gives_up_as(&self, section: &str, dependent: &[&'static str]) -> Vec<GivenUp> {
        let mut all = self.gives_up();
        for given_up in &mut all {
            given_up.setting.insert_str("params.".len(), &format!("{section}."));
            if !given_up.after_data_loss.is_empty() {
                given_up.promise = "the data of the coordination service survives machine crashes";
                given_up.after_data_loss.extend(dependent);
            }
        }
        all
    }

    pub(super) fn voting_only(&self) -> Voters {
        self.params.voting_only.iter().collect()
    }
}
