//! Watches that wait for a change. Each is answered once, as in ZooKeeper. The next one goes on from the revision after
//! the answer, at whatever server, so nothing is missed between the two.

use super::bugs::Bug;
use super::machine::KEPT;
use super::message::Message;
use super::{Answer, Coordination, Name, Op, Registry, Revision};
use crate::replicated::StateMachine;
use seedstorm_base::ids::NodeId;
use seedstorm_base::vec_map::VecMap;
use seedstorm_model::process::Io;

/// After this many revisions, a watcher learns that nothing has changed for it. Otherwise these revisions would be
/// compacted before it asks again.
const PROGRESS: Revision = KEPT / 2;

/// The watches that a server has not answered yet: what each node asks for, and from which revision on.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Watches {
    waiting: VecMap<NodeId, (Name, Revision)>,
    /// The revision up to which they have been answered.
    upto: Revision,
}

impl Watches {
    /// Answers a watch, or keeps it until there is something to tell.
    pub(super) fn open(
        &mut self,
        by: NodeId,
        prefix: Name,
        from: Revision,
        registry: &Registry,
        io: &mut Io<'_, Coordination>,
    ) {
        if io.config().injected_bug.is(Bug::MissedChanges) && from <= registry.revision() {
            let nothing = Answer::Events(Vec::new(), registry.revision());
            return io.send(by, Message::Changes(from, nothing));
        }
        match news(registry, &prefix, from, from) {
            Some(answer) => io.send(by, Message::Changes(from, answer)),
            None => drop(self.waiting.insert(by, (prefix, from))),
        }
    }

    /// Answers the watches that there is something to tell.
    #[inline]
    pub(super) fn answer(&mut self, registry: &Registry, io: &mut Io<'_, Coordination>) {
        let seen = std::mem::replace(&mut self.upto, registry.revision());
        if self.waiting.is_empty() || seen == self.upto {
            return;
        }
        self.waiting.retain(|&by, (prefix, from)| {
            let news = news(registry, prefix, *from, seen + 1);
            let waits = news.is_none();
            news.into_iter().for_each(|answer| io.send(by, Message::Changes(*from, answer)));
            waits
        });
    }
}

/// What there is to tell to a watch from a revision on, if there was nothing before `since`.
fn news(registry: &Registry, prefix: &Name, from: Revision, since: Revision) -> Option<Answer> {
    registry.read(&Op::Watch(prefix.clone(), from.max(since))).filter(|answer| match answer {
        Answer::Events(events, upto) => !events.is_empty() || *upto >= from + PROGRESS,
        _ => true,
    })
}
