//! Counts the requests that clients send to each server, and the answers.

use std::collections::BTreeMap;

use seedstorm_base::ids::{ClientId, NodeId, OpId};
use seedstorm_kv::kv::Reply;

/// What the clients on one node know about a server.
#[derive(Clone, Debug, Default)]
pub(crate) struct Record {
    pub(crate) host: String,
    pub(crate) requests: u64,
    /// The number of successful answers.
    pub(crate) served: u64,
    /// The number of requests that it has redirected to a server at which they have failed.
    pub(crate) excused: u64,
    /// The last error with which it answered.
    pub(crate) error: Option<String>,
}

/// What the clients on one node know about all servers.
#[derive(Clone, Debug, Default)]
pub(crate) struct Records {
    pub(crate) by_server: BTreeMap<NodeId, Record>,
    /// For each kind of operation: that one has succeeded, or else the last error.
    pub(crate) by_operation: BTreeMap<&'static str, Result<(), String>>,
    /// The latest operation of each client, and the server that it went to.
    latest: BTreeMap<ClientId, (OpId, NodeId)>,
}

impl Records {
    pub(crate) fn request(&mut self, id: OpId, server: NodeId, host: &str) {
        let new = || Record { host: host.to_owned(), ..Record::default() };
        self.by_server.entry(server).or_insert_with(new).requests += 1;
        self.latest.insert(id.client, (id, server));
    }

    /// Whether an earlier attempt of this operation has gone to a server.
    pub(crate) fn is_retry(&self, id: OpId) -> bool {
        self.latest.get(&id.client).is_some_and(|(latest, _)| *latest == id)
    }

    pub(crate) fn reply(&mut self, id: OpId, reply: &Reply) {
        let server = self.latest.get(&id.client).filter(|(latest, _)| *latest == id).map(|(_, server)| server);
        if let (Reply::Answer(_), Some(record)) = (reply, server.and_then(|server| self.by_server.get_mut(server))) {
            (record.served, record.error) = (record.served + 1, None);
        }
    }

    /// Records the result of a request that the client has sent to a server of its own choice.
    pub(crate) fn add(&mut self, (server, host): (NodeId, &str), is_counted: bool, result: Result<(), String>) {
        let record =
            self.by_server.entry(server).or_insert_with(|| Record { host: host.to_owned(), ..Record::default() });
        record.requests += u64::from(is_counted);
        record.served += u64::from(is_counted && result.is_ok());
        record.error = result.err();
    }

    /// The error of some server whose latest request has failed.
    pub(crate) fn last_error(&self) -> Option<String> {
        self.by_server.values().find_map(|it| Some(format!("a request to {} failed: {}", it.host, it.error.as_ref()?)))
    }

    /// A request has failed behind a redirect, which says nothing against the server that has redirected it.
    pub(crate) fn excuse(&mut self, server: NodeId) {
        self.by_server.entry(server).and_modify(|record| record.excused += 1);
    }

    pub(crate) fn error(&mut self, server: NodeId, operation: &'static str, error: String) {
        let Some(record) = self.by_server.get_mut(&server) else { return };
        if self.by_operation.get(operation).is_none_or(Result::is_err) {
            self.by_operation.insert(operation, Err(format!("{operation} at {}: {error}", record.host)));
        }
        record.error = Some(error);
    }
}
