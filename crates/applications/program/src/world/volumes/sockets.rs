//! Tells machines about the sockets that they share: Unix sockets in volumes, and ports in shared network stacks.
//!
//! Like the changes of files, all of this is part of the input and the output of a turn, so boots can be played back.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use seedstorm_base::ids::NodeId;
use seedstorm_machine::net::{BoundPort, BoundPorts};
use seedstorm_supervisor::{SharedSocket, SocketMail, SocketOutput};

/// How many ports of a machine are remembered after they were closed.
const MOST_REMEMBERED: usize = 64;

/// The Unix sockets that each machine has bound in shared volumes.
pub(crate) type BoundSockets = Rc<BTreeMap<NodeId, Vec<SharedSocket>>>;

/// What a machine learns before a turn.
#[derive(Clone, PartialEq)]
pub(crate) struct SocketNews {
    pub(crate) ports: BoundPorts,
    pub(crate) unix: BoundSockets,
    pub(crate) mail: Vec<SocketMail>,
}

/// The shared sockets of a run.
#[derive(Clone, Default)]
pub(crate) struct SharedSockets {
    ports: BoundPorts,
    unix: BoundSockets,
    mail: BTreeMap<NodeId, Vec<SocketMail>>,
    /// For each machine, the machines with which it has exchanged messages since both have started.
    partners: BTreeMap<NodeId, BTreeSet<NodeId>>,
    /// Whether a connection to a closed port goes to the machine that last had it, so that a sweep sees the refusal.
    pub(crate) remembers_ports: bool,
}

/// Replaces the entries of a machine. Recorded turns refer to the table, so it is copied only if they differ.
fn replace<T: Clone + PartialEq>(table: &mut Rc<BTreeMap<NodeId, Vec<T>>>, node: NodeId, entries: Vec<T>) {
    if table.get(&node).map_or(&[][..], Vec::as_slice) != entries {
        Rc::make_mut(table).insert(node, entries);
    }
}

impl SharedSockets {
    pub(crate) fn take_news(&mut self, node: NodeId) -> SocketNews {
        let mail = self.mail.remove(&node).unwrap_or_default();
        SocketNews { ports: Rc::clone(&self.ports), unix: Rc::clone(&self.unix), mail }
    }

    fn set_ports(&mut self, node: NodeId, mut ports: Vec<BoundPort>) {
        for old in self.ports.get(&node).filter(|_| self.remembers_ports).into_iter().flatten() {
            ports.extend(old.as_closed(&ports).filter(|_| ports.len() < MOST_REMEMBERED));
        }
        replace(&mut self.ports, node, ports);
    }

    /// Ends a machine's turn. Returns the machines that have new mail.
    pub(super) fn publish(&mut self, node: NodeId, ports: Vec<BoundPort>, output: SocketOutput) -> BTreeSet<NodeId> {
        let mut receivers = if output.is_first { self.remove(node) } else { BTreeSet::new() };
        self.set_ports(node, ports);
        replace(&mut self.unix, node, output.bound);
        for (to, message) in output.messages {
            self.partners.entry(node).or_default().insert(to);
            self.partners.entry(to).or_default().insert(node);
            self.mail.entry(to).or_default().push(SocketMail::Message(node, message));
            receivers.insert(to);
        }
        receivers
    }

    /// All sockets of a machine are gone. Returns the machines that have new mail.
    pub(super) fn remove(&mut self, node: NodeId) -> BTreeSet<NodeId> {
        self.set_ports(node, Vec::new());
        replace(&mut self.unix, node, Vec::new());
        self.mail.remove(&node);
        let partners = self.partners.remove(&node).unwrap_or_default();
        for &partner in &partners {
            self.partners.entry(partner).or_default().remove(&node);
            self.mail.entry(partner).or_default().push(SocketMail::Gone(node));
        }
        partners
    }
}
