//! The rules that judge an experiment. Each has a file of its own.

mod double_write;
mod false_success;
mod lost_update;
mod lost_work;
mod no_answer;
mod no_recovery;
mod partial_write;
mod race_error;
mod race_loses_write;
mod remedy;
mod repeated_post;
mod request_race;
mod service_exit;
mod stuck_retry;
mod wrong_status;

use std::sync::Arc;

use seedstorm_model::failure::FailureCause;
use seedstorm_model::property::{Evidence, Violation};
use seedstorm_wire::CallKind;
use serde_json::{Value, from_str};

use crate::comparison::Comparison;
use crate::experiment::{Procedure, UsualWrite};
use crate::results::{CallFinding, Injection, Rule};
use crate::rows::{ABSENT, NULL, items};
use crate::script::{Cell, Order, Place};
use seedstorm_base::shorten;
use seedstorm_model::label::Label;

pub use no_recovery::is_suspect;
pub use stuck_retry::is_worth_retrying;

/// How many statements a finding lists under one label.
const MOST_STATEMENTS: usize = 3;
/// How many values of new rows it shows.
const MOST_VALUES: usize = 6;
/// How many characters of a value it shows.
const LONGEST_VALUE: usize = 100;

/// What a rule has found in one run. A violation still has to be confirmed.
#[derive(Clone, Debug)]
pub struct Objection {
    /// The finding, without its rank.
    pub finding: CallFinding,
    /// The test whose failure shows it.
    pub test: Option<Arc<str>>,
}

/// Applies the rules that suit the experiment.
#[must_use]
pub fn judge(run: Comparison<'_>) -> Vec<Objection> {
    let mut all = Vec::new();
    let rules: &[fn(Comparison<'_>) -> Option<Objection>] = match &run.experiment.procedure {
        Procedure::Recover => &[no_recovery::check],
        Procedure::SendTwice => &[request_race::check, service_exit::check, race_loses_write::check],
        Procedure::InProcess => &[double_write::check],
        Procedure::Script(script) if script.order == Order::Retrying => {
            &[false_success::check_reads, stuck_retry::check]
        }
        Procedure::Script(_) => &[lost_update::check, race_error::check],
        // The copies of the request have changed the data.
        _ if run.experiment.fault == Injection::RepeatedOutage => &[],
        Procedure::Screen { .. } | Procedure::Confirm(_) | Procedure::RunToEnd => {
            all = false_success::check(run);
            &[
                lost_work::check,
                double_write::check,
                repeated_post::check,
                service_exit::check,
                no_answer::check,
                wrong_status::check,
                partial_write::check,
            ]
        }
    };
    all.extend(rules.iter().filter_map(|check| check(run)));
    all.into_iter().map(|objection| objection.without_credentials(run)).collect()
}

/// Such as `orders.total of row 7`.
fn describe_cell(Cell { table, place, .. }: &Cell) -> String {
    match place {
        // An answer has no rows.
        Place::Column(key, column) if key.is_empty() => format!("{column} of {table}"),
        Place::Column(key, column) => format!("{table}.{column} of row {key:.60}"),
        Place::Row(key) => format!("row {key:.60} of {table}"),
        Place::Count => format!("the number of rows in {table}"),
        Place::New(column) => format!("{table}.{column} of the new rows"),
        Place::Calls => format!("the number of calls to {table}"),
    }
}

/// A text gets quotes, and loses its control characters and its end.
fn describe_value(cell: &Cell, value: &str) -> String {
    if let Place::New(column) = &cell.place {
        let cell = Cell { place: Place::Column(String::new(), column.clone()), ..cell.clone() };
        let values = Vec::from_iter(items(value).iter().take(MOST_VALUES).map(|it| describe_value(&cell, it)));
        return if values.is_empty() { "nothing".to_owned() } else { values.join(" and ") };
    }
    let is_list = matches!(&cell.place, Place::Column(key, _) if key.is_empty())
        && from_str::<Vec<Value>>(value).is_ok()
        && !value.contains(char::is_control);
    let is_word = [NULL, ABSENT, "true", "false"].contains(&value) || is_list || value.parse::<f64>().is_ok();
    let value = format!("{value:.LONGEST_VALUE$}");
    if is_word || !matches!(cell.place, Place::Column(..)) { value } else { format!("{value:?}") }
}

/// The same for values that are compared. Long ones keep the place at which they differ.
fn describe_values(cell: &Cell, values: &[&str]) -> Vec<String> {
    let most = if let Place::New(_) = cell.place { usize::MAX / 2 } else { LONGEST_VALUE };
    shorten::values(values, most).iter().map(|value| describe_value(cell, value)).collect()
}

/// What a violation has in common with those of other routes that the same mistake explains.
fn failed_call(rule: Rule, run: Comparison<'_>) -> Option<String> {
    // All bursts on a link that is not decoded look alike.
    let broken =
        run.record.strikes.first.as_ref().filter(|it| it.call.kind != CallKind::Opaque && !rule.is_warning())?;
    let (fault, is_error) = match run.experiment.fault {
        Injection::Duplicate | Injection::Overtake => return None,
        Injection::Outage | Injection::Reset | Injection::RepeatedOutage | Injection::Stop => ("error", true),
        other => (other.name(), other == Injection::LostReply),
    };
    // Shared code usually handles the errors of all commits. But each route divides its work into transactions itself.
    let is_any_commit = is_error && rule != Rule::StuckRetry && broken.call.shape.starts_with("COMMIT after ");
    let [caller, callee] = [broken.caller, broken.callee].map(|node| run.record.names.of(node));
    Some(format!("{fault} at {} from {caller} to {callee}", if is_any_commit { "COMMIT" } else { &broken.call.shape }))
}

impl Objection {
    /// An objection whose only detail is the fault.
    pub fn new(rule: Rule, run: Comparison<'_>, summary: impl Into<String>) -> Self {
        let call = run.record.strikes.first.as_ref().map(|broken| format!(", at {}", broken.call.shape));
        let mut names = run.usual.aliases.iter().map(ToString::to_string);
        let finding = CallFinding {
            rule,
            route: names.next().unwrap_or_else(|| run.experiment.route.to_string()),
            other_routes: names.collect(),
            family: run.usual.family.as_deref().map(str::to_owned),
            summary: summary.into(),
            details: vec![Label::Fault.row(run.cause() + &call.unwrap_or_default())],
            failed_call: failed_call(rule, run),
            ..CallFinding::default()
        };
        Self { finding, test: None }
    }

    /// A failed assertion, a crash or an endless loop, which any run reports by itself.
    #[must_use]
    pub fn of_program(run: Comparison<'_>, Violation { property, evidence, .. }: &Violation) -> Self {
        let failure = match FailureCause::of(evidence) {
            FailureCause::Exit { .. } => evidence.kind.clone(),
            _ => format!("{property}: {}", evidence.kind),
        };
        let mut objection =
            Self::new(Rule::ProgramFailure, run, &evidence.kind).variant(property.clone()).line("failure", failure);
        objection.finding.details.extend(evidence.details().cloned());
        objection.without_credentials(run)
    }

    /// The message of a test or the log of a service may quote a request.
    fn without_credentials(mut self, run: Comparison<'_>) -> Self {
        let CallFinding { details, variant, view, .. } = &mut self.finding;
        let values = view.iter_mut().flat_map(|view| &mut view.results).flat_map(|result| &mut result.values);
        for text in details.iter_mut().map(|(_, text)| text).chain(values).chain([variant]) {
            *text = run.record.credentials.hide(text);
        }
        self
    }

    /// The evidence of a run that fails because of it.
    #[must_use]
    pub fn evidence(&self) -> Evidence {
        let CallFinding { route, summary, details, view, .. } = &self.finding;
        let evidence = Evidence { values: details.clone(), ..Evidence::new(&format!("in {route}, {summary}")) };
        view.iter().fold(evidence, |evidence, view| view.add_to(evidence))
    }

    fn variant(mut self, variant: String) -> Self {
        self.finding.variant = variant;
        self
    }

    fn line(mut self, label: &str, text: String) -> Self {
        self.finding.details.push((label.to_owned(), text));
        self
    }

    fn answer(self, run: Comparison<'_>) -> Self {
        let (now, usual) = (run.answer(), run.usual.answer);
        let text = if run.has_usual_answer() {
            format!("{now}, as without the fault")
        } else if now == usual {
            format!("{now}, but with another kind of body or location")
        } else {
            format!("{now} instead of {usual}")
        };
        self.line("answer", text)
    }

    fn statements(mut self, label: &str, writes: &[&UsualWrite]) -> Self {
        for write in writes.iter().take(MOST_STATEMENTS) {
            self = self.line(label, format!("{}, by {}", write.statement, write.service));
        }
        match writes.len().saturating_sub(MOST_STATEMENTS) {
            0 => self,
            more => self.line(label, format!("and {more} more")),
        }
    }

    fn waited(self, run: Comparison<'_>) -> Self {
        if run.usual.is_local {
            return self;
        }
        self.line("waited", format!("{} of virtual time, but the problem remained", run.experiment.freeze))
    }
}

#[cfg(test)]
mod tests;
