//! Mutexes, semaphores, signals, job control and processor time behave as on the real kernel.

use std::process;

use seedstorm_supervisor::{Clocks, World};

use crate::compiled;
use crate::world::{command, finish, start, try_run};

/// Checks that a program prints what it prints on Linux, with several seeds. A run must also stay the same without the
/// syscall buffer, and if the machine is replaced by a copy before its turns.
fn compare(name: &str) {
    let Some(program) = compiled(name) else { return };
    let real = process::Command::new(program.path()).current_dir(program.folder.path()).output().unwrap();
    assert!(real.status.success(), "{real:?}");
    let (expected, command) = (String::from_utf8(real.stdout).unwrap(), command(&[program.path()]));
    for seed in 0..6 {
        let ran = try_run(&command, seed).unwrap();
        for (number, (simulated, real)) in ran.printed.lines().zip(expected.lines()).enumerate() {
            assert_eq!(simulated, real, "seed {seed}, line {number}");
        }
        assert_eq!((&ran.printed, ran.ended.as_str()), (&expected, "exited with code 0"), "seed {seed}");
    }
    let (mut machine, mut turns, mut refusals) = (start(&command, 1).unwrap(), 0, Vec::new());
    machine.stop_at_each_call();
    let copied = finish(&mut machine, |machine| {
        turns += 1;
        match machine.snapshot() {
            Ok(snapshot) => *machine = snapshot.restore().unwrap(),
            Err(why) => refusals.push(why),
        }
    });
    assert_eq!(copied, try_run(&command, 1));
    assert!(refusals.len() * 4 < turns, "{refusals:?} in {turns} turns");
}

#[test]
fn mutexes_outlive_their_owners_and_waiters_keep_their_order() {
    compare("mutexes");
}

#[test]
fn a_file_shows_that_the_owner_of_its_mutex_was_killed() {
    let Some(program) = compiled("mutexes") else { return };
    let mut machine = start(&command(&[program.path(), "file"]), 1).unwrap();
    assert_eq!(machine.turn(0, Clocks { wall: 0, boot: 0 }), Ok(None));
    machine.abandon_all_mutexes();
    let files = machine.world.files();
    let data = &files.data[&files.at("/tmp/mutex").unwrap()];
    assert_eq!(data.written()[..4], libc::FUTEX_OWNER_DIED.to_le_bytes());
}

#[test]
fn processes_stop_and_continue() {
    compare("jobs");
}

#[test]
fn signals_are_queued_and_delivered_in_order() {
    compare("signals");
}

#[test]
fn semaphores_are_handed_over_and_undone() {
    compare("semaphores");
}

#[test]
fn timers_count_processor_time() {
    compare("profiles");
}

#[test]
fn process_1_gets_its_stop_signal_in_sigtimedwait() {
    let Some(program) = compiled("signals") else { return };
    let (mut init, mut turns) = (command(&[program.path(), "init"]), 0);
    init.container.lacks_init = true;
    let ran = finish(&mut start(&init, 1).unwrap(), |machine| {
        turns += 1;
        if turns == 2 {
            assert!(machine.terminate());
        }
    });
    assert_eq!(ran.unwrap().ended, format!("exited with code {}", libc::SIGTERM));
}
