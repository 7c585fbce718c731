//! Translates how a service starts and stops: its dependencies, its health check and its restart policy.

use seedstorm_application::settings::RestartPolicy;
use seedstorm_application::stored;

use super::Machine;
use crate::model::Healthcheck;

impl Machine<'_> {
    pub(super) fn add_lifecycle(&mut self) {
        let service = self.service;
        let awaited = service.depends_on.iter().filter(|(name, _)| self.out.running.contains(*name));
        let depends_on = awaited.map(|(name, dependency)| (name.clone(), dependency.condition)).collect();
        self.set_mapping("depends_on", |settings| settings.depends_on = depends_on);
        let has_image = self.out.with_image.contains(self.name);
        match &service.healthcheck {
            Some(Healthcheck::Stated(check)) => self.set("healthcheck", |settings| {
                settings.healthcheck = check.clone().completed();
                settings.compose_healthcheck = has_image.then(|| check.clone());
            }),
            Some(Healthcheck::Disabled) if has_image => {
                self.out.add_settings(self.name, stored::without_healthcheck(), &self.key("healthcheck"), false);
            }
            _ => {}
        }
        if service.restart != RestartPolicy::Never {
            self.set("restart", |settings| settings.restart = Some(service.restart));
        }
        self.set("stop_signal", |settings| settings.stop_signal.clone_from(&service.stop_signal));
        self.set("stop_grace_period", |settings| settings.stop_grace_period = service.stop_grace_period);
    }
}
