//! A durable key-value store over HTTP, and its test. `GET /KEY` reads a value, and `POST /KEY` appends to it.

use alloc::format;
use alloc::string::{String, ToString};
use core::net::Ipv4Addr;

use crate::linux::{self, Fd, REPLACE, Result};

const PORT: u16 = 7000;
const ENOENT: usize = 2;

/// The head and the body of a complete HTTP message.
fn parse(message: &str) -> Option<(&str, &str)> {
    let (head, body) = message.split_once("\r\n\r\n")?;
    let length = head.lines().find_map(|line| line.to_ascii_lowercase().strip_prefix("content-length: ")?.parse().ok());
    (body.len() >= length.unwrap_or(0)).then_some((head, body))
}

fn message(first_line: &str, body: &str) -> String {
    format!("{first_line}\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{body}", body.len())
}

/// With the bug `no-sync`, a power failure loses the value. With `unlink-first`, so does a kill, but only between two
/// adjacent system calls.
fn save(path: &str, value: &str, bug: &str) -> Result<usize> {
    let sync = |path| if bug == "no-sync" { Ok(0) } else { linux::sync(path) };
    Fd::open("/data/new", REPLACE)?.write(value)?;
    sync("/data/new")?;
    if bug == "unlink-first" {
        let _ = linux::unlink(path);
    }
    linux::rename("/data/new", path)?;
    sync("/data")
}

fn respond(connection: &Fd, bug: &str) -> Option<usize> {
    let request = connection.read_until(|text| parse(text).is_some()).ok()?;
    let (head, body) = parse(&request)?;
    let path = format!("/data{}", head.split(' ').nth(1)?);
    let response = match linux::read(&path) {
        Err(errno) if errno != ENOENT => return None,
        old if head.starts_with("POST") => {
            let value = old.unwrap_or_default() + body;
            save(&path, &value, bug).ok()?;
            message("HTTP/1.1 200 OK", &value.len().to_string())
        }
        Ok(value) => message("HTTP/1.1 200 OK", &value),
        Err(_) => message("HTTP/1.1 404 Not Found", ""),
    };
    connection.send(&response).ok()
}

pub fn serve(bug: &str) -> ! {
    // A process that was killed may have left a rename that is not durable yet.
    linux::sync("/data").unwrap();
    let listener = Fd::listen(PORT).unwrap();
    say!("listening");
    loop {
        if let Ok(connection) = listener.accept() {
            respond(&connection, bug);
        }
    }
}

/// Returns the body of the response, if one arrives in time.
pub fn request(server: Ipv4Addr, method: &str, body: &str) -> Option<String> {
    let connection = Fd::connect(server, PORT).ok()?;
    connection.send(&message(&format!("{method} /count HTTP/1.1"), body)).ok()?;
    let response = connection.read_until(|text| parse(text).is_some()).ok()?;
    Some(parse(&response)?.1.into())
}

/// Appends a byte every 100 ms, tolerating failed requests. Returns whether the store has all that it acknowledged.
pub fn keeps_appends(server: Ipv4Addr, appends: usize) -> bool {
    let mut acknowledged = 0;
    for _ in 0..appends {
        acknowledged += usize::from(request(server, "POST", "x").is_some());
        linux::sleep(100);
    }
    loop {
        if let Some(stored) = request(server, "GET", "") {
            say!("{acknowledged} acknowledged, {} stored", stored.len());
            return stored.len() >= acknowledged;
        }
        linux::sleep(100);
    }
}
