//! Compares texts without the ids, times, ports and tokens that differ between any two runs.

use std::collections::BTreeSet;

use seedstorm_base::rng::content_hash;
use seedstorm_model::process::anchor::without_numbers;

/// The last parts of the names of fields whose values are arbitrary.
#[rustfmt::skip]
const ARBITRARY_FIELDS: [&str; 16] = [
    "id", "uuid", "pid", "port", "at", "time", "timestamp", "date", "duration", "elapsed", "took", "ms", "token",
    "nonce", "etag", "uptime",
];

pub(crate) fn words(text: &str) -> impl Iterator<Item = &str> {
    let all = text.split(|char: char| !char.is_alphanumeric() && !"_-.:".contains(char));
    all.map(|word| word.trim_matches(['.', ':'])).filter(|word| !word.is_empty())
}

/// Whether a word looks like a random id, a token, an address or a time.
pub(crate) fn is_generated(word: &str) -> bool {
    let digits = word.bytes().filter(u8::is_ascii_digit).count();
    let changes = word.as_bytes().windows(2).filter(|it| it[0].is_ascii_digit() != it[1].is_ascii_digit()).count();
    digits >= 7 || word.len() >= 8 && changes >= 3 || word.len() >= 20 && digits > 0
}

fn is_arbitrary_field(name: &str) -> bool {
    let last = name.rfind(|char: char| char == '_' || char.is_ascii_uppercase()).map_or(name, |at| &name[at..]);
    ARBITRARY_FIELDS
        .iter()
        .any(|it| [name, last.trim_start_matches('_')].iter().any(|name| it.eq_ignore_ascii_case(name)))
}

/// A hash that is the same for lines which differ only in their numbers and ids.
pub(crate) fn pattern(text: &str) -> u64 {
    let kept: Vec<&str> = words(text).take(40).map(|word| if is_generated(word) { "0" } else { word }).collect();
    content_hash(without_numbers(&kept.join(" ")).as_str())
}

/// The words that the passing run has in place of others, such as the random name of a user.
#[derive(Default)]
pub(crate) struct Renamings(BTreeSet<u64>);

impl Renamings {
    /// Learns from a request of a test in the failing and in the passing run. Short numbers could be anything.
    pub(crate) fn learn(&mut self, failing: &str, passing: &str) {
        if failing != passing && words(failing).count() == words(passing).count() {
            let pairs = words(failing).zip(words(passing)).filter(|(one, other)| one != other && one.len() >= 4);
            self.0.extend(pairs.map(|pair| content_hash(&pair)));
        }
    }

    /// Whether a text of the failing run says the same as one of the passing run.
    pub(crate) fn agree(&self, failing: &str, passing: &str) -> bool {
        if failing == passing {
            return true;
        }
        let [ours, theirs] = [failing, passing].map(|text| words(text).collect::<Vec<_>>());
        // Texts that were shortened may end at different words.
        let is_cut = failing.ends_with('…') && passing.ends_with('…');
        let is_same = |at: usize| {
            ours[at] == theirs[at]
                || is_generated(ours[at]) && is_generated(theirs[at])
                || at > 0 && is_arbitrary_field(ours[at - 1]) && ours[at] != "null" && theirs[at] != "null"
                || self.0.contains(&content_hash(&(ours[at], theirs[at])))
        };
        (is_cut || ours.len() == theirs.len())
            && (0..ours.len().min(theirs.len()).saturating_sub(is_cut.into())).all(is_same)
    }
}
