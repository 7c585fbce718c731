//! When a log is synced.

use serde::{Deserialize, Serialize};

use seedstorm_base::time::Span;
use seedstorm_model::process::{Io, Process, WriteOf};
use seedstorm_model::protocol::ParamError;

/// When a node syncs its log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum SyncPolicy {
    /// The node syncs each write before it acknowledges the write.
    #[default]
    EachWrite,
    /// The node syncs at this interval, counted from its boot. It acknowledges writes without waiting for the sync.
    Every(Span),
    /// The node never syncs. The operating system writes the data back after `disk.write_back`.
    Never,
}

impl SyncPolicy {
    pub(crate) fn is_each_write(&self) -> bool {
        *self == Self::EachWrite
    }

    pub(crate) fn check(self) -> Result<(), ParamError> {
        if matches!(self, Self::Every(interval) if interval < Span::us(100)) {
            return Err(ParamError::new("sync.every", "must be at least 100us; or sync with \"each_write\""));
        }
        Ok(())
    }

    /// Writes a record of the log, and waits for its sync if each write is synced.
    pub(crate) fn store<P: Process>(self, record: WriteOf<P>, io: &mut Io<'_, P>) {
        if self.is_each_write() { io.persist(record) } else { io.write_unforced(record) }
    }

    /// Starts the timer for the next sync, if there is an interval.
    pub(crate) fn arm<P: Process>(self, timer: P::Timer, io: &mut Io<'_, P>) {
        if let Self::Every(interval) = self {
            io.arm(timer, interval);
        }
    }
}
