//! The adapter `transactions`, which speaks SQL. Its table has a row for each list. The clients also use it as a store
//! of single values, with keys of their own.

mod attempt;
mod database;
mod survey;

use std::rc::Rc;

use seedstorm_application::event::WarmUpFailure;
use seedstorm_application::secrets::Secrets;
use seedstorm_application::settings::{SqlClient, SqlProtocol};
use seedstorm_base::time::Time;
use seedstorm_kernel::capture;
use seedstorm_model::anomaly::Statement;
use seedstorm_model::process::capture::NodeEvent;
use seedstorm_operations::excerpt;

use super::sql::Error;
use super::{Endpoints, Failed, Network};
use crate::clients::cluster::adapter::{Adapter, Call, Findings, Key, Meaning, Problem, Request, Response};
use crate::clients::cluster::requester::Requester;
use crate::clients::cluster::tasks::{Clock, Task};
use crate::clients::cluster::workload::abridged;
use attempt::Attempt;
use database::Connector;

const SETTING: &str = "client.transactions";

const FOR_MYSQL_REPLICA: &str = "set `read_only=ON` on the replica, and name a user without the right to write there, as in \
    `--sql mysql://app@/shop`; or leave the replica out of the servers of the clients";
const FOR_POSTGRES_REPLICA: &str =
    "set `default_transaction_read_only=on` on the replica, or leave it out of the servers of the clients";

pub(crate) struct Transactions {
    connector: Connector,
    servers: Endpoints,
    secrets: Secrets,
}

/// The keys of a table are numbers, and those of the workload are positive.
fn key_text(key: Key) -> String {
    match key {
        Key::OfWorkload(number) => number.to_string(),
        Key::Own(number) => format!("-1{number:07}"),
    }
}

impl Transactions {
    pub(crate) fn new(network: Rc<Network>, client: &SqlClient, servers: Endpoints, secrets: Secrets) -> Self {
        Self { connector: Connector::new(network, secrets.reveal_in(client)), servers, secrets }
    }

    /// The statement for a call that needs only one.
    fn statement(&self, call: Call<'_>) -> Option<String> {
        match call {
            Call::Get { key } => Some(self.connector.client.read(&key_text(key))),
            Call::Put { key, value } => Some(self.connector.client.put(&key_text(key), value)),
            Call::LocalGet { .. }
            | Call::Append { .. }
            | Call::Cas { .. }
            | Call::Transaction(_)
            | Call::Object { .. } => None,
        }
    }

    async fn query(&self, request: Request<'_>, statement: String) -> Response {
        let Request { call, place, patience, clock, draws, .. } = request;
        let (sent, is_write) = (clock.now(), !matches!(call, Call::Get { .. }));
        let query = self.connector.query(&statement, is_write, (self.servers[place].address(), draws.stream()));
        match clock.within(patience, query).await {
            Some(Ok(_)) if is_write => Response::new(Meaning::Done, "done".to_owned()),
            Some(Ok(value)) => {
                let value = value.unwrap_or_default();
                self.capture(request, sent, statement, || value.clone());
                let text = excerpt(&self.secrets.mask(&abridged(&value)));
                Response::new(if value.is_empty() { Meaning::Missing } else { Meaning::Value(value) }, text)
            }
            Some(Err(error @ Error::Server(_))) => {
                Response::new(Meaning::Unknown, format!("the error {}", self.show_error(&error)))
            }
            Some(Err(error)) => Response::new(Meaning::Silence, self.show_error(&error)),
            None => Response::late(patience),
        }
    }

    /// Keeps a statement of an operation for the report of an anomaly.
    fn capture(&self, request: Request<'_>, sent: u64, text: String, result: impl FnOnce() -> String) {
        let (Some(operation), server) = (request.operation, self.servers[request.place].node) else { return };
        capture::report(|| NodeEvent::Statement {
            operation: operation.to_string(),
            statement: Statement { sent: Time(sent), server, text, result: result() },
        });
    }

    /// An error of a database, as messages show it.
    fn show_error(&self, error: &Error) -> String {
        match error {
            Error::Server(refusal) => excerpt(&self.secrets.mask(&refusal.to_string())),
            Error::Connection(Failed::Busy) => "no connection could be made".to_owned(),
            Error::Connection(_) => "no valid answer".to_owned(),
        }
    }
}

impl Adapter for Transactions {
    fn ask<'a>(&'a self, request: Request<'a>) -> Task<'a, Response> {
        Box::pin(async move {
            let response = match (request.call, self.statement(request.call)) {
                (Call::Transaction(transaction), _) => {
                    Attempt::new(self, request).response_to(transaction.clone()).await
                }
                (_, Some(statement)) => self.query(request, statement).await,
                (_, None) => Response::new(Meaning::Unsupported, "there is no such statement".to_owned()),
            };
            response.through(request.place, None)
        })
    }

    fn show(&self, call: Call<'_>, _: usize) -> String {
        abridged(&self.statement(call).unwrap_or_default())
    }

    fn explain(&self, problem: Problem, mut exchanges: Vec<String>) -> WarmUpFailure {
        exchanges.truncate(self.servers.count());
        let failure = problem.of(SETTING, self.connector.remedy(), exchanges);
        match (problem, self.connector.client.protocol) {
            (Problem::WritableReplica, SqlProtocol::Mysql) => WarmUpFailure { remedy: FOR_MYSQL_REPLICA, ..failure },
            (Problem::WritableReplica, SqlProtocol::Postgres) => {
                WarmUpFailure { remedy: FOR_POSTGRES_REPLICA, ..failure }
            }
            _ => WarmUpFailure { summary: "no row could be written and read back", ..failure },
        }
    }

    fn survey<'a>(&'a self, requester: &'a Requester<'a>, writer: usize, writers: &'a [usize]) -> Task<'a, Findings> {
        Box::pin(self.survey_database(requester, writer, writers))
    }

    fn reconnect(&self) {
        self.connector.network.close_idle();
    }

    fn end_turn(&self, _: &Clock) {
        // Its errors are the results of its statements.
        self.connector.network.errors.take();
        self.connector.network.close_disturbed();
    }
}
