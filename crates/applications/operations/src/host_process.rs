//! Runs a checker on the real machine. Neither it nor its children outlive seedstorm.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::process::{Child, Command};
use std::time::{Duration, Instant};

use crate::checker_command::{CheckerCommand, CheckerOutput};

/// Runs a checker with this standard input. The error says why it did not end by itself.
pub(crate) fn run(checker: &CheckerCommand, input: &str) -> Result<CheckerOutput, String> {
    run_to_end(checker, input).map_err(|error| error.to_string())
}

/// Its input and output are files, so that it never waits for them.
fn run_to_end(checker: &CheckerCommand, input: &str) -> io::Result<CheckerOutput> {
    let [mut stdin, stdout, stderr] = [tempfile::tempfile()?, tempfile::tempfile()?, tempfile::tempfile()?];
    stdin.write_all(input.as_bytes())?;
    stdin.rewind()?;
    let mut command = Command::new(&checker.program);
    command.args(&checker.args).stdin(stdin).stdout(stdout.try_clone()?).stderr(stderr.try_clone()?);
    let _guard = Guard::over(&mut command)?;
    let (mut child, started) = (command.spawn()?, Instant::now());
    loop {
        if let Some(status) = child.try_wait()? {
            let exit =
                status.code().map_or_else(|| format!("ended ({status})"), |code| format!("exited with code {code}"));
            return Ok(CheckerOutput { exit, stdout: end_of(&stdout)?, stderr: end_of(&stderr)? });
        }
        let printed = stdout.metadata()?.len().max(stderr.metadata()?.len());
        if let Err(why) = CheckerCommand::check_limits(started.elapsed(), printed) {
            child.kill()?;
            child.wait()?;
            return Err(io::Error::other(why));
        }
        std::thread::sleep(Duration::from_millis(2));
    }
}

fn end_of(mut file: &File) -> io::Result<String> {
    file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(CheckerCommand::MOST_PRINTED)))?;
    let mut bytes = Vec::new();
    file.take(CheckerCommand::MOST_PRINTED).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// A shell that leads the checker's process group, and kills that group when its standard input is closed. That happens
/// when the guard is dropped, and when seedstorm ends in any way, even by SIGKILL.
struct Guard(Option<Child>);

impl Guard {
    #[cfg(unix)]
    fn over(command: &mut Command) -> io::Result<Self> {
        use std::os::unix::process::CommandExt;
        use std::process::Stdio;
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", "read _; kill -KILL 0"]).process_group(0);
        let shell = shell.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn()?;
        command.process_group(shell.id().cast_signed());
        Ok(Self(Some(shell)))
    }

    #[cfg(not(unix))]
    fn over(_: &mut Command) -> io::Result<Self> {
        Ok(Self(None))
    }
}

impl Drop for Guard {
    fn drop(&mut self) {
        // `wait` closes the standard input first.
        let _ = self.0.as_mut().map(Child::wait);
    }
}
