//! The Raft of another crate as a protocol, with the settings, clients and invariants of ours.

use std::marker::PhantomData;

use super::check::AllOfAdapter;
use super::explain;
use super::{Fact, LeaseGuard, Raft, RaftConfig, RaftParams, RaftReplica, RaftWorkload, Request, heal, view_rows};
use crate::kv::Store;
use seedstorm_base::ids::{NodeSet, Voters};
use seedstorm_base::time::Span;
use seedstorm_model::explain::{Explanation, RunRecord};
use seedstorm_model::process::RandomSource;
use seedstorm_model::property::ClusterView;
use seedstorm_model::protocol::{BugInfo, HealedTiming, ParamError, Protocol, Setup};
use seedstorm_model::view::{Row, ViewedNode};
use seedstorm_model::workload::Workload;

/// A node that another crate's Raft runs on. [`Adapted`] makes a protocol of it.
pub trait RaftAdapter: RaftReplica<Config = RaftConfig, Op = Request, Fact = Fact, Machine = Store> + 'static {
    /// [`Protocol::NAME`].
    const NAME: &'static str;
    /// [`Protocol::ABOUT`].
    const ABOUT: &'static str;
    /// Bugs of the adapter that can be injected. [`RaftConfig::bug`] names the one that is.
    const BUGS: &'static [BugInfo] = &[];

    /// Refuses the settings that the crate cannot follow.
    ///
    /// # Errors
    /// Returns the setting and the reason.
    fn check(_params: &RaftParams) -> Result<(), ParamError> {
        Ok(())
    }
}

/// The protocol of nodes that another crate's Raft runs on.
#[derive(Clone, Copy, Debug)]
pub struct Adapted<N>(PhantomData<N>);

impl<N: RaftAdapter> Protocol for Adapted<N> {
    type Node = N;
    type Checks = AllOfAdapter;
    type Workload = RaftWorkload;
    type Params = RaftParams;

    const NAME: &'static str = N::NAME;
    const ABOUT: &'static str = N::ABOUT;
    const BUGS: &'static [BugInfo] = N::BUGS;
    const NEED_DISKS: &'static [&'static str] = <Raft>::NEED_DISKS;
    const ROLES: &'static [&'static str] = <Raft>::ROLES;
    const FACTS: &'static [&'static str] = <Raft>::FACTS;
    const PROGRESS_FACTS: &'static [&'static str] = <Raft>::PROGRESS_FACTS;
    const LEADER_ROLE: Option<&'static str> = <Raft>::LEADER_ROLE;
    const ELECTED_FACT: &'static str = <Raft>::ELECTED_FACT;
    const COMMITTED_FACT: &'static str = <Raft>::COMMITTED_FACT;

    fn voters(node: &N) -> Option<Voters> {
        Some(node.raft().members.current().voters)
    }

    fn config(setup: &Setup<'_, RaftParams>) -> Result<RaftConfig, ParamError> {
        N::check(setup.params)?;
        if setup.params.lease != LeaseGuard::Promised {
            return Err(ParamError::new(
                "lease",
                "must be \"promised\": only the built-in Raft can wait for leases to expire",
            ));
        }
        let RaftParams { sync, priority, voting_only, .. } = setup.params;
        let own = [
            ("sync", !sync.is_each_write()),
            ("priority", !priority.is_empty()),
            ("voting_only", !voting_only.is_empty()),
        ];
        if let Some((field, _)) = own.iter().find(|(_, is_set)| *is_set) {
            return Err(ParamError::new(field, "only the built-in Raft has this setting; omit it"));
        }
        RaftConfig::new(setup)
    }

    fn view_rows(node: &ViewedNode<'_, N>, rows: &mut Vec<Row>) {
        *rows = view_rows::rows(node, None);
    }

    fn explain(run: &RunRecord<'_, N>) -> Option<Explanation> {
        Some(explain::explain(run, <RaftWorkload as Workload<N>>::to_history_op))
    }

    fn core(
        config: &RaftConfig,
        nodes: ClusterView<'_, N>,
        candidates: &NodeSet,
        _: &mut dyn RandomSource,
    ) -> Option<NodeSet> {
        heal::is_quorum_when_applied(config, nodes, candidates).then(|| candidates.clone())
    }

    fn bound(config: &RaftConfig, healed: &HealedTiming) -> Span {
        <Raft>::bound(config, healed)
    }
}
