//! `skill`: prints or installs the instructions for coding agents.

use std::fs;
use std::path::{Path, PathBuf};

use crate::terminal::console::Console;
use crate::terminal::error::CliError;
use crate::terminal::exit::Exit;
use seedstorm_base::atomic_file::{parent_directory, write_atomically};
use seedstorm_campaign::shipped;

/// The directories in which agents look for skills, each with the names that show that a project uses such an agent.
/// The first is the default.
const DIRECTORIES: [(&str, [&str; 2]); 2] =
    [(".agents/skills", [".agents", "AGENTS.md"]), (".claude/skills", [".claude", "CLAUDE.md"])];

/// {skill} Print or install a skill (SKILL.md) that teaches coding agents to find and fix bugs with seedstorm
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Write the skill to DIR/seedstorm/SKILL.md instead of printing it
    ///
    /// Default: .agents/skills or .claude/skills, whichever the project in the working directory has instructions for.
    /// If it has none, .agents/skills.
    #[arg(long, value_name = "DIR", num_args = 0..=1)]
    install: Option<Vec<PathBuf>>,

    /// Replace an installed skill that has been edited, or that comes from another version
    #[arg(long, requires = "install")]
    pub force: bool,
}

pub(crate) fn execute(args: &Args, console: &mut Console) -> Result<Exit, CliError> {
    let Some(skill) = shipped::text("SKILL.md") else {
        return Err(CliError::input("this program does not contain the skill; `seedstorm skill` prints it"));
    };
    let Some(given) = &args.install else {
        console.write_stdout(skill);
        return Ok(Exit::Holds);
    };
    let mut files = if given.is_empty() { default_directories() } else { given.clone() };
    for file in &mut files {
        file.push("seedstorm/SKILL.md");
        if !args.force && file.exists() && !fs::read_to_string(&*file).is_ok_and(|text| text == skill) {
            let file = file.display();
            return Err(CliError::input(format!("{file} exists and has another text; add --force to replace it")));
        }
    }
    for file in &files {
        let written = fs::create_dir_all(parent_directory(file)).and_then(|()| write_atomically(file, skill));
        written.map_err(|error| CliError::unwritable(file, &error))?;
        console.print(&format!("Installed {}\n", file.display()));
    }
    Ok(Exit::Holds)
}

/// The directories of the agents that the project in the working directory uses.
fn default_directories() -> Vec<PathBuf> {
    let mut directories = Vec::new();
    for (directory, [first, second]) in DIRECTORIES {
        if Path::new(first).exists() || Path::new(second).exists() {
            directories.push(directory.into());
        }
    }
    if directories.is_empty() {
        directories.push(DIRECTORIES[0].0.into());
    }
    directories
}
