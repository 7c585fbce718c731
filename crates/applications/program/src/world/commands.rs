//! The health checks and the tests that run on a machine beside its program.

use std::collections::BTreeMap;

use seedstorm_application::event::{CommandEnd, Event, Task};
use seedstorm_application::secrets::replace_placeholders;
use seedstorm_base::time::{Span, Time};
use seedstorm_machine::files::{FileId, Tree};
use seedstorm_model::failure::TestCase;
use seedstorm_model::process::capture::{NodeEvent, TestSpan};
use seedstorm_suite::{
    Invocation, Reader, Reason, Report, Status, TestProgress, TestResult, hooks, is_runner, selection,
};
use seedstorm_supervisor::{Command, Exit, Helper, Machine, StartError, World};

use crate::context::boot_events;
use crate::facts::log::{Source, last_words, without_colours};
use crate::facts::reports::in_output;
use crate::world::{NodeWorld, RunnerState, START};

/// How many bytes at the end of a command's output are searched for the assertion or error that has failed.
const KEPT: usize = 64 << 10;
/// How many of these are searched for the lines that reports quote.
const QUOTED: usize = 8 << 10;
/// A larger XML file is not read.
const LARGEST_REPORT: u64 = 256 << 20;

#[derive(Clone)]
struct Running {
    id: u32,
    task: Task,
    helper: Helper,
    output: Vec<u8>,
    reader: Box<Reader>,
    is_runner: bool,
    /// When it has started, and what the wall clock showed then.
    since: u64,
    since_on_wall: u64,
    /// The XML files that existed then, with their modification times.
    earlier_reports: BTreeMap<FileId, u64>,
}

/// The commands that have not ended.
#[derive(Clone, Default)]
pub(crate) struct Commands(Vec<Running>);

/// The lines in which the usual test runners say what has failed, or else the last lines. Runners end with a summary.
fn why_failed(output: &str) -> String {
    const STARTS: [&str; 6] = ["E   ", "AssertionError", "--- FAIL: ", "FAIL: ", "ERROR: test", "not ok "];
    const MOST_LINES: usize = 3;
    let says_something = |line: &&str| line.chars().any(char::is_alphanumeric) && in_output(line.as_bytes()).is_none();
    let lines: Vec<&str> = output.lines().filter(says_something).collect();
    let is_failure = |line: &&str| STARTS.iter().any(|start| line.starts_with(start)) || line.contains("_test.go:");
    let failures: Vec<&str> = lines.iter().copied().filter(is_failure).take(MOST_LINES).collect();
    let shortened = |line: &&str| line.chars().take(200).collect::<String>();
    if failures.is_empty() {
        last_words(&lines.join("\n"))
    } else {
        failures.iter().map(|line| shortened(&line.trim())).collect::<Vec<_>>().join("; ")
    }
}

/// The XML files that programs have written, with their modification times. Those of the host are months older than
/// the run, even if its clock has jumped back.
fn written_reports(files: &Tree) -> impl Iterator<Item = (&str, FileId, u64)> {
    const MONTH: Span = Span::secs(30 * 86_400);
    files.names().filter(|(path, _)| Reader::may_be_report(path)).filter_map(|(path, file)| {
        let modified = u64::try_from(files.mode_and_times(file)?.1.modified).ok()?;
        (modified > START - MONTH.0).then_some((path, file, modified))
    })
}

/// Tells the account of a recorded run about the result of one test.
fn capture_result(command: u32, test: &TestResult) {
    if test.status != Status::Skipped {
        let (began, ended, has_failed) = (test.began.map(Time), Some(Time(test.ended)), test.status != Status::Passed);
        boot_events::report(|| {
            let (name, place) = (Some(test.name.clone()), test.reason.place_in_test().to_owned());
            NodeEvent::Test(TestSpan { command, name, began, ended, has_failed, place })
        });
    }
}

/// The same for the start of a test command, or for its end.
fn capture_command(command: u32, began: u64, ended: Option<Time>, has_failed: bool) {
    boot_events::report(|| {
        NodeEvent::Test(TestSpan {
            command,
            name: None,
            began: Some(Time(began)),
            ended,
            has_failed,
            place: String::new(),
        })
    });
}

impl Running {
    /// Passes on what it has printed. Returns how it has ended, if it has.
    fn poll(&mut self, machine: &mut Machine<NodeWorld>) -> Option<Exit> {
        let (printed, exit) = machine.poll_command(self.helper);
        let boundaries = self.reader.boundaries();
        let world = &mut machine.world;
        if world.runners.reports_progress && matches!(self.task, Task::Suite(_)) {
            self.reader.follow_progress();
        }
        for report in world.runners.reports.extract_if(.., |report| report.command == self.id) {
            self.reader.read_hook(report, world.sockets.now);
        }
        if self.task != Task::Healthcheck && !printed.is_empty() {
            world.log.add(Source::Command(self.id), &printed, (Time(world.sockets.now), world.sockets.me()));
            self.reader.read_output(&printed, world.sockets.now);
        }
        let progress = self.reader.take_progress(&|text| world.log.secrets.mask(text));
        for change in &progress {
            if let TestProgress::Ended(test) = change {
                capture_result(self.id, test);
            }
        }
        if !progress.is_empty() {
            world.log.facts.push(Event::TestProgress(progress).into());
        }
        if world.runners.state == RunnerState::Ready(self.id) {
            // A script may have run the tests of another runner first.
            if self.reader.has_begun() {
                world.runners.state = RunnerState::Running;
            } else {
                world.runners.state = RunnerState::Suspended;
                world.log.facts.push(Event::SuiteReady(self.id).into());
            }
        }
        machine.refill_allowance(self.reader.boundaries().saturating_sub(boundaries));
        self.output.extend(printed);
        self.output.drain(..self.output.len().saturating_sub(KEPT));
        exit
    }

    /// The results of its tests, with those in the XML files that have been written since it started.
    fn take_results(&mut self, exit: Option<Exit>, world: &NodeWorld) -> Report {
        let code = if let Some(Exit::Code(code)) = exit { Some(code) } else { None };
        let (is_suite, has_failed) = (matches!(self.task, Task::Suite(_)), exit.is_some() && code != Some(0));
        let invocation = Invocation { is_suite, is_runner: self.is_runner, has_failed, code };
        let (files, now) = (world.files(), world.sockets.now);
        for (path, file, modified) in written_reports(files) {
            if self.earlier_reports.get(&file) != Some(&modified)
                && let Some(data) = files.data.get(&file).filter(|data| data.len() <= LARGEST_REPORT)
            {
                let written = self.since.saturating_add(modified.saturating_sub(self.since_on_wall));
                self.reader.read_file(path, &data.written(), now.min(written), code == Some(0));
            }
        }
        std::mem::take(&mut *self.reader).finish(now, invocation, &|text| world.log.secrets.mask(text))
    }

    fn report_end(&mut self, exit: Option<Exit>, machine: &mut Machine<NodeWorld>) {
        let crash = exit.and(machine.crash_of(self.helper)).cloned().map(Box::new);
        let world = &mut machine.world;
        if self.task == Task::Suite(0) {
            world.runners.state = RunnerState::Running;
        }
        let tests = Box::new(if self.task.is_test() { self.take_results(exit, world) } else { Report::default() });
        world.log.close_line(Source::Command(self.id), (Time(world.sockets.now), world.sockets.me()));
        if self.task.is_test() {
            tests.tests.iter().for_each(|test| capture_result(self.id, test));
            capture_command(self.id, self.since, Some(Time(world.sockets.now)), exit != Some(Exit::Code(0)));
        }
        let end = &self.output[self.output.len().saturating_sub(QUOTED)..];
        // The output of a health check is not in the log.
        let lines = end.split(|&byte| byte == b'\n').filter(|_| self.task == Task::Healthcheck);
        lines.filter_map(in_output).for_each(|report| world.log.report(report, Time(world.sockets.now)));
        let mut report = CommandEnd { id: self.id, exit, crash, tests, ..CommandEnd::default() };
        if exit != Some(Exit::Code(0)) {
            report.last_output = why_failed(&world.log.secrets.mask(&String::from_utf8_lossy(&without_colours(end))));
            let masked = world.log.secrets.mask(&String::from_utf8_lossy(&self.output));
            report.error = Reason::of_output(&masked);
            if exit.is_some() && matches!(self.task, Task::Test(_)) {
                // A test's name cannot have brackets. In a message, a word with a digit counts as a value.
                report.case = TestCase::in_output(&replace_placeholders(&masked, &mut |_| Some("secret0".to_owned())));
            }
        } else if matches!(self.task, Task::Membership(..)) {
            let output = world.log.secrets.mask(&String::from_utf8_lossy(end));
            output.trim().lines().next_back().unwrap_or_default().clone_into(&mut report.last_output);
        }
        world.log.facts.push(Event::CommandEnded(report).into());
    }
}

impl Commands {
    pub(crate) fn start(
        &mut self,
        (id, task): (u32, Task),
        (command, selected): (&Command, Option<&selection::Selection>),
        since_on_wall: u64,
        machine: &mut Machine<NodeWorld>,
    ) -> Result<(), StartError> {
        let mut command = command.clone();
        if let Some(selected) = selected {
            selection::add_filters(selected, &command.program, &mut command.args, &mut command.env);
        }
        if matches!(task, Task::Suite(_)) || selected.is_some() {
            machine.world.provide_hooks(selected.unwrap_or(&selection::Selection::default()));
            hooks::add_variables(
                &mut command.env,
                id,
                command.container.working_directory.as_deref().unwrap_or("/root"),
            );
        }
        let helper = machine.start_command(&command)?;
        if task == Task::Healthcheck {
            machine.mark_as_probe(helper);
        }
        let since = machine.world.sockets.now;
        let mut earlier_reports = BTreeMap::new();
        if task.is_test() {
            capture_command(id, since, None, false);
            earlier_reports.extend(written_reports(machine.world.files()).map(|(_, file, modified)| (file, modified)));
        }
        let words: Vec<&str> = std::iter::once(&command.program).chain(&command.args).map(String::as_str).collect();
        self.0.push(Running {
            id,
            task,
            helper,
            output: Vec::new(),
            reader: Box::default(),
            is_runner: is_runner(&words),
            since,
            since_on_wall,
            earlier_reports,
        });
        Ok(())
    }

    /// A reader that knows what the running test command has reported so far, if there is one.
    pub(crate) fn copy_of_reader(&self) -> Box<Reader> {
        self.0.iter().find(|it| it.task != Task::Healthcheck).map(|it| it.reader.clone()).unwrap_or_default()
    }

    /// Reports those that have ended in this turn.
    pub(crate) fn poll(&mut self, machine: &mut Machine<NodeWorld>) {
        self.0.retain_mut(|it| it.poll(machine).inspect(|&exit| it.report_end(Some(exit), machine)).is_none());
        // Processes may outlive their command.
        machine.world.runners.reports.clear();
    }

    /// Kills the one with this number, or all, and reports that.
    pub(crate) fn kill(&mut self, id: Option<u32>, machine: &mut Machine<NodeWorld>) {
        for mut it in self.0.extract_if(.., |it| id.is_none_or(|id| id == it.id)) {
            machine.stop_helper(it.helper);
            it.report_end(None, machine);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_failure_of_a_test_is_found_before_its_summary() {
        let unittest =
            "F\n=====\nFAIL: test_a\n-----\nTraceback\nAssertionError: 1 != 2\n\n-----\nRan 1 test\n\nFAILED";
        assert_eq!(why_failed(unittest), "FAIL: test_a; AssertionError: 1 != 2");
        let go = "--- FAIL: TestA (0.00s)\n    a_test.go:3: no order\nFAIL\nFAIL\tshop\t0.1s";
        assert_eq!(why_failed(go), "--- FAIL: TestA (0.00s); a_test.go:3: no order");
        assert_eq!(why_failed("a\n---\n{\"seedstorm\": {\"ready\": true}}\nb"), "a; b");
    }
}
