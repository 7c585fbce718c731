//! How a service and its clients are described to the simulator.

use std::fmt::{self, Debug};
use std::future::Future;
use std::net::SocketAddr;
use std::path::Path;
use std::pin::Pin;
use std::process::ExitCode;

use seedstorm::campaign::Check;
use seedstorm::operations::{Call, Completion};
use seedstorm::process::os::Moves;
use seedstorm::process::{ClusterLayout, NodeId, Voters};
use seedstorm::property::Property;
use seedstorm::protocol::BugInfo;
use seedstorm::protocol::kv::{Op, Reply};
use seedstorm::protocol::raft::check as raft;
use seedstorm::runner::Runner;
use seedstorm_machine::net::address_after;
#[cfg(feature = "programs")]
use seedstorm_program::Program;

use crate::sim::invariants::Invariant;
use crate::sim::node::Node;
use crate::sim::protocol::ServiceRunner;

type Task<T> = Pin<Box<dyn Future<Output = T>>>;

/// A service, its clients, and what is known about it.
pub struct Service {
    pub(crate) name: &'static str,
    pub(crate) about: &'static str,
    pub(crate) server: Box<dyn Fn(Cluster) -> Task<String> + Send + Sync>,
    pub(crate) client: Box<dyn Fn(Cluster, Op) -> Task<Option<Reply>> + Send + Sync>,
    /// Whether its clients know the operations that scenarios define.
    pub(crate) takes_calls: bool,
    pub(crate) facts: Vec<&'static str>,
    pub(crate) roles: Vec<&'static str>,
    pub(crate) leader: Option<[&'static str; 2]>,
    pub(crate) bugs: Vec<BugInfo>,
    pub(crate) invariants: Vec<Invariant>,
    pub(crate) expects_panics: bool,
    #[cfg(feature = "programs")]
    pub(crate) program: Option<Box<dyn Fn(Cluster) -> Program + Send + Sync>>,
    #[cfg(feature = "programs")]
    pub(crate) has_processes: bool,
    #[cfg(feature = "programs")]
    pub(crate) client_program: Option<Box<dyn Fn(Cluster) -> Program + Send + Sync>>,
}

impl Debug for Service {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Service").field("name", &self.name).finish_non_exhaustive()
    }
}

/// What the main function of a server may return: nothing, or a result. It is told as the reason why a node stopped.
pub trait Exit {
    /// The reason.
    fn reason(self) -> String;
}

impl Exit for () {
    fn reason(self) -> String {
        "the main function of the service returned".to_owned()
    }
}

impl<T: Exit, E: Debug> Exit for Result<T, E> {
    fn reason(self) -> String {
        match self {
            Ok(returned) => returned.reason(),
            Err(error) => format!("the main function of the service failed: {error:?}"),
        }
    }
}

impl Service {
    /// A service without servers and clients. `about` says in a sentence what it is.
    #[must_use]
    pub fn new(name: &'static str, about: &'static str) -> Self {
        Self {
            name,
            about,
            server: Box::new(|_| Box::pin(std::future::pending())),
            client: Box::new(|_, _| Box::pin(async { None })),
            takes_calls: false,
            facts: Vec::new(),
            roles: Vec::new(),
            leader: None,
            bugs: Vec::new(),
            invariants: Vec::new(),
            expects_panics: false,
            #[cfg(feature = "programs")]
            program: None,
            #[cfg(feature = "programs")]
            has_processes: false,
            #[cfg(feature = "programs")]
            client_program: None,
        }
    }

    /// Sets the main function of a server: its whole life, from a boot to a crash.
    #[must_use]
    pub fn server<F: Future<Output: Exit> + 'static>(
        mut self,
        main: impl Fn(Cluster) -> F + Send + Sync + 'static,
    ) -> Self {
        self.server = Box::new(move |cluster| {
            let main = main(cluster);
            Box::pin(async { main.await.reason() })
        });
        self
    }

    /// Sets the program that a server runs as it is installed, in place of a [main function](Self::server). Whatever
    /// language it is in, all faults reach it. This needs 64-bit x86 Linux.
    #[cfg(feature = "programs")]
    #[must_use]
    pub fn program(mut self, program: impl Fn(Cluster) -> Program + Send + Sync + 'static) -> Self {
        self.program = Some(Box::new(program));
        self
    }

    /// Runs the [main function](Self::server) of each server in a process of its own, on tokio's runtime with several
    /// threads, as in production. So a server can have threads and blocking code, `std::fs`, storage engines, and
    /// `static`s that no other node sees; the seed decides which thread runs next. It [reports](crate::fact) facts, but
    /// [shows](crate::show) nothing. Runs take much longer. This needs 64-bit x86 Linux.
    #[cfg(feature = "programs")]
    #[must_use]
    pub fn in_processes(mut self) -> Self {
        self.has_processes = true;
        self
    }

    /// Whether its servers run in the process of the run.
    pub(crate) fn shares_process(&self) -> bool {
        #[cfg(feature = "programs")]
        if self.has_processes || self.program.is_some() {
            return false;
        }
        true
    }

    /// Sets what a client does for one operation. It returns `None` if it does not know whether the operation took
    /// effect.
    #[must_use]
    pub fn client<F: Future<Output = Option<Reply>> + 'static>(
        mut self,
        ask: impl Fn(Cluster, Op) -> F + Send + Sync + 'static,
    ) -> Self {
        self.client = Box::new(move |cluster, op| Box::pin(ask(cluster, op)));
        self
    }

    /// As [`client`](Self::client), for the operations that a scenario defines under `workload.operations`. Without such
    /// a table, the calls are `get`, `put`, `append` and `cas`.
    #[must_use]
    pub fn calls<F: Future<Output = Completion> + 'static>(
        self,
        ask: impl Fn(Cluster, Call) -> F + Send + Sync + 'static,
    ) -> Self {
        let service = self.client(move |cluster, op| {
            let completion = ask(cluster, Call::of(&op));
            async move { completion.await.reply_to(&op).unwrap_or_else(|why| panic!("{why}")) }
        });
        Self { takes_calls: true, ..service }
    }

    /// Sets the program that each client runs, in any language. It reads a [`Call`] as a line of JSON, and answers with
    /// one such as `{"type": "done", "value": 7}`. This needs 64-bit x86 Linux.
    #[cfg(feature = "programs")]
    #[must_use]
    pub fn client_program(self, program: impl Fn(Cluster) -> Program + Send + Sync + 'static) -> Self {
        Self { takes_calls: true, client_program: Some(Box::new(program)), ..self }
    }

    /// Names the kinds of [fact](crate::fact) that it reports, in snake case, so that scenarios can refer to them.
    #[must_use]
    pub fn facts(mut self, kinds: &[&'static str]) -> Self {
        self.facts.extend(kinds);
        self
    }

    /// Names the roles that nodes [show](crate::show), so that faults can aim at them.
    #[must_use]
    pub fn roles(mut self, roles: &[&'static str]) -> Self {
        self.roles.extend(roles);
        self
    }

    /// Says that one node at a time has this role, and which kind of fact it reports when it gets it. A healed cluster
    /// must then keep its leader.
    #[must_use]
    pub fn leader(mut self, role: &'static str, elected: &'static str) -> Self {
        self.leader = Some([role, elected]);
        self
    }

    /// Names a [bug](crate::bug) that scenarios can inject, and the properties that it may violate.
    #[must_use]
    pub fn bug(mut self, name: &'static str, about: &'static str, breaks: &'static [&'static str]) -> Self {
        self.bugs.push(BugInfo { name, about, breaks, reached: "", source: "" });
        self
    }

    /// Lets tokio deal with panics of tasks. Otherwise each of them fails the run.
    #[must_use]
    pub fn expects_panics(mut self) -> Self {
        self.expects_panics = true;
        self
    }

    /// Adds seedstorm's invariants of Raft. The service [reports](crate::fact) each [`RaftEvent`](crate::RaftEvent).
    #[must_use]
    pub fn raft(self) -> Self {
        self.invariant::<raft::ConsistentView>()
            .invariant::<raft::OneVotePerTerm>()
            .invariant::<raft::ElectedByQuorum>()
            .invariant::<raft::ElectionSafety>()
            .invariant::<raft::MonotoneTerms>()
            .invariant::<raft::LeaderAppendOnly>()
            .invariant::<raft::LogMatching>()
            .invariant::<raft::LeaderCompleteness>()
            .invariant::<raft::StateMachineSafety>()
    }

    /// Adds an invariant of its own.
    #[must_use]
    pub fn invariant<P: Property<Node> + 'static>(mut self) -> Self {
        self.invariants.push(Invariant::of::<P>());
        self
    }
}

/// The nodes of a run, as one of them sees them.
#[derive(Clone, Debug)]
pub struct Cluster {
    layout: ClusterLayout,
    me: NodeId,
    moves: Moves,
}

impl Cluster {
    pub(crate) fn new(layout: &ClusterLayout, me: NodeId) -> Self {
        Self { layout: layout.clone(), me, moves: Moves::default() }
    }

    /// The same with the addresses after these moves.
    pub(crate) fn after(self, moves: Moves) -> Self {
        Self { moves, ..self }
    }

    pub(crate) fn voters(&self) -> Voters {
        let mut voters = Voters::NONE;
        let servers = self.layout.groups()[1].members.clone().filter(|&node| node < Voters::MAX);
        servers.for_each(|node| {
            voters.insert(NodeId(node));
        });
        voters
    }

    /// This node's number in its group, from 0.
    #[must_use]
    pub fn index(&self) -> usize {
        let group = &self.layout.groups()[self.layout.group_of(self.me)];
        (self.me.0 - group.members.start) as usize
    }

    /// The address of a port of this node.
    #[must_use]
    pub fn address(&self, port: u16) -> SocketAddr {
        address_after(&self.moves, self.me, port)
    }

    /// The addresses of a port of all servers, in order.
    #[must_use]
    pub fn servers(&self, port: u16) -> Vec<SocketAddr> {
        let servers = self.layout.groups()[1].members.clone();
        servers.map(|node| address_after(&self.moves, NodeId(node), port)).collect()
    }
}

/// A service in the form that seedstorm's commands take. `service` describes it, and must return the same each time.
#[must_use]
pub fn runner(service: fn() -> Service) -> &'static dyn Runner {
    seedstorm::cli::install_extension();
    Box::leak(Box::new(ServiceRunner::new(service)))
}

/// All commands of seedstorm for this service: `run`, `gate`, `shrink`, `replay` and the others.
#[must_use]
pub fn cli(service: fn() -> Service) -> ExitCode {
    seedstorm::cli::run(&[runner(service)])
}

/// Checks a scenario in a test: `seedstorm_tokio::check(service, "scenarios/default.json").seeds(200)`.
///
/// # Panics
/// If the file is invalid. The message names the problem and its place.
#[must_use]
#[track_caller]
pub fn check(service: fn() -> Service, scenario: impl AsRef<Path>) -> Check {
    match Check::load(runner(service), scenario.as_ref()) {
        Ok(check) => check,
        Err(error) => panic!("{error}"),
    }
}
