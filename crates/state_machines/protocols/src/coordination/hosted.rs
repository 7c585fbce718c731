//! Runs a server of the service inside the nodes of another protocol, in their first group.

use std::marker::PhantomData;

use super::session::{MAX_NODES, UsesService};
use super::{Coordination, CoordinationConfig, CoordinationParams, Fact, Message, Reply, Timer, Write};
use crate::raft::RaftParams;
use seedstorm_base::ids::{NodeId, OpId};
use seedstorm_base::time::Span;
use seedstorm_model::process::{ClusterLayout, Embed, Io, Process, WriteOf};
use seedstorm_model::protocol::{ParamError, Protocol, Setup};

/// A node that can contain a server of the service.
pub trait HostsService: UsesService {
    /// The server's part of the configuration.
    fn service(config: &Self::Config) -> &CoordinationConfig;
    /// The server's message as one of this node.
    fn service_message(message: Message) -> Self::Msg;
    /// The server's timer as one of this node.
    fn service_timer(timer: Timer) -> Self::Timer;
    /// The server's record as one of this node.
    fn service_write(write: Write) -> WriteOf<Self>;
}

/// Implements [`HostsService`] and [`UsesService`] for nodes with these names: `Monitor` for the server's messages,
/// timers and records, `Again` for the timer of a session, and `monitor` for the server's configuration.
macro_rules! hosts_service {
    ($node:ty, $config:ty) => {
        impl $crate::coordination::HostsService for $node {
            fn service(config: &$config) -> &$crate::coordination::CoordinationConfig {
                &config.monitor
            }

            fn service_message(message: $crate::coordination::Message) -> Message {
                Message::Monitor(message)
            }

            fn service_timer(timer: $crate::coordination::Timer) -> Timer {
                Timer::Monitor(timer)
            }

            fn service_write(write: $crate::coordination::Write) -> Write {
                Write::Monitor(write)
            }
        }

        impl $crate::coordination::UsesService for $node {
            fn ask(id: OpId, op: $crate::coordination::Op) -> Message {
                Message::Monitor($crate::coordination::Message::Ask(id, op))
            }

            fn again(session: u8) -> Timer {
                Timer::Again(session)
            }

            fn patience(config: &$config) -> Option<Span> {
                Some(config.params.timeout)
            }
        }
    };
}
pub(crate) use hosts_service;

struct Hosted<P>(PhantomData<P>);

impl<P: HostsService> Embed for Hosted<P> {
    type Inner = Coordination;
    type Outer = P;

    fn config(config: &P::Config) -> &CoordinationConfig {
        P::service(config)
    }

    fn msg(&mut self, _to: NodeId, message: Message) -> P::Msg {
        P::service_message(message)
    }

    fn timer(&mut self, timer: Timer) -> P::Timer {
        P::service_timer(timer)
    }

    fn write(&mut self, write: Write) -> WriteOf<P> {
        P::service_write(write)
    }

    fn fact(&mut self, _fact: Fact) -> Option<P::Fact> {
        None
    }

    fn reply(&mut self, _id: OpId, _reply: Reply) -> Option<<P as Process>::Reply> {
        None
    }
}

/// Runs a handler of the server.
pub fn serve<P: HostsService, R>(io: &mut Io<'_, P>, turn: impl FnOnce(&mut Io<'_, Coordination>) -> R) -> R {
    io.run_inner(0, &mut Hosted(PhantomData), turn)
}

/// The configuration of the servers, with the settings of Raft under `monitor`.
///
/// # Errors
/// Returns the invalid setting and the reason.
pub fn service_config<T>(
    setup: &Setup<'_, T>,
    monitor: &RaftParams,
    [ttl, keep_alive]: [Span; 2],
) -> Result<CoordinationConfig, ParamError> {
    let params = CoordinationParams { service: monitor.clone(), ttl, keep_alive, ..CoordinationParams::default() };
    let (members, spares) =
        setup.layout.groups().first().map_or((0, 0), |group| (group.members.len(), group.spares.len()));
    let layout = ClusterLayout::new(&[("replica", members as u32, spares as u32)]);
    let config = Coordination::config(&Setup { params: &params, bug: None, layout: &layout });
    if setup.layout.len() > MAX_NODES {
        return Err(ParamError::new("", format!("there are too many nodes; the maximum is {MAX_NODES}")));
    }
    config.map_err(|error| ParamError { field: error.field.replacen("service", "monitor", 1), ..error })
}
