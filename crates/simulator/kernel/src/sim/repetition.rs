//! Finds two nodes that answer each other with the same two messages for ever, such as a leader that repeats what its
//! follower refuses. No timer slows them down, and neither of them gets anywhere.
//!
//! One exchange is followed at a time, from a message that is picked now and then, for as long as each message is
//! answered at once by the one before it. Looking on changes nothing in the run.

use super::Sim;
use super::outcome::Ending;
use super::trace::message_text;
use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::content_hash;
use seedstorm_base::time::Time;
use seedstorm_model::process::turn::Input;
use seedstorm_model::process::{Effect, Process};
use seedstorm_model::property::{Evidence, Properties};
use seedstorm_model::workload::Workload;

/// The name of the property.
pub const REPETITION: &str = "no_repetition";

/// This many repeated messages violate it, unless the scenario says otherwise.
pub(super) const MAX_REPEATS: u64 = 1_000;

/// One message in this many events is picked.
const PICKED: u64 = 64;

/// A message that has not arrived after this many events counts as lost.
const PATIENCE: u64 = 4_096;

/// The exchange that is followed.
#[derive(Clone, Debug, Default)]
pub(super) struct Exchange {
    /// The hashes of the message under way, and of the one that it answers.
    hashes: [u64; 2],
    /// Sender and receiver of the message under way, if there is one.
    link: Option<[NodeId; 2]>,
    /// When it was sent, and the number of events until then.
    sent: (Time, u64),
    /// Number of answers in a row that were the same as the last but one message.
    repeats: u64,
    /// While the receiver handles a message: its sender.
    observed: Option<NodeId>,
    /// The progress of both nodes together, and the operations that were answered, at the last answer.
    progress: [u64; 2],
    /// The last but one message, once it may be needed as evidence.
    text: String,
}

impl Exchange {
    /// Whether a message that arrives may be the one under way, or may begin another exchange.
    #[inline(always)]
    pub(super) fn is_of_interest(&self, hash: u64, events: u64) -> bool {
        hash == self.hashes[0] || events.is_multiple_of(PICKED)
    }

    /// Whether this message is followed. If none is under way, it begins the next exchange.
    fn follows(&mut self, link: [NodeId; 2], hash: u64, events: u64) -> bool {
        if self.link == Some(link) && hash == self.hashes[0] {
            return true;
        }
        let is_free = self.link.is_none() || events - self.sent.1 > PATIENCE;
        if is_free {
            *self = Self { hashes: [hash, 0], ..Self::default() };
        }
        is_free
    }
}

impl<P: Process, C: Properties<P>, W: Workload<P>> Sim<P, C, W> {
    /// Sets after how many repeated messages the run ends as violated.
    pub fn limit_repeats(&mut self, most: u64) {
        self.max_repeats = most;
    }

    /// Gives a node a message, and looks at its answer if that exchange is followed.
    #[cold]
    #[inline(never)]
    pub(super) fn deliver_observed(&mut self, [from, to]: [NodeId; 2], hash: u64, msg: P::Msg) {
        let slot = &self.nodes.0[to.index()];
        if self.exchange.follows([from, to], hash, self.log.events) {
            self.exchange.observed = Some(from);
        }
        let input = Input::Message { from, msg };
        if slot.plain {
            self.turn_outlined(to, input);
        } else {
            self.input_slow_path(to, input);
        }
        // If the node was busy, the next such message will do.
        self.exchange.observed = None;
    }

    /// Looks at the effects of a handler that has just run, if it was given the message that is followed.
    #[inline]
    pub(super) fn observe_answer(&mut self, node: NodeId) {
        if let Some(peer) = self.exchange.observed.take() {
            self.follow_answer(node, peer);
        }
    }

    #[cold]
    fn follow_answer(&mut self, node: NodeId, peer: NodeId) {
        let exchange = &mut self.exchange;
        let is_first = exchange.link.take().is_none();
        let Some(answer) = idle_answer(self.outbox.effects.iter(), peer) else {
            exchange.hashes = [0; 2];
            return;
        };
        let hash = content_hash(answer);
        if !is_first && hash != exchange.hashes[1] {
            exchange.hashes = [0; 2];
            return;
        }
        if !is_first {
            let of =
                |node: NodeId| self.nodes.0[node.index()].state.as_ref().map_or(0, |state| state.status().progress);
            let progress = [of(node).wrapping_add(of(peer)), self.clients.stats.answered];
            let is_stuck = std::mem::replace(&mut exchange.progress, progress) == progress;
            // Where no time passes, the budget of an instant ends the run.
            exchange.repeats = if is_stuck { exchange.repeats + u64::from(self.now > exchange.sent.0) } else { 0 };
        }
        (exchange.hashes, exchange.link) = ([hash, exchange.hashes[0]], Some([node, peer]));
        exchange.sent = (self.now, self.log.events);
        let most = self.max_repeats;
        if exchange.repeats + 1 >= most {
            let before = std::mem::replace(&mut exchange.text, message_text::<P>(answer));
            if exchange.repeats >= most {
                let evidence = Evidence::new("two nodes repeat the same messages without end").node(peer).node(node);
                let evidence = evidence.text("one sends", before).text("the other answers", exchange.text.clone());
                self.end_early(
                    Ending::Liveness,
                    REPETITION,
                    evidence.text("max_repeats", format!("{most}; raise it in the scenario if this is intended")),
                );
            }
        }
    }
}

/// The first message to `peer` among the effects of a turn, unless the turn writes, reports or serves something.
fn idle_answer<'e, P: Process>(effects: impl Iterator<Item = &'e Effect<P>>, peer: NodeId) -> Option<&'e P::Msg> {
    let mut answer = None;
    for effect in effects {
        match effect {
            Effect::Send { to, msg } if *to == peer => answer = answer.or(Some(msg)),
            Effect::Send { .. } | Effect::Arm { .. } | Effect::Disarm(_) => {}
            _ => return None,
        }
    }
    answer
}
