//! Parses the times, the sizes and the seeds that options take.

use std::time::Duration;

use seedstorm_base::rng::Seed;
use seedstorm_base::time::Span;

/// Parses a wall time, which is written in the same way as a virtual time.
pub fn wall_time(text: &str) -> Result<Duration, String> {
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

/// Parses the first of several seeds: a seed, or the hash of a commit, which stands for its first eight digits.
pub fn first_seed(text: &str) -> Result<u64, String> {
    if let Ok(Seed(seed)) = text.parse() {
        return Ok(seed);
    }
    let hash = text.strip_prefix("0x").unwrap_or(text);
    // Git's hashes are those of SHA-1 or SHA-256. Without a letter, a shorter text is a number that is too large.
    let is_whole = matches!(hash.len(), 40 | 64);
    let is_abbreviated = (7..40).contains(&text.len()) && hash == text && text.contains(char::is_alphabetic);
    if (is_whole || is_abbreviated) && hash.bytes().all(|digit| digit.is_ascii_hexdigit()) {
        return u64::from_str_radix(&hash[..hash.len().min(8)], 16).map_err(|error| error.to_string());
    }
    Err("expected a 64-bit number, such as 42 or 0x2a, or the hash of a commit".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_first_seed_is_a_seed_or_a_commit() {
        let commit = "8e690168d3b1c5a7f0e2b4d6981a3c5e7f9b0d2c";
        let longer = format!("{commit}{}", &commit[..24]);
        for text in ["2389246312", "0x8e690168", &commit[..8], &commit[..12], commit, &format!("0x{commit}"), &longer] {
            assert_eq!(first_seed(text), Ok(0x8e69_0168), "{text}");
        }
        assert_eq!(first_seed(&"12".repeat(20)), Ok(0x1212_1212));
        assert_eq!(first_seed("0xffffffffffffff00"), Ok(u64::MAX - 0xff));
        for wrong in ["", "-1", "1e6", "main", "18446744073709551616", "0x1ffffffffffffffff", &"é".repeat(20)] {
            assert!(first_seed(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn sizes_need_a_unit() {
        assert_eq!(parse_size("512MiB"), Ok(512 << 20));
        assert_eq!(parse_size("1KiB"), Ok(1024));
        for wrong in ["", "512", "MiB", "1.5GiB", "-1MiB", "99999999999999999999GiB", "18014398509481984GiB"] {
            assert!(parse_size(wrong).is_err(), "{wrong}");
        }
    }
}
