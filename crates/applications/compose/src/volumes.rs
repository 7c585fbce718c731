//! Resolves what each mount stands for. It applies the declarations of named volumes and `volumes_from`, and leaves out
//! the mounts through which the host would influence a run.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::path::Path;

use seedstorm_application::settings::VolumesFrom;

use crate::ignored::{Ignored, Reason};
use crate::model::{Mount, Project, Source, Storage};

/// The host's devices, its kernel and its time zone.
const HOST_PATHS: [&str; 5] = ["/dev", "/proc", "/sys", "/etc/localtime", "/etc/timezone"];

/// Rewrites the mounts of the services that run. Afterwards, `volumes_from` also lists the indirect sources, in order
/// of precedence.
pub(crate) fn resolve(project: &mut Project, running: &BTreeSet<String>) {
    resolve_sources(project);
    let mut open = running.clone();
    while let Some(name) = open.pop_first() {
        inherit(project, &name, &mut open);
    }
}

fn resolve_sources(Project { services, volumes, places, directory, .. }: &mut Project) {
    // Declarations with the same name in Docker are one volume.
    let keys: BTreeMap<&String, &String> = volumes.iter().map(|(key, volume)| (&volume.name, key)).collect();
    let has_files = |path: &str| directory.join(path).read_dir().is_ok_and(|mut entries| entries.next().is_some());
    for service in services.values_mut() {
        for mut mount in mem::take(&mut service.mounts) {
            let place = places.of(&mount.key).cloned().unwrap_or_default();
            let mut ignore = |reason, name| service.ignored.push(Ignored { reason, name, place: place.clone() });
            if let Source::Volume(Some(key)) = &mount.source
                && let Some(volume) = volumes.get(key)
            {
                if volume.storage == Storage::Other {
                    ignore(Reason::ExternalStorage, format!("volumes.{key}.driver_opts"));
                }
                mount.source = match &volume.storage {
                    // Docker fills an empty directory from the image, as it does any new volume.
                    Storage::Directory(path) if has_files(path) => Source::Bind(path.clone()),
                    _ => Source::Volume(Some(keys[&volume.name].clone())),
                };
            }
            match &mount.source {
                // This is the usual way to hide a file of the image.
                Source::Bind(path) if path == "/dev/null" && !is_of_host(&mount.target) => {
                    service.mounts.push(Mount { source: Source::Text(String::new()), ..mount });
                }
                Source::Bind(path) if is_of_host(path) => ignore(Reason::Host, format!("{path}:{}", mount.target)),
                _ => service.mounts.push(mount),
            }
        }
    }
}

fn is_of_host(path: &str) -> bool {
    path == "/" || HOST_PATHS.iter().any(|own| Path::new(path).starts_with(own))
}

/// Gives a service the mounts of those under its `volumes_from`. `open` has the services that still lack theirs.
fn inherit(project: &mut Project, name: &str, open: &mut BTreeSet<String>) {
    let Some(mut service) = project.services.remove(name) else { return };
    let key = format!("services.{name}.volumes_from");
    let mut targets: BTreeSet<String> = service.mounts.iter().map(|mount| mount.target.clone()).collect();
    // As in Docker, the service's own mounts take precedence, and then those of later entries.
    for entry in mem::take(&mut service.volumes_from).into_iter().rev() {
        if open.remove(&entry.group) {
            inherit(project, &entry.group, open);
        }
        let Some(source) = project.services.get_mut(&entry.group) else { continue };
        for mount in &mut source.mounts {
            if !matches!(mount.source, Source::Bind(_) | Source::Volume(_)) || !targets.insert(mount.target.clone()) {
                continue;
            }
            if mount.source == Source::Volume(None) {
                if source.replicas > 1 {
                    let message =
                        format!("each replica of {} has its own {}; use a named volume", entry.group, mount.target);
                    service.unsupported.push(project.places.error(&key, message));
                }
                mount.source = Source::Volume(Some(format!("{}:{}", entry.group, mount.target)));
            }
            let read_only = mount.read_only || entry.read_only;
            service.mounts.push(Mount { read_only, nocopy: true, key: key.clone(), ..mount.clone() });
        }
        for VolumesFrom { group, read_only } in source.volumes_from.iter().chain([&entry]) {
            if service.volumes_from.iter().all(|known| known.group != *group) {
                service
                    .volumes_from
                    .push(VolumesFrom { group: group.clone(), read_only: *read_only || entry.read_only });
            }
        }
    }
    project.services.insert(name.to_owned(), service);
}
