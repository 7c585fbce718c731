//! Ends a run whose program has not started as its scenario means it to.

use std::net::Ipv4Addr;

use seedstorm_base::ids::NodeId;

use super::{Server, end_run};

/// The group of the clients is the first.
const FIRST_CLIENT: NodeId = NodeId(0);

impl Server {
    /// Ends the run if the program listens elsewhere, because clients would get no answer.
    pub(super) fn check_port(&mut self, now: u64) {
        let Some((by, port)) = self.state.listens_by.zip(self.state.program.port) else { return };
        let ports: Vec<(u16, bool)> = self.sockets().listened().collect();
        // Clients on the same `localhost` also reach a loopback address, and a port of any other server there.
        let is_local = self.sockets().shares_stack_with(FIRST_CLIENT);
        let [listener, me] =
            [self.sockets().node_behind((Ipv4Addr::LOCALHOST, port).into()), Some(self.sockets().me())];
        let is_on_localhost = ports.contains(&(port, false)) || !ports.is_empty() && listener != me;
        if ports.contains(&(port, true)) || is_local && is_on_localhost {
            (self.state.listens_by, self.state.start.listener) = (None, Some(self.state.program.identity()));
        } else if now > by && ports.contains(&(port, false)) {
            end_run(format!(
                "the program listens on 127.0.0.1:{port}, which clients cannot reach: make it listen on {{address}} \
                 or 0.0.0.0"
            ));
        } else if now > by && !ports.is_empty() && !self.state.program.is_of_store {
            // The warm-up of a store's clients waits longer, and names the ports of all its nodes.
            let ports = ports.iter().map(|(port, _)| port.to_string()).collect::<Vec<_>>().join(", ");
            end_run(format!(
                "clients connect to port {port}, but the program listens on {ports}: change \"port\" or the command"
            ));
        }
    }

    /// Ends the run if the program has never begun, which is no fault of its own.
    pub(super) fn check_libraries(&self) {
        // What the loader of glibc says.
        const LACKS: &str = ": error while loading shared libraries: ";
        let printed = self.state.ended.as_ref().map(|_| self.printed()).unwrap_or_default();
        let line = printed.lines().last().filter(|_| !self.machine.world.has_image);
        if let Some((program, why)) = line.and_then(|line| line.split_once(LACKS)) {
            let library = why.split(':').next().unwrap_or_default();
            end_run(format!(
                "{program} needs the library {library}; install it, or name its directory under \"read_only\" and in \
                 LD_LIBRARY_PATH"
            ));
        }
    }
}
