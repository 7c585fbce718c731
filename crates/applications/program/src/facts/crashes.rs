//! Describes a process that a signal kills, and writes its core file.

use std::io;
use std::path::Path;

use seedstorm_base::atomic_file::{parent_directory, temporary_file_in};
use seedstorm_debugger::{backtrace, write_core};
use seedstorm_kernel::capture;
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
