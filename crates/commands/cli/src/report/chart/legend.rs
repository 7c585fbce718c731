//! The legend: samples of lines and markers with their names, in columns.

use plotters::style::RGBColor;

use super::font::EmbeddedFont;
use super::frame::{MARGIN, SIZE};
use super::marker;
use super::palette::TEXT_COLOUR;
use super::scene::{Align, Scene};

/// An entry of the legend.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Entry {
    pub(super) sample: Sample,
    pub(super) name: String,
}

/// The sample beside a name.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Sample {
    /// A measured series. A thickness of zero means that it has no line.
    Series { shape: usize, colour: RGBColor, thick: f64 },
    /// A theory.
    Dashed { colour: RGBColor },
    /// Published values.
    Hollow { shape: usize, colour: RGBColor },
    /// A value from a handful of runs.
    Scarce { shape: usize, colour: RGBColor },
    /// A value below the axis.
    Below { colour: RGBColor },
    /// A value that is only known to be larger, in a distribution or not.
    Open { colour: RGBColor, steps: bool },
}

/// Length of dashes, and of the gaps between them.
pub(super) const DASHES: [f64; 2] = [6.0, 4.0];

/// Thickness of lines, and of measured lines in a chart with theory, which may coincide with them.
pub(super) const LINE_WIDTH: f64 = 2.0;
pub(super) const THIN_LINE_WIDTH: f64 = 1.1;

/// Width of a sample, of the gap before its name, and of the gap after it.
const SAMPLE_WIDTH: f64 = 30.0;
const NAME_GAP: f64 = 7.0;
const COLUMN_GAP: f64 = 22.0;

const ROW_HEIGHT: f64 = 19.0;

/// Draws the entries. Returns their bottom.
pub(super) fn draw(scene: &mut Scene, font: &EmbeddedFont, entries: &[Entry], top: f64) -> f64 {
    let Some(widest) = entries.iter().map(|entry| font.width(&entry.name, SIZE)).reduce(f64::max) else {
        return top;
    };
    let room = scene.width - 2.0 * MARGIN;
    let column = (SAMPLE_WIDTH + NAME_GAP + widest + COLUMN_GAP).min(room);
    let columns = ((room + COLUMN_GAP) / column).floor().max(1.0) as usize;
    // No more columns than the rows need, so that the last row is nearly full.
    let rows = entries.len().div_ceil(columns);
    let columns = entries.len().div_ceil(rows);
    for (n, entry) in entries.iter().enumerate() {
        let (x, y) = (MARGIN + (n % columns) as f64 * column, top + ((n / columns) as f64 + 0.5) * ROW_HEIGHT);
        sample(scene, entry.sample, x, y);
        let name = font.clipped(&entry.name, room - SAMPLE_WIDTH - NAME_GAP, SIZE);
        scene.text(name, (x + SAMPLE_WIDTH + NAME_GAP, y), SIZE, TEXT_COLOUR, Align::Start);
    }
    top + rows as f64 * ROW_HEIGHT + 10.0
}

fn sample(scene: &mut Scene, sample: Sample, x: f64, y: f64) {
    let (ends, middle) = (vec![(x, y), (x + SAMPLE_WIDTH, y)], (x + SAMPLE_WIDTH / 2.0, y));
    match sample {
        Sample::Series { shape, colour, thick } => {
            if thick > 0.0 {
                scene.line(ends, thick, colour);
            }
            marker::draw_filled(scene, shape, middle, colour);
        }
        Sample::Dashed { colour } => scene.dashed(&ends, LINE_WIDTH, colour, DASHES),
        Sample::Hollow { shape, colour } => marker::draw_hollow(scene, shape, middle, colour),
        Sample::Scarce { shape, colour } => marker::draw_scarce(scene, shape, middle, colour),
        Sample::Below { colour } => marker::draw_below_axis(scene, middle, colour),
        Sample::Open { colour, steps } => marker::draw_open(scene, steps, middle, colour),
    }
}
