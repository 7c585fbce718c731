//! Installed programs as servers, asked by clients in Rust.

use std::future::pending;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

use seedstorm_tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use seedstorm_tokio::net::TcpStream;
use seedstorm_tokio::seedstorm::campaign::Check;
use seedstorm_tokio::seedstorm::protocol::kv::{Answer, Op, Reply};
use seedstorm_tokio::seedstorm::scenario::Document;
use seedstorm_tokio::{Program, Service, bug, fact, task};

use super::lab::facts;
use crate::require::require;

const PORT: u16 = 6379;

const SCENARIO: &str = r#"{ "seedstorm": 1, "about": "Redis on a machine that loses power", "protocol": "redis",
    "nodes": { "client": 1, "server": 1 },
    "workload": { "clients": 3, "ops": 200, "keys": 1, "timeout": "1s", "attempts": 1, "appends": 0, "cas": 0 },
    "faults": { "power": { "every": "5s", "down": ["0ms", "500ms"], "who": { "group": "server" } } },
    "run_for": "20s" }"#;

/// Sends a command in Redis' protocol, and returns the text that the server answers.
async fn ask(server: SocketAddr, words: &[&str]) -> std::io::Result<Option<String>> {
    let mut command = format!("*{}\r\n", words.len());
    words.iter().for_each(|word| command += &format!("${}\r\n{word}\r\n", word.len()));
    let mut stream = BufReader::new(TcpStream::connect(server).await?);
    stream.write_all(command.as_bytes()).await?;
    let mut line = String::new();
    stream.read_line(&mut line).await?;
    let Some(length) = line.strip_prefix('$') else {
        return if line.starts_with('+') { Ok(None) } else { Err(std::io::Error::other(line)) };
    };
    let Ok(length) = length.trim().parse::<usize>() else { return Ok(None) };
    let mut text = vec![0; length];
    stream.read_exact(&mut text).await?;
    Ok(Some(String::from_utf8_lossy(&text).into_owned()))
}

/// Redis, which syncs as told.
fn redis(sync: &'static str) -> Service {
    Service::new("redis", "Redis as it is installed")
        .program(move |_| {
            let arguments = format!("--port {PORT} --protected-mode no --appendonly yes --appendfsync {sync} --save");
            Program::new("redis-server", arguments.split(' ').chain([""]))
        })
        .client(|cluster, op| async move {
            let server = cluster.servers(PORT)[0];
            let key = op.key().0.to_string();
            let answer = match &op {
                Op::Get(_) => Answer::Value(ask(server, &["GET", &key]).await.ok()?.map(Into::into)),
                Op::Put(_, value) => {
                    ask(server, &["SET", &key, value.text()]).await.ok()?;
                    Answer::Done
                }
                _ => return Some(Reply::Refused("this client only reads and writes")),
            };
            Some(Reply::Answer(answer))
        })
}

fn check(service: fn() -> Service) -> Check {
    let document = Document::parse(SCENARIO).unwrap();
    Check::new(seedstorm_tokio::runner(service), document).unwrap()
}

#[test]
fn redis_loses_acknowledged_writes_unless_it_syncs_them() {
    if !require("redis-server") {
        return;
    }
    let lossy = check(|| redis("everysec")).tally(10);
    assert!(!lossy.findings.is_empty(), "the power fails, and nothing is lost");
    check(|| redis("always")).seeds(10);
}

#[test]
fn lines_that_a_program_prints_are_facts() {
    fn prints() -> Service {
        let program = |_| Program::new("sh", ["-c", "echo term 7; echo other; sleep 99"]).fact("term", r"term (\d+)");
        Service::new("test", "prints a term").program(program)
    }
    let seen = facts(prints, r#""faults": {}"#, 0);
    assert!(seen.len() == 2 && seen.iter().all(|fact| fact.ends_with(": term(7)")), "{seen:?}");
}

static BOOTS: AtomicUsize = AtomicUsize::new(0);

/// A server with all that a single simulated thread can't have: it counts in a real file, on threads of its own.
async fn count() -> std::io::Result<()> {
    let boots = BOOTS.fetch_add(1, Ordering::Relaxed);
    let before = task::spawn_blocking(|| std::fs::read_to_string("/var/lib/count").unwrap_or_default()).await?;
    let number = thread::spawn(move || before.parse::<u64>().unwrap_or(0) + 1).join().expect("it does not panic");
    task::block_in_place(|| {
        thread::sleep(Duration::from_millis(1));
        std::fs::write("/var/lib/count", number.to_string())
    })?;
    fact(Counted { number, boots, is_wrong: bug("wrong") });
    pending().await
}

#[derive(Debug)]
#[expect(dead_code, reason = "the text is compared")]
struct Counted {
    number: u64,
    boots: usize,
    is_wrong: bool,
}

fn counter() -> Service {
    Service::new("test", "counts its boots in a file").server(|_| count()).in_processes().bug(
        "wrong",
        "is reported",
        &[],
    )
}

#[test]
fn a_server_in_a_process_of_its_own_has_threads_and_files() {
    let kill = r#""bug": "wrong", "faults": { "timeline": [
        { "id": "kill", "at": "1s", "lasts": "10ms", "kind": { "kill": {} }, "who": [1] }] }"#;
    let counted = |node: u32, number: u32| format!("n{node}: Counted {{ number: {number}, boots: 0, is_wrong: true }}");
    for seed in 0..3 {
        let mut seen = facts(counter, kill, seed);
        assert_eq!(facts(counter, kill, seed), seen);
        seen[..2].sort();
        assert_eq!(seen, [counted(1, 1), counted(2, 1), counted(1, 2)]);
    }
}
