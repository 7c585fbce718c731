//! What the operating system sends for a process that was killed while its machine is up.

use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::content_hash;
use seedstorm_base::time::Span;
use seedstorm_model::process::Process;
use seedstorm_model::property::Properties;
use seedstorm_model::workload::Workload;

use super::Sim;
use super::event::Event;

/// The first wait until a message is sent again, and the longest. Waits double, as for a closed socket of Linux.
const WAITS: [Span; 2] = [Span::ms(200), Span::secs(60)];

impl<P: Process, C: Properties<P>, W: Workload<P>> Sim<P, C, W> {
    /// A node is down. Its machine sends these messages, unless it is down, too.
    pub(super) fn leave_messages(&mut self, node: NodeId, messages: Vec<(NodeId, P::Msg)>) {
        let cold = self.nodes.0[node.index()].cold();
        if !cold.machine_is_up {
            cold.last_messages.clear();
        }
        cold.last_messages.extend(messages);
        self.send_left(node, WAITS[0]);
    }

    /// This wait is over.
    pub(super) fn send_again(&mut self, node: NodeId, waited: Span) {
        // No other protocol has this event, or needs the code.
        if !P::OUTLIVED_BY_MACHINE {
            return;
        }
        if waited > WAITS[1] {
            self.nodes.0[node.index()].cold().last_messages.clear();
        }
        self.send_left(node, waited + waited);
    }

    fn send_left(&mut self, node: NodeId, wait: Span) {
        let left = self.nodes.0[node.index()].cold().last_messages.clone();
        if !left.is_empty() {
            left.into_iter().for_each(|(to, msg)| self.send(node, to, msg));
            self.queue.push((self.now + wait).0, Event::SendAgain { node, wait });
        }
    }

    /// A message has reached a machine, whose process may be dead.
    pub(super) fn reach_machine(&mut self, [from, to]: [NodeId; 2], hash: u64, msg: &P::Msg) {
        if let Some(cold) = &mut self.nodes.0[from.index()].cold {
            cold.last_messages.retain(|(receiver, left)| (*receiver, content_hash(left)) != (to, hash));
        }
        if self.nodes.0[to.index()].is_only_process_down()
            && let Some(answer) = P::answer_for_dead(msg)
        {
            self.send(to, from, answer);
        }
    }
}
