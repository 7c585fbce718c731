//! Latencies between the regions of a real cloud.

use serde::{Deserialize, Serialize};

use seedstorm_base::distribution::Distribution;
use seedstorm_base::time::Span;

/// A cloud provider whose latencies between regions are built in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Cloud {
    /// Twelve regions of Microsoft Azure, such as `eastus` and `westeurope`.
    Azure,
}

/// The spread of latencies around their median, in thousandths of the natural logarithm. The table has only medians.
const SPREAD_MILLI: u64 = 20;

/// The regions, and the median round trip to each earlier one in milliseconds, from "Azure network round-trip latency
/// statistics", 30 days until 2 July 2026, <https://learn.microsoft.com/azure/networking/azure-network-latency>.
const AZURE: [(&str, &[u64]); 12] = [
    ("eastus", &[]),
    ("centralus", &[29]),
    ("westus2", &[79, 45]),
    ("brazilsouth", &[120, 152, 179]),
    ("northeurope", &[74, 104, 137, 175]),
    ("westeurope", &[87, 117, 147, 191, 21]),
    ("southafricanorth", &[220, 243, 280, 321, 172, 166]),
    ("uaenorth", &[183, 195, 254, 281, 128, 112, 107]),
    ("centralindia", &[202, 230, 216, 306, 149, 138, 137, 34]),
    ("southeastasia", &[237, 199, 166, 338, 176, 171, 181, 79, 60]),
    ("japaneast", &[171, 136, 100, 264, 228, 232, 248, 146, 124, 72]),
    ("australiaeast", &[203, 182, 167, 298, 267, 265, 275, 174, 154, 96, 105]),
];

impl Cloud {
    /// The names of its regions.
    pub fn regions(self) -> impl Iterator<Item = &'static str> + Clone {
        AZURE.iter().map(|&(name, _)| name)
    }

    /// The one-way latency between two regions: half of the round trip. `None` within a region, and for unknown ones.
    #[must_use]
    pub fn latency(self, from: &str, to: &str) -> Option<Distribution> {
        let place = |region: &str| self.regions().position(|name| name == region);
        let (from, to) = (place(from)?, place(to)?);
        let round_trip = *AZURE[from.max(to)].1.get(from.min(to))?;
        Some(Distribution::LogNormal { median: Span::us(round_trip * 500), sigma_milli: SPREAD_MILLI })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn latencies_are_half_of_the_published_round_trips() {
        let median = |from, to| match Cloud::Azure.latency(from, to) {
            Some(Distribution::LogNormal { median, .. }) => Some(median),
            _ => None,
        };
        assert_eq!(median("westeurope", "eastus"), Some(Span::us(43_500)));
        assert_eq!(median("eastus", "westeurope"), median("westeurope", "eastus"));
        assert_eq!(median("australiaeast", "japaneast"), Some(Span::us(52_500)));
        assert_eq!((median("eastus", "eastus"), median("eastus", "london")), (None, None));
    }

    #[test]
    fn the_table_is_complete() {
        assert!(AZURE.iter().enumerate().all(|(place, (_, row))| row.len() == place));
    }
}
