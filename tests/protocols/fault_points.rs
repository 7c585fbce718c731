//! Fault points in a state machine: how they are counted, required and shrunk.

use seedstorm::campaign::Check;
use seedstorm::process::{Io, Never, NodeId, Process, Ratio, SingleValueDisk, Span};
use seedstorm::protocol::{ParamError, Protocol, Setup};
use seedstorm::runner::ProtocolRunner;
use seedstorm::scenario::Document;
use seedstorm::workload::{NoClients, NoParams};

use crate::shrink::first_failure_shrunk;

/// Passes four points ten times a second, and fails if two certain ones are hit together.
#[derive(Debug)]
struct Flusher;

impl Process for Flusher {
    type Config = ();
    type Msg = Never;
    type Timer = ();
    type Disk = SingleValueDisk<()>;
    type Op = ();
    type Reply = ();
    type Fact = Never;

    fn boot(_: &Self::Disk, io: &mut Io<'_, Self>) -> Self {
        io.arm((), Span::ms(100));
        Self
    }

    fn on_message(&mut self, _: NodeId, _: Never, _: &mut Io<'_, Self>) {}

    fn on_timer(&mut self, (): (), io: &mut Io<'_, Self>) {
        let points = [("harmless", "90%"), ("rare", "1/1000000"), ("flush early", "50%"), ("short write", "50%")];
        if let [_, _, true, true] = points.map(|(name, odds)| io.maybe(name, odds)) {
            io.refuse("half of a record is on the disk");
        }
        io.arm((), Span::ms(100));
    }
}

impl Protocol for Flusher {
    type Node = Self;
    type Checks = ();
    type Workload = NoClients;
    type Params = NoParams;

    const NAME: &'static str = "flusher";
    const ABOUT: &'static str = "has fault points";

    fn config(_: &Setup<'_, NoParams>) -> Result<(), ParamError> {
        Ok(())
    }
}

fn scenario(points: &str) -> String {
    format!(
        r#"{{ "seedstorm": 1, "protocol": "flusher", "nodes": 1, "faults": {{ "points": {{ {points} }} }},
              "run_for": "1099ms", "settle": "10s" }}"#
    )
}

#[test]
fn a_campaign_counts_points_until_the_heal_and_misses_those_that_the_scenario_names() {
    let document = Document::parse(&scenario(r#""short write": "0%", "harmless": "100%", "flush late": "5%""#));
    let check = Check::new(ProtocolRunner::<Flusher>::NEW, document.unwrap()).unwrap();
    let tally = check.tally(200);
    let counts = ["harmless", "rare", "short write"].map(|name| [tally.points[name].reached, tally.points[name].hit]);
    assert_eq!((tally.failures(), counts), (0, [[2_000, 2_000], [2_000, 0], [2_000, 0]]));
    let missing: Vec<String> = check.missing(&tally).iter().map(ToString::to_string).collect();
    assert_eq!(missing, [r#"the fault point "flush late" was never reached; does the code have one of this name?"#]);
}

#[test]
fn shrinking_switches_off_the_points_that_are_not_needed() {
    let shrunk = first_failure_shrunk::<Flusher>(&scenario(r#""harmless": "100%""#));
    assert_eq!(shrunk.scenario.faults.points, [("harmless".to_owned(), Ratio::NEVER)].into());
    assert!(shrunk.why.starts_with(r#"2 fault points ("flush early", "short write") are needed"#), "{}", shrunk.why);
}
