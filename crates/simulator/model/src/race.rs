//! What reports show of a race. Each format lays it out.

use crate::property::Evidence;
use serde::{Deserialize, Serialize};

/// The name under which evidence has a view as JSON.
const IN_EVIDENCE: &str = "seedstorm.race";

/// Two requests, A and B, of which B has run while A was held.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RaceView {
    /// Their routes.
    pub routes: [String; 2],
    /// Their calls without values, in the order of their ends.
    pub calls: Vec<RaceCall>,
    /// How many further calls they have made.
    pub omitted: usize,
    /// The damaged columns.
    pub columns: Vec<String>,
    /// What is compared, such as `cards.is_done of row 1`. No order gives the first two as the race does.
    pub subjects: Vec<String>,
    /// The result of the race, and then those of its serial orders.
    pub results: Vec<RaceResult>,
}

/// A call that is made for one of the requests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RaceCall {
    /// Whether it is made for B.
    pub is_of_second: bool,
    /// The statement or the command.
    pub text: String,
    /// What it has to do with the race.
    pub role: Role,
}

/// What a call has to do with a race. The most important is first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Role {
    /// A was held before it.
    Held,
    /// It is the read on which A has relied, and whose table B has then changed.
    Outdated,
    /// It writes to that table, or to a damaged one.
    Conflict,
    /// It reads such a table, or writes to another.
    Related,
    /// It only ends a transaction.
    Commit,
    /// It reads something else.
    Other,
}

/// How two requests are sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Sent {
    /// B overtakes A.
    Together,
    /// One follows the other, and both are equal.
    InTurn,
    /// B follows A.
    AThenB,
    /// A follows B.
    BThenA,
}

/// What two requests have got and left.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RaceResult {
    /// How they were sent.
    pub sent: Sent,
    /// The answers to A and to B.
    pub answers: [String; 2],
    /// The value of each subject.
    pub values: Vec<String>,
}

impl Sent {
    /// Its name in reports.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Together => "together",
            Self::InTurn => "in turn",
            Self::AThenB => "A then B",
            Self::BThenA => "B then A",
        }
    }
}

impl RaceView {
    /// The view of a failed run, if that is a race.
    #[must_use]
    pub fn of(evidence: &Evidence) -> Option<Self> {
        serde_json::from_str(evidence.get(IN_EVIDENCE)?).ok()
    }

    /// Adds it to the evidence of its failure.
    #[must_use]
    pub fn add_to(&self, evidence: Evidence) -> Evidence {
        evidence.text(IN_EVIDENCE, seedstorm_base::json::to_string(self))
    }

    /// The positions of the calls, the most important first. Both requests take turns, so that no lane stays empty.
    #[must_use]
    pub fn by_importance(&self) -> Vec<usize> {
        let mut counts = std::collections::BTreeMap::new();
        let mut keyed = Vec::new();
        for (position, call) in self.calls.iter().enumerate() {
            let earlier: &mut usize = counts.entry((call.role, call.is_of_second)).or_default();
            keyed.push((call.role, *earlier, position));
            *earlier += 1;
        }
        keyed.sort_unstable();
        keyed.into_iter().map(|(.., position)| position).collect()
    }
}
