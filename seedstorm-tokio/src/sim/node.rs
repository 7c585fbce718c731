//! A node: a machine with what runs on it, as the simulator's kernel sees it.

use std::any::Any;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::rc::Rc;
use std::sync::Arc;

use seedstorm::operations::{Judged, Judgement};
use seedstorm::process::capture::Packet;
use seedstorm::process::os::{MessagePlace, Strike};
use seedstorm::process::{
    ClusterLayout, DiskError, Io, MonotonicTime, NodeId, NodeStatus, OpId, Process, Span, Voters, WriteId,
};
use seedstorm::property::Evidence;
use seedstorm::protocol::kv::{Op, Reply};
use seedstorm::protocol::raft::RaftConfig;
use seedstorm::sim::kind_of;
use seedstorm_machine::alarm::Alarm;
use seedstorm_machine::files::Files;
use seedstorm_machine::hosts::Hosts;
use seedstorm_machine::net::{Segment, Sent, Sockets};

use crate::report::{RaftEvent, View};
#[cfg(feature = "programs")]
use crate::sim::installed::Installed;
use crate::sim::raft::ReportedRaft;
use crate::sim::service::{Cluster, Service};
use crate::sim::tasks::Tasks;

/// Something that a node has reported.
#[derive(Clone)]
pub struct Fact {
    value: Rc<dyn Any>,
    text: Rc<str>,
    /// Tells facts of different kinds apart.
    kind: u32,
}

impl Fact {
    pub(crate) fn new<T: Debug + 'static>(value: T) -> Self {
        let text = format!("{value:?}");
        // FNV-1a (Fowler, Noll and Vo, 1991).
        let hash = |hash: u32, byte: u8| (hash ^ u32::from(byte)).wrapping_mul(16_777_619);
        let kind = kind_of(&value).bytes().fold(2_166_136_261, hash);
        Self { value: Rc::new(value), text: text.into(), kind }
    }

    /// The identifier with which its text begins.
    pub(crate) fn kind_name(&self) -> &str {
        self.text.split(|char: char| !char.is_alphanumeric() && char != '_').next().unwrap_or_default()
    }

    /// What was reported, if it is of this type.
    #[must_use]
    pub fn get<T: 'static>(&self) -> Option<&T> {
        self.value.downcast_ref()
    }
}

impl Debug for Fact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl PartialEq for Fact {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}

impl Eq for Fact {}

impl Hash for Fact {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.text.hash(state);
    }
}

/// What all nodes of a run share.
#[derive(Debug)]
pub struct Config {
    /// The settings that the invariants of Raft need.
    pub(crate) raft: RaftConfig,
    pub(crate) service: &'static Service,
    pub(crate) bug: Option<&'static str>,
    pub(crate) layout: ClusterLayout,
    pub(crate) hosts: Arc<Hosts>,
    pub(crate) judgement: Judgement,
}

impl Judged for Config {
    fn judgement(&self) -> &Judgement {
        &self.judgement
    }
}

/// What a node waits for besides messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    /// The next timer of its runtime or program, or a segment that has to be sent again.
    Next,
}

/// What runs on a machine.
pub(crate) trait Resident {
    /// Its sockets. `act` must not let it run.
    fn with_sockets(&mut self, act: &mut dyn FnMut(&mut Sockets));
    /// A message has arrived.
    fn receive(&mut self, from: NodeId, segment: Segment, io: &Io<'_, Node>);
    /// A client on this node asks for an operation.
    fn request(&mut self, _id: OpId, _op: Op, _io: &mut Io<'_, Node>) {}
    /// The disk has finished all writes up to this one.
    fn synced(&mut self, upto: WriteId);
    /// Whether it is told of errors of the disk. Otherwise they crash the machine.
    fn handles_disk_errors(&self) -> bool {
        false
    }
    /// A write has failed.
    fn sync_failed(&mut self, _failed: WriteId, _error: DiskError, _now: u64) {}
    /// Lets it run, and passes on what it has done, except for what its sockets send. Returns when it goes on by
    /// itself.
    fn turn(&mut self, shown: &mut Shown, io: &mut Io<'_, Node>) -> Option<u64>;
    /// Ends the turn, after all that was sent in it.
    fn finish(&mut self, io: &mut Io<'_, Node>);
    /// Applies a fault that concerns processes. Returns whether it had an effect.
    fn signal(&mut self, _strike: &Strike) -> bool {
        false
    }
    /// It is killed. Returns what its sockets then send.
    fn kill(&mut self) -> Sent;
    /// How far its clock is ahead of its latest turn, if its work takes time.
    fn time_ahead(&self) -> Option<Span> {
        None
    }
    /// A number that differs if two runs do, if it has more to tell than what it sends.
    fn fingerprint(&self) -> Option<u64> {
        None
    }
    /// How its program or its main function has ended, if it has.
    fn refusal(&self) -> Option<Evidence> {
        None
    }
    /// The last error in its log, if it has one.
    fn last_error(&self) -> Option<String> {
        None
    }
    /// What it looks like from outside, besides what it shows.
    fn describe(&self, fields: &mut fmt::DebugStruct<'_, '_>);
}

/// What a node shows to invariants.
pub(crate) struct Shown {
    pub(crate) view: View,
    /// What it has reported about its Raft, if it runs one.
    pub(crate) raft: ReportedRaft,
}

impl Shown {
    /// What a new process shows.
    pub(crate) fn new(config: &Config) -> Self {
        Self { view: View::default(), raft: ReportedRaft::new(config.raft.initial) }
    }

    /// The node has reported something about its Raft.
    pub(crate) fn report(&mut self, event: &RaftEvent, io: &mut Io<'_, Node>) {
        if let Some(fact) = self.raft.record(event, io.layout()) {
            io.fact(Fact::new(fact));
        }
    }
}

/// A node of a service. Invariants see what it [shows](crate::show).
pub struct Node {
    resident: Box<dyn Resident>,
    servers: Voters,
    pub(crate) shown: Shown,
    alarm: Alarm,
}

impl Node {
    /// What the node shows, as of its last turn.
    #[must_use]
    pub fn view(&self) -> &View {
        &self.shown.view
    }

    /// The servers of its cluster.
    pub(crate) fn servers(&self) -> Voters {
        self.servers
    }

    /// Lets it run, and passes on what it has done.
    fn turn(&mut self, io: &mut Io<'_, Self>) {
        let runs = io.conditions().paused.is_none();
        let wakes_at = if runs { self.resident.turn(&mut self.shown, io) } else { None };
        let alarm = &mut self.alarm;
        self.resident.with_sockets(&mut |sockets| alarm.end_turn(sockets, wakes_at, Timer::Next, io));
        if runs {
            self.resident.finish(io);
        }
    }
}

/// Starts what runs on a machine.
fn resident(cluster: Cluster, disk: &Files, io: &mut Io<'_, Node>) -> Box<dyn Resident> {
    #[cfg(feature = "programs")]
    if let Some(installed) = Installed::boot(&cluster, disk, io) {
        return Box::new(installed);
    }
    Box::new(Tasks::boot(cluster, disk, io))
}

impl Process for Node {
    type Config = Config;
    type Msg = Segment;
    type Timer = Timer;
    type Disk = Files;
    type Op = Op;
    type Reply = Reply;
    type Fact = Fact;

    fn boot(disk: &Files, io: &mut Io<'_, Self>) -> Self {
        let cluster = Cluster::new(io.layout(), io.me()).after(io.conditions().moves);
        let shown = Shown::new(io.config());
        let servers = cluster.voters();
        let mut node = Self { resident: resident(cluster, disk, io), servers, shown, alarm: Alarm::default() };
        node.turn(io);
        node
    }

    fn on_message(&mut self, from: NodeId, segment: Segment, io: &mut Io<'_, Self>) {
        self.resident.receive(from, segment, io);
        self.turn(io);
    }

    fn on_timer(&mut self, _: Timer, io: &mut Io<'_, Self>) {
        self.alarm.rings();
        self.resident.with_sockets(&mut |sockets| {
            sockets.begin_turn(io.now().0, &io.conditions());
            sockets.resend();
        });
        self.turn(io);
    }

    fn on_request(&mut self, id: OpId, op: Op, io: &mut Io<'_, Self>) {
        self.resident.request(id, op, io);
        self.turn(io);
    }

    fn on_synced(&mut self, upto: WriteId, io: &mut Io<'_, Self>) {
        self.resident.synced(upto);
        self.turn(io);
    }

    fn handles_disk_errors(&self) -> bool {
        self.resident.handles_disk_errors()
    }

    fn on_sync_failed(&mut self, failed: WriteId, error: DiskError, io: &mut Io<'_, Self>) {
        self.resident.sync_failed(failed, error, io.now().0);
        self.turn(io);
    }

    const OUTLIVED_BY_MACHINE: bool = true;

    fn last_messages(&mut self) -> Vec<(NodeId, Segment)> {
        self.resident.kill()
    }

    fn answer_for_dead(segment: &Segment) -> Option<Segment> {
        segment.answer_for_dead()
    }

    const HAS_SOCKETS: bool = true;

    const HAS_ANCHORS: bool = true;

    fn message_place(segment: &Segment) -> Option<MessagePlace> {
        segment.place()
    }

    fn packet(segment: &Segment) -> Option<Packet> {
        segment.packet()
    }

    fn strike(&mut self, strike: &Strike) -> bool {
        let &Strike::Reset { ref peers, silent, odds, drawn } = strike else { return self.resident.signal(strike) };
        let mut has_effect = false;
        self.resident.with_sockets(&mut |sockets| has_effect = sockets.reset(peers, silent, odds, drawn));
        has_effect
    }

    fn on_wake(&mut self, io: &mut Io<'_, Self>) {
        self.on_timer(Timer::Next, io);
    }

    fn leave_behind(&mut self, now: MonotonicTime, disk: &mut Files) {
        self.resident.with_sockets(&mut |sockets| disk.held_ports = sockets.held_after_kill(now.0));
    }

    fn answer_for_absent(segment: &Segment) -> Option<Segment> {
        segment.answer_for_absent()
    }

    fn time_ahead(&self) -> Option<Span> {
        self.resident.time_ahead()
    }

    fn fingerprint(&self) -> Option<u64> {
        self.resident.fingerprint()
    }

    fn refusal(&self) -> Option<Evidence> {
        self.resident.refusal()
    }

    fn last_error(&self) -> Option<String> {
        self.resident.last_error()
    }

    fn fact_kind(fact: &Fact) -> u32 {
        fact.kind
    }

    fn status(&self) -> NodeStatus {
        let View { role, epoch, progress, .. } = self.shown.view;
        NodeStatus { role, epoch, progress }
    }
}

impl Debug for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let View { role, epoch, progress, values } = &self.shown.view;
        let mut fields = f.debug_struct("Node");
        if !role.is_empty() {
            fields.field("role", role).field("epoch", epoch);
        }
        if *progress > 0 {
            fields.field("progress", progress);
        }
        for (name, value) in values {
            fields.field(name, &format_args!("{value}"));
        }
        self.resident.describe(&mut fields);
        fields.finish()
    }
}
