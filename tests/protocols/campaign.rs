//! The correct protocols violate nothing under many seeds of every scenario, and those seeds cover every required
//! fault, check and fact. `SEEDSTORM_TEST_SCALE=50000` makes this a long campaign, and `ONLY=raft` selects scenarios.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use seedstorm::campaign::{Check, Tally};
use seedstorm::runner::{BUILT_IN, Runner, runner_for};
use seedstorm::scenario::Document;

use crate::scaled;

fn scenarios() -> Vec<PathBuf> {
    let mut files = Vec::new();
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios");
    for folder in std::fs::read_dir(root).unwrap() {
        let folder = folder.unwrap().path();
        // `tests/cli/programs.rs` runs those of installed programs, and `explore.rs` the models.
        if !folder.is_dir() || ["sweeps", "explore", "program", "maelstrom"].iter().any(|name| folder.ends_with(name)) {
            continue;
        }
        files.extend(std::fs::read_dir(folder).unwrap().map(|file| file.unwrap().path()));
    }
    files.retain(|file| file.extension().is_some_and(|extension| extension == "json"));
    files.sort();
    files
}

/// The seeds of each scenario at full scale.
const SEEDS: u64 = 40;

/// Seeds are added until nothing is missing from the coverage. If this many are not enough, the test fails.
const MOST_SEEDS: u64 = 1_280;

/// A scenario and the runs that it has had.
struct Campaign {
    name: String,
    runner: &'static dyn Runner,
    check: Check,
    tally: Tally,
}

impl Campaign {
    /// Runs the first seeds of a scenario. Returns `None` if its cluster is too large for a single one.
    fn start(file: &Path, seeds: u64) -> Option<Self> {
        let document = Document::load(file).unwrap_or_else(|error| panic!("{error}"));
        let runner = runner_for(BUILT_IN, &document).unwrap_or_else(|error| panic!("{error}"));
        // A run of 1,000 nodes takes as long as 200 runs of five.
        let nodes = document.value().get("nodes").and_then(serde_json::Value::as_u64).unwrap_or(1);
        let seeds = if nodes < 1_000 { seeds } else { seeds * 5 / nodes };
        let name = file.display().to_string();
        if seeds == 0 {
            return None;
        }
        let check = Check::new(runner, document).unwrap_or_else(|error| panic!("{error}"));
        Some(Self { name, runner, tally: check.tally(seeds), check })
    }

    /// Doubles the number of runs. Returns `false` if there are enough already.
    fn extend(&mut self) -> bool {
        let runs = self.tally.runs;
        if runs < MOST_SEEDS {
            self.tally.merge(self.check.clone().from(runs).tally(runs));
        }
        runs < MOST_SEEDS
    }

    fn assert_clean_and_covered(&mut self) {
        while self.tally.findings.is_empty() && !self.check.missing(&self.tally).is_empty() && self.extend() {}
        let Self { name, runner, check, tally } = self;
        println!("{name}: {} runs, {} empty, {} excused", tally.runs, tally.empty, tally.excused);
        let findings = tally.findings.iter().map(ToString::to_string);
        let problems: Vec<String> = findings.chain(check.missing(tally).iter().map(ToString::to_string)).collect();
        assert!(problems.is_empty(), "{name}:\n{}", problems.join("\n"));
        for fact in tally.facts.keys() {
            assert!(runner.names().facts.contains(&fact.as_str()), "{name}: {fact} is not listed");
        }
    }
}

/// The facts of a protocol that none of these campaigns has reported.
fn unseen(runner: &dyn Runner, campaigns: &[Campaign]) -> Vec<&'static str> {
    let seen: BTreeSet<&str> = campaigns.iter().flat_map(|it| it.tally.facts.keys()).map(String::as_str).collect();
    runner.names().facts.iter().copied().filter(|fact| !seen.contains(fact)).collect()
}

/// Most operations of this scenario are due before the first election.
#[test]
fn stored_frequencies_of_latencies_include_the_start_up() {
    let file = scenarios().into_iter().find(|file| file.ends_with("raft/handovers.json")).unwrap();
    let Campaign { check, tally, .. } = Campaign::start(&file, 10).unwrap();
    assert_eq!(check.missing(&tally), []);
}

#[test]
fn the_correct_code_is_clean() {
    let only = std::env::var("ONLY").unwrap_or_default();
    let files = scenarios().into_iter().filter(|file| file.display().to_string().contains(&only));
    let mut all: Vec<Campaign> = files.filter_map(|file| Campaign::start(&file, scaled(SEEDS))).collect();
    all.iter_mut().for_each(Campaign::assert_clean_and_covered);
    // Some facts, such as membership changes, are reported only in the scenarios made for them. The protocols that run
    // on Raft have its facts too, and come after it.
    for runner in BUILT_IN.iter().filter(|_| only.is_empty()) {
        while !unseen(*runner, &all).is_empty() {
            let own = all.iter_mut().filter(|it| it.runner.name() == runner.name());
            let fewest = own.min_by_key(|it| it.tally.runs).expect("each protocol has a scenario");
            if fewest.tally.runs >= SEEDS {
                break;
            }
            fewest.extend();
            fewest.assert_clean_and_covered();
        }
        assert_eq!(unseen(*runner, &all), [""; 0], "{}: these facts were never reported", runner.name());
    }
}
