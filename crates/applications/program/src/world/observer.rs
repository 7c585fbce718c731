//! Passes what the programs of a node do to its log, its anchors, the reports and the trace of system calls.

use seedstorm_base::rng::content_hash;
use seedstorm_base::time::Time;
use seedstorm_kernel::{activity, logs};
use seedstorm_model::failure::Crash;
use seedstorm_model::process::anchor::Mark;
use seedstorm_model::process::capture::NodeEvent;
use seedstorm_model::process::site::Site;
use seedstorm_suite::hooks::{HookReport, is_surefire_ready};
use seedstorm_supervisor::{CrashSignal, Inferior, Observer};

use super::NodeWorld;
use super::recording::{Step, USES_DATA};
use crate::context::boot_events;
use crate::context::full_disks::FullDisk;
use crate::context::unsupported;
use crate::context::{RecordedCall, RunContext};
use crate::facts::crashes;
use crate::facts::log::Source;

/// With these bytes begins what a program prints for the simulation, in one system call.
pub const REPORT_PREFIX: &[u8] = b"\0seedstorm ";

/// A program has reached a fault point if it prints these bytes, the odds, a space and the point's name. The system
/// call returns 1 if the point is hit, and otherwise 0.
pub const POINT_PREFIX: &[u8] = b"\0maybe ";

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

impl Observer for NodeWorld {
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
        if let Some(recording) = &mut self.recording {
            recording.has_ended = true;
        }
        self.log.anchors.is_due = true;
    }

    fn records_calls(&self) -> bool {
        (self.rules.is_traced && logs::reader().is_some()) || RunContext::with(|context| context.calls.is_some())
    }

    fn record_call(&mut self, now: u64, call: String) {
        let call = self.log.secrets.mask(&call);
        let (me, now) = (self.sockets.me(), now + self.lag);
        if self.rules.is_traced {
            let in_turn = |start: Time| Time((start.0 + now).saturating_sub(self.sockets.now));
            let at = seedstorm_kernel::capture::turn_start().map_or(Time(now), in_turn);
            RunContext::log(at, me, || excerpt(&call, 0));
        }
        RunContext::with(|context| {
            if let Some(calls) = &mut context.calls {
                calls.push(RecordedCall { at: Time(now), text: format!("{me} {call}") });
            }
        });
    }

    fn is_captured(&self) -> bool {
        boot_events::are_wanted() && self.recording.is_none()
    }

    fn capture(&mut self, mut event: NodeEvent) {
        let names = match &mut event {
            NodeEvent::Loopback { processes, .. } => &mut processes[..],
            NodeEvent::ChildExit { name, .. } => std::slice::from_mut(name),
            _ => &mut [],
        };
        for name in names {
            *name = self.log.secrets.mask(name);
        }
        boot_events::report(|| event);
    }

    fn capture_crash(&mut self, process: &Inferior, thread: u32, signal: (i32, Option<u64>)) {
        boot_events::report(|| NodeEvent::FatalSignal(crashes::describe(process, thread, signal)));
    }

    fn locate_crash(&self, process: &Inferior, signals: &[CrashSignal]) -> Option<(CrashSignal, Crash)> {
        seedstorm_debugger::locate_crash(process, signals)
    }

    fn count_work(&self, program: &str, call: Option<&'static str>, amount: u64) {
        activity::count_work((program, &self.name), call, amount);
    }

    fn tolerates(&mut self, program: &str, what: &str) -> bool {
        // Without a context, nothing would report the feature.
        let tolerates = !self.rules.is_strict && RunContext::is_entered();
        if tolerates && self.unsupported.len() < unsupported::MOST {
            self.unsupported.entry(what.to_owned()).or_insert_with(|| program.to_owned());
        }
        tolerates
    }

    fn note_no_space(&mut self, is_in_memory: bool) {
        self.note_obstacle("runs out of space during its start-up");
        self.full_disk = Some(FullDisk::new(&self.name, is_in_memory, self.rules.limits));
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

    fn note_pipe_write(&mut self, bytes: &[u8]) {
        if is_surefire_ready(bytes) {
            self.stop_before_first_test();
        }
    }

    fn follows_tests(&self) -> bool {
        self.runners.follower.is_some()
    }

    fn note_command_output(&mut self, bytes: &[u8]) {
        self.follow_tests(&|reader, now| reader.read_output(bytes, now));
    }

    fn latest_test(&self) -> Option<&std::sync::Arc<str>> {
        self.log.anchors.test.as_ref()
    }

    fn report(&mut self, line: &[u8]) {
        if let Some(report) = HookReport::parse(line) {
            self.add_hook_report(report);
        } else if !self.record(|| Step::Report(line.to_vec())) {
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
