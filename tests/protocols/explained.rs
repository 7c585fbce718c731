//! Runs a seed with an injected bug, and returns the protocol's explanation.

use std::sync::atomic::AtomicBool;

use seedstorm::rng::Seed;
use seedstorm::runner::{RunOptions, Runner, prepare};
use seedstorm::scenario::Document;
use seedstorm::sim::Ending;

/// The sentences and the table as lines of text, or `None` if the run violates no safety property.
pub(crate) fn explained(runner: &dyn Runner, scenario: &str, bug: &str, seed: u64) -> Option<String> {
    let mut document = Document::parse(scenario).unwrap();
    document.inject_bug(bug);
    let (scenario, plan) = prepare(runner, &document, Seed(seed)).unwrap();
    let outcome = runner.run(&scenario, plan.clone(), RunOptions::default()).unwrap().outcome;
    let violation = outcome.violation.filter(|_| outcome.ending == Ending::Safety)?;
    let explanation = runner.typed(&scenario).unwrap().explain(&scenario, &plan, &violation, &AtomicBool::new(false));
    let explanation = explanation.expect("the protocol explains its violations");
    let table = explanation.table().unwrap();
    assert!(table.rows.iter().all(|row| row.len() == table.columns.len()), "{table:?}");
    let sentences = explanation.sentences().iter().map(|sentence| format!("{}\n", sentence.text));
    let rows = [&table.columns].into_iter().chain(&table.rows).map(|row| format!("  {}\n", row.join(" | ")));
    Some(sentences.chain(rows).collect())
}
