//! What the machine tells about its network, by the protocol `netlink`: its own interface, and the one to itself.

use std::collections::VecDeque;
use std::net::{IpAddr, Ipv6Addr};

use libc::c_int;
use seedstorm_base::ids::NodeId;
use seedstorm_machine::net::{address_of, address6_of};

use super::{Call, DONE, failure};
use crate::bytes::{half, word};
use crate::machine::{Answer, Machine};
use crate::object::Kind;
use crate::world::World;

/// The header of a message.
const HEADER: usize = 16;
/// The longest packet.
const MTU: u32 = 1500;
/// By which number a program is known to the system.
const PORT: u32 = 1;

/// An attribute, with zeros up to the next multiple of four.
fn attribute(kind: u16, data: &[u8]) -> Vec<u8> {
    let mut bytes = [4 + data.len() as u16, kind].map(u16::to_le_bytes).concat();
    bytes.extend(data);
    bytes.resize(bytes.len().next_multiple_of(4), 0);
    bytes
}

fn message(kind: u16, sequence: u32, content: &[u8]) -> Vec<u8> {
    let length = (HEADER + content.len()) as u32;
    let mut bytes = length.to_le_bytes().to_vec();
    bytes.extend([kind, libc::NLM_F_MULTI as u16].map(u16::to_le_bytes).concat());
    bytes.extend([sequence, PORT].map(u32::to_le_bytes).concat());
    bytes.extend(content);
    bytes
}

/// Questions about interfaces have these numbers.
pub(super) const ABOUT_INTERFACES: std::ops::RangeInclusive<u64> = libc::SIOCGIFNAME..=libc::SIOCGIFINDEX;

/// An interface: its number, its name, its address with the length of its network, and whether it leads to itself.
struct Interface {
    index: u8,
    name: &'static [u8],
    address: [u8; 4],
    prefix: u8,
    /// The same of version 6.
    address6: (Ipv6Addr, u8),
    is_own: bool,
}

impl Interface {
    /// All of a machine.
    fn all(node: NodeId) -> [Self; 2] {
        let IpAddr::V4(own) = address_of(node, 0).ip() else { unreachable!("it is the address of version 4") };
        let [near, far] = [(Ipv6Addr::LOCALHOST, 128), (address6_of(node), 64)];
        [
            Self { index: 1, name: b"lo\0", address: [127, 0, 0, 1], prefix: 8, address6: near, is_own: true },
            Self { index: 2, name: b"eth0\0", address: own.octets(), prefix: 8, address6: far, is_own: false },
        ]
    }

    /// Its kind of hardware, and its flags.
    fn kind(&self) -> (u16, u32) {
        let running = libc::IFF_UP | libc::IFF_RUNNING;
        if self.is_own {
            (libc::ARPHRD_LOOPBACK, (running | libc::IFF_LOOPBACK) as u32)
        } else {
            (libc::ARPHRD_ETHER, (running | libc::IFF_BROADCAST | libc::IFF_MULTICAST) as u32)
        }
    }

    fn hardware(&self) -> [u8; 6] {
        let [a, b, c, d] = self.address;
        if self.is_own { [0; 6] } else { [2, 0, a, b, c, d] }
    }

    fn link(&self) -> Vec<u8> {
        let (kind, flags) = self.kind();
        let mut bytes = [0, kind].map(u16::to_le_bytes).concat();
        bytes.extend([self.index.into(), flags, 0].map(u32::to_le_bytes).concat());
        bytes.extend(attribute(libc::IFLA_ADDRESS, &self.hardware()));
        bytes.extend(attribute(libc::IFLA_IFNAME, self.name));
        bytes.extend(attribute(libc::IFLA_MTU, &MTU.to_le_bytes()));
        bytes
    }

    /// The way to all nodes. There is none to other networks.
    fn route(&self) -> Vec<u8> {
        let Self { prefix, address, .. } = *self;
        let of_system = [libc::RT_TABLE_MAIN, libc::RTPROT_KERNEL, libc::RT_SCOPE_LINK, libc::RTN_UNICAST];
        let mut bytes = [[libc::AF_INET as u8, prefix, 0, 0], of_system, [0; 4]].concat();
        bytes.extend(attribute(libc::RTA_DST, &[address[0], 0, 0, 0]));
        bytes.extend(attribute(libc::RTA_OIF, &u32::from(self.index).to_le_bytes()));
        bytes.extend(attribute(libc::RTA_PREFSRC, &address));
        bytes
    }

    /// What `ioctl` answers; `None` if it does not know the question.
    fn told(&self, request: u64) -> Option<Vec<u8>> {
        let address = |[a, b, c, d]: [u8; 4]| vec![libc::AF_INET as u8, 0, 0, 0, a, b, c, d];
        let mask = u32::MAX << (32 - u32::from(self.prefix));
        Some(match request {
            libc::SIOCGIFINDEX => u32::from(self.index).to_le_bytes().to_vec(),
            libc::SIOCGIFFLAGS => (self.kind().1 as u16).to_le_bytes().to_vec(),
            libc::SIOCGIFADDR => address(self.address),
            libc::SIOCGIFNETMASK => address(mask.to_be_bytes()),
            libc::SIOCGIFBRDADDR => {
                let last = u32::from_be_bytes(self.address) | !mask;
                address(if self.is_own { [0; 4] } else { last.to_be_bytes() })
            }
            libc::SIOCGIFMTU => MTU.to_le_bytes().to_vec(),
            libc::SIOCGIFHWADDR => [&self.kind().0.to_le_bytes()[..], &self.hardware()].concat(),
            _ => return None,
        })
    }

    /// Its address of this family.
    fn address(&self, family: c_int) -> Vec<u8> {
        let scope = if self.is_own { libc::RT_SCOPE_HOST } else { libc::RT_SCOPE_UNIVERSE };
        let prefix = if family == libc::AF_INET { self.prefix } else { self.address6.1 };
        let mut bytes = vec![family as u8, prefix, libc::IFA_F_PERMANENT as u8, scope];
        bytes.extend(u32::from(self.index).to_le_bytes());
        if family == libc::AF_INET {
            bytes.extend(attribute(libc::IFA_ADDRESS, &self.address));
            bytes.extend(attribute(libc::IFA_LOCAL, &self.address));
            bytes.extend(attribute(libc::IFA_LABEL, self.name));
        } else {
            bytes.extend(attribute(libc::IFA_ADDRESS, &self.address6.0.octets()));
        }
        bytes
    }
}

/// The addresses of version 6 of a node, as `/proc/net/if_inet6` has them.
pub(super) fn addresses6(node: NodeId) -> String {
    let line = |Interface { index, name, address6: (address, prefix), is_own, .. }| {
        let (name, scope) = (name[..name.len() - 1].escape_ascii().to_string(), u8::from(is_own) << 4);
        format!("{:032x} {index:02x} {prefix:02x} {scope:02x} 80 {name:>8}\n", address.to_bits())
    };
    Interface::all(node).map(line).concat()
}

impl<W: World> Machine<W> {
    /// Makes a socket that asks about the network.
    pub(super) fn link_socket(&mut self, thread: usize, protocol: c_int, flags: i32) -> Answer {
        if protocol != libc::NETLINK_ROUTE {
            return failure(libc::EPROTONOSUPPORT);
        }
        let object = self.add_object(Kind::Links(VecDeque::new()));
        Answer::Return(self.open_object(thread, object, flags))
    }

    fn interfaces(&self) -> [Interface; 2] {
        Interface::all(self.world.node())
    }

    /// Answers a question of `ioctl` about interfaces: for one, its name comes first, then there is room for the
    /// answer.
    pub(super) fn tell_interface(&mut self, thread: usize, request: u64, at: u64) -> Answer {
        const NAME: usize = 16;
        const SIZE: usize = 40;
        let all = self.interfaces();
        if request == libc::SIOCGIFCONF {
            let given = self.load(thread, at, 16);
            let entry = |it: &Interface| {
                let mut bytes = it.name.to_vec();
                bytes.resize(NAME, 0);
                bytes.extend(it.told(libc::SIOCGIFADDR).unwrap_or_default());
                bytes.resize(SIZE, 0);
                bytes
            };
            let mut bytes = all.iter().map(entry).collect::<Vec<_>>().concat();
            let to = word(&given, 8);
            if to != 0 {
                bytes.truncate(half(&given, 0) as usize / SIZE * SIZE);
                self.store(thread, to, &bytes);
            }
            self.store(thread, at, &(bytes.len() as u32).to_le_bytes());
            return DONE;
        }
        let given = self.load(thread, at, NAME + 4);
        if request == libc::SIOCGIFNAME {
            let Some(found) = all.iter().find(|it| u32::from(it.index) == half(&given, NAME)) else {
                return failure(libc::ENODEV);
            };
            self.store(thread, at, found.name);
            return DONE;
        }
        let Some(found) = all.iter().find(|it| given.starts_with(it.name)) else { return failure(libc::ENODEV) };
        let Some(told) = found.told(request) else {
            return Answer::Unknown(format!("the request {request:#x} of ioctl"));
        };
        self.store(thread, at + NAME as u64, &told);
        DONE
    }

    /// Answers a request about the network. Returns `false` if it is unknown.
    pub(super) fn ask_about_links(&mut self, object: usize, request: &[u8]) -> bool {
        let Some(told) = self.links(request) else { return false };
        if let Kind::Links(answers) = &mut self.objects[object].kind {
            answers.extend(told);
        }
        self.changed(object);
        true
    }

    /// The answers to a request, each a datagram; `None` if the request is unknown.
    fn links(&mut self, request: &[u8]) -> Option<[Vec<u8>; 2]> {
        if request.len() < HEADER {
            return None;
        }
        let (kind, sequence) = (half(request, 4) as u16, half(request, 8));
        let interfaces = self.interfaces();
        let told = match kind {
            libc::RTM_GETLINK => interfaces.map(|it| message(libc::RTM_NEWLINK, sequence, &it.link())).concat(),
            libc::RTM_GETADDR => {
                let asked = request.get(HEADER).map_or(libc::AF_UNSPEC, |&family| family.into());
                let families =
                    [libc::AF_INET, libc::AF_INET6].into_iter().filter(|&it| [libc::AF_UNSPEC, it].contains(&asked));
                let addresses = families.flat_map(|family| interfaces.iter().map(move |it| it.address(family)));
                addresses.flat_map(|address| message(libc::RTM_NEWADDR, sequence, &address)).collect()
            }
            libc::RTM_GETROUTE => message(libc::RTM_NEWROUTE, sequence, &interfaces[1].route()),
            _ => return None,
        };
        Some([told, message(libc::NLMSG_DONE as u16, sequence, &[0; 4])])
    }

    /// Stores the address of a program, or of the system.
    pub(super) fn store_link_address(&self, thread: usize, to: u64, length: u64, is_system: bool) {
        let port = if is_system { 0 } else { PORT };
        let bytes = [libc::AF_NETLINK as u32, port, 0].map(u32::to_le_bytes).concat();
        self.store_name(thread, [to, length], &bytes);
    }

    pub(super) fn call_link_socket(&mut self, thread: usize, call: Call) -> Answer {
        match call.number {
            libc::SYS_bind | libc::SYS_connect | libc::SYS_setsockopt => DONE,
            libc::SYS_getsockname => {
                self.store_link_address(thread, call.args[1], call.args[2], false);
                DONE
            }
            _ => failure(libc::EOPNOTSUPP),
        }
    }
}
