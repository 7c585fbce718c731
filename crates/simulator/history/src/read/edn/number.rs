//! Parses numbers in the notations of Clojure's reader: `31`, `0x1f`, `037`, `2r11111`, `62/2`, `3.1e1`, and with the
//! suffixes `N` and `M`.

use std::borrow::Cow;

/// Maximum number of digits in another radix than ten. Their conversion takes quadratic time.
const MAX_CONVERTED_DIGITS: usize = 4_096;

pub(super) enum Number<'a> {
    Whole(i64),
    /// A number that is not whole or does not fit into 64 bits, in decimal digits.
    Written(Cow<'a, str>),
}

pub(super) fn number(token: &str) -> Option<Number<'_>> {
    let unsigned = token.strip_prefix(['+', '-']).unwrap_or(token);
    let (whole, rest) = unsigned.split_at(count_digits(unsigned));
    let decimal = match rest.as_bytes() {
        _ if whole.is_empty() => return None,
        b"" | b"N" if whole.len() > 1 && whole.starts_with('0') => to_decimal(whole, 8)?.into(),
        b"" | b"N" => whole.into(),
        [b'x' | b'X', ..] if whole == "0" => to_decimal(rest[1..].strip_suffix('N').unwrap_or(&rest[1..]), 16)?.into(),
        [b'r' | b'R', ..] if !whole.starts_with('0') => to_decimal(&rest[1..], whole.parse().ok()?)?.into(),
        [b'/', ..] => ratio(whole, &rest[1..])?.into(),
        _ if is_end_of_float(rest) => {
            let zeros = whole.len() - whole.trim_start_matches('0').len().max(1);
            unsigned[zeros..].into()
        }
        _ => return None,
    };
    let written: Cow<'_, str> = if token.starts_with('-') { format!("-{decimal}").into() } else { decimal };
    Some(written.parse().map_or(Number::Written(written), Number::Whole))
}

/// The number of decimal digits that a text begins with.
fn count_digits(text: &str) -> usize {
    text.bytes().take_while(u8::is_ascii_digit).count()
}

fn to_decimal(digits: &str, radix: u32) -> Option<String> {
    if !(2..=36).contains(&radix) || !(1..=MAX_CONVERTED_DIGITS).contains(&digits.len()) {
        return None;
    }
    // The least significant digit comes first.
    let mut decimal = vec![0];
    for digit in digits.chars() {
        let mut carry = digit.to_digit(radix)?;
        for place in &mut decimal {
            carry += *place * radix;
            (*place, carry) = (carry % 10, carry / 10);
        }
        while carry > 0 {
            decimal.push(carry % 10);
            carry /= 10;
        }
    }
    decimal.into_iter().rev().map(|digit| char::from_digit(digit, 10)).collect()
}

/// A ratio in lowest terms, if both parts fit into 128 bits.
fn ratio(above: &str, below: &str) -> Option<String> {
    if count_digits(below) < below.len() || below.trim_start_matches('0').is_empty() {
        return None;
    }
    let (Ok(numerator), Ok(denominator)) = (above.parse::<u128>(), below.parse::<u128>()) else {
        return Some(format!("{above}/{below}"));
    };
    let (mut divisor, mut rest) = (denominator, numerator);
    while rest > 0 {
        (divisor, rest) = (rest, divisor % rest);
    }
    Some(match (numerator / divisor, denominator / divisor) {
        (whole, 1) => whole.to_string(),
        (numerator, denominator) => format!("{numerator}/{denominator}"),
    })
}

/// Whether this can follow the whole part of a float: a fraction, an exponent and `M`, each of them optional.
fn is_end_of_float(mut rest: &str) -> bool {
    if let Some(fraction) = rest.strip_prefix('.') {
        rest = &fraction[count_digits(fraction)..];
    }
    if let Some(exponent) = rest.strip_prefix(['e', 'E']) {
        let exponent = exponent.strip_prefix(['+', '-']).unwrap_or(exponent);
        if count_digits(exponent) == 0 {
            return false;
        }
        rest = &exponent[count_digits(exponent)..];
    }
    matches!(rest, "" | "M")
}
