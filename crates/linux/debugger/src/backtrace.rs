//! Describes the stack of a stopped thread.

use seedstorm_supervisor::Inferior;

use crate::stack::{Code, Frame, Place, Unwinder};

/// How many frames are shown at most.
const MOST_FRAMES: usize = 64;

/// The lines of one frame, with those of the functions that are inlined in it.
fn describe(unwinder: &Unwinder<'_>, frame: &Frame) -> Vec<String> {
    if unwinder.is_sigreturn(frame.rip()) {
        return vec!["<signal handler called>".to_owned()];
    }
    if Inferior::is_in_vdso(frame.rip()) {
        return vec!["<vdso>".to_owned()];
    }
    let Some(Place { file, module: Some(module), address, .. }) = unwinder.place_of(frame) else {
        return vec![format!("{:#x}", frame.rip())];
    };
    let line = |function| match function {
        (Some(name), Some(line)) => format!("{name} at {line}"),
        (Some(name), None) => format!("{name} in {file}"),
        (None, _) => format!("{file}+{address:#x}"),
    };
    module.functions_at(address).into_iter().map(line).collect()
}

/// The functions on the stack of a thread, from the innermost one on.
#[must_use]
pub fn backtrace(process: &Inferior, thread: u32) -> Vec<String> {
    let code = Code::of(process);
    let unwinder = Unwinder::new(process, &code);
    unwinder.frames_of(thread).flat_map(|frame| describe(&unwinder, &frame)).take(MOST_FRAMES).collect()
}
