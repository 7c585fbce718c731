//! Writes HTTP requests and parses responses, for clients and status probes.

use std::collections::BTreeMap;

/// The host that requests name. A server that puts it into a redirect means itself, unless a service has this name.
pub(crate) const HOST: &str = "server";

/// A whole request.
pub(crate) fn request(method: &str, path: &str, headers: &BTreeMap<String, String>, body: &str) -> Vec<u8> {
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

pub(crate) struct Response {
    pub(crate) status: u16,
    pub(crate) location: Option<String>,
    pub(crate) body: Vec<u8>,
}

/// The response and its length, if all of it has arrived. Nothing may follow it.
pub(crate) fn parse(received: &[u8], is_closed: bool) -> Result<Option<(Response, usize)>, ()> {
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
