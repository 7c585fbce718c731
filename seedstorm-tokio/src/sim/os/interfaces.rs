//! The network interfaces of a node: `lo` and `eth0`.

use std::ffi::{c_int, c_uint};
use std::net::{Ipv4Addr, SocketAddr};

use libc::{ifaddrs, sockaddr, socklen_t};

use super::address::write_address;
use super::{answer, result};
use crate::sim::host;

#[repr(C)]
struct Interface {
    entry: ifaddrs,
    address: sockaddr,
    mask: sockaddr,
}

/// Makes the list in one block of memory, which is what the C library's `freeifaddrs` expects.
///
/// # Safety
/// `list` must point to room for a pointer.
unsafe fn list_interfaces(own: SocketAddr, list: *mut *mut ifaddrs) -> Result<c_int, c_int> {
    let all = [(c"lo", (Ipv4Addr::LOCALHOST, 0).into(), libc::IFF_LOOPBACK), (c"eth0", own, 0)];
    // SAFETY: the block has room for all, and zeros are valid in it; `end` is where the list ends so far.
    unsafe {
        let block = libc::calloc(all.len(), size_of::<Interface>()).cast::<Interface>();
        if block.is_null() {
            return Err(libc::ENOMEM);
        }
        let mut end = list;
        for (place, (name, address, flags)) in all.into_iter().enumerate() {
            let it = block.add(place);
            let entry = &raw mut (*it).entry;
            (*entry).ifa_name = name.as_ptr().cast_mut();
            (*entry).ifa_flags = (libc::IFF_UP | libc::IFF_RUNNING | flags) as c_uint;
            ((*entry).ifa_addr, (*entry).ifa_netmask) = (&raw mut (*it).address, &raw mut (*it).mask);
            let mut room = size_of::<sockaddr>() as socklen_t;
            write_address(address, (*entry).ifa_addr, &raw mut room);
            write_address(([255, 0, 0, 0], 0).into(), (*entry).ifa_netmask, &raw mut room);
            end.write(entry);
            end = &raw mut (*entry).ifa_next;
        }
    }
    Ok(0)
}

answer! {
    /// Lists the interfaces with their addresses.
    fn getifaddrs(list: *mut *mut ifaddrs) -> c_int =>
        // SAFETY: as the caller guarantees.
        host::with(|host| result(unsafe { list_interfaces(host.sockets.borrow().address_of(host.me, 0), list) }));
}
