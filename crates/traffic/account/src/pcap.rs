//! Writes packets in the pcap format, as IPv4 with TCP or UDP, for Wireshark and tcpdump.
//!
//! Each packet appears when it is sent, also if it is then lost. Its timestamp is the virtual time. Node 0 has the
//! address 10.0.0.1, node 1 has 10.0.0.2, and so on.

use std::collections::BTreeMap;
use std::io::{self, Write};

use seedstorm_base::ids::NodeId;
use seedstorm_base::time::Time;
use seedstorm_model::process::capture::{Captured, NodeEvent, Packet, PacketContent};

/// The magic number for timestamps in nanoseconds, version 2.4, the largest packet, and the link type for raw IP.
const FILE_HEADER: [u32; 6] = [0xa1b2_3c4d, 0x0004_0002, 0, 0, 0xffff, 101];
/// How many bytes of data fit into a packet.
const MOST_DATA: usize = 65_000;

const TCP: u8 = 6;
const UDP: u8 = 17;
const FIN: u8 = 1;
const SYN: u8 = 2;
const RST: u8 = 4;
const PSH: u8 = 8;
const ACK: u8 = 0x10;

struct Connection {
    /// Those of the client and of the server.
    ports: [u16; 2],
    /// For each direction: the sequence number with which each segment begins, and then that of the next one.
    starts: [Vec<u32>; 2],
    is_accepted: bool,
}

/// Writes the packets of one run.
pub struct Pcap<W> {
    out: W,
    connections: BTreeMap<u64, Connection>,
}

fn checksum(parts: &[&[u8]]) -> [u8; 2] {
    let words = parts.iter().flat_map(|part| part.chunks(2));
    let sum: u64 = words.map(|word| u64::from(word[0]) << 8 | u64::from(word.get(1).copied().unwrap_or(0))).sum();
    (!(((sum + 0xfffe) % 0xffff + 1) as u16)).to_be_bytes()
}

impl<W: Write> Pcap<W> {
    /// Begins a file.
    ///
    /// # Errors
    /// It cannot be written.
    pub fn new(mut out: W) -> io::Result<Self> {
        out.write_all(&FILE_HEADER.map(u32::to_le_bytes).concat())?;
        Ok(Self { out, connections: BTreeMap::new() })
    }

    /// Returns what it has written to.
    pub fn finish(self) -> W {
        self.out
    }

    /// Writes the packet of an event, if it sends one.
    ///
    /// # Errors
    /// It cannot be written.
    pub fn capture(&mut self, Captured { at, node, event }: &Captured) -> io::Result<()> {
        let NodeEvent::Sent(to, packet) = event else { return Ok(()) };
        if let PacketContent::Datagram([from_port, to_port], bytes) = &packet.content {
            let bytes = &bytes[..bytes.len().min(MOST_DATA)];
            let header = [*from_port, *to_port, 8 + bytes.len() as u16, 0].map(u16::to_be_bytes).concat();
            return self.write((*at, [*node, *to]), UDP, [&header, bytes].concat());
        }
        self.segments(packet)
            .unwrap_or_default()
            .into_iter()
            .try_for_each(|segment| self.write((*at, [*node, *to]), TCP, segment))
    }

    /// The TCP segments of a packet, without their checksums.
    fn segments(&mut self, packet: &Packet) -> Option<Vec<Vec<u8>>> {
        if let PacketContent::Open(ports) = packet.content {
            self.connections
                .insert(packet.connection, Connection { ports, starts: [vec![0, 1], vec![0, 1]], is_accepted: false });
        }
        let (connection, side) = (self.connections.get_mut(&packet.connection)?, usize::from(packet.is_from_server));
        let (other, ports) = (&connection.starts[1 - side], [connection.ports[side], connection.ports[1 - side]]);
        let acknowledged = *other.get(packet.acknowledges as usize).or(other.last())?;
        let segment = |flags: u8, sequence: u32, data: &[u8]| {
            let numbers = [sequence, if flags & ACK == 0 { 0 } else { acknowledged }].map(u32::to_be_bytes);
            // A SYN has the options for the largest segment and for the scale of the window.
            let (length, options) =
                if flags & SYN == 0 { (5 << 4, &[][..]) } else { (7 << 4, &[2, 4, 0xff, 0xd7, 1, 3, 3, 10][..]) };
            [
                &ports.map(u16::to_be_bytes).concat()[..],
                &numbers.concat(),
                &[length, flags, 0xff, 0xff, 0, 0, 0, 0],
                options,
                data,
            ]
            .concat()
        };
        let own = &mut connection.starts[side];
        let mut start_of = |number: u32, length: usize| {
            let start = *own.get(number as usize)?;
            own.extend((own.len() == number as usize + 1).then(|| start.wrapping_add(length as u32)));
            Some(start)
        };
        let accepts = packet.is_from_server
            && !connection.is_accepted
            && !matches!(packet.content, PacketContent::Reset | PacketContent::HostUnreachable);
        connection.is_accepted |= accepts;
        let mut segments = Vec::from_iter(accepts.then(|| segment(SYN | ACK, 0, &[])));
        match &packet.content {
            PacketContent::Open(_) => segments.push(segment(SYN, 0, &[])),
            PacketContent::Data(number, bytes) => {
                let start = start_of(*number, bytes.len())?;
                let parts = (0..).step_by(MOST_DATA).zip(bytes.chunks(MOST_DATA));
                segments.extend(parts.map(|(offset, part)| segment(PSH | ACK, start.wrapping_add(offset), part)));
            }
            PacketContent::End(number) => segments.push(segment(FIN | ACK, start_of(*number, 1)?, &[])),
            PacketContent::Acknowledgement if !accepts => segments.push(segment(ACK, *own.last()?, &[])),
            PacketContent::Reset => segments.push(segment(RST | ACK, *own.last()?, &[])),
            _ => {}
        }
        Some(segments)
    }

    fn write(&mut self, (at, nodes): (Time, [NodeId; 2]), protocol: u8, mut payload: Vec<u8>) -> io::Result<()> {
        let addresses = nodes.map(|node| (0x0a00_0001 + node.0).to_be_bytes()).concat();
        let sum = checksum(&[&addresses, &[0, protocol], &(payload.len() as u16).to_be_bytes(), &payload]);
        payload[if protocol == TCP { 16 } else { 6 }..][..2].copy_from_slice(&sum);
        let length = 20 + payload.len() as u32;
        let mut header =
            [&[0x45, 0][..], &(length as u16).to_be_bytes(), &[0, 0, 0x40, 0, 64, protocol, 0, 0], &addresses].concat();
        let sum = checksum(&[&header]);
        header[10..12].copy_from_slice(&sum);
        let record =
            [(at.0 / 1_000_000_000) as u32, (at.0 % 1_000_000_000) as u32, length, length].map(u32::to_le_bytes);
        self.out.write_all(&[record.concat(), header, payload].concat())
    }
}
