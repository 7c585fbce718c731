//! Translates one service into the settings of its group of nodes.

mod mounts;
mod overrides;

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use seedstorm_application::roles::is_ambiguous;
use seedstorm_application::settings::{Healthcheck, ImageBuild, RestartPolicy, Settings, When};
use seedstorm_application::stored;

use crate::model::{Build, Project, Service};
use crate::settings::{AllOverrides, Key, Overrides, Setting};
use crate::translation::Translation;
use overrides::command_text;

/// The translation of one service.
pub(crate) struct Machine<'a> {
    name: &'a str,
    service: &'a Service,
    project: &'a Project,
    /// The `x-seedstorm` of the service.
    own: &'a Overrides,
    /// The `x-seedstorm` of the project.
    shared: &'a Overrides,
    out: &'a mut Translation,
}

impl<'a> Machine<'a> {
    pub(crate) fn new(name: &'a str, project: &'a Project, all: &'a AllOverrides, out: &'a mut Translation) -> Self {
        Self { name, service: &project.services[name], project, own: &all.services[name], shared: &all.project, out }
    }

    pub(crate) fn translate(mut self, is_test: bool) {
        let service = self.service;
        self.out.errors.extend(service.unsupported.iter().cloned());
        self.out.add_group(self.name, service.replicas, self.key(""));
        if !self.name.contains(|char: char| char.is_ascii_alphabetic()) {
            self.fail("", "a host name needs a letter; rename this service");
        }
        let has_image = self.uses_image();
        if has_image {
            self.out.with_image.insert(self.name.to_owned());
            self.add_image();
        } else {
            self.add_command();
        }
        self.add_lifecycle();
        self.add_names();
        self.add_mounts();
        if !has_image {
            self.add_working_directory();
            self.add_user();
        }
        self.set_mapping("environment", |settings| settings.env.clone_from(&service.environment));
        self.set_mapping("ulimits", |settings| settings.ulimits.clone_from(&service.ulimits));
        self.set("read_only", |settings| settings.read_only_root = service.read_only);
        self.set("", |settings| settings.init = Some(service.init));
        self.set("tty", |settings| settings.tty = service.tty);
        self.set("stdin_open", |settings| settings.stdin_open = service.stdin_open);
        if is_test {
            let is_guess = !self.shared.contains_key("test") && is_ambiguous(self.name);
            self.set("", |settings| {
                settings.test = Some(When::Once);
                settings.test_by_name = is_guess;
            });
        }
        self.add_overrides();
    }

    /// A key of the service; the empty name stands for the service itself.
    fn key(&self, name: &str) -> Key {
        Key::in_compose(format!("services.{}.{name}", self.name).trim_end_matches('.'))
    }

    /// Adds what `change` does to the default settings. Errors in these settings will name this key of the service.
    fn set(&mut self, key: &str, change: impl FnOnce(&mut Settings)) {
        self.set_from(&self.key(key), change);
    }

    /// As [`set`](Self::set), for a mapping whose entries keep their names, so that an error can name one of them.
    fn set_mapping(&mut self, key: &str, change: impl FnOnce(&mut Settings)) {
        self.out.add_settings(self.name, stored::layer_of(change), &self.key(key), true);
    }

    fn set_from(&mut self, key: &Key, change: impl FnOnce(&mut Settings)) {
        self.out.add_settings(self.name, stored::layer_of(change), key, false);
    }

    fn fail(&mut self, key: &str, message: &str) {
        self.out.fail(&self.key(key), message);
    }

    /// Joins words into a command line.
    fn join(&mut self, key: &str, words: &[String]) -> String {
        shlex::try_join(words.iter().map(String::as_str)).unwrap_or_else(|_| {
            self.fail(key, "it has a null character");
            String::new()
        })
    }

    /// Whether the service runs its image. The project's `installed` only affects those that have a command.
    fn uses_image(&mut self) -> bool {
        let has_command = self.service.whole_command().is_some();
        let installed = self.own.get("installed").or(self.shared.get("installed").filter(|_| has_command));
        if let Some(Setting { key, .. }) = installed.filter(|setting| !setting.value.is_boolean()) {
            self.out.fail(key, "expected true or false");
        }
        let is_installed = self.own.contains_key("command") || installed.is_some_and(|setting| setting.value == true);
        (self.service.image.is_some() || self.service.build.is_some()) && !is_installed
    }

    /// Adds the command of a service that runs an installed program.
    fn add_command(&mut self) {
        if let Some(Setting { value, key }) = self.own.get("command") {
            match command_text(value) {
                Some(command) => self.set_from(key, |settings| settings.command = command),
                None => self.out.fail(key, "expected a command, as a string or a list of words"),
            }
        } else if let Some(words) = self.service.whole_command() {
            let has_entrypoint = self.service.entrypoint.as_ref().is_some_and(|words| !words.is_empty());
            let key = if has_entrypoint { "entrypoint" } else { "command" };
            let command = self.join(key, &words);
            self.set(key, |settings| settings.command = command);
        } else {
            self.fail("", "expected a `command`, here or under `x-seedstorm`");
        }
    }

    fn add_image(&mut self) {
        let service = self.service;
        match &service.image {
            Some(image) => self.set("image", |settings| settings.image = Some(image.clone())),
            None => {
                let image = format!("{}-{}", self.project.name, self.name).to_lowercase();
                self.set("build", |settings| settings.image = Some(image));
            }
        }
        // One service may build the image that others use.
        let mut others = self.project.services.values().filter(|it| it.image.is_some() && it.image == service.image);
        let build = service.build.as_ref().or_else(|| others.find_map(|other| other.build.as_ref()));
        if let Some(Build { context, dockerfile, target, args }) = build.cloned() {
            let args = args.into_iter().map(|(name, value)| (name, Some(value))).collect();
            self.set("build", |settings| settings.build = Some(ImageBuild { context, dockerfile, target, args }));
        }
        if let Some(words) = &service.entrypoint {
            let entrypoint = self.join("entrypoint", words);
            self.set("entrypoint", |settings| settings.entrypoint = Some(entrypoint));
        }
        if let Some(words) = &service.command {
            let command = self.join("command", words);
            self.set("command", |settings| settings.command = command);
        }
        self.set("working_dir", |settings| settings.working_dir.clone_from(&service.working_dir));
        self.set("user", |settings| settings.user.clone_from(&service.user));
        self.set("group_add", |settings| settings.group_add.clone_from(&service.group_add));
        let is_stated = |key: &str| self.project.places.has(&format!("services.{}.healthcheck.{key}", self.name));
        if service.healthcheck.is_none() && (is_stated("test") || is_stated("disable")) {
            self.out.add_settings(self.name, stored::without_healthcheck(), &self.key("healthcheck"), false);
        }
    }

    fn add_lifecycle(&mut self) {
        let service = self.service;
        let awaited = service.depends_on.iter().filter(|(name, _)| self.out.running.contains(*name));
        let depends_on = awaited.map(|(name, dependency)| (name.clone(), dependency.condition)).collect();
        self.set_mapping("depends_on", |settings| settings.depends_on = depends_on);
        if let Some(check) = &service.healthcheck {
            let command = self.join("healthcheck", &check.command);
            let check = Healthcheck::of_docker(
                command,
                check.interval,
                check.timeout,
                check.retries.into(),
                check.start_period,
            );
            self.set("healthcheck", |settings| settings.healthcheck = Some(check));
        }
        if service.restart != RestartPolicy::Never {
            self.set("restart", |settings| settings.restart = Some(service.restart));
        }
        self.set("stop_signal", |settings| settings.stop_signal.clone_from(&service.stop_signal));
        self.set("stop_grace_period", |settings| settings.stop_grace_period = service.stop_grace_period);
    }

    fn add_names(&mut self) {
        let service = self.service;
        let links = self.project.services.values().flat_map(|other| &other.links);
        let aliases = links.filter(|(_, target)| *target == self.name).map(|(alias, _)| alias);
        let names = service.container_name.iter().chain(aliases).filter(|name| *name != self.name).cloned().collect();
        self.set("container_name", |settings| settings.names = names);
        self.set("hostname", |settings| settings.hostname.clone_from(&service.hostname));

        let mut networks: BTreeMap<String, Vec<String>> =
            service.networks.iter().map(|(name, attachment)| (name.clone(), attachment.aliases.clone())).collect();
        if networks.is_empty() {
            networks.insert(format!("only {}", self.name), Vec::new());
        }
        self.set("networks", |settings| settings.networks = networks);
        let addresses = service.networks.iter().filter_map(|(name, it)| Some((name, it.ipv4_address.as_ref()?)));
        for (number, (network, address)) in addresses.enumerate() {
            let key = format!("networks.{network}.ipv4_address");
            match address.parse() {
                _ if number > 0 => self.fail(&key, "a machine has only one address; remove this one"),
                Ok(address) => self.set(&key, |settings| settings.address = Some(address)),
                Err(_) => self.fail(&key, "expected an IPv4 address, such as 10.1.0.2"),
            }
        }

        let mut extra_hosts: BTreeMap<String, Ipv4Addr> = BTreeMap::new();
        for (name, address) in &service.extra_hosts {
            if let Ok(address) = address.parse() {
                extra_hosts.insert(name.clone(), address);
            } else {
                let message = format!("{name} is left out, because {address} is not an IPv4 address");
                self.out.note(&self.key("extra_hosts"), message);
            }
        }
        self.set("extra_hosts", |settings| settings.extra_hosts = extra_hosts);
    }

    /// Adds the user and the groups of a service that runs an installed program.
    fn add_user(&mut self) {
        let is_known = |name: &str| ["root", "nobody"].contains(&name) || name.parse::<u32>().is_ok();
        let groups = self.service.group_add.iter().filter(|name| is_known(name)).cloned().collect();
        self.set("group_add", |settings| settings.group_add = groups);
        let Some(user) = self.service.user.as_deref().filter(|user| !user.is_empty()) else { return };
        if user.split(':').all(is_known) {
            self.set("user", |settings| settings.user = Some(user.to_owned()));
        } else {
            let message =
                format!("the user {user} cannot be looked up without an image, so the service runs as user 1000");
            self.out.note(&self.key("user"), message);
        }
    }
}
