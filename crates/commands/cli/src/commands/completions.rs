//! `completions`: prints completion scripts for shells.

use std::collections::BTreeSet;

use clap::builder::PossibleValuesParser;
use clap_complete::Shell;

use crate::sweep::sample::measures;
use crate::terminal::console::Console;
use crate::terminal::exit::Exit;
use crate::terminal::shell::program_name;
use seedstorm_base::rng::Seed;
use seedstorm_base::time::Time;
use seedstorm_campaign::runner::{RunOptions, Runner, prepare};
use seedstorm_campaign::shipped;
use seedstorm_history::checker::HistoryModel;
use seedstorm_kernel::scenario::Document;

/// Print a shell completion script
///
/// For bash: {program} completions bash > ~/.local/share/bash-completion/completions/{program}
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Shell to print the script for
    shell: Shell,
}

pub(crate) fn execute(args: &Args, command: clap::Command, runners: &[&dyn Runner], console: &mut Console) -> Exit {
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut with_names(command, runners), program_name(), &mut script);
    console.write_stdout(&String::from_utf8_lossy(&script));
    Exit::Holds
}

/// Gives the arguments that take a name the names that this program knows.
fn with_names(command: clap::Command, runners: &[&dyn Runner]) -> clap::Command {
    let protocols: BTreeSet<&str> = runners.iter().map(|runner| runner.name()).collect();
    let bugs = runners.iter().flat_map(|runner| runner.bugs()).map(|bug| bug.name).collect();
    let models = HistoryModel::all().map(|(name, _)| name).collect();
    let metrics = runners.iter().filter_map(|runner| metrics(*runner)).flatten().collect();
    let pages = shipped::page_names().collect();
    command.mut_subcommands(|command| {
        command.mut_args(|arg| {
            let names: &BTreeSet<&'static str> = match arg.get_id().as_str() {
                "protocol" => &protocols,
                "bug" => &bugs,
                "model" => &models,
                "metrics" => &metrics,
                "page" => &pages,
                _ => return arg,
            };
            if names.is_empty() { arg } else { arg.value_parser(PossibleValuesParser::new(names.iter().copied())) }
        })
    })
}

/// What a protocol measures. The first instant of a run tells.
fn metrics(runner: &dyn Runner) -> Option<Vec<&'static str>> {
    let shortest = serde_json::json!({ "seedstorm": 1, "protocol": runner.name() }).to_string();
    let text = shipped::text(&format!("scenarios/{}/default.json", runner.name())).unwrap_or(&shortest);
    let (scenario, plan) = prepare(runner, &Document::parse(text).ok()?, Seed(0)).ok()?;
    let run = runner.run(&scenario, plan, RunOptions { until: Some(Time::ZERO), ..RunOptions::default() }).ok()?;
    Some(measures(&run.outcome).iter().map(|measure| measure.name).collect())
}
