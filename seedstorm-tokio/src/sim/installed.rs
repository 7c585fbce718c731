//! Servers that are installed programs, and not a part of this one.

use std::fmt;

use seedstorm::process::{DiskError, Io, NodeId, WriteId};
use seedstorm_machine::files::Files;
use seedstorm_machine::net::{Segment, Sent, Sockets};
use seedstorm_program::Server;

use crate::sim::node::{Fact, Node, Resident, Shown};
use crate::sim::own::{self, Report};
use crate::sim::protocol;
use crate::sim::service::Cluster;

pub(crate) struct Installed(Server);

/// What a server has said, whose type this process does not know.
struct Text(String);

impl fmt::Debug for Text {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl Installed {
    /// Starts the program of a server. Returns `None` if the service has none, or this node runs clients.
    pub(crate) fn boot(cluster: &Cluster, disk: &Files, io: &mut Io<'_, Node>) -> Option<Self> {
        let config = io.config();
        let program = match &config.service.program {
            _ if io.layout().group_of(io.me()) == 0 => return None,
            Some(program) => program(cluster.clone()),
            None if config.service.has_processes => {
                own::program(protocol::current_address(), io.layout(), io.me(), config.bug)
            }
            None => return None,
        };
        Some(Self(Server::boot(program, &config.hosts, disk, io)))
    }
}

impl Resident for Installed {
    fn with_sockets(&mut self, act: &mut dyn FnMut(&mut Sockets)) {
        act(self.0.sockets());
    }

    fn receive(&mut self, from: NodeId, segment: Segment, io: &Io<'_, Node>) {
        self.0.receive(from, segment, io);
    }

    fn synced(&mut self, upto: WriteId) {
        self.0.synced(upto);
    }

    fn handles_disk_errors(&self) -> bool {
        true
    }

    fn sync_failed(&mut self, failed: WriteId, error: DiskError, now: u64) {
        self.0.sync_failed(failed, error, now);
    }

    fn turn(&mut self, shown: &mut Shown, io: &mut Io<'_, Node>) -> Option<u64> {
        let wakes_at = self.0.turn(io);
        if self.0.take_restart() {
            *shown = Shown::new(io.config());
        }
        self.0.take_facts().into_iter().for_each(|fact| io.fact(Fact::new(fact)));
        for report in self.0.take_reports() {
            match serde_json::from_slice(&report) {
                Ok(Report::Fact(text)) => io.fact(Fact::new(Text(text))),
                Ok(Report::Raft(event)) => shown.report(&event, io),
                Err(_) => {}
            }
        }
        wakes_at
    }

    fn finish(&mut self, io: &mut Io<'_, Node>) {
        self.0.finish(io);
    }

    fn kill(&mut self) -> Sent {
        self.0.kill();
        self.0.sockets().take_sent()
    }

    fn fingerprint(&self) -> Option<u64> {
        Some(self.0.fingerprint())
    }

    fn describe(&self, fields: &mut fmt::DebugStruct<'_, '_>) {
        self.0.describe(fields);
    }
}
