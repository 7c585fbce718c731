//! Reads `volumes`, `tmpfs`, `secrets` and `configs` of a service as one list of mounts.

mod options;

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_application::settings::{MountOptions, VolumesFrom};

use crate::field::Field;
use crate::ignored::{Ignored, Reason};
use crate::model::{Mount, Source, Storage, Volume};
use crate::network::declaration;
use crate::{merge, paths};
use seedstorm_yaml::place::Error;

#[rustfmt::skip]
const VOLUME_KEYS: &[&str] = &[
    "type", "source", "target", "read_only", "consistency", "bind", "volume", "tmpfs", "image",
];

pub(crate) fn read(root: &Field, service: &Field, unsupported: &mut Vec<Error>) -> Vec<Mount> {
    let mut reader = Reader { root, unsupported };
    let mut mounts = Vec::new();
    for item in service.items_of("volumes") {
        let volume = if item.is_map() { reader.long_volume(&item) } else { reader.short_volume(&item) };
        if let Some(Mount { source: Source::Bind(path), .. }) = &volume
            && matches!(path.rsplit('/').next(), Some("docker.sock" | "podman.sock"))
        {
            let advice = "remove the mount, or select the other services with --only";
            reader.refuse(
                &item,
                &format!("Docker's socket is not supported: a simulation has no Docker daemon; {advice}"),
            );
        } else {
            mounts.extend(volume);
        }
    }
    let volumes: BTreeSet<String> = mounts.iter().map(|mount| mount.target.clone()).collect();
    for item in service.items_of("tmpfs") {
        let Some(text) = item.text() else { continue };
        let (target, options) = text.split_once(':').unwrap_or((text, ""));
        let tmpfs = mount(&item, Source::Tmpfs, target, is_read_only(options));
        let tmpfs = Mount { options: options::of_short_tmpfs(&item, options), ..tmpfs };
        if volumes.contains(&tmpfs.target) {
            item.fail("`volumes` has a mount with the same target; remove one of them");
        }
        mounts.push(tmpfs);
    }
    for section in ["secrets", "configs"] {
        for item in service.items_of(section) {
            mounts.extend(reader.file(section, &item));
        }
    }
    mounts
}

/// Reads `volumes_from`. Containers outside the project are added to `ignored`.
pub(crate) fn volumes_from(service: &Field, ignored: &mut Vec<Ignored>) -> Vec<VolumesFrom> {
    let mut sources = Vec::new();
    for item in service.items_of("volumes_from") {
        let Some(text) = item.text() else { continue };
        match text.split_once(':').unwrap_or((text, "rw")) {
            ("container", _) => {
                let name = format!("volumes_from: {text}");
                ignored.push(Ignored { reason: Reason::ExternalContainers, name, place: item.node.place() });
            }
            (name, options) if options.split(',').all(|option| ["ro", "rw", "z", "Z"].contains(&option)) => {
                sources.push(VolumesFrom { group: name.to_owned(), read_only: is_read_only(options) });
            }
            _ => item.expected("SERVICE, SERVICE:ro or SERVICE:rw"),
        }
    }
    sources
}

/// Reads the top-level `volumes` of the project with this name.
pub(crate) fn declared_volumes(root: &Field, project: &str) -> BTreeMap<String, Volume> {
    let mut volumes = BTreeMap::new();
    for (key, field) in root.entries_of("volumes") {
        let name = field.text_of("name").unwrap_or_else(|| format!("{project}_{key}"));
        let storage = field.get("driver_opts").map_or(Storage::Default, |options| storage(&options));
        volumes.insert(key.to_owned(), Volume { name, storage });
    }
    volumes
}

fn storage(options: &Field) -> Storage {
    let is_bind = matches!(options.text_of("o").as_deref(), Some("bind" | "rbind" | "bind,rw" | "rw,bind"));
    match options.text_of("device") {
        Some(device) if is_bind => Storage::Directory(paths::resolve(&options.node.origin, &device)),
        _ => Storage::Other,
    }
}

fn mount(item: &Field, source: Source, target: &str, read_only: bool) -> Mount {
    let (target, options) = (paths::clean(&format!("/{target}")), MountOptions::default());
    Mount { source, target, read_only, nocopy: false, options, key: item.key.clone() }
}

fn is_read_only(options: &str) -> bool {
    options.rsplit(',').find(|option| matches!(*option, "ro" | "rw")) == Some("ro")
}

struct Reader<'a> {
    root: &'a Field<'a>,
    unsupported: &'a mut Vec<Error>,
}

impl Reader<'_> {
    fn refuse(&mut self, field: &Field, message: &str) {
        self.unsupported.push(field.error(message));
    }

    fn short_volume(&self, item: &Field) -> Option<Mount> {
        let parts: Vec<&str> = item.text()?.splitn(4, ':').collect();
        let (source, target, options) = match parts[..] {
            [target] if !target.is_empty() => return Some(mount(item, Source::Volume(None), target, false)),
            [source, target] if !parts.contains(&"") => (source, target, ""),
            [source, target, options] if !parts.contains(&"") => (source, target, options),
            _ => {
                item.expected("TARGET, SOURCE:TARGET or SOURCE:TARGET:OPTIONS");
                return None;
            }
        };
        let source = match source.starts_with(['.', '/', '~']) {
            true => Source::Bind(paths::resolve(&item.node.origin, source)),
            false => self.named_volume(source, item)?,
        };
        let nocopy = options.split(',').any(|option| option == "nocopy");
        Some(Mount { nocopy, ..mount(item, source, target, is_read_only(options)) })
    }

    fn long_volume(&mut self, item: &Field) -> Option<Mount> {
        item.check_keys(VOLUME_KEYS);
        let (kind, target, read_only) = (item.require("type"), item.require("target"), item.flag_of("read_only"));
        let source = match kind?.choice(&["bind", "volume", "tmpfs", "image", "npipe", "cluster"])? {
            "bind" => Source::Bind(item.require("source")?.path()?),
            "volume" => match item.text_of("source") {
                Some(name) => self.named_volume(&name, item)?,
                None => Source::Volume(None),
            },
            "tmpfs" => Source::Tmpfs,
            kind => {
                self.refuse(item, &format!("mounts of type `{kind}` are not supported: use bind, volume or tmpfs"));
                return None;
            }
        };
        let nocopy = item.get("volume").and_then(|options| options.flag_of("nocopy")) == Some(true);
        let options = if source == Source::Tmpfs { options::of_long_tmpfs(item) } else { MountOptions::default() };
        Some(Mount { nocopy, options, ..mount(item, source, target?.text()?, read_only == Some(true)) })
    }

    fn named_volume(&self, name: &str, item: &Field) -> Option<Source> {
        declaration(self.root, "volumes", name, item)?;
        Some(Source::Volume(Some(name.to_owned())))
    }

    /// Reads an item of `secrets` or `configs`.
    fn file(&self, section: &str, item: &Field) -> Option<Mount> {
        if item.is_map() {
            item.check_keys(&["source", "target", "uid", "gid", "mode"]);
        }
        if item.report.expansion.is_exhausted() {
            return None;
        }
        let name = if item.is_map() { item.require("source")?.text()? } else { item.text()? };
        let declared = declaration(self.root, section, name, item)?;
        let source = if let Some(file) = declared.get("file") {
            Source::Bind(file.path()?)
        } else if let Some(content) = declared.get("content") {
            Source::Text(content.text()?.to_owned())
        } else if let Some(field) = declared.get("environment") {
            let variable = field.text()?;
            let value = field.node.origin.variables.get(variable);
            if value.is_none() {
                field.report.warn(field.error(&format!("the variable {variable} is not set, so it is left blank")));
            }
            Source::Text(value.map(|value| field.report.secrets.conceal(variable, value)).unwrap_or_default())
        } else {
            // It is external, which gets a warning.
            return None;
        };
        if let Source::Text(text) | Source::Bind(text) = &source {
            item.report.expansion.charge(text.len()).map_err(|message| item.fail(&message)).ok()?;
        }
        let target = merge::file_target(section, item.text_of("target").as_deref().unwrap_or(name));
        // As in Docker, a file of the host keeps its own mode and owner.
        let options = if matches!(source, Source::Text(_)) { options::of_file(item) } else { MountOptions::default() };
        Some(Mount { options, ..mount(item, source, &target, true) })
    }
}
