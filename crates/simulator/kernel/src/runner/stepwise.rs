//! The code of a protocol as pure functions over [`Handle`]s, which is how exploring calls it.
//!
//! This is all that is compiled for each protocol. What effects mean, and the search, are compiled once.

mod table;
mod typed;

use seedstorm_base::ids::{NodeId, OpId};
use seedstorm_base::time::{Span, Time};
use seedstorm_history::operations::History;
use seedstorm_model::process::{ChosenDraws, WriteId};
use seedstorm_model::property::{Evidence, WorldEvent};
use seedstorm_model::workload::{Outcome, Step};
pub use table::{Handle, Table};
pub(super) use typed::Typed;

/// A protocol under a scenario. Equal arguments give equal results.
pub trait Stepwise {
    /// Calls a handler.
    ///
    /// # Errors
    /// It panicked.
    fn call(&mut self, call: Call, draws: ChosenDraws) -> (Result<Called, Evidence>, ChosenDraws);

    /// The disk of a new node.
    fn empty_disk(&mut self) -> Handle;

    /// The disk after a record was synced.
    ///
    /// # Errors
    /// That panicked.
    fn apply(&mut self, disk: Handle, record: Handle) -> Result<Handle, Evidence>;

    /// The file that a record belongs to.
    fn file(&self, record: Handle) -> u8;

    /// The enabled properties before the first event, with their names.
    fn properties(&self) -> &[(&'static str, Handle)];

    /// Shows something to a property. `nodes` are for checkpoints, and `history` is for [`Sight::History`].
    fn show(&mut self, property: Handle, sights: &[Sight], scene: &Scene<'_>) -> Shown;

    /// What a property still waits for before these nodes count as converged.
    fn waiting(&self, property: Handle, nodes: &[Machine]) -> Option<String>;

    /// The operations of the script, in the order of the file.
    fn script(&self) -> &[Handle];

    /// What a client makes of a reply.
    fn on_reply(&mut self, id: OpId, op: Handle, reply: Handle) -> Step<Handle, (Outcome, Handle)>;

    /// Whether a client may repeat an operation that may have taken effect.
    fn is_idempotent(&self, op: Handle) -> bool;

    /// Whether the history has the replies that refuse.
    fn keeps_refusals(&self) -> bool;

    /// The `Debug` text of a value.
    fn text(&self, value: Named) -> String;

    /// The kind of a value, as scenarios name it.
    fn kind(&self, value: Named) -> String;
}

/// A value of the protocol that people see.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[expect(missing_docs, reason = "each is named after its type in `Process`")]
pub enum Named {
    Memory(Handle),
    Disk(Handle),
    Message(Handle),
    Timer(Handle),
    Fact(Handle),
    Op(Handle),
    Reply(Handle),
}

/// What a handler is called with.
#[derive(Clone, Copy, Debug)]
pub struct Call {
    /// The node.
    pub node: NodeId,
    /// Its memory and its disk. A node without memory boots.
    pub machine: Machine,
    /// The input, unless it boots.
    pub input: Option<Input>,
    /// What both of its clocks show.
    pub now: Time,
    /// The id of its last write.
    pub last_write: WriteId,
}

/// What properties can see of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Machine {
    /// Its memory, while it is up.
    pub memory: Option<Handle>,
    /// What is synced on its disk.
    pub disk: Handle,
}

/// As [`turn::Input`](seedstorm_model::process::turn::Input).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[expect(missing_docs, reason = "see there")]
pub enum Input {
    Message(NodeId, Handle),
    Timer(Handle),
    Request(OpId, Handle),
    Synced(WriteId),
}

/// What a handler has done.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Called {
    /// The node's memory afterwards.
    pub memory: Handle,
    /// The id of its last write.
    pub last_write: WriteId,
    /// The effects that it requested.
    pub effects: Vec<Effect>,
}

/// As [`process::Effect`](seedstorm_model::process::Effect).
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "see there")]
pub enum Effect {
    Send(NodeId, Handle),
    Arm(Handle, Span),
    Disarm(Handle),
    Persist(Handle),
    Write(Handle, WriteId),
    WriteUnforced(Handle),
    Reply(OpId, Handle),
    Invoke(OpId, Handle),
    Return(OpId, Handle),
    Fact(Handle),
    Refuse(String),
}

/// One call of a property.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Sight {
    /// A node with this boot number reports a fact.
    Fact(NodeId, u32, Handle),
    /// A node with this boot number has finished a turn.
    Turn(NodeId, u32, Machine),
    /// Something happens to a node or an operation, or the phase changes.
    Event(WorldEvent),
    /// It sees all nodes.
    Checkpoint,
    /// It sees the history, and the run is over.
    History,
}

/// What surrounds the calls of a property.
#[derive(Debug)]
pub struct Scene<'a> {
    /// The time.
    pub now: Time,
    /// All nodes.
    pub nodes: &'a [Machine],
    /// The history.
    pub history: &'a History<Handle, Handle>,
}

/// What a property has made of its calls.
#[derive(Clone, Debug)]
pub struct Shown {
    /// Its state afterwards, unless the run is over.
    pub property: Handle,
    /// Whether it checked anything.
    pub was_evaluated: bool,
    /// Whether it gave up a check.
    pub is_unknown: bool,
    /// Whether it looked at the nodes of a checkpoint.
    pub needs_nodes: bool,
    /// The first call that it found wrong.
    pub broken: Option<Box<Broken>>,
}

/// A call that violates a property, or in which it panics.
#[derive(Clone, Debug)]
pub struct Broken {
    /// Its place among the calls.
    pub sight: usize,
    /// Whether the property panicked.
    pub is_panic: bool,
    /// The evidence.
    pub evidence: Evidence,
}
