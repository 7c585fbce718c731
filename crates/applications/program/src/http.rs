//! Writes HTTP requests and parses responses, for clients and status probes.

use std::collections::BTreeMap;

use ureq_proto::BodyMode;
use ureq_proto::client::state::RecvResponse;
use ureq_proto::client::{Call, MAX_RESPONSE_HEADERS, RecvResponseResult, SendRequestResult};
use ureq_proto::http::{Request, StatusCode, header};
use ureq_proto::parser::try_parse_response;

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

/// A request from its method, its path and perhaps its body.
pub(crate) fn request_of(text: &str, headers: &BTreeMap<String, String>) -> Option<Vec<u8>> {
    let (method, rest) = text.split_once(' ')?;
    let (path, body) = rest.split_once(' ').unwrap_or((rest, ""));
    // Values contain `#`, which ends a path.
    Some(request(method, &path.replace('#', "%23"), headers, body))
}

/// The same, after which the connection is closed.
pub(crate) fn single_request(text: &str, headers: &BTreeMap<String, String>) -> Option<Vec<u8>> {
    let closes = ("Connection".to_owned(), "close".to_owned());
    request_of(text, &headers.clone().into_iter().chain([closes]).collect())
}

pub(crate) struct Response {
    pub(crate) status: u16,
    pub(crate) location: Option<String>,
    pub(crate) body: Vec<u8>,
    /// Whether its connection can carry another request: the server keeps it open, and has sent nothing else.
    pub(crate) is_persistent: bool,
}

/// A call that waits for its response. Its request is a stand-in, because we send requests as their users wrote them.
fn waiting_call() -> Option<Call<RecvResponse>> {
    let mut call = Call::new(Request::get("http://server/").body(()).ok()?).ok()?.proceed();
    call.write(&mut [0; 64]).ok()?;
    if let SendRequestResult::RecvResponse(call) = call.proceed().ok()?? { Some(call) } else { None }
}

/// What follows the interim responses, such as `103 Early Hints`. A call would reject a `100 Continue` with headers.
fn without_interim(mut received: &[u8]) -> &[u8] {
    while let Ok(Some((length, head))) = try_parse_response::<MAX_RESPONSE_HEADERS>(received)
        && head.status().is_informational()
        && head.status() != StatusCode::SWITCHING_PROTOCOLS
    {
        received = &received[length..];
    }
    received
}

/// The final response and its length, if all of it has arrived. Nothing may follow it.
pub(crate) fn parse(received: &[u8], is_closed: bool) -> Result<Option<(Response, usize)>, ()> {
    let mut bytes = without_interim(received).to_vec();
    // A handler for Python's `http.server` may send chunks, although that server announces a version without them.
    let is_old = bytes.starts_with(b"HTTP/1.0");
    if is_old {
        bytes[..8].copy_from_slice(b"HTTP/1.1");
    }
    let mut call = waiting_call().ok_or(())?;
    let (mut length, Some(head)) = call.try_response(&bytes, false).map_err(drop)? else { return Ok(None) };
    let mut body = Vec::new();
    if let RecvResponseResult::RecvBody(mut call) = call.proceed().ok_or(())? {
        body.resize(bytes.len(), 0);
        let (used, filled) = call.read(&bytes[length..], &mut body).map_err(drop)?;
        length += used;
        body.truncate(filled);
        if !call.can_proceed() || call.body_mode() == BodyMode::CloseDelimited && !is_closed {
            return Ok(None);
        }
    }
    let location = head.headers().get(header::LOCATION).map(|it| String::from_utf8_lossy(it.as_bytes()).into_owned());
    let mut options =
        head.headers().get_all(header::CONNECTION).iter().flat_map(|it| it.as_bytes().split(|&it| it == b','));
    let closes = is_closed || is_old || options.any(|option| option.trim_ascii().eq_ignore_ascii_case(b"close"));
    let is_persistent = !closes && length == bytes.len();
    Ok(Some((Response { status: head.status().as_u16(), location, body, is_persistent }, received.len())))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(text: &str, is_closed: bool) -> Result<Option<(u16, Vec<u8>)>, ()> {
        Ok(parse(text.as_bytes(), is_closed)?.map(|(response, _)| (response.status, response.body)))
    }

    #[test]
    fn a_response_counts_once_it_is_whole() {
        let interim = "HTTP/1.1 100 Continue\r\nServer: a\r\n\r\nHTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n";
        for (text, status, body) in [
            (&*format!("{interim}HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nab"), 200, "ab"),
            ("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n1;x\r\nb\r\n0\r\nA: b\r\n\r\n", 200, "ab"),
            ("HTTP/1.0 404 \r\nTransfer-Encoding: Chunked\r\n\r\n2\r\nab\r\n0\r\n\r\n", 404, "ab"),
            ("HTTP/1.1 204 No Content\r\n\r\n", 204, ""),
        ] {
            (0..text.len()).for_each(|cut| assert_eq!(parsed(&text[..cut], true), Ok(None), "{}", &text[..cut]));
            assert_eq!(parsed(text, false), Ok(Some((status, body.into()))));
        }
    }

    #[test]
    fn a_connection_persists_unless_its_server_ends_it_or_sends_more() {
        let persists = |text: &str| parse(text.as_bytes(), false).unwrap().unwrap().0.is_persistent;
        assert!(persists("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nab"));
        assert!(persists("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n0\r\n\r\n"));
        assert!(!persists("HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\nab"));
        assert!(!persists("HTTP/1.1 204 \r\nConnection: te, Close\r\n\r\n"));
        assert!(!persists("HTTP/1.0 204 \r\n\r\n"));
    }

    #[test]
    fn a_body_without_a_length_ends_with_its_connection() {
        let text = "HTTP/1.0 200 OK\r\n\r\nab";
        assert_eq!([parsed(text, false), parsed(text, true)], [Ok(None), Ok(Some((200, "ab".into())))]);
        assert_eq!(parsed("-ERR unknown command\r\n", false), Err(()));
    }
}
