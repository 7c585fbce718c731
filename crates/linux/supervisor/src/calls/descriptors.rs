//! Creates, duplicates, controls and closes file descriptors.

use super::netlink::ABOUT_INTERFACES;
use super::{CallResult, DONE, NATIVE, value};
use crate::abi::{Errno, Fd, Ptr};
use crate::host;
use crate::machine::{Descriptor, Machine};
use crate::object::{Channel, Kind, PIPE, socket_of};
use crate::world::World;

/// `F_SET_RW_HINT`, which tells a disk how long data will live.
const SET_WRITE_HINT: i32 = 1036;

/// The second byte of `ioctl` requests for terminals, and for the flags and extents of files. SQLite probes for F2FS.
const TERMINAL_REQUEST: u64 = b'T' as u64;
const FILE_SYSTEM_REQUESTS: [u64; 4] = [b'f' as u64, b'X' as u64, 0x12, 0xf5];

impl<W: World> Machine<W> {
    /// The object that a descriptor refers to.
    pub(crate) fn object(&self, thread: usize, fd: Fd) -> Result<usize, Errno> {
        self.process(thread).descriptors.get(&fd).map(|descriptor| descriptor.object).ok_or(libc::EBADF)
    }

    /// Gives an object a descriptor whose stand-in exists.
    pub(super) fn set_descriptor(&mut self, thread: usize, fd: Fd, object: usize, closes_on_exec: bool) {
        self.insert_descriptor(
            thread,
            fd,
            Descriptor { object, closes_on_exec, has_stand_in: true, is_outdated: false },
        );
    }

    pub(super) fn insert_descriptor(&mut self, thread: usize, fd: Fd, descriptor: Descriptor) {
        self.objects[descriptor.object].users += 1;
        if let Some(old) = self.process_mut(thread).descriptors.insert(fd, descriptor) {
            self.release(old.object);
        }
    }

    pub(super) fn close(&mut self, thread: usize, fd: Fd) -> CallResult {
        let answer = self.natively_or(thread, fd, 0);
        self.remove_descriptor(thread, fd).and(answer)
    }

    /// Removes a descriptor. The caller closes its stand-in.
    pub(crate) fn remove_descriptor(&mut self, thread: usize, fd: Fd) -> Result<(), Errno> {
        let descriptor = self.process_mut(thread).descriptors.remove(&fd).ok_or(libc::EBADF)?;
        self.release(descriptor.object);
        Ok(())
    }

    fn set_close_on_exec(&mut self, thread: usize, fd: Fd, is_on: bool) -> CallResult {
        self.process_mut(thread).descriptors.entry(fd).and_modify(|descriptor| descriptor.closes_on_exec = is_on);
        self.natively_or(thread, fd, 0)
    }

    /// Gives an object a descriptor. `flags` are those of `open`.
    pub(super) fn open_object(&mut self, thread: usize, object: usize, flags: i32) -> Result<u64, Errno> {
        self.objects[object].is_blocking = flags & libc::O_NONBLOCK == 0;
        self.check_descriptors(thread, 0)?;
        Ok(self.add_descriptor(thread, self.free_number(thread, 0), object, flags & libc::O_CLOEXEC != 0))
    }

    /// Gives an object another descriptor, and leaves it blocking or not.
    pub(super) fn share_object(&mut self, thread: usize, object: usize, flags: i32) -> Result<u64, Errno> {
        let nonblocking = if self.objects[object].is_blocking { 0 } else { libc::O_NONBLOCK };
        self.open_object(thread, object, nonblocking | flags & libc::O_CLOEXEC)
    }

    pub(super) fn open_new(&mut self, thread: usize, kind: Kind, flags: i32) -> CallResult {
        self.check_descriptors(thread, 0)?;
        let object = self.add_object(kind);
        value(self.open_object(thread, object, flags)?)
    }

    pub(super) fn eventfd(&mut self, thread: usize, initial: u32, flags: i32) -> CallResult {
        let is_semaphore = flags & libc::EFD_SEMAPHORE != 0;
        self.open_new(thread, Kind::EventFd { value: initial.into(), is_semaphore }, flags)
    }

    pub(super) fn close_range(&mut self, thread: usize, first: u32, last: u32, flags: i32) -> CallResult {
        const CLOSES_ON_EXEC: i32 = 4;
        if first > last || flags & !CLOSES_ON_EXEC != 0 {
            return Err(libc::EINVAL);
        }
        let all = self.process(thread).descriptors.keys().copied();
        for fd in all.filter(|fd| (first..=last).contains(&fd.0.cast_unsigned())).collect::<Vec<Fd>>() {
            if flags == 0 { self.remove_descriptor(thread, fd)? } else { _ = self.set_close_on_exec(thread, fd, true) }
        }
        NATIVE
    }

    /// `dup` and its relatives. The new number is at least `lowest`, or else exactly that.
    pub(super) fn duplicate(
        &mut self,
        thread: usize,
        fd: Fd,
        (lowest, is_exact): (i32, bool),
        closes_on_exec: bool,
    ) -> CallResult {
        let (object, lowest) = (self.object(thread, fd)?, u64::from(lowest.cast_unsigned()));
        match self.process(thread).limit(libc::RLIMIT_NOFILE as _)[0].min(1 << 20) {
            most if lowest >= most && is_exact => return Err(libc::EBADF),
            most if lowest >= most && lowest > 0 => return Err(libc::EINVAL),
            _ if lowest >= host::most_descriptors() => return Err(self.unless_shortage(libc::EMFILE)),
            _ if !is_exact => self.check_descriptors(thread, lowest)?,
            _ => {}
        }
        let is_file = matches!(self.objects[object].kind, Kind::File(_) | Kind::Installed(_) | Kind::Zero);
        if !is_file && !is_exact {
            return value(self.add_descriptor(thread, self.free_number(thread, lowest as i32), object, closes_on_exec));
        }
        self.provide_stand_ins(thread, |other, _| other == fd)?;
        if !is_exact {
            self.fill_numbers_below(thread, lowest as i32)?;
        }
        let new = self.repeat_natively(thread).map_err(|errno| self.unless_shortage(errno))?;
        if Fd(new as i32) != fd {
            self.set_descriptor(thread, Fd(new as i32), object, closes_on_exec);
        }
        value(new)
    }

    pub(super) fn fcntl(&mut self, thread: usize, fd: Fd, command: i32, argument: Ptr) -> CallResult {
        let (object, number) = (self.object(thread, fd)?, argument.0 as i32);
        match command {
            libc::F_DUPFD | libc::F_DUPFD_CLOEXEC => {
                self.duplicate(thread, fd, (number, false), command == libc::F_DUPFD_CLOEXEC)
            }
            libc::F_GETFD => self.natively_or(thread, fd, self.process(thread).descriptors[&fd].closes_on_exec.into()),
            libc::F_SETFD => self.set_close_on_exec(thread, fd, number & libc::FD_CLOEXEC != 0),
            libc::F_GETFL => value(self.status_flags(object) as u64),
            libc::F_SETFL if number & libc::O_ASYNC != 0 => Err(self.unsupported(thread, "O_ASYNC", libc::EINVAL)),
            libc::F_SETFL => {
                self.objects[object].is_blocking = number & libc::O_NONBLOCK == 0;
                if let Kind::File(file) = &mut self.objects[object].kind {
                    (file.appends, file.is_direct) = (number & libc::O_APPEND != 0, number & libc::O_DIRECT != 0);
                }
                DONE
            }
            // `FIOASYNC` has named this process already.
            libc::F_SETOWN if number.cast_unsigned() == self.process(thread).id => DONE,
            libc::F_GETOWN => value(self.objects[object].async_owner.map_or(0, |it| self.processes[it].id.into())),
            SET_WRITE_HINT => DONE,
            libc::F_GET_SEALS => value(self.seals(object)? as u64),
            libc::F_ADD_SEALS => self.add_seals(object, number),
            libc::F_GETPIPE_SZ | libc::F_SETPIPE_SZ if !self.is_pipe(object) => Err(libc::EBADF),
            libc::F_GETPIPE_SZ => value(self.pipe(object).map_or(PIPE, |pipe| pipe.capacity) as u64),
            libc::F_SETPIPE_SZ => self.resize_pipe(object, number.cast_unsigned() as usize),
            libc::F_GETLK | libc::F_OFD_GETLK => self.test_record_lock(thread, object, argument),
            libc::F_SETLK | libc::F_SETLKW | libc::F_OFD_SETLK | libc::F_OFD_SETLKW => {
                self.set_record_lock(thread, (fd, object), command, argument)
            }
            _ => Err(self.unsupported(thread, &format!("the command {command} of fcntl"), libc::EINVAL)),
        }
    }

    /// Whether an object is a pipe, with or without a name.
    pub(super) fn is_pipe(&self, object: usize) -> bool {
        match &self.objects[object].kind {
            Kind::Pipe(pipe) => pipe.channel == Channel::Pipe,
            kind => matches!(kind, Kind::Fifo(_) | Kind::Output | Kind::Captured(_)),
        }
    }

    /// What `F_GETFL` returns.
    pub(super) fn status_flags(&self, object: usize) -> i32 {
        let when = |is_set: bool, flag: i32| if is_set { flag } else { 0 };
        let access = |[reads, writes]: [bool; 2]| when(writes, if reads { libc::O_RDWR } else { libc::O_WRONLY });
        let flags = match &self.objects[object].kind {
            Kind::File(file) => {
                let modes = when(file.appends, libc::O_APPEND) | when(file.is_direct, libc::O_DIRECT);
                access([file.reads, file.writes]) | modes | when(file.syncs, libc::O_DSYNC)
            }
            Kind::Fifo(end) => access(end.access),
            Kind::Terminal(end) => access(end.access),
            Kind::Pipe(pipe) if pipe.channel == Channel::Pipe => access([false, pipe.can_write]),
            Kind::Directory(_) | Kind::Installed(_) | Kind::Text { .. } => libc::O_RDONLY,
            Kind::Output | Kind::Captured(_) => libc::O_WRONLY,
            _ => libc::O_RDWR,
        };
        flags | when(!self.objects[object].is_blocking, libc::O_NONBLOCK)
    }

    pub(super) fn ioctl(&mut self, thread: usize, fd: Fd, request: i32, argument: Ptr) -> CallResult {
        let (object, request) = (self.object(thread, fd)?, request.cast_unsigned());
        // C libraries differ in the type of requests.
        let is = |known| request == known as u32;
        match u64::from(request) {
            _ if is(libc::FIONBIO) => self.objects[object].is_blocking = self.load_u32(thread, argument)? == 0,
            _ if is(libc::FIOASYNC) && matches!(self.objects[object].kind, Kind::Pipe(_)) => {
                let is_on = self.load_u32(thread, argument)? != 0;
                self.objects[object].async_owner = is_on.then_some(self.threads[thread].process);
            }
            _ if is(libc::FIOCLEX) || is(libc::FIONCLEX) => {
                return self.set_close_on_exec(thread, fd, is(libc::FIOCLEX));
            }
            _ if matches!(self.objects[object].kind, Kind::Terminal(_)) => {
                return self.terminal_ioctl(thread, object, request as libc::Ioctl, argument);
            }
            _ if is(libc::FIONREAD) => {
                let count = match &self.objects[object].kind {
                    Kind::Installed(_) => return NATIVE,
                    Kind::File(open) => self.world.files().length(open.file).saturating_sub(open.position) as usize,
                    Kind::Pipe(pipe) => pipe.unread(),
                    Kind::Fifo(end) => self.files.fifos.get(&end.file).map_or(0, |fifo| fifo.data.len()),
                    Kind::Inotify(inotify) => inotify.events.iter().map(Vec::len).sum(),
                    Kind::Socket => self.world.sockets().unread(socket_of(object)),
                    _ => return Err(libc::ENOTTY),
                };
                self.store(thread, argument, &(count as u32).to_le_bytes())?;
            }
            // `cp` tries to clone first, and MongoDB asks for the statistics of network cards.
            _ if is(libc::FICLONE) => return Err(libc::EOPNOTSUPP),
            // Squid looks its clients up in the ARP cache, which is empty.
            libc::SIOCGARP => return Err(libc::ENXIO),
            libc::SIOCETHTOOL => return Err(libc::EOPNOTSUPP),
            request if ABOUT_INTERFACES.contains(&request) => return self.interface_ioctl(thread, request, argument),
            request if request >> 8 & 0xff == TERMINAL_REQUEST => return Err(libc::ENOTTY),
            request if FILE_SYSTEM_REQUESTS.contains(&(request >> 8 & 0xff)) => return Err(libc::ENOTTY),
            _ => return Err(self.unsupported(thread, &format!("the request {request:#x} of ioctl"), libc::ENOTTY)),
        }
        DONE
    }
}
