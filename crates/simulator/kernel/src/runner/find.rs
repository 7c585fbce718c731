//! Finds the protocol of a scenario among those that a program has.

use seedstorm_model::process::ClusterLayout;

use super::{KERNEL_PROPERTIES, Runner};
use crate::scenario::{Document, ProtocolNames, Scenario, ScenarioError};

/// Checks a whole scenario file, and returns its protocol.
///
/// # Errors
/// The file is invalid.
pub fn runner_for<'e>(runners: &[&'e dyn Runner], document: &Document) -> Result<&'e dyn Runner, ScenarioError> {
    if let Some(why) = absent_engine(runners, document) {
        return Err(document.add_place(ScenarioError::new("protocol", why)));
    }
    let mut found = None;
    let mut check = |scenario: &Scenario, _: &ClusterLayout| {
        let runner = runner_named(runners, &scenario.protocol)?;
        found = Some(runner);
        runner.check(scenario)
    };
    with_known(runners, |known| document.check(known, &mut check))?;
    found.ok_or_else(|| ScenarioError::new("protocol", "there is no protocol to run"))
}

/// Calls `check` with the names that scenarios of these protocols may use.
pub(super) fn with_known<T>(runners: &[&dyn Runner], check: impl FnOnce(&[ProtocolNames<'_>]) -> T) -> T {
    let names: Vec<(Vec<&str>, Vec<&str>)> = runners
        .iter()
        .map(|runner| {
            let bugs = runner.bugs().iter().map(|bug| bug.name).collect();
            let own = runner.properties();
            let properties = own.iter().chain(KERNEL_PROPERTIES).map(|info| info.name).collect();
            (bugs, properties)
        })
        .collect();
    let known: Vec<ProtocolNames<'_>> = runners
        .iter()
        .zip(&names)
        .map(|(runner, (bugs, properties))| ProtocolNames {
            protocol: runner.name(),
            groups: runner.groups(),
            bugs,
            properties,
        })
        .collect();
    check(&known)
}

/// The protocol with this name.
///
/// # Errors
/// There is none.
pub fn runner_named<'e>(runners: &[&'e dyn Runner], name: &str) -> Result<&'e dyn Runner, ScenarioError> {
    let found = runners.iter().find(|runner| runner.name() == name);
    found.copied().ok_or_else(|| {
        let message =
            if OF_PROGRAMS.contains(&name) { NEEDS.to_owned() } else { format!("there is no protocol {name:?}") };
        ScenarioError::new("protocol", message)
    })
}

/// The name of the protocol that runs applications and clusters of unmodified binaries.
pub const PROGRAM: &str = "program";

/// The protocols that run unmodified binaries, and what to do in a program that lacks them.
const OF_PROGRAMS: [&str; 2] = [PROGRAM, "maelstrom"];
const NEEDS: &str = "unmodified binaries need 64-bit x86 Linux and seedstorm's feature `programs`, so run this with the \
                     `seedstorm` command on such a machine, VM or CI job, or test a state machine or a tokio service instead";

/// Why none of these protocols can run a valid scenario, if its engine is not there.
#[must_use]
pub fn absent_engine(runners: &[&dyn Runner], document: &Document) -> Option<&'static str> {
    let name = document.protocol()?;
    let is_absent = OF_PROGRAMS.contains(&name) && runners.iter().all(|runner| runner.name() != name);
    is_absent.then_some(NEEDS)
}
