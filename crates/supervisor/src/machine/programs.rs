//! The programs that a machine is told to run: its first one, errands beside it, and those that are talked to.

use std::collections::BTreeMap;
use std::path::Path;

use libc::pid_t;
use seedstorm_machine::files::UMASK;

use super::{Alarm, Descriptor, Machine, Process};
use crate::command::{Command, StartError};
use crate::exit::Exit;
use crate::guest;
use crate::object::{Channel, Kind, Parcel};
use crate::world::World;

/// A program that runs beside the first one. [`Machine::look_at`] returns its standard output.
#[derive(Clone, Copy, Debug)]
pub struct Errand {
    process: usize,
    /// The end of a pipe from which its output is read.
    output: usize,
}

/// A program whose standard input and output are those of the caller. Its standard error is printed.
#[derive(Clone, Copy, Debug)]
pub struct Talk {
    process: usize,
    /// Both ends of the pipe that it reads.
    input: [usize; 2],
    output: usize,
}

impl Process {
    pub(super) fn how_ended(&self) -> Option<Exit> {
        self.ended.map(Exit::of_status)
    }
}

impl<W: World> Machine<W> {
    /// Adds a process that has no parent, with its standard input, output and error. Returns its index.
    pub(super) fn add_program(&mut self, (real, program): (pid_t, &Path), standard: [usize; 3]) -> usize {
        standard.iter().for_each(|&object| self.objects[object].users += 1);
        self.tables.push((0..).zip(standard.map(|object| Descriptor { object, closes_on_exec: false })).collect());
        let (id, index) = (self.new_id(), self.processes.len());
        self.processes.push(Process {
            real,
            id,
            parent: None,
            group: id,
            memory: 0,
            files: self.tables.len() - 1,
            threads: Vec::new(),
            handlers: [0; 65],
            restarts: [false; 65],
            senders: [0; 65],
            limits: BTreeMap::new(),
            patience: 0,
            folder: "/root".to_owned(),
            umask: UMASK,
            program: program.to_string_lossy().into_owned(),
            alarm: Alarm::default(),
            timers: BTreeMap::new(),
            views: Vec::new(),
            ended: None,
            is_reaped: false,
        });
        let thread = self.add_thread(real, id, index);
        self.begin_program(thread);
        index
    }

    /// Starts another program, which runs from the next turn on.
    ///
    /// # Errors
    /// It can't run here.
    pub fn begin_errand(&mut self, command: &Command) -> Result<Errand, StartError> {
        let (real, program) = command.start()?;
        let [output, written] = self.add_pair(Channel::Pipe, 0);
        let [errors, input] = [(); 2].map(|()| self.add_object(Kind::Nothing));
        self.objects[output].users = 1;
        Ok(Errand { process: self.add_program((real, &program), [input, written, errors]), output })
    }

    /// What an errand has printed since the last call, and whether it has succeeded, once it has ended. If it has
    /// printed anything, it may need another turn.
    pub fn look_at(&mut self, errand: Errand) -> (Vec<u8>, Option<bool>) {
        let printed = self.end(errand.output).map(|pipe| pipe.take(usize::MAX, false).0).unwrap_or_default();
        if !printed.is_empty() {
            self.wake_for_files();
        }
        (printed, self.processes[errand.process].ended.map(|status| status == 0))
    }

    /// Ends an errand, with all that it has started.
    pub fn end_errand(&mut self, errand: Errand) {
        self.kill_those(|machine, process| machine.ancestors(process).any(|it| it == errand.process));
        self.release(errand.output);
    }

    /// Starts a program to talk to, which runs from the next turn on.
    ///
    /// # Errors
    /// It can't run here.
    pub fn begin_talk(&mut self, command: &Command) -> Result<Talk, StartError> {
        let (real, program) = command.start()?;
        let input = self.add_pair(Channel::Pipe, 0);
        let [output, errors] = [Kind::Said(Vec::new()), Kind::Output].map(|kind| self.add_object(kind));
        [input[1], output].into_iter().for_each(|own| self.objects[own].users = 1);
        Ok(Talk { process: self.add_program((real, &program), [input[0], output, errors]), input, output })
    }

    /// Lets the ids of further processes and threads follow this one.
    pub fn number_from(&mut self, id: u32) {
        self.next_id = id;
    }

    /// Adds to what the program can read, however much is there already. The limit of what is printed counts anew.
    pub fn tell(&mut self, talk: Talk, bytes: &[u8]) {
        self.printed = 0;
        if let Some(pipe) = self.end(talk.input[0]) {
            pipe.push(bytes, Parcel::default());
            self.changed(talk.input[0]);
        }
    }

    /// What the program has said since the last call.
    pub fn hear(&mut self, talk: Talk) -> Vec<u8> {
        if let Kind::Said(said) = &mut self.objects[talk.output].kind { std::mem::take(said) } else { Vec::new() }
    }

    /// How the program has ended, if it has.
    #[must_use]
    pub fn end_of(&self, talk: Talk) -> Option<Exit> {
        self.processes[talk.process].how_ended()
    }

    /// Ends the program, with all that it has started.
    pub fn end_talk(&mut self, talk: Talk) {
        self.end_errand(Errand { process: talk.process, output: talk.output });
        self.release(talk.input[1]);
    }

    /// A process, its parent, and so on.
    fn ancestors(&self, process: usize) -> impl Iterator<Item = usize> {
        std::iter::successors(Some(process), |&process| self.processes[process].parent)
    }

    /// Ends all programs at once. Their sockets are closed.
    pub fn kill(&mut self) {
        self.kill_those(|_, _| true);
    }

    fn kill_those(&mut self, is_meant: impl Fn(&Self, usize) -> bool) {
        for process in 0..self.processes.len() {
            if self.processes[process].ended.is_none() && is_meant(self, process) {
                guest::kill(self.processes[process].real);
                self.end_process(process, libc::SIGKILL);
            }
        }
    }
}
