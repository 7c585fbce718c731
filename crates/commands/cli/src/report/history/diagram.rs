//! A diagram that shows why a history is not linearizable: one self-contained HTML file.
//!
//! Operations are bars from invocation to return, with one lane for each client. Bars of operations with unknown
//! outcome fade out. The first part is the smallest history found that is not linearizable. The second part shows the
//! surrounding operations. For each state that the culprit could have found, a line connects the points at which the
//! other operations take effect, each within its bar. Time is the order of events: a column is as wide as its labels
//! and points need.

mod drawing;
mod layout;

use std::fmt::{self, Write};

use super::explanation::{other_states_text, shorten_middle, subset_text, valid_until_in};
use crate::report::html::Escaped;
use crate::report::terminal::count;
pub(super) use drawing::Drawing;
use seedstorm_history::Value;
use seedstorm_history::checker::Operation;
use seedstorm_history::explain::{Explanation, Possible, Step, label};
use seedstorm_history::recording::{Concerns, Remark};

/// Number of operations shown around the culprit, in addition to open ones that an order needs.
const SURROUNDING_OPERATIONS: usize = 20;

/// Maximum number of trailing steps listed per order: initially, and on demand.
const MAX_LISTED_STEPS: [usize; 2] = [10, 2_000];

/// The content of a diagram.
#[derive(Clone, Copy, Debug)]
pub struct HistoryDiagram<'a> {
    /// The name of the history's source, such as a file.
    pub source: &'a str,
    /// The key whose history is not linearizable, if there are keys.
    pub key: Option<&'a Value>,
    /// All operations.
    pub operations: &'a [Operation],
    /// Why the history is not linearizable.
    pub explanation: &'a Explanation,
}

impl HistoryDiagram<'_> {
    /// Returns the HTML file.
    #[must_use]
    pub fn html(&self) -> String {
        self.html_with(&[])
    }

    /// Returns the HTML file, with what was decided about the history's file.
    pub(crate) fn html_with(&self, remarks: &[Remark]) -> String {
        let mut page = String::new();
        // Writing to a string does not fail.
        let _ = self.write(&mut page, remarks);
        page
    }

    const fn drawing(&self) -> Drawing<'_> {
        Drawing { operations: self.operations, culprit: Some((self.explanation.culprit, self.explanation.line)) }
    }

    fn write(&self, page: &mut String, remarks: &[Remark]) -> fmt::Result {
        let Explanation { culprit, line, possible, smallest, .. } = self.explanation;
        write_head(page, self.source, "not linearizable", &choice_styles(possible.len()))?;
        let key = self.key.map_or_else(String::new, |key| format!(" of key {key}"));
        writeln!(
            page,
            "<p>{}.</p>",
            Escaped(capitalise(&valid_until_in(self.explanation, self.operations, self.key)))
        )?;
        let operation = &self.operations[*culprit];
        let lines = format!("client {}, lines {} to {line}", operation.process, operation.line);
        let what = Escaped(shorten_middle(&label(operation), 160));
        writeln!(
            page,
            "<p><span class=\"bad\"><code>{what}</code></span>{} ({lines}) cannot be placed in any valid order.</p>",
            Escaped(key)
        )?;
        let states: Vec<String> = possible.iter().map(|possible| shorten_middle(&possible.state, 160)).collect();
        let states: Vec<String> = states.iter().map(|state| format!("<code>{}</code>", Escaped(state))).collect();
        let (states, others) = (states.join(" or "), other_states_text(self.explanation));
        writeln!(page, "<p>Possible states when it could take effect: {states}, {others}.</p>")?;
        write_remarks(page, remarks)?;
        writeln!(page, "<p class=\"dim key\">bars:{LEGEND}</p>")?;
        writeln!(
            page,
            "<h2>Smallest non-linearizable history found</h2>\n<p>{}.</p>",
            Escaped(subset_text(self.explanation))
        )?;
        let last = smallest.len().saturating_sub(3 * SURROUNDING_OPERATIONS);
        self.note_omitted(page, last, "of them that were invoked first are not drawn")?;
        self.drawing().draw(page, &smallest[last..], &[])?;
        self.write_orders(page)?;
        page.write_str("</html>\n")
    }

    fn note_omitted(&self, page: &mut String, omitted: usize, why: &str) -> fmt::Result {
        if omitted == 0 { Ok(()) } else { writeln!(page, "<p class=\"dim\">{} {why}.</p>", count(omitted as u64)) }
    }

    fn write_orders(&self, page: &mut String) -> fmt::Result {
        let Explanation { calls, possible, .. } = self.explanation;
        writeln!(page, "<h2>Surrounding operations and the longest valid orders</h2>")?;
        writeln!(
            page,
            "<p>A line connects the instants at which operations take effect. At the cross, the marked operation \
             would find the state named on the button. The tooltip of each point shows the state at that instant.</p>"
        )?;
        for n in 0..possible.len() {
            let checked = if n == 0 { " checked" } else { "" };
            writeln!(page, "<input class=\"choice\" type=\"radio\" name=\"order\" id=\"choice{n}\"{checked}>")?;
        }
        writeln!(page, "<div class=\"tabs\">")?;
        for (n, possible) in possible.iter().enumerate() {
            writeln!(page, "<label for=\"choice{n}\">{}</label>", Escaped(shorten_middle(&possible.state, 60)))?;
        }
        writeln!(page, "</div>")?;
        let window = self.visible_operations();
        let omitted = calls.len() - window.len();
        self.note_omitted(page, omitted, "operations that ended earlier, or that no order needs, are not drawn")?;
        self.drawing().draw(page, &window, possible)?;
        for (n, possible) in possible.iter().enumerate() {
            writeln!(page, "<div class=\"order\" id=\"list{n}\">")?;
            self.write_steps(page, possible, MAX_LISTED_STEPS[0])?;
            if possible.order.len() > MAX_LISTED_STEPS[0] {
                writeln!(page, "<details><summary>all steps</summary>")?;
                self.write_steps(page, possible, MAX_LISTED_STEPS[1])?;
                writeln!(page, "</details>")?;
            }
            writeln!(page, "</div>")?;
        }
        Ok(())
    }

    /// Returns the operations to draw: the last ones that returned, those concurrent with the culprit, and those that
    /// an order needs.
    fn visible_operations(&self) -> Vec<usize> {
        let Explanation { culprit, calls, possible, .. } = self.explanation;
        let until = self.operations[*culprit].returned.unwrap_or(u64::MAX);
        let ended = |place: usize| self.operations[place].returned.filter(|&at| at <= until);
        let mut last: Vec<usize> = calls.iter().copied().filter(|&place| ended(place).is_some()).collect();
        last.sort_unstable_by_key(|&place| ended(place));
        let last = &last[last.len().saturating_sub(SURROUNDING_OPERATIONS)..];
        let from = last.iter().map(|&place| self.operations[place].invoked).min().unwrap_or(0);
        let needs = |place: usize| possible.iter().any(|order| order.order.iter().any(|step| step.place == place));
        let is_shown = |&place: &usize| {
            last.contains(&place) || ended(place).is_none() && (self.operations[place].invoked >= from || needs(place))
        };
        calls.iter().copied().filter(is_shown).collect()
    }

    fn write_steps(&self, page: &mut String, order: &Possible, most: usize) -> fmt::Result {
        let from = order.order.len().saturating_sub(most);
        self.note_omitted(page, from, "earlier steps are omitted")?;
        writeln!(page, "<table><tr><th><th>client<th>line<th>operation<th>state afterwards</tr>")?;
        for (n, Step { place, state }) in order.order.iter().enumerate().skip(from) {
            let operation = &self.operations[*place];
            let is_culprit = *place == self.explanation.culprit;
            let (class, state) = if is_culprit {
                (" class=\"bad\"", format!("stuck: the state is {}", shorten_middle(state, 200)))
            } else {
                ("", shorten_middle(state, 200))
            };
            let what = shorten_middle(&label(operation), 120);
            let [client, what, state] = [operation.process.to_string(), what, state].map(Escaped);
            let line = operation.line;
            writeln!(page, "<tr{class}><td>{}<td>{client}<td>{line}<td>{what}<td>{state}</tr>", n + 1)?;
        }
        writeln!(page, "</table>")
    }
}

/// Writes the beginning of a page, up to its heading.
pub(super) fn write_head(page: &mut String, source: &str, verdict: &str, styles: &str) -> fmt::Result {
    let source = Escaped(source);
    writeln!(page, "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n<title>{source}</title>")?;
    writeln!(page, "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">")?;
    writeln!(page, "<style>\n{}{styles}</style>", include_str!("diagram.css"))?;
    writeln!(page, "<h1>{source}: {verdict}</h1>")
}

pub(super) fn write_remarks(page: &mut String, remarks: &[Remark]) -> fmt::Result {
    let write = |remark: &Remark| {
        writeln!(page, "<p class=\"dim\">{}: {}.</p>", capitalise(remark.about), Escaped(&remark.text))
    };
    remarks.iter().filter(|remark| remark.concerns != Concerns::Holds).try_for_each(write)
}

const LEGEND: &str = "<span class=\"k-ok\"></span>answered<span class=\"k-refused\"></span>refused\
                   <span class=\"k-open\"></span>not answered so far<span class=\"k-bad\"></span>cannot be placed";

fn capitalise(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map_or_else(String::new, |first| first.to_uppercase().chain(letters).collect())
}

/// Returns the style rules that show an order when its button is selected.
fn choice_styles(orders: usize) -> String {
    let one = |n: usize| {
        format!(
            "#choice{n}:checked ~ .picture #path{n}, #choice{n}:checked ~ #list{n} {{ display: block; }}\n\
             #choice{n}:checked ~ .tabs label[for=choice{n}] {{ border-color: var(--path); font-weight: 600; }}\n\
             #choice{n}:focus-visible ~ .tabs label[for=choice{n}] {{ outline: 2px solid var(--path); }}\n"
        )
    };
    (0..orders).map(one).collect()
}
