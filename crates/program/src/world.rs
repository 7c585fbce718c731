//! What the programs of a node see of the simulated world, and what they do to it in a turn.

mod recording;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::{RandomSource, RngKey, Seed, Stream, content_hash};
use seedstorm_base::time::{Span, Time};
use seedstorm_kernel::{activity, capture, logs};
use seedstorm_machine::alarm::outgoing;
use seedstorm_machine::faults::ActiveFaults;
use seedstorm_machine::files::{Change, FileId, FileKind, INSTALLED_AT, Last, LostPage, OWNER, Tree, folder_of};
use seedstorm_machine::hosts::Hosts;
use seedstorm_machine::net::{Segment, Sent, Sockets};
use seedstorm_model::process::FaultPoints;
use seedstorm_model::process::anchor::Mark;
use seedstorm_model::process::capture::{NodeEvent, SystemCall};
use seedstorm_model::process::os::Conditions;
use seedstorm_model::process::site::Site;
use seedstorm_supervisor::{COMPUTE_LIMIT, Command, FileLock, Inferior, Limits, Locked, TIMER_SLACK, World};

use crate::crashes;
use crate::log::{Log, Source};
use crate::unsupported::{self, Unsupported};
use crate::volumes::Replica;
pub(crate) use recording::USES_DATA;
use recording::{Recording, Step};

/// What clocks that count from boot show at the start, since programs subtract from it.
pub(crate) const UPTIME: u64 = 3_600_000_000_000;
/// What the wall clock shows at the start: the beginning of 2026.
pub(crate) const START: u64 = 1_767_225_600_000_000_000;

/// With these bytes begins what a program prints for the simulation, in one system call.
pub const REPORT_PREFIX: &[u8] = b"\0seedstorm ";

/// A program has reached a fault point if it prints these bytes, the odds, a space and the point's name. The system
/// call returns 1 if the point is hit, and otherwise 0.
pub const POINT_PREFIX: &[u8] = b"\0maybe ";

/// System calls, each with its time.
pub(crate) type Calls = Vec<(u64, String)>;

thread_local! {
    /// The system calls of a run on this thread, if they are recorded.
    static CALLS: RefCell<Option<Calls>> = const { RefCell::new(None) };
}

/// Records all system calls while `run` runs.
pub(crate) fn recorded(run: impl FnOnce()) -> Calls {
    CALLS.set(Some(Vec::new()));
    run();
    CALLS.take().unwrap_or_default()
}

pub(crate) fn are_calls_recorded() -> bool {
    CALLS.with_borrow(Option::is_some)
}

/// A recorded call or its data, shortened to its start and what is around the character with this index.
pub(crate) fn excerpt(call: &str, around: usize) -> String {
    const SHOWN: usize = 140;
    const START: usize = 40;
    let part = |from: usize, count: usize| call.chars().skip(from).take(count).collect::<String>();
    let from = if around + START > SHOWN { around - START / 2 } else { START };
    let [gap, end] =
        [from > START, call.chars().count() > from + SHOWN - START].map(|is_cut| if is_cut { "…" } else { "" });
    format!("{}{gap}{}{end}", part(0, START), part(from, SHOWN - START))
}

/// What a scenario changes about how the kernel of a machine answers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct KernelRules {
    /// Whether anything that is not supported ends the run.
    pub(crate) is_strict: bool,
    /// The numbers of system calls, each with the result that it always has.
    pub(crate) fixed: Vec<(i64, i64)>,
    pub(crate) compute_limit: Option<Span>,
    pub(crate) timer_slack: Option<Span>,
    pub(crate) limits: Limits,
    /// Whether the reader of logs gets each system call too.
    pub(crate) is_traced: bool,
}

#[derive(Clone)]
pub(crate) struct NodeWorld {
    random: Stream,
    pub(crate) sockets: Sockets,
    files: Tree,
    pub(crate) volumes: Replica,
    /// What was changed in this turn; of a sync, also its number.
    pub(crate) changes: Vec<(Change, Option<u64>)>,
    /// How many changes there have been since the boot.
    file_changes: u64,
    /// The results of syncs.
    synced: BTreeMap<u64, i32>,
    syncs: u64,
    pub(crate) faults: ActiveFaults,
    /// The name of the machine, the names of all machines, and the lines of `/etc/hosts`.
    pub(crate) name: String,
    names: Hosts,
    hosts: String,
    /// How many processors programs see.
    pub(crate) processors: u32,
    pub(crate) log: Log,
    /// What was printed for the simulation.
    pub(crate) reports: Vec<Vec<u8>>,
    /// The fault points of the run, while programs run.
    pub(crate) points: FaultPoints,
    /// Whether a program has reached one.
    pub(crate) has_reached_point: bool,
    /// Whether programs may compute for any time without waiting.
    pub(crate) may_stay_busy: bool,
    pub(crate) rules: KernelRules,
    /// The user and the group that own the files which the machine is given.
    pub(crate) owner: [u32; 2],
    /// Whether the machine has an image, which has all directories that it is given.
    pub(crate) has_image: bool,
    /// What programs have used in this turn although it is not supported.
    pub(crate) unsupported: Unsupported,
    /// What a program has done, if this is the world in which it starts in advance.
    recording: Option<Recording>,
    /// How far the machine's own time is behind, because its program has started in advance.
    pub(crate) lag: u64,
}

impl NodeWorld {
    pub(crate) fn new((me, nodes): (NodeId, u32), seed: u64, files: Tree) -> Self {
        Self {
            random: RngKey::new(Seed(seed)).stream(),
            sockets: Sockets::new(me, nodes),
            files,
            volumes: Replica::default(),
            changes: Vec::new(),
            file_changes: 0,
            synced: BTreeMap::new(),
            syncs: 0,
            faults: ActiveFaults::default(),
            names: Hosts::default(),
            name: String::new(),
            hosts: String::new(),
            processors: 1,
            log: Log::default(),
            reports: Vec::new(),
            points: FaultPoints::default(),
            has_reached_point: false,
            may_stay_busy: false,
            rules: KernelRules::default(),
            owner: [OWNER; 2],
            has_image: false,
            unsupported: Unsupported::new(),
            recording: None,
            lag: 0,
        }
    }

    /// Gives the machine its name, and those of all others.
    pub(crate) fn set_names(&mut self, names: Hosts) {
        (self.name, self.names) = (names.name_of(self.sockets.me()).to_owned(), names);
        self.update_hosts();
    }

    /// Mounts the shared volumes of a program, which have these files. The `private` paths stay its own.
    pub(crate) fn mount(&mut self, command: &Command, private: Vec<String>, volumes: &[Tree]) {
        self.volumes = Replica::new(command, private, volumes, &mut self.files);
    }

    /// What a change in a shared volume is for this machine, if it can see it.
    pub(crate) fn import(&mut self, volume: usize, change: Change) -> Option<Change> {
        self.volumes.import(volume, change, &self.files)
    }

    fn update_hosts(&mut self) {
        let [served, file] = self.names.tables(self.sockets.me(), &self.faults.conditions);
        (self.sockets.hosts, self.hosts) = (Some(served.into()), file);
    }

    /// Begins a turn at this time.
    pub(crate) fn begin_turn(&mut self, now: u64, conditions: &Conditions) {
        self.sockets.begin_turn(now, conditions);
        self.log.anchors.watches.clone_from(&conditions.watches);
        let before = std::mem::replace(&mut self.faults.conditions, conditions.clone());
        if (&before.moves, &before.lookups) != (&conditions.moves, &conditions.lookups) {
            self.update_hosts();
        }
    }

    /// Learns which pages failed syncs have lost. Returns the files that have lost new ones.
    pub(crate) fn lose(&mut self, pages: &[LostPage], now: u64) -> BTreeSet<FileId> {
        self.faults.lose(pages, &self.files, now, self.random.next())
    }

    /// How many bytes its files have.
    pub(crate) fn stored_bytes(&self) -> u64 {
        self.files.held()
    }

    /// Draws from this seed from now on.
    pub(crate) fn reseed(&mut self, seed: u64) {
        self.random = RngKey::new(Seed(seed)).stream();
    }

    /// What the sockets send to other nodes at the end of a turn, and when the node has its next one.
    pub(crate) fn outgoing(&mut self, wakes_at: Option<u64>) -> (Sent, Option<u64>) {
        let now = self.sockets.now;
        outgoing(&mut self.sockets, (now, wakes_at), || self.random.next())
    }

    /// A message has arrived.
    pub(crate) fn receive(&mut self, from: NodeId, segment: Segment) {
        let drawn = self.random();
        self.sockets.receive(from, segment, || drawn);
    }

    /// A sync has finished with this result.
    pub(crate) fn end_sync(&mut self, sync: u64, result: i32) {
        self.synced.insert(sync, result);
    }

    /// Puts a file on the disk. One that is there stays if a program has changed it, or if it has this text.
    pub(crate) fn provide(&mut self, path: &str, text: &str) {
        if let Some(file) = self.files.at(path) {
            let is_untouched = self.files.status(file).is_ok_and(|status| status.times.modified == INSTALLED_AT);
            if !is_untouched || self.files.data.get(&file).is_none_or(|data| data.written() == text.as_bytes()) {
                return;
            }
            self.change(Change::Remove { path: path.to_owned(), time: INSTALLED_AT });
        }
        self.provide_directory(folder_of(path));
        let mode = if self.owner[0] == 0 || self.has_image { 0o644 } else { 0o600 };
        self.install(path, FileKind::File, if text.starts_with("#!") { mode | mode >> 2 & 0o111 } else { mode }, text);
    }

    /// Puts a directory on the disk, with those above it, unless it is there.
    pub(crate) fn provide_directory(&mut self, path: &str) {
        if self.has_image {
            return;
        }
        for end in path.match_indices('/').skip(1).map(|(end, _)| end).chain([path.len()]) {
            let mode = match self.owner[0] {
                0 if ["/tmp", "/var/tmp"].contains(&&path[..end]) => 0o1777,
                // A program that starts as root may become another user, who must still read it.
                0 => 0o755,
                _ => 0o700,
            };
            if self.files.at(&path[..end]).is_none() {
                self.install(&path[..end], FileKind::Folder, mode, "");
            }
        }
    }

    /// Gives the machine an empty directory that every user can write to.
    pub(crate) fn provide_tmpfs(&mut self, path: &str) {
        let (mut found, mut next) = (Vec::from_iter(self.files.at(path).map(|_| path.to_owned())), 0);
        while let Some(directory) = found.get(next).cloned() {
            found.extend(self.files.entries(&directory).map(|(name, _)| format!("{directory}/{name}")));
            next += 1;
        }
        found.into_iter().rev().for_each(|path| self.change(Change::Remove { path, time: INSTALLED_AT }));
        self.provide_directory(folder_of(path));
        self.install(path, FileKind::Folder, 0o1777, "");
    }

    fn install(&mut self, path: &str, kind: FileKind, mode: u32, text: &str) {
        let (path, file, data) = (path.to_owned(), self.files.new_file(), text.as_bytes().into());
        self.change(Change::Install { path, file, kind, mode, owner: self.owner, data, time: INSTALLED_AT });
    }
}

impl World for NodeWorld {
    fn random(&mut self) -> u64 {
        self.random.next()
    }

    fn next_random(&self) -> Option<u64> {
        Some(self.random.clone().next())
    }

    fn sockets(&mut self) -> &mut Sockets {
        &mut self.sockets
    }

    fn files(&self) -> &Tree {
        &self.files
    }

    fn change(&mut self, change: Change) {
        let at = |path| self.files.resolve("", path, Last::Target, |_| true).ok()?.file;
        if let Change::Write { file, data, .. } = &change
            && let Some(index) = self.log.files.iter().position(|path| at(path) == Some(*file))
        {
            self.log.add(Source::File(index), data, (Time(self.sockets.now), self.sockets.me()));
        }
        self.record(|| Step::Change(change.clone()));
        self.file_changes += 1;
        self.files.apply(&change);
        self.faults.note(&change);
        self.changes.extend(self.volumes.export(change).map(|change| (change, None)));
    }

    fn apply_foreign(&mut self, change: Change) {
        self.files.apply(&change);
    }

    fn inode(&self, file: FileId) -> u64 {
        self.volumes.inode(file)
    }

    fn is_foreign(&self, file: FileId) -> bool {
        self.volumes.is_foreign(file)
    }

    fn foreign_locks(&self, on: &Locked) -> Vec<FileLock> {
        self.volumes.foreign_locks(on)
    }

    fn sync(&mut self, sync: Change) -> u64 {
        self.note_obstacle("writes to a file with O_SYNC during its start-up");
        self.syncs += 1;
        self.faults.note(&sync);
        self.changes.push((sync, Some(self.syncs)));
        self.syncs
    }

    fn sync_result(&self, sync: u64) -> Option<i32> {
        self.synced.get(&sync).copied()
    }

    fn is_full(&mut self) -> bool {
        self.faults.check_room().is_err()
    }

    fn faults(&self) -> Option<&ActiveFaults> {
        Some(&self.faults)
    }

    fn evict(&mut self, file: FileId, range: [u64; 2]) -> Vec<Change> {
        self.faults.take_pages(file, range)
    }

    fn node(&self) -> NodeId {
        self.sockets.me()
    }

    fn name(&self) -> &str {
        &self.name
    }

    fn hosts(&self) -> &str {
        &self.hosts
    }

    fn processors(&self) -> u32 {
        self.processors
    }

    fn has_anchors(&self) -> bool {
        self.recording.is_some() || !self.log.anchors.watches.is_empty()
    }

    fn has_anchors_on_streams(&self) -> bool {
        self.log.anchors.watches_streams()
    }

    fn reach_call(&mut self, site: &Site) {
        if !self.record(|| Step::Call(site.clone())) {
            self.log.anchors.reach_call(site, (Time(self.sockets.now), self.sockets.me()));
        }
    }

    fn reach_return(&mut self, site: &Site, has_changed_files: bool) {
        if !self.record(|| Step::Return(site.clone(), has_changed_files)) {
            self.log.anchors.reach_return(site, has_changed_files, (Time(self.sockets.now), self.sockets.me()));
        }
    }

    fn file_changes(&self) -> u64 {
        self.file_changes
    }

    fn take_due_fault(&mut self) -> bool {
        std::mem::take(&mut self.log.anchors.is_due)
    }

    fn is_starting_up(&mut self) -> bool {
        // The check before the previous call has not foreseen that lookup.
        if self.files.has_looked_up_data() {
            self.note_obstacle(USES_DATA);
        }
        self.recording.is_some()
    }

    fn end_start_up(&mut self) {
        self.recording.iter_mut().for_each(|recording| recording.has_ended = true);
        self.log.anchors.is_due = true;
    }

    fn records_calls(&self) -> bool {
        self.rules.is_traced && logs::reader().is_some() || are_calls_recorded()
    }

    fn record_call(&mut self, now: u64, call: String) {
        let (me, now) = (self.sockets.me(), now + self.lag);
        logs::reader()
            .filter(|_| self.rules.is_traced)
            .into_iter()
            .for_each(|read| read(Time(now), me, &excerpt(&call, 0)));
        CALLS.with_borrow_mut(|calls| calls.iter_mut().for_each(|calls| calls.push((now, format!("{me} {call}")))));
    }

    fn is_captured(&self) -> bool {
        capture::is_on() && self.recording.is_none()
    }

    fn capture_call(&mut self, call: SystemCall) {
        capture::report(|| NodeEvent::Call(call));
    }

    fn capture_crash(&mut self, process: &Inferior, thread: u32, signal: (i32, Option<u64>)) {
        capture::report(|| NodeEvent::FatalSignal(crashes::describe(process, thread, signal)));
    }

    fn count_work(&self, program: &str, call: Option<&'static str>, amount: u64) {
        activity::count_work((program, &self.name), call, amount);
    }

    fn may_stay_busy(&self) -> bool {
        self.may_stay_busy
    }

    fn tolerates(&mut self, program: &str, what: &str) -> bool {
        let tolerates = !self.rules.is_strict && unsupported::are_collected();
        if tolerates && self.unsupported.len() < unsupported::MOST {
            self.unsupported.entry(what.to_owned()).or_insert_with(|| program.to_owned());
        }
        tolerates
    }

    fn fixed_result(&self, number: i64) -> Option<i64> {
        self.rules.fixed.iter().find(|&&(fixed, _)| fixed == number).map(|&(_, result)| result)
    }

    fn timer_slack(&self) -> Span {
        self.rules.timer_slack.unwrap_or(TIMER_SLACK)
    }

    fn compute_limit(&self) -> Span {
        self.rules.compute_limit.unwrap_or(COMPUTE_LIMIT)
    }

    fn limits(&self) -> Limits {
        self.rules.limits
    }

    fn is_cancelled(&self) -> bool {
        activity::is_cancelled()
    }

    fn answer(&mut self, printed: &[u8]) -> Option<usize> {
        let (odds, name) = str::from_utf8(printed.strip_prefix(POINT_PREFIX)?).ok()?.split_once(' ')?;
        self.note_obstacle("reaches a fault point during its start-up");
        self.has_reached_point = true;
        Some(self.points.reach(self.sockets.me(), name, odds.parse().ok()?).into())
    }

    fn report(&mut self, line: &[u8]) {
        if !self.record(|| Step::Report(line.to_vec())) {
            self.log.report(line, Time(self.sockets.now));
        }
    }

    fn report_edge(&mut self, edge: u64) {
        if self.record(|| Step::Edge(edge)) {
            return;
        }
        let subject = content_hash(&("edge", edge));
        self.log.anchors.mark(Mark { at: Time(self.sockets.now), subject, value: None });
    }

    fn static_address(&self, ip: Ipv4Addr) -> Ipv4Addr {
        self.names.static_address(ip)
    }

    fn network_address(&self, ip: Ipv4Addr) -> Ipv4Addr {
        self.names.network_address(ip)
    }

    fn print(&mut self, bytes: &[u8]) {
        if self.record(|| Step::Print(bytes.to_vec())) {
            return;
        }
        if let Some(report) = bytes.strip_prefix(REPORT_PREFIX) {
            self.reports.push(report.to_vec());
            return;
        }
        self.log.add(Source::Output, bytes, (Time(self.sockets.now), self.sockets.me()));
    }
}
