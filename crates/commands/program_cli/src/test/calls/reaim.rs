//! Aims the stored case of a broken call at the project as it is now.
//!
//! The case contains what its step did without faults when it was found. After a change of the code, a comparison with
//! that would report a removed statement as lost work. So the reference run is made again.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use seedstorm_application::stored;
use seedstorm_kernel::runner::Runner;
use seedstorm_kernel::scenario::{Scenario, ScenarioError};
use seedstorm_model::fault::{Fault, FaultEntry, FaultPlan};
use seedstorm_oracle::comparison::Comparison;
use seedstorm_oracle::experiment::{Course, Experiment, Procedure, Stepping};
use seedstorm_oracle::reference::Reference;
use seedstorm_oracle::script::Script;
use seedstorm_oracle::stored::{Gone, aim};

use super::runs::{Halt, Runs};
use super::trunk::Trunk;
use super::walk::record;

/// The result of [`reaim`].
pub(crate) enum Reaimed {
    /// The run that breaks the same call now, and a note for each route that has been renamed.
    Aimed(Box<(Scenario, FaultPlan)>, Vec<String>),
    /// There is no such run.
    Gone(Gone),
    /// `stop` was set.
    Stopped,
}

impl From<Halt> for Reaimed {
    fn from(halt: Halt) -> Self {
        match halt {
            Halt::Stopped => Self::Stopped,
            Halt::Failed(why) => Self::Gone(Gone::Reference(why)),
        }
    }
}

/// A script with what it may leave now. The cells that were not compared stay so, because their values vary.
fn with_new_controls(
    trunk: &mut Trunk<'_>,
    (experiment, entry): (&Experiment, &FaultEntry),
    script: &Script,
) -> Result<Script, Halt> {
    trunk.go_to(0)?;
    let mut play = |script| {
        let control = Experiment { control: Some(Course::default()), rule: None, ..experiment.with_script(script) };
        trunk.branch(0, control, entry).map(|run| run.played().cloned())
    };
    let why = |_| Halt::Failed(format!("the data after {} cannot be compared any more", experiment.route));
    let mut expected = script.controls(&mut play)?.map_err(why)?.expected;
    script.expected.iter().for_each(|stored| expected.keep_columns_of(stored));
    expected.is_invisible = script.expected.as_ref().is_some_and(|stored| stored.is_invisible);
    Ok(Script { expected: Some(expected), ..script.clone() })
}

/// Replaces the numbers and the usual results in an experiment and its fault. Returns the new reference run.
pub(super) fn renew(
    trunk: &mut Trunk<'_>,
    experiment: &mut Experiment,
    entry: &mut FaultEntry,
) -> Result<Arc<Reference>, Reaimed> {
    let reference = record(trunk)?.reference;
    if let Fault::Request(fault) = &mut entry.kind {
        (*experiment, *fault) = aim(&reference, experiment, fault).map_err(Reaimed::Gone)?;
    }
    if let Some(script) = experiment.script() {
        let renewed = with_new_controls(trunk, (experiment, entry), script);
        if let Err(Halt::Failed(_)) = renewed
            && let Some(gone) = experiment.routes().iter().find(|route| !reference.has_route(route))
        {
            return Err(Reaimed::Gone(Gone::Route(gone.to_string())));
        }
        *experiment = experiment.with_script(renewed?);
    }
    if experiment.procedure == Procedure::SendTwice {
        let control = Experiment { control: Some(Course::default()), rule: None, ..experiment.clone() };
        let in_sequence = trunk.branch(0, control, entry)?.comparison().and_then(Comparison::pair);
        let why = || Halt::Failed(format!("{} is too slow or too large to be sent twice", experiment.route));
        experiment.usual.in_sequence = Some(in_sequence.ok_or_else(why)?);
    }
    Ok(reference)
}

/// Makes a reference run of a completed scenario, and aims its broken call anew. Other scenarios stay as they are.
///
/// # Errors
/// The settings are invalid.
pub(crate) fn reaim(
    runner: &dyn Runner,
    scenario: &Scenario,
    plan: &FaultPlan,
    stop: &AtomicBool,
) -> Result<Reaimed, ScenarioError> {
    let (mut scenario, mut plan, mut notes) = (scenario.clone(), plan.clone(), Vec::new());
    if stored::is_stepped(&scenario)
        && let Some(mut stepping) = stored::read(&scenario.params)?.stepping
        && let Some(mut experiment) = stepping.experiment.take()
        && let Some(index) = plan.timeline.iter().position(|entry| entry.kind.request().is_some())
    {
        let mut trunk = Trunk::new(Runs::new(runner, &scenario, &plan, Stepping::clone(&stepping), stop)?);
        let (entry, routes) = (&mut plan.timeline[index], experiment.routes());
        match renew(&mut trunk, &mut experiment, entry) {
            Ok(reference) => experiment.withhold_credentials(reference.record()),
            Err(end) => return Ok(end),
        }
        for (old, new) in routes.iter().zip(experiment.routes()).filter(|(old, new)| *old != new) {
            notes.push(format!("no test sends `{old}` any more, so it has used `{new}`, which makes the same calls"));
        }
        scenario.faults.timeline.iter_mut().filter(|it| it.id == entry.id).for_each(|it| it.kind = entry.kind.clone());
        stepping.experiment = Some(experiment);
        stored::edit(&mut scenario.params, |settings| settings.stepping = Some(stepping))?;
    }
    Ok(Reaimed::Aimed(Box::new((scenario, plan)), notes))
}
