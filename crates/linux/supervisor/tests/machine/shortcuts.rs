//! Answers inside programs and snapshots change nothing.

use seedstorm_supervisor::Command;

use crate::compiled;
use crate::world::{Ran, command, finish, start};

/// The run in which each call stops its thread.
pub(crate) fn plain(command: &Command, seed: u64) -> Ran {
    let mut machine = start(command, seed).unwrap();
    machine.stop_at_each_call();
    let ran = finish(&mut machine, |_| ()).unwrap();
    assert_eq!(machine.calls()[1], 0);
    ran
}

/// Calls `check` with each of these programs.
fn with_each(names: &[&str], check: impl Fn(&str, &Command)) {
    for name in names {
        let Some(program) = compiled(name) else { return };
        check(name, &command(&[program.path()]));
    }
}

#[test]
fn a_run_is_the_same_if_calls_are_answered_inside() {
    with_each(
        &["talks", "calls", "sockets", "options", "unix", "notices", "chance", "races", "waits", "files", "processes"],
        |name, command| {
            for seed in 0..if name == "talks" { 12 } else { 1 } {
                let mut machine = start(command, seed).unwrap();
                let ran = finish(&mut machine, |_| ()).unwrap();
                assert_eq!(ran, plain(command, seed), "{name}, seed {seed}");
                if name == "talks" {
                    assert_eq!(ran.printed, "40 answers, 0 wrong\n");
                    let [stopped, inside] = machine.calls();
                    assert!(inside > stopped, "{inside} calls were answered inside, and {stopped} were not");
                }
            }
        },
    );
}

/// Most of these wakes find no waiter, and the others find one.
#[test]
fn futexes_are_woken_inside() {
    with_each(&["wakes"], |_, command| {
        for seed in 0..6 {
            let mut machine = start(command, seed).unwrap();
            let ran = finish(&mut machine, |_| ()).unwrap();
            assert_eq!(ran, plain(command, seed), "seed {seed}");
            assert!(machine.calls()[1] > 1000, "{:?}", machine.calls());
        }
    });
}

/// Before each turn, the machine is replaced by a copy.
#[test]
fn a_copy_goes_on_as_its_original_would() {
    with_each(
        &[
            "keeps",
            "talks",
            "calls",
            "sockets",
            "options",
            "unix",
            "notices",
            "chance",
            "races",
            "waits",
            "files",
            "processes",
            "stand_ins",
        ],
        |name, command| {
            let (mut turns, mut copies) = (0, 0);
            let ran = finish(&mut start(command, 1).unwrap(), |machine| {
                turns += 1;
                if let Some(mut snapshot) = (turns < 60).then(|| machine.snapshot().ok()).flatten() {
                    if turns % 3 == 0 {
                        snapshot.compress();
                    }
                    *machine = snapshot.restore().unwrap();
                    copies += 1;
                }
            });
            assert_eq!(ran.unwrap(), plain(command, 1), "{name}");
            assert!(copies * 2 > turns.min(60), "{name}: {copies} copies in {turns} turns");
        },
    );
}

/// The program changes all that a fork would share.
#[test]
fn an_original_and_its_copies_do_not_disturb_each_other() {
    with_each(&["keeps"], |_, command| {
        let (mut original, mut snapshots) = (start(command, 1).unwrap(), Vec::new());
        let ran = finish(&mut original, |machine| snapshots.push(machine.snapshot().unwrap())).unwrap();
        let real = std::process::Command::new(&command.program).output().unwrap();
        assert_eq!(ran.printed, String::from_utf8(real.stdout).unwrap());
        assert_eq!(ran, plain(command, 1));
        assert!(snapshots.len() > 3);
        for snapshot in &snapshots {
            for mut copy in [snapshot.restore().unwrap(), snapshot.restore().unwrap()] {
                assert_eq!(finish(&mut copy, |_| ()).unwrap(), ran);
            }
        }
    });
}

#[test]
fn what_cannot_be_copied_is_named_and_the_machine_goes_on() {
    with_each(&["keeps"], |_, command| {
        let why = "keeps has a private mapping of the file /tmp/keeps-";
        let (command, mut refusal) = (Command { args: vec!["private".to_owned()], ..command.clone() }, None);
        let ran = finish(&mut start(&command, 1).unwrap(), |machine| {
            refusal = refusal.take().or(machine.snapshot().err());
        });
        assert!(refusal.as_ref().is_some_and(|refusal| refusal.starts_with(why)), "{refusal:?}");
        assert_eq!(ran.unwrap(), plain(&command, 1));
    });
}
