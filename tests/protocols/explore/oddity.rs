//! Two nodes that do one odd thing, which `params.does` names.

use seedstorm::process::{Io, NodeId, Process, SingleValueDisk, Span};
use seedstorm::property::{ClusterLayout, ClusterView, Convergence, Evaluation, Evidence, NodeSet, Property, Time};
use seedstorm::protocol::{Explorable, ParamError, Protocol, Setup};
use seedstorm::workload::NoClients;
use serde::{Deserialize, Serialize};

#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Params {
    does: String,
}

/// Its value must never be 5 on both nodes at once, and must not stay 0.
#[derive(Clone, Debug, Hash)]
pub(super) struct Oddity(u64);

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Ping;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Tick;

impl Process for Oddity {
    type Config = Params;
    type Msg = Ping;
    type Timer = Tick;
    type Disk = SingleValueDisk<bool>;
    type Op = ();
    type Reply = ();
    type Fact = ();

    fn boot(has_run: &SingleValueDisk<bool>, io: &mut Io<'_, Self>) -> Self {
        io.broadcast(Ping);
        if io.config().does == "needs a restart" {
            io.persist(true);
        }
        Self(has_run.0.into())
    }

    fn on_message(&mut self, from: NodeId, ping: Ping, io: &mut Io<'_, Self>) {
        match io.config().does.as_str() {
            "draws few" => self.0 = io.choose(6),
            "draws many" => self.0 = io.choose(1_000),
            "stores time" => self.0 = 6 + io.now().0,
            "stores a duration" => self.0 = io.jitter(Span::ms(1), Span::ms(2)).0,
            "has a point" => self.0 = if io.maybe("five", "50%") { 5 } else { 1 },
            "passes five" => {
                self.0 = 5;
                io.arm(Tick, Span::ms(1));
            }
            "waits" => io.arm(Tick, Span::ms(1)),
            "echoes" => io.send(from, ping),
            "multiplies" => (0..2).for_each(|_| io.send(from, Ping)),
            "calls itself" => io.send(io.me(), ping),
            "counts" => {
                self.0 += 6;
                io.send(from, ping);
            }
            _ => self.0 = 1,
        }
    }

    fn on_timer(&mut self, _tick: Tick, io: &mut Io<'_, Self>) {
        // A clock that shows zero after a timer is what no real run has.
        self.0 = if io.config().does == "waits" && io.now().0 == 0 { 5 } else { 1 };
    }
}

#[derive(Clone, Hash)]
pub(super) struct NotBothFive;

impl Property<Oddity> for NotBothFive {
    const NAME: &'static str = "not_both_five";
    const ABOUT: &'static str = "the nodes are never both five, and in the end none is zero";

    fn new(_config: &Params, _layout: &ClusterLayout) -> Self {
        Self
    }

    fn on_checkpoint(&mut self, _now: Time, nodes: ClusterView<'_, Oddity>) -> Evaluation {
        let fives = nodes.up_nodes().filter(|view| view.state.0 == 5).count();
        if fives == 2 { Evidence::new("both are five").into() } else { Evaluation::Held }
    }

    fn converged(&self, _core: &NodeSet, nodes: ClusterView<'_, Oddity>) -> Convergence {
        let idle = nodes.up_nodes().find(|view| view.state.0 == 0);
        idle.map_or(Convergence::Done, |view| Convergence::Waiting(format!("{} is zero", view.node)))
    }
}

impl Protocol for Oddity {
    type Node = Self;
    type Checks = (NotBothFive,);
    type Workload = NoClients;
    type Params = Params;

    const NAME: &'static str = "oddity";
    const ABOUT: &'static str = "does one odd thing";
    const EXPLORABLE: Explorable<Self::Node, Self::Checks> = Explorable::YES;

    fn config(setup: &Setup<'_, Params>) -> Result<Params, ParamError> {
        Ok(setup.params.clone())
    }
}
