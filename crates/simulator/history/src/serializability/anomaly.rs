//! The anomalies of transactions, and their descriptions.

use std::fmt;

use serde::Serialize;

/// A way in which transactions are not serializable; the most specific first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
pub enum Anomaly {
    /// A cycle of write dependencies alone.
    G0,
    /// A committed transaction read a version of an aborted one.
    #[serde(rename = "G1a")]
    G1a,
    /// A committed transaction read a version that its writer later overwrote.
    #[serde(rename = "G1b")]
    G1b,
    /// A cycle of write and read dependencies.
    #[serde(rename = "G1c")]
    G1c,
    /// A cycle with one anti-dependency. Snapshot isolation excludes it.
    #[serde(rename = "G-single")]
    GSingle,
    /// A cycle with several anti-dependencies, none of which follows another. Snapshot isolation excludes it, too.
    #[serde(rename = "G-nonadjacent")]
    GNonadjacent,
    /// A cycle with several anti-dependencies. It is reported only if its strongly connected component has no cycle of
    /// another kind.
    #[serde(rename = "G2-item")]
    G2Item,
}

impl Anomaly {
    /// Its name in the literature.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::G0 => "G0",
            Self::G1a => "G1a",
            Self::G1b => "G1b",
            Self::G1c => "G1c",
            Self::GSingle => "G-single",
            Self::GNonadjacent => "G-nonadjacent",
            Self::G2Item => "G2-item",
        }
    }

    /// A short description.
    #[must_use]
    pub fn about(self) -> &'static str {
        match self {
            Self::G0 => "write cycle: transactions overwrote each other in a cycle",
            Self::G1a => "aborted read: a transaction read what an aborted one wrote",
            Self::G1b => "intermediate read: a transaction read a version that its writer later overwrote",
            Self::G1c => "circular information flow: transactions depend on each other's writes in a cycle",
            Self::GSingle => "single anti-dependency cycle: a lost update or a torn read",
            Self::GNonadjacent => "anti-dependency cycle that no snapshots allow: a long fork",
            Self::G2Item => "anti-dependency cycle: write skew, in which each transaction missed a write of another",
        }
    }
}

impl fmt::Display for Anomaly {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// Why one transaction comes before another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Dependency {
    /// The second wrote the version that follows one of the first.
    Ww,
    /// The second read a version of the first.
    Wr,
    /// The first read a version, and the second wrote one that follows it.
    Rw,
    /// The first had ended when the second began.
    Rt,
    /// The same, and both are of one client.
    Process,
}

/// Why one transaction comes before another, as text for messages.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Edge {
    /// The first transaction.
    pub from: String,
    /// The second transaction.
    pub to: String,
    /// The indices of both among all transactions.
    #[serde(skip)]
    pub places: [usize; 2],
    /// The kind of dependency.
    pub dependency: Dependency,
    /// The object that both accessed.
    pub object: String,
    /// The version that the first wrote or read; `None` if it read the initial version.
    pub before: Option<String>,
    /// The version that the second wrote, if it did.
    pub after: Option<String>,
}

impl fmt::Display for Edge {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { from, to, object, .. } = self;
        let [before, after] = [&self.before, &self.after].map(|version| version.as_deref().unwrap_or_default());
        match (self.dependency, &self.before) {
            (Dependency::Rt, _) => write!(f, "{to} began after {from} had ended (rt)"),
            (Dependency::Process, _) => write!(f, "the client of {from} began {to} after that had ended (process)"),
            (Dependency::Ww, _) => {
                write!(f, "{to} wrote version {after} of {object} over {before}, which {from} had written (ww)")
            }
            (Dependency::Wr, _) => {
                write!(f, "{to} read {object} at version {before}, which {from} had written (wr)")
            }
            (Dependency::Rw, Some(before)) => {
                write!(f, "{from} read {object} at version {before} before {to} wrote version {after} (rw)")
            }
            (Dependency::Rw, None) => {
                write!(f, "{from} read {object} as it was at first, before {to} wrote version {after} (rw)")
            }
        }
    }
}

/// One anomaly with its evidence.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct AnomalyWitness {
    /// The anomaly.
    pub anomaly: Anomaly,
    /// The edges of the cycle, in order. For an invalid read, the one edge from the writer to the reader.
    pub edges: Vec<Edge>,
    /// Whether there is certainly no shorter cycle of this class.
    pub is_shortest: bool,
}

impl AnomalyWitness {
    /// A sentence for each edge, without the full stop.
    pub fn sentences(&self) -> impl Iterator<Item = String> {
        self.edges.iter().map(|edge| match self.anomaly {
            Anomaly::G1a => format!("{edge}, and {} aborted", edge.from),
            Anomaly::G1b => format!("{edge}, and {} later overwrote it", edge.from),
            _ => edge.to_string(),
        })
    }
}

/// On one line.
impl fmt::Display for AnomalyWitness {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}, {}: ", self.anomaly, self.anomaly.about())?;
        for (n, sentence) in self.sentences().enumerate() {
            write!(f, "{}{sentence}", if n == 0 { "" } else { "; " })?;
        }
        Ok(())
    }
}
