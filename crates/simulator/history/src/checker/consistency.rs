//! Weaker promises about registers than linearizability: sequential and causal consistency. Neither knows real time.
//! They hold for all registers together, not for each by itself.
//!
//! - **Sequential** (Lamport, "How to make a multiprocessor computer that correctly executes multiprocess programs",
//!   1979): one order of all operations explains the reads, and contains those of each client in their order. This is
//!   searched for.
//! - **Causal**: no read returns a value that its client can know to be overwritten. What a client can know are its own
//!   operations, those whose writes it has read, and so on. If no value is written twice, a few patterns decide this
//!   (Bouajjani and others, "On verifying causal consistency", 2017, where it is called CC). Causal memory (Ahamad and
//!   others, 1995) promises more: that each client sees writes without a cause in one order.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use super::Anomaly;
use super::{Initial, Operation, name_in};
use crate::{ReadError, Value};

/// A promise about registers; weaker ones first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Consistency {
    /// No read returns what its client can know to be overwritten.
    Causal,
    /// Some order of all operations explains the reads, with those of each client in order.
    Sequential,
}

impl Consistency {
    /// Both promises, by name.
    pub const ALL: [(&'static str, Self); 2] = [("causal", Self::Causal), ("sequential", Self::Sequential)];
}

impl fmt::Display for Consistency {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(name_in(&Self::ALL, *self))
    }
}

/// An operation on a register.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step<'a> {
    Read(&'a Value),
    Write(&'a Value),
}

/// What a client did, in order: the operation, its register, and whether it certainly took effect.
type Client<'a> = Vec<(usize, &'a Option<Value>, Step<'a>, bool)>;

/// The operations of each client. Reads without an answer are left out.
fn clients(operations: &[Operation]) -> Result<Vec<Client<'_>>, ReadError> {
    let mut clients: BTreeMap<&Value, Client<'_>> = BTreeMap::new();
    for (place, operation) in operations.iter().enumerate() {
        let is_certain = operation.returned.is_some();
        let step = match &*operation.f {
            "write" => Step::Write(&operation.input),
            "read" if is_certain => Step::Read(&operation.output),
            "read" => continue,
            f => {
                let message = format!("{f}: only read and write can be checked without real-time order");
                return Err(ReadError { line: operation.line, column: None, message });
            }
        };
        clients.entry(&operation.process).or_default().push((place, &operation.key, step, is_certain));
    }
    Ok(clients.into_values().collect())
}

/// Checks reads and writes of registers, given what each held at first. Returns what is wrong, or `None` if the search
/// for an order reached its limit.
///
/// # Errors
/// If there are other operations, or, for causal consistency, if a value is written to a register twice.
pub fn check_consistency_from(
    initial: &Initial,
    consistency: Consistency,
    operations: &[Operation],
) -> Result<Option<Vec<Anomaly>>, ReadError> {
    let clients = clients(operations)?;
    match consistency {
        Consistency::Sequential => Ok(sequential(&clients, initial)),
        Consistency::Causal => causal(&clients, initial, operations).map(Some),
    }
}

/// Maximum number of configurations that the search stores.
const MAX_CONFIGURATIONS: usize = 2_000_000;

/// Searches for an order. Reads that fit the current state take effect at once, since they change nothing.
fn sequential(clients: &[Client<'_>], initial: &Initial) -> Option<Vec<Anomaly>> {
    type Held<'a> = BTreeMap<&'a Option<Value>, &'a Value>;
    let mut known: BTreeSet<(Vec<usize>, Held<'_>)> = BTreeSet::new();
    let mut left: Vec<(Vec<usize>, Held<'_>)> = vec![(vec![0; clients.len()], BTreeMap::new())];
    let mut furthest: (usize, Vec<usize>) = (0, vec![0; clients.len()]);
    while let Some((mut places, held)) = left.pop() {
        for (client, place) in clients.iter().zip(&mut places) {
            while let Some((_, key, Step::Read(value), _)) = client.get(*place)
                && held.get(key).copied().unwrap_or_else(|| initial.of(key.as_ref())) == *value
            {
                *place += 1;
            }
        }
        let must = |(client, &place): (&Client<'_>, &usize)| client[place..].iter().any(|step| step.3);
        if !clients.iter().zip(&places).any(must) {
            return Some(Vec::new());
        }
        if !known.insert((places.clone(), held.clone())) {
            continue;
        }
        if known.len() > MAX_CONFIGURATIONS {
            return None;
        }
        let done = places.iter().sum();
        if done >= furthest.0 {
            furthest = (done, places.clone());
        }
        for (n, client) in clients.iter().enumerate() {
            let Some(&(_, key, Step::Write(value), is_certain)) = client.get(places[n]) else { continue };
            let mut next = places.clone();
            next[n] += 1;
            if !is_certain {
                left.push((next.clone(), held.clone()));
            }
            let mut after = held.clone();
            after.insert(key, value);
            left.push((next, after));
        }
    }
    let stuck = clients.iter().zip(&furthest.1).filter_map(|(client, &place)| client.get(place)).map(|step| step.0);
    let about = "no order of all operations explains the reads";
    Some(vec![anomaly("no-order", about, "the best order ends before these operations", stuck.collect())])
}

/// How many operations of each client an operation can know of, itself included.
type Past = Vec<usize>;

/// An operation: its client, and its place among those of the client.
type Spot = (usize, usize);

/// What is known about who could know what.
struct Causes<'a> {
    clients: &'a [Client<'a>],
    initial: &'a Initial,
    /// The write of each value of each register.
    writers: BTreeMap<(&'a Option<Value>, &'a Value), Spot>,
    /// The writes of each client to each register, by their places.
    writes: BTreeMap<(&'a Option<Value>, usize), Vec<usize>>,
    /// The past of each operation so far.
    pasts: Vec<Vec<Past>>,
}

fn causal(clients: &[Client<'_>], initial: &Initial, operations: &[Operation]) -> Result<Vec<Anomaly>, ReadError> {
    let mut causes = Causes::new(clients, initial, operations)?;
    loop {
        let mut has_moved = false;
        for (n, client) in clients.iter().enumerate() {
            while let Some(&(place, key, step, _)) = client.get(causes.pasts[n].len()) {
                let mut past = causes.pasts[n].last().cloned().unwrap_or_else(|| vec![0; clients.len()]);
                if let Step::Read(value) = step {
                    match causes.read(place, key, value, &mut past) {
                        Ok(true) => {}
                        Ok(false) => break,
                        Err(anomaly) => return Ok(vec![anomaly]),
                    }
                }
                past[n] = causes.pasts[n].len() + 1;
                causes.pasts[n].push(past);
                has_moved = true;
            }
        }
        let mut waiting = clients.iter().zip(&causes.pasts).filter_map(|(client, pasts)| client.get(pasts.len()));
        if !has_moved {
            let about = "reads and writes cause each other in a cycle";
            let who: Vec<usize> = waiting.map(|step| step.0).collect();
            return Ok(if who.is_empty() { Vec::new() } else { vec![anomaly("cyclic-causality", about, about, who)] });
        }
        if waiting.next().is_none() {
            return Ok(Vec::new());
        }
    }
}

impl<'a> Causes<'a> {
    fn new(clients: &'a [Client<'a>], initial: &'a Initial, operations: &[Operation]) -> Result<Self, ReadError> {
        let (mut writers, mut writes) = (BTreeMap::new(), BTreeMap::<_, Vec<usize>>::new());
        for (n, client) in clients.iter().enumerate() {
            for (at, &(place, key, step, _)) in client.iter().enumerate() {
                let Step::Write(value) = step else { continue };
                writes.entry((key, n)).or_default().push(at);
                if let Some((other, before)) = writers.insert((key, value), (n, at)) {
                    let line = operations[clients[other][before].0].line;
                    let message = format!(
                        "{value} was already written in line {line}; the values of a register must be unique, so that \
                         each read identifies its write"
                    );
                    return Err(ReadError { line: operations[place].line, column: None, message });
                }
            }
        }
        Ok(Self { clients, initial, writers, writes, pasts: vec![Vec::new(); clients.len()] })
    }

    /// Adds the past of the write whose value was read. Returns whether that is known already.
    fn read(&self, place: usize, key: &Option<Value>, value: &Value, past: &mut Past) -> Result<bool, Anomaly> {
        let is_initial = value == self.initial.of(key.as_ref());
        if is_initial && self.later_write(key, None, past).is_none() {
            return Ok(true);
        }
        let source = self.writers.get(&(key, value)).copied();
        if source.is_none() && !is_initial {
            let sentence = format!("a read returned {value}, which was never written");
            return Err(anomaly("thin-air-read", "a value was read that no client wrote", &sentence, vec![place]));
        }
        if let Some((by, at)) = source {
            let Some(of_write) = self.pasts[by].get(at) else { return Ok(false) };
            past.iter_mut().zip(of_write).for_each(|(own, other)| *own = (*own).max(*other));
        }
        let Some((by, at)) = self.later_write(key, source, past) else { return Ok(true) };
        let sentence = format!("a read returned {value}, although its client could know of a later write");
        let who = vec![self.clients[by][at].0, place];
        Err(anomaly("stale-read", "a read returned what was overwritten", &sentence, who))
    }

    /// A write in this past that came after the one that was read.
    fn later_write(&self, key: &Option<Value>, source: Option<Spot>, past: &Past) -> Option<Spot> {
        // Of each client, the last write counts: it follows the others.
        let last = |(client, &until): (usize, &usize)| {
            let all = self.writes.get(&(key, client))?;
            all[..all.partition_point(|&at| at < until)].last().map(|&at| (client, at))
        };
        past.iter()
            .enumerate()
            .filter_map(last)
            .find(|&write| source.is_none_or(|read| read != write && self.pasts[write.0][write.1][read.0] > read.1))
    }
}

fn anomaly(name: &'static str, about: &'static str, sentence: &str, who: Vec<usize>) -> Anomaly {
    Anomaly { name, about, sentences: vec![sentence.to_owned()], edges: Vec::new(), who }
}

#[cfg(test)]
mod tests;
