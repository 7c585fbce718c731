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
    streams: Streams,
}

#[derive(Clone, Copy, Debug)]
enum Streams {
    Pipes {
        /// Both ends of the pipe that the command reads.
        input: [usize; 2],
        outputs: [usize; 2],
    },
    /// The pseudo-terminal with this number.
    Terminal(u32),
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
            streams: Streams::Pipes { input, outputs },
        })
    }

    /// Starts a command on a new pseudo-terminal. It runs from the next turn on.
    ///
    /// # Errors
    /// It can't run here.
    pub fn start_user_command_on_terminal(&mut self, command: &Command) -> Result<UserCommand, StartError> {
        let mut command = command.clone();
        command.set_terminal_type();
        let spawned = self.spawn(&command)?;
        let (process, terminal) = self.add_program_on_terminal(spawned, &command);
        Ok(UserCommand { process, streams: Streams::Terminal(terminal) })
    }

    /// Sets the window size of its terminal, if it has one.
    pub fn resize_user_terminal(&mut self, command: UserCommand, rows: u16, columns: u16) {
        if let Streams::Terminal(number) = command.streams {
            self.set_window(number, (u64::from(columns) << 16 | u64::from(rows)).to_le_bytes());
        }
    }

    /// Adds to what it can read. No bytes close its pipe, which may be done only once.
    pub fn feed(&mut self, command: UserCommand, bytes: &[u8]) {
        match command.streams {
            Streams::Terminal(number) => {
                self.terminal(number).discipline.typed.extend(bytes);
                self.process_typed_input(number);
            }
            Streams::Pipes { input: [_, writer], .. } if bytes.is_empty() => self.release(writer),
            Streams::Pipes { input: [reader, _], .. } => {
                if let Some(pipe) = self.pipe(reader) {
                    pipe.push(bytes, Parcel::default());
                    self.changed(reader);
                }
            }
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
    /// All output on a terminal counts as standard output, and the command may need another turn once it is taken.
    pub fn poll_user_command(&mut self, command: UserCommand) -> ([Vec<u8>; 2], Option<Exit>) {
        let written = match command.streams {
            Streams::Terminal(number) => [self.take_from_master(number, usize::MAX).unwrap_or_default(), Vec::new()],
            Streams::Pipes { outputs, .. } => outputs.map(|output| match &mut self.objects[output].kind {
                Kind::Captured(bytes) => std::mem::take(bytes),
                _ => Vec::new(),
            }),
        };
        (written, self.processes[command.process].how_ended())
    }

    /// Whether one of its threads waits for its input, and all others wait for each other.
    pub fn awaits_input(&mut self, command: UserCommand) -> bool {
        let own = self.processes.iter().filter(|process| process.origin == command.process && !process.is_stopped);
        let mut reads = false;
        for &index in own.flat_map(|process| &process.threads) {
            let thread = &self.threads[index];
            let is_read =
                table::row(thread.call_number()).is_some_and(|row| matches!(row.number, Sysno::read | Sysno::readv));
            let object = self.object(index, Fd(thread.call_arguments()[0] as i32)).ok().filter(|_| is_read);
            let is_pipe =
                |object: usize| matches!(&self.objects[object].kind, Kind::Pipe(it) if it.channel == Channel::Pipe);
            let is_input = |object: usize| match command.streams {
                Streams::Pipes { input, .. } => object == input[0],
                Streams::Terminal(number) => self.files.terminals[&number].slaves.contains(&object),
            };
            match thread.state {
                _ if thread.deadline.is_some() => return false,
                State::Blocked(Wait::Files) if thread.queue_place.is_some_and(|it| is_input(it.object)) => reads = true,
                State::Blocked(Wait::Files) if object.is_some_and(is_pipe) => {}
                State::Blocked(Wait::Child | Wait::Signal | Wait::Futex { .. }) => {}
                _ => return false,
            }
        }
        reads
    }
}
