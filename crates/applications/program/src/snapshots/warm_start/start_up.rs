//! Runs the start-up of a program in advance.

use seedstorm_base::time::Span;
use seedstorm_kernel::activity;
use seedstorm_kernel::runner::give_up;
use seedstorm_kernel::scenario::ScenarioError;
use seedstorm_machine::files::{Observations, Tree};
use seedstorm_model::process::os::Conditions;
use seedstorm_supervisor::{Clocks, Machine, World};

use crate::context::restarts::Slot;
use crate::context::slowdowns::note_slowdown;
use crate::launch::program::Program;
use crate::snapshots::loading::loaded_machine;
use crate::world::{NodeWorld, START, UPTIME, USES_DATA};

/// A start-up also ends when all of its threads wait for longer than this.
const LONGEST_WAIT: Span = Span::ms(20);
/// It ends at the latest after this time.
const LONGEST: Span = Span::secs(1);
/// With fewer system calls than this, a start-up is cheaper than a snapshot.
const FEWEST_CALLS: u64 = 500;

/// Runs a start-up in a world with a preview of these files. Returns what it has seen of them, and its machine unless
/// the program has to start in full.
pub(super) fn run(
    program: &Program,
    world: NodeWorld,
    slot: Slot,
    files: &Tree,
) -> (Observations, Option<Machine<NodeWorld>>) {
    let (mut machine, mut now) = (loaded_machine(program), slot.at);
    machine.move_to(world);
    let is_usable = loop {
        machine.world.begin_turn(now, &Conditions::default());
        machine.world.sockets.resend();
        let clocks = Clocks { wall: START + program.date_offset + now, boot: UPTIME + now };
        let wakes_at = machine.turn(now, clocks).unwrap_or_else(|why| {
            activity::check_cancelled();
            give_up(ScenarioError::new("", format!("on {}, {why}", machine.world.name)))
        });
        let ((sent, next), recording) = (machine.world.outgoing(wakes_at), machine.world.recording());
        let is_long = machine.calls().iter().sum::<u64>() >= FEWEST_CALLS;
        let obstacles = [
            (machine.ended().is_some(), "exits during its start-up"),
            (!sent.is_empty(), "uses the network at a point that cannot be predicted"),
            (!recording.has_ended && machine.world.files().has_looked_up_data(), USES_DATA),
        ];
        if let Some(why) = recording.obstacle.or(obstacles.iter().find(|it| it.0).map(|it| it.1)) {
            is_long.then(|| note_slowdown("programs restart in full", &format!("{} {why}", program.command.program)));
            break false;
        }
        match next.filter(|&next| !recording.has_ended && next <= (now + LONGEST_WAIT.0).min(slot.at + LONGEST.0)) {
            Some(next) => now = now.max(next),
            None => break is_long,
        }
    };
    (machine.world.files().observations(files), is_usable.then_some(machine))
}
