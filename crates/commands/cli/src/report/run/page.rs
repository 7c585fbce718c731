//! The HTML page of a run: one self-contained file that shows what happened, when, and what caused it.
//!
//! The text is plain HTML: the verdict, the evidence, the events leading to a violation, and the complete text report.
//! A script draws the rest: the cluster view, which plays the run, and from what [`Recorder`] recorded a
//! space-time diagram with a lane for each node and client,
//! messages as arrows between lanes, faults as bands, terms as colours, and client operations as bars. It also shows
//! the state of each node at any instant. The causal past of an event follows Lamport's happened-before relation
//! (*Time, Clocks, and the Ordering of Events*, 1978): earlier events of the same node or client, the sending of
//! messages that they received, and so on.

use std::fmt::{self, Write};

use super::chance_chart;
use super::excerpt::{Excerpt, ExcerptLine, with_names};
use super::explanation;
use super::setup::{self, RunSetup};
use super::summary;
use super::verdict::{self, RunVerdict};
use crate::report::html::{Escaped, THEME, class, filled};
use crate::report::phrases;
use crate::report::terminal::TextFormat;
use seedstorm_campaign::chances::Chance;
#[doc(inline)]
pub use seedstorm_campaign::recording::Recorder;
use seedstorm_campaign::recording::{ClusterRecording, RecordedRun};
use seedstorm_kernel::sim::Outcome;
use seedstorm_model::explain::Explanation;
use seedstorm_model::process::ClusterLayout;
use seedstorm_model::property::Violation;

/// Maximum size of a page, in bytes.
pub const MAX_PAGE_BYTES: usize = 10 << 20;

/// The content of a page.
#[derive(Clone, Copy, Debug)]
pub struct Page<'a> {
    /// The configuration of the run.
    pub run: &'a RunSetup<'a>,
    /// The nodes.
    pub layout: &'a ClusterLayout,
    /// The results.
    pub outcome: &'a Outcome,
    /// The verdict.
    pub verdict: &'a RunVerdict,
    /// The events leading to a violation, and the number of records from which they were selected.
    pub excerpt: &'a Excerpt,
    /// The command that replays the run.
    pub replay: &'a str,
    /// The command that writes the reproducer which `replay` needs, if there is none yet.
    pub save_command: Option<&'a str>,
}

/// What a page can have besides the run.
#[derive(Clone, Copy, Default)]
pub(crate) struct Additions<'a> {
    pub(crate) chances: &'a [Chance],
    pub(crate) explanation: Option<&'a Explanation>,
    pub(crate) cluster: Option<&'a ClusterRecording>,
    /// The address of the report of the gate that has found this run.
    pub(crate) summary_link: Option<&'a str>,
    pub(crate) controls: Option<Controls<'a>>,
}

/// What lets the user change the run. The page may then connect to the server that it comes from.
#[derive(Clone, Copy)]
pub(crate) struct Controls<'a> {
    /// It follows the cluster view.
    pub(crate) html: &'a str,
    pub(crate) style: &'a str,
    /// It shows the page, with `read_page` and `show`.
    pub(crate) script: &'a str,
}

const NO_CONTROLS: Controls<'static> =
    Controls { html: "", style: "", script: "read_page(document).then(show).catch(show_failure);\n" };

impl Page<'_> {
    /// Returns the HTML file. The oldest records are dropped if it would be too large.
    #[must_use]
    pub fn html(&self, recorder: &mut Recorder) -> String {
        self.html_with(recorder, Additions::default())
    }

    pub(crate) fn html_with(&self, recorder: &mut Recorder, additions: Additions<'_>) -> String {
        let Self { layout, outcome, replay, run, .. } = *self;
        let recorded = RecordedRun { layout, outcome, leader: run.runner.leader(), replay };
        let cluster = additions.cluster.map(ClusterRecording::packed).unwrap_or_default();
        recorded.render(recorder, MAX_PAGE_BYTES, &|run| self.filled([run, &cluster], additions))
    }

    /// The parts that the report of programs has too. `title` replaces the name of the violated property.
    pub fn common_parts(
        &self,
        chances: &[Chance],
        title: Option<&str>,
        summary_link: Option<&str>,
    ) -> Vec<(&'static str, String)> {
        let before = |command: &str| format!("Write the reproducer first: <code>{}</code>", Escaped(command));
        let back = |link: &str| format!(" · <a id=\"summary\" href=\"{}\">all results of the gate</a>", Escaped(link));
        vec![
            ("title", Escaped(self.title(title)).to_string()),
            ("source", Escaped(self.source()).to_string()),
            ("headline", self.headline(title)),
            ("summary_link", summary_link.map(back).unwrap_or_default()),
            ("injected_bug", self.injected_bug()),
            ("chances", chance_chart::section(chances, self.outcome)),
            ("before", self.save_command.map(before).unwrap_or_default()),
            ("text_report", Escaped(self.text_report()).to_string()),
        ]
    }

    fn filled(
        &self,
        [run, cluster]: [&str; 2],
        Additions { chances, explanation, summary_link, controls, .. }: Additions<'_>,
    ) -> String {
        let mut parts = self.common_parts(chances, None, summary_link);
        let end = self.outcome.violation.as_ref().map_or(self.outcome.ended_at, |violation| violation.at);
        let Controls { html, style, script } = controls.unwrap_or(NO_CONTROLS);
        parts.extend([
            ("controls", html.to_owned()),
            ("connect", if controls.is_some() { "; connect-src 'self'" } else { "" }.to_owned()),
            ("evidence", write_to_string(|page| self.write_evidence(page))),
            ("style", STYLE.concat() + style),
            ("explanation", explanation.map(|it| explanation::html(it, Some(end))).unwrap_or_default()),
            ("excerpt", write_to_string(|page| self.write_excerpt(page))),
            ("names", Escaped(serde_json::Value::from(self.run.names().0)).to_string()),
            ("run", run.to_owned()),
            ("is_stopped", (*self.verdict == RunVerdict::CutShort).to_string()),
            ("cluster", cluster.to_owned()),
            ("script", SCRIPT.concat() + script),
        ]);
        filled(include_str!("page/page.html"), &parts)
    }

    fn title(&self, title: Option<&str>) -> String {
        let seed = self.run.seed.map_or_else(String::new, |seed| format!(", seed {seed}"));
        let what = title.or(verdict::title(self.outcome)).unwrap_or("holds");
        format!("{what}: {}{seed}", self.run.source)
    }

    fn source(&self) -> String {
        let seed = self.run.seed.map_or_else(String::new, |seed| format!(", seed {seed}"));
        format!("{}{seed}", self.run.source)
    }

    fn injected_bug(&self) -> String {
        let Some(name) = &self.run.scenario.bug else { return String::new() };
        let known = self.run.runner.bugs().iter().find(|bug| bug.name == name);
        let about = known.map(|bug| format!(": {}", Escaped(bug.about))).unwrap_or_default();
        format!("<p id=\"injected-bug\">Injected bug <b>{}</b>{about}</p>\n", Escaped(name))
    }

    fn headline(&self, title: Option<&str>) -> String {
        let absences = verdict::absences(self.run.runner, self.run.scenario, &self.outcome.facts);
        let (style, line) = verdict::headline(&absences, self.verdict, self.outcome, title);
        format!("<h1 class=\"{}\">{}</h1>", class(style), Escaped(line))
    }

    fn write_evidence(&self, page: &mut String) -> fmt::Result {
        let Some(Violation { property, evidence, .. }) = &self.outcome.violation else { return Ok(()) };
        let names = self.run.names();
        let evidence = verdict::with_names(evidence, &names);
        let nodes = names.replace_in(&phrases::node_set(&evidence.nodes.iter().copied().collect()));
        let nodes = nodes.trim_matches(['{', '}']);
        let description = verdict::property_description(self.run.runner, property);
        let known = [("property", property.as_str()), ("property says", description), ("violation", &evidence.kind)];
        let known = known.into_iter().chain((!evidence.nodes.is_empty()).then_some(("nodes", nodes)));
        let values = evidence.values.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        writeln!(page, "<dl id=\"evidence\">")?;
        for (name, value) in known.filter(|(_, value)| !value.is_empty()).chain(values) {
            let class = if name == "violation" { " class=\"bad\"" } else { "" };
            writeln!(page, "<dt>{}</dt><dd{class}>{}</dd>", Escaped(name), Escaped(value))?;
        }
        writeln!(page, "</dl>")
    }

    fn write_excerpt(&self, page: &mut String) -> fmt::Result {
        let lines = &self.excerpt.lines;
        let Some(violation) = self.outcome.violation.as_ref().filter(|_| !lines.is_empty()) else { return Ok(()) };
        writeln!(page, "<h2>Events leading to the violation</h2>")?;
        let (summary, names) = (self.excerpt.summary(), self.run.names());
        writeln!(page, "<p class=\"dim\">{summary}. Each time links to that instant.</p>\n<table id=\"excerpt\">")?;
        for event @ ExcerptLine { line, at, on, .. } in lines {
            let (lane, at) = (Escaped(on).to_string(), Escaped(at));
            let (on, text) = (Escaped(names.replace_in(on)), Escaped(with_names(event, &names)));
            let to = if lane.is_empty() { format!("#t={at}") } else { format!("#t={at}&amp;n={lane}&amp;r={line}") };
            writeln!(page, "<tr><td><a href=\"{to}\">{at}</a><td>{on}<td>{text}</tr>")?;
        }
        let at = violation.at;
        writeln!(
            page,
            "<tr class=\"bad\"><td><a href=\"#t={at}\">{at}</a><td><td>VIOLATED: {}</tr>",
            Escaped(&violation.property)
        )?;
        writeln!(page, "</table>")
    }

    /// Returns the text report, as `run --verbose` prints it.
    fn text_report(&self) -> String {
        let format = TextFormat { width: 100, ..TextFormat::PLAIN };
        let RunSetup { runner, scenario, .. } = self.run;
        let mut text = setup::text(self.run, format);
        text += &summary::text(*runner, scenario, self.outcome, format);
        text
    }
}

const STYLE: [&str; 5] =
    [THEME, include_str!("page/page.css"), chance_chart::STYLE, explanation::STYLE, include_str!("page/cluster.css")];

/// The parts of the script, in order.
const SCRIPT: [&str; 11] = [
    LINKS,
    include_str!("page/model.js"),
    include_str!("page/labels.js"),
    include_str!("page/messages.js"),
    include_str!("page/diagram.js"),
    include_str!("page/course.js"),
    include_str!("page/panels.js"),
    include_str!("page/cluster.js"),
    include_str!("page/network.js"),
    include_str!("page/player.js"),
    include_str!("page/main.js"),
];

fn write_to_string(write: impl FnOnce(&mut String) -> fmt::Result) -> String {
    let mut text = String::new();
    // Writing to a string does not fail.
    let _ = write(&mut text);
    text
}

/// The script for links into a page, which the pages of programs have too.
pub const LINKS: &str = include_str!("links.js");
