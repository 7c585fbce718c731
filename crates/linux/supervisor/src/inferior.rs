//! A stopped process as a debugger sees it: its threads, its memory and its files. Nothing here changes it.

use std::cell::OnceCell;
use std::fs::{self, File};
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::rc::Rc;

use libc::{pid_t, user_regs_struct};
use seedstorm_machine::files::{Last, Mounted, Tree};

use crate::abi::u64_at;
use crate::cpu::sites::{CPUID, REPLACEMENT};
use crate::guest::{self, Mapping};
use crate::pages::{PAGE, Pages};
use crate::root::{Entry, Root};
use crate::syscall_patch::Patches;

/// A process of which no thread runs.
#[derive(Clone)]
pub struct Inferior {
    pub(crate) program: Rc<LoadedProgram>,
    pub(crate) threads: Vec<InferiorThread>,
    /// All running processes of its machine.
    pub(crate) processes: Vec<RunningProcess>,
}

/// A process with the place of its command line.
#[derive(Clone)]
pub(crate) struct RunningProcess {
    pub(crate) id: u32,
    pub(crate) real: pid_t,
    pub(crate) arguments: Range<u64>,
}

impl RunningProcess {
    /// Its id, and the start of its command line.
    pub(crate) fn describe(&self) -> (u32, String) {
        let mut words = vec![0; self.arguments.end.saturating_sub(self.arguments.start).min(200) as usize];
        guest::read(self.real, self.arguments.start, &mut words);
        (self.id, String::from_utf8_lossy(&words).replace('\0', " ").trim().to_owned())
    }
}

/// What stays the same until a process executes another program.
pub(crate) struct LoadedProgram {
    pub(crate) real: pid_t,
    pub(crate) id: u32,
    pub(crate) name: String,
    pub(crate) executable: String,
    pub(crate) auxiliary: Rc<[u8]>,
    pub(crate) root: Root,
    pub(crate) files: Tree,
    pub(crate) patches: Patches,
    /// The program headers as the file has them, once they are needed.
    pub(crate) headers: OnceCell<Vec<u8>>,
}

/// A thread of a stopped process.
#[derive(Clone)]
pub struct InferiorThread {
    /// Its id in the simulation.
    pub id: u32,
    /// Its name.
    pub name: Vec<u8>,
    pub(crate) real: pid_t,
    /// Its registers, if it is in a system call. The real ones may be those of a call that the supervisor has injected.
    pub(crate) in_call: Option<user_regs_struct>,
}

/// A signal by which programs crash, as one thread has got it. The program may have handled it.
#[derive(Clone, Copy, Debug)]
pub struct CrashSignal {
    /// The id of the thread.
    pub thread: u32,
    /// The number of the signal.
    pub signal: i32,
    /// Whether an instruction has caused it. Otherwise the thread has sent it to itself.
    pub is_fault: bool,
    /// The address of a bad memory access.
    pub address: Option<u64>,
    /// The instruction pointer that it has interrupted.
    pub rip: u64,
    /// The stack pointer at that instruction.
    pub rsp: u64,
    /// The virtual time, in nanoseconds.
    pub at: u64,
}

impl InferiorThread {
    /// Its registers for floating point and vectors, as `xsave` lays them out.
    #[must_use]
    pub fn vector_registers(&self) -> Vec<u8> {
        guest::vector_registers(self.real)
    }
}

impl Inferior {
    /// Whether an address is in the code that the supervisor gives each process, such as that of the clocks.
    #[must_use]
    pub fn is_in_vdso(address: u64) -> bool {
        Pages::contain(address)
    }

    /// Its id in the simulation.
    #[must_use]
    pub fn id(&self) -> u32 {
        self.program.id
    }

    /// The name of its program.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.program.name
    }

    /// The path of its executable in its machine.
    #[must_use]
    pub fn executable(&self) -> &str {
        &self.program.executable
    }

    /// Its auxiliary vector.
    #[must_use]
    pub fn auxiliary_vector(&self) -> &[u8] {
        &self.program.auxiliary
    }

    /// Its threads, the oldest first.
    #[must_use]
    pub fn threads(&self) -> &[InferiorThread] {
        &self.threads
    }

    /// The id and the command line of each running process of its machine, the oldest first.
    #[must_use]
    pub fn all_processes(&self) -> Vec<(u32, String)> {
        self.processes.iter().map(RunningProcess::describe).collect()
    }

    /// The general registers of a thread. One that is in a patched system call is shown at the original instruction.
    #[must_use]
    pub fn registers(&self, thread: &InferiorThread) -> user_regs_struct {
        let mut registers = thread.in_call.unwrap_or_else(|| guest::registers(thread.real));
        self.program.patches.restore(&mut registers);
        registers
    }

    /// The first thread may have exited, and then has no memory.
    fn real(&self) -> pid_t {
        self.threads.first().map_or(self.program.real, |thread| thread.real)
    }

    /// Reads as much of its memory as is mapped from an address on, without the supervisor's patches. Returns the
    /// number of bytes.
    pub fn read(&self, address: u64, into: &mut [u8]) -> usize {
        let length = guest::read(self.real(), address, into);
        let bytes = &mut into[..length];
        self.program.patches.hide(self.real(), address, bytes);
        self.restore_headers(address, bytes);
        if crate::cpu::can_fault() || memchr::memmem::find(bytes, &REPLACEMENT).is_none() {
            return length;
        }
        for mapping in self.mappings().iter().filter(|it| it.rights.contains('x') && it.addresses.contains(&address)) {
            for (offset, code) in self.program.root.cpuid_patches(&self.path_of(mapping)).iter() {
                let at = (mapping.addresses.start + offset).wrapping_sub(mapping.offset + address) as usize;
                let part = bytes.get_mut(at..at.saturating_add(CPUID.len())).filter(|_| *code == REPLACEMENT);
                part.into_iter().for_each(|part| part.copy_from_slice(&CPUID));
            }
        }
        length
    }

    /// A program of an image runs from a copy that names another dynamic loader. gdb finds the program in memory only
    /// if its headers there equal those of the file.
    fn restore_headers(&self, address: u64, bytes: &mut [u8]) {
        const HEADER: u64 = 56;
        let entries = || self.program.auxiliary.chunks_exact(16);
        let value = |kind: u64| entries().find(|it| u64_at(it, 0) == kind).map_or(0, |it| u64_at(it, 8));
        let (start, length) = (value(libc::AT_PHDR), value(libc::AT_PHNUM) * HEADER);
        if address >= start + length || address + bytes.len() as u64 <= start {
            return;
        }
        let headers = self.program.headers.get_or_init(|| {
            let file = self.read_file(self.executable()).filter(|file| file.len() >= 64 && crate::elf::is_native(file));
            let headers = file.as_ref().and_then(|file| file.get(u64_at(file, 32) as usize..)?.get(..length as usize));
            headers.unwrap_or_default().to_vec()
        });
        for (at, &byte) in (start..).zip(headers) {
            bytes.get_mut(at.wrapping_sub(address) as usize).into_iter().for_each(|place| *place = byte);
        }
    }

    /// All that it has mapped. The paths are those of the host.
    #[must_use]
    pub fn mappings(&self) -> Vec<Mapping> {
        guest::mappings(self.real())
    }

    /// Whether a mapping is of its executable.
    fn is_executable(&self, mapping: &Mapping) -> bool {
        use std::os::unix::fs::MetadataExt;
        fs::metadata(format!("/proc/{}/exe", self.real())).is_ok_and(|status| status.ino() == mapping.inode)
    }

    /// The path of a mapped file in its machine.
    #[must_use]
    pub fn path_of(&self, mapping: &Mapping) -> String {
        if self.is_executable(mapping) {
            self.executable().to_owned()
        } else {
            self.program.root.in_guest(&mapping.path)
        }
    }

    /// The path of a mapped file on the host, if it is there.
    #[must_use]
    pub fn host_path_of(&self, mapping: &Mapping) -> Option<String> {
        let path = match mapping.is_in_memory() {
            true if self.is_executable(mapping) => self.program.root.clone().host_path(self.executable()),
            true => return None,
            false => mapping.path.clone(),
        };
        Some(path).filter(|path| path.starts_with('/') && fs::metadata(path).is_ok())
    }

    /// The content of a mapped file.
    #[must_use]
    pub fn content_of(&self, mapping: &Mapping) -> Option<Vec<u8>> {
        let own = self.is_executable(mapping).then(|| format!("/proc/{}/exe", self.real()));
        fs::read(own.or_else(|| self.host_path_of(mapping))?).ok()
    }

    /// The content of a file of its machine.
    #[must_use]
    pub fn read_file(&self, path: &str) -> Option<Vec<u8>> {
        let LoadedProgram { root, files, .. } = &*self.program;
        let mounted = |path: &str| match root.entry(path) {
            Some(Entry::Symlink { target, .. }) => Mounted::Symlink(target),
            Some(Entry::File { .. }) => Mounted::File,
            Some(Entry::Directory { .. }) => Mounted::Folder,
            None if root.is_own_directory(path) => Mounted::Folder,
            None => Mounted::Absent,
        };
        let found = files.resolve_as(crate::credentials::superuser(), "/", path, Last::Target, &mounted).ok()?;
        match found.file {
            Some(file) => files.data.get(&file).map(seedstorm_machine::files::Data::written),
            None => matches!(root.entry(&found.path)?, Entry::File { .. }).then(|| root.read(&found.path).ok())?,
        }
    }

    /// The addresses of the pages in a range that it has touched. Programs map much more than they use.
    #[must_use]
    pub fn touched_pages(&self, addresses: Range<u64>) -> Vec<u64> {
        /// The bits of `/proc/*/pagemap` for a page that is present or swapped.
        const USED: u64 = 3 << 62;
        const AT_ONCE: u64 = 1 << 16;
        let Ok(map) = File::open(format!("/proc/{}/pagemap", self.real())) else {
            return addresses.step_by(PAGE).collect();
        };
        let (pages, mut found) = (addresses.start / PAGE as u64..addresses.end / PAGE as u64, Vec::new());
        for first in pages.clone().step_by(AT_ONCE as usize) {
            let mut entries = vec![0; (pages.end - first).min(AT_ONCE) as usize * 8];
            let length = map.read_at(&mut entries, first * 8).unwrap_or(0);
            let used = (first..).zip(entries[..length].chunks_exact(8)).filter(|(_, it)| u64_at(it, 0) & USED != 0);
            found.extend(used.map(|(page, _)| page * PAGE as u64));
        }
        found
    }
}
