//! Ctrl-C and termination signals. While a command only reads its input, the first one ends the program at once. Later
//! it cancels the runs, so that the command can report what it has. If that takes too long, or if a second signal
//! comes, the program ends without a report.

#[cfg(target_os = "linux")]
use std::fs;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use super::exit::Exit;
use super::pending_files;
use super::ticker::Ticker;

static STOP: AtomicBool = AtomicBool::new(false);

/// Whether no command looks at the flag yet.
static IS_UNPOLLED: AtomicBool = AtomicBool::new(true);

/// Whether a further signal ends the program. `timeout` sends its signal twice, to the process and to its group, so
/// this is set only a moment after the first.
static IS_STOPPING: AtomicBool = AtomicBool::new(false);

/// How long a command may take to end after a signal.
const GRACE: Duration = Duration::from_millis(2_500);

/// Handles signals. Until the result is dropped, the program ends soon after one, whatever it is doing.
pub(crate) fn install() -> Ticker {
    const POLL_INTERVAL: Duration = Duration::from_millis(50);
    install_handlers();
    let mut stopped_at = None;
    Ticker::start(POLL_INTERVAL, move || {
        IS_STOPPING.store(STOP.load(Ordering::Relaxed) && stopped_at.is_some(), Ordering::Relaxed);
        if STOP.load(Ordering::Relaxed) && stopped_at.get_or_insert_with(Instant::now).elapsed() >= GRACE {
            pending_files::publish_before_exit();
            std::process::exit(Exit::Interrupted.code().into());
        }
        POLL_INTERVAL
    })
}

/// Handles those signals that are neither ignored, as SIGHUP is under `nohup`, nor handled by the program itself.
#[cfg(target_os = "linux")]
fn install_handlers() {
    use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
    use signal_hook::flag::{register, register_conditional_shutdown};
    let taken = taken_signals();
    let code = Exit::Interrupted.code().into();
    for signal in [SIGHUP, SIGINT, SIGTERM].into_iter().filter(|signal| taken >> (signal - 1) & 1 == 0) {
        let _ = register_conditional_shutdown(signal, code, &IS_UNPOLLED)
            .and_then(|_| Ok([register_conditional_shutdown(signal, code, &IS_STOPPING)?, register(signal, &STOP)?]))
            .map(|handlers| (signal == SIGINT).then(|| CTRL_C.set(handlers)));
    }
}

/// The handlers of Ctrl-C for a command that looks at the flag.
#[cfg(target_os = "linux")]
static CTRL_C: std::sync::OnceLock<[signal_hook::SigId; 2]> = std::sync::OnceLock::new();

/// Ignores Ctrl-C from now on, because it is meant for a child process.
#[cfg(target_os = "linux")]
pub fn leave_ctrl_c_to_child() {
    IS_UNPOLLED.store(false, Ordering::Relaxed);
    CTRL_C.get().into_iter().flatten().for_each(|&handler| _ = signal_hook::low_level::unregister(handler));
}

/// From now on, Ctrl-C only sets the flag that is returned. If that is still set at the next one, the program ends.
pub fn redirect_ctrl_c() -> Arc<AtomicBool> {
    let flag = Arc::new(AtomicBool::new(false));
    #[cfg(target_os = "linux")]
    if CTRL_C.get().is_some() {
        use signal_hook::consts::SIGINT;
        use signal_hook::flag::{register, register_conditional_shutdown};
        leave_ctrl_c_to_child();
        let _ = register_conditional_shutdown(SIGINT, Exit::Interrupted.code().into(), Arc::clone(&flag))
            .and_then(|_| register(SIGINT, Arc::clone(&flag)));
    }
    flag
}

/// The signals that are ignored or have a handler. Signal 1 is the lowest bit.
#[cfg(target_os = "linux")]
fn taken_signals() -> u64 {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let masks = status.lines().filter_map(|line| line.strip_prefix("SigIgn:").or(line.strip_prefix("SigCgt:")));
    masks.filter_map(|mask| u64::from_str_radix(mask.trim(), 16).ok()).fold(0, |taken, mask| taken | mask)
}

/// Handles all signals, unless one of them is ignored or has a handler: which one cannot be found out here.
#[cfg(not(target_os = "linux"))]
fn install_handlers() {
    let _ = ctrlc::try_set_handler(|| {
        if IS_UNPOLLED.load(Ordering::Relaxed) || STOP.swap(true, Ordering::Relaxed) {
            std::process::exit(Exit::Interrupted.code().into());
        }
    });
}

/// The flag that a signal sets. The caller must check it until the command ends.
pub fn stop_flag() -> &'static AtomicBool {
    IS_UNPOLLED.store(false, Ordering::Relaxed);
    &STOP
}

/// Runs `act`, and sets the flag if that takes longer than `patience`. Afterwards the flag is cleared.
pub(crate) fn after<T>(patience: Duration, act: impl FnOnce() -> T) -> T {
    // The flag is the same for all threads, so they take turns.
    static TURN: Mutex<()> = Mutex::new(());
    let _turn = TURN.lock().unwrap_or_else(PoisonError::into_inner);
    let (done, ended) = mpsc::channel::<()>();
    let result = thread::scope(|scope| {
        scope.spawn(move || {
            if ended.recv_timeout(patience) == Err(mpsc::RecvTimeoutError::Timeout) {
                STOP.store(true, Ordering::Relaxed);
            }
        });
        let result = act();
        drop(done);
        result
    });
    STOP.store(false, Ordering::Relaxed);
    result
}
