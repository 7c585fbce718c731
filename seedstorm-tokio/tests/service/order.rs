//! Races between the tasks of one node. They use tokio itself, as libraries do.

use std::collections::BTreeSet;
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use seedstorm_tokio::task::{block_in_place, spawn_local};
use seedstorm_tokio::{Service, fact};
use tokio::spawn;
use tokio::sync::{Mutex, watch};
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::sleep;

use super::lab::facts;

const MOMENT: Duration = Duration::from_millis(5);

/// Asserts that within ten seeds, each of the facts 0 and 1 that this code reports comes first.
macro_rules! assert_race {
    ($code:expr) => {
        assert_both_orders(|| {
            Service::new("test", "a race").server(|cluster| async move {
                if cluster.index() == 0 {
                    let _kept = $code;
                    pending::<()>().await;
                }
                pending::<()>().await;
            })
        })
    };
}

#[track_caller]
fn assert_both_orders(service: fn() -> Service) {
    let orders = || (0..10).map(|seed| facts(service, "", seed).concat().replace("n1: ", "")).collect::<Vec<String>>();
    let seen = orders();
    assert_eq!(BTreeSet::from_iter(seen.iter().map(String::as_str)), BTreeSet::from(["01", "10"]));
    assert_eq!(orders(), seen);
}

async fn report(number: u8) {
    fact(number);
}

/// Two tasks that report when what they wait for has happened.
async fn two_waiting<F: Future + Send + 'static>(wait: impl Fn() -> F) {
    for number in [0, 1] {
        let wait = wait();
        spawn(async move {
            let _held = wait.await;
            fact(number);
        });
        // They begin to wait in one order.
        sleep(MOMENT).await;
    }
}

#[test]
fn new_tasks_run_in_any_order() {
    assert_race!([spawn(report(0)), spawn(report(1))]);
    assert_race!(JoinSet::from_iter([report(0), report(1)]));
    assert_race!([spawn_local(report(0)), spawn_local(report(1))]);
    assert_race!([spawn(report(0)), spawn_local(report(1))]);
}

#[test]
fn tasks_that_are_woken_together_run_in_any_order() {
    assert_race!({
        let (sender, receiver) = watch::channel(());
        two_waiting(|| {
            let mut receiver = receiver.clone();
            async move { receiver.changed().await }
        })
        .await;
        sender.send(())
    });
    assert_race!({
        let at = tokio::time::Instant::now() + 10 * MOMENT;
        two_waiting(|| tokio::time::sleep_until(at)).await;
        at
    });
}

#[test]
fn either_task_gets_a_lock_first() {
    assert_race!({
        let lock = Arc::new(Mutex::new(()));
        [0, 1].map(|number| {
            let lock = Arc::clone(&lock);
            spawn(async move {
                let _held = lock.lock().await;
                sleep(MOMENT).await;
                fact(number);
            })
        })
    });
}

#[test]
fn blocking_code_runs_between_tasks() {
    assert_race!({
        let number = spawn_blocking(|| block_in_place(|| 0)).await.unwrap();
        [spawn_blocking(move || fact(number)), spawn(report(1))]
    });
}
