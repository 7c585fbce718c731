//! The options of a socket, with Linux' defaults and limits.

use std::collections::BTreeMap;

use libc::{
    EINVAL, ENOPROTOOPT, EOPNOTSUPP, IPPROTO_IP, IPPROTO_IPV6, IPPROTO_TCP, SO_RCVBUF, SO_SNDBUF, SOL_SOCKET, c_int,
};

use super::address::Family;
use super::connection::Tuning;
use super::echo::Icmp;
use super::keep_alive::Rule;
use super::outgoing::Coalescing;

/// The level of an option, and its number there.
pub(super) type Name = (c_int, c_int);

/// Largest value of `SO_RCVBUF` and `SO_SNDBUF` that a program can ask for (`rmem_max`, `wmem_max`).
const LARGEST_BUFFER: c_int = 212_992;
/// Number of bytes that a connection keeps in each direction if the program does not decide. Linux begins with less,
/// and gives more when it is used.
const USUAL_BUFFER: usize = 512 << 10;

/// What values an option takes.
enum Form {
    /// Yes or no.
    Flag,
    /// A number in these limits.
    Number(c_int, c_int),
    /// A number of bytes, which the system doubles, and its least value.
    Buffer(c_int),
    /// Whether to linger, and for how many seconds.
    Linger,
    /// Seconds and microseconds; none stand for ever.
    Timeout,
    /// It can only be read.
    Fixed,
}

/// An option's form and default. `None` if it is not known.
fn known(name: Name, family: Family, is_stream: bool) -> Option<(Form, c_int)> {
    use Form::{Buffer, Fixed, Flag, Linger, Number, Timeout};
    let either = |stream, datagrams| if is_stream { stream } else { datagrams };
    Some(match name {
        (SOL_SOCKET, libc::SO_TYPE) => (Fixed, either(libc::SOCK_STREAM, libc::SOCK_DGRAM)),
        (SOL_SOCKET, libc::SO_PROTOCOL) => (Fixed, either(IPPROTO_TCP, libc::IPPROTO_UDP)),
        (SOL_SOCKET, libc::SO_DOMAIN) => (Fixed, if family == Family::V4 { libc::AF_INET } else { libc::AF_INET6 }),
        (SOL_SOCKET, SO_RCVBUF) => (Buffer(2_304), either(131_072, LARGEST_BUFFER)),
        (SOL_SOCKET, SO_SNDBUF) => (Buffer(4_608), either(16_384, LARGEST_BUFFER)),
        (SOL_SOCKET, libc::SO_LINGER) => (Linger, 0),
        // Java asks for it.
        (SOL_SOCKET, libc::SO_INCOMING_NAPI_ID) => (Fixed, 0),
        (SOL_SOCKET, libc::SO_RCVTIMEO | libc::SO_SNDTIMEO) => (Timeout, 0),
        (SOL_SOCKET, libc::SO_PRIORITY) => (Number(0, 6), 0),
        (
            SOL_SOCKET,
            libc::SO_REUSEADDR | libc::SO_REUSEPORT | libc::SO_KEEPALIVE | libc::SO_BROADCAST | libc::SO_OOBINLINE,
        )
        // No peer gives a cookie for Fast Open, so each connection has its handshake.
        | (IPPROTO_TCP, libc::TCP_NODELAY | libc::TCP_CORK | libc::TCP_FASTOPEN_CONNECT)
        | (IPPROTO_IPV6, libc::IPV6_V6ONLY | libc::IPV6_RECVERR)
        | (IPPROTO_IP, libc::IP_RECVERR | libc::IP_FREEBIND) => (Flag, 0),
        // They add control messages to datagrams.
        (IPPROTO_IP, libc::IP_PKTINFO | libc::IP_RECVTOS | libc::IP_RECVTTL)
        | (IPPROTO_IPV6, libc::IPV6_RECVPKTINFO | libc::IPV6_RECVTCLASS | libc::IPV6_RECVHOPLIMIT) => (Flag, 0),
        (IPPROTO_TCP, libc::TCP_QUICKACK) => (Flag, 1),
        (IPPROTO_TCP, libc::TCP_KEEPIDLE) => (Number(1, 32_767), 7_200),
        (IPPROTO_TCP, libc::TCP_KEEPINTVL) => (Number(1, 32_767), 75),
        (IPPROTO_TCP, libc::TCP_KEEPCNT) => (Number(1, 127), 9),
        (IPPROTO_TCP, libc::TCP_USER_TIMEOUT | libc::TCP_DEFER_ACCEPT | libc::TCP_FASTOPEN) => {
            (Number(0, c_int::MAX), 0)
        }
        (IPPROTO_TCP, libc::TCP_MAXSEG) => (Number(88, 32_767), 536),
        (IPPROTO_IP, libc::IP_TTL) => (Number(1, 255), 64),
        (IPPROTO_IPV6, libc::IPV6_UNICAST_HOPS) => (Number(0, 255), 64),
        (IPPROTO_IP, libc::IP_TOS) | (IPPROTO_IPV6, libc::IPV6_TCLASS) => (Number(0, 255), 0),
        (IPPROTO_IP, libc::IP_MTU_DISCOVER) | (IPPROTO_IPV6, libc::IPV6_MTU_DISCOVER) => (Number(0, 5), 1),
        // Java sets them on each socket for datagrams.
        (IPPROTO_IP, libc::IP_MULTICAST_ALL) | (IPPROTO_IPV6, libc::IPV6_MULTICAST_ALL) => (Flag, 1),
        (IPPROTO_IPV6, libc::IPV6_MULTICAST_HOPS) => (Number(0, 255), 1),
        // These tune what is not simulated.
        (SOL_SOCKET, libc::SO_DEBUG | libc::SO_DONTROUTE | libc::SO_NO_CHECK)
        | (IPPROTO_TCP, libc::TCP_THIN_LINEAR_TIMEOUTS)
        | (IPPROTO_IP, libc::IP_BIND_ADDRESS_NO_PORT) => (Flag, 0),
        (SOL_SOCKET, libc::SO_RCVLOWAT) => (Number(0, c_int::MAX), 1),
        (SOL_SOCKET, libc::SO_SNDLOWAT) => (Fixed, 1),
        (SOL_SOCKET, libc::SO_MARK | libc::SO_BUSY_POLL)
        | (IPPROTO_TCP, libc::TCP_NOTSENT_LOWAT | libc::TCP_WINDOW_CLAMP) => (Number(0, c_int::MAX), 0),
        (SOL_SOCKET, libc::SO_INCOMING_CPU) => (Number(-1, c_int::MAX), 0),
        (IPPROTO_TCP, libc::TCP_SYNCNT) => (Number(1, 127), 6),
        (IPPROTO_TCP, libc::TCP_LINGER2) => (Number(-1, c_int::MAX), 60),
        (IPPROTO_IP, libc::IP_MULTICAST_TTL) => (Number(0, 255), 1),
        (IPPROTO_IP, libc::IP_MULTICAST_LOOP) | (IPPROTO_IPV6, libc::IPV6_MULTICAST_LOOP) => (Flag, 1),
        _ => return None,
    })
}

/// What a program has set.
#[derive(Clone, Debug)]
pub(super) struct Options {
    family: Family,
    is_stream: bool,
    is_icmp: bool,
    set: BTreeMap<Name, Vec<u8>>,
}

/// The number that a value begins with.
fn number(value: &[u8]) -> Option<c_int> {
    value.first_chunk().copied().map(c_int::from_ne_bytes)
}

/// The size of a `timeval`.
const TIMEVAL: usize = 16;

/// The seconds and microseconds that a value begins with.
fn timeval(value: &[u8]) -> Option<[i64; 2]> {
    let (seconds, rest) = value.split_first_chunk()?;
    Some([*seconds, *rest.first_chunk()?].map(i64::from_ne_bytes))
}

impl Options {
    pub(super) fn new(family: Family, is_stream: bool) -> Self {
        Self { family, is_stream, is_icmp: false, set: BTreeMap::new() }
    }

    pub(super) fn of_icmp(family: Family, kind: Icmp) -> Self {
        let fixed = [
            (libc::SO_TYPE, if kind == Icmp::Raw { libc::SOCK_RAW } else { libc::SOCK_DGRAM }),
            (libc::SO_PROTOCOL, if family == Family::V4 { libc::IPPROTO_ICMP } else { libc::IPPROTO_ICMPV6 }),
        ];
        let set = fixed.map(|(option, value)| ((SOL_SOCKET, option), value.to_ne_bytes().to_vec()));
        Self { family, is_stream: false, is_icmp: true, set: set.into() }
    }

    /// Whether the socket can have options of this level. Those of UDP let one call carry several datagrams; programs
    /// ask for them first, and do without.
    fn has_level(&self, level: c_int) -> bool {
        match level {
            IPPROTO_TCP => self.is_stream,
            IPPROTO_IPV6 => self.family == Family::V6,
            libc::SOL_RAW | libc::IPPROTO_ICMPV6 => self.is_icmp,
            level => level == SOL_SOCKET || level == IPPROTO_IP,
        }
    }

    /// Sets an option. One that is not known has no effect.
    pub(super) fn set(&mut self, name: Name, value: &[u8]) -> Result<(), c_int> {
        if !self.has_level(name.0) {
            return Err(ENOPROTOOPT);
        }
        let Some((form, _)) = known(name, self.family, self.is_stream) else {
            self.set.insert(name, value.to_vec());
            return Ok(());
        };
        let given = number(value).ok_or(EINVAL)?;
        let value = match form {
            Form::Fixed => return Err(ENOPROTOOPT),
            Form::Number(least, most) if !(least..=most).contains(&given) => return Err(EINVAL),
            Form::Number(..) => vec![given],
            Form::Flag => vec![c_int::from(given != 0)],
            // As on Linux, a negative number asks for the most.
            Form::Buffer(least) => vec![(given.cast_unsigned().min(LARGEST_BUFFER as u32) as c_int * 2).max(least)],
            Form::Timeout => {
                let [_, micros] = timeval(value).ok_or(EINVAL)?;
                if !(0..1_000_000).contains(&micros) {
                    return Err(libc::EDOM);
                }
                value[..TIMEVAL].chunks(4).filter_map(number).collect()
            }
            Form::Linger => {
                let seconds = value.get(4..).and_then(number).ok_or(EINVAL)?;
                vec![c_int::from(given != 0), if given == 0 { self.linger().1 } else { seconds }]
            }
        };
        self.set.insert(name, value.into_iter().flat_map(c_int::to_ne_bytes).collect());
        Ok(())
    }

    /// The value of an option. One that is not known is empty until it is set.
    pub(super) fn get(&self, name: Name) -> Result<Vec<u8>, c_int> {
        if !self.has_level(name.0) {
            return Err(EOPNOTSUPP);
        }
        if let Some(value) = self.set.get(&name) {
            return Ok(value.clone());
        }
        Ok(known(name, self.family, self.is_stream).map_or(Vec::new(), |(form, default)| {
            let size = match form {
                Form::Linger => 8,
                Form::Timeout => TIMEVAL,
                _ => 4,
            };
            let mut value = default.to_ne_bytes().to_vec();
            value.resize(size, 0);
            value
        }))
    }

    /// Whether an option has a meaning here.
    pub(super) fn knows(&self, name: Name) -> bool {
        // These are the filters and the further details that `ping` asks for. Only replies arrive in any case.
        let is_of_ping = matches!(
            name,
            (libc::SOL_RAW | libc::IPPROTO_ICMPV6, _)
                | (SOL_SOCKET, libc::SO_TIMESTAMP | libc::SO_ATTACH_FILTER)
                | (IPPROTO_IP, libc::IP_RETOPTS)
                | (IPPROTO_IPV6, libc::IPV6_2292HOPLIMIT)
        );
        self.is_icmp && is_of_ping || !self.has_level(name.0) || known(name, self.family, self.is_stream).is_some()
    }

    /// The value of a known option that is one number.
    pub(super) fn number(&self, name: Name) -> c_int {
        let set = self.set.get(&name).and_then(|value| number(value));
        set.or_else(|| known(name, self.family, self.is_stream).map(|(_, default)| default)).unwrap_or(0)
    }

    /// The value of `SO_RCVTIMEO` or `SO_SNDTIMEO` in nanoseconds, unless it stands for ever.
    pub(super) fn timeout(&self, option: c_int) -> Option<u64> {
        let [seconds, micros] = timeval(self.set.get(&(SOL_SOCKET, option))?).filter(|&time| time != [0, 0])?;
        Some(u64::try_from(seconds.saturating_mul(1_000_000_000).saturating_add(micros * 1_000)).unwrap_or(0))
    }

    fn linger(&self) -> (bool, c_int) {
        let value = self.set.get(&(SOL_SOCKET, libc::SO_LINGER));
        value.map_or((false, 0), |value| (number(value) == Some(1), number(&value[4..]).unwrap_or(0)))
    }

    /// Whether `SO_REUSEADDR` is set, and whether `SO_REUSEPORT` is.
    pub(super) fn reuses(&self) -> [bool; 2] {
        [libc::SO_REUSEADDR, libc::SO_REUSEPORT].map(|option| self.number((SOL_SOCKET, option)) != 0)
    }

    /// What the options mean for a connection.
    pub(super) fn tuning(&self) -> Tuning {
        // Half of what the system gives is for its own data.
        let buffer = |name| {
            let name = (SOL_SOCKET, name);
            if self.set.contains_key(&name) { self.number(name) as usize / 2 } else { USUAL_BUFFER }
        };
        let tcp = |name| self.number((IPPROTO_TCP, name)) as u64;
        let keep_alive = (self.number((SOL_SOCKET, libc::SO_KEEPALIVE)) != 0).then(|| Rule {
            idle: tcp(libc::TCP_KEEPIDLE) * 1_000_000_000,
            interval: tcp(libc::TCP_KEEPINTVL) * 1_000_000_000,
            count: tcp(libc::TCP_KEEPCNT) as u32,
        });
        Tuning {
            buffers: [buffer(SO_SNDBUF), buffer(SO_RCVBUF)],
            keep_alive,
            user_timeout: Some(tcp(libc::TCP_USER_TIMEOUT) * 1_000_000).filter(|&time| time > 0),
            closes_at_once: self.linger() == (true, 0),
            coalescing: Coalescing { nagle: tcp(libc::TCP_NODELAY) == 0, cork: tcp(libc::TCP_CORK) != 0, more: false },
            reuses: self.reuses(),
        }
    }
}
