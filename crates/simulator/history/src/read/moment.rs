//! Times as recorders write them: numbers of any unit, and dates.

use chrono::{DateTime, FixedOffset, NaiveDateTime};

use crate::Value;

const BILLION: i64 = 1_000_000_000;

/// A time in the unit of its file; that of dates is seconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Moment {
    whole: i64,
    billionths: u32,
}

impl Moment {
    pub(super) const EXPECTED: &'static str = "a number, or a date such as \"2026-01-31T12:00:00.25Z\"";

    pub(super) fn of(value: &Value) -> Option<Self> {
        match value {
            &Value::Int(whole) => Some(Self { whole, billionths: 0 }),
            Value::Text(text) => {
                let text = text.trim().replace(',', ".");
                decimal(&text).or_else(|| scientific(&text)).or_else(|| date(&text))
            }
            _ => None,
        }
    }

    /// Whether only a whole number can have this value. Such numbers count nanoseconds, unless others have fractions.
    pub(super) fn is_whole(value: &Value) -> bool {
        value.number().is_some() || matches!(value, Value::Text(text) if text.parse::<i64>().is_ok())
    }

    pub(super) fn plus(self, more: Self) -> Option<Self> {
        let billionths = i64::from(self.billionths) + i64::from(more.billionths);
        let whole = self.whole.checked_add(more.whole)?.checked_add(billionths / BILLION)?;
        Some(Self { whole, billionths: (billionths % BILLION) as u32 })
    }

    /// In nanoseconds. The unit of a time that `has_fractions` is seconds, or the largest one that it fits with.
    pub(crate) fn nanoseconds(self, has_fractions: bool) -> i64 {
        let in_unit =
            |unit: i64| self.whole.checked_mul(unit)?.checked_add(i64::from(self.billionths) * unit / BILLION);
        [BILLION, 1_000_000, 1_000].into_iter().filter(|_| has_fractions).find_map(in_unit).unwrap_or(self.whole)
    }
}

/// Reads `12.345` without rounding: 64 bits of floating point do not hold the nanoseconds of a date.
fn decimal(text: &str) -> Option<Moment> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    if !fraction.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let billionths: u32 = format!("{fraction:0<9.9}").parse().ok()?;
    let whole: i64 = whole.parse().ok()?;
    Some(if text.starts_with('-') && billionths > 0 {
        Moment { whole: whole.checked_sub(1)?, billionths: BILLION as u32 - billionths }
    } else {
        Moment { whole, billionths }
    })
}

fn scientific(text: &str) -> Option<Moment> {
    let number: f64 = text.parse().ok().filter(|number: &f64| number.abs() < i64::MAX as f64)?;
    decimal(&format!("{number:.9}"))
}

/// A date without a zone counts as UTC.
fn date(text: &str) -> Option<Moment> {
    let zoned = text.parse::<DateTime<FixedOffset>>().map(|date| date.to_utc());
    let date =
        zoned.or_else(|_| text.replacen(' ', "T", 1).parse::<NaiveDateTime>().map(|date| date.and_utc())).ok()?;
    Some(Moment { whole: date.timestamp(), billionths: date.timestamp_subsec_nanos() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_spellings_of_one_instant_are_equal() {
        let of = |text: &str| Moment::of(&text.into());
        let instant = of("1766426700.25").unwrap();
        assert_eq!(instant.nanoseconds(true), 1_766_426_700_250_000_000);
        for text in [
            "1766426700,250",
            "1.76642670025e9",
            "2025-12-22T18:05:00.25Z",
            "2025-12-22 18:05:00,250",
            "2025-12-22T19:05:00.250000000+01:00",
            "2025-12-22 13:05:00.25-0500",
        ] {
            assert_eq!(of(text), Some(instant), "{text}");
        }
        assert_eq!(of("1766426700250.0").unwrap().nanoseconds(true), instant.nanoseconds(true));
        assert!(of("-0.75") < of("-0.5") && of("-0.5") < of("1e-5") && of("1e-5") < of("0.1"));
        assert_eq!(["12/22/2025", "1.2.3", "NaN", "1e99", ""].map(of), [None; 5]);
    }
}
