//! Waits until a store accepts writes, and learns what its answers mean. This happens before the first fault, so an
//! answer to a write that can be read back is an acknowledgement, and one for a key that nobody has written means that
//! a key has no value.

use std::collections::BTreeSet;

use seedstorm_application::event::WarmUpFailure;
use seedstorm_base::time::Span;

use super::answers::{Examples, Response};
use super::channel::{Channel, Draws, Request};
use super::login;

/// The key that is written again and again, one that is never written, and two that are written once.
pub(super) const KEY: &str = "try1";
const UNWRITTEN_KEY: &str = "try0";
const NEW_KEYS: [&str; 2] = ["try2", "try3"];

/// The pauses between the attempts to write, while the servers elect a leader.
const PAUSES_MS: [u64; 7] = [300, 1_000, 2_000, 3_000, 6_000, 12_000, 0];
/// How long a request may take.
const PATIENCE: Span = Span::secs(4);
/// How long a write may take to become visible, in a store whose reads can be stale.
const REPLICATION: Span = Span::secs(1);
/// The size of a large value.
const LARGE: usize = 1_000;

/// What clients know about a store.
#[derive(Debug, Default)]
pub(super) struct Knowledge {
    pub(super) written: Examples,
    pub(super) found: Examples,
    pub(super) missing: Examples,
    pub(super) swapped: Examples,
    pub(super) mismatch: Examples,
    /// The places of the servers that have accepted a write.
    pub(super) writers: BTreeSet<usize>,
    /// Whether every server answers reads.
    pub(super) all_read: bool,
    /// The requests and answers of a large write that could not be read back. Clients then write only small values.
    pub(super) refusal_of_large_value: Option<String>,
    /// The longest time that a successful request has taken.
    pub(super) slowest: Span,
}

struct WarmUp<'a> {
    channel: &'a Channel,
    draws: Draws,
    known: Knowledge,
    words: u32,
    /// The recent requests with their answers.
    exchanges: Vec<String>,
    /// What to do about an answer that has asked for credentials.
    login: Option<&'static str>,
}

pub(super) async fn learn(channel: &Channel, draws: Draws) -> Result<Knowledge, WarmUpFailure> {
    let mut warm_up =
        WarmUp { channel, draws, known: Knowledge::default(), words: 0, exchanges: Vec::new(), login: None };
    let writer = warm_up.await_writer().await?;
    warm_up.learn_writes(writer).await;
    warm_up.learn_reads().await?;
    if channel.requests.cas.is_some() {
        warm_up.learn_cas(writer).await?;
    }
    Ok(warm_up.known)
}

impl WarmUp<'_> {
    /// A value that no operation of the workload has.
    fn new_word(&mut self, length: usize) -> String {
        self.words += 1;
        format!("{:x<length$}", format!("v0n{}", 99_999 - self.words))
    }

    fn problem(&mut self, field: &str, summary: &'static str) -> WarmUpFailure {
        WarmUpFailure {
            setting: format!("client.requests.{field}"),
            summary,
            remedy: self.login.unwrap_or("check the request, the ports, and whether the store needs a setup command"),
            exchanges: std::mem::take(&mut self.exchanges),
        }
    }

    async fn ask(&mut self, request: Request<'_>, place: usize) -> Option<Response> {
        let (channel, began) = (self.channel, self.channel.now.get());
        let result = channel.ask(request, place, PATIENCE, &self.draws).await;
        let (name, text) = (&channel.servers[place].name, channel.show(request, place));
        self.exchanges.push(format!("{name}: {text} => {}", channel.show_result(&result)));
        if result.as_ref().is_ok_and(Response::may_acknowledge) {
            self.known.slowest = self.known.slowest.max(Span(channel.now.get() - began));
        }
        self.login = self.login.or_else(|| result.as_ref().ok().and_then(|it| login::remedy(it.status, &it.body)));
        result.ok()
    }

    /// Whether some server returns this value of a key, now or soon. The one at `first` is asked first.
    async fn reads_back(&mut self, key: &str, value: &str, first: usize) -> bool {
        let (count, earlier) = (self.channel.servers.len(), self.exchanges.len());
        for pause in [Span::ZERO, REPLICATION] {
            self.channel.sleep(pause).await;
            self.exchanges.truncate(earlier);
            for place in (0..count).map(|step| (first + step) % count) {
                let response = self.ask(Request::Get { key }, place).await;
                if let Some(response) = response.filter(|it| it.word().as_deref() == Some(value)) {
                    self.known.found.add(&response);
                    return true;
                }
            }
        }
        false
    }

    /// Returns the value of a write, if it was acknowledged and can be read back.
    async fn write(&mut self, key: &str, length: usize, place: usize) -> Option<String> {
        let value = self.new_word(length);
        let response = self.ask(Request::Put { key, value: &value }, place).await.filter(Response::may_acknowledge)?;
        if !self.reads_back(key, &value, place).await {
            return None;
        }
        self.known.written.add(&response);
        self.known.writers.insert(place);
        Some(value)
    }

    /// Whether some server accepts a write. The one at `first` may have lost its lead.
    async fn write_anywhere(&mut self, key: &str, length: usize, first: usize) -> bool {
        let count = self.channel.servers.len();
        for place in (0..count).map(|step| (first + step) % count) {
            if self.write(key, length, place).await.is_some() {
                return true;
            }
        }
        false
    }

    /// Returns the place of the first server that accepts a write.
    async fn await_writer(&mut self) -> Result<usize, WarmUpFailure> {
        let places = 0..self.channel.servers.len();
        for pause in PAUSES_MS {
            self.exchanges.clear();
            for place in places.clone() {
                if self.write(KEY, 0, place).await.is_some() {
                    return Ok(place);
                }
                // A server that acknowledges the write has shown the answers of all to the read.
                if self.exchanges.len() > place + 1 && pause == 0 {
                    return Err(self.problem("get", "no put could be read back"));
                }
            }
            self.channel.sleep(Span::ms(pause)).await;
        }
        for place in places {
            self.ask(Request::Get { key: KEY }, place).await;
        }
        Err(self.problem("put", "no put could be read back"))
    }

    /// A new key may get another answer than an existing one, and a follower may answer otherwise than its leader.
    async fn learn_writes(&mut self, writer: usize) {
        // The last server may still be joining.
        self.channel.sleep(REPLICATION).await;
        self.exchanges.clear();
        if !self.write_anywhere(NEW_KEYS[0], LARGE, writer).await {
            self.known.refusal_of_large_value = Some(self.exchanges[..2.min(self.exchanges.len())].join("; "));
            self.write(NEW_KEYS[1], 0, writer).await;
        }
        for place in 0..self.channel.servers.len() {
            self.write(KEY, 0, place).await;
        }
    }

    /// Only a server that returns a value can show how a missing key differs from an error.
    async fn learn_reads(&mut self) -> Result<(), WarmUpFailure> {
        self.exchanges.clear();
        self.known.all_read = true;
        for place in 0..self.channel.servers.len() {
            let response = self.ask(Request::Get { key: KEY }, place).await;
            let Some(response) = response.filter(|it| it.word().is_some()) else {
                self.known.all_read = false;
                continue;
            };
            self.known.found.add(&response);
            match self.ask(Request::Get { key: UNWRITTEN_KEY }, place).await {
                Some(response) if response.word().is_some() => {
                    return Err(self.problem("get", "a key that was never written has a value"));
                }
                response => response.iter().for_each(|response| self.known.missing.add(response)),
            }
        }
        if self.known.missing.is_empty() {
            return Err(self.problem("get", "no read of a key without a value got an answer"));
        }
        Ok(())
    }

    async fn learn_cas(&mut self, place: usize) -> Result<(), WarmUpFailure> {
        // The second round shows which numbers in the answers vary.
        for _ in 0..2 {
            self.exchanges.clear();
            let (old, new, other) =
                (self.write(KEY, 0, place).await.unwrap_or_default(), self.new_word(0), self.new_word(0));
            let swapped = self.ask(Request::Cas { key: KEY, old: &old, new: &new }, place).await;
            let mismatch = self.ask(Request::Cas { key: KEY, old: &old, new: &other }, place).await;
            let is_applied = self.reads_back(KEY, &new, place).await;
            if !is_applied && self.reads_back(KEY, &other, place).await {
                return Err(self.problem("cas", "a compare-and-set with an outdated value took effect"));
            }
            let Some(swapped) = swapped.filter(|it| is_applied && it.may_acknowledge()) else {
                return Err(self.problem("cas", "a compare-and-set with the current value did not succeed"));
            };
            self.known.swapped.add(&swapped);
            if mismatch.as_ref().is_some_and(|it| self.known.swapped.include(it)) {
                return Err(
                    self.problem("cas", "a compare-and-set gets the same answer whether it takes effect or not")
                );
            }
            mismatch.iter().filter(|it| it.is_specific()).for_each(|it| self.known.mismatch.add(it));
        }
        Ok(())
    }
}
