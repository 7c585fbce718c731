//! What seedstorm learns about a replicated store before it tests it: its answers, and what happens without each node.

mod answers;
mod forms;
mod rehearsal;

pub use answers::{Answers, Sample};
pub use forms::{Answer, Found, Status, VALUE};
pub use rehearsal::{Cut, Harm, Probe, Rehearsal, Step, StepReport, Survey};

/// The fact that other servers have taken over during the cut with which the first mixture of faults begins.
pub const FAILED_OVER: &str = "store_failed_over";
/// The fact that they have served during that cut without an interruption.
pub const SERVED_WITHOUT_NODE: &str = "store_served_without_node";
