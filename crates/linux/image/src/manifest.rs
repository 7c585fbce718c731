//! The JSON documents of an image: indexes, manifests and configurations, in the formats of OCI and of Docker.

use std::collections::BTreeMap;

use seedstorm_base::time::Span;
use seedstorm_machine::image::{ImageConfig, ImageHealthcheck};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::digest::Digest;

/// How many bytes a document may have.
pub(crate) const LARGEST: u64 = 8 << 20;
/// How deep indexes may be nested.
const MOST_INDEXES: usize = 4;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Descriptor {
    pub(crate) digest: Digest,
    pub(crate) size: u64,
    #[serde(default, skip_serializing)]
    platform: Value,
    #[serde(default, skip_serializing)]
    pub(crate) annotations: BTreeMap<String, String>,
}

/// An index has `manifests`, and a manifest the other fields.
#[derive(Deserialize)]
pub(crate) struct Document {
    pub(crate) manifests: Option<Vec<Descriptor>>,
    config: Option<Descriptor>,
    #[serde(default)]
    layers: Vec<Descriptor>,
}

pub(crate) struct Manifest {
    pub(crate) config: Descriptor,
    pub(crate) layers: Vec<Descriptor>,
}

pub(crate) fn parse<T: DeserializeOwned>(bytes: &[u8], what: &str) -> Result<T, String> {
    serde_json::from_slice(bytes).map_err(|error| format!("{what} is not valid: {error}"))
}

fn platform(document: &Value) -> String {
    let text = |name: &str| document[name].as_str().unwrap_or("unknown");
    format!("{}/{}", text("os"), text("architecture"))
}

fn other_platform(found: &str) -> String {
    format!("it is built for {found:.200}, and seedstorm needs linux/amd64; build it with --platform linux/amd64")
}

impl Descriptor {
    pub(crate) fn new(digest: Digest, size: u64) -> Self {
        Self { digest, size, platform: Value::Null, annotations: BTreeMap::new() }
    }
}

impl Document {
    /// Follows indexes to the manifest for linux/amd64. `read` gets a document by its digest.
    pub(crate) fn select(
        mut self,
        read: &mut dyn FnMut(&Digest) -> Result<Vec<u8>, String>,
    ) -> Result<Manifest, String> {
        for _ in 0..=MOST_INDEXES {
            let Some(all) = self.manifests else {
                let config = self.config.ok_or("its manifest has an obsolete format; push the image again")?;
                return Ok(Manifest { config, layers: self.layers });
            };
            let fitting = all.iter().filter(|it| it.platform.is_null() || platform(&it.platform) == "linux/amd64");
            // The plain variant runs on every processor.
            let Some(next) = fitting.min_by_key(|it| it.platform["variant"].as_str()) else {
                return Err(other_platform(
                    &all.iter().map(|it| platform(&it.platform)).collect::<Vec<_>>().join(", "),
                ));
            };
            let bytes = read(&next.digest)?;
            next.digest.check(&Digest::of(&bytes), "a manifest")?;
            self = parse(&bytes, "a manifest")?;
        }
        Err(format!("it has more than {MOST_INDEXES} levels of indexes"))
    }
}

/// The configuration of an image.
pub(crate) struct Config {
    /// The digests of its layers, without their compression.
    pub(crate) layers: Vec<Digest>,
    pub(crate) settings: ImageConfig,
}

impl Config {
    pub(crate) fn parse(bytes: &[u8]) -> Result<Self, String> {
        let document: Value = parse(bytes, "its configuration")?;
        if platform(&document) != "linux/amd64" {
            return Err(other_platform(&platform(&document)));
        }
        let (own, layers) = (&document["config"], texts(&document["rootfs"]["diff_ids"]));
        let text = |name: &str| own[name].as_str().unwrap_or_default().to_owned();
        let settings = ImageConfig {
            entrypoint: texts(&own["Entrypoint"]),
            command: texts(&own["Cmd"]),
            env: texts(&own["Env"]),
            user: text("User"),
            working_dir: text("WorkingDir"),
            volumes: own["Volumes"].as_object().into_iter().flatten().map(|(path, _)| path.clone()).collect(),
            stop_signal: text("StopSignal"),
            healthcheck: healthcheck(&own["Healthcheck"]),
        };
        Ok(Self { layers: layers.into_iter().map(Digest::try_from).collect::<Result<_, _>>()?, settings })
    }
}

fn texts(list: &Value) -> Vec<String> {
    list.as_array().into_iter().flatten().filter_map(Value::as_str).map(str::to_owned).collect()
}

fn healthcheck(check: &Value) -> Option<ImageHealthcheck> {
    let command = match texts(&check["Test"]).as_slice() {
        [kind, words @ ..] if kind == "CMD" && !words.is_empty() => words.to_vec(),
        [kind, script] if kind == "CMD-SHELL" => ["/bin/sh", "-c", script].map(str::to_owned).into(),
        _ => return None,
    };
    let number = |name: &str| check[name].as_u64().unwrap_or(0);
    let [interval, timeout, start_period, start_interval] =
        ["Interval", "Timeout", "StartPeriod", "StartInterval"].map(|name| Span(number(name)));
    Some(ImageHealthcheck { command, interval, timeout, start_period, start_interval, retries: number("Retries") })
}
