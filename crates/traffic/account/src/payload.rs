//! The entries of an account for the script of its HTML report: numbers in columns, and each distinct text once.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use flate2::Compression;
use flate2::write::DeflateEncoder;
use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::json;
use seedstorm_base::time::Time;
use serde::Serialize;

use crate::entry::{Account, Entry, Kind};

/// `id` and `at` are differences to the entry before. The other times count from `at`, in nanoseconds. -1 means none.
#[derive(Default, Serialize)]
struct Columns<'a> {
    kinds: Vec<Kind>,
    texts: Vec<&'a str>,
    id: Vec<i64>,
    kind: Vec<i64>,
    at: Vec<i64>,
    until: Vec<i64>,
    node: Vec<i64>,
    peer: Vec<i64>,
    /// When a request arrived, when its response was sent, and when that arrived.
    arrived: Vec<i64>,
    answered: Vec<i64>,
    returned: Vec<i64>,
    text: Vec<i64>,
    outcome: Vec<i64>,
    protocol: Vec<i64>,
    port: Vec<i64>,
    is_bad: Vec<i64>,
    /// By the position of the entry.
    details: Vec<(usize, &'a [String])>,
    processes: Vec<(usize, Vec<i64>)>,
    faults: Vec<Fault<'a>>,
    omitted: u64,
}

#[derive(Serialize)]
struct Fault<'a> {
    position: usize,
    id: &'a str,
    nodes: Vec<u32>,
    links: Vec<[Vec<u32>; 2]>,
    isolation: Option<&'a str>,
    stops_nodes: bool,
}

impl<'a> Columns<'a> {
    fn of(entries: impl Iterator<Item = (usize, &'a Entry)>) -> Self {
        let (mut all, mut numbers, mut last) =
            (Self { kinds: Kind::ALL.into(), ..Self::default() }, BTreeMap::new(), (0, Time::ZERO));
        for (position, (id, entry)) in entries.enumerate() {
            let mut number = |text: &'a str| {
                *numbers.entry(text).or_insert_with(|| {
                    all.texts.push(text);
                    all.texts.len() as i64 - 1
                })
            };
            let (exchange, after) = (entry.exchange.as_deref(), |time: Option<Time>| {
                time.map_or(-1, |it| it.0.saturating_sub(entry.at.0) as i64)
            });
            let (response, lane) = (exchange.and_then(|it| it.response.as_ref()), |node: Option<NodeId>| {
                node.map_or(-1, |it| it.0.into())
            });
            all.text.push(number(&entry.text));
            all.outcome.push(number(&entry.outcome));
            all.protocol.push(number(exchange.map_or("", |it| it.protocol)));
            let processes = exchange.and_then(|it| it.processes.as_ref());
            all.processes.extend(processes.map(|[from, to]| (position, vec![number(from), number(to)])));
            all.id.push((id - last.0) as i64);
            all.kind.push(entry.kind as i64);
            all.at.push(entry.at.0 as i64 - last.1.0 as i64);
            all.until.push(after(entry.until));
            all.node.push(lane(entry.node));
            all.peer.push(lane(entry.peer()));
            all.arrived.push(after(exchange.and_then(|it| it.arrived)));
            all.answered.push(after(response.map(|it| it.sent)));
            all.returned.push(after(response.and_then(|it| it.arrived)));
            all.port.push(exchange.map_or(-1, |it| it.port.into()));
            all.is_bad.push(entry.is_bad.into());
            all.details.extend((!entry.details.is_empty()).then_some((position, &entry.details[..])));
            all.faults.extend(entry.impact.as_deref().map(|impact| {
                let listed = |nodes: &NodeSet| nodes.iter().map(|node| node.0).collect();
                let links = impact.links.iter().map(|link| link.each_ref().map(listed)).collect();
                let (nodes, isolation) = (listed(&impact.nodes), impact.isolation.as_deref());
                Fault { position, id: &impact.id, nodes, links, isolation, stops_nodes: impact.stops_nodes }
            }));
            last = (id, entry.at);
        }
        all
    }
}

impl Account {
    /// Encodes the entries as deflated JSON in base 64. If that would have more than `most_bytes`, early entries are
    /// left out, except for faults and for those with these indices. Data of other protocols needs such an index.
    #[must_use]
    pub fn packed(&self, kept: &BTreeSet<usize>, most_bytes: usize) -> String {
        let mut first = 0;
        loop {
            let is_kept = |&(index, entry): &(usize, &Entry)| {
                index >= first && entry.kind != Kind::Data || entry.kind == Kind::Fault || kept.contains(&index)
            };
            let mut columns = Columns::of(self.entries.iter().enumerate().filter(is_kept));
            let is_omitted = |it: &(usize, &Entry)| !is_kept(it) && it.1.kind != Kind::Data;
            columns.omitted = self.omitted + self.entries.iter().enumerate().filter(is_omitted).count() as u64;
            let mut deflate = DeflateEncoder::new(Vec::new(), Compression::new(3));
            let written = deflate.write_all(json::to_string(&columns).as_bytes()).and_then(|()| deflate.finish());
            let text = STANDARD.encode(written.unwrap_or_default());
            if text.len() <= most_bytes || first == self.entries.len() {
                return text;
            }
            let left = self.entries.len() - first;
            first = self.entries.len() - (left * (most_bytes >> 10) / (text.len() >> 10).max(1) * 9 / 10).min(left - 1);
        }
    }
}
