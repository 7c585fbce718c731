//! Runs the commands of each page in order, in a directory of its own, and compares what they print.
//!
//! In a `console` block, a line that begins with `$ ` is a command, and the lines after it are its output, where `[…]`
//! stands for any lines. Blocks with `file=PATH` are files of the reader; `diff` blocks change them. A page whose
//! blocks say `slow` builds something or takes long. A page whose blocks say `needs=PROGRAM` is skipped where that is
//! not installed, and one that says `needs=images` unless `tests/images/serve.sh` runs the test.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::thread;

use tempfile::TempDir;

use crate::book::{Block, Page, root, updates};
use crate::require::{require, require_that};

/// Variables of CI systems, which change what the program does or prints.
const OF_CI: [&str; 5] =
    ["GITHUB_ACTIONS", "GITHUB_STEP_SUMMARY", "CI_NODE_INDEX", "BUILDKITE_PARALLEL_JOB", "SLURM_ARRAY_TASK_ID"];

/// The examples that pages run.
const EXAMPLES: [&str; 2] = ["own_machine", "token_ring"];

/// The variable with the address of the registry that stands in for Docker Hub.
const REGISTRY: &str = "SEEDSTORM_TEST_REGISTRY";

/// Stands for any lines of output.
const ELLIPSIS: &str = "[…]";

/// Where the reader is: beside a clone, in which the scenarios are.
struct Workspace {
    folder: TempDir,
    /// The current directory.
    here: PathBuf,
    /// Whether `cargo` is cargo. Otherwise `cargo run -- …` runs the program that the tests have built.
    builds: bool,
}

impl Workspace {
    fn new(builds: bool) -> Self {
        let folder = TempDir::new().unwrap();
        let here = folder.path().join("reader");
        fs::create_dir(&here).unwrap();
        symlink(root(), here.join("seedstorm")).unwrap();
        for name in ["examples", "scenarios", "tests"] {
            symlink(root().join(name), here.join(name)).unwrap();
        }
        let programs = folder.path().join("bin");
        fs::create_dir(&programs).unwrap();
        let built = Path::new(env!("CARGO_BIN_EXE_seedstorm"));
        symlink(built, programs.join("seedstorm")).unwrap();
        for example in EXAMPLES {
            symlink(built.with_file_name("examples").join(example), programs.join(example)).unwrap();
        }
        if !builds {
            // `cargo test` is what runs here.
            let script = "#!/bin/sh\nprogram=seedstorm\n[ \"$1\" = test ] && exit\n\
                          while [ \"$1\" != -- ]; do [ \"$1\" = --example ] && program=$2; shift; done\n\
                          shift\nexec $program \"$@\"\n";
            fs::write(programs.join("cargo"), script).unwrap();
            fs::set_permissions(programs.join("cargo"), fs::Permissions::from_mode(0o755)).unwrap();
        }
        Self { folder, here, builds }
    }

    /// Runs a command and returns everything that it prints.
    fn run(&mut self, command: &str) -> String {
        if let Some(folder) = command.strip_prefix("cd ") {
            self.here.push(folder);
            return String::new();
        }
        let path = format!("{}:{}", self.folder.path().join("bin").display(), std::env::var("PATH").unwrap());
        let mut shell = Command::new("sh");
        shell.args(["-c", &format!("{{ {command}\n}} 2>&1")]).current_dir(&self.here).env("PATH", path);
        shell.env_remove("NO_COLOR").env("CARGO_TERM_QUIET", "true").stdin(Stdio::null());
        let registry = std::env::var(REGISTRY).unwrap_or_else(|_| "oci:no-registry".to_owned());
        shell
            .env("SEEDSTORM_IMAGE_SOURCES", format!("docker.io={registry}"))
            .env("SEEDSTORM_CACHE", self.folder.path());
        let target = Path::new(env!("CARGO_TARGET_TMPDIR")).parent().expect("it is in the target directory");
        if self.builds {
            // With the settings of this repository, most dependencies are built already.
            shell.env("CARGO_TARGET_DIR", target).env("CARGO_PROFILE_DEV_DEBUG", "false");
            // Other versions of dependencies could lead to other runs.
            let lock = self.here.join("Cargo.lock");
            if self.here.join("Cargo.toml").exists() && !lock.exists() {
                fs::copy(root().join("Cargo.lock"), lock).unwrap();
            }
            if command.starts_with("cargo run") {
                self.share_builds();
            }
        }
        for name in OF_CI {
            shell.env_remove(name);
        }
        let output = crate::examples::as_from_a_shell(&mut shell).output().unwrap();
        // These lines depend on the speed of the machine.
        let is_steady = |line: &&str| !line.starts_with("progress: ") && !line.starts_with("found: ");
        let mut printed: String =
            String::from_utf8_lossy(&output.stdout).split_inclusive('\n').filter(is_steady).collect();
        // A command may find something, but it must not be wrong itself.
        if output.status.code().is_none_or(|code| [2, 101, 126, 127].contains(&code)) {
            printed += &format!("\nand ends with {}", output.status);
        }
        printed.trim_end().replace(&target.display().to_string(), "target")
    }

    /// Lets all pages and `tests/stored/code` share one build of seedstorm. That needs the same profile, and the same
    /// path to the clone, in which Cargo does not resolve symbolic links.
    fn share_builds(&self) {
        let manifest = self.here.join("Cargo.toml");
        let clone = self.here.join("../seedstorm").canonicalize().expect("the reader's crate is beside the clone");
        let text = fs::read_to_string(&manifest).unwrap();
        fs::write(manifest, text.replace("\"../seedstorm", &format!("\"{}", clone.display()))).unwrap();
        let stored = fs::read_to_string(root().join("tests/stored/code/Cargo.toml.in")).unwrap();
        fs::create_dir_all(self.here.join(".cargo")).unwrap();
        fs::write(self.here.join(".cargo/config.toml"), &stored[stored.find("[profile.").unwrap()..]).unwrap();
    }

    /// Writes or changes a file of the reader.
    fn edit(&self, block: &Block, name: &str) {
        let file = self.here.join(name);
        if !block.info.starts_with("diff") {
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            return fs::write(&file, &block.code).unwrap();
        }
        // Lines that begin with a minus go, those with a plus come, and the others stay.
        let side = |other: char| -> String {
            let lines = block.code.lines().filter(|line| !line.starts_with(other));
            lines.map(|line| format!("{}\n", line.get(1..).unwrap_or_default())).collect()
        };
        let (text, [before, after]) = (fs::read_to_string(&file).unwrap(), ['+', '-'].map(side));
        assert_eq!(text.matches(&before).count(), 1, "{name} should have once:\n{before}");
        fs::write(&file, text.replacen(&before, &after, 1)).unwrap();
    }
}

/// An output without what differs from run to run: the numbers of notes about speed.
fn steady(line: &str) -> String {
    let is_timed = line.starts_with("note: ") && (line.contains(" in ") || line.contains("a second"));
    let words = line.split_whitespace().filter(|word| !word.starts_with(|first: char| first.is_ascii_digit()));
    if is_timed { words.collect::<Vec<_>>().join(" ") } else { line.trim_end().to_owned() }
}

/// Whether an output is the one that the page shows.
fn matches(shown: &str, printed: &str) -> bool {
    let lines = |text: &str| text.lines().map(steady).collect::<Vec<_>>();
    let (shown, printed) = (lines(shown), lines(printed));
    let mut at = 0;
    let parts: Vec<&[String]> = shown.split(|line| line.trim() == ELLIPSIS).collect();
    for (n, part) in parts.iter().enumerate() {
        let places = if n == 0 { at..=at } else { at..=printed.len() };
        let is_last = n + 1 == parts.len();
        let fits = |&at: &usize| {
            let end = at + part.len();
            end <= printed.len() && printed[at..end] == **part && (!is_last || end == printed.len())
        };
        let Some(place) = places.clone().find(fits) else { return false };
        at = place + part.len();
    }
    true
}

/// A command and the output that a page shows.
fn steps(code: &str) -> Vec<(String, String)> {
    if !code.contains("$ ") {
        return code.lines().map(|line| (line.to_owned(), ELLIPSIS.to_owned())).collect();
    }
    let mut steps: Vec<(String, String)> = Vec::new();
    for line in code.lines() {
        match (line.strip_prefix("$ "), steps.last_mut()) {
            (Some(command), _) => steps.push((command.to_owned(), String::new())),
            (None, Some((command, _))) if command.ends_with('\\') => *command += &format!("\n{line}"),
            (None, Some((_, shown))) => *shown += &format!("{line}\n"),
            (None, None) => panic!("{line:?} is before the first command"),
        }
    }
    steps
}

/// Runs the commands of a page. Returns those that print something else.
fn run_page(mut page: Page, builds: bool) -> Vec<String> {
    let (mut workspace, mut changes, mut wrong) = (Workspace::new(builds), Vec::new(), Vec::new());
    for block in page.blocks() {
        if let Some((_, name)) = block.info.split_once("file=") {
            workspace.edit(&block, name);
        }
        if !block.info.starts_with("console") {
            continue;
        }
        let mut new = String::new();
        for (command, shown) in steps(&block.code) {
            let printed = workspace.run(&command);
            let is_right = matches(shown.trim_end(), &printed) && !printed.contains("\nand ends with ");
            if !is_right {
                wrong.push(format!("{}: {command}\nprints\n{printed}\n", page.place(block.range.start)));
            }
            let kept = if is_right { shown.trim_end() } else { &printed };
            new += &format!("$ {command}\n{kept}{}", if kept.is_empty() { "" } else { "\n" });
        }
        if block.code.contains("$ ") {
            changes.push((block.range, new));
        }
    }
    if updates() && !changes.is_empty() {
        for (range, new) in changes.into_iter().rev() {
            page.text.replace_range(range, &new);
        }
        fs::write(root().join(&page.name), &page.text).unwrap();
    }
    wrong
}

/// Runs the commands of these pages side by side. `slow` selects those that build something or take long.
fn run_pages(slow: bool) {
    EXAMPLES.into_iter().for_each(|name| drop(crate::examples::built(name)));
    let is_missing = |page: &Page| {
        let blocks = page.blocks();
        let mut needed = blocks.iter().filter_map(|block| block.info.split_once("needs=")).map(|(_, program)| program);
        !needed.all(|program| match program {
            "images" => require_that("the registry of tests/images/serve.sh", std::env::var(REGISTRY).is_ok()),
            _ => require(program),
        })
    };
    let is_slow = |page: &Page| page.blocks().iter().any(|block| block.info.contains("slow"));
    let mut pages = Page::all();
    if let Some(name) = std::env::var_os("GUIDE_PAGE") {
        pages.retain(|page| page.name.ends_with(&name));
        assert!(!pages.is_empty(), "GUIDE_PAGE must name a page, such as tutorials/application.md");
    }
    pages.retain(|page| is_slow(page) == slow && !is_missing(page));
    // `seedstorm test` stops after five minutes, which is not enough for an application on a fraction of a core.
    let (alone, pages): (Vec<Page>, Vec<Page>) =
        pages.into_iter().partition(|page| slow && page.text.contains("$ seedstorm test"));
    let mut wrong: Vec<String> = thread::scope(|scope| {
        let running: Vec<_> = pages.into_iter().map(|page| scope.spawn(move || run_page(page, slow))).collect();
        running.into_iter().flat_map(|page| page.join().expect("a page can be run")).collect()
    });
    wrong.extend(alone.into_iter().flat_map(|page| run_page(page, slow)));
    assert!(wrong.is_empty(), "\n{}", wrong.join("\n"));
}

#[test]
fn commands_print_what_the_pages_show() {
    run_pages(false);
}

/// `cargo test-quick --test guide -- --ignored`.
#[test]
#[ignore = "builds the programs of the tutorials, which takes minutes"]
fn tutorials_lead_to_what_they_show() {
    run_pages(true);
}

#[test]
fn an_output_may_leave_out_lines() {
    let printed = "a\nb\nc\nb\nd";
    for (shown, fits) in [
        (printed, true),
        ("a\n[…]\nd", true),
        ("a\n[…]", true),
        ("[…]\nb\nd", true),
        ("[…]", true),
        ("a\nb", false),
        ("[…]\nc\nd", false),
        ("a\n[…]\ne\n[…]", false),
    ] {
        assert_eq!(matches(shown, printed), fits, "{shown:?}");
    }
    assert!(matches("note: 5 runs in 0.7 s", "note: 5 runs in 1.3 s"));
    assert!(matches("note: 80 runs in 4 cells, 3.17s", "note: 80 runs in 4 cells, 950ms"));
}
