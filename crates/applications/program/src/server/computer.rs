//! Lets the user run a command on a server's machine, and attach a debugger to its processes.

use seedstorm_debugger::Session;
use seedstorm_model::process::computer::{CommandProgress, Computer, DebuggerLink};
use seedstorm_supervisor::{Command, Exit, StopReason};

use super::Server;
use crate::world::local::add_installation;

/// The interactive shells that are tried. Without a terminal, they get neither job control nor line editing.
const SHELLS: [&[&str]; 2] = [&["sh", "+m", "-i"], &["bash", "--noediting", "+m", "-i"]];
/// On a terminal, bash comes first, because `sh` often has no line editing.
const TERMINAL_SHELLS: [&[&str]; 2] = [&["bash"], &["sh"]];

impl Server {
    /// A command with the user, the environment and the working directory of the server's own.
    fn command_like_own<T: AsRef<str>>(&self, words: &[T]) -> Command {
        let mut args: Vec<String> = words.iter().map(|word| word.as_ref().to_owned()).collect();
        let mut command = Command { program: args.remove(0), args, ..self.state.program.command.clone() };
        add_installation(&mut command);
        command
    }

    /// The command that the user has named, or else the first of these shells that exists.
    fn command_or_shell(&self, words: &[String], shells: &[&[&str]]) -> Result<Command, String> {
        if self.state.is_stopped || self.state.restarts_at.is_some() {
            return Err("its program has exited, and has not been started again".to_owned());
        }
        let command = if words.is_empty() {
            let shell = shells.iter().map(|words| self.command_like_own(words)).find(|shell| shell.find().is_ok());
            shell.ok_or("it has neither sh nor bash; name a command after --")?
        } else {
            self.command_like_own(words)
        };
        Ok(command)
    }
}

impl Computer for Server {
    fn start_command(&mut self, words: &[String]) -> Result<(), String> {
        let command = self.command_or_shell(words, &SHELLS)?;
        self.state.user_command = Some(self.machine.start_user_command(&command).map_err(|why| why.to_string())?);
        Ok(())
    }

    fn start_command_on_terminal(&mut self, words: &[String]) -> Result<(), String> {
        let command = self.command_or_shell(words, &TERMINAL_SHELLS)?;
        let started = self.machine.start_user_command_on_terminal(&command);
        self.state.user_command = Some(started.map_err(|why| why.to_string())?);
        Ok(())
    }

    fn resize_terminal(&mut self, rows: u16, columns: u16) {
        if let Some(command) = self.state.user_command {
            self.machine.resize_user_terminal(command, rows, columns);
        }
    }

    fn send_input(&mut self, bytes: &[u8]) {
        self.state.user_command.into_iter().for_each(|command| self.machine.feed(command, bytes));
    }

    fn interrupt_command(&mut self) {
        self.state.user_command.into_iter().for_each(|command| self.machine.interrupt_user_command(command));
    }

    fn poll_command(&mut self) -> CommandProgress {
        const KILLED: Exit = Exit::Signal(libc::SIGKILL);
        let Some(command) = self.state.user_command else {
            return CommandProgress { exit_code: Some(code_of(KILLED)), ..CommandProgress::default() };
        };
        let ([output, errors], exit) = self.machine.poll_user_command(command);
        CommandProgress {
            output,
            errors,
            awaits_input: self.machine.awaits_input(command),
            exit_code: exit.map(code_of),
            program_end: self.machine.ended().filter(|_| !self.state.program.is_idle).map(|exit| exit.to_string()),
        }
    }

    fn processes(&mut self) -> Vec<(u32, String)> {
        self.machine.running_processes()
    }

    fn attach(&mut self, process: u32, link: Box<dyn DebuggerLink>) {
        self.machine.attach(process, Box::new(Session::new(link)));
    }

    fn interrupt(&mut self, is_end_of_run: bool) {
        self.machine.interrupt_for_debugger(if is_end_of_run { StopReason::EndOfRun } else { StopReason::Interrupted });
    }
}

fn code_of(exit: Exit) -> u8 {
    match exit {
        Exit::Code(code) => code as u8,
        Exit::Signal(number) => 128 + number as u8,
    }
}
