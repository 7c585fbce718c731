//! The typed model of a Compose project.
//!
//! Host paths are lexically normalised. They are relative to [`Project::directory`], unless the file gave an absolute
//! path or `~`. `~` is replaced by the variable `HOME` if that is set.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use seedstorm_application::settings::{
    Dependency as Condition, DockerHealthcheck, MountOptions, NetworkMode, PublishedPort, PullPolicy, RestartPolicy,
    VolumesFrom,
};
use seedstorm_base::time::Span;
use serde_json::Value;

use crate::build::Build;
use crate::ignored::Ignored;
use seedstorm_yaml::place::{Error, Places};

/// What a project depends on besides its files.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Options {
    /// The active profiles, where `*` stands for all. If there are none, `COMPOSE_PROFILES` applies.
    pub profiles: Vec<String>,
    /// The services to select, instead of those under `only` in `x-seedstorm`. An empty list stands for all.
    pub only: Option<Vec<String>>,
    /// The variables of the process. They take precedence over `.env`.
    pub environment: BTreeMap<String, String>,
}

/// The result of merging Compose files.
#[derive(Clone, Debug, PartialEq)]
pub struct Project {
    /// `COMPOSE_PROJECT_NAME`, or else the key `name`, or else the name of the directory.
    pub name: String,
    /// The directory of the first file, as the caller spelled it.
    pub directory: PathBuf,
    /// All services, including those of inactive profiles.
    pub services: BTreeMap<String, Service>,
    /// The services that `only` leaves out. They are not active, and have not been checked.
    pub left_out: BTreeSet<String>,
    /// The top-level `volumes`.
    pub(crate) volumes: BTreeMap<String, Volume>,
    /// The top-level `x-seedstorm`, or null.
    pub settings: Value,
    /// Problems that do not prevent loading, such as unset variables.
    pub warnings: Vec<Error>,
    /// The position of each key of the merged project.
    pub places: Places,
}

/// A service, after merging and substitution.
#[derive(Clone, Debug, PartialEq)]
pub struct Service {
    /// Whether `only` selects it or, without that setting, whether it has no profiles or an active one.
    pub is_active: bool,
    /// The profiles that it belongs to.
    pub profiles: Vec<String>,
    /// The name of its image.
    pub image: Option<String>,
    /// How its image is built.
    pub build: Option<Build>,
    /// When its image is pulled or built.
    pub pull_policy: Option<PullPolicy>,
    /// The arguments that replace the image's `CMD`.
    pub command: Option<Vec<String>>,
    /// The arguments that replace the image's `ENTRYPOINT`.
    pub entrypoint: Option<Vec<String>>,
    /// `env_file` and `environment`, merged. Variables without a value are left out.
    pub environment: BTreeMap<String, String>,
    /// The variables without a value, which remove those of the image.
    pub(crate) unset: Vec<String>,
    /// The working directory of its process.
    pub working_dir: Option<String>,
    /// A name or id, optionally followed by `:` and a group.
    pub user: Option<String>,
    /// Its supplementary groups.
    pub group_add: Vec<String>,
    /// The services that it waits for, including those that `links`, `volumes_from` and `service:NAME` imply.
    pub depends_on: BTreeMap<String, Dependency>,
    /// The key `healthcheck`.
    pub healthcheck: Option<Healthcheck>,
    /// What happens when its program exits.
    pub restart: RestartPolicy,
    /// Whether an init process runs as process 1.
    pub init: bool,
    /// Whether its standard streams are a terminal.
    pub tty: bool,
    /// Whether its standard input stays open.
    pub stdin_open: bool,
    /// The signal that stops it, as written.
    pub stop_signal: Option<String>,
    /// The time between the stop signal and SIGKILL.
    pub stop_grace_period: Option<Span>,
    /// The host name that it sees.
    pub hostname: Option<String>,
    /// The domain that follows that name.
    pub(crate) domainname: Option<String>,
    /// The name of its container, which other services can resolve.
    pub container_name: Option<String>,
    /// Its networks: `default` if it names none, and none for `network_mode: none`.
    pub networks: BTreeMap<String, Attachment>,
    /// The ports that it publishes on the host.
    pub ports: Vec<PublishedPort>,
    /// The network stack that it shares.
    pub network_mode: Option<NetworkMode>,
    /// The service that each alias in `links` stands for.
    pub links: BTreeMap<String, String>,
    /// Names and addresses for its `/etc/hosts`.
    pub extra_hosts: Vec<(String, String)>,
    /// Soft and hard resource limits, where -1 is unlimited.
    pub ulimits: BTreeMap<String, [i64; 2]>,
    /// Whether its root file system is read-only.
    pub read_only: bool,
    /// `deploy.replicas` or `scale`, by default 1.
    pub replicas: u32,
    /// `volumes`, `tmpfs`, `secrets` and `configs`, in that order.
    pub mounts: Vec<Mount>,
    /// The services whose volumes it mounts too.
    pub volumes_from: Vec<VolumesFrom>,
    /// Its `x-seedstorm`, or null.
    pub settings: Value,
    /// The keys that have no effect, and get a warning.
    pub(crate) ignored: Vec<Ignored>,
    /// The keys with which it cannot run.
    pub unsupported: Vec<Error>,
}

impl Service {
    /// `entrypoint` and `command` together, unless they are missing or only options for the entry point of an image.
    pub(crate) fn whole_command(&self) -> Option<Vec<String>> {
        let words: Vec<String> = self.entrypoint.iter().chain(&self.command).flatten().cloned().collect();
        words.first().is_some_and(|first| !first.starts_with('-')).then_some(words)
    }
}

/// An entry of `depends_on`.
#[derive(Clone, Debug, PartialEq)]
pub struct Dependency {
    /// What to wait for.
    pub condition: Condition,
    /// Whether the service cannot start without it.
    pub is_required: bool,
}

/// How a service joins a network.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Attachment {
    /// Its additional names in that network.
    pub aliases: Vec<String>,
    /// Its static address.
    pub ipv4_address: Option<String>,
    /// The network's own name in Docker, unless that is the project's name followed by its key.
    pub(crate) docker_name: Option<String>,
}

/// A file or directory that is mounted in a service.
#[derive(Clone, Debug, PartialEq)]
pub struct Mount {
    /// What is mounted.
    pub source: Source,
    /// The normalised absolute path in the service.
    pub target: String,
    /// Whether writes fail.
    pub read_only: bool,
    /// Whether a volume starts without the files that the image has there.
    pub nocopy: bool,
    /// The options of a `tmpfs`, a secret or a config.
    pub(crate) options: MountOptions,
    /// Its key path in [`Project::places`].
    pub key: String,
}

/// What a [`Mount`] contains.
#[derive(Clone, Debug, PartialEq)]
pub enum Source {
    /// A host path.
    Bind(String),
    /// A named volume, or an anonymous one.
    Volume(Option<String>),
    /// A file system in memory.
    Tmpfs,
    /// A secret or config from `content` or `environment`.
    Text(String),
}

/// The declaration of a named volume.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Volume {
    /// Its name in Docker.
    pub(crate) name: String,
    pub(crate) storage: Storage,
}

/// Where the `driver_opts` of a volume put its files.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Storage {
    Default,
    /// A host path.
    Directory(String),
    /// Another file system, such as NFS.
    Other,
}

/// The key `healthcheck`.
#[derive(Clone, Debug, PartialEq)]
pub enum Healthcheck {
    /// The service has no health check, even if its image has one.
    Disabled,
    /// These fields replace those of the image. A shell command becomes `["/bin/sh", "-c", text]`.
    Stated(DockerHealthcheck),
}

impl Healthcheck {
    /// Whether the Compose file itself gives the service a command to check.
    #[must_use]
    pub fn has_command(&self) -> bool {
        matches!(self, Self::Stated(check) if !check.command.is_empty())
    }
}
