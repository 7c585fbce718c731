//! Finds the entries that mention what a violation is about, such as the number of an order that was lost.

use std::collections::BTreeMap;

use seedstorm_model::failure::FAILED_TEST;
use seedstorm_model::property::Evidence;

use crate::entry::{Entry, Kind};

/// A word that more entries have says nothing.
const MOST_MENTIONS: usize = 24;

/// The values of the evidence that say nothing about the data.
const IGNORED: [&str; 10] =
    ["last fault", "program", "exited", "location", "key", "command", "stack", "hint", "confirmed", FAILED_TEST];

/// The words of a text that could identify something: those with a digit.
pub(crate) fn identifiers(text: &str) -> impl Iterator<Item = &str> {
    let words = text
        .split(|char: char| !char.is_alphanumeric() && !"#_-.:".contains(char))
        .map(|word| word.trim_matches(['.', ':', '-']));
    words.filter(|word| word.contains(|char: char| char.is_ascii_digit()))
}

/// For each word of the evidence that identifies something, the indices of the entries that mention it.
pub(crate) fn mentions<'a>(evidence: &'a Evidence, entries: &[Entry]) -> BTreeMap<&'a str, Vec<usize>> {
    // How often each word is in each value.
    let mut counts: BTreeMap<&str, BTreeMap<&str, usize>> = BTreeMap::new();
    for (name, text) in evidence.details().filter(|(name, _)| !IGNORED.contains(&name.as_str())) {
        identifiers(text).for_each(|word| *counts.entry(word).or_default().entry(name).or_default() += 1);
    }
    // What a result has as often as it was expected is not what is wrong with it.
    counts.retain(|_, counts| {
        counts.contains_key("operation") || counts.len() == 1 || counts.values().min() != counts.values().max()
    });
    let mut found: BTreeMap<&str, Vec<usize>> = counts.into_keys().map(|word| (word, Vec::new())).collect();
    let is_frame = |entry: &Entry| entry.kind == Kind::Log && entry.text.starts_with([' ', '\t']);
    for (index, entry) in entries
        .iter()
        .enumerate()
        .filter(|(_, it)| matches!(it.kind, Kind::Request | Kind::Operation | Kind::Log | Kind::Fact) && !is_frame(it))
    {
        for word in identifiers(&entry.text) {
            found.get_mut(word).filter(|all| all.last() != Some(&index)).into_iter().for_each(|all| all.push(index));
        }
    }
    found.retain(|_, all| (1..=MOST_MENTIONS).contains(&all.len()));
    found
}
