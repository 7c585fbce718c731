//! Heat maps, with a colour bar.

mod panels;

use super::font::EmbeddedFont;
use super::frame::{MARGIN, PAGE_WIDTH, SIZE, axis_title, draw_empty_frame, draw_heading, draw_outline};
use super::palette::{
    ABSENT, EDGE, GRID, NO_COLOUR, SECONDARY_TEXT_COLOUR, TEXT_COLOUR, heat_colour as colour, text_colour_on,
};
use super::range::{is_single_value, range, share};
use super::scene::{Align, Scene};
use super::ticks::{short_number, ticks};
use super::{Chart, Heat, Scale, Unit};

/// Font size of numbers in cells.
const CELL_FONT_SIZE: f64 = 11.0;

/// Font size of group names.
const GROUP_FONT_SIZE: f64 = 14.0;

/// Maximum length of the names of rows and columns.
const MAX_NAME_WIDTH: f64 = 210.0;

/// Minimum and maximum width and height of cells.
const CELL_WIDTHS: [f64; 2] = [16.0, 110.0];
const CELL_HEIGHTS: [f64; 2] = [19.0, 40.0];

/// Preferred height of all rows together.
const ROWS_HEIGHT: f64 = 340.0;

/// Space above a group of rows, which holds its name.
const GROUP_GAP: f64 = 24.0;

/// Width and height of the colour bar.
const COLOUR_BAR_SIZE: [f64; 2] = [260.0, 12.0];

pub(super) fn scene(chart: &Chart, heat: &Heat, width: f64, font: &EmbeddedFont) -> Scene {
    if let (Some(panels), Some(colours)) = (panels::split(heat), ColourScale::of(heat)) {
        return panels::scene(chart, &panels, colours, width, font);
    }
    let (columns, rows) = (heat.columns.len(), heat.rows.len());
    let names = heat.rows.iter().chain([&chart.y.name]).map(|name| font.width(name, SIZE));
    let groups = heat.groups.iter().map(|(name, _)| font.width(name, GROUP_FONT_SIZE));
    let widest = names.chain(groups).fold(0.0, f64::max).min(MAX_NAME_WIDTH);
    let left = MARGIN + widest + 9.0;
    let wide = ((width - MARGIN - left) / columns.max(1) as f64).clamp(CELL_WIDTHS[0], CELL_WIDTHS[1]);
    let mut scene = Scene::new((left + wide * columns as f64 + MARGIN).max(width));
    let top = draw_heading(&mut scene, chart, font);
    let Some(colours) = ColourScale::of(heat) else {
        draw_empty_frame(&mut scene, top, "no data");
        return scene;
    };
    let top = colours.bar(&mut scene, font, heat, top);
    let high = (ROWS_HEIGHT / rows as f64).clamp(CELL_HEIGHTS[0], CELL_HEIGHTS[1]);
    let grid = Grid::new(heat, colours, font, left, [wide, high]);
    let top = grid.columns(&mut scene, font, [&chart.x.name, &chart.y.name], top);
    scene.height = grid.rows(&mut scene, font, top) + MARGIN;
    scene
}

/// Maps numbers to colours.
#[derive(Clone, Copy, Debug)]
struct ColourScale {
    scale: Scale,
    ends: [f64; 2],
}

impl ColourScale {
    /// Returns the mapping for the numbers of a heat map, or `None` if it has none.
    fn of(heat: &Heat) -> Option<Self> {
        let scale = if heat.scale == Scale::Log { Scale::Log } else { Scale::Linear };
        let all = || heat.cells.iter().copied().flatten();
        all().next()?;
        let has_colour = |value: &f64| scale.has(*value);
        let first = all().find(has_colour).unwrap_or(1.0);
        let within = |[low, high]: [f64; 2], value: f64| [low.min(value), high.max(value)];
        let [low, high] = all().filter(has_colour).fold([first; 2], within);
        let is_share = heat.unit == Unit::Share && low >= 0.0 && high <= 1.0;
        let ends = match [low, high] {
            [_, _] if is_share && scale == Scale::Linear && (low == high || high - low > 0.5) => [0.0, 1.0],
            // With a single value, the bar extends to both sides of it.
            ends if is_single_value(ends) => range(&heat.unit, scale, ends.into_iter())?,
            ends => ends,
        };
        Some(Self { scale, ends })
    }

    fn has(&self, value: f64) -> bool {
        self.scale.has(value)
    }

    fn share(&self, value: f64) -> f64 {
        share(self.scale, self.ends, value)
    }

    /// Draws the colour bar and the legend of white and struck-out cells. Returns their bottom.
    fn bar(&self, scene: &mut Scene, font: &EmbeddedFont, heat: &Heat, top: f64) -> f64 {
        let ticks = ticks(&heat.unit, self.scale, self.ends, 6);
        let name = font.clipped(&axis_title(&heat.name, &ticks.unit), scene.width - 2.0 * MARGIN, SIZE);
        scene.text(name, (MARGIN, top + SIZE * 0.75), SIZE, TEXT_COLOUR, Align::Start);
        // Leaves room for the half of the first label that extends beyond the bar.
        let (left, top) = (MARGIN + 16.0, top + SIZE * 1.7);
        let steps = 65;
        for n in 0..steps {
            let part = |n: i32| left + COLOUR_BAR_SIZE[0] * f64::from(n) / f64::from(steps);
            let colour = colour(f64::from(n) / f64::from(steps - 1));
            scene.rectangle((part(n), top), (part(n + 1), top + COLOUR_BAR_SIZE[1]), colour);
        }
        let mut free = 0.0;
        for (value, label) in &ticks.labels {
            let (x, half) = (left + COLOUR_BAR_SIZE[0] * self.share(*value), font.width(label, CELL_FONT_SIZE) / 2.0);
            scene.line(vec![(x, top + COLOUR_BAR_SIZE[1]), (x, top + COLOUR_BAR_SIZE[1] + 4.0)], 1.0, EDGE);
            if x - half > free {
                scene.text(label, (x, top + COLOUR_BAR_SIZE[1] + 12.0), CELL_FONT_SIZE, TEXT_COLOUR, Align::Middle);
                free = x + half + 6.0;
            }
        }
        let has_special = heat.cells.iter().any(|cell| cell.is_none_or(|value| !self.has(value)));
        let is_below = has_special && scene.width < PAGE_WIDTH;
        let (left, top) = if is_below { (left, top + 38.0) } else { (left + COLOUR_BAR_SIZE[0] + 40.0, top) };
        self.draw_special_cells(scene, font, heat, left, top);
        top + COLOUR_BAR_SIZE[1] + if is_below { 14.0 } else { 30.0 }
    }

    /// Draws the legend of cells without a colour and of cells without a number.
    fn draw_special_cells(&self, scene: &mut Scene, font: &EmbeddedFont, heat: &Heat, mut left: f64, top: f64) {
        let (right, bottom, middle) = (22.0, top + COLOUR_BAR_SIZE[1] + 3.0, top + COLOUR_BAR_SIZE[1] / 2.0);
        if heat.cells.iter().flatten().any(|&value| !self.has(value)) {
            draw_zero_cell(scene, [left, top - 3.0, left + right, bottom]);
            scene.text(&heat.zero, (left + right + 7.0, middle), SIZE, TEXT_COLOUR, Align::Start);
            left += right + 7.0 + font.width(&heat.zero, SIZE) + 26.0;
        }
        if heat.cells.iter().any(Option::is_none) {
            draw_outline(scene, (left, top - 3.0), (left + right, bottom), GRID);
            draw_empty_cell(scene, [left, top - 3.0, left + right, bottom]);
            scene.text(&heat.absent, (left + right + 7.0, middle), SIZE, TEXT_COLOUR, Align::Start);
        }
    }
}

/// Draws a cell whose number has no colour.
fn draw_zero_cell(scene: &mut Scene, [left, top, right, bottom]: [f64; 4]) {
    scene.rectangle((left, top), (right, bottom), GRID);
    scene.rectangle((left + 1.0, top + 1.0), (right - 1.0, bottom - 1.0), NO_COLOUR);
}

/// Draws a cell without a number.
fn draw_empty_cell(scene: &mut Scene, [left, top, right, bottom]: [f64; 4]) {
    scene.line(vec![(left + 3.0, bottom - 3.0), (right - 3.0, top + 3.0)], 1.0, ABSENT);
}

struct Grid<'a> {
    heat: &'a Heat,
    colours: ColourScale,
    left: f64,
    wide: f64,
    high: f64,
    /// The unit shared by the numbers in the cells, which is not repeated there.
    unit: String,
    /// Whether there is room for all numbers.
    with_numbers: bool,
}

impl<'a> Grid<'a> {
    fn new(heat: &'a Heat, colours: ColourScale, font: &EmbeddedFont, left: f64, [wide, high]: [f64; 2]) -> Self {
        let unit = ticks(&heat.unit, colours.scale, colours.ends, 6).unit;
        let numbers = heat.cells.iter().flatten().filter(|&&value| colours.has(value));
        let widths = numbers.map(|&value| font.width(&short_number(&heat.unit, &unit, value), CELL_FONT_SIZE));
        let with_numbers = widths.fold(0.0, f64::max) <= wide - 5.0;
        Self { heat, colours, left, wide, high, unit, with_numbers }
    }

    fn middle(&self, column: usize) -> f64 {
        self.left + (column as f64 + 0.5) * self.wide
    }

    /// Draws the names of the columns above them, and those of both axes. Returns their bottom.
    fn columns(&self, scene: &mut Scene, font: &EmbeddedFont, [x, y]: [&str; 2], top: f64) -> f64 {
        let mut top = top;
        if !x.is_empty() {
            let room = scene.width - 2.0 * MARGIN;
            let name = font.clipped(x, room, SIZE);
            let half = font.width(&name, SIZE) / 2.0;
            let middle = self.left + self.wide * self.heat.columns.len() as f64 / 2.0;
            let middle = middle.min(scene.width - MARGIN - half).max(MARGIN + half);
            scene.text(name, (middle, top + 8.0), SIZE, SECONDARY_TEXT_COLOUR, Align::Middle);
            top += 22.0;
        }
        let names: Vec<String> =
            self.heat.columns.iter().map(|name| font.clipped(name, MAX_NAME_WIDTH, SIZE)).collect();
        let widest = names.iter().map(|name| font.width(name, SIZE)).fold(0.0, f64::max);
        let fits = widest + 8.0 <= self.wide;
        let height = if fits { 18.0 } else { widest + 8.0 };
        for (n, name) in names.iter().enumerate() {
            if fits {
                scene.text(name, (self.middle(n), top + 8.0), SIZE, TEXT_COLOUR, Align::Middle);
            } else {
                scene.upwards(name, (self.middle(n), top + height - 5.0), SIZE, TEXT_COLOUR, Align::Start);
            }
        }
        if !y.is_empty() {
            let name = font.clipped(y, self.left - MARGIN - 9.0, SIZE);
            scene.text(name, (self.left - 9.0, top + height - 10.0), SIZE, SECONDARY_TEXT_COLOUR, Align::End);
        }
        top + height
    }

    /// Draws the rows. Returns their bottom.
    fn rows(&self, scene: &mut Scene, font: &EmbeddedFont, top: f64) -> f64 {
        let of_rows = if self.heat.groups.is_empty() { TEXT_COLOUR } else { SECONDARY_TEXT_COLOUR };
        let mut starts = self.heat.groups.iter().scan(0, |next, (name, rows)| {
            let start = *next;
            *next += rows;
            Some((start, name))
        });
        let mut group = starts.next();
        let mut y = top;
        for (n, name) in self.heat.rows.iter().enumerate() {
            if let Some((start, name)) = group
                && start == n
            {
                y += if n == 0 { 0.0 } else { 4.0 };
                let name = font.clipped(name, self.left - MARGIN - 9.0, GROUP_FONT_SIZE);
                scene.text(
                    name,
                    (self.left - 9.0, y + GROUP_GAP / 2.0 - 1.0),
                    GROUP_FONT_SIZE,
                    TEXT_COLOUR,
                    Align::End,
                );
                y += GROUP_GAP - 4.0;
                group = starts.next();
            }
            let name = font.clipped(name, MAX_NAME_WIDTH, SIZE);
            scene.text(name, (self.left - 9.0, y + self.high / 2.0), SIZE, of_rows, Align::End);
            let columns = self.heat.columns.len();
            for (column, cell) in self.heat.cells.iter().skip(n * columns).take(columns).enumerate() {
                let left = self.left + column as f64 * self.wide;
                self.cell(scene, font, *cell, [left, y, left + self.wide, y + self.high]);
            }
            y += self.high;
        }
        y
    }

    fn cell(&self, scene: &mut Scene, font: &EmbeddedFont, cell: Option<f64>, at: [f64; 4]) {
        // Cells are separated by a thin gap.
        let [left, top, right, bottom] = [at[0] + 0.5, at[1] + 0.5, at[2] - 0.5, at[3] - 0.5];
        let (text, colour) = match cell {
            None => return draw_empty_cell(scene, [left, top, right, bottom]),
            Some(value) if self.colours.has(value) => {
                let colour = colour(self.colours.share(value));
                scene.rectangle((left, top), (right, bottom), colour);
                let number =
                    if self.with_numbers { short_number(&self.heat.unit, &self.unit, value) } else { String::new() };
                (number, text_colour_on(colour))
            }
            Some(_) => {
                draw_zero_cell(scene, [left, top, right, bottom]);
                (self.heat.zero.clone(), SECONDARY_TEXT_COLOUR)
            }
        };
        if font.width(&text, CELL_FONT_SIZE) <= right - left - 4.0 {
            scene.text(text, ((left + right) / 2.0, (top + bottom) / 2.0), CELL_FONT_SIZE, colour, Align::Middle);
        }
    }
}
