//! The adapter `program`: the user's own client gets each call as a line of JSON, and answers with what came of it.
//!
//! Each client of the workload has its own process. The calls that the clients make on their own use the other
//! processes, so a probe never waits for an operation that hangs on a cut-off server. A process does one call at a
//! time. If that has been given up, the next one waits for a moment, and then replaces the process.
//!
//! All processes share one machine, so that one node sees all that the clients do. The supervisor tells their traffic
//! apart.

mod lines;

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::future::poll_fn;
use std::rc::{Rc, Weak};
use std::task::Poll;

use seedstorm_application::cluster::TransactionSurvey;
use seedstorm_application::event::WarmUpFailure;
use seedstorm_application::secrets::Secrets;
use seedstorm_base::ids::{ClientId, OpId};
use seedstorm_base::time::Span;
use seedstorm_kernel::capture;
use seedstorm_kernel::runner::give_up;
use seedstorm_kernel::scenario::ScenarioError;
use seedstorm_model::process::capture::NodeEvent;
use seedstorm_operations::{Params, excerpt};

use super::Endpoints;
use crate::clients::cluster::adapter::{Adapter, Call, Findings, Meaning, Problem, Request, Response};
use crate::clients::cluster::requester::{PROCESSES_AT_BOOT, Requester};
use crate::clients::cluster::tasks::{self, Clock, Task};
use crate::clients::programs::PROTOCOL;
use crate::facts::fact::{CLIENT_ENDED, Fact, NodeFact};
use crate::server::sessions::{Deed, SessionEvent, SessionOrder};
use lines::{Expected, Lines};

const SETTING: &str = "client.program";
/// How long a process may take for its first answer.
const STARTS_WITHIN: Span = Span::secs(60);
/// The seconds between the attempts to start one. A driver may exit if it finds no leader.
const PAUSES: [u64; 5] = [1, 2, 4, 8, 0];
/// How long a process may take for a call that is not one of the workload, which has its own timeout.
const TIMEOUT: Span = Span::secs(5);
/// Such a call gets a further process if it has waited for one this long, up to this many for each server.
const QUEUES_FOR: Span = Span::ms(300);
const SPARES_PER_SERVER: usize = 2;
/// After a reset, a process may be unable to connect again. It is replaced if this many calls in a row do not succeed.
/// The store may be the cause, so the number doubles each time.
const FAILURES_AFTER_RESET: u32 = 3;

/// What the processes are to be told in the next turn of their machine, and what they have done in the last.
#[derive(Default)]
pub(crate) struct Mail {
    pub(crate) orders: RefCell<Vec<SessionOrder>>,
    pub(crate) events: RefCell<Vec<SessionEvent>>,
}

/// What has come of a call so far.
#[derive(Default)]
struct Outcome {
    /// The places of the servers to which its process has connected or sent.
    visited: RefCell<BTreeSet<usize>>,
    response: RefCell<Option<Response>>,
}

/// A call that a process has not answered.
struct Pending {
    expected: Expected,
    /// Whoever waits for the response has the other reference to it.
    outcome: Rc<Outcome>,
    /// From when on the process is replaced, once nobody waits.
    deadline: u64,
}

#[derive(Default)]
struct Process {
    pending: Option<Pending>,
    /// Whether it runs, and has answered a call.
    has_answered: bool,
    /// Whether a client of the workload uses it.
    is_taken: bool,
    is_paused: bool,
    /// When it was last told something.
    used_at: u64,
    /// How many of its calls in a row have not succeeded, and at how many it is replaced.
    failures: u32,
    most_failures: Option<u32>,
}

impl Process {
    fn is_free(&self, clock: &Clock) -> bool {
        self.pending.as_ref().is_none_or(|it| Rc::strong_count(&it.outcome) == 1 && clock.has_come(it.deadline))
    }
}

pub(crate) struct Driver {
    /// Its command line, with placeholders for secrets.
    command: String,
    servers: Endpoints,
    secrets: Secrets,
    lines: Lines,
    mail: Rc<Mail>,
    processes: RefCell<BTreeMap<u32, Process>>,
    /// The number of the first process that no client of the workload has.
    spare: u32,
    /// The calls that wait for such a process, the oldest first.
    queue: RefCell<Vec<Weak<()>>>,
    /// How long a process takes until its first answer.
    start_time: Cell<Span>,
    facts: RefCell<Vec<NodeFact>>,
}

impl Driver {
    pub(crate) fn new(command: &str, servers: Endpoints, secrets: Secrets, workload: &Params, mail: Rc<Mail>) -> Self {
        let (processes, queue, start_time, facts) = Default::default();
        let (command, spare) = (command.to_owned(), workload.clients.max(PROCESSES_AT_BOOT - 1));
        let lines = Lines::new(workload.transactions.is_some());
        Self { command, servers, secrets, lines, mail, processes, spare, queue, start_time, facts }
    }

    /// Ends the run, because a process has printed this line.
    fn refuse(&self, line: &str, logged: Option<&str>, why: &str) -> ! {
        let logged = logged.map(|text| format!("; last output: {text}")).unwrap_or_default();
        let message = format!("`{}` has printed {:?}: {why}{logged}", self.command, excerpt(&self.secrets.mask(line)));
        give_up(ScenarioError::new(format!("params.{SETTING}"), message))
    }

    /// Passes on what the processes have done.
    fn receive(&self) {
        for SessionEvent { process: number, what } in self.mail.events.take() {
            let mut processes = self.processes.borrow_mut();
            let process = processes.entry(number).or_default();
            let response = match (what, &process.pending) {
                (Deed::Traffic(to), pending) => {
                    pending.iter().for_each(|it| it.outcome.visited.borrow_mut().extend(self.servers.place_at(to)));
                    continue;
                }
                (Deed::Line { line, logged }, Some(pending)) => {
                    let response = self.lines.response_to(&pending.expected, &line, logged.as_deref(), &self.secrets);
                    response.unwrap_or_else(|why| self.refuse(&line, logged.as_deref(), &why))
                }
                (Deed::Line { line, logged }, None) => {
                    self.refuse(&line, logged.as_deref(), &format!("no call was pending; {PROTOCOL}"))
                }
                (Deed::End { exit, logged }, _) => {
                    let how = format!("{exit}; last output: {}", logged.as_deref().unwrap_or("none"));
                    let response = Response::new(Meaning::Silence, format!("it {how}"));
                    self.facts
                        .borrow_mut()
                        .push(Fact::new(CLIENT_ENDED, vec![ClientId(number).to_string(), how]).into());
                    response
                }
            };
            process.has_answered = response.is_answer();
            process.failures = if response.form.is_success { 0 } else { process.failures + 1 };
            if let Some(pending) = process.pending.take() {
                pending.outcome.response.replace(Some(response));
            }
        }
    }

    /// Waits until the process of a client is free.
    async fn process_of(&self, ClientId(number): ClientId, clock: &Clock) -> u32 {
        self.processes.borrow_mut().entry(number).or_default().is_taken = true;
        poll_fn(|_| {
            self.receive();
            if self.processes.borrow()[&number].is_free(clock) { Poll::Ready(number) } else { Poll::Pending }
        })
        .await
    }

    /// Waits in turn for a process that no client has. One that runs and has been idle for longest comes first.
    async fn spare_process(&self, clock: &Clock) -> u32 {
        let (ticket, began) = (Rc::new(()), clock.now());
        self.queue.borrow_mut().push(Rc::downgrade(&ticket));
        poll_fn(|_| {
            self.receive();
            self.queue.borrow_mut().retain(|it| it.strong_count() > 0);
            let ahead = self.queue.borrow().iter().take_while(|it| it.as_ptr() != Rc::as_ptr(&ticket)).count();
            let processes = self.processes.borrow();
            let spares = || processes.iter().filter(|(_, process)| !process.is_taken);
            let mut free: Vec<_> = spares().filter(|(_, process)| process.is_free(clock)).collect();
            free.sort_by_key(|(_, it)| (it.pending.is_some(), !it.has_answered, it.used_at));
            let may_add = || {
                let has_room = spares().count() < SPARES_PER_SERVER * self.servers.count();
                spares().next().is_none() || has_room && clock.has_come(began + QUEUES_FOR.0)
            };
            let new = || (self.spare..).find(|number| !processes.contains_key(number)).filter(|_| may_add());
            free.get(ahead).map(|it| *it.0).or_else(new).map_or(Poll::Pending, Poll::Ready)
        })
        .await
    }

    /// Gives a call to a process that is free, which then has this much time for it.
    fn tell(&self, number: u32, call: Call<'_>, (place, time): (usize, Span), clock: &Clock) -> Rc<Outcome> {
        let (mut processes, mut orders) = (self.processes.borrow_mut(), self.mail.orders.borrow_mut());
        let (process, outcome) = (processes.entry(number).or_default(), Rc::new(Outcome::default()));
        let is_stuck = process.most_failures.is_some_and(|most| process.failures >= most);
        if is_stuck {
            (process.failures, process.most_failures) = (0, process.most_failures.map(|most| most * 2));
        }
        if is_stuck || process.pending.is_some() {
            orders.push(SessionOrder::Stop(number));
            process.has_answered = false;
        }
        if std::mem::take(&mut process.is_paused) {
            orders.push(SessionOrder::Pause(number, false));
        }
        let (mut line, expected) = self.lines.of(call);
        line["client"] = number.into();
        orders.push(SessionOrder::Tell(number, line, self.servers[place].address()));
        let for_start = if process.has_answered { Span::ZERO } else { self.start_time.get().times(2) };
        process.pending =
            Some(Pending { expected, outcome: Rc::clone(&outcome), deadline: clock.now() + (for_start + time).0 });
        process.used_at = clock.now();
        outcome
    }

    /// Makes a call in a process that is free. Without `patience`, it waits until the operation is abandoned.
    async fn call(
        &self,
        number: u32,
        call: Call<'_>,
        (place, patience): (usize, Option<Span>),
        clock: &Clock,
    ) -> Response {
        let outcome = self.tell(number, call, (place, patience.map_or(Span::ZERO, |_| TIMEOUT)), clock);
        let answer = poll_fn(|_| {
            self.receive();
            outcome.response.take().map_or(Poll::Pending, Poll::Ready)
        });
        let response = match patience {
            Some(patience) => clock.within(patience, answer).await.unwrap_or_else(|| Response::late(patience)),
            None => answer.await,
        };
        let visited = Vec::from_iter(outcome.visited.take());
        Response {
            server: if let [only] = visited[..] { Some(only) } else { None },
            visited,
            ..response.without_source()
        }
    }

    /// Starts a process with a read, or with a probe if the workload has no keys. Returns its response.
    async fn start_process(&self, number: u32, requester: &Requester<'_>) -> Response {
        let (store, place) = (requester.store, number as usize % requester.store.count());
        if let Some(response) = requester.probe_with_process(ClientId(number), place, STARTS_WITHIN).await {
            return response;
        }
        self.call(number, Call::Get { key: store.new_key() }, (place, Some(STARTS_WITHIN)), &store.clock).await
    }

    async fn start_all(&self, requester: &Requester<'_>) -> Result<(), WarmUpFailure> {
        let clock = &requester.store.clock;
        for pause in PAUSES {
            let (began, response) = (clock.now(), self.start_process(0, requester).await);
            let (summary, remedy) = if response.is_answer() {
                break;
            } else if clock.now() >= began + STARTS_WITHIN.0 {
                ("the client does not answer", "it must print one line of JSON for each that it reads, and flush it")
            } else if pause == 0 {
                ("the client ends before its first answer", "check its command and its files")
            } else {
                clock.sleep(Span::secs(pause)).await;
                continue;
            };
            let exchanges = vec![format!("`{}`: {}", self.command, response.text)];
            return Err(WarmUpFailure { setting: SETTING.to_owned(), summary, remedy, exchanges });
        }
        let began = clock.now();
        tasks::all((1..PROCESSES_AT_BOOT).map(|number| self.start_process(number, requester))).await;
        self.start_time.set(Span(clock.now() - began));
        Ok(())
    }
}

impl Adapter for Driver {
    fn ask<'a>(&'a self, Request { call, place, patience, operation, clock, .. }: Request<'a>) -> Task<'a, Response> {
        Box::pin(async move {
            let number = match (call, operation) {
                (Call::Object { client, .. }, _) | (_, Some(OpId { client, .. })) => {
                    self.process_of(client, clock).await
                }
                (_, None) => self.spare_process(clock).await,
            };
            if matches!(call, Call::Object { continues: true, .. }) && !self.processes.borrow()[&number].has_answered {
                return Response::new(Meaning::Unreached, "its process has ended".to_owned());
            }
            // An operation gains nothing by giving up, because its process would still be busy.
            let response = self.call(number, call, (place, operation.is_none().then_some(patience)), clock).await;
            if let Some((operation, place)) = operation.zip(response.server) {
                let server = self.servers[place].node;
                capture::report(|| NodeEvent::ServerChosen { operation: operation.to_string(), server });
            }
            response
        })
    }

    fn show(&self, call: Call<'_>, _: usize) -> String {
        self.lines.show(call)
    }

    fn survey<'a>(&'a self, _: &'a Requester<'a>, _: usize, _: &'a [usize]) -> Task<'a, Findings> {
        Box::pin(async { Ok(self.lines.has_transactions().then(TransactionSurvey::default)) })
    }

    fn pause(&self, ClientId(number): ClientId) -> bool {
        let mut processes = self.processes.borrow_mut();
        let Some(process) = processes.get_mut(&number).filter(|process| process.has_answered) else { return false };
        process.is_paused = true;
        self.mail.orders.borrow_mut().push(SessionOrder::Pause(number, true));
        true
    }

    fn replace(&self, ClientId(number): ClientId) {
        self.receive();
        if let Some(process) = self.processes.borrow_mut().get_mut(&number) {
            (process.pending, process.has_answered) = (None, false);
            self.mail.orders.borrow_mut().push(SessionOrder::Stop(number));
        }
    }

    fn explain(&self, problem: Problem, mut exchanges: Vec<String>) -> WarmUpFailure {
        exchanges.insert(0, format!("the client is `{}`", self.command));
        problem.of(SETTING, "check the client, the ports, and whether the store needs a setup command", exchanges)
    }

    fn start<'a>(&'a self, requester: &'a Requester<'a>) -> Task<'a, Result<(), WarmUpFailure>> {
        Box::pin(self.start_all(requester))
    }

    /// A driver may stay with a deposed primary for as long as its connection lasts, and read its own writes there.
    fn reconnect(&self) {
        self.mail.orders.borrow_mut().push(SessionOrder::Disconnect);
        for process in self.processes.borrow_mut().values_mut() {
            (process.failures, process.most_failures) = (0, Some(FAILURES_AFTER_RESET));
        }
    }

    fn end_turn(&self, clock: &Clock) {
        self.receive();
        if !self.mail.orders.borrow().is_empty() {
            clock.has_come(clock.now() + 1);
        }
    }

    fn take_facts(&self) -> Vec<NodeFact> {
        self.facts.take()
    }
}
