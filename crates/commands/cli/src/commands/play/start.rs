//! The run with which `play` begins.

use std::path::{Path, PathBuf};

use super::Args;
use super::board::{Board, Position};
use crate::options::reproducer_input::{Images, load_checked, load_to_run, refuse_unknown};
use crate::pipeline::run_request::RunRequest;
use crate::terminal::console::Console;
use crate::terminal::error::CliError;
use crate::terminal::interrupt;
use crate::terminal::shell::{command, quote};
use seedstorm_base::rng::Seed;
use seedstorm_campaign::campaign::Job;
use seedstorm_campaign::runner::{RunOptions, Runner, runner_for};
use seedstorm_campaign::shipped;
use seedstorm_kernel::scenario::Document;

/// Returns the board, and the name of what the user has opened.
pub(super) fn board<'r>(
    args: &Args,
    runners: &[&'r dyn Runner],
    console: &Console,
) -> Result<(Board<'r>, String), CliError> {
    let path = &args.scenario;
    let is_reproducer = path.is_file() && Document::load(path).is_ok_and(|it| it.value().get("plan").is_some());
    let board = if is_reproducer { of_reproducer(args, runners, console) } else { of_scenario(args, runners, console) };
    Ok((board?, path.display().to_string()))
}

fn of_scenario<'r>(args: &Args, runners: &[&'r dyn Runner], console: &Console) -> Result<Board<'r>, CliError> {
    let document = match shipped::protocol(&args.scenario) {
        Some(protocol) => calm(protocol)?,
        None => args.changes.read(&args.scenario, console)?,
    };
    let instead = format!("run {} --open", quote(&args.scenario.display().to_string()));
    check_applies(runner_for(runners, &document)?, &args.scenario, &instead)?;
    let (runner, document) = args.changes.apply(document, runners, console)?;
    let seed = args.seed.unwrap_or(Seed(0));
    let (scenario, plan) = Job { runner, document }.prepare(seed)?;
    if !scenario.bounds.is_empty() {
        console.print_note("\"bounds\" is left out, also of a saved scenario, because a single run cannot decide them");
    }
    Board::new(runner, Position::of(&scenario, &plan, seed))
}

/// A protocol's scenario for playing, or else its starting scenario without faults.
fn calm(protocol: &str) -> Result<Document, CliError> {
    let [own, start, default] = ["play", "start", "default"].map(|name| PathBuf::from(format!("{protocol}/{name}")));
    let path = [own, start].into_iter().find(|path| shipped::scenario(path).is_some());
    let mut document = shipped::load(&path.unwrap_or(default))?;
    document.value_mut().as_object_mut().and_then(|fields| fields.remove("faults"));
    Ok(document)
}

fn of_reproducer<'r>(args: &Args, runners: &[&'r dyn Runner], console: &Console) -> Result<Board<'r>, CliError> {
    let file = &args.scenario;
    args.changes.check_input("play", file, args.seed.is_some())?;
    let instead = format!("replay {} --open", quote(&file.display().to_string()));
    check_applies(load_checked(file, runners, Images::Recorded)?.1, file, &instead)?;
    refuse_unknown(file, runners)?;
    let (reproducer, runner, _) = load_to_run(file, runners, console)?;
    let (scenario, plan) = (&reproducer.scenario, &reproducer.plan);
    let board = Board::new(runner, Position::of(scenario, plan, reproducer.seed.unwrap_or(Seed(0))))?;
    let recorded = RunRequest { runner, scenario, plan }.run_until(RunOptions::default(), interrupt::stop_flag())?;
    if recorded.outcome.digest != board.now.outcome.digest {
        console.print_warning(&format!(
            "{}: a scenario cannot express all of its plan, so this run differs; `{}` shows the exact one",
            file.display(),
            command(&instead)
        ));
    }
    Ok(board)
}

fn check_applies(runner: &dyn Runner, path: &Path, instead: &str) -> Result<(), CliError> {
    let capabilities = runner.capabilities();
    if !capabilities.has_requests_and_logs && !capabilities.has_opaque_nodes {
        return Ok(());
    }
    Err(CliError::input(format!(
        "{}: `play` is for protocols whose nodes are state machines, not for programs and services; `{}` shows a run \
         of these, and \"faults.timeline\" in a scenario injects faults at chosen times",
        path.display(),
        command(instead)
    )))
}
