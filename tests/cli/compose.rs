//! Applications in Compose files, with their tests and assertions. Most services here are shell scripts.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod accept;
mod assertions;
mod calls;
mod commands;
mod corpus;
mod credentials;
mod differences;
mod docker;
mod exits;
mod files;
mod identity;
mod images;
mod init;
mod input;
mod judged;
mod keys;
mod large_suites;
mod linux;
mod live;
mod local_servers;
mod long_partitions;
mod loopback;
mod loops;
mod networks;
mod obstacles;
mod outputs;
mod races;
mod readiness;
mod request_faults;
mod runners;
mod secrets;
mod selection;
mod services;
mod shrinking;
pub(crate) mod stories;
mod suite_results;
mod suite_setups;
mod sweeps;
mod team_gate;
mod templates;
mod tests;
mod timing;
mod traffic;
mod trials;
mod triggers;
mod visits;
mod volumes;

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use crate::lab::{ProgramOutput, Sandbox};

/// A directory with this `compose.yaml`, and with these files, all of which are executable.
fn project(compose: &str, files: &[(&str, &str)]) -> Sandbox {
    let lab = Sandbox::new();
    lab.write("compose.yaml", compose);
    for (name, text) in files {
        fs::create_dir_all(lab.path(name).parent().unwrap()).unwrap();
        lab.write(name, text);
        fs::set_permissions(lab.path(name), fs::Permissions::from_mode(0o755)).unwrap();
    }
    lab
}

/// Runs a command, whose words are separated by spaces, and checks its exit code.
#[track_caller]
fn expect(lab: &Sandbox, code: i32, command: &str) -> ProgramOutput {
    expect_with(lab, &[], code, command)
}

/// Runs a command with more variables, and checks its exit code.
#[track_caller]
fn expect_with(lab: &Sandbox, variables: &[(&str, &str)], code: i32, command: &str) -> ProgramOutput {
    let output = lab.command(&command.split(' ').collect::<Vec<_>>()).envs(variables.iter().copied()).output();
    let said = ProgramOutput::of(&output.unwrap());
    assert_eq!(said.code, code, "{command}:\n{}{}", said.out, said.err);
    said
}

/// Runs a shell script in the project, and returns what it prints.
#[track_caller]
fn shell(lab: &Sandbox, script: &str) -> String {
    let output = Command::new("sh").args(["-ec", script]).current_dir(lab.path("")).output().unwrap();
    assert!(output.status.success(), "{script}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// The log lines of a run that holds: the time in seconds, and the node's name with the text.
#[track_caller]
fn timed_log(lab: &Sandbox, options: &str) -> Vec<(f64, String)> {
    let said = expect(lab, 0, format!("run compose.yaml --logs {options}").trim());
    let line = |line: &str| {
        let (at, rest) = line.split_once(' ')?;
        Some((at.parse::<seedstorm::time::Span>().ok()?.0 as f64 / 1e9, rest.to_owned()))
    };
    said.err.lines().filter_map(line).collect()
}

#[track_caller]
fn log(lab: &Sandbox, options: &str) -> Vec<String> {
    timed_log(lab, options).into_iter().map(|(_, line)| line).collect()
}

/// Checks that a text has these parts, however its lines are wrapped.
#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    let flat = text.split_whitespace().collect::<Vec<_>>().join(" ");
    for part in parts {
        assert!(flat.contains(part), "{part:?} is not in:\n{text}");
    }
}
