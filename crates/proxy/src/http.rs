//! Reads from the head of an HTTP/1 message whether its connection ends after the response (RFC 9112, section 9.3).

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
