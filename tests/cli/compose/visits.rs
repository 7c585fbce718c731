//! Commands, exports of files and gdb at an instant of a run.

use std::fs;
use std::io::Write;
use std::process::Stdio;

use super::stories::{counter, store};
use super::{assert_has, expect};
use crate::lab::{ProgramOutput, Sandbox};
use crate::require::require;

const SWAP: &str = "echo second > new; sync new; mv new data";

/// Runs seedstorm with these options, and with these words after `--`.
fn visit(lab: &Sandbox, options: &str, words: &[&str]) -> ProgramOutput {
    lab.run(&options.split(' ').chain(["--"]).chain(words.iter().copied()).collect::<Vec<_>>())
}

#[test]
fn a_command_sees_the_service_at_a_time_a_fault_or_a_line() {
    let lab = store(SWAP);
    for (instant, content) in [("1s", "first\n"), ("off", "second\n"), ("line:saved", "second\n")] {
        let said = visit(&lab, &format!("run compose.yaml --at {instant} --exec db"), &["cat", "/var/lib/data"]);
        assert_eq!((said.code, &*said.out), (0, content), "{instant}: {}", said.err);
    }
}

#[test]
fn a_shell_reads_its_input_and_leaves_the_recorded_run_as_it_is() {
    let lab = store(SWAP);
    let reproducer = expect(&lab, 1, "run compose.yaml").row("reproducer").to_owned();
    let mut command = lab.command(&["replay", &reproducer, "--at", "1s", "--exec", "db"]);
    let mut shell = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    shell.stdin.take().unwrap().write_all(b"cd /var/lib\nls\nrm data\nls\nexit 7\n").unwrap();
    let said = ProgramOutput::of(&shell.wait_with_output().unwrap());
    assert_eq!((said.code, said.out.matches("data").count()), (7, 1), "{}{}", said.out, said.err);
    assert_has(&expect(&lab, 1, &format!("replay {reproducer}")).out, &["Replayed exactly"]);
}

#[test]
fn a_shell_at_a_terminal_has_line_editing_and_ctrl_c() {
    if !require("python3") {
        return;
    }
    let lab = store(SWAP);
    let shell = lab.command(&["run", "compose.yaml", "--at", "1s", "--exec", "db"]);
    let mut typist = std::process::Command::new("python3");
    typist.args(["-c", include_str!("typist.py")]).arg(shell.get_program()).args(shell.get_args());
    typist.envs(shell.get_envs().filter_map(|(name, value)| Some((name, value?))));
    let said = ProgramOutput::of(&typist.current_dir(shell.get_current_dir().unwrap()).output().unwrap());
    assert_eq!(said.out, "code 130\nrestored True\n", "{}", said.err);
}

#[test]
fn a_machine_stays_up_for_a_command_while_its_program_crashes() {
    let Some(lab) = counter() else { return };
    let said = visit(&lab, "run compose.yaml --exec app", &["sh", "-c", "sleep 1; echo still here"]);
    assert_eq!((said.code, &*said.out), (0, "still here\n"), "{}", said.err);
    assert_has(&said.err, &["the program of app crashed with SIGSEGV"]);
}

#[test]
fn a_visit_says_if_the_program_has_changed() {
    let lab = store(SWAP);
    let reproducer = expect(&lab, 1, "run compose.yaml").row("reproducer").to_owned();
    lab.write("db.sh", "sleep 99");
    assert_has(&expect(&lab, 0, &format!("replay {reproducer} --at 1s --exec db -- true")).err, &["./db.sh differs"]);
}

#[test]
fn files_are_exported_as_they_are_seen_or_as_they_are_durable() {
    let lab = store(&format!("ln -s /etc/passwd out; ln -s data in; {SWAP}"));
    expect(&lab, 0, "run compose.yaml --at off --files db:/var/lib --to seen");
    assert_eq!(
        [lab.read("seen/data"), lab.read("seen/in"), lab.read("seen/out")],
        ["second\n", "second\n", "/etc/passwd\n"]
    );
    assert!(lab.path("seen/in").is_symlink() && !lab.path("seen/out").is_symlink());
    expect(&lab, 0, "run compose.yaml --at off --files db:/var/lib --to durable --power-failure");
    assert_eq!([lab.read("durable/data"), lab.read("durable/new")], ["first\n", "second\n"]);
    // The service is down then.
    expect(&lab, 0, "run compose.yaml --at 1.51s --files db --to all");
    assert!(fs::read_to_string(lab.path("all/var/lib/data")).is_ok());
}

#[test]
fn bad_instants_services_and_commands_have_clear_messages() {
    let lab = store(SWAP);
    let before = lab.files();
    for (options, code, message) in [
        ("other.yaml", 2, "unexpected argument \"other.yaml\""),
        ("--at 99s --exec db -- true", 2, "--at: the run ends at 1.5"),
        ("--at of --exec db -- true", 2, "did you mean \"off\"?"),
        ("--at line:never --exec db -- true", 2, "before any program logs \"never\""),
        ("--at 1s --exec bd -- true", 2, "there is no node \"bd\""),
        ("--at 1.51s --exec db -- true", 2, "at 1.51s, db is down; choose another instant"),
        ("--at 1s --exec db -- absent", 2, "absent is not installed"),
        ("--at 1s --exec db --timeout 200ms -- sleep 5", 6, "has not ended after 200ms of virtual time"),
        ("--at 1s --files db:/absent --to x", 2, "it has no directory /absent"),
        ("--at 1s --files db:/var/../.. --to x", 2, "must be an absolute path without \"..\""),
        ("--at 1s --files db --to db.sh", 2, "db.sh already exists"),
        ("--at 1s --gdb db --listen 192.0.2.1:1234", 2, "must be a port of the loopback interface"),
        ("--at 1s --gdb db --process absent", 2, "has no process \"absent\"; it has 1 (sh db.sh)"),
    ] {
        assert_has(&expect(&lab, code, &format!("run compose.yaml {options}")).err, &[message]);
    }
    assert_eq!(lab.files(), before);
    expect(&lab, 1, "run -- compose.yaml");
    assert_has(
        &expect(&lab, 2, "run raft/default --at 1s --exec n0").err,
        &["the nodes of raft are not Linux programs"],
    );
}

/// Debugs the counter from its pause on, and returns what gdb and seedstorm print.
fn debug(commands: &[&str]) -> Option<String> {
    let lab = counter().filter(|_| require("/usr/bin/gdb"))?;
    let reproducer = expect(&lab, 1, "run compose.yaml").row("reproducer").to_owned();
    let words: Vec<&str> = ["-nx", "-batch"].into_iter().chain(commands.iter().flat_map(|&it| ["-ex", it])).collect();
    let said = visit(&lab, &format!("replay {reproducer} --at nap --gdb app"), &words);
    assert_eq!(said.code, 1, "{}{}", said.out, said.err);
    assert_has(&said.err, &["the run is identical to the recorded one"]);
    Some(said.out + &said.err)
}

#[test]
fn gdb_steps_goes_back_and_continues_to_the_same_failure() {
    let Some(text) = debug(&[
        "info threads",
        "print total",
        "break store",
        "continue",
        "next",
        "print total",
        "print total = 0",
        "delete",
        "goto 150ms",
        "print total",
        "continue",
        "backtrace",
        "continue",
    ]) else {
        return;
    };
    assert_has(
        &text,
        &[
            "Thread 1.101",
            "$1 = 11",
            "Breakpoint 1, store (",
            "value=12)",
            "$2 = 12",
            "Cannot access memory",
            "$3 = 1 ",
        ],
    );
    assert_has(
        &text,
        &["received signal SIGSEGV", "store (place=0x0, value=17)", "in count (", "VIOLATED: app crashed"],
    );
}

#[test]
fn gdb_sees_the_original_code_of_a_patched_call_site() {
    let Some(text) = debug(&["print/x first_byte", "x/1i &site"]) else { return };
    assert_has(&text, &["$1 = 0xeb", "<site>: syscall"]);
}

#[test]
fn gdb_watches_the_writes_of_another_thread_and_survives_a_wrong_process() {
    let Some(text) = debug(&["process 7", "processes", "watch total", "continue", "continue"]) else { return };
    assert_has(
        &text,
        &["has no process \"7\"", "1 ./counter 17", "Old value = 11 New value = 12", "Old value = 12 New value = 13"],
    );
}
