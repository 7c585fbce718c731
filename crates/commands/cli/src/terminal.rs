//! What a command needs of its process: printing, errors and exit codes, events, progress and interrupts.

pub(crate) mod browser;
pub mod console;
pub mod error;
pub mod events;
pub mod exit;
pub mod heartbeat;
pub mod interrupt;
pub mod pending_files;
pub mod progress;
pub mod shell;
pub mod spinner;
pub mod stop_timer;
pub(crate) mod sweep_progress;
pub mod test_process;
pub mod ticker;
pub mod units;
