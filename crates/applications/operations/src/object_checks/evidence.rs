//! Tells a violation of a queue, a lock or a counter in the words of its users.

use seedstorm_base::digits::plural;
use seedstorm_base::time::{Span, Time};
use seedstorm_history::Value;
use seedstorm_history::checker::{Anomaly, Loss, Operation, message_in};
use seedstorm_history::operations::{self, FIRST_PROBE};
use seedstorm_kv::kv::{Op, Reply};
use seedstorm_model::episode::Episode;
use seedstorm_model::label::Label;
use seedstorm_model::property::{Evaluation, Evidence};

use super::{Record, Rule};
use crate::judge::excerpt;
use crate::object::{ACQUIRE, ADD, DEQUEUE, ENQUEUE, READ};

/// An operation of the history by its place, with the label and the text of its row.
struct Row {
    place: usize,
    label: &'static str,
    text: String,
}

fn instant(at: Time) -> String {
    format!("{}.{:06}s", at.0 / Span::secs(1).0, at.0 % Span::secs(1).0 / 1_000)
}

/// What an operation has done.
fn deed(Operation { f, input, output, .. }: &Operation) -> String {
    let (message, position) = message_in(output);
    let position = position.map(|position| format!(" at the position {position}")).unwrap_or_default();
    excerpt(&match &**f {
        ENQUEUE => format!("the message {input} was acknowledged{position}"),
        DEQUEUE => format!("got the message {message}{position}"),
        ACQUIRE => format!("got the lock with the token {output}"),
        _ => format!("{f} returned {output}"),
    })
}

impl Record<'_> {
    fn run(&self, place: usize) -> &operations::Operation<Op, Reply> {
        self.history.in_line(self.operations[place].line).expect("the operations are those of this history")
    }

    /// When an operation began, and when it ended.
    fn times(&self, place: usize) -> [Time; 2] {
        let run = self.run(place);
        [run.invoked, run.returned.map_or(run.invoked, |(at, _)| at)]
    }

    fn client(&self, place: usize) -> String {
        let client = self.run(place).id.client;
        if client.0 < FIRST_PROBE { client.to_string() } else { "a probe".to_owned() }
    }

    fn row(&self, place: usize, label: &'static str) -> Row {
        let operation = &self.operations[place];
        let what = match operation.returned {
            Some(_) => deed(operation),
            None => format!("{} {}, with an unknown outcome", operation.f, operation.input),
        };
        Row { place, label, text: format!("{} at {}: {what}", self.client(place), instant(self.times(place)[1])) }
    }

    /// The violation with these rows. A fault in the `period` can have caused it.
    fn tell(&self, kind: &str, rows: Vec<Row>, wrong: String, period: [Time; 2]) -> (Time, Evaluation) {
        // The account of a run does not know the server of a probe.
        let id = |row: &Row| Some(self.run(row.place).id).filter(|id| id.client.0 < FIRST_PROBE);
        let operations = rows.iter().map(|row| id(row).map(|id| id.to_string()).unwrap_or_default()).collect();
        let episode =
            Episode { operations, first_step: rows.first().map_or(period, |row| self.times(row.place)), period };
        let mut evidence = Evidence::new(kind);
        evidence.values.extend(rows.into_iter().map(|row| (row.label.to_owned(), row.text)));
        evidence.values.push(Label::Wrong.row(wrong));
        (period[1], episode.add_to(evidence).into())
    }

    pub(super) fn loss(&self, Loss { enqueues, excuses, drain, .. }: &Loss) -> (Time, Evaluation) {
        // Unknown dequeues take single messages at any time, and a fault loses many in a row.
        let shown = enqueues[if *excuses == 0 { 0 } else { enqueues.len() / 2 }];
        let acknowledged = |place: usize| instant(self.times(place)[1]);
        let mut wrong = match enqueues[..] {
            [first, .., last] => format!(
                "{} messages that were acknowledged from {} to {} were never delivered",
                enqueues.len(),
                acknowledged(first),
                acknowledged(last)
            ),
            _ => "it was never delivered".to_owned(),
        };
        wrong += &format!(", although the queue had delivered a newer message by {}", acknowledged(*drain));
        if *excuses > 0 {
            let dequeues = plural(*excuses as u64, "dequeue");
            wrong += &format!("; {dequeues} with an unknown outcome can have taken only {excuses} of them");
        }
        let period = [self.times(shown)[0], self.times(*drain)[1]];
        self.tell("an acknowledged message is lost", vec![self.row(shown, "enqueued")], wrong, period)
    }

    pub(super) fn violation(&self, rule: Rule, anomaly: &Anomaly, lease: Option<Span>) -> (Time, Evaluation) {
        let labels: &[&str] = match rule {
            Rule::Exclusive => return self.two_holders(anomaly, lease),
            Rule::CounterBounds => return self.wrong_count(anomaly),
            Rule::NoInventedMessages => return self.invention(anomaly.who[0]),
            Rule::ExactlyOnce => &["delivered", "again"],
            Rule::Ordered => &["enqueued", "later", "delivered", "only then"],
            Rule::Positions | Rule::Fenced => &["first", "second"],
        };
        let rows = anomaly.who.iter().zip(labels).map(|(&place, label)| self.row(place, label)).collect();
        let times = || anomaly.who.iter().flat_map(|&place| self.times(place));
        let period = [times().min(), times().max()].map(Option::unwrap_or_default);
        self.tell(anomaly.about, rows, excerpt(&anomaly.sentences.concat()), period)
    }

    fn invention(&self, dequeue: usize) -> (Time, Evaluation) {
        let (message, _) = message_in(&self.operations[dequeue].output);
        let failed = self.operations.iter().position(|it| &*it.f == ENQUEUE && it.input == *message);
        let (kind, wrong) = match failed {
            Some(place) => (
                "a message was delivered although its enqueue had failed",
                format!("{} answered `failed` to its enqueue at {}", self.client(place), instant(self.times(place)[1])),
            ),
            None => ("a message was delivered that nobody has enqueued", "no client has enqueued it".to_owned()),
        };
        let period = [self.times(failed.unwrap_or(dequeue))[0], self.times(dequeue)[1]];
        self.tell(kind, vec![self.row(dequeue, "delivered")], wrong, period)
    }

    fn two_holders(&self, anomaly: &Anomaly, lease: Option<Span>) -> (Time, Evaluation) {
        let [first, second] = [anomaly.who[0], anomaly.who[1]];
        let row = |place: usize, label| {
            let Operation { process, output, .. } = &self.operations[place];
            let ending = anomaly.who[2..].iter().find(|&&other| self.operations[other].process == *process);
            let until = ending.map_or_else(|| "the end".to_owned(), |&ending| instant(self.times(ending)[0]));
            let token = if *output == Value::Nil { String::new() } else { format!(", with the token {output}") };
            let text = format!("{} from {} to {until}{token}", self.client(place), instant(self.times(place)[1]));
            Row { place, label, text: excerpt(&text) }
        };
        let ([asked, _], [_, granted]) = (self.times(first), self.times(second));
        let mut wrong = format!("{} got the lock while {} held it", self.client(second), self.client(first));
        if let Some(lease) = lease {
            let used = Span::ms(granted.since(asked).0 / Span::ms(1).0);
            wrong += &format!(", only {used} into a lease of {lease}");
        }
        self.tell(anomaly.about, vec![row(first, "holder"), row(second, "also holder")], wrong, [asked, granted])
    }

    fn wrong_count(&self, anomaly: &Anomaly) -> (Time, Evaluation) {
        let (place, read) = (anomaly.who[0], &self.operations[anomaly.who[0]]);
        let is_earlier =
            |other: &Operation, f: &str| &*other.f == f && other.returned.is_some_and(|at| at < read.invoked);
        let acknowledged = self.operations.iter().filter(|other| is_earlier(other, ADD)).count();
        let kind = if read.output.number() < i64::try_from(acknowledged).ok() {
            "a read lacks an acknowledged addition"
        } else {
            "an addition was counted twice, or although it had failed"
        };
        let last_read = self.operations.iter().rposition(|other| is_earlier(other, READ));
        let period = [self.times(last_read.unwrap_or(0))[0], self.times(place)[1]];
        self.tell(kind, vec![self.row(place, "counted")], anomaly.sentences.concat(), period)
    }
}
