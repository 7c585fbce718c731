//! The state machine.

use seedstorm_model::protocol::Bugs;
use std::collections::BTreeMap;

use super::bugs::Bug;
use super::op::{Action, Answer, Compare, Event, Field, Item, LeaseId, Name, Op, Outcome, Relation, Revision, Txn};
use crate::kv::Value;
use crate::replicated::StateMachine;
use seedstorm_base::time::Span;

/// How many revisions pass between two compactions by the store itself, and remain after each.
pub(super) const KEPT: Revision = 1_000;

/// Keys, leases, and the changes since the last compaction.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Registry {
    /// The time in the log.
    now: Span,
    revision: Revision,
    compacted: Revision,
    items: BTreeMap<Name, Item>,
    leases: BTreeMap<LeaseId, Lease>,
    events: Vec<Event>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Lease {
    lasts: Span,
    ends: Span,
}

impl StateMachine for Registry {
    type Op = Op;
    type Answer = Answer;

    const IS_TIMED: bool = true;

    fn apply(&mut self, op: &Op) -> Answer {
        self.execute(op, None)
    }

    fn read(&self, op: &Op) -> Option<Answer> {
        match op {
            Op::Watch(prefix, from) => Some(self.events_since(prefix, *from)),
            Op::Txn(txn) if op.is_read() => {
                let (succeeded, actions) = self.choose(txn);
                let results = actions.iter().map(|action| Outcome::Items(self.find(action))).collect();
                Some(Answer::Txn { revision: self.revision, succeeded, results })
            }
            _ => None,
        }
    }

    fn is_read(&self, op: &Op) -> bool {
        op.is_read()
    }

    fn apply_with_bug(&mut self, op: &Op, bug: &'static str) -> Answer {
        self.execute(op, Bug::named(bug))
    }

    fn lead_with_bug(&mut self, bug: &'static str) {
        if Bug::named(bug) == Some(Bug::FreshLease) {
            self.renew_all();
        }
    }

    fn pass_time(&mut self, now: Span) {
        self.now = self.now.max(now);
        while let Some((_, lease)) = self.next_end().filter(|&(ends, _)| ends <= self.now) {
            self.end_lease(lease);
        }
    }

    fn now(&self) -> Span {
        self.now
    }

    fn wakes_at(&self) -> Option<Span> {
        self.next_end().map(|(ends, _)| ends)
    }
}

impl Registry {
    /// The leases that have not ended, in order.
    #[inline]
    pub fn leases(&self) -> impl Iterator<Item = LeaseId> {
        self.leases.keys().copied()
    }

    /// The number of the last change.
    #[must_use]
    pub fn revision(&self) -> Revision {
        self.revision
    }

    /// The value of a key; empty if there is none.
    #[must_use]
    pub fn value(&self, key: &Name) -> &str {
        self.items.get(key).map_or("", |item| item.value.text())
    }

    /// Forgets the number of the last change, as a store does that has it in memory alone.
    pub(super) fn reset_revision(&mut self) {
        self.revision = 0;
    }

    fn execute(&mut self, op: &Op, bug: Option<Bug>) -> Answer {
        match *op {
            Op::Txn(ref txn) => self.transact(txn, bug),
            Op::Grant(id, _) if self.leases.contains_key(&id) => Answer::LeaseExists(id),
            Op::Grant(id, lasts) => self.renew(id, lasts),
            Op::KeepAlive(id) => match self.leases.get(&id) {
                Some(&Lease { lasts, .. }) if bug == Some(Bug::DeafLease) => Answer::Lease(lasts),
                Some(&Lease { lasts, .. }) => self.renew(id, lasts),
                None => Answer::NoLease(id),
            },
            Op::Revoke(id) if self.leases.contains_key(&id) => {
                self.end_lease(id);
                Answer::Done
            }
            Op::Revoke(id) => Answer::NoLease(id),
            Op::KeepAllAlive => {
                self.renew_all();
                Answer::Done
            }
            Op::Watch(ref prefix, from) => self.events_since(prefix, from),
            Op::Compact(upto) if upto > self.revision => Answer::Future(upto),
            Op::Compact(upto) if upto <= self.compacted => Answer::Compacted(self.compacted),
            Op::Compact(upto) => {
                self.compact(upto);
                Answer::Done
            }
        }
    }

    fn compact(&mut self, upto: Revision) {
        self.compacted = self.compacted.max(upto);
        self.events.drain(..self.events.partition_point(|event| event.revision < upto));
    }

    /// Executes a transaction. If it names a lease that has ended, it has no effect at all.
    fn transact(&mut self, txn: &Txn, bug: Option<Bug>) -> Answer {
        if let Some(key) = duplicate_key(&txn.then).or_else(|| duplicate_key(&txn.otherwise)) {
            return Answer::DuplicateKey(key.clone());
        }
        let (succeeded, actions) = self.choose(txn);
        let leases =
            actions.iter().filter_map(|action| if let Action::Put(.., lease) = action { *lease } else { None });
        if let Some(ended) = leases.into_iter().find(|lease| !self.leases.contains_key(lease))
            && bug != Some(Bug::GhostLease)
        {
            return Answer::NoLease(ended);
        }
        let mut revision = self.revision + 1;
        let mut results = Vec::with_capacity(actions.len());
        for action in actions {
            results.push(match action {
                Action::Put(key, value, lease) => Outcome::Existed(self.put(key, value, *lease, revision)),
                Action::Delete(key) => Outcome::Existed(self.delete(key, revision)),
                Action::Add(key, more) => {
                    let sum = self.value(key).parse().unwrap_or(0_u64).wrapping_add(*more);
                    let lease = self.items.get(key).and_then(|item| item.lease);
                    self.put(key, &sum.to_string().into(), lease, revision);
                    Outcome::Sum(sum)
                }
                Action::Get(_) | Action::List(_) => Outcome::Items(self.find(action)),
            });
            if bug == Some(Bug::SplitRevision) && self.revision == revision {
                revision += 1;
            }
        }
        Answer::Txn { revision: self.revision, succeeded, results }
    }

    /// The actions that a transaction executes, and whether all comparisons hold.
    fn choose<'a>(&self, txn: &'a Txn) -> (bool, &'a [Action]) {
        let succeeded = txn.compare.iter().all(|compare| self.holds(compare));
        (succeeded, if succeeded { &txn.then } else { &txn.otherwise })
    }

    fn holds(&self, Compare { key, field, relation, with }: &Compare) -> bool {
        let item = self.items.get(key);
        let number = |of: fn(&Item) -> u64| item.map_or(0, of).cmp(&with.text().parse().unwrap_or(0));
        let order = match field {
            Field::Value if item.is_none() => return false,
            Field::Value => self.value(key).cmp(with.text()),
            Field::Created => number(|item| item.created),
            Field::Modified => number(|item| item.modified),
            Field::Version => number(|item| item.version),
        };
        match relation {
            Relation::Equal => order.is_eq(),
            Relation::Different => order.is_ne(),
            Relation::Less => order.is_lt(),
            Relation::Greater => order.is_gt(),
        }
    }

    /// The keys that an action names.
    fn find(&self, action: &Action) -> Vec<(Name, Item)> {
        let owned = |(key, item): (&Name, &Item)| (key.clone(), item.clone());
        match action {
            Action::List(prefix) => self
                .items
                .range(prefix..)
                .take_while(|(key, _)| key.text().starts_with(prefix.text()))
                .map(owned)
                .collect(),
            Action::Get(key) | Action::Delete(key) | Action::Add(key, _) | Action::Put(key, ..) => {
                self.items.get_key_value(key).map_or_else(Vec::new, |found| vec![owned(found)])
            }
        }
    }

    /// Sets a value. Returns whether the key existed.
    fn put(&mut self, key: &Name, value: &Value, lease: Option<LeaseId>, revision: Revision) -> bool {
        let value_now = value.clone();
        let existed = match self.items.get_mut(key) {
            Some(item) => {
                let Item { created, version, .. } = *item;
                *item = Item { value: value_now, created, modified: revision, version: version + 1, lease };
                true
            }
            None => {
                let item = Item { value: value_now, created: revision, modified: revision, version: 1, lease };
                self.items.insert(key.clone(), item).is_some()
            }
        };
        self.record(key, Some(value), revision);
        existed
    }

    /// Deletes a key. Returns whether it existed.
    fn delete(&mut self, key: &Name, revision: Revision) -> bool {
        let existed = self.items.remove(key).is_some();
        if existed {
            self.record(key, None, revision);
        }
        existed
    }

    fn record(&mut self, key: &Name, value: Option<&Value>, revision: Revision) {
        if revision.is_multiple_of(KEPT) && self.revision < revision {
            self.compact(revision - KEPT);
        }
        self.revision = revision;
        self.events.push(Event { revision, key: key.clone(), value: value.cloned() });
    }

    fn events_since(&self, prefix: &Name, from: Revision) -> Answer {
        if from.max(1) < self.compacted {
            return Answer::Compacted(self.compacted);
        }
        let first = self.events.partition_point(|event| event.revision < from);
        let is_asked = |event: &&Event| event.key.text().starts_with(prefix.text());
        Answer::Events(self.events[first..].iter().filter(is_asked).cloned().collect(), self.revision)
    }

    fn renew(&mut self, id: LeaseId, lasts: Span) -> Answer {
        self.leases.insert(id, Lease { lasts, ends: self.now + lasts });
        Answer::Lease(lasts)
    }

    fn renew_all(&mut self) {
        self.leases.values_mut().for_each(|lease| lease.ends = self.now + lease.lasts);
    }

    /// Ends a lease, and deletes its keys in one revision.
    fn end_lease(&mut self, id: LeaseId) {
        self.leases.remove(&id);
        let keys: Vec<Name> =
            self.items.iter().filter(|(_, item)| item.lease == Some(id)).map(|(key, _)| key.clone()).collect();
        let revision = self.revision + 1;
        for key in keys {
            self.delete(&key, revision);
        }
    }

    /// The lease that ends next, and when.
    fn next_end(&self) -> Option<(Span, LeaseId)> {
        self.leases.iter().map(|(&id, lease)| (lease.ends, id)).min()
    }
}

/// The first key that one of these actions writes, and that another one writes or deletes.
fn duplicate_key(actions: &[Action]) -> Option<&Name> {
    if actions.len() < 2 {
        return None;
    }
    let mut written = actions.iter().filter_map(|action| match action {
        Action::Put(key, ..) | Action::Add(key, _) => Some(key),
        _ => None,
    });
    let changes = |action: &Action, key: &Name| match action {
        Action::Put(own, ..) | Action::Add(own, _) | Action::Delete(own) => own == key,
        Action::Get(_) | Action::List(_) => false,
    };
    written.find(|key| actions.iter().filter(|action| changes(action, key)).count() > 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(registry: &mut Registry, op: &str) -> Answer {
        registry.apply(&op.parse().unwrap_or_else(|error| panic!("{error}")))
    }

    #[test]
    fn a_lease_ends_with_its_keys_in_one_revision_unless_it_is_renewed() {
        let mut registry = Registry::default();
        run(&mut registry, "grant l1 2s");
        run(&mut registry, "put a x l1 ; put b x l1");
        registry.pass_time(Span::ms(1_500));
        assert_eq!(run(&mut registry, "keep l1"), Answer::Lease(Span::secs(2)));
        registry.pass_time(Span::ms(3_499));
        assert_eq!((registry.leases().count(), registry.wakes_at()), (1, Some(Span::ms(3_500))));
        registry.pass_time(Span::ms(3_500));
        assert_eq!(run(&mut registry, "keep l1"), Answer::NoLease(LeaseId(1)));
        let Answer::Events(events, 2) = run(&mut registry, "watch b 1") else { panic!("there are two revisions") };
        assert_eq!(
            events.iter().map(|event| (event.revision, event.value.is_some())).collect::<Vec<_>>(),
            [(1, true), (2, false)]
        );
    }

    #[test]
    fn a_transaction_under_an_ended_lease_writes_nothing() {
        let mut registry = Registry::default();
        assert_eq!(run(&mut registry, "put a x ; put b x l4"), Answer::NoLease(LeaseId(4)));
        let Answer::Txn { revision: 0, results, .. } = run(&mut registry, "list a") else {
            panic!("nothing was written")
        };
        assert_eq!(results, [Outcome::Items(Vec::new())]);
    }

    #[test]
    fn the_value_of_a_missing_key_is_neither_equal_nor_unequal_to_anything() {
        let mut registry = Registry::default();
        for (compare, holds) in
            [("value = x", false), ("value != x", false), ("value < x", false), ("version = 0", true)]
        {
            let answer = run(&mut registry, &format!("if a {compare} then get a"));
            assert!(matches!(answer, Answer::Txn { succeeded, .. } if succeeded == holds), "{compare}: {answer:?}");
        }
    }

    #[test]
    fn a_transaction_writes_a_key_once_in_each_branch() {
        let mut registry = Registry::default();
        for op in ["put a x ; put a y", "delete a ; add a 1", "if a created = 0 then put b x else put a x ; put a y"] {
            assert_eq!(run(&mut registry, op), Answer::DuplicateKey("a".into()), "{op}");
        }
        assert_eq!(registry.revision(), 0);
        run(&mut registry, "if a created = 0 then put a x ; delete b ; delete b else put a y");
        assert_eq!(registry.revision(), 1);
    }

    #[test]
    fn a_watch_says_what_was_compacted() {
        let mut registry = Registry::default();
        (0..3).for_each(|_| drop(run(&mut registry, "put a x")));
        assert_eq!(run(&mut registry, "compact 4"), Answer::Future(4));
        assert_eq!(run(&mut registry, "compact 2"), Answer::Done);
        assert_eq!(run(&mut registry, "watch a 1"), Answer::Compacted(2));
        assert!(matches!(run(&mut registry, "watch a 2"), Answer::Events(events, 3) if events.len() == 2));
    }
}
