//! Translates how a service starts and stops: its dependencies, its health check and its restart policy.

use seedstorm_application::settings::{Healthcheck, RestartPolicy};
use seedstorm_application::stored;

use super::Machine;

impl Machine<'_> {
    pub(super) fn add_lifecycle(&mut self) {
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
        let is_stated = |key: &str| self.project.places.has(&format!("services.{}.healthcheck.{key}", self.name));
        if service.healthcheck.is_none() && (is_stated("test") || is_stated("disable")) {
            self.out.add_settings(self.name, stored::without_healthcheck(), &self.key("healthcheck"), false);
        }
        if service.restart != RestartPolicy::Never {
            self.set("restart", |settings| settings.restart = Some(service.restart));
        }
        self.set("stop_signal", |settings| settings.stop_signal.clone_from(&service.stop_signal));
        self.set("stop_grace_period", |settings| settings.stop_grace_period = service.stop_grace_period);
    }
}
