//! Values with parts that are drawn anew for each operation.

use std::ops::RangeInclusive;

use seedstorm_base::rng::RandomSource;
use serde::{Deserialize, Serialize, Serializer};
use serde_json::Value;

/// How many parts a drawn value may have.
const LARGEST: u64 = 10_000;

const FORMS: &str = r#"write "$1..5", "$a|b|c", "$unique", "$client", or ["$some 1..4", ITEM, …]; "$$" is a dollar"#;

/// Any JSON. In it, `"$1..5"` is a number from 1 to 5, `"$a|b|c"` one of these texts, `"$unique"` a number that is used
/// nowhere else, and `"$client"` the number of the client. `["$some 1..4", A, B]` is a list of 1 to 4 items, each of
/// which is A or B.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(try_from = "Value")]
pub struct Template {
    source: Value,
    part: Part,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Part {
    Fixed(Value),
    Number(RangeInclusive<i64>),
    OneOf(Vec<String>),
    Unique,
    Client,
    List(Vec<Self>),
    Some(RangeInclusive<i64>, Vec<Self>),
    Map(Vec<(String, Self)>),
}

impl Default for Part {
    fn default() -> Self {
        Self::Fixed(Value::Null)
    }
}

/// What a value is drawn with.
pub(crate) struct Draw<'a> {
    pub(crate) client: u32,
    /// The last unique number that was used.
    pub(crate) unique: u64,
    pub(crate) rng: &'a mut dyn RandomSource,
}

impl Draw<'_> {
    fn within(&mut self, range: &RangeInclusive<i64>) -> i64 {
        range.start().wrapping_add_unsigned(self.rng.below(range.start().abs_diff(*range.end()).saturating_add(1)))
    }

    fn one_of<'a, T>(&mut self, all: &'a [T]) -> &'a T {
        &all[self.rng.below(all.len() as u64) as usize]
    }
}

fn range(text: &str) -> Option<RangeInclusive<i64>> {
    let (low, high) = text.split_once("..")?;
    Some(low.trim().parse().ok()?..=high.trim().parse().ok()?).filter(|range| !range.is_empty())
}

impl Part {
    fn parse(value: &Value) -> Result<Self, String> {
        let all = |items: &[Value]| items.iter().map(Self::parse).collect::<Result<Vec<_>, _>>();
        let unknown = |text: &str| format!("{text:?} is not a valid generator: {FORMS}");
        Ok(match value {
            Value::String(text) => match text.strip_prefix('$') {
                None => Self::Fixed(value.clone()),
                Some(rest) if rest.starts_with('$') => Self::Fixed(rest.into()),
                Some("unique") => Self::Unique,
                Some("client") => Self::Client,
                Some(rest) if rest.contains('|') => Self::OneOf(rest.split('|').map(str::to_owned).collect()),
                Some(rest) => Self::Number(range(rest).ok_or_else(|| unknown(text))?),
            },
            Value::Array(items) => match items.first().and_then(Value::as_str).filter(|it| it.starts_with("$some ")) {
                None => Self::List(all(items)?),
                Some(text) => {
                    let count = range(&text["$some ".len()..]).filter(|count| *count.start() >= 0 && items.len() > 1);
                    Self::Some(count.ok_or_else(|| unknown(text))?, all(&items[1..])?)
                }
            },
            Value::Object(fields) => {
                Self::Map(fields.iter().map(|(name, value)| Ok((name.clone(), Self::parse(value)?))).collect::<Result<
                    _,
                    String,
                >>(
                )?)
            }
            other => Self::Fixed(other.clone()),
        })
    }

    /// The most that the weights of its drawn parts can add up to.
    fn most(&self, weight: fn(&Self) -> u64) -> u64 {
        let of = |part: &Self| part.most(weight);
        let inner = match self {
            Self::List(items) => items.iter().map(of).fold(0, u64::saturating_add),
            Self::Map(fields) => fields.iter().map(|(_, part)| of(part)).fold(0, u64::saturating_add),
            Self::Some(count, items) => {
                items.iter().map(of).max().unwrap_or(0).saturating_mul(count.end().unsigned_abs())
            }
            _ => 0,
        };
        inner.saturating_add(weight(self))
    }

    fn draw(&self, with: &mut Draw<'_>) -> Value {
        match self {
            Self::Fixed(value) => value.clone(),
            Self::Number(range) => with.within(range).into(),
            Self::OneOf(texts) => with.one_of(texts).as_str().into(),
            Self::Unique => {
                with.unique += 1;
                with.unique.into()
            }
            Self::Client => with.client.into(),
            Self::List(items) => items.iter().map(|item| item.draw(with)).collect(),
            Self::Some(count, items) => (0..with.within(count)).map(|_| with.one_of(items).draw(with)).collect(),
            Self::Map(fields) => fields.iter().map(|(name, part)| (name.clone(), part.draw(with))).collect(),
        }
    }
}

impl Template {
    pub(crate) fn draw(&self, with: &mut Draw<'_>) -> Value {
        self.part.draw(with)
    }

    /// How many unique numbers a value needs at most.
    pub(crate) fn uniques(&self) -> u64 {
        self.part.most(|part| u64::from(*part == Part::Unique))
    }
}

impl TryFrom<Value> for Template {
    type Error = String;

    fn try_from(source: Value) -> Result<Self, String> {
        let part = Part::parse(&source)?;
        if part.most(|_| 1) > LARGEST {
            return Err(format!("a value may have at most {LARGEST} parts; make its lists shorter"));
        }
        Ok(Self { source, part })
    }
}

impl Serialize for Template {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.source.serialize(serializer)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use seedstorm_base::rng::{RngKey, Seed};
    use serde_json::json;

    use super::*;

    fn values(source: Value) -> Vec<String> {
        let template = Template::try_from(source).unwrap();
        let rng = &mut RngKey::new(Seed(1)).stream();
        let all = (0..200).map(|_| template.draw(&mut Draw { client: 2, unique: 10, rng }).to_string());
        all.collect::<BTreeSet<_>>().into_iter().collect()
    }

    #[test]
    fn each_form_draws_all_its_values() {
        assert_eq!(values(json!("$-1..1")), ["-1", "0", "1"]);
        assert_eq!(values(json!({ "a": "$x|y", "b": "$$5" })), [r#"{"a":"x","b":"$5"}"#, r#"{"a":"y","b":"$5"}"#]);
        assert_eq!(
            values(json!(["$some 1..2", "$unique", "$client"])),
            ["[11,12]", "[11,2]", "[11]", "[2,11]", "[2,2]", "[2]"]
        );
        assert_eq!(values(json!(format!("${}..{}", i64::MIN, i64::MAX))).len(), 200);
    }

    #[test]
    fn what_draws_nothing_or_too_much_is_refused() {
        for wrong in [json!("$5..1"), json!("$uniqe"), json!(["$some 1..2"]), json!(["$some -1..2", 1])] {
            assert!(Template::try_from(wrong).unwrap_err().contains("is not a valid generator"));
        }
        assert!(Template::try_from(json!(["$some 0..999", ["$some 0..999", 1]])).unwrap_err().contains("at most"));
    }
}
