//! Starts a program on its machine.

use seedstorm_kernel::runner::give_up;
use seedstorm_kernel::scenario::ScenarioError;
use seedstorm_supervisor::Machine;

use crate::context::restarts::{Slot, Start};
use crate::launch::program::Program;
use crate::snapshots::loading::{furnish, loaded_machine};
use crate::snapshots::warm_start;
use crate::world::NodeWorld;

/// Starts a program at the time `now`, from the snapshot of a slot if that is possible.
pub(crate) fn start(
    program: &Program,
    mut world: NodeWorld,
    slot: Option<Slot>,
    now: u64,
) -> (Box<Machine<NodeWorld>>, Start) {
    furnish(&mut world, program);
    world.free_orphans();
    (world.processors, world.lag) = (program.processors, 0);
    (world.log.files, world.log.patterns) = (program.logs.clone(), program.facts.clone());
    world.log.begin_program(program.is_of_store);
    world.log.reports_leaders = !program.servers.is_empty();
    world.log.secrets = program.secrets.clone();
    world.log.has_terminal = program.command.container.has_terminal;
    let in_full = Start { at: now, jump: 0, listener: None };
    if program.is_idle {
        let idle = Machine::idle(world, &program.command);
        let mut machine = idle.unwrap_or_else(|why| give_up(ScenarioError::new("", why.to_string())));
        if program.is_plain {
            machine.stop_at_each_call();
        }
        return (Box::new(machine), in_full);
    }
    if let Some((slot, machine)) =
        slot.and_then(|slot| Some((slot, warm_start::start(program, &mut world, slot, now)?)))
    {
        return (Box::new(machine), Start { at: slot.at, jump: now - slot.at, ..in_full });
    }
    let mut machine = loaded_machine(program);
    machine.move_to(world);
    (Box::new(machine), in_full)
}
