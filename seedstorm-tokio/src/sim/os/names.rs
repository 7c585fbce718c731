//! Names of hosts. No real resolver is asked.

use std::ffi::{CStr, CString, c_char, c_int};
use std::net::{IpAddr, Ipv4Addr};
use std::ptr;
use std::rc::Rc;

use libc::addrinfo;
use seedstorm::process::Span;
use seedstorm::process::os::{Condition, LookupFault};

use super::{answer, result};
use crate::sim::host::{self, Host, Inside};

/// Returns the addresses, or an error of `getaddrinfo`.
fn addresses(host: &Host, name: Option<&CStr>, flags: c_int) -> Result<Vec<IpAddr>, c_int> {
    Ok(match name.map(CStr::to_string_lossy) {
        None if flags & libc::AI_PASSIVE != 0 => vec![Ipv4Addr::UNSPECIFIED.into()],
        None => vec![Ipv4Addr::LOCALHOST.into()],
        Some(name) => match name.parse() {
            Ok(address) => vec![address],
            Err(_) if flags & libc::AI_NUMERICHOST != 0 => Vec::new(),
            Err(_) => look_up(host, &name)?,
        },
    })
}

/// A lookup takes no time here, so a slow one only has an effect if the resolver would give up.
fn look_up(host: &Host, name: &str) -> Result<Vec<IpAddr>, c_int> {
    const GIVES_UP_AFTER: Span = Span::secs(10);
    let faults = host.faults.borrow();
    let is_own = name == "localhost" || name == host.hosts.name_of(host.me);
    let result = match faults.conditions.lookups.as_ref().filter(|_| !is_own) {
        Some((LookupFault::Stale, then)) => Ok(host.hosts.find(name, then)),
        Some((LookupFault::Fail, _)) => Err(libc::EAI_AGAIN),
        Some((LookupFault::Slow(by), _)) if *by >= GIVES_UP_AFTER => Err(libc::EAI_AGAIN),
        _ => return Ok(host.hosts.find(name, &faults.conditions.moves)),
    };
    faults.notice(Condition::Lookups);
    result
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
    let host = host::with(Rc::clone)?;
    let _outside = Inside::of(None);
    // SAFETY: the pointers are valid, as the caller guarantees; `end` is where the list ends so far.
    unsafe {
        let mut hints = hints.as_ref().copied().unwrap_or(std::mem::zeroed());
        let addresses = match addresses(&host, (!name.is_null()).then(|| CStr::from_ptr(name)), hints.ai_flags) {
            Ok(addresses) => addresses,
            Err(error) => return Some(error),
        };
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
