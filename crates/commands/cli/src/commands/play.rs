//! `play`: shows a run in the browser, and repeats it with each fault that the user adds or removes.

#[cfg(feature = "play")]
pub mod action;
#[cfg(feature = "play")]
pub mod board;
#[cfg(feature = "play")]
mod edits;
#[cfg(feature = "play")]
mod fault_list;
#[cfg(feature = "play")]
mod page;
#[cfg(feature = "play")]
mod server;
#[cfg(feature = "play")]
mod start;

use std::path::PathBuf;

use crate::options::scenario_args::ScenarioArgs;
use crate::terminal::console::Console;
use crate::terminal::error::CliError;
use crate::terminal::exit::Exit;
use seedstorm_base::rng::Seed;
use seedstorm_campaign::runner::Runner;

/// {play} Break a cluster by hand in the browser, and keep the result as a test
///
/// At any instant of a run you can crash, pause or isolate a node, cut a link, and drop or delay a message. The past
/// stays the same, and the run goes on from there. "Save" writes a scenario for `run` and `gate`.
///
/// {scenarios:The name of a protocol, such as {protocol}, starts with clients and without faults. }The page is served
/// on this machine only, until you press Ctrl-C.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Scenario file or reproducer{scenarios:, or a protocol or a built-in scenario such as {protocol}}
    #[arg(value_name = "SCENARIO")]
    scenario: PathBuf,
    /// Seed of the first run [default: 0]
    #[arg(long, value_name = "SEED")]
    seed: Option<Seed>,
    #[command(flatten)]
    changes: ScenarioArgs,
    /// Listen on this port, such as one that SSH forwards [default: any free port]
    #[arg(long, value_name = "PORT")]
    port: Option<u16>,
    /// Only print the address, and start no browser
    #[arg(long)]
    no_open: bool,
}

#[cfg(not(feature = "play"))]
pub(crate) fn execute(_: &Args, _: &[&dyn Runner], _: &mut Console) -> Result<Exit, CliError> {
    Err(CliError::needs_feature("`play`", "play"))
}

#[cfg(feature = "play")]
pub(crate) fn execute(args: &Args, runners: &[&dyn Runner], console: &mut Console) -> Result<Exit, CliError> {
    use server::{Answer, Call};

    let (mut board, source) = start::board(args, runners, console)?;
    let server = server::Server::listen(args.port.unwrap_or(0))?;
    console.print(&format!("play at {}\nCtrl-C ends it\n", server.address()));
    if !args.no_open && open::that_detached(server.address()).is_err() {
        console.print_note("no browser could be started; open this address in one");
    }
    server.serve(crate::terminal::interrupt::stop_flag(), &mut |call| match call {
        Call::Show => page::html(&board, &source).map(Answer::Page),
        Call::Change(change) => {
            board.check_turn(change.turn)?;
            board.apply(change.action)?;
            page::html(&board, &source).map(Answer::Page)
        }
        Call::Save(turn) => {
            board.check_turn(turn)?;
            let saved = board.save(std::path::Path::new(""))?;
            console.print(&format!("saved {}\n  {}\n  {}\n", saved.file, saved.run, saved.gate));
            Ok(Answer::Saved(saved))
        }
    });
    Ok(Exit::Holds)
}
