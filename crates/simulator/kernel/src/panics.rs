//! Catches panics in protocols. A panic ends only its own run, and becomes that run's failure.

use std::any::Any;
use std::cell::{Cell, RefCell};
use std::panic::{self, AssertUnwindSafe, PanicHookInfo};
use std::sync::Once;

use seedstorm_model::property::Evidence;

use crate::scenario::ScenarioError;

thread_local! {
    /// The last panic that this thread caught.
    static LAST_PANIC: RefCell<Option<CaughtPanic>> = const { RefCell::new(None) };
    static MODE: Cell<Mode> = const { Cell::new(Mode::Uncaught) };
}

/// What happens when this thread panics.
#[derive(Clone, Copy, PartialEq)]
enum Mode {
    /// The panic is only printed, because it is not caught here.
    Uncaught,
    /// The panic is recorded.
    Record,
    /// The panic is recorded and printed.
    RecordAndPrint,
}

/// A caught panic.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CaughtPanic {
    /// What it says.
    pub message: String,
    /// The place in the source, `src/raft.rs:10:5`.
    pub place: String,
    /// What it was raised with, if by [`fail`].
    raised: Option<Evidence>,
    /// Why the run says nothing, if it was ended by [`give_up`].
    pub(crate) given_up: Option<ScenarioError>,
}

impl CaughtPanic {
    /// The panic as the evidence of a violation.
    pub fn evidence(&self) -> Evidence {
        if let Some(evidence) = &self.raised {
            return evidence.clone();
        }
        let mut evidence = Evidence::new(&format!("panicked at {}", self.place));
        evidence.values.push(("message".to_owned(), self.message.clone()));
        evidence
    }
}

/// Runs `act` and catches a panic without printing it. Panics of other threads are still printed.
pub fn catch_panic<T>(act: impl FnOnce() -> T) -> Result<T, CaughtPanic> {
    in_mode(Mode::Record, act)
}

/// Runs `act` and catches a panic, which is also printed, with its backtrace if `RUST_BACKTRACE` is set.
pub fn catch_and_print_panic<T>(act: impl FnOnce() -> T) -> Result<T, CaughtPanic> {
    in_mode(Mode::RecordAndPrint, act)
}

fn in_mode<T>(mode: Mode, act: impl FnOnce() -> T) -> Result<T, CaughtPanic> {
    let outer = set_mode(mode);
    // Unwind safety does not matter: after a panic the state of the run is only read, and the run does not continue.
    let result = panic::catch_unwind(AssertUnwindSafe(act));
    set_mode(outer);
    result.map_err(caught)
}

/// Sets what happens when this thread panics, and returns the previous mode.
fn set_mode(mode: Mode) -> Mode {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let before = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            if MODE.get() != Mode::Uncaught {
                record_panic(info);
            }
            if MODE.get() != Mode::Record {
                before(info);
            }
        }));
    });
    MODE.replace(mode)
}

fn caught(payload: Box<dyn Any + Send>) -> CaughtPanic {
    match payload.downcast::<ScenarioError>() {
        Ok(error) => CaughtPanic { given_up: Some(*error), ..CaughtPanic::default() },
        Err(_) => LAST_PANIC.with_borrow_mut(Option::take).unwrap_or_default(),
    }
}

fn record_panic(info: &PanicHookInfo<'_>) {
    let [place, message] = panic_text(info);
    let raised = info.payload().downcast_ref().cloned();
    LAST_PANIC.set(Some(CaughtPanic { message, place, raised, given_up: None }));
}

/// The place and the message of a panic.
#[must_use]
pub fn panic_text(info: &PanicHookInfo<'_>) -> [String; 2] {
    let payload = info.payload();
    let text = payload.downcast_ref::<&str>().copied().or_else(|| payload.downcast_ref::<String>().map(String::as_str));
    let place = info.location().map(ToString::to_string).unwrap_or_default();
    [place, text.unwrap_or("no message").to_owned()]
}

/// Ends the run as a panic does, with this evidence. It is for adapters that know more than the place of this call.
pub fn fail(evidence: Evidence) -> ! {
    panic::panic_any(evidence)
}

/// Ends the run because it can't go on, which says nothing about the protocol. It is for adapters that notice so only
/// while it runs.
pub fn give_up(why: ScenarioError) -> ! {
    // Unlike `panic!`, this prints nothing.
    panic::resume_unwind(Box::new(why))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_caught_panic_has_its_message_and_place() {
        let zero = std::hint::black_box(0_usize);
        let panic = catch_panic(|| [1, 2][zero + 2]).unwrap_err();
        assert!(panic.message.contains("index out of bounds"), "{panic:?}");
        assert!(panic.place.contains("panics.rs:"), "{panic:?}");
        assert_eq!(catch_panic(|| 7), Ok(7));
    }
}
