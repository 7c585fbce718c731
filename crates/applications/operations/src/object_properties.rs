//! The properties of a queue, a lock and a counter, apart from `durable`.

use seedstorm_base::time::Time;
use seedstorm_history::operations::History;
use seedstorm_kv::kv::{Op, Reply};
use seedstorm_model::process::{ClusterLayout, Process};
use seedstorm_model::property::{Evaluation, Property};

use crate::object_checks::{ObjectPromise, Rule};
use crate::property::Judged;

/// The fact that a client has returned the position of a message.
pub const HAS_POSITIONS: &str = "queue_has_positions";

/// Defines the property of a [`Rule`], with its name, what it claims, and the fact that it needs.
macro_rules! property {
    ($rule:ident, $name:literal, $about:literal, $fact:expr) => {
        #[doc = concat!("The property that ", $about, ".")]
        #[derive(Clone, Debug)]
        pub struct $rule(Option<ObjectPromise>);

        impl<P: Process<Op = Op, Reply = Reply, Config: Judged>> Property<P> for $rule {
            const NAME: &'static str = $name;
            const ABOUT: &'static str = $about;
            const NEEDS_FACT: &'static str = $fact;

            fn applies(config: &P::Config) -> bool {
                config.judgement().object.is_some_and(|promise| Rule::$rule.applies(promise))
            }

            fn new(config: &P::Config, _: &ClusterLayout) -> Self {
                Self(config.judgement().object.filter(|&promise| Rule::$rule.applies(promise)))
            }

            fn on_history(&mut self, now: Time, history: &History<Op, Reply>) -> (Time, Evaluation) {
                self.0.map_or((now, Evaluation::Skip), |promise| Rule::$rule.check(promise, now, history))
            }
        }
    };
}

property!(NoInventedMessages, "no_invented_messages", "a queue delivers only messages that were enqueued", "");
property!(ExactlyOnce, "exactly_once", "a queue delivers no message twice", "");
property!(Ordered, "ordered", "a queue delivers its messages in the order of their enqueues", "");
property!(Positions, "positions", "each position of a queue has one message", HAS_POSITIONS);
property!(Exclusive, "exclusive", "no two clients hold a lock at once, or not within their leases", "");
property!(Fenced, "fenced", "each holder of a lock gets a larger token than the earlier ones", "");
property!(CounterBounds, "counter_bounds", "a counter has all acknowledged additions, and none twice", "");
