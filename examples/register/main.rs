//! A register that is written once, by Paxos: the model that Stateright has as its example `paxos`, with the same
//! states. `benches/explore.sh` compares the two.
//!
//! ```text
//! cargo run --release --example register -- explore examples/register/scenarios/three-clients.json
//! ```

mod protocol;

use std::process::ExitCode;

use protocol::Register;
use seedstorm::runner::ProtocolRunner;

fn main() -> ExitCode {
    seedstorm::cli::run(&[ProtocolRunner::<Register>::NEW])
}
