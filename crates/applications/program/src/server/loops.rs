//! Reports the endless loop of a program to the lifecycle.

use seedstorm_application::event::Event;
use seedstorm_base::time::Time;
use seedstorm_debugger::backtrace;
use seedstorm_kernel::activity;
use seedstorm_model::failure::{LoopSymptom, LoopingProgram};

use super::Server;
use crate::context::RunContext;
use crate::context::loops::Computation;
use crate::facts::log::last_words;

/// How many functions of the stack a finding shows.
const SHOWN_FRAMES: usize = 12;

impl Server {
    /// Returns `false` if the turn has failed for another reason, or if the run has no lifecycle.
    pub(super) fn report_endless_loop(&mut self) -> bool {
        activity::check_cancelled();
        let Some(found) = self.machine.endless_loop() else { return false };
        if !RunContext::with(|context| context.loops.are_reported) || self.state.user_command.is_some() {
            return false;
        }
        self.state.commands.poll(&mut self.machine);
        // Where a thread is when its memory is measured says nothing about the leak.
        let is_leak = matches!(found.symptom, LoopSymptom::LeaksMemory(_));
        let mut stack = if is_leak { Vec::new() } else { backtrace(&found.process, found.thread) };
        stack.truncate(SHOWN_FRAMES);
        let (program, last_output) = (found.process.name().to_owned(), last_words(&self.printed()));
        let event = Event::EndlessLoop(LoopingProgram { program, symptom: found.symptom, stack, last_output });
        self.machine.world.log.facts.push(event.into());
        self.state.is_looping = true;
        true
    }

    /// Whether an endless loop has been reported.
    pub(crate) fn is_looping(&self) -> bool {
        self.state.is_looping
    }

    /// Whether a program is in a loop that may turn out to be endless.
    pub(super) fn may_loop(&self) -> bool {
        self.machine.is_suspected_of_looping() && !self.state.is_stopped
    }

    /// The computation that has exceeded the `compute_limit` or the limit of memory, if any.
    pub(super) fn too_long_computation(&self) -> Option<Computation> {
        let found = self.machine.endless_loop().filter(|found| found.is_timed)?;
        let world = &self.machine.world;
        let (at, is_leak) = (Time(found.at + world.lag), matches!(found.symptom, LoopSymptom::LeaksMemory(_)));
        Some(Computation { node: world.sockets.me(), at, fingerprint: found.fingerprint, is_leak })
    }
}
