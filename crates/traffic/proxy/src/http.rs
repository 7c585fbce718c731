//! Reads the headers of HTTP/1 messages that concern their connection, and writes error responses (RFC 9112).

use seedstorm_base::time::Span;

pub(crate) const CONTINUE: &[u8] = b"HTTP/1.1 100 Continue\r\n\r\n";
const ERROR_BODY: &str = r#"{"error":"injected by seedstorm"}"#;

/// How many bytes at the start of a message are searched for its headers.
pub(crate) const LONGEST_HEAD: usize = 64 << 10;

/// Whether the request or the response that begins with these bytes is the last one of its connection.
pub(crate) fn announces_close(start: &[u8]) -> bool {
    let text = String::from_utf8_lossy(&start[..start.len().min(LONGEST_HEAD)]).to_ascii_lowercase();
    // Interim responses, such as `100 Continue`, come before the final one.
    let head = text.split("\r\n\r\n").find(|head| !head.starts_with("http/1.1 1")).unwrap_or_default();
    let has_option = |option| head.lines().any(|line| line.starts_with("connection:") && line.contains(option));
    let is_old = head.lines().next().is_some_and(|line| line.starts_with("http/1.0") || line.ends_with("http/1.0"));
    has_option("close") || is_old && !has_option("keep-alive")
}

/// Whether the request that begins with these bytes waits for `100 Continue` before it sends its body.
pub(crate) fn expects_continue(start: &[u8]) -> bool {
    let text = String::from_utf8_lossy(start).to_ascii_lowercase();
    let mut head = text.trim_start().lines().take_while(|line| !line.is_empty());
    head.next().is_some_and(|line| line.ends_with("http/1.1"))
        && head.any(|line| line.starts_with("expect:") && line.contains("100-continue"))
}

fn reason_phrase(status: u16) -> &'static str {
    match status {
        400 => "Bad Request",
        401 => "Unauthorized",
        403 => "Forbidden",
        404 => "Not Found",
        408 => "Request Timeout",
        409 => "Conflict",
        429 => "Too Many Requests",
        500 => "Internal Server Error",
        502 => "Bad Gateway",
        503 => "Service Unavailable",
        504 => "Gateway Timeout",
        _ => "Error",
    }
}

/// The last response of a connection, for the request that begins with these bytes.
pub(crate) fn error_response(request: &[u8], status: u16, retry_after: Option<Span>) -> String {
    let (reason, length) = (reason_phrase(status), ERROR_BODY.len());
    let retry = retry_after.map(|wait| format!("Retry-After: {}\r\n", wait.0 / Span::secs(1).0)).unwrap_or_default();
    let body = if request.trim_ascii_start().starts_with(b"HEAD ") { "" } else { ERROR_BODY };
    format!(
        "HTTP/1.1 {status} {reason}\r\nContent-Type: application/json\r\nContent-Length: {length}\r\n{retry}\
         Connection: close\r\n\r\n{body}"
    )
}
