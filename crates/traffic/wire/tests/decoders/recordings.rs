//! Compares the decoded traffic of real clients with the values that these clients reported to `record.py`.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use seedstorm_wire::{Operation, Outcome, Protocol, Request, Response, Side, Status, Transaction, Value, Verb};
use serde_json::{Value as Json, json};

use crate::{Decoded, Turns};

fn directory() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/recordings")
}

fn read(name: &str) -> Turns {
    let file = fs::read(directory().join(format!("{name}.bin"))).unwrap();
    let mut rest = &file[..];
    let mut turns = Turns::new();
    while let Some((&[side, length @ ..], after)) = rest.split_first_chunk::<5>() {
        rest = after;
        let bytes = rest.split_off(..u32::from_be_bytes(length) as usize).unwrap();
        turns.push((if side == 0 { Side::Client } else { Side::Server }, bytes.to_vec()));
    }
    turns
}

/// All recordings by their names.
pub(crate) fn all() -> BTreeMap<String, Turns> {
    let files = fs::read_dir(directory()).unwrap().map(|file| file.unwrap().file_name().into_string().unwrap());
    files.filter_map(|file| file.strip_suffix(".bin").map(|name| (name.to_owned(), read(name)))).collect()
}

fn values_json(values: &[Value]) -> Json {
    let convert = |value: &Value| match value {
        Value::Null => Json::Null,
        Value::Bool(value) => json!(value),
        Value::Integer(number) => json!(number),
        Value::Decimal(text) => json!({ "decimal": text }),
        Value::Text(text) => json!(text),
        Value::Bytes(bytes) => json!({ "bytes": bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>() }),
        Value::Truncated(_) | Value::Unknown(_) => json!({ "other": value.to_string() }),
    };
    values.iter().map(convert).collect()
}

fn operation_json(operation: &Operation) -> Json {
    let verb = match &operation.verb {
        Verb::Http(method) => Some(method.as_str()),
        Verb::Grpc => Some("gRPC"),
        _ => None,
    };
    let body = String::from_utf8_lossy(&operation.body);
    json!({ "verb": verb, "target": *operation.target, "parameters": values_json(&operation.parameters), "body": body })
}

fn outcome_json(outcome: &Outcome) -> Json {
    let (status, error) = match &outcome.status {
        Status::SqlOk | Status::RedisOk => (None, Json::Null),
        Status::PostgresError { sqlstate: code, .. } | Status::RedisError(code) => (None, json!(code)),
        Status::MysqlError(code) => (None, json!(code)),
        Status::StreamReset(code) => (None, json!(code)),
        Status::Http(code) => (Some(u32::from(*code)), Json::Null),
        Status::Grpc(code) => (Some(*code), Json::Null),
    };
    json!({
        "status": status,
        "is_error": !error.is_null(),
        "error": error,
        "message": outcome.message,
        "row_count": outcome.row_count,
        "affected_rows": outcome.affected_rows,
        "rows": outcome.rows.iter().map(|row| values_json(row)).collect::<Json>(),
        "body": String::from_utf8_lossy(&outcome.body),
    })
}

fn exchange_json(request: &Request, response: &Response) -> Json {
    json!({
        "operations": request.operations.iter().map(operation_json).collect::<Json>(),
        "outcomes": response.outcomes.iter().map(outcome_json).collect::<Json>(),
        "transaction": response.transaction.map(|state| format!("{state:?}")),
    })
}

/// Whether two values are equal, apart from fields that the client does not report.
fn agrees(decoded: &Json, expected: &Json) -> bool {
    match (decoded, expected) {
        (Json::Object(decoded), Json::Object(expected)) => {
            expected.iter().all(|(name, value)| decoded.get(name).is_some_and(|decoded| agrees(decoded, value)))
        }
        (Json::Array(decoded), Json::Array(expected)) => {
            decoded.len() == expected.len() && decoded.iter().zip(expected).all(|(one, other)| agrees(one, other))
        }
        _ => decoded == expected,
    }
}

#[test]
fn decoded_values_equal_those_of_the_clients() {
    let mut problems = Vec::new();
    for (name, turns) in all() {
        let decoded = Decoded::whole(&turns);
        assert_eq!(decoded.undecoded, None, "{name}: {:#?}", decoded.lines());
        assert!(decoded.requests.keys().eq(decoded.responses.keys()), "{name}: {:#?}", decoded.lines());
        assert!(decoded.responses.values().all(|response| response.is_complete), "{name}");
        let pairs = decoded.requests.values().zip(decoded.responses.values());
        // Client libraries send further requests on their own, such as those that prepare a statement.
        let mut exchanges = pairs
            .filter(|(request, _)| request.operations[0].verb != Verb::Prepare)
            .map(|(request, response)| exchange_json(request, response));
        let expected = fs::read(directory().join(format!("{name}.json"))).unwrap();
        for expected in serde_json::from_slice::<Vec<Json>>(&expected).unwrap() {
            let key = if decoded.protocol == Some(Protocol::Redis) { "parameters" } else { "target" };
            let found = exchanges.find(|it| it["operations"][0][key] == expected["operations"][0][key]);
            if !found.as_ref().is_some_and(|found| agrees(found, &expected)) {
                problems.push(format!("{name}:\n  client  {expected}\n  decoded {}", json!(found)));
            }
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

#[test]
fn passwords_are_in_no_message() {
    for (name, turns) in all() {
        assert!(!format!("{:?}", Decoded::whole(&turns)).contains("hunter2"), "{name}");
    }
}

#[test]
fn the_ranges_of_http1_and_redis_messages_cover_their_streams() {
    for name in ["http1-curl", "http1-python-pipelined", "redis-cli", "redis-py-resp3"] {
        let turns = read(name);
        let decoded = Decoded::whole(&turns);
        let requests: Vec<_> = decoded.requests.values().map(|request| request.range.clone()).collect();
        let responses: Vec<_> = decoded.responses.values().map(|response| response.range.clone()).collect();
        for (side, ranges) in [(Side::Client, requests), (Side::Server, responses)] {
            let mut end = 0;
            for range in ranges {
                assert_eq!(range.start, end, "{name}");
                end = range.end;
            }
            let length: usize = turns.iter().filter(|turn| turn.0 == side).map(|turn| turn.1.len()).sum();
            assert_eq!(end, length as u64, "{name}");
        }
    }
}

#[test]
fn redis_transactions_and_keys_are_followed() {
    let decoded = Decoded::whole(&read("redis-cli"));
    let states: Vec<_> = decoded.responses.values().map(|response| response.transaction.unwrap()).collect();
    let (idle, open, failed) = (Transaction::Idle, Transaction::Open, Transaction::Failed);
    assert!(states.ends_with(&[idle, open, open, open, idle, open, failed, idle, idle]), "{states:?}");
    assert_eq!(&*decoded.requests.values().last().unwrap().operations[0].target, "k");
}
