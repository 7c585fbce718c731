//! What a user can do on the machine of a node that runs Linux programs: run a command, and attach a debugger.

use std::io;

/// The machine of a node that runs Linux programs.
pub trait Computer {
    /// Starts a command as `docker exec` does. Without words, it starts an interactive shell.
    ///
    /// # Errors
    /// It cannot start, for this reason.
    fn start_command(&mut self, words: &[String]) -> Result<(), String>;

    /// Starts a command on a pseudo-terminal, as `docker exec -it` does. Its input is what a user types, and it has
    /// only one output. It may need another turn after that output was polled.
    ///
    /// # Errors
    /// It cannot start, for this reason.
    fn start_command_on_terminal(&mut self, _words: &[String]) -> Result<(), String> {
        Err("its machine has no terminals; redirect the standard input".to_owned())
    }

    /// Sets the window size of the command's terminal.
    fn resize_terminal(&mut self, _rows: u16, _columns: u16) {}

    /// Adds to the standard input of the command. No bytes close it.
    fn send_input(&mut self, bytes: &[u8]);

    /// Sends `SIGINT` to the command and to its descendants.
    fn interrupt_command(&mut self);

    /// What the command has done since the last call.
    fn poll_command(&mut self) -> CommandProgress;

    /// The id and the command line of each running process, the oldest first.
    fn processes(&mut self) -> Vec<(u32, String)>;

    /// Stops a process for a debugger, and serves the debugger until it resumes the process. From then on, each stop of
    /// the process holds up the whole run in the same way.
    fn attach(&mut self, process: u32, link: Box<dyn DebuggerLink>);

    /// Stops the process of the debugger again, if it still runs. At the end of the run, resuming it ends the session.
    fn interrupt(&mut self, is_end_of_run: bool);
}

/// What a command has done.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CommandProgress {
    /// What it has written to its standard output.
    pub output: Vec<u8>,
    /// What it has written to its standard error.
    pub errors: Vec<u8>,
    /// Whether it can do nothing until it gets input.
    pub awaits_input: bool,
    /// Its exit code as a shell reports it, once it has ended.
    pub exit_code: Option<u8>,
    /// How the node's own program has ended meanwhile, such as `exited with code 1`.
    pub program_end: Option<String>,
}

/// The connection to a debugger that speaks GDB's remote protocol. Dropping it ends the session.
pub trait DebuggerLink {
    /// Waits for the next byte from the debugger.
    ///
    /// # Errors
    /// The connection has ended.
    fn receive(&mut self) -> io::Result<u8>;

    /// Sends bytes to the debugger.
    ///
    /// # Errors
    /// The connection has ended.
    fn send(&mut self, bytes: &[u8]) -> io::Result<()>;

    /// Whether [`receive`](Self::receive) would return at once.
    fn has_input(&mut self) -> bool;

    /// Answers a `monitor` command. `processes` are those of the machine.
    fn monitor(&mut self, command: &str, processes: &[(u32, String)]) -> String;

    /// Tells the user why the process has stopped, if the protocol cannot say it.
    fn note(&mut self, text: &str);
}
