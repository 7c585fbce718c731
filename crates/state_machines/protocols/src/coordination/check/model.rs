//! What the operations must do, according to their documentation. The model keeps every change of the keys, and derives
//! from these what a key is like now.

use std::collections::BTreeMap;

use crate::coordination::{
    Action, Answer, Compare, Event, Field, Item, LeaseId, Name, Op, Outcome, Registry, Relation, Revision, Txn,
};
use crate::kv::Value;
use crate::replicated::check::Model;
use seedstorm_base::time::Span;

/// A model of the service.
#[derive(Debug)]
pub struct RegistryModel;

/// What was put under a key: a value, and the lease that it ends with.
type Put = (Value, Option<LeaseId>);

/// Everything that ever happened.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Past {
    now: Span,
    revision: Revision,
    compacted: Revision,
    /// What was put under each key since it was created.
    puts: BTreeMap<Name, Vec<(Revision, Put)>>,
    /// All changes, in order.
    order: Vec<(Revision, Name, Option<Value>)>,
    /// Of each lease: how long it lasts, and when it was renewed last.
    leases: BTreeMap<LeaseId, (Span, Span)>,
}

impl Past {
    fn item(&self, name: &Name) -> Option<Item> {
        let puts = self.puts.get(name)?;
        let &(created, _) = puts.first()?;
        let &(modified, (ref value, lease)) = puts.last()?;
        Some(Item { value: value.clone(), created, modified, version: puts.len() as u64, lease })
    }

    fn list(&self, prefix: &Name) -> Vec<(Name, Item)> {
        let named = self.puts.keys().filter(|name| name.text().starts_with(prefix.text()));
        named.filter_map(|name| Some((name.clone(), self.item(name)?))).collect()
    }

    fn change(&mut self, name: &Name, put: Option<Put>, revision: Revision) {
        if revision.is_multiple_of(1_000) {
            self.compacted = self.compacted.max(revision - 1_000);
        }
        self.revision = revision;
        self.order.push((revision, name.clone(), put.as_ref().map(|(value, _)| value.clone())));
        match put {
            Some(put) => self.puts.entry(name.clone()).or_default().push((revision, put)),
            None => drop(self.puts.remove(name)),
        }
    }

    fn end(&mut self, lease: LeaseId) {
        self.leases.remove(&lease);
        let revision = self.revision + 1;
        let names: Vec<Name> = self.puts.keys().cloned().collect();
        for name in names {
            if self.item(&name).is_some_and(|item| item.lease == Some(lease)) {
                self.change(&name, None, revision);
            }
        }
    }

    fn is_true(&self, Compare { key, field, relation, with }: &Compare) -> bool {
        let item = self.item(key);
        let (value, numbers) = match &item {
            Some(item) => (item.value.text(), [item.created, item.modified, item.version]),
            None if *field == Field::Value => return false,
            None => ("", [0; 3]),
        };
        let number = with.text().parse::<u64>().unwrap_or(0);
        let [is_less, is_equal] = match field {
            Field::Value => [value < with.text(), value == with.text()],
            Field::Created => [numbers[0] < number, numbers[0] == number],
            Field::Modified => [numbers[1] < number, numbers[1] == number],
            Field::Version => [numbers[2] < number, numbers[2] == number],
        };
        match relation {
            Relation::Equal => is_equal,
            Relation::Different => !is_equal,
            Relation::Less => is_less,
            Relation::Greater => !is_less && !is_equal,
        }
    }

    fn transact(&mut self, txn: &Txn) -> Answer {
        for actions in [&txn.then, &txn.otherwise] {
            let written = actions.iter().filter_map(|action| match action {
                Action::Put(name, ..) | Action::Add(name, _) => Some(name),
                _ => None,
            });
            let is_twice = |name: &&Name| {
                actions.contains(&Action::Delete((*name).clone()))
                    || written.clone().filter(|other| other == name).count() > 1
            };
            if let Some(name) = written.clone().find(is_twice) {
                return Answer::DuplicateKey(name.clone());
            }
        }
        let succeeded = txn.compare.iter().all(|compare| self.is_true(compare));
        let actions = if succeeded { &txn.then } else { &txn.otherwise };
        for action in actions {
            if let Action::Put(_, _, Some(lease)) = action
                && !self.leases.contains_key(lease)
            {
                return Answer::NoLease(*lease);
            }
        }
        let revision = self.revision + 1;
        let mut results = Vec::with_capacity(actions.len());
        for action in actions {
            let before = |past: &Self, name| past.item(name).is_some();
            results.push(match action {
                Action::Get(name) => {
                    Outcome::Items(self.item(name).map(|item| (name.clone(), item)).into_iter().collect())
                }
                Action::List(prefix) => Outcome::Items(self.list(prefix)),
                Action::Put(name, value, lease) => {
                    let existed = before(self, name);
                    self.change(name, Some((value.clone(), *lease)), revision);
                    Outcome::Existed(existed)
                }
                Action::Add(name, more) => {
                    let item = self.item(name);
                    let before = item.as_ref().and_then(|item| item.value.text().parse::<u64>().ok());
                    let sum = before.map_or(*more, |before| before.wrapping_add(*more));
                    self.change(name, Some((Value::from(sum.to_string()), item.and_then(|item| item.lease))), revision);
                    Outcome::Sum(sum)
                }
                Action::Delete(name) => {
                    let existed = before(self, name);
                    if existed {
                        self.change(name, None, revision);
                    }
                    Outcome::Existed(existed)
                }
            });
        }
        Answer::Txn { revision: self.revision, succeeded, results }
    }

    /// The changes of the keys whose names begin like this, in these revisions.
    pub fn changes(&self, prefix: &Name, from: Revision, upto: Revision) -> Vec<Event> {
        let [first, end] = [from, upto + 1].map(|limit| self.order.partition_point(|(revision, ..)| *revision < limit));
        let is_asked = |(_, name, _): &&(Revision, Name, Option<Value>)| name.text().starts_with(prefix.text());
        let event = |(revision, key, value): &(Revision, Name, Option<Value>)| Event {
            revision: *revision,
            key: key.clone(),
            value: value.clone(),
        };
        self.order[first.min(end)..end].iter().filter(is_asked).map(event).collect()
    }

    /// The last revision.
    #[must_use]
    pub fn revision(&self) -> Revision {
        self.revision
    }

    fn watch(&self, prefix: &Name, from: Revision) -> Answer {
        if from.max(1) < self.compacted {
            return Answer::Compacted(self.compacted);
        }
        Answer::Events(self.changes(prefix, from, self.revision), self.revision)
    }
}

impl Model for RegistryModel {
    type Machine = Registry;
    type Part = ();
    type State = Past;

    fn part(_op: &Op) {}

    fn execute(past: &mut Past, op: &Op) -> Answer {
        match *op {
            Op::Txn(ref txn) => past.transact(txn),
            Op::Watch(ref prefix, from) => past.watch(prefix, from),
            Op::Grant(lease, lasts) => {
                if past.leases.contains_key(&lease) {
                    return Answer::LeaseExists(lease);
                }
                past.leases.insert(lease, (lasts, past.now));
                Answer::Lease(lasts)
            }
            Op::KeepAlive(lease) => match past.leases.get_mut(&lease) {
                Some((lasts, renewed)) => {
                    *renewed = past.now;
                    Answer::Lease(*lasts)
                }
                None => Answer::NoLease(lease),
            },
            Op::KeepAllAlive => {
                past.leases.values_mut().for_each(|(_, renewed)| *renewed = past.now);
                Answer::Done
            }
            Op::Revoke(lease) => {
                if !past.leases.contains_key(&lease) {
                    return Answer::NoLease(lease);
                }
                past.end(lease);
                Answer::Done
            }
            Op::Compact(upto) => {
                if upto > past.revision {
                    Answer::Future(upto)
                } else if upto <= past.compacted {
                    Answer::Compacted(past.compacted)
                } else {
                    past.compacted = upto;
                    Answer::Done
                }
            }
        }
    }

    fn pass_time(past: &mut Past, now: Span) {
        past.now = past.now.max(now);
        loop {
            let end = |(&lease, &(lasts, renewed)): (&LeaseId, &(Span, Span))| (renewed + lasts, lease);
            let next = past.leases.iter().map(end).min();
            let Some((_, lease)) = next.filter(|&(ends, _)| ends <= past.now) else { return };
            past.end(lease);
        }
    }

    fn is_read(op: &Op, _answer: Option<&Answer>) -> bool {
        op.is_read()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::coordination::{Coordination, Load, LoadParams};
    use crate::raft::Request;
    use crate::replicated::StateMachine;
    use seedstorm_base::ids::ClientId;
    use seedstorm_base::rng::{RandomSource, RngKey, Seed};
    use seedstorm_model::workload::Workload;

    /// Both have code of their own, and must agree on every answer.
    #[test]
    fn the_machine_does_what_the_model_says() {
        let load = <Load as Workload<Coordination>>::new(&LoadParams { keys: 3, ..LoadParams::default() });
        let mut kinds = std::collections::BTreeSet::new();
        for seed in 0..10 {
            let (mut machine, mut past) = (Registry::default(), Past::default());
            for n in 0..3_000 {
                let mut rng = RngKey::new(Seed(seed)).fold_in(n).stream();
                let now = Span::ms(n * 100 + rng.below(1_000));
                machine.pass_time(now);
                RegistryModel::pass_time(&mut past, now);
                let client = ClientId(rng.below(4) as u32);
                let op = Workload::<Coordination>::op(&load, client, n / 4, &mut rng);
                let Some(Request::Operation(op)) = op else { panic!("clients only use the service") };
                let read = machine.read(&op);
                let answer = machine.apply(&op);
                assert!(read.is_none_or(|read| read == answer), "{op} is a read");
                assert_eq!(answer, RegistryModel::execute(&mut past, &op), "seed {seed}, operation {n}: {op}");
                kinds.insert(format!("{answer:?}").split(['(', ' ']).next().map(str::to_owned));
            }
        }
        assert_eq!(kinds.len(), 9, "all answers occur: {kinds:?}");
    }
}
