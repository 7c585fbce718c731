//! Runs are the same under a container's seccomp profile, which leaves address space randomization on.

use std::path::Path;
use std::{env, fs, process};

use seedstorm_supervisor::Machine;

use crate::world::{Alone, command, finish, start};
use crate::{Compiled, compiled};

/// Names the directory of the programs, when the test runs itself under a filter.
const FOLDER: &str = "SEEDSTORM_TEST_CONTAINED";
const KINDS: [&str; 4] = ["-pie", "-no-pie", "-static", "-static-pie"];

/// Compiles a program of `tests/programs` with one more option. Returns whether that has worked.
pub(crate) fn compile_with(option: &str, name: &str, program: &Path) -> bool {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/programs").join(name).with_extension("c");
    let mut compiler = process::Command::new("cc");
    compiler.args([option, "-fPIE", "-pthread", "-o"]).arg(program).arg(source);
    compiler.status().is_ok_and(|status| status.success())
}

/// Replaces a machine by a copy from a snapshot, if it can be copied now.
pub(crate) fn continue_in_copy(machine: &mut Machine<Alone>) {
    if let Ok(snapshot) = machine.snapshot() {
        *machine = snapshot.restore().unwrap();
    }
}

/// Runs each kind of program, and describes the runs.
fn describe_runs(folder: &Path, between: fn(&mut Machine<Alone>)) -> Result<String, String> {
    let mut runs = Vec::new();
    for (seed, kind) in (1..).zip(KINDS) {
        let mut machine = start(&command(&[folder.join(kind).to_str().unwrap()]), seed)?;
        machine.world.unsupported = Some(Vec::new());
        let ran = finish(&mut machine, between)?;
        assert_eq!(ran.ended, "exited with code 0", "{kind}: {}", ran.printed);
        runs.push(format!("{}{} {:?}\n", ran.printed, ran.fingerprint, machine.world.unsupported));
    }
    Ok(runs.concat())
}

#[test]
fn a_restricted_host_gives_the_same_runs_or_an_error() {
    if let Ok(folder) = env::var(FOLDER) {
        let (Ok(text) | Err(text)) = describe_runs(Path::new(&folder), continue_in_copy);
        return fs::write("runs", text).unwrap();
    }
    let Some(Compiled { folder, .. }) = compiled("container") else { return };
    for kind in KINDS {
        assert!(compile_with(kind, "addresses", &folder.path().join(kind)));
    }
    let under = |prefix: &str| {
        let script = format!("{prefix} \"$0\" a_restricted_host_gives >&2 && cat runs");
        let mut shell = process::Command::new("sh");
        shell.args(["-c", &script]).arg(env::current_exe().unwrap());
        let output = shell.env(FOLDER, folder.path()).current_dir(folder.path()).output().unwrap();
        assert!(output.status.success(), "{prefix}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    };
    let expected = describe_runs(folder.path(), |_| ()).unwrap();
    for part in ["[heap]", "[stack]", "the system call kcmp"] {
        assert!(expected.contains(part), "{part}: {expected}");
    }
    assert_eq!(under("./container docker"), expected);
    let is_allowed = process::Command::new("sh").args(["-c", "ulimit -s unlimited && setarch -R true"]).status();
    if !super::require_that("personality and an unlimited stack", is_allowed.unwrap().success()) {
        return;
    }
    assert_eq!(under("ulimit -v 16000000;"), expected);
    assert!(under("ulimit -v 16000000; ./container docker").contains("set `ulimit -v` to unlimited"));
    assert!(under("./container old").contains("Linux 5.9 or later"));
}
