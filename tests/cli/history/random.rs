//! Small random histories, written in all the ways in which people record them, against a search through all orders.

mod oracle;

use seedstorm::history::Value;
use seedstorm::history::checker::{Consistency, HistoryModel, Level, ObjectModel};
use seedstorm::history::linearizability::Limits;
use seedstorm::history::recording::{Options, Question, Recording, Transcript};
use seedstorm::rng::{RandomSource, RngKey, Seed};
use serde_json::{Value as Json, json};

use oracle::{Call, End, Rule, State, Step};

type Rng<'a> = &'a mut dyn RandomSource;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Register,
    Text,
    Counter,
    Set,
    Queue,
    Mutex,
    Registers,
    Lists,
}

/// A step whose result is not yet known. `fresh` is a value that no other step has.
fn draw_step(kind: Kind, fresh: i64, has_cas: bool, rng: Rng<'_>) -> (usize, Step) {
    let (key, small) = (rng.below(2) as usize, rng.below(3) as i64);
    let step = match (kind, rng.below(6)) {
        (Kind::Mutex, 0..3) => Step::Swap(vec![], vec![1]),
        (Kind::Mutex, _) => Step::Swap(vec![1], vec![]),
        (Kind::Queue, 0..3) => Step::Take(None),
        (_, 0..3) => Step::Read(Vec::new()),
        (Kind::Register, 3) if has_cas => Step::Swap(vec![small], vec![rng.below(3) as i64]),
        (Kind::Register, _) if has_cas => Step::Write(small),
        (Kind::Register | Kind::Registers, _) | (Kind::Text, 3) => Step::Write(fresh),
        (Kind::Counter, _) => Step::Add(1 + small),
        (Kind::Set, _) => Step::Insert(fresh),
        _ => Step::Append(fresh),
    };
    (key, step)
}

/// Calls of three clients. Each takes effect at some instant while it runs, but may find an older state.
fn draw_calls(kind: Kind, first: &State, has_cas: bool, rng: Rng<'_>) -> Vec<Call> {
    let (mut calls, mut states, mut fresh) = (Vec::<Call>::new(), vec![first.clone()], -1);
    let (mut open, mut now, count) = ([None::<(usize, bool)>; 3], 0, 2 + rng.below(5) as usize);
    let mut lives = [0; 3];
    while calls.len() < count || open.iter().any(Option::is_some) {
        let client = rng.below(3) as usize;
        now += 1;
        match open[client].take() {
            None if calls.len() < count => {
                let length = if matches!(kind, Kind::Registers | Kind::Lists) { 1 + rng.below(3) } else { 1 };
                let step = |_| {
                    fresh += 1;
                    draw_step(kind, fresh, has_cas, rng)
                };
                let (steps, process) = ((0..length).map(step).collect(), client + 3 * lives[client]);
                open[client] = Some((calls.len(), false));
                calls.push(Call { process, steps, times: [now, 0], end: End::Ok });
            }
            None => {}
            Some((place, false)) => {
                let (call, age) =
                    (&mut calls[place], if rng.below(3) == 0 { rng.below(states.len() as u64) } else { 0 });
                let fits = oracle::answer(&mut states[states.len() - 1 - age as usize].clone(), &mut call.steps);
                call.end = [End::Failed, End::Unknown].get(rng.below(12) as usize).copied().unwrap_or(End::Ok);
                call.end = if fits { call.end } else { End::Failed };
                if call.end == End::Ok || fits && rng.below(3) == 0 {
                    let mut next = states[states.len() - 1].clone();
                    oracle::answer(&mut next, &mut call.steps.clone());
                    states.push(next);
                }
                open[client] = Some((place, true));
            }
            Some((place, true)) => {
                calls[place].times[1] = now;
                lives[client] += usize::from(calls[place].end == End::Unknown);
            }
        }
    }
    calls
}

/// Writes numbers, in some files in several ways.
struct Pen<'a> {
    kind: Kind,
    is_mixed: bool,
    rng: Rng<'a>,
}

impl Pen<'_> {
    fn number(&mut self, number: i64) -> Json {
        match self.rng.below(if self.is_mixed { 3 } else { 1 }) {
            0 => json!(number),
            1 => json!(number.to_string()),
            _ => json!(number as f64),
        }
    }

    fn held(&mut self, held: &[i64]) -> Json {
        match (self.kind, held) {
            (Kind::Text, _) => held.iter().map(|&n| (b'a' + n as u8) as char).collect::<String>().into(),
            (Kind::Set | Kind::Lists, _) => held.iter().map(|&n| self.number(n)).collect(),
            (_, []) => Json::Null,
            (_, [number, ..]) => self.number(*number),
        }
    }

    fn step(&mut self, step: &Step, is_answer: bool) -> (&'static str, Json) {
        match (step, self.kind) {
            (Step::Read(held), kind) => {
                (if kind == Kind::Text { "get" } else { "read" }, if is_answer { self.held(held) } else { Json::Null })
            }
            (&Step::Write(value), Kind::Text) => ("put", self.held(&[value])),
            (&Step::Append(value), Kind::Text) => ("append", self.held(&[value])),
            (&Step::Write(value), _) => ("write", self.number(value)),
            (Step::Swap(from, _), Kind::Mutex) => (if from.is_empty() { "acquire" } else { "release" }, Json::Null),
            (Step::Swap(from, to), _) => ("cas", json!([self.held(from), self.held(to)])),
            (&Step::Append(value), Kind::Queue) => ("enqueue", self.number(value)),
            (&Step::Append(value), _) => ("append", self.number(value)),
            (&(Step::Add(value) | Step::Insert(value)), _) => ("add", self.number(value)),
            (Step::Take(found), _) => ("dequeue", self.held(found.filter(|_| is_answer).as_slice())),
        }
    }

    fn event(&mut self, call: &Call, is_end: bool) -> Json {
        let kind = if is_end { ["ok", "fail", "info"][call.end as usize] } else { "invoke" };
        let mut step = |(key, step): &(usize, Step)| {
            let (f, value) = self.step(step, kind == "ok");
            json!([f, self.number(*key as i64), value])
        };
        let steps: Vec<Json> = call.steps.iter().map(&mut step).collect();
        match self.kind {
            Kind::Registers | Kind::Lists => {
                json!({ "process": call.process, "type": kind, "f": "txn", "value": steps })
            }
            _ => {
                json!({ "process": call.process, "type": kind, "f": steps[0][0], "key": steps[0][1], "value": steps[0][2] })
            }
        }
    }

    /// The file: in order, or with shuffled lines, or one client after the other; with indices, or with times.
    fn file(&mut self, calls: &[Call]) -> String {
        let (layout, clock) = (self.rng.below(3), self.rng.below(4));
        let mut lines: Vec<([u64; 2], String)> = Vec::new();
        for (call, end) in calls.iter().flat_map(|call| [(call, 0), (call, 1)]) {
            let (mut event, at) = (self.event(call, end == 1), call.times[end]);
            match clock {
                0 => event["index"] = at.into(),
                1 => event["time"] = at.into(),
                2 => event["time"] = (1.7e9 + at as f64 / 8.0).into(),
                _ => event["time"] = format!("2026-01-01T00:{:02}:{:02}.5Z", at / 60, at % 60).into(),
            }
            lines.push(([[0, self.rng.next(), call.process as u64][layout as usize], at], format!("{event}\n")));
        }
        lines.sort();
        lines.into_iter().map(|(_, line)| line).collect()
    }
}

/// What a key holds at first: nothing, what the history may write, too, or what it does not.
fn draw_first(kind: Kind, rng: Rng<'_>) -> Vec<i64> {
    match (kind, rng.below(3)) {
        (Kind::Counter, 0) => vec![0],
        (_, 0) => Vec::new(),
        (Kind::Mutex, _) => vec![1],
        (Kind::Register | Kind::Registers | Kind::Counter, 1) => vec![rng.below(3) as i64],
        _ => vec![20 + rng.below(3) as i64],
    }
}

fn as_value(kind: Kind, held: &[i64]) -> Value {
    match (kind, held) {
        (_, []) => Value::Nil,
        (Kind::Mutex, _) => Value::Bool(true),
        (Kind::Text, _) => held.iter().map(|&n| (b'a' + n as u8) as char).collect::<String>().as_str().into(),
        (Kind::Set | Kind::Queue | Kind::Lists, _) => Value::List(held.iter().map(|&n| Value::Int(n)).collect()),
        (_, [number, ..]) => Value::Int(*number),
    }
}

fn as_held(value: &Value) -> Vec<i64> {
    match value {
        Value::Int(number) => vec![*number],
        Value::Text(text) => text
            .parse::<f64>()
            .map_or_else(|_| text.bytes().map(|byte| i64::from(byte - b'a')).collect(), |n| vec![n as i64]),
        Value::List(items) => items.iter().flat_map(as_held).collect(),
        _ => Vec::new(),
    }
}

/// The verdict, and what each key was taken to hold at first.
fn judge(kind: Kind, file: &str, options: &Options) -> (Option<bool>, State) {
    let transcript = Transcript::read(file.as_bytes(), None, usize::MAX).unwrap();
    let recording = Recording::new(transcript, options).unwrap_or_else(|error| panic!("{error}\n{file}"));
    let mut first = [(); 2].map(|()| Vec::from_iter((kind == Kind::Counter).then_some(0)));
    recording.initial.by_key().iter().for_each(|(key, value)| first[as_held(key)[0] as usize] = as_held(value));
    (recording.holds(Limits::default()).unwrap_or_else(|error| panic!("{error}\n{file}")), first)
}

fn compare(kind: Kind, model: HistoryModel, question: Question, rule: Rule) {
    let (histories, mut holding) = (crate::scale::scaled(10_000), 0);
    for seed in 0..histories {
        let rng = &mut RngKey::new(Seed(seed)).stream();
        let first = [(); 2].map(|()| draw_first(kind, rng));
        let calls = draw_calls(kind, &first, question == Question::Linearizable, rng);
        let file = Pen { kind, is_mixed: rng.below(2) == 0, rng }.file(&calls);
        let mut options = Options::default();
        (options.model, options.question) = (Some(model), Some(question));
        let expected = oracle::holds(rule, &first, &calls);
        holding += u64::from(expected);

        let (verdict, shown) = judge(kind, &file, &options);
        assert_eq!(verdict, Some(oracle::holds(rule, &shown, &calls)), "{rule:?}, {shown:?} is shown:\n{file}");
        // A first value that no operation writes is found. One of a sum is not, unless it is read early.
        let is_plain = first.iter().flatten().all(|&value| value >= 20) && kind != Kind::Counter;
        assert!(verdict == Some(true) || !expected || !is_plain, "{rule:?}, {first:?} is not found:\n{file}");

        let used = (0..2).filter(|key| calls.iter().flat_map(|call| &call.steps).any(|(other, _)| other == key));
        options.initial = used.map(|key| (Some(Value::Int(key as i64)), as_value(kind, &first[key]))).collect();
        assert_eq!(judge(kind, &file, &options).0, Some(expected), "{rule:?}, {first:?} is given:\n{file}");
    }
    assert!(holding > histories / 5 && holding < histories - histories / 100, "{kind:?}, {rule:?}: {holding} hold");
}

#[test]
fn objects_are_linearizable_if_and_only_if_some_order_says_so() {
    let kinds = [Kind::Register, Kind::Text, Kind::Registers, Kind::Mutex, Kind::Set, Kind::Queue, Kind::Counter];
    for (kind, (_, model)) in kinds.into_iter().zip(ObjectModel::ALL) {
        compare(kind, HistoryModel::Objects(model), Question::Linearizable, Rule::RealTime);
    }
}

#[test]
fn registers_keep_a_promise_if_and_only_if_some_order_says_so() {
    for (promise, rule) in [(Consistency::Sequential, Rule::Sessions), (Consistency::Causal, Rule::Causal)] {
        compare(Kind::Register, HistoryModel::Objects(ObjectModel::Register), Question::Keeps(promise), rule);
    }
}

#[test]
fn transactions_have_a_level_if_and_only_if_some_order_says_so() {
    let rules = [Rule::Committed, Rule::Snapshots, Rule::Serial, Rule::RealTime];
    for ((_, level), rule) in Level::ALL.into_iter().skip(1).zip(rules) {
        compare(Kind::Registers, HistoryModel::Registers, Question::Has(level), rule);
        compare(Kind::Lists, HistoryModel::Lists, Question::Has(level), rule);
    }
    for (kind, model) in [(Kind::Registers, HistoryModel::Registers), (Kind::Lists, HistoryModel::Lists)] {
        compare(kind, model, Question::Has(Level::StrongSessionSerializable), Rule::Sessions);
    }
}
