//! The HTML report of a gate: its findings with links to their files, and what its runs have reached. It has no script.

mod routes;

use super::entry::{Content, Entry, Row, Severity};
use super::report::{Limit, Report, ScenarioReport, Tables};
use crate::report::assertions;
use crate::report::html::{Escaped, THEME, class};
use crate::report::run::anomaly;
use crate::report::run::{answer_page, explanation, race_page};
use crate::report::terminal::{Table, TextStyle, clipped, count, plural, without_colours};

/// Returns the address by which the report reaches a saved file.
type Locate<'a> = &'a dyn Fn(&str) -> String;

fn table(title: &str, table: &Table) -> String {
    if table.is_empty() {
        return String::new();
    }
    let cells = |tag: &str, texts: &[String]| {
        let mut html = String::new();
        for (column, (text, &is_left)) in texts.iter().zip(&table.left).enumerate() {
            let class = if is_left && column > 0 { " class=\"words\"" } else { "" };
            html += &format!("<{tag}{class}>{}", Escaped(clipped(text, 300)));
        }
        html
    };
    let mut html = format!("<div><h3>{title}</h3><table><tr>{}</tr>\n", cells("th", &table.header));
    for (style, texts) in &table.rows {
        html += &format!("<tr class=\"{}\">{}</tr>\n", class(*style), cells("td", texts));
    }
    html + "</table></div>\n"
}

fn tables(tables: &Tables<'_>) -> String {
    let mut assertions = Table::new(&["<", "runs that reached it", "passed", "failed"]);
    for (name, it) in tables.assertions {
        let location = if it.location.is_empty() { String::new() } else { format!(" ({})", it.location) };
        let name = format!("{}: {name}{location}", it.kind.name());
        assertions.row(assertions::style(it), vec![name, count(it.reached), count(it.passed), count(it.failed)]);
    }
    let mut facts = Table::new(&["<", "reported"]);
    tables.facts.iter().for_each(|&(name, times)| facts.row(TextStyle::Plain, vec![name.to_owned(), count(times)]));
    let all = [
        table("Properties", &tables.invariants),
        table("Tests and assertions", &assertions),
        tables.faults.as_ref().map(|faults| table("Faults", faults)).unwrap_or_default(),
        table("Fault points", &tables.points),
        table("Operations", &tables.operations),
        table("Facts", &facts),
    ];
    format!("<div class=\"tables\">\n{}</div>\n", all.concat())
}

/// A list of labelled rows, which begins with the items in `html`.
fn list<'a>(mut html: String, rows: impl IntoIterator<Item = &'a Row>, locate: Locate<'_>) -> String {
    for Row { content, label, text } in rows {
        let label = label.trim_end_matches(':');
        html += &match content {
            Content::Text | Content::Command => answer_page::row(label, text),
            Content::Reproducer | Content::File => {
                format!("<dt>{label}</dt><dd><a href=\"{}\">{}</a></dd>\n", Escaped(locate(text)), Escaped(text))
            }
        };
    }
    if html.is_empty() { html } else { format!("<dl>\n{html}</dl>\n") }
}

fn limit(limit: &Limit, locate: Locate<'_>) -> String {
    let class = class(if limit.severity == Severity::Note { TextStyle::Aside } else { TextStyle::Warning });
    format!("<p class=\"{class}\">{}</p>\n{}", Escaped(limit.headline()), list(String::new(), &limit.rows, locate))
}

/// All of an entry that follows its headline.
fn details(entry: &Entry<'_>, locate: Locate<'_>) -> String {
    let mut html = entry.explanation.map(|story| explanation::html(story, None)).unwrap_or_default();
    if !entry.steps.is_empty() {
        let steps = entry.steps.iter().map(|step| format!("<li>{}\n", Escaped(&step.what)));
        html += &format!("<ol>\n{}</ol>\n", steps.collect::<String>());
    }
    html.extend(entry.answer.race.as_ref().map(race_page::html));
    html.extend(entry.answer.anomaly.as_ref().map(anomaly::picture));
    html += &list(answer_page::summary(&entry.answer), entry.replay.iter().chain(&entry.rows), locate);
    html += &answer_page::differences(&entry.answer, "h4", &[]);
    if !entry.seeds.is_empty() {
        let seeds =
            entry.seeds.iter().map(|it| answer_page::row(&format!("seed {}", it.seed), &without_colours(&it.reason)));
        let (count, seeds) = (plural(entry.seeds.len() as u64, "failing seed"), seeds.collect::<String>());
        html += &format!("<details><summary>{count}</summary><dl>{seeds}</dl></details>\n");
    }
    html
}

fn entry(entry: &Entry<'_>, locate: Locate<'_>) -> String {
    let (class, headline) = (class(entry.kind.style()), Escaped(entry.headline()));
    if !entry.is_finding() {
        return format!("<p class=\"{class}\">{headline}</p>\n{}", details(entry, locate));
    }
    let part = |part: &Entry<'_>| {
        format!("<details><summary>{}</summary>\n{}</details>\n", Escaped(part.line()), details(part, locate))
    };
    let body = match &entry.parts[..] {
        [] => format!("<p>{}</p>\n{}", Escaped(&entry.summary), details(entry, locate)),
        parts => parts.iter().map(part).collect(),
    };
    let warned = if entry.is_error() { "" } else { " warned" };
    format!("<div class=\"finding{warned}\"><h3 class=\"{class}\">{headline}</h3>\n{body}</div>\n")
}

fn section(number: usize, scenario: &ScenarioReport<'_>, locate: Locate<'_>) -> String {
    let ScenarioReport { title, verdict, .. } = scenario;
    let mut html = format!("<h2 id=\"s{number}\">{}</h2>\n", Escaped(title));
    html += &format!("<p class=\"{}\">{}</p>\n", class(verdict.style), Escaped(&verdict.line));
    let (findings, remarks): (Vec<_>, Vec<_>) =
        scenario.entries.iter().partition(|it| it.is_error() || it.is_finding());
    html.extend(findings.into_iter().map(|it| entry(it, locate)));
    html.extend(scenario.limits.iter().map(|it| limit(it, locate)));
    html.extend(remarks.into_iter().map(|it| entry(it, locate)));
    let mut statistics: String =
        scenario.statistics.iter().map(|(label, text)| answer_page::row(label, text)).collect();
    statistics.extend(scenario.repeated.iter().map(|text| answer_page::row("determinism", text)));
    html + &list(statistics, [], locate) + &routes::html(&scenario.tables.routes) + &tables(&scenario.tables)
}

/// Returns the HTML file.
pub fn html(report: &Report<'_>, locate: Locate<'_>) -> String {
    let verdict = &report.verdict.line;
    let mut body = format!("<h1 class=\"{}\">{}</h1>\n", class(report.verdict.style), Escaped(verdict));
    body.extend(report.files.iter().chain(&report.corpus).map(|it| entry(it, locate)));
    body.extend(report.limits.iter().chain(&report.notes).map(|it| limit(it, locate)));
    // Those that fail come first.
    let mut scenarios: Vec<&ScenarioReport<'_>> = report.scenarios.iter().collect();
    scenarios.sort_by_key(|scenario| scenario.verdict.rank);
    if scenarios.len() > 1 {
        body += "<ul>\n";
        for (number, ScenarioReport { title, verdict, .. }) in scenarios.iter().enumerate() {
            let (title, class, word) = (Escaped(title), class(verdict.style), verdict.word);
            body += &format!("<li><a href=\"#s{number}\">{title}</a> <span class=\"{class}\">{word}</span>\n");
        }
        body += "</ul>\n";
    }
    body.extend(scenarios.iter().enumerate().map(|(number, scenario)| section(number, scenario, locate)));
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
         <meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src 'unsafe-inline'\">\n\
         <title>{}</title>\n<style>\n{THEME}{}{}{}</style>\n{body}</html>\n",
        Escaped(verdict),
        include_str!("page.css"),
        answer_page::STYLE,
        explanation::STYLE
    )
}
