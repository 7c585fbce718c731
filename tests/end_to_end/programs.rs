//! Runs Compose files whose programs are built from `guests`. `guests/bare/main.rs` lists the steps of `./guest`.

mod containers;
mod digests;
mod disks;
mod faults;
mod lifecycle;
mod search;
mod verdicts;

use std::path::{Path, PathBuf};
use std::process::{self, Command};
use std::sync::LazyLock;
use std::{env, fs};

use seedstorm::cli::Exit;
use seedstorm::time::Span;
use serde_json::Value;

use crate::project::Project;

/// Compiles a file of `guests`, and returns the path of the program.
fn build(name: &str, source: &str, options: &str) -> PathBuf {
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR"));
    let (unfinished, program) = (directory.join(format!("{name}-{}", process::id())), directory.join(name));
    let mut rustc = Command::new(env::var_os("RUSTC").unwrap_or_else(|| "rustc".into()));
    rustc.arg(Path::new("tests/end_to_end/guests").join(source)).current_dir(env!("CARGO_MANIFEST_DIR"));
    rustc.args(["--edition=2024", "-Cstrip=symbols"]).args(options.split_whitespace()).arg("-o").arg(&unfinished);
    let output = rustc.output().expect("rustc builds the programs of these tests");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    // Another test process may be using the previous build.
    fs::rename(unfinished, &program).unwrap();
    program
}

const WITHOUT_LIBC: &str = "-Cpanic=abort -Crelocation-model=static -Clink-arg=-nostdlib -Clink-arg=-static";

static GUEST: LazyLock<PathBuf> = LazyLock::new(|| build("guest", "bare/main.rs", WITHOUT_LIBC));

/// A project with this `compose.yaml`, and this program as `./guest`.
fn application_of(program: &Path, compose: &str) -> Project {
    let project = Project::new();
    // A copy could still be open for writing in a child that another thread has forked, and then cannot be executed.
    fs::hard_link(program, project.path("guest")).unwrap();
    project.write("compose.yaml", compose);
    project
}

fn application(compose: &str) -> Project {
    application_of(&GUEST, compose)
}

/// The project of `store.yaml`, with a bug of the store and these settings under `x-seedstorm`.
fn store(bug: &str, settings: &str) -> Project {
    let project = application(include_str!("programs/store.yaml"));
    project.write(".env", &format!("BUG={bug}"));
    project.write("compose.seedstorm.yaml", &format!("x-seedstorm: {{{settings}}}"));
    project
}

/// The result of one run, and what its programs printed.
struct Run {
    json: Value,
    logs: String,
}

impl Run {
    #[track_caller]
    fn of(project: &Project, expected: Exit, options: &str) -> Self {
        let (json, logs) = project.output(expected, &format!("run compose.yaml --logs {options}"));
        Self { json, logs }
    }

    #[track_caller]
    fn without_faults(expected: Exit, compose: &str) -> Self {
        Self::of(&application(compose), expected, "--faults none")
    }

    /// The lines of a container, each with its virtual time in milliseconds, rounded down to a multiple of ten.
    fn timed(&self, container: &str) -> Vec<(u64, &str)> {
        let lines = self.logs.lines().filter_map(|line| {
            let (time, rest) = line.split_once(' ')?;
            let ms = time.parse::<Span>().ok()?.0 / Span::ms(10).0 * 10;
            Some((ms, rest.strip_prefix(container)?.strip_prefix(' ')?))
        });
        lines.collect()
    }

    fn lines(&self, container: &str) -> Vec<&str> {
        self.timed(container).into_iter().map(|(_, line)| line).collect()
    }

    fn times(&self, container: &str) -> Vec<u64> {
        self.timed(container).into_iter().map(|(ms, _)| ms).collect()
    }
}
