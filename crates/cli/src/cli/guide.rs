//! `guide`: prints the guide, or its contents.

use super::console::Console;
use super::error::CliError;
use super::exit::Exit;
use super::shell::command;
use crate::report::terminal::{Table, TextReport, TextStyle};
use seedstorm_base::suggest::unknown_name;
use seedstorm_campaign::shipped;

/// Print the contents of the guide, or one of its pages
#[derive(Debug, clap::Args)]
pub(super) struct Args {
    /// Page, such as tutorials/first-bug, or only first-bug
    page: Option<String>,
}

pub(super) fn execute(args: &Args, console: &mut Console) -> Result<Exit, CliError> {
    let Some(contents) = shipped::text("guide/SUMMARY.md") else {
        return Err(CliError::input("this program does not contain the guide; `seedstorm guide` prints it"));
    };
    match &args.page {
        Some(word) => console.print(page(word)?),
        None => console.print(&contents_text(contents, TextReport::new(console.format()))),
    }
    Ok(Exit::Holds)
}

/// The names of all pages.
pub(super) fn names() -> impl Iterator<Item = &'static str> {
    shipped::pages().map(|(name, _)| name).filter(|name| *name != "SUMMARY")
}

/// The page with this name. Links in pages are names, too.
fn page(word: &str) -> Result<&'static str, CliError> {
    let link = word.split('#').next().unwrap_or(word).trim_start_matches("../");
    let link = link.strip_suffix(".md").unwrap_or(link);
    let last = |name: &'static str| name.rsplit('/').next().unwrap_or(name);
    let found: Vec<(&str, &str)> = shipped::pages().filter(|&(name, _)| name == link || last(name) == link).collect();
    match found[..] {
        [(_, text)] => Ok(text),
        [] => Err(CliError::input(unknown_name(&format!("the guide has no page {word:?}"), link, names().map(last)))),
        _ => {
            let names: Vec<&str> = found.iter().map(|(name, _)| *name).collect();
            Err(CliError::input(format!("several pages are called {word:?}; name one: {}", names.join(", "))))
        }
    }
}

/// Lays out mdbook's table of contents: headings, and links to pages.
fn contents_text(contents: &str, mut out: TextReport) -> String {
    let width = names().map(str::len).max().unwrap_or(0);
    for part in format!("\n{contents}").split("\n# ").skip(1) {
        out.heading(part.lines().next().unwrap_or_default());
        let mut table = Table::new(&["<", "<"]);
        for (title, name) in part.lines().filter_map(|line| line.split_once('[')?.1.split_once("](")) {
            table.row(TextStyle::Plain, vec![format!("{:width$}", name.trim_end_matches(".md)")), title.to_owned()]);
        }
        out.indented(&table);
    }
    out.raw("");
    out.raw(&format!("Read a page: {}", command("guide first-bug")));
    out.into_text()
}
