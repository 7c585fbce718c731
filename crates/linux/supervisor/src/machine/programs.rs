//! Starts the programs of a machine: its main program, helpers beside it, and sessions that the caller talks to.

use std::collections::BTreeSet;
use std::path::Path;

use libc::{c_int, pid_t};
use seedstorm_base::ids::NodeId;

use super::{Descriptor, INIT, Inherited, Machine, Process};
use crate::abi::Fd;
use crate::command::{Command, StartError};
use crate::debug::StopReason;
use crate::exit::Exit;
use crate::guest;
use crate::object::{Channel, Identity, Kind, Parcel};
use crate::root::Executable;
use crate::world::World;

/// A program that runs beside the first one. [`Machine::poll_helper`] returns its standard output.
#[derive(Clone, Copy, Debug)]
pub struct Helper {
    pub(super) process: usize,
    /// The end of a pipe from which its output is read.
    output: usize,
}

/// A program whose standard input and output are those of the caller. Its standard error is printed.
#[derive(Clone, Copy, Debug)]
pub struct Session {
    process: usize,
    /// Both ends of the pipe that it reads.
    input: [usize; 2],
    output: usize,
}

/// A process that the real kernel has started.
pub(super) struct Spawned {
    real: pid_t,
    /// The path by which its program was found, and the file that it executes if the supervisor has chosen that.
    program: String,
    executable: Option<String>,
}

impl Command {
    /// Sets `TERM` as Docker does for a command with a terminal, unless its environment has that variable.
    pub fn set_terminal_type(&mut self) {
        if !self.env.iter().any(|variable| variable.starts_with("TERM=")) {
            self.env.push("TERM=xterm".to_owned());
        }
    }
}

impl Process {
    pub(super) fn how_ended(&self) -> Option<Exit> {
        self.ended.map(Exit::of_status)
    }
}

impl<W: World> Machine<W> {
    /// Starts the process of a command, which is stopped before its first instruction.
    pub(super) fn spawn(&mut self, command: &Command) -> Result<Spawned, StartError> {
        if !self.root.has_image() {
            return command.start().map(|(real, path)| Spawned {
                real,
                program: command.seen_as(&path),
                executable: None,
            });
        }
        let program = self.root.find(command)?;
        let launch = self.root.launch(command, &program)?;
        let file = match &launch.executable {
            Executable::Path(path) => path.clone(),
            Executable::Copy(copy) => guest::path_of(copy),
        };
        let real = command.spawn(&file, &launch.words, Path::new(&program))?;
        Ok(Spawned { real, program, executable: Some(launch.path) })
    }

    /// Adds a process that has no parent, with its standard input, output and error. Returns its index.
    pub(super) fn add_program(&mut self, spawned: Spawned, command: &Command, standard: [usize; 3]) -> usize {
        let Spawned { real, program, executable } = spawned;
        standard.iter().for_each(|&object| self.objects[object].users += 1);
        let index = self.processes.len();
        let id = if index == 0 && command.container.lacks_init { INIT } else { self.processes.new_id() };
        let mut process = Process::new((real, id, index), program, self.now);
        let descriptors =
            standard.map(|object| Descriptor { object, closes_on_exec: false, has_stand_in: true, is_outdated: false });
        process.descriptors = (0..).map(Fd).zip(descriptors).collect();
        process.limits.extend(command.container.limits.iter().copied());
        process.is_subreaper = index == 0 && command.container.lacks_init;
        if let Some(directory) = &command.container.working_directory {
            process.working_directory.clone_from(directory);
        }
        self.root.used.push(process.program.clone());
        self.processes.push(process);
        let thread = self.add_thread(real, id, index, Inherited::new(command.owner()));
        self.threads[thread].inherited.credentials.groups.clone_from(&command.container.groups);
        self.begin_program(thread, executable.is_none());
        executable.into_iter().for_each(|path| self.processes[index].executable = path);
        index
    }

    /// Adds the first program of the machine, whose output goes to the log. It never gets any input.
    pub(super) fn add_main_program(&mut self, spawned: Spawned, command: &Command) {
        if command.container.has_terminal {
            let (_, terminal) = self.add_program_on_terminal(spawned, command);
            self.terminal(terminal).is_logged = true;
            return;
        }
        let input = if command.container.has_open_input {
            let [reader, writer] = self.add_pair(Channel::Pipe, &Identity::default());
            self.objects[writer].users = 1;
            reader
        } else {
            self.add_object(Kind::Null)
        };
        let output = self.add_object(Kind::Output);
        self.add_program(spawned, command, [input, output, output]);
    }

    /// Adds a process that has a new controlling terminal as its standard streams. Returns its index and the number of
    /// the terminal.
    pub(super) fn add_program_on_terminal(&mut self, spawned: Spawned, command: &Command) -> (usize, u32) {
        let (terminal, slave) = self.add_held_terminal(command.owner()[0]);
        let process = self.add_program(spawned, command, [slave; 3]);
        self.take_terminal(process, terminal);
        (process, terminal)
    }

    /// Starts another program, which runs from the next turn on.
    ///
    /// # Errors
    /// It can't run here.
    pub fn start_helper(&mut self, command: &Command) -> Result<Helper, StartError> {
        let spawned = self.spawn(command)?;
        let [output, written] = self.add_pair(Channel::Pipe, &Identity::default());
        let [errors, input] = [(); 2].map(|()| self.add_object(Kind::Null));
        self.objects[output].users = 1;
        Ok(Helper { process: self.add_program(spawned, command, [input, written, errors]), output })
    }

    /// What a helper has printed since the last call, and whether it has succeeded, once it has ended. If it has
    /// printed anything, it may need another turn.
    pub fn poll_helper(&mut self, helper: Helper) -> (Vec<u8>, Option<bool>) {
        let printed = self.take_from_pair(helper.output, usize::MAX, false).map(|(bytes, _)| bytes).unwrap_or_default();
        (printed, self.processes[helper.process].ended.map(|status| status == 0))
    }

    /// Says that a helper only checks the state of the machine's program. Reports and faults then ignore the
    /// connections that it and its children open within the machine.
    pub fn mark_as_probe(&mut self, helper: Helper) {
        self.processes[helper.process].is_probe = true;
    }

    /// Ends a helper, with all that it has started.
    pub fn stop_helper(&mut self, helper: Helper) {
        self.kill_those(|process| process.origin == helper.process);
        self.release(helper.output);
    }

    /// Starts a command, as `docker exec` does. It runs from the next turn on.
    ///
    /// # Errors
    /// It can't run here.
    pub fn start_command(&mut self, command: &Command) -> Result<Helper, StartError> {
        let spawned = self.spawn(command)?;
        let [input, output] = [Kind::Null, Kind::Captured(Vec::new())].map(|kind| self.add_object(kind));
        self.objects[output].users = 1;
        Ok(Helper { process: self.add_program(spawned, command, [input, output, output]), output })
    }

    /// What such a command has printed since the last call, and how it has ended, if it has. It must not be polled or
    /// stopped after that. The processes that it has left behind go on, and print to the log.
    pub fn poll_command(&mut self, Helper { process, output }: Helper) -> (Vec<u8>, Option<Exit>) {
        let kind = &mut self.objects[output].kind;
        let printed = if let Kind::Captured(printed) = kind { std::mem::take(printed) } else { Vec::new() };
        let exit = self.processes[process].how_ended();
        if exit.is_some() {
            *kind = Kind::Output;
            self.release(output);
        }
        (printed, exit)
    }

    /// Starts a program to talk to, which runs from the next turn on.
    ///
    /// # Errors
    /// It can't run here.
    pub fn start_session(&mut self, command: &Command) -> Result<Session, StartError> {
        let spawned = self.spawn(command)?;
        let input = self.add_pair(Channel::Pipe, &Identity::default());
        let [output, errors] = [Kind::Captured(Vec::new()), Kind::Output].map(|kind| self.add_object(kind));
        [input[1], output].into_iter().for_each(|own| self.objects[own].users = 1);
        let process = self.add_program(spawned, command, [input[0], output, errors]);
        self.processes[process].destinations = Some(BTreeSet::new());
        Ok(Session { process, input, output })
    }

    /// A thread connects a socket, or sends on it.
    pub(crate) fn note_destination(&mut self, thread: usize, socket: c_int) {
        let origin = self.process(thread).origin;
        if let Some(destinations) = &mut self.processes[origin].destinations {
            destinations.extend(self.world.sockets().destination(socket));
        }
    }

    /// The nodes and ports to which the program has connected or sent by TCP since the last call.
    pub fn take_destinations(&mut self, session: Session) -> BTreeSet<(NodeId, u16)> {
        self.processes[session.process].destinations.as_mut().map(std::mem::take).unwrap_or_default()
    }

    /// Lets the ids of further processes and threads follow this one.
    pub fn number_from(&mut self, id: u32) {
        self.processes.last_id = id;
    }

    /// Adds to what the program can read, however much is there already. The limit of what is printed counts anew.
    pub fn write_input(&mut self, session: Session, bytes: &[u8]) {
        self.printed = 0;
        if let Some(pipe) = self.pipe(session.input[0]) {
            pipe.push(bytes, Parcel::default());
            self.changed(session.input[0]);
        }
    }

    /// What the program has said since the last call.
    pub fn read_output(&mut self, session: Session) -> Vec<u8> {
        if let Kind::Captured(said) = &mut self.objects[session.output].kind {
            std::mem::take(said)
        } else {
            Vec::new()
        }
    }

    /// How the program has ended, if it has.
    #[must_use]
    pub fn exit_of(&self, session: Session) -> Option<Exit> {
        self.processes[session.process].how_ended()
    }

    /// Sends `SIGSTOP` or `SIGCONT` to the program, and to all that it has started.
    pub fn pause_session(&mut self, session: Session, is_paused: bool) {
        let own: Vec<usize> =
            self.processes.existing().filter(|&it| self.processes[it].origin == session.process).collect();
        for process in own {
            self.send_signal(0, (process, None), if is_paused { libc::SIGSTOP } else { libc::SIGCONT });
        }
    }

    /// Ends the program, with all that it has started.
    pub fn stop_session(&mut self, session: Session) {
        self.stop_helper(Helper { process: session.process, output: session.output });
        self.release(session.input[1]);
    }

    /// Whether the first program has exited, and the processes that it has left behind take its place.
    pub(super) fn may_be_in_background(&self) -> bool {
        self.root.container.is_procfile_line && self.processes.first().is_some_and(|first| first.ended == Some(0))
    }

    /// The running descendants of the first program that have no parent.
    pub(super) fn background_processes(&self) -> impl Iterator<Item = usize> {
        let is_orphan = |process: &Process| process.origin == 0 && process.parent.is_none() && process.ended.is_none();
        (1..self.processes.len()).filter(move |&index| is_orphan(&self.processes[index]))
    }

    /// Sends its stop signal to the first program, as a service manager does. Returns whether it runs.
    pub fn terminate(&mut self) -> bool {
        let signal = self.root.container.stop_signal.unwrap_or(libc::SIGTERM);
        if self.may_be_in_background() {
            let daemons: Vec<usize> = self.background_processes().collect();
            for &daemon in &daemons {
                self.send_signal(0, (daemon, None), signal);
            }
            return !daemons.is_empty();
        }
        let runs = self.processes.first().is_some_and(|first| first.ended.is_none());
        if runs && (!self.root.container.lacks_init || self.takes_signal(0, signal)) {
            self.send_signal(0, (0, None), signal);
        }
        runs
    }

    /// Kills the descendant of the first program that these random bits select. Returns whether there is one.
    pub fn kill_child(&mut self, drawn: u64) -> bool {
        let is_child = |&index: &usize| self.processes[index].origin == 0 && self.processes[index].ended.is_none();
        let children: Vec<usize> = (1..self.processes.len()).filter(is_child).collect();
        let victim = drawn.checked_rem(children.len() as u64).map(|place| children[place as usize]);
        victim.inspect(|&victim| self.send_signal(0, (victim, None), libc::SIGKILL)).is_some()
    }

    /// Ends all programs at once. Their sockets are closed.
    pub fn kill(&mut self) {
        self.kill_those(|_| true);
    }

    fn kill_those(&mut self, is_meant: impl Fn(&Process) -> bool) {
        for process in 0..self.processes.len() {
            if self.processes[process].ended.is_none() && is_meant(&self.processes[process]) {
                self.tell_debugger(process, None, StopReason::Killed);
                self.kill_process(process, libc::SIGKILL);
            }
        }
    }
}
