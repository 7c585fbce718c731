//! Finds the first system call in which two runs of one plan differ.

use seedstorm_kernel::runner::{FirstDifference, RunOptions, Runner};
use seedstorm_kernel::scenario::Scenario;
use seedstorm_model::fault::FaultPlan;

use crate::context::restarts::Schedule;
use crate::context::{RecordedCall, RunContext};
use crate::prepare::run::short_turns_from;
use crate::world::excerpt;

/// Runs a plan twice, the second time without shortcuts, and compares the system calls.
pub(crate) fn first_call(runner: &dyn Runner, scenario: &Scenario, plan: &FaultPlan) -> Option<FirstDifference> {
    let record = |is_plain: bool| {
        let restart_schedule = Schedule::of(scenario, plan);
        let context = RunContext {
            short_turns_from: short_turns_from(plan),
            boot_ends: plan.boot.map(|boot| boot.until.0),
            is_plain,
            restart_schedule,
            calls: Some(Vec::new()),
            ..RunContext::default()
        };
        let (_, context) = context.enter(|| runner.run(scenario, plan.clone(), RunOptions::default()));
        (context.calls.unwrap_or_default(), context.credentials)
    };
    let mut runs = [record(false), record(true)];
    let [(first, _), (second, _)] = &runs;
    let index = (0..first.len().max(second.len())).find(|&index| first.get(index) != second.get(index))?;
    for (calls, credentials) in &mut runs {
        if let Some(call) = calls.get_mut(index) {
            credentials.hide(&mut call.text);
        }
    }
    let [(first, _), (second, _)] = &runs;
    let both: [Option<&RecordedCall>; 2] = [first.get(index), second.get(index)];
    let at = both.iter().flatten().map(|call| call.at).min()?;
    let happened = match both {
        [Some(first), Some(second)] if first.text == second.text => {
            [first, second].map(|call| format!("{}, at {}", excerpt(&call.text, 0), call.at))
        }
        [Some(first), Some(second)] => {
            let common = first.text.chars().zip(second.text.chars()).take_while(|(one, other)| one == other).count();
            [first, second].map(|call| excerpt(&call.text, common))
        }
        _ => both.map(|call| call.map_or("nothing".to_owned(), |call| excerpt(&call.text, 0))),
    };
    Some(FirstDifference { event: index as u64 + 1, at, happened })
}
