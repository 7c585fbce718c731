//! The page of `play`: that of a run, with controls.

use std::collections::BTreeSet;

use super::board::{Board, Played};
use super::fault_list;
use crate::pipeline::run_page::{self, Extras};
use crate::pipeline::run_request::RunRequest;
use crate::report::html::{Escaped, filled};
use crate::report::run::page::Controls;
use crate::report::run::setup::RunSetup;
use crate::report::run::verdict::run_verdict;
use crate::terminal::error::CliError;
use crate::terminal::interrupt;

/// `source` names what the user has opened.
pub(super) fn html(board: &Board<'_>, source: &str) -> Result<String, CliError> {
    let (runner, Played { position, scenario, plan, outcome, .. }) = (board.runner, &board.now);
    let (request, stop) = (RunRequest { runner, scenario, plan }, interrupt::stop_flag());
    let run = RunSetup { runner, scenario, plan, seed: Some(position.seed), source, open: &BTreeSet::new() };
    let controls = Controls {
        html: &panel(board, &fault_list::html(&board.now, &request.names())),
        style: include_str!("page/play.css"),
        script: concat!(include_str!("page/controls.js"), include_str!("page/play.js")),
    };
    let explanation = request.explain(outcome, stop);
    let extras = Extras { explanation: explanation.as_ref(), controls: Some(controls), ..Extras::default() };
    let verdict = run_verdict(&scenario.expect, outcome);
    run_page::page((&run, outcome, &verdict), "", extras, |options| request.run_until(options, stop))
}

fn panel(board: &Board<'_>, faults: &str) -> String {
    let Played { position, outcome, .. } = &board.now;
    let option = |name: &str, about: &str| {
        let selected = if position.scenario.bug.as_deref() == Some(name) { " selected" } else { "" };
        format!("<option title=\"{}\"{selected}>{}</option>", Escaped(about), Escaped(name))
    };
    let parts = [
        ("turn", board.turn().to_string()),
        ("faults", faults.to_owned()),
        ("cannot_undo", (!board.can_undo()).to_string()),
        ("bugs", board.runner.bugs().iter().map(|bug| option(bug.name, bug.about)).collect()),
        ("seed", position.seed.to_string()),
        ("digest", outcome.digest.to_string()),
    ];
    filled(include_str!("page/panel.html"), &parts)
}
