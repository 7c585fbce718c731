//! The adapter `requests`, which needs only the requests of a store: by HTTP, by the Redis protocol or as commands. It
//! learns what the answers mean.

mod answers;
mod channel;
mod keep_alive;
mod learning;
mod login;
mod processes;

use std::cell::{Cell, OnceCell, RefCell};
use std::collections::BTreeSet;

use regex_lite::Regex;
use seedstorm_application::cluster::{Answer, Answers, Found, Rehearsal, Sample};
use seedstorm_application::event::WarmUpFailure;
use seedstorm_application::secrets::Secrets;
use seedstorm_application::settings::{RequestKind, Settings, StoreRequests};
use seedstorm_kernel::capture;
use seedstorm_model::process::capture::NodeEvent;
use seedstorm_operations::excerpt;

use super::Endpoints;
use crate::clients::cluster::adapter::{Adapter, Call, Findings, Form, Key, Meaning, Problem, Request, Response};
use crate::clients::cluster::requester::Requester;
use crate::clients::cluster::tasks::{Clock, Task};
use crate::context::RunContext;
use crate::server::Server;
use answers::{Raw, key_word};
use channel::Channel;
pub(crate) use channel::Transport;
pub(crate) use processes::Processes;

const FOR_REDIS_REPLICA: &str =
    "set `replica-read-only yes` on the replica, or leave it out of the servers of the clients";

pub(crate) struct Requests {
    channel: Channel,
    /// Whether HTTP connections stay open from the end of the warm-up until the faults stop.
    keeps_alive: bool,
    /// The settings `acknowledged` and `missing`.
    acknowledged: Option<Regex>,
    missing: Option<Regex>,
    /// What it has learned. It is set at the end of the warm-up.
    answers: OnceCell<Answers>,
    /// The keys that have got an append.
    lists: RefCell<BTreeSet<Key>>,
    /// What to do about an answer of the warm-up that has asked for credentials.
    login: Cell<Option<&'static str>>,
}

impl Requests {
    pub(crate) fn new(requests: &StoreRequests, transport: Transport, servers: Endpoints, settings: &Settings) -> Self {
        let pattern = |pattern: &Option<String>| Some(Regex::new(pattern.as_ref()?).expect("it has been checked"));
        let (secrets, (keeps_alive, answers, lists, login)) = (Secrets::of(settings), Default::default());
        Self {
            channel: Channel { requests: requests.clone(), servers, transport, secrets, keeps_alive },
            keeps_alive: settings.keep_alive == Some(true) && requests.kind() == RequestKind::Http,
            acknowledged: pattern(&requests.acknowledged),
            missing: pattern(&requests.missing),
            answers,
            lists,
            login,
        }
    }

    fn show_answer(&self, raw: &Raw) -> String {
        excerpt(&self.channel.secrets.mask(&raw.to_string()))
    }

    /// Whether an answer matches `acknowledged`, if the user has stated that.
    fn is_stated_acknowledgement(&self, answer: &Answer) -> Option<bool> {
        self.acknowledged.as_ref().map(|pattern| pattern.is_match(&answer.line()))
    }

    fn response_to(&self, call: Call<'_>, raw: &Raw) -> Response {
        // The form of an answer may be stored, so it must have no secrets.
        let answer = raw.answer(&call.key().map(key_word).unwrap_or_default());
        let answer = Answer { body: self.channel.secrets.mask(&answer.body), ..answer };
        RunContext::with(|context| {
            if let Some(all) = &mut context.answers {
                all.push(answer.clone());
            }
        });
        let is_success = raw.is_success();
        let may_acknowledge = self.is_stated_acknowledgement(&answer).unwrap_or(is_success);
        let form = Form { answer, is_success, may_acknowledge, is_specific: raw.is_specific() };
        let meaning = self.answers.get().map_or(Meaning::Unrecognised, |answers| self.meaning(answers, call, &form));
        if self.answers.get().is_none() {
            self.login.set(self.login.get().or_else(|| login::remedy(raw.status, &raw.body)));
        }
        Response { meaning, text: self.show_answer(raw), form, visited: Vec::new(), server: None, is_from_server: true }
    }

    fn meaning(&self, answers: &Answers, call: Call<'_>, form: &Form) -> Meaning {
        let (answer, is_stated) = (&form.answer, self.is_stated_acknowledgement(&form.answer));
        let recognised = match call {
            Call::Get { key } => self.meaning_of_read(answers, key, form),
            Call::Put { .. } => is_stated.unwrap_or_else(|| answers.acknowledges(answer)).then_some(Meaning::Done),
            Call::Append { .. } => (is_stated != Some(false) && answers.has_appended(answer)).then_some(Meaning::Done),
            Call::Cas { .. } => {
                answers.has_swapped(answer).map(|it| if it { Meaning::Done } else { Meaning::Mismatch })
            }
            Call::LocalGet { .. } | Call::Transaction(_) | Call::Object { .. } => None,
        };
        let is_error = || !form.is_success || answers.is_refusal(answer);
        recognised.unwrap_or_else(|| if is_error() { Meaning::Unknown } else { Meaning::Unrecognised })
    }

    fn meaning_of_read(&self, answers: &Answers, key: Key, Form { answer, is_success, .. }: &Form) -> Option<Meaning> {
        if self.missing.as_ref().map_or_else(|| answers.is_missing(answer), |it| it.is_match(&answer.line())) {
            return Some(Meaning::Missing);
        }
        if self.missing.is_none() && answers.may_be_missing(answer) {
            return Some(Meaning::MaybeMissing);
        }
        if self.lists.borrow().contains(&key)
            && let Some(words) = answers.found_list(answer)
        {
            return Some(Meaning::Value(words.concat()));
        }
        // Some stores put an error in the place of the value, and `curl -s` prints nothing for one without a body.
        let is_error = |found: &Found| {
            let is_sentence = found.text.as_ref().is_some_and(|text| text.contains(' '));
            answer.is_empty_output() || found.may_be_message() && (!found.is_in_json || is_sentence || !is_success)
        };
        let found = answers.found(answer).filter(|found| !is_error(found))?;
        // A word that a server has returned instead of a value in the rehearsal may be a refusal, or garbage.
        if found.may_be_message() && answers.is_refusal(answer) {
            return Some(Meaning::Unrecognised);
        }
        Some(found.text.map_or(Meaning::Missing, Meaning::Value))
    }

    /// The failure of a warm-up because of the request under this field.
    fn failure(&self, field: &str, summary: &'static str, exchanges: Vec<String>) -> WarmUpFailure {
        WarmUpFailure { setting: format!("client.requests.{field}"), summary, remedy: self.remedy(), exchanges }
    }

    fn remedy(&self) -> &'static str {
        self.login.get().unwrap_or("check the request, the ports, and whether the store needs a setup command")
    }
}

impl Adapter for Requests {
    fn ask<'a>(
        &'a self,
        Request { call, place, patience, operation, clock, draws }: Request<'a>,
    ) -> Task<'a, Response> {
        if let Call::Append { key, .. } = call {
            self.lists.borrow_mut().insert(key);
        }
        Box::pin(async move {
            let response = match clock.within(patience, self.channel.exchange(call, place, draws)).await {
                Some(Ok((raw, node))) => {
                    self.response_to(call, &raw).through(place, self.channel.servers.place_of(node))
                }
                Some(Err(response)) => response.through(place, None),
                None => Response::late(patience).through(place, None),
            };
            // The traffic of a command may be in any protocol, so reports cannot show it.
            if let (Transport::Commands(_), Some(operation)) = (&self.channel.transport, operation) {
                capture::report(|| NodeEvent::ClientCommand {
                    operation: operation.to_string(),
                    server: self.channel.servers[place].node,
                    command: self.show(call, place),
                    output: response.text.clone(),
                });
            }
            response
        })
    }

    fn show(&self, call: Call<'_>, place: usize) -> String {
        self.channel.show(call, place)
    }

    fn explain(&self, problem: Problem, exchanges: Vec<String>) -> WarmUpFailure {
        let field = match problem {
            Problem::NoWrite | Problem::WritableReplica => "put",
            Problem::PartialCopy | Problem::NoCopies => "local_get",
            _ => "get",
        };
        let failure = problem.of(&format!("client.requests.{field}"), self.remedy(), exchanges);
        match problem {
            Problem::NoWrite if self.acknowledged.is_some() => {
                WarmUpFailure { summary: "no put matched --acknowledged and could be read back", ..failure }
            }
            Problem::WritableReplica if self.channel.requests.kind() == RequestKind::Redis => {
                WarmUpFailure { remedy: FOR_REDIS_REPLICA, ..failure }
            }
            _ => failure,
        }
    }

    fn needs_words(&self) -> bool {
        true
    }

    fn learns(&self) -> bool {
        true
    }

    fn examples(&self, samples: &[Sample]) -> [String; 3] {
        let mut examples: [Option<&Answer>; 3] = Default::default();
        for sample in samples {
            let (kind, answer) = match sample {
                Sample::Acknowledged(answer) => (0, answer),
                Sample::Found(answer, _) => (1, answer),
                Sample::Unwritten { answer, is_specific: true } => (2, answer),
                _ => continue,
            };
            examples[kind].get_or_insert(answer);
        }
        let show = |Answer { status, body }: &Answer| self.show_answer(&Raw { status: *status, body: body.clone() });
        examples.map(|answer| answer.map(show).unwrap_or_default())
    }

    fn survey<'a>(&'a self, requester: &'a Requester<'a>, writer: usize, writers: &'a [usize]) -> Task<'a, Findings> {
        Box::pin(async move { self.sample_others(requester, *writers.first().unwrap_or(&writer)).await.map(|()| None) })
    }

    fn try_keep_alive<'a>(&'a self, requester: &'a Requester<'a>) -> Task<'a, bool> {
        Box::pin(self.supports_keep_alive(requester))
    }

    fn begin_load(&self, known: &Rehearsal) {
        _ = self.answers.set(known.answers.clone());
        self.channel.keeps_alive.set(self.keeps_alive);
    }

    fn reconnect(&self) {
        self.channel.end_keep_alive();
    }

    fn use_machine(&self, machine: &mut Server) {
        if let Transport::Commands(processes) = &self.channel.transport {
            processes.update(machine.machine());
        }
    }

    fn end_turn(&self, clock: &Clock) {
        match &self.channel.transport {
            Transport::Sockets(network) => network.close_disturbed(),
            Transport::Commands(processes) if processes.need_update() => _ = clock.has_come(clock.now() + 1),
            Transport::Commands(_) => {}
        }
    }
}
