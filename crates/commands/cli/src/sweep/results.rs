//! The results of a sweep, as files. They contain no dates and no durations of real time, so equal sweeps give equal
//! files.

use std::collections::BTreeSet;
use std::path::Path;

use serde::{Deserialize, Serialize};

use super::cell::Cell;
use super::design::{Design, is_violation};
use super::sample::{Metric, Unit, VIOLATIONS, metric_of};
use super::wire::Part;
use seedstorm_base::json;
use seedstorm_campaign::campaign::Shard;
use seedstorm_campaign::revision::revision;
use seedstorm_kernel::scenario::FORMAT;

/// The results of a sweep.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Results {
    /// What was measured, and by which program.
    #[serde(flatten)]
    pub header: Header,
    /// The metrics.
    pub metrics: Vec<Metric>,
    /// The cells, in order.
    pub cells: Vec<Cell>,
}

/// What was measured, and by which program. Shards with equal headers belong together.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Header {
    /// The version of the file format.
    pub seedstorm: u32,
    /// The version of the program.
    pub version: String,
    /// The revision of its source, if known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<String>,
    /// The edition of the definitions of the metrics. Zero in the files of version 0.6 and earlier.
    #[serde(default)]
    pub metrics_edition: u32,
    /// The command that repeats the sweep.
    pub command: String,
    /// The shard, if these are not all cells.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shard: Option<String>,
    /// The design of the sweep.
    pub design: Design,
}

/// The edition of the metrics that this program measures in a sweep. Edition 1 leaves out the start-up and the liveness
/// phase. Edition 2 concerns only runs of the ring that have such a phase.
fn metrics_edition(design: &Design) -> u32 {
    if design.protocols().contains("ring") && design.scenario["settle"] != "0s" { 2 } else { 1 }
}

/// What the reader of results from before edition 1 should know.
pub(crate) const EARLIER_METRICS: &str = "version 0.6 included the start-up and the liveness phase in some figures";

impl Header {
    /// Creates the header for a sweep that this program runs.
    #[must_use]
    pub fn new(command: String, shard: Option<Shard>, design: Design) -> Self {
        Self {
            seedstorm: FORMAT,
            version: env!("CARGO_PKG_VERSION").to_owned(),
            revision: revision(),
            metrics_edition: metrics_edition(&design),
            command,
            shard: shard.map(|shard| shard.to_string()),
            design,
        }
    }

    /// Returns what differs if the other header belongs to another sweep.
    #[must_use]
    pub fn differs(&self, other: &Self) -> Option<String> {
        self.other_program(other).map(|program| format!("the program ({program})")).or_else(|| self.other_sweep(other))
    }

    /// Returns the version and revision of the other header, if they are not those of this one.
    pub(crate) fn other_program(&self, other: &Self) -> Option<String> {
        let revision = other.revision.as_ref().map_or_else(String::new, |revision| format!(" at {revision}"));
        let is_other = (&self.version, &self.revision) != (&other.version, &other.revision)
            || self.metrics_edition != other.metrics_edition;
        is_other.then(|| format!("seedstorm {}{revision}", other.version))
    }

    /// Says what was wrong with the other header's figures, if their definitions were corrected since.
    pub(crate) fn corrects(&self, other: &Self) -> Option<&'static str> {
        match other.metrics_edition {
            earlier if earlier >= self.metrics_edition => None,
            0 => Some(EARLIER_METRICS),
            _ => Some("version 0.7 did not measure the stale reads of the ring"),
        }
    }

    /// As [`differs`](Self::differs), whichever program measured the other sweep.
    pub(crate) fn other_sweep(&self, other: &Self) -> Option<String> {
        if self.shard != other.shard {
            return Some("the shard".to_owned());
        }
        self.design.differs(&other.design).map(str::to_owned)
    }
}

impl Results {
    /// Creates results with all metrics and with these cells, sorted by number.
    #[must_use]
    pub fn new(header: Header, metrics: Vec<Metric>, mut cells: Vec<Cell>) -> Self {
        cells.sort_by_key(|cell| cell.cell);
        Self { header, metrics, cells }
    }

    /// Reads results from a file.
    ///
    /// # Errors
    /// The file cannot be read, is not a sweep results file, or has another version.
    pub fn load(path: &Path) -> Result<Self, String> {
        let name = path.display();
        let text = std::fs::read_to_string(path).map_err(|error| format!("{name}: {error}"))?;
        let refuse = |error: json::Error| format!("{name}: this is not a sweep results file: {error}");
        let value: serde_json::Value = json::from_str(&text).map_err(refuse)?;
        if let Some(version) = value.get("seedstorm").filter(|version| **version != FORMAT) {
            return Err(format!("{name}: version {version} of the format; this seedstorm reads {FORMAT}"));
        }
        let results: Self = json::from_value(&value).map_err(refuse)?;
        let design = &results.header.design;
        design.charts.iter().try_for_each(|chart| chart.check(design)).map_err(|why| format!("{name}: {why}"))?;
        let [from, to] = design.seeds;
        if from >= to {
            return Err(format!(
                "{name}: design.seeds: {from} to {to} is an empty range; the second number must be larger"
            ));
        }
        let all = design.cells().unwrap_or(0);
        let axes = results.header.design.vary.len();
        let invalid = results.cells.iter().find(|cell| cell.cell >= all || cell.at.len() != axes);
        match invalid {
            Some(cell) => Err(format!("{name}: its grid has no cell {}", cell.cell)),
            None if !results.cells.is_sorted_by(|a, b| a.cell < b.cell) => {
                Err(format!("{name}: its cells are out of order"))
            }
            None => Ok(results),
        }
    }

    /// Returns the text of the results file.
    #[must_use]
    pub fn text(&self) -> String {
        json::to_string_pretty(self) + "\n"
    }

    /// Adds the cells of another shard.
    ///
    /// # Errors
    /// The results belong to another sweep, or have a cell in common with these.
    pub fn merge(&mut self, other: Self) -> Result<(), String> {
        self.header.shard = None;
        if let Some(what) = self.header.differs(&Header { shard: None, ..other.header }) {
            return Err(format!("it belongs to another sweep: {what} differs"));
        }
        for cell in other.cells {
            match self.cells.binary_search_by_key(&cell.cell, |known| known.cell) {
                Ok(_) => return Err(format!("cell {} was already merged ({})", cell.cell, cell.at.join(", "))),
                Err(place) => self.cells.insert(place, cell),
            }
        }
        self.metrics = merge_metrics(self.metrics.iter().cloned().chain(other.metrics));
        Ok(())
    }

    /// Returns the cell with this number, if it has been run.
    #[must_use]
    pub fn cell(&self, number: usize) -> Option<&Cell> {
        let place = self.cells.binary_search_by_key(&number, |cell| cell.cell).ok()?;
        self.cells.get(place)
    }

    /// Returns the first cell of the grid that has not been run, and how many there are. They are not listed, since a
    /// file can describe a grid that is far too large for that.
    #[must_use]
    pub fn missing(&self) -> Option<(usize, usize)> {
        let all = self.header.design.cells().unwrap_or(0);
        let first = self.cells.iter().zip(0..).find(|(cell, place)| cell.cell != *place);
        let missing = all.saturating_sub(self.cells.len());
        (missing > 0).then(|| (first.map_or(self.cells.len(), |(_, place)| place), missing))
    }

    /// Returns the metric of a figure.
    #[must_use]
    pub fn metric(&self, figure: &str) -> Option<Metric> {
        if is_violation(figure) {
            let about = match figure.strip_prefix(VIOLATIONS).and_then(|rest| rest.strip_prefix('.')) {
                Some(property) => format!("the share of runs that violate {property}"),
                None => "the share of runs that violate any property".to_owned(),
            };
            return Some(Metric { name: figure.to_owned(), about, unit: Unit::Share, more_is_better: false });
        }
        let name = figure.split('.').next().unwrap_or(figure);
        self.metrics.iter().find(|metric| metric.name == name).cloned()
    }

    /// Returns the names of all figures, sorted.
    #[must_use]
    pub fn figures(&self) -> Vec<String> {
        let broken = self.cells.iter().flat_map(|cell| cell.broke.keys()).map(|name| format!("{VIOLATIONS}.{name}"));
        let figures = self.cells.iter().flat_map(|cell| cell.figures.keys().cloned());
        figures.chain(broken).collect::<BTreeSet<String>>().into_iter().collect()
    }

    /// Returns the routes and links that any cell has figures of.
    #[must_use]
    pub fn parts(&self) -> Vec<&Part> {
        let mut parts = Vec::new();
        for cell in &self.cells {
            for own in &cell.parts {
                if !parts.contains(&&own.part) {
                    parts.push(&own.part);
                }
            }
        }
        parts
    }

    /// Checks that these results have everything that a sweep with this header would measure. They may have all
    /// metrics, although it asks for only some. The error says what differs.
    pub(crate) fn covers(&self, header: &Header) -> Result<(), String> {
        let is_measured = |name: &String| self.metric(name).is_some();
        let has_all = self.header.design.metrics.is_empty() && header.design.metrics.iter().all(is_measured);
        let mut header = header.clone();
        if has_all {
            header.design.metrics.clear();
        }
        header.other_sweep(&self.header).map_or(Ok(()), Err)
    }

    /// Returns the requested metrics and figures that no cell has a value of.
    #[must_use]
    pub fn without_value(&self) -> Vec<&str> {
        let figures = self.figures();
        let has_value = |name: &str| is_violation(name) || figures.iter().any(|it| it == name || metric_of(it) == name);
        self.header.design.metrics.iter().map(String::as_str).filter(|name| !has_value(name)).collect()
    }

    /// Returns the results as CSV, with one line for each figure of each cell. For an application, the last two
    /// columns name the route or the link of a figure.
    ///
    /// # Errors
    /// A record cannot be written.
    pub fn csv(&self) -> Result<Vec<u8>, csv::Error> {
        let mut out = csv::Writer::from_writer(Vec::new());
        let axes = self.header.design.vary.iter().map(|axis| as_text(&axis.name));
        let has_parts = self.header.design.application.is_some();
        let rest = ["seeds", "figure", "unit", "value", "low", "high", "runs", "open", "above", "route", "link"];
        let rest = rest.into_iter().take(if has_parts { 11 } else { 9 });
        out.write_record(std::iter::once("cell".to_owned()).chain(axes).chain(rest.map(str::to_owned)))?;
        let names = self.figures();
        for cell in &self.cells {
            for (part, name, figure) in cell.all_figures(&names) {
                let Some(metric) = self.metric(name) else { continue };
                let end = |end: Option<f64>| end.map_or_else(String::new, |end| end.to_string());
                let start = [cell.cell.to_string()].into_iter().chain(cell.at.iter().map(|label| as_text(label)));
                let unit = metric.unit.name().to_owned();
                let rest = [cell.seeds.to_string(), as_text(name), unit, figure.value.to_string()];
                let ends = [end(figure.low), end(figure.high), figure.runs.to_string()];
                // Durations that had not ended, and whether the value is only a lower bound for that reason.
                let mut last = vec![figure.open.to_string(), figure.above.to_string()];
                if has_parts {
                    let (name, none) = (as_text(&part.map(Part::to_string).unwrap_or_default()), String::new());
                    last.extend(if matches!(part, Some(Part::Link(_))) { [none, name] } else { [name, none] });
                }
                out.write_record(start.chain(rest).chain(ends).chain(last))?;
            }
        }
        out.into_inner().map_err(|error| error.into_error().into())
    }
}

/// A label as a field of CSV. An apostrophe before it keeps a spreadsheet from taking it for a formula. Numbers, such
/// as `-5`, stay as they are.
fn as_text(label: &str) -> String {
    let is_formula = label.trim_start().starts_with(['=', '+', '-', '@']) || label.starts_with(['\t', '\r']);
    if is_formula && !label.parse().is_ok_and(f64::is_finite) { format!("'{label}") } else { label.to_owned() }
}

/// The name of the file with the scenario of a cell in which a run has failed.
#[must_use]
pub fn failing_scenario(cell: usize) -> String {
    format!("cell-{cell}.json")
}

/// Returns the metrics sorted by name, each of them once.
#[must_use]
pub fn merge_metrics(metrics: impl IntoIterator<Item = Metric>) -> Vec<Metric> {
    let mut all: Vec<Metric> = metrics.into_iter().collect();
    all.sort_by(|a, b| a.name.cmp(&b.name));
    all.dedup_by(|a, b| a.name == b.name);
    all
}
