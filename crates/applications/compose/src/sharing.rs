//! Finds the volumes and the bind mounts through which containers see each other's changes.

use std::collections::BTreeSet;
use std::path::Path;

use crate::model::{Mount, Project, Source};

/// The mounts of the services that run, each with the number of its containers.
pub(crate) struct Sharing<'a> {
    project: &'a Project,
    mounts: Vec<(&'a str, &'a Mount, u32)>,
}

/// The path of `inner` in `outer`, if both are bind mounts and it is a directory there.
fn below<'a>(project: &Project, outer: &Source, inner: &'a Source) -> Option<&'a Path> {
    let (Source::Bind(outer), Source::Bind(inner)) = (outer, inner) else { return None };
    let rest = Path::new(inner).strip_prefix(if outer == "." { "" } else { outer }).ok()?;
    let is_inside = rest.file_name().is_some() && rest.is_relative() && !rest.starts_with("..");
    (is_inside && inner != "." && !project.directory.join(inner).is_file()).then_some(rest)
}

impl<'a> Sharing<'a> {
    pub(crate) fn of(project: &'a Project, running: &BTreeSet<String>) -> Self {
        let services = project.services.iter().filter(|(name, _)| running.contains(*name));
        let mounts = services.flat_map(|(name, it)| it.mounts.iter().map(|mount| (name.as_str(), mount, it.replicas)));
        Self { project, mounts: mounts.collect() }
    }

    /// The name under which a source is shared, if one container can change it and another one sees it.
    pub(crate) fn name(&self, source: &Source) -> Option<String> {
        let sees_it = |mount: &Mount| mount.source == *source || below(self.project, &mount.source, source).is_some();
        let all = || self.mounts.iter().filter(|(_, mount, _)| sees_it(mount));
        let users: BTreeSet<(&str, u32)> = all().map(|&(name, _, replicas)| (name, replicas)).collect();
        let is_shared = users.iter().map(|it| u64::from(it.1)).sum::<u64>() > 1 && all().any(|it| !it.1.read_only);
        match source {
            Source::Volume(Some(name)) if is_shared => Some(name.clone()),
            Source::Bind(path) if is_shared => Some(Path::new(".").join(path).to_string_lossy().into_owned()),
            _ => None,
        }
    }

    /// The mounts of a service, and one more for each shared directory that it sees inside of a bind mount.
    pub(crate) fn mounts_of(&self, service: &str) -> Vec<Mount> {
        let own = &self.project.services[service].mounts;
        let mut all = own.clone();
        for (_, Mount { source, .. }, _) in &self.mounts {
            let inside = own.iter().filter_map(|outer| Some((outer, below(self.project, &outer.source, source)?)));
            let Some((outer, rest)) = inside.min_by_key(|(_, rest)| rest.components().count()) else { continue };
            let target = Path::new(&outer.target).join(rest).to_string_lossy().into_owned();
            let is_covered =
                |it: &Mount| it.target.len() > outer.target.len() && Path::new(&target).starts_with(&it.target);
            if all.iter().all(|it| it.source != *source && it.target != target) && !own.iter().any(is_covered) {
                all.extend(self.name(source).map(|_| Mount { source: source.clone(), target, ..outer.clone() }));
            }
        }
        all
    }
}
