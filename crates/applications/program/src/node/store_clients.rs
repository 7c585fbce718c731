//! Connects the clients of a store to their node: to its sockets, or to a machine that runs their commands.

use std::cell::RefCell;
use std::rc::Rc;

use seedstorm_application::secrets::Secrets;
use seedstorm_application::settings::NetworkMode;
use seedstorm_machine::files::Files;
use seedstorm_model::process::Io;

use super::{Config, Node, Role, invalid};
use crate::clients::client::store::{Endpoint, Means, Processes, Progress, StoreClients};
use crate::clients::programs::ClientPrograms;
use crate::clients::records::Records;
use crate::launch::placeholders::Placement;
use crate::launch::programs;
use crate::server::Server;
use crate::server::talker::Talker;

/// A node of clients is never cloned, so nothing else has this reference.
pub(super) type Shared = Rc<RefCell<StoreClients>>;

fn endpoints(config: &Config, is_on_localhost: bool) -> Vec<Endpoint> {
    let cluster = config.cluster();
    let endpoint = |node| {
        let service = cluster.application.service(node);
        let is_local = is_on_localhost && service.settings.network_mode == Some(NetworkMode::Host);
        let host = if is_local { "127.0.0.1" } else { cluster.hosts.name_of(node) };
        Endpoint { node, name: service.name.clone(), host: host.to_owned(), port: service.settings.port }
    };
    config.settings.server_nodes(&config.layout).into_iter().map(endpoint).collect()
}

/// The clients of a store, if the node has this role and that client. For commands, it gets a machine.
pub(super) fn attach(role: &mut Role, disk: &Files, io: &mut Io<'_, Node>) -> Option<Shared> {
    let (config, node) = (io.config(), io.me());
    let (Role::Clients(clients), Some(requests)) = (&*role, config.settings.store_requests()) else { return None };
    let servers = endpoints(config, config.cluster().is_client_on_localhost(node));
    let settings = (Rc::clone(&config.workload), Secrets::of(&config.settings));
    let placement = &Placement { node, layout: &config.layout, moves: io.conditions().moves };
    let programs = programs::of_requests(&config.settings, placement).unwrap_or_else(|why| invalid(why));
    let Some((_, mut first)) = programs.first().cloned() else {
        return Some(Rc::new(StoreClients::new(requests, servers, Means::Sockets(clients), settings).into()));
    };
    first.command.read_only.extend(programs[1..].iter().flat_map(|(_, it)| it.command.read_only.clone()));
    let processes = Processes::new(programs.into_iter().map(|(field, program)| (field, program.command)).collect());
    let store = StoreClients::new(requests, servers, Means::Commands(Rc::new(processes)), settings);
    let machine = Talker::machine(first, &config.cluster().hosts, disk, io);
    *role = Role::ClientPrograms(Box::new(machine), ClientPrograms::default());
    Some(Rc::new(store.into()))
}

/// A turn of the clients and of the machine that runs their commands.
pub(super) fn turn(store: &Shared, machine: &mut Server, records: &mut Records, io: &mut Io<'_, Node>) -> Progress {
    let (store, now) = (&mut *store.borrow_mut(), io.now().0);
    let Some(processes) = store.processes() else { return Progress::default() };
    let before = store.go_on(now, records);
    processes.update(machine.machine());
    let machine_wakes_at = machine.turn(io);
    processes.update(machine.machine());
    let after = store.go_on(now, records);
    let next_turn = processes.need_update().then_some(now + 1);
    Progress {
        replies: before.replies.into_iter().chain(after.replies).collect(),
        event: before.event.or(after.event),
        wakes_at: [machine_wakes_at, after.wakes_at, next_turn].into_iter().flatten().min(),
    }
}
