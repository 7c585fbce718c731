//! Splits the Markdown pages of the guide at their headings, and finds the sections that contain some words.

use std::cmp::Reverse;
use std::ops::Range;

/// A heading with the text up to the next heading.
struct Section<'a> {
    /// The number of `#` before the heading.
    level: usize,
    heading: &'a str,
    range: Range<usize>,
}

/// A section that contains all words of a query.
pub(super) struct Hit {
    /// The argument of `guide` that prints the section.
    pub(super) link: String,
    /// The line that has the most words of the query, from shortly before the first of them.
    pub(super) excerpt: String,
}

fn sections(page: &str) -> Vec<Section<'_>> {
    let (mut sections, mut start, mut is_code) = (Vec::<Section<'_>>::new(), 0, false);
    for line in page.split_inclusive('\n') {
        is_code ^= line.starts_with("```");
        let heading = line.trim_start_matches('#');
        if !is_code && heading.len() < line.len() && heading.starts_with(' ') {
            sections.push(Section { level: line.len() - heading.len(), heading: heading.trim(), range: start..start });
        }
        start += line.len();
        if let Some(last) = sections.last_mut() {
            last.range.end = start;
        }
    }
    sections
}

/// The anchor that mdBook and GitHub give a heading.
fn anchor(heading: &str) -> String {
    let kept = heading.chars().filter(|&letter| letter.is_alphanumeric() || " -_".contains(letter));
    kept.collect::<String>().replace(' ', "-").to_lowercase()
}

/// The text of the section with this anchor, up to the next heading of the same or a higher level.
pub(super) fn with_subsections<'a>(page: &'a str, wanted: &str) -> Option<&'a str> {
    let mut rest = sections(page).into_iter().skip_while(|section| anchor(section.heading) != wanted);
    let first = rest.next()?;
    let end = rest.find(|section| section.level <= first.level).map_or(page.len(), |next| next.range.start);
    Some(&page[first.range.start..end])
}

/// Removes the differences that a search ignores: case, line breaks, quotes and code marks.
fn normalized(text: &str) -> String {
    text.replace(['`', '"'], "").split_whitespace().collect::<Vec<_>>().join(" ").to_lowercase()
}

fn excerpt(line: &str, wanted: &[&str]) -> String {
    const WORDS_BEFORE: usize = 6;
    let words: Vec<&str> = line.trim_start_matches(['#', '|', '-', ' ']).split_whitespace().collect();
    let first = words.iter().position(|word| wanted.iter().any(|wanted| normalized(word).contains(wanted)));
    let start = first.unwrap_or(0).saturating_sub(WORDS_BEFORE);
    format!("{}{}", if start > 0 { "... " } else { "" }, words[start..].join(" ").replace("**", ""))
}

/// The sections that contain all words of the query. Those with the exact phrase come first, then those with the words
/// in their heading, then those in which the words are densest.
pub(super) fn search<'a>(pages: impl Iterator<Item = (&'a str, &'a str)>, query: &str) -> Vec<Hit> {
    let phrase = normalized(query);
    let words: Vec<&str> = phrase.split_whitespace().collect();
    let words_in = |text: &str| words.iter().filter(|word| text.contains(**word)).count();
    let mut hits = Vec::new();
    for (name, page) in pages {
        for Section { level, heading, range } in sections(page) {
            let body = &page[range];
            let text = normalized(body);
            if words.is_empty() || words_in(&text) < words.len() {
                continue;
            }
            let mentions: usize = words.iter().map(|word| text.matches(word).count()).sum();
            let rank =
                (text.contains(&phrase), words_in(&normalized(heading)), mentions * 100_000 / (text.len() + 500));
            // Of equally good lines, the first one wins.
            let line = body.lines().rev().max_by_key(|line| words_in(&normalized(line))).unwrap_or(heading);
            let link = if level == 1 { name.to_owned() } else { format!("{name}#{}", anchor(heading)) };
            hits.push((Reverse(rank), Hit { link, excerpt: excerpt(line, &words) }));
        }
    }
    hits.sort_by_key(|(rank, _)| *rank);
    hits.into_iter().map(|(_, hit)| hit).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAGE: &str = "# Disks\nA sync can fail.\n## The `sync` call\nIt is slow.\n```sh\n# no heading\n```\n\
                        ### Errors\nA failed\nsync loses data.\n## Links\nThey fail too.\n";

    fn links(query: &str) -> Vec<String> {
        search([("disk", PAGE)].into_iter(), query).into_iter().map(|hit| hit.link).collect()
    }

    #[test]
    fn a_section_includes_its_subsections_and_its_code() {
        let section = with_subsections(PAGE, "the-sync-call").unwrap();
        assert!(section.starts_with("## The") && section.ends_with("loses data.\n"), "{section}");
        assert_eq!(with_subsections(PAGE, "no-heading"), None);
    }

    #[test]
    fn an_excerpt_begins_near_the_match() {
        assert_eq!(excerpt("| 1 2 3 4 5 6 7 8 **Sync** 9", &["sync"]), "... 3 4 5 6 7 8 Sync 9");
    }

    #[test]
    fn phrases_and_headings_come_first() {
        assert_eq!(links("SYNC")[0], "disk#the-sync-call");
        assert_eq!(links("failed sync"), ["disk#errors"]);
        assert_eq!(links("sync fail"), ["disk", "disk#errors"]);
        assert!(links("sync raft").is_empty() && links(" ").is_empty());
    }
}
