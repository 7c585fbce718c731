//! Measures all workloads, and prints the results as a Markdown table.

use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread;

use crate::gate::{self, Usage};
use crate::workloads::{self, ROOT};

/// The seeds of two gates. What the first one costs is subtracted: one seed, the boot, and the runs without faults that
/// find the length of the tests and the call sites. This seed is one that needs the call sites.
const SEEDS: [Range<u64>; 2] = [FIRST..FIRST + 1, 0..25];
const FIRST: u64 = 5;

/// What one seed uses, with the memory of the longer gate.
fn per_seed(program: &Path, path: &str) -> io::Result<Usage> {
    let directory = tempfile::tempdir()?;
    let (file, boot) = workloads::write(path, directory.path(), program)?;
    let scenario = directory.path().join(file);
    let first = gate::measure(program, &scenario, SEEDS[0].clone())?;
    let all = gate::measure(program, &scenario, SEEDS[1].clone())?;
    let each = |part: fn(Usage) -> f64| (part(all) - part(first)) / (SEEDS[1].end - 1) as f64;
    let virtual_seconds = each(|it| it.virtual_seconds) - boot.0 as f64 / 1e9;
    Ok(Usage { seconds: each(|it| it.seconds), floor: each(|it| it.floor), virtual_seconds, ..all })
}

fn release_build() -> Result<PathBuf, String> {
    let built = Command::new(env!("CARGO")).args(["build", "--release", "--quiet"]).current_dir(ROOT).status();
    let program = Path::new(env!("CARGO_TARGET_TMPDIR")).join("../release/seedstorm");
    built.is_ok_and(|status| status.success()).then_some(program).ok_or("`cargo build --release` has failed".to_owned())
}

pub(crate) fn print(mut arguments: impl Iterator<Item = String>) -> Result<(), String> {
    let (mut program, mut baseline, mut names) = (None, None, Vec::new());
    while let Some(argument) = arguments.next() {
        let mut file =
            || arguments.next().map(|path| Path::new(ROOT).join(path)).ok_or(format!("{argument} needs a file"));
        match argument.as_str() {
            "--program" => program = Some(file()?),
            "--against" => baseline = Some(file()?),
            name if workloads::ALL.iter().any(|(known, _)| *known == name) => names.push(argument),
            _ => return Err(format!("{argument} is none of {:?}", workloads::ALL.map(|(name, _)| name))),
        }
    }
    let (program, mut ratios) = (program.map_or_else(release_build, Ok)?, Vec::new());
    println!(
        "| scenario | a seed | floor | seed / floor | virtual s / processor s | memory | baseline | speed-up | its memory |"
    );
    println!("|---|--:|--:|--:|--:|--:|--:|--:|--:|");
    for (name, path) in
        workloads::ALL.into_iter().filter(|(name, _)| names.is_empty() || names.iter().any(|it| it == name))
    {
        let (own, other) = thread::scope(|scope| {
            let other = baseline.as_ref().map(|baseline| scope.spawn(|| per_seed(baseline, path)));
            (per_seed(&program, path), other.map(|other| other.join().expect("it does not panic")).transpose())
        });
        match own.and_then(|own| Ok((own, other?))) {
            Err(why) => println!("| {name} | skipped: {why} |"),
            Ok((Usage { seconds, floor, virtual_seconds, mebibytes }, other)) => {
                ratios.extend(other.map(|other| other.seconds / seconds));
                let compared = other.map_or("| |".to_owned(), |other| {
                    format!("{:.2} s | {:.2} | {:.0} MiB", other.seconds, other.seconds / seconds, other.mebibytes)
                });
                let (over, rate) = (seconds / floor, virtual_seconds / seconds);
                println!(
                    "| {name} | {seconds:.2} s | {floor:.2} s | {over:.1} | {rate:.1} | {mebibytes:.0} MiB | {compared} |"
                );
            }
        }
    }
    if !ratios.is_empty() {
        let mean = libm::exp(ratios.iter().copied().map(libm::log).sum::<f64>() / ratios.len() as f64);
        println!("\nThe geometric mean of the speed-ups is {mean:.2}.");
    }
    Ok(())
}
