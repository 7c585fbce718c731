//! The correct protocols violate nothing under many seeds of every scenario. A small number runs with the tests;
//! `SEEDS=20000 cargo test --release --test protocols -- --ignored --nocapture campaign::` is the long campaign.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use seedstorm::campaign::{Check, CoverageGap};
use seedstorm::runner::BUILT_IN;
use seedstorm::scenario::Document;

fn scenarios() -> Vec<PathBuf> {
    let mut files = Vec::new();
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios");
    for folder in std::fs::read_dir(root).unwrap() {
        let folder = folder.unwrap().path();
        // `tests/cli/programs.rs` runs those of installed programs, and `explore.rs` the models.
        if ["sweeps", "explore", "program", "maelstrom"].iter().any(|name| folder.ends_with(name)) {
            continue;
        }
        files.extend(std::fs::read_dir(folder).unwrap().map(|file| file.unwrap().path()));
    }
    files.retain(|file| file.extension().is_some_and(|extension| extension == "json"));
    files.sort();
    files
}

fn campaign(seeds: u64) {
    let mut seen = BTreeSet::new();
    let only = std::env::var("ONLY").unwrap_or_default();
    for file in scenarios().into_iter().filter(|file| file.display().to_string().contains(&only)) {
        let document = Document::load(&file).unwrap_or_else(|error| panic!("{error}"));
        let protocol = document.protocol().unwrap_or_default();
        let runner = BUILT_IN.iter().find(|runner| runner.name() == protocol).unwrap();
        // A run of 1,000 nodes takes as long as 200 runs of five.
        let nodes = document.value().get("nodes").and_then(serde_json::Value::as_u64).unwrap_or(1);
        let seeds = if nodes < 1_000 { seeds } else { seeds * 5 / nodes };
        if seeds == 0 {
            println!("{}: skipped, {nodes} nodes are too many for this campaign", file.display());
            continue;
        }
        let start = std::time::Instant::now();
        let check = Check::new(*runner, document.clone()).unwrap_or_else(|error| panic!("{error}"));
        let tally = check.tally(seeds);
        let name = file.file_stem().unwrap().to_string_lossy().into_owned();
        let slowest = tally.slowest.map(|slowest| (slowest.after, slowest.seed));
        println!(
            "{name:<18} {} runs, {} failed, {} empty, {} excused, slowest convergence {slowest:?}, {} events a run, {:.1} s",
            tally.runs,
            tally.failures(),
            tally.empty,
            tally.excused,
            tally.events / tally.runs.max(1),
            start.elapsed().as_secs_f64()
        );
        if let Some(expected) = &tally.expected {
            println!("    {} broke under {} of {} seeds, as expected", expected.name(), expected.count, tally.runs);
        }
        tally.findings.iter().for_each(|finding| println!("    {finding}"));
        // A few seeds neither draw every kind of fault nor reach every required situation.
        let needs_many_seeds =
            |missing: &CoverageGap| matches!(missing, CoverageGap::Fault { .. } | CoverageGap::Situation { .. });
        let missing: Vec<CoverageGap> = check
            .missing(&tally)
            .into_iter()
            .filter(|missing| tally.runs >= 1_000 || seeds >= 40 && !needs_many_seeds(missing))
            .collect();
        missing.iter().for_each(|missing| println!("    {missing}"));
        assert!(tally.findings.is_empty() && missing.is_empty(), "{}", file.display());
        for fact in tally.facts.keys() {
            assert!(runner.names().facts.contains(&fact.as_str()), "{fact} is not listed");
        }
        seen.extend(tally.facts.into_keys());
    }
    for runner in BUILT_IN.iter().filter(|_| only.is_empty() && seeds >= 40) {
        // Some facts, such as membership changes, are reported only in the scenarios made for them.
        let unseen: Vec<_> = runner.names().facts.iter().filter(|&&fact| !seen.contains(fact)).collect();
        assert!(unseen.is_empty(), "{}: never seen: {unseen:?}", runner.name());
    }
}

#[test]
fn the_correct_code_is_clean() {
    // There are a hundred scenarios, and debug builds are slow.
    campaign(if cfg!(debug_assertions) { 2 } else { 40 });
}

#[test]
#[ignore = "takes minutes; run it before a release"]
fn the_correct_code_is_clean_under_many_seeds() {
    campaign(std::env::var("SEEDS").map_or(20_000, |seeds| seeds.parse().expect("SEEDS is a number")));
}
