//! Links lead to pages, files and headings that exist. Addresses on the web are not opened.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path, PathBuf};

use pulldown_cmark::{Event, Tag, TagEnd};

use crate::book::{Page, root};

/// The anchors of the headings of a page, as mdBook and GitHub make them.
fn anchors(page: &Page) -> BTreeSet<String> {
    let (mut anchors, mut heading) = (BTreeSet::new(), None::<String>);
    for (event, _) in page.events() {
        match event {
            Event::Start(Tag::Heading { .. }) => heading = Some(String::new()),
            Event::End(TagEnd::Heading(_)) => anchors.extend(heading.take().map(|text| anchor(&text))),
            Event::Text(text) | Event::Code(text) => heading.iter_mut().for_each(|heading| heading.push_str(&text)),
            _ => {}
        }
    }
    anchors
}

fn anchor(heading: &str) -> String {
    let letters = heading.trim().chars().filter_map(|letter| match letter {
        ' ' => Some('-'),
        '-' | '_' => Some(letter),
        _ if letter.is_alphanumeric() => Some(letter.to_ascii_lowercase()),
        _ => None,
    });
    letters.collect()
}

/// A path without `.` and `..`.
fn normal(path: &Path) -> PathBuf {
    path.components().fold(PathBuf::new(), |mut normal, part| {
        match part {
            Component::CurDir => {}
            Component::ParentDir => drop(normal.pop()),
            _ => normal.push(part),
        }
        normal
    })
}

#[test]
fn links_lead_to_what_exists() {
    let pages = Page::all();
    let anchors: BTreeMap<&Path, BTreeSet<String>> =
        pages.iter().map(|page| (page.name.as_path(), anchors(page))).collect();
    let mut wrong = Vec::new();
    for page in &pages {
        for (event, range) in page.events() {
            let Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) = event else { continue };
            if dest_url.contains("://") {
                continue;
            }
            let (file, fragment) = dest_url.split_once('#').unwrap_or((&dest_url, ""));
            let target =
                if file.is_empty() { page.name.clone() } else { normal(&page.name.parent().unwrap().join(file)) };
            // The built book contains nothing but what is in its source.
            let is_outside = page.name.starts_with("docs") && !target.starts_with("docs/src");
            let has_anchor = || anchors.get(target.as_path()).is_some_and(|known| known.contains(fragment));
            if is_outside || !root().join(&target).exists() || !fragment.is_empty() && !has_anchor() {
                wrong.push(format!("{}: {dest_url} does not exist", page.place(range.start)));
            }
        }
    }
    assert!(wrong.is_empty(), "\n{}\n", wrong.join("\n"));
}

#[test]
fn all_chapters_are_in_the_summary() {
    let pages = Page::all();
    let summary = pages.iter().find(|page| page.name.ends_with("SUMMARY.md")).expect("the guide has a summary");
    let listed: BTreeSet<PathBuf> = summary
        .events()
        .filter_map(|(event, _)| match event {
            Event::Start(Tag::Link { dest_url, .. }) => Some(Path::new("docs/src").join(&*dest_url)),
            _ => None,
        })
        .collect();
    for page in pages.iter().filter(|page| page.name.starts_with("docs") && !page.name.ends_with("SUMMARY.md")) {
        assert!(listed.contains(&page.name), "{} is not in docs/src/SUMMARY.md", page.name.display());
    }
}

/// The source code below a directory, with the line continuations of its strings removed.
fn source_code(directory: &Path) -> String {
    let read = |path: PathBuf| match path.extension() {
        None if path.is_dir() && !path.ends_with("tests") => source_code(&path),
        Some(ending) if ending == "rs" => {
            std::fs::read_to_string(path).unwrap().split("\\\n").map(str::trim_start).collect()
        }
        _ => String::new(),
    };
    std::fs::read_dir(directory).unwrap().map(|entry| read(entry.unwrap().path())).collect()
}

#[test]
fn troubleshooting_quotes_messages_that_exist() {
    let source = source_code(&root().join("crates")) + &source_code(&root().join("seedstorm-tokio/src"));
    let page = std::fs::read_to_string(root().join("docs/src/how-to/troubleshooting.md")).unwrap();
    let headings = page.lines().filter(|line| line.starts_with("### "));
    let messages: Vec<&str> = headings.flat_map(|line| line.split('`').skip(1).step_by(2)).collect();
    let stale: Vec<&&str> = messages.iter().filter(|message| !source.contains(**message)).collect();
    assert!(!messages.is_empty() && stale.is_empty(), "no message contains {stale:?}");
}
