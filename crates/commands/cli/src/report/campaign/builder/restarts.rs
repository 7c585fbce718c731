//! The warnings about services that have exited, and that their restart policy has started again.

use super::statistics::how_often;
use crate::report::campaign::entry::Content;
use crate::report::campaign::report::Limit;
use crate::report::restarts;
use crate::report::run::first_screen::REPLAY_IT;
use seedstorm_campaign::campaign::{RestartExample, RestartWarning, ScenarioResults};

/// One warning for each service.
pub(super) fn warnings(scenario: &ScenarioResults) -> impl Iterator<Item = Limit> {
    scenario.tally.restarts.iter().map(|RestartWarning { service, exits, runs, branches, reasons, .. }| {
        let runs = format!(" in {}", how_often([*runs, *branches], scenario));
        let mut warning = Limit::warning("warning", restarts::summary(service, *exits, &runs));
        for RestartExample { reason, seed, branch, reproducer, replay, .. } in reasons {
            let run = branch.map_or_else(|| format!(" in seed {seed}"), |branch| format!(" in branch {branch}"));
            warning.rows.push(Content::Text.row("exit", restarts::reason(reason, &run)));
            warning.rows.extend(replay.iter().map(|command| Content::Command.row(REPLAY_IT, command)));
            warning.rows.extend(reproducer.iter().map(|path| Content::Reproducer.row("reproducer", path)));
        }
        let others = restarts::others(*exits, reasons.iter().map(|example| &example.reason));
        warning.rows.extend(others.map(|text| Content::Text.row("exit", text)));
        warning
    })
}
