//! Callers that have gone cause no work.

use crate::service::{Fact, Service, ServiceConfig};
use seedstorm_model::process::ClusterLayout;
use seedstorm_model::property::{Evaluation, EventContext, Evidence, Property};

/// Servers neither begin with a request nor ask others about it when its caller has gone. Otherwise, they are busy with
/// work that is of no use to anyone while others wait.
#[derive(Clone, Debug)]
pub struct NoLateWork;

impl Property<Service> for NoLateWork {
    const NAME: &'static str = "no_late_work";
    const ABOUT: &'static str = "servers do no work for callers that have already timed out";
    const NEEDS_FACT: &'static str = "tried";

    fn turned_off_by(config: &ServiceConfig) -> Option<&'static str> {
        (!config.params.deadlines).then_some("deadlines")
    }

    fn new(_: &ServiceConfig, _: &ClusterLayout) -> Self {
        Self
    }

    fn runs_if_disabled(&self) -> bool {
        false
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        let (kind, until, of) = match *fact {
            Fact::Began(of) => ("a server begins with a request whose caller has gone", of.now, of),
            Fact::Tried { left, of, .. } => {
                ("a caller waits for an answer when nobody waits for its own", of.now + left, of)
            }
            _ => return Evaluation::Skip,
        };
        if until <= of.came + of.left {
            return Evaluation::Held;
        }
        Evidence::new(kind).node(at.node).value("until", until).value("waited for until", of.came + of.left).into()
    }
}
