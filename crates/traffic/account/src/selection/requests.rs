//! Selects the requests that have failed, got another answer, are missing, were repeated or have raced.

use seedstorm_wire::CallKind;

use super::{ASIDE, MOST_OF_A_KIND, Ranks, Selection};
use crate::difference::{Difference, StoryLine};
use crate::entry::{Entry, Kind};
use crate::outline::Table;
use crate::values::words;

impl Selection<'_> {
    pub(super) fn add_requests(&mut self) {
        let of = self.of;
        let symptom = of.symptom();
        self.add_races(symptom);
        if let Some(symptom) = symptom {
            self.add_symptom(symptom);
        }
        let (mut failed, mut routine, mut changed, mut repeated, mut new, mut slow) =
            (vec![], vec![], vec![], vec![], vec![], vec![]);
        for (index, difference) in of.differences.iter().enumerate() {
            match difference {
                None => {}
                Some(_) if of.run.places[index].is_routine => routine.push(index),
                Some(Difference::Repeated { .. }) => repeated.push(index),
                Some(Difference::New) => new.push(index),
                Some(Difference::Slow { .. }) => slow.push(index),
                Some(_) if of.has_failed(index) => failed.push(index),
                Some(_) => changed.push(index),
            }
        }
        failed.retain(|&index| !super::surroundings::is_cache(&self.entries[index]));
        // Servers look for files all the time. That is no news on a machine that the blamed faults have spared.
        failed.retain(|&index| {
            let entry = &self.entries[index];
            let mut impacts = self.blamed.iter().filter_map(|fault| self.entries[fault.index].impact.as_ref());
            entry.kind != Kind::Call
                || self.blamed.is_empty()
                || of.run.places[index].parent.is_some()
                || impacts.any(|it| it.concerns(entry))
        });
        // The first system call that a blamed fault has failed shows where it has struck.
        for fault in self.blamed {
            let is_struck =
                |&&it: &&usize| self.entries[it].kind == Kind::Call && self.culprits[it] == Some(fault.index);
            if let Some(&call) = failed.iter().find(is_struck) {
                self.add(call, Difference::Context, 1);
            }
        }
        // A random workload has many failed requests under any fault, and its checker tolerates them.
        self.add_distinct(&failed, Difference::Context, if of.has_clients { Ranks(8, 4) } else { Ranks(2, 3) });
        self.add_distinct(&repeated, Difference::Context, Ranks(2, 1));
        self.add_distinct(&changed, Difference::Context, Ranks(5, 4));
        self.add_distinct(&new, Difference::Context, Ranks(8, 3));
        self.add_distinct(
            &slow,
            Difference::Context,
            Ranks(if failed.is_empty() && !of.has_clients { 5 } else { 12 }, 5),
        );
        self.add_distinct(&routine, Difference::Context, Ranks(if failed.is_empty() { 9 } else { 18 }, 5));
        for line in self.lines.clone() {
            if let Difference::Repeated { first } = line.difference {
                self.add(first, Difference::Context, line.rank);
            }
        }
        self.add_missing(symptom);
    }

    /// Adds the request that the test has complained about, the calls within it that differ, and what it had written.
    fn add_symptom(&mut self, symptom: usize) {
        let of = self.of;
        // The same failure may have occurred many times.
        let is_same = |it: usize| {
            of.run.places[it].shape == of.run.places[symptom].shape
                && self.entries[it].outcome == self.entries[symptom].outcome
        };
        let is_earlier =
            |&it: &usize| is_same(it) && of.differences[it].is_some() && of.is_in_test(it) && self.is_central(it);
        let first = (0..symptom).find(is_earlier).filter(|_| of.has_failed(symptom) && !of.is_mentioned(symptom));
        let mut request = first.unwrap_or(symptom);
        self.add(request, Difference::Context, 1);
        self.add_acknowledged(request, 4);
        let differs = |it: usize| matches!(of.differences[it], Some(Difference::Answer { .. } | Difference::Failed));
        loop {
            let calls = self.select(&|it, _| of.run.places[it].parent == Some(request) && differs(it));
            let Some(&call) = calls.iter().find(|&&it| of.has_failed(it)).or(calls.first()) else { return };
            self.add(call, Difference::Context, 2);
            self.add_acknowledged(call, 7);
            request = call;
        }
    }

    /// Adds the write whose value a read has in the passing run and lacks here, or else the last write to its resource.
    fn add_acknowledged(&mut self, read: usize, rank: usize) {
        let (entries, entry) = (self.entries, &self.entries[read]);
        let Some(Difference::Answer { usual }) = self.of.differences[read].filter(|_| !self.of.has_failed(read)) else {
            return;
        };
        let is_absent = |word: &&str| !words(&entry.outcome).any(|it| it == *word);
        let is_http = entry.exchange.as_ref().is_some_and(|it| it.protocol.starts_with("HTTP"));
        let expected = words(&self.of.usual().entries[usual].outcome).skip(if is_http { 2 } else { 0 });
        let lost: Vec<&str> = expected.filter(is_absent).collect();
        let is_candidate = |write: &Entry| {
            write.is_write()
                && !write.is_bad
                && write.meaning().answer.is_success()
                && write.meaning().kind != Some(CallKind::Commit)
                && write.peer() == entry.peer()
                && write.until.is_some_and(|until| until <= entry.at)
        };
        let signs = |index: usize| {
            let write = &entries[index];
            let is_related = write.meaning().resource.is_some() && write.meaning().resource == entry.meaning().resource;
            let has_value = words(&write.text).any(|word| lost.contains(&word) && (is_related || word.len() > 3));
            (has_value, is_related)
        };
        let writes = || (0..read).rev().filter(|&it| is_candidate(&entries[it])).take(2_000);
        // A broken call within one write does not undo those that had ended before.
        let faults: Vec<_> = entries.iter().filter_map(|it| Some((it.at, it.impact.as_ref()?))).collect();
        let are_calls = faults.iter().all(|(_, impact)| impact.is_at_request && !impact.stops_nodes);
        let is_in_write = |at: &_| writes().any(|it| entries[it].at <= *at && entries[it].until >= Some(*at));
        let struck = faults.first().map(|(at, _)| *at).filter(|at| are_calls && is_in_write(at));
        let writes = writes().filter(|&it| entries[it].until >= struck);
        if let Some(((has_value, _), write)) = writes.map(|it| (signs(it), it)).max().filter(|(it, _)| it.0 || it.1) {
            self.add(write, if has_value { Difference::Acknowledged } else { Difference::Context }, rank);
        }
    }

    fn add_races(&mut self, symptom: Option<usize>) {
        let (of, mut races) = (self.of, Vec::new());
        for (index, difference) in of.races() {
            let (Difference::Overlap { with: other } | Difference::Overtook { other }) = difference else { continue };
            let has_effect = [index, other]
                .iter()
                .any(|&it| matches!(of.differences[it], Some(Difference::Answer { .. } | Difference::Repeated { .. })));
            let is_related =
                symptom.is_some_and(|it| self.entries[it].meaning().resource == self.entries[index].meaning().resource);
            if self.is_central(index) || self.is_central(other) {
                let rank = match (has_effect, is_related) {
                    (true, _) => 3,
                    (_, true) => 6,
                    _ => 11,
                };
                races.push((rank, index, other, difference));
            }
        }
        let best = races.iter().map(|race| race.0).min();
        for (nth, &(rank, index, other, difference)) in
            races.iter().filter(|race| Some(race.0) == best).take(2).enumerate()
        {
            let rank = rank + 6 * nth;
            self.add(index, difference, rank);
            self.add(other, Difference::Context, rank);
            self.add_interleaving([index, other].map(|it| of.run.root(it)), rank);
        }
    }

    /// Adds the calls within two requests that have raced. Their order shows what has gone wrong.
    fn add_interleaving(&mut self, roots: [usize; 2], rank: usize) {
        let of = self.of;
        let is_within = |it: usize| of.run.places[it].parent.is_some_and(|parent| roots.contains(&parent));
        let calls = self.select(&|it, entry| entry.kind == Kind::Request && !entry.is_setup() && is_within(it));
        let written: Vec<_> = calls
            .iter()
            .map(|&it| &self.entries[it])
            .filter(|it| it.is_write())
            .map(|it| it.meaning().resource)
            .take(16)
            .collect();
        for &call in calls.iter().take(2 * MOST_OF_A_KIND) {
            let meaning = self.entries[call].meaning();
            let conflicts = written.contains(&meaning.resource) && meaning.kind != Some(CallKind::Commit);
            // A check just before a write is what the other request has made wrong.
            let next = calls.iter().find(|&&it| it > call && of.run.places[it].parent == of.run.places[call].parent);
            let is_check = !self.entries[call].is_write() && next.is_some_and(|&it| self.entries[it].is_write());
            let worse = match (is_check, conflicts) {
                (true, _) => 0,
                (_, true) => 2,
                _ => 7,
            };
            self.add(call, Difference::Context, rank + worse);
        }
    }

    fn add_missing(&mut self, symptom: Option<usize>) {
        let (of, passing) = (self.of, self.of.usual());
        let (mut all, mut seen) = (of.missing(), Table::new());
        all.retain(|&(_, due)| due >= self.since);
        let parent_of = |index: usize| passing.places[index].parent.and_then(|it| of.pairs.failing[it]);
        let rank_of = |index: usize| match (parent_of(index), passing.entries[index].is_write()) {
            (Some(parent), _) if parent >= self.entries.len() || !self.is_central(parent) => 4 + ASIDE,
            // It is no surprise that a failed request has not done all of its work.
            (Some(parent), true) if of.has_failed(parent) => 9,
            (Some(parent), false) if of.has_failed(parent) => 20,
            (None, _) if passing.is_of_test(index) => 10,
            (Some(parent), is_write) if !is_write || Some(parent) == symptom => 10,
            _ if passing.entries[index].meaning().kind == Some(CallKind::Commit) => 8,
            _ => 4,
        };
        let mut order: Vec<(usize, usize)> = all.iter().map(|&(index, _)| rank_of(index)).zip(0..).collect();
        order.sort_unstable();
        for (rank, position) in order {
            let ((index, at), rank) = (all[position], rank + 3 * seen.len());
            let place = passing.places[index];
            if let Some(&line) = seen.get(&place.shape) {
                self.lines[line].repeats += 1;
            } else if seen.len() < MOST_OF_A_KIND {
                seen.insert(place.shape, self.lines.len());
                self.lines.push(StoryLine {
                    index,
                    at,
                    difference: Difference::Missing,
                    depth: place.depth,
                    parent: parent_of(index),
                    rank,
                    repeats: 0,
                });
                parent_of(index).into_iter().for_each(|parent| self.add(parent, Difference::Context, rank));
            }
        }
    }
}
