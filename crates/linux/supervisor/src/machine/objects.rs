//! The life cycle of open file descriptions, and their readiness for `epoll` and `poll`.

use libc::{EPOLLERR, EPOLLHUP, EPOLLIN, EPOLLOUT, EPOLLRDHUP};
use seedstorm_machine::files::Change;

use super::{Event, Machine};
use crate::object::{Channel, Kind, Object, WHOLE, socket_of};
use crate::world::World;

impl<W: World> Machine<W> {
    pub(crate) fn add_object(&mut self, kind: Kind) -> usize {
        self.usage.open_files += 1;
        match &kind {
            Kind::File(open) => *self.files.open.entry(open.file).or_default() += 1,
            Kind::Fifo(end) => self.files.fifos.entry(end.file).or_default().ends.push(self.objects.len()),
            Kind::Terminal(end) => self.attach_terminal_end(self.objects.len(), end),
            Kind::PidFd(_) => self.files.pidfds.push(self.objects.len()),
            _ => {}
        }
        self.objects.push(Object::new(kind));
        self.objects.len() - 1
    }

    /// The events of `epoll` that hold for an object.
    pub(crate) fn readiness(&mut self, object: usize) -> u32 {
        let when = |holds: bool, events: i32| if holds { events } else { 0 };
        let events = match &self.objects[object].kind {
            Kind::Socket => return self.world.sockets().ready(socket_of(object)),
            Kind::Closed => 0,
            Kind::Terminal(end) => self.files.terminals[&end.number].readiness(end.is_master),
            Kind::Fifo(end) => self.fifo_readiness(end),
            Kind::PidFd(process) => when(self.processes[*process].ended.is_some(), EPOLLIN),
            Kind::Pipe(pipe) => {
                if let Some((waiting, _)) = &pipe.backlog {
                    return when(!waiting.is_empty() || pipe.has_end, EPOLLIN) as u32;
                }
                let peer = match pipe.peer.map(|peer| &self.objects[peer].kind) {
                    Some(Kind::Pipe(peer)) => Some(peer),
                    None if pipe.channel != Channel::Sockets(libc::SOCK_DGRAM) => return (EPOLLOUT | EPOLLHUP) as u32,
                    _ => None,
                };
                let has_room = peer.is_none_or(|peer| peer.room() >= WHOLE);
                let ends = match pipe.channel {
                    Channel::Pipe => when(pipe.has_end, EPOLLHUP) | when(pipe.can_write && peer.is_none(), EPOLLERR),
                    Channel::Sockets(_) => {
                        when(pipe.has_end, EPOLLIN | EPOLLRDHUP)
                            | when(pipe.has_end && peer.is_none_or(|peer| peer.has_end), EPOLLHUP)
                    }
                };
                ends | when(!pipe.is_empty(), EPOLLIN) | when(pipe.can_write && has_room, EPOLLOUT)
            }
            Kind::Epoll(_) => {
                self.collect_socket_events();
                when(self.has_events(object), EPOLLIN)
            }
            Kind::EventFd { value, .. } => when(*value < u64::MAX - 1, EPOLLOUT) | when(*value > 0, EPOLLIN),
            Kind::TimerFd { expired, .. } => when(*expired > 0, EPOLLIN),
            Kind::SignalFd { mask } => when(self.can_read_signals(*mask), EPOLLIN),
            Kind::Netlink(answers) => EPOLLOUT | when(!answers.is_empty(), EPOLLIN),
            Kind::Inotify(watcher) => when(!watcher.events.is_empty(), EPOLLIN),
            Kind::Output | Kind::Captured(_) => EPOLLOUT,
            Kind::Null
            | Kind::Reports(_)
            | Kind::File(_)
            | Kind::Directory(_)
            | Kind::Installed(_)
            | Kind::Text { .. }
            | Kind::Random
            | Kind::Zero => EPOLLIN | EPOLLOUT,
        };
        events as u32
    }

    /// Something new has happened to this object: wakes the threads that may wait for it.
    pub(crate) fn changed(&mut self, object: usize) {
        self.changed_for(object, !0);
    }

    /// As [`changed`](Self::changed), for a change that concerns only these events of `epoll`.
    pub(crate) fn changed_for(&mut self, object: usize, events: i32) {
        self.notify_epolls(object, events);
        if let Some(process) = self.objects[object].async_owner {
            self.send_signal(0, (process, None), libc::SIGIO);
        }
        self.wake_for_files();
    }

    /// Tells the objects that depend on a process that it has ended.
    pub(crate) fn notify_objects_of_exit(&mut self, process: usize) {
        self.give_up_terminal(process);
        for object in self.files.pidfds.clone() {
            if matches!(self.objects[object].kind, Kind::PidFd(of) if of == process) {
                self.notify_epolls(object, EPOLLIN);
            }
        }
    }

    /// A descriptor of this object was closed.
    pub(crate) fn release(&mut self, object: usize) {
        self.objects[object].users -= 1;
        if self.objects[object].users > 0 {
            return;
        }
        self.usage.open_files -= 1;
        if self.objects[object].flock.take().is_some() {
            self.wake_for_files();
        }
        self.remove_watches_of(object);
        match std::mem::replace(&mut self.objects[object].kind, Kind::Closed) {
            Kind::Socket => {
                // It was there until now.
                let _ = self.world.sockets().close(socket_of(object));
            }
            Kind::Pipe(pipe) => {
                self.close_relays_of(object);
                if let Some(peer) = pipe.peer
                    && let Some(other) = self.pipe(peer)
                {
                    other.has_end |= pipe.can_write && pipe.channel != Channel::Sockets(libc::SOCK_DGRAM);
                    self.changed(peer);
                }
                // Others may wait for room in it.
                if pipe.channel == Channel::Sockets(libc::SOCK_DGRAM) && pipe.room() < WHOLE {
                    self.notify_senders_to(object);
                }
                self.wake_for_files();
                // The descriptors and the connections that wait in it are closed, too.
                let passed = pipe.parcels.into_iter().flat_map(|parcel| parcel.objects);
                let waiting = pipe.backlog.into_iter().flat_map(|(waiting, _)| waiting);
                passed.chain(waiting).for_each(|object| self.release(object));
            }
            Kind::Reports(line) if !line.is_empty() => self.world.report(&line),
            Kind::Fifo(end) => self.close_fifo(object, &end),
            Kind::Terminal(end) => self.close_terminal_end(object, &end),
            Kind::PidFd(_) => self.files.pidfds.retain(|&pidfd| pidfd != object),
            Kind::Inotify(_) => self.files.watchers.retain(|&watcher| watcher != object),
            Kind::File(open) => {
                self.notify_inotify(open.file, if open.writes { libc::IN_CLOSE_WRITE } else { libc::IN_CLOSE_NOWRITE });
                if open.has_emptied || open.writes && self.root.container.shared_at(&open.path).is_some() {
                    self.world.change(Change::Close { file: open.file });
                }
                self.close_content(open.file);
                if !self.files.open.contains_key(&open.file) {
                    self.files.seals.remove(&open.file);
                }
                self.wake_for_files();
            }
            _ => {}
        }
    }

    /// A timer is due, unless it was set anew.
    pub(crate) fn expire(&mut self, object: usize, when_set: u64) {
        let Kind::TimerFd { next, interval, expired, set, .. } = &mut self.objects[object].kind else { return };
        if *set != when_set {
            return;
        }
        *expired += 1;
        if *interval > 0 {
            *next = next.saturating_add(*interval);
            let next = *next;
            self.scheduler.schedule(next, Event::Timer { object, set: when_set });
        }
        self.changed(object);
    }
}
