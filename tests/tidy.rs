//! Rules for the source code: who may import whom, what simulated code may not use, and length limits.

#[path = "tidy/imports.rs"]
mod imports;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

/// The crates whose behaviour depends on the seed alone.
const SIMULATED: &[&str] = &[
    "crates/simulator/base",
    "crates/simulator/model",
    "crates/state_machines/kv",
    "crates/state_machines/protocols",
    "crates/simulator/kernel/src/sim",
];

/// What prepares and reports runs. It may use floating point and `RefCell`; the other bans apply.
const AROUND_SIMULATION: &[&str] = &[
    "crates/simulator/base/src/atomic_file",
    "crates/simulator/history",
    "crates/simulator/kernel/src/scenario",
    "crates/simulator/kernel/src/runner",
    "crates/state_machines/built_in",
    "crates/commands/campaign/src/recording",
    "crates/commands/cli/src/report",
    "crates/commands/diagnosis/src/page",
    "crates/commands/diagnosis/src/story",
    "crates/commands/program_cli/src/cluster/report",
    "crates/commands/program_cli/src/test/report",
];

/// What simulates and steers programs. Only the bans in `CLOCKS_AND_HASH_MAPS` apply.
const AROUND_PROGRAMS: &[&str] = &[
    "crates/applications/application",
    "crates/linux/machine",
    "crates/traffic/oracle",
    "crates/traffic/proxy",
    "crates/applications/search",
    "crates/traffic/suite",
    "crates/traffic/wire",
];

const CLOCKS_AND_HASH_MAPS: &[(&str, &str)] = &[
    ("HashMap", "its order differs from run to run; use BTreeMap or a Vec"),
    ("HashSet", "its order differs from run to run; use BTreeSet or a Vec"),
    ("Instant::now", "the wall clock must not influence a run"),
    ("std::time", "the wall clock must not influence a run"),
    ("SystemTime", "the wall clock must not influence a run"),
];

const OTHER_BANS: &[(&str, &str)] = &[
    ("thread_rng", "all randomness comes from the seed"),
    ("from_os_rng", "all randomness comes from the seed"),
    ("std::thread", "a run is single-threaded"),
    ("std::env", "the environment must not influence a run"),
    ("thread_local", "runs must not share state"),
    ("RefCell", "runs must not share state"),
    ("debug_assert", "debug and release builds must behave alike"),
    (".powi(", "differs between platforms; use libm"),
    (".powf(", "differs between platforms; use libm"),
    (".ln()", "differs between platforms; use libm"),
    (".exp()", "differs between platforms; use libm"),
];

/// The simulated files that may use floating point: for distributions, and for numbers that are read or printed.
const FILES_WITH_FLOATS: &[&str] = &[
    "crates/simulator/base/src/distribution.rs",
    "crates/simulator/base/src/json.rs",
    "crates/simulator/base/src/json/source.rs",
    "crates/simulator/base/src/json/strict.rs",
    "crates/simulator/base/src/rng/ratio.rs",
    "crates/simulator/base/src/survival.rs",
    "crates/simulator/base/src/time.rs",
    "crates/simulator/kernel/src/sim/measures/availability.rs",
    "crates/simulator/model/src/fault/draw/swarm.rs",
    "crates/state_machines/protocols/src/heartbeat/phi/quantile.rs",
];

const MAX_FILE_LINES: usize = 600;
/// Checked here because rustfmt wraps code but not comments.
const MAX_COMMENT_WIDTH: usize = 120;
const MAX_FUNCTION_LINES: usize = 60;
/// A function may be longer if the line above it has this comment, followed by the reason.
const LONG_FUNCTION: &str = "// Long function: ";

struct Source {
    /// The path below the repository, such as `crates/simulator/kernel/src/sim/queue.rs`.
    name: String,
    /// The lines, without the unit tests at the end of the file.
    code: Vec<String>,
}

impl Source {
    fn is_test(&self) -> bool {
        self.name.ends_with("tests.rs") || self.name.contains("/tests/")
    }

    fn is_below(&self, places: &[&str]) -> bool {
        places.iter().any(|place| self.name.strip_prefix(place).is_some_and(|rest| rest.starts_with(['/', '.'])))
    }
}

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// The sources of the program and its crates.
fn sources() -> Vec<Source> {
    let mut files = Vec::new();
    collect(&root().join("src"), &mut files);
    collect(&root().join("crates"), &mut files);
    files.sort();
    let source = |path: PathBuf| {
        let name = path.strip_prefix(root()).unwrap().to_string_lossy().into_owned();
        let text = fs::read_to_string(&path).unwrap();
        let lines: Vec<&str> = text.lines().collect();
        let unit_tests = |pair: &[&str]| pair[0] == "#[cfg(test)]" && pair[1].ends_with('{');
        let end = lines.windows(2).position(unit_tests).unwrap_or(lines.len());
        Source { name, code: lines[..end].iter().map(ToString::to_string).collect() }
    };
    files.into_iter().map(source).collect()
}

fn collect(folder: &Path, files: &mut Vec<PathBuf>) {
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            // A crate's integration tests and benchmarks are programs of their own.
            if !((path.ends_with("tests") || path.ends_with("benches")) && folder.join("Cargo.toml").exists()) {
                collect(&path, files);
            }
        } else if path.extension().is_some_and(|ending| ending == "rs") {
            files.push(path);
        }
    }
}

fn code_of(line: &str) -> &str {
    line.split("//").next().unwrap_or_default()
}

fn assert_no_problems(problems: &[String]) {
    assert!(problems.is_empty(), "\n{}\n", problems.join("\n"));
}

#[test]
fn simulated_modules_use_nothing_nondeterministic() {
    let mut problems = Vec::new();
    for source in sources().iter().filter(|source| !source.is_test()) {
        let is_around = source.is_below(AROUND_SIMULATION);
        let is_simulated = !is_around && source.is_below(SIMULATED);
        let other_bans = if is_simulated || is_around { OTHER_BANS } else { &[] };
        if !is_simulated && !is_around && !source.is_below(AROUND_PROGRAMS) {
            continue;
        }
        let banned = |line: &str, word: &str| code_of(line).contains(word) && (is_simulated || word != "RefCell");
        for (n, line) in source.code.iter().enumerate() {
            for (word, reason) in CLOCKS_AND_HASH_MAPS.iter().chain(other_bans).filter(|(word, _)| banned(line, word)) {
                problems.push(format!("{}:{}: {word}: {reason}", source.name, n + 1));
            }
            let floats = code_of(line).contains("f64") || code_of(line).contains("f32");
            if is_simulated && floats && !FILES_WITH_FLOATS.contains(&source.name.as_str()) {
                problems.push(format!("{}:{}: floating point is not allowed here", source.name, n + 1));
            }
        }
    }
    assert_no_problems(&problems);
}

/// The Rust files and shell scripts below these directories, including tests, each with its relative path and its text.
fn code_below(directories: &[&str]) -> Vec<(String, String)> {
    let mut pending: Vec<PathBuf> = directories.iter().map(|name| root().join(name)).collect();
    let mut files = Vec::new();
    while let Some(path) = pending.pop() {
        if path.is_dir() && !path.is_symlink() && !path.ends_with("target") {
            pending.extend(fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path()));
        } else if path.extension().is_some_and(|ending| ending == "rs" || ending == "sh") {
            files.push((path.strip_prefix(root()).unwrap().display().to_string(), fs::read_to_string(&path).unwrap()));
        }
    }
    files
}

#[test]
fn ci_runs_every_ignored_test() {
    // `.ci/run all` runs the ignored tests of these targets without naming them.
    let targets = ["tests/cli/", "tests/guide/", "tests/install.rs", "tests/protocols/"];
    let ignores = |line: &str| {
        line.trim_start().starts_with("#[") && line.split(['[', ']', ' ', ')']).any(|word| word == "ignore")
    };
    let mut problems = Vec::new();
    for (name, text) in code_below(&["crates", "examples", "seedstorm-tokio", "src", "tests", "tools"]) {
        if text.lines().any(ignores) && !targets.iter().any(|target| name.starts_with(target)) {
            problems.push(format!("{name}: CI runs ignored tests only in {}", targets.join(", ")));
        }
    }
    assert_no_problems(&problems);
}

#[test]
fn tests_skip_only_through_require() {
    let mut problems = Vec::new();
    for (name, text) in code_below(&["crates", "seedstorm-tokio", "tests"]) {
        let prints = text.contains("println!(\"skipped") || text.contains("echo \"skipped");
        if prints && name.contains("tests") && !name.starts_with("tests/require/") {
            problems.push(format!("{name}: call `require` of tests/require, so that CI notices what is missing"));
        }
    }
    assert_no_problems(&problems);
}

#[test]
fn the_pipeline_neither_reads_options_nor_prints() {
    let mut problems = Vec::new();
    for (name, text) in code_below(&["crates/commands/cli/src/pipeline", "crates/commands/program_cli/src/test/stages"])
    {
        let used = ["clap", "Console", "terminal::progress", "println!"].into_iter().filter(|word| text.contains(word));
        problems.extend(used.map(|word| format!("{name}: uses {word}; take plain values, and emit an event")));
    }
    assert_no_problems(&problems);
}

#[test]
fn lints_are_suppressed_with_expect_not_allow() {
    let allows = |line: &&String| line.contains("#[allow(") || line.contains("#![allow(");
    let all = sources();
    let named =
        all.iter().flat_map(|source| source.code.iter().filter(allows).map(|line| format!("{}: {line}", source.name)));
    assert_no_problems(&named.collect::<Vec<String>>());
}

/// Returns whether a function begins on this line, with or without qualifiers.
fn is_function(trimmed: &str) -> bool {
    let mut words = trimmed.split(' ').skip_while(|word| {
        word.starts_with("pub") || ["const", "async", "unsafe", "extern", "super)", "crate)"].contains(word)
    });
    words.next() == Some("fn")
}

#[test]
fn files_and_functions_stay_short() {
    let mut problems = Vec::new();
    for source in sources().iter().filter(|source| !source.is_test()) {
        if source.code.len() > MAX_FILE_LINES {
            problems.push(format!("{}: {} lines; split it by topic", source.name, source.code.len()));
        }
        let mut start = None;
        for (n, line) in source.code.iter().enumerate() {
            let trimmed = line.trim_start();
            // A function that ends on its first line has no body to measure.
            if is_function(trimmed) && !line.ends_with([';', '}']) {
                let is_excepted = n > 0 && source.code[n - 1].trim_start().starts_with(LONG_FUNCTION);
                start = (!is_excepted).then_some((n, line.len() - trimmed.len()));
            }
            if let Some((first, indent)) = start
                && line.len() == indent + 1
                && line.ends_with('}')
            {
                if n - first > MAX_FUNCTION_LINES {
                    problems.push(format!("{}:{}: a function of {} lines", source.name, first + 1, n - first));
                }
                start = None;
            }
        }
    }
    assert_no_problems(&problems);
}

#[test]
fn comments_fit_the_line_width() {
    let mut problems = Vec::new();
    for source in sources() {
        let lines = source.code.iter().enumerate().filter(|(_, line)| line.trim_start().starts_with("//"));
        let wide = lines.filter(|(_, line)| line.chars().count() > MAX_COMMENT_WIDTH);
        problems.extend(wide.map(|(n, _)| format!("{}:{}: the comment is too wide", source.name, n + 1)));
    }
    assert_no_problems(&problems);
}

/// Counts the lines from the first type to the first invariant: settings, messages, timers, facts, node and handlers.
#[test]
fn the_example_protocol_stays_short() {
    let file = root().join("examples/token_ring/protocol.rs");
    let text = fs::read_to_string(&file).unwrap();
    let from_types = text.split_once("/// The number of a token").unwrap().1;
    let protocol = from_types.split_once("/// **Mutual exclusion**").unwrap().0;
    let is_code = |line: &&str| !line.trim().is_empty() && !line.trim_start().starts_with("//");
    let lines = protocol.lines().skip(1).filter(is_code).count();
    assert!(lines <= 100, "{lines} lines of code");
}

#[test]
fn every_file_belongs_to_a_module() {
    let all = sources();
    let mut declared: BTreeMap<String, bool> = all.iter().map(|source| (source.name.clone(), false)).collect();
    for source in &all {
        let stem = source.name.strip_suffix(".rs").unwrap();
        let is_root = ["src/lib", "src/main"].iter().any(|name| stem.ends_with(name));
        let folder = if is_root { stem.rsplit_once('/').unwrap().0 } else { stem };
        if is_root {
            declared.insert(source.name.clone(), true);
        }
        for line in fs::read_to_string(root().join(&source.name)).unwrap().lines().map(str::trim) {
            let words = line.strip_suffix(';').and_then(|line| line.split_once("mod "));
            if let Some((before, module)) = words
                && (before.is_empty() || before.starts_with("pub"))
            {
                declared.insert(format!("{folder}/{module}.rs"), true);
            }
        }
    }
    let orphans = declared.iter().filter(|(_, is_declared)| !**is_declared);
    assert_no_problems(&orphans.map(|(name, _)| format!("{name}: no module declares it")).collect::<Vec<String>>());
}

#[test]
fn no_format_of_a_report_reads_the_results() {
    let formats =
        ["github", "junit", "page", "text"].map(|name| format!("crates/commands/cli/src/report/campaign/{name}"));
    let mut all = sources();
    all.retain(|source| source.is_below(&formats.each_ref().map(String::as_str)));
    assert!(all.len() > formats.len());
    all.retain(|source| source.code.iter().any(|line| line.contains("Results") || line.contains("builder")));
    assert_no_problems(&Vec::from_iter(all.into_iter().map(|source| source.name)));
}
