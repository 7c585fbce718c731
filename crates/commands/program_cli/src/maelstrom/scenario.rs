//! The scenario that Maelstrom's options stand for.

use std::collections::BTreeMap;
use std::path::Path;

use clap::ValueEnum;
use seedstorm_base::json;
use seedstorm_base::time::Span;
use seedstorm_cli::terminal::error::CliError;
use seedstorm_kernel::scenario::{FORMAT, ScenarioError};
use serde_json::{Map, Value, json};

/// What it takes to pass a message from one process to another, at least and at most.
const OVERHEAD: [Span; 2] = [Span::us(50), Span::us(250)];

/// The history has all requests, in memory.
const MOST_REQUESTS: f64 = 1e6;
/// Nodes with timers work for as long as a run lasts.
const MOST_SECONDS: f64 = 86_400.0;

#[derive(Debug, clap::Args)]
pub(super) struct Test {
    /// Program that each node runs: a binary, or a script that begins with #!
    #[arg(long, value_name = "FILE")]
    bin: String,
    /// Arguments for the program. A leading "test" is ignored, because it is Maelstrom's subcommand
    #[arg(value_name = "ARG")]
    args: Vec<String>,
    /// Workload: echo, unique-ids, broadcast, g-set, g-counter, pn-counter, lin-kv, txn-list-append, txn-rw-register or
    /// kafka
    #[arg(long, short, value_name = "NAME", default_value = "lin-kv")]
    workload: String,
    /// Number of nodes
    #[arg(long, visible_alias = "nodes", value_name = "N", default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..))]
    node_count: u32,
    /// How long clients send requests and faults are injected
    #[arg(long, value_name = "SECONDS", default_value = "60", value_parser = positive)]
    time_limit: f64,
    /// Total number of requests per second, across all clients
    #[arg(long, value_name = "RATE", default_value = "5", value_parser = number)]
    rate: f64,
    /// Number of clients; 2n means two per node
    #[arg(long, value_name = "N", default_value = "1n")]
    concurrency: String,
    /// Mean latency between nodes
    #[arg(long, value_name = "MILLISECONDS", default_value = "0", value_parser = number)]
    latency: f64,
    /// Probability distribution of the latency
    #[arg(long, value_name = "KIND", default_value = "constant")]
    latency_dist: Distribution,
    /// Comma-separated kinds of faults. Each kind is injected in the first half of every run. Maelstrom itself has only
    /// partition
    #[arg(long, value_name = "FAULTS", value_delimiter = ',')]
    nemesis: Vec<Nemesis>,
    /// Mean time between nemesis operations, each of which starts or ends a fault
    #[arg(long, value_name = "SECONDS", default_value = "10", value_parser = positive)]
    nemesis_interval: f64,
    /// Topology that the broadcast workload suggests to the nodes: grid, line, total, tree2, tree3 or tree4 [default:
    /// grid]
    #[arg(long, value_name = "NAME")]
    topology: Option<String>,
    /// Fraction of operations that must succeed: a number from 0 to 1, or "total"
    #[arg(long, value_name = "SHARE", value_parser = share)]
    availability: Option<f64>,
    /// Consistency models that transactions must satisfy, such as read-uncommitted or read-committed [default:
    /// strict-serializable]
    #[arg(long, value_name = "MODELS", value_delimiter = ',')]
    consistency_models: Option<Vec<String>>,
    /// Number of keys that are in use at a time
    #[arg(long, value_name = "N")]
    key_count: Option<u32>,
    /// Maximum number of operations in a transaction [default: 4]
    #[arg(long, value_name = "N")]
    max_txn_length: Option<u32>,
    /// Approximate number of writes after which a key is replaced by a new key
    #[arg(long, value_name = "N")]
    max_writes_per_key: Option<u32>,
    /// Set an environment variable for the nodes; NAME alone passes on its current value. The nodes inherit no other
    /// variables
    #[arg(long, value_name = "NAME[=VALUE]")]
    env: Vec<String>,
    /// File or directory that the nodes may read, in addition to the system's files, the program and the code next to
    /// it
    #[arg(long, value_name = "PATH")]
    read_only: Vec<String>,
    /// Print what nodes write to standard error
    #[arg(long)]
    pub(super) log_stderr: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, ValueEnum)]
enum Distribution {
    Constant,
    Uniform,
    Exponential,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Nemesis {
    /// Partition the network
    Partition,
    /// Drop 30% of the messages for a while
    Loss,
    /// Duplicate 30% of the messages for a while
    Duplicate,
    /// Delay messages by up to a second
    Delay,
    /// Pause a process
    Pause,
    /// Kill and restart a process; its writes survive
    Kill,
    /// Crash and restart a machine; unsynced writes may be lost
    Crash,
    /// Crash several machines at the same time
    Power,
    /// Make the wall clock of a node jump
    Clock,
}

fn number(text: &str) -> Result<f64, &'static str> {
    text.parse().ok().filter(|number| (0.0..=1e9).contains(number)).ok_or("expected a number from 0 to 1000000000")
}

fn positive(text: &str) -> Result<f64, &'static str> {
    number(text)
        .ok()
        .filter(|number| (0.001..=MOST_SECONDS).contains(number))
        .ok_or("expected seconds, from 0.001 to a day")
}

fn share(text: &str) -> Result<f64, &'static str> {
    if text == "total" { Ok(1.0) } else { number(text).map_err(|_| "expected a number from 0 to 1, or \"total\"") }
}

fn seconds(number: f64) -> Span {
    Span((number * 1e9).round() as u64)
}

/// The error of a scenario, as that of the option which it comes from.
pub(super) fn blame_option(error: ScenarioError) -> CliError {
    let field = error.path.split('[').next().unwrap_or_default();
    let option = match field {
        "workload.name" => "workload",
        "workload.clients" => "concurrency",
        "workload.ops" => "rate",
        "run_for" => "time-limit",
        "params.command" => "bin",
        "workload.consistency_models" => {
            let models = "read-uncommitted, read-committed, snapshot-isolation, repeatable-read, serializable";
            return CliError::input(format!(
                "--consistency-models: seedstorm checks only {models} and strict-serializable"
            ));
        }
        _ if field.starts_with("nodes") => "node-count",
        _ if field.starts_with("network") => "latency",
        _ if field.starts_with("faults") => "nemesis-interval",
        _ => field.rsplit('.').next().unwrap_or(field),
    };
    CliError::input(format!("--{}: {}", option.replace('_', "-"), error.message))
}

#[cfg(unix)]
fn is_executable(path: &Path) -> bool {
    use std::os::unix::fs::PermissionsExt;
    path.metadata().is_ok_and(|metadata| metadata.permissions().mode() & 0o111 != 0)
}

#[cfg(not(unix))]
fn is_executable(_: &Path) -> bool {
    true
}

impl Nemesis {
    /// Its name in a scenario, and its settings.
    fn fault(self, every: Span) -> (&'static str, Value) {
        let lasts = json!([Span::ZERO, every.times(2)]);
        let down = json!({ "every": every, "down": [Span::ZERO, every] });
        match self {
            Self::Partition => (
                "partition",
                json!({ "every": every, "lasts": lasts, "shapes": ["isolate", "halves", "minority", "ring"] }),
            ),
            Self::Loss => ("loss", json!({ "every": every, "lasts": lasts, "odds": "30%" })),
            Self::Duplicate => ("duplicate", json!({ "every": every, "lasts": lasts, "odds": "30%" })),
            Self::Delay => ("delay", json!({ "every": every, "lasts": lasts, "by": ["0s", "1s"] })),
            Self::Pause => ("pause", json!({ "every": every, "lasts": [Span::ZERO, every] })),
            Self::Kill => ("kill", down),
            Self::Crash => ("crash", down),
            Self::Power => ("power", down),
            Self::Clock => ("jump", json!({ "every": every, "by": ["1ms", "10s"] })),
        }
    }
}

impl Test {
    pub(super) fn workload(&self) -> &str {
        &self.workload
    }

    /// The error of a program that can't run, for this reason.
    pub(super) fn refuse_program(&self, why: &str) -> CliError {
        let (bin, is_there) = (&self.bin, Path::new(&self.bin).is_file());
        let absent = self.read_only.iter().map(Path::new).find(|path| !path.exists());
        CliError::input(if let Some(path) = absent {
            format!("--read-only: there is no {}", std::path::absolute(path).as_deref().unwrap_or(path).display())
        } else if is_there && !is_executable(Path::new(bin)) {
            format!("--bin: {bin} is not executable; use `chmod +x`")
        } else if is_there {
            format!("--bin: {why}; a script begins with a line such as #!/usr/bin/env python3")
        } else {
            format!("--bin: {why}")
        })
    }

    fn params(&self) -> Result<Value, CliError> {
        let is_here = !self.bin.contains('/') && Path::new(&self.bin).is_file();
        let bin = if is_here { format!("./{}", self.bin) } else { self.bin.clone() };
        let args = self.args.strip_prefix(&["test".to_owned()]).unwrap_or(&self.args);
        let command = shlex::try_join([&bin].into_iter().chain(args).map(String::as_str));
        let variable = |text: &String| match text.split_once('=') {
            Some((name, value)) => Ok((name.to_owned(), value.to_owned())),
            None => match std::env::var(text) {
                Ok(value) => Ok((text.clone(), value)),
                Err(_) => Err(CliError::input(format!("--env: {text} is not set; write {text}=VALUE"))),
            },
        };
        let env: BTreeMap<String, String> = self.env.iter().map(variable).collect::<Result<_, _>>()?;
        Ok(json!({
            "command": command.map_err(|error| CliError::input(format!("--bin: {error}")))?,
            "env": Some(env).filter(|env| !env.is_empty()),
            "read_only": Some(&self.read_only).filter(|paths| !paths.is_empty()),
            "log_stderr": self.log_stderr.then_some(true),
        }))
    }

    fn load(&self) -> Result<Value, CliError> {
        let (count, each) =
            self.concurrency.strip_suffix('n').map_or((&*self.concurrency, 1), |it| (it, self.node_count));
        let clients = count.parse().ok().and_then(|count: u32| count.checked_mul(each)).filter(|&clients| clients > 0);
        let clients = clients.ok_or_else(|| CliError::input("--concurrency: expected a number such as 10, or 2n"))?;
        if self.rate * self.time_limit > MOST_REQUESTS {
            return Err(CliError::input(format!(
                "--rate: a run may have {MOST_REQUESTS} requests; lower it, or --time-limit"
            )));
        }
        let is_register = self.workload == "lin-kv";
        // There, each key has two clients for each node.
        let groups =
            Some(clients / self.node_count.saturating_mul(2).max(1)).filter(|&groups| is_register && groups > 1);
        Ok(json!({
            "name": self.workload,
            "clients": clients,
            "stands": "beside",
            "attempts": 1,
            "ops": (self.rate * self.time_limit).ceil() as u64,
            "timeout": self.timeout(is_register),
            "topology": self.topology,
            "availability": self.availability,
            "consistency_models": self.consistency_models.as_ref().map(|all| all.iter().map(|it| it.trim()).collect::<Vec<_>>()),
            "key_count": self.key_count.or(groups),
            "max_txn_length": self.max_txn_length,
            "max_writes_per_key": self.max_writes_per_key,
        }))
    }

    /// How long a client waits for an answer.
    fn timeout(&self, is_register: bool) -> Span {
        let ten_latencies = seconds(self.latency / 100.0);
        let usual = if is_register { ten_latencies.max(Span::secs(1)) } else { Span::secs(5) };
        // The client of a node that has crashed must not wait for the rest of a short run.
        let crashes = self.nemesis.iter().any(|it| matches!(it, Nemesis::Kill | Nemesis::Crash | Nemesis::Power));
        if crashes { usual.min(seconds(self.time_limit / 10.0).max(ten_latencies).max(Span::ms(500))) } else { usual }
    }

    fn network(&self) -> Value {
        let (mean, [least, most]) = (seconds(self.latency / 1e3), OVERHEAD);
        match self.latency_dist {
            Distribution::Uniform if mean > Span::ZERO => json!({ "latency": [least, least + mean.times(2)] }),
            Distribution::Exponential if mean > Span::ZERO => {
                json!({ "latency": { "exponential": { "mean": least + mean, "min": least } } })
            }
            _ => json!({ "latency": [mean + least, mean + most], "fifo": true }),
        }
    }

    /// The text of the scenario, with a line for each part.
    pub(super) fn scenario(&self) -> Result<String, CliError> {
        let faults = self.nemesis.iter().map(|nemesis| nemesis.fault(seconds(self.nemesis_interval)));
        let faults = faults.chain((!self.nemesis.is_empty()).then_some(("at_least_once", json!(true))));
        let parts = [
            ("seedstorm", json!(FORMAT)),
            ("protocol", json!("maelstrom")),
            ("nodes", json!({ "node": self.node_count, "service": 1 })),
            ("params", self.params()?),
            ("workload", self.load()?),
            ("network", self.network()),
            ("faults", Value::Object(faults.map(|(name, fault)| (name.to_owned(), fault)).collect::<Map<_, _>>())),
            ("run_for", json!(seconds(self.time_limit))),
        ];
        let lines = parts.map(|(name, mut part)| {
            part.as_object_mut().into_iter().for_each(|fields| fields.retain(|_, value| !value.is_null()));
            format!("  \"{name}\": {}", json::to_string(&part))
        });
        Ok(format!("{{\n{}\n}}\n", lines.join(",\n")))
    }
}
