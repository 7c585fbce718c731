//! Errors that end a command.

use std::io;
use std::path::Path;

use super::exit::Exit;
use crate::report::run::json::FileLocation;
use seedstorm_history::ReadError;
use seedstorm_kernel::scenario::LINE_BREAK;
use seedstorm_kernel::scenario::ScenarioError;

/// An error that ends a command. The message is printed after "error: ".
#[derive(Debug)]
pub struct CliError {
    pub exit: Exit,
    pub message: String,
    pub origin: ErrorLocation,
    /// Other errors in the same input.
    pub further: Vec<String>,
}

/// The place in a file that an error is about.
#[derive(Debug)]
pub enum ErrorLocation {
    Elsewhere,
    Scenario(Box<ScenarioError>),
    History(String, Box<ReadError>),
}

impl CliError {
    pub fn new(exit: Exit, message: impl Into<String>) -> Self {
        Self { exit, message: message.into(), origin: ErrorLocation::Elsewhere, further: Vec::new() }
    }

    /// Invalid input.
    pub fn input(message: impl Into<String>) -> Self {
        Self::new(Exit::Input, message)
    }

    /// A request that needs a feature without which this program was built.
    pub(crate) fn needs_feature(what: &str, feature: &str) -> Self {
        Self::input(format!("{what} needs seedstorm's feature {feature:?}, without which this program was built"))
    }

    /// A history that cannot be read or is invalid.
    pub(crate) fn in_history(file: &str, error: ReadError) -> Self {
        let ReadError { line, column, message } = &error;
        let column = column.map_or_else(String::new, |column| format!("{column}:"));
        let message = format!("{file}:{line}:{column} {message}");
        Self { origin: ErrorLocation::History(file.to_owned(), Box::new(error)), ..Self::input(message) }
    }

    /// All its messages in one line.
    pub(crate) fn in_one_line(&self) -> String {
        let line = self.further.iter().fold(self.message.clone(), |line, message| format!("{line}; also {message}"));
        line.replace(LINE_BREAK, " ")
    }

    /// The place of the error, for the JSON document.
    pub(crate) fn place(&self) -> FileLocation<'_> {
        match &self.origin {
            ErrorLocation::Elsewhere => FileLocation::default(),
            ErrorLocation::Scenario(error) => FileLocation::from(&**error),
            ErrorLocation::History(file, error) => FileLocation::in_history(file, error),
        }
    }

    /// A file that cannot be written.
    pub fn unwritable(path: &Path, error: &io::Error) -> Self {
        // An error with an inner error names the temporary file, which means nothing to the user.
        let why = error.get_ref().map_or_else(|| error.to_string(), |_| error.kind().to_string());
        Self::input(format!("{}: cannot be written: {why}", path.display()))
    }
}

impl From<ScenarioError> for CliError {
    fn from(error: ScenarioError) -> Self {
        let message = error.to_string();
        Self { origin: ErrorLocation::Scenario(Box::new(error)), ..Self::input(message) }
    }
}

/// There must be at least one.
impl From<Vec<ScenarioError>> for CliError {
    fn from(mut errors: Vec<ScenarioError>) -> Self {
        let further = errors.drain(1..).map(|error| error.to_string()).collect();
        Self { further, ..errors.remove(0).into() }
    }
}
