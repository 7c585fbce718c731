//! Markers: one shape for each series, and hollow ones for published values.

use plotters::style::RGBColor;

use super::palette::BACKGROUND;
use super::scene::{Place, Scene};

/// Radius of a marker.
pub(super) const RADIUS: f64 = 4.5;

/// The corners of each shape, relative to the radius of the marker. The first is a circle.
const SHAPES: [&[Place]; 12] = [
    &[],
    &[(-0.85, -0.85), (0.85, -0.85), (0.85, 0.85), (-0.85, 0.85)],
    &[(0.0, -1.1), (1.05, 0.8), (-1.05, 0.8)],
    &[(0.0, -1.2), (1.2, 0.0), (0.0, 1.2), (-1.2, 0.0)],
    &[(0.0, 1.1), (1.05, -0.8), (-1.05, -0.8)],
    &PLUS,
    &[
        (-1.1, -0.6),
        (-0.6, -1.1),
        (0.0, -0.5),
        (0.6, -1.1),
        (1.1, -0.6),
        (0.5, 0.0),
        (1.1, 0.6),
        (0.6, 1.1),
        (0.0, 0.5),
        (-0.6, 1.1),
        (-1.1, 0.6),
        (-0.5, 0.0),
    ],
    &[
        (0.0, -1.25),
        (0.35, -0.45),
        (1.2, -0.4),
        (0.55, 0.15),
        (0.75, 1.0),
        (0.0, 0.55),
        (-0.75, 1.0),
        (-0.55, 0.15),
        (-1.2, -0.4),
        (-0.35, -0.45),
    ],
    &[(-1.1, 0.0), (0.8, -1.05), (0.8, 1.05)],
    &[(1.1, 0.0), (-0.8, -1.05), (-0.8, 1.05)],
    &[(-0.55, -1.0), (0.55, -1.0), (1.1, 0.0), (0.55, 1.0), (-0.55, 1.0), (-1.1, 0.0)],
    &[(-0.95, -1.0), (0.95, -1.0), (0.0, 0.0), (0.95, 1.0), (-0.95, 1.0), (0.0, 0.0)],
];

const PLUS: [Place; 12] = [
    (-0.35, -1.15),
    (0.35, -1.15),
    (0.35, -0.35),
    (1.15, -0.35),
    (1.15, 0.35),
    (0.35, 0.35),
    (0.35, 1.15),
    (-0.35, 1.15),
    (-0.35, 0.35),
    (-1.15, 0.35),
    (-1.15, -0.35),
    (-0.35, -0.35),
];

/// The shape that points downwards, which marks values below the axis.
const DOWNWARDS: usize = 4;

/// The shapes that point upwards and to the right, which mark values that are only known to be larger.
const UPWARDS: usize = 2;
const RIGHTWARDS: usize = 9;

/// Draws a filled marker with a white rim, which separates it from what is below it.
pub(super) fn draw_filled(scene: &mut Scene, shape: usize, at: Place, colour: RGBColor) {
    draw(scene, shape, at, RADIUS + 1.2, BACKGROUND);
    draw(scene, shape, at, RADIUS, colour);
}

/// Draws a hollow marker. It is a little larger, because it may be on top of a filled one.
pub(super) fn draw_hollow(scene: &mut Scene, shape: usize, at: Place, colour: RGBColor) {
    draw(scene, shape, at, RADIUS + 3.6, BACKGROUND);
    outline(scene, shape, at, RADIUS + 2.6, colour);
}

/// Draws a hollow marker that is no larger than a filled one.
pub(super) fn draw_scarce(scene: &mut Scene, shape: usize, at: Place, colour: RGBColor) {
    outline(scene, shape, at, RADIUS, colour);
}

/// Draws a hollow triangle that points downwards.
pub(super) fn draw_below_axis(scene: &mut Scene, at: Place, colour: RGBColor) {
    draw(scene, DOWNWARDS, at, RADIUS, BACKGROUND);
    outline(scene, DOWNWARDS, at, RADIUS, colour);
}

/// Draws a hollow triangle that points to where the value may be: upwards, or to the right at the end of a
/// distribution.
pub(super) fn draw_open(scene: &mut Scene, rightwards: bool, at: Place, colour: RGBColor) {
    let shape = if rightwards { RIGHTWARDS } else { UPWARDS };
    draw(scene, shape, at, RADIUS + 1.2, BACKGROUND);
    outline(scene, shape, at, RADIUS + 0.6, colour);
}

fn draw(scene: &mut Scene, shape: usize, at: Place, radius: f64, colour: RGBColor) {
    match corners(shape, at, radius) {
        corners if corners.is_empty() => scene.disc(at, radius, colour),
        corners => scene.area(corners, colour, 1.0),
    }
}

/// Draws the outline of a shape as a filled shape with a smaller white one on top, because `plotters` leaves a gap in
/// closed lines.
fn outline(scene: &mut Scene, shape: usize, at: Place, radius: f64, colour: RGBColor) {
    draw(scene, shape, at, radius + 0.4, colour);
    draw(scene, shape, at, radius - 1.4, BACKGROUND);
}

fn corners(shape: usize, (x, y): Place, radius: f64) -> Vec<Place> {
    SHAPES[shape % SHAPES.len()].iter().map(|(right, down)| (x + right * radius, y + down * radius)).collect()
}
