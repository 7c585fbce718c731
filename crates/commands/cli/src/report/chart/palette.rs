//! Colours. They can be distinguished by colour-blind readers and in greyscale.

use plotters::style::RGBColor;
use plotters::style::colors::colormaps::{ColorMap, ViridisRGB};

/// Main texts and axes.
pub(super) const TEXT_COLOUR: RGBColor = RGBColor(0x1b, 0x1b, 0x1b);
/// Secondary texts.
pub(super) const SECONDARY_TEXT_COLOUR: RGBColor = RGBColor(0x55, 0x55, 0x55);
/// Frames.
pub(super) const EDGE: RGBColor = RGBColor(0x77, 0x77, 0x77);
/// Grid lines.
pub(super) const GRID: RGBColor = RGBColor(0xe4, 0xe4, 0xe4);
/// Grid lines without labels, on logarithmic axes.
pub(super) const FINE_GRID: RGBColor = RGBColor(0xf2, 0xf2, 0xf2);
/// The background.
pub(super) const BACKGROUND: RGBColor = RGBColor(0xff, 0xff, 0xff);
/// A cell whose number has no colour.
pub(super) const NO_COLOUR: RGBColor = RGBColor(0xf6, 0xf6, 0xf6);

/// The stroke through a cell without a number.
pub(super) const ABSENT: RGBColor = RGBColor(0xd4, 0xd4, 0xd4);

/// The colours of series: those of Okabe and Ito without yellow, which is too light on white, and five more. They are
/// ordered so that the first few differ most in lightness.
const SERIES: [RGBColor; 12] = [
    RGBColor(0x00, 0x72, 0xb2),
    RGBColor(0xe6, 0x9f, 0x00),
    RGBColor(0x1b, 0x1b, 0x1b),
    RGBColor(0x7a, 0x1f, 0x4b),
    RGBColor(0x00, 0x9e, 0x73),
    RGBColor(0x56, 0xb4, 0xe9),
    RGBColor(0xd5, 0x5e, 0x00),
    RGBColor(0xcc, 0x79, 0xa7),
    RGBColor(0x33, 0x22, 0x88),
    RGBColor(0x99, 0x99, 0x33),
    RGBColor(0x8c, 0x8c, 0x8c),
    RGBColor(0x66, 0x3c, 0x12),
];

/// Returns the colour of a series by its number.
pub(super) fn series_colour(n: usize) -> RGBColor {
    SERIES[n % SERIES.len()]
}

/// Returns a darker colour, which is visible on top of the original.
pub(super) fn darker(RGBColor(r, g, b): RGBColor) -> RGBColor {
    let mixed = |part: u8| (f64::from(part) * 0.6) as u8;
    RGBColor(mixed(r), mixed(g), mixed(b))
}

/// Returns the colour of a cell for a share from 0 to 1. Larger shares are darker.
pub(super) fn heat_colour(share: f64) -> RGBColor {
    ViridisRGB.get_color((1.0 - share.clamp(0.0, 1.0)) as f32)
}

/// Returns black or white, whichever has more contrast to this colour.
pub(super) fn text_colour_on(colour: RGBColor) -> RGBColor {
    if contrast(colour, TEXT_COLOUR) > contrast(colour, BACKGROUND) { TEXT_COLOUR } else { BACKGROUND }
}

/// Returns the contrast ratio of two colours, from 1 to 21 (WCAG 2.1).
pub(super) fn contrast(a: RGBColor, b: RGBColor) -> f64 {
    let [a, b] = [luminance(a), luminance(b)];
    (a.max(b) + 0.05) / (a.min(b) + 0.05)
}

/// Returns the relative luminance of a colour, from 0 to 1 (WCAG 2.1).
pub(super) fn luminance(RGBColor(r, g, b): RGBColor) -> f64 {
    let linear = |part: u8| {
        let part = f64::from(part) / 255.0;
        if part <= 0.04045 { part / 12.92 } else { libm::pow((part + 0.055) / 1.055, 2.4) }
    };
    0.2126 * linear(r) + 0.7152 * linear(g) + 0.0722 * linear(b)
}
