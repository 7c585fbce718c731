//! What a run without faults has shown about the services of an application.

use seedstorm_application::settings::Settings;
use seedstorm_application::spec::{Application, Role, Service};
use seedstorm_cli::report::assertions;
use seedstorm_cli::report::run::summary;
use seedstorm_cli::report::terminal::{Table, TextFormat, TextReport, TextStyle, clipped, short_duration};
use seedstorm_kernel::scenario::Scenario;
use seedstorm_kernel::sim::Outcome;

/// The role and the command of each service, the times, and the results of the tests.
pub(crate) fn text(scenario: &Scenario, outcome: &Outcome, format: TextFormat) -> String {
    let mut out = TextReport::new(format);
    out.heading("A run without faults");
    let mut table = Table::new(&["<name", "<role", "<command"]);
    let application = Application::of(scenario).ok();
    let mut services: Vec<&Service> = application.iter().flat_map(Application::first_of_groups).collect();
    services.sort_by_key(|service| &service.group);
    for service in services {
        let role = match service.role {
            Role::Server => "service",
            Role::Job => "job",
            Role::Test => "test",
            Role::Clients => continue,
        };
        let Settings { image, entrypoint, command, .. } = &*service.settings;
        let command = match (image, entrypoint) {
            (_, Some(entrypoint)) => format!("{entrypoint} {command}"),
            (Some(image), None) if command.is_empty() => format!("default of {image}"),
            (_, None) => command.clone(),
        };
        table.row(TextStyle::Plain, vec![service.group.clone(), role.to_owned(), clipped(command.trim_end(), 100)]);
    }
    out.table("services", &table);
    if let Some(boot) = scenario.boot {
        let [ready, faults] = [boot.lasts, scenario.run_for - boot.lasts].map(short_duration);
        out.row("times", &format!("ready after {ready}; in other runs, faults follow for {faults}"));
    }
    assertions::add_results(&mut out, &outcome.assertions);
    summary::add_restarts(&mut out, outcome);
    outcome.warnings().iter().for_each(|note| out.row_in(TextStyle::Warning, "note", note));
    out.into_text()
}
