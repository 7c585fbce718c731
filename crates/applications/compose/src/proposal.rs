//! Proposes the settings with which the services of a project run as installed programs.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::path::{Path, PathBuf};

use seedstorm_application::secrets::replace_placeholders;
use seedstorm_machine::dockerfile::{Dockerfile, Stage};
use serde_json::Value;

use crate::build::dockerfile_text;
use crate::model::Service;
use crate::paths::clean;
use crate::stage;
use crate::toolchain::PROGRAM_DIRECTORIES;
use crate::translation::Translation;
use crate::working_tree::entries;

/// The script that starts an installed PostgreSQL: its name beside the Compose file, and its text.
pub const POSTGRES_SCRIPT: (&str, &str) = ("postgres.seedstorm.sh", include_str!("postgres.sh"));
/// The same for MariaDB, which also stands in for MySQL.
pub const MARIADB_SCRIPT: (&str, &str) = ("mariadb.seedstorm.sh", include_str!("mariadb.sh"));

/// The directory whose files the image of a database runs at its first start.
const INIT_DIRECTORY: &str = "/docker-entrypoint-initdb.d";

/// The settings with which the services that have an image run installed programs instead.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Proposal {
    /// A Compose file to merge into the project. It is empty if there is nothing to propose.
    pub text: String,
    /// The services that need [`POSTGRES_SCRIPT`].
    pub postgres: Vec<String>,
    /// Whether a service needs [`MARIADB_SCRIPT`].
    pub has_mariadb: bool,
    /// Whether some services can run their own commands.
    has_installed: bool,
}

/// The images that add extensions to that of PostgreSQL, and keep its variables and its start script.
const POSTGRES_VARIANTS: [&str; 3] = ["pgvector", "postgis", "timescaledb"];

/// The last part of an image's name, without its tag. A variant of PostgreSQL counts as `postgres`.
fn image_name(image: &str) -> &str {
    let name = image.rsplit('/').next().unwrap_or_default();
    let name = name.split([':', '@']).next().unwrap_or_default();
    if POSTGRES_VARIANTS.contains(&name) { "postgres" } else { name }
}

/// The arguments of the server, if the service starts the server of its image.
fn server_arguments<'a>(service: &'a Service, server: &str) -> Option<&'a [String]> {
    match service.command.as_deref().unwrap_or_default() {
        _ if service.entrypoint.is_some() => None,
        [first, rest @ ..] if first == server || server == "mariadbd" && first == "mysqld" => Some(rest),
        [first, ..] if !first.starts_with('-') && !first.ends_with(".conf") => None,
        all => Some(all),
    }
}

/// A service whose Dockerfile is on this machine.
struct Built<'a> {
    service: &'a Service,
    stage: Stage,
    /// The directory of the project, and the build context as seen from there.
    directory: &'a Path,
    context: &'a str,
}

impl<'a> Built<'a> {
    fn of(service: &'a Service, directory: &'a Path) -> Option<Self> {
        let build = service.build.as_ref()?;
        let stage = Dockerfile::parse(&dockerfile_text(build, directory)?).stage(build.target.as_deref());
        Some(Self { service, stage, directory, context: &build.context })
    }

    fn in_context(&self, path: &str) -> PathBuf {
        self.directory.join(self.context).join(path.trim_start_matches('/'))
    }

    /// Whether it starts the server of a database's official image.
    fn is_database(&self) -> bool {
        matches!(image_name(&self.stage.base), "postgres" | "mariadb" | "mysql")
            && ["ENTRYPOINT", "CMD"].iter().all(|name| stage::command(&self.stage, name).is_none())
    }

    /// The lines that give an installed database the variables and the initial files of the image.
    fn database_settings(&self) -> String {
        let is_needed = |(name, _): &(String, String)| {
            ["POSTGRES_", "MARIADB_", "MYSQL_"].iter().any(|prefix| name.starts_with(prefix))
                && !self.service.environment.contains_key(name)
        };
        let (mut variables, mut volumes, mut comments) = (String::new(), String::new(), String::new());
        for (name, value) in stage::variables(&self.stage).into_iter().filter(is_needed).collect::<BTreeMap<_, _>>() {
            let _ = if value.contains('$') {
                writeln!(comments, "    # The image sets {}. Add it under `environment`.", scalar(&name))
            } else {
                writeln!(variables, "      - {}", scalar(&format!("{name}={value}")))
            };
        }
        for (source, target) in stage::copies(&self.stage) {
            let files = self.initial_files(&source, &clean(&format!("/{target}")));
            if files.is_empty() {
                let _ = writeln!(comments, "    # The image also has {}, which is left out.", scalar(&source));
            }
            for (file, target) in files {
                if !self.service.mounts.iter().any(|own| Path::new(&target).starts_with(&own.target)) {
                    let _ = writeln!(volumes, "      - {}", scalar(&format!("{}:{target}", file.display())));
                }
            }
        }
        let list = |key: &str, lines: String| if lines.is_empty() { lines } else { format!("    {key}:\n{lines}") };
        comments + &list("environment", variables) + &list("volumes", volumes)
    }

    /// The files of the project that a copy puts into the directory of initial files, each with its path there.
    fn initial_files(&self, source: &str, target: &str) -> Vec<(PathBuf, String)> {
        let (directory, pattern) = if self.in_context(source).is_dir() {
            (source, "*")
        } else {
            source.rsplit_once('/').unwrap_or((".", source))
        };
        let matches = |name: &str| {
            pattern
                .split_once('*')
                .map_or(name == pattern, |(start, end)| name.starts_with(start) && name.ends_with(end))
        };
        let mut files = Vec::new();
        for file in entries(&self.in_context(directory)).iter().filter(|_| target.starts_with(INIT_DIRECTORY)) {
            let name = file.file_name().unwrap_or_default().to_string_lossy();
            if matches(&name) {
                let is_renamed = name == pattern && target != INIT_DIRECTORY;
                let path = Path::new(".").join(clean(&format!("{}/{directory}/{name}", self.context)));
                files.push((path, if is_renamed { target.to_owned() } else { format!("{target}/{name}") }));
            }
        }
        files
    }

    /// The YAML lines for the command, if `ENTRYPOINT` or `CMD` contributes to it.
    fn command_lines(&self) -> Option<String> {
        let (service, entrypoint) = (self.service, stage::command(&self.stage, "ENTRYPOINT"));
        let is_needed = service.entrypoint.is_none() && (entrypoint.is_some() || service.command.is_none());
        let command = service.command.clone().or_else(|| stage::command(&self.stage, "CMD"));
        let mut words: Vec<String> = entrypoint.into_iter().chain(command).flatten().collect();
        let (program, mut comment) = (words.first_mut().filter(|_| is_needed)?, "");
        if program.starts_with('/') && !Path::new(program).exists() {
            match self.find_program(program) {
                Some(path) => *program = format!("./{path}"),
                None => {
                    comment = "    # This program is only in the image. Build or install it, and correct its path.\n";
                }
            }
        }
        Some(comment.to_owned() + &command_line(words.iter().map(String::as_str)))
    }

    /// The file in the build context that probably becomes this program of the image.
    fn find_program(&self, path: &str) -> Option<String> {
        let name = path.rsplit('/').next()?;
        let endings = path.match_indices('/').map(|(at, _)| path[at + 1..].to_owned());
        let outputs = ["bin", "target/release", "target/debug"].map(|directory| format!("{directory}/{name}"));
        endings.chain(outputs).find(|it| self.in_context(it).is_file())
    }
}

/// A text in YAML, in which Compose substitutes nothing but the variables of secrets.
pub(crate) fn scalar(text: &str) -> String {
    let is_plain = |char: char| char.is_ascii_alphanumeric() || " -_./=".contains(char);
    let is_plain =
        text.starts_with(|first: char| first.is_ascii_alphabetic() || first == '/') && text.chars().all(is_plain);
    if is_plain {
        return text.to_owned();
    }
    let mut variable = |name: &str| (!name.contains([':', '-'])).then(|| format!("${{{name}}}"));
    Value::from(replace_placeholders(&text.replace('$', "$$"), &mut variable)).to_string()
}

fn command_line<'a>(words: impl IntoIterator<Item = &'a str>) -> String {
    let quoted = |word: &'a str| match word.chars().all(|char| char.is_ascii_alphanumeric() || "-_./=:,".contains(char))
    {
        true if !word.is_empty() => word.into(),
        _ => shlex::try_quote(word).unwrap_or_default(),
    };
    let command = words.into_iter().map(quoted).collect::<Vec<_>>().join(" ");
    format!("    x-seedstorm:\n      command: {}\n", scalar(&command))
}

impl Proposal {
    /// Looks at a project. `programs` are further directories for the setting `path`.
    #[must_use]
    pub fn of(translation: &Translation, programs: &[PathBuf]) -> Self {
        let (mut proposal, mut services, project) = (Self::default(), String::new(), &translation.project);
        for name in &translation.with_image {
            if let Some(lines) = proposal.lines_of(name, translation) {
                let _ = write!(services, "  {}:\n{lines}", scalar(name));
            }
        }
        let own = PROGRAM_DIRECTORIES.iter().map(PathBuf::from).filter(|it| project.directory.join(it).is_dir());
        let own = own.filter(|it| !programs.contains(it));
        let path: Vec<String> = programs.iter().cloned().chain(own).map(|it| scalar(&it.to_string_lossy())).collect();
        let is_new = !path.is_empty() && translation.scenario["params"].get("path").is_none();
        let path = is_new.then(|| format!("  path: [{}]\n", path.join(", ")));
        let installed = proposal
            .has_installed
            .then_some("  installed: true # Services run installed programs instead of their images.\n");
        let shared = path.unwrap_or_default() + installed.unwrap_or_default();
        if !shared.is_empty() {
            proposal.text = format!("x-seedstorm:\n{shared}");
        }
        if !services.is_empty() {
            proposal.text += &format!("services:\n{services}");
        }
        proposal
    }

    fn lines_of(&mut self, name: &str, translation: &Translation) -> Option<String> {
        let service = &translation.project.services[name];
        let built = Built::of(service, &translation.project.directory);
        let database = built.as_ref().filter(|it| it.is_database());
        let image = image_name(database.map(|it| &*it.stage.base).or(service.image.as_deref()).unwrap_or_default());
        let settings = database.map(Built::database_settings).unwrap_or_default();
        let server = match image {
            "postgres" => image.to_owned(),
            "mariadb" | "mysql" => format!("{image}d"),
            _ => format!("{image}-server"),
        };
        let is_elsewhere = service.working_dir.is_some() || service.build.is_some();
        let script = |name: &str| format!("{}{name}", if is_elsewhere { "/seedstorm/project/" } else { "" });
        let arguments = server_arguments(service, &server).map(|words| words.iter().map(String::as_str));
        match (image, arguments) {
            ("postgres", Some(arguments)) => {
                self.postgres.push(name.to_owned());
                Some(settings + &command_line(["sh", &script(POSTGRES_SCRIPT.0)].into_iter().chain(arguments)))
            }
            ("mariadb" | "mysql", Some(arguments))
                if ["/usr/sbin", "/usr/bin"].iter().any(|it| Path::new(it).join("mariadbd").is_file()) =>
            {
                self.has_mariadb = true;
                Some(settings + &command_line(["bash", &script(MARIADB_SCRIPT.0)].into_iter().chain(arguments)))
            }
            ("redis" | "valkey", Some(arguments)) => {
                let command = command_line([&*server].into_iter().chain(arguments).chain(["--protected-mode", "no"]));
                Some(if service.working_dir.is_none() { format!("    working_dir: /data\n{command}") } else { command })
            }
            _ => match built.as_ref().and_then(Built::command_lines) {
                Some(lines) => Some(lines),
                None => {
                    self.has_installed |= service.whole_command().is_some();
                    None
                }
            },
        }
    }
}
