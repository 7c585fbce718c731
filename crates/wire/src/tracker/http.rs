//! The calls of HTTP, gRPC and GraphQL.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::call::{Answer, CallKind, Reply};
use crate::frame::MAX_PENDING;
use crate::message::{Operation, Request, Response, Status, Verb};
use crate::routes::{Routes, path_of};
use crate::shape::{bounded, is_among, is_version};
use crate::value::lossy;
use crate::{body, graphql};

const HEALTH_CHECKS: &str = "health health-check health_check healthcheck healthy healthz heartbeat lbheartbeat \
    liveness livez metrics ping readiness ready readyz";
/// The first words of the names of gRPC methods that only read.
const GRPC_READS: &str =
    "BatchGet Check Count Describe Fetch Find Get List Lookup Query Range Read Search Status Watch";
const GRPC_UNKNOWN: u32 = 2;

/// The kinds of requests for which the status 200 does not prove success.
#[derive(Clone, Copy)]
enum Api {
    Grpc,
    Graphql,
}

#[derive(Clone, Default)]
pub(super) struct HttpCalls {
    pending: BTreeMap<u64, Api>,
}

fn is_health_check(route: &str) -> bool {
    let is_prefix = |word: &&str| matches!(*word, "" | "-" | "q" | "api" | "actuator" | "internal") || is_version(word);
    let mut words = route.split('/').map(|word| word.trim_matches('_')).filter(|word| !is_prefix(word));
    words.next().is_some_and(|word| is_among(word, HEALTH_CHECKS))
        && words.all(|word| word == "live" || is_among(word, HEALTH_CHECKS))
}

fn grpc_kind(path: &str) -> CallKind {
    if path.starts_with("/grpc.health.") || path.starts_with("/grpc.reflection.") {
        return CallKind::Setup;
    }
    let method = path.rsplit('/').next().unwrap_or_default();
    // `Checkout`, `CheckIn` and `GetOrCreate` write.
    let is_object = |rest: &str| {
        let word = rest.match_indices(char::is_uppercase).nth(1).map_or(rest, |(end, _)| &rest[..end]);
        !word.starts_with(char::is_lowercase) && !is_among(word, "And In Or Out")
    };
    let reads = GRPC_READS.split(' ').any(|verb| method.strip_prefix(verb).is_some_and(is_object));
    if reads { CallKind::Read } else { CallKind::Write }
}

impl HttpCalls {
    pub(super) fn request(&mut self, request: &Request, routes: &mut Routes) -> (Arc<str>, CallKind) {
        let unknown = Operation::default();
        let operation = request.operations.first().unwrap_or(&unknown);
        // A stream that the client cancels gets no response.
        if self.pending.len() >= MAX_PENDING {
            self.pending.pop_first();
        }
        let Verb::Http(method) = &operation.verb else {
            self.pending.insert(request.id, Api::Grpc);
            let path = path_of(&operation.target);
            return (bounded(&format!("gRPC {path}")), grpc_kind(path));
        };
        let route = routes.route(&operation.target);
        let mut fields = body::fields(&lossy(&operation.body));
        for field in fields.iter().filter(|_| request.is_complete) {
            routes.learn(&field.value);
        }
        if let Some((_, query)) = operation.target.split_once('?').filter(|_| route.contains("graphql")) {
            fields.append(&mut body::fields(query));
        }
        let graphql = graphql::operation(&route, &fields);
        if graphql.is_some() {
            self.pending.insert(request.id, Api::Graphql);
        }
        let (name, is_query) = graphql.map_or(("", false), |operation| (operation.name, operation.is_query));
        let kind = match operation.changes_state() && !is_query && !is_among(method, "PROPFIND QUERY REPORT SEARCH") {
            true => CallKind::Write,
            false if is_health_check(&route) => CallKind::Setup,
            false => CallKind::Read,
        };
        (bounded(format!("{method} {route} {name}").trim_end()), kind)
    }

    pub(super) fn reply(&mut self, id: u64, response: &Response) -> Option<Reply> {
        let outcome = response.outcomes.first()?;
        let answer = match (&outcome.status, self.pending.remove(&id)) {
            (Status::Http(200), Some(Api::Graphql)) if graphql::has_errors(&lossy(&outcome.body)) => Answer::Error,
            (Status::Http(200), Some(Api::Grpc)) => Answer::Grpc(GRPC_UNKNOWN),
            (&Status::Http(status @ 100..), _) => Answer::Http(status),
            (&Status::Grpc(status), _) => Answer::Grpc(status),
            _ => Answer::Error,
        };
        Some(Reply { answer, ..Reply::default() })
    }
}
