//! A node: a machine with the user's program, or the services.

use std::fmt::{self, Debug};

use seedstorm_base::ids::{NodeId, OpId};
use seedstorm_base::time::Span;
use seedstorm_machine::files::Files;
use seedstorm_model::process::{DiskError, Io, Process, WriteId};

use crate::host::{Host, Hosting, Next};
use crate::message::{Envelope, Fact, Message, Traffic};
use crate::rpc::{Op, Reply};
use crate::service::Services;
use crate::settings::Config;

pub(crate) enum Node {
    Host(Box<Host>),
    Services(Box<Services>, Traffic),
}

impl Node {
    pub(crate) fn traffic(&self) -> Traffic {
        match self {
            Self::Host(host) => host.traffic,
            Self::Services(_, traffic) => *traffic,
        }
    }
}

impl Hosting for Node {}

impl Process for Node {
    type Config = Config;
    type Msg = Message;
    type Timer = Next;
    type Disk = Files;
    type Op = Op;
    type Reply = Reply;
    type Fact = Fact;

    fn boot(disk: &Files, io: &mut Io<'_, Self>) -> Self {
        if io.me().0 >= io.config().nodes {
            return Self::Services(Box::default(), Traffic::default());
        }
        let mut host = Box::new(Host::boot(disk, io));
        host.turn(io);
        Self::Host(host)
    }

    fn on_message(&mut self, from: NodeId, message: Message, io: &mut Io<'_, Self>) {
        match self {
            Self::Host(host) => host.receive(from, message, io),
            Self::Services(services, traffic) => {
                let Ok(request) = Envelope::parse(&message.line) else { return };
                let reply = services.serve(&request, &mut |n| io.choose(n));
                (traffic.received, traffic.sent) = (traffic.received + 1, traffic.sent + 1);
                io.send(from, Message::of(&request.dest, &request.src, &reply));
            }
        }
    }

    fn on_timer(&mut self, _: Next, io: &mut Io<'_, Self>) {
        let Self::Host(host) = self else { return };
        host.ring(io);
    }

    fn on_request(&mut self, id: OpId, op: Op, io: &mut Io<'_, Self>) {
        let Self::Host(host) = self else { return };
        host.request(id, &op, io);
    }

    fn on_synced(&mut self, upto: WriteId, io: &mut Io<'_, Self>) {
        let Self::Host(host) = self else { return };
        host.server.synced(upto);
        host.turn(io);
    }

    fn handles_disk_errors(&self) -> bool {
        true
    }

    fn on_sync_failed(&mut self, failed: WriteId, error: DiskError, io: &mut Io<'_, Self>) {
        let Self::Host(host) = self else { return };
        host.server.sync_failed(failed, error, io.now().0);
        host.turn(io);
    }

    fn time_ahead(&self) -> Option<Span> {
        let Self::Host(host) = self else { return None };
        Some(host.server.time_ahead())
    }

    fn fingerprint(&self) -> Option<u64> {
        let Self::Host(host) = self else { return None };
        Some(host.server.fingerprint())
    }

    const IS_OPAQUE: bool = true;

    fn message_kind(message: &Message) -> Option<&dyn Debug> {
        Some(&message.kind)
    }

    fn message_size(message: &Message) -> u64 {
        message.line.len() as u64
    }
}

impl Debug for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Host(host) => {
                let mut fields = f.debug_struct("Node");
                host.describe(&mut fields);
                fields.finish()
            }
            Self::Services(services, _) => services.fmt(f),
        }
    }
}
