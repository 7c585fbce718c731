//! What the operating system sends for a process that is paused, or that was killed while its machine is up.

use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::content_hash;
use seedstorm_base::time::Span;
use seedstorm_model::process::Process;
use seedstorm_model::process::turn::Input;
use seedstorm_model::property::Properties;
use seedstorm_model::workload::Workload;

use super::Sim;
use super::event::Event;

/// The first wait until a message is sent again, and the longest. Waits double, as for a closed socket of Linux.
const WAITS: [Span; 2] = [Span::ms(200), Span::secs(60)];

impl<P: Process, C: Properties<P>, W: Workload<P>> Sim<P, C, W> {
    /// A node is down. Its machine sends these messages, unless it is down, too.
    pub(super) fn leave_messages(&mut self, node: NodeId, messages: Vec<(NodeId, P::Msg)>) {
        let life = self.nodes.0[node.index()].life;
        let cold = self.nodes.0[node.index()].cold();
        if !cold.machine_is_up {
            cold.last_messages.clear();
        }
        if !messages.is_empty() {
            cold.last_messages.extend(messages.into_iter().map(|(to, msg)| (life, to, msg)));
            self.send_left(node, life, WAITS[0]);
        }
    }

    /// Sends what the process with this boot number has left and what has not arrived, and again after `wait`.
    pub(super) fn send_left(&mut self, node: NodeId, life: u32, wait: Span) {
        // No other protocol needs the code.
        if !P::OUTLIVED_BY_MACHINE {
            return;
        }
        let all = &mut self.nodes.0[node.index()].cold().last_messages;
        let left: Vec<_> = all.iter().filter(|(of, ..)| *of == life).cloned().collect();
        if wait > WAITS[1] {
            all.retain(|(of, ..)| *of != life);
        } else if !left.is_empty() {
            self.queue.push((self.now + wait).0, Event::SendAgain { node, life, wait: wait + wait });
        }
        left.into_iter().for_each(|(_, to, msg)| self.send(node, to, msg));
    }

    /// A message has arrived, which a killed process may have left.
    pub(super) fn stop_resending(&mut self, [from, to]: [NodeId; 2], hash: u64) {
        if let Some(cold) = &mut self.nodes.0[from.index()].cold {
            cold.last_messages.retain(|(_, receiver, left)| (*receiver, content_hash(left)) != (to, hash));
        }
    }

    /// A message has reached a machine, whose process may be dead.
    pub(super) fn reach_machine(&mut self, [from, to]: [NodeId; 2], hash: u64, msg: &P::Msg) {
        self.stop_resending([from, to], hash);
        if let Some(place) = P::message_place(msg).filter(|place| place.has_data) {
            self.nodes.0[to.index()].cold().writes_since = (place.key, [0; 2]);
        }
        let answer = match &self.nodes.0[to.index()] {
            slot if slot.is_up() => None,
            slot if slot.is_only_process_down() => P::answer_for_dead(msg),
            _ => P::answer_for_absent(msg),
        };
        if let Some(answer) = answer {
            self.send(to, from, answer);
        }
    }

    /// Gives a paused node an input for its sockets. What they send leaves at once.
    pub(super) fn turn_of_sockets(&mut self, node: NodeId, input: Input<P>) {
        self.prepare(node);
        self.call_handler(node, input);
        self.ordinals.new_turn();
        while let Some(effect) = self.outbox.effects.pop_front() {
            self.release_effect(node, effect);
        }
    }
}
