//! What one run of an application has measured on the network. Its size does not depend on the number of requests.

use std::collections::BTreeMap;

use seedstorm_base::time::Span;

use crate::property::measure::Quantile;

/// The durations in one bucket agree in this many leading bits, so they differ by less than 0.4 %.
const PRECISION_BITS: u32 = 9;

/// Durations, in buckets whose width grows with their value.
#[derive(Clone, Debug, Default)]
pub struct Histogram(BTreeMap<u64, Bucket>);

#[derive(Clone, Copy, Debug, Default)]
struct Bucket {
    count: u64,
    sum: u128,
}

impl Histogram {
    /// Adds a duration.
    pub fn add(&mut self, Span(nanos): Span) {
        let dropped = (u64::BITS - nanos.leading_zeros()).saturating_sub(PRECISION_BITS);
        let bucket = self.0.entry(nanos >> dropped << dropped).or_default();
        bucket.count += 1;
        bucket.sum += u128::from(nanos);
    }

    /// The mean in nanoseconds and the count of each bucket, in ascending order.
    #[must_use]
    pub fn buckets(&self) -> Vec<[u64; 2]> {
        self.0.values().map(|it| [(it.sum / u128::from(it.count)) as u64, it.count]).collect()
    }
}

/// The requests of the load to one route, or to all.
#[derive(Clone, Debug, Default)]
pub struct RequestStats {
    /// How many there were.
    pub count: u64,
    /// How many got a response that is no error of the server.
    pub succeeded: u64,
    /// How many further ones the end of the load has cut off. Only their calls are counted.
    pub cut_off: u64,
    /// The latencies of those that got any response.
    pub answered: Histogram,
    /// How long the client has waited for those that it gave up.
    pub abandoned: Histogram,
    /// The longest time in which some were waiting or failing, and none succeeded.
    pub longest_gap: Option<Quantile<Span>>,
    /// For how long they kept waiting or failing after the last outage.
    pub recovery: Option<Quantile<Span>>,
    /// How many calls they have caused, by the service that was called.
    pub calls: BTreeMap<String, u64>,
}

/// The TCP connections from one service to another.
#[derive(Clone, Debug, Default)]
pub struct LinkStats {
    /// How many were attempted or used.
    pub connections: u64,
    /// How many of them were refused.
    pub refused: u64,
    /// How many the other side has reset, or has closed without an answer.
    pub reset: u64,
    /// How many calls they have carried. A failed attempt to connect counts as one.
    pub calls: u64,
    /// On those that are not decoded: the times from the client's data to the first byte of an answer.
    pub first_answer: Histogram,
}

/// The measurements of one run.
#[derive(Clone, Debug, Default)]
pub struct WireMetrics {
    /// Whether the load is seedstorm's own clients, which have their own metrics.
    pub has_clients: bool,
    /// Whether the requests of the load are decoded. Otherwise an answer may be an error.
    pub is_decoded: bool,
    /// The services that keep running and are no part of the load.
    pub servers: Vec<String>,
    /// All requests of the load. Its calls include those in the background.
    pub all: RequestStats,
    /// The requests by the names of their routes.
    pub routes: Vec<(String, RequestStats)>,
    /// The calls that no open request has caused, by the service that was called.
    pub background: BTreeMap<String, u64>,
    /// All connections of the load.
    pub of_load: LinkStats,
    /// The connections by the names of the caller and the callee.
    pub links: Vec<([String; 2], LinkStats)>,
    /// How many tests have passed, and how many there are.
    pub tests: [u64; 2],
    /// How many faults have stopped a service or cut a link.
    pub outages: u64,
    /// Whether the load was killed at its time limit.
    pub has_timed_out: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_histogram_stays_small_and_keeps_the_total() {
        let mut histogram = Histogram::default();
        (0..100_000).for_each(|n| histogram.add(Span::us(100_000 + n)));
        let buckets = histogram.buckets();
        assert!(buckets.len() <= 257 && buckets.windows(2).all(|it| it[1][0] - it[0][0] < it[0][0] / 250));
        assert_eq!(buckets.iter().map(|[mean, count]| mean * count).sum::<u64>(), 149_999_500 * 100_000);
    }
}
