//! The process that forks for each run.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::mem::ManuallyDrop;
use std::os::fd::FromRawFd;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use libc::{c_char, c_int, c_void};
use seedstorm::rng::{RngKey, Seed};
use seedstorm::runner::remote::{RunMessage, RunRequest};
use seedstorm_search::route::{self, Passage, Recorder};

use super::{Answer, ServiceAddress, progress, receive, send};
#[cfg(feature = "programs")]
use crate::sim::own;
use crate::sim::protocol;

/// The variable that makes a process of this program a worker.
pub(super) const MARK: &str = "SEEDSTORM_TOKIO_WORKER";
const MARK_IN_C: &std::ffi::CStr = c"SEEDSTORM_TOKIO_WORKER";

/// The descriptor of the socket, out of the way of those that the service opens.
const SOCKET: c_int = 200;

/// Seconds of processor time that the code of a node may run without a pause.
const LONGEST_TURN: u64 = 10;

/// After this number of seconds without a pause, the code of a node counts as blocked.
const LONGEST_BLOCK: i64 = 60;

/// Takes the place of the C library's function that calls `main`. There the process still has one thread and has done
/// nothing but to construct its `static`s. All runs therefore begin alike, in whatever kind of program the service is.
///
/// # Safety
/// As for the C library's function, which only the program's first instructions call.
#[unsafe(no_mangle)]
unsafe extern "C" fn __libc_start_main(
    main: Main,
    count: c_int,
    arguments: *mut *mut c_char,
    begin: *const c_void,
    end: *const c_void,
    exit: *const c_void,
    stack: *const c_void,
) -> c_int {
    type Start = unsafe extern "C" fn(
        Main,
        c_int,
        *mut *mut c_char,
        *const c_void,
        *const c_void,
        *const c_void,
        *const c_void,
    ) -> c_int;
    // SAFETY: this is the C library's function, called as this one was; nothing changes the environment yet.
    unsafe {
        let start = libc::dlsym(libc::RTLD_NEXT, c"__libc_start_main".as_ptr());
        let start: Start = std::mem::transmute(start);
        let is = |mark: &std::ffi::CStr| !libc::getenv(mark.as_ptr()).is_null();
        #[cfg(feature = "programs")]
        let main = if is(own::MARK) { own::serve } else { main };
        start(if is(MARK_IN_C) { serve } else { main }, count, arguments, begin, end, exit, stack)
    }
}

type Main = extern "C" fn(c_int, *mut *mut c_char, *mut *mut c_char) -> c_int;

static STOP: AtomicBool = AtomicBool::new(false);

extern "C" fn stop(_: c_int) {
    STOP.store(true, Ordering::Relaxed);
}

/// Ends the run if the code of a node has been running for too long.
extern "C" fn watch(_: c_int) {
    static LAST: AtomicU64 = AtomicU64::new(0);
    static SECONDS: AtomicU64 = AtomicU64::new(0);
    let turn = progress::turn().unwrap_or(0);
    let same = turn != 0 && LAST.swap(turn, Ordering::Relaxed) == turn;
    let seconds = if same { SECONDS.load(Ordering::Relaxed) + 1 } else { 0 };
    SECONDS.store(seconds, Ordering::Relaxed);
    if seconds >= LONGEST_TURN {
        // SAFETY: ends the process, without anything else.
        unsafe { libc::_exit(BUSY) };
    }
}

/// Ends the run if the code of a node is still in the turn of a minute ago.
extern "C" fn watch_block(_: c_int) {
    static LAST: AtomicU64 = AtomicU64::new(0);
    let turn = progress::turn().unwrap_or(0);
    if turn != 0 && LAST.swap(turn, Ordering::Relaxed) == turn {
        // SAFETY: ends the process, without anything else.
        unsafe { libc::_exit(BLOCKED) };
    }
}

/// The exit statuses of a run that was ended by [`watch`] and by [`watch_block`].
const BUSY: c_int = 2;
const BLOCKED: c_int = 3;

/// The seed of the run in this process, and how many random numbers were drawn outside of nodes.
static SEED: AtomicU64 = AtomicU64::new(0);
static DRAWN: AtomicU64 = AtomicU64::new(0);

/// A random number for code that belongs to no node, such as an invariant. Returns `None` outside of a run.
pub(crate) fn draw() -> Option<u64> {
    if DRAWN.load(Ordering::Relaxed) == 0 {
        return None;
    }
    let number = DRAWN.fetch_add(1, Ordering::Relaxed);
    Some(RngKey::new(Seed(SEED.load(Ordering::Relaxed))).fold_in(number).bits())
}

extern "C" fn serve(_: c_int, _: *mut *mut c_char, _: *mut *mut c_char) -> c_int {
    progress::create();
    // SAFETY: these calls only change this process, which has one thread.
    unsafe {
        libc::unsetenv(MARK_IN_C.as_ptr());
        // The standard input is the socket. A service must not read from it.
        libc::dup2(0, SOCKET);
        libc::fcntl(SOCKET, libc::F_SETFD, libc::FD_CLOEXEC);
        libc::dup2(1, 0);
        libc::signal(libc::SIGPIPE, libc::SIG_IGN);
        libc::signal(libc::SIGCHLD, libc::SIG_DFL);
        libc::signal(libc::SIGTERM, stop as extern "C" fn(c_int) as usize);
    }
    loop {
        let mut byte = 0_u8;
        // SAFETY: looks at the next byte, and leaves it there for the run.
        let length = unsafe { libc::recv(SOCKET, (&raw mut byte).cast::<c_void>(), 1, libc::MSG_PEEK) };
        match length {
            1 => {}
            -1 if is_interrupted() => continue,
            _ => return 0,
        }
        STOP.store(false, Ordering::Relaxed);
        progress::clear();
        // SAFETY: this process has one thread, so its copy may do everything.
        let ended = match unsafe { libc::fork() } {
            0 => run(),
            -1 => Err(format!("the system refused a process for the run: {}", io::Error::last_os_error())),
            process => Ok(wait_for(process)),
        };
        let why = match ended {
            Ok(0) if progress::is_finished() => continue,
            Ok(status) => describe(status),
            Err(why) => why,
        };
        let _ = send(&mut *socket(), &Answer::<()>::Lost(progress::loss(why)));
        // This process has done more than to wait, so it starts no other run.
        return 0;
    }
}

fn is_interrupted() -> bool {
    io::Error::last_os_error().kind() == io::ErrorKind::Interrupted
}

/// Waits for a process, and returns its status.
fn wait_for(process: libc::pid_t) -> c_int {
    let mut status = 0;
    // SAFETY: `status` is a number.
    while unsafe { libc::waitpid(process, &raw mut status, 0) } < 0 && is_interrupted() {}
    status
}

fn describe(status: c_int) -> String {
    if libc::WIFEXITED(status) && libc::WEXITSTATUS(status) == BUSY {
        return format!(
            "the code of a node ran for {LONGEST_TURN} seconds of processor time without an `.await` that waits"
        );
    }
    if libc::WIFEXITED(status) && libc::WEXITSTATUS(status) == BLOCKED {
        return format!("the code of a node has blocked its only thread for more than {LONGEST_BLOCK} seconds");
    }
    if !libc::WIFSIGNALED(status) {
        return format!("the service ended the process with status {}", libc::WEXITSTATUS(status));
    }
    match libc::WTERMSIG(status) {
        libc::SIGSEGV | libc::SIGBUS => {
            "the service overflowed its stack, or used memory that it does not have".to_owned()
        }
        libc::SIGABRT => "the service aborted the process".to_owned(),
        libc::SIGKILL => "the process of the run was killed; perhaps it used too much memory".to_owned(),
        signal => format!("signal {signal} ended the process of the run"),
    }
}

fn socket() -> ManuallyDrop<File> {
    // SAFETY: this is the socket, which stays open.
    ManuallyDrop::new(unsafe { File::from_raw_fd(SOCKET) })
}

/// The route of the run in this process, if the run records it.
static ROUTE: Mutex<Option<Recorder>> = Mutex::new(None);

fn lock_route() -> MutexGuard<'static, Option<Recorder>> {
    ROUTE.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Adds what a node has passed in one turn to the route.
pub(crate) fn record_passages(passages: Vec<Passage>) {
    if !passages.is_empty()
        && let Some(route) = &mut *lock_route()
    {
        route.add(passages);
    }
}

/// Runs one run, in a process of its own.
fn run() -> ! {
    let (address, request): (ServiceAddress, RunRequest) =
        receive(&mut *socket()).expect("the other side is the same program");
    // SAFETY: these calls only change this process, which has one thread.
    unsafe {
        libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL);
        let second = libc::timeval { tv_sec: 1, tv_usec: 0 };
        let every_second = libc::itimerval { it_interval: second, it_value: second };
        libc::signal(libc::SIGVTALRM, watch as extern "C" fn(c_int) as usize);
        libc::setitimer(libc::ITIMER_VIRTUAL, &raw const every_second, std::ptr::null_mut());
        let minute = libc::timeval { tv_sec: LONGEST_BLOCK, tv_usec: 0 };
        let every_minute = libc::itimerval { it_interval: minute, it_value: minute };
        libc::signal(libc::SIGALRM, watch_block as extern "C" fn(c_int) as usize);
        libc::setitimer(libc::ITIMER_REAL, &raw const every_minute, std::ptr::null_mut());
        if request.prints() {
            // What the service prints must not mix with the results that the command prints.
            libc::dup2(2, 1);
        } else {
            libc::dup2(1, 2);
        }
    }
    SEED.store(request.seed().0, Ordering::Relaxed);
    DRAWN.store(1, Ordering::Relaxed);
    let mut out = BufWriter::with_capacity(64 << 10, ManuallyDrop::into_inner(socket()));
    let answer = move |message: &RunMessage| {
        let is_last = matches!(message, RunMessage::Done(_) | RunMessage::Invalid(..));
        let route = is_last.then(|| lock_route().take().map(Recorder::finish)).flatten();
        let sent = route.map_or(Ok(()), |route| send(&mut out, &Answer::<()>::Route(route)));
        let sent = sent.and_then(|()| send(&mut out, &Answer::Run(message)));
        if sent.and_then(|()| if is_last { out.flush() } else { Ok(()) }).is_err() {
            // The process that asked is gone.
            // SAFETY: ends the process, without anything else.
            unsafe { libc::_exit(0) };
        }
    };
    if route::is_requested(request.plan()) {
        *lock_route() = Some(Recorder::default());
    }
    protocol::serve(address.service(), request, &STOP, answer);
    progress::finish();
    // SAFETY: ends the process, without anything else: nothing that runs at its end may take part.
    unsafe { libc::_exit(0) }
}
