//! What a service says about itself to the invariants and to the page of a run. Outside of a simulation it costs
//! nothing.

use std::fmt::Debug;

/// What a node is doing, as invariants, charts and faults see it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct View {
    /// Its role, such as `"leader"`; empty if it has none.
    pub role: &'static str,
    /// Its term, ballot or view.
    pub epoch: u64,
    /// How far it is: such as the number of commands that it has applied.
    pub progress: u64,
    /// Anything else, by name.
    pub values: Vec<(&'static str, String)>,
}

impl View {
    /// Adds a value.
    pub fn value(&mut self, name: &'static str, value: impl Debug) {
        self.values.push((name, format!("{value:?}")));
    }
}

/// Reports something that has just happened on this node, such as `Elected { term: 3 }`. Its kind is the name with
/// which its `Debug` text begins.
#[inline(always)]
pub fn fact<T: Debug + 'static>(fact: T) {
    #[cfg(feature = "sim")]
    crate::sim::host::report(fact);
    #[cfg(not(feature = "sim"))]
    let _ = fact;
}

/// Shows what this node is doing: `show` is called after everything that happens on it, until it crashes.
#[inline(always)]
pub fn show(show: impl Fn(&mut View) + 'static) {
    #[cfg(feature = "sim")]
    crate::sim::host::show(show);
    #[cfg(not(feature = "sim"))]
    let _ = show;
}

/// Something that has happened to the log, the votes or the members of a node that runs Raft. If a service
/// [reports](fact) these events, seedstorm's invariants of Raft judge it (`Service::raft` enables them).
///
/// Terms and log entries count from 1, and replicas from 0, in the order of the servers. After a restart, a node
/// reports what it finds on its disk, as if it had happened just now.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[cfg_attr(feature = "sim", derive(serde::Serialize, serde::Deserialize))]
pub enum RaftEvent {
    /// It has voted, and the vote is on its disk.
    Voted {
        /// The term of the vote.
        term: u64,
        /// The replica that it voted for.
        candidate: usize,
    },
    /// It leads this term.
    Elected {
        /// The term.
        term: u64,
    },
    /// It has seen this term, and does not lead it.
    Follows {
        /// The term.
        term: u64,
    },
    /// It has appended an entry to its log.
    Appended {
        /// The term of the entry.
        term: u64,
        /// A text that differs if the content differs.
        content: String,
    },
    /// It has dropped this entry and all later ones.
    Truncated {
        /// The first dropped entry.
        from: u64,
    },
    /// It has dropped the entries up to this one, which a snapshot covers.
    Compacted {
        /// The last dropped entry.
        upto: u64,
        /// The term of that entry.
        term: u64,
    },
    /// It knows that the entries up to this one are committed.
    Committed {
        /// The last committed entry.
        upto: u64,
    },
    /// It has applied the entries up to this one.
    Applied {
        /// The last applied entry.
        upto: u64,
    },
    /// It uses these members from an entry on.
    Members {
        /// The entry.
        since: u64,
        /// The replicas that vote.
        voters: Vec<usize>,
        /// During a joint change, the replicas that voted before.
        outgoing: Vec<usize>,
    },
}

/// Whether the scenario injects this bug. Outside of a simulation it is always `false`, and the compiler removes the
/// bug.
#[inline(always)]
#[must_use]
pub fn bug(name: &str) -> bool {
    #[cfg(feature = "sim")]
    return crate::sim::host::has_bug(name);
    #[cfg(not(feature = "sim"))]
    {
        let _ = name;
        false
    }
}

/// A fault point: whether to do something now that is allowed but rare, as in `if maybe("flush early", "10%")`. In half
/// of all runs it is `true` with these odds until the heal, and in the others never. Outside of a simulation it is
/// always `false`, and without the feature `sim` the compiler removes it.
///
/// # Panics
/// With the feature `sim`, if `odds` is no probability, such as `"10%"` or `"1/1000"`.
#[inline(always)]
#[must_use]
#[track_caller]
pub fn maybe(name: &str, odds: &str) -> bool {
    #[cfg(feature = "sim")]
    return crate::sim::host::is_hit(name, seedstorm::process::FaultPoints::odds(name, odds));
    #[cfg(not(feature = "sim"))]
    {
        let _ = (name, odds);
        false
    }
}
