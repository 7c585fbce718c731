//! Bugs that can be injected: into the state machine, the servers, and the nodes that use the service.

use seedstorm_model::protocol::Bugs;

/// A bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Bugs)]
pub(super) enum Bug {
    /// A lease renewal is acknowledged, but the lease expires as if it had not been renewed.
    #[bug(
        breaks("leases_last", "snapshot_faithful"),
        reached = "clients that renew leases",
        source = "etcd issue 15247: a leader ended leases that had been renewed since"
    )]
    DeafLease,
    /// Every new leader resets all leases to their full TTL, so the lock of a crashed holder is not released.
    #[bug(
        breaks("leases_end", "log_order", "snapshot_faithful"),
        reached = "leaders that change more often than leases expire",
        source = "etcd issue 13508"
    )]
    FreshLease,
    /// A lease expires only when the next operation arrives.
    #[bug(breaks("leases_end"), reached = "a holder that crashes while there are no other requests")]
    NoTicks,
    /// A key can be attached to an expired lease, and is then never deleted.
    #[bug(
        breaks("log_order", "snapshot_faithful"),
        reached = "clients that are slower than their lease",
        source = "etcd issue 11456: a waiter got the lock after its own lease had ended"
    )]
    GhostLease,
    /// Each change of a transaction gets a revision of its own, so a watcher can see half of it.
    #[bug(
        breaks("log_order", "snapshot_faithful"),
        reached = "transactions with several changes",
        source = "etcd's documentation: all changes of a transaction have the same revision"
    )]
    SplitRevision,
    /// A server that restarts from a snapshot counts revisions, and therefore fencing tokens, from 0 again.
    #[bug(breaks("replicas_equal", "log_order", "snapshot_faithful"), reached = "restarts after a snapshot")]
    ResetRevision,
    /// A watch misses the changes between its last response and the next watch request.
    #[bug(
        breaks("watches_complete"),
        reached = "callers, and instances that come and go",
        source = "ZooKeeper's documentation: a client can miss changes between two watches"
    )]
    MissedChanges,
    /// A node that uses the service never retries, so it waits forever if a reply is lost.
    #[bug(breaks("users_served"), reached = "workers, instances or callers, and lost messages or crashes of servers")]
    AsksOnce,
    /// The store accepts requests whose fencing token is older than one that it has already seen.
    #[bug(
        breaks("tokens_grow", "no_lost_updates"),
        reached = "workers that are paused for longer than their lease",
        source = "Kleppmann, How to do distributed locking, 2016; Jepsen, etcd 3.4.3"
    )]
    IgnoredToken,
    /// The store checks fencing tokens only on writes, so an old lock holder can write after the new one has read.
    #[bug(breaks("no_lost_updates"), reached = "workers that are paused for longer than their lease")]
    FenceWritesOnly,
    /// The store forgets which fencing tokens it has seen when it restarts.
    #[bug(breaks("tokens_grow", "no_lost_updates"), reached = "a store that restarts while workers are paused")]
    ForgottenToken,
    /// An operation that is repeated after a timeout takes effect twice, such as an addition to a counter.
    ///
    /// This is a bug of Raft, which looks its name up itself.
    #[bug(
        breaks("calls_counted", "leases_last", "log_order", "snapshot_faithful"),
        reached = "callers whose leader is slow or fails",
        source = "HBase issue 3787: increments are not idempotent"
    )]
    NoDedup,
}
