//! Turns the requests and responses of one connection into calls and replies.

mod http;
mod redis;
mod sql;

use crate::call::{Answer, Call, Reply};
use crate::connection::Protocol;
use crate::message::{Request, Response};
use crate::routes::Routes;

/// How many writes of one transaction are reported.
const MAX_WRITES: usize = 10_000;

/// Follows the calls and the transactions of one connection.
#[derive(Clone, Default)]
pub struct CallTracker {
    protocol: Option<Protocol>,
    http: http::HttpCalls,
    redis: redis::RedisCalls,
    sql: sql::SqlCalls,
}

impl CallTracker {
    /// Describes a request. If it is incomplete, pass it again once it is complete: the body of an HTTP request has the
    /// GraphQL operation and the values that `routes` learns, and a PostgreSQL batch may have more statements.
    pub fn request(&mut self, request: &Request, protocol: Protocol, routes: &mut Routes) -> Call {
        self.protocol = Some(protocol);
        let (shape, kind) = match protocol {
            Protocol::Http1 | Protocol::Http2 => self.http.request(request, routes),
            Protocol::Postgres | Protocol::Mysql => self.sql.request(request, protocol),
            Protocol::Redis => self.redis.request(request, routes),
        };
        Call { protocol: Some(protocol), shape, kind }
    }

    /// Describes a complete response. Returns `None` if it answers no request.
    pub fn reply(&mut self, response: &Response) -> Option<Reply> {
        let id = response.request?;
        match self.protocol? {
            Protocol::Http1 | Protocol::Http2 => self.http.reply(id, response),
            protocol @ (Protocol::Postgres | Protocol::Mysql) => self.sql.reply(id, response, protocol),
            Protocol::Redis => self.redis.reply(id, response),
        }
    }
}

fn database_answer(response: &Response) -> Answer {
    if response.is_error() { Answer::Error } else { Answer::Ok }
}
