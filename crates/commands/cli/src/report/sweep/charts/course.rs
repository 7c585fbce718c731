//! Charts of what happened when.

use super::ChartBuilder;
use crate::report::chart::{Body, Point, Series, Shade};
use crate::sweep::cell::Cell;
use crate::sweep::course::{COURSE_FIGURES, CellCourse, FAULTS, SlotValue};
use crate::sweep::sample::Metric;

impl ChartBuilder<'_> {
    /// Returns a figure of a course as a metric.
    pub(super) fn course_metric(&self, figure: &str) -> Option<Metric> {
        if let Some((name, unit, about)) = COURSE_FIGURES.iter().find(|(name, ..)| *name == figure) {
            let (name, about) = ((*name).to_owned(), (*about).to_owned());
            return Some(Metric { name, about, unit: *unit, more_is_better: false });
        }
        let courses = self.results.cells.iter().filter_map(|cell| cell.course.as_ref());
        courses.flat_map(|course| &course.own).find(|metric| metric.name == figure).cloned()
    }

    /// Returns a line over virtual time for each cell, and the share of runs with an active fault behind them.
    pub(super) fn course(&self) -> Body {
        let all: Vec<usize> = (0..self.design.vary.len()).collect();
        let cells = self.combinations(&all).into_iter().filter_map(|at| Some((self.name(&at), self.cell(&at)?)));
        let cells: Vec<(String, &Cell)> = cells.collect();
        let line = |(name, cell): &(String, &Cell)| {
            let points = cell.course.as_ref().map(|course| points(course, &self.spec.figure)).unwrap_or_default();
            Series { name: name.clone(), points, ..Series::default() }
        };
        let series = cells.iter().map(line).collect();
        let courses: Vec<&CellCourse> = cells.iter().filter_map(|(_, cell)| cell.course.as_ref()).collect();
        Body::Course { series, faults: if self.spec.figure == FAULTS { Vec::new() } else { shades(&courses) } }
    }
}

fn points(course: &CellCourse, figure: &str) -> Vec<Point> {
    let slots = course.figures.get(figure).into_iter().flatten().enumerate();
    let point = |(slot, value): (usize, &Option<SlotValue>)| {
        let (x, value) = ((slot as f64 + 0.5) * course.slot, (*value)?);
        let [low, high] = value.runs.unwrap_or([value.value; 2]);
        Some(Point { x, y: value.value, low, high, open: value.above, scarce: false })
    };
    slots.filter_map(point).collect()
}

/// Returns when faults were active, on average over the cells. Neighbouring slots with the same share are joined.
fn shades(courses: &[&CellCourse]) -> Vec<Shade> {
    let mut shades: Vec<Shade> = Vec::new();
    let slots = courses.iter().filter_map(|course| Some(course.figures.get(FAULTS)?.len())).max().unwrap_or(0);
    let slot = courses.iter().map(|course| course.slot).fold(0.0, f64::max);
    for n in 0..slots {
        let shares =
            courses.iter().filter_map(|course| (*course.figures.get(FAULTS)?.get(n)?).map(|share| share.value));
        let shares: Vec<f64> = shares.collect();
        let share = shares.iter().sum::<f64>() / shares.len().max(1) as f64;
        let (from, to) = (n as f64 * slot, (n + 1) as f64 * slot);
        match shades.last_mut() {
            Some(last) if (last.share - share).abs() < 0.01 => last.to = to,
            _ => shades.push(Shade { from, to, share }),
        }
    }
    shades.retain(|shade| shade.share > 0.0);
    shades
}
