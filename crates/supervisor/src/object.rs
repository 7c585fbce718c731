//! What a descriptor stands for.

use std::collections::{BTreeMap, VecDeque};

use seedstorm_machine::files::FileId;
use seedstorm_machine::net::FIRST_DESCRIPTOR;

/// How many bytes a pipe holds.
pub(crate) const PIPE: usize = 64 << 10;
/// How many bytes the programs of a machine may print.
pub(crate) const PRINTED: u64 = 64 << 20;
/// How many messages a Unix socket holds, however short they are.
const PARCELS: usize = 512;
/// Up to this number of bytes are written to a pipe whole or not at all.
pub(crate) const WHOLE: usize = 4096;

#[derive(Clone, Debug)]
pub(crate) struct Watch {
    pub(crate) events: u32,
    pub(crate) data: u64,
    /// The object's changes when it was last reported.
    pub(crate) told: Option<u64>,
}

/// What two ends have between them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Channel {
    Pipe,
    /// Unix sockets of this type.
    Sockets(i32),
}

impl Channel {
    /// Whether each read returns what one write has sent.
    pub(crate) fn has_messages(self) -> bool {
        !matches!(self, Self::Pipe | Self::Sockets(libc::SOCK_STREAM))
    }
}

/// A part of what has arrived: a message, or bytes of a stream.
#[derive(Clone, Debug, Default)]
pub(crate) struct Parcel {
    pub(crate) length: usize,
    /// The objects whose descriptors travel with it.
    pub(crate) objects: Vec<usize>,
    /// The name of the socket that has sent a message.
    pub(crate) sender: Vec<u8>,
}

/// The name and the process of a Unix socket.
#[derive(Clone, Debug, Default)]
pub(crate) struct Identity {
    /// A path, or a zero byte and any others; empty if it has none.
    pub(crate) name: Vec<u8>,
    /// The id of the process that has connected it, or has let it listen.
    pub(crate) process: u32,
}

/// One end of a pipe, or a Unix socket. What arrives is in `inbox`.
#[derive(Clone, Debug)]
pub(crate) struct Pipe {
    pub(crate) channel: Channel,
    /// `None` if it is a socket without a connection.
    pub(crate) peer: Option<usize>,
    pub(crate) inbox: VecDeque<u8>,
    pub(crate) parcels: VecDeque<Parcel>,
    pub(crate) can_write: bool,
    /// Whether nothing more will arrive.
    pub(crate) has_end: bool,
    pub(crate) own: Identity,
    pub(crate) other: Identity,
    /// Whether it has come from a listener, whose name it shows.
    pub(crate) is_accepted: bool,
    /// What stands for its name on the disk.
    pub(crate) file: Option<FileId>,
    /// If it listens: the connections that wait, and how many may.
    pub(crate) backlog: Option<(VecDeque<usize>, usize)>,
    /// For how long reading and writing may wait; 0 stands for ever.
    pub(crate) timeouts: [u64; 2],
}

impl Pipe {
    pub(crate) fn new(channel: Channel, peer: Option<usize>) -> Self {
        Self {
            channel,
            peer,
            inbox: VecDeque::new(),
            parcels: VecDeque::new(),
            can_write: true,
            has_end: false,
            own: Identity::default(),
            other: Identity::default(),
            is_accepted: false,
            file: None,
            backlog: None,
            timeouts: [0; 2],
        }
    }

    /// How many bytes there are to read.
    pub(crate) fn unread(&self) -> usize {
        self.parcels.front().filter(|_| self.channel.has_messages()).map_or(self.inbox.len(), |next| next.length)
    }

    /// How many more bytes may arrive.
    pub(crate) fn room(&self) -> usize {
        if self.parcels.len() < PARCELS { PIPE.saturating_sub(self.inbox.len()) } else { 0 }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.parcels.is_empty()
    }

    pub(crate) fn push(&mut self, bytes: &[u8], parcel: Parcel) {
        self.inbox.extend(bytes);
        match self.parcels.back_mut() {
            Some(last) if !self.channel.has_messages() && last.objects.is_empty() && parcel.objects.is_empty() => {
                last.length += bytes.len();
            }
            _ => self.parcels.push_back(Parcel { length: bytes.len(), ..parcel }),
        }
    }

    /// What a read gets. As on Linux, it ends behind bytes that have come with descriptors. What does not fit of a
    /// message is lost, unless the program only looks.
    pub(crate) fn take(&mut self, most: usize, peeks: bool) -> (Vec<u8>, Parcel) {
        let (mut length, mut last, mut count) = (0, Parcel::default(), 0);
        let has_messages = self.channel.has_messages();
        for parcel in &self.parcels {
            (length, last, count) = (length + parcel.length, parcel.clone(), count + 1);
            if has_messages || length >= most || !parcel.objects.is_empty() {
                break;
            }
        }
        let bytes: Vec<u8> = self.inbox.iter().take(length.min(most)).copied().collect();
        if !peeks {
            let left = if has_messages { 0 } else { length - bytes.len() };
            self.inbox.drain(..length - left);
            self.parcels.drain(..count);
            if left > 0 {
                self.parcels.push_front(Parcel { length: left, ..Parcel::default() });
            }
        }
        (bytes, last)
    }
}

/// What `inotify` watches, and the events that were not read.
#[derive(Clone, Debug, Default)]
pub(crate) struct Watcher {
    /// By their numbers: a file, or the path of one that is not on the disk, and the events that are asked for.
    pub(crate) watches: BTreeMap<i32, (Result<FileId, String>, u32)>,
    pub(crate) latest: i32,
    pub(crate) events: VecDeque<Vec<u8>>,
}

/// An open file of the machine.
#[derive(Clone, Debug)]
pub(crate) struct OpenFile {
    pub(crate) file: FileId,
    pub(crate) path: String,
    pub(crate) position: u64,
    pub(crate) reads: bool,
    pub(crate) writes: bool,
    pub(crate) appends: bool,
    /// Whether each write waits for the disk.
    pub(crate) syncs: bool,
    /// Whether writes go past the memory of the system, into the cache of the disk.
    pub(crate) is_direct: bool,
}

/// An open folder, with what is in it: names, and the type of each.
#[derive(Clone, Debug)]
pub(crate) struct OpenFolder {
    pub(crate) path: String,
    pub(crate) entries: Vec<(String, u8)>,
    pub(crate) next: usize,
}

#[derive(Clone, Debug)]
pub(crate) enum Kind {
    /// `/dev/null`.
    Nothing,
    /// What the program prints.
    Output,
    /// What a program says in a [`Talk`](crate::Talk), and was not heard yet.
    Said(Vec<u8>),
    File(OpenFile),
    Folder(OpenFolder),
    /// A file that is installed. The real kernel reads it.
    Installed(String),
    /// A file that the real kernel would fill differently each time.
    Text {
        bytes: Vec<u8>,
        position: usize,
    },
    Random,
    /// `/dev/zero`.
    Zeros,
    /// A socket of the machine.
    Socket,
    /// A socket that asks about the network, with the answers that wait.
    Links(VecDeque<Vec<u8>>),
    Pipe(Box<Pipe>),
    Epoll(BTreeMap<(i32, usize), Watch>),
    Counter {
        value: u64,
        is_semaphore: bool,
    },
    Timer {
        is_wall: bool,
        next: u64,
        interval: u64,
        expired: u64,
        set: u64,
    },
    Signals {
        mask: u64,
        waiting: VecDeque<i32>,
    },
    Watcher(Watcher),
    Closed,
}

#[derive(Clone, Debug)]
pub(crate) struct Object {
    pub(crate) kind: Kind,
    pub(crate) users: u32,
    /// Whether calls wait for it.
    pub(crate) is_patient: bool,
    /// The process that gets `SIGIO` when something happens to it.
    pub(crate) told: Option<usize>,
    /// Counts the events that an edge-triggered `epoll` reports.
    pub(crate) changes: u64,
}

/// The number by which the machine's sockets know an object.
pub(crate) fn socket_of(object: usize) -> i32 {
    FIRST_DESCRIPTOR + object as i32
}
