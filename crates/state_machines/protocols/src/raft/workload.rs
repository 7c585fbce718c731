//! Requests of clients and operators, drawn at random or written in a script.

use serde::{Deserialize, Serialize};

use super::request::{Change, Request};
use crate::kv::{Kv, KvParams, Reply};
use seedstorm_base::ids::{ClientId, NodeId};
use seedstorm_base::rng::RandomSource;
use seedstorm_history::HistoryOp;
use seedstorm_model::process::{Process, Voters};
use seedstorm_model::workload::{Outcome, Workload};

/// Operator requests, in addition to the operations on the store. The numbers are relative weights, as for the
/// operations on the store.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct OperatorParams {
    /// Weight of requests that make a node a learner.
    #[serde(skip_serializing_if = "is_zero")]
    pub learners: u32,
    /// Weight of requests that make a learner a voter.
    #[serde(skip_serializing_if = "is_zero")]
    pub voters: u32,
    /// Weight of requests that remove a node.
    #[serde(skip_serializing_if = "is_zero")]
    pub removals: u32,
    /// Weight of requests that change any number of voters at once, in a joint change.
    #[serde(skip_serializing_if = "is_zero")]
    pub joint: u32,
    /// Weight of requests that transfer leadership to a given node.
    #[serde(skip_serializing_if = "is_zero")]
    pub transfers: u32,
    /// Number of nodes that these requests may name, counted from n0. With 0, there are no operator requests.
    #[serde(skip_serializing_if = "is_zero")]
    pub nodes: u32,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde requires this signature")]
fn is_zero(part: &u32) -> bool {
    *part == 0
}

/// Draws operations on the store and operator requests.
#[derive(Clone, Debug)]
pub struct RaftWorkload {
    store: Kv,
    operator: OperatorParams,
}

impl RaftWorkload {
    fn operator_request(&self, part: u64, rng: &mut dyn RandomSource) -> Request {
        let OperatorParams { learners, voters, removals, joint, nodes, .. } = self.operator;
        let nodes = nodes.min(Voters::MAX);
        let node = NodeId(u32::try_from(rng.below(nodes.into())).unwrap_or(0));
        let kinds = [learners, voters, removals, joint].map(u64::from);
        let upto = |kinds: &[u64]| kinds.iter().sum::<u64>();
        match part {
            part if part < upto(&kinds[..1]) => Request::Change(Change::Learner(node)),
            part if part < upto(&kinds[..2]) => Request::Change(Change::Voter(node)),
            part if part < upto(&kinds[..3]) => Request::Change(Change::Remove(node)),
            part if part < upto(&kinds) => Request::Change(Change::Voters(random_voters(node, nodes, rng))),
            _ => Request::Transfer(node),
        }
    }
}

/// This node, and each other node with probability 1/2.
fn random_voters(node: NodeId, nodes: u32, rng: &mut dyn RandomSource) -> Voters {
    (0..nodes).map(NodeId).filter(|&other| rng.below(2) == 0 || other == node).collect()
}

impl<P: Process<Op = Request, Reply = Reply>> Workload<P> for RaftWorkload {
    type Params = KvParams<OperatorParams>;

    fn new(params: &Self::Params) -> Self {
        Self { store: Kv::new(params), operator: params.operator }
    }

    fn op(&self, client: ClientId, n: u64, rng: &mut dyn RandomSource) -> Option<Request> {
        let OperatorParams { learners, voters, removals, joint, transfers, nodes } = self.operator;
        let parts: u64 = [learners, voters, removals, joint, transfers].map(u64::from).iter().sum();
        if parts > 0 && nodes > 0 {
            let part = rng.below(parts + self.store.total_frequency());
            if part < parts {
                return Some(self.operator_request(part, rng));
            }
        }
        Some(Request::Operation(self.store.draw(client, n, rng)))
    }

    /// Only operations on the store: there are no operator requests after the heal.
    fn liveness_op(&self, client: ClientId, n: u64, rng: &mut dyn RandomSource) -> Option<Request> {
        Some(Request::Operation(self.store.draw(client, n, rng)))
    }

    fn parse(text: &str) -> Result<Request, String> {
        let words: Vec<&str> = text.split_whitespace().collect();
        match *words.as_slice() {
            ["learner", node] => Ok(Request::Change(Change::Learner(parse_node(node)?))),
            ["voter", node] => Ok(Request::Change(Change::Voter(parse_node(node)?))),
            ["remove", node] => Ok(Request::Change(Change::Remove(parse_node(node)?))),
            ["voters", ref nodes @ ..] if !nodes.is_empty() => Ok(Request::Change(Change::Voters(
                nodes.iter().map(|node| parse_node(node)).collect::<Result<_, _>>()?,
            ))),
            ["transfer", node] => Ok(Request::Transfer(parse_node(node)?)),
            _ => Kv::parse_op(text).map(Request::Operation).map_err(|error| {
                format!("{error}; or \"learner N\", \"voter N\", \"remove N\", \"voters N N N\" or \"transfer N\"")
            }),
        }
    }

    fn outcome(_op: &Request, reply: &Reply) -> Outcome {
        reply.outcome()
    }

    fn to_history_op(op: &Request, reply: Option<&Reply>) -> HistoryOp {
        match op {
            Request::Operation(op) => Kv::history_op_of(op, reply),
            request => {
                HistoryOp { is_operator: true, ..HistoryOp::new("operate", request.to_string().as_str().into()) }
            }
        }
    }

    /// Sessions make every attempt repeatable. A transfer to the current leader has no effect.
    fn idempotent(_op: &Request) -> bool {
        true
    }
}

fn parse_node(text: &str) -> Result<NodeId, String> {
    let number = text.strip_prefix('n').unwrap_or(text).parse().ok().filter(|&number| number < Voters::MAX);
    number.map(NodeId).ok_or_else(|| format!("{text:?} is not a node; nodes are n0, n1, n2 and so on up to n127"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::raft::Raft;
    use seedstorm_base::rng::{RngKey, Seed};

    fn drawn(operator: OperatorParams, count: u64) -> Vec<Request> {
        let load = <RaftWorkload as Workload<Raft>>::new(&KvParams { operator, ..KvParams::default() });
        let op = |n: u64| {
            let mut rng = RngKey::new(Seed(7)).fold_in(n).stream();
            Workload::<Raft>::op(&load, ClientId(0), n, &mut rng).unwrap()
        };
        (0..count).map(op).collect()
    }

    fn parse(text: &str) -> Result<Request, String> {
        <RaftWorkload as Workload<Raft>>::parse(text)
    }

    #[test]
    fn script_requests_round_trip_through_display() {
        for text in ["learner n3", "voter n3", "remove n0", "voters n0 n2 n4", "transfer n1", "put k1 v", "cas k0 a b"]
        {
            assert_eq!(parse(text).unwrap().to_string(), text);
        }
        assert!(parse("voter k3").unwrap_err().contains("nodes are n0, n1"));
        assert!(parse("voter n128").unwrap_err().contains("up to n127"));
        let unknown = parse("promote n3").unwrap_err();
        assert!(unknown.contains("\"get K\"") && unknown.contains("\"transfer N\""), "{unknown}");
    }

    #[test]
    fn operator_requests_follow_their_weights_and_name_only_the_given_nodes() {
        let operator = OperatorParams { learners: 5, voters: 5, removals: 5, joint: 5, transfers: 5, nodes: 4 };
        let requests = drawn(operator, 2_000);
        let count = |is: fn(&Request) -> bool| requests.iter().filter(|request| is(request)).count();
        let each = [
            count(|request| matches!(request, Request::Change(Change::Learner(_)))),
            count(|request| matches!(request, Request::Change(Change::Voter(_)))),
            count(|request| matches!(request, Request::Change(Change::Remove(_)))),
            count(|request| matches!(request, Request::Change(Change::Voters(_)))),
            count(|request| matches!(request, Request::Transfer(_))),
        ];
        assert!(each.iter().all(|count| (200..400).contains(count)), "{each:?}");
        assert!(count(|request| matches!(request, Request::Operation(_))) > 400);
        let sets = requests.iter().filter_map(|request| match request {
            Request::Change(Change::Voters(voters)) => Some(voters),
            _ => None,
        });
        assert!(sets.clone().all(|voters| !voters.is_empty() && voters.iter().all(|node| node.0 < 4)));
    }

    #[test]
    fn without_operator_requests_the_store_operations_are_unchanged() {
        let store = Kv::new(&KvParams::<OperatorParams>::default());
        let alone =
            |n: u64| Request::Operation(store.draw(ClientId(0), n, &mut RngKey::new(Seed(7)).fold_in(n).stream()));
        assert_eq!(drawn(OperatorParams::default(), 20), (0..20).map(alone).collect::<Vec<_>>());
        assert_eq!(
            drawn(OperatorParams { joint: 5, ..OperatorParams::default() }, 20),
            drawn(OperatorParams::default(), 20)
        );
    }
}
