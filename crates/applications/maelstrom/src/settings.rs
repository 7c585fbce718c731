//! What a scenario says about the nodes and their workload.

use std::collections::BTreeMap;

use seedstorm_machine::hosts::Hosts;
use seedstorm_model::protocol::ParamError;
use seedstorm_program::{CpuLevel, MachineLimits, Program, joined, texts};
use serde::{Deserialize, Serialize};

use crate::topology::Topology;

/// The settings under `params`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Settings {
    /// The command line of each node, with shell-style quoting, such as `./node` or `python3 node.py`. Relative paths
    /// are resolved against the working directory.
    #[serde(deserialize_with = "joined")]
    #[cfg_attr(feature = "schema", schemars(with = "seedstorm_program::Parts"))]
    command: String,
    /// Environment variables of each node, as a map from name to value. Nodes do not inherit your environment.
    env: BTreeMap<String, String>,
    /// Files to create on each node's disk before it starts, as a map from absolute path to content. The content is a
    /// string or a list of lines.
    #[serde(deserialize_with = "texts")]
    #[cfg_attr(feature = "schema", schemars(with = "BTreeMap<String, seedstorm_program::Parts>"))]
    files: BTreeMap<String, String>,
    /// Additional files and directories of the host that nodes can read. Nodes can always read system directories such
    /// as `/usr`, the files that `command` names, and the code next to these files.
    read_only: Vec<String>,
    /// Whether each line that a node writes to standard error is reported as the fact `log`.
    log_stderr: bool,
    /// The number of processors that nodes see, from 1 to 64. The simulation always runs one thread at a time.
    #[cfg_attr(feature = "schema", schemars(range(min = 1, max = 64)))]
    processors: u32,
    /// The instruction set that nodes see: "x86-64-v3" (the default), or "x86-64-v2" for hosts without AVX2.
    #[serde(skip_serializing_if = "Option::is_none")]
    cpu: Option<CpuLevel>,
    /// Resource limits for each node: `open_files` (default 8,192), `processes` (default 2,048, including threads),
    /// `memory_mib` (default 4,096) and `disk_mib` (default 4,096).
    #[serde(skip_serializing_if = "Option::is_none")]
    limits: Option<MachineLimits>,
    /// Whether seedstorm speeds up runs by handling some system calls inside the node's process. With `false`, runs are
    /// the same but slower.
    shortcuts: bool,
    /// The version of the program with which a reproducer was recorded. seedstorm writes this field into reproducers,
    /// so that `replay` can report a different version.
    #[serde(skip_serializing_if = "Option::is_none")]
    installed: Option<String>,
    /// Bugs that `--bug NAME` can inject, by name, such as `{"no-retry": {"args": "--no-retry"}}`. A bug adds
    /// command-line arguments (`args`) or environment variables (`env`) to each node.
    bugs: BTreeMap<String, Injected>,
}

/// What changes for each node while a bug is injected.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
struct Injected {
    /// Arguments to append to the command line, with shell-style quoting.
    args: String,
    /// Environment variables to add or override.
    env: BTreeMap<String, String>,
}

impl Default for Settings {
    fn default() -> Self {
        let (command, env, files, read_only, log_stderr, cpu, limits, installed, bugs) = Default::default();
        Self {
            command,
            env,
            files,
            read_only,
            log_stderr,
            processors: 2,
            cpu,
            limits,
            shortcuts: true,
            installed,
            bugs,
        }
    }
}

impl Settings {
    /// What a node runs.
    pub(crate) fn program(&self, bug: Option<&str>) -> Result<Program, ParamError> {
        let Injected { args, env } = bug.and_then(|bug| self.bugs.get(bug)).cloned().unwrap_or_default();
        let words = shlex::split(&format!("{} {args}", self.command));
        let words = words.ok_or_else(|| ParamError::new("command", "a quotation mark is not closed"))?;
        let Some((name, args)) = words.split_first() else {
            return Err(ParamError::new("command", "name the program that each node runs, such as \"./node\""));
        };
        if !(1..=64).contains(&self.processors) {
            return Err(ParamError::new("processors", "a machine has from 1 to 64 processors"));
        }
        let mut program = Program::new(name, args).processors(self.processors).shortcuts(self.shortcuts);
        program = program.cpu(self.cpu.unwrap_or(CpuLevel::V3)).limits(self.limits.unwrap_or_default())?;
        for (name, value) in self.env.iter().chain(&env).collect::<BTreeMap<_, _>>() {
            program = program.env(name, value);
        }
        for (path, text) in &self.files {
            if !path.starts_with('/') || path.ends_with('/') {
                return Err(ParamError::new(
                    &format!("files.{path}"),
                    "expected the absolute path of a file, such as \"/etc/app.conf\"",
                ));
            }
            program = program.file(path, text);
        }
        for path in &self.read_only {
            let real = std::fs::canonicalize(path).or_else(|_| std::path::absolute(path)).ok();
            let Some(real) = real.filter(|real| real.parent().is_some()) else {
                return Err(ParamError::new(
                    "read_only",
                    format!("{path:?} must name a file or a directory below the root"),
                ));
            };
            program = program.read_only(if path.starts_with('/') { real.to_string_lossy() } else { path.into() });
        }
        Ok(if self.log_stderr { program.fact("log", "(.+)") } else { program }.with_own_files())
    }
}

/// One of Maelstrom's workloads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Name {
    /// An echo server: each reply must contain what the client sent.
    Echo,
    /// An ID generator: no identifier may be returned twice.
    UniqueIds,
    /// A broadcast system: every acknowledged message must reach all nodes.
    Broadcast,
    /// A grow-only set: the final reads must contain every acknowledged element.
    GSet,
    /// A grow-only counter: the final reads must include every acknowledged addition.
    GCounter,
    /// A counter that can also decrease: the final reads must include every acknowledged addition.
    PnCounter,
    /// A key-value store in which each key must be linearizable.
    #[default]
    LinKv,
    /// Transactions that read lists and append to them, checked against `consistency_models`.
    TxnListAppend,
    /// Transactions that read and write registers, checked against `consistency_models`.
    TxnRwRegister,
    /// Kafka-style logs: no message may be lost, skipped, duplicated or reordered.
    Kafka,
}

/// An isolation level of transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Consistency {
    /// Forbids write cycles (G0).
    ReadUncommitted,
    /// Forbids write cycles (G0), aborted reads, intermediate reads and circular information flow (G1).
    ReadCommitted,
    /// Each transaction reads from a consistent snapshot. Write skew is allowed, but lost updates are not.
    SnapshotIsolation,
    /// Repeatable read, which seedstorm checks in the same way as `serializable`.
    RepeatableRead,
    /// Transactions appear to run one at a time, in some order.
    Serializable,
    /// Transactions appear to run one at a time, in an order that agrees with real time.
    #[serde(alias = "strong-serializable")]
    StrictSerializable,
}

/// The settings under `workload`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Load {
    /// The Maelstrom workload to run: `echo`, `unique-ids`, `broadcast`, `g-set`, `g-counter`, `pn-counter`, `lin-kv`,
    /// `txn-list-append`, `txn-rw-register` or `kafka`.
    pub(crate) name: Name,
    /// The topology that the `broadcast` workload suggests to the nodes: `grid`, `line`, `total`, `tree2`, `tree3` or
    /// `tree4`.
    pub(crate) topology: Topology,
    /// The isolation levels that transactions must satisfy: `read-uncommitted`, `read-committed`, `snapshot-isolation`,
    /// `repeatable-read`, `serializable` or `strict-serializable`. seedstorm checks the strongest level in the list.
    pub(crate) consistency_models: Vec<Consistency>,
    /// The fraction of operations that must succeed, from 0 to 1. By default, availability is not checked.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) availability: Option<f64>,
    /// The number of keys that are in use at the same time, from 1 to 10,000. Default: 1 for `lin-kv`, otherwise 10.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) key_count: Option<u32>,
    /// The maximum number of reads and writes in one transaction, from 1 to 1,000.
    pub(crate) max_txn_length: u32,
    /// The average number of writes after which clients replace a key with a new one. Default: 1,024 for `kafka`,
    /// otherwise 16.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) max_writes_per_key: Option<u32>,
    /// The setting that all protocols have.
    #[serde(skip_serializing)]
    #[cfg_attr(feature = "schema", schemars(skip))]
    pub(crate) clients: u32,
}

impl Default for Load {
    fn default() -> Self {
        let (name, topology, availability, key_count, max_writes_per_key, clients) = Default::default();
        let consistency_models = vec![Consistency::StrictSerializable];
        Self {
            name,
            topology,
            consistency_models,
            availability,
            key_count,
            max_txn_length: 4,
            max_writes_per_key,
            clients,
        }
    }
}

impl Load {
    pub(crate) fn check(&self) -> Result<(), ParamError> {
        let is_within = |number: Option<u32>, most: u32| number.is_none_or(|number| (1..=most).contains(&number));
        let rules = [
            ("clients", self.clients > 0, "there must be clients, such as one for each node"),
            ("consistency_models", !self.consistency_models.is_empty(), "name one, such as \"serializable\""),
            (
                "availability",
                self.availability.is_none_or(|it| (0.0..=1.0).contains(&it)),
                "expected a fraction from 0 to 1",
            ),
            ("key_count", is_within(self.key_count, 10_000), "there may be from 1 to 10,000 keys"),
            ("max_txn_length", is_within(Some(self.max_txn_length), 1_000), "a transaction has from 1 to 1,000 steps"),
            ("max_writes_per_key", is_within(self.max_writes_per_key, u32::MAX), "a key needs at least one write"),
        ];
        let broken = rules.into_iter().find(|(_, holds, _)| !holds);
        broken.map_or(Ok(()), |(field, _, message)| Err(ParamError::new(field, message)))
    }
}

/// What the nodes of a run share.
#[derive(Debug)]
pub(crate) struct Config {
    pub(crate) program: Program,
    pub(crate) hosts: Hosts,
    pub(crate) load: Load,
    /// How many nodes run the program. The node of the services follows them, if there is one.
    pub(crate) nodes: u32,
    pub(crate) has_services: bool,
}
