//! Compares a branch of one test with a whole seed, and with a branch that plays its prefix back.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::error::Error;
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::{fs, thread};

use seedstorm_application::lifecycle::Lifecycle;
use seedstorm_base::rng::Seed;
use seedstorm_compose::POSTGRES_SCRIPT;
use seedstorm_kernel::runner::live::{LiveRun, RunSnapshot};
use seedstorm_kernel::runner::{RunOptions, prepare};
use seedstorm_kernel::scenario::{Document, Scenario};
use seedstorm_model::fault::FaultPlan;
use seedstorm_program::RUNNER;

use crate::gate::{memory, processor_time};
use crate::workloads::ROOT;

type Result<T, E = Box<dyn Error>> = std::result::Result<T, E>;

/// The numbers of tests, and the megabytes of rows in the database.
const SIZES: [&str; 3] = ["50", "400", "50:180"];
const REQUESTS_PER_TEST: u32 = 3;
/// The walk through the suite branches once in this many tests.
const BRANCH_EVERY: u32 = 10;
/// How often a short measurement is repeated.
const ROUNDS: u32 = 10;

/// Writes the application into a directory, and returns its run without faults.
fn application(directory: &Path, tests: u32, megabytes: u32) -> Result<(Scenario, FaultPlan)> {
    for name in ["compose.yaml", "api.py", "worker.py", "rows.sh", "test_orders.py"] {
        fs::copy(format!("{ROOT}/crates/applications/program/benches/seeds/suite/{name}"), directory.join(name))?;
    }
    fs::write(directory.join(POSTGRES_SCRIPT.0), POSTGRES_SCRIPT.1)?;
    let sizes = [("TESTS", tests), ("MEGABYTES", megabytes)].map(|(name, size)| (name.to_owned(), size.to_string()));
    let translation =
        seedstorm_compose::translate(&[directory.join("compose.yaml")], &serde_json::Map::new(), BTreeMap::from(sizes));
    let scenario = translation.map_err(|errors| format!("{errors:?}"))?.scenario;
    Ok(prepare(RUNNER, &Document::parse(&scenario.to_string())?, Seed(0))?)
}

/// Runs until the suite has begun this many more requests.
fn advance(run: &mut dyn LiveRun, requests: u32) -> Result<()> {
    let (begun, was_waiting) = (Cell::new(0), Cell::new(true));
    let is_there = |driver: &dyn std::any::Any| {
        let is_waiting = driver.downcast_ref().is_some_and(Lifecycle::is_test_waiting);
        begun.set(begun.get() + u32::from(!was_waiting.replace(is_waiting) && is_waiting));
        begun.get() == requests
    };
    if run.run_until(&is_there, &AtomicBool::new(false))? { Ok(()) } else { Err("the suite has ended early".into()) }
}

fn one_test_from(snapshot: &dyn RunSnapshot) -> Result<Box<dyn LiveRun>> {
    let mut branch = snapshot.resume()?;
    advance(&mut *branch, REQUESTS_PER_TEST)?;
    Ok(branch)
}

/// The mean processor time of `act` in milliseconds, including the time to drop its result.
fn cost<T>(rounds: u32, mut act: impl FnMut() -> Result<T>) -> Result<f64> {
    let before = processor_time("self");
    (0..rounds).try_for_each(|_| act().map(drop))?;
    Ok((processor_time("self") - before) * 1e3 / f64::from(rounds))
}

/// Measures one size. The measured branch is the last test but one, so its prefix is nearly the whole suite.
fn row(size: &str) -> Result<String> {
    let (tests, megabytes) = size.split_once(':').unwrap_or((size, "0"));
    let (Ok(tests @ 3..), Ok(megabytes)) = (tests.parse::<u32>(), megabytes.parse()) else {
        return Err("write a number of tests, at least 3, and optionally megabytes of rows, such as 50:180".into());
    };
    let directory = tempfile::tempdir()?;
    let (scenario, plan) = application(directory.path(), tests, megabytes)?;
    let (mut trunk, mut mebibytes) = (RUNNER.start(&scenario, plan.clone(), false)?, 0);
    advance(&mut *trunk, 1)?;
    for remaining in (0..tests - 2).rev() {
        advance(&mut *trunk, REQUESTS_PER_TEST)?;
        if remaining.is_multiple_of(BRANCH_EVERY) {
            let snapshot = trunk.snapshot()?;
            let _branch = one_test_from(&*snapshot)?;
            mebibytes = mebibytes.max(memory("self") >> 10);
        }
    }
    let taking = cost(ROUNDS, || Ok(trunk.snapshot()?))?;
    let snapshot = trunk.snapshot()?;
    let branch = cost(ROUNDS, || one_test_from(&*snapshot))?;
    let (begins, ends) = (Some(trunk.now()), Some(one_test_from(&*snapshot)?.now()));
    if let Some(violation) = trunk.finish()?.violation {
        return Err(format!("the suite has failed: {violation:?}").into());
    }
    let run = |shared_until, until| -> Result<_> {
        Ok(RUNNER.run(&scenario, plan.clone(), RunOptions { shared_until, until, ..RunOptions::default() })?)
    };
    let seed = cost(2, || run(None, None))?;
    // This run takes the snapshots up to which the next ones play back.
    run(begins, None)?;
    let playback = cost(ROUNDS, || run(begins, ends))?;
    Ok(format!(
        "| {tests} | {megabytes} MB | {taking:.0} ms | {branch:.0} ms | {seed:.0} ms | {:.3} | {playback:.0} ms | \
         {:.2} | {mebibytes} MiB |",
        branch / seed,
        branch / playback
    ))
}

pub(crate) fn print(sizes: Vec<String>) -> Result<(), String> {
    println!("| tests | rows | snapshot | branch | seed | branch / seed | playback | branch / playback | memory |");
    println!("|--:|--:|--:|--:|--:|--:|--:|--:|--:|");
    for size in if sizes.is_empty() { SIZES.map(str::to_owned).to_vec() } else { sizes } {
        // The snapshots of a boot are freed when their thread ends.
        let measuring = thread::spawn(move || row(&size).map_err(|why| format!("{size}: {why}")));
        println!("{}", measuring.join().expect("it does not panic")?);
        RUNNER.take_slowdowns().iter().for_each(|note| eprintln!("note: {note}"));
    }
    Ok(())
}
