//! What machines tell each other about the Unix sockets in their shared volumes.

use std::rc::Rc;

use seedstorm_base::ids::NodeId;

/// A Unix socket that is bound to a file in a shared volume.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SharedSocket {
    /// The machine that has it.
    pub node: NodeId,
    /// The [shared id](super::World::shared_id) of its file.
    pub file: u64,
    pub(crate) object: usize,
    /// Its type, such as `SOCK_STREAM`.
    pub(crate) kind: i32,
    pub(crate) is_listening: bool,
    pub(crate) name: Vec<u8>,
    /// The user and the group of the process that listens.
    pub(crate) owner: [u32; 2],
}

/// Identifies a connection between two machines: the machine that has opened it, and its relay there.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct LinkId {
    pub(crate) opener: NodeId,
    pub(crate) relay: usize,
}

/// What a program has done at one end of a connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    /// It has connected a socket with this name and owner to the receiver's object `target`.
    Open {
        target: usize,
        name: Vec<u8>,
        owner: [u32; 2],
    },
    /// It has sent bytes from a socket with this name.
    Send {
        bytes: Rc<[u8]>,
        sender: Vec<u8>,
        credentials: Option<[u32; 3]>,
    },
    /// It has read so many bytes, which makes room for more.
    Read(usize),
    /// It has called `shutdown` with this argument.
    Shutdown(i32),
    Close,
}

/// A message about one connection between two machines.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SocketMessage {
    pub(crate) link: LinkId,
    pub(crate) action: Action,
}

/// What a machine learns from another one. It must get all of it, in order, before its next turn.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SocketMail {
    /// That machine has sent a message.
    Message(NodeId, SocketMessage),
    /// All sockets of that machine are gone.
    Gone(NodeId),
}

/// What a machine tells the others after a turn.
#[derive(Clone, Debug, Default)]
pub struct SocketOutput {
    /// Whether this is its first output, so that any earlier sockets of its node are gone.
    pub is_first: bool,
    /// All its sockets in shared volumes.
    pub bound: Vec<SharedSocket>,
    /// Its messages, each with the receiver.
    pub messages: Vec<(NodeId, SocketMessage)>,
}
