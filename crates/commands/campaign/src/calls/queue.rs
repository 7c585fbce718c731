//! The order in which attempts are made, and in which those that were postponed are finished.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use seedstorm_model::fault::FaultEntry;
use seedstorm_oracle::results::AttemptEnd;

use super::Progress;
use super::runs::Finished;

/// How many postponed attempts keep their runs. The others repeat them, because each run has a record of the suite.
const MOST_KEPT: usize = 64;

/// The work on an attempt. All attempts get one pass before any gets the next, unless confirmations are due.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Pass {
    /// The screening run, and one pair of runs with and without the fault for each new suspicion.
    #[default]
    Search,
    /// The full confirmation of a violation that has been announced.
    Confirm,
    /// The same for a violation that another attempt has announced. It needs no run if that one is confirmed.
    Repeat,
    /// The check that the application recovers.
    Recover,
    /// All of these at once, for an attempt that was left out or has taken shortcuts. It runs if time remains.
    Last,
}

/// An attempt, and what is known about it.
#[derive(Default)]
pub(super) struct Task {
    /// The index of the attempt.
    pub(super) index: usize,
    pub(super) pass: Pass,
    /// Whether it has had a pass before.
    pub(super) is_resumed: bool,
    /// The worst result that its rules have given.
    pub(super) end: Option<AttemptEnd>,
    /// Whether its check of recovery does not wait for its pass.
    pub(super) is_urgent: bool,
    /// Whether it lets two requests race.
    is_pair: bool,
    /// The branches that it has made, with their faults.
    pub(super) runs: Vec<(FaultEntry, Arc<Finished>)>,
    /// About how long its next pass takes.
    pub(super) needs: Duration,
}

#[derive(Default)]
pub(super) struct Queue {
    /// The tasks that have not begun, and that do not wait for the last pass.
    waiting: VecDeque<Task>,
    started: usize,
    /// The indexes of the attempts that have had a pass.
    made: BTreeSet<usize>,
    /// Whether only a part of the suite has been recorded. That may mislead a rule, so only what is due is confirmed.
    is_early: bool,
    /// Within a pass, they are in the order of their steps, so that a thread walks through the suite only once.
    postponed: BTreeMap<(Pass, usize, usize), Task>,
    progress: Progress,
    pairs: Pairs,
}

/// The pairs, which get at most a third of the time while other tasks remain.
#[derive(Default)]
struct Pairs {
    waiting: VecDeque<Task>,
    /// How many other tasks begin before the first of them.
    after: usize,
    running: u32,
    /// How long they have taken, how long the last one, and how long the other tasks.
    time: Duration,
    time_of_last: Duration,
    time_of_others: Duration,
}

impl Task {
    pub(super) fn new(index: usize, pass: Pass, is_resumed: bool) -> Self {
        Self { index, pass, is_resumed, ..Self::default() }
    }

    pub(super) fn of_pair(index: usize) -> Self {
        Self { index, is_pair: true, ..Self::default() }
    }
}

impl Queue {
    /// `optional` has the indexes and the steps of the attempts that wait for the last pass.
    pub(super) fn new(waiting: VecDeque<Task>, optional: &[(usize, usize)], is_early: bool) -> Self {
        let task = |&(index, step)| ((Pass::Last, step, index), Task::new(index, Pass::Last, false));
        let count = |is_counted: fn(&&Task) -> bool| waiting.iter().filter(is_counted).count() as u64;
        let (planned, pairs_left) = (count(|it| it.pass == Pass::Search && !it.is_pair), count(|it| it.is_pair));
        let left_in_last_pass = optional.len() as u64 + count(|task| task.pass == Pass::Last);
        let progress = Progress { made: 0, planned, left: planned, pairs_left, left_in_last_pass };
        Self { waiting, is_early, postponed: optional.iter().map(task).collect(), progress, ..Self::default() }
    }

    /// Adds pairs, which wait until this many other tasks have begun.
    pub(super) fn with_pairs(mut self, waiting: VecDeque<Task>, after: usize) -> Self {
        self.progress.pairs_left += waiting.len() as u64;
        Self { pairs: Pairs { waiting, after, ..Pairs::default() }, ..self }
    }

    pub(super) fn progress(&self) -> Progress {
        if self.is_early { Progress { left_in_last_pass: 0, ..self.progress } } else { self.progress }
    }

    /// How many of the waiting tasks have begun.
    pub(super) fn started(&self) -> usize {
        self.started
    }

    pub(super) fn has_made(&self, index: usize) -> bool {
        self.made.contains(&index)
    }

    /// The next task. `is_due` gets the time that the waiting confirmations need, and says whether they come first.
    pub(super) fn next(&mut self, is_due: impl FnOnce(Duration) -> bool) -> Option<Task> {
        let confirmations = self.postponed.values().take_while(|task| task.pass == Pass::Confirm);
        let needed = confirmations.map(|task| task.needs).reduce(|sum, needs| sum + needs);
        let is_reopened = self.postponed.values().next().is_some_and(|task| task.pass == Pass::Search);
        let is_urgent = is_reopened || needed.is_some_and(is_due);
        if !is_urgent && self.is_turn_of_pairs() {
            self.pairs.running += 1;
            return self.pairs.waiting.pop_front();
        }
        if is_urgent || !self.is_early && self.waiting.is_empty() {
            return self.postponed.pop_first().map(|(_, task)| task);
        }
        self.waiting.pop_front().inspect(|_| self.started += 1)
    }

    fn is_turn_of_pairs(&self) -> bool {
        let Pairs { waiting, after, running, time, time_of_last, time_of_others } = &self.pairs;
        let has_postponed = !self.is_early && self.postponed.keys().next().is_some_and(|key| key.0 != Pass::Last);
        let has_others = !self.waiting.is_empty() || has_postponed;
        let has_share = self.started >= *after && (*time + *time_of_last * (running + 1)) * 2 < *time_of_others;
        !waiting.is_empty() && (has_share || !has_others)
    }

    /// A pass over an attempt has taken this long.
    pub(super) fn note_time(&mut self, task: &Task, time: Duration) {
        if task.is_pair && !task.is_resumed {
            (self.pairs.time, self.pairs.time_of_last) = (self.pairs.time + time, time);
            self.pairs.running = self.pairs.running.saturating_sub(1);
        } else if !task.is_pair {
            self.pairs.time_of_others += time;
        }
    }

    /// A pass over the attempt at this step has ended, and another may have to follow.
    pub(super) fn finish(&mut self, mut task: Task, step: usize, next: Option<Pass>) {
        self.made.insert(task.index);
        if task.pass == Pass::Last {
            self.progress.left_in_last_pass -= 1;
            return;
        }
        self.progress.made += u64::from(!task.is_resumed && !task.is_pair);
        let left = if task.is_pair { &mut self.progress.pairs_left } else { &mut self.progress.left };
        *left -= u64::from(next.is_none_or(|pass| pass == Pass::Last));
        let Some(pass) = next else { return };
        let waiting = self.postponed.keys().take_while(|key| key.0 != Pass::Last).take(MOST_KEPT).count();
        if pass == Pass::Last {
            self.progress.left_in_last_pass += 1;
            task = Task { index: task.index, ..Task::default() };
        } else if waiting == MOST_KEPT && pass != Pass::Confirm {
            task.runs.clear();
        }
        self.postponed.insert((pass, step, task.index), Task { pass, is_resumed: true, ..task });
    }

    /// A violation has been dismissed, so the attempts that have left their suspicion to it must search on.
    pub(super) fn reopen(&mut self) {
        for ((pass, step, index), task) in std::mem::take(&mut self.postponed) {
            let pass = if pass == Pass::Repeat { Pass::Search } else { pass };
            self.postponed.insert((pass, step, index), Task { pass, ..task });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn searches(count: usize) -> VecDeque<Task> {
        (0..count).map(|index| Task::new(index, Pass::Search, false)).collect()
    }

    /// Four attempts, of which the first three have been postponed.
    fn queue() -> Queue {
        let mut queue = Queue::new(searches(4), &[], false);
        for (pass, step) in [(Pass::Repeat, 0), (Pass::Confirm, 9), (Pass::Confirm, 3)] {
            let task = queue.next(|_| false).unwrap();
            queue.finish(Task { needs: Duration::from_secs(10), ..task }, step, Some(pass));
        }
        queue
    }

    fn order(mut queue: Queue, is_due: fn(Duration) -> bool) -> Vec<usize> {
        std::iter::from_fn(|| queue.next(is_due)).map(|task| task.index).collect()
    }

    #[test]
    fn the_search_precedes_confirmations_until_they_are_due() {
        assert_eq!(queue().progress(), Progress { made: 3, planned: 4, left: 4, ..Progress::default() });
        assert_eq!(order(queue(), |_| false), [3, 2, 1, 0]);
        assert_eq!(order(queue(), |_| true), [2, 1, 3, 0]);
        assert_eq!(order(queue(), |needed| needed > Duration::from_secs(15)), [2, 3, 1, 0]);
    }

    #[test]
    fn the_last_pass_follows_all_others_and_is_counted_apart() {
        let mut queue = Queue::new(searches(2), &[(2, 5)], false);
        for (pass, step) in [(Pass::Last, 7), (Pass::Recover, 9)] {
            let task = queue.next(|_| false).unwrap();
            queue.finish(task, step, Some(pass));
        }
        assert_eq!(queue.progress(), Progress { made: 2, planned: 2, left: 1, pairs_left: 0, left_in_last_pass: 2 });
        assert_eq!(order(queue, |_| false), [1, 2, 0]);
    }

    #[test]
    fn pairs_get_a_third_of_the_time_and_precede_the_last_pass() {
        let mut queue = Queue::new(searches(8), &[(30, 0)], false).with_pairs((20..25).map(Task::of_pair).collect(), 2);
        let mut next = || {
            let task = queue.next(|_| false)?;
            queue.note_time(&task, Duration::from_secs(1));
            Some(task.index)
        };
        assert_eq!(Vec::from_iter(std::iter::from_fn(&mut next)), [0, 1, 20, 2, 3, 4, 21, 5, 6, 22, 7, 23, 24, 30]);
    }

    #[test]
    fn while_the_suite_is_being_recorded_only_what_is_due_is_confirmed() {
        assert_eq!(order(Queue { is_early: true, ..queue() }, |_| false), [3]);
        assert_eq!(order(Queue { is_early: true, ..queue() }, |_| true), [2, 1, 3]);
    }

    #[test]
    fn while_the_suite_is_being_recorded_pairs_do_not_wait_for_confirmations() {
        let queue = Queue { is_early: true, ..queue() }.with_pairs([20, 21].map(Task::of_pair).into(), 4);
        assert_eq!(order(queue, |_| false), [3, 20, 21]);
    }

    #[test]
    fn after_a_dismissal_an_equal_suspicion_is_followed_at_once() {
        let mut queue = queue();
        queue.reopen();
        assert_eq!(order(queue, |_| false), [0, 3, 2, 1]);
    }

    #[test]
    fn while_the_suite_is_being_recorded_a_dismissal_does_not_block_confirmations() {
        let mut queue = Queue { is_early: true, ..queue() };
        queue.reopen();
        assert_eq!(order(queue, |_| true), [0, 2, 1, 3]);
    }
}
