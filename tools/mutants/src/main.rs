//! Mutation testing: puts small mistakes into the protocols, one at a time, and counts how many the included scenarios
//! find. All mistakes are built at once, and a number switches one on, because a build takes longer than a campaign.

mod campaign;
mod sites;
mod tree;

use std::collections::BTreeMap;
use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};

use clap::Parser;
use rand::seq::SliceRandom;
use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::SeedableRng;

use campaign::{Campaign, Verdict, protocols_of, scenarios};
use tree::Mutant;

/// Where the protocols are.
const PROTOCOLS: &str = "crates/state_machines/protocols/src";

/// Where their state machine and client sessions are.
const KV: &str = "crates/state_machines/kv/src";

/// Files and directories of [`PROTOCOLS`] and [`KV`] that judge or set up runs, or only hold data.
const SKIPPED: &[&str] = &[
    "tests",
    "check",
    "lookup",
    "bugs",
    "bug_table",
    "bound",
    "convergence_bound",
    "config",
    "settings",
    "workload",
    "view",
    "heal",
    "adapter",
    "export",
    "parse",
];

#[derive(Parser)]
struct Arguments {
    /// Draws the mistakes.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// How many mistakes are tried.
    #[arg(long, default_value_t = 500)]
    count: usize,
    /// Continues the last campaign with the program that it has built, and with the scenarios as they are now.
    #[arg(long = "continue", conflicts_with_all = ["seed", "count", "only"])]
    goes_on: bool,
    /// Only builds the program, `target/mutants/seedstorm`; `--continue` then tries the mistakes.
    #[arg(long, conflicts_with = "goes_on")]
    build_only: bool,
    /// How many runs a mistake must survive, over all scenarios of its protocol.
    #[arg(long, default_value_t = 2000)]
    runs: usize,
    /// Only mistakes in files whose path contains this.
    #[arg(long, default_value = "")]
    only: String,
    /// Tries the mistakes in this list again, such as those that nothing found before, as far as the code is the same.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["seed", "count", "only"])]
    again: Option<PathBuf>,
}

fn main() {
    let arguments = Arguments::parse();
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("the project's directory").to_owned();
    let files = Files::in_directory(&root.join("target/mutants"));
    if !arguments.goes_on {
        prepare(&arguments, &root, &files);
    }
    if arguments.build_only {
        return;
    }
    let judged = read(&files.results);
    let mut campaigns: BTreeMap<&[&str], Campaign> = BTreeMap::new();
    let mut survived =
        judged.iter().filter(|line| line.contains("\tSurvived\t") || line.contains("\tUnreached\t")).count();
    let mut results = fs::File::options().append(true).create(true).open(&files.results).expect(WRITABLE);
    for (tried, line) in read(&files.list).iter().enumerate().skip(judged.len()) {
        let (number, about) = line.split_once('\t').expect("a number and a description");
        let file = Path::new(about.split(':').next().unwrap_or_default());
        let protocols = protocols_of(file);
        let new = || Campaign::new(&files.program, scenarios(&root, protocols), arguments.runs);
        let verdict = campaigns.entry(protocols).or_insert_with(new).judge(&files.program, number);
        survived += usize::from(matches!(verdict, Verdict::Survived | Verdict::Unreached));
        writeln!(results, "{number}\t{verdict:?}\t{about}").expect(WRITABLE);
        println!("{}: {verdict:?}, {survived} survived so far: {about}", tried + 1);
    }
}

const WRITABLE: &str = "target/mutants can be written";

/// What a campaign leaves, so that it can be continued.
struct Files {
    program: PathBuf,
    /// The mistakes that the program has, one in each line, in the order in which they are tried.
    list: PathBuf,
    /// The verdicts so far.
    results: PathBuf,
}

impl Files {
    fn in_directory(place: &Path) -> Self {
        Self { program: place.join("seedstorm"), list: place.join("list.txt"), results: place.join("results.txt") }
    }
}

fn read(file: &Path) -> Vec<String> {
    fs::read_to_string(file).unwrap_or_default().lines().map(str::to_owned).collect()
}

/// Draws the mistakes, and builds a program with them.
fn prepare(arguments: &Arguments, root: &Path, files: &Files) {
    let mut all = Vec::new();
    for file in tree::files(root) {
        let path = file.with_extension("");
        let is_skipped = path.iter().any(|part| SKIPPED.iter().any(|&skipped| part == skipped));
        if (file.starts_with(PROTOCOLS) || file.starts_with(KV))
            && !is_skipped
            && file.to_string_lossy().contains(&arguments.only)
        {
            all.extend(mutants_of(root, &file));
        }
    }
    println!("{} possible mistakes", all.len());
    if let Some(list) = &arguments.again {
        all = same_mistakes(all, &read(list));
        println!("{} of them are in the list", all.len());
    } else {
        all.shuffle(&mut ChaCha8Rng::seed_from_u64(arguments.seed));
        // Some do not compile.
        all.truncate(arguments.count + arguments.count / 4);
    }
    let mut mutants: BTreeMap<u32, Mutant> = (1..).zip(all).collect();
    let program = tree::build(root, &root.join("target/mutants/tree"), &mut mutants);
    let _ = fs::remove_file(&files.list);
    fs::copy(program, &files.program).expect(WRITABLE);
    let lines = mutants.iter().take(arguments.count).map(|(number, mutant)| format!("{number}\t{}\n", mutant.about));
    fs::write(&files.results, "").expect(WRITABLE);
    fs::write(&files.list, lines.collect::<String>()).expect(WRITABLE);
}

/// The mistakes that a list describes, each at the line that is nearest to the one in the list.
fn same_mistakes(mut all: Vec<Mutant>, list: &[String]) -> Vec<Mutant> {
    let mut same = Vec::new();
    for about in list.iter().filter_map(|line| line.split('\t').find(|field| field.starts_with("crates/"))) {
        let Some((file, line, change)) = place(about) else { continue };
        let distance = |mutant: &Mutant| {
            let (its_file, its_line, its_change) = place(&mutant.about)?;
            (its_file == file && its_change == change).then(|| its_line.abs_diff(line))
        };
        let nearest = all.iter().enumerate().filter_map(|(n, mutant)| Some((distance(mutant)?, n))).min();
        same.extend(nearest.map(|(_, n)| all.swap_remove(n)));
    }
    same
}

/// The file, the line and the change in a description.
fn place(about: &str) -> Option<(&str, u64, &str)> {
    let (file, rest) = about.split_once(':')?;
    let (line, change) = rest.split_once(": ")?;
    Some((file, line.parse().ok()?, change))
}

fn mutants_of(root: &Path, file: &Path) -> Vec<Mutant> {
    let source = fs::read_to_string(root.join(file)).expect("the sources can be read");
    let sites = sites::find(&source).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
    sites.into_iter().map(|site| Mutant::new(file, &source, site)).collect()
}
