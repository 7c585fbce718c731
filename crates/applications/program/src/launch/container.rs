//! Turns settings into the mounts, the working directory, the search path and the limits of a command.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use seedstorm_application::settings::{MountOptions, Settings};
use seedstorm_base::suggest::unknown_name;
use seedstorm_machine::files::{OWNER, folder_of};
use seedstorm_machine::image::Image;
use seedstorm_model::protocol::ParamError;
use seedstorm_supervisor::{Command, Container, Mount, SharedVolume, project, signal_number};

use crate::launch::image;
use crate::world::kernel_settings;
use crate::world::local::{bring_directory, real};
use crate::world::volumes::Origin;

/// The resources of `setrlimit`, in the order of their numbers.
const RESOURCES: [&str; 16] = [
    "cpu",
    "fsize",
    "data",
    "stack",
    "core",
    "rss",
    "nproc",
    "nofile",
    "memlock",
    "as",
    "locks",
    "sigpending",
    "msgqueue",
    "nice",
    "rtprio",
    "rttime",
];

/// An absolute path in a machine, without `.` and without symbolic links: those of its image, or those by which `/bin`
/// and `/lib` lead to `/usr`.
pub(crate) fn guest_path(field: &str, path: &str, image: Option<&Arc<Image>>) -> Result<String, ParamError> {
    let names: Vec<&str> = path.split('/').filter(|name| !["", "."].contains(name)).collect();
    if !path.starts_with('/') || names.is_empty() || names.contains(&"..") {
        let message = format!("{path:?} must be an absolute path below the root, such as \"/var/lib/app\"");
        return Err(ParamError::new(field, message));
    }
    if let Some(image) = image {
        let resolved = image.resolve(path).filter(|resolved| resolved != "/");
        return resolved.ok_or_else(|| ParamError::new(field, format!("{path} cannot be resolved in the image")));
    }
    let is_link = ["bin", "sbin", "lib", "lib64"].contains(&names[0]) && Path::new("/").join(names[0]).is_symlink();
    Ok(format!("{}/{}", if is_link { "/usr" } else { "" }, names.join("/")))
}

fn guest_paths(field: &str, paths: &[String], image: Option<&Arc<Image>>) -> Result<Vec<String>, ParamError> {
    paths.iter().map(|path| guest_path(field, path, image)).collect()
}

fn working_directory(
    settings: &Settings,
    has_project: bool,
    image: Option<&Arc<Image>>,
) -> Result<Option<String>, ParamError> {
    let of_image = image.map(|image| Path::new("/").join(&image.config.working_dir).to_string_lossy().into_owned());
    let start = of_image.or(has_project.then(|| project::DIRECTORY.to_owned()));
    let own = settings.working_dir.as_ref().map(|it| Path::new(start.as_deref().unwrap_or_default()).join(it));
    match own.map(|path| path.to_string_lossy().into_owned()).or(start) {
        Some(path) if path != "/" => guest_path("working_dir", &path, image).map(Some),
        directory => Ok(directory),
    }
}

fn shared_volumes(settings: &Settings, image: Option<&Arc<Image>>) -> Result<Vec<SharedVolume>, ParamError> {
    let mut all: Vec<SharedVolume> = Vec::new();
    for (n, volume) in settings.shared_volumes.iter().enumerate() {
        let target = guest_path(&format!("shared_volumes[{n}].target"), &volume.target, image)?;
        if all.iter().any(|other| other.name == volume.name || other.target == target) {
            let message = "a machine can mount a shared volume only once, and only one at each path";
            return Err(ParamError::new(&format!("shared_volumes[{n}]"), message));
        }
        all.push(SharedVolume { name: volume.name.clone(), target, is_read_only: volume.read_only });
    }
    Ok(all)
}

/// Where the shared volumes of a group get their first files from.
pub(crate) fn volume_origins(settings: &Settings) -> Result<Vec<Origin>, ParamError> {
    if settings.shared_volumes.is_empty() || settings.lacks_image() {
        return Ok(Vec::new());
    }
    let image = image::get(settings)?.map(|found| found.image);
    let user = settings.user.as_deref().filter(|_| image.is_none()).map(kernel_settings::user).transpose()?;
    let owner = if image.is_some() { [0; 2] } else { user.unwrap_or([OWNER; 2]) };
    let container = of(settings, false, image.as_ref())?;
    let all = settings.shared_volumes.iter().zip(container.shared);
    let origins = all.filter(|(_, it)| container.volumes.contains(&it.target)).map(|(stated, it)| {
        let image = image.clone().filter(|_| !stated.nocopy).map(|image| (image, it.target));
        Origin { name: it.name, image, owner }
    });
    Ok(origins.collect())
}

fn groups(settings: &Settings, image: Option<&Arc<Image>>) -> Result<Vec<u32>, ParamError> {
    let added = settings.group_add.iter().map(|name| {
        let installed = || kernel_settings::group(name);
        let id = image.map_or_else(installed, |image| image::group(image, name));
        id.ok_or_else(|| ParamError::new("group_add", format!("there is no group {name:?}; write its number")))
    });
    let own = image.map(|image| image::groups_of(image, settings.user.as_deref().unwrap_or(&image.config.user)));
    let all: BTreeSet<u32> = own.into_iter().flatten().map(Ok).chain(added).collect::<Result<_, _>>()?;
    Ok(all.into_iter().collect())
}

/// The options of `tmpfs` and of provided files, by their paths in the machine.
pub(crate) fn mount_options(
    settings: &Settings,
    image: Option<&Arc<Image>>,
) -> Result<BTreeMap<String, MountOptions>, ParamError> {
    let all = settings.docker.iter().flat_map(|docker| &docker.mount_options);
    all.map(|(path, options)| Ok((guest_path("docker.mount_options", path, image)?, *options))).collect()
}

/// The further paths of volumes, each with the first one.
pub(crate) fn second_mounts(settings: &Settings, image: Option<&Arc<Image>>) -> Result<Vec<[String; 2]>, ParamError> {
    let resolve = |path: &str| guest_path("docker.second_mounts", path, image);
    let all = settings.docker.iter().flat_map(|docker| &docker.second_mounts);
    all.map(|(path, first)| Ok([resolve(path)?, resolve(first)?])).collect()
}

/// The container of a group. `has_project` mounts the project directory, and makes it the working directory.
pub(crate) fn of(settings: &Settings, has_project: bool, image: Option<&Arc<Image>>) -> Result<Container, ParamError> {
    let project = has_project.then(|| ("", Ok(project::DIRECTORY.to_owned()), settings.read_only_root));
    let given = settings.mounts.iter().enumerate().map(|(n, mount)| {
        (mount.source.as_str(), guest_path(&format!("mounts[{n}].target"), &mount.target, image), mount.read_only)
    });
    let mounts = project.into_iter().chain(given).map(|(source, target, is_read_only)| {
        Ok(Mount { source: real(&settings.in_project(source)), target: target?, is_read_only })
    });
    let mounts: Vec<Mount> = mounts.collect::<Result<_, ParamError>>()?;
    let of_image = image.into_iter().flat_map(|it| &it.config.volumes).filter_map(|it| guest_path("", it, image).ok());
    let mut volumes = guest_paths("directories", &settings.directories, image)?;
    volumes.extend(of_image.filter(|volume| mounts.iter().all(|mount| mount.target != *volume)));
    let shared = shared_volumes(settings, image)?;
    let is_new = |it: &&SharedVolume| mounts.iter().all(|mount| mount.target != it.target);
    volumes.extend(shared.iter().filter(is_new).map(|volume| volume.target.clone()));
    let tmpfs = guest_paths("tmpfs", &settings.tmpfs, image)?;
    let links = second_mounts(settings, image)?;
    volumes.retain(|volume| !tmpfs.contains(volume) && links.iter().all(|[path, _]| path != volume));
    let of_image = image.map(|image| image.config.stop_signal.as_str()).filter(|name| signal_number(name).is_some());
    let stop_signal = settings.stop_signal.as_deref().or(of_image).map(|name| {
        let why = || format!("{name:?} is not a signal; write one such as \"SIGINT\"");
        signal_number(name).ok_or_else(|| ParamError::new("stop_signal", why()))
    });
    let options = mount_options(settings, image)?;
    let second = settings.docker.iter().flat_map(|docker| docker.second_mounts.keys());
    Ok(Container {
        image: image.cloned(),
        first_image: None,
        directories: settings
            .files
            .keys()
            .chain(second)
            .filter_map(|path| guest_path("", folder_of(path), image).ok())
            .collect(),
        working_directory: working_directory(settings, has_project, image)?,
        mounts,
        all_mounts: Vec::new(),
        writable: settings.read_only_root.then(|| [&volumes[..], &tmpfs].concat()),
        volumes,
        shared,
        groups: groups(settings, image)?,
        tmpfs,
        noexec: options.iter().filter(|(_, it)| it.noexec).map(|(path, _)| path.clone()).collect(),
        tmpfs_sizes: options.iter().filter_map(|(path, it)| Some((path.clone(), it.size?))).collect(),
        empty_volumes: guest_paths("nocopy", &settings.nocopy, image)?,
        read_only_volumes: guest_paths("read_only_directories", &settings.read_only_directories, image)?,
        limits: settings.ulimits.iter().map(resource_limit).collect::<Result<_, _>>()?,
        lacks_init: settings.init.map_or(image.is_some(), |init| !init),
        stop_signal: stop_signal.transpose()?,
        has_terminal: settings.tty,
        has_open_input: settings.stdin_open,
        is_host: settings.from_host.is_some(),
        is_docker: settings.docker.is_some(),
        is_procfile_line: settings.procfile,
        id_offset: 0,
    })
}

/// Gives a command its `PATH`, and lets it read the installations that this leads to.
pub(crate) fn add_search_path(settings: &Settings, command: &mut Command) {
    if command.container.working_directory.is_none() && settings.path.is_empty() {
        return;
    }
    command.container.working_directory.get_or_insert_with(|| "/root".to_owned());
    let given = command.env.iter().position(|variable| variable.starts_with("PATH="));
    let mut path = given.map_or_else(|| image::SEARCH_PATH.to_owned(), |at| command.env.remove(at).split_off(5));
    for directory in settings.path.iter().rev() {
        path = format!("{}:{path}", bring_directory(command, &real(&settings.in_project(directory))));
    }
    command.env.push(format!("PATH={path}"));
}

fn resource_limit((name, limits): (&String, &[i64; 2])) -> Result<(u32, [u64; 2]), ParamError> {
    let wrong = |why: String| ParamError::new(&format!("ulimits.{name}"), why);
    let number = (0..).zip(RESOURCES).find(|(_, known)| known == name).map(|(number, _)| number);
    let number = number.ok_or_else(|| wrong(unknown_name("there is no such limit", name, RESOURCES)))?;
    let [soft, hard] = limits.map(|limit| u64::try_from(limit).unwrap_or(libc::RLIM_INFINITY));
    (soft <= hard).then_some((number, [soft, hard])).ok_or_else(|| wrong("the soft limit exceeds the hard one".into()))
}
