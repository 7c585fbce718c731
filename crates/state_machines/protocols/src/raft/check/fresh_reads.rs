//! **Fresh reads**: a read is served from a state that contains all entries that were known to be committed when the
//! client sent the read (section 8; thesis 6.4).
//!
//! Linearizability requires this of a read: a command that was answered earlier had been committed earlier, and must be
//! visible. (An answer is sent after the report that its command is committed.) The invariant does not demand more than
//! the protocol guarantees, although a leader may serve a read without knowing of the commit. Let L serve, in term t, a
//! read that was sent at time s, and let the leader of term u report an entry as committed before s.
//! - *u < t*: by leader completeness, the entry is in L's log. It precedes L's first own entry, and L serves reads only
//!   after that entry is committed.
//! - *u = t*: L reported the entry itself, and applies committed entries in the same turn.
//! - *u > t*: a majority had voted in u before s. But a majority also answered, in t, a message that L sent after s, or
//!   has promised L not to vote yet (a lease). The two majorities share a node, which is a contradiction. If leases are
//!   waited out instead, that node told the leader of u how long to wait, and the entry was committed only then.
//!
//! Any faster way to serve reads needs an equivalent argument. Committed entries never move, so comparing indices is
//! sufficient. One operation per client is stored: a client waits for one operation at a time, and answers to earlier
//! ones have no effect.

use crate::raft::{AsRaftFact, Fact, Position, RaftNode};
use seedstorm_base::ids::ClientId;
use seedstorm_kv::lookup::Lookup;
use seedstorm_model::property::{
    ClusterLayout, Evaluation, EventContext, Evidence, NodeId, Property, Time, WorldEvent,
};

/// The invariant; see the module documentation.
#[derive(Clone, Debug, Hash)]
pub struct FreshReads {
    /// The last entry reported as committed, and the node that reported it first.
    committed: (Position, NodeId),
    /// Each client's last operation, and the last committed entry when the client sent it.
    asked: Lookup<ClientId, (u64, (Position, NodeId))>,
}

impl<P: RaftNode> Property<P> for FreshReads {
    const NAME: &'static str = "fresh_reads";
    const ABOUT: &'static str = "a read reflects all entries that were known to be committed when it was sent";
    const NEEDS_FACT: &'static str = "read_served";

    fn new(_config: &P::Config, _layout: &ClusterLayout) -> Self {
        Self { committed: (Position::default(), NodeId(0)), asked: Lookup::default() }
    }

    fn on_fact(&mut self, at: EventContext, fact: &P::Fact) -> Evaluation {
        match fact.as_raft() {
            Some(&Fact::Committed { upto, .. }) if upto.index > self.committed.0.index => {
                self.committed = (upto, at.node);
            }
            Some(&Fact::ReadServed { id, applied }) => {
                let asked = self.asked.get(&id.client).filter(|&&(n, _)| n == id.n);
                return match asked {
                    Some(&(_, (committed, by))) if applied < committed.index => {
                        Evidence::new("a stale read was served")
                            .node(at.node)
                            .node(by)
                            .value("read", id)
                            .value("applied", applied)
                            .value("committed_before", committed)
                            .into()
                    }
                    Some(_) => Evaluation::Held,
                    None => Evaluation::Skip,
                };
            }
            _ => {}
        }
        Evaluation::Skip
    }

    fn on_world_event(&mut self, _now: Time, event: &WorldEvent) -> Evaluation {
        if let WorldEvent::Invoke { id } = *event {
            self.asked.insert(id.client, (id.n, self.committed));
        }
        Evaluation::Skip
    }
}
