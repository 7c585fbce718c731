//! Traces in the format of ShiViz (Beschastnikh, Wang, Brun and Ernst, *Debugging Distributed Systems*, ACM Queue
//! 2016). Each event has two lines: the host with its vector clock, and what happened.
//!
//! The file can be uploaded as it is: its first line is the parser, and its second the delimiter of runs, which is
//! empty. Faults of links or of the whole cluster belong to a separate host, `faults`. What happens to a message in
//! flight is left out, unless the message is lost at once: that is an event of its sender.

use std::collections::BTreeMap;
use std::io::{self, Write};

use super::files::TraceFormat;
use seedstorm_base::json;
use seedstorm_campaign::recording::excerpt::describe_record;
use seedstorm_kernel::sim::{Record, RecordKind};

/// The regular expression with which ShiViz reads an event.
const PARSER: &str = r"(?<host>\S*) (?<clock>{.*})\n(?<event>.*)";

/// The host of events that belong to no single node or client.
const FAULTS_HOST: &str = "faults";

/// A vector clock: the number of known events of each host.
type Clock = BTreeMap<String, u64>;

/// Writes a trace in the format of ShiViz.
#[derive(Debug, Default)]
pub struct ShiViz {
    hosts: BTreeMap<String, Clock>,
    /// The clock with which each message in flight was sent.
    sent: BTreeMap<u64, Clock>,
}

impl TraceFormat for ShiViz {
    fn write(&mut self, record: &Record, out: &mut dyn Write) -> io::Result<()> {
        if self.hosts.is_empty() {
            writeln!(out, "{PARSER}\n")?;
        }
        let on = if record.on.is_empty() { FAULTS_HOST } else { record.on.as_str() };
        let clock = self.hosts.entry(on.to_owned()).or_default();
        match (record.what, record.message) {
            (RecordKind::Twice, Some(message)) => {
                self.sent.insert(message, clock.clone());
                return Ok(());
            }
            (RecordKind::Cut | RecordKind::Lost, Some(message)) => {
                self.sent.remove(&message);
                return Ok(());
            }
            (RecordKind::Held, _) => return Ok(()),
            (_, Some(message)) => {
                // Each message has its own number. If the number is known, this record is the arrival.
                if let Some(known) = self.sent.remove(&message) {
                    for (host, events) in known {
                        let own = clock.entry(host).or_default();
                        *own = events.max(*own);
                    }
                    *clock.entry(on.to_owned()).or_default() += 1;
                } else {
                    *clock.entry(on.to_owned()).or_default() += 1;
                    self.sent.insert(message, clock.clone());
                }
            }
            (_, None) => *clock.entry(on.to_owned()).or_default() += 1,
        }
        write!(out, "{on} {}", json::to_string(clock))?;
        let words = describe_record(record, "").replace(['\n', '\r'], " ");
        writeln!(out, "\n{} {words}", record.at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedstorm_base::time::Time;

    #[test]
    fn an_arrival_merges_the_clock_of_its_sender() {
        let record = |what, on: &str, peer: &str, message| Record {
            at: Time(1_500),
            what,
            on: on.to_owned(),
            peer: peer.to_owned(),
            detail: "Ping".to_owned(),
            message,
        };
        let mut shiviz = ShiViz::default();
        let mut out = Vec::new();
        for record in [
            record(RecordKind::Timer, "n0", "", None),
            record(RecordKind::Send, "n0", "n1", Some(7)),
            record(RecordKind::Twice, "n0", "n1", Some(8)),
            record(RecordKind::Fact, "n1", "", None),
            record(RecordKind::Deliver, "n1", "n0", Some(7)),
            record(RecordKind::Fault, "", "", None),
            record(RecordKind::Deliver, "n1", "n0", Some(8)),
        ] {
            shiviz.write(&record, &mut out).unwrap();
        }
        let text = String::from_utf8(out).unwrap();
        let events = text.strip_prefix(&format!("{PARSER}\n\n")).unwrap();
        let lines: Vec<&str> = events.lines().collect();
        let hosts: Vec<&str> = lines.iter().step_by(2).copied().collect();
        assert_eq!(
            hosts,
            [
                r#"n0 {"n0":1}"#,
                r#"n0 {"n0":2}"#,
                r#"n1 {"n1":1}"#,
                r#"n1 {"n0":2,"n1":2}"#,
                r#"faults {"faults":1}"#,
                r#"n1 {"n0":2,"n1":3}"#
            ]
        );
        assert_eq!(lines[7], "1.5us receives from n0: Ping");
        assert!(shiviz.sent.is_empty());
    }
}
