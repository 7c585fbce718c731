//! Reads the short and the long syntax of `ports`. Most applications run without their published ports, so an entry
//! that cannot be read only gives a warning.

use std::net::IpAddr;

use seedstorm_application::settings::PublishedPort;

use crate::field::Field;

/// The last three only describe a port, or concern Docker Swarm.
const KEYS: [&str; 7] = ["target", "published", "host_ip", "protocol", "app_protocol", "mode", "name"];

/// The parts of an entry. Those that it omits are empty.
struct Parts<'a> {
    host_ip: &'a str,
    published: &'a str,
    target: &'a str,
    protocol: &'a str,
}

pub(super) fn read(list: &Field) -> Vec<PublishedPort> {
    let mut ports = Vec::new();
    for item in list.one_or_more() {
        let parts = if item.is_map() { long_syntax(&item) } else { Ok(short_syntax(item.node.text().unwrap_or(""))) };
        match parts.and_then(|parts| parts.to_port()) {
            // Merged files often repeat an entry.
            Ok(port) if ports.iter().take(super::MOST_COMPARED).any(|known| *known == port) => {}
            Ok(port) => ports.push(port),
            Err(why) => item.report.warn(item.error(&format!("this port is not published: {why}"))),
        }
    }
    ports
}

/// Splits `[[HOST_IP:]PUBLISHED:]TARGET[/PROTOCOL]`.
fn short_syntax(text: &str) -> Parts<'_> {
    let (rest, protocol) = text.split_once('/').unwrap_or((text, ""));
    let (rest, target) = rest.rsplit_once(':').unwrap_or(("", rest));
    let (host_ip, published) = rest.rsplit_once(':').unwrap_or(("", rest));
    Parts { host_ip, published, target, protocol }
}

fn long_syntax<'a>(item: &Field<'a>) -> Result<Parts<'a>, String> {
    for (key, _) in item.entries() {
        if !KEYS.contains(&key) && !key.starts_with("x-") {
            return Err(format!("the key \"{key:.60}\" is unknown{}", item.report.hint(key, &mut KEYS.into_iter())));
        }
    }
    let part = |key: &str| match item.get(key) {
        Some(field) => field.node.text().ok_or_else(|| format!("expected a single value under `{key}`")),
        None => Ok(""),
    };
    Ok(Parts {
        host_ip: part("host_ip")?,
        published: part("published")?,
        target: part("target")?,
        protocol: part("protocol")?,
    })
}

/// Reads `80` or `80-89`: the first port, and the last if that is another one.
fn range(text: &str) -> Result<(u16, Option<u16>), String> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    match (first.parse::<u16>(), last.parse::<u16>()) {
        (Ok(first @ 1..), Ok(last)) if first <= last => Ok((first, (first < last).then_some(last))),
        _ => Err(format!("expected a port from 1 to 65535 or a range such as 80-89, found {}", quoted(text))),
    }
}

fn quoted(text: &str) -> String {
    format!("{:?}", text.chars().take(60).collect::<String>())
}

impl Parts<'_> {
    fn to_port(&self) -> Result<PublishedPort, String> {
        let (target, last_target) = range(self.target)?;
        let mut port = PublishedPort { target, last_target, ..PublishedPort::default() };
        if !["", "0"].contains(&self.published) {
            let (first, last) = range(self.published)?;
            if last_target.is_some() && (first..=last.unwrap_or(first)).len() != port.targets().len() {
                return Err("expected two ranges of the same length, such as 8080-8081:80-81".to_owned());
            }
            port.published = Some(first);
            port.last_published = last;
        } else if port.candidates().len() < port.targets().len() {
            return Err("the host has too few ports to choose from; state its range, too".to_owned());
        }
        port.udp = match self.protocol.to_ascii_lowercase().as_str() {
            "" | "tcp" => false,
            "udp" => true,
            _ => return Err(format!("expected the protocol tcp or udp, found {}", quoted(self.protocol))),
        };
        if !self.host_ip.is_empty() {
            let Ok(ip) = self.host_ip.trim_matches(['[', ']']).parse::<IpAddr>() else {
                return Err(format!("expected an IP address of the host, found {}", quoted(self.host_ip)));
            };
            port.host_ip = Some(ip.to_canonical());
        }
        Ok(port)
    }
}
