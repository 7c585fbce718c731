//! The health checks and the tests that run on a machine beside its program.

use seedstorm_base::time::Time;
use seedstorm_supervisor::{Command, Exit, Helper, Machine, StartError};

use crate::event::{Event, Task};
use crate::log::{Source, last_words};
use crate::reports::in_output;
use crate::world::NodeWorld;

/// How many bytes at the end of a command's output are kept.
const KEPT: usize = 8 << 10;

#[derive(Clone)]
struct Running {
    id: u32,
    task: Task,
    helper: Helper,
    output: Vec<u8>,
}

/// The commands that have not ended.
#[derive(Clone, Default)]
pub(crate) struct Commands(Vec<Running>);

impl Running {
    /// Passes on what it has printed. Returns how it has ended, if it has.
    fn poll(&mut self, machine: &mut Machine<NodeWorld>) -> Option<Exit> {
        let (printed, exit) = machine.poll_command(self.helper);
        let world = &mut machine.world;
        if self.task != Task::Healthcheck && !printed.is_empty() {
            world.log.add(Source::Command(self.id), &printed, (Time(world.sockets.now), world.sockets.me()));
        }
        self.output.extend(printed);
        self.output.drain(..self.output.len().saturating_sub(KEPT));
        exit
    }

    fn report_end(&self, exit: Option<Exit>, world: &mut NodeWorld) {
        world.log.close_line(Source::Command(self.id), (Time(world.sockets.now), world.sockets.me()));
        let output = if exit == Some(Exit::Code(0)) { &[] } else { &self.output[..] };
        let output = String::from_utf8_lossy(output);
        let lines: Vec<&str> = output.lines().filter(|line| in_output(line.as_bytes()).is_none()).collect();
        world.log.facts.push(Event::CommandEnded(self.id, exit, last_words(&lines.join("\n"))).into());
    }
}

impl Commands {
    pub(crate) fn start(
        &mut self,
        (id, task): (u32, Task),
        command: &Command,
        machine: &mut Machine<NodeWorld>,
    ) -> Result<(), StartError> {
        self.0.push(Running { id, task, helper: machine.start_command(command)?, output: Vec::new() });
        Ok(())
    }

    /// Reports those that have ended in this turn.
    pub(crate) fn poll(&mut self, machine: &mut Machine<NodeWorld>) {
        self.0
            .retain_mut(|it| it.poll(machine).inspect(|&exit| it.report_end(Some(exit), &mut machine.world)).is_none());
    }

    /// Kills the one with this number, or all, and reports that.
    pub(crate) fn kill(&mut self, id: Option<u32>, machine: &mut Machine<NodeWorld>) {
        for it in self.0.extract_if(.., |it| id.is_none_or(|id| id == it.id)) {
            machine.stop_helper(it.helper);
            it.report_end(None, &mut machine.world);
        }
    }
}
