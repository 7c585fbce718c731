//! Formatting of figures for people.

use crate::report::terminal::{count, plural};
use crate::sweep::cell::{Cell, Figure};
use crate::sweep::results::Results;
use crate::sweep::sample::Unit;
use crate::sweep::unit_of;

/// Formats a figure with its interval: `97.4 % (96.9 to 97.8)`.
#[must_use]
pub fn figure(figure: &Figure, unit: Unit) -> String {
    Notation::new(unit, [figure.value]).figure(figure)
}

/// Formats the value of a figure: `97.4 %`, or `> 12s` if it is only a lower bound.
#[must_use]
pub fn known_value(figure: &Figure, unit: Unit) -> String {
    Notation::new(unit, [figure.value]).known_value(figure)
}

/// Formats the interval of a figure. A missing bound is a question mark.
#[must_use]
pub fn interval(figure: &Figure, unit: Unit) -> String {
    Notation::new(unit, [figure.value]).interval(figure)
}

/// Formats a value with its unit.
#[must_use]
pub fn value(value: f64, unit: Unit) -> String {
    Notation::new(unit, [value]).value(value)
}

/// The units of time, longest first: the name, the length in seconds, and the shortest duration for which it is used.
const TIME_UNITS: [(&str, f64, f64); 6] = [
    ("h", 3600.0, 7200.0),
    ("min", 60.0, 600.0),
    ("s", 1.0, 1.0),
    ("ms", 1e-3, 1e-3),
    ("us", 1e-6, 1e-6),
    ("ns", 1e-9, 0.0),
];

/// How values are written that are read together, such as those of a column: all in one unit.
#[derive(Clone, Copy, Debug)]
pub(super) struct Notation {
    unit: Unit,
    /// The unit of durations, and its length in seconds.
    time: (&'static str, f64),
    /// Whether the values are those of an application. Its durations reach from microseconds to minutes in one column,
    /// so each has its own unit.
    is_application: bool,
}

impl Notation {
    /// Returns the notation that suits the median of these values.
    pub(super) fn new(unit: Unit, values: impl IntoIterator<Item = f64>) -> Self {
        let mut sizes: Vec<f64> = values.into_iter().map(f64::abs).filter(|size| *size > 0.0).collect();
        sizes.sort_by(f64::total_cmp);
        let median = sizes.get(sizes.len().saturating_sub(1) / 2).copied().unwrap_or(1.0);
        let fits = TIME_UNITS.iter().find(|(.., from)| median >= *from);
        Self { unit, time: fits.map_or(("s", 1.0), |&(name, length, _)| (name, length)), is_application: false }
    }

    /// Returns the notation of a figure in all cells.
    pub(super) fn of(results: &Results, figure: &str) -> Self {
        let values = results.cells.iter().filter_map(|cell| cell.figure(figure)).map(|figure| figure.value);
        let is_application = results.header.design.application.is_some();
        Self { is_application, ..Self::new(unit_of(&results.metrics, figure), values) }
    }

    pub(super) fn figure(self, figure: &Figure) -> String {
        format!("{} {}", self.known_value(figure), self.uncertainty(figure))
    }

    /// Formats what follows the value of a figure: its interval, and why it is only a lower bound.
    pub(super) fn uncertainty(self, figure: &Figure) -> String {
        let open = if figure.above { format!("; {} had not ended", count(figure.open)) } else { String::new() };
        format!("({}{open})", self.interval(figure))
    }

    pub(super) fn known_value(self, figure: &Figure) -> String {
        let above = if figure.above { "> " } else { "" };
        above.to_owned() + &self.value(figure.value)
    }

    /// Formats the value of a figure of a cell, with the number of its runs if that is only a handful.
    pub(super) fn value_in(self, cell: &Cell, figure: &Figure) -> String {
        let value = self.known_value(figure);
        if cell.is_scarce(figure) { format!("{value} ({})", plural(figure.runs, "run")) } else { value }
    }

    pub(super) fn interval(self, figure: &Figure) -> String {
        let end = |end: Option<f64>| end.map_or_else(|| "?".to_owned(), |end| self.number(end));
        match (figure.low, figure.high) {
            (None, None) => "no interval".to_owned(),
            (Some(low), None) if self.is_application => format!("at least {}", self.number(low)),
            (None, Some(high)) if self.is_application => format!("at most {}", self.number(high)),
            (low, high) => format!("{} to {}", end(low), end(high)),
        }
    }

    pub(super) fn value(self, value: f64) -> String {
        match self.unit {
            Unit::Share => format!("{} %", self.number(value)),
            Unit::PerSecond => format!("{}/s", self.number(value)),
            Unit::Seconds | Unit::Number => self.number(value),
        }
    }

    /// Formats a value without `%` or `/s`.
    fn number(self, value: f64) -> String {
        match self.unit {
            Unit::Share => percentage_text(value * 100.0),
            Unit::Seconds if self.is_application => Self::new(self.unit, [value]).number(value),
            Unit::Seconds => significant(value / self.time.1, 3) + self.time.0,
            Unit::PerSecond | Unit::Number => significant(value, 3),
        }
    }
}

/// Formats per cent with enough decimals to distinguish it from 0 and from 100.
fn percentage_text(per_cent: f64) -> String {
    let distance = per_cent.min(100.0 - per_cent);
    match distance {
        _ if distance <= 0.0 => significant(per_cent, 3),
        _ if distance >= 1.0 => format!("{per_cent:.1}"),
        _ => format!("{per_cent:.*}", (2.0 - distance.log10().ceil()).clamp(1.0, 8.0) as usize),
    }
}

/// Formats a number with this many significant digits. The integer part is never rounded.
#[must_use]
pub fn significant(value: f64, digits: i32) -> String {
    if value == 0.0 {
        return "0".to_owned();
    }
    let magnitude = value.abs().log10().floor() as i32;
    if !(-4..9).contains(&magnitude) {
        return format!("{value:.*e}", (digits - 1).max(0) as usize);
    }
    let places = (digits - 1 - magnitude).max(0) as usize;
    let text = format!("{value:.places$}");
    if text.contains('.') { text.trim_end_matches('0').trim_end_matches('.').to_owned() } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn figures_have_enough_significant_digits() {
        let shares = [0.0, 1.0, 0.5, 0.974_31, 0.999_702, 0.999_990_15, 0.000_123, 0.012_34];
        let written = ["0 %", "100 %", "50.0 %", "97.4 %", "99.970 %", "99.99901 %", "0.012 %", "1.2 %"];
        assert_eq!(shares.map(|share| value(share, Unit::Share)), written);
        let numbers = [0.0, 12.0, 1234.5, 0.012_34, 1.0, 3.140_1, 1e-7, 2.5e12];
        let written = ["0", "12", "1234", "0.0123", "1", "3.14", "1.00e-7", "2.50e12"];
        assert_eq!(numbers.map(|number| value(number, Unit::Number)), written);
        assert_eq!(value(0.0025, Unit::Seconds), "2.5ms");
        let open = Figure { value: 0.25, low: Some(0.2), high: None, runs: 9, open: 0, above: false };
        assert_eq!(figure(&open, Unit::PerSecond), "0.25/s (0.2 to ?)");
    }

    #[test]
    fn an_interval_and_a_column_have_one_unit() {
        let of = |value, low, high| Figure { value, low: Some(low), high: Some(high), runs: 9, open: 0, above: false };
        let column = [of(26_000.0, 22_500.0, 29_500.0), of(10_800.0, 9_220.0, 12_300.0), of(2_520.0, 2_220.0, 2_820.0)];
        let notation = Notation::new(Unit::Seconds, column.map(|figure| figure.value));
        let written = ["7.22h (6.25h to 8.19h)", "3h (2.56h to 3.42h)", "0.7h (0.617h to 0.783h)"];
        assert_eq!(column.map(|figure| notation.figure(&figure)), written);
        assert_eq!(figure(&of(0.98, 0.9, 1.06), Unit::Seconds), "980ms (900ms to 1060ms)");
    }
}
