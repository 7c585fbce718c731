//! The limits on everything that applies without a fault: the network, disks, clocks and timeouts.

use std::collections::BTreeMap;

use seedstorm_base::distribution::Distribution;
use seedstorm_base::ids::Endpoint;
use seedstorm_base::rng::Ratio;
use seedstorm_base::time::Span;
use seedstorm_kernel::scenario::Scenario;
use seedstorm_kernel::sim::config::{LinkConfig, NetworkConfig};
use seedstorm_model::fault::{FixedFate, MessageOverride};

/// Returns whether no setting of `new` is harsher than in `old`.
pub(super) fn is_no_harsher(new: &Scenario, old: &Scenario) -> bool {
    // Removing a node or a client renumbers the links and the fixed messages, and changes none of their values.
    let is_renumbered = new.nodes != old.nodes || new.workload.get("clients") != old.workload.get("clients");
    // `settle` is the timeout for recovery. Zero does not shorten it, but skips that check.
    let keeps_timeouts = new.params == old.params && (new.settle == old.settle || new.settle == Some(Span::ZERO));
    keeps_timeouts
        && is_within(&new.disk.sync, &old.disk.sync)
        && is_within(&new.node.service, &old.node.service)
        && new.clock.drift_ppm <= old.clock.drift_ppm
        && new.clock.offset <= old.clock.offset
        && allows_network(&new.network, &old.network)
        && (is_renumbered || allows_links(&new.network, &old.network) && allows_messages(new, old))
}

/// Returns whether the range of `new` lies within that of `old`.
pub(super) fn is_within(new: &Distribution, old: &Distribution) -> bool {
    old.lower() <= new.lower() && new.upper() <= old.upper()
}

fn is_at_most(new: Ratio, old: Ratio) -> bool {
    new.as_fraction() <= old.as_fraction()
}

fn allows_network(new: &NetworkConfig, old: &NetworkConfig) -> bool {
    is_within(&new.latency, &old.latency)
        && is_at_most(new.loss, old.loss)
        && is_at_most(new.duplicate, old.duplicate)
        && (new.fifo || !old.fifo)
        && zone_latencies(new).zip(zone_latencies(old)).all(|(new, old)| new <= old)
}

/// The longest latency between each pair of zones.
fn zone_latencies(network: &NetworkConfig) -> impl Iterator<Item = Span> {
    let pairs = network.zones.keys().flat_map(|from| network.zones.keys().map(move |to| (from, to)));
    pairs.map(|(from, to)| network.latency_between(from, to).unwrap_or(network.latency).upper())
}

/// A link that loses its own settings gets those of the whole network, which may be worse.
fn allows_links(new: &NetworkConfig, old: &NetworkConfig) -> bool {
    let longest = zone_latencies(new).fold(new.latency.upper(), Span::max);
    let may_be_removed = |link: &LinkConfig| {
        link.latency.is_none_or(|latency| longest <= latency.upper())
            && link.loss.is_none_or(|loss| is_at_most(new.loss, loss))
            && link.duplicate.is_none_or(|duplicate| is_at_most(new.duplicate, duplicate))
            && (new.capacity.is_none() || link.capacity.is_none())
            && (new.fifo || link.fifo != Some(true))
    };
    new.links == old.links || new.links.is_empty() && old.links.iter().all(may_be_removed)
}

/// A message that was not fixed before has the fate that a run drew for it, and from then on its delay must not grow.
/// A fixed delay bypasses the queue of its link, so a network that keeps messages in order gets no new ones.
fn allows_messages(new: &Scenario, old: &Scenario) -> bool {
    fn key(fixed: &MessageOverride) -> ([u64; 2], &str, u64) {
        ([fixed.from, fixed.to].map(|end| Endpoint::from(end).word()), &fixed.kind, fixed.nth)
    }
    let is_ordered = new.network.fifo || new.network.links.iter().any(|link| link.fifo == Some(true));
    let mut old_fates = BTreeMap::<_, Vec<FixedFate>>::new();
    for fixed in &old.faults.messages {
        old_fates.entry(key(fixed)).or_default().push(fixed.fate);
    }
    new.faults.messages.iter().all(|fixed| match old_fates.get(&key(fixed)) {
        None => !is_ordered || fixed.fate == FixedFate::Drop,
        Some(fates) if is_ordered => fates.contains(&fixed.fate),
        Some(fates) => fates.iter().any(|&old| is_no_later(fixed.fate, old)),
    })
}

fn is_no_later(new: FixedFate, old: FixedFate) -> bool {
    match (new, old) {
        (FixedFate::Deliver(new), FixedFate::Deliver(old)) => new <= old,
        (FixedFate::Twice(first, second), FixedFate::Twice(old_first, old_second)) => {
            first <= old_first && second <= old_second
        }
        _ => new == old,
    }
}
