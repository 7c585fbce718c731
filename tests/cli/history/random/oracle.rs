//! Judges a few calls by trying all their orders. It shares no code with what it is compared with.

/// What two keys hold. A register or a counter has at most one number.
pub(super) type State = [Vec<i64>; 2];

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Read(Vec<i64>),
    Write(i64),
    Swap(Vec<i64>, Vec<i64>),
    Append(i64),
    Insert(i64),
    Add(i64),
    Take(Option<i64>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum End {
    Ok,
    Failed,
    Unknown,
}

#[derive(Clone, Debug)]
pub(super) struct Call {
    pub(super) process: usize,
    pub(super) steps: Vec<(usize, Step)>,
    pub(super) times: [u64; 2],
    pub(super) end: End,
}

/// What an order must keep.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Rule {
    RealTime,
    Sessions,
    Serial,
    /// Each call runs in an earlier state, since which no other call has written its keys.
    Snapshots,
    /// Each read is of any earlier state.
    Committed,
    /// Each read is right in some order of what its client can know of.
    Causal,
}

/// Executes steps and fills in their results. Returns whether each swap found what it expected.
pub(super) fn answer(state: &mut State, steps: &mut [(usize, Step)]) -> bool {
    for (key, step) in steps {
        let held = &mut state[*key];
        match step {
            Step::Read(found) => found.clone_from(held),
            Step::Write(value) => *held = vec![*value],
            Step::Swap(from, _) if from != held => return false,
            Step::Swap(_, to) => held.clone_from(to),
            Step::Append(value) => held.push(*value),
            Step::Insert(value) => held.insert(held.partition_point(|other| other < value), *value),
            Step::Add(more) => *held = vec![held.iter().sum::<i64>() + *more],
            Step::Take(found) => *found = (!held.is_empty()).then(|| held.remove(0)),
        }
    }
    true
}

/// The state after a call, if it has its results in this one.
fn after(state: &State, call: &Call) -> Option<State> {
    let (mut state, mut steps) = (state.clone(), call.steps.clone());
    (answer(&mut state, &mut steps) && (call.end != End::Ok || steps == call.steps)).then_some(state)
}

fn writes(call: &Call, key: usize) -> bool {
    call.steps.iter().any(|(other, step)| *other == key && !matches!(step, Step::Read(_)))
}

/// The state after the next call of an order. `done` has each earlier call with the state after it.
fn next_state(rule: Rule, first: &State, done: &[(&Call, State)], call: &Call) -> Option<State> {
    let state = |count: usize| count.checked_sub(1).map_or(first, |last| &done[last].1);
    let fits = match rule {
        Rule::Snapshots => (0..=done.len()).any(|start| {
            let conflicts = |key| writes(call, key) && done[start..].iter().any(|(other, _)| writes(other, key));
            !(0..2).any(conflicts) && after(state(start), call).is_some()
        }),
        Rule::Committed => (0..call.steps.len()).filter(|&at| matches!(call.steps[at].1, Step::Read(_))).all(|at| {
            let own = call.steps[..at]
                .iter()
                .filter(|(key, step)| *key == call.steps[at].0 && !matches!(step, Step::Read(_)));
            let steps: Vec<_> = own.chain([&call.steps[at]]).cloned().collect();
            // What follows its own appends is the latest state.
            let from = if matches!(steps[0].1, Step::Append(_)) { done.len() } else { 0 };
            (from..=done.len()).any(|start| after(state(start), &Call { steps: steps.clone(), ..*call }).is_some())
        }),
        _ => return after(state(done.len()), call),
    };
    after(state(done.len()), &Call { end: End::Unknown, ..call.clone() }).filter(|_| fits)
}

fn can_go_on<'a>(rule: Rule, first: &State, done: &mut Vec<(&'a Call, State)>, left: &[&'a Call]) -> bool {
    let is_before = |one: &Call, other: &Call| {
        let is_kept = rule == Rule::RealTime || rule == Rule::Sessions && one.process == other.process;
        is_kept && one.end == End::Ok && one.times[1] < other.times[0]
    };
    left.iter().all(|call| call.end != End::Ok)
        || (0..left.len()).filter(|&at| !left.iter().any(|other| is_before(other, left[at]))).any(|at| {
            let Some(state) = next_state(rule, first, done, left[at]) else { return false };
            done.push((left[at], state));
            let goes_on = can_go_on(rule, first, done, &[&left[..at], &left[at + 1..]].concat());
            done.pop();
            goes_on
        })
}

/// Tries all sources of the reads: a write of their value, or the first one.
fn is_causal(first: &State, calls: &[&Call]) -> bool {
    let count = calls.len();
    let read = |at: usize| match &calls[at].steps[0] {
        (key, Step::Read(found)) if calls[at].end == End::Ok => Some((*key, found)),
        _ => None,
    };
    let writer = |at| {
        read(at).and_then(|(key, found)| {
            calls.iter().position(|call| found.first().is_some_and(|&value| call.steps[0] == (key, Step::Write(value))))
        })
    };
    (0..1_u32 << count).any(|from_writes| {
        let source = |at: usize| writer(at).filter(|_| from_writes >> at & 1 == 1);
        let is_direct = |one: usize, other: usize| {
            one < other && calls[one].process == calls[other].process || source(other) == Some(one)
        };
        let mut leads: Vec<Vec<bool>> =
            (0..count).map(|one| (0..count).map(|other| is_direct(one, other)).collect()).collect();
        for (via, one, other) in (0..count.pow(3)).map(|n| (n / count / count, n / count % count, n % count)) {
            leads[one][other] |= leads[one][via] && leads[via][other];
        }
        (0..count).all(|at| {
            !leads[at][at]
                && read(at).is_none_or(|(key, found)| {
                    let hides = |other: usize| {
                        writes(calls[other], key) && leads[other][at] && source(at).is_none_or(|by| leads[by][other])
                    };
                    (source(at).is_some() || *found == first[key]) && !(0..count).any(hides)
                })
        })
    })
}

pub(super) fn holds(rule: Rule, first: &State, calls: &[Call]) -> bool {
    let possible: Vec<&Call> = calls.iter().filter(|call| call.end != End::Failed).collect();
    if rule == Rule::Causal { is_causal(first, &possible) } else { can_go_on(rule, first, &mut Vec::new(), &possible) }
}
