//! The parts of the page of a sweep that compare its figures with theory and with published values.

use std::fmt::{self, Write};

use super::{RenderedChart, agreement_text};
use crate::report::chart::{Body, Point, PublishedValue, Series, Unit};
use crate::report::html::Escaped;
use crate::report::sweep::charts::{DrawnChart, figure_words};
use crate::report::sweep::figures::{self, Notation};
use crate::sweep::cell::Figure;
use crate::sweep::results::Results;
use crate::sweep::sample;

/// Writes how far the charts agree with theory.
pub(super) fn write_theory(page: &mut String, results: &Results, charts: &[RenderedChart]) -> fmt::Result {
    let compared: Vec<&DrawnChart> =
        charts.iter().map(|chart| &chart.drawn).filter(|drawn| drawn.has_prediction()).collect();
    if compared.is_empty() {
        return Ok(());
    }
    writeln!(page, "<h2>Measured and predicted</h2>\n<ul>")?;
    for drawn in compared {
        writeln!(page, "<li>{}", Escaped(agreement_text(drawn)))?;
        if !drawn.mismatches.is_empty() {
            writeln!(page, "<details><summary>differences</summary><div class=\"wide\" tabindex=\"0\"><table>")?;
            let axes = results.header.design.vary.iter().map(|axis| format!("<th>{}", Escaped(&axis.name)));
            writeln!(page, "<tr>{}<th>measured<th>predicted</tr>", axes.collect::<String>())?;
            let notation = Notation::of(results, &drawn.figure);
            for mismatch in &drawn.mismatches {
                let at: String = mismatch.at.iter().map(|label| format!("<td>{}", Escaped(label))).collect();
                let [measured, computed] =
                    [notation.figure(&mismatch.measured), notation.value(mismatch.computed)].map(Escaped);
                writeln!(page, "<tr>{at}<td>{measured}<td>{computed}</tr>")?;
            }
            writeln!(page, "</table></div></details>")?;
        }
        writeln!(page, "</li>")?;
    }
    writeln!(page, "</ul>")
}

/// Writes the published values of all charts beside the measured ones.
pub(super) fn write_published(page: &mut String, results: &Results, charts: &[RenderedChart]) -> fmt::Result {
    let mut rows = String::new();
    for drawn in charts.iter().map(|chart| &chart.drawn) {
        let Body::Lines(all) = &drawn.chart.body else { continue };
        let notation = Notation::of(results, &drawn.figure);
        for (series, mark) in all.iter().flat_map(|series| series.marks.iter().map(move |mark| (series, mark))) {
            let point = series.points.iter().find(|point| (point.x - mark.x).abs() <= 1e-9 * mark.x.abs());
            let measured = point.and_then(|point| figure_of(point, &drawn.figure, results));
            let measured = measured.map_or_else(|| "–".to_owned(), |figure| notation.figure(&figure));
            let texts = [figure_words(&drawn.figure), place(drawn, series, mark), measured, notation.value(mark.y)];
            let [figure, place, measured, published] = texts.map(Escaped);
            writeln!(
                rows,
                "<tr><td>{figure}<td>{place}<td>{measured}<td>{published}<td>{}</tr>",
                Escaped(&mark.source)
            )?;
        }
    }
    if rows.is_empty() {
        return Ok(());
    }
    writeln!(page, "<h2>Measured and published</h2>\n<div class=\"wide\" tabindex=\"0\"><table>")?;
    writeln!(page, "<thead><tr><th>metric<th>at<th>measured<th>published<th>source</tr></thead>\n{rows}</table></div>")
}

/// Returns the figure that a point was drawn from. Unlike the point, it shows which bounds of its interval are missing.
fn figure_of(point: &Point, name: &str, results: &Results) -> Option<Figure> {
    let is_drawn = |figure: &Figure| {
        let ends = [figure.low, figure.high].map(|end| end.unwrap_or(figure.value).to_bits());
        ends == [point.low, point.high].map(f64::to_bits) && (point.open || figure.value.to_bits() == point.y.to_bits())
    };
    results.cells.iter().filter_map(|cell| cell.figure(name)).find(is_drawn)
}

/// Names the series of a published value, and its position on the horizontal axis.
fn place(drawn: &DrawnChart, series: &Series, mark: &PublishedValue) -> String {
    let axis = &drawn.chart.x;
    let x = match &axis.unit {
        Unit::Names(names) => names.get(mark.x as usize).cloned().unwrap_or_default(),
        Unit::Share => figures::value(mark.x, sample::Unit::Share),
        Unit::Seconds => figures::value(mark.x, sample::Unit::Seconds),
        Unit::PerSecond => figures::value(mark.x, sample::Unit::PerSecond),
        Unit::Number => figures::value(mark.x, sample::Unit::Number),
    };
    if series.name.is_empty() { format!("{} {x}", axis.name) } else { format!("{}, {} {x}", series.name, axis.name) }
}
