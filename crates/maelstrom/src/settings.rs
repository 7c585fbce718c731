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
    /// The command of each node, as in a shell, such as `./node` or `python3 node.py`. Relative paths begin at the
    /// working directory.
    #[serde(deserialize_with = "joined")]
    #[cfg_attr(feature = "schema", schemars(with = "seedstorm_program::Parts"))]
    command: String,
    /// Environment variables.
    env: BTreeMap<String, String>,
    /// Files that each node has from the start, by their absolute paths: a text, or a list of lines.
    #[serde(deserialize_with = "texts")]
    #[cfg_attr(feature = "schema", schemars(with = "BTreeMap<String, seedstorm_program::Parts>"))]
    files: BTreeMap<String, String>,
    /// Real files and folders that nodes can read besides the installed system, the files that the command names, and
    /// the code beside these.
    read_only: Vec<String>,
    /// Whether each line of a node's standard error is the fact `log`.
    log_stderr: bool,
    /// How many processors nodes see: from 1 to 64. One thread runs at a time in any case.
    #[cfg_attr(feature = "schema", schemars(range(min = 1, max = 64)))]
    processors: u32,
    /// The instruction set that nodes see. Default: "x86-64-v3".
    #[serde(skip_serializing_if = "Option::is_none")]
    cpu: Option<CpuLevel>,
    /// What each node may use.
    #[serde(skip_serializing_if = "Option::is_none")]
    limits: Option<MachineLimits>,
    /// Whether system calls may be answered inside programs. Without that runs are the same, and slower.
    shortcuts: bool,
    /// The version of the program that a reproducer was made with.
    #[serde(skip_serializing_if = "Option::is_none")]
    installed: Option<String>,
    /// Bugs that can be injected, by their names: what else each node then gets.
    bugs: BTreeMap<String, Injected>,
}

/// What a node gets while a bug is injected.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
struct Injected {
    /// More arguments, as in a shell.
    args: String,
    /// Environment variables.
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
        let words = words.ok_or_else(|| ParamError::new("command", "a quotation mark has no partner"))?;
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
                return Err(ParamError::new(&format!("files.{path}"), "a path begins with /, and names a file"));
            }
            program = program.file(path, text);
        }
        for path in &self.read_only {
            let real = std::fs::canonicalize(path).or_else(|_| std::path::absolute(path)).ok();
            let Some(real) = real.filter(|real| real.parent().is_some()) else {
                return Err(ParamError::new(
                    "read_only",
                    format!("{path:?} must name a file or a folder below the root"),
                ));
            };
            program = program.read_only(if path.starts_with('/') { real.to_string_lossy() } else { path.into() });
        }
        Ok(if self.log_stderr { program.fact("log", "(.+)") } else { program }.with_own_files())
    }
}

/// What clients ask for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Name {
    Echo,
    UniqueIds,
    Broadcast,
    GSet,
    GCounter,
    PnCounter,
    #[default]
    LinKv,
    TxnListAppend,
    TxnRwRegister,
    Kafka,
}

/// An isolation level of transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Consistency {
    ReadUncommitted,
    ReadCommitted,
    SnapshotIsolation,
    RepeatableRead,
    Serializable,
    #[serde(alias = "strong-serializable")]
    StrictSerializable,
}

/// The settings under `workload`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Load {
    /// Maelstrom's workload: `echo`, `unique-ids`, `broadcast`, `g-set`, `g-counter`, `pn-counter`, `lin-kv`,
    /// `txn-list-append`, `txn-rw-register` or `kafka`.
    pub(crate) name: Name,
    /// The neighbours that `broadcast` offers: `grid`, `line`, `total`, `tree2`, `tree3` or `tree4`.
    pub(crate) topology: Topology,
    /// What transactions must be: `read-uncommitted`, `read-committed`, `snapshot-isolation`, `repeatable-read`,
    /// `serializable` or `strict-serializable`.
    pub(crate) consistency_models: Vec<Consistency>,
    /// The share of operations that must succeed, from 0 to 1.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) availability: Option<f64>,
    /// How many keys are in use at a time. Default: 1 for `lin-kv`, otherwise 10.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) key_count: Option<u32>,
    /// The most steps of a transaction.
    pub(crate) max_txn_length: u32,
    /// After about how many writes a key is replaced by a new one. Default: 1,024 for `kafka`, otherwise 16.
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
            ("availability", self.availability.is_none_or(|it| (0.0..=1.0).contains(&it)), "a share is from 0 to 1"),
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
