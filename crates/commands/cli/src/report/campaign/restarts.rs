//! The entries about services that have exited, and that their restart policy has started again.

use super::entry::{Content, Entry, Kind};
use super::findings::add_rows;
use super::text::how_often;
use crate::report::restarts;
use crate::report::run::first_screen::REPLAY_IT;
use crate::report::terminal::TextReport;
use seedstorm_campaign::campaign::{RestartExample, RestartWarning, ScenarioResults};

/// One entry for each service.
pub(super) fn entries(scenario: &ScenarioResults) -> impl Iterator<Item = Entry<'_>> {
    scenario.tally.restarts.iter().map(|RestartWarning { service, exits, runs, branches, reasons, .. }| {
        let runs = format!(" in {}", how_often([*runs, *branches], scenario));
        let mut entry = Entry::remark(Kind::Restart, restarts::summary(service, *exits, &runs));
        for RestartExample { reason, seed, branch, reproducer, replay, .. } in reasons {
            let run = branch.map_or_else(|| format!(" in seed {seed}"), |branch| format!(" in branch {branch}"));
            entry.add_text("exit", restarts::reason(reason, &run));
            entry.rows.extend(replay.iter().map(|command| Content::Command.row(REPLAY_IT, command)));
            entry.rows.extend(reproducer.iter().map(|path| Content::Reproducer.row("reproducer", path)));
        }
        let others = restarts::others(*exits, reasons.iter().map(|example| &example.reason));
        entry.rows.extend(others.map(|text| Content::Text.row("exit", text)));
        entry
    })
}

/// Lays these entries out for a terminal.
pub(super) fn add_warnings(out: &mut TextReport, scenarios: &[ScenarioResults]) {
    for scenario in scenarios {
        let file = if scenarios.len() > 1 { format!("{}: ", scenario.file) } else { String::new() };
        for entry in entries(scenario) {
            out.row_in(entry.kind.style(), entry.kind.word(), &format!("{file}{}", entry.summary));
            add_rows(out, entry.rows.iter().filter(|row| row.content != Content::Reproducer));
        }
    }
}
