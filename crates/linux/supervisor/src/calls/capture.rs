//! Describes for reports the system calls that use the simulated disk, and those that a fault has failed.

use seedstorm_base::digits::one_or_many;
use seedstorm_machine::files::folder_of;
use seedstorm_model::process::capture::{CallResult, NodeEvent, SystemCall};
use seedstorm_model::process::site::Call;
use syscalls::Sysno;

use crate::abi::Ptr;
use crate::machine::{Answer, Machine, Wait};
use crate::table;
use crate::world::World;

/// The errors that faults give.
const INJECTED: [i32; 4] = [libc::EIO, libc::ENOSPC, libc::EMFILE, libc::EROFS];

/// How many bytes of data are searched for text, and how many characters of it are shown.
const SEARCHED: usize = 256;
const SHOWN: usize = 60;

/// The readable parts of some data.
fn text_in(data: &[u8]) -> String {
    let is_text = |byte: &u8| byte.is_ascii_graphic() || *byte == b' ';
    let least = if data.iter().all(|byte| is_text(byte) || byte.is_ascii_whitespace()) { 1 } else { 4 };
    let parts = data.split(|byte| !is_text(byte)).filter(|part| part.len() >= least);
    let text = parts.map(String::from_utf8_lossy).collect::<Vec<_>>().join(" … ");
    match text.char_indices().nth(SHOWN) {
        _ if text.is_empty() => text,
        Some((end, _)) => format!(" \"{}…\"", &text[..end]),
        None => format!(" \"{text}\""),
    }
}

fn open_flags(flags: u64) -> String {
    let named = [
        (libc::O_CREAT, "O_CREAT"),
        (libc::O_TRUNC, "O_TRUNC"),
        (libc::O_APPEND, "O_APPEND"),
        (libc::O_DSYNC, "O_DSYNC"),
    ];
    let names: Vec<&str> = named.iter().filter(|(flag, _)| flags as i32 & flag != 0).map(|(_, name)| *name).collect();
    if names.is_empty() { String::new() } else { format!("({})", names.join("|")) }
}

impl<W: World> Machine<W> {
    /// Reports the call of a thread that has got this answer, if it is of interest.
    #[cold]
    pub(crate) fn capture_call(&mut self, thread: usize, answer: &Answer) {
        let value = match *answer {
            Answer::Return(value) => Some(value),
            Answer::Block(Wait::Disk) => None,
            _ => return,
        };
        let Some(site) = self.site(thread) else { return };
        let error = value.filter(|&value| value < 0).map(|value| -value as i32);
        let files = self.world.files();
        let is_on_disk = site.path().and_then(|path| files.at(path)).is_some_and(|file| !files.is_folder(file));
        let is_shown = match (site.call, error) {
            (_, Some(error)) if INJECTED.contains(&error) => true,
            (Call::Open, Some(libc::ENOENT)) => true,
            (_, Some(_)) | (Call::Close | Call::Send | Call::Recv | Call::Accept | Call::Connect, _) => false,
            (Call::Fsync, _) => true,
            _ => self.threads[thread].has_changed_files || is_on_disk,
        };
        if !is_shown {
            return;
        }
        let failed = |error| CallResult::Failed(table::errno_name(error).unwrap_or("an error").to_owned());
        let target = site.target.to_string();
        // Sites have one name for several calls.
        let (name, subject) = match table::row(self.threads[thread].call_number()).map(|row| row.number) {
            Some(Sysno::sync) => ("sync", ""),
            Some(Sysno::syncfs) => ("syncfs", ""),
            Some(Sysno::fdatasync) => ("fdatasync", target.as_str()),
            Some(Sysno::symlink | Sysno::symlinkat) => ("symlink", target.as_str()),
            _ => (site.call.name(), target.as_str()),
        };
        let call = SystemCall {
            thread: self.threads[thread].id,
            caller: self.caller_name(thread),
            name: name.to_owned(),
            subject: subject.to_owned(),
            arguments: self.arguments_in_words(thread, value.and_then(|value| value.try_into().ok())),
            result: value.map_or(CallResult::Waiting, |_| error.map_or(CallResult::Done, failed)),
        };
        self.world.capture(NodeEvent::Call(call));
        if site.call == Call::Rename
            && let Some(to) = self.second_path(thread)
        {
            let path =
                if to.starts_with('/') { to } else { format!("{}/{to}", folder_of(subject).trim_end_matches('/')) };
            self.world.capture(NodeEvent::Renamed(path));
        }
    }

    /// The second path of a call that renames or links a file, as the program gave it.
    fn second_path(&self, thread: usize) -> Option<String> {
        let [_, second, _, fourth, ..] = self.threads[thread].call_arguments();
        let address = match table::row(self.threads[thread].call_number())?.number {
            Sysno::rename | Sysno::link => second,
            Sysno::renameat | Sysno::renameat2 | Sysno::linkat => fourth,
            _ => return None,
        };
        self.load_path(thread, Ptr(address)).ok()
    }

    /// Nothing for the first thread of the first process.
    fn caller_name(&self, thread: usize) -> String {
        let (process, id) = (self.process(thread), self.threads[thread].id);
        match (self.threads[thread].process, process.id == id) {
            (0, true) => String::new(),
            (0, false) => format!("thread {id}"),
            _ => format!("{}[{id}]", process.name()),
        }
    }

    /// `done` is the result of a call that has succeeded.
    fn arguments_in_words(&self, thread: usize, done: Option<u64>) -> String {
        let [_, second, third, fourth, ..] = self.threads[thread].call_arguments();
        let bytes = |count: u64| one_or_many(count, "byte", "bytes");
        let data = |offset: Option<u64>, is_write: bool| {
            let length = done.unwrap_or(third);
            let data = self.load(thread, Ptr(second), (length as usize).min(SEARCHED)).ok();
            let text = data.filter(|_| is_write || done.is_some()).map(|data| text_in(&data)).unwrap_or_default();
            let of = if length < third { format!(" of {third}") } else { String::new() };
            let at = offset.map(|at| format!(" at offset {at}")).unwrap_or_default();
            format!("{length}{of} {}{at}{text}", bytes(third))
        };
        match table::row(self.threads[thread].call_number()).map(|row| row.number) {
            Some(Sysno::open) => open_flags(second),
            Some(Sysno::openat) => open_flags(third),
            Some(Sysno::truncate | Sysno::ftruncate) => format!("to {second} {}", bytes(second)),
            Some(call @ (Sysno::read | Sysno::write)) => data(None, call == Sysno::write),
            Some(call @ (Sysno::pread64 | Sysno::pwrite64)) => data(Some(fourth), call == Sysno::pwrite64),
            Some(Sysno::readv | Sysno::writev | Sysno::preadv | Sysno::pwritev) => {
                done.map(|length| format!("{length} {}", bytes(length))).unwrap_or_default()
            }
            _ => self.second_path(thread).map(|name| format!("to {name}")).unwrap_or_default(),
        }
    }
}
