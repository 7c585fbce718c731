//! The values that tune the search, each with the case that needs it.

use std::time::Duration;

use seedstorm_base::time::Span;
use seedstorm_oracle::experiment::SHORT_FREEZE;

/// How long the services run alone first. Servers often start their jobs some seconds after they listen.
pub(super) const IDLE: Span = Span::secs(60);
/// How long a step waits for background work, which allows for pollers with a period of half a minute. A brief run
/// gives a fault as long, and so needs no further wait.
pub(super) const SETTLE: Span = SHORT_FREEZE;
/// The same for a suite whose sessions or leases expire in that time.
pub(super) const SHORT_SETTLE: Span = Span::secs(1);

/// How many steps must be recorded before a violation is confirmed, unless the suite has fewer. Only a later GET may
/// show that a write is bookkeeping, such as that of `last_seen`, and `--fail-fast` would end the command before it.
pub(super) const FEWEST_STEPS_TO_CONFIRM: usize = 50;

/// A violation is confirmed with its test alone if at least this many steps precede that. The test then needs a
/// recording of its own, which takes about as long.
pub(super) const FEWEST_STEPS_TO_SKIP: usize = 20;

/// The shares of the time, once each write route has had its first attempt. Single faults are the most numerous, and
/// get as much as two others. Without a share, a suite with hundreds of them would never race a pair.
pub(super) const SHARE_OF_ATTEMPTS: u32 = 2;
pub(super) const SHARE_OF_OTHERS: u32 = 1;

/// How many snapshots a worker keeps. Each holds the memory that the programs have changed since.
pub(super) const MOST_SNAPSHOTS: usize = 6;
/// The walk takes a snapshot when it has run this many times as long as the last one has taken. Later walks begin at
/// these, and a JVM makes each one slow.
pub(super) const WALK_PER_SNAPSHOT: u32 = 8;
/// How many postponed attempts keep their runs. The others repeat them, because each run has a record of the suite.
pub(super) const MOST_KEPT: usize = 64;
/// How many runs of scripts without a fault are kept. All pairs at one step need the same ones.
pub(super) const MOST_CONTROLS: usize = 256;

/// How often a worker without work looks whether the command was stopped.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(20);
