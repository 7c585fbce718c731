//! Faults that begin at the calls of a service.

use std::time::Duration;

use seedstorm_tokio::{Cluster, Service, fact, fs};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tokio::time::sleep;

use super::lab::facts;

#[derive(Debug)]
#[expect(dead_code, reason = "read through `Debug`")]
enum Event {
    Found(String),
    Failed(Option<i32>),
    Started,
    Swapped,
    Got(String),
}

/// The first server replaces a file by two renames, three times, and tells the second one each time.
async fn swap(cluster: Cluster) -> std::io::Result<()> {
    let second = cluster.servers(80)[1];
    if cluster.index() == 1 {
        let listener = TcpListener::bind(second).await?;
        loop {
            let mut text = String::new();
            let read = listener.accept().await?.0.read_to_string(&mut text).await;
            fact(Event::Got(read.map_or_else(|error| error.kind().to_string(), |_| text)));
        }
    }
    let mut found = Vec::new();
    for name in ["/data", "/new", "/old"] {
        found.extend(fs::read_to_string(name).await.ok().map(|text| format!("{name}={text}")));
    }
    let is_first_boot = found.is_empty();
    fact(Event::Found(found.join(" ")));
    if is_first_boot {
        fs::write("/data", "0").await?;
    }
    for round in (1..=3).filter(|_| is_first_boot) {
        sleep(Duration::from_millis(100)).await;
        if let Err(error) = fs::write("/new", round.to_string()).await {
            fact(Event::Failed(error.raw_os_error()));
            continue;
        }
        fs::File::open("/new").await?.sync_all().await?;
        fs::rename("/data", "/old").await?;
        fs::rename("/new", "/data").await?;
        fact(Event::Swapped);
        let mut stream = TcpStream::connect(second).await?;
        stream.write_all(b"done").await?;
        sleep(Duration::from_millis(10)).await;
    }
    std::future::pending().await
}

fn service() -> Service {
    Service::new("test", "replaces a file").server(swap)
}

fn with_fault(kind: &str, anchor: &str, nth: u64, seed: u64) -> Vec<String> {
    let entry = format!(
        r#""id": "f", "who": 1, "lasts": "1ms", "kind": {kind}, "after": {{ "fact": "{anchor}", "nth": {nth} }}"#
    );
    facts(service, &format!(r#""faults": {{ "timeline": [{{ {entry} }}] }}"#), seed)
}

#[test]
fn a_kill_comes_exactly_before_or_after_the_nth_call() {
    for (anchor, nth, found) in [
        ("call rename /data", 1, "/data=0 /new=1"),
        ("return rename /data", 1, "/new=1 /old=0"),
        ("call rename /new", 2, "/new=2 /old=1"),
        ("return rename", 4, "/data=2 /old=1"),
        ("call write /new", 1, "/data=0 /new="),
        ("return write /new", 1, "/data=0 /new=1"),
        ("return fsync", 3, "/data=2 /new=3 /old=1"),
        ("line Swapped", 2, "/data=2 /old=1"),
        ("return send :80 done", 3, "/data=3 /old=2"),
    ] {
        for seed in 0..3 {
            let facts = with_fault(r#"{ "kill": {} }"#, anchor, nth, seed);
            let last = facts.iter().rfind(|fact| fact.starts_with("n1"));
            assert_eq!(last, Some(&format!("n1: Found({found:?})")), "{anchor}: {facts:?}");
        }
    }
}

#[cfg(all(feature = "programs", target_arch = "x86_64"))]
#[test]
fn a_server_in_a_process_of_its_own_is_killed_at_its_call_too() {
    let kill = r#""faults": { "timeline": [
        { "id": "f", "who": 1, "lasts": "1ms", "kind": { "kill": {} }, "after": { "fact": "return rename /data" } }] }"#;
    let facts = facts(|| service().in_processes(), kill, 0);
    assert_eq!(
        facts.iter().rfind(|fact| fact.starts_with("n1")).unwrap(),
        r#"n1: Found("/new=1 /old=0")"#,
        "{facts:?}"
    );
}

#[test]
fn an_error_reaches_the_call_that_it_waits_for() {
    let facts = with_fault(r#"{ "too_many_files": {} }"#, "call open /new", 3, 0);
    let own: Vec<&String> = facts.iter().filter(|fact| fact.starts_with("n1")).skip(1).collect();
    assert_eq!(own, ["n1: Swapped", "n1: Failed(Some(24))", "n1: Swapped"]);
    let facts =
        with_fault(r#"{ "reset": { "links": { "cut": [{ "from": [1], "to": [2] }] } } }"#, "return send :80", 2, 0);
    let got: Vec<bool> =
        facts.iter().filter(|fact| fact.starts_with("n2")).map(|fact| fact.contains("reset")).collect();
    assert_eq!(got, [false, true, false], "{facts:?}");
}

/// The second server answers three messages of the first, on a port above those that the kernel gives to clients.
async fn ping_pong(cluster: Cluster, is_udp: bool) -> std::io::Result<()> {
    let second = cluster.servers(61_051)[1];
    let mut message = [0; 4];
    if cluster.index() == 0 {
        sleep(Duration::from_millis(100)).await;
    }
    for _ in 0..3 {
        match (cluster.index(), is_udp) {
            (0, false) => {
                let mut stream = TcpStream::connect(second).await?;
                stream.write_all(b"ping").await?;
                stream.read_exact(&mut message).await?;
                sleep(Duration::from_millis(10)).await;
            }
            (0, true) => {
                let socket = UdpSocket::bind("0.0.0.0:0").await?;
                socket.send_to(b"ping", second).await?;
                socket.recv(&mut message).await?;
                sleep(Duration::from_millis(10)).await;
            }
            (_, false) => {
                let (mut stream, _) = TcpListener::bind(second).await?.accept().await?;
                stream.read_exact(&mut message).await?;
                stream.write_all(b"pong").await?;
            }
            (_, true) => {
                let socket = UdpSocket::bind(second).await?;
                let (_, client) = socket.recv_from(&mut message).await?;
                socket.send_to(b"pong", client).await?;
            }
        }
    }
    std::future::pending().await
}

#[test]
fn both_sides_name_a_call_by_the_port_of_the_server() {
    async fn server<const IS_UDP: bool>(cluster: Cluster) -> std::io::Result<()> {
        fact(Event::Started);
        // The restarted side may find that the other one has finished.
        let _ = ping_pong(cluster, IS_UDP).await;
        std::future::pending().await
    }
    let services: [fn() -> Service; 2] = [
        || Service::new("test", "uses TCP").server(server::<false>),
        || Service::new("test", "uses UDP").server(server::<true>),
    ];
    for service in services {
        for (who, anchor) in [(1, "send :61051 ping"), (1, "recv :61051"), (2, "send :61051 pong"), (2, "recv :61051")]
        {
            let after = format!(r#"{{ "fact": "return {anchor}", "nth": 2 }}"#);
            let entry =
                format!(r#""id": "f", "who": {who}, "lasts": "1ms", "kind": {{ "kill": {{}} }}, "after": {after}"#);
            let facts = facts(service, &format!(r#""faults": {{ "timeline": [{{ {entry} }}] }}"#), 0);
            let starts = facts.iter().filter(|fact| **fact == format!("n{who}: Started")).count();
            assert_eq!(starts, 2, "{anchor}: {facts:?}");
        }
    }
}

#[test]
fn seeds_find_the_window_between_two_renames_only_with_anchors() {
    let finds = |share: &str| {
        let faults =
            format!(r#""faults": {{ "anchored": "{share}", "kill": {{ "every": "15s", "down": "1ms", "who": 1 }} }}"#);
        let is_lost = |fact: &String| fact.contains("Found(\"/new");
        (0..30).any(|seed| facts(service, &faults, seed).iter().any(is_lost))
    };
    assert_eq!([finds("100%"), finds("0%")], [true, false]);
}
