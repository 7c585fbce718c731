//! The promises that a protocol does not make under some settings.

use std::fmt;

use serde::Serialize;

/// A promise that a setting gives up.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct GivenUp {
    /// The path of the setting in the scenario, such as `params.sync`.
    pub setting: String,
    /// The promise, as a clause: "confirmed writes survive a power failure".
    pub promise: &'static str,
    /// The properties that depend on it. Their violations do not fail a run that counts them.
    pub properties: &'static [&'static str],
}

impl GivenUp {
    /// A promise that is given up by this setting under `params`.
    #[must_use]
    pub fn by(setting: &str, promise: &'static str, properties: &'static [&'static str]) -> Self {
        Self { setting: format!("params.{setting}"), promise, properties }
    }
}

impl fmt::Display for GivenUp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} gives up the promise that {}", self.setting, self.promise)
    }
}
