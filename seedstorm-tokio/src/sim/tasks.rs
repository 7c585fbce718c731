//! Tasks on tokio: a server or clients whose code is part of this program.

use std::cell::RefCell;
use std::fmt;
use std::rc::Rc;
use std::sync::Arc;

use seedstorm::campaign::answer::SERVICE_ENDED;
use seedstorm::process::{DiskError, Io, NodeId, OpId, WriteId};
use seedstorm::property::Evidence;
use seedstorm::protocol::kv::{Op, Reply};
use seedstorm::runner::fail;
use seedstorm_machine::files::Files;
use seedstorm_machine::net::{Segment, Sent, Sockets};
use seedstorm_machine::syncs::{RESTARTS_AFTER, Syncs};
use tokio::task::JoinError;

use crate::report::RaftEvent;
use crate::sim::fs::end_writes;
use crate::sim::host::{Host, Inside, Signal};
use crate::sim::node::{Node, Resident, Shown};
use crate::sim::order::spawn_local;
use crate::sim::process;
use crate::sim::runtime::Runtime;
use crate::sim::service::{Cluster, Service};

type Replies = Rc<RefCell<Vec<(OpId, Reply)>>>;

/// An input for the tasks, which they get when they run.
type Input = Box<dyn FnOnce()>;

pub(crate) struct Tasks {
    host: Rc<Host>,
    runtime: Runtime,
    service: &'static Service,
    cluster: Cluster,
    /// Whether it runs a server, and not clients.
    serves: bool,
    replies: Replies,
    /// How the service's main function has ended: with a reason, or by a panic.
    main: Rc<RefCell<Option<Result<String, JoinError>>>>,
    /// The reason why the node refuses to go on.
    exit: Option<String>,
    /// The syncs that the disk has not finished.
    syncs: Syncs<Arc<Signal>>,
    /// When the process, which has ended because of a fault, is started again.
    restarts_at: Option<u64>,
    /// Whether a sync may have failed since its last turn.
    may_have_lost: bool,
    input: Option<Input>,
    /// When the next timer of the runtime is due.
    wakes_at: Option<u64>,
}

impl Tasks {
    /// Begins those of a node. A server's main function starts with the first turn.
    pub(crate) fn boot(cluster: Cluster, disk: &Files, io: &mut Io<'_, Node>) -> Self {
        let (config, layout) = (io.config(), io.layout());
        let host = Host::new(io.me(), config, io.choose(u64::MAX), disk.seen.clone());
        host.sockets.borrow_mut().held_ports = disk.held_ports.clone();
        let serves = layout.group_of(io.me()) > 0;
        let mut tasks = Self {
            runtime: Runtime::default(),
            host,
            service: config.service,
            cluster,
            serves,
            replies: Replies::default(),
            main: Rc::default(),
            exit: None,
            syncs: Syncs::default(),
            restarts_at: None,
            may_have_lost: true,
            input: None,
            wakes_at: None,
        };
        tasks.begin(io);
        tasks
    }

    fn begin(&mut self, io: &Io<'_, Node>) {
        self.host.begin_turn(io);
        {
            let _inside = Inside::of(Some(&self.host));
            self.runtime = Runtime::new(io.now().0);
        }
        self.host.is_running.set(true);
        let (serves, main, service, cluster) = (self.serves, Rc::clone(&self.main), self.service, self.cluster.clone());
        self.input = Some(Box::new(move || {
            if serves {
                let task = spawn_local((service.server)(cluster));
                spawn_local(async move {
                    let ended = task.await;
                    main.replace(Some(ended));
                });
            }
        }));
    }

    /// The process ends, and its machine goes on.
    fn end(&mut self) {
        {
            let _inside = Inside::of(Some(&self.host));
            self.runtime.end();
            self.host.forget_shown();
        }
        // What its tasks report while they are dropped is lost.
        self.host.take_facts();
        self.host.take_panic();
        self.host.sockets.borrow_mut().close_all();
        self.syncs = Syncs::default();
        (self.input, self.wakes_at) = (None, None);
    }

    /// Starts the process again, on the same machine.
    fn restart(&mut self, shown: &mut Shown, io: &mut Io<'_, Node>) {
        let (config, files) = (io.config(), self.host.files.take());
        let host = Host::new(io.me(), config, io.choose(u64::MAX), files);
        host.sockets.swap(&self.host.sockets);
        host.faults.swap(&self.host.faults);
        host.anchors.swap(&self.host.anchors);
        self.host = host;
        self.restarts_at = None;
        *shown = Shown::new(config);
        self.begin(io);
    }

    /// Lets the code run, unless it would not notice.
    fn run(&mut self, io: &mut Io<'_, Node>, shown: &mut Shown) {
        let is_due = self.wakes_at.is_some_and(|at| at <= io.now().0);
        if self.input.is_none() && !is_due && !self.host.sockets.borrow().has_events() {
            return;
        }
        let input = self.input.take().unwrap_or_else(|| Box::new(|| ()));
        process::begin_turn(io.true_time(), io.me());
        {
            let _inside = Inside::of(Some(&self.host));
            self.host.points.replace(std::mem::take(io.points()));
            self.wakes_at = self.runtime.turn(io.now().0, self.wakes_at, input);
            *io.points() = self.host.points.take();
            shown.view = self.host.view();
        }
        process::end_turn();
    }

    /// Tells the disk what has changed in the files.
    fn pass_on_changes(&mut self, io: &mut Io<'_, Node>) {
        for (change, sync) in self.host.take_changes() {
            let write = io.write(change);
            if let Some(sync) = sync {
                self.syncs.add(write, sync);
            }
        }
        self.host.anchors.borrow_mut().reached.drain(..).for_each(|anchor| io.affected(anchor));
        process::record_passages(std::mem::take(&mut self.host.anchors.borrow_mut().passed));
        let faults = self.host.faults.borrow();
        for condition in faults.take_noticed() {
            if faults.gives_errors(condition) {
                self.syncs.refuse(io.now().0);
            }
            io.affected(condition);
        }
    }

    /// Learns of the pages that failed syncs have lost, and evicts those whose time has come.
    fn lose_pages(&mut self, io: &Io<'_, Node>) {
        let (host, disk) = (&self.host, io.disk().filter(|_| std::mem::take(&mut self.may_have_lost)));
        if let Some(pages) = disk.map(Files::lost_pages).filter(|pages| !pages.is_empty()) {
            let files = host.faults.borrow_mut().lose(&pages, &host.files.borrow(), io.now().0, host.random());
            files.into_iter().for_each(|file| host.writes.borrow_mut().add_sync_error(file));
        }
        let due = host.faults.borrow_mut().take_due_pages(io.now().0);
        due.into_iter().for_each(|page| host.change(page));
    }
}

impl Resident for Tasks {
    fn with_sockets(&mut self, act: &mut dyn FnMut(&mut Sockets)) {
        act(&mut self.host.sockets.borrow_mut());
    }

    fn receive(&mut self, from: NodeId, segment: Segment, io: &Io<'_, Node>) {
        self.host.begin_turn(io);
        self.host.sockets.borrow_mut().receive(from, segment, || self.host.random());
    }

    fn request(&mut self, id: OpId, op: Op, io: &mut Io<'_, Node>) {
        let (service, replies) = (self.service, Rc::clone(&self.replies));
        let cluster = self.cluster.clone().after(io.conditions().moves);
        self.input = Some(Box::new(move || {
            spawn_local(async move {
                if let Some(reply) = (service.client)(cluster, op).await {
                    replies.borrow_mut().push((id, reply));
                }
            });
        }));
    }

    fn synced(&mut self, upto: WriteId) {
        let signals = self.syncs.finish(upto);
        if !signals.is_empty() {
            self.input = Some(Box::new(move || signals.iter().for_each(|signal| signal.set(0))));
        }
    }

    fn handles_disk_errors(&self) -> bool {
        true
    }

    fn sync_failed(&mut self, failed: WriteId, error: DiskError, now: u64) {
        self.may_have_lost = true;
        if let Some((signal, error)) = self.syncs.fail(failed, error, now) {
            self.input = Some(Box::new(move || signal.set(error)));
        }
    }

    fn turn(&mut self, shown: &mut Shown, io: &mut Io<'_, Node>) -> Option<u64> {
        if self.restarts_at.is_some_and(|at| at <= io.now().0) {
            self.restart(shown, io);
        }
        self.host.begin_turn(io);
        // What is drawn in a turn then does not depend on how much earlier turns have drawn.
        self.host.reseed(io.choose(u64::MAX));
        self.host.anchors.borrow_mut().is_due = false;
        self.lose_pages(io);
        self.run(io, shown);
        // First, since a crash in the middle of a turn must not lose what an answer promises.
        self.pass_on_changes(io);
        let is_excused = self.syncs.excuses(io.now().0);
        let panic = self.host.take_panic().filter(|_| !self.service.expects_panics);
        if let Some([place, message]) = panic.as_ref().filter(|_| !is_excused) {
            fail(Evidence::new(&format!("panicked at {place}")).node(io.me()).text("message", message.clone()));
        }
        // Before the messages, for the same reason: others must not act on what was never reported.
        for fact in self.host.take_facts() {
            match fact.get::<RaftEvent>() {
                Some(event) => shown.report(event, io),
                None => io.fact(fact),
            }
        }
        match self.main.take() {
            ended if is_excused && (ended.is_some() || panic.is_some()) => {
                self.end();
                *shown = Shown::new(io.config());
                self.restarts_at = Some(io.now().0 + RESTARTS_AFTER);
            }
            Some(Ok(reason)) => self.exit = Some(reason),
            Some(Err(_)) | None => {}
        }
        self.restarts_at.or(self.wakes_at)
    }

    fn finish(&mut self, io: &mut Io<'_, Node>) {
        for (id, reply) in self.replies.take() {
            io.reply(id, reply);
        }
        // Writes that no task has waited for come last, so a kill can lose them although an answer has left.
        end_writes(&self.host);
        self.pass_on_changes(io);
        if let Some(reason) = self.exit.clone() {
            io.refuse(reason);
        }
    }

    fn refusal(&self) -> Option<Evidence> {
        self.exit.as_ref().map(|reason| Evidence::new(SERVICE_ENDED).value("reason", reason))
    }

    /// Its code still ends as if its sockets were open: what it does then has no effect.
    fn kill(&mut self) -> Sent {
        let mut closing = self.host.sockets.borrow().clone();
        closing.close_all();
        closing.take_last_sent()
    }

    fn describe(&self, fields: &mut fmt::DebugStruct<'_, '_>) {
        fields.field("sockets", &self.host.sockets.borrow());
    }
}

impl Drop for Tasks {
    /// A crash. Every task is dropped where it is, and what it does then has no effect.
    fn drop(&mut self) {
        let _inside = Inside::of(Some(&self.host));
        self.runtime.end();
        self.host.forget_shown();
    }
}
