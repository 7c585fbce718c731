//! Reads the text format of Plume and PolySI: `w(KEY,VALUE,SESSION,TRANSACTION)` and `r(…)` on each line. Registers
//! hold 0 at first, and the transaction -1 stands for aborted ones. The format has no times, so the transactions follow
//! each other in the order of the file.

use std::collections::{BTreeMap, VecDeque};
use std::io::{BufRead, Read};

use super::entry::Item;
use super::{MAX_EVENT_BYTES, too_long, too_much};
use crate::{Event, Kind, ReadError, Value};

/// The transactions of a file.
#[derive(Debug)]
pub(super) struct Plume<R> {
    inner: R,
    /// The first byte, which was read to recognise the format.
    first: Option<u8>,
    /// Each with its line, its session, whether it has failed, and its steps.
    transactions: VecDeque<(u64, i64, bool, Vec<Value>)>,
    completion: Option<Event>,
}

/// Approximate memory of a step, in the invocation and the completion.
const STEP_BYTES: usize = 320;

/// A step of a transaction: `[:r KEY VALUE]` or `[:w KEY VALUE]`, with the session and the transaction.
type Step = (Value, i64, i64);

fn step(text: &str) -> Option<Step> {
    let (f, rest) = text.trim().split_once('(')?;
    let numbers: Vec<i64> =
        rest.strip_suffix(')')?.split(',').map(|number| number.trim().parse().ok()).collect::<Option<_>>()?;
    let &[key, value, session, transaction] = numbers.as_slice() else { return None };
    let f = ["r", "w"].into_iter().find(|&name| name == f)?;
    let step = vec![Value::Keyword(f.into()), Value::Int(key), Value::Int(value)];
    Some((Value::List(step), session, transaction))
}

impl<R: BufRead> Plume<R> {
    pub(super) fn new(inner: R, first: u8) -> Self {
        Self { inner, first: Some(first), transactions: VecDeque::new(), completion: None }
    }

    /// The whole file is read for the first event, if it fits into this many bytes.
    pub(super) fn next_event(&mut self, bytes: usize) -> Result<Option<Item>, ReadError> {
        if let Some(first) = self.first.take() {
            self.read(first, bytes)?;
        }
        if let Some(completion) = self.completion.take() {
            return Ok(Some(completion.into()));
        }
        let Some((line, session, has_failed, steps)) = self.transactions.pop_front() else { return Ok(None) };
        let (process, value) = (Value::Int(session), Value::List(steps));
        let event =
            Event { line, process, kind: Kind::Invoke, f: "txn".into(), key: None, value, error: None, time: None };
        self.completion = Some(Event { kind: if has_failed { Kind::Fail } else { Kind::Ok }, ..event.clone() });
        Ok(Some(event.into()))
    }

    fn read(&mut self, first: u8, most_bytes: usize) -> Result<(), ReadError> {
        let mut known: BTreeMap<(i64, i64), usize> = BTreeMap::new();
        let start = [first];
        let mut text = start.as_slice().chain(&mut self.inner);
        let (mut bytes, mut number) = (Vec::new(), 0);
        loop {
            bytes.clear();
            number += 1;
            let error = |message: String| ReadError { line: number, column: None, message };
            let read = text.by_ref().take(MAX_EVENT_BYTES).read_until(b'\n', &mut bytes);
            match read.map_err(|fault| error(format!("reading failed: {fault}")))? as u64 {
                0 => return Ok(()),
                MAX_EVENT_BYTES => return Err(error(too_long("the line"))),
                _ if number as usize > most_bytes / STEP_BYTES => return Err(error(too_much(most_bytes))),
                _ => {}
            }
            let line = String::from_utf8_lossy(&bytes);
            if line.trim().is_empty() {
                continue;
            }
            let (step, session, transaction) = step(&line).ok_or_else(|| {
                let found: String = line.trim().chars().take(60).collect();
                error(format!("expected r(KEY,VALUE,SESSION,TRANSACTION) or w(…), found {found:?}"))
            })?;
            let place = *known.entry((session, transaction)).or_insert(self.transactions.len());
            if transaction == -1 || place == self.transactions.len() {
                self.transactions.push_back((number, session, transaction == -1, vec![step]));
            } else {
                self.transactions[place].3.push(step);
            }
        }
    }
}
