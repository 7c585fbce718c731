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
    /// For each service and shape, how many there were and whether any has failed.
    routes: BTreeMap<(String, Arc<str>), (u64, bool)>,
    times: Vec<Time>,
    /// How often every second one of the times was dropped.
    halvings: u32,
}

#[derive(Clone, Default)]
pub(super) struct Profiler {
    by_kind: [Requests; 3],
    http_calls: BTreeSet<[String; 3]>,
    pub(super) round_trips: u64,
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
        let (count, fails) = requests.routes.entry(route).or_default();
        (*count, *fails) = (*count + 1, *fails || has_failed);
    }

    pub(super) fn profile(&self, tests: u64) -> Profile {
        // A test that sends HTTP requests uses the database only to prepare and to check them.
        let kind = match self.by_kind.each_ref().map(|requests| requests.count) {
            [0, database, undecoded] if undecoded > database => LoadKind::Undecoded,
            [0, database, _] if database > 0 => LoadKind::Database,
            _ => LoadKind::Http,
        };
        let requests = &self.by_kind[kind as usize];
        let mut rest: Vec<_> = requests.routes.iter().collect();
        let mut routes = Vec::new();
        while routes.len() < MOST_ROUTES
            && let Some(busiest) = (0..rest.len()).min_by_key(|&at| Reverse(rest[at].1.0))
        {
            let ((service, shape), &(_, fails)) = rest.remove(busiest);
            routes.push(LoadRoute { service: service.clone(), shape: shape.to_string(), fails });
        }
        Profile {
            load: Load { kind, routes, others_fail: rest.iter().any(|(_, (_, fails))| *fails), tests },
            request_times: requests.times.clone(),
            http_calls: self.http_calls.iter().cloned().collect(),
            round_trips: self.round_trips,
        }
    }
}
