//! Prints to standard output and standard error.

use std::cell::RefCell;
use std::io::{self, ErrorKind, IsTerminal, Write};
use std::ops::RangeInclusive;

use anstream::stream::RawStream;
use anstream::{AutoStream, ColorChoice};
use serde::Serialize;
use terminal_size::{Width, terminal_size};

use seedstorm_kernel::scenario::LINE_BREAK;

use super::error::CliError;
use super::exit::Exit;
use crate::report::TextFormat;
use crate::report::run::json::{self, ErrorDetails, ErrorDocument};
use crate::report::terminal::{TextStyle, visible, visible_json};

/// Standard output and standard error, with the rules for what goes where.
#[derive(Debug)]
pub struct Console {
    /// Whether standard output gets one JSON document instead of text.
    json: bool,
    /// Whether text reports go to standard error, because standard output gets a trace.
    text_on_stderr: bool,
    /// The first error of writing to standard output.
    failed: Option<io::Error>,
    /// Receives everything instead of both streams.
    captured: Option<RefCell<String>>,
    /// The exit code of the command of `--exec`, with which the program then exits too.
    pub exit_code_of_command: Option<u8>,
}

impl Console {
    pub fn new(json: bool) -> Self {
        Self { json, text_on_stderr: false, failed: None, captured: None, exit_code_of_command: None }
    }

    pub(crate) fn json() -> Self {
        Self::new(true)
    }

    /// Sends text reports to standard error, so that standard output can get a trace.
    pub(crate) fn with_text_on_stderr(mut self) -> Self {
        self.text_on_stderr = true;
        self
    }

    /// Keeps all output instead of printing it.
    pub(crate) fn capturing(mut self) -> Self {
        self.captured = Some(RefCell::default());
        self
    }

    pub(crate) fn is_capturing(&self) -> bool {
        self.captured.is_some()
    }

    /// What was printed since [`capturing`](Self::capturing).
    pub(crate) fn output(&self) -> String {
        self.captured.as_ref().map(RefCell::take).unwrap_or_default()
    }

    /// Whether the report is printed as JSON.
    pub fn is_json(&self) -> bool {
        self.json
    }

    /// The layout of text reports.
    pub fn format(&self) -> TextFormat {
        if self.text_on_stderr { format_of(&io::stderr()) } else { format_of(&io::stdout()) }
    }

    /// The width of the terminal, if standard output is one.
    pub(crate) fn columns(&self) -> Option<usize> {
        columns_of(&io::stdout()).filter(|_| self.captured.is_none())
    }

    /// Prints a part of the text report. Does nothing if the report is printed as JSON.
    pub fn print(&mut self, text: &str) {
        if self.json {
            return;
        }
        if self.text_on_stderr {
            self.print_stderr(text);
        } else {
            self.write_stdout(text);
        }
    }

    /// Writes a text to standard error, unchanged.
    pub fn print_stderr(&self, text: &str) {
        if let Some(captured) = &self.captured {
            captured.borrow_mut().push_str(text);
            return;
        }
        let _ = io::stderr().write_all(text.as_bytes());
    }

    /// Prints the JSON document.
    pub fn print_json(&mut self, document: &impl Serialize) {
        self.write_stdout(&visible_json(json::text(document)));
    }

    /// Writes a text to standard output, unchanged. Does nothing after the first error, such as a closed pipe.
    pub fn write_stdout(&mut self, text: &str) {
        if let Some(captured) = &self.captured {
            captured.borrow_mut().push_str(text);
            return;
        }
        if self.failed.is_some() {
            return;
        }
        let mut out = io::stdout().lock();
        self.failed = out.write_all(text.as_bytes()).and_then(|()| out.flush()).err();
    }

    /// Prints a note to standard error.
    pub fn print_note(&self, text: &str) {
        let format = format_of(&io::stderr());
        self.print_stderr(&format!("{} {}\n", format.paint(TextStyle::Warning, "note:"), visible(text)));
    }

    /// Prints a warning to standard error.
    pub fn print_warning(&self, text: &str) {
        let format = format_of(&io::stderr());
        self.print_stderr(&format!("{} {}\n", format.paint(TextStyle::Warning, "warning:"), visible(text)));
    }

    /// Prints an error, and returns its exit code.
    pub fn print_error(&mut self, error: &CliError) -> Exit {
        let format = format_of(&io::stderr());
        for message in [&error.message].into_iter().chain(&error.further) {
            let lines: Vec<_> = message.split(LINE_BREAK).map(visible).collect();
            self.print_stderr(&format!("{} {}\n", format.paint(TextStyle::Bad, "error:"), lines.join("\n")));
        }
        self.print_error_document(error);
        error.exit
    }

    /// Prints the JSON document of an error, if the report is printed as JSON.
    pub(crate) fn print_error_document(&mut self, error: &CliError) {
        if self.json {
            let exit_code = error.exit.code();
            let error = ErrorDetails { message: &error.in_one_line(), place: error.place() };
            self.print_json(&ErrorDocument { error, exit_code });
        }
    }

    /// Returns the final exit code. It is that of an error if the report could not be written; a closed pipe does not
    /// count.
    pub(crate) fn finish(self, exit: Exit) -> Exit {
        match self.failed {
            Some(error) if error.kind() != ErrorKind::BrokenPipe => {
                let _ = writeln!(io::stderr(), "error: standard output cannot be written: {error}");
                Exit::Input
            }
            _ => exit,
        }
    }
}

/// Text fits into the terminal. Lines that are much longer than those of a book are hard to read, and words have to fit
/// into the shortest.
fn format_of(stream: &(impl RawStream + IsTerminal)) -> TextFormat {
    const WIDTHS: RangeInclusive<usize> = 40..=100;
    let width = columns_of(stream);
    TextFormat {
        has_colours: AutoStream::choice(stream) != ColorChoice::Never,
        width: width.map_or(TextFormat::PLAIN.width, |width| width.clamp(*WIDTHS.start(), *WIDTHS.end())),
    }
}

fn columns_of(stream: &impl IsTerminal) -> Option<usize> {
    stream.is_terminal().then(terminal_size).flatten().map(|(Width(columns), _)| usize::from(columns))
}
