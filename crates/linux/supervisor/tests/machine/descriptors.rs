//! Credentials on Unix sockets, file seals, the order of events, and terminals.

use seedstorm_supervisor::{Clocks, Exit};

use crate::world::{command, finish, start, try_run};
use crate::{compare, compiled};

/// Compares a program with the real kernel, and checks that the syscall buffer and snapshots do not change its run.
fn compare_with_shortcuts(name: &str) {
    compare(name);
    let Some(program) = compiled(name) else { return };
    let command = command(&[program.path()]);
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

#[test]
fn terminals_are_those_of_the_real_kernel() {
    compare_with_shortcuts("terminals");
}

#[test]
fn a_program_can_have_a_terminal_or_an_input_that_stays_open() {
    for (has_terminal, has_open_input, expected) in
        [(false, false, "not a tty\n0\n"), (false, true, "not a tty\n124\n"), (true, false, "/dev/pts/0\n124\n")]
    {
        let mut command = command(&["sh", "-c", "tty; timeout --foreground 1 cat; echo $? >/dev/stderr"]);
        (command.container.has_terminal, command.container.has_open_input) = (has_terminal, has_open_input);
        assert_eq!(try_run(&command, 1).unwrap().printed, expected);
    }
}

#[test]
fn a_shell_on_a_terminal_edits_lines_and_is_interrupted() {
    let mut machine = start(&command(&["sleep", "1000"]), 1).unwrap();
    let shell = machine.start_user_command_on_terminal(&command(&["bash", "--norc"])).unwrap();
    machine.resize_user_terminal(shell, 30, 100);
    let mut now = 0;
    for (keys, expected, awaits_input) in [
        ("", "$ ", true),
        ("tty size\x01s\r", "30 100\r\n", true),
        ("sleep 500\r", "sleep 500", false),
        ("\x03", "^C", true),
        ("echo $? $TERM\r", "130 xterm\r\n", true),
        ("\x04", "exit", false),
    ] {
        machine.feed(shell, keys.as_bytes());
        for _ in 0..20 {
            now += 50_000_000;
            machine.turn(now, Clocks { wall: now, boot: now }).unwrap();
        }
        let ([output, _], _) = machine.poll_user_command(shell);
        let output = String::from_utf8_lossy(&output);
        assert!(output.contains(expected), "{keys:?}: {output:?}");
        machine.turn(now, Clocks { wall: now, boot: now }).unwrap();
        assert_eq!(machine.awaits_input(shell), awaits_input, "{keys:?}");
    }
    assert_eq!(machine.poll_user_command(shell).1, Some(Exit::Code(0)));
}
