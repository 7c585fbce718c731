//! The settings that make a program a service of an application: its health check, its restart policy and its tests.

use std::collections::BTreeMap;

use seedstorm_base::time::Span;
use serde::{Deserialize, Serialize};

#[cfg(feature = "schema")]
use crate::parts::Parts;
use crate::parts::joined;

/// A command that exits with 0 when its service is ready. It runs until it passes: during the boot, and again after the
/// faults have stopped.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct Healthcheck {
    /// The command, which runs on the service's machine.
    #[serde(deserialize_with = "joined")]
    #[cfg_attr(feature = "schema", schemars(with = "Parts"))]
    pub command: String,
    /// The longest time between two attempts.
    pub interval: Span,
    /// How long an attempt may take.
    pub timeout: Span,
    /// How long the service may take to pass it.
    pub within: Span,
}

impl Default for Healthcheck {
    fn default() -> Self {
        Self { command: String::new(), interval: Span::secs(1), timeout: Span::secs(30), within: Span::secs(60) }
    }
}

/// What a service waits for in another one before it starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Dependency {
    /// It has been started.
    #[serde(alias = "service_started")]
    Started,
    /// Its health check has passed.
    #[serde(alias = "service_healthy")]
    Healthy,
    /// It has exited with 0.
    #[serde(alias = "service_completed_successfully")]
    Completed,
}

/// When a test command runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum When {
    /// Once, when the services are ready and before any fault.
    First,
    /// Once, from the moment at which faults begin.
    #[default]
    Once,
    /// Again and again during the faults, beside all other commands.
    Repeat,
    /// Again and again during the faults, in several copies.
    Parallel,
    /// Again and again during the faults, while no other `serial` or `parallel` command runs.
    Serial,
    /// Once, after the faults have stopped, all other commands were killed, and the services have recovered.
    Eventually,
    /// Once, after the faults have stopped, all other commands have ended, and the services have recovered.
    Finally,
}

/// A command whose exit code is a verdict.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct Test {
    /// The command, which runs on the machine of the group's first node.
    #[serde(deserialize_with = "joined")]
    #[cfg_attr(feature = "schema", schemars(with = "Parts"))]
    pub command: String,
    /// When it runs.
    pub when: When,
    /// The test template that it belongs to. Each run uses one template.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub template: Option<String>,
}

/// A file or a directory of the host that a service sees at another path. Changes never reach the host.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct BindMount {
    /// Its path on the host.
    pub source: String,
    /// Its absolute path in the service.
    pub target: String,
    /// Whether the service cannot change it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub read_only: bool,
}

/// A directory whose files and locks all machines share that mount it by the same name. No power failure affects it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct SharedVolume {
    /// Its name.
    pub name: String,
    /// Its absolute path in the machine. If one of `mounts` has this target, the changes of that mount are shared.
    pub target: String,
    /// Whether this machine cannot change it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub read_only: bool,
    /// Whether it starts empty even if the image has files there.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub nocopy: bool,
}

/// How Docker, Podman or buildah builds an image.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ImageBuild {
    /// The directory of the build context.
    pub context: String,
    /// The Dockerfile, relative to the context.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dockerfile: Option<String>,
    /// The stage to build.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<String>,
    /// The values of the Dockerfile's arguments. `null` takes one from the environment.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub args: BTreeMap<String, Option<String>>,
}

/// The digests that name an image exactly.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ImageDigests {
    /// The digest of its configuration, which Docker calls its id.
    pub id: String,
    /// The digest under which its registry has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub manifest: Option<String>,
}

/// A set of faults whose rates and durations are sized to the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum FaultLevel {
    /// No faults.
    None,
    /// Slow links and short pauses.
    Mild,
    /// Also partitions, longer pauses and killed processes.
    Default,
    /// Also power failures, stop signals, reset connections and stalled disks.
    Harsh,
}

/// What happens when the program of a service exits by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RestartPolicy {
    Never,
    Always,
    /// It restarts after an error, at most this often.
    OnFailure(u32),
}

impl RestartPolicy {
    pub(crate) fn parse(text: Option<&str>) -> Result<Self, String> {
        let limited = |text: &str| text.strip_prefix("on-failure:")?.parse().ok().map(Self::OnFailure);
        match text.unwrap_or("no") {
            "no" => Ok(Self::Never),
            "always" | "unless-stopped" => Ok(Self::Always),
            "on-failure" | "on-failure:0" => Ok(Self::OnFailure(u32::MAX)),
            other => limited(other).ok_or_else(|| {
                format!(r#"{other:?} is not a restart policy; write "no", "always", "on-failure" or "on-failure:3""#)
            }),
        }
    }
}
