//! The chance that a transaction of two-phase commit survives the loss of messages.

use serde_json::Value;

use super::TheoryInput;
use seedstorm_kernel::scenario::{Nodes, shared_policy};
use seedstorm_kernel::sim::config::LossOn;

/// With fewer accounts than this, transactions also abort because an account is locked or empty.
const MANY_ACCOUNTS: u64 = 10_000;

/// A transfer needs four messages for each participant: the work and its answer, the request to prepare and the vote.
const MESSAGES_PER_PARTICIPANT: f64 = 4.0;

/// Transfers between many accounts, on a network that loses messages between nodes and has no other faults. Clients do
/// not retry, because a retry could meet the locks of the attempt before it.
struct Transfers {
    /// The chance that a message arrives.
    arrives: f64,
    /// The chance that a transfer has each number of participants, from zero.
    participants: Vec<f64>,
    /// The share of the operations that are reads.
    reads: f64,
}

impl Transfers {
    fn of(input: &TheoryInput) -> Option<Self> {
        let scenario = &input.scenario;
        let Nodes::Groups(groups) = &scenario.nodes else { return None };
        let stated = |name: &str, default: u64| scenario.workload.get(name).and_then(Value::as_u64).unwrap_or(default);
        let (policy, _) = shared_policy(&scenario.workload).ok()?;
        let round_trip = (scenario.network.latency.upper() + scenario.disk.sync.upper()).as_secs() * 2.0;
        let timeout = input.time("/timeout")?;
        let is_covered = scenario.protocol == "two_phase"
            && policy.attempts == 1
            && input.has_only(&[])
            && scenario.faults.timeline.is_empty()
            && scenario.network.loss_on == LossOn::Nodes
            && scenario.network.duplicate.is_never()
            && stated("accounts", 0) >= MANY_ACCOUNTS
            && (stated("amount", 20) * stated("payees", 2)) as f64 <= input.number("/opening")?
            && round_trip < timeout
            && 3.0 * timeout < policy.timeout.as_secs();
        let (reads, transfers) = (stated("reads", 1) as f64, stated("transfers", 4) as f64);
        let nodes = groups.get("participant")?.members as usize;
        is_covered.then(|| Self {
            arrives: 1.0 - scenario.network.loss.as_fraction(),
            participants: participants(nodes, stated("payees", 2).max(1)),
            reads: reads / (reads + transfers).max(1.0),
        })
    }

    /// The chance that a transfer commits.
    fn commits(&self) -> f64 {
        let commits = |participants: usize| libm::pow(self.arrives, MESSAGES_PER_PARTICIPANT * participants as f64);
        self.participants.iter().enumerate().map(|(count, chance)| chance * commits(count)).sum()
    }
}

/// The chance of each number of participants, if a transfer has a payer and from 1 to `payees` payees, each on any of
/// these nodes.
fn participants(nodes: usize, payees: u64) -> Vec<f64> {
    let (mut so_far, mut chances) = (vec![0.0; nodes + 1], vec![0.0; nodes + 1]);
    so_far[1] = 1.0;
    for _ in 0..payees {
        for count in (1..=nodes).rev() {
            let is_new = (nodes - count + 1) as f64 / nodes as f64;
            so_far[count] = so_far[count] * count as f64 / nodes as f64 + so_far[count - 1] * is_new;
        }
        chances.iter_mut().zip(&so_far).for_each(|(chance, own)| *chance += own / payees as f64);
    }
    chances
}

/// The share of the transactions that commit.
pub(super) fn committed(input: &TheoryInput) -> Option<f64> {
    Some(Transfers::of(input)?.commits())
}

/// The share of the operations that succeed. A read needs two messages between nodes.
pub(super) fn without_retries(input: &TheoryInput) -> Option<f64> {
    let transfers = Transfers::of(input)?;
    let Transfers { arrives, reads, .. } = transfers;
    Some(reads * arrives * arrives + (1.0 - reads) * transfers.commits())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// With one payee, both accounts are on one node in a quarter of the transfers. With two payees, the chances of one,
    /// two and three participants are 1, 9 and 6 in 16.
    #[test]
    fn transfers_have_the_participants_of_their_accounts() {
        assert_eq!(participants(4, 1), [0.0, 0.25, 0.75, 0.0, 0.0]);
        assert_eq!(participants(4, 2), [0.0, 5.0 / 32.0, 21.0 / 32.0, 6.0 / 32.0, 0.0]);
    }
}
