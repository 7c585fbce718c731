//! Shows a page in the user's browser.

use std::path::Path;

use super::console::Console;

/// Opens a page without waiting for the browser. A note names it.
pub(crate) fn open(page: &Path, console: &Console) {
    let absolute = std::path::absolute(page).unwrap_or_else(|_| page.to_owned());
    let how = if open::that_detached(&absolute).is_ok() { "opened" } else { "no browser could be started for" };
    console.print_note(&format!("{how} {}", absolute.display()));
}
