//! Sweeps over an application, whose metrics come from its traffic.

mod charts;
mod design;
mod grid;
mod notes;
pub(crate) mod page;
mod service_map;

use std::sync::atomic::Ordering;

use seedstorm_application::settings::FaultLevel;
use seedstorm_base::json;
use seedstorm_base::rng::Seed;
use seedstorm_campaign::campaign::Job;
use seedstorm_cli::commands::sweep::{ApplicationOptions, Args};
use seedstorm_cli::report::sweep::application::ApplicationReports;
use seedstorm_cli::sweep::application::{ApplicationGrid, Applications};
use seedstorm_cli::sweep::chart_spec::{ChartSpec, Kind};
use seedstorm_cli::sweep::journal::CELLS;
use seedstorm_cli::sweep::{Design, Header, Results};
use seedstorm_cli::terminal::console::Console;
use seedstorm_cli::terminal::error::CliError;
use seedstorm_cli::terminal::exit::Exit;
use seedstorm_cli::terminal::interrupt;
use seedstorm_kernel::activity;
use seedstorm_kernel::runner::Runner;
use seedstorm_kernel::scenario::ScenarioError;
use serde_json::Value;

use crate::project::has_cluster_level;
use crate::suite_args::SuiteArgs;
use design::{measure_traffic, vary_dependencies};
use grid::{is_application, keeps_faults, with_variables_of};

pub(crate) struct ApplicationSweeps;

impl Applications for ApplicationSweeps {
    fn is_application(&self, scenario: &Value) -> bool {
        is_application(scenario)
    }

    fn condition<'a>(&self, path: &'a str) -> Option<(&'a str, &'a str)> {
        grid::condition(path)
    }

    fn scenario(&self, grid: &ApplicationGrid, base: &Value, settings: &[(&String, &Value)]) -> Value {
        grid::cell_scenario(grid, base, settings)
    }
}

impl ApplicationReports for ApplicationSweeps {
    fn notes(&self, results: &Results) -> Vec<String> {
        notes::notes(results)
    }

    fn chart_specs(&self, results: &Results, kind: Kind) -> Vec<ChartSpec> {
        charts::chart_specs(results, kind)
    }
}

impl ApplicationOptions for SuiteArgs {
    fn names_nothing(&self) -> bool {
        Self::names_nothing(self)
    }

    fn design(&self, args: &Args, runners: &[&dyn Runner], console: &Console) -> Result<Design, CliError> {
        let axes = args.axes();
        let first: Vec<_> = axes.iter().map(|axis| &axis.points[0].set).collect();
        let mut design = with_variables_of(&first, || load(self, args, &|note| console.print_note(note)))?;
        if has_cluster_level(&design.scenario) {
            design.scenario["params"]["fault_level"] = json::to_value(&FaultLevel::None);
            console.print_note(
                "the cells have only the faults that you vary or state, and not those of the level cluster",
            );
        }
        if is_application(&design.scenario) {
            complete_application(self, args, &mut design, runners, console)?;
        } else {
            args.settings.check(&design.scenario, runners)?;
        }
        Ok(design)
    }

    /// Makes the trial runs of an application, which show whether the routes of its conditions exist.
    fn check_cells(&self, args: &Args, header: &Header, cells: usize, runners: &[&dyn Runner]) -> Result<(), CliError> {
        let design = &header.design;
        if design.application.is_none() || args.is_finished(header) {
            return Ok(());
        }
        interruptible(&mut || {
            for cell in args.own_cells(cells.min(MOST_CHECKED)) {
                let prepared = Job::new(runners, design.scenario(cell)?)?.prepare(Seed(design.seeds[0]));
                prepared.map_err(|error| ScenarioError { place: None, ..error })?;
            }
            Ok(())
        })
    }

    fn suffix(&self, design: &Design) -> String {
        let mut parts = vec![self.only.suffix()];
        if self.is_given() {
            let stored = json::from_value(&design.scenario["params"]["compose"]["suite"]);
            parts.extend(self.words(&stored.unwrap_or_default()));
        }
        parts.join(" ")
    }
}

fn load(suite: &SuiteArgs, args: &Args, note: &dyn Fn(&str)) -> Result<Design, Vec<ScenarioError>> {
    let design = if let Some(file) = args.first_file().filter(|_| !suite.is_given()) {
        Design::load_only(&file, args.overrides(), &suite.only.services, note)
    } else {
        let (document, _) = suite.load_with(args.file.as_ref(), note)?;
        document.origin().into_iter().flat_map(|origin| &origin.notes).for_each(|text| note(text));
        Design::from_scenario(document.value()).overridden(args.overrides())
    };
    design.map_err(|error| vec![error])
}

/// How many cells of an application are checked against its trial runs before the sweep begins.
const MOST_CHECKED: usize = 1_000;

/// Calls something that runs the application, until the user interrupts it.
fn interruptible(work: &mut dyn FnMut() -> Result<(), ScenarioError>) -> Result<(), CliError> {
    let result = activity::cancellable(Some(interrupt::stop_flag()), work);
    if interrupt::stop_flag().load(Ordering::Relaxed) {
        return Err(CliError::new(Exit::Interrupted, "interrupted before the first run"));
    }
    Ok(result?)
}

fn complete_application(
    suite: &SuiteArgs,
    args: &Args,
    design: &mut Design,
    runners: &[&dyn Runner],
    console: &Console,
) -> Result<(), CliError> {
    let saved = args.baseline.clone().or((!args.force).then(|| args.folder(design).join(CELLS)));
    let earlier = saved.as_ref().and_then(|file| Results::load(file).ok()).map(|it| it.header.design);
    if let Some((file, earlier)) = saved.zip(earlier.as_ref())
        && earlier.application.is_none()
        && earlier.vary == design.clone().with_probabilities(runners).vary
    {
        console.print_note(&format!(
            "{} has no metrics from the traffic, so this sweep measures none either; to get them, use --force \
                without --baseline",
            file.display()
        ));
        if args.seeds.is_none() {
            design.seeds[1] = args.from.saturating_add(earlier.seeds[1] - earlier.seeds[0]);
        }
        return Ok(());
    }
    measure_traffic(design, &|| {
        load(suite, args, &|_| ()).map(|it| it.scenario).map_err(|mut all| all.swap_remove(0))
    })?;
    if args.varies_nothing(design) {
        design.application.iter_mut().for_each(|grid| grid.one_at_a_time = true);
    }
    if design.application.as_ref().is_some_and(|grid| keeps_faults(grid, &design.scenario)) {
        console.print_note("every cell also has the faults that the file states");
    }
    match earlier
        .filter(|it| it.is_one_at_a_time() && it.vary.iter().take_while(|axis| axis.points.len() == 1).eq(&design.vary))
    {
        _ if !design.is_one_at_a_time() => {}
        // The grid stays comparable if the application has gained a dependency.
        Some(earlier) => design.vary = earlier.vary,
        None => interruptible(&mut || vary_dependencies(design, runners, interrupt::stop_flag()))?,
    }
    Ok(())
}
