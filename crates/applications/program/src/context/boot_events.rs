//! Keeps the log lines and the system calls of a shared boot, so that a run which is recorded for a report can play
//! the boot back like any other.

use seedstorm_kernel::capture;
use seedstorm_model::process::capture::{NodeEvent, PacketContent};

use crate::context::{BootEvents, RunContext};

/// How much memory the events of one machine may take. Beyond that, a recorded run boots it from scratch.
const MOST_BYTES: u64 = 64 << 20;

/// Whether [`report`] is of use.
pub(crate) fn are_wanted() -> bool {
    capture::is_on() || are_kept()
}

fn are_kept() -> bool {
    RunContext::with(|context| matches!(context.boot_events, BootEvents::Kept(_, ..MOST_BYTES)))
}

/// Reports what the machine whose turn it is has done.
pub(crate) fn report(event: impl FnOnce() -> NodeEvent) {
    if !are_wanted() || RunContext::with(|context| matches!(context.boot_events, BootEvents::Repeated)) {
        return;
    }
    let event = event();
    capture::report(|| event.clone());
    if are_kept() {
        RunContext::with(|context| {
            if let BootEvents::Kept(events, bytes) = &mut context.boot_events {
                *bytes += bytes_of(&event);
                events.push(event);
            }
        });
    }
}

/// Sets what happens to further events. Returns those that were kept until now, and the memory for all events of the
/// boot, unless some are missing.
pub(crate) fn switch_to(next: BootEvents) -> (Vec<NodeEvent>, Option<u64>) {
    match RunContext::with(|context| std::mem::replace(&mut context.boot_events, next)) {
        BootEvents::Kept(events, bytes @ ..MOST_BYTES) => (events, Some(bytes)),
        _ => (Vec::new(), None),
    }
}

/// About how much memory an event takes.
fn bytes_of(event: &NodeEvent) -> u64 {
    let data = match event {
        NodeEvent::Line(line) => line.len(),
        NodeEvent::Sent(_, packet) | NodeEvent::Received(_, packet) => match &packet.content {
            PacketContent::Data(_, data) | PacketContent::Datagram(_, data) => data.len(),
            _ => 0,
        },
        _ => 0,
    };
    256 + data as u64
}
