//! The settings that say how the image of a service is built, pulled and pinned.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// How Docker, Podman or buildah builds an image.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ImageBuild {
    /// The directory of the build context.
    pub context: String,
    /// The path of the Dockerfile, relative to the build context.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dockerfile: Option<String>,
    /// The stage of a multi-stage Dockerfile to build.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<String>,
    /// The build arguments, as a map from name to value. `null` takes the value from the environment variable of that
    /// name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub args: BTreeMap<String, Option<String>>,
}

/// The digests that identify a container image exactly.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ImageDigests {
    /// The digest of the image's configuration, which Docker calls the image ID.
    pub id: String,
    /// The digest of the image's manifest, by which it can be pulled from its registry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub manifest: Option<String>,
}

/// When an image is pulled or built.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum PullPolicy {
    /// The image is pulled by each command.
    Always,
}
