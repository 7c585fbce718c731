//! **Enough copies**: a confirmed write is on as many machines as it needs.

use crate::ring::{Fact, Ring, RingConfig};
use seedstorm_base::ids::NodeId;
use seedstorm_model::property::measure::{Measure, Reading};
use seedstorm_model::property::{ClusterLayout, Evaluation, EventContext, Evidence, Property, Time};

/// See the module documentation. It also measures how evenly the keys are spread, and how many move.
#[derive(Debug)]
pub struct EnoughCopies {
    needed: usize,
    /// The part of the ring that each member has.
    shares: Vec<u64>,
    /// Number of copies that there are from the start, and that have moved to other members.
    copies: u64,
    moved: u64,
}

impl Property<Ring> for EnoughCopies {
    const NAME: &'static str = "enough_copies";
    const ABOUT: &'static str =
        "an acknowledged write is stored on as many distinct machines as the write quorum requires";
    const NEEDS_FACT: &'static str = "written";

    fn new(config: &RingConfig, _layout: &ClusterLayout) -> Self {
        let copies = u64::from(config.params.keys) * u64::from(config.params.copies);
        Self { needed: config.params.write as usize, shares: config.shares(), copies, moved: 0 }
    }

    fn on_fact(&mut self, _at: EventContext, fact: &Fact) -> Evaluation {
        match fact {
            Fact::Written { place, by, .. } => {
                let mut machines: Vec<NodeId> = by.clone();
                machines.sort_unstable();
                machines.dedup();
                if machines.len() < self.needed {
                    let evidence = Evidence::new("a confirmed write is on too few machines").value("place", place);
                    return evidence.value("machines", machines).value("needed", self.needed).into();
                }
                Evaluation::Held
            }
            Fact::Arrived { keys } => {
                self.moved += keys;
                Evaluation::Skip
            }
            _ => Evaluation::Skip,
        }
    }

    fn measurements(&self, _now: Time) -> Vec<Measure> {
        // Without the last digits, the squares do not overflow.
        let shares = self.shares.iter().map(|share| u128::from(share >> 24));
        let (sum, squares) =
            shares.clone().fold((0, 0), |(sum, squares), share| (sum + share, squares + share * share));
        let deviation = (squares * self.shares.len() as u128).saturating_sub(sum * sum).isqrt();
        let spread = Reading::TimeShare { part: deviation, whole: sum };
        let moved = Reading::TimeShare { part: self.moved.into(), whole: self.copies.into() };
        vec![
            Measure::new(
                "share_spread",
                "the standard deviation of the members' shares of the ring, divided by their mean",
                spread,
            ),
            Measure::new("moved_copies", "the share of the replicas that moved to other members", moved),
        ]
    }
}
