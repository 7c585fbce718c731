//! Heat maps whose groups of rows share no columns: a panel for each group, below one colour bar.

use super::{CELL_HEIGHTS, CELL_WIDTHS, ColourScale, Grid, MAX_NAME_WIDTH};
use crate::report::chart::font::EmbeddedFont;
use crate::report::chart::frame::{MARGIN, SIZE, TITLE, draw_heading};
use crate::report::chart::palette::{GRID, TEXT_COLOUR};
use crate::report::chart::scene::{Align, Scene};
use crate::report::chart::{Chart, Heat};

/// Maximum width of the cells of a panel, which is enough for a number.
const MAX_CELL_WIDTH: f64 = 46.0;

/// Space above and below the line between two panels.
const PANEL_GAP: f64 = 14.0;

/// Returns the name and the heat map of each group, or `None` unless there are several that share no columns.
pub(super) fn split(heat: &Heat) -> Option<Vec<(&str, Heat)>> {
    let width = heat.columns.len();
    let (mut panels, mut taken, mut first) = (Vec::new(), vec![false; width], 0_usize);
    for (name, count) in &heat.groups {
        let rows = first..first.checked_add(*count)?;
        first = rows.end;
        let names = heat.rows.get(rows.clone())?.to_vec();
        let has_number = |column: &usize| rows.clone().any(|row| heat.cells[row * width + column].is_some());
        let own: Vec<usize> = (0..width).filter(has_number).collect();
        if own.iter().any(|&column| std::mem::replace(&mut taken[column], true)) {
            return None;
        }
        let cells = rows.flat_map(|row| own.iter().map(move |column| heat.cells[row * width + column])).collect();
        let columns = own.iter().map(|&column| heat.columns[column].clone()).collect();
        panels.push((name.as_str(), Heat { columns, rows: names, groups: Vec::new(), cells, ..heat.clone() }));
    }
    (panels.len() > 1 && first == heat.rows.len()).then_some(panels)
}

pub(super) fn scene(
    chart: &Chart,
    panels: &[(&str, Heat)],
    colours: ColourScale,
    width: f64,
    font: &EmbeddedFont,
) -> Scene {
    let heats = || panels.iter().map(|(_, heat)| heat);
    let names = heats().flat_map(|heat| &heat.rows).map(|name| font.width(name, SIZE));
    let titles = panels.iter().map(|(name, _)| font.width(name, TITLE));
    let left = MARGIN + names.chain(titles).fold(0.0, f64::max).min(MAX_NAME_WIDTH) + 9.0;
    let most = heats().map(|heat| heat.columns.len()).max().unwrap_or(0);
    let mut scene = Scene::new((left + CELL_WIDTHS[0] * most as f64 + MARGIN).max(width));
    let top = draw_heading(&mut scene, chart, font);
    let shown = Heat { cells: heats().flat_map(|heat| heat.cells.clone()).collect(), ..panels[0].1.clone() };
    let mut top = colours.bar(&mut scene, font, &shown, top);
    for (name, heat) in panels {
        scene.line(vec![(MARGIN, top), (scene.width - MARGIN, top)], 1.0, GRID);
        let name = font.clipped(name, left - MARGIN - 8.0, TITLE);
        scene.text(name, (MARGIN, top + PANEL_GAP + TITLE / 2.0), TITLE, TEXT_COLOUR, Align::Start);
        let wide = ((scene.width - MARGIN - left) / heat.columns.len().max(1) as f64).min(MAX_CELL_WIDTH);
        let grid = Grid::new(heat, colours, font, left, [wide, CELL_HEIGHTS[0]]);
        let under = grid.columns(&mut scene, font, ["", ""], top + PANEL_GAP).max(top + PANEL_GAP + 1.5 * TITLE);
        top = grid.rows(&mut scene, font, under) + PANEL_GAP;
    }
    scene.height = top - PANEL_GAP + MARGIN;
    scene
}
