//! Output files of a run. Each is written to a temporary file and then renamed, so that it is either complete or
//! absent.

use std::cell::RefCell;
use std::fmt;
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::rc::Rc;

use tempfile::NamedTempFile;

use seedstorm_base::atomic_file::{parent_directory, temporary_file_in};
use seedstorm_base::json;
use seedstorm_history::{Event, Format, write_edn, write_jsonl};
use seedstorm_kernel::scenario::Reproducer;
use seedstorm_kernel::sim::{Record, Tracer};

/// A format for traces.
pub trait TraceFormat: fmt::Debug {
    /// Writes the next record.
    ///
    /// # Errors
    /// The record cannot be written.
    fn write(&mut self, record: &Record, out: &mut dyn Write) -> io::Result<()>;

    /// Writes the end of the trace.
    ///
    /// # Errors
    /// The end cannot be written.
    fn end(&mut self, _out: &mut dyn Write) -> io::Result<()> {
        Ok(())
    }
}

/// JSON Lines: one record per line.
#[derive(Clone, Copy, Debug)]
pub struct JsonLines;

impl TraceFormat for JsonLines {
    fn write(&mut self, record: &Record, out: &mut dyn Write) -> io::Result<()> {
        json::write_line(out, record)
    }
}

/// A trace that is being written.
pub struct TraceWriter(Rc<RefCell<TraceState>>);

struct TraceState {
    format: Box<dyn TraceFormat>,
    target: Option<(PathBuf, NamedTempFile)>,
    out: Box<dyn Write>,
    failed: Option<io::Error>,
}

impl fmt::Debug for TraceWriter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Trace")
            .field("file", &self.0.borrow().target.as_ref().map(|(path, _)| path))
            .finish_non_exhaustive()
    }
}

impl TraceWriter {
    /// Creates a trace that goes to a file. The file appears when the trace is finished.
    ///
    /// # Errors
    /// The directory does not exist or is not writable.
    pub fn into_file(path: &Path, format: Box<dyn TraceFormat>) -> io::Result<Self> {
        let temporary = temporary_file_in(parent_directory(path))?;
        let out = BufWriter::new(temporary.as_file().try_clone()?);
        Ok(Self::with(format, Some((path.to_owned(), temporary)), Box::new(out)))
    }

    /// Creates a trace that goes to a stream.
    #[must_use]
    pub fn into_stream(format: Box<dyn TraceFormat>, out: Box<dyn Write>) -> Self {
        Self::with(format, None, Box::new(BufWriter::new(out)))
    }

    fn with(format: Box<dyn TraceFormat>, target: Option<(PathBuf, NamedTempFile)>, out: Box<dyn Write>) -> Self {
        Self(Rc::new(RefCell::new(TraceState { format, target, out, failed: None })))
    }

    /// Returns a tracer that writes the records of a run to this trace.
    #[must_use]
    pub fn tracer(&self) -> Tracer {
        let state = Rc::clone(&self.0);
        Box::new(move |record| state.borrow_mut().write(record))
    }

    /// Finishes the trace and puts the file in its place.
    ///
    /// # Errors
    /// A record could not be written, or the file could not be renamed. In both cases no file is created.
    pub fn finish(self) -> io::Result<()> {
        let state = &mut *self.0.borrow_mut();
        if let Some(error) = state.failed.take() {
            return Err(error);
        }
        state.format.end(&mut state.out)?;
        state.out.flush()?;
        if let Some((path, temporary)) = state.target.take() {
            temporary.persist(path)?;
        }
        Ok(())
    }
}

impl TraceState {
    fn write(&mut self, record: &Record) {
        if self.failed.is_some() {
            return;
        }
        self.failed = self.format.write(record, &mut self.out).err();
    }
}

/// Returns the format of a history file by its extension, or `None` if it is unknown.
#[must_use]
pub fn history_format(path: &Path) -> Option<Format> {
    match path.extension()?.to_str()? {
        "edn" => Some(Format::Edn),
        "jsonl" => Some(Format::Jsonl),
        _ => None,
    }
}

/// Writes a history. The file appears when it is complete.
///
/// # Errors
/// The directory does not exist or is not writable.
pub fn save_history(events: &[Event], path: &Path, format: Format) -> io::Result<()> {
    let temporary = temporary_file_in(parent_directory(path))?;
    let mut out = BufWriter::new(temporary.as_file());
    for event in events {
        if format == Format::Jsonl { write_jsonl(&mut out, event)? } else { write_edn(&mut out, event)? }
    }
    out.flush()?;
    drop(out);
    temporary.persist(path)?;
    Ok(())
}

/// Writes a reproducer without overwriting another one, and returns its path. If a different file has this path, a
/// number is added to the name. If the same reproducer already exists, nothing is written.
///
/// # Errors
/// The directory does not exist or is not writable.
pub fn save_without_overwriting(reproducer: &Reproducer, path: &Path) -> io::Result<PathBuf> {
    save_if_new(reproducer, path).map(|(path, _)| path)
}

/// As [`save_without_overwriting`]. Also returns whether it has created the file.
pub(crate) fn save_if_new(reproducer: &Reproducer, path: &Path) -> io::Result<(PathBuf, bool)> {
    match unused_path(path, |text| is_same_reproducer(text, reproducer))? {
        (place, true) => Ok((place, false)),
        (place, false) => reproducer.save(&place).map(|()| (place, true)),
    }
}

/// Returns an unused path, or the path of a file whose text satisfies `is_it`, and whether it is the latter. The path
/// is `path` itself, or has a number added to its name.
///
/// # Errors
/// It cannot be found out whether a path is used: its directory cannot be read, or its name is too long.
pub fn unused_path(path: &Path, is_it: impl Fn(&str) -> bool) -> io::Result<(PathBuf, bool)> {
    let mut place = path.to_owned();
    for n in 2u32.. {
        match std::fs::read_to_string(&place) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => break,
            Err(error) if place.symlink_metadata().is_err() => return Err(error),
            Ok(text) if is_it(&text) => return Ok((place, true)),
            Ok(_) | Err(_) => place = add_number(path, n),
        }
    }
    Ok((place, false))
}

fn is_same_reproducer(text: &str, reproducer: &Reproducer) -> bool {
    Reproducer::parse(text).is_ok_and(|loaded| loaded.notes.is_empty() && loaded.reproducer == *reproducer)
}

/// Adds a number to the name of a file: `x.reproducer.json` becomes `x-2.reproducer.json`.
fn add_number(path: &Path, n: u32) -> PathBuf {
    let name = path.file_name().map_or_else(String::new, |name| name.to_string_lossy().into_owned());
    let (stem, rest) = match name.strip_suffix(REPRODUCER_SUFFIX) {
        Some(stem) => (stem, REPRODUCER_SUFFIX),
        None => name.rsplit_once('.').map_or((name.as_str(), ""), |(stem, _)| (stem, &name[stem.len()..])),
    };
    path.with_file_name(format!("{stem}-{n}{rest}"))
}

/// The extension of reproducer files.
pub const REPRODUCER_SUFFIX: &str = ".reproducer.json";

/// Whether two paths name the same file, which does not have to exist.
#[must_use]
pub fn is_same_file(a: &Path, b: &Path) -> bool {
    let place = |path: &Path| Some((parent_directory(path).canonicalize().ok()?, path.file_name()?.to_owned()));
    let whole = |path: &Path| path.canonicalize().ok();
    place(a).is_some_and(|place_of_a| Some(place_of_a) == place(b)) || whole(a).is_some_and(|a| Some(a) == whole(b))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_number_goes_before_the_extension() {
        let number = |name: &str| add_number(Path::new(name), 2).display().to_string();
        assert_eq!(number("a/x.reproducer.json"), "a/x-2.reproducer.json");
        assert_eq!(number("x.json"), "x-2.json");
        assert_eq!(number("x"), "x-2");
    }
}
