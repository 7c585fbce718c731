//! Crashes at any moment.

use std::time::Duration;

use seedstorm_tokio::{Cluster, Service, fact};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{Instant, sleep};

use super::lab::facts;

#[derive(Debug)]
#[expect(dead_code, reason = "read through `Debug`")]
enum Event {
    Found(Option<u64>),
    Synced(u64),
    Lingering,
}

/// Does everything that it must not have time for.
struct Guard(Option<TcpStream>);

impl Drop for Guard {
    fn drop(&mut self) {
        fact(Event::Lingering);
        if let Some(stream) = &self.0 {
            let _ = stream.try_write(b"a last word");
        }
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            runtime.spawn(async { seedstorm_tokio::fs::write("/count", "0").await });
        }
    }
}

/// Counts in a file, while connections open and close.
async fn count(cluster: Cluster) -> std::io::Result<()> {
    use seedstorm_tokio::fs;
    let known = fs::read_to_string("/count").await.ok().map(|text| text.parse().expect("a whole number"));
    fact(Event::Found(known));
    let listener = TcpListener::bind("0.0.0.0:1").await?;
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let mut text = Vec::new();
            let _ = stream.read_to_end(&mut text).await;
            assert_ne!(text, b"a last word", "a dead process sent something");
        }
    });
    let other = cluster.servers(1)[1 - cluster.index()];
    for n in known.unwrap_or(0) + 1.. {
        let mut guard = Guard(TcpStream::connect(other).await.ok());
        fs::write("/new", n.to_string()).await?;
        fs::File::open("/new").await?.sync_all().await?;
        fs::rename("/new", "/count").await?;
        fs::File::open("/").await?.sync_all().await?;
        fact(Event::Synced(n));
        if let Some(mut stream) = guard.0.take() {
            let _ = stream.write_all(b"done").await;
        }
        std::mem::forget(guard);
        sleep(Duration::from_millis(3)).await;
    }
    Ok(())
}

#[derive(Debug)]
#[expect(dead_code, reason = "read through `Debug`")]
enum Peer {
    Ended(Duration),
    Refused(bool),
}

/// The first server keeps a connection open. The second tells when it ends, and whether the port then refuses.
async fn watch(cluster: Cluster) -> std::io::Result<()> {
    let first = cluster.servers(1)[0];
    if cluster.index() == 0 {
        let (_open, _) = TcpListener::bind(first).await?.accept().await?;
        std::future::pending::<()>().await;
    }
    sleep(Duration::from_millis(10)).await;
    let mut stream = TcpStream::connect(first).await?;
    let began = Instant::now();
    let _ = stream.read(&mut [0]).await;
    fact(Peer::Ended(began.elapsed()));
    let again = TcpStream::connect(first).await;
    fact(Peer::Refused(again.is_err_and(|error| error.kind() == std::io::ErrorKind::ConnectionRefused)));
    std::future::pending().await
}

/// The operating system does that for it. A machine that stops is silent.
#[test]
fn a_killed_server_closes_its_connections() {
    let fault = |kind: &str| {
        let entry = format!(r#"{{ "id": "it", "at": "1s", "lasts": "5s", "who": [1], "kind": {{ "{kind}": {{}} }} }}"#);
        format!(r#""faults": {{ "timeline": [{entry}] }}"#)
    };
    let watched = || Service::new("test", "watches a connection").server(watch);
    let killed = facts(watched, &fault("kill"), 1);
    assert!(killed.len() == 2 && killed[0].contains("Ended(98") && killed[1].contains("Refused(true)"), "{killed:?}");
    let silent = facts(watched, &fault("crash"), 1);
    assert!(silent.iter().all(|fact| !fact.contains("Ended(98")), "{silent:?}");
}

#[test]
fn the_end_of_a_connection_outlasts_a_partition() {
    let faults = r#""faults": { "timeline": [
        { "id": "cut", "at": "900ms", "lasts": "2s", "who": [1], "kind": { "partition": { "links": { "cut": [{ "from": [1], "to": [2] }] } } } },
        { "id": "kill", "at": "1s", "lasts": "15s", "who": [1], "kind": { "kill": {} } } ] }"#;
    let seen = facts(|| Service::new("test", "watches a connection").server(watch), faults, 1);
    // It is sent again after 0.2, 0.6, 1.4 and 3 seconds.
    assert!(seen[0].contains("Ended(3.98"), "{seen:?}");
}

fn counters() -> Service {
    Service::new("test", "counts in a file").server(count)
}

#[test]
fn what_was_synced_survives_a_crash_at_any_moment() {
    let faults = r#""disk": { "sync": ["0ms", "4ms"] }, "faults": {
        "crash": { "every": "100ms", "down": ["0ms", "50ms"], "strike": "either", "who": { "group": "server" } },
        "power": { "every": "300ms", "down": ["0ms", "50ms"], "who": [1, 2], "unsynced": "independent" } }"#;
    let mut boots = 0;
    for seed in 0..4 {
        let mut synced = [0; 3];
        for fact in facts(counters, faults, seed) {
            let (node, event) = fact.split_once(": ").unwrap();
            let known = &mut synced[node[1..].parse::<usize>().unwrap()];
            let number = || event.chars().filter(char::is_ascii_digit).collect::<String>().parse::<u64>().unwrap_or(0);
            if event.starts_with("Synced") {
                *known = number();
            } else if event.starts_with("Found") {
                assert!(number() >= *known, "seed {seed}: {fact} after {known} was synced");
                boots += 1;
            } else {
                panic!("seed {seed}: a dead process reported {fact}");
            }
        }
    }
    assert!(boots > 200, "{boots}");
}
