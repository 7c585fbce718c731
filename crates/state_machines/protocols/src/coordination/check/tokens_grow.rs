//! **Tokens grow**: a fenced store never takes a write with an older token after one with a newer token (Kleppmann,
//! "How to do distributed locking", 2016).

use crate::coordination::{Coordination, CoordinationConfig, Fact, Revision, UserFact};
use seedstorm_model::property::{ClusterLayout, Evaluation, EventContext, Evidence, Property};

/// The newest token that the store has taken.
#[derive(Debug)]
pub struct TokensGrow(Revision);

impl Property<Coordination> for TokensGrow {
    const NAME: &'static str = "tokens_grow";
    const ABOUT: &'static str =
        "a fenced store accepts no write with an older fencing token after a write with a newer one";
    const NEEDS_FACT: &'static str = "stored";

    fn applies(config: &CoordinationConfig) -> bool {
        config.has("worker")
    }

    fn turned_off_by(config: &CoordinationConfig) -> Option<&'static str> {
        (!config.params.fenced).then_some("fenced")
    }

    fn new(_config: &CoordinationConfig, _layout: &ClusterLayout) -> Self {
        Self(0)
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        let Fact::User(UserFact::Stored { token, .. }) = *fact else { return Evaluation::Skip };
        if token < self.0 {
            let evidence = Evidence::new("a store took an old token").node(at.node);
            return evidence.value("newest", self.0).value("taken", token).into();
        }
        self.0 = token;
        Evaluation::Held
    }
}
