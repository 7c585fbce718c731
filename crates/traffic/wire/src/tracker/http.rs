//! The calls of HTTP, gRPC, GraphQL and JSON-RPC.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::call::{Answer, CallKind, Content, Created, Reply};
use crate::compression::{decompressed, without_gzip};
use crate::digest::Digest;
use crate::form::Form;
use crate::frame::MAX_PENDING;
use crate::message::{Operation, Request, Response, Status, Verb};
use crate::routes::{Routes, path_of};
use crate::shape::{bounded, is_among, is_version};
use crate::value::MAX_VALUE_BYTES;
use crate::{body, content, graphql, rpc};

const HEALTH_CHECKS: &str = "health health-check health_check healthcheck healthy healthz heartbeat lbheartbeat \
    liveness livez metrics ping readiness ready readyz";
/// The first words of the names of gRPC methods that only read.
const GRPC_READS: &str =
    "BatchGet Check Count Describe Fetch Find Get List Lookup Query Range Read Search Status Watch";
const GRPC_UNKNOWN: u32 = 2;
/// A body of up to this many bytes may be a single value, such as a count.
const LONGEST_VALUE: usize = 200;

/// The protocol on top of HTTP, which decides what the status 200 means.
#[derive(Clone, Copy)]
enum Api {
    Grpc,
    Graphql,
    JsonRpc,
    Plain,
}

#[derive(Clone, Default)]
pub(super) struct HttpCalls {
    /// Each unanswered request, with its idempotency key.
    pending: BTreeMap<u64, (Api, CallKind, Option<u64>)>,
    /// The id of the last request, and a hash of its target and its body, if it is a POST that changes data.
    last_post: Option<(u64, u64)>,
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
            let path = path_of(&operation.target);
            self.pending.insert(request.id, (Api::Grpc, grpc_kind(path), None));
            return (bounded(&format!("gRPC {path}")), grpc_kind(path));
        };
        let route = routes.route(&operation.target);
        let (text, query) =
            (without_gzip(&operation.body, MAX_VALUE_BYTES), operation.target.split_once('?').unwrap_or_default().1);
        let mut fields = body::fields(&text);
        for field in fields.iter().filter(|_| request.is_complete) {
            routes.learn(&field.value);
        }
        if route.contains("graphql") {
            fields.append(&mut body::fields(query));
        }
        let action = rpc::action(query, &text).unwrap_or_default();
        let is_search =
            method == "POST" && route.rsplit('/').next().is_some_and(|word| matches!(word, "search" | "_search"));
        let (api, name, is_query) = match (graphql::operation(&route, &fields), rpc::json_method(&fields)) {
            (Some(operation), _) => (Api::Graphql, operation.name, operation.is_query),
            (None, Some(name)) => (Api::JsonRpc, name, rpc::only_reads(name)),
            (None, None) => (Api::Plain, &*action, is_search || rpc::only_reads(&action)),
        };
        let kind = match operation.changes_state() && !is_query && !is_among(method, "PROPFIND QUERY REPORT SEARCH") {
            true => CallKind::Write,
            false if is_health_check(&route) => CallKind::Setup,
            false => CallKind::Read,
        };
        self.pending.insert(request.id, (api, kind, operation.idempotency_key));
        let hash = || Digest::of(&operation.target).with(&operation.body).0;
        self.last_post = (method == "POST" && kind == CallKind::Write).then(|| (request.id, hash()));
        (bounded(format!("{method} {route} {name}").trim_end()), kind)
    }

    pub(super) fn reply(&mut self, id: u64, response: &Response) -> Option<Reply> {
        let outcome = response.outcomes.first()?;
        let pending = self.pending.remove(&id);
        let (api, kind) = pending.map(|(api, kind, _)| (api, kind)).unzip();
        let text = decompressed(&outcome.long_body);
        let answer = match (&outcome.status, api) {
            (Status::Http(200), Some(Api::JsonRpc)) if rpc::has_error(&text) => Answer::Error,
            (Status::Http(200), Some(Api::Graphql)) if graphql::has_errors(&text) => Answer::Error,
            (Status::Http(200), Some(Api::Grpc)) => Answer::Grpc(GRPC_UNKNOWN),
            (&Status::Http(status @ 100..), _) => Answer::Http(status),
            (&Status::Grpc(status), _) => Answer::Grpc(status),
            _ => Answer::Error,
        };
        let is_write = kind == Some(CallKind::Write);
        let content = match answer {
            Answer::Http(200) => content::of_body(&outcome.body, &text, is_write),
            Answer::Http(300..400) => content::of_redirect(&outcome.location),
            _ => Content::default(),
        };
        let form = (is_write && matches!(answer, Answer::Http(200..300))).then(|| Form::of(&text)).flatten();
        let post = self.last_post.filter(|&(post, _)| post == id && answer.is_success() && !content.is_failure);
        let is_stated = answer == Answer::Http(201) || !outcome.location.is_empty() && answer < Answer::Http(300);
        let created = post.zip(content::identifier(&outcome.location, &text, is_stated));
        let created = created.map(|((_, request), identifier)| Created { request, identifier, is_stated });
        let is_data = body::is_json(&text) || text.len() <= LONGEST_VALUE && !content.is_markup;
        let body = is_data.then(|| Arc::from(&*text));
        let (content, idempotency_key) = (Content { form, ..content }, pending.and_then(|(.., key)| key));
        Some(Reply { answer, content, body, created, idempotency_key, ..Reply::default() })
    }
}
