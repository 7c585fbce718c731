//! Operations that nodes request themselves.

use crate::sim::Sim;
use crate::sim::trace::{RecordKind, return_detail};
use seedstorm_base::ids::{Endpoint, NodeId, OpId};
use seedstorm_base::rng::content_hash;
use seedstorm_history::operations::Operation;
use seedstorm_model::process::Process;
use seedstorm_model::property::{Properties, WorldEvent};
use seedstorm_model::workload::Workload;

impl<P: Process, C: Properties<P>, W: Workload<P>> Sim<P, C, W> {
    #[inline(never)]
    pub(in crate::sim) fn invoke_for_node(&mut self, node: NodeId, id: OpId, op: P::Op) {
        self.log.record_event(self.now, RecordKind::Invoke, node.0.into(), node.0.into(), content_hash(&(id, &op)));
        self.trace(RecordKind::Invoke, Endpoint::Node(node), None, || format!("{id} {op:?}"));
        let operation =
            Operation { id, process: id.client.0.into(), op, invoked: self.now, returned: None, reply: None };
        let place = self.clients.history.invoke(operation);
        self.clients.of_nodes.insert(id, place);
        self.world_event(&WorldEvent::Invoke { id });
    }

    #[inline(never)]
    pub(in crate::sim) fn return_to_node(&mut self, node: NodeId, id: OpId, reply: P::Reply) {
        let Some(place) = self.clients.of_nodes.remove(&id) else { return };
        let answer = W::answer_to_node(&reply);
        self.log.record(self.now, RecordKind::Return, node.0.into(), id.n, answer as u64);
        self.trace(RecordKind::Return, Endpoint::Node(node), None, || return_detail(id, answer, None));
        self.clients.history.close(place, self.now, answer, Some(reply));
        self.world_event(&WorldEvent::Return { id, answer });
    }
}
