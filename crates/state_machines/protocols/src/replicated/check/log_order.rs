//! **The order of the log is one that clients can believe in**: each operation has the result that it has at its place
//! in the log, and the order agrees with real time. So the history is linearizable (Herlihy and Wing, 1990), and the
//! log says how.
//!
//! This needs no search, and applies to machines whose state also changes with the time in the log. Operations that are
//! not in the log only read. Each of them must fit a place that is not before any operation that had ended when it
//! began, nor after any that began when it had ended.

use std::collections::VecDeque;

use super::applied::{Applied, AppliedLog};
use super::{Model, ModelAnswer, ModelOp};
use crate::replicated::{Replica, Reply, ServiceRequest};
use seedstorm_base::time::Span;
use seedstorm_history::operations::{Answer as Ended, History, Moment, Operation};
use seedstorm_kv::lookup::Lookup;
use seedstorm_model::property::{ClusterLayout, Evaluation, EventContext, Evidence, NodeView, OpId, Property, Time};

/// See the module documentation.
#[derive(Clone, Debug, Hash)]
pub struct LogOrder<S: Model> {
    log: AppliedLog,
    /// The applied entries, from the first on.
    entries: Vec<Entry<S>>,
}

/// An applied entry: the time in it, and the operation that takes effect.
#[derive(Clone, Debug, Hash)]
struct Entry<S: Model> {
    now: Option<Span>,
    by: Option<(OpId, ModelOp<S>)>,
}

/// A place in the log: the number of entries that have been applied.
type Place = usize;

/// Where an operation may take effect, as far as others ended before it or began after it.
#[derive(Clone, Copy, Debug)]
struct Bounds {
    /// The places of its invocation and its return in the history.
    during: [usize; 2],
    first: Place,
    last: Place,
}

/// An operation that does not fit: its number in the history, what is wrong, and the result that it should have.
type Misfit<S> = (usize, &'static str, Option<ModelAnswer<S>>);

fn answer<O, A>(operation: &Operation<O, Reply<A>>) -> Option<&A> {
    match (operation.returned, &operation.reply) {
        (Some((_, Ended::Ok)), Some(Reply::Answer(answer))) => Some(answer),
        _ => None,
    }
}

impl<S: Model> LogOrder<S> {
    /// The place of each command that takes effect.
    fn places(&self) -> Lookup<OpId, Place> {
        let place = |(place, entry): (Place, &Entry<S>)| entry.by.as_ref().map(|&(id, _)| (id, place));
        (1..).zip(&self.entries).filter_map(place).collect()
    }

    fn bounds<O, A>(history: &History<O, Reply<A>>, places: &Lookup<OpId, Place>) -> Vec<Bounds> {
        let place = |n: usize| places.get(&history.operations[n].id).copied();
        let mut bounds = vec![Bounds { during: [0, usize::MAX], first: 0, last: usize::MAX }; history.operations.len()];
        let mut highest = 0;
        for (at, moment) in history.moments.iter().enumerate() {
            match *moment {
                Moment::Invoked(n) => (bounds[n].during[0], bounds[n].first) = (at, highest),
                Moment::Returned(n) if answer(&history.operations[n]).is_some() => {
                    bounds[n].during[1] = at;
                    highest = highest.max(place(n).unwrap_or(0));
                }
                Moment::Returned(_) => {}
            }
        }
        let mut lowest = usize::MAX;
        for moment in history.moments.iter().rev() {
            match *moment {
                Moment::Returned(n) => bounds[n].last = lowest,
                Moment::Invoked(n) => lowest = lowest.min(place(n).map_or(usize::MAX, |place| place - 1)),
            }
        }
        bounds
    }

    /// Replays the log, and finds the first operation that does not fit.
    fn find_misfit<O: ServiceRequest<ModelOp<S>>>(
        &self,
        history: &History<O, Reply<ModelAnswer<S>>>,
    ) -> Option<Misfit<S>> {
        let places = self.places();
        let bounds = Self::bounds(history, &places);
        let mut asked: Vec<Option<usize>> = vec![None; self.entries.len() + 1];
        let mut reads: VecDeque<(usize, &ModelOp<S>)> = VecDeque::new();
        for (n, operation) in history.operations.iter().enumerate() {
            let Some(op) = operation.op.operation() else { continue };
            match (places.get(&operation.id), operation.returned) {
                (Some(_), Some((_, Ended::Fail))) => return Some((n, "a failed operation took effect", None)),
                (Some(&place), _) if place <= bounds[n].first => {
                    return Some((n, "an operation took effect before another that had ended when it began", None));
                }
                (Some(&place), _) => asked[place] = Some(n),
                (None, Some((_, Ended::Ok))) if S::is_read(op, None) => reads.push_back((n, op)),
                // If nothing later is in the log, a replica may have answered and been paused before it was seen again.
                (None, Some((_, Ended::Ok))) if bounds[n].last < usize::MAX => {
                    return Some((n, "an answered operation is not in the log", None));
                }
                (None, _) => {}
            }
        }
        reads.make_contiguous().sort_by_key(|&(n, _)| bounds[n].during[0]);
        let mut state = S::State::default();
        let mut open: Vec<(usize, &ModelOp<S>)> = Vec::new();
        for (place, asked) in asked.into_iter().enumerate() {
            if let Some(entry) = place.checked_sub(1).map(|before| &self.entries[before]) {
                entry.now.into_iter().for_each(|now| S::pass_time(&mut state, now));
                if let Some((_, op)) = &entry.by {
                    let expected = S::execute(&mut state, op);
                    let seen = asked.and_then(|n| Some((n, answer(&history.operations[n])?)));
                    if let Some((n, _)) = seen.filter(|&(_, seen)| *seen != expected) {
                        return Some((
                            n,
                            "an operation has another result than at its place in the log",
                            Some(expected),
                        ));
                    }
                }
            }
            while let Some(&read) = reads.front().filter(|&&(n, _)| bounds[n].first <= place) {
                reads.pop_front();
                open.push(read);
            }
            // Reads that nothing in the log follows may have seen entries that no other replica had time to apply.
            let misfit =
                Self::find_misfit_read(&mut open, &mut state, history, |n| (bounds[n].during, place >= bounds[n].last));
            if misfit.is_some() {
                return misfit;
            }
        }
        None
    }

    /// Removes the reads that fit this state. Returns one that does not and for which it is the last possible one.
    /// `place` says when a read was invoked and returned, and whether that is so.
    fn find_misfit_read<O>(
        open: &mut Vec<(usize, &ModelOp<S>)>,
        state: &mut S::State,
        history: &History<O, Reply<ModelAnswer<S>>>,
        place: impl Fn(usize) -> ([usize; 2], bool),
    ) -> Option<Misfit<S>> {
        // No read takes effect before another that had ended when it began.
        let mut earliest_end = usize::MAX;
        let mut misfit = None;
        open.retain(|&(n, op)| {
            let ([invoked, returned], is_last) = place(n);
            let expected = S::execute(state, op);
            let fits = invoked < earliest_end && answer(&history.operations[n]) == Some(&expected);
            if !fits {
                earliest_end = earliest_end.min(returned);
                if is_last && misfit.is_none() {
                    misfit = Some((n, "a read fits no place in the log", Some(expected)));
                }
            }
            !fits
        });
        misfit
    }
}

impl<S: Model, P: Replica<Machine = S::Machine>> Property<P> for LogOrder<S> {
    const NAME: &'static str = "log_order";
    const ABOUT: &'static str =
        "the results that clients see match the order of the log, and that order agrees with real time";

    fn new(_config: &P::Config, _layout: &ClusterLayout) -> Self {
        Self { log: AppliedLog::default(), entries: Vec::new() }
    }

    #[inline]
    fn on_turn(&mut self, _at: EventContext, view: NodeView<'_, P>) -> Evaluation {
        let entries = &mut self.entries;
        self.log.read(view.state, |Applied { now, by, .. }| {
            entries.push(Entry { now, by: by.map(|(id, op)| (id, op.clone())) });
        });
        Evaluation::Skip
    }

    fn on_history(&mut self, now: Time, history: &History<P::Op, P::Reply>) -> (Time, Evaluation) {
        if !self.log.is_complete() {
            return (now, Evaluation::Unknown);
        }
        let Some((n, kind, expected)) = self.find_misfit(history) else { return (now, Evaluation::Held) };
        let operation = &history.operations[n];
        let evidence = Evidence::new(kind).value("operation", operation.id).value("asked", &operation.op);
        let evidence = evidence.value("answered", &operation.reply).value("expected", expected);
        (operation.returned.map_or(now, |(at, _)| at), evidence.into())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::kv::check::StoreModel;
    use crate::kv::{self, Key, Op};
    use seedstorm_base::ids::ClientId;

    const K: Key = Key(0);

    fn put(text: &str) -> Op {
        Op::Put(K, text.into())
    }

    /// A log of puts by clients 0, 1 and so on.
    fn log(puts: &[(u32, &str)]) -> LogOrder<StoreModel> {
        let id = |client| OpId { client: ClientId(client), n: 1 };
        let entry = |&(client, text): &(u32, &str)| Entry { now: None, by: Some((id(client), put(text))) };
        LogOrder { log: AppliedLog::default(), entries: puts.iter().map(entry).collect() }
    }

    /// A history of operations by clients 0, 1 and so on: each with its answer, and the moments in order. The first
    /// time that a client is named it invokes, the second time it returns.
    fn history(operations: &[(Op, kv::Answer)], moments: &[usize]) -> History<Op, kv::Reply> {
        let mut history = History::default();
        let mut places = BTreeMap::new();
        for (&client, now) in moments.iter().zip(1..) {
            let (op, answer) = operations[client].clone();
            if let Some(&place) = places.get(&client) {
                history.close(place, Time(now), Ended::Ok, Some(Reply::Answer(answer)));
                continue;
            }
            let id = OpId { client: ClientId(client as u32), n: 1 };
            let process = client as u64;
            places.insert(
                client,
                history.invoke(Operation { id, process, op, invoked: Time(now), returned: None, reply: None }),
            );
        }
        history
    }

    fn misfit(log: &LogOrder<StoreModel>, history: &History<Op, kv::Reply>) -> Option<&'static str> {
        log.find_misfit(history).map(|(_, kind, _)| kind)
    }

    #[test]
    fn a_read_must_fit_a_place_that_agrees_with_real_time() {
        let log = log(&[(0, "a"), (1, "b"), (2, "c")]);
        let read = |text: &str| {
            let puts = ["a", "b", "c"].map(|text| (put(text), kv::Answer::Done));
            [puts.as_slice(), &[(Op::Get(K), kv::Answer::Value(Some(text.into())))]].concat()
        };
        let late = "a read fits no place in the log";
        for (text, moments, expected) in [
            ("b", [0, 0, 1, 1, 3, 3, 2, 2], None),
            ("a", [0, 0, 1, 1, 3, 3, 2, 2], Some(late)),
            ("a", [0, 0, 1, 3, 3, 1, 2, 2], None),
            ("a", [0, 0, 3, 3, 1, 1, 2, 2], None),
            ("b", [0, 0, 3, 3, 1, 1, 2, 2], Some(late)),
            ("d", [0, 0, 1, 1, 2, 2, 3, 3], None),
        ] {
            assert_eq!(misfit(&log, &history(&read(text), &moments)), expected, "{text} {moments:?}");
        }
    }

    #[test]
    fn the_log_must_agree_with_real_time_and_have_what_was_answered() {
        let puts = [(put("a"), kv::Answer::Done), (put("b"), kv::Answer::Done)];
        let reversed = log(&[(1, "b"), (0, "a")]);
        assert_eq!(misfit(&reversed, &history(&puts, &[0, 1, 1, 0])), None);
        let kind = misfit(&reversed, &history(&puts, &[0, 0, 1, 1])).unwrap();
        assert!(kind.contains("before another that had ended"), "{kind}");
        let kind = misfit(&log(&[(0, "a")]), &history(&puts, &[1, 1, 0, 0])).unwrap();
        assert!(kind.contains("is not in the log"), "{kind}");
        assert_eq!(misfit(&log(&[(0, "a")]), &history(&puts, &[0, 1, 1, 0])), None, "it may come later in the log");
        let wrong = [(put("a"), kv::Answer::Swapped)];
        let kind = misfit(&log(&[(0, "a")]), &history(&wrong, &[0, 0])).unwrap();
        assert!(kind.contains("another result"), "{kind}");
    }

    #[test]
    fn a_later_read_does_not_go_back() {
        let log = log(&[(0, "a"), (1, "b"), (4, "c")]);
        let value = |text: &str| kv::Answer::Value(Some(text.into()));
        let of = |first: &str, then: &str| {
            let reads = [(Op::Get(K), value(first)), (Op::Get(K), value(then))];
            let [a, b, c] = ["a", "b", "c"].map(|text| (put(text), kv::Answer::Done));
            let operations = [vec![a, b], reads.to_vec(), vec![c]].concat();
            misfit(&log, &history(&operations, &[0, 0, 1, 2, 2, 3, 3, 1, 4, 4]))
        };
        assert_eq!([of("a", "b"), of("a", "a"), of("b", "b")], [None; 3]);
        assert!(of("b", "a").is_some());
    }
}
