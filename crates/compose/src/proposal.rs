//! Proposes the settings with which the services of a project run as installed programs.

use std::fmt::Write;
use std::path::{Path, PathBuf};

use seedstorm_application::secrets::replace_placeholders;
use serde_json::Value;

use crate::build::{Build, dockerfile_text};
use crate::model::Service;
use crate::toolchain::PROGRAM_DIRECTORIES;
use crate::translation::Translation;

/// The script that starts an installed PostgreSQL: its name beside the Compose file, and its text.
pub const POSTGRES_SCRIPT: (&str, &str) = ("postgres.seedstorm.sh", include_str!("postgres.sh"));
/// The same for MariaDB, which also stands in for MySQL.
pub const MARIADB_SCRIPT: (&str, &str) = ("mariadb.seedstorm.sh", include_str!("mariadb.sh"));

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

/// The last part of an image's name, without its tag.
fn image_name(service: &Service) -> &str {
    let name = service.image.as_deref().unwrap_or_default().rsplit('/').next().unwrap_or_default();
    name.split([':', '@']).next().unwrap_or_default()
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

/// The words of the last instruction with this name in a stage of a Dockerfile, by default the last one, or else in the
/// stages that it is based on.
fn instruction(dockerfile: &str, target: Option<&str>, name: &str) -> Option<Vec<String>> {
    let text = dockerfile.replace("\\\n", " ");
    let (mut wanted, mut found) = (target, None);
    for (word, rest) in text.lines().rev().filter_map(|line| line.trim().split_once([' ', '\t'])) {
        if word.eq_ignore_ascii_case(name) {
            found.get_or_insert(rest);
        } else if word.eq_ignore_ascii_case("FROM") {
            let words: Vec<&str> = rest.split_whitespace().filter(|word| !word.starts_with("--")).collect();
            let is_wanted = wanted.is_none_or(|stage| words.get(2) == Some(&stage));
            if let Some(rest) = found.take().filter(|_| is_wanted) {
                return Some(
                    serde_json::from_str(rest).unwrap_or_else(|_| ["sh", "-c", rest.trim()].map(str::to_owned).into()),
                );
            }
            wanted = if is_wanted { Some(words.first()?) } else { wanted };
        }
    }
    None
}

/// The command of a service that is built, if its Dockerfile has a part of it.
fn built_command(service: &Service, directory: &Path) -> Option<Vec<String>> {
    let build @ Build { target, .. } = service.build.as_ref()?;
    let text = dockerfile_text(build, directory)?;
    let entrypoint = instruction(&text, target.as_deref(), "ENTRYPOINT");
    let is_needed = service.entrypoint.is_none() && (entrypoint.is_some() || service.command.is_none());
    let command = service.command.clone().or_else(|| instruction(&text, target.as_deref(), "CMD"));
    Some(entrypoint.into_iter().chain(command).flatten().collect()).filter(|it: &Vec<_>| is_needed && !it.is_empty())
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
        let installed =
            proposal.has_installed.then_some("  installed: true # The other services run their own commands.\n");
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
        let (service, image) = (&translation.project.services[name], image_name(&translation.project.services[name]));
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
                Some(command_line(["sh", &script(POSTGRES_SCRIPT.0)].into_iter().chain(arguments)))
            }
            ("mariadb" | "mysql", Some(arguments))
                if ["/usr/sbin", "/usr/bin"].iter().any(|it| Path::new(it).join("mariadbd").is_file()) =>
            {
                self.has_mariadb = true;
                Some(command_line(["bash", &script(MARIADB_SCRIPT.0)].into_iter().chain(arguments)))
            }
            ("redis" | "valkey", Some(arguments)) => {
                let command = command_line([&*server].into_iter().chain(arguments).chain(["--protected-mode", "no"]));
                Some(if service.working_dir.is_none() { format!("    working_dir: /data\n{command}") } else { command })
            }
            _ => match built_command(service, &translation.project.directory) {
                Some(words) => Some(command_line(words.iter().map(String::as_str))),
                None => {
                    self.has_installed |= service.whole_command().is_some();
                    None
                }
            },
        }
    }
}
