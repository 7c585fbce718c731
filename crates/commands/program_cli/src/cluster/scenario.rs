//! Writes the scenario of a cluster, and leads its errors back to the options and the lines that it was made from.

use std::collections::BTreeMap;
use std::sync::Arc;

use seedstorm_application::secrets::Syntax;
use seedstorm_application::settings::{
    MembershipCommands, ProcfileReference, RequestKind, SqlClient, StoreRequests, ordinal,
};
use seedstorm_application::spec::{COLD_START, PROTOCOL};
use seedstorm_application::stored::project_path;
use seedstorm_base::atomic_file::parent_directory;
use seedstorm_base::json::{self, to_value};
use seedstorm_cli::terminal::error::CliError;
use seedstorm_compose::Typed;
use seedstorm_kernel::scenario::{Document, Origin, ScenarioError};
use serde_json::{Value, json};

use super::args::Args;
use super::nodes::{Cluster, Launch, Node};
use super::sql::Database;
use super::workload::Load;
use super::yaml::Yaml;
use crate::project::procfile::host::Commands;
use crate::project::procfile::lines::command;
use crate::project::{self, procfile, relative_path, variables};

/// The option that a setting of the scenario comes from.
pub(super) fn option_of(path: &str) -> Option<&'static str> {
    let options = [
        ("requests.put", "--put"),
        ("requests.get", "--get"),
        ("requests.cas", "--cas"),
        ("requests.append", "--append"),
        ("requests.local_get", "--local-get"),
        ("operator", "--operator"),
        ("membership.remove", "--remove"),
        ("membership.add", "--add"),
        ("requests.headers", "--header"),
        ("requests.password", "--password"),
        ("requests.acknowledged", "--acknowledged"),
        ("requests.missing", "--missing"),
        ("client.transactions", "--sql"),
        ("client.program", "--client"),
        (".port", "--ports"),
    ];
    let is_setup = path.contains(".tests[");
    options.iter().find(|(end, _)| path.ends_with(end)).map(|(_, option)| *option).or(is_setup.then_some("--setup"))
}

/// The headers of `--header`. As in HTTP, the values of a repeated name are a list.
fn headers<'a>(lines: impl Iterator<Item = &'a str>) -> BTreeMap<String, String> {
    let mut all = BTreeMap::<String, String>::new();
    for (name, value) in lines.map(|line| line.split_once(':').unwrap_or((line, ""))) {
        let known = all.entry(name.to_owned()).or_default();
        known.extend([if known.is_empty() { "" } else { ", " }, value.trim()]);
    }
    all
}

impl Args {
    pub(super) fn requests(&self) -> Option<StoreRequests> {
        Some(StoreRequests {
            put: self.put.clone()?,
            get: self.get.clone()?,
            cas: self.cas.clone(),
            append: self.append.clone(),
            local_get: self.local_get.clone(),
            acknowledged: self.acknowledged.clone(),
            missing: self.missing.clone(),
            headers: headers(self.header.iter().map(String::as_str)),
            user: self.user.clone(),
            password: self.password.clone(),
        })
    }

    /// The database of `--sql`.
    pub(super) fn database(&self) -> Result<Option<Database>, CliError> {
        let isolation = json::from_value(&json!(self.isolation)).unwrap_or_default();
        let parse = |url: &String| Database::parse(url, isolation, &variables::environment());
        self.sql.as_ref().map(parse).transpose().map_err(|why| CliError::input(format!("--sql: {why}")))
    }

    /// The same, once the options have been checked.
    fn sql_client(&self) -> Option<SqlClient> {
        Some(self.database().ok()??.client)
    }

    /// Whether the options say how clients use the store.
    pub(super) const fn has_client(&self) -> bool {
        self.put.is_some() || self.sql.is_some() || self.client.is_some()
    }

    pub(super) fn membership(&self) -> Option<MembershipCommands> {
        Some(MembershipCommands { remove: self.remove.clone()?, add: self.add.clone()? })
    }

    /// The options that can have variables and credentials.
    pub(super) fn typed(&self) -> Vec<Typed> {
        let of_requests = if self.has_commands() { Syntax::Command } else { Syntax::Request };
        let (user, password, database) =
            self.sql_client().map(|it| (it.user, it.password, it.database)).unwrap_or_default();
        let options = [
            ("--sql", password.as_slice(), Syntax::Password),
            ("--sql", user.as_slice(), Syntax::Request),
            ("--sql", database.as_slice(), Syntax::Request),
            ("--password", self.password.as_slice(), Syntax::Password),
            ("--user", self.user.as_slice(), Syntax::Request),
            ("--header", &self.header, Syntax::Header),
            ("--put", self.put.as_slice(), of_requests),
            ("--get", self.get.as_slice(), of_requests),
            ("--cas", self.cas.as_slice(), of_requests),
            ("--append", self.append.as_slice(), of_requests),
            ("--local-get", self.local_get.as_slice(), of_requests),
            ("--client", self.client.as_slice(), Syntax::Command),
            ("--remove", self.remove.as_slice(), Syntax::Command),
            ("--add", self.add.as_slice(), Syntax::Command),
            ("--operator", &self.operator, Syntax::Command),
        ];
        let each = options.into_iter().flat_map(|(option, texts, syntax)| {
            texts.iter().map(move |text| Typed { origin: option.to_owned(), text: text.clone(), syntax })
        });
        let setup = |(index, text): (usize, &String)| Typed {
            origin: format!("the {} --setup", ordinal(index)),
            text: text.clone(),
            syntax: Syntax::Command,
        };
        each.chain(self.setup.iter().enumerate().map(setup)).collect()
    }

    fn has_commands(&self) -> bool {
        self.requests().is_some_and(|requests| requests.kind() == RequestKind::Command)
    }

    /// The requests that are commands, or the command of the client.
    pub(super) fn client_lines(&self) -> impl Iterator<Item = &str> {
        [&self.put, &self.get, &self.cas, &self.append, &self.local_get]
            .into_iter()
            .flatten()
            .filter(|_| self.has_commands())
            .chain(&self.client)
            .map(String::as_str)
    }

    fn load(&self) -> Load {
        match &self.client {
            Some(_) => Load::OF_PROGRAM,
            None if self.has_commands() => Load::OF_COMMANDS,
            None => Load::BUILT_IN,
        }
    }
}

impl Cluster {
    /// The text of the scenario. Without ports, it only starts the nodes.
    pub(super) fn scenario(&self, args: &Args) -> String {
        let mut yaml =
            Yaml("# Test this store with `seedstorm gate`, and measure it with `seedstorm sweep`.\n".to_owned());
        yaml.entry(0, "seedstorm", 1);
        match &self.launch {
            Some(launch) => self.add_procfile(launch, args, &mut yaml),
            None => self.add_compose(args, &mut yaml),
        }
        if self.has_ports() {
            args.workload().write(args.load(), &mut yaml);
        }
        let [latency, sync] = args.workload().delays();
        yaml.entry(0, "network", json!({ "latency": latency }));
        yaml.entry(0, "disk", json!({ "sync": sync }));
        // A restart from a snapshot has clocks that are behind, and leases read them.
        yaml.entry(0, "boot", json!({ "snapshot_every": "0s" }));
        yaml.entry(0, "run_for", "16s");
        yaml.0
    }

    /// The client of `--sql`, with a placeholder for its password.
    pub(super) fn sql_client(&self, args: &Args) -> Option<SqlClient> {
        let client = args.sql_client()?;
        let concealed = |part: Option<String>| part.map(|text| self.inputs.conceal(&text).to_owned());
        let [user, database] = [client.user, client.database].map(concealed);
        let password = client.password.map(|text| self.inputs.conceal_password(&text).to_owned());
        Some(SqlClient { user, password, database, ..client })
    }

    fn add_requests(&self, requests: StoreRequests, args: &Args, depth: usize, yaml: &mut Yaml) {
        yaml.section(depth, "requests");
        requests.all().for_each(|(field, request)| yaml.entry(depth + 1, field, self.inputs.conceal(request)));
        yaml.optional(depth + 1, "headers", json!(headers(args.header.iter().map(|line| self.inputs.conceal(line)))));
        yaml.optional(depth + 1, "user", args.user.as_deref().map(|user| self.inputs.conceal(user)));
        yaml.optional(
            depth + 1,
            "password",
            args.password.as_deref().map(|password| self.inputs.conceal_password(password)),
        );
        yaml.optional(depth + 1, "acknowledged", requests.acknowledged);
        yaml.optional(depth + 1, "missing", requests.missing);
    }

    /// Adds the settings of clients and faults.
    fn add_test(&self, args: &Args, depth: usize, yaml: &mut Yaml) {
        // A trial run that looks for the ports then gives them a minute to open, as it does without a setup.
        yaml.optional(depth, "wait_for_setup", (!self.has_ports() && !args.setup.is_empty()).then_some(true));
        if !args.has_client() || !self.has_ports() {
            return;
        }
        let servers = self.nodes.iter().filter(|node| node.port.is_some());
        yaml.entry(depth, "servers", servers.map(|node| node.name.as_str()).collect::<Value>());
        // The clients find out when the store is ready.
        yaml.entry(depth, "wait_for_ports", json!([]));
        yaml.section(depth, "client");
        if let Some(requests) = args.requests() {
            self.add_requests(requests, args, depth + 1, yaml);
        }
        yaml.entries(depth + 1, "transactions", &to_value(&self.sql_client(args)));
        if let Some(client) = &args.client {
            yaml.entry(depth + 1, "program", command(self.inputs.conceal(client)));
            yaml.entry(depth, "rehearse", true);
            yaml.optional(depth, "local_get", args.local_get.as_ref().map(|_| true));
        }
        if let Some(commands) = args.membership() {
            yaml.section(depth, "membership");
            yaml.entry(depth + 1, "remove", command(self.inputs.conceal(&commands.remove)));
            yaml.entry(depth + 1, "add", command(self.inputs.conceal(&commands.add)));
        }
        let operator = args.operator.iter().map(|line| command(self.inputs.conceal(line)));
        yaml.optional(depth, "operator", operator.collect::<Value>());
        yaml.entry(depth, "fault_level", "cluster");
        yaml.optional(depth, "clock_jumps", args.clock_jumps.then_some(true));
        yaml.optional(depth, "failover", self.failover.map(String::from));
        let exempt: &[&str] = match (args.no_restarts, args.no_power_failures) {
            (true, _) => &["kill"],
            (false, true) => &["crash", "power"],
            (false, false) => &[],
        };
        let cold_start = args.no_cold_starts.then_some(COLD_START);
        yaml.optional(depth, "exempt", exempt.iter().copied().chain(cold_start).collect::<Value>());
    }

    /// Adds the port of a node, and the setup if it is the first server.
    fn add_port_and_setup(&self, node: &Node, args: &Args, yaml: &mut Yaml) {
        yaml.optional(2, "port", node.port);
        let first = self.nodes.iter().find(|it| it.port.is_some()).or(self.nodes.first());
        if first.is_some_and(|first| first.name == node.name) && !args.setup.is_empty() {
            yaml.section(2, "tests");
            for line in &args.setup {
                let port = node.port.map_or_else(|| "{port}".to_owned(), |port| port.to_string());
                let line = self.inputs.conceal(line).replace("{host}", "127.0.0.1").replace("{port}", &port);
                yaml.item(3, &json!({ "command": command(&line), "when": "first" }));
            }
        }
    }

    fn add_compose(&self, args: &Args, yaml: &mut Yaml) {
        yaml.entry(0, "compose", self.file.display().to_string());
        yaml.optional(0, "only", args.options.only.services.clone());
        let clients = Commands {
            lines: args.client_lines().map(str::to_owned).collect(),
            directory: parent_directory(&self.file),
        };
        yaml.optional(0, "path", clients.search_path());
        let mut secrets = self.inputs.declarations(clients.directory);
        // The project masks the other secrets of its `.env` itself.
        secrets.retain(|_, secret| secret.checksum.is_some());
        yaml.entries(0, "secrets", &to_value(&secrets));
        self.add_test(args, 0, yaml);
        yaml.section(0, "services");
        for node in &self.nodes {
            yaml.section(1, &node.name);
            self.add_port_and_setup(node, args, yaml);
        }
    }

    /// How the scenario names the Procfile. It records the variables of the terminal, except for the home directory.
    fn reference(&self, launch: &Launch) -> ProcfileReference {
        let own = parent_directory(&self.file);
        let here = std::env::current_dir().unwrap_or_default();
        let directory = (launch.directory != own).then(|| relative_path(own, &here).display().to_string());
        let mut variables = self.inputs.variables_of_terminal();
        variables.remove("HOME");
        ProcfileReference { file: project_path(&self.file), directory, start_together: !launch.is_in_order, variables }
    }

    fn add_procfile(&self, launch: &Launch, args: &Args, yaml: &mut Yaml) {
        let names = self.nodes.iter().map(|node| node.name.as_str()).chain(self.has_ports().then_some("client"));
        yaml.entry(0, "protocol", PROTOCOL);
        yaml.entry(0, procfile::FIELD, procfile::field_for(&self.reference(launch)));
        yaml.entry(0, "nodes", names.map(|name| (name, 1)).collect::<Value>());
        yaml.section_of(0, "params", |yaml| self.add_test(args, 1, yaml));
        yaml.section_of(0, "params_of", |yaml| {
            for node in &self.nodes {
                yaml.section_of(1, &node.name, |yaml| {
                    yaml.optional(2, "env", node.variable.map(|port| json!({ "PORT": port.to_string() })));
                    self.add_port_and_setup(node, args, yaml);
                });
            }
        });
    }

    /// The scenario under the name of the cluster's file.
    pub(super) fn document(&self, args: &Args) -> Result<Document, Vec<ScenarioError>> {
        let (loaded, is_compose) = (project::load_text(&self.scenario(args))?, self.launch.is_none());
        let (value, file) = (loaded.value().clone(), self.file.display().to_string());
        // The notes about a Procfile's variables are those of the inputs.
        let notes = match loaded.origin() {
            Some(origin) if is_compose => origin.notes.clone(),
            _ => Vec::new(),
        };
        let name = file.clone();
        let locate = move |error: ScenarioError| {
            if let Some(option) = option_of(&error.path) {
                return ScenarioError::new(option, error.message);
            }
            match loaded.add_place(error) {
                located if located.file.as_deref() != loaded.file() => located,
                located => ScenarioError { file: Some(name.clone()), place: None, ..located },
            }
        };
        let origin = Origin { locate: Arc::new(locate), notes, is_compose: false };
        Document::translated(&file, value, origin).map_err(|error| vec![error])
    }
}
