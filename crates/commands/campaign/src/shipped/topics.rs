//! Searches the names and descriptions of the built-in protocols and scenarios for a topic, such as `locks`.

use std::cmp::Reverse;

/// How many results of each kind are named.
const SHOWN: usize = 3;

/// What a built-in name stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Protocol,
    Scenario,
    Sweep,
}

/// A built-in protocol, scenario or sweep.
pub(super) struct Entry {
    pub kind: Kind,
    pub(super) name: &'static str,
    pub(super) about: String,
}

/// Names the entries that have the most words of a topic, as in `the protocol ring; the sweep sweeps/balance`. Those
/// with the words in their names come first, and the shortest of these names first.
pub(super) fn search(topic: &str, entries: &[Entry]) -> Option<String> {
    let wanted = stems(topic);
    let count_in = |text: &str| {
        let stems = stems(text);
        wanted.iter().filter(|stem| stems.contains(stem)).count()
    };
    let count = |entry: &Entry| count_in(&format!("{} {}", entry.name, entry.about));
    let most = entries.iter().map(count).max().filter(|&most| most > 0 && most * 2 >= wanted.len())?;
    let mut found: Vec<&Entry> = entries.iter().filter(|entry| count(entry) == most).collect();
    let in_name = |entry: &Entry| count_in(entry.name.rsplit('/').next().unwrap_or_default());
    found.sort_by_key(|entry| (Reverse(in_name(entry)), (in_name(entry) > 0).then_some(entry.name.len())));
    // Many scenarios mention a topic in passing.
    let is_mention = |entry: &&Entry| entry.kind == Kind::Scenario && in_name(entry) == 0;
    if !found.iter().all(is_mention) {
        found.retain(|entry| !is_mention(entry));
    }
    let list = |(kind, noun): (Kind, &str)| {
        let names: Vec<&str> = found.iter().filter(|it| it.kind == kind).map(|it| it.name).take(SHOWN).collect();
        let plural = if names.len() > 1 { "s" } else { "" };
        (!names.is_empty()).then(|| format!("the {noun}{plural} {}", names.join(", ")))
    };
    let kinds = [(Kind::Protocol, "protocol"), (Kind::Scenario, "scenario"), (Kind::Sweep, "sweep")];
    Some(kinds.into_iter().filter_map(list).collect::<Vec<_>>().join("; "))
}

/// Returns how many words of a topic a text has, in any form. A word also matches its longer forms, as `sync` matches
/// `fsync`.
#[must_use]
pub fn common_words(topic: &str, text: &str) -> usize {
    let known = stems(text);
    let is_known = |word: &&String| known.iter().any(|it| *word == it || it.len() > 3 && word.contains(it.as_str()));
    stems(topic).iter().filter(is_known).count()
}

/// The words of a text without their endings, so that `elections` matches `elected`. Very short words are left out.
fn stems(text: &str) -> Vec<String> {
    let stem = |word: &str| {
        let mut stem = word.strip_suffix("ies").map_or_else(|| word.to_owned(), |start| format!("{start}y"));
        for ending in ["s", "ing", "ion", "ed", "e"] {
            if stem.ends_with(ending) && stem.len() > ending.len() + 2 {
                stem.truncate(stem.len() - ending.len());
            }
        }
        stem
    };
    text.to_lowercase().split(|char: char| !char.is_alphanumeric()).filter(|word| word.len() > 2).map(stem).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(topic: &str) -> Option<String> {
        let entries = [
            (Kind::Protocol, "raft", "a replicated log with one elected leader"),
            (Kind::Protocol, "service", "a service with retries"),
            (Kind::Scenario, "raft/handovers", "a leader hands over its lease"),
            (Kind::Scenario, "raft/lease-reads", "reads without messages"),
            (Kind::Sweep, "sweeps/elections", "how long it takes to get a leader"),
        ];
        search(topic, &entries.map(|(kind, name, about)| Entry { kind, name, about: about.to_owned() }))
    }

    #[test]
    fn other_forms_of_a_word_match() {
        assert_eq!(found("retry").unwrap(), "the protocol service");
        assert_eq!(found("Replication").unwrap(), "the protocol raft");
        assert_eq!(found("leader-election").unwrap(), "the protocol raft; the sweep sweeps/elections");
    }

    #[test]
    fn a_scenario_that_only_mentions_the_topic_is_the_last_resort() {
        assert_eq!(found("leases").unwrap(), "the scenario raft/lease-reads");
        assert_eq!(found("messages").unwrap(), "the scenario raft/lease-reads");
    }

    #[test]
    fn half_of_the_words_must_match() {
        assert_eq!(found("retry_storm").unwrap(), "the protocol service");
        for topic in ["retry_storm_today", "zzz", "a", ""] {
            assert_eq!(found(topic), None, "{topic}");
        }
    }
}
