//! Connects Unix sockets of different machines through files in shared volumes.
//!
//! On each machine, the peer of the program's socket is a [`Relay`]. What the program does to it becomes a message,
//! which the relay on the other machine repeats before that machine's next turn. Only one machine runs at a time, so no
//! program acts on an outdated state. The messages do not cross the simulated network.

use seedstorm_base::ids::NodeId;

use crate::machine::Machine;
use crate::object::relay::{Relay, RelayRole};
use crate::object::{Channel, Identity, Kind, PIPE, Parcel, Pipe};
use crate::world::World;
use crate::world::shared_sockets::{Action, LinkId, SharedSocket, SocketMail, SocketMessage, SocketOutput};

/// How many bytes may be unread on the other machine, which is about Linux's default send buffer.
const WINDOW: usize = 3 * PIPE;
/// After how many bytes the reader reports that it has made room. Each report costs the writer a turn.
const REPORTED_AFTER: usize = PIPE;
/// How much of the window a message takes at least.
const SMALLEST_MESSAGE: usize = 512;
/// The id that Linux shows for a process in another PID namespace.
const FOREIGN_PROCESS: u32 = 0;

/// How much of the window these bytes take.
fn weight(channel: Channel, length: usize) -> usize {
    if channel.has_messages() { length.max(SMALLEST_MESSAGE) } else { length }
}

impl<W: World> Machine<W> {
    fn add_relay(&mut self, node: NodeId, link: LinkId, role: RelayRole, pipe: Pipe) -> usize {
        let object = self.add_object(Kind::Pipe(Box::new(Pipe { capacity: WINDOW, ..pipe })));
        self.objects[object].users = 1;
        self.files.relays.by_object.insert(object, Relay { node, link, role, outstanding: 0, read: 0 });
        object
    }

    fn remove_relay(&mut self, relay: usize) {
        self.files.relays.by_object.remove(&relay);
        self.release(relay);
    }

    /// Opens a connection to a socket of another machine, and returns its relay.
    pub(super) fn open_relay(&mut self, target: &SharedSocket, role: RelayRole, client: Identity) -> usize {
        let link = LinkId { opener: self.world.settings().node, relay: self.objects.len() };
        let peer = if let RelayRole::PeerOf(object) = role { Some(object) } else { None };
        let own = Identity { name: target.name.clone(), process: FOREIGN_PROCESS, owner: target.owner };
        let pipe = Pipe { own, ..Pipe::new(Channel::Sockets(target.kind), peer) };
        let relay = self.add_relay(target.node, link, role, pipe);
        self.files.relays.send(relay, Action::Open { target: target.object, name: client.name, owner: client.owner });
        relay
    }

    /// The relay that takes the datagrams for a socket of another machine.
    pub(super) fn datagram_relay(&mut self, target: &SharedSocket) -> usize {
        let role = RelayRole::DatagramsFor(target.object);
        let known = self.files.relays.matching(|relay| relay.node == target.node && relay.role == role).pop();
        known.unwrap_or_else(|| self.open_relay(target, role, Identity::default()))
    }

    /// Changes how many bytes of a relay are unread, and thereby its room.
    fn change_outstanding(&mut self, relay: usize, change: impl FnOnce(usize) -> usize) {
        if let Some(state) = self.files.relays.by_object.get_mut(&relay)
            && let Kind::Pipe(pipe) = &mut self.objects[relay].kind
        {
            state.outstanding = change(state.outstanding);
            pipe.capacity = WINDOW.saturating_sub(state.outstanding);
        }
    }

    pub(super) fn send_through_relay(&mut self, relay: usize, channel: Channel, bytes: &[u8], parcel: Parcel) {
        let credentials = parcel.credentials.map(|[_, user, group]| [FOREIGN_PROCESS, user, group]);
        self.files.relays.send(relay, Action::Send { bytes: bytes.into(), sender: parcel.sender, credentials });
        self.change_outstanding(relay, |outstanding| outstanding + weight(channel, bytes.len()));
    }

    /// A program has read bytes, or a message of this length, that a relay has delivered.
    pub(super) fn note_relayed_read(&mut self, relay: usize, channel: Channel, length: usize) {
        let Some(state) = self.files.relays.by_object.get_mut(&relay) else { return };
        state.read += weight(channel, length);
        if state.read >= REPORTED_AFTER {
            let read = std::mem::take(&mut state.read);
            self.files.relays.send(relay, Action::Read(read));
        }
    }

    /// Tells the other machines that a socket was closed.
    pub(crate) fn close_relays_of(&mut self, object: usize) {
        self.files.relays.bound.remove(&object);
        for relay in self.files.relays.matching(|relay| relay.role == RelayRole::PeerOf(object)) {
            self.files.relays.send(relay, Action::Close);
            self.remove_relay(relay);
        }
    }

    /// Applies what another machine has done to the Unix sockets that it shares with this one.
    pub fn receive_socket_mail(&mut self, mail: SocketMail) {
        match mail {
            SocketMail::Message(from, message) => self.receive_socket_message(from, message),
            SocketMail::Gone(node) => {
                self.files.relays.outbox.retain(|(to, _)| *to != node);
                for relay in self.files.relays.matching(|relay| relay.node == node) {
                    self.remove_relay(relay);
                }
            }
        }
    }

    fn receive_socket_message(&mut self, from: NodeId, SocketMessage { link, action }: SocketMessage) {
        let relay = self.files.relays.matching(|relay| relay.link == link).pop();
        match (action, relay) {
            (Action::Open { target, name, owner }, _) => {
                self.accept_relay(from, link, target, Identity { name, process: FOREIGN_PROCESS, owner });
            }
            (_, None) => {}
            (Action::Send { bytes, sender, credentials }, Some(relay)) => {
                if let RelayRole::PeerOf(object) = self.files.relays.by_object[&relay].role
                    && let Some(pipe) = self.pipe(object)
                {
                    pipe.push(&bytes, Parcel { sender, credentials, relay: Some(relay), ..Parcel::default() });
                    self.changed_for(object, libc::EPOLLIN);
                }
            }
            (Action::Read(read), Some(relay)) => {
                self.change_outstanding(relay, |outstanding| outstanding.saturating_sub(read));
                if let RelayRole::PeerOf(object) = self.files.relays.by_object[&relay].role {
                    self.changed_for(object, libc::EPOLLOUT);
                } else {
                    self.notify_senders_to(relay);
                    self.wake_for_files();
                }
            }
            (Action::Shutdown(how), Some(relay)) => _ = self.shut_down_pair(relay, how),
            (Action::Close, Some(relay)) => self.remove_relay(relay),
        }
    }

    /// Another machine has connected to the socket `target`.
    fn accept_relay(&mut self, from: NodeId, link: LinkId, target: usize, client: Identity) {
        // A fault may have killed the socket's process since the last turn.
        let Some(channel) = self.pipe(target).map(|pipe| pipe.channel) else {
            return self.files.relays.outbox.push((from, SocketMessage { link, action: Action::Close }));
        };
        if channel == Channel::Sockets(libc::SOCK_DGRAM) {
            self.add_relay(from, link, RelayRole::PeerOf(target), Pipe::new(channel, None));
            return;
        }
        // The relay is the next object after the accepted socket.
        let relay = self.objects.len() + 1;
        if let Ok(accepted) = self.queue_connection(target, relay, client) {
            self.add_relay(from, link, RelayRole::PeerOf(accepted), Pipe::new(channel, Some(accepted)));
        }
    }

    /// Ends a turn: returns what other machines must learn about its Unix sockets.
    pub fn take_socket_output(&mut self) -> SocketOutput {
        let bound = self.files.relays.bound.iter().filter_map(|&object| self.shared_socket(object)).collect();
        let relays = &mut self.files.relays;
        let is_first = !std::mem::replace(&mut relays.has_reported, true);
        SocketOutput { is_first, bound, messages: std::mem::take(&mut relays.outbox) }
    }

    fn shared_socket(&self, object: usize) -> Option<SharedSocket> {
        let Kind::Pipe(pipe) = &self.objects[object].kind else { return None };
        Some(SharedSocket {
            node: self.world.settings().node,
            file: self.world.shared_id(pipe.file?)?,
            object,
            kind: pipe.socket_type()?,
            is_listening: pipe.backlog.is_some() && !pipe.has_end,
            name: pipe.own.name.clone(),
            owner: pipe.own.owner,
        })
    }
}
