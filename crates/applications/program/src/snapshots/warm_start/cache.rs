//! Keeps one snapshot of a start-up for each node and slot.

use seedstorm_base::ids::NodeId;
use seedstorm_machine::files::{Observations, Tree};
use seedstorm_machine::hosts::Hosts;
use seedstorm_supervisor::{Machine, Snapshot};

use crate::context::RunContext;
use crate::context::restarts::Slot;
use crate::context::slowdowns::note_slowdown;
use crate::launch::program::Program;
use crate::snapshots::{self, Kind, Stored};
use crate::world::NodeWorld;

/// After how many misses in a row an entry is replaced.
const MISSES: u32 = 2;

/// What happens if a start-up cannot be copied.
const UNCOPIED: &str = "programs restart without a snapshot";

/// What is known about a start-up.
enum Known {
    /// The program has to start in full.
    Unusable,
    /// It has to run each time.
    Uncopied,
    Copied(Box<Snapshot<NodeWorld>>, u64),
}

struct Entry {
    node: NodeId,
    program: Program,
    slot: Slot,
    /// Besides its files, a program sees the names and the number of all machines.
    hosts: (Hosts, u32),
    observations: Observations,
    known: Known,
    misses: u32,
}

impl Stored for Entry {
    fn kind(&self) -> Kind {
        Kind::StartUp
    }

    fn bytes(&self) -> u64 {
        if let Known::Copied(_, bytes) = self.known { bytes } else { 0 }
    }
}

fn copy(machine: &mut Machine<NodeWorld>) -> Known {
    // Runs use the slots in turn, so a snapshot that replaced another would be replaced before its next use.
    let room = snapshots::room_for(Kind::StartUp);
    let copied = machine.snapshot().and_then(|mut snapshot| {
        snapshot.compress();
        match snapshot.bytes() {
            bytes if bytes > room => {
                Err(format!("the snapshots would take more than {} GiB", Kind::StartUp.most_bytes() >> 30))
            }
            bytes => Ok(Known::Copied(Box::new(snapshot), bytes)),
        }
    });
    copied.inspect_err(|why| note_slowdown(UNCOPIED, why)).unwrap_or(Known::Uncopied)
}

/// The machine after a start-up on these files, if it `fits` the world that it is for. `run` runs the start-up.
pub(super) fn machine(
    (program, world, slot): (&Program, &NodeWorld, Slot),
    files: &Tree,
    run: impl FnOnce() -> (Observations, Option<Machine<NodeWorld>>),
    fits: impl Fn(&NodeWorld) -> bool,
) -> Option<Machine<NodeWorld>> {
    if program.is_plain || program.rules.is_traced || RunContext::with(|context| context.calls.is_some()) {
        return run().1.filter(|machine| fits(&machine.world));
    }
    let (node, hosts) = (world.sockets.me(), world.view_of_cluster());
    let mut entry = snapshots::take(|entry: &Entry| entry.node == node && entry.slot.number == slot.number);
    let is_same =
        |it: &Entry| (it.slot, &it.hosts, &it.program) == (slot, &hosts, program) && it.observations.hold_for(files);
    entry.iter_mut().for_each(|entry| entry.misses = if is_same(entry) { 0 } else { entry.misses + 1 });
    // `None` if the start-up has to run.
    let found = entry.as_mut().filter(|entry| entry.misses == 0).and_then(|entry| match &entry.known {
        Known::Unusable => Some(None),
        Known::Copied(snapshot, _) if !fits(snapshot.world()) => Some(None),
        Known::Copied(snapshot, _) => {
            let restored = snapshot.restore().inspect_err(|why| note_slowdown(UNCOPIED, why));
            restored.inspect_err(|_| entry.misses = MISSES).ok().map(Some)
        }
        Known::Uncopied => None,
    });
    entry.take_if(|entry| entry.misses >= MISSES);
    let machine = found.unwrap_or_else(|| {
        let (observations, mut machine) = run();
        entry.get_or_insert_with(|| {
            let known = machine.as_mut().map_or(Known::Unusable, copy);
            Entry { node, program: program.clone(), slot, hosts, observations, known, misses: 0 }
        });
        machine.filter(|machine| fits(&machine.world))
    });
    if let Some(Err(why)) = entry.map(snapshots::keep) {
        note_slowdown(UNCOPIED, &why);
    }
    machine
}
