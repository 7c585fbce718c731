//! Names of hosts. No real resolver is asked.

use std::ffi::{CStr, CString, c_char, c_int};
use std::net::{IpAddr, Ipv4Addr};
use std::ptr;
use std::sync::Arc;

use libc::addrinfo;
use seedstorm_machine::hosts::Hosts;

use super::{answer, result};
use crate::sim::host::{self, Inside};

fn addresses(hosts: &Hosts, name: Option<&CStr>, flags: c_int) -> Vec<IpAddr> {
    match name.map(CStr::to_string_lossy) {
        None if flags & libc::AI_PASSIVE != 0 => vec![Ipv4Addr::UNSPECIFIED.into()],
        None => vec![Ipv4Addr::LOCALHOST.into()],
        Some(name) => match name.parse() {
            Ok(address) => vec![address],
            Err(_) if flags & libc::AI_NUMERICHOST != 0 => Vec::new(),
            Err(_) => hosts.find(&name),
        },
    }
}

/// Finds the addresses of a name. The C library makes the entries from their numbers, so that it can free them, too.
///
/// # Safety
/// As for `getaddrinfo`.
unsafe fn find(
    name: *const c_char,
    service: *const c_char,
    hints: *const addrinfo,
    found: *mut *mut addrinfo,
) -> Option<c_int> {
    let hosts = host::with(|host| Arc::clone(&host.hosts))?;
    let _outside = Inside::of(None);
    // SAFETY: the pointers are valid, as the caller guarantees; `end` is where the list ends so far.
    unsafe {
        let mut hints = hints.as_ref().copied().unwrap_or(std::mem::zeroed());
        let addresses = addresses(&hosts, (!name.is_null()).then(|| CStr::from_ptr(name)), hints.ai_flags);
        // With `AI_ADDRCONFIG`, the answer would depend on the real machine's interfaces.
        hints.ai_flags = hints.ai_flags & !libc::AI_ADDRCONFIG | libc::AI_NUMERICHOST;
        found.write(ptr::null_mut());
        let (mut end, mut error) = (found, libc::EAI_NONAME);
        for address in addresses {
            let number = CString::new(address.to_string()).unwrap_or_default();
            error = getaddrinfo(number.as_ptr(), service, &raw const hints, end);
            while !(*end).is_null() {
                end = &raw mut (**end).ai_next;
            }
        }
        Some(if end == found { error } else { 0 })
    }
}

answer! {
    /// Finds the addresses of a host.
    fn getaddrinfo(
        name: *const c_char,
        service: *const c_char,
        hints: *const addrinfo,
        found: *mut *mut addrinfo
    ) -> c_int =>
        // SAFETY: as the caller guarantees.
        unsafe { find(name, service, hints, found) };

    /// The name of the node.
    fn gethostname(into: *mut c_char, room: usize) -> c_int => host::with(|host| {
        let name = format!("{}\0", host.hosts.name_of(host.me));
        // SAFETY: the caller provides this much room.
        unsafe { ptr::copy_nonoverlapping(name.as_ptr().cast(), into, name.len().min(room)) };
        result(if name.len() > room { Err(libc::ENAMETOOLONG) } else { Ok(0) })
    });
}
