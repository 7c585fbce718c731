//! Well-known protocols and ideas that have no built-in name, each with what comes nearest.

const BYZANTINE: &[&str] = &["byzantine", "bft", "pbft", "hotstuff", "tendermint"];

const NO_LIES: &str = "Byzantine faults are not simulated: nodes crash or are slow, but never lie";

/// Words of a name, and what to say about it.
const RELATIVES: [(&[&str], &str); 8] = [
    (BYZANTINE, NO_LIES),
    (&["chain", "craq"], "chain replication is not built in; the nearest protocol is primary_backup"),
    (&["zab", "vr", "vsr", "viewstamped", "bully"], "it is not built in; the nearest protocol is raft"),
    (&["saga", "sagas", "2pl"], "it is not built in; the nearest protocol is two_phase"),
    (&["crdt", "crdts", "eventual"], "the protocol ring merges the versions and counters of its copies, as CRDTs do"),
    (&["chandy", "snapshot"], "the protocol checkpoint takes the snapshots of Chandy and Lamport"),
    (&["cap"], "sweeps/outages shows what a partition does to the clients of Raft"),
    (&["flp"], "`run paxos/default --bug duel --seed 3` shows consensus that does not terminate"),
];

fn has_word(name: &str, words: &[&str]) -> bool {
    name.to_lowercase().split(|char: char| !char.is_alphanumeric()).any(|word| words.contains(&word))
}

/// What to say about a name that is not built in, if it is well known.
pub(super) fn nearest(name: &str) -> Option<&'static str> {
    RELATIVES.iter().find(|(words, _)| has_word(name, words)).map(|&(_, sentence)| sentence)
}

/// Says that nodes never lie, if the name of a setting asks for that.
#[must_use]
pub fn on_byzantine_faults(name: &str) -> Option<&'static str> {
    has_word(name, BYZANTINE).then_some(NO_LIES)
}
