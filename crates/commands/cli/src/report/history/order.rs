//! Why a history holds: an order of its operations in which all answers are right, as text and as a page.

use std::fmt::{self, Write};

use serde::Serialize;

use super::diagram::{Drawing, write_head, write_remarks};
use super::explanation::shorten_middle;
use crate::report::html::Escaped;
use crate::report::terminal::{Table, TextFormat, TextReport, TextStyle, plural};
use seedstorm_history::checker::Operation;
use seedstorm_history::explain::{KeyOrder, Possible, Step, label};
use seedstorm_history::recording::Remark;

/// Maximum number of steps as text, and on the page. The JSON document has all.
const MAX_STEPS: [usize; 2] = [40, 5_000];

/// Number of steps in one drawing.
const DRAWN_TOGETHER: usize = 15;

/// The order of the operations on one key, in a JSON document.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct OrderRecord {
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Option<String>,
    /// The lines of their invocations.
    lines: Vec<u64>,
}

pub(crate) struct OrderReport<'a> {
    pub(crate) source: &'a str,
    /// What the history is, such as "linearizable".
    pub(crate) claim: &'a str,
    pub(crate) operations: &'a [Operation],
    pub(crate) orders: &'a [KeyOrder],
    pub(crate) remarks: &'a [Remark],
}

impl<'a> OrderReport<'a> {
    pub(crate) fn records(&self) -> Vec<OrderRecord> {
        let record = |order: &KeyOrder| OrderRecord {
            key: order.key.as_ref().map(ToString::to_string),
            lines: order.steps.iter().map(|step| self.operations[step.place].line).collect(),
        };
        self.orders.iter().map(record).collect()
    }

    /// The orders with their first steps, as many as these in all, and the number of the other steps.
    fn first_steps(&self, mut most: usize) -> (Vec<(&'a KeyOrder, &'a [Step])>, u64) {
        let (mut shown, mut others) = (Vec::new(), 0);
        for order in self.orders {
            let (first, rest) = order.steps.split_at(most.min(order.steps.len()));
            shown.extend((!first.is_empty()).then_some((order, first)));
            most -= first.len();
            others += rest.len() as u64;
        }
        (shown, others)
    }

    /// Only objects have states, and take effect between invocation and return.
    fn has_states(&self) -> bool {
        self.claim == "linearizable"
    }

    fn introduction(&self) -> &'static str {
        match self.claim {
            "linearizable" => "In this order, each operation takes effect while it runs, and returns the right result.",
            level if level.ends_with("snapshot-isolation") => {
                "The transactions may have committed in this order, each with an earlier snapshot."
            }
            _ => "If the transactions ran one after the other in this order, each would read the values that it read.",
        }
    }

    pub(crate) fn text(&self, format: TextFormat) -> String {
        let mut out = TextReport::new(format);
        out.heading("Why");
        out.line(TextStyle::Plain, self.introduction());
        let (shown, others) = self.first_steps(MAX_STEPS[0]);
        for (order, steps) in shown {
            if let Some(key) = &order.key {
                out.row("key", &shorten_middle(&key.to_string(), 64));
            }
            let mut table = Table::new(&["line", "<client", "<"]);
            for Step { place, state } in steps {
                let operation = &self.operations[*place];
                let then =
                    if self.has_states() { format!("; then {}", shorten_middle(state, 32)) } else { String::new() };
                let what = shorten_middle(&label(operation), 64) + &then;
                table.row(TextStyle::Plain, vec![operation.line.to_string(), operation.process.to_string(), what]);
            }
            out.table("order", &table);
        }
        if others > 0 {
            out.row("", &format!("and {}: see the HTML report, or --json", plural(others, "more step")));
        }
        format!("\n{}", out.into_text())
    }

    pub(crate) fn html(&self) -> String {
        let mut page = String::new();
        // Writing to a string does not fail.
        let _ = self.write(&mut page);
        page
    }

    fn write(&self, page: &mut String) -> fmt::Result {
        write_head(page, self.source, self.claim, ".scroll { direction: ltr; } .order { display: block; }\n")?;
        writeln!(page, "<p>{}</p>", self.introduction())?;
        writeln!(
            page,
            "<p class=\"dim\">An operation without a response is listed only if other operations depend on it.</p>"
        )?;
        write_remarks(page, self.remarks)?;
        let (shown, others) = self.first_steps(MAX_STEPS[1]);
        for (order, steps) in shown {
            if let Some(key) = &order.key {
                writeln!(page, "<h2>Key <code>{}</code></h2>", Escaped(shorten_middle(&key.to_string(), 120)))?;
            }
            for (first, steps) in (1..).step_by(DRAWN_TOGETHER).zip(steps.chunks(DRAWN_TOGETHER)) {
                self.write_steps(page, first, steps)?;
            }
        }
        if others > 0 {
            writeln!(page, "<p class=\"dim\">{} not shown; --json has all.</p>", plural(others, "more step"))?;
        }
        page.write_str("</html>\n")
    }

    fn write_steps(&self, page: &mut String, first: usize, steps: &[Step]) -> fmt::Result {
        if self.has_states() {
            let mut places: Vec<usize> = steps.iter().map(|step| step.place).collect();
            places.sort_unstable();
            let order = Possible { state: String::new(), order: steps.to_vec() };
            Drawing { operations: self.operations, culprit: None }.draw(page, &places, &[order])?;
        }
        let last = if self.has_states() { "<th>state afterwards" } else { "" };
        writeln!(page, "<table><tr><th><th>client<th>line<th>operation{last}</tr>")?;
        for (n, Step { place, state }) in (first..).zip(steps) {
            let operation = &self.operations[*place];
            let [client, what] = [operation.process.to_string(), shorten_middle(&label(operation), 240)].map(Escaped);
            write!(page, "<tr><td>{n}<td>{client}<td>{}<td>{what}", operation.line)?;
            if self.has_states() {
                write!(page, "<td>{}", Escaped(shorten_middle(state, 200)))?;
            }
            writeln!(page, "</tr>")?;
        }
        writeln!(page, "</table>")
    }
}
