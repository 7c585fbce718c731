//! Sockets. Those of nodes have descriptors that the operating system never gives.

use std::ffi::{c_int, c_ulong, c_void};
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::atomic::{AtomicI32, Ordering};

use libc::{EADDRNOTAVAIL, EAGAIN, EBADF, EINPROGRESS, EINVAL, ENETUNREACH, iovec, sockaddr, socklen_t, ssize_t};

use super::address::{read_address, write_address};
use super::refusals::{IN_PROCESSES, refuse};
use super::{answer, result};
use crate::sim::host::{self, Host};
use seedstorm::process::site::{Call, Site};
use seedstorm_machine::net::{Answer, FIRST_DESCRIPTOR, Failure, Family, Sockets};

/// Calls `act` with the sockets of the current node if this is the descriptor of one.
fn on_socket(fd: c_int, act: impl FnOnce(&mut Sockets) -> Result<c_int, c_int>) -> Option<c_int> {
    (fd >= FIRST_DESCRIPTOR).then(|| {
        // A `static` may have kept it beyond the life of its node.
        result(host::with(|host| act(&mut host.sockets.borrow_mut())).unwrap_or(Err(EBADF)))
    })
}

/// Like [`on_socket`], for calls that wait if there is nothing to do yet.
fn waiting(fd: c_int, act: impl FnOnce(&mut Sockets) -> Answer<c_int>) -> Option<c_int> {
    let mut waits = false;
    let answer = on_socket(fd, |sockets| match act(sockets) {
        Ok(done) => Ok(done),
        Err(Failure::Error(EINPROGRESS)) => {
            waits = *sockets.blocks(fd)?;
            Err(EINPROGRESS)
        }
        Err(Failure::Error(error)) => Err(error),
        Err(Failure::Wait) => {
            waits = *sockets.blocks(fd)?;
            Err(EAGAIN)
        }
    });
    if waits {
        return refuse(|| "stops its only thread to wait for a socket".to_owned(), "use `tokio::net`");
    }
    answer
}

/// Makes a call on a socket between its anchors. `sent` is the data that it sends, and `to` the address that it names.
fn anchored(
    fd: c_int,
    family: Call,
    sent: &[u8],
    to: Option<SocketAddr>,
    call: impl FnOnce() -> Option<c_int>,
) -> Option<c_int> {
    let site = |host: &Host| host.sockets.borrow().site(fd, family, sent, to);
    let site = (fd >= FIRST_DESCRIPTOR).then(|| host::with(|host| host.site(|| site(host)))).flatten().flatten();
    if site.is_none() {
        return call();
    }
    host::with(|host| host.reach_call(site.as_ref()));
    let answer = call();
    if answer.is_some_and(|answer| answer >= 0) {
        host::with(|host| host.reach_return(site.as_ref(), false));
    }
    answer
}

/// The memory that a program names. C programs may name none with a null pointer, which Rust does not allow.
///
/// # Safety
/// `from` must point to `length` elements, unless there are none.
pub(super) unsafe fn memory<'a, T>(from: *const T, length: usize) -> &'a [T] {
    // SAFETY: as the caller guarantees.
    if length == 0 { &[] } else { unsafe { std::slice::from_raw_parts(from, length) } }
}

fn new_descriptor() -> c_int {
    static NEXT: AtomicI32 = AtomicI32::new(FIRST_DESCRIPTOR);
    NEXT.fetch_add(1, Ordering::Relaxed)
}

fn check_descriptor() -> Result<(), c_int> {
    host::with(|host| host.faults.borrow().check_descriptor()).unwrap_or(Ok(()))
}

fn open(domain: c_int, kind: c_int) -> Option<c_int> {
    host::with(|_| ())?;
    let (family, is_stream) = match (Family::of(domain), kind & 0xf) {
        (Some(family), libc::SOCK_STREAM) => (family, true),
        (Some(family), libc::SOCK_DGRAM) => (family, false),
        _ => return refuse(|| "opens a socket that is not simulated".to_owned(), "only TCP and UDP over IP are"),
    };
    let fd = new_descriptor();
    let open = |host: &Host| host.sockets.borrow_mut().open(fd, family, is_stream, kind & libc::SOCK_NONBLOCK == 0);
    host::with(|host| result(check_descriptor().map(|()| open(host)).and(Ok(fd))))
}

/// # Safety
/// `address` must point to `length` bytes.
unsafe fn bind_to(fd: c_int, address: *const sockaddr, length: socklen_t) -> Option<c_int> {
    // SAFETY: as the caller guarantees.
    let address = unsafe { read_address(address, length) };
    let mut mistake = None;
    let answer = on_socket(fd, |sockets| {
        let address = address.ok_or(EINVAL)?;
        if sockets.node_at(address.ip()) != sockets.node_at(Ipv4Addr::UNSPECIFIED.into()) {
            mistake = Some(format!("binds {address}, which is not its own address"));
            return Err(EADDRNOTAVAIL);
        }
        sockets.bind_at(fd, address).map(|()| 0)
    });
    match mistake {
        Some(mistake) => refuse(|| mistake, "every node has one address, which `Cluster` knows"),
        None => answer,
    }
}

/// # Safety
/// `address` must point to `length` bytes.
unsafe fn connect_to(fd: c_int, address: *const sockaddr, length: socklen_t) -> Option<c_int> {
    // SAFETY: as the caller guarantees.
    let address = unsafe { read_address(address, length) };
    let mut unknown = None;
    if let Some(address) = address.filter(|_| fd >= FIRST_DESCRIPTOR) {
        host::with(|host| {
            host.reach_call(host.site(|| Some(Site::on_socket(Call::Connect, address.port(), &[]))).as_ref());
        });
    }
    let answer = waiting(fd, |sockets| {
        let address = address.ok_or(EINVAL)?;
        let Some(node) = sockets.node_at(address.ip()) else {
            unknown = Some(address);
            return Err(ENETUNREACH.into());
        };
        let drawn = host::with(|host| Host::random(host)).ok_or(EBADF)?;
        sockets.connect(fd, address, node, drawn).map(|()| 0)
    });
    match unknown {
        Some(address) => refuse(
            || format!("connects to {address}, which is the address of no node"),
            "take addresses from `Cluster`",
        ),
        None => answer,
    }
}

/// # Safety
/// `into` must point to `length` bytes, and `address` and `size` to room for an address, or be null.
pub(super) unsafe fn receive(
    fd: c_int,
    into: *mut c_void,
    length: usize,
    flags: c_int,
    [address, size]: [*mut c_void; 2],
) -> Option<ssize_t> {
    let read = |sockets: &mut Sockets| {
        let into = if length == 0 { std::ptr::dangling_mut() } else { into.cast::<u8>() };
        // SAFETY: the caller provides the buffer. Nothing reads what is in it.
        let into = unsafe { std::slice::from_raw_parts_mut(into, length) };
        let (length, from) = sockets.read(fd, into, flags & libc::MSG_PEEK != 0)?;
        if let Some(from) = from {
            // SAFETY: the caller provides room for an address, or none.
            unsafe { write_address(from, address.cast(), size.cast()) };
        }
        Ok(length as c_int)
    };
    anchored(fd, Call::Recv, &[], None, || waiting(fd, read)).map(|answer| answer as ssize_t)
}

/// # Safety
/// `from` must point to `length` bytes.
pub(super) unsafe fn send_all(
    fd: c_int,
    from: *const c_void,
    length: usize,
    to: Option<SocketAddr>,
) -> Option<ssize_t> {
    // SAFETY: the caller provides the data.
    let from = (fd >= FIRST_DESCRIPTOR).then(|| unsafe { memory(from.cast::<u8>(), length) })?;
    let send = || waiting(fd, |sockets| Ok(sockets.send_to(fd, from, to)? as c_int));
    anchored(fd, Call::Send, from, to, send).map(|answer| answer as ssize_t)
}

/// The buffers of a call that has several; `None` if it does not concern a node.
///
/// # Safety
/// `buffers` must point to `count` buffers.
unsafe fn buffers<'a>(fd: c_int, buffers: *const iovec, count: c_int) -> Option<&'a [iovec]> {
    let count = usize::try_from(count).unwrap_or(0);
    // SAFETY: as the caller guarantees.
    (fd >= FIRST_DESCRIPTOR).then(|| unsafe { memory(buffers, count) })
}

/// # Safety
/// `into` must point to `count` buffers.
unsafe fn receive_into_all(fd: c_int, into: *const iovec, count: c_int) -> Option<ssize_t> {
    let mut total = 0;
    // SAFETY: as the caller guarantees.
    for buffer in unsafe { buffers(fd, into, count) }?.iter().filter(|buffer| buffer.iov_len > 0) {
        // SAFETY: the caller provides the buffer.
        match unsafe { receive(fd, buffer.iov_base, buffer.iov_len, 0, [std::ptr::null_mut(); 2]) }? {
            length if length < 0 => return Some(if total > 0 { total } else { length }),
            length => {
                total += length;
                if (length as usize) < buffer.iov_len {
                    break;
                }
            }
        }
    }
    Some(total)
}

/// # Safety
/// `from` must point to `count` buffers.
unsafe fn send_from_all(fd: c_int, from: *const iovec, count: c_int) -> Option<ssize_t> {
    let mut all = Vec::new();
    // SAFETY: as the caller guarantees.
    for buffer in unsafe { buffers(fd, from, count) }?.iter().filter(|buffer| buffer.iov_len > 0) {
        // SAFETY: the caller provides the data.
        all.extend_from_slice(unsafe { std::slice::from_raw_parts(buffer.iov_base.cast::<u8>(), buffer.iov_len) });
    }
    // SAFETY: the data is here.
    unsafe { send_all(fd, all.as_ptr().cast(), all.len(), None) }
}

/// # Safety
/// `value` and `size` must point to an option and its size.
unsafe fn get_option(fd: c_int, option: (c_int, c_int), value: *mut c_void, size: *mut socklen_t) -> Option<c_int> {
    on_socket(fd, |sockets| {
        let found = sockets.option(fd, option)?;
        // SAFETY: the caller provides `size` bytes.
        unsafe {
            let room = *size as usize;
            std::ptr::write_bytes(value.cast::<u8>(), 0, room);
            std::ptr::copy_nonoverlapping(found.as_ptr(), value.cast(), found.len().min(room));
            if !found.is_empty() {
                *size = found.len().min(room) as socklen_t;
            }
        }
        Ok(0)
    })
}

/// # Safety
/// `value` must point to `size` bytes.
unsafe fn set_option(fd: c_int, option: (c_int, c_int), value: *const c_void, size: socklen_t) -> Option<c_int> {
    on_socket(fd, |sockets| {
        // SAFETY: as the caller guarantees.
        let value = unsafe { memory(value.cast::<u8>(), size as usize) };
        sockets.set_option(fd, option, value).map(|()| 0)
    })
}

fn control(fd: c_int, command: c_int, argument: usize) -> Option<c_int> {
    if matches!(command, libc::F_DUPFD | libc::F_DUPFD_CLOEXEC) && fd >= FIRST_DESCRIPTOR {
        return refuse(|| "copies a socket".to_owned(), "share it, or split it with `into_split`");
    }
    on_socket(fd, |sockets| match command {
        libc::F_SETFL => {
            *sockets.blocks(fd)? = argument as c_int & libc::O_NONBLOCK == 0;
            Ok(0)
        }
        libc::F_GETFL => Ok(libc::O_RDWR | if *sockets.blocks(fd)? { 0 } else { libc::O_NONBLOCK }),
        _ => Ok(0),
    })
}

/// `epoll` for a descriptor of the operating system. Tokio's own are watched when its runtime starts.
fn watch_real(fd: c_int) -> Option<c_int> {
    host::with(|host| host.is_running.get()).filter(|&is_running| is_running)?;
    let link = std::fs::read_link(format!("/proc/self/fd/{fd}")).unwrap_or_default();
    let what = match link.to_string_lossy().split_once(':') {
        Some(("pipe", _)) => "a pipe".to_owned(),
        Some(("socket", _)) => "a Unix socket".to_owned(),
        Some(("anon_inode", kind)) => format!("`{}`", kind.trim_matches(['[', ']'])),
        _ => format!("{link:?}"),
    };
    refuse(|| format!("waits for {what}, which is outside of the simulation"), IN_PROCESSES)
}

answer! {
    /// Opens a socket.
    fn socket(domain: c_int, kind: c_int, protocol: c_int) -> c_int => open(domain, kind);

    /// Gives a socket a port.
    fn bind(fd: c_int, address: *const sockaddr, length: socklen_t) -> c_int =>
        // SAFETY: as the caller guarantees.
        unsafe { bind_to(fd, address, length) };

    /// Accepts connections from now on.
    fn listen(fd: c_int, backlog: c_int) -> c_int => on_socket(fd, |sockets| sockets.listen(fd, backlog).map(|()| 0));

    /// Accepts a connection.
    fn accept4(fd: c_int, address: *mut sockaddr, length: *mut socklen_t, flags: c_int) -> c_int =>
        anchored(fd, Call::Accept, &[], None, || waiting(fd, |sockets| {
            check_descriptor()?;
            let new = new_descriptor();
            let from = sockets.accept(fd, new, flags & libc::SOCK_NONBLOCK == 0)?;
            // SAFETY: the caller provides room for an address, or none.
            unsafe { write_address(from, address, length) };
            Ok(new)
        }));

    /// Connects a socket.
    fn connect(fd: c_int, address: *const sockaddr, length: socklen_t) -> c_int =>
        // SAFETY: as the caller guarantees.
        unsafe { connect_to(fd, address, length) };

    /// The address of this side.
    fn getsockname(fd: c_int, address: *mut sockaddr, length: *mut socklen_t) -> c_int => on_socket(fd, |sockets| {
        // SAFETY: the caller provides room for an address.
        unsafe { write_address(sockets.address(fd, false)?, address, length) };
        Ok(0)
    });

    /// The address of the other side.
    fn getpeername(fd: c_int, address: *mut sockaddr, length: *mut socklen_t) -> c_int => on_socket(fd, |sockets| {
        // SAFETY: the caller provides room for an address.
        unsafe { write_address(sockets.address(fd, true)?, address, length) };
        Ok(0)
    });

    /// Reads an option.
    fn getsockopt(fd: c_int, level: c_int, name: c_int, value: *mut c_void, size: *mut socklen_t) -> c_int =>
        // SAFETY: as the caller guarantees.
        unsafe { get_option(fd, (level, name), value, size) };

    /// Sets an option.
    fn setsockopt(fd: c_int, level: c_int, name: c_int, value: *const c_void, size: socklen_t) -> c_int =>
        // SAFETY: as the caller guarantees.
        unsafe { set_option(fd, (level, name), value, size) };

    /// Receives data.
    fn recv(fd: c_int, into: *mut c_void, length: usize, flags: c_int) -> ssize_t =>
        // SAFETY: as the caller guarantees.
        unsafe { receive(fd, into, length, flags, [std::ptr::null_mut(); 2]) };

    /// Receives data and its sender.
    fn recvfrom(
        fd: c_int,
        into: *mut c_void,
        length: usize,
        flags: c_int,
        address: *mut sockaddr,
        size: *mut socklen_t
    ) -> ssize_t =>
        // SAFETY: as the caller guarantees.
        unsafe { receive(fd, into, length, flags, [address.cast(), size.cast()]) };

    /// Receives data.
    fn read(fd: c_int, into: *mut c_void, length: usize) -> ssize_t =>
        // SAFETY: as the caller guarantees.
        unsafe { receive(fd, into, length, 0, [std::ptr::null_mut(); 2]) };

    /// Receives data into several buffers.
    fn readv(fd: c_int, buffers: *const iovec, count: c_int) -> ssize_t =>
        // SAFETY: as the caller guarantees.
        unsafe { receive_into_all(fd, buffers, count) };

    /// Sends data.
    fn send(fd: c_int, from: *const c_void, length: usize, flags: c_int) -> ssize_t =>
        // SAFETY: as the caller guarantees.
        unsafe { send_all(fd, from, length, None) };

    /// Sends a datagram.
    fn sendto(
        fd: c_int,
        from: *const c_void,
        length: usize,
        flags: c_int,
        address: *const sockaddr,
        size: socklen_t
    ) -> ssize_t =>
        // SAFETY: as the caller guarantees.
        unsafe { send_all(fd, from, length, read_address(address, size)) };

    /// Sends data.
    fn write(fd: c_int, from: *const c_void, length: usize) -> ssize_t =>
        // SAFETY: as the caller guarantees.
        unsafe { send_all(fd, from, length, None) };

    /// Sends data from several buffers.
    fn writev(fd: c_int, buffers: *const iovec, count: c_int) -> ssize_t =>
        // SAFETY: as the caller guarantees.
        unsafe { send_from_all(fd, buffers, count) };

    /// Closes one direction of a connection.
    fn shutdown(fd: c_int, how: c_int) -> c_int => on_socket(fd, |sockets| sockets.shutdown(fd, how).map(|()| 0));

    /// Closes a socket.
    fn close(fd: c_int) -> c_int => on_socket(fd, |sockets| sockets.close(fd).map(|()| 0));

    /// Reads and sets whether a socket blocks.
    fn fcntl(fd: c_int, command: c_int, argument: usize) -> c_int => control(fd, command, argument);

    /// Sets whether a socket blocks.
    fn ioctl(fd: c_int, request: c_ulong, argument: *mut c_void) -> c_int => on_socket(fd, |sockets| {
        if request == libc::FIONBIO {
            // SAFETY: for this request, the argument points to a number.
            *sockets.blocks(fd)? = unsafe { *argument.cast::<c_int>() } == 0;
        }
        Ok(0)
    });

    /// Says which events of a socket tokio waits for.
    fn epoll_ctl(poll: c_int, action: c_int, fd: c_int, event: *mut libc::epoll_event) -> c_int => {
        if fd < FIRST_DESCRIPTOR && action == libc::EPOLL_CTL_ADD {
            watch_real(fd)
        } else {
            on_socket(fd, |sockets| {
                // SAFETY: the caller provides an event unless it removes the socket.
                let interest = (action != libc::EPOLL_CTL_DEL).then(|| unsafe { ((*event).events, (*event).u64) });
                sockets.watch(fd, interest).map(|()| 0)
            })
        }
    };
}
