//! Descriptions of properties that another process has written.

use std::sync::{Mutex, PoisonError};

use serde::{Deserialize, Deserializer};

use super::{FaultKind, PropertyInfo};
use seedstorm_base::intern::intern;

/// A [`PropertyInfo`] as it is read.
#[derive(Deserialize)]
struct OwnedInfo {
    name: String,
    about: String,
    needs: Vec<FaultKind>,
    #[serde(default)]
    after: String,
    #[serde(default)]
    optional: bool,
}

impl<'de> Deserialize<'de> for PropertyInfo {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let OwnedInfo { name, about, needs, after, optional } = Deserialize::deserialize(deserializer)?;
        let [name, about, after] = [&name, &about, &after].map(|text| intern(text));
        Ok(Self { name, about, needs: intern_kinds(needs), after, optional })
    }
}

/// As [`intern`], for lists of fault kinds.
fn intern_kinds(kinds: Vec<FaultKind>) -> &'static [FaultKind] {
    static KNOWN: Mutex<Vec<&'static [FaultKind]>> = Mutex::new(Vec::new());
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(found) = known.iter().find(|known| **known == kinds) {
        return found;
    }
    let kinds: &'static [FaultKind] = kinds.leak();
    known.push(kinds);
    kinds
}
