//! Gives the services of an application their machines: names in the network, images and shared volumes.

mod topology;

use std::rc::Rc;
use std::sync::Arc;

use seedstorm_application::settings::NetworkMode;
use seedstorm_application::spec::{Application, Role, SERVER_GROUP, Service};
use seedstorm_base::ids::NodeId;
use seedstorm_machine::hosts::{Host, Hosts, is_host_name};
use seedstorm_machine::image::Image;
use seedstorm_model::protocol::ParamError;
use seedstorm_supervisor::Mount;

use crate::launch::{container, image, mounts};
use crate::world::volumes::Origin;

/// An application, and what its machines need from the start of a run.
#[derive(Debug)]
pub(crate) struct Cluster {
    pub(crate) application: Rc<Application>,
    pub(crate) hosts: Hosts,
    /// The image with which each node starts. An upgrade may replace it.
    pub(crate) first_images: Vec<Option<Arc<Image>>>,
    pub(crate) volume_origins: Vec<Origin>,
    pub(crate) all_mounts: Vec<Mount>,
}

impl Cluster {
    /// `shared_names` is the setting `names` under `params`. Errors have whole paths.
    pub(crate) fn new(application: Application, shared_names: &[String]) -> Result<Self, ParamError> {
        let mut hosts: Vec<Host> = Vec::new();
        let mut first_images = Vec::new();
        let mut volume_origins = Vec::new();
        for service in &application.services {
            let in_service = |error: ParamError| service.error(&error.field, error.message);
            let host = host(&application, service, shared_names).map_err(in_service)?;
            if host.address.is_some() && hosts.iter().any(|other| other.address == host.address) {
                return Err(service.error("address", "another machine has this address; each needs its own"));
            }
            hosts.push(host);
            let found =
                if service.settings.lacks_image() { None } else { image::get(&service.settings).ok().flatten() };
            first_images.push(found.map(|found| found.image));
            volume_origins.extend(container::volume_origins(&service.settings).map_err(in_service)?);
        }
        let all_mounts = mounts::all_mounts(&application);
        let hosts = Hosts::of(hosts, topology::of(&application)?);
        Ok(Self { application: Rc::new(application), hosts, first_images, volume_origins, all_mounts })
    }

    /// Whether a node runs clients that share the network stack of other machines.
    pub(crate) fn is_client_on_localhost(&self, node: NodeId) -> bool {
        let topology = self.hosts.topology();
        let is_shared = topology.joined.iter().any(|(&joined, &owner)| joined == node || owner == node);
        is_shared && self.application.service(node).role == Role::Clients
    }
}

/// The names and the address of a service's machine.
fn host(application: &Application, service: &Service, shared_names: &[String]) -> Result<Host, ParamError> {
    let (layout, settings) = (&application.layout, &service.settings);
    if let Some(wrong) = settings.hostname.as_ref().filter(|name| !is_host_name(name)) {
        return Err(ParamError::new("hostname", format!("{wrong:?} is not a host name; write one such as \"db\"")));
    }
    Hosts::check_names(&settings.names)?;
    for (network, aliases) in &settings.networks {
        Hosts::check_names(aliases).map_err(|error| ParamError::new(&format!("networks.{network}"), error.message))?;
    }
    let mut names: Vec<String> = settings.hostname.iter().cloned().chain([application.host_name(service)]).collect();
    // The names under `params` are only for the group `server`.
    if layout.group_of(service.node) == SERVER_GROUP || settings.names != shared_names {
        names.extend(settings.names.iter().map(|name| Hosts::filled(name, service.index)));
    }
    names.dedup();
    let is_other_group = |alias: &String| *alias != service.group && layout.named(alias).is_some();
    let mut aliases = vec![service.group.clone(), service.replica_name(), service.numbered_name()];
    // The project's name often comes from its directory. Aliases are not in `/etc/hosts`, so only a program that asks
    // for this name can notice it.
    let default_name = settings.project_name.as_ref().map(|project| format!("{project}-{}", service.replica_name()));
    aliases.extend(default_name.filter(|name| is_host_name(name)));
    aliases.retain(|alias| !names.contains(alias) && !is_other_group(alias));
    let extra = settings.extra_hosts.iter().map(|(name, address)| (name.clone(), *address)).collect();
    let gateway_names = settings.host_gateway.clone();
    let has_localhost_zone = settings.suite && settings.network_mode == Some(NetworkMode::Host);
    Ok(Host {
        names,
        aliases,
        networks: settings.networks.clone(),
        address: settings.address,
        extra,
        gateway_names,
        has_localhost_zone,
        domain: settings.docker.as_ref().and_then(|docker| docker.domain.clone()),
        docker_networks: settings.docker.as_ref().map(|docker| docker.networks.clone()),
    })
}
