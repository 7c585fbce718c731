//! Names the environment variables that failing tests complain about, because the simulation gets only named ones.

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

/// The variables that a text seems to miss. `is_on_host` says whether seedstorm itself has one.
fn missed_in<'a>(text: &'a str, is_on_host: &dyn Fn(&str) -> bool) -> Vec<&'a str> {
    let lower = text.to_lowercase();
    let complains = COMPLAINTS.iter().any(|words| lower.contains(words));
    let is_name =
        |word: &&str| word.len() > 2 && word.starts_with(char::is_uppercase) && !word.contains(char::is_lowercase);
    let names = text.split(|char: char| !char.is_ascii_alphanumeric() && char != '_').filter(is_name);
    // Any one of the three signs also fits constants and the keywords of SQL.
    names
        .filter(|name| [complains, name.contains('_'), is_on_host(name)].into_iter().filter(|&sign| sign).count() > 1)
        .collect()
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
        _ => None,
    });
    let names: BTreeSet<&str> = texts.chain(skipped).flat_map(|text| missed_in(text, &is_on_host)).collect();
    for name in names.into_iter().filter(|name| !is_passed(name)).take(MOST_NAMED) {
        let value = if is_on_host(name) { "" } else { "=VALUE" };
        tally.suite.get_or_insert_default().obstacles.insert(format!(
            "the variable {name} is not set in the simulation, which gets only the variables that you name; add \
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
}
