//! Shortens the output of a builder, a credential helper or a registry, so that an error can quote it.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};

/// How much of the end of a program's output is read.
const MOST_BYTES: u64 = 1 << 20;
const MOST_LINES: usize = 20;
const LONGEST_LINE: usize = 300;

/// Reads the end of a file to which a program has written.
pub(crate) fn read_end(mut file: &File) -> io::Result<String> {
    let start = file.metadata()?.len().saturating_sub(MOST_BYTES);
    file.seek(SeekFrom::Start(start))?;
    let mut bytes = Vec::new();
    file.take(MOST_BYTES).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// The lines of a text that are not blank, without colour codes.
pub(crate) fn lines(text: &str) -> Vec<String> {
    let plain = anstream::adapter::strip_str(text).to_string();
    let lines = plain.split(['\n', '\r']).map(str::trim).filter(|line| !line.is_empty());
    // The start of a secret is masked only if an ellipsis shows that the rest was cut off.
    let shorten = |line: &str| match line.char_indices().nth(LONGEST_LINE) {
        Some((end, _)) => format!("{}…", &line[..end]),
        None => line.to_owned(),
    };
    lines.map(shorten).collect()
}

/// Joins the last of these lines into one.
pub(crate) fn last(lines: &[String]) -> String {
    lines[lines.len().saturating_sub(MOST_LINES)..].join("; ")
}
