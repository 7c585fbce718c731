//! A state machine of your own, replicated by Raft: it hands out numbered tickets, each of them once.

use std::process::ExitCode;

use seedstorm::process::{ClientId, RandomSource};
use seedstorm::protocol::Explorable;
use seedstorm::protocol::raft::{Raft, check};
use seedstorm::protocol::replicated::check::Itself;
use seedstorm::protocol::replicated::{Clients, DrawOp, Service, StateMachine};
use seedstorm::runner::ProtocolRunner;

/// The last ticket that was taken.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Tickets(u64);

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Op {
    Take,
    Last,
}

impl StateMachine for Tickets {
    type Op = Op;
    type Answer = u64;

    fn apply(&mut self, op: &Op) -> u64 {
        self.0 += u64::from(*op == Op::Take);
        self.0
    }

    fn read(&self, op: &Op) -> Option<u64> {
        (*op == Op::Last).then_some(self.0)
    }
}

impl DrawOp for Tickets {
    fn draw(_client: ClientId, _n: u64, rng: &mut dyn RandomSource) -> Op {
        if rng.below(4) == 0 { Op::Last } else { Op::Take }
    }

    fn parse(text: &str) -> Result<Op, String> {
        match text {
            "take" => Ok(Op::Take),
            "last" => Ok(Op::Last),
            _ => Err(format!("{text:?} is not an operation; expected \"take\" or \"last\"")),
        }
    }
}

impl Service<Raft<Self>> for Tickets {
    const NAME: &'static str = "tickets";
    const ABOUT: &'static str = "numbered tickets, each of which is taken once";
    const EXPLORABLE: Explorable<Raft<Self>, Self::Checks> = Explorable::YES;
    type Checks = check::AllOf<Itself<Self>>;
    type Workload = Clients<Self>;
}

fn main() -> ExitCode {
    seedstorm::cli::run(&[ProtocolRunner::<Raft<Tickets>>::NEW])
}
