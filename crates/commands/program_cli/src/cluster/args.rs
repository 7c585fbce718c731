//! The options of `cluster`.

use std::path::PathBuf;

use seedstorm_application::settings::Failover;
use seedstorm_base::time::Span;
use seedstorm_cli::options::client::WorkloadName;
use seedstorm_cli::options::gate_options::GateOptions;

/// {programs} Test a replicated store, from the start lines of its nodes
///
/// Each line of the Procfile runs unchanged, on a machine with its own disk and its own copy of the directory. All
/// share localhost. Clients write and read keys while nodes are partitioned, paused and killed, and lose power. The
/// command first cuts off each node in turn. It then runs for two minutes, and at least until each mixture of faults
/// has had a seed. The exit codes are those of `gate`.
///
/// A request that begins with a method and a path is sent by HTTP, and one that begins with another word in capitals by
/// the Redis protocol. Anything else is a command, in which {port} and {host} name a node. seedstorm learns the answers
/// in the rehearsal. With --client, your own program sends the requests, through the driver of the store.
///
/// With --sql, clients run transactions that read lists and append to them, in a table of their own. No committed
/// transaction may be lost, and all must have the promised isolation level. One server is enough for that.
///
/// With --workload, your program uses a queue, a lock, a counter or transactions in place of keys. No acknowledged
/// message or addition may be lost, and no two clients may hold the lock at once.
///
/// Lines and requests can name the variables of the terminal and of `.env`. seedstorm stores no credential that it
/// recognises; see `seedstorm guide secrets`.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES, group = clap::ArgGroup::new("any_client").args(["put", "sql", "client"]))]
#[command(group = clap::ArgGroup::new("key_value").args(["put", "client"]))]
pub(crate) struct Args {
    /// A Procfile with a line such as `node0: ./store --port 7000` for each node, or a Compose file
    #[arg(value_name = "FILE", default_value = "Procfile")]
    pub(super) file: PathBuf,
    /// The port on which each node serves clients, in the order of the Procfile. Without it, the command lists the
    /// ports on which the nodes listen
    #[arg(long, alias = "port", value_name = "PORT,…", value_delimiter = ',', value_parser = clap::value_parser!(u16).range(1..))]
    pub(super) ports: Vec<u16>,
    /// The request that sets {key} to {value}
    #[arg(long, value_name = "REQUEST", requires = "get")]
    pub(super) put: Option<String>,
    /// The request that reads {key}
    #[arg(long, value_name = "REQUEST", requires = "put")]
    pub(super) get: Option<String>,
    /// Your own client, in place of --put and --get: a program that reads each operation as a line of JSON, and answers
    /// with one. `seedstorm new client` prints one to fill in
    #[arg(long, value_name = "COMMAND", conflicts_with_all = ["put", "get", "sql", "isolation", "header", "password", "user", "acknowledged", "missing"])]
    pub(super) client: Option<String>,
    /// What the program of --client uses. `seedstorm new client --workload NAME` prints its functions
    #[arg(long, value_name = "NAME")]
    pub(super) workload: Option<WorkloadName>,
    /// The request that sets {key} to {new} if its value is {old}. With --client, it has no text
    #[arg(long, value_name = "REQUEST", requires = "key_value", num_args = 0..=1, default_missing_value = "")]
    pub(super) cas: Option<String>,
    /// The request that appends {value} to {key}. It shows writes that are applied twice, or lost before an overwrite.
    /// With --client, it has no text
    #[arg(long, value_name = "REQUEST", requires = "key_value", num_args = 0..=1, default_missing_value = "")]
    pub(super) append: Option<String>,
    /// The request that reads {key} from the local copy of a node. The copies of all nodes must then agree at the end
    /// of each run. With --client, it has no text
    #[arg(long, value_name = "REQUEST", requires = "key_value", num_args = 0..=1, default_missing_value = "")]
    pub(super) local_get: Option<String>,
    /// Test a database with transactions, in place of --put and --get: `postgres`, `mysql`, or a URL such as
    /// postgres://USER:PASSWORD@/DATABASE. Without a password there, clients use that in PGPASSWORD or MYSQL_PWD
    #[arg(long, value_name = "KIND|URL", conflicts_with_all = ["get", "cas", "append", "local_get", "header", "password", "user", "acknowledged", "missing"])]
    pub(super) sql: Option<String>,
    /// The isolation level that the transactions of --sql ask for [default: serializable]
    #[arg(long, value_name = "LEVEL", requires = "sql", conflicts_with = "put", value_parser = ["read-uncommitted", "read-committed", "repeatable-read", "serializable"])]
    pub(super) isolation: Option<String>,
    /// A command that removes the node with {port} or {name} through the one with the port {leader}. It must exit with
    /// 0 only if that is committed, because the node then loses its disk
    #[arg(long, value_name = "COMMAND", requires_all = ["any_client", "add"])]
    pub(super) remove: Option<String>,
    /// The command that adds such a node again. If the node's start line names $REJOIN, that gets the last line of
    /// output
    #[arg(long, value_name = "COMMAND", requires = "remove")]
    pub(super) add: Option<String>,
    /// A command that operators use, such as a transfer of leadership or a snapshot. It runs at random instants during
    /// the faults, with the placeholders of --remove, and may fail; can be repeated
    #[arg(long, value_name = "COMMAND", requires = "any_client")]
    pub(super) operator: Vec<String>,
    /// A header of each HTTP request, such as 'X-Token: $TOKEN'; can be repeated
    #[arg(long, value_name = "NAME: VALUE", requires = "put")]
    pub(super) header: Vec<String>,
    /// The password with which clients log in: by AUTH in the Redis protocol, and by the scheme Basic in HTTP
    #[arg(long, requires = "put", allow_hyphen_values = true)]
    pub(super) password: Option<String>,
    /// The user to whom --password belongs
    #[arg(long, value_name = "NAME", requires = "password")]
    pub(super) user: Option<String>,
    /// What the store promises: `linearizable`, the default, or `durable`, which allows stale reads and checks only
    /// that no acknowledged write is lost. A queue can promise `exactly-once`, `ordered` or both, and a lock `fenced`.
    /// For transactions, it is a level of `history --level`, by default that of --isolation; `repeatable-read` is
    /// checked as snapshot isolation
    #[arg(long, value_delimiter = ',')]
    pub(super) promise: Vec<String>,
    /// For how long after asking for the lock a client may rely on it, such as 2s
    #[arg(long, value_name = "TIME")]
    pub(super) lease: Option<Span>,
    /// The time within which the store promises to serve without any one node, such as 5s. `none` says that it does not
    /// fail over, which saves the wait for that and the warning
    #[arg(long, value_name = "TIME|none", requires = "any_client")]
    pub(super) failover: Option<Failover>,
    /// The answers that acknowledge a write, if they cannot be learned. The expression matches the status, a space and
    /// the body, as in '^200 .*"ok": true'
    #[arg(long, value_name = "REGEX", requires = "put")]
    pub(super) acknowledged: Option<String>,
    /// The same for the answers which say that a key has no value
    #[arg(long, value_name = "REGEX", requires = "put")]
    pub(super) missing: Option<String>,
    /// A command that initialises or joins the nodes. It runs once, on the node with the first port, when the nodes
    /// listen; can be repeated
    #[arg(long, value_name = "COMMAND")]
    pub(super) setup: Vec<String>,
    /// Start all nodes at once. By default, each waits until the one before it listens
    #[arg(long)]
    pub(super) start_together: bool,
    /// Also let the wall clocks of the nodes jump by up to 10 s
    #[arg(long)]
    pub(super) clock_jumps: bool,
    /// Leave out power failures and disk errors, for a store that does not sync its files
    #[arg(long)]
    pub(super) no_power_failures: bool,
    /// Leave out restarts of all nodes together, for a store that needs an operator after that. Disk errors could cause
    /// one, and are left out too
    #[arg(long)]
    pub(super) no_cold_starts: bool,
    /// Leave out kills, power failures and disk errors, for a store that keeps its data only in memory, or that needs
    /// an operator after a majority of its nodes has restarted
    #[arg(long)]
    pub(super) no_restarts: bool,
    /// Print the scenario after the trial run, for `gate` and `sweep`, and run no seed
    #[arg(long, conflicts_with_all = ["set", "level", "json"])]
    pub(super) print: bool,
    #[command(flatten, next_help_heading = "Options of `gate`")]
    pub(crate) options: GateOptions,
}

const EXAMPLES: &str = r#"Examples:
  seedstorm cluster Procfile --ports 7000,7001,7002 \
    --put 'POST /kv/{key} {"value": "{value}"}' --get 'GET /kv/{key}'
  seedstorm cluster Procfile --ports 7000,7001,7002 --put 'SET {key} {value}' --get 'GET {key}'
  seedstorm cluster Procfile --ports 7000,7001,7002 \
    --put './ctl --port {port} put {key} {value}' --get './ctl --port {port} get {key}' \
    --remove './ctl --port {leader} remove {port}' --add './ctl --port {port} join {leader}'
  seedstorm cluster Procfile --ports 27017,27018,27019 --client 'python3 client.py'
  seedstorm cluster Procfile --ports 4221,4222,4223 --client 'python3 client.py' --workload queue
  seedstorm cluster Procfile --ports 7001,7002,7003 --client 'python3 client.py' \
    --workload lock --lease 2s
  seedstorm cluster Procfile --ports 5432,5433 --sql postgres
  seedstorm cluster Procfile --ports 3306,3307,3308 --sql mysql \
    --isolation repeatable-read --promise read-committed

`seedstorm guide cluster` has a tutorial. `seedstorm guide databases` explains --sql, and
`seedstorm guide queues` queues and locks."#;
