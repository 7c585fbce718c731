//! How much a link carries, and how that is written in files.

use serde::{Deserialize, Serialize};

use seedstorm_base::time::Span;

/// The bandwidth of one link, in messages or bytes per second.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(try_from = "Spelling", into = "Spelling")]
#[cfg_attr(feature = "schema", schemars(with = "Spelling"))]
pub enum Capacity {
    /// This many messages.
    Messages(u64),
    /// This many bytes.
    Bytes(u64),
}

impl Capacity {
    /// Whether nothing gets through.
    #[must_use]
    pub const fn is_zero(self) -> bool {
        matches!(self, Self::Messages(0) | Self::Bytes(0))
    }

    /// How long a message of this size occupies the link.
    #[must_use]
    pub fn time_for(self, bytes: u64) -> Span {
        const SECOND: u128 = 1_000_000_000;
        let (size, per_second) = match self {
            Self::Messages(count) => (1, count),
            Self::Bytes(count) => (bytes, count),
        };
        Span(u64::try_from(u128::from(size) * SECOND / u128::from(per_second.max(1))).unwrap_or(u64::MAX))
    }
}

/// Units of data, the largest first, in bits.
const UNITS: [(&str, u64); 7] = [
    ("GB", 8_000_000_000),
    ("Gbit", 1_000_000_000),
    ("MB", 8_000_000),
    ("Mbit", 1_000_000),
    ("kB", 8_000),
    ("kbit", 1_000),
    ("B", 8),
];

#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(untagged, expecting = "expected a number of messages, or an amount of data such as \"10MB\" or \"100Mbit\"")]
enum Spelling {
    /// The number of messages per second.
    Messages(u64),
    /// The amount of data per second, such as `"10MB"` or `"100Mbit"`.
    Data(String),
}

impl TryFrom<Spelling> for Capacity {
    type Error = String;

    fn try_from(spelling: Spelling) -> Result<Self, String> {
        let text = match spelling {
            Spelling::Messages(count) => return Ok(Self::Messages(count)),
            Spelling::Data(text) => text,
        };
        let number = text.trim_end_matches(|c: char| c.is_alphabetic());
        let unit = UNITS.iter().find(|(name, _)| *name == &text[number.len()..]);
        let bits = unit.and_then(|&(_, bits)| number.trim_end().parse::<u64>().ok()?.checked_mul(bits));
        bits.map(|bits| Self::Bytes(bits / 8)).ok_or_else(|| {
            let units = UNITS.map(|(name, _)| name).join(", ");
            format!("{text:?} is not a whole number with a unit, such as \"10MB\" (units: {units})")
        })
    }
}

impl From<Capacity> for Spelling {
    fn from(capacity: Capacity) -> Self {
        match capacity {
            Capacity::Messages(count) => Self::Messages(count),
            bytes @ Capacity::Bytes(_) => Self::Data(bytes.to_string()),
        }
    }
}

impl std::fmt::Display for Capacity {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match *self {
            Self::Messages(1) => f.write_str("1 message"),
            Self::Messages(count) => write!(f, "{count} messages"),
            Self::Bytes(count) => {
                let whole = |&&(name, bits): &&(&str, u64)| name.ends_with('B') && (count * 8).is_multiple_of(bits);
                let (name, bits) = UNITS.iter().find(whole).copied().unwrap_or(("B", 8));
                write!(f, "{}{name}", count * 8 / bits)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(json: &str) -> Result<Capacity, String> {
        serde_json::from_str(json).map_err(|error| error.to_string())
    }

    #[test]
    fn data_has_a_unit_and_messages_have_none() {
        let of = |json: &str| parsed(json).unwrap();
        assert_eq!((of("1000"), of("\"10MB\"")), (Capacity::Messages(1_000), Capacity::Bytes(10_000_000)));
        assert_eq!((of("\"100 Mbit\""), of("\"7B\"")), (Capacity::Bytes(12_500_000), Capacity::Bytes(7)));
        for text in ["\"10MB\"", "\"1500B\"", "\"3GB\"", "250"] {
            assert_eq!(serde_json::to_string(&of(text)).unwrap(), text);
        }
        for text in ["\"10\"", "\"1.5MB\"", "\"MB\"", "\"10mb\"", "\"99999999999999GB\""] {
            assert!(parsed(text).unwrap_err().contains("such as \"10MB\" (units: GB, Gbit,"), "{text}");
        }
    }

    #[test]
    fn a_message_occupies_the_link_by_its_size() {
        assert_eq!(Capacity::Messages(1_000).time_for(9), Span::ms(1));
        assert_eq!(Capacity::Bytes(1_000_000).time_for(1_500), Span::us(1_500));
    }
}
