//! The transactions of a database that are impossible together, in words and as a picture.

use seedstorm_history::checker::{AnomalyView, Arrow, Party};
use seedstorm_model::anomaly::{Anomaly, TransactionRun};
use seedstorm_model::label::Label;
use seedstorm_model::property::Evidence;

use super::excerpt::format_instant;
use crate::report::html::Escaped;

/// The style of the [`picture`].
pub const STYLE: &str = include_str!("anomaly.css");

/// The view of an anomaly with the time of each transaction, and with its server as far as that is known.
pub fn view(anomaly: &Anomaly, server_of: &dyn Fn(&TransactionRun) -> Option<String>) -> AnomalyView {
    let mut view = anomaly.view.clone();
    for (party, run) in view.parties.iter_mut().zip(&anomaly.operations) {
        let server = server_of(run).map(|name| format!("on {name}, ")).unwrap_or_default();
        let end = run.ended.map(|at| format!(" to {}", format_instant(at))).unwrap_or_default();
        party.origin = format!("{server}from {}{end}", format_instant(run.sent));
    }
    view
}

/// A line for each transaction and for each dependency, and the other values of the evidence.
pub fn rows(view: &AnomalyView, evidence: &Evidence) -> Vec<(String, String)> {
    let party = |Party { name, origin, steps, .. }: &Party| format!("{name} {origin}: {}", steps.join(", "));
    let arrow = |Arrow { kind, text }: &Arrow| format!("{text} ({kind})");
    let rows = [
        Label::Transactions.row(view.parties.iter().map(party).collect::<Vec<_>>().join("\n")),
        Label::Dependencies.row(view.arrows.iter().map(arrow).collect::<Vec<_>>().join("\n")),
        Label::Wrong.row(view.remarks.iter().cloned().chain(conclusion(view)).collect::<Vec<_>>().join("\n")),
    ];
    rows.into_iter().filter(|(_, text)| !text.is_empty()).chain(evidence.details().cloned()).collect()
}

/// Why a cycle is wrong.
fn conclusion(view: &AnomalyView) -> Option<String> {
    let names: Vec<&str> = view.parties.iter().chain(view.parties.first()).map(|party| &*party.name).collect();
    view.is_cycle().then(|| format!("no order has {}", names.join(" before ")))
}

/// Draws the transactions as boxes below each other, with an arrow for each dependency. That of a cycle's last
/// transaction leads back to the first. It is text in HTML, so that it wraps on a narrow screen.
#[must_use]
pub fn picture(view: &AnomalyView) -> String {
    let mut html = format!("<figure class=\"anomaly{}\"><ol>\n", if view.is_cycle() { " cycle" } else { "" });
    for (place, Party { name, origin, steps, .. }) in view.parties.iter().enumerate() {
        let steps: String = steps.iter().map(|step| format!("<code>{}</code>", Escaped(step))).collect();
        html += &format!("<li class=\"party\"><p><b>{}</b> {}</p>{steps}</li>\n", Escaped(name), Escaped(origin));
        if let Some(Arrow { kind, text }) = view.arrows.get(place) {
            html += &format!("<li class=\"arrow\"><b>{}</b> {}</li>\n", Escaped(kind), Escaped(text));
        }
    }
    let caption = view.remarks.iter().cloned().chain(conclusion(view)).collect::<Vec<_>>().join("; ");
    format!("{html}</ol><figcaption>{}</figcaption></figure>\n", Escaped(caption))
}

/// Whether the [`picture`] shows what this row says.
pub(super) fn is_in_picture(row: &(String, String)) -> bool {
    matches!(Label::of(row), Some(Label::Transactions | Label::Dependencies | Label::Wrong))
}
