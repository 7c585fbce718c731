//! How to explore, and how a search tells what it has done.

use std::num::NonZeroUsize;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::memory::default_memory;

/// A way to go through states.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Search {
    /// Breadth first, which finds a shortest path.
    Breadth,
    /// Depth first, which needs least memory, and uses all threads.
    Depth,
    /// Random walks, which prove nothing, and get furthest.
    Walks,
}

/// What ended a search before it had seen everything.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Limit {
    /// It found something.
    Violation,
    /// The number of states, or of steps.
    States,
    /// The time.
    Time,
    /// The memory.
    Memory,
    /// The caller.
    Interrupt,
}

/// One search, or what it has done so far.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stage {
    /// Its kind.
    pub search: Search,
    /// The different states that it has reached. For walks: their steps.
    pub states: u64,
    /// The steps of its longest path.
    pub depth: u64,
    /// The number of its walks.
    pub walks: u64,
    /// How long it took.
    pub took: Duration,
    /// The most memory that the process had, in bytes.
    pub memory: u64,
    /// What ended it, unless it has seen everything or still runs.
    pub limit: Option<Limit>,
}

/// Is told how a search goes.
pub trait Listener {
    /// Called many times a second.
    fn progress(&self, _so_far: &Stage) {}
    /// A search has ended.
    fn finished(&self, _stage: &Stage) {}
}

impl Listener for () {}

/// How to explore.
#[derive(Clone, Copy)]
pub struct Options<'a> {
    /// The only search to make. By default: breadth first and walks for a moment, then depth first, and more walks if
    /// that does not end.
    pub search: Option<Search>,
    /// The number of threads. A search with a limit of states has one, so that it always sees the same.
    pub jobs: NonZeroUsize,
    /// The time for all searches together.
    pub time: Option<Duration>,
    /// The limit of states, in place of the scenario's.
    pub states: Option<u64>,
    /// The limit of the memory of this process, in bytes.
    pub memory: u64,
    /// The number of the first walk.
    pub first_walk: u64,
    /// Whether to take also those steps for which others stand. That must find the same.
    pub is_plain: bool,
    /// Ends the search when it is set.
    pub stop: &'a AtomicBool,
    /// Is told how it goes.
    pub listener: &'a dyn Listener,
}

impl Default for Options<'_> {
    fn default() -> Self {
        static NEVER: AtomicBool = AtomicBool::new(false);
        Self {
            search: None,
            jobs: std::thread::available_parallelism().unwrap_or(NonZeroUsize::MIN),
            time: None,
            states: None,
            memory: default_memory(),
            first_walk: 0,
            is_plain: false,
            stop: &NEVER,
            listener: &(),
        }
    }
}
