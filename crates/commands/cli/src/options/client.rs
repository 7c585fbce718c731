//! The option `--workload` of `cluster` and of `new client`.

/// What the clients of a store use.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum WorkloadName {
    /// Keys with `put` and `get`; the default
    #[value(alias = "kv", alias = "register")]
    KeyValue,
    /// One queue with `enqueue` and `dequeue`
    Queue,
    /// One lock with `acquire` and `release`
    Lock,
    /// One counter with `add` and `read`
    Counter,
    /// Lists that `txn` reads and appends to
    Transactions,
}

impl WorkloadName {
    /// Its name in options.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::KeyValue => "key-value",
            Self::Queue => "queue",
            Self::Lock => "lock",
            Self::Counter => "counter",
            Self::Transactions => "transactions",
        }
    }
}
