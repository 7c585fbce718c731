//! Parses the times and the sizes that options take.

use std::time::Duration;

use seedstorm_base::time::Span;

/// Parses a wall time, which is written in the same way as a virtual time.
pub(crate) fn wall_time(text: &str) -> Result<Duration, String> {
    let span: Span = text.parse().map_err(|error| format!("{error}"))?;
    if span == Span::ZERO {
        return Err("the time must be longer than zero".to_owned());
    }
    Ok(Duration::from_nanos(span.0))
}

/// A number of bytes with its unit.
pub(crate) fn parse_size(text: &str) -> Result<usize, String> {
    let unit = text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len());
    let (number, unit) = text.split_at(unit);
    let bytes = match unit {
        "KiB" => 1 << 10,
        "MiB" => 1 << 20,
        "GiB" => 1 << 30,
        _ => return Err("a size is a whole number of KiB, MiB or GiB, such as 512MiB".to_owned()),
    };
    let number: usize = number.parse().map_err(|_| "a size begins with a whole number, such as 512MiB".to_owned())?;
    number.checked_mul(bytes).ok_or_else(|| "the size is too large".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_need_a_unit() {
        assert_eq!(parse_size("512MiB"), Ok(512 << 20));
        assert_eq!(parse_size("1KiB"), Ok(1024));
        for wrong in ["", "512", "MiB", "1.5GiB", "-1MiB", "99999999999999999999GiB", "18014398509481984GiB"] {
            assert!(parse_size(wrong).is_err(), "{wrong}");
        }
    }
}
