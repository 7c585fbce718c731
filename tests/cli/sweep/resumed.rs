//! Results do not depend on the number of cores, on how cells are divided into shards, or on how often the program was
//! killed.

use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::Duration;

use serde_json::Value;

use super::{GRID, sandbox_with_scenario, sweep};
use crate::lab::{ProgramOutput, Sandbox};

const LONG: &str = "lossy.json --vary network.loss=0%..20%/10% --vary nodes=3,5 --seeds 100 --precision availability=2% \
    --metric availability";

/// Returns all files of a sweep, sorted by name.
fn read_files(lab: &Sandbox, folder: &str) -> Vec<(String, Vec<u8>)> {
    let names = lab.files_in(folder);
    names.into_iter().map(|name| (name.clone(), std::fs::read(lab.path(folder).join(name)).unwrap())).collect()
}

/// Asserts that two sweeps wrote the same files.
fn assert_same_files(lab: &Sandbox, one: &str, other: &str) {
    let (one, other) = (read_files(lab, one), read_files(lab, other));
    assert_eq!(one.len(), other.len());
    for ((name, one), (other_name, other)) in one.into_iter().zip(other) {
        assert_eq!(name, other_name);
        // The page contains the name of its directory.
        if name != "index.html" {
            assert!(one == other, "{name}");
        }
    }
}

#[test]
fn results_are_the_same_bytes_for_any_number_of_cores_and_shards() {
    let lab = sandbox_with_scenario();
    assert_eq!(sweep(&lab, &format!("{LONG} --out one --jobs 1")).code, 0);
    assert_eq!(sweep(&lab, &format!("{LONG} --out four --jobs 4")).code, 0);
    assert_same_files(&lab, "one", "four");
    for shard in ["1/3", "2/3", "3/3"] {
        let said = sweep(&lab, &format!("{LONG} --shard {shard} --out part-{}", &shard[..1]));
        assert_eq!(said.code, 0, "{}", said.err);
    }
    let few = lab.run(&["merge", "part-1/cells.json", "part-3/cells.json", "--out", "whole"]);
    assert_eq!(few.code, 2);
    assert!(few.err.contains("2 cells of the grid are in none of these files, the first at 0%, 5"), "{}", few.err);
    let twice = lab.run(&["merge", "part-1/cells.json", "part-1/cells.json", "--out", "whole"]);
    assert!(twice.err.contains("was already merged"), "{}", twice.err);
    let said = lab.run(&["merge", "part-2/cells.json", "part-1/cells.json", "part-3/cells.json", "--out", "whole"]);
    assert_eq!(said.code, 0, "{}", said.err);
    assert_same_files(&lab, "one", "whole");
}

/// Returns the number of runs that are recorded in the journal.
fn count_recorded_runs(lab: &Sandbox) -> u64 {
    let journal = lab.path("killed/.sweep");
    let Ok(entries) = std::fs::read_dir(journal) else { return 0 };
    let lines = |path: std::path::PathBuf| {
        std::fs::read_to_string(path).unwrap_or_default().matches("{\"run\":").count() as u64
    };
    let runs = entries.map(|entry| entry.unwrap().path()).filter(|path| path.to_string_lossy().contains("cell-"));
    runs.map(lines).sum()
}

/// Kills the program many times. Each time, it resumes where it was killed.
#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_sweep_that_is_killed_loses_nothing() {
    let lab = sandbox_with_scenario();
    assert_eq!(sweep(&lab, &format!("{LONG} --out whole")).code, 0);
    let args: Vec<String> = format!("sweep {LONG} --out killed").split(' ').map(str::to_owned).collect();
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    let (mut kills, mut written) = (0, 0);
    for n in 0..40 {
        let mut child = lab.command(&args).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        sleep(Duration::from_millis(5 + n * 37 % 90));
        // On a slow machine, these pauses may end before anything new is written.
        while n % 4 == 3 && count_recorded_runs(&lab) <= written && child.try_wait().unwrap().is_none() {
            sleep(Duration::from_millis(1));
        }
        if child.try_wait().unwrap().is_some() {
            break;
        }
        assert!(Command::new("kill").args(["-KILL", &child.id().to_string()]).status().unwrap().success());
        child.wait().unwrap();
        kills += 1;
        written = written.max(count_recorded_runs(&lab));
    }
    assert!(kills > 1 && written > 0, "{kills} kills, {written} runs written");
    // Simulates a line that was only partly written when the program was killed.
    for entry in std::fs::read_dir(lab.path("killed/.sweep")).into_iter().flatten() {
        let path = entry.unwrap().path();
        if path.extension().is_some_and(|ending| ending == "jsonl") {
            let text = std::fs::read_to_string(&path).unwrap();
            std::fs::write(&path, text + "{\"seed\":17,\"seen\":{\"avail").unwrap();
        }
    }
    let said = sweep(&lab, &format!("{LONG} --out killed"));
    assert_eq!(said.code, 0, "{}", said.err);
    assert_same_files(&lab, "whole", "killed");
}

#[test]
fn finished_runs_are_not_repeated() {
    let lab = sandbox_with_scenario();
    let args: Vec<String> =
        format!("sweep {GRID} --seeds 150 --out killed --jobs 1").split(' ').map(str::to_owned).collect();
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    let mut child = lab.interruptible(&args).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    while count_recorded_runs(&lab) < 50 {
        assert!(child.try_wait().unwrap().is_none(), "it was over too soon");
        sleep(Duration::from_millis(1));
    }
    assert!(Command::new("kill").args(["-INT", &child.id().to_string()]).status().unwrap().success());
    assert_eq!(child.wait().unwrap().code(), Some(130));
    let before = count_recorded_runs(&lab);
    assert!(lab.files_in("killed").iter().all(|name| name == ".sweep"), "there are no incomplete results");
    let said = ProgramOutput::of(&lab.command(&args).output().unwrap());
    assert_eq!(said.code, 0, "{}", said.err);
    let known: String =
        said.err.split(" of them done before").next().unwrap().rsplit(' ').next().unwrap().replace(',', "");
    assert!(known.parse::<u64>().unwrap() >= before, "{before}: {}", said.err);
}

const SMALL: &str = "lossy.json --vary nodes=3,5 --seeds 5 --metric availability --out kept";

/// Finishes a sweep, deletes its page, and changes its results.
fn finished_and_changed(change: impl FnOnce(&mut Value)) -> Sandbox {
    let lab = sandbox_with_scenario();
    assert_eq!(sweep(&lab, SMALL).code, 0);
    let mut results = lab.json("kept/cells.json");
    change(&mut results);
    lab.write("kept/cells.json", &results.to_string());
    std::fs::remove_file(lab.path("kept/index.html")).unwrap();
    lab
}

fn change_a_run(results: &mut Value) {
    results["cells"][1]["digest"] = results["cells"][0]["digest"].clone();
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_finished_sweep_is_drawn_again_under_any_version_and_revision() {
    for (field, other, has_other_runs) in
        [("version", "0.0.1", false), ("revision", "abc", false), ("revision", "abc", true)]
    {
        let lab = finished_and_changed(|results| {
            results[field] = other.into();
            if has_other_runs {
                change_a_run(results);
            }
        });
        let before = lab.json("kept/cells.json");
        let said = sweep(&lab, SMALL);
        assert!(said.code == 0 && said.err.contains(other) && said.err.contains("measured it"), "{}", said.err);
        assert_eq!(said.err.contains("no longer gives the saved result"), has_other_runs, "{}", said.err);
        assert_eq!(lab.json("kept/cells.json"), before);
        assert!(lab.read("kept/index.html").contains(other));
        // A gate must not pass on runs that this program does not repeat.
        let compared = sweep(&lab, &format!("{SMALL} --baseline kept/cells.json"));
        assert_eq!(compared.code, if has_other_runs { 4 } else { 0 }, "{}", compared.err);
        assert_eq!(sweep(&lab, &SMALL.replace("--seeds 5", "--seeds 6")).code, 2);
        assert_eq!(lab.json("kept/cells.json")["cells"], before["cells"]);
    }
}

#[test]
fn other_runs_of_the_same_version_are_drawn_and_reported() {
    let lab = finished_and_changed(change_a_run);
    let said = sweep(&lab, SMALL);
    assert_eq!(said.code, 4, "{}", said.err);
    assert!(said.err.contains("a run of the cell at 5 no longer gives the saved result"), "{}", said.err);
    assert!(lab.path("kept/index.html").exists());
}

/// Two programs would overwrite each other's files.
#[test]
fn only_one_sweep_writes_to_a_directory_at_a_time() {
    let lab = sandbox_with_scenario();
    let args: Vec<String> = format!("sweep {GRID} --seeds 3000 --out shared").split(' ').map(str::to_owned).collect();
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    let mut child = lab.command(&args).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    while !lab.path("shared/.sweep/sweep.json").exists() {
        assert!(child.try_wait().unwrap().is_none(), "it was over too soon");
        sleep(Duration::from_millis(1));
    }
    let said = ProgramOutput::of(&lab.command(&args).output().unwrap());
    child.kill().unwrap();
    child.wait().unwrap();
    assert_eq!(said.code, 2, "{}", said.err);
    assert!(said.err.contains("another sweep is running in this directory"), "{}", said.err);
}

/// A changed digest in the journal stands for a sweep that another version of the program started.
#[test]
fn a_sweep_of_another_version_is_not_resumed() {
    let lab = sandbox_with_scenario();
    let args: Vec<String> =
        format!("sweep {GRID} --seeds 100000 --out begun --jobs 1").split(' ').map(str::to_owned).collect();
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    // The first cell is far from finished when the sweep is killed.
    let mut child = lab.command(&args).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    let file = lab.path("begun/.sweep/cell-0.jsonl");
    // The file begins with the names of metrics. Two runs: the second may not be complete yet.
    while std::fs::read_to_string(&file).unwrap_or_default().matches("\"digest\":").count() < 2 {
        assert!(child.try_wait().unwrap().is_none(), "it was over too soon");
        sleep(Duration::from_millis(1));
    }
    child.kill().unwrap();
    child.wait().unwrap();
    let text = std::fs::read_to_string(&file).unwrap();
    let index = text.find("\"digest\":\"").unwrap() + 10;
    let other = if &text[index..=index] == "0" { "1" } else { "0" };
    std::fs::write(&file, format!("{}{other}{}", &text[..index], &text[index + 1..])).unwrap();
    let said = ProgramOutput::of(&lab.command(&args).output().unwrap());
    assert_eq!(said.code, 4, "{}", said.err);
    assert!(said.err.contains("no longer gives the saved result"), "{}", said.err);
    let args: Vec<&str> = args.iter().copied().filter(|arg| *arg != "100000").collect();
    let args: Vec<&str> =
        args.iter().copied().filter(|arg| *arg != "--seeds").chain(["--seeds", "5", "--force"]).collect();
    assert_eq!(ProgramOutput::of(&lab.command(&args).output().unwrap()).code, 0);
}
