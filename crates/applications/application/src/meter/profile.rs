//! Learns in a trial run which routes the load has, so that all cells of a sweep have the same ones.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use seedstorm_base::time::Time;
use serde::{Deserialize, Serialize};

use crate::settings::{Load, LoadKind, LoadRoute};

/// How many routes have metrics of their own.
const MOST_ROUTES: usize = 30;
/// How many are counted in order to find the busiest.
const MOST_COUNTED: usize = 2_000;
/// How many times of requests are kept.
const MOST_TIMES: usize = 256;

/// The traffic of a run without faults.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Profile {
    pub(crate) load: Load,
    /// When the requests of the load have begun, or every n-th one of many.
    pub(crate) request_times: Vec<Time>,
    /// The callers, callees and shapes of the HTTP/1 calls.
    pub(crate) http_calls: Vec<[String; 3]>,
    /// How many calls and handshakes there were between any services.
    pub(crate) round_trips: u64,
}

/// The requests of one kind.
#[derive(Clone, Default)]
struct Requests {
    count: u64,
    /// For each service and shape, how many there were and how many have failed.
    routes: BTreeMap<(String, Arc<str>), (u64, u64)>,
    times: Vec<Time>,
    /// How often every second one of the times was dropped.
    halvings: u32,
}

#[derive(Clone, Default)]
pub(super) struct Profiler {
    by_kind: [Requests; 3],
    http_calls: BTreeSet<[String; 3]>,
    pub(super) round_trips: u64,
    /// How many of the HTTP requests only ask whether a service is ready.
    pub(super) health_checks: u64,
}

impl Profiler {
    pub(super) fn add_http_call(&mut self, call: [&str; 3]) {
        let is_same_link = |known: &[String; 3]| known[..2] == call[..2];
        if self.http_calls.len() < MOST_COUNTED || !self.http_calls.iter().any(is_same_link) {
            self.http_calls.insert(call.map(str::to_owned));
        }
    }

    pub(super) fn add_request(&mut self, kind: LoadKind, route: (String, Arc<str>), began: Time, has_failed: bool) {
        let requests = &mut self.by_kind[kind as usize];
        if requests.count.trailing_zeros() >= requests.halvings {
            requests.times.push(began);
        }
        requests.count += 1;
        if requests.times.len() >= MOST_TIMES {
            requests.times = requests.times.iter().copied().step_by(2).collect();
            requests.halvings += 1;
        }
        // This keeps the frequent routes (Misra and Gries, 1982).
        if requests.routes.len() >= MOST_COUNTED {
            requests.routes.values_mut().for_each(|(count, _)| *count -= 1);
            requests.routes.retain(|_, (count, _)| *count > 0);
        }
        let (count, failed) = requests.routes.entry(route).or_default();
        (*count, *failed) = (*count + 1, *failed + u64::from(has_failed));
    }

    pub(super) fn profile(&self, tests: u64) -> Profile {
        // A test that sends HTTP requests uses the database only to prepare and to check them.
        let kind = match self.by_kind.each_ref().map(|requests| requests.count) {
            [http, database, undecoded] if http > self.health_checks || http >= database + undecoded => LoadKind::Http,
            [_, database, undecoded] if undecoded > database => LoadKind::Undecoded,
            _ => LoadKind::Database,
        };
        let requests = &self.by_kind[kind as usize];
        let mut rest: Vec<_> = requests.routes.iter().collect();
        let mut routes = Vec::new();
        let fails = |&(count, failed): &(u64, u64)| failed * 10 > count;
        while routes.len() < MOST_ROUTES
            && let Some(busiest) = (0..rest.len()).min_by_key(|&at| Reverse(rest[at].1.0))
        {
            let ((service, shape), counts) = rest.remove(busiest);
            routes.push(LoadRoute { service: service.clone(), shape: shape.to_string(), fails: fails(counts) });
        }
        Profile {
            load: Load { kind, routes, others_fail: rest.iter().any(|(_, counts)| fails(counts)), tests },
            request_times: requests.times.clone(),
            http_calls: self.http_calls.iter().cloned().collect(),
            round_trips: self.round_trips,
        }
    }
}
