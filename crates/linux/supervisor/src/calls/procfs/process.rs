//! The files in the directory of a process or a thread. `proc(5)` has their formats.

use std::fmt::Write;

use super::system::{MOUNT_INFO, MOUNTS};
use super::{Task, first_name};
use crate::abi::{Fd, Ptr, encode_path};
use crate::calls::time::TICK;
use crate::credentials::Credentials;
use crate::guest;
use crate::machine::{INIT, Machine, Process, State};
use crate::object::Kind;
use crate::pages::PAGE;
use crate::root::Root;
use crate::world::World;

pub(super) const FILES: &[&str] = &[
    "auxv",
    "cgroup",
    "cmdline",
    "comm",
    "cpuset",
    "environ",
    "io",
    "limits",
    "loginuid",
    "maps",
    "mountinfo",
    "mounts",
    "oom_score",
    "oom_score_adj",
    "schedstat",
    "smaps",
    "smaps_rollup",
    "stat",
    "statm",
    "status",
    "wchan",
];

/// Names that programs look for, and can do without.
pub(super) const ABSENT: &[&str] =
    &["attr", "clear_refs", "coredump_filter", "ctty", "ns", "numa_maps", "oom_adj", "uid_map", "gid_map"];

/// The size of each process in kB, and how much of it is resident. The real sizes depend on the host.
const SIZE: usize = 100_000;
const RESIDENT: usize = 8_000;

const LIMITS: [(&str, &str); 16] = [
    ("cpu time", "seconds"),
    ("file size", "bytes"),
    ("data size", "bytes"),
    ("stack size", "bytes"),
    ("core file size", "bytes"),
    ("resident set", "bytes"),
    ("processes", "processes"),
    ("open files", "files"),
    ("locked memory", "bytes"),
    ("address space", "bytes"),
    ("file locks", "locks"),
    ("pending signals", "signals"),
    ("msgqueue size", "bytes"),
    ("nice priority", ""),
    ("realtime priority", ""),
    ("realtime timeout", "us"),
];

/// What `stat` and `status` say about any task, also a zombie or `init`.
struct Summary {
    id: u32,
    /// The ids of its process, its parent, its group and its session.
    relatives: [u32; 4],
    name: String,
    state: &'static str,
    threads: usize,
    credentials: Credentials,
}

/// The mappings of a process, without what differs between hosts: the numbers of files, and the simulation's own files.
fn maps(process: &Process, root: &Root) -> String {
    let line = |it: guest::Mapping| {
        let known =
            format!("{:08x}-{:08x} {} {:08x} 00:00 0", it.addresses.start, it.addresses.end, it.rights, it.offset);
        if it.path.is_empty() || it.is_in_memory() {
            format!("{known}\n")
        } else {
            format!("{known:<72} {}\n", root.in_guest(&it.path))
        }
    };
    let mut mappings = guest::mappings(process.real);
    mappings.dedup_by(join);
    mappings.into_iter().filter(|it| it.path != "[vsyscall]").map(line).collect()
}

/// Extends a mapping by the next one, if that continues it. Whether the real kernel joins them depends on its version,
/// and on whether the process comes from a snapshot.
fn join(next: &mut guest::Mapping, first: &mut guest::Mapping) -> bool {
    let follows_in_file =
        first.inode == 0 || first.offset + (first.addresses.end - first.addresses.start) == next.offset;
    let is_alike = (&first.rights, first.inode, &first.path) == (&next.rights, next.inode, &next.path);
    let continues = first.addresses.end == next.addresses.start && is_alike && follows_in_file;
    if continues {
        first.addresses.end = next.addresses.end;
    }
    continues
}

fn limits_file(process: &Process) -> String {
    let mut text = format!("{:<25} {:<20} {:<20} Units\n", "Limit", "Soft Limit", "Hard Limit");
    for (resource, (name, unit)) in (0..).zip(LIMITS) {
        let shown = |limit: u64| if limit == libc::RLIM_INFINITY { "unlimited".to_owned() } else { limit.to_string() };
        let [soft, hard] = process.limit(resource).map(shown);
        let _ = writeln!(text, "Max {name:<21} {soft:<20} {hard:<20} {unit:<10}");
    }
    text
}

impl<W: World> Machine<W> {
    #[cold]
    pub(super) fn task_file(&self, reader: usize, task: Task, path: &str) -> Vec<u8> {
        let running = task.process.map(|process| &self.processes[process]).filter(|it| it.ended.is_none());
        let summary = self.summary(reader, task);
        let text = match first_name(path) {
            ("cmdline", _) if task.process.is_none() => "init\0".to_owned(),
            ("cmdline", _) => return self.strings(task, 0),
            ("environ", _) => return self.strings(task, 1),
            ("auxv", _) => return running.map(|it| it.auxiliary.to_vec()).unwrap_or_default(),
            ("stat", _) => self.stat_file(task, &summary),
            ("status", _) => self.status_file(task, &summary),
            ("comm", _) => summary.name + "\n",
            ("maps", _) => running.map(|it| maps(it, &self.root)).unwrap_or_default(),
            ("limits", _) => limits_file(running.unwrap_or(self.process(reader))),
            ("fdinfo", fd) => running.and_then(|it| self.fdinfo(it, fd)).unwrap_or_default(),
            ("statm", _) => format!("{} {} 0 0 0 0 0\n", SIZE * 1024 / PAGE, RESIDENT * 1024 / PAGE),
            ("smaps_rollup", _) => format!(
                "00400000-7ffffffff000 ---p 00000000 00:00 0 [rollup]\nRss: {RESIDENT} kB\nPss: {RESIDENT} kB\n\
                 Shared_Clean: 0 kB\nShared_Dirty: 0 kB\nPrivate_Clean: 0 kB\nPrivate_Dirty: {RESIDENT} kB\nSwap: 0 kB\n"
            ),
            ("io", _) => {
                let names = ["rchar", "wchar", "syscr", "syscw", "read_bytes", "write_bytes", "cancelled_write_bytes"];
                names.map(|name| format!("{name}: 0\n")).concat()
            }
            (name, _) => match name {
                "cgroup" => "0::/\n",
                "cpuset" => "/\n",
                "loginuid" => "4294967295",
                "mountinfo" => MOUNT_INFO,
                "mounts" => MOUNTS,
                "schedstat" => "0 0 0\n",
                "oom_score" | "oom_score_adj" => "0\n",
                "wchan" => "0",
                _ => "",
            }
            .to_owned(),
        };
        encode_path(&text).into_owned()
    }

    fn summary(&self, reader: usize, Task { process, thread }: Task) -> Summary {
        let Some(index) = process else {
            let (name, credentials) = ("init".to_owned(), Credentials::new([0; 2]));
            return Summary {
                id: INIT,
                relatives: [INIT, 0, INIT, INIT],
                name,
                state: "S (sleeping)",
                threads: 1,
                credentials,
            };
        };
        let (it, own) = (&self.processes[index], thread.map(|thread| &self.threads[thread]));
        let state = match own.map(|thread| thread.state) {
            None => "Z (zombie)",
            Some(_) if it.is_stopped => "T (stopped)",
            Some(State::Blocked(_)) if thread != Some(reader) => "S (sleeping)",
            Some(_) => "R (running)",
        };
        Summary {
            id: own.map_or(it.id, |thread| thread.id),
            relatives: [it.id, self.processes.parent_id(index), it.group, it.session],
            name: own.map_or_else(|| it.name().to_owned(), |thread| crate::abi::decode_path(&thread.inherited.name)),
            state,
            threads: it.threads.len().max(1),
            credentials: own.map_or_else(|| Credentials::new(it.owner), |thread| thread.inherited.credentials.clone()),
        }
    }

    /// The arguments (0) or the environment (1) as they are in memory now. Servers overwrite them with a title.
    fn strings(&self, task: Task, which: usize) -> Vec<u8> {
        let read = |thread: usize| {
            let [from, to] = [which, which + 1].map(|at| self.process(thread).strings[at]);
            self.load(thread, Ptr(from), to.saturating_sub(from) as usize).ok()
        };
        task.thread.and_then(read).unwrap_or_default()
    }

    fn stat_file(
        &self,
        task: Task,
        Summary { id, relatives: [_, parent, group, session], name, state, threads, .. }: &Summary,
    ) -> String {
        let started_at = task.process.map(|process| self.processes[process].started_at);
        let started = started_at.map_or(0, |at| self.boot().saturating_sub(self.now.saturating_sub(at)) / TICK);
        let used = task.process.map_or(0, |process| self.process_time(process) / TICK);
        let nice = task.thread.map_or(0, |thread| self.threads[thread].inherited.nice);
        let (terminal, foreground) = self.terminal_fields(task.process);
        format!(
            "{id} ({name}) {} {parent} {group} {session} {terminal} {foreground} \
             0 0 0 0 0 {used} 0 0 0 {} {nice} {threads} 0 {started} {} {} {} \
             0 0 0 0 0 0 0 0 0 0 0 0 17{}\n",
            &state[..1],
            20 + nice,
            SIZE * 1024,
            RESIDENT * 1024 / PAGE,
            libc::RLIM_INFINITY,
            " 0".repeat(14)
        )
    }

    fn status_file(&self, task: Task, summary: &Summary) -> String {
        let Summary { id, relatives: [process, parent, ..], name, state, threads, credentials: it } = summary;
        let [user, group] =
            [it.user, it.group].map(|ids| format!("{0}\t{1}\t{2}\t{1}", ids.real, ids.effective, ids.saved));
        let groups: String = it.groups.iter().map(|group| format!("{group} ")).collect();
        let owner = task.process.map(|process| &self.processes[process]);
        let handlers = owner.map_or(&[][..], |process| &process.signals.handlers[1..]);
        let set = |is_in: fn(u64) -> bool| {
            handlers.iter().rev().fold(0_u64, |set, &handler| set << 1 | u64::from(is_in(handler)))
        };
        let (ignored, caught) = (set(|handler| handler == 1), set(|handler| handler > 1));
        let blocked = task.thread.map_or(0, |thread| guest::blocked_signals(self.threads[thread].real));
        let processors =
            self.all_processors() & task.thread.map_or(u64::MAX, |it| self.threads[it].inherited.processors);
        let list: Vec<String> =
            (0..64).filter(|number| processors >> number & 1 != 0).map(|it| it.to_string()).collect();
        let mut text = format!(
            "Name:\t{name}\nUmask:\t{:04o}\nState:\t{state}\nTgid:\t{process}\nNgid:\t0\nPid:\t{id}\nPPid:\t{parent}\n\
             TracerPid:\t0\nUid:\t{user}\nGid:\t{group}\nFDSize:\t64\nGroups:\t{groups}\nNSpid:\t{id}\nVmPeak:\t{SIZE} kB\n\
             VmSize:\t{SIZE} kB\nVmLck:\t0 kB\nVmHWM:\t{RESIDENT} kB\nVmRSS:\t{RESIDENT} kB\nRssAnon:\t{RESIDENT} kB\n\
             RssFile:\t0 kB\nRssShmem:\t0 kB\nVmData:\t{RESIDENT} kB\nVmStk:\t132 kB\nVmSwap:\t0 kB\nThreads:\t{threads}\n",
            owner.map_or(0o22, |process| process.umask)
        );
        let [own, all] = [task.thread, None].map(|thread| owner.map_or(0, |it| it.pending.set_of(thread)));
        let signals = [("SigPnd", own), ("ShdPnd", all), ("SigBlk", blocked), ("SigIgn", ignored), ("SigCgt", caught)];
        let capabilities = [
            ("CapInh", it.inheritable),
            ("CapPrm", it.permitted),
            ("CapEff", it.effective),
            ("CapBnd", it.bounding),
            ("CapAmb", it.ambient),
        ];
        signals.iter().chain(&capabilities).for_each(|(name, set)| _ = writeln!(text, "{name}:\t{set:016x}"));
        let _ = write!(
            text,
            "NoNewPrivs:\t{}\nSeccomp:\t0\nCpus_allowed:\t{processors:x}\nCpus_allowed_list:\t{}\nMems_allowed:\t1\n\
             Mems_allowed_list:\t0\nvoluntary_ctxt_switches:\t0\nnonvoluntary_ctxt_switches:\t0\n",
            u8::from(owner.is_some_and(|process| process.has_no_new_privileges)),
            list.join(",")
        );
        text
    }

    fn fdinfo(&self, process: &Process, fd: &str) -> Option<String> {
        let descriptor = process.descriptors.get(&Fd(fd.parse().ok()?))?;
        let position = if let Kind::File(open) = &self.objects[descriptor.object].kind { open.position } else { 0 };
        let flags = self.status_flags(descriptor.object) | if descriptor.closes_on_exec { libc::O_CLOEXEC } else { 0 };
        Some(format!("pos:\t{position}\nflags:\t0{flags:o}\nmnt_id:\t1\n"))
    }
}
