//! The parts of a page that only the sweep of an application has.

use std::fmt::{self, Write};

use seedstorm_cli::report::html::Escaped;
use seedstorm_cli::report::sweep::application::{called_services, cell_name, first_value, occurs, short_name};
use seedstorm_cli::report::sweep::charts::{FEATURED, chart_specs};
use seedstorm_cli::report::sweep::figures::significant;
use seedstorm_cli::report::sweep::page::{ApplicationPart, Page};
use seedstorm_cli::report::terminal::plural;
use seedstorm_cli::sweep::wire::{Part, REQUESTS, calls_to};

use super::grid::condition;
use super::service_map;

const STYLE: &str = include_str!("page.css");

/// How many characters of a route are shown.
const ROUTE_MAX: usize = 300;
/// If the tables of the routes or of the links have more rows than this, they are left to `cells.csv`.
const ROWS_MAX: usize = 5_000;

const ROUTE_FIGURES: [&str; 6] =
    [REQUESTS, "availability", "latency.p50", "latency.p99", "longest_gap.p90", "recovery.p90"];
const LINK_FIGURES: [&str; 4] = [REQUESTS, "refused", "reset", "first_answer.p50"];

pub(crate) fn write(part: ApplicationPart, page: &Page<'_>, html: &mut String) -> fmt::Result {
    match part {
        ApplicationPart::Style => html.write_str(STYLE),
        ApplicationPart::Overview => write_overview(page, html),
        ApplicationPart::ChartsByDependency => write_charts_by_dependency(page, html),
        ApplicationPart::RoutesAndLinks => write_parts(page, html, false).and_then(|()| write_parts(page, html, true)),
    }
}

/// Writes what comes before the charts.
fn write_overview(page: &Page<'_>, html: &mut String) -> fmt::Result {
    html.push_str("<div class=\"overview\">\n");
    service_map::write(html, page.results)?;
    write_dependencies(page, html)?;
    writeln!(
        html,
        "</div>\n<p>Computation takes next to no virtual time: these charts show waiting, timeouts and retries, \
        and not processor load.</p>"
    )
}

fn write_dependencies(page: &Page<'_>, html: &mut String) -> fmt::Result {
    let (services, mut rows) = (called_services(page.results), String::new());
    for part in page.results.parts() {
        if matches!(part, Part::Route(_)) {
            write_calls(page, &mut rows, Some(part), &services)?;
        }
    }
    let (Some(first), false) = (page.results.cells.first(), rows.is_empty()) else { return Ok(()) };
    let cell = Escaped(cell_name(&page.results.header.design, &first.at));
    let (heading, about) = if services.is_empty() {
        ("Which routes does the load use?", format!("Measured with {cell}."))
    } else {
        write_calls(page, &mut rows, Some(&Part::Background), &services)?;
        let about = format!(
            "Calls to each service per request, with {cell}. Calls in the background belong to no open request, \
            and are divided by all requests. When requests of different routes overlap, the route of a call is an \
            estimate."
        );
        ("Which routes depend on which service?", about)
    };
    write_calls(page, &mut rows, None, &services)?;
    write!(html, "<section><h2>{heading}</h2>\n<div class=\"wide routes\" tabindex=\"0\"><table><thead><tr><th>route")?;
    for service in services {
        write!(html, "<th>{}", Escaped(service))?;
    }
    writeln!(
        html,
        "<th class=\"dim\">requests per run</tr></thead>\n{rows}</table></div>\n<p class=\"dim\">{about} At \
        most the 30 busiest routes are listed, and the rest is “other”.</p></section>"
    )
}

/// Writes the row of a route, of the background, or of all requests.
fn write_calls(page: &Page<'_>, html: &mut String, part: Option<&Part>, services: &[&str]) -> fmt::Result {
    let name = if let Some(part) = part { part.to_string() } else { "all requests".to_owned() };
    let class = if matches!(part, Some(Part::Route(_))) { "" } else { " class=\"sum\"" };
    write!(html, "<tr{class}><td><div>{}</div>", Escaped(short_name(&name, ROUTE_MAX)))?;
    let mut write = |class: &str, figure: &str| match first_value(page.results, part, figure) {
        0.0 => write!(html, "<td class=\"dim\">–"),
        value => write!(html, "<td class=\"{class}\">{}", significant(value, 3)),
    };
    for service in services {
        write("calls", &calls_to(service))?;
    }
    write("dim", REQUESTS)?;
    writeln!(html, "</tr>")
}

/// Writes the charts of the default sweep under a heading for each dependency.
fn write_charts_by_dependency(page: &Page<'_>, html: &mut String) -> fmt::Result {
    fn service_of(axis: &str) -> &str {
        condition(axis).unwrap_or((axis, "")).0
    }
    let (specs, mut written) = (chart_specs(page.results), Vec::new());
    for axis in &page.results.header.design.vary {
        let (service, mut own) = (service_of(&axis.name), Vec::new());
        for spec in &specs {
            if service_of(spec.x.as_deref().unwrap_or_default()) == service
                && let Some(chart) = page.charts.iter().find(|chart| chart.drawn.name == spec.name)
            {
                own.push(chart);
            }
        }
        if !own.is_empty() && !written.contains(&service) {
            written.push(service);
            writeln!(html, "<h2>What if {} is slow or down?</h2>", Escaped(service))?;
            let rest = own.split_off(FEATURED.min(own.len()));
            page.write_charts(html, &own, &rest)?;
        }
    }
    Ok(())
}

/// Writes a folded table for each link, or for each route.
fn write_parts(page: &Page<'_>, html: &mut String, of_links: bool) -> fmt::Result {
    let (mut parts, mut named) = (Vec::new(), 0);
    for part in page.results.parts() {
        if matches!(part, Part::Link(_)) == of_links {
            parts.push(part);
            named += u64::from(*part != Part::Background);
        }
    }
    if named == 0 {
        return Ok(());
    }
    let (noun, common) = if of_links { ("link", &LINK_FIGURES[..]) } else { ("route", &ROUTE_FIGURES[..]) };
    if parts.len() * page.results.cells.len() > ROWS_MAX {
        return writeln!(html, "<p class=\"dim\">The metrics by {noun} are only in cells.csv and cells.json.</p>");
    }
    writeln!(html, "<details class=\"more\"><summary><b>Metrics by {noun}</b>: {}</summary>", plural(named, noun))?;
    let services = called_services(page.results);
    for part in parts {
        let mut figures = Vec::new();
        for &name in common {
            if page.results.cells.iter().any(|cell| cell.figure_of(Some(part), name).is_some()) {
                figures.push(name.to_owned());
            }
        }
        for service in &services {
            if occurs(page.results, Some(part), &calls_to(service)) {
                figures.push(calls_to(service));
            }
        }
        let name = Escaped(short_name(&part.to_string(), ROUTE_MAX));
        writeln!(html, "<details class=\"part\"><summary>{name}</summary>")?;
        page.write_figures(html, Some(part), &figures)?;
        html.push_str("</details>\n");
    }
    writeln!(html, "</details>")
}
