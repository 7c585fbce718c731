//! The program `seedstorm`, with the built-in protocols and support for unmodified binaries.

use std::process::ExitCode;

use include_dir::{Dir, DirEntry, include_dir};
use seedstorm::runner::{BUILT_IN, Runner};

static SCENARIOS: Dir<'_> = include_dir!("$CARGO_MANIFEST_DIR/scenarios");
static GUIDE: Dir<'_> = include_dir!("$CARGO_MANIFEST_DIR/docs/src");
const SKILL: &str = include_str!("../skills/seedstorm/SKILL.md");

fn main() -> ExitCode {
    #[cfg_attr(not(feature = "programs"), expect(unused_mut, reason = "nothing is added"))]
    let mut runners: Vec<&dyn Runner> = BUILT_IN.to_vec();
    #[cfg(all(feature = "programs", target_os = "linux", target_arch = "x86_64"))]
    runners.extend([seedstorm_program::RUNNER, seedstorm_maelstrom::RUNNER]);
    let skill = vec![("SKILL.md".to_owned(), SKILL)];
    seedstorm::cli::ship([texts("scenarios", &SCENARIOS), texts("guide", &GUIDE), skill].concat());
    seedstorm::cli::run_built_from(option_env!("SEEDSTORM_REVISION"), &runners)
}

/// The text files in a directory and below it, with their paths under `folder`.
fn texts(folder: &str, directory: &'static Dir<'_>) -> Vec<(String, &'static str)> {
    let of_entry = |entry: &'static DirEntry<'_>| match entry {
        DirEntry::Dir(inner) => texts(folder, inner),
        DirEntry::File(file) => {
            let path = format!("{folder}/{}", file.path().display());
            file.contents_utf8().map(|text| (path, text)).into_iter().collect()
        }
    };
    directory.entries().iter().flat_map(of_entry).collect()
}
