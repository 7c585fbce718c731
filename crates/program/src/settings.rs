//! What a scenario says about the programs.

use std::collections::BTreeMap;

use seedstorm_base::ids::NodeId;
use seedstorm_base::time::Span;
use seedstorm_machine::net::{address_after, address6_of, place_after};
use seedstorm_model::process::os::Moves;
use seedstorm_model::process::{ClusterLayout, Group};
use seedstorm_model::protocol::{OwnFact, ParamError};
use seedstorm_supervisor::Command;
use serde::{Deserialize, Deserializer, Serialize};

use crate::client::{ClientKind, Sql};
use crate::fact::{CLIENT_ENDED, Pattern, RESTARTED, unanswered};
use crate::kernel_settings::{self, CpuLevel, FixedResult, MachineLimits};
use crate::local;
use crate::program::{PROCESSORS, Program};
use crate::status::{Question, Status};
use crate::world::KernelRules;

/// How many kinds of facts a scenario may have.
const MOST_FACTS: usize = 100;

/// A text, or its parts.
#[derive(Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(untagged)]
pub enum Parts {
    /// The text.
    Whole(String),
    /// Its parts.
    Parts(Vec<String>),
}

/// Reads a command, which is a text or a list of its parts.
///
/// # Errors
/// It is neither.
pub fn joined<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    Ok(match Parts::deserialize(deserializer)? {
        Parts::Whole(text) => text,
        Parts::Parts(parts) => parts.join(" "),
    })
}

/// Reads files by their paths, each of which is a text or a list of lines.
///
/// # Errors
/// One is neither.
pub fn texts<'de, D: Deserializer<'de>>(deserializer: D) -> Result<BTreeMap<String, String>, D::Error> {
    let files = BTreeMap::<String, Parts>::deserialize(deserializer)?;
    let text = |parts: Parts| match parts {
        Parts::Whole(text) => text,
        Parts::Parts(lines) => lines.iter().map(|line| format!("{line}\n")).collect(),
    };
    Ok(files.into_iter().map(|(path, parts)| (path, text(parts))).collect())
}

/// The settings under `params`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct Settings {
    /// The command of each server, as in a shell: a program with its arguments. A long one may be a list of parts. In
    /// it, `{index}` is the server's number from 0, `{address}` and `{address6}` are its IP addresses, and
    /// `{each TEXT}` is TEXT for each server, with commas between.
    #[serde(deserialize_with = "joined")]
    #[cfg_attr(feature = "schema", schemars(with = "Parts"))]
    pub command: String,
    /// Environment variables. They can use the same texts.
    pub env: BTreeMap<String, String>,
    /// Files that each server has from the start, by their paths: a text, or a list of lines. They can use the same
    /// texts.
    #[serde(deserialize_with = "texts")]
    #[cfg_attr(feature = "schema", schemars(with = "BTreeMap<String, Parts>"))]
    pub files: BTreeMap<String, String>,
    /// Real files and folders that servers can read besides the installed system, such as one with scripts or archives.
    /// They see a relative path, such as ".", below `/seedstorm/project`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub read_only: Vec<String>,
    /// More names of each server, besides `server0`, `server1` and so on. In them, `{index}` is its number; a name
    /// without it stands for all servers.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub names: Vec<String>,
    /// How clients ask.
    pub client: ClientKind,
    /// What the clients `postgres` and `mariadb` send.
    #[serde(skip_serializing_if = "Sql::is_default")]
    pub sql: Sql,
    /// The port that clients ask. Clients that are programs need none.
    pub port: u16,
    /// Whether the clients `zookeeper` and `nats` only read for a `get`, which can find stale reads. By default, they
    /// write the value back under the condition that its version has not changed.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub plain_reads: bool,
    /// Facts by their names: each line of the log in which the regular expression matches is one, with its groups as
    /// values. Invariants judge `elected` and `term`, whose value is a term, and `entry`, with an index and a content.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub facts: BTreeMap<String, String>,
    /// Files whose lines belong to the log besides what is printed, by their absolute paths.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub logs: Vec<String>,
    /// Questions to each server, by their names. What is new in an answer is a fact of that name, and no answer is the
    /// fact `NAME_unanswered`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub status: BTreeMap<String, Status>,
    /// How many processors programs see: from 1 to 64. One thread runs at a time in any case, but runtimes start more
    /// threads with more processors.
    #[cfg_attr(feature = "schema", schemars(range(min = 1, max = 64)))]
    pub processors: u32,
    /// The instruction set that programs see. Default: "x86-64-v3".
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cpu: Option<CpuLevel>,
    /// What each machine may use.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limits: Option<MachineLimits>,
    /// The user that programs run as: "root", "nobody", a number, or `USER:GROUP`. By default it is 1000, which owns
    /// the machine's files and may bind any port.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// Whether the run ends with an error if a program uses a system call, an option or a file in `/proc` that the
    /// simulation lacks. By default the program gets Linux's error for something unknown, and the verdict says so.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub strict: bool,
    /// System calls that do nothing but return a fixed result, by their names: a number such as 0, or an error such as
    /// "EPERM".
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub system_calls: BTreeMap<String, FixedResult>,
    /// How much real processor time a thread may use without a system call and without reading a clock. Beyond it, the
    /// run ends with an error. Default: 20s.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub compute_limit: Option<Span>,
    /// Whether `--logs` also prints each system call, as `strace` does. The run stays the same.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub strace: bool,
    /// Whether runs may take shortcuts: snapshots, and calls that are answered inside programs, whose code is changed
    /// for that. Without them runs are the same, and slower.
    pub shortcuts: bool,
    /// The version of the program that a reproducer was made with.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub installed: Option<String>,
    /// Bugs that can be injected, by their names: what else each server then gets.
    pub bugs: BTreeMap<String, Injected>,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            command: String::new(),
            env: BTreeMap::new(),
            files: BTreeMap::new(),
            read_only: Vec::new(),
            names: Vec::new(),
            client: ClientKind::default(),
            sql: Sql::default(),
            port: 0,
            plain_reads: false,
            facts: BTreeMap::new(),
            logs: Vec::new(),
            status: BTreeMap::new(),
            processors: PROCESSORS,
            cpu: None,
            limits: None,
            user: None,
            strict: false,
            system_calls: BTreeMap::new(),
            compute_limit: None,
            strace: false,
            shortcuts: true,
            installed: None,
            bugs: BTreeMap::new(),
        }
    }
}

/// What a server gets while a bug is injected.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct Injected {
    /// More arguments, as in a shell.
    pub args: String,
    /// Environment variables.
    pub env: BTreeMap<String, String>,
    /// How clients ask instead.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client: Option<ClientKind>,
}

/// The servers of a cluster, in order.
pub(crate) fn servers(layout: &ClusterLayout) -> Vec<NodeId> {
    layout.groups()[1].members.clone().map(NodeId).collect()
}

/// A node in its cluster, at a time when machines have had these moves.
#[derive(Clone)]
pub(crate) struct Placement<'a> {
    pub(crate) node: NodeId,
    pub(crate) layout: &'a ClusterLayout,
    pub(crate) moves: Moves,
}

impl<'a> Placement<'a> {
    /// At the start of a run.
    pub(crate) fn first(node: NodeId, layout: &'a ClusterLayout) -> Self {
        Self { node, layout, moves: Moves::default() }
    }
}

/// Puts the facts about a node into a text.
fn fill(text: &str, &Placement { node, layout, ref moves }: &Placement<'_>) -> String {
    let index = node.0 - layout.groups()[layout.group_of(node)].members.start;
    text.replace("{index}", &index.to_string())
        .replace("{address}", &address_after(moves, node, 0).ip().to_string())
        .replace("{address6}", &address6_of(place_after(moves, node)).to_string())
}

/// Puts the facts about a node and its cluster into a text.
fn expand(text: &str, at: &Placement<'_>) -> Result<String, String> {
    const EACH: &str = "{each ";
    let Some((before, rest)) = text.split_once(EACH) else { return Ok(fill(text, at)) };
    let layout = at.layout;
    let mut depth = 1;
    let end = rest.char_indices().find(|&(_, char)| {
        depth += match char {
            '{' => 1,
            '}' => -1,
            _ => 0,
        };
        depth == 0
    });
    let Some((end, _)) = end else { return Err(format!("{EACH:?} has no end: a }} is missing")) };
    let named = |group: &Group| Some((group.members.clone(), rest[..end].strip_prefix(&format!("{}: ", group.name))?));
    let of_servers = (layout.groups()[1].members.clone(), &rest[..end]);
    let (members, each) = layout.groups().iter().find_map(named).unwrap_or(of_servers);
    let all: Vec<String> =
        members.map(|member| fill(each, &Placement { node: NodeId(member), ..at.clone() })).collect();
    Ok(fill(before, at) + &all.join(",") + &expand(&rest[end + 1..], at)?)
}

impl Settings {
    /// The settings while this bug is injected.
    pub(crate) fn with_bug(mut self, bug: Option<&str>) -> Self {
        if let Some(Injected { args, env, client }) = bug.and_then(|bug| self.bugs.get(bug)).cloned() {
            self.command = format!("{} {args}", self.command);
            self.env.extend(env);
            self.client = client.unwrap_or(self.client);
        }
        self
    }

    /// The facts that it declares.
    pub(crate) fn own_facts(&self) -> Vec<OwnFact> {
        let declared =
            self.facts.keys().chain(self.status.keys()).map(|name| OwnFact { name: name.clone(), is_expected: true });
        let others = self
            .status
            .keys()
            .map(|name| unanswered(name))
            .chain((!self.facts.contains_key(RESTARTED)).then(|| RESTARTED.to_owned()))
            .chain(matches!(self.client, ClientKind::Program(_)).then(|| CLIENT_ENDED.to_owned()));
        declared.chain(others.map(|name| OwnFact { name, is_expected: false })).collect()
    }

    /// How many values the facts of this name have.
    pub(crate) fn values_of(&self, name: &str) -> usize {
        let groups = |pattern: &String| Pattern::new(pattern).map_or(0, |pattern| pattern.groups());
        let of_status = self.status.get(name).map(|status| status.pattern.as_ref().map_or(1, groups));
        of_status.or_else(|| self.facts.get(name).map(groups)).unwrap_or(0)
    }

    fn check_names(&self) -> Result<(), ParamError> {
        let all = self.own_facts();
        if all.len() > MOST_FACTS {
            return Err(ParamError::new("facts", format!("there may be at most {MOST_FACTS} kinds of facts")));
        }
        let names =
            self.facts.keys().map(|name| ("facts", name)).chain(self.status.keys().map(|name| ("status", name)));
        for (field, name) in names {
            let is_plain = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'_';
            let why = if !name.starts_with(|first: char| first.is_ascii_lowercase())
                || !name.bytes().all(is_plain)
                || name.len() > 40
            {
                "a name has up to 40 letters a to z, digits and underscores, and begins with a letter"
            } else if all.iter().filter(|fact| fact.name == *name).count() > 1 {
                "another fact has this name; choose a new one"
            } else {
                continue;
            };
            return Err(ParamError::new(&format!("{field}.{name}"), why));
        }
        Ok(())
    }

    /// What the clients on a node run, if they are programs. They have the environment and the files of servers.
    pub(crate) fn client_program(&self, at: &Placement<'_>) -> Result<Option<Program>, ParamError> {
        let ClientKind::Program(command) = self.client.clone() else { return Ok(None) };
        let (facts, logs, status) = Default::default();
        if command.trim().is_empty() {
            return Err(ParamError::new("client.program", "name a program, such as \"python3 client.py\""));
        }
        match (Self { command, facts, logs, status, ..self.clone() }).program(at) {
            Ok(program) => Ok(Some(program.with_own_files())),
            Err(error) if error.field == "command" => Err(ParamError::new("client.program", error.message)),
            Err(error) => Err(error),
        }
    }

    /// Checks the settings that are paths. Returns those under `read_only`, as programs see them.
    fn checked_paths(&self) -> Result<Vec<String>, ParamError> {
        let is_plain = |path: &str| path.starts_with('/') && path != "/" && path.split('/').all(|part| part != "..");
        let read_only: Vec<String> = self.read_only.iter().map(|path| local::seen_as(path)).collect();
        for (field, paths, example) in
            [("read_only", &read_only, "/home/me/app"), ("logs", &self.logs, "/var/log/app.log")]
        {
            if let Some(path) = paths.iter().find(|path| !is_plain(path)) {
                let message = format!("{path:?} must be an absolute path below the root, such as {example:?}");
                return Err(ParamError::new(field, message));
            }
        }
        Ok(read_only)
    }

    /// What a server runs.
    pub(crate) fn program(&self, at: &Placement<'_>) -> Result<Program, ParamError> {
        let read_only = self.checked_paths()?;
        let filled = |text: &str| expand(text, at);
        let expand = |field: &str, text: &str| filled(text).map_err(|why| ParamError::new(field, why));
        let env = self.env.iter().map(|(name, value)| Ok(format!("{name}={}", expand(&format!("env.{name}"), value)?)));
        let env: Vec<String> = env.collect::<Result<_, ParamError>>()?;
        let user = self.user.as_deref().map(kernel_settings::user).transpose()?;
        let fixed = kernel_settings::fixed_results(&self.system_calls)?;
        let command_of = |text: &str, missing: &str| {
            let words = shlex::split(&filled(text)?).ok_or("a quotation mark has no partner")?;
            let (program, args) = words.split_first().ok_or(missing)?;
            Ok(Command {
                program: program.clone(),
                args: args.to_vec(),
                env: env.clone(),
                read_only: read_only.clone(),
                user,
                cpu: self.cpu.map(Into::into).unwrap_or_default(),
            })
        };
        let missing = "name the program that each server runs, such as \"redis-server --port 6379\"";
        let command = command_of(&self.command, missing).map_err(|why: String| ParamError::new("command", why))?;
        self.check_names()?;
        let facts = self.facts.iter().map(|(name, text)| {
            Ok((name.clone(), Pattern::new(text).map_err(|why| ParamError::new(&format!("facts.{name}"), why))?))
        });
        let facts = facts.collect::<Result<_, ParamError>>()?;
        let asks = |text: &str| command_of(text, "name a program, such as \"redis-cli role\"");
        let questions = self.status.iter().map(|(name, status)| Question::new((name, status), self.port, asks));
        let questions = questions.collect::<Result<_, _>>()?;
        let files = self.files.iter().map(|(path, text)| {
            let field = format!("files.{path}");
            if !path.starts_with('/') || path.ends_with('/') {
                return Err(ParamError::new(&field, "a path begins with /, and names a file"));
            }
            Ok((path.clone(), expand(&field, text)?))
        });
        let files = files.collect::<Result<_, _>>()?;
        let is_asked = at.layout.group_of(at.node) == 1 && self.port != 0;
        Ok(Program {
            command,
            files,
            processors: self.processors,
            port: is_asked.then_some(self.port),
            is_plain: !self.shortcuts,
            is_idle: false,
            logs: self.logs.clone(),
            facts,
            questions,
            rules: KernelRules {
                is_strict: self.strict,
                fixed,
                compute_limit: self.compute_limit,
                limits: self.limits.unwrap_or_default().checked()?,
                is_traced: self.strace,
            },
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_knows_its_server_and_all_others() {
        let layout = ClusterLayout::new(&[("client", 1, 0), ("server", 2, 0), ("sentinel", 2, 0)]);
        let text = "n{index} at {address} in {each n{index}=http://{address}:2380} now";
        let whole = "n1 at 10.0.0.3 in n0=http://10.0.0.2:2380,n1=http://10.0.0.3:2380 now";
        assert_eq!(expand(text, &Placement::first(NodeId(2), &layout)).unwrap(), whole);
        assert_eq!(
            expand("{index} of {each sentinel: {address}}", &Placement::first(NodeId(3), &layout)).unwrap(),
            "0 of 10.0.0.4,10.0.0.5"
        );
        assert!(expand("{each {index}", &Placement::first(NodeId(2), &layout)).is_err());
    }
}
