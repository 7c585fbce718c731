//! The HTML report of a gate: its findings with links to their files, and what its runs have reached. It has no script.

use super::calls_page;
use super::text::{campaign_verdict, how_often, scenario_title, scenario_verdict};
use crate::report::html::{Escaped, THEME};
use crate::report::run::verdict::with_names;
use crate::report::run::{answer_page, explanation};
use crate::report::terminal::{TextStyle, clipped, count, plural, short_duration, without_colours};
use seedstorm_base::ids::NodeNames;
use seedstorm_campaign::campaign::{Finding, Results, ScenarioResults, Tally};

/// Returns the address by which the report reaches a saved file.
pub(crate) type Locate<'a> = &'a dyn Fn(&str) -> String;

/// A row of a table: its style, its name and its numbers.
type Row = (TextStyle, String, Vec<u64>);

fn class(style: TextStyle) -> String {
    format!("{style:?}").to_lowercase()
}

fn warning_if(is_doubtful: bool) -> TextStyle {
    if is_doubtful { TextStyle::Warning } else { TextStyle::Plain }
}

fn table(title: &str, columns: &[&str], rows: impl Iterator<Item = Row>) -> String {
    let row = |(style, name, numbers): Row| {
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

fn finding(finding: &Finding, scenario: &ScenarioResults, locate: Locate<'_>) -> String {
    let (often, names) =
        (how_often([finding.count, finding.branches], scenario), NodeNames(scenario.node_names.clone()));
    let mut html = format!("<div class=\"finding\"><h3 class=\"bad\">{}, in {often}</h3>\n", Escaped(finding.title()));
    if let Some(explanation) = finding.explanation() {
        html += &format!("<p class=\"dim\">This is what happened with {}:</p>\n", finding.cheapest.name());
        html += &explanation::html(explanation, None);
    }
    html += "<dl>\n";
    html.extend(finding.answer().map(answer_page::summary));
    let mut row = |name: &str, value: String| html += &format!("<dt>{}</dt><dd>{value}</dd>\n", Escaped(name));
    row("violation", Escaped(&finding.shape.kind).to_string());
    row("first", format!("{}, at {}", finding.first.name(), finding.first.at));
    with_names(&finding.first.evidence, &names)
        .values
        .iter()
        .filter(|_| finding.answer().is_none())
        .for_each(|(name, value)| row(name, Escaped(clipped(value, 400)).to_string()));
    let mut story = String::new();
    if let Some(kept) = &finding.kept {
        let link = |path: &String| format!("<a href=\"{}\">{}</a>", Escaped(locate(path)), Escaped(path));
        let files = [
            ("shrunk report", kept.shrunk_report.as_ref()),
            ("report", kept.report.as_ref()),
            ("shrunk", kept.shrunk.as_ref()),
            ("reproducer", Some(&kept.reproducer)),
        ];
        files.into_iter().for_each(|(name, path)| path.into_iter().for_each(|path| row(name, link(path))));
        let texts =
            [("replay it", Some(&kept.replay)), ("why", kept.why.as_ref()), ("disk", kept.file_systems.as_ref())];
        texts
            .into_iter()
            .for_each(|(name, text)| text.into_iter().for_each(|text| row(name, Escaped(text).to_string())));
        story = kept.story.join("\n");
    }
    html += "</dl>\n";
    if let Some(answer) = finding.answer() {
        html += &answer_page::differences(answer, "h4", &[]);
    } else if !story.is_empty() {
        html += &format!("<details open><summary>What happened</summary><pre>{}</pre></details>\n", Escaped(story));
    }
    let seeds: Vec<String> = finding
        .failing_seeds
        .iter()
        .map(|it| format!("<dt>seed {}</dt><dd>{}</dd>", it.seed, Escaped(without_colours(&it.reason))))
        .collect();
    if !seeds.is_empty() {
        html += &format!(
            "<details><summary>{}</summary><dl>{}</dl></details>\n",
            plural(seeds.len() as u64, "failing seed"),
            seeds.join("\n")
        );
    }
    html + "</div>\n"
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
    let differences =
        scenario.recheck.differed.iter().map(|it| ("bad", format!("Not deterministic: seed {}: {}", it.seed, it.what)));
    let gaps = scenario.missing.iter().map(|gap| ("warning", format!("Vacuous: {gap}")));
    let rare = scenario.too_few.iter().map(|few| ("dim", format!("Too few seeds: {few}")));
    html.extend(
        differences
            .chain(gaps)
            .chain(rare)
            .chain(super::suite::warnings(scenario).into_iter().map(|text| ("warning", text)))
            .map(|(class, text)| format!("<p class=\"{class}\">{}</p>\n", Escaped(text))),
    );
    html += &calls_page::findings(scenario, locate);
    html.extend(tally.findings.iter().map(|it| finding(it, scenario, locate)));
    html += &scenario.calls.as_ref().map(calls_page::coverage).unwrap_or_default();
    html + &format!("<div class=\"tables\">\n{}{}</div>\n", checks(tally), activity(tally))
}

/// Returns the HTML file.
pub(crate) fn html(results: &Results, locate: Locate<'_>) -> String {
    let (style, verdict) = campaign_verdict(results);
    let mut body = format!("<h1 class=\"{}\">{}</h1>\n", class(style), Escaped(&verdict));
    body.extend(results.unusable.iter().map(|it| format!("<p class=\"bad\">Unusable: {}</p>\n", Escaped(&it.error))));
    body.extend(
        results.skipped.iter().map(|it| format!("<p>Skipped: {}: {}</p>\n", Escaped(&it.file), Escaped(&it.error))),
    );
    body.extend(results.corpus.iter().map(|case| {
        format!(
            "<p class=\"{}\">Corpus: {}: {}{}{}</p>\n",
            if case.is_bad() { "bad" } else { "dim" },
            Escaped(&case.file),
            if case.is_stale() { "<strong>stale</strong>: " } else { "" },
            Escaped(case),
            case.replay().map(|command| format!("<br><code>{}</code>", Escaped(command))).unwrap_or_default()
        )
    }));
    // Those that fail come first.
    let mut scenarios: Vec<&ScenarioResults> = results.scenarios.iter().collect();
    scenarios.sort_by_key(|scenario| scenario.verdict());
    if scenarios.len() > 1 {
        let item = |(number, scenario): (usize, &&ScenarioResults)| {
            let (style, verdict) = scenario_verdict(scenario);
            let word = verdict.split(':').next().unwrap_or_default();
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
