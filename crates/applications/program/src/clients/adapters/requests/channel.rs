//! Sends one request to one server of a store, in whichever way its requests are written.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::rc::Rc;

use base64::prelude::{BASE64_STANDARD, Engine};
use seedstorm_application::cluster::Status;
use seedstorm_application::secrets::Secrets;
use seedstorm_application::settings::{RequestKind, StoreRequests, command_words};
use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::Stream;

use super::answers::{Raw, key_word};
use super::processes::Processes;
use crate::clients::adapters::endpoint::{Endpoint, Endpoints};
use crate::clients::adapters::line::{Line, Network};
use crate::clients::adapters::redis::Said;
use crate::clients::adapters::{Failed, fill, http, redis};
use crate::clients::cluster::adapter::{Call, Meaning, Response};
use crate::clients::cluster::tasks::Draws;
use crate::clients::cluster::workload::abridged;

/// How many HTTP connections to one server stay open while they are idle. Each may occupy one of its threads.
pub(super) const MOST_IDLE: usize = 2;

/// How requests reach the servers.
pub(crate) enum Transport {
    Sockets(Rc<Network>),
    Commands(Processes),
}

pub(super) struct Channel {
    pub(super) requests: StoreRequests,
    pub(super) servers: Endpoints,
    pub(super) transport: Transport,
    pub(super) secrets: Secrets,
    /// Whether HTTP connections stay open for further requests.
    pub(super) keeps_alive: Cell<bool>,
}

/// The field of the request for a call, and the words for its placeholders.
fn parts(call: Call<'_>) -> (&'static str, Vec<(&'static str, String)>) {
    let (field, values) = match call {
        Call::Get { .. } => ("get", vec![]),
        Call::LocalGet { .. } => ("local_get", vec![]),
        Call::Put { value, .. } => ("put", vec![("{value}", value)]),
        Call::Append { value, .. } => ("append", vec![("{value}", value)]),
        Call::Cas { old, new, .. } => ("cas", vec![("{old}", old), ("{new}", new)]),
        Call::Transaction(_) | Call::Object { .. } => ("other", vec![]),
    };
    let key = call.key().map(|key| ("{key}", key_word(key)));
    (field, key.into_iter().chain(values.into_iter().map(|(name, word)| (name, word.to_owned()))).collect())
}

fn text_of(said: Said) -> String {
    match said {
        Said::Status(text) | Said::Error(text) | Said::Text(Some(text)) => text,
        Said::Number(number) => number.to_string(),
        Said::Text(None) => "(nil)".to_owned(),
        Said::List(items) => items.into_iter().map(text_of).collect::<Vec<_>>().join(" "),
    }
}

/// The headers that `curl` would send with a request, and those of the user. A body in JSON gets that type.
fn headers<'a>(request: &'a str, server: &Endpoint, stated: &StoreRequests) -> BTreeMap<String, String> {
    let after_word = |text: &'a str| text.split_once(' ').map(|(_, rest)| rest.trim_start());
    let body = after_word(request).and_then(after_word);
    let is_json = |body: &str| serde_json::from_str::<serde_json::Value>(body).is_ok();
    let kind = body.map(|body| if is_json(body) { "application/json" } else { "application/x-www-form-urlencoded" });
    let usual = [("Host", format!("{}:{}", server.host, server.port)), ("Accept", "*/*".to_owned())];
    let all = usual.into_iter().chain(kind.map(|kind| ("Content-Type", kind.to_owned())));
    let account = stated.password.as_ref().map(|it| format!("{}:{it}", stated.user.as_deref().unwrap_or_default()));
    let all = all.chain(account.map(|account| ("Authorization", format!("Basic {}", BASE64_STANDARD.encode(account)))));
    let kept = all.filter(|(name, _)| !stated.headers.keys().any(|own| own.eq_ignore_ascii_case(name)));
    kept.map(|(name, value)| (name.to_owned(), value)).chain(stated.headers.clone()).collect()
}

impl Channel {
    /// The text of a request for the server at this place, with placeholders for secrets. `None` if the user has not
    /// given one for such calls.
    fn text(&self, call: Call<'_>, place: usize) -> Option<String> {
        let ((field, mut words), Endpoint { host, port, .. }) = (parts(call), &self.servers[place]);
        let (_, template) = self.requests.all().find(|(name, _)| *name == field)?;
        words.extend([("{host}", host.clone()), ("{port}", port.to_string())]);
        Some(fill(template.trim(), &words))
    }

    /// A request as messages show it. A command is named by its option, because its text may have a password.
    pub(super) fn show(&self, call: Call<'_>, place: usize) -> String {
        let text = if matches!(self.transport, Transport::Commands(_)) {
            let (field, words) = parts(call);
            words.iter().fold(format!("--{}", field.replace('_', "-")), |text, (_, word)| format!("{text} {word}"))
        } else {
            self.text(call, place).unwrap_or_default()
        };
        self.secrets.mask(&abridged(&text))
    }

    /// Closes the idle connections. From now on, each HTTP request has a connection of its own.
    pub(super) fn end_keep_alive(&self) {
        self.keeps_alive.set(false);
        if let Transport::Sockets(network) = &self.transport {
            network.close_idle();
        }
    }

    /// Sends an HTTP request to the server at this place. Returns the status and the connection, if that stays open.
    pub(super) async fn hold(&self, call: Call<'_>, place: usize, draws: &Draws) -> Option<(Status, Line)> {
        let Transport::Sockets(network) = &self.transport else { return None };
        let (text, server) = (self.secrets.reveal(&self.text(call, place)?), &self.servers[place]);
        let headers = headers(&text, server, &self.secrets.reveal_in(&self.requests));
        let mut line = Line::open(network, server.address(), draws.stream()).ok()?;
        let response = http::exchange(&mut line, &text, &headers, true).await.ok()?;
        response.is_persistent.then_some((Status::Http(response.status), line))
    }

    /// Sends a request to the server at this place. Returns the answer and the node that has given it, or else a
    /// response that says why there is none.
    pub(super) async fn exchange(
        &self,
        call: Call<'_>,
        place: usize,
        draws: &Draws,
    ) -> Result<(Raw, NodeId), Response> {
        let unsupported = || Response::new(Meaning::Unsupported, "there is no such request".to_owned());
        let (text, server) = (self.text(call, place).ok_or_else(unsupported)?, &self.servers[place]);
        match &self.transport {
            Transport::Commands(processes) => {
                // A secret may have characters that would make the line one for a shell.
                let arguments = command_words(&text)[1..].iter().map(|word| self.secrets.reveal(word)).collect();
                let (exit, body) = processes.run(parts(call).0, arguments).await;
                Ok((Raw { status: Status::Command(exit), body }, server.node))
            }
            Transport::Sockets(network) => {
                let is_write = !matches!(call, Call::Get { .. } | Call::LocalGet { .. });
                let result = self.send(&self.secrets.reveal(&text), is_write, (network, server), draws.stream()).await;
                let (why, _) = (network.errors.take().pop().map(|(_, why)| why), network.redirected.take());
                // The requests of other protocols may begin with a word in capitals too.
                let garbled = if self.requests.kind() == RequestKind::Redis {
                    "the request went by the Redis protocol, and the connection ended without a valid answer"
                } else {
                    "the connection ended without a valid answer"
                };
                result.map_err(|failed| {
                    let meaning = if failed == Failed::Busy { Meaning::Unreached } else { Meaning::Silence };
                    Response::new(meaning, why.unwrap_or_else(|| garbled.to_owned()))
                })
            }
        }
    }

    /// Closes a connection that refuses a write. Behind a proxy, it may lead to a replica for as long as it is open.
    async fn send(
        &self,
        text: &str,
        is_write: bool,
        (network, server): (&Rc<Network>, &Endpoint),
        random: Stream,
    ) -> Result<(Raw, NodeId), Failed> {
        if self.keeps_alive.get() {
            // A server may have closed one in this turn. If it does so later, the outcome of the request is unknown.
            network.close_disturbed();
        }
        let mut line = Line::open(network, server.address(), random)?;
        let stated = self.secrets.reveal_in(&self.requests);
        let (status, body) = if self.requests.kind() == RequestKind::Http {
            let headers = headers(text, server, &stated);
            let response = http::exchange(&mut line, text, &headers, self.keeps_alive.get()).await?;
            // A compare-and-set that finds another value gets 404, 409 or 412.
            let is_refused = is_write && !matches!(response.status, ..400 | 404 | 409 | 412);
            if response.is_persistent && self.keeps_alive.get() && !is_refused {
                line.keep_at_most(MOST_IDLE);
            }
            (Status::Http(response.status), String::from_utf8_lossy(&response.body).into_owned())
        } else {
            let words = shlex::split(text).unwrap_or_default();
            let command = redis::command(&Vec::from_iter(words.iter().map(String::as_str)));
            let auth =
                |password| Vec::from_iter([Some("AUTH"), stated.user.as_deref(), Some(password)].into_iter().flatten());
            let login = stated.password.as_deref().map(|password| redis::command(&auth(password)));
            let said = redis::follow(&mut line, login, command).await?;
            let is_error = matches!(said, Said::Error(_));
            // The error of a read may be that of the login.
            if !is_error {
                line.keep();
            }
            (Status::Redis { is_error }, text_of(said))
        };
        Ok((Raw { status, body }, line.server()))
    }
}
