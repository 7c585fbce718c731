//! The promises that a protocol does not make under some settings.

use std::fmt;

use serde::{Deserialize, Serialize};

/// A promise that a setting gives up.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct GivenUp {
    /// The path of the setting in the scenario, such as `params.sync`.
    pub setting: String,
    /// The promise, as a clause: "confirmed writes survive a power failure".
    pub promise: &'static str,
    /// The properties that can be violated at any time. That does not fail a run that counts violations.
    pub properties: Vec<&'static str>,
    /// Those that can be violated once a crash has taken data from a disk. Before that, they must hold.
    pub after_data_loss: Vec<&'static str>,
    /// Those that can be violated once a whole disk is lost.
    pub after_disk_loss: Vec<&'static str>,
}

impl GivenUp {
    /// A promise that is given up by this setting under `params`.
    #[must_use]
    pub fn by(setting: &str, promise: &'static str, properties: &[&'static str]) -> Self {
        Self {
            setting: format!("params.{setting}"),
            promise,
            properties: properties.to_vec(),
            after_data_loss: Vec::new(),
            after_disk_loss: Vec::new(),
        }
    }

    /// Adds properties that can be violated once a crash has taken data from a disk.
    #[must_use]
    pub fn after_data_loss(mut self, properties: &[&'static str]) -> Self {
        self.after_data_loss.extend(properties);
        self
    }
}

impl fmt::Display for GivenUp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} weakens the guarantee that {}", self.setting, self.promise)
    }
}

/// A property that a run has not checked, because a setting gives it up.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TurnedOff {
    /// The name of the property.
    pub property: String,
    /// The path of the setting in the scenario, such as `params.replication`.
    pub setting: String,
}
