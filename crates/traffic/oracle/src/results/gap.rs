//! What an enumeration could not check, and how a report says that.

use std::fmt;

use seedstorm_base::digits::plural;
use seedstorm_base::shorten::some_of;
use seedstorm_base::time::Span;
use serde::{Deserialize, Serialize};

/// Something that could not be checked.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Gap {
    /// The tests send requests, but no service calls another one for them.
    NoCalls,
    /// The tests send no HTTP or gRPC request to a service.
    InProcess,
    /// The connections of a link are encrypted or in an unknown protocol.
    Undecoded {
        /// The service that opens them.
        caller: String,
        /// The service that accepts them, with its port.
        callee: String,
        /// Whether they use TLS.
        is_tls: bool,
    },
    /// These tests fail in the reference run.
    FailingTests(Vec<String>),
    /// These tests fail when the command runs a second time.
    UnrepeatableTests(Vec<String>),
    /// Too many tests fail if they are frozen for longer than this after a request.
    ShortSettle(Span),
    /// The test of this route fails after a long freeze, even without a fault.
    FailingControl(String),
    /// After a fault in this route, tests keep getting server errors, even after a restart.
    LastingErrors(String),
    /// Requests to these routes overlap with others.
    Overlapping(Vec<String>),
    /// A snapshot could not be taken, for this reason.
    NoSnapshot(String),
    /// A run could not be finished, for this reason.
    FailedRun(String),
    /// Background work is awaited only briefly while a test has a WebSocket or a long poll.
    LiveSession,
    /// These routes commit writes, but their bodies always seem to report a failure.
    FailureInBody(Vec<String>),
    /// Of this table, only the number of rows is compared, or nothing.
    UncheckedTable(String),
    /// After two requests at once, the answers to the suite's reads are compared, because no rows can be read.
    ComparedAnswers,
    /// Neither rows nor answers could be read after the requests to this route.
    UncheckedPairs(String),
    /// A server runs on the machine of the tests, so it can be neither killed nor left alone with its work.
    LocalServer,
    /// The calls of this many requests to such a server cannot be told from those of the tests.
    SkippedRequests(usize),
    /// A client of a database uses TLS, and the tests fail if the database seems not to support it.
    RequiredTls {
        /// The client.
        caller: String,
        /// The database.
        callee: String,
        /// Whether that is MySQL or MariaDB, and not PostgreSQL.
        is_mysql: bool,
    },
    /// This service writes to a database of SQLite while it serves a request.
    Sqlite(String),
}

/// Without TLS, MySQL 8 encrypts a password with a key that the client has to ask for.
const WITHOUT_MYSQL_TLS: &str = "do not require it in the tests, and let the client fetch the server's public key: JDBC \
    needs allowPublicKeyRetrieval=true, the client `mysql` needs --get-server-public-key, and PyMySQL needs the package \
    cryptography";

const NO_SNAPSHOT: &str = "a snapshot could not be taken, so some runs start earlier and take longer";
const FAILURE_IN_BODY: &str = "routes whose bodies seem to report a failure even without a fault are not checked";
const UNREAD_ROWS: &str = "its rows cannot be read; let its test read the data back";
const OVERLAPPING: &str = "writes are not checked for requests that overlap with others";
const WRITES_TO_SQLITE: &str =
    "writes to an SQLite file, so races and partial writes were not checked there; they are with PostgreSQL or MySQL";
const NO_CALLS: &str = "no service calls another one while it serves the tests, so there is no call to break; run \
    the application's dependencies as services of their own";
const IN_PROCESS: &str = "no request of the tests makes a server call another service, so they seem to call the \
    application without a socket, or to replace its database; seedstorm then breaks no calls, except pushes to Redis; \
    run a suite that reaches a real server, or write a script of about twenty plain requests against --start, as \
    `seedstorm guide programs/local-servers` shows";
const LOCAL_SERVER: &str = "the server runs on the machine of the tests, so lost_work, no_recovery and no_answer do \
    not apply, calls after a response are not broken, and it gets no kill, deployment, silence, delay or repeated \
    outage; run it with --start for those";
const LIVE_SESSION: &str = "while a test has a WebSocket or a long poll, background work is awaited for only 1s, and \
    messages on a WebSocket are not checked; test the same changes over plain HTTP too";
const COMPARED_ANSWERS: &str = "some routes change data whose rows cannot be read, so their races are judged by the \
    answers to the GETs that follow them in the tests";

/// It says what was not checked, and what would change that.
impl fmt::Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&match self {
            Self::NoCalls => NO_CALLS.to_owned(),
            Self::InProcess => IN_PROCESS.to_owned(),
            Self::LocalServer => LOCAL_SERVER.to_owned(),
            Self::SkippedRequests(count) => format!(
                "skipped {}, because other tests used the same process meanwhile, or because the test keeps a \
                 transaction open; run the tests one after another, and let them commit",
                plural(*count as u64, "request")
            ),
            Self::Undecoded { caller, callee, is_tls: true } => format!(
                "{caller} reaches {callee} over TLS, which hides its requests and writes; turn TLS off for the tests, \
                 as sslmode=disable does for PostgreSQL"
            ),
            Self::RequiredTls { caller, callee, is_mysql } => format!(
                "{caller} reaches {callee} over TLS, which hides its requests and writes, and the tests fail without \
                 TLS; {}",
                if *is_mysql { WITHOUT_MYSQL_TLS } else { "set sslmode=prefer for the tests" }
            ),
            Self::Undecoded { caller, callee, .. } => format!(
                "the protocol from {caller} to {callee} is not decoded, so its writes are not seen; only a test that \
                 reads them back notices their loss"
            ),
            Self::FailingTests(tests) => format!(
                "tests that fail with pauses between their requests, even without a fault, are not checked: {}; make \
                 them pass, or lengthen the time limits in the services that they depend on",
                some_of(tests)
            ),
            Self::UnrepeatableTests(tests) => format!(
                "no_recovery is not checked with tests that cannot be repeated: {}; let them use unique names, or \
                 create their own data",
                some_of(tests)
            ),
            Self::ShortSettle(span) => format!(
                "many tests fail after a long pause, so background work is awaited for only {span}; lengthen the \
                 lifetime of sessions and tokens for the tests"
            ),
            Self::FailingControl(route) => format!(
                "a suspected violation in {route} is not confirmed, since the result varies or is the same without \
                 the fault; look for a flaky test, or for data that expires within seconds"
            ),
            Self::LastingErrors(route) => format!(
                "after a broken call in {route}, the tests keep getting server errors, even after a restart; look for a \
                 lock or a job that is left behind, or else for data that the failed test has not removed"
            ),
            Self::Overlapping(routes) => format!("{OVERLAPPING}: {}; send each alone in one test", some_of(routes)),
            Self::Sqlite(service) => format!("{service} {WRITES_TO_SQLITE}"),
            Self::NoSnapshot(why) => format!("{NO_SNAPSHOT}: {why}"),
            Self::LiveSession => LIVE_SESSION.to_owned(),
            Self::FailureInBody(routes) => format!("{FAILURE_IN_BODY}: {}", some_of(routes)),
            Self::UncheckedTable(name) => format!(
                "the values in the table {name} are not compared, because it has no primary key, has more than 2,000 \
                 rows, or cannot be read"
            ),
            Self::ComparedAnswers => COMPARED_ANSWERS.to_owned(),
            Self::UncheckedPairs(route) => format!("races of {route} are not checked, because {UNREAD_ROWS}"),
            Self::FailedRun(why) => format!("a run could not be finished, so its calls are not checked: {why}"),
        })
    }
}
