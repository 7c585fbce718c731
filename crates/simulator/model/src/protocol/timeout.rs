//! The timeouts of a protocol, and the message delays that they tolerate.

use seedstorm_base::time::Span;

/// A time within which a node expects an answer or a heartbeat.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timeout {
    /// The setting, as a path under `params`.
    pub field: &'static str,
    /// How long the node waits.
    pub value: Span,
    /// The part of this time that can pass before the first message is sent, such as the interval of heartbeats, with
    /// its setting.
    pub idle: Option<(&'static str, Span)>,
    /// Number of messages that must arrive in this time, one after another.
    pub hops: u64,
    /// Number of disk syncs between these messages.
    pub syncs: u64,
    /// What depends on it.
    pub needed: Needed,
}

/// What a protocol can guarantee only while a [`Timeout`] is long enough.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Needed {
    /// That it recovers after the faults stop.
    ForRecovery,
    /// That an attempt succeeds. Nodes go on trying, so only a typical message must arrive in time.
    ForAttempts,
    /// Its recovery and its safety, as in three-phase commit.
    ForSafety,
    /// These optional properties.
    ForChecks(&'static [&'static str]),
}

impl Timeout {
    /// The wait for an answer that the other node sends after one sync.
    #[must_use]
    pub const fn round_trip(field: &'static str, value: Span) -> Self {
        Self { field, value, idle: None, hops: 2, syncs: 1, needed: Needed::ForRecovery }
    }

    /// The longest delay of a message that it tolerates, given the time of a disk sync and of handling a message.
    #[must_use]
    pub fn longest_delay(&self, sync: Span, service: Span) -> Span {
        let idle = self.idle.map_or(Span::ZERO, |(_, idle)| idle);
        let work = idle + sync.times(self.syncs) + service.times(self.hops);
        Span(self.value.0.saturating_sub(work.0) / self.hops.max(1))
    }
}
