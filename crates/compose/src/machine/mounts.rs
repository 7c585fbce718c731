//! Translates the volumes, bind mounts, secrets and configs of a service.

use std::path::Path;

use seedstorm_application::settings::{BindMount, SharedVolume};

use super::Machine;
use crate::documents::is_remote;
use crate::model::{Mount, Service, Source};
use crate::settings::Key;
use crate::sharing::Sharing;
use crate::translation::Topic;

/// Where a build context outside of the project is mounted, unless the service has a working directory.
const CONTEXT: &str = "/app";
/// Files that are mounted to give a container the time zone of its host. A run must not depend on that.
const TIME_ZONE_FILES: [&str; 2] = ["/etc/localtime", "/etc/timezone"];

impl Machine<'_> {
    pub(super) fn add_mounts(&mut self) {
        let sharing = Sharing::of(self.project, &self.out.running);
        let mut shared_names = Vec::new();
        for mount in sharing.mounts_of(self.name) {
            if matches!(&mount.source, Source::Bind(path) if TIME_ZONE_FILES.contains(&path.as_str())) {
                continue;
            }
            self.add_mount(&mount);
            let Some(name) = sharing.name(&mount.source) else { continue };
            let is_bind = matches!(mount.source, Source::Bind(_));
            // A second bind mount of one directory is a private copy.
            if is_bind && shared_names.contains(&name) {
                continue;
            }
            let key = Key::in_compose(&mount.key);
            let what = if let Source::Bind(path) = &mount.source { path.clone() } else { format!("the volume {name}") };
            let message = format!("{what} is shared, so power failures do not affect it");
            self.out.note_once(Topic::Shared(name.clone()), &key, message);
            shared_names.push(name.clone());
            let Mount { target, read_only, nocopy, .. } = mount;
            let volume = SharedVolume { name, target, read_only, nocopy: nocopy || is_bind };
            self.set_from(&key, |settings| settings.shared_volumes.push(volume));
        }
    }

    fn add_mount(&mut self, mount: &Mount) {
        let key = Key::in_compose(&mount.key);
        let target = mount.target.clone();
        let holds_packages = target.ends_with("/node_modules") || target.ends_with("/.venv");
        match &mount.source {
            Source::Tmpfs => self.set_from(&key, |settings| settings.tmpfs.push(target)),
            // It would keep the image's packages visible below a mount. An installed program needs those of the host.
            Source::Volume(None) if holds_packages && !self.out.with_image.contains(self.name) => {}
            Source::Volume(_) => self.set_from(&key, |settings| settings.directories.push(target)),
            Source::Text(text) => self.set_from(&key, |settings| settings.files = [(target, text.clone())].into()),
            Source::Bind(path)
                if path == "/" || ["/dev", "/proc", "/sys"].iter().any(|it| Path::new(path).starts_with(it)) =>
            {
                self.out.fail(&key, format!("a simulated machine cannot see {path} of the host; remove this mount"));
            }
            Source::Bind(path) if !self.project.directory.join(path).exists() => {
                let message = format!("{path} does not exist, so {target} is an empty directory");
                self.out.note_once(Topic::Missing(path.clone()), &key, message);
                self.set_from(&key, |settings| settings.directories.push(target));
            }
            Source::Bind(path) => {
                let bind = BindMount { source: path.clone(), target, read_only: mount.read_only };
                self.set_from(&key, |settings| settings.mounts.push(bind));
            }
        }
    }

    /// Adds the working directory of a service that runs an installed program. A Dockerfile usually copies its build
    /// context there, so the context is mounted there.
    pub(super) fn add_working_directory(&mut self) {
        let Service { working_dir, build, mounts, .. } = self.service;
        let is_local = |context: &&str| !is_remote(context) && self.project.directory.join(context).is_dir();
        let context = build.as_ref().map(|build| build.context.as_str()).filter(is_local);
        let is_outside = context.is_some_and(|path| path.starts_with('/') || Path::new(path).starts_with(".."));
        let directory = working_dir.as_deref().or(is_outside.then_some(CONTEXT));
        if let (Some(source), Some(target)) = (context, directory)
            && target.starts_with('/')
            && target != "/"
            && !mounts.iter().any(|mount| Path::new(target).starts_with(&mount.target))
        {
            let bind = BindMount { source: source.to_owned(), target: target.to_owned(), read_only: false };
            self.set("build", |settings| settings.mounts.push(bind));
        }
        let directory = directory.or(context.filter(|context| *context != "."));
        self.set("working_dir", |settings| settings.working_dir = directory.map(str::to_owned));
    }
}
