//! What a search has seen of a protocol, and what it could not exhaust.

use std::collections::BTreeSet;
use std::fmt;

use crate::rules::Rules;
use seedstorm_base::suggest::unknown_name;
use seedstorm_kernel::scenario::TimerBudget;

/// Of a draw with more results than this, only the lowest and the highest are tried.
pub(crate) const MAX_RESULTS: u64 = 8;
/// Maximum number of combinations of draws in one turn, and of records that survive a crash.
pub(crate) const MAX_COMBINATIONS: usize = 512;
/// A state with more messages in transit is not followed.
pub(crate) const MAX_IN_TRANSIT: usize = 250;

/// What happened in any state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Coverage {
    /// The properties that are checked.
    pub properties: Vec<&'static str>,
    /// Those that had something to check.
    pub evaluated: BTreeSet<&'static str>,
    /// The kinds of fact that were reported.
    pub facts: BTreeSet<String>,
    /// The kinds of timer that were armed.
    pub timers: BTreeSet<String>,
    /// What was not exhausted.
    pub gaps: BTreeSet<Gap>,
}

/// Something in which a real run can differ from all that were explored.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Gap {
    /// Nodes store the time or act on it, and their clocks stood still.
    FrozenClocks,
    /// Nodes store the time or act on it, and it was only ever the deadline of a timer.
    FewInstants,
    /// A property has deadlines, and the time stood still.
    Deadlines(&'static str),
    /// Random durations matter, and only the shortest were tried.
    Durations,
    /// A draw has many results.
    WideDraw,
    /// A turn has many draws.
    ManyDraws,
    /// Many records are unsynced at once.
    ManyRecords,
    /// A fault point was never hit.
    Point(String),
    /// A property gave up a check.
    GaveUp(&'static str),
    /// Messages multiply.
    Flood,
    /// Nodes did not recover in the model, and no ordinary run showed that.
    Recovery,
}

impl Gap {
    /// Whether states of the model itself are unchecked, and not only left out of it.
    #[must_use]
    pub fn leaves_states_unchecked(&self) -> bool {
        matches!(self, Self::Deadlines(_) | Self::GaveUp(_) | Self::Flood | Self::Recovery)
    }
}

impl fmt::Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::FrozenClocks => f.write_str(
                "time: nodes store it or act on it, and their clocks stood still (\"time\": \"seen\" moves them)",
            ),
            Self::FewInstants => {
                f.write_str("time: nodes store it or act on it, and their clocks moved only to the deadlines of timers")
            }
            Self::Deadlines(property) => {
                write!(f, "{property}: it has deadlines, and the time stood still (\"time\": \"in_time\" moves it)")
            }
            Self::Durations => f.write_str("random durations: only the shortest were tried"),
            Self::WideDraw => {
                write!(
                    f,
                    "random choices among more than {MAX_RESULTS} values: only the lowest and the highest were tried"
                )
            }
            Self::ManyDraws => {
                write!(f, "random choices in one event: only {MAX_COMBINATIONS} combinations were tried")
            }
            Self::ManyRecords => f.write_str("crashes with many unsynced records: the latest never survived"),
            Self::Point(name) => write!(f, "the fault point {name:?}: it was never hit"),
            Self::GaveUp(property) => write!(f, "{property}: it gave up a check"),
            Self::Flood => {
                write!(f, "states with more than {MAX_IN_TRANSIT} messages in transit: they were not followed")
            }
            Self::Recovery => {
                f.write_str("liveness: the model does not recover from some states, and no ordinary run has shown that")
            }
        }
    }
}

impl Coverage {
    pub(crate) fn merge(&mut self, other: Self) {
        self.properties = other.properties;
        self.evaluated.extend(other.evaluated);
        self.facts.extend(other.facts);
        self.timers.extend(other.timers);
        self.gaps.extend(other.gaps);
    }

    /// Why a search that saw only this proves nothing.
    pub(crate) fn vacuities(&self, rules: &Rules<'_>) -> Vec<String> {
        let required: Vec<&str> = match &rules.scenario.sometimes {
            Some(facts) => facts.iter().map(String::as_str).collect(),
            None => rules.runner.info().progress_facts.to_vec(),
        };
        let missing = required.into_iter().filter(|&fact| !self.facts.contains(fact));
        let mut all: Vec<String> = missing
            .map(|fact| format!("no run reports {fact:?}; allow more, or list other facts under \"sometimes\""))
            .collect();
        if let TimerBudget::ByKind(kinds) = &rules.explore.timers {
            for kind in kinds.keys().filter(|&kind| !self.timers.contains(kind)) {
                let message = format!("explore.timers: no node arms a timer {kind:?}");
                all.push(unknown_name(&message, kind, self.timers.iter().map(String::as_str)));
            }
        }
        if self.evaluated.is_empty() && !self.properties.is_empty() {
            all.push("no property had anything to check".to_owned());
        }
        all
    }
}
