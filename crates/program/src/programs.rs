//! Turns the settings of a node into the program that it runs.

use seedstorm_base::time::Span;
use seedstorm_model::protocol::ParamError;
use seedstorm_supervisor::{Command, sdk};

use crate::client::ClientKind;
use crate::container::guest_path;
use crate::fact::Pattern;
use crate::placeholders::{Placement, expand};
use crate::program::{JudgedExits, Program};
use crate::settings::Settings;
use crate::status::Question;
use crate::world::KernelRules;
use crate::{image, kernel_settings, local};

/// The variables by which the SDKs of Antithesis find the simulator. They replace those of the scenario.
const SDK_VARIABLES: [(&str, &str); 3] = [
    ("ANTITHESIS_OUTPUT_DIR", sdk::DIRECTORY),
    ("ANTITHESIS_SDK_LOCAL_OUTPUT", sdk::OUTPUT),
    ("ANTITHESIS_STOP_FAULTS", sdk::STOP_FAULTS),
];

impl Settings {
    /// What the clients on a node run, if they are programs. They have the environment and the files of servers.
    pub(crate) fn client_program(&self, at: &Placement<'_>) -> Result<Option<Program>, ParamError> {
        let ClientKind::Program(command) = self.client.clone() else { return Ok(None) };
        let (facts, logs, status, test, tests, healthcheck, image, entrypoint, shared_volumes) = Default::default();
        if command.trim().is_empty() {
            return Err(ParamError::new("client.program", "name a program, such as \"python3 client.py\""));
        }
        let own = Self { command, facts, logs, status, test, tests, healthcheck, ..self.clone() };
        match (Self { image, entrypoint, shared_volumes, ..own }).program(at) {
            Ok(program) if self.has_containers(at.layout) => Ok(Some(program)),
            Ok(mut program) => {
                local::bring(&mut program.command, &self.in_project(""));
                Ok(Some(program))
            }
            Err(error) if error.field == "command" => Err(ParamError::new("client.program", error.message)),
            Err(error) => Err(error),
        }
    }

    /// Checks the settings that are paths. Returns those under `read_only`, as programs see them.
    fn checked_paths(&self, base: &Command) -> Result<Vec<String>, ParamError> {
        let is_plain = |path: &str| path.starts_with('/') && path != "/" && path.split('/').all(|part| part != "..");
        let seen = |path: &String| {
            let real = self.in_project(path);
            let mounted = real.canonicalize().ok().filter(|_| !path.starts_with('/'));
            let mounted = mounted.and_then(|real| base.container.in_guest(&real));
            mounted.unwrap_or_else(|| local::seen_as(&real.to_string_lossy()))
        };
        let read_only: Vec<String> = self.read_only.iter().map(seen).collect();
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

    fn filled(&self, text: &str, at: &Placement<'_>) -> Result<String, String> {
        if self.containers { Ok(text.to_owned()) } else { expand(text, at) }
    }

    /// What all commands of a node have in common.
    fn base_command(&self, at: &Placement<'_>) -> Result<Command, ParamError> {
        let own = self.env.iter().filter(|(name, _)| SDK_VARIABLES.iter().all(|(known, _)| known != name));
        let own = own.map(|(name, value)| {
            let value = self.filled(value, at).map_err(|why| ParamError::new(&format!("env.{name}"), why))?;
            Ok(format!("{name}={value}"))
        });
        let env = own.chain(SDK_VARIABLES.map(|(name, value)| Ok(format!("{name}={value}"))));
        let (env, cpu) = (env.collect::<Result<_, ParamError>>()?, self.cpu.map(Into::into).unwrap_or_default());
        if let Some((image, _)) = self.image()? {
            let (user, home) = image::user(&image, self.user.as_deref().unwrap_or(&image.config.user))?;
            let (env, container) = (image::environment(&image, &home, env), self.container(false, Some(&image))?);
            return Ok(Command { env, user: Some(user), cpu, container, ..Command::default() });
        }
        let user = self.user.as_deref().map(kernel_settings::user).transpose()?;
        let base = Command {
            env,
            user,
            cpu,
            container: self.container(self.has_containers(at.layout), None)?,
            ..Command::default()
        };
        let mut base = Command { read_only: self.checked_paths(&base)?, ..base };
        self.add_search_path(&mut base);
        Ok(base)
    }

    fn words(&self, text: &str, at: &Placement<'_>) -> Result<Vec<String>, String> {
        Ok(shlex::split(&self.filled(text, at)?).ok_or("a quotation mark is not closed")?)
    }

    /// The words of the main command, with those that the image adds.
    fn main_words(&self, base: &Command, at: &Placement<'_>) -> Result<Vec<String>, String> {
        let (own, config) = (self.words(&self.command, at)?, base.container.image.as_ref().map(|image| &image.config));
        Ok(match (&self.entrypoint, config) {
            (Some(entrypoint), _) => [self.words(entrypoint, at)?, own].concat(),
            (None, Some(config)) => {
                [&config.entrypoint[..], if own.is_empty() { &config.command } else { &own }].concat()
            }
            (None, None) => own,
        })
    }

    fn command_of(&self, text: &str, (base, at): (&Command, &Placement<'_>), missing: &str) -> Result<Command, String> {
        Self::command_from(&self.words(text, at)?, base, missing)
    }

    fn command_from(words: &[String], base: &Command, missing: &str) -> Result<Command, String> {
        let (program, args) = words.split_first().ok_or(missing)?;
        let mut command = Command { program: program.clone(), args: args.to_vec(), ..base.clone() };
        local::add_installation(&mut command);
        Ok(command)
    }

    fn checked_files(&self, base: &Command, at: &Placement<'_>) -> Result<Vec<(String, String)>, ParamError> {
        let checked = |(path, text): (&String, &String)| {
            let wrong = |why: String| ParamError::new(&format!("files.{path}"), why);
            if !path.starts_with('/') || path.ends_with('/') {
                return Err(wrong("expected the absolute path of a file, such as \"/etc/app.conf\"".to_owned()));
            }
            let in_image =
                base.container.image.as_ref().map(|image| guest_path(&format!("files.{path}"), path, Some(image)));
            Ok((in_image.transpose()?.unwrap_or_else(|| path.clone()), self.filled(text, at).map_err(wrong)?))
        };
        self.files.iter().map(checked).collect()
    }

    fn rules(&self) -> Result<KernelRules, ParamError> {
        if self.timer_slack.is_some_and(|slack| slack == Span::ZERO || slack > Span::secs(1)) {
            return Err(ParamError::new("timer_slack", "expected a duration from 1ns to 1s, such as \"1ms\""));
        }
        Ok(KernelRules {
            timer_slack: self.timer_slack,
            is_strict: self.strict,
            fixed: kernel_settings::fixed_results(&self.system_calls)?,
            compute_limit: self.compute_limit,
            limits: self.limits.unwrap_or_default().checked()?,
            is_traced: self.strace,
        })
    }

    /// What a server runs.
    pub(crate) fn program(&self, at: &Placement<'_>) -> Result<Program, ParamError> {
        let (base, rules) = (self.base_command(at)?, self.rules()?);
        let missing = "name the program that each server runs, such as \"redis-server --port 6379\"";
        let command = self.main_words(&base, at).and_then(|words| Self::command_from(&words, &base, missing));
        let command = command.map_err(|why| ParamError::new("command", why))?;
        // The other commands find what the program finds.
        let base = Command { env: command.env.clone(), read_only: command.read_only.clone(), ..base };
        let command_in = |field: &str, text: &str, missing: &str| {
            self.command_of(text, (&base, at), missing).map_err(|why| ParamError::new(field, why))
        };
        self.check_names()?;
        let facts = self.facts.iter().map(|(name, text)| {
            Ok((name.clone(), Pattern::new(text).map_err(|why| ParamError::new(&format!("facts.{name}"), why))?))
        });
        let asks = |text: &str| self.command_of(text, (&base, at), "name a program, such as \"redis-cli role\"");
        let questions = self.status.iter().map(|(name, status)| Question::new((name, status), self.port, asks));
        let healthcheck = self
            .healthcheck
            .as_ref()
            .map(|check| command_in("healthcheck.command", &check.command, "name a program, such as \"pg_isready\""));
        let tests = self.tests.iter().enumerate().map(|(n, test)| {
            command_in(&format!("tests[{n}].command"), &test.command, "name a program, such as \"pytest\"")
        });
        let is_asked = self.port != 0 && self.server_nodes(at.layout).contains(&at.node);
        let mut directories = base.container.volumes.clone();
        directories.extend(command.container.working_directory.clone().filter(|_| self.working_dir.is_some()));
        Ok(Program {
            facts: facts.collect::<Result<_, ParamError>>()?,
            questions: questions.collect::<Result<_, _>>()?,
            files: self.checked_files(&base, at)?,
            processors: self.processors,
            port: is_asked.then_some(self.port),
            is_plain: !self.shortcuts,
            is_idle: self.test.is_some(),
            logs: self.logs.clone(),
            rules,
            directories,
            tmpfs: base.container.tmpfs.clone(),
            healthcheck: healthcheck.transpose()?,
            tests: self.test.map(|_| Ok(command.clone())).into_iter().chain(tests).collect::<Result<_, _>>()?,
            judged_exits: JudgedExits::None,
            first_identity: None,
            command,
        })
    }
}
