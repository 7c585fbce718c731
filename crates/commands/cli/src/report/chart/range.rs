//! The range of an axis.

use super::{Scale, Unit};

/// Returns the ends of an axis for these values. They are never equal, and above zero on a logarithmic axis. Returns
/// `None` if there are no values to show.
pub(super) fn range(unit: &Unit, scale: Scale, values: impl Iterator<Item = f64>) -> Option<[f64; 2]> {
    let ends = values.filter(|&value| scale.has(value)).fold(None, |ends: Option<[f64; 2]>, value| {
        Some(ends.map_or([value; 2], |[low, high]| [low.min(value), high.max(value)]))
    })?;
    Some(match scale {
        Scale::Linear => linear(unit, ends),
        Scale::Log => logarithmic(unit, ends),
        Scale::Nines => nines(ends),
    })
}

/// Extends a linear range down to zero if that is near, because heights are easiest to compare from zero.
pub(super) fn extend_to_zero(scale: Scale, [low, high]: [f64; 2]) -> [f64; 2] {
    if scale == Scale::Linear && low > 0.0 && low < 0.5 * high { [0.0, high] } else { [low, high] }
}

/// Whether two numbers are too close to be distinguished in a chart.
pub(super) fn is_single_value([low, high]: [f64; 2]) -> bool {
    high - low <= 1e-9 * low.abs().max(high.abs())
}

fn linear(unit: &Unit, [low, high]: [f64; 2]) -> [f64; 2] {
    let is_share = *unit == Unit::Share && low >= 0.0 && high <= 1.0;
    let [from, to] = match [low, high] {
        ends if is_single_value(ends) && is_share => [low - 0.05, high + 0.05],
        [0.0, 0.0] => [0.0, 1.0],
        ends if is_single_value(ends) => [low - low.abs() / 2.0, high + high.abs() / 2.0],
        _ => [low - (high - low) * 0.04, high + (high - low) * 0.04],
    };
    let from = if low >= 0.0 { from.max(0.0) } else { from };
    if is_share { [from.max(0.0), to.min(1.0)] } else { [from, to] }
}

fn logarithmic(unit: &Unit, [low, high]: [f64; 2]) -> [f64; 2] {
    let room = if is_single_value([low, high]) { 3.0 } else { libm::exp(0.04 * log_ratio(high, low)) };
    let to = high * room;
    let is_share = *unit == Unit::Share && high <= 1.0;
    // The range stays within what a float can hold.
    [(low / room).max(1e-305), if is_share { to.min(1.0) } else { to.min(1e305) }]
}

/// Extends a range in the number of nines.
fn nines([low, high]: [f64; 2]) -> [f64; 2] {
    let [most, least] = [1.0 - low, 1.0 - high];
    let room = if is_single_value([least, most]) { 3.0 } else { libm::exp(0.04 * log_ratio(most, least)) };
    [(1.0 - most * room).max(0.0), 1.0 - least / room]
}

/// Returns the position of a value between two ends, from 0 at the lower to 1 at the upper. A value outside is drawn at
/// the nearer end.
pub(super) fn share(scale: Scale, [low, high]: [f64; 2], value: f64) -> f64 {
    let share = match scale {
        Scale::Linear => (value - low) / (high - low),
        Scale::Log if value <= 0.0 => 0.0,
        Scale::Log => log_ratio(value, low) / log_ratio(high, low),
        Scale::Nines if value >= 1.0 => 1.0,
        Scale::Nines => log_ratio(1.0 - low, 1.0 - value) / log_ratio(1.0 - low, 1.0 - high),
    };
    share.clamp(0.0, 1.0)
}

/// Returns the logarithm of a ratio, even if a float cannot hold the ratio itself.
fn log_ratio(high: f64, low: f64) -> f64 {
    libm::log(high) - libm::log(low)
}
