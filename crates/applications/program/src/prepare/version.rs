//! Which version of a program is installed.

use std::fs;

use seedstorm_base::ids::NodeId;
use seedstorm_machine::files::Tree;
use seedstorm_supervisor::{Clocks, Command, Exit, Machine};

use crate::world::NodeWorld;

/// How many turns a program may take to tell its version.
const TURNS: u64 = 1_000;

/// What the program says about its version, on a machine of its own, and what tells its file from others.
pub(crate) fn version_of(command: &Command) -> Option<String> {
    // The digest of an image says more.
    let path = command.find().ok().filter(|_| command.container.image.is_none())?;
    // FNV-1a (Fowler, Noll and Vo, 1991).
    let hash = |hash: u64, byte: &u8| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
    let hash = fs::read(&path).ok()?.iter().fold(0xcbf2_9ce4_8422_2325, hash);
    let name = path.file_name()?.to_string_lossy().into_owned();
    let said = said_by(&Command { args: vec!["--version".to_owned()], ..command.clone() }).unwrap_or(name);
    Some(format!("{said} ({hash:016x})"))
}

/// The first line that a program prints before it ends well.
fn said_by(command: &Command) -> Option<String> {
    let mut machine = Machine::start(NodeWorld::new((NodeId(0), 1), 0, Tree::default()), command).ok()?;
    let mut now = 0;
    for _ in 0..TURNS {
        now = machine.turn(now, Clocks { wall: now, boot: now }).ok()?.unwrap_or(now);
        if let Some(how) = machine.ended() {
            let line = machine.world.log.end().lines().next().map(|line| line.trim().to_owned());
            return line.filter(|line| !line.is_empty() && how == Exit::Code(0));
        }
    }
    None
}
