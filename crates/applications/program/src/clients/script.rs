//! What clients must know about the script of a workload before its operations reach them.

use std::collections::BTreeMap;

use seedstorm_base::ids::{NodeId, OpId};
use seedstorm_kv::kv::{Kv, Op};
use seedstorm_model::workload::Scripted;

/// The servers that a script names, and the values that it writes.
#[derive(Clone, Debug, Default)]
pub(crate) struct Script {
    pub(crate) targets: BTreeMap<OpId, NodeId>,
    pub(crate) values: Vec<String>,
}

impl Script {
    pub(crate) fn new(steps: &[Scripted]) -> Self {
        let mut steps: Vec<&Scripted> = steps.iter().collect();
        // Each client numbers its operations in the order of their times.
        steps.sort_by_key(|step| (step.client, step.at));
        let mut script = Self::default();
        for of_client in steps.chunk_by(|one, other| one.client == other.client) {
            for (n, step) in (0..).zip(of_client) {
                script.targets.extend(step.to.map(|server| (OpId { client: step.client, n }, server)));
                if let Ok(Op::Put(_, value) | Op::Append(_, value) | Op::Cas { new: value, .. }) =
                    Kv::parse_op(&step.op)
                {
                    script.values.push(value.into());
                }
            }
        }
        script
    }
}
