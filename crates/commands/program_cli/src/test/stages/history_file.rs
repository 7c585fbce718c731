//! Keeps the [`History`] of a suite in the cache. It is replaced in one step, so of two commands the later one wins.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use seedstorm_application::spec::{Application, Role};
use seedstorm_base::atomic_file::{parent_directory, write_atomically};
use seedstorm_base::json;
use seedstorm_base::rng::content_hash;
use seedstorm_kernel::scenario::{FORMAT, Scenario};
use seedstorm_oracle::history::History;
use serde::{Deserialize, Serialize};

const VERSION: &str = env!("CARGO_PKG_VERSION");
/// The most bytes that are read. A suite with 100,000 runs needs a tenth of them.
const LARGEST: u64 = 64 << 20;

/// It begins as all JSON files of seedstorm do, so neither a run nor a build sees a cache that is inside the project.
#[derive(Serialize, Deserialize)]
struct Stored<H> {
    seedstorm: u32,
    version: String,
    suite: u64,
    history: H,
}

pub(super) struct HistoryFile {
    path: PathBuf,
    /// A hash of the project's directory, its test commands and the shard.
    suite: u64,
}

impl HistoryFile {
    pub(super) fn new(cache: &Path, scenario: &Scenario, shard: (u64, u64)) -> Option<Self> {
        let application = Application::of(scenario).ok()?;
        let tests = application.services.iter().filter(|service| service.role == Role::Test);
        let commands: Vec<_> = tests.map(|test| (&test.group, &test.settings.command)).collect();
        let project = application.shared_settings().in_project("").canonicalize().ok()?;
        let suite = content_hash(&(project, commands, shard));
        Some(Self { path: cache.join(format!("calls/{suite:016x}.json")), suite })
    }

    /// The error is a note for the user.
    pub(super) fn load(&self) -> Result<History, String> {
        let ignored = |why: &str| {
            format!("the results of earlier commands in {} {why}, so they do not order the runs", self.path.display())
        };
        let text = match fs::metadata(&self.path) {
            Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
                return Ok(History::default());
            }
            Ok(status) if !status.is_file() || status.len() > LARGEST => return Err(ignored("are damaged")),
            _ => File::open(&self.path).and_then(io::read_to_string).map_err(|_| ignored("cannot be read"))?,
        };
        let stored: Stored<serde_json::Value> = json::from_str(&text).map_err(|_| ignored("are damaged"))?;
        match stored {
            Stored { version, seedstorm, .. } if version != VERSION || seedstorm != FORMAT => {
                Err(ignored("are from another version"))
            }
            Stored { suite, .. } if suite != self.suite => Err(ignored("belong to another suite")),
            Stored { history, .. } => json::from_str(&history.to_string()).map_err(|_| ignored("are damaged")),
        }
    }

    /// The error is a note for the user.
    pub(super) fn save(&self, history: &History) -> Result<(), String> {
        let stored = Stored { seedstorm: FORMAT, version: VERSION.to_owned(), suite: self.suite, history };
        fs::create_dir_all(parent_directory(&self.path))
            .and_then(|()| write_atomically(&self.path, json::to_string_pretty(&stored)))
            .map_err(|error| {
                let (path, why) = (self.path.display(), error.kind());
                format!("{path} cannot be written ({why}), so the next command will not go on where this one has ended")
            })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_that_is_damaged_or_foreign_is_ignored_with_its_reason() {
        let cache = tempfile::tempdir().unwrap();
        let file = HistoryFile { path: cache.path().join("calls/a.json"), suite: 7 };
        assert_eq!(file.load(), Ok(History::default()));
        let text = r#"{"commands": 2, "knows_all_routes": true, "routes": {"18446744073709551615": {"calls": [1],
            "tried": {"2": 1}, "failed": {"2": false}}}}"#;
        let history: History = json::from_str(text).unwrap();
        file.save(&history).unwrap();
        assert_eq!(file.load(), Ok(history));
        assert!(seedstorm_base::own_output::is_own_output(parent_directory(&file.path)));
        let saved = fs::read_to_string(&file.path).unwrap();
        for (old, new, why) in [
            (VERSION, "0.0.1", "are from another version"),
            (r#""suite": 7"#, r#""suite": 8"#, "belong to another suite"),
            ("commands", "other", "are damaged"),
            ("}", "", "are damaged"),
        ] {
            fs::write(&file.path, saved.replace(old, new)).unwrap();
            assert!(file.load().unwrap_err().contains(why), "{why}");
        }
    }
}
