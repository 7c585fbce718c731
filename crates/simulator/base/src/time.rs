//! Virtual time: three types of instants that are never mixed, and one type of duration, all in whole nanoseconds.

use std::fmt;
use std::ops::{Add, AddAssign, Sub};
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// True time since the start of the run. Properties and plans use it; nodes never see it.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Time(pub u64);

/// The time on a node's monotonic clock, which drifts but never jumps. Timers use it.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct MonotonicTime(pub u64);

/// The time on a node's wall clock, which has an offset, drifts and jumps. It may be before the start of the run.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WallTime(pub i64);

/// A duration. In files it is a string with its unit: `"150ms"`, `"1.5s"`.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Span(pub u64);

impl Time {
    /// The start of a run.
    pub const ZERO: Self = Self(0);
    /// The last instant that the event queue can hold: 2^56 − 1 ns, 2.28 years.
    pub const MAX: Self = Self((1 << 56) - 1);

    /// How long after `earlier` this is; zero if it is not after it.
    #[must_use]
    #[inline]
    pub const fn since(self, earlier: Self) -> Span {
        Span(self.0.saturating_sub(earlier.0))
    }
}

impl MonotonicTime {
    /// How long after `earlier` this is; zero if it is not after it.
    #[must_use]
    #[inline]
    pub const fn since(self, earlier: Self) -> Span {
        Span(self.0.saturating_sub(earlier.0))
    }
}

impl Span {
    /// No time at all.
    pub const ZERO: Self = Self(0);
    /// The longest duration that can be written: all of virtual time. Computed durations may be longer, and sums do not
    /// overflow.
    pub const MAX: Self = Self(Time::MAX.0);

    /// Whole nanoseconds.
    #[must_use]
    pub const fn ns(n: u64) -> Self {
        Self(n)
    }

    /// Whole microseconds.
    #[must_use]
    pub const fn us(n: u64) -> Self {
        Self(n * 1_000)
    }

    /// Whole milliseconds.
    #[must_use]
    pub const fn ms(n: u64) -> Self {
        Self(n * 1_000_000)
    }

    /// Whole seconds.
    #[must_use]
    pub const fn secs(n: u64) -> Self {
        Self(n * 1_000_000_000)
    }

    /// `n` times this duration, limited to the longest one.
    #[must_use]
    pub const fn times(self, n: u64) -> Self {
        Self(self.0.saturating_mul(n))
    }

    /// This duration times ln `part` / ln `whole`. It is computed with `libm`, and therefore the same on all machines.
    #[must_use]
    pub fn logarithmic_share(self, part: u32, whole: u32) -> Self {
        Self((self.0 as f64 * libm::log(part.into()) / libm::log(whole.into())) as u64)
    }

    /// The duration in seconds, for people and charts; no decision may depend on it.
    #[must_use]
    #[inline]
    pub fn as_secs(self) -> f64 {
        self.0 as f64 / 1e9
    }
}

macro_rules! advance {
    ($($instant:ty),+) => { $(
        impl Add<Span> for $instant {
            type Output = Self;
            #[inline]
            fn add(self, span: Span) -> Self {
                Self(self.0.saturating_add(span.0))
            }
        }
    )+ };
}
advance!(MonotonicTime, Span);

impl Add<Span> for Time {
    type Output = Self;

    /// The result is at most [`Time::MAX`]. Events that are due later happen then, if the run lasts that long.
    #[inline]
    fn add(self, span: Span) -> Self {
        Self(self.0.saturating_add(span.0)).min(Self::MAX)
    }
}

impl AddAssign for Span {
    #[inline]
    fn add_assign(&mut self, span: Self) {
        *self = *self + span;
    }
}

impl Sub for Span {
    type Output = Self;

    #[inline]
    fn sub(self, other: Self) -> Self {
        Self(self.0.saturating_sub(other.0))
    }
}

const UNITS: &[(&str, u64)] = &[
    ("h", 3_600_000_000_000),
    ("min", 60_000_000_000),
    ("s", 1_000_000_000),
    ("ms", 1_000_000),
    ("us", 1_000),
    ("ns", 1),
];

const PAST_THE_END: &str = "it is past the end of virtual time, 2.28 years (20015h)";

/// Why a text is not a duration. The reason continues the sentence "… is not a duration: ".
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SpanError {
    text: String,
    why: &'static str,
}

impl fmt::Display for SpanError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} is not a duration: {}; write it as \"150ms\" (units: ns us ms s min h)", self.text, self.why)
    }
}

impl std::error::Error for SpanError {}

impl FromStr for Span {
    type Err = SpanError;

    fn from_str(text: &str) -> Result<Self, SpanError> {
        let fail = |why| SpanError { text: text.to_owned(), why };
        let trimmed = text.trim();
        let end = trimmed.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(trimmed.len());
        let (number, unit) = trimmed.split_at(end);
        if number.is_empty() {
            return Err(fail("it does not start with a number"));
        }
        let unit = match unit.trim() {
            "" if number == "0" => "ns",
            "" => return Err(fail("it has no unit")),
            "µs" | "μs" => "us",
            "m" => "min",
            unit => unit,
        };
        let &(_, scale) = UNITS.iter().find(|(name, _)| *name == unit).ok_or_else(|| fail("it has an unknown unit"))?;
        let ns = decimal(number, scale).ok_or_else(|| fail("it is malformed, too long, or finer than a nanosecond"))?;
        if ns > Self::MAX.0 { Err(fail(PAST_THE_END)) } else { Ok(Self(ns)) }
    }
}

/// Returns `number` (digits with at most one point) times `scale`, if the result is a whole number that fits.
pub fn decimal(number: &str, scale: u64) -> Option<u64> {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let fraction = fraction.trim_end_matches('0');
    let digits: u128 = ["0", whole, fraction].concat().parse().ok()?;
    let divisor = 10u128.checked_pow(fraction.len().try_into().ok()?)?;
    let scaled = digits.checked_mul(scale.into())?;
    (scaled % divisor == 0).then_some(scaled / divisor)?.try_into().ok()
}

impl fmt::Display for Span {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Hours and minutes are used only if they are whole: "90s" reads better than "1.5min".
        let unit = UNITS
            .iter()
            .find(|&&(name, scale)| self.0 >= scale && (self.0.is_multiple_of(scale) || !matches!(name, "h" | "min")));
        let Some(&(name, scale)) = unit else { return f.pad("0s") };
        let (whole, rest) = (self.0 / scale, self.0 % scale);
        if rest == 0 {
            return f.pad(&format!("{whole}{name}"));
        }
        let width = scale.ilog10() as usize;
        let fraction = format!("{rest:0width$}");
        f.pad(&format!("{whole}.{}{name}", fraction.trim_end_matches('0')))
    }
}

impl fmt::Debug for Span {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

macro_rules! shown_as_span {
    ($($instant:ty),+) => { $(
        impl fmt::Display for $instant {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Display::fmt(&Span(self.0), f)
            }
        }
        impl fmt::Debug for $instant {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Display::fmt(self, f)
            }
        }
    )+ };
}
shown_as_span!(Time, MonotonicTime);

impl fmt::Display for WallTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sign = if self.0 < 0 { "-" } else { "" };
        f.pad(&format!("{sign}{}", Span(self.0.unsigned_abs())))
    }
}

impl fmt::Debug for WallTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl Serialize for Span {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Span {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Visitor;
        impl serde::de::Visitor<'_> for Visitor {
            type Value = Span;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a duration with its unit, such as \"150ms\"")
            }
            fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<Span, E> {
                text.parse().map_err(E::custom)
            }
        }
        deserializer.deserialize_str(Visitor)
    }
}

#[cfg(feature = "schema")]
impl schemars::JsonSchema for Span {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "Duration".into()
    }

    fn json_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
        schemars::json_schema!({
            "description": "A duration with its unit, such as \"150ms\" (units: ns us ms s min h).",
            "type": "string",
            "pattern": "^[0-9]+(\\.[0-9]+)?\\s*(ns|us|µs|ms|s|m|min|h)$|^0$",
        })
    }
}

impl Serialize for Time {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Span(self.0).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Time {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Span::deserialize(deserializer).map(|span| Self(span.0))
    }
}

impl FromStr for Time {
    type Err = SpanError;

    fn from_str(text: &str) -> Result<Self, SpanError> {
        text.parse().map(|Span(ns)| Self(ns))
    }
}

#[cfg(feature = "schema")]
impl schemars::JsonSchema for Time {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "Instant".into()
    }

    fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
        let mut schema = Span::json_schema(generator);
        let description = "A point in virtual time, written as the time since the start of the run, such as \"2.5s\".";
        schema.insert("description".to_owned(), description.into());
        schema
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spans_are_read_exactly() {
        let cases =
            [("150ms", 150_000_000), ("1.5s", 1_500_000_000), ("0.1us", 100), ("2h", 7_200_000_000_000), ("0", 0)];
        for (text, ns) in cases {
            assert_eq!(text.parse::<Span>().unwrap(), Span(ns), "{text}");
        }
    }

    #[test]
    fn errors_of_spans_say_what_is_wrong() {
        let message = |text: &str| text.parse::<Span>().unwrap_err().to_string();
        assert_eq!(
            message("150"),
            "\"150\" is not a duration: it has no unit; write it as \"150ms\" (units: ns us ms s min h)"
        );
        assert!(message("ms").contains("does not start with a number"));
        assert!(message("1.2.3s").contains("malformed"));
        assert!(message("0.1ns").contains("finer than a nanosecond"));
        assert!(message("5 fortnights").contains("unknown unit"));
        assert!(message("99999999999h").contains("too long"));
        assert!(message("20016h").contains("past the end of virtual time"));
    }

    proptest::proptest! {
        #[test]
        fn a_span_is_read_back_as_it_was_written(ns in 0..=Span::MAX.0) {
            proptest::prop_assert_eq!(Span(ns).to_string().parse::<Span>().unwrap(), Span(ns));
        }
    }

    #[test]
    fn spans_print_in_the_largest_fitting_unit() {
        let shown: Vec<String> =
            [0, 1, 1_500, 1_234_567, 90_000_000_000, 3_600_000_000_000].map(|ns| Span(ns).to_string()).into();
        assert_eq!(shown, ["0s", "1ns", "1.5us", "1.234567ms", "90s", "1h"]);
        assert_eq!(WallTime(-1_500_000).to_string(), "-1.5ms");
    }
}
