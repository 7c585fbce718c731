//! Traces in the Chrome trace event format, which Perfetto and `chrome://tracing` show. Each node and client is a
//! process. Turns, operations and the time from a boot to a crash are slices, messages are flows, facts are instants,
//! and faults are asynchronous events.
//!
//! Times are virtual, in microseconds. A turn takes no virtual time, but a slice without length is invisible and cannot
//! be the end of a flow. A turn is therefore drawn as one microsecond long, or up to the next turn of its node.

use std::collections::BTreeMap;
use std::io::{self, Write};

use serde_json::{Value, json};

use super::files::TraceFormat;
use seedstorm_base::json;
use seedstorm_base::time::{Span, Time};
use seedstorm_kernel::sim::{Record, RecordKind, Verbatim, kind_of};

/// Maximum length of the slice of a turn.
const MAX_TURN_LENGTH: Span = Span::us(1);

/// The tracks of a process: one for turns; one for boots or operations, and faults.
const TURNS_TRACK: u32 = 1;
const STATE_TRACK: u32 = 2;

/// Writes a trace in the Chrome trace event format.
#[derive(Debug, Default)]
pub struct Perfetto {
    begun: bool,
    now: Time,
    /// The process number of each node and client, and of the fault plan.
    processes: BTreeMap<String, u32>,
    /// The open turn of each process: its start, name and details.
    turns: BTreeMap<u32, (Time, String, String)>,
    /// The open slice of each process on its second track: its start, name and details.
    open: BTreeMap<u32, (Time, String, String)>,
    /// The active entries of the fault plan, each with the process where it is shown.
    faults: BTreeMap<String, u32>,
}

/// Converts nanoseconds to microseconds, without rounding.
fn micros(ns: u64) -> Value {
    let text = format!("{}.{:03}", ns / 1_000, ns % 1_000);
    serde_json::from_str(&text).unwrap_or_default()
}

fn turn_name(record: &Record) -> String {
    let kind = record.kind();
    match record.what {
        RecordKind::Deliver => format!("{kind} from {}", record.peer),
        RecordKind::Timer => format!("timer {kind}"),
        RecordKind::Request => format!("request from {}", record.peer),
        RecordKind::Synced => "synced".to_owned(),
        RecordKind::Boot => "boot".to_owned(),
        RecordKind::Invoke => format!("request to {}", record.peer),
        RecordKind::Reply => format!("reply, {}", record.peer),
        _ => "delayed effects".to_owned(),
    }
}

impl TraceFormat for Perfetto {
    fn write(&mut self, record: &Record, out: &mut dyn Write) -> io::Result<()> {
        self.now = record.at;
        let process = self.process(record, out)?;
        match record.what {
            RecordKind::Deliver | RecordKind::Timer | RecordKind::Request | RecordKind::Synced | RecordKind::Boot => {
                self.open_turn(process, record, true, out)?;
            }
            RecordKind::Send
            | RecordKind::Reply
            | RecordKind::Invoke
            | RecordKind::Fact
            | RecordKind::Persist
            | RecordKind::Write => {
                self.open_turn(process, record, record.client().is_some(), out)?;
            }
            _ => {}
        }
        let (arrives, leaves) = (record.is_arrival(), record.is_departure());
        if let Some(message) = record.message.filter(|_| arrives || leaves) {
            let mut flow = json!({ "ph": if leaves { "s" } else { "f" }, "id": message, "cat": "message", "name": "message",
                "pid": process, "tid": TURNS_TRACK, "ts": micros(record.at.0) });
            if arrives {
                flow["bp"] = "e".into();
            }
            self.write_event(&flow, out)?;
        }
        match record.what {
            RecordKind::Fact => self.write_instant(process, &record.kind(), record, "t", out)?,
            RecordKind::Lost | RecordKind::Cut => {
                self.write_instant(process, &format!("to {}: lost", record.peer), record, "t", out)?;
            }
            RecordKind::Reconnect => {
                self.write_instant(process, &format!("connected to {} again", record.peer), record, "t", out)?;
            }
            RecordKind::Dropped | RecordKind::Idle | RecordKind::Flap | RecordKind::Point => {
                self.write_instant(process, &record.detail, record, "t", out)?;
            }
            RecordKind::Phase => self.write_instant(process, &format!("phase: {}", record.detail), record, "g", out)?,
            RecordKind::Boot => {
                self.open.insert(process, (record.at, record.detail.clone(), String::new()));
            }
            RecordKind::Crash | RecordKind::Refuse => self.close_slice(process, "", out)?,
            RecordKind::Invoke => {
                let (id, op) = record.subject();
                self.open
                    .entry(process)
                    .or_insert_with(|| (record.at, format!("{id} {}", kind_of(&Verbatim(op))), op.to_owned()));
            }
            RecordKind::Return => self.close_slice(process, &record.detail, out)?,
            RecordKind::Fault => self.write_fault(process, record, true, out)?,
            RecordKind::End => self.write_fault(process, record, false, out)?,
            _ => {}
        }
        Ok(())
    }

    fn end(&mut self, out: &mut dyn Write) -> io::Result<()> {
        for process in std::mem::take(&mut self.processes).into_values() {
            self.end_turn(process, out)?;
            self.close_slice(process, "", out)?;
        }
        for (entry, process) in std::mem::take(&mut self.faults) {
            self.write_event(&asynchronous("e", &entry, process, self.now), out)?;
        }
        out.write_all(if self.begun { b"\n]}\n" } else { b"{\"displayTimeUnit\":\"ns\",\"traceEvents\":[]}\n" })
    }
}

impl Perfetto {
    fn write_event(&mut self, event: &Value, out: &mut dyn Write) -> io::Result<()> {
        let before: &[u8] = if self.begun { b",\n" } else { b"{\"displayTimeUnit\":\"ns\",\"traceEvents\":[\n" };
        self.begun = true;
        out.write_all(before)?;
        out.write_all(json::to_string(event).as_bytes())
    }

    /// Returns the number of the process of a record. A new process is first announced in the trace.
    fn process(&mut self, record: &Record, out: &mut dyn Write) -> io::Result<u32> {
        let name = if record.on.is_empty() { "faults" } else { record.on.as_str() };
        if let Some(&process) = self.processes.get(name) {
            return Ok(process);
        }
        let process = u32::try_from(self.processes.len() + 1).unwrap_or(u32::MAX);
        self.processes.insert(name.to_owned(), process);
        let is = if record.client().is_some() { "operations" } else { "boots" };
        self.write_event(&json!({ "ph": "M", "pid": process, "name": "process_name", "args": { "name": name } }), out)?;
        self.write_event(
            &json!({ "ph": "M", "pid": process, "name": "process_sort_index", "args": { "sort_index": process } }),
            out,
        )?;
        for (track, name) in [(TURNS_TRACK, "events"), (STATE_TRACK, is)] {
            self.write_event(
                &json!({ "ph": "M", "pid": process, "tid": track, "name": "thread_name", "args": { "name": name } }),
                out,
            )?;
        }
        Ok(process)
    }

    /// Opens a turn. It begins with an input, or with effects that had to wait.
    fn open_turn(&mut self, process: u32, record: &Record, begins: bool, out: &mut dyn Write) -> io::Result<()> {
        if !begins && self.turns.get(&process).is_some_and(|(since, ..)| *since == record.at) {
            return Ok(());
        }
        self.end_turn(process, out)?;
        self.turns.insert(process, (record.at, turn_name(record), record.detail.clone()));
        Ok(())
    }

    fn end_turn(&mut self, process: u32, out: &mut dyn Write) -> io::Result<()> {
        let Some((since, name, detail)) = self.turns.remove(&process) else { return Ok(()) };
        let lasted = self.now.since(since).min(MAX_TURN_LENGTH);
        self.write_event(&slice(process, TURNS_TRACK, since, lasted, &name, &detail), out)
    }

    /// Closes the open slice on the second track: a boot or an operation.
    fn close_slice(&mut self, process: u32, how: &str, out: &mut dyn Write) -> io::Result<()> {
        let Some((since, name, op)) = self.open.remove(&process) else { return Ok(()) };
        let detail = format!("{op} {how}");
        self.write_event(&slice(process, STATE_TRACK, since, self.now.since(since), &name, detail.trim()), out)
    }

    fn write_instant(
        &mut self,
        process: u32,
        name: &str,
        record: &Record,
        scope: &str,
        out: &mut dyn Write,
    ) -> io::Result<()> {
        let event = json!({ "ph": "i", "s": scope, "pid": process, "tid": TURNS_TRACK, "ts": micros(record.at.0), "name": name,
            "args": { "detail": record.detail } });
        self.write_event(&event, out)
    }

    fn write_fault(&mut self, process: u32, record: &Record, begins: bool, out: &mut dyn Write) -> io::Result<()> {
        let (entry, _) = record.subject();
        let was = if begins { self.faults.insert(entry.to_owned(), process) } else { self.faults.remove(entry) };
        // An entry that affects several nodes is shown only at the first of them.
        let (phase, place) = match (begins, was) {
            (true, None) => ("b", process),
            (false, Some(place)) => ("e", place),
            (true, Some(place)) => {
                self.faults.insert(entry.to_owned(), place);
                return Ok(());
            }
            (false, None) => return Ok(()),
        };
        let mut event = asynchronous(phase, entry, place, record.at);
        if begins {
            event["args"] = json!({ "detail": record.detail });
        }
        self.write_event(&event, out)
    }
}

fn slice(process: u32, track: u32, since: Time, lasted: Span, name: &str, detail: &str) -> Value {
    json!({ "ph": "X", "pid": process, "tid": track, "ts": micros(since.0), "dur": micros(lasted.0), "name": name,
        "args": { "detail": detail } })
}

/// Returns an asynchronous event: faults may overlap, which slices of one track cannot.
fn asynchronous(phase: &str, entry: &str, process: u32, at: Time) -> Value {
    json!({ "ph": phase, "cat": "fault", "id": entry, "name": entry, "pid": process, "tid": STATE_TRACK, "ts": micros(at.0) })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A node receives a request, answers and crashes. A fault is still active when the run ends.
    #[test]
    fn every_slice_has_an_end() {
        let record = |at, what, on: &str, peer: &str, detail: &str, message| Record {
            at: Time(at),
            what,
            on: on.to_owned(),
            peer: peer.to_owned(),
            detail: detail.to_owned(),
            message,
        };
        let records = [
            record(0, RecordKind::Boot, "n0", "", "boot number 1", None),
            record(500, RecordKind::Invoke, "c0", "n0", "c0#0 Get", Some(1)),
            record(900, RecordKind::Fault, "", "", "partition-0 {n0}->{n1}", None),
            record(1_500, RecordKind::Request, "n0", "c0", "c0#0 Get", Some(1)),
            record(1_500, RecordKind::Fact, "n0", "", "Read { key: 1 }", None),
            record(9_500, RecordKind::Reply, "n0", "c0", "c0#0 Ok", Some(2)),
            record(9_700, RecordKind::Reply, "c0", "n0", "c0#0 Ok", Some(2)),
            record(9_700, RecordKind::Return, "c0", "", "c0#0 Ok after 9us", None),
            record(12_000, RecordKind::Crash, "n0", "", "", None),
        ];
        let (mut perfetto, mut out) = (Perfetto::default(), Vec::new());
        records.iter().for_each(|record| perfetto.write(record, &mut out).unwrap());
        perfetto.end(&mut out).unwrap();
        let trace: Value = serde_json::from_slice(&out).unwrap();
        let events = trace["traceEvents"].as_array().unwrap();
        let of = |phase: &str| events.iter().filter(|event| event["ph"] == phase).collect::<Vec<&Value>>();
        assert_eq!((of("s").len(), of("f").len(), of("b").len(), of("e").len(), of("i").len()), (2, 2, 1, 1, 1));
        let slices: Vec<(&str, f64, f64)> = of("X")
            .iter()
            .map(|slice| {
                (slice["name"].as_str().unwrap(), slice["ts"].as_f64().unwrap(), slice["dur"].as_f64().unwrap())
            })
            .collect();
        for expected in [
            ("boot number 1", 0.0, 12.0),
            ("c0#0 get", 0.5, 9.2),
            ("request from c0", 1.5, 1.0),
            ("reply, c0", 9.5, 1.0),
        ] {
            assert!(slices.contains(&expected), "{expected:?} is not in {slices:?}");
        }
    }
}
