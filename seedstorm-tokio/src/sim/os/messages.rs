//! Calls that send and receive with a header of their own, as QUIC libraries do. Control data is neither sent nor
//! received.

use std::ffi::{c_int, c_uint, c_void};

use libc::{iovec, mmsghdr, msghdr, ssize_t, timespec};
use seedstorm_machine::net::FIRST_DESCRIPTOR;

use super::address::read_address;
use super::answer;
use super::sockets::{memory, receive, send_all};
use crate::sim::host;

/// # Safety
/// `header` must describe a message, as for the C library's function.
unsafe fn parts<'a>(fd: c_int, header: *const msghdr) -> Option<&'a [iovec]> {
    // SAFETY: as the caller guarantees.
    (fd >= FIRST_DESCRIPTOR).then(|| unsafe { memory((*header).msg_iov, (*header).msg_iovlen) })
}

/// # Safety
/// `header` must describe a message, as for the C library's function.
unsafe fn send_message(fd: c_int, header: *const msghdr) -> Option<ssize_t> {
    // SAFETY: the caller provides the header, the address and the data.
    unsafe {
        let parts = parts(fd, header)?;
        let data = parts.iter().flat_map(|part| memory(part.iov_base.cast::<u8>(), part.iov_len)).copied();
        let data: Vec<u8> = data.collect();
        let to = read_address((*header).msg_name.cast(), (*header).msg_namelen);
        send_all(fd, data.as_ptr().cast(), data.len(), to)
    }
}

/// # Safety
/// `header` must describe room for a message, as for the C library's function.
unsafe fn receive_message(fd: c_int, header: *mut msghdr, flags: c_int) -> Option<ssize_t> {
    // SAFETY: the caller provides the header, and room for the address and the data.
    unsafe {
        let parts = parts(fd, header)?;
        let mut data = vec![0_u8; parts.iter().map(|part| part.iov_len).sum()];
        let address = [(*header).msg_name, (&raw mut (*header).msg_namelen).cast::<c_void>()];
        let datagram = host::with(|host| {
            let sockets = host.sockets.borrow();
            if sockets.has_datagrams(fd) { sockets.unread(fd) } else { 0 }
        });
        let is_cut = datagram.is_some_and(|whole| whole > data.len());
        let length = receive(fd, data.as_mut_ptr().cast(), data.len(), flags, address)?;
        if length < 0 {
            return Some(length);
        }
        let mut rest = &data[..length as usize];
        for part in parts {
            let (here, more) = rest.split_at(rest.len().min(part.iov_len));
            std::ptr::copy_nonoverlapping(here.as_ptr(), part.iov_base.cast(), here.len());
            rest = more;
        }
        ((*header).msg_controllen, (*header).msg_flags) = (0, if is_cut { libc::MSG_TRUNC } else { 0 });
        Some(length)
    }
}

/// Calls `act` with each message until one fails. Returns how many have not, or the first error.
///
/// # Safety
/// `messages` must point to `count` messages.
unsafe fn with_each(
    messages: *mut mmsghdr,
    count: c_uint,
    act: impl Fn(*mut msghdr) -> Option<ssize_t>,
) -> Option<c_int> {
    for done in 0..count {
        // SAFETY: as the caller guarantees.
        let message = unsafe { messages.add(done as usize) };
        // SAFETY: as the caller guarantees.
        match act(unsafe { &raw mut (*message).msg_hdr })? {
            length if length < 0 => return Some(if done > 0 { done as c_int } else { -1 }),
            // SAFETY: as the caller guarantees.
            length => unsafe { (*message).msg_len = length as c_uint },
        }
    }
    Some(count as c_int)
}

answer! {
    /// Sends a message.
    fn sendmsg(fd: c_int, header: *const msghdr, flags: c_int) -> ssize_t =>
        // SAFETY: the caller provides the message.
        unsafe { send_message(fd, header) };

    /// Receives a message.
    fn recvmsg(fd: c_int, header: *mut msghdr, flags: c_int) -> ssize_t =>
        // SAFETY: the caller provides room for the message.
        unsafe { receive_message(fd, header, flags) };

    /// Sends several messages.
    fn sendmmsg(fd: c_int, messages: *mut mmsghdr, count: c_uint, flags: c_int) -> c_int =>
        // SAFETY: the caller provides the messages.
        unsafe { with_each(messages, count, |header| send_message(fd, header)) };

    /// Receives several messages.
    fn recvmmsg(fd: c_int, messages: *mut mmsghdr, count: c_uint, flags: c_int, limit: *mut timespec) -> c_int =>
        // SAFETY: the caller provides room for the messages.
        unsafe { with_each(messages, count, |header| receive_message(fd, header, flags)) };
}
