//! Serves the page of `play` to one user's browser.
//!
//! It listens on loopback, under a random token. A page of another site can neither guess the token nor pass the checks
//! of `Host` and `Origin`. Each request is read in a thread of its own, so one that never ends holds up no other.

use std::io::Read;
use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::Duration;

use serde::Deserialize;
use serde::de::DeserializeOwned;
use tiny_http::{Header, Method, Request, Response};

use super::action::Action;
use super::board::Saved;
use crate::terminal::error::CliError;
use seedstorm_base::json;

/// The limit for the body of a request. An action has less than a tenth of it.
const MAX_BODY_BYTES: usize = 4 << 10;

/// An action, with the turn that its page shows.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Change {
    pub(super) turn: u64,
    pub(super) action: Action,
}

pub(super) enum Call {
    Show,
    Change(Change),
    /// Saves the scenario of this turn.
    Save(u64),
}

pub(super) enum Answer {
    Page(String),
    Saved(Saved),
}

/// An HTTP status, and a message for the user.
struct Refusal(u16, String);

/// A call, and where its answer goes.
type Pending = (Call, mpsc::Sender<Result<Answer, CliError>>);

/// What a request must name.
struct Site {
    port: u16,
    token: String,
}

pub(super) struct Server {
    http: tiny_http::Server,
    site: Site,
}

impl Server {
    /// Port 0 stands for any free one.
    pub(super) fn listen(port: u16) -> Result<Self, CliError> {
        let http = tiny_http::Server::http((Ipv4Addr::LOCALHOST, port))
            .map_err(|error| CliError::input(format!("cannot listen on port {port}: {error}; try another --port")))?;
        let port = http.server_addr().to_ip().map_or(port, |address| address.port());
        let random = || getrandom::u64().map_err(|error| CliError::input(format!("cannot draw a token: {error}")));
        Ok(Self { http, site: Site { port, token: format!("{:016x}{:016x}", random()?, random()?) } })
    }

    pub(super) fn address(&self) -> String {
        format!("http://{}:{}/{}/", Ipv4Addr::LOCALHOST, self.site.port, self.site.token)
    }

    /// Answers calls one at a time in this thread, until `stop` is set.
    pub(super) fn serve(self, stop: &AtomicBool, answer: &mut dyn FnMut(Call) -> Result<Answer, CliError>) {
        let (http, site, (calls, pending)) = (Arc::new(self.http), Arc::new(self.site), mpsc::channel::<Pending>());
        let listener = Arc::clone(&http);
        thread::spawn(move || {
            for request in listener.incoming_requests() {
                let (site, calls) = (Arc::clone(&site), calls.clone());
                // Without a thread the request is dropped, which answers it with an error.
                let _ = thread::Builder::new().spawn(move || site.respond(request, &calls));
            }
        });
        while !stop.load(Ordering::Relaxed) {
            match pending.recv_timeout(Duration::from_millis(50)) {
                Ok((call, reply)) => drop(reply.send(answer(call))),
                Err(mpsc::RecvTimeoutError::Timeout) => {}
                Err(mpsc::RecvTimeoutError::Disconnected) => break,
            }
        }
        http.unblock();
    }
}

impl Site {
    fn respond(&self, mut request: Request, calls: &mpsc::Sender<Pending>) {
        let answer = self.call(&mut request).and_then(|call| {
            let (reply, answer) = mpsc::channel();
            let answer = calls.send((call, reply)).ok().and_then(|()| answer.recv().ok());
            answer.ok_or_else(|| Refusal(503, "`play` has ended".into()))?.map_err(|error| Refusal(422, error.message))
        });
        let (status, kind, body) = match answer {
            Ok(Answer::Page(html)) => (200, "text/html", html),
            Ok(Answer::Saved(saved)) => (200, "application/json", json::to_string(&saved)),
            Err(Refusal(status, message)) => (status, "text/plain", message),
        };
        let mut response = Response::from_data(body).with_status_code(status);
        let headers = [
            ("Content-Type", &*format!("{kind}; charset=utf-8")),
            ("Cache-Control", "no-store"),
            ("Content-Security-Policy", "frame-ancestors 'none'"),
            ("Referrer-Policy", "same-origin"),
            ("X-Content-Type-Options", "nosniff"),
        ]
        .map(|(name, value)| Header::from_bytes(name, value));
        headers.into_iter().flatten().for_each(|header| response.add_header(header));
        // The browser may have left.
        let _ = request.respond(response);
    }

    fn call(&self, request: &mut Request) -> Result<Call, Refusal> {
        let values = |name: &'static str| -> Vec<&str> {
            request.headers().iter().filter(|it| it.field.equiv(name)).map(|it| it.value.as_str()).collect()
        };
        let is_own = |host: &str| ["127.0.0.1", "localhost"].iter().any(|name| host == format!("{name}:{}", self.port));
        let is_own_origin = |origin: &&str| origin.strip_prefix("http://").is_some_and(is_own);
        if !matches!(values("Host")[..], [host] if is_own(host)) || !values("Origin").iter().all(is_own_origin) {
            return Err(Refusal(403, "only the page of `play` on this machine may use this server".into()));
        }
        let Some(path) = request.url().strip_prefix(&format!("/{}/", self.token)) else {
            return Err(Refusal(403, "open the whole address that `play` has printed".into()));
        };
        match (request.method(), path) {
            (Method::Get, "") => Ok(Call::Show),
            (Method::Post, "change") => body(request).map(Call::Change),
            (Method::Post, "save") => body(request).map(Call::Save),
            _ => Err(Refusal(404, "there is no such page".into())),
        }
    }
}

fn body<T: DeserializeOwned>(request: &mut Request) -> Result<T, Refusal> {
    let too_large = || Refusal(413, format!("a request may have at most {MAX_BODY_BYTES} bytes"));
    if request.body_length().is_some_and(|length| length > MAX_BODY_BYTES) {
        return Err(too_large());
    }
    let mut bytes = Vec::new();
    let read = request.as_reader().take(MAX_BODY_BYTES as u64 + 1).read_to_end(&mut bytes);
    if read.map_err(|error| Refusal(400, error.to_string()))? > MAX_BODY_BYTES {
        return Err(too_large());
    }
    let value = serde_json::from_slice(&bytes).map_err(|error| Refusal(400, format!("this is no JSON: {error}")))?;
    json::from_value(&value).map_err(|error| Refusal(400, error.message))
}
