//! A replicated machine as a protocol of its own.

use std::fmt;
use std::marker::PhantomData;

use super::{Reply, StateMachine};
use seedstorm_base::ids::ClientId;
use seedstorm_base::json;
use seedstorm_base::rng::RandomSource;
use seedstorm_model::process::Process;
use seedstorm_model::property::Properties;
use seedstorm_model::protocol::{BugInfo, Explorable};
use seedstorm_model::workload::{NoParams, Outcome, Workload};

/// Makes a protocol of a machine and the nodes `P` that replicate it, such as `Raft<Self>`.
pub trait Service<P: Process>: StateMachine {
    /// [`Protocol::NAME`](seedstorm_model::protocol::Protocol::NAME).
    const NAME: &'static str;
    /// [`Protocol::ABOUT`](seedstorm_model::protocol::Protocol::ABOUT).
    const ABOUT: &'static str;
    /// [`Protocol::BUGS`](seedstorm_model::protocol::Protocol::BUGS): those of the nodes, of the machine, or of both.
    const BUGS: &'static [BugInfo] = &[];
    /// [`Protocol::EXPLORABLE`](seedstorm_model::protocol::Protocol::EXPLORABLE).
    const EXPLORABLE: Explorable<P, Self::Checks> = Explorable::NO;
    /// The invariants.
    type Checks: Properties<P>;
    /// What clients request; [`Clients`] if the machine draws its operations itself.
    type Workload: Workload<P>;

    /// The schema of the workload's settings. By default, it is derived from the default values.
    #[must_use]
    fn workload_schema() -> serde_json::Value {
        json::schema_by_example(&<Self::Workload as Workload<P>>::Params::default())
    }
}

/// A machine that draws and reads its operations itself.
pub trait DrawOp: StateMachine {
    /// The `n`-th operation of a client. All randomness comes from `rng`.
    fn draw(client: ClientId, n: u64, rng: &mut dyn RandomSource) -> Self::Op;

    /// An operation from the script of a scenario.
    ///
    /// # Errors
    /// What is wrong with the text, and what was expected.
    fn parse(text: &str) -> Result<Self::Op, String>;
}

/// Clients of a machine that [draws its operations itself](DrawOp).
#[derive(Clone, Copy)]
pub struct Clients<M>(PhantomData<M>);

impl<M> fmt::Debug for Clients<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Clients")
    }
}

impl<M: DrawOp, P: Process<Op: From<M::Op>, Reply = Reply<M::Answer>>> Workload<P> for Clients<M> {
    type Params = NoParams;

    fn new(_params: &NoParams) -> Self {
        Self(PhantomData)
    }

    fn op(&self, client: ClientId, n: u64, rng: &mut dyn RandomSource) -> Option<P::Op> {
        Some(M::draw(client, n, rng).into())
    }

    fn parse(text: &str) -> Result<P::Op, String> {
        M::parse(text).map(P::Op::from)
    }

    fn outcome(_op: &P::Op, reply: &P::Reply) -> Outcome {
        reply.outcome()
    }

    /// Sessions make every attempt repeatable.
    fn idempotent(_op: &P::Op) -> bool {
        true
    }
}
