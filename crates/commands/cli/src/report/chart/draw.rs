//! Draws a laid-out chart as SVG or as pixels, both with `plotters`.

use std::fmt::{Debug, Display};

use plotters::backend::{BitMapBackend, DrawingBackend, SVGBackend};
use plotters::style::text_anchor::{HPos, Pos, VPos};
use plotters::style::{Color, FontDesc, FontFamily, FontStyle, FontTransform, RGBColor, ShapeStyle, TextStyle};

use super::font::{EmbeddedFont, FAMILY};
use super::palette::BACKGROUND;
use super::scene::{Align, Place, Scene, Shape, Text};
use super::{Chart, ChartError};

/// `plotters` draws at integer positions. In an SVG these are tenths of a unit of length.
const SVG_SCALE: f64 = 10.0;

/// Pixels of a PNG per unit of length.
const PIXELS_PER_UNIT: usize = 2;

/// Anti-aliasing: shapes are drawn this many times as large in each direction, and then scaled down.
const OVERSAMPLING: usize = 2;

/// A run of white pixels. Most of a chart is white, and such runs are scaled down at once.
const BLANK: [u8; 3 * OVERSAMPLING * 32] = [255; 3 * OVERSAMPLING * 32];

/// `plotters` draws text smaller than requested by this factor.
const FONT_FACTOR: f64 = 1.24;

pub(super) fn svg(chart: &Chart, scene: &Scene) -> Result<String, ChartError> {
    let mut drawn = String::new();
    {
        let size = (scaled(scene.width, SVG_SCALE) as u32, scaled(scene.height, SVG_SCALE) as u32);
        let mut backend = SVGBackend::with_string(&mut drawn, size);
        backend.draw_rect((0, 0), (size.0 as i32, size.1 as i32), &BACKGROUND, true).map_err(drawing_error)?;
        shapes(&mut backend, scene, SVG_SCALE)?;
        scene.texts.iter().try_for_each(|text| write(&mut backend, text))?;
        backend.present().map_err(drawing_error)?;
    }
    // The root element is replaced by one that scales and has a description.
    let (_, content) = drawn.split_once('\n').unwrap_or_default();
    let (width, height) = (scene.width, scene.height);
    let view = format!("0 0 {} {}", scaled(width, SVG_SCALE), scaled(height, SVG_SCALE));
    let (title, about) = (Escaped(&chart.title), Escaped(&chart.about));
    Ok(format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{width}\" height=\"{height}\" viewBox=\"{view}\" \
         role=\"img\">\n<title>{title}</title>\n<desc>{about}</desc>\n{content}"
    ))
}

/// Displays a text with the special characters of XML escaped.
struct Escaped<'a>(&'a str);

impl Display for Escaped<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.chars().try_for_each(|letter| match letter {
            '&' => f.write_str("&amp;"),
            '<' => f.write_str("&lt;"),
            '>' => f.write_str("&gt;"),
            other => write!(f, "{other}"),
        })
    }
}

fn drawing_error(error: impl Display) -> ChartError {
    ChartError::Unwritten(format!("the chart could not be drawn: {error}"))
}

fn scaled(length: f64, scale: f64) -> i32 {
    (length * scale).round() as i32
}

fn shapes<B>(backend: &mut B, scene: &Scene, scale: f64) -> Result<(), ChartError>
where
    B: DrawingBackend,
    B::ErrorType: Debug,
{
    let all = |places: &[Place]| places.iter().map(|&(x, y)| (scaled(x, scale), scaled(y, scale))).collect::<Vec<_>>();
    for shape in &scene.shapes {
        let drawn = match shape {
            Shape::Line { places, width, colour } => {
                let width = scaled(*width, scale).max(1) as u32;
                let style = ShapeStyle { color: colour.to_rgba(), filled: false, stroke_width: width };
                backend.draw_path(all(places), &style)
            }
            Shape::Area { places, colour, opacity } => backend.fill_polygon(all(places), &colour.mix(*opacity)),
            Shape::Disc { centre: (x, y), radius, colour } => {
                let centre = (scaled(*x, scale), scaled(*y, scale));
                backend.draw_circle(centre, scaled(*radius, scale).max(1) as u32, colour, true)
            }
        };
        drawn.map_err(drawing_error)?;
    }
    Ok(())
}

fn write(backend: &mut SVGBackend<'_>, text: &Text) -> Result<(), ChartError> {
    let across = match text.align {
        Align::Start => HPos::Left,
        Align::Middle => HPos::Center,
        Align::End => HPos::Right,
    };
    let font = FontDesc::new(FontFamily::Name(FAMILY), text.size * SVG_SCALE * FONT_FACTOR, FontStyle::Normal);
    let font = if text.upwards { font.transform(FontTransform::Rotate270) } else { font };
    let style = TextStyle::from(font).color(&text.colour).pos(Pos::new(across, VPos::Center));
    let place = (scaled(text.at.0, SVG_SCALE), scaled(text.at.1, SVG_SCALE));
    backend.draw_text(&text.text, &style, place).map_err(drawing_error)
}

pub(super) fn png(scene: &Scene) -> Result<Vec<u8>, ChartError> {
    let font = EmbeddedFont::embedded()?;
    let mut pixels = Pixels::smooth(scene)?;
    for text in &scene.texts {
        font.rasterised(text, PIXELS_PER_UNIT as f64, |x, y, share| pixels.blend(x, y, text.colour, share));
    }
    pixels.encoded().map_err(drawing_error)
}

/// A bitmap: red, green and blue of each pixel, row by row.
struct Pixels {
    width: usize,
    height: usize,
    bytes: Vec<u8>,
}

impl Pixels {
    /// Draws all shapes with anti-aliasing.
    fn smooth(scene: &Scene) -> Result<Self, ChartError> {
        let [width, height] = [scene.width, scene.height].map(|length| scaled(length, PIXELS_PER_UNIT as f64) as usize);
        let [wide, high] = [width * OVERSAMPLING, height * OVERSAMPLING];
        let mut large = vec![255; wide * high * 3];
        {
            let mut backend = BitMapBackend::with_buffer(&mut large, (wide as u32, high as u32));
            shapes(&mut backend, scene, (PIXELS_PER_UNIT * OVERSAMPLING) as f64)?;
            backend.present().map_err(drawing_error)?;
        }
        let mut bytes = Vec::with_capacity(width * height * 3);
        for rows in large.chunks_exact(wide * 3 * OVERSAMPLING) {
            let (upper, lower) = rows.split_at(wide * 3);
            for (upper, lower) in upper.chunks(BLANK.len()).zip(lower.chunks(BLANK.len())) {
                if upper == BLANK && lower == BLANK {
                    bytes.extend_from_slice(&BLANK[..BLANK.len() / OVERSAMPLING]);
                    continue;
                }
                for left in (0..upper.len()).step_by(3 * OVERSAMPLING) {
                    for at in left..left + 3 {
                        let sum = u16::from(upper[at]) + u16::from(lower[at]);
                        let sum = sum + u16::from(upper[at + 3]) + u16::from(lower[at + 3]);
                        bytes.push(((sum + 2) / 4) as u8);
                    }
                }
            }
        }
        Ok(Self { width, height, bytes })
    }

    fn blend(&mut self, x: i64, y: i64, RGBColor(r, g, b): RGBColor, share: f32) {
        let (Ok(x), Ok(y)) = (usize::try_from(x), usize::try_from(y)) else { return };
        if x >= self.width || y >= self.height {
            return;
        }
        let at = (y * self.width + x) * 3;
        for (pixel, part) in self.bytes[at..at + 3].iter_mut().zip([r, g, b]) {
            let (under, over) = (f32::from(*pixel), f32::from(part));
            *pixel = (under + (over - under) * share.min(1.0)).round() as u8;
        }
    }

    fn encoded(&self) -> Result<Vec<u8>, png::EncodingError> {
        let mut file = Vec::new();
        let mut encoder = png::Encoder::new(&mut file, self.width as u32, self.height as u32);
        encoder.set_color(png::ColorType::Rgb);
        encoder.set_depth(png::BitDepth::Eight);
        encoder.set_filter(png::Filter::NoFilter);
        // 96 units of length per inch, as in an SVG.
        let metre = (96.0 * PIXELS_PER_UNIT as f64 / 0.0254).round() as u32;
        encoder.set_pixel_dims(Some(png::PixelDimensions { xppu: metre, yppu: metre, unit: png::Unit::Meter }));
        encoder.write_header()?.write_image_data(&self.bytes)?;
        Ok(file)
    }
}
