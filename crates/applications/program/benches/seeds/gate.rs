//! Runs a gate, and measures its processor time and its memory through `/proc`.

use std::fs::{self, File};
use std::io::{self, Read, Seek};
use std::ops::Range;
use std::path::Path;
use std::process::Command;
use std::thread;
use std::time::Duration;

use seedstorm_base::time::Span;
use serde_json::Value;

/// The unit of processor time in `/proc`, in seconds.
const TICK: f64 = 0.01;
const SAMPLE_EVERY: Duration = Duration::from_millis(500);

/// What a gate has used.
#[derive(Clone, Copy)]
pub(crate) struct Usage {
    /// Processor seconds of seedstorm and all programs.
    pub(crate) seconds: f64,
    /// Those that the programs have spent in their own code.
    pub(crate) floor: f64,
    pub(crate) virtual_seconds: f64,
    /// The highest sum of the proportional set sizes of all processes.
    pub(crate) mebibytes: f64,
}

fn read(path: String) -> String {
    fs::read_to_string(path).unwrap_or_default()
}

/// The ids of the children of a process, separated by spaces.
fn children(process: &str) -> String {
    let threads = fs::read_dir(format!("/proc/{process}/task")).into_iter().flatten().flatten();
    threads.map(|thread| read(format!("{}/children", thread.path().display()))).collect()
}

/// The proportional set size of a process and its descendants, in KiB.
pub(crate) fn memory(process: &str) -> u64 {
    let own = read(format!("/proc/{process}/smaps_rollup"));
    let own = own.lines().find_map(|line| line.strip_prefix("Pss:")?.split_whitespace().next()?.parse().ok());
    own.unwrap_or(0) + children(process).split_whitespace().map(memory).sum::<u64>()
}

/// The processor seconds that a process and its descendants have used so far.
pub(crate) fn processor_time(process: &str) -> f64 {
    let status = read(format!("/proc/{process}/stat"));
    let times = status.rsplit_once(") ").map_or("", |(_, rest)| rest).split(' ').skip(11).take(4);
    let ticks: f64 = times.filter_map(|ticks| ticks.parse::<f64>().ok()).sum();
    ticks * TICK + children(process).split_whitespace().map(processor_time).sum::<f64>()
}

/// The user and the system time of a process, and those of its children, if it has exited.
fn final_times(process: u32) -> io::Result<Option<Vec<f64>>> {
    let status = fs::read_to_string(format!("/proc/{process}/stat"))?;
    let fields: Vec<&str> = status.rsplit_once(") ").map_or("", |(_, rest)| rest).split(' ').collect();
    let seconds = |ticks: &&str| ticks.parse().map(|ticks: f64| ticks * TICK).map_err(io::Error::other);
    (fields[0] == "Z").then(|| fields[11..15].iter().map(seconds).collect()).transpose()
}

/// Runs these seeds on one thread, without the check of determinism.
pub(crate) fn measure(program: &Path, scenario: &Path, seeds: Range<u64>) -> io::Result<Usage> {
    let [from, count] = [seeds.start, seeds.end - seeds.start].map(|number| number.to_string());
    let (mut output, mut errors, mut gate) = (tempfile::tempfile()?, tempfile::tempfile()?, Command::new(program));
    gate.arg("gate").arg(scenario).args(["--from", &from, "--seeds", &count]);
    gate.args(["--jobs", "1", "--recheck-every", "0", "--no-shrink", "--no-reports", "--json"]);
    gate.current_dir(scenario.parent().unwrap_or(scenario)).stdout(output.try_clone()?).stderr(errors.try_clone()?);
    let (mut child, mut kibibytes) = (gate.spawn()?, 0);
    let times = loop {
        kibibytes = memory(&child.id().to_string()).max(kibibytes);
        match final_times(child.id())? {
            Some(times) => break times,
            None => thread::sleep(SAMPLE_EVERY),
        }
    };
    let text = |file: &mut File| file.rewind().and_then(|()| io::read_to_string(file.by_ref()));
    let (status, results) = (child.wait()?, serde_json::from_str::<Value>(&text(&mut output)?).unwrap_or_default());
    let lasted = serde_json::from_value::<Span>(results["scenarios"][0]["lasted"].clone());
    // So few seeds may leave something untested, which is exit code 5.
    let (Ok(lasted), Some(0 | 5)) = (lasted, status.code()) else {
        let errors = text(&mut errors)?;
        return Err(io::Error::other(format!(
            "its gate did not hold ({status}) {}",
            errors.lines().last().unwrap_or("")
        )));
    };
    let (virtual_seconds, mebibytes) = (lasted.0 as f64 / 1e9, kibibytes as f64 / 1024.0);
    Ok(Usage { seconds: times.iter().sum(), floor: times[2], virtual_seconds, mebibytes })
}
