//! The protocols that run inside a node: a failure detector, and the copies of the data.

use super::bugs::Bug;
use super::message::{Fact, Message, Timer, Verdict};
use super::{Io, Server, Service, ServiceConfig};
use crate::heartbeat::{self, Heartbeat, HeartbeatConfig};
use crate::kv::{Key, Op, Reply};
use crate::primary_backup::{self, PrimaryBackup, PrimaryBackupConfig};
use crate::replicated;
use seedstorm_base::ids::{NodeId, OpId};
use seedstorm_model::process::{Embed, Process, WriteOf};

/// Collects whom the detector suspects, and whom it trusts again.
#[derive(Default)]
struct Watch(Vec<(NodeId, bool)>);

impl Embed for Watch {
    type Inner = Heartbeat;
    type Outer = Service;

    fn config(config: &ServiceConfig) -> &HeartbeatConfig {
        &config.detector
    }

    fn msg(&mut self, _to: NodeId, message: heartbeat::Message) -> Message {
        Message::Health(message)
    }

    fn timer(&mut self, timer: heartbeat::Timer) -> Timer {
        Timer::Health(timer)
    }

    fn write(&mut self, write: WriteOf<Heartbeat>) -> WriteOf<Service> {
        match write {}
    }

    fn fact(&mut self, fact: heartbeat::Fact) -> Option<Fact> {
        match fact {
            heartbeat::Fact::Suspected(node) => self.0.push((node, true)),
            heartbeat::Fact::Trusted(node) => self.0.push((node, false)),
            _ => {}
        }
        None
    }

    fn reply(&mut self, _id: OpId, reply: <Heartbeat as Process>::Reply) -> Option<<Service as Process>::Reply> {
        match reply {}
    }
}

/// Runs a handler of the detector. Also returns whom it suspects from now on, and whom not any more.
pub(super) fn watch<R>(
    io: &mut Io<'_, Service>,
    handler: impl FnOnce(&mut Io<'_, Heartbeat>) -> R,
) -> (R, Vec<(NodeId, bool)>) {
    let mut watch = Watch::default();
    let result = io.run_inner(0, &mut watch, handler);
    (result, watch.0)
}

/// Collects the results of operations on the data.
#[derive(Default)]
struct Execute(Vec<(OpId, Reply)>);

impl Embed for Execute {
    type Inner = PrimaryBackup;
    type Outer = Service;

    fn config(config: &ServiceConfig) -> &PrimaryBackupConfig {
        &config.data
    }

    fn msg(&mut self, _to: NodeId, message: primary_backup::Message) -> Message {
        Message::Data(message.into())
    }

    fn timer(&mut self, timer: primary_backup::Timer) -> Timer {
        Timer::Data(timer)
    }

    fn write(&mut self, write: primary_backup::Write) -> primary_backup::Write {
        write
    }

    fn fact(&mut self, _fact: primary_backup::Fact) -> Option<Fact> {
        None
    }

    fn reply(&mut self, id: OpId, reply: Reply) -> Option<<Service as Process>::Reply> {
        self.0.push((id, reply));
        None
    }
}

/// Runs a handler of the data's copy or monitor. Also returns the results of operations.
pub(super) fn execute<R>(
    io: &mut Io<'_, Service>,
    handler: impl FnOnce(&mut Io<'_, PrimaryBackup>) -> R,
) -> (R, Vec<(OpId, Reply)>) {
    let mut execute = Execute::default();
    let group = io.layout().group_of(io.me());
    let result = io.run_inner(group, &mut execute, handler);
    (result, execute.0)
}

/// The data has this many keys. Each request appends its number to one of them.
pub(super) const KEYS: u64 = 1_024;

impl Service {
    pub(super) fn with_detector(
        &mut self,
        io: &mut Io<'_, Self>,
        handler: impl FnOnce(&mut Heartbeat, &mut Io<'_, Heartbeat>),
    ) {
        let Some(detector) = &mut self.detector else { return };
        let ((), changed) = watch(io, |io| handler(detector, io));
        let Some(server) = &mut self.server else { return };
        changed.into_iter().for_each(|(node, is_down)| server.calls.callees.set_suspected(node, is_down));
    }

    pub(super) fn with_data(
        &mut self,
        io: &mut Io<'_, Self>,
        handler: impl FnOnce(&mut PrimaryBackup, &mut Io<'_, PrimaryBackup>),
    ) {
        let Some(data) = &mut self.data else { return };
        let ((), replies) = execute(io, |io| handler(data, io));
        let Some(server) = &mut self.server else { return };
        for (id, reply) in replies {
            let Some(jobs) = server.executing.remove(&id) else { continue };
            let result = match reply {
                replicated::Reply::Answer(_) => Verdict::Done,
                replicated::Reply::Redirect(node) => Verdict::Elsewhere(node),
                _ => Verdict::Failed,
            };
            jobs.into_iter().for_each(|job| server.finish((job, result), io));
        }
    }

    /// Runs a handler of the server. Then the copies of the data execute what it has accepted.
    pub(super) fn with_server(&mut self, io: &mut Io<'_, Self>, handler: impl FnOnce(&mut Server, &mut Io<'_, Self>)) {
        let Some(server) = &mut self.server else { return };
        handler(server, io);
        server.calls.arm(io);
        for job in std::mem::take(&mut server.accepted) {
            let request = job.request;
            let id =
                if io.config().injected_bug.is(Bug::NewNumber) { OpId { n: io.now().0, ..request } } else { request };
            if let Some(server) = &mut self.server {
                server.executing.entry(id).or_default().push(job);
            }
            let op = Op::Append(Key((request.n % KEYS) as u32), format!("{request} ").into());
            self.with_data(io, |data, io| data.on_request(id, op, io));
        }
    }
}
