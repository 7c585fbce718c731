//! The processes of a client program. What they are told and what they say is a part of their machine's turns, so runs
//! can share their start with the rest of the boot.

use std::collections::BTreeMap;

use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::Ratio;
use seedstorm_operations::excerpt;
use seedstorm_supervisor::Exit;
use serde_json::Value;

use super::Server;
use super::talker::Talker;
use crate::facts::log::{last_words, reason};

/// The running processes by their numbers, each with the length of the machine's log when it was last told something.
pub(super) type Sessions = BTreeMap<u32, (Talker, u64)>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum SessionOrder {
    /// Gives a call to the process with this number, which is started first if it does not run. The call gets the
    /// address of this port of a node.
    Tell(u32, Value, (NodeId, u16)),
    Stop(u32),
    /// Sends it `SIGSTOP`, or else `SIGCONT`.
    Pause(u32, bool),
    /// Breaks the connections of all processes.
    Disconnect,
}

/// What a process has done.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SessionEvent {
    pub(crate) process: u32,
    pub(crate) what: Deed,
}

/// `logged` is what the machine has logged since the process was last told something, in short.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Deed {
    /// It has connected or sent to this port of a node.
    Traffic((NodeId, u16)),
    Line {
        line: String,
        logged: Option<String>,
    },
    End {
        exit: Exit,
        logged: Option<String>,
    },
}

impl Server {
    /// Adds the address of a server to the line of a call. Its port may be 0.
    pub(crate) fn suggest(&mut self, line: &mut Value, (node, port): (NodeId, u16)) {
        let host = self.sockets().server_address(node, port).ip().to_string();
        (line["server"], line["host"]) = (host.clone().into(), host.into());
        line["port"] = (port != 0).then_some(port).into();
    }

    pub(crate) fn follow_session_orders(&mut self, orders: Vec<SessionOrder>) {
        for order in orders {
            match order {
                SessionOrder::Tell(process, mut line, server) => {
                    let talker = self.state.sessions.remove(&process).map_or_else(|| Talker::start(self), |it| it.0);
                    self.suggest(&mut line, server);
                    talker.tell(self, &line.to_string());
                    self.state.sessions.insert(process, (talker, self.machine.world.log.length));
                }
                SessionOrder::Disconnect => {
                    let peers = (0..self.sockets().nodes()).map(NodeId).collect();
                    self.sockets().reset(&peers, false, Ratio::ALWAYS, 0);
                }
                SessionOrder::Pause(process, is_paused) => {
                    if let Some((talker, _)) = self.state.sessions.get(&process) {
                        self.machine.pause_session(talker.talk, is_paused);
                    }
                }
                SessionOrder::Stop(process) => {
                    self.state.sessions.remove(&process).into_iter().for_each(|it| it.0.stop(self));
                }
            }
        }
    }

    /// What the processes have done in the last turn.
    pub(crate) fn take_session_events(&mut self) -> Vec<SessionEvent> {
        let mut events = Vec::new();
        for (process, (mut talker, length)) in std::mem::take(&mut self.state.sessions) {
            let (mut lines, exit) = (talker.lines(self), talker.exit(self));
            if talker.begun().len() > Talker::LONGEST {
                lines.push(excerpt(&String::from_utf8_lossy(talker.begun())));
            }
            let traffic = self.machine.take_destinations(talker.talk).into_iter().map(Deed::Traffic);
            let log = || (self.machine.world.log.length > length).then(|| self.printed());
            let said = |line| Deed::Line { line, logged: log().and_then(|log| Some(excerpt(reason(&log)?.trim()))) };
            let end = exit.map(|exit| Deed::End { exit, logged: log().map(|log| last_words(&log)) });
            events.extend(
                traffic.chain(lines.into_iter().map(said)).chain(end).map(|what| SessionEvent { process, what }),
            );
            if exit.is_some() {
                talker.stop(self);
            } else {
                self.state.sessions.insert(process, (talker, length));
            }
        }
        events
    }
}
