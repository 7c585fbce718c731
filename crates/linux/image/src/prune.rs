//! Lists the images in the cache, and removes some.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::cache::{Cache, DIRECTORIES, Named};
use crate::digest::Digest;
use crate::import::{config_of, layer_of};
use crate::layer::Content;

/// An image in the cache.
#[derive(Clone, Debug)]
pub struct Listed {
    /// The digest of its configuration.
    pub id: String,
    /// The names under which it was got.
    pub names: Vec<String>,
    /// The bytes of its files and its layers. Other images may share them.
    pub size: u64,
    /// How long ago it was used last.
    pub unused_for: Duration,
    /// Its files in the cache.
    paths: BTreeSet<PathBuf>,
}

fn entries(cache: &Cache, directory: &str) -> Vec<PathBuf> {
    fs::read_dir(cache.directory(directory)).into_iter().flatten().flatten().map(|entry| entry.path()).collect()
}

fn size(path: &Path) -> u64 {
    path.metadata().map_or(0, |status| status.len())
}

/// The images that are complete.
fn images(cache: &Cache) -> Vec<Listed> {
    let names: Vec<(Named, PathBuf)> =
        entries(cache, "names").into_iter().filter_map(|it| Some((Cache::read(&it)?, it))).collect();
    let listed = |marker: PathBuf| {
        let id = Digest::try_from(format!("sha256:{}", marker.file_name()?.to_str()?)).ok()?;
        let unused_for = marker.metadata().ok()?.modified().ok()?.elapsed().unwrap_or_default();
        let own = || names.iter().filter(|(named, _)| named.id == id);
        let mut paths: BTreeSet<PathBuf> =
            own().map(|(_, path)| path.clone()).chain([cache.path("blobs", &id), marker]).collect();
        for digest in config_of(cache, &id).ok()?.1.layers {
            let layer = layer_of(cache, &digest).ok()?;
            paths.extend([cache.path("layers", &digest), cache.path("blobs", &layer.blob.digest)]);
            paths.extend(layer.entries.iter().filter_map(|entry| match &entry.1 {
                Content::File(digest, _) => Some(cache.path("files", digest)),
                _ => None,
            }));
        }
        let names = own().map(|(named, _)| named.name.clone()).collect::<BTreeSet<_>>().into_iter().collect();
        Some(Listed { id: id.to_string(), names, size: paths.iter().map(|it| size(it)).sum(), unused_for, paths })
    };
    let mut all: Vec<Listed> = entries(cache, "images").into_iter().filter_map(listed).collect();
    all.sort_by(|a, b| (&a.names, &a.id).cmp(&(&b.names, &b.id)));
    all
}

/// The images in the cache, by their names.
///
/// # Errors
/// The cache cannot be opened.
pub fn list() -> Result<Vec<Listed>, String> {
    Cache::open().map(|cache| images(&cache))
}

/// Removes these images, and all that the others do not need. Returns how many images and bytes that were.
///
/// # Errors
/// Another process uses the cache, or a file cannot be removed.
pub fn prune(is_meant: &dyn Fn(&Listed) -> bool) -> Result<(usize, u64), String> {
    let cache = Cache::open()?;
    cache.lock.try_lock().map_err(|_| "another seedstorm is using the cache; try again when it has ended")?;
    let (removed, kept): (Vec<Listed>, Vec<Listed>) = images(&cache).into_iter().partition(is_meant);
    let (needed, mut bytes) = (kept.iter().flat_map(|image| &image.paths).collect::<BTreeSet<_>>(), 0);
    // Records go before what they refer to, so that an interruption leaves a valid cache.
    for path in
        DIRECTORIES.iter().rev().flat_map(|directory| entries(&cache, directory)).filter(|it| !needed.contains(it))
    {
        bytes += size(&path);
        if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) }
            .map_err(|error| cache.error(&error))?;
    }
    Ok((removed.len(), bytes))
}
