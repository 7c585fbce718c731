//! Requests by HTTP, each on a connection of its own.

use std::collections::BTreeMap;

use seedstorm_application::settings::HttpRequests;
use seedstorm_kv::kv::{Answer, Op};

use super::line::{Line, Parsed};
use super::location::Location;
use super::wrapped::{self, Values};
use super::{Failed, NO_SUCH_OPERATION, request_for};

/// The host that requests name. A server that puts it into a redirect means itself, unless a service has this name.
const HOST: &str = "server";

/// A whole request.
pub(super) fn request(method: &str, path: &str, headers: &BTreeMap<String, String>, body: &str) -> Vec<u8> {
    let mut text = format!("{method} {path} HTTP/1.1\r\n");
    if !headers.keys().any(|name| name.eq_ignore_ascii_case("host")) {
        text += &format!("Host: {HOST}\r\n");
    }
    headers.iter().for_each(|(name, value)| text += &format!("{name}: {value}\r\n"));
    text += &format!("Content-Length: {}\r\n\r\n{body}", body.len());
    text.into_bytes()
}

/// A request from its method, its path and perhaps its body, after which the connection is closed.
pub(crate) fn single_request(text: &str, headers: &BTreeMap<String, String>) -> Option<Vec<u8>> {
    let (method, rest) = text.split_once(' ')?;
    let (path, body) = rest.split_once(' ').unwrap_or((rest, ""));
    let closes = ("Connection".to_owned(), "close".to_owned());
    // Values contain `#`, which ends a path.
    Some(request(method, &path.replace('#', "%23"), &headers.clone().into_iter().chain([closes]).collect(), body))
}

/// The status and the body of a response, behind which nothing comes.
pub(crate) fn response(received: &[u8], is_closed: bool) -> Parsed<(u16, Vec<u8>)> {
    Ok(parse(received, is_closed)?.map(|(Response { status, body, .. }, length)| ((status, body), length)))
}

pub(super) struct Response {
    pub(super) status: u16,
    location: Option<String>,
    pub(super) body: Vec<u8>,
}

fn parse(received: &[u8], is_closed: bool) -> Parsed<Response> {
    let mut headers = [httparse::EMPTY_HEADER; 64];
    let mut response = httparse::Response::new(&mut headers);
    let head = match response.parse(received) {
        Ok(httparse::Status::Complete(head)) => head,
        Ok(httparse::Status::Partial) => return Ok(None),
        Err(_) => return Err(()),
    };
    let status = response.code.unwrap_or(0);
    let header = |name: &str| {
        let header = response.headers.iter().find(|header| header.name.eq_ignore_ascii_case(name))?;
        std::str::from_utf8(header.value).ok()
    };
    let rest = &received[head..];
    let body = if header("transfer-encoding").is_some_and(|coding| coding.eq_ignore_ascii_case("chunked")) {
        whole_chunks(rest)?
    } else if let Some(length) = header("content-length").and_then(|length| length.parse::<usize>().ok()) {
        rest.get(..length).map(<[u8]>::to_vec)
    } else {
        (is_closed || status == 204).then(|| rest.to_vec())
    };
    let location = header("location").map(str::to_owned);
    Ok(body.map(|body| (Response { status, location, body }, received.len())))
}

/// The body that arrives in chunks, if all are there.
fn whole_chunks(mut rest: &[u8]) -> Result<Option<Vec<u8>>, ()> {
    let mut body = Vec::new();
    loop {
        let (from, length) = match httparse::parse_chunk_size(rest) {
            Ok(httparse::Status::Complete(chunk)) => chunk,
            Ok(httparse::Status::Partial) => return Ok(None),
            Err(_) => return Err(()),
        };
        let Some(chunk) = rest[from..].get(..length as usize) else { return Ok(None) };
        if length == 0 {
            // Perhaps more headers, and an empty line.
            let end = &rest[from..];
            return Ok((end.starts_with(b"\r\n") || end.ends_with(b"\r\n\r\n")).then_some(body));
        }
        body.extend(chunk);
        let Some(after) = rest.get(from + length as usize + 2..) else { return Ok(None) };
        rest = after;
    }
}

/// Sends a request, and follows the redirects that keep its method and its body. After the others, such as 303, a write
/// may have taken effect.
pub(super) async fn exchange(
    line: &mut Line,
    text: &str,
    headers: &BTreeMap<String, String>,
) -> Result<Response, Failed> {
    let (method, rest) = text.split_once(' ').ok_or(NO_SUCH_OPERATION)?;
    let rest = rest.trim_start();
    let (path, body) = rest.split_once(' ').unwrap_or((rest, ""));
    let (mut path, mut headers) = (path.to_owned(), headers.clone());
    loop {
        line.send(&single_request(&format!("{method} {path} {body}"), &headers).ok_or(NO_SUCH_OPERATION)?).await?;
        let response = line.receive(parse).await?;
        let status @ (307 | 308) = response.status else { return Ok(response) };
        let next = Location::parse(response.location.as_deref().unwrap_or_default(), &path);
        let next = next.map_err(|why| line.dead_end(&format!("HTTP {status} {why}")))?;
        match next.authority {
            None => line.follow("", None, &next.path)?,
            Some((host, port)) if host == HOST && !line.is_machine(HOST) => line.follow("", port, &next.path)?,
            Some((host, port)) => {
                let port = port.unwrap_or(80);
                line.follow(&host, Some(port), &next.path)?;
                headers.retain(|name, _| !name.eq_ignore_ascii_case("host"));
                headers.insert("Host".to_owned(), format!("{host}:{port}"));
            }
        }
        path = next.path;
    }
}

pub(super) async fn ask(requests: &HttpRequests, values: &Values, line: &mut Line, op: &Op) -> Result<Answer, Failed> {
    let text = request_for(op, [&requests.get, &requests.put, &requests.append, &requests.cas], str::to_owned)?;
    let Response { status, body, .. } = exchange(line, &text, &requests.headers).await?;
    let text = String::from_utf8_lossy(&body).trim_end_matches('\n').to_owned();
    Ok(match (status, op) {
        (404, Op::Get(_)) => Answer::Value(None),
        // The server has accepted the request, and may carry it out later or never.
        (202, _) => return Err(failure(line, status, &text)),
        (200..300, Op::Get(key)) => match values.read(&text, &key.0.to_string()) {
            Ok(value) => Answer::Value(value.map(Into::into)),
            Err(wrapped::Unclear) => return Err(failure(line, status, &format!("without a clear value: {text}"))),
        },
        (200..300, _) if wrapped::reports_error(&text) => return Err(failure(line, status, &text)),
        (200..300, Op::Put(..)) => Answer::Done,
        (200..300, Op::Cas { .. }) => Answer::Swapped,
        (200..300, Op::Append(..)) => Answer::Length(text.trim().parse().map_err(|_| Failed::Unclear)?),
        (409 | 412, Op::Cas { .. }) => Answer::Mismatch,
        _ => return Err(failure(line, status, &text)),
    })
}

/// The statuses with which a server refuses to carry out a request (RFC 9110, section 15.5, and RFC 6585). Among the
/// others are 408 and 409, which proxies and databases also send when they have given up waiting for an outcome.
/// Only for `cas` does the scenario promise what 409 means.
const NO_EFFECT: [u16; 21] =
    [400, 401, 402, 403, 404, 405, 406, 407, 410, 411, 412, 413, 414, 415, 416, 417, 421, 422, 428, 429, 431];

fn failure(line: &Line, status: u16, body: &str) -> Failed {
    line.note_error(&format!("HTTP {status} {body}"));
    if NO_EFFECT.contains(&status) { Failed::Refused("the server refuses it") } else { Failed::Unclear }
}
