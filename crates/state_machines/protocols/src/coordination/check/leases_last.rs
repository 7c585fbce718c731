//! **Leases last**: a lease does not end while its holder may count on it. The holder knows only when it asked for the
//! last renewal that was answered, so that is when the time begins; and clocks drift.
//!
//! Whether a lease has ended is read from the replicas, at the end of the first turn in which one of them no longer has
//! it. Leases that a client revoked are left out. Each lease is granted once.

use std::collections::{BTreeMap, BTreeSet};

use crate::coordination::{Answer, Coordination, CoordinationConfig, LeaseId, Op, Reply};
use crate::raft::Request;
use crate::replicated::Replica;
use seedstorm_base::time::Span;
use seedstorm_history::operations::History;
use seedstorm_model::property::{ClusterLayout, Evaluation, EventContext, Evidence, NodeView, Property, Time};

/// The invariant; see the module documentation.
#[derive(Debug)]
pub struct LeasesLast {
    max_drift_ppm: u64,
    /// When each lease was first found to have ended.
    ended: BTreeMap<LeaseId, Time>,
    /// For each node: its boot number, and its leases after its last turn, in order.
    held: Vec<(u32, Vec<LeaseId>)>,
}

impl Property<Coordination> for LeasesLast {
    const NAME: &'static str = "leases_last";
    const ABOUT: &'static str =
        "a lease lasts for its full TTL, counted from when its holder requested the last renewal";

    fn new(config: &CoordinationConfig, layout: &ClusterLayout) -> Self {
        let held = vec![(0, Vec::new()); layout.len() as usize];
        Self { max_drift_ppm: config.params.service.max_drift_ppm, ended: BTreeMap::new(), held }
    }

    #[inline]
    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, Coordination>) -> Evaluation {
        let (life, held) = &mut self.held[at.node.index()];
        let machine = view.state.state().machine();
        if *life != at.life || !machine.leases().eq(held.iter().copied()) {
            let now: Vec<LeaseId> = machine.leases().collect();
            // A restarted node begins with an old state.
            for &lease in held.iter().filter(|lease| *life == at.life && now.binary_search(lease).is_err()) {
                self.ended.entry(lease).or_insert(at.now);
            }
            (*life, *held) = (at.life, now);
        }
        Evaluation::Skip
    }

    fn on_history(&mut self, now: Time, history: &History<Request<Op>, Reply>) -> (Time, Evaluation) {
        let mut granted = BTreeSet::new();
        let mut left_out = BTreeSet::new();
        for operation in &history.operations {
            match operation.op {
                // If it had ended before, its holder did not end it.
                Request::Operation(Op::Revoke(lease))
                    if operation.reply != Some(Reply::Answer(Answer::NoLease(lease))) =>
                {
                    left_out.insert(lease);
                }
                Request::Operation(Op::Grant(lease, _)) if !granted.insert(lease) => drop(left_out.insert(lease)),
                _ => {}
            }
        }
        let mut evaluation = Evaluation::Skip;
        for operation in &history.operations {
            let Request::Operation(Op::Grant(lease, _) | Op::KeepAlive(lease)) = operation.op else { continue };
            let Some(Reply::Answer(Answer::Lease(lasts))) = operation.reply else { continue };
            if left_out.contains(&lease) {
                continue;
            }
            let on_fastest_clock = u128::from(lasts.0) * 1_000_000 / u128::from(1_000_000 + self.max_drift_ppm);
            let until = operation.invoked + Span(on_fastest_clock as u64);
            match self.ended.get(&lease) {
                Some(&ended) if operation.invoked < ended && ended < until => {
                    let evidence = Evidence::new("a lease ended while its holder could count on it");
                    let evidence = evidence.value("lease", lease).value("renewed by", operation.id);
                    return (ended, evidence.value("until", until).value("ended", ended).into());
                }
                _ => evaluation = Evaluation::Held,
            }
        }
        (now, evaluation)
    }
}
