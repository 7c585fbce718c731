//! Draws operations as bars, and orders of them as lines through the bars.

use std::fmt::{self, Write};

use super::layout::{BAR_HEIGHT, Bar, LANE_HEIGHT, LANES_TOP, Layout, NAMES_WIDTH};
use crate::report::history::explanation::shorten_middle;
use crate::report::html::Escaped;
use seedstorm_history::checker::Operation;
use seedstorm_history::explain::{Possible, Step, label};

/// Maximum length of a bar's label, in characters.
const MAX_LABEL_CHARS: usize = 28;

pub(in crate::report::history) struct Drawing<'a> {
    pub(in crate::report::history) operations: &'a [Operation],
    /// The operation that cannot be placed, if there is one, and the line in which it returns.
    pub(in crate::report::history) culprit: Option<(usize, u64)>,
}

impl Drawing<'_> {
    /// The position of the last event that is drawn.
    fn until(&self) -> u64 {
        self.culprit.and_then(|(place, _)| self.operations[place].returned).unwrap_or(u64::MAX)
    }

    fn is_culprit(&self, place: usize) -> bool {
        self.culprit.is_some_and(|(culprit, _)| culprit == place)
    }

    pub(in crate::report::history) fn draw(
        &self,
        page: &mut String,
        places: &[usize],
        orders: &[Possible],
    ) -> fmt::Result {
        let until = self.until();
        let labels: Vec<String> =
            places.iter().map(|&place| shorten_middle(&label(&self.operations[place]), MAX_LABEL_CHARS)).collect();
        let shown: Vec<(usize, &Operation)> = places.iter().map(|&place| (place, &self.operations[place])).collect();
        let layout = Layout::new(&shown, &labels, until, orders);
        let (width, height) = (layout.width, layout.height());
        writeln!(page, "<div class=\"picture\"><svg width=\"{NAMES_WIDTH}\" height=\"{height}\">")?;
        write_lanes(page, layout.lanes.len())?;
        for (n, lane) in layout.lanes.iter().enumerate() {
            let y = LANES_TOP + n as u32 * LANE_HEIGHT + LANE_HEIGHT / 2 + 4;
            writeln!(page, "<text class=\"who\" x=\"10\" y=\"{y}\">client {}</text>", Escaped(lane))?;
        }
        writeln!(
            page,
            "</svg><div class=\"scroll\" tabindex=\"0\"><svg class=\"whole\" width=\"{width}\" height=\"{height}\" role=\"img\">"
        )?;
        writeln!(page, "<defs><linearGradient id=\"fade\"><stop offset=\"0.6\" stop-color=\"#fff\"/>{FADE_GRADIENT}")?;
        writeln!(page, "<mask id=\"open\" maskContentUnits=\"objectBoundingBox\">{FADE_MASK}</mask></defs>")?;
        write_lanes(page, layout.lanes.len())?;
        if let Some((_, line)) = self.culprit {
            let (x, bottom) = (layout.column_position(until), height - 4);
            let rule = format!("x1=\"{x}\" y1=\"6\" x2=\"{x}\" y2=\"{bottom}\"");
            writeln!(page, "<line class=\"rule\" {rule} stroke-dasharray=\"2 4\"/>")?;
            writeln!(page, "<text class=\"at\" x=\"{}\" y=\"16\" text-anchor=\"end\">line {line}</text>", x - 5)?;
        }
        for (&(place, operation), bar) in shown.iter().zip(&layout.bars) {
            self.draw_bar(page, place, operation, bar)?;
        }
        for (n, (order, points)) in orders.iter().zip(&layout.points).enumerate() {
            writeln!(page, "<g class=\"order\" id=\"path{n}\">")?;
            self.draw_path(page, order, points)?;
            writeln!(page, "</g>")?;
        }
        // Labels are drawn after the lines, which would otherwise strike them out.
        for (label, bar) in labels.iter().zip(&layout.bars) {
            let (y, label) = (bar.y + 14, Escaped(label));
            // A bar that is longer than a screen is labelled at both ends.
            let again = (bar.end - bar.start > 900).then(|| bar.end - 300);
            for x in [Some(bar.start + 7), again].into_iter().flatten() {
                writeln!(page, "<text class=\"label\" x=\"{x}\" y=\"{y}\">{label}</text>")?;
            }
        }
        writeln!(page, "</svg></div></div>")?;
        // A diagram with a culprit opens at its right end.
        let hint = if self.culprit.is_some() {
            "← scroll for earlier operations"
        } else {
            "scroll for later operations →"
        };
        writeln!(page, "<div class=\"more\" style=\"--needs: {}px\"><p>{hint}</p></div>", NAMES_WIDTH + width)
    }

    fn draw_bar(&self, page: &mut String, place: usize, operation: &Operation, bar: &Bar) -> fmt::Result {
        let class = match operation.returned {
            _ if self.is_culprit(place) => "culprit",
            at if at.is_none_or(|at| at > self.until()) => "open",
            _ if operation.is_refused => "refused",
            _ => "ok",
        };
        let mask = if class == "open" { " mask=\"url(#open)\"" } else { "" };
        let Bar { start, end, y } = bar;
        let title = Escaped(shorten_middle(&label(operation), 400));
        let client = Escaped(&operation.process);
        let line = operation.line;
        let to = operation.end.map_or_else(String::new, |end| format!(" to {end}"));
        write!(page, "<g><title>{title} (client {client}, line {line}{to})</title><rect class=\"bar {class}\" ")?;
        let width = end - start;
        writeln!(page, "x=\"{start}\" y=\"{y}\" width=\"{width}\" height=\"{BAR_HEIGHT}\" rx=\"4\"{mask}/></g>")
    }

    fn draw_path(&self, page: &mut String, order: &Possible, points: &[(usize, u32, u32)]) -> fmt::Result {
        let line: Vec<String> = points.iter().map(|(_, x, y)| format!("{x},{y}")).collect();
        writeln!(page, "<polyline class=\"path\" points=\"{}\"/>", line.join(" "))?;
        for &(step, x, y) in points {
            let Step { place, state } = &order.order[step];
            if self.is_culprit(*place) {
                let (l, r, t, b) = (x - 5, x + 5, y - 5, y + 5);
                write!(page, "<g><title>here the state was {}</title>", Escaped(shorten_middle(&order.state, 400)))?;
                writeln!(page, "<path class=\"cross\" d=\"M{l} {t}L{r} {b}M{l} {b}L{r} {t}\"/></g>")?;
            } else {
                let title = format!("{}. then {}", step + 1, shorten_middle(state, 400));
                writeln!(
                    page,
                    "<circle class=\"dot\" cx=\"{x}\" cy=\"{y}\" r=\"3.6\"><title>{}</title></circle>",
                    Escaped(title)
                )?;
            }
        }
        Ok(())
    }
}

const FADE_GRADIENT: &str = "<stop offset=\"1\" stop-color=\"#fff\" stop-opacity=\"0.12\"/></linearGradient>";

const FADE_MASK: &str = "<rect x=\"-0.1\" y=\"-0.2\" width=\"1.2\" height=\"1.4\" fill=\"url(#fade)\"/>";

/// Draws the background of every second lane.
fn write_lanes(page: &mut String, lanes: usize) -> fmt::Result {
    for n in (0..lanes as u32).step_by(2) {
        let y = LANES_TOP + n * LANE_HEIGHT;
        writeln!(page, "<rect class=\"lane\" x=\"0\" y=\"{y}\" width=\"100%\" height=\"{LANE_HEIGHT}\"/>")?;
    }
    Ok(())
}
