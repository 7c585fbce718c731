//! The page of the guide that lists all system calls.

use std::fmt::Write;

use super::{BY_NUMBER, ROWS, Row, Support, name_of, row};

fn names(names: impl Iterator<Item = &'static str>) -> String {
    let mut names: Vec<&str> = names.collect();
    names.sort_unstable();
    names.iter().map(|name| format!("`{name}`")).collect::<Vec<_>>().join(", ")
}

fn names_where(is_meant: impl Fn(&Row) -> bool) -> String {
    names(ROWS.iter().filter(|row| is_meant(row)).map(|row| row.number.name()))
}

/// Adds a line of a table for each note, with the calls that have it.
fn add_notes(page: &mut String, is_refused: bool) {
    let mut noted: Vec<&Row> = Vec::new();
    for row in ROWS.iter().filter(|row| matches!(row.support, Support::Refused(_)) == is_refused) {
        if !row.note.is_empty() && noted.iter().all(|known| known.note != row.note) {
            noted.push(row);
            let errno = if let Support::Refused(errno) = row.support { format!(" `{errno}` |") } else { String::new() };
            let _ = writeln!(page, "| {} |{errno} {} |", names_where(|it| it.note == row.note), row.note);
        }
    }
}

/// Describes in Markdown what happens for each system call.
#[must_use]
pub fn reference_page() -> String {
    let mut page = format!(
        "## Emulated\n\n{}.\n\nThese differ from Linux:\n\n| call | difference |\n|---|---|\n",
        names_where(|row| row.support == Support::Emulated)
    );
    add_notes(&mut page, false);
    let _ = write!(
        page,
        "\n## Executed by the real kernel\n\nThese concern only the calling process, and always give the same result: {}.\n\n\
         ## Refused\n\n| call | error | why |\n|---|---|---|\n",
        names_where(|row| row.support == Support::Native)
    );
    add_notes(&mut page, true);
    let unknown = (0..BY_NUMBER.len() as i64).filter(|&number| row(number).is_none()).filter_map(name_of);
    let _ = write!(page, "\n## Unknown\n\nThese fail with `ENOSYS`, and the verdict names them: {}.\n", names(unknown));
    page
}
