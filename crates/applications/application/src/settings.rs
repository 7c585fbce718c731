//! The settings of a group of nodes that run programs, in the form in which a scenario stores them.
//!
//! The comments on the fields are also the reference in the guide.

mod clients;
mod cluster;
mod defaults;
mod docker;
mod fault_period;
mod health;
mod image;
mod kernel;
mod large_suite;
mod measure;
mod network;
mod origin;
mod parts;
mod service;

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};

use seedstorm_base::time::Span;
use seedstorm_oracle::experiment::Stepping;
use serde::{Deserialize, Serialize};

use crate::cluster::Rehearsal;
pub use clients::{ClientKind, HttpRequests, Servers, Sql, Status};
pub use cluster::*;
pub use docker::{Docker, MountOptions};
pub use fault_period::{QuietAfter, Traffic};
pub use health::{DockerHealthcheck, Healthcheck};
pub use image::*;
pub use kernel::{CpuLevel, FixedResult, MachineLimits, PROCESSORS, Scheduling};
pub use large_suite::{Extent, LargeSuite, TestProfile};
pub use measure::{Conditions, ErrorTime, Load, LoadKind, LoadRoute, Measurement};
pub use network::*;
pub use origin::{AfterTrial, ComposeOrigin, FromHost, ProcfileReference, Secret, SecretSource, SuiteArguments};
#[cfg(feature = "schema")]
use parts::FileText;
pub use parts::{Parts, joined, texts};
pub use service::{
    BindMount, Dependency, Driver, FaultLevel, RestartPolicy, SharedVolume, TEMPLATES, Test, VolumesFrom, When, ordinal,
};

/// The settings under `params`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct Settings {
    /// The command line of each server, with shell-style quoting, as one string or as a list of strings that are joined
    /// with spaces. It can contain placeholders: `{index}` is the server's number in its group, starting at 0;
    /// `{address}` and `{address6}` are its IPv4 and IPv6 addresses; and `{each TEXT}` repeats TEXT for every server,
    /// separated by commas.
    #[serde(deserialize_with = "joined")]
    #[cfg_attr(feature = "schema", schemars(with = "Parts"))]
    pub command: String,
    /// The shell command that installs the programs. seedstorm prints it if something is missing, and never runs it.
    #[serde(deserialize_with = "joined", skip_serializing_if = "String::is_empty")]
    #[cfg_attr(feature = "schema", schemars(with = "Parts"))]
    pub install: String,
    /// Environment variables of the program, as a map from name to value. Values can use the same placeholders as
    /// `command`.
    pub env: BTreeMap<String, String>,
    /// Files to create on each server's disk before it starts, as a map from absolute path to content. The content is a
    /// string, a list of lines, or `{"from": "app.conf"}` to read a text file relative to the scenario. It can use the
    /// same placeholders as `command`.
    #[serde(deserialize_with = "texts")]
    #[cfg_attr(feature = "schema", schemars(with = "BTreeMap<String, FileText>"))]
    pub files: BTreeMap<String, String>,
    /// Files and directories of the host, such as your scripts or archives, that programs can read in addition to
    /// system directories such as `/usr`. An absolute path stays the same in the simulated machine, and a relative
    /// path, such as ".", appears under `/seedstorm/project`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub read_only: Vec<String>,
    /// Host names for each server in addition to `server0`, `server1` and so on, such as "db-{index}.internal".
    /// `{index}` is the node's number in its group, and a name without it resolves to all nodes of the group. For
    /// another group than `server`, set this under `params_of`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub names: Vec<String>,
    /// The protocol that clients use to send requests: "redis", "etcd", "zookeeper", "nats", "postgres", "mariadb",
    /// `{"sentinel": {"replicas": 1}}`, `{"http": {"get": "GET /kv/{key}", …}}`, `{"requests": {…}}` for a
    /// client that learns the answers of your store, `{"transactions": {…}}` for transactions in SQL, or
    /// `{"program": "COMMAND"}` for a client that you write yourself.
    pub client: ClientKind,
    /// The database user (`user`) and the SQL statements (`setup`, `get`, `put`, `append` and `cas`) of the `postgres`
    /// and `mariadb` clients. By default, they create a key-value table and use that.
    #[serde(skip_serializing_if = "Sql::is_default")]
    pub sql: Sql,
    /// The TCP port of the servers that clients connect to, such as 6379. It is required for all clients except
    /// `{"program": …}`. Under `params_of`, each server can have a port of its own.
    pub port: u16,
    /// Whether the client `requests` reuses its HTTP connections while faults are injected. Default: false, but with
    /// the fault level "cluster", three of four seeds do so if the servers have supported it in the rehearsal.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keep_alive: Option<bool>,
    /// Whether the `zookeeper` and `nats` clients perform a `get` as a plain read, which can expose stale reads. By
    /// default, they also write the value back, on the condition that its version has not changed.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub plain_reads: bool,
    /// Turns log lines into facts, as a map from the fact's name to a regular expression. Each matching line reports
    /// the fact, with the capture groups as its values. Three names enable Raft's invariants: `elected` and `term`,
    /// which capture a term, and `entry`, which captures a log index and the entry's content.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub facts: BTreeMap<String, String>,
    /// The absolute paths of log files that the program writes. Their lines are added to the node's log, together with
    /// standard output and standard error.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub logs: Vec<String>,
    /// Probes that seedstorm polls on each server, by name, such as `{"health": {"http": "GET /health"}}`. A probe has
    /// one of `http`, `send` and `command`, and optionally `port`, `pattern`, `every` and `timeout`. Each change in the
    /// response is reported as a fact with the probe's name, and a missing response as the fact `NAME_unanswered`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub status: BTreeMap<String, Status>,
    /// The number of processors that programs see, from 1 to 64. The simulation always runs one thread at a time, but
    /// language runtimes start more threads when they see more processors. Default: 2, but 1 in some seeds of the fault
    /// level "cluster".
    #[cfg_attr(feature = "schema", schemars(range(min = 1, max = 64)))]
    pub processors: u32,
    /// The instruction set that programs see: "x86-64-v3" (the default), or "x86-64-v2" for hosts without AVX2.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cpu: Option<CpuLevel>,
    /// Resource limits for each simulated machine: `open_files` (default 8,192), `processes` (default 2,048, including
    /// threads), `memory_mib` (default 4,096) and `disk_mib` (default 4,096).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limits: Option<MachineLimits>,
    /// The user that programs run as: "root", "nobody", a numeric id, or `USER:GROUP`. The default is the image's user
    /// or, without an image, user 1000, who owns the machine's files and may bind any port.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// Whether the run ends with an error if a program uses a system call, an option or a file in `/proc` that the
    /// simulation does not support. By default, the program gets the error that Linux returns for an unknown feature,
    /// such as `ENOSYS`, and the verdict lists the feature.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub strict: bool,
    /// System calls to stub out, as a map from name to result. The system call does nothing and returns the result,
    /// which is a number such as 0 or an error such as "EPERM".
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub system_calls: BTreeMap<String, FixedResult>,
    /// How much real processor time a thread may use without making a system call. Beyond this limit, the thread
    /// counts as being in an endless loop. Default: 20s.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub compute_limit: Option<Span>,
    /// How many system calls the programs of a machine may make without the machine becoming idle. Beyond this limit,
    /// they count as being in an endless loop. Default: 2000000, or ten times the most in the trial run if that is
    /// more. The trial run itself may make 10000000.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub work_limit: Option<u64>,
    /// How often in a row a thread may read a clock before its processor time counts towards `compute_limit`. Default:
    /// ten times the most in the trial run, or 0 without one. The trial run itself may read 100000 times.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reading_limit: Option<u64>,
    /// Whether a process may stay in a loop that only a signal can end, such as `while True: pass`, for more virtual
    /// time than `compute_limit`. By default it may, unless a trial run has had no such loop.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub may_spin: Option<bool>,
    /// The time that is added to every sleep and every wait with a timeout, like Linux's `timerslack_ns`, from 1ns to
    /// 1s. A larger value speeds up runs of a program that polls with very short sleeps. Default: 50us.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timer_slack: Option<Span>,
    /// Where threads are preempted at random after the boot phase: "instructions" (the default), "system_calls", or
    /// "coarse" for fewer context switches and timeouts on whole milliseconds. Later values give faster runs, and find
    /// fewer races between threads. With the fault level "cluster", each seed chooses one by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub scheduling: Option<Scheduling>,
    /// Whether `--logs` also prints each system call, as `strace` does. This does not change the run.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub strace: bool,
    /// Whether seedstorm speeds up runs with snapshots, and by patching a program's code so that some system calls are
    /// handled inside its process. With `false`, runs are the same but slower.
    pub shortcuts: bool,
    /// The version of the program with which a reproducer was recorded. seedstorm writes this field into reproducers,
    /// so that `replay` can report a different version.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub installed: Option<String>,
    /// Bugs that `--bug NAME` can inject, by name, such as `{"no-sync": {"args": "--appendfsync no"}}`. A bug adds
    /// command-line arguments (`args`) or environment variables (`env`) to each server, or selects another `client`.
    pub bugs: BTreeMap<String, Injected>,
    /// The group or the service that clients send requests to, or a list of them. Default: "server".
    #[serde(skip_serializing_if = "Option::is_none")]
    pub servers: Option<Servers>,
    /// The groups that this group waits for before it starts, as a map from group name to condition: "started",
    /// "listening" (it has opened a port), "healthy" (its health check has passed) or "completed" (it has exited with
    /// code 0).
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub depends_on: BTreeMap<String, Dependency>,
    /// How long the first start of the program waits after the conditions under `depends_on` are met.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start_delay: Option<Span>,
    /// A command that exits with code 0 when the program is ready, such as `{"command": "pg_isready"}`, optionally with
    /// the durations `interval`, `timeout` and `within`. Faults begin when all programs are ready.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub healthcheck: Option<Healthcheck>,
    /// The `healthcheck` of a Compose file. seedstorm merges it with that of the image, and so gets `healthcheck`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub compose_healthcheck: Option<DockerHealthcheck>,
    /// The TCP ports on which the program must listen before faults and tests begin. The default is the ports that it
    /// opens in the trial run. Ports from 32768 on stand in for each other, because the kernel may have chosen
    /// them. With `[]`, faults can strike while the program initialises.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wait_for_ports: Option<Vec<u16>>,
    /// Makes the program the driver of a test template, which may exit with code 0 and is affected by faults only
    /// through its links. Runs wait for a "finite" driver to exit, but not for an "endless" one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub driver: Option<Driver>,
    /// Whether the program is a one-off job, such as a migration, which must exit with code 0 before faults begin. A
    /// group is also a job if another group depends on it with the condition "completed".
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub job: bool,
    /// The restart policy for a program that exits by itself: "no" (the default), "always", "on-failure", or
    /// "on-failure:N" for at most N restarts. An exit without a restart violates the property `clean_boot`. A crash
    /// violates it under every policy.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(with = "Option<String>"))]
    pub restart: Option<RestartPolicy>,
    /// Whether an exit violates `clean_boot` even if the restart policy starts the program again. By default, such an
    /// exit gives a warning.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub fail_on_exit: bool,
    /// Makes `command` a test, which passes if it exits with code 0. The value says when the test runs: "first" (before
    /// faults begin), "once" (when faults begin), "repeat", "parallel" or "serial" (repeatedly during the faults), or
    /// "eventually" or "finally" (after the faults have stopped).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub test: Option<When>,
    /// Whether `test` is only a guess from the name of the service, such as `db-test`. If the service turns out to be a
    /// server in the trial run, it is treated as one. seedstorm sets this field itself.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub test_by_name: bool,
    /// Tests that run on the same machine as the program, such as `[{"command": "sh check.sh", "when": "finally"}]`. A
    /// test passes if it exits with code 0. `when` takes the same values as `test`, and defaults to "once".
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub tests: Vec<Test>,
    /// How long a test may take, not counting the time during which faults are injected. Default: 5min.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub test_timeout: Option<Span>,
    /// Whether each test that a test command reports is a property of its own. `seedstorm test` sets this field.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub suite: bool,
    /// The one test of such a suite whose failure makes the run fail. The other tests still run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub only_test: Option<String>,
    /// The test of such a suite after which the run ends.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_test: Option<String>,
    /// Whether the trial run of such a suite ends after 100 tests if they send requests and have services.
    /// `seedstorm test` sets this with its default faults, because it then records all tests in another run.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub short_trial: bool,
    /// The number of tests after which the trial run ends, in place of 100. Without `short_trial`, it also ends there
    /// if they send no requests, and so do all seeds. seedstorm sets this field itself.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trial_tests: Option<usize>,
    /// Whether seed 0 then ends there too. `seedstorm test` sets this if a time limit decides how many seeds run.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub short_first_seed: bool,
    /// What the trial run of a suite with at least 100 tests has shown. seedstorm sets this field itself.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(with = "Option<serde_json::Map<String, serde_json::Value>>"))]
    pub large_suite: Option<Box<LargeSuite>>,
    /// The tests that the test commands run, by their reported names. A runner that seedstorm cannot filter runs all of
    /// its tests, and so does every runner if the list is empty. Shrinking sets this field.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub run_tests: Option<Vec<String>>,
    /// Makes the tests of such a suite send one request at a time, and compares one of these with a run without faults.
    /// seedstorm sets this in the reproducer of a broken call.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(with = "Option<serde_json::Map<String, serde_json::Value>>"))]
    pub stepping: Option<Box<Stepping>>,
    /// Measures the requests of the tests on the network, and lets the run go on after a test has failed. `seedstorm
    /// sweep` sets this field.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(with = "Option<serde_json::Map<String, serde_json::Value>>"))]
    pub measure: Option<Box<Measurement>>,
    /// When the command of such a suite starts, if that is during the boot. It then waits before its first test until
    /// the faults begin. seedstorm sets this automatically if the runner allows it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub suite_starts_at: Option<Span>,
    /// Whether faults wait until a program reports that its setup is complete, by printing
    /// `{"seedstorm": {"ready": true}}` or through an Antithesis SDK. seedstorm sets this automatically if a program
    /// reports that in the trial run.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub wait_for_setup: bool,
    /// Adds a preset of faults whose rates and durations are scaled to the run: "none", "mild" (network delays and
    /// short pauses), "default" (also partitions and killed processes), "harsh" (also power failures, stop signals,
    /// connection resets and disk stalls) or "severe" (also silently dropped connections and long outages). "timing"
    /// has only the delays of a busy machine. A kind of fault under `faults` replaces the same kind in the preset.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fault_level: Option<FaultLevel>,
    /// For the clients of a store: the time within which it promises to serve without any one server, such as
    /// "5s". With "none", it is not meant to fail over, and gets no warning about that.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(with = "Option<String>"))]
    pub failover: Option<Failover>,
    /// The commands that remove a server from such a store, and add it again. The level "cluster" and the fault
    /// `membership` use them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub membership: Option<MembershipCommands>,
    /// Commands that the operators of such a store use, such as `["./ctl --port {leader} hand-over {port}"]`. They have
    /// the placeholders of `membership`. The level "cluster" and the fault `operator` run them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub operator: Vec<String>,
    /// Whether the client program of such a store has the operation `local_get`, which returns the local copy of the
    /// node at `host` and `port`. The copies of all nodes must then agree at the end of each run.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub local_get: bool,
    /// Whether the level "cluster" also lets the wall clock of each server jump by 1 to 10 s, about once a second.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub clock_jumps: bool,
    /// Whether a server of such a store is started again after a crash, which still fails the run, and after a disk
    /// error, which does not. Default: true at the fault level "cluster", unless the servers are exempt from `kill`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub restart_failed: Option<bool>,
    /// Whether any `client` tests the servers as a replicated store, as `requests` and `transactions` always do: with a
    /// rehearsal of a failover, faults that are aimed at the leader, and a check of the recovery. Default: true at the
    /// fault level "cluster", unless the workload has `operations` or a `script`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rehearse: Option<bool>,
    /// What the rehearsal of such a store has shown. seedstorm sets this field itself.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(with = "Option<serde_json::Map<String, serde_json::Value>>"))]
    pub rehearsal: Option<Box<Rehearsal>>,
    /// Says that the run is one of that rehearsal. seedstorm sets this field itself.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(with = "Option<serde_json::Map<String, serde_json::Value>>"))]
    pub rehearsing: Option<Rehearsing>,
    /// Which random restarts wait until such a store has served. seedstorm sets this field itself.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(with = "Option<serde_json::Map<String, serde_json::Value>>"))]
    pub paced_restarts: Option<PacedRestarts>,
    /// Whether every fifth seed of the levels "default" and "harsh" ends with a partition of 60 to 90 seconds, and as
    /// long again to recover. This applies only if all tests run after the faults. Default: true, unless the scenario
    /// states `run_for` or the length of its `boot`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub long_partitions: Option<bool>,
    /// Stops the faults when the test has got far enough, even if `run_for` has not passed. seedstorm sets this from
    /// the trial run, unless the scenario states `run_for` or a timeline.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub quiet_after: Option<QuietAfter>,
    /// When services send requests without faults. seedstorm sets this together with `quiet_after`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub traffic: Option<Traffic>,
    /// How long a kill or a power failure waits for its program to write or send, before it strikes anyway. After a
    /// trial run, the default is 100ms, or less for a short test. Otherwise there is no limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kill_within: Option<Span>,
    /// The date at the start of a run, in UTC, such as "2027-03-01" or "2027-03-01T12:00:00Z". The default is
    /// 2026-01-01, or after a trial run the time from which the newest certificate in a mount or an image is valid.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start_date: Option<String>,
    /// The kinds of fault that skip this group unless their `who` names it, such as `["pause"]` or `["all"]`. "kill"
    /// stands for every kind of fault that ends the program, and "cold_start" for a restart of all nodes of a store.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub exempt: Vec<String>,
    /// The project directory, against which relative host paths are resolved. In YAML, this setting is relative to the
    /// scenario file, and in JSON to the working directory. The default is the directory of the scenario file, except
    /// for a JSON scenario with the group `server`, where it is the working directory.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub project: Option<String>,
    /// The name of a file that identifies the project directory, such as "compose.yaml". seedstorm sets this field
    /// itself. If `project` does not contain the file, seedstorm searches for the project from each directory above the
    /// scenario file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub project_file: Option<String>,
    /// How the Compose project or the Procfile was loaded, so that a shrunk scenario can refer to it. seedstorm sets
    /// this field itself.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub compose: Option<ComposeOrigin>,
    /// Where the value of each placeholder `[secret:NAME]` comes from. seedstorm sets this field itself.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub secrets: BTreeMap<String, Secret>,
    /// What a shrunk scenario changes after the trial run of its Compose project. seedstorm sets this field itself.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub after_trial: Option<AfterTrial>,
    /// Marks a machine that has the working tree and the toolchain of the host. `seedstorm test` sets this field.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from_host: Option<FromHost>,
    /// Makes the program wait until the other services are ready, the tests for "first" have run, and the programs with
    /// a lower number are ready. `seedstorm test` sets this field for `--start`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start_order: Option<u32>,
    /// Whether machines are set up like the containers of Docker Compose: they have names such as `db` or `worker-2`,
    /// and programs start in the project directory. A scenario without the group `server` always behaves this way.
    /// Setting this to `true` also turns off placeholders such as `{index}`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub containers: bool,
    /// Runs `command` as a line of a Procfile: its process ids differ from those of other nodes and of earlier starts,
    /// the project's files keep their modes, and it may fork into the background. `seedstorm cluster` sets this field.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub procfile: bool,
    /// Makes the machine behave more like a Docker container. For example, its names resolve only while its
    /// program runs, and mounted files keep their modes. seedstorm sets this field for each service of a Compose file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub docker: Option<Docker>,
    /// Whether a connection within a machine opens only after a `connect` that does not block has returned. seedstorm
    /// sets this field when it reads a reproducer of version 0.5 or earlier.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub late_handshakes: bool,
    /// The working directory in which programs start, as a path in the simulated machine.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub working_dir: Option<String>,
    /// Directories of the host that are searched for programs before the rest of `PATH`, such as ".venv/bin".
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub path: Vec<String>,
    /// Bind mounts of host files and directories, such as
    /// `[{"source": "conf", "target": "/etc/app", "read_only": true}]`. Changes that programs make never reach the
    /// host.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub mounts: Vec<BindMount>,
    /// The absolute paths of directories to create on the machine's disk before the program starts, such as volumes.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub directories: Vec<String>,
    /// The absolute paths of directories that are empty each time the program starts, like tmpfs mounts.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub tmpfs: Vec<String>,
    /// The entries of `directories` that start empty even if the image has files there.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub nocopy: Vec<String>,
    /// The entries of `directories` and `tmpfs` in which programs cannot change anything.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub read_only_directories: Vec<String>,
    /// The groups whose images declare volumes (`VOLUME`) that this machine mounts too, such as
    /// `[{"group": "assets", "read_only": true}]`. At the same path, an earlier entry takes precedence.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub image_volumes_from: Vec<VolumesFrom>,
    /// Whether the root file system is read-only, so that programs can change files only in `mounts`, `directories` and
    /// `tmpfs`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub read_only_root: bool,
    /// Resource limits of the program, as a map from resource to soft and hard limit, such as
    /// `{"nofile": [1024, 4096]}`. -1 means unlimited.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub ulimits: BTreeMap<String, [i64; 2]>,
    /// Whether the program runs under an init process, as with `docker run --init`. If `false`, the program itself is
    /// PID 1, so it adopts orphaned processes and ignores a stop signal for which it has no handler. The default is
    /// `false` with an `image`, and `true` otherwise.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub init: Option<bool>,
    /// Whether the program's standard streams are a terminal, as with `docker run --tty`. Its output goes to the log.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub tty: bool,
    /// Whether the program's standard input stays open, so that reading it blocks. Otherwise it is `/dev/null`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub stdin_open: bool,
    /// The signal that the fault `terminate` sends, such as "SIGINT". Default: the image's stop signal, or "SIGTERM".
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stop_signal: Option<String>,
    /// How long the program has to exit after the stop signal of the fault `terminate` before it is killed. This
    /// replaces the default `grace` of that fault.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stop_grace_period: Option<Span>,
    /// The host name of the machine, such as "db".
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hostname: Option<String>,
    /// A static IPv4 address for the machine. The group must have only one node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub address: Option<Ipv4Addr>,
    /// The networks that the machine joins, as a map from network name to a list of the machine's aliases in that
    /// network. Machines can resolve each other's names only if they share a network.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub networks: BTreeMap<String, Vec<String>>,
    /// Additional entries for `/etc/hosts`, as a map from host name to IPv4 address.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub extra_hosts: BTreeMap<String, Ipv4Addr>,
    /// The name of the Compose project. With "shop", the first machine of the group `db` also resolves as `shop-db-1`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub project_name: Option<String>,
    /// Host names that resolve to the simulated host, as `host-gateway` does in Docker.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub host_gateway: Vec<String>,
    /// The ports that the machine publishes on the simulated host, such as `[{"published": 8080, "target": 80}]`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub published_ports: Vec<PublishedPort>,
    /// Whose `localhost` the machine shares: "host", or `{"service": "db"}` for another group.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub network_mode: Option<NetworkMode>,
    /// Volumes that this machine shares with other machines, such as `[{"name": "uploads", "target": "/srv/uploads"}]`.
    /// Power failures affect it only in the test of a store, and only in files that no other machine has opened.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub shared_volumes: Vec<SharedVolume>,
    /// The supplementary Unix groups that programs belong to, as names or numeric ids.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub group_add: Vec<String>,
    /// The container image to run instead of programs that are installed on the host, such as "postgres:15" or
    /// "oci:images:app". If `command` is set, it replaces the image's `CMD`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub image: Option<String>,
    /// A command line that replaces the `ENTRYPOINT` of the image. The image's `CMD` is then ignored.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub entrypoint: Option<String>,
    /// Builds `image` with Docker, Podman or buildah. Its fields have the names and meanings that Compose gives them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub build: Option<ImageBuild>,
    /// When `image` is pulled. By default, it is built if there is a `build`, and otherwise pulled if it is missing.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pull_policy: Option<PullPolicy>,
    /// Where to get images from, as a map from an image, a repository or a registry to its source, such as
    /// `{"docker.io": "mirror.example.com", "api": "docker-archive:api.tar"}`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub image_sources: BTreeMap<String, String>,
    /// Pins each image name to an exact image, by its `id` and `manifest` digests. seedstorm writes this field into
    /// reproducers.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub image_digests: BTreeMap<String, ImageDigests>,
}

/// What changes for each server while a bug is injected.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct Injected {
    /// Arguments to append to the command line, with shell-style quoting.
    pub args: String,
    /// Environment variables to add or override.
    pub env: BTreeMap<String, String>,
    /// The client protocol to use instead of the scenario's `client`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client: Option<ClientKind>,
}

impl Settings {
    /// The settings while this bug is injected.
    #[must_use]
    pub fn with_bug(mut self, bug: Option<&str>) -> Self {
        if let Some(Injected { args, env, client }) = bug.and_then(|bug| self.bugs.get(bug)).cloned() {
            self.command = format!("{} {args}", self.command);
            self.env.extend(env);
            self.client = client.unwrap_or(self.client);
        }
        self
    }

    /// Whether the group has an image that has not been looked up. Checking a scenario neither pulls nor builds one.
    #[must_use]
    pub fn lacks_image(&self) -> bool {
        self.image.as_ref().is_some_and(|name| !self.image_digests.contains_key(name))
    }

    /// The path on the host of a file that a setting names.
    #[must_use]
    pub fn in_project(&self, path: &str) -> PathBuf {
        Path::new(self.project.as_deref().unwrap_or_default()).join(path)
    }
}
