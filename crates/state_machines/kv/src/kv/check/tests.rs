//! Properties of client histories, on hand-made histories.

use super::{Linearizable, SessionOrder};
use crate::kv::{Answer, Key, Op, Reply, Value};
use seedstorm_base::ids::{ClientId, NodeId, OpId};
use seedstorm_base::time::Time;
use seedstorm_history::operations::{Answer as Ended, History, Operation};
use seedstorm_model::process::{Io, Never, Process};
use seedstorm_model::property::{Evaluation, Property};

/// A node type with the operations of the key-value store. These checks read only histories, so it never runs.
#[derive(Debug)]
struct Store;

impl Process for Store {
    type Config = ();
    type Msg = Never;
    type Timer = Never;
    type Disk = ();
    type Op = Op;
    type Reply = Reply;
    type Fact = Never;

    fn boot(_disk: &(), _io: &mut Io<'_, Self>) -> Self {
        Self
    }

    fn on_message(&mut self, _from: NodeId, _msg: Never, _io: &mut Io<'_, Self>) {}
}

/// Builds a history event by event.
#[derive(Default)]
struct HistoryBuilder {
    history: History<Op, Reply>,
    now: u64,
}

impl HistoryBuilder {
    fn invoke(&mut self, client: u32, n: u64, op: Op) -> usize {
        self.now += 1;
        let (id, process) = (OpId { client: ClientId(client), n }, client.into());
        let operation = Operation { id, process, op, invoked: Time(self.now), returned: None, reply: None };
        self.history.invoke(operation)
    }

    fn complete(&mut self, place: usize, answer: Answer) {
        self.now += 1;
        self.history.close(place, Time(self.now), Ended::Ok, Some(Reply::Answer(answer)));
    }

    fn end(&mut self, place: usize, ended: Ended) {
        self.now += 1;
        self.history.close(place, Time(self.now), ended, None);
    }

    /// Invokes an operation and returns from it.
    fn run(&mut self, client: u32, n: u64, op: Op, answer: Answer) {
        let place = self.invoke(client, n, op);
        self.complete(place, answer);
    }

    fn check<C: Property<Store>>(&self, mut property: C) -> (Time, String) {
        let (at, evaluation) = property.on_history(Time(self.now), &self.history);
        let text = match evaluation {
            Evaluation::Broken(evidence) => evidence.to_string(),
            other => format!("{other:?}").to_lowercase(),
        };
        (at, text)
    }
}

const K: Key = Key(0);
const IMPOSSIBLE: &str = "the results that clients saw are impossible";

fn put(text: &str) -> Op {
    Op::Put(K, text.into())
}

fn append(text: &str) -> Op {
    Op::Append(K, text.into())
}

fn value(text: &str) -> Answer {
    Answer::Value((!text.is_empty()).then(|| Value::from(text)))
}

#[test]
fn linearizable_rejects_a_stale_read() {
    let mut clients = HistoryBuilder::default();
    clients.run(0, 1, put("a"), Answer::Done);
    clients.run(1, 1, put("b"), Answer::Done);
    assert_eq!(clients.check(Linearizable::default()).1, "held");
    clients.run(2, 1, Op::Get(K), value("a"));
    let at = Time(clients.now);
    clients.run(2, 2, Op::Get(Key(1)), value(""));
    let (reported_at, verdict) = clients.check(Linearizable::default());
    assert_eq!(reported_at, at, "it has the time of the operation that fits no order");
    assert_eq!(
        verdict,
        "the results that clients saw are impossible with a single store: key k0, operation c2#1, asked Get(k0), \
         answered Value(\"a\"), possible values [\"b\"]"
    );
}

#[test]
fn unknown_operations_may_take_effect_and_failed_ones_may_not() {
    for (ended, expected) in [(Ended::Info, "held"), (Ended::Fail, IMPOSSIBLE)] {
        let mut clients = HistoryBuilder::default();
        let lost = clients.invoke(0, 1, put("a"));
        clients.end(lost, ended);
        clients.run(1, 1, Op::Get(K), value(""));
        clients.run(1, 2, Op::Get(K), value("a"));
        assert!(
            clients.check(Linearizable::default()).1.starts_with(expected),
            "{ended:?}: {}",
            clients.check(Linearizable::default()).1
        );
    }
    assert_eq!(HistoryBuilder::default().check(Linearizable::default()).1, "skip");
}

#[test]
fn operations_at_the_same_instant_keep_their_order() {
    let mut clients = HistoryBuilder::default();
    let first = clients.invoke(0, 1, put("a"));
    clients.history.close(first, Time(1), Ended::Ok, Some(Reply::Answer(Answer::Done)));
    clients.now = 0;
    clients.run(1, 1, Op::Get(K), value(""));
    assert!(clients.check(Linearizable::default()).1.starts_with(IMPOSSIBLE), "the write had returned");
}

#[test]
fn linearizable_checks_all_kinds_of_answers() {
    let cas = || Op::Cas { key: K, old: "a".into(), new: "b".into() };
    let wrong = [
        (append("xy"), Answer::Length(3)),
        (cas(), Answer::Swapped),
        (cas(), Answer::Differs(Some("a".into()))),
        (Op::Get(K), value("ghost")),
        (append("xy"), Answer::Differs(None)),
    ];
    for (op, answer) in wrong {
        let mut clients = HistoryBuilder::default();
        clients.run(0, 1, op.clone(), answer);
        assert!(clients.check(Linearizable::default()).1.starts_with(IMPOSSIBLE), "{op}");
    }
    let mut clients = HistoryBuilder::default();
    clients.run(0, 1, put("a"), Answer::Done);
    clients.run(0, 2, cas(), Answer::Differs(Some("a".into())));
    assert!(clients.check(Linearizable::default()).1.starts_with(IMPOSSIBLE), "the key has the expected value");
    let mut clients = HistoryBuilder::default();
    clients.run(0, 1, append("xy"), Answer::Length(2));
    clients.run(0, 2, cas(), Answer::Differs(Some("xy".into())));
    clients.run(0, 3, put("a"), Answer::Done);
    clients.run(0, 4, cas(), Answer::Swapped);
    clients.run(0, 5, Op::Get(K), value("b"));
    assert_eq!(clients.check(Linearizable::default()).1, "held");
}

/// A service that is down for long leaves many writes without an answer.
#[test]
fn writes_that_nobody_has_seen_hide_no_stale_read() {
    for (last, expected) in [("new", "held"), ("new7,", "held"), ("old", IMPOSSIBLE)] {
        let mut clients = HistoryBuilder::default();
        for client in 0..40 {
            let text = format!("{client},");
            let place = clients.invoke(client, 1, if client % 2 == 0 { put(&text) } else { append(&text) });
            clients.end(place, Ended::Info);
        }
        clients.run(100, 1, put("old"), Answer::Done);
        clients.run(100, 2, put("new"), Answer::Done);
        clients.run(100, 3, Op::Get(K), value(last));
        let verdict = clients.check(Linearizable::default()).1;
        assert!(verdict.starts_with(expected), "{last}: {verdict}");
    }
}

/// The verdict on forty concurrent appends with unknown outcomes, and an answer that is impossible in any order.
fn verdict_after_appends(text: impl Fn(u32) -> String) -> String {
    let mut clients = HistoryBuilder::default();
    let open: Vec<usize> = (0..40).map(|client| clients.invoke(client, 1, append(&text(client)))).collect();
    let read = clients.invoke(100, 1, Op::Append(K, "end".into()));
    clients.complete(read, Answer::Length(1_000_000));
    for place in open {
        clients.end(place, Ended::Info);
    }
    clients.check(Linearizable::default()).1
}

#[test]
fn texts_that_nobody_has_read_differ_only_in_length() {
    assert!(verdict_after_appends(|client| format!("{client},")).starts_with(IMPOSSIBLE));
}

#[test]
fn search_that_reaches_the_limit_is_unknown() {
    assert_eq!(verdict_after_appends(|client| "x".repeat(client as usize + 1)), "unknown");
}

#[test]
fn session_order_rejects_a_command_that_took_effect_twice() {
    let mut clients = HistoryBuilder::default();
    clients.run(0, 1, put("c0#1"), Answer::Done);
    clients.run(0, 2, append("+c0#2"), Answer::Length(9));
    clients.run(1, 1, append("+c1#1"), Answer::Length(14));
    clients.run(2, 1, Op::Get(K), value("c0#1+c0#2+c1#1"));
    // Names of operations may be prefixes of others.
    clients.run(0, 22, append("+c0#22"), Answer::Length(20));
    clients.run(0, 11, put("c0#11"), Answer::Done);
    assert_eq!(clients.check(SessionOrder).1, "held");
    clients.run(2, 2, Op::Get(K), value("c0#1+c0#2+c1#1+c0#2"));
    assert_eq!(
        clients.check(SessionOrder).1,
        "a read shows that a command took effect twice: key k0, operation c2#2, \
         read \"c0#1+c0#2+c1#1+c0#2\", before c0#2, after c0#2"
    );
}

#[test]
fn session_order_rejects_an_abandoned_command_after_a_later_one() {
    let mut clients = HistoryBuilder::default();
    let lost = clients.invoke(0, 1, append("+c0#1"));
    clients.end(lost, Ended::Info);
    clients.run(0, 2, append("+c0#2"), Answer::Length(5));
    clients.run(1, 1, Op::Get(K), value("+c0#2"));
    clients.run(1, 2, Op::Get(K), value("+c0#2+c0#1"));
    assert_eq!(clients.check(Linearizable::default()).1, "held", "on its own, it may take effect at any time");
    assert!(clients.check(SessionOrder).1.starts_with("a read shows commands of one client in the wrong order"));
}

#[test]
fn session_order_ignores_ambiguous_values() {
    let mut clients = HistoryBuilder::default();
    clients.run(0, 1, append("a"), Answer::Length(1));
    clients.run(0, 2, append("a"), Answer::Length(2));
    clients.run(1, 1, Op::Get(K), value("aa"));
    clients.run(1, 2, append("ab"), Answer::Length(4));
    clients.run(1, 3, Op::Get(K), value("never written"));
    assert_eq!(clients.check(SessionOrder).1, "skip");
}
