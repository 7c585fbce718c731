//! Opens a history, unpacks and decodes it, and reads it.

use std::cell::OnceCell;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};

use flate2::read::MultiGzDecoder;

use super::Args;
use crate::report::history::text::EventCounts;
use crate::terminal::error::CliError;
use crate::terminal::spinner::Spinner;
use crate::terminal::stop_timer::StopTimer;
use seedstorm_history::recording::{Recording, Transcript};
use seedstorm_history::{Format, ReadError};
use seedstorm_kernel::scenario::unreadable_error;

/// How a compressed file begins.
const GZIP: [u8; 2] = [0x1f, 0x8b];

/// File name endings of histories.
const FILE_ENDINGS: [&str; 7] = [".edn", ".log", ".txt", ".jsonl", ".json", ".csv", ".gz"];

const BUFFER_BYTES: usize = 1 << 20;

/// The memory that a history may take, however little a search may.
const LEAST_MEMORY: u64 = 4 << 30;

/// Maximum memory of a history that is kept to be read in other ways, too.
const MAX_REREAD_BYTES: usize = 48 << 20;

/// A history that was read.
pub(super) struct LoadedHistory {
    pub(super) format: Format,
    pub(super) tally: EventCounts,
    pub(super) recording: Recording,
    /// Its events, if they are few enough.
    pub(super) transcript: Option<Transcript>,
}

impl Args {
    fn open(&self) -> Result<Box<dyn BufRead>, CliError> {
        let unreadable = |error: &io::Error| CliError::from(unreadable_error(&self.file, error, &FILE_ENDINGS));
        let mut reader: Box<dyn BufRead> = if self.is_stdin() {
            Box::new(io::stdin().lock())
        } else {
            let file = File::open(&self.file).map_err(|error| unreadable(&error))?;
            if file.metadata().is_ok_and(|about| about.is_dir()) {
                return Err(unreadable(&io::ErrorKind::IsADirectory.into()));
            }
            Box::new(BufReader::with_capacity(BUFFER_BYTES, file))
        };
        if reader.fill_buf().is_ok_and(|first| first.starts_with(&GZIP)) {
            reader = Box::new(BufReader::with_capacity(BUFFER_BYTES, MultiGzDecoder::new(reader)));
        }
        let unit = match reader.fill_buf() {
            Ok([0xff, 0xfe, ..]) => u16::from_le_bytes,
            Ok([0xfe, 0xff, ..]) => u16::from_be_bytes,
            _ => return Ok(reader),
        };
        Ok(Box::new(BufReader::with_capacity(BUFFER_BYTES, Utf16 { inner: reader, unit })))
    }

    /// Also returns the timer, which was started when the file had been read.
    pub(super) fn load(&self, source: &str) -> Result<(LoadedHistory, StopTimer), CliError> {
        let options = self.options()?;
        let _spinner = Spinner::start("reading");
        let mut reader = self.open()?;
        let is_blank = reader.fill_buf().is_ok_and(|begin| begin.trim_ascii().is_empty());
        let bytes = self.memory.max(usize::try_from(LEAST_MEMORY).unwrap_or(usize::MAX));
        let read = || {
            let transcript = Transcript::read(reader, self.format.map(Format::from), bytes)?;
            let mut tally = EventCounts::default();
            transcript.events().for_each(|event| tally.add(event));
            if is_blank && tally.events + tally.others == 0 {
                let message = "the history has no client operations, so there is nothing to check".to_owned();
                return Err(ReadError { line: 1, column: None, message });
            }
            let (format, kept) =
                (transcript.format(), (transcript.bytes() <= MAX_REREAD_BYTES).then(|| transcript.clone()));
            let (timer, start) = (OnceCell::new(), || StopTimer::new(self.timeout));
            let recording = Recording::until(transcript, &options, || Some(timer.get_or_init(start).flag()))?;
            Ok((LoadedHistory { format, tally, recording, transcript: kept }, timer.into_inner().unwrap_or_else(start)))
        };
        read().map_err(|error| CliError::in_history(source, error))
    }
}

/// Turns UTF-16, as PowerShell writes it, into UTF-8. A buffer must have room for one character.
struct Utf16<R> {
    inner: R,
    unit: fn([u8; 2]) -> u16,
}

impl<R: BufRead> Read for Utf16<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut length = 0;
        while length + 4 <= buffer.len() && !self.inner.fill_buf()?.is_empty() {
            let mut units = std::iter::from_fn(|| {
                let mut bytes = [0; 2];
                self.inner.read_exact(&mut bytes).ok().map(|()| (self.unit)(bytes))
            });
            let Some(Ok(character)) = char::decode_utf16(&mut units).next() else {
                return Err(io::Error::other("this is not valid UTF-16"));
            };
            length += character.encode_utf8(&mut buffer[length..]).len();
        }
        Ok(length)
    }
}
