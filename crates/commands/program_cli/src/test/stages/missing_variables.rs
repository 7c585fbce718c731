//! Names the environment variables that failing or skipped tests mention, because the simulation gets only named ones.

use std::collections::BTreeSet;

use seedstorm_application::spec::Application;
use seedstorm_base::rng::Seed;
use seedstorm_campaign::campaign::{Job, ScenarioResults};
use seedstorm_model::orchestrator::Untested;

const MOST_NAMED: usize = 5;

/// What shells, runtimes and tests say about a variable that is not set, in lower case.
const COMPLAINTS: [&str; 9] = [
    "keyerror",
    "not set",
    "must be set",
    "unset",
    "unbound variable",
    "environment variable",
    "env var",
    "notpresent",
    "process.env",
];

/// The variables of the host that say nothing about a skip, as in "psql is not in PATH".
const STANDARD: [&str; 5] = ["HOME", "PATH", "PWD", "SHELL", "USER"];

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|char: char| !char.is_ascii_alphanumeric() && char != '_')
}

/// The variables that a text seems to miss. `is_on_host` says whether seedstorm itself has one.
fn missed_in<'a>(text: &'a str, is_on_host: &dyn Fn(&str) -> bool) -> Vec<&'a str> {
    let lower = text.to_lowercase();
    let complains = COMPLAINTS.iter().any(|complaint| lower.contains(complaint));
    let is_name =
        |word: &&str| word.len() > 2 && word.starts_with(char::is_uppercase) && !word.contains(char::is_lowercase);
    let names = words(text).filter(is_name);
    // Any one of the three signs also fits constants and the keywords of SQL.
    names
        .filter(|name| [complains, name.contains('_'), is_on_host(name)].into_iter().filter(|&sign| sign).count() > 1)
        .collect()
}

/// The same for the reason of a skip. It is short, as in "needs PGHOST", so it is enough that a variable is exported.
fn missed_by_skip<'a>(reason: &'a str, is_on_host: &dyn Fn(&str) -> bool) -> Vec<&'a str> {
    let is_name = |word: &&str| word.len() > 1 && (word.contains('_') || !word.contains(char::is_lowercase));
    let exported = words(reason).filter(is_name).filter(|name| is_on_host(name));
    exported.chain(missed_in(reason, is_on_host)).filter(|name| !STANDARD.contains(name)).collect()
}

/// Adds an obstacle for each variable that the tests miss with every seed.
pub(crate) fn add_obstacles(job: &Job<'_>, results: &mut ScenarioResults) {
    let tally = &mut results.tally;
    let Ok(application) = job.document.resolve(Seed(0)).and_then(|scenario| Application::of(&scenario)) else { return };
    let is_passed =
        |name: &str| application.services.iter().any(|it| !it.tests.is_empty() && it.settings.env.contains_key(name));
    let is_on_host = |name: &str| std::env::var_os(name).is_some();
    let broken = tally.findings.iter().filter(|finding| finding.count == tally.runs);
    let texts = broken.flat_map(|finding| finding.first.evidence.details()).map(|(_, text)| text);
    let skipped = tally.assertions.values().filter_map(|it| match &it.untested {
        Some(Untested::AllSkipped(why)) => Some(why),
        _ => it.skip_reason.as_ref().filter(|_| it.is_skipped()),
    });
    let mut names: BTreeSet<&str> = texts.flat_map(|text| missed_in(text, &is_on_host)).collect();
    names.extend(skipped.flat_map(|reason| missed_by_skip(reason, &is_on_host)));
    // Exported variables come first, because the tests behave differently outside the simulation.
    let (exported, unset): (Vec<&str>, Vec<&str>) = names.into_iter().partition(|name| is_on_host(name));
    for name in exported.into_iter().chain(unset).filter(|name| !is_passed(name)).take(MOST_NAMED) {
        let (state, value) =
            if is_on_host(name) { ("is exported, but was not passed to", "") } else { ("is not set in", "=VALUE") };
        tally.suite.get_or_insert_default().obstacles.insert(format!(
            "the variable {name} {state} the simulation, which gets only the variables that you name; add \
             `-e {name}{value}` or `--env-file FILE`"
        ));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn constants_are_not_taken_for_variables() {
        let missed = |text| missed_in(text, &|name| ["TOKEN", "API_URL", "USER"].contains(&name));
        assert_eq!(missed("KeyError: 'DATABASE_URL'"), ["DATABASE_URL"]);
        assert_eq!(missed("sh: 1: TOKEN: parameter not set"), ["TOKEN"]);
        assert_eq!(missed("Error: no API_URL"), ["API_URL"]);
        assert!(missed("assert MAX_ROWS == 3 after CREATE USER").is_empty());
    }

    #[test]
    fn the_reason_of_a_skip_only_has_to_name_an_exported_variable() {
        let missed = |text| missed_by_skip(text, &|name| ["PGHOST", "CI", "http_proxy", "PATH"].contains(&name));
        assert_eq!(missed("needs PGHOST and http_proxy on CI"), ["PGHOST", "http_proxy", "CI"]);
        assert_eq!(missed("CACHE_PORT is not set"), ["CACHE_PORT"]);
        assert!(missed("TODO: psql is not in PATH").is_empty());
    }
}
