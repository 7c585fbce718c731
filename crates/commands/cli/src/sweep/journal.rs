//! Saves the progress of a sweep, so that it can be resumed after the program was killed at any moment.
//!
//! Until the sweep is finished there is a directory next to its results. It contains what is measured (`sweep.json`), a
//! line for every run of the unfinished cells (`cell-7.jsonl`), and a line for every finished cell (`cells.jsonl`).
//! Each line is appended by a single call. If the last line is incomplete, the program was killed while writing it, and
//! the line is ignored.

use std::fs::{self, File, OpenOptions, TryLockError};
use std::io;
use std::path::{Path, PathBuf};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::cell::Cell;
use super::results::{Header, Results};
use super::sample::{Metric, Sample};
use seedstorm_base::atomic_file::write_atomically;
use seedstorm_base::json;

/// The directory for the progress, next to the results.
const PROGRESS_DIR: &str = ".sweep";
/// Prefix of temporary files, which are renamed when they are complete.
const TEMPORARY_PREFIX: &str = ".seedstorm-";
/// The file with the results.
pub const CELLS: &str = "cells.json";

/// A finished cell.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FinishedCell {
    /// Its results.
    pub cell: Cell,
    /// The metrics that were measured in it.
    pub metrics: Vec<Metric>,
}

/// A line about an unfinished cell.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Line {
    /// A metric. It comes before the first run that has it.
    Metric(Metric),
    /// A run.
    Run(Sample),
}

/// The saved progress of a sweep.
#[derive(Debug)]
pub struct Journal {
    folder: PathBuf,
    progress_dir: PathBuf,
    finished: File,
    /// Keeps the directory locked.
    _lock: File,
}

/// What the directory of a sweep already contains.
#[derive(Debug)]
pub enum ExistingResults {
    /// The finished cells, if any.
    Part(Vec<FinishedCell>),
    /// The complete results.
    Whole(Box<Results>),
}

/// Why a sweep cannot be saved in a directory.
#[derive(Debug)]
pub enum JournalError {
    /// The directory contains something else, or is in use.
    Taken(String),
    /// The directory cannot be read or written.
    Io(PathBuf, io::Error),
}

impl Journal {
    /// Starts or resumes a sweep in a directory. Results of another sweep are kept, which is an error unless `replace`
    /// is set. They are then replaced when the new results are complete.
    ///
    /// # Errors
    /// The sweep cannot be saved there.
    pub fn open(folder: &Path, header: &Header, replace: bool) -> Result<(Self, ExistingResults), JournalError> {
        let progress_dir = folder.join(PROGRESS_DIR);
        let failed = |error| JournalError::Io(folder.to_owned(), error);
        let marker = progress_dir.join("sweep.json");
        let begun = load_header(&marker)?;
        let is_same = begun.as_ref().is_some_and(|begun| header.differs(begun).is_none());
        let mut whole = None;
        if !is_same && !replace {
            whole = load_existing_results(folder, header)?;
            if whole.is_none() {
                check(folder, &progress_dir, header, begun.as_ref())?;
            }
        }
        fs::create_dir_all(&progress_dir).map_err(failed)?;
        let lock = File::create(progress_dir.join("lock")).map_err(failed)?;
        match lock.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => {
                let message = format!("{}: another sweep is running in this directory", folder.display());
                return Err(JournalError::Taken(message));
            }
            Err(TryLockError::Error(error)) => return Err(failed(error)),
        }
        if whole.is_none() && !is_same {
            remove_progress(&progress_dir).map_err(failed)?;
            let text = json::to_string_pretty(header) + "\n";
            write_atomically(&marker, text).map_err(failed)?;
        }
        let (finished, lines) = open_lines(&progress_dir.join("cells.jsonl")).map_err(failed)?;
        let journal = Self { folder: folder.to_owned(), progress_dir, finished, _lock: lock };
        Ok((journal, whole.map_or(ExistingResults::Part(lines), |results| ExistingResults::Whole(Box::new(results)))))
    }

    /// Returns the file for the runs of a cell, opened to append more, and the lines that it already contains.
    ///
    /// # Errors
    /// The file cannot be used.
    pub fn cell(&self, cell: usize) -> io::Result<(File, Vec<Line>)> {
        open_lines(&self.of_cell(cell))
    }

    /// Saves a finished cell, and removes the file with its runs.
    ///
    /// # Errors
    /// A file cannot be written or removed.
    pub fn close(&mut self, finished: &FinishedCell) -> io::Result<()> {
        append(&mut self.finished, finished)?;
        fs::remove_file(self.of_cell(finished.cell.cell))
    }

    fn of_cell(&self, cell: usize) -> PathBuf {
        self.progress_dir.join(format!("cell-{cell}.jsonl"))
    }

    /// Removes the progress once the results are written, and any temporary files that a killed program left.
    ///
    /// # Errors
    /// A file cannot be removed.
    pub fn finish(self) -> io::Result<()> {
        for entry in fs::read_dir(&self.folder)? {
            let path = entry?.path();
            if path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(TEMPORARY_PREFIX)) {
                fs::remove_file(path)?;
            }
        }
        fs::remove_dir_all(&self.progress_dir)
    }
}

/// Appends a line to a file.
///
/// # Errors
/// The file cannot be written.
pub fn append(file: &mut File, line: &impl Serialize) -> io::Result<()> {
    json::write_line(file, line)
}

/// Opens a file to append lines, and returns it with its complete lines. Removes an incomplete last line.
fn open_lines<T: DeserializeOwned>(path: &Path) -> io::Result<(File, Vec<T>)> {
    let file = OpenOptions::new().create(true).read(true).append(true).open(path)?;
    let text = fs::read(path)?;
    let (mut whole, mut lines) = (0, Vec::new());
    for line in text.split_inclusive(|&byte| byte == b'\n').filter(|line| line.ends_with(b"\n")) {
        let Some(read) = std::str::from_utf8(line).ok().and_then(|line| json::from_str(line).ok()) else { break };
        lines.push(read);
        whole += line.len();
    }
    if whole < text.len() {
        file.set_len(whole as u64)?;
    }
    Ok((file, lines))
}

/// Returns the header of the sweep that was begun or finished in this directory, if there is one.
pub(crate) fn stored_header(folder: &Path) -> Option<Header> {
    let begun = load_header(&folder.join(PROGRESS_DIR).join("sweep.json")).ok().flatten();
    begun.or_else(|| Some(Results::load(&folder.join(CELLS)).ok()?.header))
}

/// Says what was wrong, if this sweep was begun in this directory by a version whose figures have been corrected since.
pub(crate) fn begun_with_other_metrics(folder: &Path, header: &Header) -> Option<&'static str> {
    let begun = load_header(&folder.join(PROGRESS_DIR).join("sweep.json")).ok()??;
    if header.other_sweep(&begun).is_none() { header.corrects(&begun) } else { None }
}

/// Returns the header of the sweep that was started there, if any.
fn load_header(marker: &Path) -> Result<Option<Header>, JournalError> {
    let Ok(text) = fs::read_to_string(marker) else { return Ok(None) };
    let refuse = |error: json::Error| {
        JournalError::Taken(format!("{}: this is not a sweep's progress: {error}", marker.display()))
    };
    json::from_str(&text).map(Some).map_err(refuse)
}

fn taken(folder: &Path, what: &str) -> JournalError {
    let advice = "use --force to replace it, or --out to write to another directory";
    JournalError::Taken(format!("{}: {what}; {advice}", folder.display()))
}

/// Returns the existing results, if any. It is an error if they belong to another sweep. They may be from
/// another version of the program, since no run is added to them.
fn load_existing_results(folder: &Path, header: &Header) -> Result<Option<Results>, JournalError> {
    let path = folder.join(CELLS);
    if !path.exists() {
        return Ok(None);
    }
    let results = Results::load(&path).map_err(|why| taken(folder, &format!("it contains something else ({why})")))?;
    match results.covers(header) {
        Err(what) => Err(taken(folder, &format!("it contains the results of another sweep: {what} differs"))),
        Ok(()) => Ok(Some(results)),
    }
}

/// Checks that the directory contains neither another sweep nor foreign files.
fn check(folder: &Path, progress_dir: &Path, header: &Header, begun: Option<&Header>) -> Result<(), JournalError> {
    if folder.exists() && !folder.is_dir() {
        return Err(taken(folder, "this is not a directory"));
    }
    match begun.and_then(|begun| header.differs(begun)) {
        Some(what) => Err(taken(folder, &format!("another sweep was started there: {what} differs"))),
        None if folder.is_dir() && !is_empty(folder, progress_dir) => {
            Err(taken(folder, "it contains files that do not belong to a sweep"))
        }
        None => Ok(()),
    }
}

/// Returns whether a directory contains at most the progress of a sweep that was killed right after its start.
fn is_empty(folder: &Path, progress_dir: &Path) -> bool {
    fs::read_dir(folder)
        .is_ok_and(|mut entries| entries.all(|entry| entry.is_ok_and(|entry| entry.path() == progress_dir)))
}

/// Removes the progress of another sweep.
fn remove_progress(progress_dir: &Path) -> io::Result<()> {
    for entry in fs::read_dir(progress_dir)? {
        let path = entry?.path();
        if path.file_name().is_some_and(|name| name != "lock") {
            fs::remove_file(path)?;
        }
    }
    Ok(())
}
