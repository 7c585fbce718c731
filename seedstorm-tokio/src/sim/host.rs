//! What the code of a node reaches of the simulation. The node whose code runs now is the current one of its thread.

use std::cell::{Cell, RefCell};
use std::fmt::Debug;
use std::io;
use std::panic;
use std::rc::Rc;
use std::sync::atomic::{AtomicI32, Ordering};
use std::sync::{Arc, Mutex, Once, PoisonError};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use seedstorm::process::site::Site;
use seedstorm::process::{FaultPoints, Io, NodeId, RandomSource, Ratio};
use seedstorm::rng::{RngKey, Seed, Stream};
use seedstorm::runner::panic_text;
use seedstorm::time::Time;
use seedstorm_machine::faults::ActiveFaults;
use seedstorm_machine::files::{Change, Tree};
use seedstorm_machine::hosts::Hosts;
use seedstorm_machine::net::Sockets;
use seedstorm_search::anchors::Anchors;

use crate::report::View;
use crate::sim::blocking::Pool;
use crate::sim::fs::Writes;
use crate::sim::node::{Config, Fact, Node};
use crate::sim::os::refusals::{IN_PROCESSES, refuse};
use crate::sim::process;

/// What the monotonic clock shows at the start, since libraries subtract from it.
const UPTIME: Duration = Duration::from_secs(3_600);
/// What the wall clock shows at the start: the beginning of 2026.
const START: u64 = 1_767_225_600_000_000_000;

thread_local! {
    static CURRENT: RefCell<Option<Rc<Host>>> = const { RefCell::new(None) };
}

type Show = Rc<dyn Fn(&mut View)>;

/// A node, as its code sees it.
pub(crate) struct Host {
    pub(crate) me: NodeId,
    /// Whether its runtime exists.
    pub(crate) is_running: Cell<bool>,
    pub(crate) pool: Pool,
    pub(crate) hosts: Arc<Hosts>,
    /// The fault points of the run, while its code runs.
    pub(crate) points: RefCell<FaultPoints>,
    bug: Option<&'static str>,
    /// What its clocks show, since boot and since 1970.
    clocks: Cell<[Duration; 2]>,
    random: RefCell<Stream>,
    /// Decides in which order tasks run.
    order: RefCell<Stream>,
    pub(crate) sockets: RefCell<Sockets>,
    pub(crate) files: RefCell<Tree>,
    /// What was changed in the files in this turn; of a sync, also the signal for its end.
    changes: RefCell<Vec<(Change, Option<Arc<Signal>>)>>,
    /// What was written to open files, and is still on its way.
    pub(crate) writes: RefCell<Writes>,
    pub(crate) faults: RefCell<ActiveFaults>,
    pub(crate) anchors: RefCell<Anchors>,
    /// The true instant of its turn.
    instant: Cell<Time>,
    facts: RefCell<Vec<Fact>>,
    shown: RefCell<Vec<Show>>,
    panic: RefCell<Option<[String; 2]>>,
    /// Who is woken after each task.
    between_tasks: RefCell<Option<Waker>>,
    /// For how many milliseconds all tasks wait, if they do.
    waits: Cell<Option<i32>>,
}

/// While this exists, the code of a node runs on this thread.
pub(crate) struct Inside(Option<Rc<Host>>);

impl Inside {
    pub(crate) fn of(host: Option<&Rc<Host>>) -> Self {
        Self(CURRENT.replace(host.cloned()))
    }
}

impl Drop for Inside {
    fn drop(&mut self) {
        CURRENT.set(self.0.take());
    }
}

/// Calls `act` with the node whose code runs on this thread. Returns `None` outside of a simulation.
pub(crate) fn with<T>(act: impl FnOnce(&Rc<Host>) -> T) -> Option<T> {
    CURRENT.try_with(|current| current.borrow().as_ref().map(act)).ok().flatten()
}

/// Something that happens once, with or without an error, and wakes the task that waits for it. It is `Send` since
/// tasks that wait must be.
pub(crate) struct Signal {
    /// The number of `errno`, or 0.
    result: AtomicI32,
    waker: Mutex<Option<Waker>>,
}

/// The result of what has not happened yet.
const OPEN: i32 = -1;

impl Default for Signal {
    fn default() -> Self {
        Self { result: AtomicI32::new(OPEN), waker: Mutex::default() }
    }
}

impl Signal {
    pub(crate) fn set(&self, result: i32) {
        self.result.store(result, Ordering::Relaxed);
        if let Some(waker) = self.waker.lock().unwrap_or_else(PoisonError::into_inner).take() {
            waker.wake();
        }
    }

    pub(crate) fn poll(&self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.result.load(Ordering::Relaxed) {
            OPEN => {}
            0 => return Poll::Ready(Ok(())),
            error => return Poll::Ready(Err(io::Error::from_raw_os_error(error))),
        }
        *self.waker.lock().unwrap_or_else(PoisonError::into_inner) = Some(context.waker().clone());
        Poll::Pending
    }
}

impl Host {
    pub(crate) fn new(me: NodeId, config: &Config, seed: u64, files: Tree) -> Rc<Self> {
        static HOOK: Once = Once::new();
        HOOK.call_once(record_panics);
        Rc::new(Self {
            me,
            is_running: Cell::new(false),
            pool: Pool::default(),
            hosts: Arc::clone(&config.hosts),
            points: RefCell::default(),
            bug: config.bug,
            clocks: Cell::default(),
            random: RefCell::new(RngKey::new(Seed(seed)).stream()),
            order: RefCell::new(RngKey::new(Seed(seed)).fold_in_str("order").stream()),
            sockets: RefCell::new(Sockets::new(me, config.layout.len())),
            files: RefCell::new(files),
            changes: RefCell::default(),
            writes: RefCell::default(),
            faults: RefCell::default(),
            anchors: RefCell::default(),
            instant: Cell::default(),
            facts: RefCell::default(),
            shown: RefCell::default(),
            panic: RefCell::default(),
            between_tasks: RefCell::default(),
            waits: Cell::default(),
        })
    }

    /// Sets the clocks and the conditions.
    pub(crate) fn begin_turn(&self, io: &Io<'_, Node>) {
        let (monotonic, wall, conditions) = (io.now(), io.wall(), io.conditions());
        self.sockets.borrow_mut().begin_turn(monotonic.0, &conditions);
        self.anchors.borrow_mut().watches.clone_from(&conditions.watches);
        self.instant.set(io.true_time());
        self.faults.borrow_mut().conditions = conditions;
        let wall = Duration::from_nanos(START.saturating_add_signed(wall.0));
        self.clocks.set([UPTIME + Duration::from_nanos(monotonic.0), wall]);
    }

    /// Draws from this seed from now on.
    pub(crate) fn reseed(&self, seed: u64) {
        self.random.replace(RngKey::new(Seed(seed)).stream());
        self.order.replace(RngKey::new(Seed(seed)).fold_in_str("order").stream());
    }

    /// The site of a call, if a fault waits for any.
    pub(crate) fn site(&self, name: impl FnOnce() -> Option<Site>) -> Option<Site> {
        let is_watched = !self.anchors.borrow().watches.is_empty();
        is_watched.then(name).flatten()
    }

    /// A task is about to make a call.
    pub(crate) fn reach_call(&self, site: Option<&Site>) {
        site.into_iter().for_each(|site| self.anchors.borrow_mut().reach_call(site, (self.instant.get(), self.me)));
    }

    /// A call has succeeded.
    pub(crate) fn reach_return(&self, site: Option<&Site>, has_changed_files: bool) {
        let at = (self.instant.get(), self.me);
        site.into_iter().for_each(|site| self.anchors.borrow_mut().reach_return(site, has_changed_files, at));
    }

    /// Whether the turn has to end, because a fault begins.
    pub(crate) fn is_fault_due(&self) -> bool {
        self.anchors.borrow().is_due
    }

    /// How many changes of files this turn has made.
    pub(crate) fn change_count(&self) -> usize {
        self.changes.borrow().len()
    }

    pub(crate) fn monotonic(&self) -> Duration {
        self.clocks.get()[0]
    }

    pub(crate) fn wall(&self) -> Duration {
        self.clocks.get()[1]
    }

    /// 64 bits that the seed decides.
    pub(crate) fn random(&self) -> u64 {
        self.random.borrow_mut().next()
    }

    /// Whether a task that is ready lets others go first.
    pub(crate) fn lets_others_go(&self) -> bool {
        self.order.borrow_mut().next() & 1 == 0
    }

    /// Which of this many tasks runs next.
    pub(crate) fn choose_task(&self, ready: usize) -> usize {
        self.order.borrow_mut().below(ready as u64) as usize
    }

    /// Wakes this when the runtime looks for events next.
    pub(crate) fn wake_between_tasks(&self, waker: Option<&Waker>) {
        self.between_tasks.replace(waker.cloned());
    }

    /// The runtime has looked for events. If all tasks wait, `waits` says for how many milliseconds; a negative number
    /// stands for ever.
    pub(crate) fn end_poll(&self, waits: Option<i32>) {
        if let Some(waker) = self.between_tasks.take() {
            self.waits.set(waits);
            waker.wake();
        }
    }

    pub(crate) fn take_wait(&self) -> Option<i32> {
        self.waits.take()
    }

    /// Changes the files.
    pub(crate) fn change(&self, change: Change) {
        self.files.borrow_mut().apply(&change);
        self.faults.borrow_mut().note(&change);
        self.changes.borrow_mut().push((change, None));
    }

    /// Changes the files, and returns a signal for when everything up to here is on the disk.
    pub(crate) fn sync(&self, change: Change) -> Arc<Signal> {
        self.files.borrow_mut().apply(&change);
        self.faults.borrow_mut().note(&change);
        let signal = Arc::<Signal>::default();
        self.changes.borrow_mut().push((change, Some(Arc::clone(&signal))));
        signal
    }

    pub(crate) fn take_changes(&self) -> Vec<(Change, Option<Arc<Signal>>)> {
        self.changes.take()
    }

    pub(crate) fn take_facts(&self) -> Vec<Fact> {
        self.facts.take()
    }

    /// The place and the message of a panic. Tokio keeps panics of tasks to itself.
    pub(crate) fn take_panic(&self) -> Option<[String; 2]> {
        self.panic.take()
    }

    /// Drops what the node's code has left here.
    pub(crate) fn forget_shown(&self) {
        self.shown.take();
    }

    pub(crate) fn view(&self) -> View {
        let mut view = View::default();
        let shown = self.shown.borrow().clone();
        shown.iter().for_each(|show| show(&mut view));
        view
    }
}

fn record_panics() {
    let before = panic::take_hook();
    panic::set_hook(Box::new(move |info| {
        if let Some(me) = with(|host| host.me) {
            let [place, message] = panic_text(info);
            if let Some(what) = with(|host| host.pool.lacks_threads(&message)).flatten() {
                refuse::<()>(|| format!("{what}, which needs threads"), IN_PROCESSES);
            }
            if cfg!(panic = "abort") {
                let message = message.lines().next().unwrap_or_default();
                process::end_run(&format!("{me} panicked at {place}: {message}"), "");
            }
            with(|host| {
                host.panic.borrow_mut().get_or_insert([place, message]);
            });
        }
        before(info);
    }));
}

/// [`fact`](crate::fact)
pub(crate) fn report<T: Debug + 'static>(fact: T) {
    #[cfg(feature = "programs")]
    super::own::report(&fact);
    with(|host| {
        let fact = Fact::new(fact);
        // A service in a shared process has no log, so its facts stand for the lines.
        host.anchors.borrow_mut().reach_line(fact.kind_name().as_bytes(), (host.instant.get(), host.me));
        host.facts.borrow_mut().push(fact);
    });
}

/// [`show`](crate::show)
pub(crate) fn show(show: impl Fn(&mut View) + 'static) {
    with(|host| host.shown.borrow_mut().push(Rc::new(show)));
}

/// [`bug`](crate::bug)
pub(crate) fn has_bug(name: &str) -> bool {
    #[cfg(feature = "programs")]
    if super::own::has_bug(name) {
        return true;
    }
    with(|host| host.bug == Some(name)).unwrap_or(false)
}

/// [`maybe`](crate::maybe)
pub(crate) fn is_hit(name: &str, odds: Ratio) -> bool {
    #[cfg(feature = "programs")]
    if super::own::is_hit(name, odds) {
        return true;
    }
    with(|host| host.points.borrow_mut().reach(host.me, name, odds)).unwrap_or(false)
}
