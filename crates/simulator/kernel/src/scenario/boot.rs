//! A beginning that the runs of many seeds have in common.

use std::num::NonZeroU64;

use seedstorm_base::rng::Seed;
use seedstorm_base::time::{Span, Time};
use seedstorm_model::fault::SharedBoot;
use serde::{Deserialize, Serialize};

/// How many seeds have one boot, unless the scenario says otherwise.
const GROUP: u64 = 100;

/// A boot phase at the start of a run, which has its own seed so that many runs can share it. Random faults and client
/// operations begin after it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct Boot {
    /// How long the boot phase lasts. It counts as part of `run_for`. Only an application may omit this setting; its
    /// boot phase then lasts until its services are ready.
    #[serde(default)]
    pub lasts: Span,
    /// The number of consecutive seeds that share one boot phase. Default: 100.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seeds: Option<NonZeroU64>,
    /// The seed of the boot phase. Default: the run's seed divided by `boot.seeds`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seed: Option<Seed>,
    /// Unmodified binaries restart from a snapshot of their start-up, and each node has one snapshot per interval of
    /// this length. With `"0s"`, they always start from scratch. Default: a quarter of the time after the boot phase,
    /// or `"0s"` if `boot.seed` is set or `boot.seeds` is 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snapshot_every: Option<Span>,
}

impl Boot {
    /// The boot of the run of a seed.
    #[must_use]
    pub fn of(self, run: Seed) -> Self {
        Self { seed: self.seed.or(Some(Seed(run.0 / self.seeds.map_or(GROUP, NonZeroU64::get)))), ..self }
    }

    /// The same, as a plan has it.
    #[must_use]
    pub fn planned(self) -> SharedBoot {
        SharedBoot { until: Time::ZERO + self.lasts, seed: self.seed.unwrap_or(Seed(0)) }
    }
}
