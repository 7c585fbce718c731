//! The HTML report of a gate: its findings with links to their files, and what its runs have reached. It has no script.

use super::entry::{Content, Entry, Row};
use super::text::{campaign_verdict, scenario_title, scenario_verdict, verdict_word};
use super::{calls_page, entries};
use crate::report::html::{Escaped, THEME};
use crate::report::run::{answer_page, explanation, race_page};
use crate::report::terminal::{TextStyle, clipped, count, plural, short_duration, without_colours};
use seedstorm_campaign::campaign::{Results, ScenarioResults, Tally};

/// Returns the address by which the report reaches a saved file.
type Locate<'a> = &'a dyn Fn(&str) -> String;

/// A row of a table: its style, its name and its numbers.
type Counts = (TextStyle, String, Vec<u64>);

fn class(style: TextStyle) -> String {
    if style == TextStyle::Aside { "dim".to_owned() } else { format!("{style:?}").to_lowercase() }
}

fn warning_if(is_doubtful: bool) -> TextStyle {
    if is_doubtful { TextStyle::Warning } else { TextStyle::Plain }
}

fn table(title: &str, columns: &[&str], rows: impl Iterator<Item = Counts>) -> String {
    let row = |(style, name, numbers): Counts| {
        let cells: Vec<String> = numbers.into_iter().map(count).collect();
        format!("<tr class=\"{}\"><td>{}<td>{}</tr>\n", class(style), Escaped(clipped(&name, 300)), cells.join("<td>"))
    };
    match rows.map(row).collect::<String>() {
        rows if rows.is_empty() => rows,
        rows => format!("<div><h3>{title}</h3><table><tr><th>{}</tr>\n{rows}</table></div>\n", columns.join("<th>")),
    }
}

fn checks(tally: &Tally) -> String {
    let failures = |name: &str| {
        tally
            .findings
            .iter()
            .chain(&tally.expected)
            .filter(|it| it.shape.property == name)
            .map(|it| it.count + it.branches)
            .sum()
    };
    let properties = tally.evaluated.iter().map(|(name, &evaluated)| {
        let (unknown, failed) = (tally.unknown.get(name).copied().unwrap_or(0), failures(name));
        let style = if failed > 0 { TextStyle::Bad } else { warning_if(evaluated == 0 || unknown > 0) };
        (style, name.clone(), vec![evaluated, unknown, failed])
    });
    let assertions = tally.assertions.iter().map(|(name, it)| {
        let style = if it.failed > 0 { TextStyle::Bad } else { warning_if(it.is_missing()) };
        let location = if it.location.is_empty() { String::new() } else { format!(" ({})", it.location) };
        (style, format!("{}: {name}{location}", it.kind.name()), vec![it.reached, it.passed, it.failed])
    });
    table("Properties", &["", "evaluated", "no verdict", "failed runs"], properties)
        + &table("Tests and assertions", &["", "runs that reached it", "passed", "failed"], assertions)
}

fn activity(tally: &Tally) -> String {
    let faults = tally.ledger.used().map(|it| {
        (warning_if(it.took_effect == 0), it.kind.to_string(), vec![it.planned, it.took_effect, it.overlapped])
    });
    let points =
        tally.points.iter().map(|(name, it)| (warning_if(it.hit == 0), name.clone(), vec![it.reached, it.hit]));
    let operations = tally
        .by_operation
        .iter()
        .map(|(name, it)| (warning_if(it.ok == 0), name.clone(), vec![it.ok, it.fail, it.info]));
    let facts = tally.facts.iter().map(|(name, &reported)| (TextStyle::Plain, name.clone(), vec![reported]));
    table("Faults", &["", "planned", "took effect", "during operations"], faults)
        + &table("Fault points", &["", "reached", "hit"], points)
        + &table("Operations", &["", "succeeded", "failed", "unknown"], operations)
        + &table("Facts", &["", "reported"], facts)
}

/// All of an entry that follows its headline.
fn details(entry: &Entry<'_>, locate: Locate<'_>) -> String {
    let mut html = entry.explanation.map(|story| explanation::html(story, None)).unwrap_or_default();
    if !entry.steps.is_empty() {
        let steps = entry.steps.iter().map(|step| format!("<li>{}\n", Escaped(&step.what)));
        html += &format!("<ol>\n{}</ol>\n", steps.collect::<String>());
    }
    html.extend(entry.answer.race.as_ref().map(race_page::html));
    let mut rows = answer_page::summary(&entry.answer);
    for Row { content, label, text } in entry.replay.iter().chain(&entry.rows) {
        let label = label.trim_end_matches(':');
        rows += &match content {
            Content::Text | Content::Command => answer_page::row(label, text),
            Content::Reproducer | Content::File => {
                format!("<dt>{label}</dt><dd><a href=\"{}\">{}</a></dd>\n", Escaped(locate(text)), Escaped(text))
            }
        };
    }
    if !rows.is_empty() {
        html += &format!("<dl>\n{rows}</dl>\n");
    }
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

fn section(number: usize, scenario: &ScenarioResults, locate: Locate<'_>) -> String {
    let (tally, (style, verdict)) = (&scenario.tally, scenario_verdict(scenario));
    let mut html = format!(
        "<h2 id=\"s{number}\">{}</h2>\n<p class=\"{}\">{}</p>\n",
        Escaped(scenario_title(scenario)),
        class(style),
        Escaped(verdict)
    );
    html += &format!(
        "<p class=\"dim\">{} of virtual time, {}</p>\n",
        short_duration(tally.lasted),
        plural(tally.events, "event")
    );
    html.extend(entries::of_scenario(scenario).iter().map(|it| entry(it, locate)));
    html += &scenario.calls.as_ref().map(calls_page::coverage).unwrap_or_default();
    html + &format!("<div class=\"tables\">\n{}{}</div>\n", checks(tally), activity(tally))
}

/// Returns the HTML file.
pub(crate) fn html(results: &Results, locate: Locate<'_>) -> String {
    let (style, verdict) = campaign_verdict(results);
    let mut body = format!("<h1 class=\"{}\">{}</h1>\n", class(style), Escaped(&verdict));
    let of_files = entries::of_files(results).into_iter().chain(results.corpus.iter().map(entries::of_corpus_case));
    body.extend(of_files.map(|it| entry(&it, locate)));
    // Those that fail come first.
    let mut scenarios: Vec<&ScenarioResults> = results.scenarios.iter().collect();
    scenarios.sort_by_key(|scenario| scenario.verdict());
    if scenarios.len() > 1 {
        let item = |(number, scenario): (usize, &&ScenarioResults)| {
            let (style, word) = verdict_word(scenario.verdict());
            format!(
                "<li><a href=\"#s{number}\">{}</a> <span class=\"{}\">{}</span>\n",
                Escaped(scenario_title(scenario)),
                class(style),
                Escaped(word)
            )
        };
        body += &format!("<ul>\n{}</ul>\n", scenarios.iter().enumerate().map(item).collect::<String>());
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
