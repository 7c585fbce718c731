//! `epoll`, with Linux's ready list.
//!
//! An event appends the entry of its object to the list, unless it is there already. `epoll_wait` takes entries from
//! the head, drops those that are no longer ready, and appends the level-triggered ones again. So it reports objects
//! in the order in which they became ready.

use libc::{EPOLL_CTL_ADD, EPOLL_CTL_DEL, EPOLL_CTL_MOD, EPOLLET, EPOLLEXCLUSIVE, EPOLLIN, EPOLLONESHOT};
use seedstorm_machine::net::FIRST_DESCRIPTOR;

use super::poll::{ALWAYS_REPORTED, milliseconds};
use super::{CallResult, DONE, value};
use crate::abi::{Fd, Ptr, u32_at, u64_at};
use crate::machine::Machine;
use crate::object::{Epoll, Kind, Watch, WatchKey, Watcher, socket_of};
use crate::world::World;

/// How many levels of `epoll` objects another one may watch.
const MOST_NESTED: u32 = 4;
/// The size of an `epoll_event`.
const EVENT: usize = 12;
/// The events and flags that an exclusive entry may have.
const WITH_EXCLUSIVE: u32 =
    ALWAYS_REPORTED | (EPOLLIN | libc::EPOLLOUT | libc::EPOLLWAKEUP | EPOLLET | EPOLLEXCLUSIVE).cast_unsigned();

impl Epoll {
    fn enqueue(&mut self, key: WatchKey) {
        if let Some(watch) = self.watches.get_mut(&key)
            && !watch.is_queued
        {
            watch.is_queued = true;
            self.ready.push_back(key);
        }
    }

    /// Takes the head of the ready list, which `epoll_wait` has looked at.
    fn advance(&mut self, is_reported: bool) {
        let Some(key) = self.ready.pop_front() else { return };
        let Some(watch) = self.watches.get_mut(&key) else { return };
        watch.is_queued = false;
        if is_reported && watch.has(EPOLLONESHOT) {
            watch.events = 0;
        } else if is_reported && !watch.has(EPOLLET) {
            self.enqueue(key);
        }
    }
}

impl<W: World> Machine<W> {
    fn epoll(&mut self, object: usize) -> &mut Epoll {
        let Kind::Epoll(epoll) = &mut self.objects[object].kind else { unreachable!("it is an open epoll") };
        epoll
    }

    pub(super) fn epoll_create(&mut self, thread: usize, flags: i32) -> CallResult {
        if flags & !libc::EPOLL_CLOEXEC != 0 {
            return Err(libc::EINVAL);
        }
        self.open_new(thread, Kind::Epoll(Epoll::default()), flags)
    }

    /// Whether `inner` is this object or is watched by it, or whether that leads through more than `depth` objects.
    fn is_nested_in(&self, inner: usize, object: usize, depth: u32) -> bool {
        inner == object
            || matches!(&self.objects[object].kind, Kind::Epoll(epoll)
                if depth == 0 || epoll.watches.keys().any(|&(_, watched)| self.is_nested_in(inner, watched, depth - 1)))
    }

    /// How many levels of `epoll` objects watch this object.
    fn levels_above(&self, object: usize) -> u32 {
        self.objects[object].watchers.iter().map(|watcher| 1 + self.levels_above(watcher.epoll)).max().unwrap_or(0)
    }

    pub(super) fn epoll_ctl(&mut self, thread: usize, epoll: Fd, operation: i32, fd: Fd, event: Ptr) -> CallResult {
        let (epoll, object) = (self.object(thread, epoll)?, self.object(thread, fd)?);
        match self.objects[object].kind {
            // As on Linux: such files are always ready.
            Kind::File(_)
            | Kind::Directory(_)
            | Kind::Installed(_)
            | Kind::Text { .. }
            | Kind::Null
            | Kind::Reports(_) => return Err(libc::EPERM),
            _ if epoll == object || !matches!(self.objects[epoll].kind, Kind::Epoll(_)) => return Err(libc::EINVAL),
            _ => {}
        }
        let event = if operation == EPOLL_CTL_DEL { vec![0; EVENT] } else { self.load(thread, event, EVENT)? };
        let new = Watch { events: u32_at(&event, 0) | ALWAYS_REPORTED, data: u64_at(&event, 4), is_queued: false };
        let (key, is_nested) = ((fd, object), matches!(self.objects[object].kind, Kind::Epoll(_)));
        if new.has(EPOLLEXCLUSIVE) && (operation != EPOLL_CTL_ADD || is_nested || new.events & !WITH_EXCLUSIVE != 0) {
            return Err(libc::EINVAL);
        }
        if is_nested && self.is_nested_in(epoll, object, MOST_NESTED.saturating_sub(self.levels_above(epoll))) {
            return Err(libc::ELOOP);
        }
        self.collect_socket_events();
        let wanted = new.events;
        match (operation, self.epoll(epoll).watches.get_mut(&key)) {
            (EPOLL_CTL_ADD, Some(_)) => return Err(libc::EEXIST),
            (EPOLL_CTL_MOD | EPOLL_CTL_DEL, None) => return Err(libc::ENOENT),
            (EPOLL_CTL_DEL, Some(_)) => {
                self.remove_watch(epoll, key);
                return DONE;
            }
            (EPOLL_CTL_ADD, None) => self.add_watch(epoll, key, new),
            (EPOLL_CTL_MOD, Some(old)) if !old.has(EPOLLEXCLUSIVE) => (old.events, old.data) = (new.events, new.data),
            _ => return Err(libc::EINVAL),
        }
        if self.readiness(object) & wanted != 0 {
            self.epoll(epoll).enqueue(key);
            self.changed(epoll);
        }
        DONE
    }

    fn add_watch(&mut self, epoll: usize, (fd, object): WatchKey, watch: Watch) {
        let watchers = &mut self.objects[object].watchers;
        let place = if watch.has(EPOLLEXCLUSIVE) { watchers.len() } else { 0 };
        watchers.insert(place, Watcher { epoll, fd });
        self.epoll(epoll).watches.insert((fd, object), watch);
        if matches!(self.objects[object].kind, Kind::Socket) {
            self.world.sockets().follow(socket_of(object));
        }
    }

    fn remove_watch(&mut self, epoll: usize, key @ (fd, object): WatchKey) {
        self.objects[object].watchers.retain(|&watcher| watcher != Watcher { epoll, fd });
        let epoll = self.epoll(epoll);
        if epoll.watches.remove(&key).is_some_and(|watch| watch.is_queued) {
            epoll.ready.retain(|&queued| queued != key);
        }
    }

    /// Removes the entries for an object that is being closed, and its own entries if it is an `epoll`.
    pub(crate) fn remove_watches_of(&mut self, object: usize) {
        for Watcher { epoll, fd } in std::mem::take(&mut self.objects[object].watchers) {
            self.remove_watch(epoll, (fd, object));
        }
        if let Kind::Epoll(epoll) = &mut self.objects[object].kind {
            for key in std::mem::take(epoll).watches.into_keys() {
                self.remove_watch(object, key);
            }
        }
    }

    /// Passes the events of TCP and UDP sockets to the ready lists, in the order in which they have happened.
    pub(crate) fn collect_socket_events(&mut self) {
        while let Some((socket, events)) = self.world.sockets().take_arrival() {
            self.pass_to_watchers((socket - FIRST_DESCRIPTOR) as usize, events);
        }
    }

    /// An object has changed in a way that concerns these events. Those that now hold go to the ready lists.
    pub(crate) fn notify_epolls(&mut self, object: usize, events: i32) {
        if !self.objects[object].watchers.is_empty() {
            self.collect_socket_events();
            let events = self.readiness(object) & events.cast_unsigned();
            self.pass_to_watchers(object, events);
        }
    }

    /// An event goes no further than to the first exclusive entry for which it wakes a thread.
    fn pass_to_watchers(&mut self, object: usize, events: u32) {
        for index in 0..self.objects[object].watchers.len() {
            let Watcher { epoll, fd } = self.objects[object].watchers[index];
            let state = self.epoll(epoll);
            let watch = &state.watches[&(fd, object)];
            if watch.events & events == 0 {
                continue;
            }
            let (is_exclusive, earlier_events) = (watch.has(EPOLLEXCLUSIVE), state.ready.len());
            state.enqueue((fd, object));
            self.pass_to_watchers(epoll, EPOLLIN.cast_unsigned());
            if is_exclusive && self.count_waiters(epoll) > earlier_events {
                break;
            }
        }
    }

    /// The events and the data that the entry at this place of the ready list would report.
    fn queued_event(&mut self, epoll: usize, place: usize) -> Option<(u32, u64)> {
        let epoll = self.epoll(epoll);
        let key @ (_, object) = *epoll.ready.get(place)?;
        let Watch { events, data, .. } = epoll.watches[&key];
        Some((self.readiness(object) & events, data))
    }

    /// Whether an `epoll` may report anything. It changes nothing, because the syscall buffer asks in advance.
    pub(crate) fn has_events(&mut self, epoll: usize) -> bool {
        self.world.sockets().has_arrivals()
            || (0..).map_while(|place| self.queued_event(epoll, place)).any(|(events, _)| events != 0)
    }

    pub(super) fn epoll_wait(
        &mut self,
        thread: usize,
        fd: Fd,
        (to, most): (Ptr, i32),
        timeout: i32,
        mask: Ptr,
    ) -> CallResult {
        let epoll = self.object(thread, fd)?;
        let (Kind::Epoll(_), 1..) = (&self.objects[epoll].kind, most) else { return Err(libc::EINVAL) };
        self.collect_socket_events();
        let (mut bytes, mut are_reported) = (Vec::new(), Vec::new());
        while bytes.len() / EVENT < most as usize
            && let Some((events, data)) = self.queued_event(epoll, are_reported.len())
        {
            are_reported.push(events != 0);
            if events != 0 {
                bytes.extend(events.to_le_bytes());
                bytes.extend(data.to_le_bytes());
            }
        }
        // The events stay in the list if the program cannot take them.
        if !bytes.is_empty() {
            self.store(thread, to, &bytes)?;
        }
        for is_reported in are_reported {
            self.epoll(epoll).advance(is_reported);
        }
        if !bytes.is_empty() || self.gives_up(thread, milliseconds(timeout)) {
            return value((bytes.len() / EVENT) as u64);
        }
        self.join_wait_queue(thread, epoll);
        self.await_files(thread, mask)
    }
}
