//! Images in files: an OCI layout, as a directory or an archive, and an archive of `docker save`.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use seedstorm_machine::image::without_links;
use serde::Deserialize;

use crate::cache::Cache;
use crate::digest::Digest;
use crate::layer::{MOST_BYTES, compression, decompressed};
use crate::manifest::{self, Descriptor, Document, LARGEST};
use crate::mapping::Scope;
use crate::name::Name;
use crate::progress;
use crate::source::{Blob, Found, Source};

/// The annotations that name an image in a layout.
pub(crate) const NAMES: [&str; 2] = ["org.opencontainers.image.ref.name", "io.containerd.image.name"];

enum Files {
    Directory(PathBuf),
    /// The offset and the length of each file, and the text of each symbolic link.
    Archive(File, BTreeMap<String, [u64; 2]>, BTreeMap<String, String>),
}

pub(crate) struct Layout {
    path: PathBuf,
    files: Files,
    wanted: Wanted,
}

/// Which image of a layout is meant.
pub(crate) enum Wanted {
    /// The only one.
    Only,
    /// The one with this name, which the user has written after the path.
    Tagged(String),
    /// The one that stands for this name, which an entry of this scope has mapped to the layout.
    Mapped(Name, Scope),
}

/// Whether `known`, a name in a layout, is `name`. Podman and buildah put `localhost/` before a short name.
fn is_same(known: &str, name: &Name) -> bool {
    let spellings = [known, known.trim_start_matches("localhost/")];
    let mut parsed = spellings.into_iter().filter_map(|it| Name::parse(it).ok());
    parsed.any(|it| it.has_repository_of(name) && it.reference() == name.reference())
}

/// Finds the image for a mapped name. `all` has the names of each image.
fn position_of(name: &Name, scope: Scope, all: &[Vec<String>]) -> Option<usize> {
    let find = |fits: &dyn Fn(&str) -> bool| all.iter().position(|names| names.iter().any(|known| fits(known)));
    // An OCI layout often has only tags, which name an image once the user has said what the repository is.
    let is_bare = |known: &str| known == name.reference() && scope != Scope::Registry;
    if let Some(position) = find(&|known| is_same(known, name)).or_else(|| find(&is_bare)) {
        return Some(position);
    }
    let by_tag = Name { digest: None, ..name.clone() };
    if let Some(position) = find(&|known| name.tag.is_some() && is_same(known, &by_tag)) {
        progress::warn(&format!("the digest of {name} cannot be verified, because its archive has only the tag"));
        return Some(position);
    }
    let [names] = all else { return None };
    let has_tag = names.iter().any(|known| Name::parse(known).is_ok_and(|it| it.reference() == name.reference()));
    let is_replaced = scope == Scope::Image || scope == Scope::Repository && (has_tag || names.is_empty());
    if is_replaced && let Some(other) = names.first() {
        progress::warn(&format!("{name} is replaced by {other:.200}, the only image in its source"));
    }
    is_replaced.then_some(0)
}

/// An entry of the `manifest.json` that `docker save` writes.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Saved {
    config: String,
    repo_tags: Option<Vec<String>>,
    layers: Vec<String>,
}

fn index(mut file: File, cache: &Cache) -> io::Result<Files> {
    let mut start = [0; 4];
    file.read_exact_at(&mut start, 0)?;
    if compression(&start).is_some() {
        let mut plain = tempfile::tempfile_in(cache.directory("partial"))?;
        io::copy(&mut decompressed(file)?.take(MOST_BYTES), &mut plain)?;
        plain.rewind()?;
        file = plain;
    }
    let (mut places, mut links) = (BTreeMap::new(), BTreeMap::new());
    for entry in tar::Archive::new(&file).entries_with_seek()? {
        let entry = entry?;
        let path = without_links(&String::from_utf8_lossy(&entry.path_bytes()), &|_| None).unwrap_or_default();
        match entry.link_name_bytes().filter(|_| entry.header().entry_type().is_symlink()) {
            Some(text) => _ = links.insert(path, String::from_utf8_lossy(&text).into_owned()),
            None => _ = places.insert(path, [entry.raw_file_position(), entry.size()]),
        }
    }
    Ok(Files::Archive(file, places, links))
}

fn blob_path(digest: &Digest) -> String {
    format!("blobs/sha256/{}", digest.digits())
}

impl Layout {
    pub(crate) fn new(path: &Path, wanted: Wanted, cache: &Cache) -> Result<Self, String> {
        let files = match path.metadata() {
            Ok(status) if status.is_dir() => Ok(Files::Directory(path.to_owned())),
            Ok(status) if !status.is_file() => Err(io::Error::other("it is neither a file nor a directory")),
            _ => File::open(path).and_then(|file| index(file, cache)),
        };
        let files = files.map_err(|error| format!("{} cannot be read: {error}", path.display()))?;
        Ok(Self { path: path.to_owned(), files, wanted })
    }

    /// A file with its length. Its name cannot lead out of the layout.
    fn file(&self, name: &str) -> Result<(io::Take<File>, u64), String> {
        let open = || match &self.files {
            Files::Directory(directory) => {
                let path = directory.join(&without_links(name, &|_| None).unwrap_or_default()[1..]);
                let length = path.metadata().ok().filter(|it| it.is_file()).ok_or(io::ErrorKind::NotFound)?.len();
                Ok((File::open(path)?.take(length), length))
            }
            Files::Archive(file, places, links) => {
                let place = without_links(name, &|path| links.get(path).cloned()).and_then(|path| places.get(&path));
                let (&[offset, length], mut file) = (place.ok_or(io::ErrorKind::NotFound)?, file.try_clone()?);
                file.seek(SeekFrom::Start(offset)).map(|_| (file.take(length), length))
            }
        };
        open().map_err(|error: io::Error| format!("{name:.200} in {} cannot be read: {error}", self.path.display()))
    }

    fn document(&self, name: &str) -> Result<Vec<u8>, String> {
        let mut bytes = Vec::new();
        self.file(name)?.0.take(LARGEST).read_to_end(&mut bytes).map_err(|error| format!("{name:.200}: {error}"))?;
        Ok(bytes)
    }

    /// The one of these images that is meant.
    fn choose<T>(&self, all: Vec<(Vec<String>, T)>) -> Result<T, String> {
        let (names, mut images): (Vec<Vec<String>>, Vec<T>) = all.into_iter().unzip();
        let position = match &self.wanted {
            Wanted::Only => (names.len() == 1).then_some(0),
            Wanted::Tagged(tag) => {
                let fits = |known: &String| Name::parse(tag).is_ok_and(|name| is_same(known, &name));
                let exact = names.iter().position(|own| own.contains(tag));
                exact.or_else(|| names.iter().position(|own| own.iter().any(fits)))
            }
            Wanted::Mapped(name, scope) => position_of(name, *scope, &names),
        };
        if let Some(position) = position {
            return Ok(images.swap_remove(position));
        }
        let names: Vec<&str> = names.iter().flatten().take(20).map(String::as_str).collect();
        let (path, names) = (self.path.display(), if names.is_empty() { "none".to_owned() } else { names.join(", ") });
        Err(match self.wanted {
            Wanted::Mapped(_, Scope::Repository | Scope::Registry) => format!(
                "{path} does not have it (its names: {names}); save the image there, or name a source for this image"
            ),
            _ => format!("{path} does not have it; add a colon and one of its names to the path: {names}"),
        })
    }

    fn find_saved(&self, list: &[u8]) -> Result<Found, String> {
        let all: Vec<Saved> = manifest::parse(list, "manifest.json")?;
        let saved = self.choose(all.into_iter().map(|it| (it.repo_tags.clone().unwrap_or_default(), it)).collect())?;
        let blob = |path: String| Ok(Blob { size: self.file(&path)?.1, path, digest: None });
        let layers = saved.layers.into_iter().map(blob).collect::<Result<_, String>>()?;
        Ok(Found { config: self.document(&saved.config)?, manifest: None, layers })
    }
}

impl Source for Layout {
    fn find(&mut self) -> Result<Found, String> {
        if let Ok(list) = self.document("manifest.json") {
            return self.find_saved(&list);
        }
        let mut index: Document = manifest::parse(&self.document("index.json")?, "index.json")?;
        let names = |it: &Descriptor| NAMES.iter().filter_map(|key| it.annotations.get(*key).cloned()).collect();
        let all: Vec<(Vec<String>, _)> = index.manifests.iter().flatten().map(|it| (names(it), it.clone())).collect();
        if let Wanted::Mapped(Name { digest: Some(digest), .. }, _) = &self.wanted
            && let Some((_, exact)) = all.iter().find(|(_, it)| it.digest == *digest)
        {
            index.manifests = Some(vec![exact.clone()]);
        } else if all.iter().any(|(names, _)| !names.is_empty()) {
            index.manifests = Some(vec![self.choose(all)?]);
        } else {
            // Without names, it is the index of one image's platforms.
            index = self.choose(vec![(Vec::new(), index)])?;
        }
        let manifest = index.select(&mut |digest| self.document(&blob_path(digest)))?;
        let config = self.document(&blob_path(&manifest.config.digest))?;
        manifest.config.digest.check(&Digest::of(&config), "its configuration")?;
        let blob = |it: Descriptor| Blob { path: blob_path(&it.digest), digest: Some(it.digest), size: it.size };
        Ok(Found { config, manifest: None, layers: manifest.layers.into_iter().map(blob).collect() })
    }

    fn open(&mut self, blob: &Blob, _: u64) -> Result<(Box<dyn Read>, u64), String> {
        Ok((Box::new(self.file(&blob.path)?.0), 0))
    }
}
