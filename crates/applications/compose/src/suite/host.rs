//! Adds the machines that run commands from the working tree: `host` for the tests, and one for each `--start`.

use std::path::Path;

use seedstorm_application::settings::{FromHost, NetworkMode, Settings, SharedVolume, Test, When};
use seedstorm_application::stored::layer_of;
use serde_json::Value;

use super::plan::{Command, Plan};
use crate::compile;
use crate::settings::names_in;
use crate::toolchain::{Toolchain, is_executable, mount, show_repository};
use crate::translation::Translation;
use crate::words::{join, quote};
use crate::working_tree::{TREE, WorkingTree, real, relative};
use seedstorm_yaml::place::Error;

pub(super) fn add_machines(plan: &Plan, out: &mut Translation) -> Result<(), Error> {
    let test = plan.command.as_ref().filter(|_| plan.service.is_none() && plan.exec.is_none());
    let mut host = Host { plan, out, words: Vec::new() };
    for command in plan.command.iter().chain(&plan.setup).chain(&plan.start) {
        host.words.extend_from_slice(&command.words);
    }
    if let Some(words) = host.words.windows(2).find(|it| ["poetry", "pipenv"].contains(&&*it[0]) && it[1] == "run")
        && plan.service.is_none()
        && plan.exec.is_none()
    {
        let tool = &words[0];
        let remedy = format!("write `{tool} run seedstorm test -- COMMAND` instead");
        host.out.notes.push(format!("{tool} may not find its environment in the simulation; {remedy}"));
    }
    // The application needs the files that the setup has made.
    let shared_root =
        test.filter(|_| !plan.setup.is_empty() && !plan.start.is_empty()).map(|test| host.tree_of(test).root);
    for (order, command) in (1..).zip(&plan.start) {
        let mut settings = host.settings(command, &[], shared_root.as_deref())?;
        settings.start_order = Some(order);
        let name = host.add_group("app", command, settings);
        // Otherwise a command that exits at once would be taken for a job.
        host.out.scenario["params_of"][name]["job"] = false.into();
    }
    let Some(test) = test else { return Ok(()) };
    let mut settings = host.settings(test, &plan.setup, shared_root.as_deref())?;
    settings.test = Some(When::Once);
    if let Some(divided) = compile::divide(&test.words).map_err(|why| host.error(test, why))? {
        host.out.notes.extend(divided.note.map(str::to_owned));
        divided
            .apply((&test.words, plan.is_stored), &host.tree_of(test), &mut settings)
            .map_err(|why| host.error(test, why))?;
    }
    let name = host.add_group("host", test, settings);
    for (index, command) in plan.setup.iter().enumerate() {
        host.out.keys.insert(format!("params_of.{name}.tests[{index}]"), (command.key.clone(), false));
    }
    Ok(())
}

struct Host<'a> {
    plan: &'a Plan,
    out: &'a mut Translation,
    /// The words of all commands.
    words: Vec<String>,
}

impl Host<'_> {
    fn error(&self, command: &Command, message: String) -> Error {
        command.key.error(&self.out.project.places, message)
    }

    /// The tree of the working directory, unless the command starts outside of that.
    fn tree_of(&self, command: &Command) -> WorkingTree {
        let around = |directory: &Path| WorkingTree::around(directory, &self.out.project.directory, &self.words);
        let main = self.plan.command.as_ref().unwrap_or(command);
        let (tree, directory) = (around(&main.directory), real(&command.directory));
        if directory.starts_with(&tree.root) { WorkingTree { directory, ..tree } } else { around(&directory) }
    }

    /// The settings of a machine that runs `setup`, and then `command`.
    fn settings(&self, command: &Command, setup: &[Command], shared_root: Option<&Path>) -> Result<Settings, Error> {
        let (tree, project) = (self.tree_of(command), &self.out.project.directory);
        let shared = &self.out.scenario["params"];
        let mut settings = Settings {
            env: self.plan.variables.clone(),
            from_host: Some(FromHost { directory: relative(project, &tree.directory), ..FromHost::default() }),
            network_mode: Some(NetworkMode::Host),
            working_dir: Some(tree.in_guest(&tree.directory)),
            read_only: names_in(&shared["read_only"]).unwrap_or_default(),
            ..Settings::default()
        };
        mount(&mut settings, relative(project, &tree.root).as_ref(), TREE);
        if shared_root == Some(&tree.root) {
            let (name, target) = ("working tree".to_owned(), TREE.to_owned());
            settings.shared_volumes.push(SharedVolume { name, target, read_only: false, nocopy: true });
        }
        let toolchain = Toolchain::find(&tree, &self.words, self.plan.variables.get("PATH"));
        for (index, step) in setup.iter().enumerate() {
            let directory = real(&step.directory);
            let mut line = join(&step.words);
            if directory == tree.directory {
                line = self.command_line(step, &toolchain, index > 0)?;
            } else {
                line = format!("sh -c {}", quote(&format!("cd {} && {line}", quote(&tree.in_guest(&directory)))));
            }
            if !directory.starts_with(&tree.root) {
                mount(&mut settings, relative(project, &directory).as_ref(), &tree.in_guest(&directory));
            }
            settings.tests.push(Test { command: line, when: When::First, ..Test::default() });
        }
        settings.command = self.command_line(command, &toolchain, !self.plan.setup.is_empty())?;
        toolchain.apply(&self.words, &mut settings);
        show_repository(&tree, &mut settings);
        if ["go.mod", "go.work", "Cargo.toml"].iter().any(|manifest| tree.has(manifest)) {
            compile::add_guards(&mut settings).map_err(|why| self.error(command, why))?;
        }
        Ok(settings)
    }

    /// A program that an earlier setup may yet create is looked for only when it starts.
    fn command_line(&self, command: &Command, toolchain: &Toolchain, follows_setup: bool) -> Result<String, Error> {
        match self.check_program(command, toolchain) {
            Ok(()) => Ok(join(&command.words)),
            Err(_) if follows_setup && command.words[0].contains('/') => Ok(format!("env {}", join(&command.words))),
            Err(error) => Err(error),
        }
    }

    fn check_program(&self, command: &Command, toolchain: &Toolchain) -> Result<(), Error> {
        let name = &command.words[0];
        let further = names_in(&self.out.scenario["params"]["path"]).unwrap_or_default();
        let remedy = match toolchain.program(name) {
            Some(file) if is_executable(&file) => return Ok(()),
            Some(_) => {
                return Err(self.error(command, format!("{name} is not executable; run `chmod +x {}`", quote(name))));
            }
            None if further.iter().any(|it| self.out.project.directory.join(it).join(name).is_file()) => return Ok(()),
            None if name.contains(' ') => "give each word as an argument of its own, or use `sh -c`".to_owned(),
            None if name.contains('=') => "pass variables with -e before the `--`".to_owned(),
            None if name.contains('/') => format!("check its path, from {}", real(&command.directory).display()),
            None if command.directory.join(name).is_file() => format!("write ./{name}"),
            None => "install it, add its directory to PATH, or run it in a container with --service".to_owned(),
        };
        Err(self.error(command, format!("{name:?} was not found; {remedy}")))
    }

    /// Adds a group, and returns its name, which has a number if a service has the wanted one.
    fn add_group(&mut self, wanted: &str, command: &Command, mut settings: Settings) -> String {
        let (mut name, mut number) = (wanted.to_owned(), 1);
        while self.out.scenario["nodes"].get(&name).is_some() {
            number += 1;
            name = format!("{wanted}{number}");
        }
        let has_container = self.plan.job.as_ref().is_some_and(|job| job.has_container);
        settings.networks.insert(if has_container { "default".to_owned() } else { format!("only {name}") }, Vec::new());
        let mut layer = layer_of(|all| *all = settings);
        layer.retain(|name, _| name != "processors" || self.out.scenario["params"].get(name).is_none());
        if let (Some(Value::Object(own)), Value::Object(shared)) =
            (layer.get_mut("files"), &self.out.scenario["params"]["files"])
        {
            own.extend(shared.clone());
        }
        self.out.add_group(&name, 1, command.key.clone());
        self.out.add_settings(&name, layer, &command.key, false);
        self.out.running.insert(name.clone());
        name
    }
}
