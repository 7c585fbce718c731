//! The list of the scenarios that are built into a program.

use serde::Serialize;
use serde_json::Value;

use super::terminal::{TextFormat, TextReport, TextStyle, clipped, visible};
use crate::sweep::is_sweep;
use seedstorm_campaign::runner::Runner;
use seedstorm_campaign::shipped;
use seedstorm_kernel::scenario::Document;

#[derive(Debug, Serialize)]
pub(crate) struct ScenarioList {
    /// By protocol, and then the sweeps.
    pub(crate) scenarios: Vec<Entry>,
}

#[derive(Debug, Serialize)]
pub(crate) struct Entry {
    pub(crate) name: &'static str,
    protocol: &'static str,
    about: String,
    /// Whether it is for `sweep`.
    sweep: bool,
}

impl ScenarioList {
    /// The scenarios of these protocols.
    pub(crate) fn of(runners: &[&dyn Runner]) -> Self {
        let entry = |(name, text)| {
            let document = Document::parse(text).ok()?;
            let value = document.value();
            // A sweep contains its scenario, or names its file in the folder of its protocol.
            let inner = value["scenario"]["protocol"].as_str();
            let folder = || value["scenario"].as_str()?.rsplit('/').nth(1);
            let protocol = document.protocol().or(inner).or_else(folder)?;
            let place = runners.iter().position(|runner| runner.name() == protocol)?;
            let about = value.get("about").and_then(Value::as_str).unwrap_or_default().to_owned();
            Some((place, Entry { name, protocol: runners[place].name(), about, sweep: is_sweep(&document) }))
        };
        let mut all: Vec<(usize, Entry)> = shipped::scenarios().filter_map(entry).collect();
        let is_first = |entry: &Entry| entry.name.ends_with("/default") || entry.name.ends_with("/start");
        all.sort_by_key(|(place, entry)| (entry.sweep, *place, !is_first(entry)));
        Self { scenarios: all.into_iter().map(|(_, entry)| entry).collect() }
    }

    /// One line for each, under headings. Lines are cut only to fit into the `columns` of a terminal.
    pub(crate) fn text(&self, format: TextFormat, columns: Option<usize>) -> String {
        let mut out = TextReport::new(format);
        let heading = |entry: &Entry| if entry.sweep { "for `sweep`" } else { entry.protocol };
        for part in self.scenarios.chunk_by(|one, other| heading(one) == heading(other)) {
            out.heading(heading(&part[0]));
            let width = part.iter().map(|entry| entry.name.len()).max().unwrap_or(0);
            for Entry { name, about, .. } in part {
                let about = clipped(&visible(about), columns.unwrap_or(usize::MAX).saturating_sub(width + 4));
                out.raw(&format!("  {name:width$}  {}", format.paint(TextStyle::Aside, &about)));
            }
        }
        out.into_text()
    }
}
