//! Credentials on Unix sockets, file seals, the order of events, and terminals.

use crate::world::{command, finish, start};
use crate::{compare, compiled};

/// Compares a program with the real kernel, and checks that the syscall buffer and snapshots do not change its run.
fn compare_with_shortcuts(name: &str) {
    compare(name);
    let folder = tempfile::tempdir().unwrap();
    let Some(program) = compiled(name, folder.path()) else { return };
    let command = command(&[program.to_str().unwrap()]);
    let mut plain = start(&command, 2).unwrap();
    plain.stop_at_each_call();
    let copied = finish(&mut start(&command, 2).unwrap(), |machine| {
        if let Ok(snapshot) = machine.snapshot() {
            *machine = snapshot.restore().unwrap();
        }
    });
    assert_eq!(copied.unwrap(), finish(&mut plain, |_| ()).unwrap());
}

#[test]
fn seals_are_those_of_the_real_kernel() {
    compare_with_shortcuts("seals");
}

#[test]
fn credentials_of_senders_are_those_of_the_real_kernel() {
    compare_with_shortcuts("senders");
}

#[test]
fn events_and_waiting_threads_have_the_order_of_the_real_kernel() {
    compare_with_shortcuts("event_order");
}
