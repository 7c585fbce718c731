//! Unix sockets: their names, their connections and their options.

use std::collections::VecDeque;

use seedstorm_machine::files::{FileKind, Last};

use super::paths::Node;
use super::pipes::channel_of;
use super::sockets::{Address, Out};
use super::{CallResult, DONE};
use crate::abi::{Errno, Fd, TIMEVAL, decode_path, decode_time, encode_time, u32s};
use crate::machine::Machine;
use crate::object::relay::RelayRole;
use crate::object::{Channel, Identity, Kind, PIPE, Pipe};
use crate::world::World;
use crate::world::shared_sockets::SharedSocket;

/// The size of a `sockaddr_un`.
const LONGEST: u32 = 110;
/// The most connections that wait at a listener (`somaxconn`).
const LARGEST_BACKLOG: u32 = 4096;

/// Options that are remembered. All but the first change nothing between two ends on one machine.
const REMEMBERED: [i32; 10] = [
    libc::SO_PASSCRED,
    libc::SO_REUSEADDR,
    libc::SO_REUSEPORT,
    libc::SO_KEEPALIVE,
    libc::SO_BROADCAST,
    libc::SO_LINGER,
    libc::SO_OOBINLINE,
    libc::SO_PRIORITY,
    libc::SO_DONTROUTE,
    libc::SO_DEBUG,
];

/// The socket that has an address.
enum Target {
    /// An object of this machine.
    Local(usize),
    Foreign(SharedSocket),
}

/// A name as a `sockaddr_un`.
pub(super) fn address_of(name: &[u8]) -> Vec<u8> {
    let end: &[u8] = if name.first().is_some_and(|&first| first != 0) { &[0] } else { &[] };
    [&[libc::AF_UNIX as u8, 0], name, end].concat()
}

/// The abstract name that a socket gets if the program chooses none.
fn automatic_name(object: usize) -> Vec<u8> {
    format!("\0{object:05x}").into_bytes()
}

impl<W: World> Machine<W> {
    pub(super) fn unix_socket(&mut self, thread: usize, flags: i32) -> CallResult {
        let channel = channel_of(flags).ok_or(libc::ESOCKTNOSUPPORT)?;
        self.open_new(thread, Kind::Pipe(Box::new(Pipe::new(channel, None))), flags)
    }

    pub(super) fn unix(&mut self, object: usize) -> Result<&mut Pipe, Errno> {
        self.pipe(object).ok_or(libc::ENOTSOCK)
    }

    /// What the peer of a socket without a name learns about this thread.
    pub(super) fn identity(&self, thread: usize) -> Identity {
        Identity { name: Vec::new(), process: self.process(thread).id, owner: self.credentials(thread).owner() }
    }

    /// The identity of a socket that a thread connects, or lets listen.
    fn named_identity(&mut self, thread: usize, object: usize) -> Result<Identity, Errno> {
        Ok(Identity { name: self.unix(object)?.own.name.clone(), ..self.identity(thread) })
    }

    pub(super) fn listen_unix(&mut self, thread: usize, object: usize, backlog: i32) -> CallResult {
        let (own, pipe) = (self.named_identity(thread, object)?, self.unix(object)?);
        if pipe.peer.is_some() || own.name.is_empty() {
            return Err(libc::EINVAL);
        }
        pipe.backlog.get_or_insert((VecDeque::new(), 0)).1 = backlog.cast_unsigned().min(LARGEST_BACKLOG) as usize;
        pipe.own = own;
        DONE
    }

    /// The name in a `sockaddr_un`.
    pub(super) fn load_name(&self, thread: usize, (from, length): Address) -> Result<Vec<u8>, Errno> {
        let address = self.load(thread, from, length.min(LONGEST) as usize)?;
        let name = address.strip_prefix(&[libc::AF_UNIX as u8, 0]).filter(|_| length <= LONGEST).ok_or(libc::EINVAL)?;
        let is_path = name.first().is_some_and(|&first| first != 0);
        Ok(name.iter().copied().take_while(|&byte| byte != 0 || !is_path).collect())
    }

    fn socket_where(&self, fits: impl Fn(&Pipe) -> bool) -> Option<usize> {
        self.objects.numbers().find(|&object| matches!(&self.objects[object].kind, Kind::Pipe(pipe) if fits(pipe)))
    }

    /// The socket with this abstract name. The connections that it has accepted only show that name.
    fn abstract_socket(&self, name: &[u8]) -> Option<usize> {
        self.socket_where(|pipe| pipe.own.name == name && !pipe.is_accepted)
    }

    pub(super) fn bind_unix(&mut self, thread: usize, object: usize, address: Address) -> CallResult {
        let mut name = self.load_name(thread, address)?;
        if !self.unix(object)?.own.name.is_empty() {
            return Err(libc::EINVAL);
        }
        match name.first() {
            None => name = automatic_name(object),
            Some(0) if self.abstract_socket(&name).is_some() => return Err(libc::EADDRINUSE),
            Some(0) => {}
            Some(_) => {
                let located = self.locate_path(thread, Fd::CWD, &decode_path(&name), Last::Name)?;
                let at = self
                    .as_new(thread, located)
                    .map_err(|why| if why == libc::EEXIST { libc::EADDRINUSE } else { why })?;
                let change = self.world.files().make_socket(&at, self.masked(thread, 0o777), self.file_time())?;
                self.change_as(at.user.ids, change);
                self.unix(object)?.file = self.world.files().at(&at.path);
                if self.root.container.shared_at(&at.path).is_some() {
                    self.files.relays.bound.insert(object);
                }
            }
        }
        self.unix(object)?.own.name = name;
        DONE
    }

    /// Gives a socket with `SO_PASSCRED` a name before it connects or sends a message, as Linux does.
    pub(super) fn bind_for_credentials(&mut self, object: usize) {
        if let Some(pipe) = self.pipe(object)
            && pipe.passes_credentials()
            && pipe.own.name.is_empty()
        {
            pipe.own.name = automatic_name(object);
        }
    }

    /// The socket of this type at an address.
    fn unix_socket_at(&mut self, thread: usize, kind: i32, address: Address) -> Result<Target, Errno> {
        let name = self.load_name(thread, address)?;
        let found = if *name.first().ok_or(libc::EINVAL)? == 0 {
            self.abstract_socket(&name)
        } else {
            match self.locate_path(thread, Fd::CWD, &decode_path(&name), Last::Target)? {
                (found, Node::Disk(file)) if self.world.files().kind(file) == Some(&FileKind::Socket) => {
                    self.world.files().allow_as(&found.user, file, libc::W_OK)?;
                    if let Some(socket) = self.world.foreign_socket(file) {
                        return if socket.kind == kind { Ok(Target::Foreign(socket)) } else { Err(libc::EPROTOTYPE) };
                    }
                    self.socket_where(|pipe| pipe.file == Some(file))
                }
                (_, Node::Absent) => return Err(libc::ENOENT),
                _ => None,
            }
        };
        let found = found.ok_or(libc::ECONNREFUSED)?;
        if self.unix(found)?.channel == Channel::Sockets(kind) {
            Ok(Target::Local(found))
        } else {
            Err(libc::EPROTOTYPE)
        }
    }

    /// The object that takes the datagrams for an address.
    pub(super) fn datagram_socket_at(&mut self, thread: usize, address: Address) -> Result<usize, Errno> {
        Ok(match self.unix_socket_at(thread, libc::SOCK_DGRAM, address)? {
            Target::Local(object) => object,
            Target::Foreign(socket) => self.datagram_relay(&socket),
        })
    }

    pub(super) fn connect_unix(&mut self, thread: usize, (object, kind): (usize, i32), address: Address) -> CallResult {
        self.bind_for_credentials(object);
        let client = self.named_identity(thread, object)?;
        let peer = match self.unix_socket_at(thread, kind, address)? {
            Target::Local(target) if kind == libc::SOCK_DGRAM => target,
            Target::Foreign(target) if kind == libc::SOCK_DGRAM => self.datagram_relay(&target),
            Target::Local(target) => {
                let Pipe { backlog: Some((waiting, most)), has_end: false, .. } = self.unix(target)? else {
                    return Err(libc::ECONNREFUSED);
                };
                if waiting.len() > *most {
                    return self.await_unix(thread, object, libc::SO_SNDTIMEO);
                }
                self.check_unconnected(object)?;
                self.queue_connection(target, object, client)?
            }
            Target::Foreign(target) if target.is_listening => {
                self.check_unconnected(object)?;
                self.open_relay(&target, RelayRole::PeerOf(object), client)
            }
            Target::Foreign(_) => return Err(libc::ECONNREFUSED),
        };
        let server = self.unix(peer)?.own.clone();
        let pipe = self.unix(object)?;
        (pipe.peer, pipe.other) = (Some(peer), server);
        self.changed(object);
        DONE
    }

    fn check_unconnected(&mut self, object: usize) -> Result<(), Errno> {
        match self.unix(object)? {
            Pipe { peer: Some(_), .. } => Err(libc::EISCONN),
            Pipe { backlog: Some(_), .. } => Err(libc::EINVAL),
            _ => Ok(()),
        }
    }

    /// Adds a connection from the object `peer` to the accept queue of a listener. Returns the server's end.
    pub(super) fn queue_connection(&mut self, listener: usize, peer: usize, client: Identity) -> Result<usize, Errno> {
        let Pipe { channel, own, options, .. } = self.unix(listener)?;
        let pipe = Pipe {
            own: own.clone(),
            other: client,
            is_accepted: true,
            awaits_accept: true,
            options: options.iter().filter(|(option, _)| *option == libc::SO_PASSCRED).cloned().collect(),
            ..Pipe::new(*channel, Some(peer))
        };
        let accepted = self.add_object(Kind::Pipe(Box::new(pipe)));
        // The listener holds it until it is accepted.
        self.objects[accepted].users = 1;
        if let Some((waiting, _)) = &mut self.unix(listener)?.backlog {
            waiting.push_back(accepted);
        }
        self.changed(listener);
        Ok(accepted)
    }

    fn await_unix(&mut self, thread: usize, object: usize, option: i32) -> CallResult {
        if self.objects[object].is_blocking {
            self.await_object(thread, object, option, libc::EAGAIN)
        } else {
            Err(libc::EAGAIN)
        }
    }

    pub(super) fn accept_unix(&mut self, thread: usize, object: usize, to: Out, flags: i32) -> CallResult {
        let Pipe { backlog: Some((waiting, _)), has_end, .. } = self.unix(object)? else { return Err(libc::EINVAL) };
        let Some(new) = waiting.pop_front() else {
            return if *has_end { Err(libc::EINVAL) } else { self.await_unix(thread, object, libc::SO_RCVTIMEO) };
        };
        // Another one may wait for room.
        self.wake_for_files();
        self.unix(new)?.awaits_accept = false;
        let peer = address_of(&self.unix(new)?.other.name);
        self.open_accepted(thread, new, (to, &peer), flags)
    }

    fn unknown_unix_option(&mut self, thread: usize, (level, option): (i32, i32)) -> Errno {
        if level != libc::SOL_SOCKET {
            return libc::EOPNOTSUPP;
        }
        self.unsupported(thread, &format!("the option {option} of a Unix socket"), libc::ENOPROTOOPT)
    }

    pub(super) fn set_unix_option(
        &mut self,
        thread: usize,
        object: usize,
        name: (i32, i32),
        given: &[u8],
    ) -> Result<(), Errno> {
        let pipe = self.unix(object)?;
        match name {
            (libc::SOL_SOCKET, _) if given.len() < 4 => return Err(libc::EINVAL),
            (libc::SOL_SOCKET, option @ (libc::SO_RCVTIMEO | libc::SO_SNDTIMEO)) => {
                let timeout = decode_time(given.get(..16).ok_or(libc::EINVAL)?, TIMEVAL).map_err(|_| libc::EDOM)?;
                pipe.timeouts[usize::from(option == libc::SO_SNDTIMEO)] = timeout;
            }
            (libc::SOL_SOCKET, libc::SO_RCVBUF | libc::SO_SNDBUF) => {}
            (libc::SOL_SOCKET, option) if REMEMBERED.contains(&option) => {
                pipe.options.retain(|(known, _)| *known != option);
                pipe.options.push((option, given.to_vec()));
            }
            _ => return Err(self.unknown_unix_option(thread, name)),
        }
        Ok(())
    }

    pub(super) fn unix_option(
        &mut self,
        thread: usize,
        (object, kind): (usize, i32),
        name: (i32, i32),
    ) -> Result<Vec<u8>, Errno> {
        let pipe = self.unix(object)?;
        let number = |number: i32| number.to_le_bytes().to_vec();
        Ok(match Some(name.1).filter(|_| name.0 == libc::SOL_SOCKET) {
            Some(libc::SO_RCVTIMEO) => encode_time(pipe.timeouts[0], TIMEVAL),
            Some(libc::SO_SNDTIMEO) => encode_time(pipe.timeouts[1], TIMEVAL),
            Some(libc::SO_TYPE) => number(kind),
            Some(libc::SO_DOMAIN) => number(libc::AF_UNIX),
            Some(libc::SO_PROTOCOL | libc::SO_ERROR) => number(0),
            Some(libc::SO_ACCEPTCONN) => number(pipe.backlog.is_some().into()),
            Some(libc::SO_RCVBUF | libc::SO_SNDBUF) => number(PIPE as i32),
            Some(libc::SO_PEERCRED) => u32s(&[pipe.other.process, pipe.other.owner[0], pipe.other.owner[1]]),
            Some(option) if REMEMBERED.contains(&option) => {
                let default = || vec![0; if option == libc::SO_LINGER { 8 } else { 4 }];
                pipe.options.iter().find(|(known, _)| *known == option).map_or_else(default, |(_, value)| value.clone())
            }
            _ => return Err(self.unknown_unix_option(thread, name)),
        })
    }
}
