//! Runs a command of the user beside the programs of a machine, with a standard input, output and error of its own.

use syscalls::Sysno;

use super::{Machine, State, Wait};
use crate::abi::Fd;
use crate::command::{Command, StartError};
use crate::exit::Exit;
use crate::object::{Channel, Identity, Kind, Parcel};
use crate::table;
use crate::world::World;

/// A command whose three standard streams belong to the caller.
#[derive(Clone, Copy, Debug)]
pub struct UserCommand {
    process: usize,
    /// Both ends of the pipe that it reads.
    input: [usize; 2],
    outputs: [usize; 2],
}

impl<W: World> Machine<W> {
    /// Starts a command, which runs from the next turn on.
    ///
    /// # Errors
    /// It can't run here.
    pub fn start_user_command(&mut self, command: &Command) -> Result<UserCommand, StartError> {
        let spawned = self.spawn(command)?;
        let input = self.add_pair(Channel::Pipe, &Identity::default());
        let outputs = [(); 2].map(|()| self.add_object(Kind::Captured(Vec::new())));
        [input[1], outputs[0], outputs[1]].into_iter().for_each(|own| self.objects[own].users = 1);
        Ok(UserCommand {
            process: self.add_program(spawned, command, [input[0], outputs[0], outputs[1]]),
            input,
            outputs,
        })
    }

    /// Adds to what it can read. No bytes end its input, which may be done only once.
    pub fn feed(&mut self, command: UserCommand, bytes: &[u8]) {
        if bytes.is_empty() {
            self.release(command.input[1]);
        } else if let Some(pipe) = self.pipe(command.input[0]) {
            pipe.push(bytes, Parcel::default());
            self.changed(command.input[0]);
        }
    }

    /// Sends `SIGINT` to it and to its descendants.
    pub fn interrupt_user_command(&mut self, command: UserCommand) {
        for process in 0..self.processes.len() {
            if self.processes[process].origin == command.process && self.processes[process].ended.is_none() {
                self.send_signal(0, (process, None), libc::SIGINT);
            }
        }
    }

    /// What it has written to its standard output and error since the last call, and how it has ended, if it has.
    pub fn poll_user_command(&mut self, command: UserCommand) -> ([Vec<u8>; 2], Option<Exit>) {
        let written = command.outputs.map(|output| match &mut self.objects[output].kind {
            Kind::Captured(bytes) => std::mem::take(bytes),
            _ => Vec::new(),
        });
        (written, self.processes[command.process].how_ended())
    }

    /// Whether one of its threads waits for its input, and all others wait for each other.
    pub fn awaits_input(&mut self, command: UserCommand) -> bool {
        let own = self.processes.iter().filter(|process| process.origin == command.process);
        let mut reads = false;
        for &index in own.flat_map(|process| &process.threads) {
            let thread = &self.threads[index];
            let is_read =
                table::row(thread.call_number()).is_some_and(|row| matches!(row.number, Sysno::read | Sysno::readv));
            let object = self.object(index, Fd(thread.call_arguments()[0] as i32)).ok().filter(|_| is_read);
            let is_pipe =
                |object: usize| matches!(&self.objects[object].kind, Kind::Pipe(it) if it.channel == Channel::Pipe);
            match thread.state {
                _ if thread.deadline.is_some() => return false,
                State::Blocked(Wait::Files) if object.is_some_and(is_pipe) => reads |= object == Some(command.input[0]),
                State::Blocked(Wait::Child | Wait::Signal | Wait::Futex { .. }) => {}
                _ => return false,
            }
        }
        reads
    }
}
