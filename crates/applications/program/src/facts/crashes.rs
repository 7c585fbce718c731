//! Describes a process that a signal kills, and writes its core file. Reads the place of a crash from Go's report.

use std::io;
use std::path::Path;

use seedstorm_base::atomic_file::{parent_directory, temporary_file_in};
use seedstorm_debugger::{backtrace, write_core};
use seedstorm_kernel::capture;
use seedstorm_model::failure::{Crash, CrashFrame, signal_number};
use seedstorm_model::process::capture::FatalSignal;
use seedstorm_supervisor::{Exit, Inferior};

/// Returns the path of the executable, which gdb needs beside the core.
fn save_core(process: &Inferior, crashed: (u32, i32), path: &Path) -> io::Result<String> {
    let file = temporary_file_in(parent_directory(path))?;
    write_core(process, crashed, file.as_file())?;
    file.persist(path).map_err(|error| error.error)?;
    let own = process.mappings().into_iter().find(|mapping| process.path_of(mapping) == process.executable());
    Ok(own.and_then(|mapping| process.host_path_of(&mapping)).unwrap_or_else(|| process.executable().to_owned()))
}

/// `address` is that of a bad memory access.
pub(crate) fn describe(process: &Inferior, thread: u32, (signal, address): (i32, Option<u64>)) -> FatalSignal {
    let in_thread = if thread == process.id() { String::new() } else { format!(", thread {thread}") };
    let at = address.map(|address| format!(" at address {address:#x}")).unwrap_or_default();
    let core = capture::core_file()
        .map(|path| save_core(process, (thread, signal), &path).map_err(|it| it.kind().to_string()));
    FatalSignal {
        summary: format!("{} (process {}{in_thread}) {}{at}", process.name(), process.id(), Exit::Signal(signal)),
        backtrace: backtrace(process, thread),
        core,
    }
}

/// The crash that the last output of a Go program reports, if a signal has caused its panic. Go leaves the signal
/// handler before it panics, so the supervisor cannot tell this from a panic that is recovered.
pub(crate) fn of_go(output: &str) -> Option<Crash> {
    let (_, report) = output.rsplit_once("\n[signal ")?;
    let signal = signal_number(report.split_once(':')?.0)?;
    let stack = report.split("\n\n").find(|part| part.starts_with("goroutine "))?;
    // Each frame is a call, and then an indented line with its file.
    let lines: Vec<&str> = stack.lines().collect();
    let frames: Vec<(&str, &str)> =
        lines.windows(2).filter_map(|it| Some((it[0].rsplit_once('(')?.0, it[1].strip_prefix('\t')?))).collect();
    // A deferred function may have panicked again.
    let mut first = frames.rsplit(|&(function, _)| function == "panic").next()?.iter();
    let (function, path) = first.find(|(function, _)| !function.starts_with("runtime."))?;
    let location = path.rsplit('/').next()?.split(' ').next()?.to_owned();
    let frames = vec![CrashFrame { function: Some((*function).to_owned()), location }];
    Some(Crash { signal, frames, is_in_child: false })
}
