//! Answers gdb's questions about a stopped process, and notes how it is to go on. Requests to change it are refused.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::rc::Rc;

use gdbstub::common::{Pid, Signal, Tid};
use gdbstub::target::ext::base::{BaseOps, multithread as threads};
use gdbstub::target::ext::breakpoints::WatchKind;
use gdbstub::target::ext::host_io::{self, HostIoErrno, HostIoError, HostIoOpenFlags, HostIoOpenMode, HostIoResult};
use gdbstub::target::ext::{auxv, breakpoints, exec_file, monitor_cmd, thread_extra_info};
use gdbstub::target::{Target, TargetError, TargetResult};
use gdbstub_arch::x86::X86_64_SSE;
use gdbstub_arch::x86::reg::{X86_64CoreRegs, X86SegmentRegs};
use seedstorm_model::process::computer::DebuggerLink;
use seedstorm_supervisor::{Inferior, InferiorThread, Resume, Watchpoint};

pub(crate) type SharedLink = Rc<RefCell<Box<dyn DebuggerLink>>>;

/// The process of a session.
pub(crate) struct Process {
    pub(crate) inferior: Inferior,
    pub(crate) resume: Resume,
    pub(crate) link: SharedLink,
    /// The content of the files that gdb has opened.
    pub(crate) files: BTreeMap<u32, Vec<u8>>,
}

/// Copies as much as fits from an offset on, and returns its length.
fn copy(from: &[u8], offset: u64, length: usize, to: &mut [u8]) -> usize {
    let rest = from.get(offset as usize..).unwrap_or_default();
    let length = rest.len().min(length).min(to.len());
    to[..length].copy_from_slice(&rest[..length]);
    length
}

impl Process {
    fn thread(&self, id: Tid) -> Option<&InferiorThread> {
        self.inferior.threads().iter().find(|thread| thread.id as usize == id.get())
    }

    /// The text of `/proc/PID/maps`.
    fn maps(&self) -> Vec<u8> {
        let line = |it: seedstorm_supervisor::Mapping| {
            let (addresses, path) = (&it.addresses, self.inferior.path_of(&it));
            format!("{:x}-{:x} {} {:08x} 00:00 0 {path}\n", addresses.start, addresses.end, it.rights, it.offset)
        };
        self.inferior.mappings().into_iter().map(line).collect::<String>().into_bytes()
    }

    fn open_file(&self, fd: u32) -> Result<&Vec<u8>, HostIoError<Infallible>> {
        self.files.get(&fd).ok_or(HostIoError::Errno(HostIoErrno::EBADF))
    }
}

/// Implements the methods by which a target says that it has an extension.
macro_rules! supports {
    ($($method:ident: $operations:ty,)*) => {
        $(fn $method(&mut self) -> Option<$operations> { Some(self) })*
    };
}

impl Target for Process {
    type Arch = X86_64_SSE;
    type Error = Infallible;

    fn base_ops(&mut self) -> BaseOps<'_, X86_64_SSE, Infallible> {
        BaseOps::MultiThread(self)
    }

    fn use_rle(&self) -> bool {
        false
    }

    supports! {
        support_breakpoints: breakpoints::BreakpointsOps<'_, Self>,
        support_monitor_cmd: monitor_cmd::MonitorCmdOps<'_, Self>,
        support_host_io: host_io::HostIoOps<'_, Self>,
        support_exec_file: exec_file::ExecFileOps<'_, Self>,
        support_auxv: auxv::AuxvOps<'_, Self>,
    }
}

impl threads::MultiThreadBase for Process {
    fn read_registers(&mut self, to: &mut X86_64CoreRegs, id: Tid) -> TargetResult<(), Self> {
        let thread = self.thread(id).ok_or(TargetError::NonFatal)?;
        let (r, vectors) = (self.inferior.registers(thread), thread.vector_registers());
        to.regs = [
            r.rax, r.rbx, r.rcx, r.rdx, r.rsi, r.rdi, r.rbp, r.rsp, r.r8, r.r9, r.r10, r.r11, r.r12, r.r13, r.r14,
            r.r15,
        ];
        (to.rip, to.eflags) = (r.rip, r.eflags as u32);
        let [cs, ss, ds, es, fs, gs] = [r.cs, r.ss, r.ds, r.es, r.fs, r.gs].map(|segment| segment as u32);
        to.segments = X86SegmentRegs { cs, ss, ds, es, fs, gs };
        // The layout of `fxsave`.
        let at = |offset: usize| {
            vectors.get(offset..).and_then(|rest| rest.first_chunk().copied()).map_or(0, u128::from_le_bytes)
        };
        (to.fpu.fctrl, to.fpu.fstat, to.mxcsr) = ((at(0) as u16).into(), (at(2) as u16).into(), at(24) as u32);
        to.st = std::array::from_fn(|n| std::array::from_fn(|byte| at(32 + 16 * n).to_le_bytes()[byte]));
        to.xmm = std::array::from_fn(|n| at(160 + 16 * n));
        Ok(())
    }

    fn write_registers(&mut self, _: &X86_64CoreRegs, _: Tid) -> TargetResult<(), Self> {
        Err(TargetError::Errno(libc::EPERM as u8))
    }

    fn read_addrs(&mut self, address: u64, into: &mut [u8], _: Tid) -> TargetResult<usize, Self> {
        Some(self.inferior.read(address, into))
            .filter(|&length| length > 0)
            .ok_or(TargetError::Errno(libc::EFAULT as u8))
    }

    fn write_addrs(&mut self, _: u64, bytes: &[u8], _: Tid) -> TargetResult<(), Self> {
        // gdb writes nothing to find out which packets there are.
        bytes.is_empty().then_some(()).ok_or(TargetError::Errno(libc::EPERM as u8))
    }

    fn list_active_threads(&mut self, each: &mut dyn FnMut(Tid)) -> Result<(), Infallible> {
        self.inferior.threads().iter().filter_map(|thread| Tid::new(thread.id as usize)).for_each(each);
        Ok(())
    }

    supports! {
        support_resume: threads::MultiThreadResumeOps<'_, Self>,
        support_thread_extra_info: thread_extra_info::ThreadExtraInfoOps<'_, Self>,
    }
}

/// Signals are delivered as in the recorded run, whatever gdb asks for.
impl threads::MultiThreadResume for Process {
    fn resume(&mut self) -> Result<(), Infallible> {
        Ok(())
    }

    fn clear_resume_actions(&mut self) -> Result<(), Infallible> {
        (self.resume.step, self.resume.is_exclusive) = (None, false);
        Ok(())
    }

    fn set_resume_action_continue(&mut self, _: Tid, _: Option<Signal>) -> Result<(), Infallible> {
        Ok(())
    }

    supports! {
        support_single_step: threads::MultiThreadSingleStepOps<'_, Self>,
        support_scheduler_locking: threads::MultiThreadSchedulerLockingOps<'_, Self>,
    }
}

impl threads::MultiThreadSingleStep for Process {
    fn set_resume_action_step(&mut self, id: Tid, _: Option<Signal>) -> Result<(), Infallible> {
        self.resume.step = id.get().try_into().ok();
        Ok(())
    }
}

impl threads::MultiThreadSchedulerLocking for Process {
    fn set_resume_action_scheduler_lock(&mut self) -> Result<(), Infallible> {
        self.resume.is_exclusive = true;
        Ok(())
    }
}

impl thread_extra_info::ThreadExtraInfo for Process {
    fn thread_extra_info(&self, id: Tid, to: &mut [u8]) -> Result<usize, Infallible> {
        let name = self.thread(id).map(|thread| thread.name.escape_ascii().to_string()).unwrap_or_default();
        Ok(copy(name.as_bytes(), 0, usize::MAX, to))
    }
}

impl breakpoints::Breakpoints for Process {
    supports! { support_sw_breakpoint: breakpoints::SwBreakpointOps<'_, Self>, support_hw_watchpoint: breakpoints::HwWatchpointOps<'_, Self>, }
}

/// The processor cannot watch only reads, so gdb watches all accesses for `rwatch`.
impl breakpoints::HwWatchpoint for Process {
    fn add_hw_watchpoint(&mut self, address: u64, length: u64, kind: WatchKind) -> TargetResult<bool, Self> {
        let all = &mut self.resume.watchpoints;
        all.push(Watchpoint { address, length, has_reads: kind != WatchKind::Write });
        let fits = kind != WatchKind::Read && Watchpoint::fit(all);
        all.truncate(all.len() - usize::from(!fits));
        Ok(fits)
    }

    fn remove_hw_watchpoint(&mut self, address: u64, length: u64, kind: WatchKind) -> TargetResult<bool, Self> {
        self.resume.watchpoints.retain(|it| *it != Watchpoint { address, length, has_reads: kind != WatchKind::Write });
        Ok(true)
    }
}

impl breakpoints::SwBreakpoint for Process {
    fn add_sw_breakpoint(&mut self, address: u64, _: usize) -> TargetResult<bool, Self> {
        let is_mapped = self.inferior.read(address, &mut [0]) == 1;
        self.resume.breakpoints.extend(is_mapped.then_some(address));
        Ok(is_mapped)
    }

    fn remove_sw_breakpoint(&mut self, address: u64, _: usize) -> TargetResult<bool, Self> {
        self.resume.breakpoints.remove(&address);
        Ok(true)
    }
}

impl monitor_cmd::MonitorCmd for Process {
    fn handle_monitor_cmd(
        &mut self,
        command: &[u8],
        mut out: monitor_cmd::ConsoleOutput<'_>,
    ) -> Result<(), Infallible> {
        let answer = self.link.borrow_mut().monitor(&String::from_utf8_lossy(command), &self.inferior.all_processes());
        out.write_raw(answer.as_bytes());
        Ok(())
    }
}

impl exec_file::ExecFile for Process {
    fn get_exec_file(&self, _: Option<Pid>, offset: u64, length: usize, to: &mut [u8]) -> TargetResult<usize, Self> {
        Ok(copy(self.inferior.executable().as_bytes(), offset, length, to))
    }
}

impl auxv::Auxv for Process {
    fn get_auxv(&self, offset: u64, length: usize, to: &mut [u8]) -> TargetResult<usize, Self> {
        Ok(copy(self.inferior.auxiliary_vector(), offset, length, to))
    }
}

/// gdb reads the program and its libraries from the simulated machine.
impl host_io::HostIo for Process {
    supports! {
        support_open: host_io::HostIoOpenOps<'_, Self>,
        support_close: host_io::HostIoCloseOps<'_, Self>,
        support_pread: host_io::HostIoPreadOps<'_, Self>,
        support_fstat: host_io::HostIoFstatOps<'_, Self>,
    }
}

impl host_io::HostIoOpen for Process {
    fn open(&mut self, path: &[u8], flags: HostIoOpenFlags, _: HostIoOpenMode) -> HostIoResult<u32, Self> {
        if flags.bits() != HostIoOpenFlags::O_RDONLY.bits() {
            return Err(HostIoError::Errno(HostIoErrno::EROFS));
        }
        let path = String::from_utf8_lossy(path);
        let is_maps = path.starts_with("/proc/") && path.ends_with("/maps");
        let content = if is_maps { Some(self.maps()) } else { self.inferior.read_file(&path) };
        let fd = self.files.last_key_value().map_or(1, |(last, _)| last + 1);
        self.files.insert(fd, content.ok_or(HostIoError::Errno(HostIoErrno::ENOENT))?);
        Ok(fd)
    }
}

impl host_io::HostIoClose for Process {
    fn close(&mut self, fd: u32) -> HostIoResult<(), Self> {
        self.files.remove(&fd);
        Ok(())
    }
}

impl host_io::HostIoPread for Process {
    fn pread(&mut self, fd: u32, length: usize, offset: u64, to: &mut [u8]) -> HostIoResult<usize, Self> {
        Ok(copy(self.open_file(fd)?, offset, length, to))
    }
}

impl host_io::HostIoFstat for Process {
    fn fstat(&mut self, fd: u32) -> HostIoResult<host_io::HostIoStat, Self> {
        let (st_size, st_mode) = (self.open_file(fd)?.len() as u64, HostIoOpenMode::S_IFREG | HostIoOpenMode::S_IRUSR);
        let (st_dev, st_ino, st_nlink, st_uid, st_gid, st_rdev) = Default::default();
        let (st_blksize, st_blocks, st_atime, st_mtime, st_ctime) = Default::default();
        Ok(host_io::HostIoStat {
            st_dev,
            st_ino,
            st_mode,
            st_nlink,
            st_uid,
            st_gid,
            st_rdev,
            st_size,
            st_blksize,
            st_blocks,
            st_atime,
            st_mtime,
            st_ctime,
        })
    }
}
