//! The shapes of single requests, and the patterns that select them.

use seedstorm_wire::Protocol::{self, Http1, Http2, Mysql, Postgres, Redis};
use seedstorm_wire::{Call, CallTracker, Operation, Pattern, Request, Routes, Verb};

/// The text is SQL, a gRPC method, a Redis command with its key, or an HTTP method with a target and a body.
pub(crate) fn call(protocol: Protocol, text: &str, routes: &mut Routes) -> Call {
    let mut words = text.splitn(3, ' ');
    let [first, second, body] = [(); 3].map(|()| words.next().unwrap_or_default());
    let (verb, target) = match protocol {
        Http1 => (Verb::Http(first.into()), second),
        Http2 => (Verb::Grpc, text),
        Redis => (Verb::Redis(first.into()), second),
        Postgres | Mysql => (Verb::Execute, text),
    };
    let operations = vec![Operation { verb, target: target.into(), body: body.into(), ..Operation::default() }];
    CallTracker::default().request(&Request { operations, is_complete: true, ..Request::default() }, protocol, routes)
}

/// Each line has a request, followed by its kind and its shape.
fn check(protocol: Protocol, table: &str) {
    let mut routes = Routes::default();
    for (text, expected) in table.lines().map(|line| line.trim().split_once(" => ").unwrap()) {
        let call = call(protocol, text, &mut routes);
        assert_eq!(format!("{:?} {}", call.kind, call.shape), expected);
    }
}

#[test]
fn sql_loses_its_values() {
    check(
        Postgres,
        r#"delete /* a /* b */ c */ from "users" where id=$1; -- d => Write DELETE FROM users WHERE id = ?
        INSERT INTO a(b,c) VALUES (-1.5e-3,NULL),(E'\';',$x$'$x$),(1,2) => Write INSERT INTO a (b, c) VALUES (?, ?)
        UPDATE a SET b=b - -1, c='\'::date WHERE d IS NULL => Write UPDATE a SET b = b - ?, c = ? WHERE d IS NULL
        SELECT f(ARRAY['a','b']::text[]), a IN (1,true) => Read SELECT f(?), a IN (?)
        SELECT 1 FROM a WHERE (b,c) IN ((1,2),(3,4)) => Read SELECT ? FROM a WHERE (b, c) IN ((?, ?))
        SELECT users.id AS users_id, users.name AS users_name, f(1) FROM users => Read SELECT ... FROM users
        SELECT t1.address2 FROM test_gw0.a t1 FOR UPDATE => Read SELECT t1.address2 FROM test_#.a t1 FOR UPDATE
        RELEASE SAVEPOINT "s1403_x1" => Setup RELEASE SAVEPOINT ?
        FETCH 10 FROM c_7f => Read FETCH ? FROM ?
        SET app.key TO hunter => Setup SET app.key TO ?
        select pg_catalog.version() => Setup SELECT pg_catalog.version()
        ; => Setup ping
        COMMIT => Setup COMMIT
        BEGIN; DELETE FROM a; DELETE FROM a; COMMIT => Commit DELETE FROM a; COMMIT"#,
    );
    check(
        Mysql,
        r#"UPDATE `a` SET b="x\"y", c=_binary'\'', d=0xff # e => Write UPDATE a SET b = ?, c = ?, d = ?
        SELECT @@version => Setup SELECT @@version"#,
    );
}

#[test]
fn routes_and_keys_lose_their_values() {
    check(
        Http1,
        r#"GET http://me:secret@api/v1/oauth2/2fa/7.json?a=b => Read GET /v1/oauth2/2fa/#.json
        GET /getUserByID/a@b.org/a%20b/item-abcdefab/kTgHeWpaLs/7:cancel => Read GET /getUserByID/#/#/#/#/#:cancel
        POST /tags/sale {"name": "sale", "more": ["tags", "items"]} => Write POST /tags/sale
        DELETE /api/tags/sale/items => Write DELETE /api/tags/#/items
        POST /tags name=new => Write POST /tags
        GET /tags/new => Read GET /tags/#
        GET /tags/name => Read GET /tags/name
        GET /actuator/health/readiness => Setup GET /actuator/health/readiness
        GET /patients/7/health => Read GET /patients/#/health
        POST /graphql {"query": "{ user(id: \"7\") { name } }"} => Read POST /graphql user
        POST /q {"query": "query A { a }\nmutation B($c: D) { e }", "operationName": "B"} => Write POST /q B
        POST /search {"query": "query planner"} => Read POST /search
        POST /searches {"action": "save"} => Write POST /searches
        POST /rpc {"method": "isActive", "params": {"method": "x"}, "jsonrpc": "2.0"} => Read POST /rpc isActive
        POST /rpc {"jsonrpc": "2.0", "method": "issueKey"} => Write POST /rpc issueKey
        POST /rpc [{"jsonrpc": "2.0", "method": "a.get"}, {"method": "list.add"}] => Write POST /rpc list.add
        POST /payments {"method": "card"} => Write POST /payments
        POST /index.php?action=get_or_create => Write POST /index.php get_or_create
        POST /index.php id=7&action=ListUsers => Read POST /index.php ListUsers"#,
    );
    check(Http2, "/a.B/Checkout => Write gRPC /a.B/Checkout\n/a.B/GetOrder => Read gRPC /a.B/GetOrder");
    check(Redis, "HVALS celery-task-meta-0b1c2d3e-face => Read HVALS celery-task-meta-#");
    check(Redis, "BRPOP app:{mail}:12:30:due => Pop BRPOP app:{mail}:#:due");
}

#[test]
fn patterns_select_calls() {
    let long = format!("UPDATE a SET {}c = 1", "b = 1, ".repeat(50));
    let other = call(Postgres, &long.replace('c', "d"), &mut Routes::default()).shape;
    for (protocol, text, matching, others) in [
        (
            Http1,
            "DELETE /a/7",
            "delete /a/#|DELETE /a/{id}|/a/:id|* /a/*|DELETE /a/8?b",
            "DELETE /a|GET /a/#|/a/me|DEL",
        ),
        (Http1, "GET /a/me", "GET /a/{id}|GET", "GET /a/#|GET a|"),
        (Http2, "/a.v1.B/Put", "a.v1.B/Put|grpc /a.v1.B/*", "/a.v1.B/Get"),
        (Postgres, "INSERT INTO s.ab VALUES (1)", "insert into `AB`|INSERT INTO s.ab values(%s)", "INSERT INTO a|;"),
        (Postgres, "DELETE FROM test_1.a; COMMIT", "commit|DELETE FROM a|DELETE FROM test_#.a", "DELETE FROM b.a"),
        (Postgres, &long, &long, &other),
        (Redis, "GET 7", "GET 8", "GET /users/7"),
        (Redis, "DEL price:7", "del|DEL price|DEL price:8|DEL price:*|del price:#", "DE|DEL pri|DEL price:all"),
    ] {
        let call = call(protocol, text, &mut Routes::default());
        for (patterns, expected) in [(matching, true), (others, false)] {
            for pattern in patterns.split('|') {
                assert_eq!(Pattern::new(pattern).matches(&call), expected, "{pattern} and {call:?}");
            }
        }
    }
    let pattern = Pattern::new("data to port 5672");
    assert!(pattern.matches(&Call::opaque(5672)) && !pattern.matches(&Call::opaque(56720)));
}

/// With quadratic time, this would take minutes.
#[test]
fn deep_nesting_takes_linear_time() {
    for (opening, closing) in [("IN (", ")"), ("ARRAY[1,[", "]a]"), ("(SELECT ", " FROM a)"), ("/*", "$a$")] {
        let text = opening.repeat(20_000) + &closing.repeat(20_000);
        assert!(call(Postgres, &text, &mut Routes::default()).shape.len() < 220);
    }
}
