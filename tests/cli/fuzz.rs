//! Gives damaged files to every command that reads one. Whatever a file says, no command may panic, run on after it was
//! interrupted, fill the memory, write outside of the folder that it was given, or send control characters to the
//! terminal.
//!
//! The inputs follow from a seed: `SEED=7 INPUTS=1000000 cargo test-quick --test cli -- --nocapture fuzz`
//! tries a million of them. An input that does harm is kept, and its place is printed.

mod mutate;
mod samples;

use std::collections::BTreeMap;
use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use seedstorm::cli::{Exit, run_captured};
use seedstorm::rng::{RngKey, Seed};
use seedstorm::runner::BUILT_IN;
use tempfile::TempDir;

/// A command is interrupted after this time, as by Ctrl-C. A long run is no mistake.
const PATIENCE: Duration = Duration::from_millis(10);
/// It must end within this time after that, on a busy machine too.
const GRACE: Duration = Duration::from_secs(60);
/// Maximum size of the process.
const MEMORY: u64 = 3 << 30;

/// The directory in which commands work. What they write belongs in `a/b/out`.
struct Lab {
    folder: TempDir,
}

impl Lab {
    fn new() -> Self {
        let lab = Self { folder: TempDir::new().unwrap() };
        lab.clear();
        lab
    }

    fn root(&self) -> &Path {
        self.folder.path()
    }

    fn out(&self) -> PathBuf {
        self.root().join("a/b/out")
    }

    /// Creates the empty output folder.
    fn clear(&self) {
        let _ = fs::remove_dir_all(self.root().join("a"));
        fs::create_dir_all(self.out()).unwrap();
    }

    /// Returns a file outside of the output folder that is not the input.
    fn stray_file(&self, input: &Path) -> Option<PathBuf> {
        let folders = [self.root().to_owned(), self.root().join("a"), self.root().join("a/b")];
        let entries = folders.iter().flat_map(|folder| fs::read_dir(folder).unwrap());
        let paths = entries.map(|entry| entry.unwrap().path());
        paths.into_iter().find(|path| path != input && !path.is_dir())
    }
}

/// What the watchdog has to know about the running command: since when it runs, what it is, and its input.
type Running = Arc<Mutex<Option<(Instant, String, PathBuf)>>>;

/// Ends the test if a command does not stop after it was interrupted, or grows too large.
fn watch(running: &Running) {
    let running = Arc::downgrade(running);
    std::thread::spawn(move || {
        while let Some(running) = running.upgrade() {
            std::thread::sleep(Duration::from_millis(20));
            let now = running.lock().unwrap_or_else(PoisonError::into_inner);
            let Some((since, what, input)) = &*now else { continue };
            let harm = if since.elapsed() > PATIENCE + GRACE {
                "does not end after an interrupt"
            } else if resident_memory() > MEMORY {
                "fills the memory"
            } else {
                continue;
            };
            eprintln!("{what}: {harm}\nthe file is {}", keep(input));
            std::process::abort();
        }
    });
}

/// The size of this process in bytes, or 0 where the system does not tell.
fn resident_memory() -> u64 {
    const PAGE: u64 = 4096;
    let pages = fs::read_to_string("/proc/self/statm").ok();
    pages.and_then(|text| text.split(' ').nth(1)?.parse::<u64>().ok()).map_or(0, |pages| pages * PAGE)
}

/// Runs a command. Returns what is wrong with how it ended.
fn run(args: &[String], patience: Duration) -> Result<(), String> {
    let (exit, output) = run_captured(BUILT_IN, args, patience);
    match output.lines().find(|line| line.starts_with("::") || line.contains(char::is_control)) {
        _ if exit == Exit::Panicked => Err(format!("it panics: {output}")),
        Some(line) => Err(format!("this line reaches the terminal: {line:?}")),
        None => Ok(()),
    }
}

/// Tries this many damaged files.
fn fuzz(seed: u64, inputs: Range<u64>) {
    let lab = Lab::new();
    let samples = samples::all(&lab);
    let running = Running::default();
    watch(&running);
    let mut tried: BTreeMap<String, (u64, Duration)> = BTreeMap::new();
    for n in inputs.clone() {
        let mut random = RngKey::new(Seed(seed)).fold_in(n).stream();
        let sample = samples::choose(&samples, &mut random);
        let text = mutate::mutate(&sample.text, &samples, &mut random);
        let input = lab.root().join(sample.file);
        fs::write(&input, &text).unwrap();
        let args = sample.command(&lab, &mut random);
        let what = format!("input {n} of seed {seed}, {}", args.join(" "));
        *running.lock().unwrap() = Some((Instant::now(), what.clone(), input.clone()));
        let begun = Instant::now();
        let result = run(&args, PATIENCE);
        *running.lock().unwrap() = None;
        let stray = lab.stray_file(&input).map(|path| format!("it wrote {}", path.display()));
        if let Some(harm) = result.err().or(stray) {
            panic!("{what}: {harm}\nthe file is {}", keep(&input));
        }
        fs::remove_file(&input).unwrap();
        lab.clear();
        let (count, took) = tried.entry(args[0].clone()).or_default();
        *count += 1;
        *took += begun.elapsed();
    }
    println!("inputs {inputs:?} of seed {seed}:");
    tried
        .iter()
        .for_each(|(command, (count, took))| println!("{command:<8} {count:>8} in {:.1} s", took.as_secs_f64()));
}

/// Copies an input to a place where the test does not remove it.
fn keep(input: &Path) -> String {
    let name = input.file_name().unwrap_or_default().to_string_lossy();
    let path = std::env::temp_dir().join(format!("seedstorm-harmful-{}-{name}", std::process::id()));
    fs::copy(input, &path).map_or_else(|error| error.to_string(), |_| path.display().to_string())
}

/// `SEED` chooses other inputs, `INPUTS` sets their number, and `FIRST` begins with a later one.
#[test]
fn no_file_does_harm() {
    let number = |name: &str| std::env::var(name).map(|text| text.parse().unwrap()).ok();
    let first = number("FIRST").unwrap_or(0);
    fuzz(number("SEED").unwrap_or(1), first..first + number("INPUTS").unwrap_or(crate::scale::scaled(4_000)));
}
