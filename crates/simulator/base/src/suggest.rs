//! Suggestions for misspelt names: "did you mean".

/// Returns the name among `known` that `word` probably stands for, if one is similar enough.
pub fn closest_name<'a>(word: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let plain = |text: &str| text.to_lowercase().replace('-', "_");
    let word = plain(word);
    let score = |name: &str| strsim::damerau_levenshtein(&word, &plain(name));
    let (distance, name) = known.into_iter().map(|name| (score(name), name)).min_by_key(|&(score, _)| score)?;
    let close = distance <= (name.len().max(word.len()) / 2).max(1);
    (close || plain(name).starts_with(&word) || word.starts_with(&plain(name))).then_some(name)
}

/// Describes an unknown word, with the most similar known name and a list of all known names.
pub fn unknown_name<'a>(what: &str, word: &str, known: impl IntoIterator<Item = &'a str>) -> String {
    let known: Vec<&str> = known.into_iter().collect();
    let hint = closest_name(word, known.iter().copied()).map(|near| format!("; did you mean {near:?}?"));
    let list = if known.is_empty() { "there are none".to_owned() } else { format!("known: {}", known.join(", ")) };
    format!("{what}{} ({list})", hint.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_closest_name_is_suggested() {
        let known = ["partition", "crash", "pause"];
        assert_eq!(closest_name("partitions", known), Some("partition"));
        assert_eq!(closest_name("Crsah", known), Some("crash"));
        assert_eq!(closest_name("zzzzzzzz", known), None);
    }
}
