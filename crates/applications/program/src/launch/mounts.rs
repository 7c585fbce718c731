//! Lists what the machines of an application mount from the host.

use seedstorm_application::spec::{Application, Naming, Role};
use seedstorm_supervisor::{Mount, is_in_system, project};

use crate::world::local;

/// The project, the bind mounts and the paths under `read_only`, in the order of the scenario.
pub(crate) fn all_mounts(application: &Application) -> Vec<Mount> {
    let mut all: Vec<Mount> = Vec::new();
    for service in &application.services {
        let settings = &service.settings;
        let real = |path: &str| settings.in_project(path).canonicalize().ok();
        let mut own = Vec::new();
        if application.naming == Naming::Containers && settings.image.is_none() && service.role != Role::Clients {
            own.push((real("."), project::DIRECTORY.to_owned()));
        }
        // Toolchains and package caches count as installed, so that their times do not influence a run.
        let is_toolchain = |path: &str| settings.from_host.is_some() && path.starts_with('/');
        let mounts = settings.mounts.iter().filter(|mount| !is_toolchain(&mount.source));
        own.extend(mounts.map(|mount| (real(&mount.source), mount.target.clone())));
        for path in settings.read_only.iter().filter(|path| !is_in_system(path) && !is_toolchain(path)) {
            let target = local::seen_as(&settings.in_project(path).to_string_lossy());
            own.push((Some(project::on_host(&target)), target));
        }
        for (source, target) in own {
            if let Some(source) = source.filter(|source| all.iter().all(|known| !source.starts_with(&known.source))) {
                all.push(Mount { source, target, is_read_only: false });
            }
        }
    }
    all
}
