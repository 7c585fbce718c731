//! Disks that fail, and what a service is told of it.

extern crate seedstorm_tokio as tokio;

use std::collections::BTreeSet;
use std::future::pending;
use std::io::{self, ErrorKind};
use std::time::Duration;

use seedstorm_tokio::{Service, fact};
use tokio::fs::{self, OpenOptions};
use tokio::io::{AsyncSeekExt, AsyncWriteExt};

use super::lab::{facts, failure};

#[derive(Debug)]
#[expect(dead_code, reason = "the text is compared")]
enum Event {
    Began(usize),
    Refused(ErrorKind, Option<i32>),
    Failed(Option<i32>),
    Works,
}

/// Writes and syncs a line every 10 ms, and reports what changes.
async fn keep_a_diary() -> io::Result<()> {
    fact(Event::Began(fs::read("/diary").await.map_or(0, |diary| diary.len().min(1))));
    let mut diary = OpenOptions::new().append(true).create(true).open("/diary").await?;
    let mut works = true;
    loop {
        tokio::time::sleep(Duration::from_millis(10)).await;
        let _ = diary.write_all(&[0; 4096]).await;
        let event = match diary.flush().await {
            Err(error) => Event::Refused(error.kind(), error.raw_os_error()),
            Ok(()) => match diary.sync_all().await {
                Err(error) => Event::Failed(error.raw_os_error()),
                Ok(()) => Event::Works,
            },
        };
        if works != matches!(event, Event::Works) {
            works = !works;
            fact(event);
        }
    }
}

fn patient() -> Service {
    Service::new("test", "goes on").server(|cluster| async move {
        match cluster.index() {
            0 => keep_a_diary().await,
            _ => pending().await,
        }
    })
}

/// A fault of the first server's disk.
fn fault(kind: &str, lasts: &str) -> String {
    format!(
        r#""faults": {{ "timeline": [{{ "id": "disk", "at": "1s", "lasts": "{lasts}", "kind": {kind}, "who": [1] }}] }}"#
    )
}

#[test]
fn a_service_is_told_of_a_full_disk_and_goes_on() {
    let seen = facts(patient, &fault(r#"{ "disk_full": { "down": "0ms" } }"#, "300ms"), 0);
    assert_eq!(seen, ["n1: Began(0)", &format!("n1: Refused(StorageFull, Some({}))", libc::ENOSPC), "n1: Works"]);
}

#[test]
fn a_service_is_told_of_a_failed_sync_and_goes_on() {
    let seen = facts(patient, &fault(r#"{ "sync_fail": {} }"#, "100ms"), 0);
    assert_eq!(seen, ["n1: Began(0)", &format!("n1: Failed(Some({}))", libc::EIO), "n1: Works"]);
}

/// Writes each byte of a text until that succeeds, and says where it then is.
fn stubborn() -> Service {
    Service::new("test", "tries again").server(|cluster| async move {
        let mut places = Vec::new();
        if cluster.index() == 0 {
            fs::write("/log", "begun").await.unwrap();
            for appends in [false, true] {
                let mut file = OpenOptions::new().write(true).append(appends).open("/log").await.unwrap();
                for byte in b"the text" {
                    while file.write_all(&[*byte]).await.is_err() || file.flush().await.is_err() {
                        tokio::time::sleep(Duration::from_millis(50)).await;
                    }
                    tokio::time::sleep(Duration::from_millis(150)).await;
                }
                places.push(file.stream_position().await.unwrap());
            }
            fact((places, fs::read_to_string("/log").await.unwrap()));
        }
        pending::<()>().await;
    })
}

#[test]
fn a_refused_write_leaves_the_position() {
    let seen = facts(stubborn, &fault(r#"{ "disk_full": { "down": "0ms" } }"#, "300ms"), 0);
    assert_eq!(seen, [r#"n1: ([8, 16], "the textthe text")"#]);
}

/// Panics after a failed sync, as many databases do, since the content of the disk is then unknown.
fn anxious() -> Service {
    Service::new("test", "gives up").server(|cluster| async move {
        if cluster.index() == 0 {
            fact(Event::Began(fs::read("/diary").await.map_or(0, |diary| diary.len().min(1))));
            loop {
                tokio::time::sleep(Duration::from_millis(10)).await;
                let mut diary = OpenOptions::new().append(true).create(true).open("/diary").await.unwrap();
                diary.write_all(&[0; 4096]).await.unwrap();
                diary.sync_all().await.expect("a disk that works");
            }
        }
        pending::<()>().await;
    })
}

#[test]
fn a_service_that_gives_up_on_a_bad_disk_is_started_again() {
    let seen = facts(anxious, &fault(r#"{ "sync_fail": {} }"#, "100ms"), 0);
    assert_eq!(seen, ["n1: Began(0)", "n1: Began(1)"]);
}

#[test]
fn a_full_disk_does_not_excuse_a_later_panic() {
    let service = || {
        Service::new("test", "has a bug of its own").server(|cluster| async move {
            for _ in 0..100 {
                tokio::time::sleep(Duration::from_millis(100)).await;
                let _ = fs::write("/note", "text").await;
            }
            assert_ne!(cluster.index(), 0, "its own bug");
            pending::<()>().await;
        })
    };
    let failure = failure(service, &fault(r#"{ "disk_full": { "down": "0ms" } }"#, "300ms"));
    assert!(failure.evidence.to_string().contains("its own bug"), "{failure:?}");
}

/// The first server counts in a file, and tells each number to the second.
async fn count_aloud(cluster: seedstorm_tokio::Cluster, flushes: bool) -> io::Result<()> {
    let socket = tokio::net::UdpSocket::bind(cluster.address(1)).await?;
    let mut number = [0];
    while cluster.index() == 1 {
        socket.recv(&mut number).await?;
        fact(("told", number[0]));
    }
    let mut file = OpenOptions::new().append(true).create(true).open("/count").await?;
    let found = file.metadata().await?.len() as u8;
    for number in found + 1..=u8::MAX {
        tokio::time::sleep(Duration::from_millis(100)).await;
        file.write_all(b".").await?;
        if flushes {
            file.flush().await?;
        }
        socket.send_to(&[number], cluster.servers(1)[1]).await?;
    }
    pending().await
}

#[test]
fn a_kill_loses_a_write_without_flush() {
    let kills = r#""faults": { "kill": { "every": "500ms", "down": "10ms", "strike": "either", "who": [1] } }"#;
    // What was lost is told a second time.
    let loses = |service: fn() -> Service, seed| {
        let told: Vec<String> = facts(service, kills, seed).into_iter().filter(|fact| fact.contains("told")).collect();
        told.windows(2).any(|pair| pair[0] == pair[1])
    };
    let hasty = || Service::new("test", "does not flush").server(|cluster| count_aloud(cluster, false));
    let careful = || Service::new("test", "flushes").server(|cluster| count_aloud(cluster, true));
    assert!((0..3).any(|seed| loses(hasty, seed)));
    assert!(!(0..3).any(|seed| loses(careful, seed)));
}

/// Says what it reads right after a write, without `flush` and with it.
fn hasty() -> Service {
    Service::new("test", "reads what it has written").server(|_| async {
        let mut seen = [0, 0];
        for (flushes, seen) in [false, true].into_iter().zip(&mut seen) {
            let mut file = fs::File::create("/text").await.unwrap();
            file.write_all(b"text").await.unwrap();
            if flushes {
                file.flush().await.unwrap();
            }
            drop(file);
            *seen = fs::read("/text").await.unwrap().len();
        }
        fact(seen);
        pending::<()>().await;
    })
}

#[test]
fn a_write_without_flush_may_come_late() {
    let seen: BTreeSet<String> = (0..20).flat_map(|seed| facts(hasty, "", seed)).collect();
    let seen: BTreeSet<&str> = seen.iter().map(|fact| &fact[4..]).collect();
    assert_eq!(seen, BTreeSet::from(["[0, 4]", "[4, 4]"]));
}

/// Overwrites a synced file during a fault, and reports the errors of two open files and what it reads much later.
fn retrying() -> Service {
    Service::new("test", "retries").server(|cluster| async move {
        if cluster.index() == 0 {
            let (mut file, other) = (fs::File::create("/file").await?, fs::File::open("/file").await?);
            file.write_all(b"old").await?;
            file.sync_all().await?;
            tokio::time::sleep(Duration::from_secs(2)).await;
            file.rewind().await?;
            file.write_all(b"new").await?;
            let results = [file.flush().await, file.sync_all().await, file.sync_all().await, other.sync_all().await];
            fact(results.map(|result| result.err().and_then(|error| error.raw_os_error()).unwrap_or(0)));
            tokio::time::sleep(Duration::from_secs(11)).await;
            fact(fs::read_to_string("/file").await?);
        }
        pending::<io::Result<()>>().await
    })
}

#[test]
fn a_service_loses_the_pages_of_a_failed_sync_and_can_overwrite_on_a_full_disk() {
    for (kind, errors, content) in [
        ("sync_fail", [0, libc::EIO, 0, libc::EIO], "old"),
        ("disk_full", [0; 4], "new"),
        ("disk_stall", [0; 4], "new"),
        ("read_only", [libc::EROFS; 4], "old"),
    ] {
        let seen = facts(retrying, &fault(&format!(r#"{{ "{kind}": {{}} }}"#), "2s"), 0);
        assert_eq!(seen, [format!("n1: {errors:?}"), format!("n1: {content:?}")], "{kind}");
    }
}
