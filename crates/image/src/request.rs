//! Decides where an image comes from.
//!
//! 1. The cache, if the image is pinned to an id.
//! 2. The source that a setting maps its name or its registry to, or that the name itself states.
//! 3. A builder, if the image has a build context.
//! 4. The local store of Docker, Podman or buildah.
//! 5. Its registry, unless the cache has an image of that name from there.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use seedstorm_machine::image::Image;
use serde::{Deserialize, Serialize};

use crate::cache::{Cache, Named};
use crate::digest::Digest;
use crate::engines::{self, Build, ENGINES};
use crate::import::{import, load};
use crate::layout::Layout;
use crate::name::Name;
use crate::registry::Registry;
use crate::source::Source;

/// `NAME=SOURCE`, separated by commas. It takes precedence over the setting.
const SOURCES: &str = "SEEDSTORM_IMAGE_SOURCES";
/// Gives another process the images of this one, so that it neither builds nor pulls others.
const PINS: &str = "SEEDSTORM_IMAGE_PINS";

/// The digests that name an image exactly.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Pin {
    /// The digest of its configuration.
    pub id: String,
    /// The digest under which its registry has it.
    pub manifest: Option<String>,
}

/// An image that is needed.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Request {
    /// Its name, or a source such as `oci:images:app`.
    pub name: String,
    /// How to build it. A pinned image is never built.
    pub build: Option<Build>,
    /// Which image it must be.
    pub pin: Option<Pin>,
    /// Other sources for names and for registries.
    pub sources: BTreeMap<String, String>,
    /// The directory from which the paths in `name` and `sources` are relative.
    pub directory: PathBuf,
}

type Resolved = (Arc<Image>, Pin);

/// What this process has found. Each request is answered once, so all runs use the same images.
#[derive(Default)]
struct Known {
    cache: Option<Cache>,
    answers: BTreeMap<Request, Result<Resolved, String>>,
    images: BTreeMap<String, Arc<Image>>,
    builds: BTreeMap<Build, Result<(&'static str, String), String>>,
}

static KNOWN: Mutex<Option<Known>> = Mutex::new(None);

/// Gets an image.
///
/// # Errors
/// It cannot be found, built or stored, or it is damaged.
pub fn get(request: &Request) -> Result<(Arc<Image>, Pin), String> {
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    let known = known.get_or_insert_default();
    if let Some(answer) = known.answers.get(request) {
        return answer.clone();
    }
    let answer = known.answer(request);
    known.answers.insert(request.clone(), answer.clone());
    answer
}

/// An environment variable with its value, by which a child process gets the images that this one has.
#[must_use]
pub fn pins_for_child() -> (&'static str, String) {
    let known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    let answers = known.iter().flat_map(|known| &known.answers).filter(|(request, _)| request.pin.is_none());
    let pins: BTreeMap<String, &Pin> =
        answers.filter_map(|(it, answer)| Some((it.key(), &answer.as_ref().ok()?.1))).collect();
    (PINS, serde_json::to_string(&pins).unwrap_or_default())
}

impl Request {
    fn key(&self) -> String {
        Digest::of(format!("{self:?}").as_bytes()).to_string()
    }

    fn inherited_pin(&self) -> Option<Pin> {
        serde_json::from_str::<BTreeMap<String, Pin>>(&std::env::var(PINS).ok()?).ok()?.remove(&self.key())
    }

    /// The source that it is mapped to, with the directory that its path is relative to.
    fn mapped(&self, name: Option<&Name>) -> Option<(String, &Path)> {
        let variable = std::env::var(SOURCES).unwrap_or_default();
        let of_variable =
            variable.split(',').filter_map(|pair| pair.trim().split_once('=')).map(|it| (it, Path::new("")));
        let of_setting = self.sources.iter().map(|(from, to)| ((from.as_str(), to.as_str()), self.directory.as_path()));
        let mapping = |((from, to), directory): ((&str, &str), _)| match (Name::parse(from), name) {
            _ if from == self.name => Some((0, to.to_owned(), directory)),
            (_, Some(name)) if from == name.registry && self.build.is_none() && is_layout(to) => {
                Some((2, to.to_owned(), directory))
            }
            (_, Some(name)) if from == name.registry && self.build.is_none() => {
                let rest = name.to_string().split_off(from.len());
                Some((2, format!("{}{rest}", to.trim_end_matches('/')), directory))
            }
            (Ok(from), Some(name)) if from.to_string() == name.to_string() => Some((0, to.to_owned(), directory)),
            (Ok(from), Some(name))
                if (&from.registry, &from.repository) == (&name.registry, &name.repository) && from.tag.is_none() =>
            {
                Some((1, to.to_owned(), directory))
            }
            _ => None,
        };
        let best = of_variable.chain(of_setting).filter_map(mapping).min_by_key(|(rank, ..)| *rank);
        best.map(|(_, source, directory)| (source, directory))
    }
}

fn is_layout(source: &str) -> bool {
    ["oci:", "oci-archive:", "docker-archive:"].iter().any(|kind| source.starts_with(kind))
}

/// The engine and the name in a source such as `docker-daemon:api:latest`.
fn in_store(source: &str) -> Option<(&'static [&'static str], &str)> {
    let of_docker = source.strip_prefix("docker-daemon:").map(|name| (&ENGINES[..1], name));
    of_docker.or(source.strip_prefix("containers-storage:").map(|name| (&ENGINES[1..], name)))
}

impl Known {
    fn answer(&mut self, request: &Request) -> Result<Resolved, String> {
        let pin = request.pin.clone().or_else(|| request.inherited_pin());
        let id = pin.as_ref().map(|pin| Digest::try_from(pin.id.clone())).transpose()?;
        if let Some((pin, image)) = pin.as_ref().and_then(|pin| Some((pin, self.images.get(&pin.id)?))) {
            return Ok((Arc::clone(image), pin.clone()));
        }
        let cache = if let Some(cache) = &self.cache { cache } else { self.cache.insert(Cache::open()?) };
        let found = match id.and_then(|id| load(cache, &id)) {
            Some(image) => Ok((image, None)),
            None => find(cache, &mut self.builds, request, pin.as_ref()),
        };
        let (image, manifest) = match (found, &pin) {
            (Ok((image, _)), Some(pin)) if image.id != pin.id => {
                return Err(lost(pin, &format!("it is now {}", image.id)));
            }
            (Err(why), Some(pin)) => return Err(lost(pin, &why)),
            (found, _) => found?,
        };
        let pin = pin.unwrap_or_else(|| Pin { id: image.id.clone(), manifest: manifest.map(String::from) });
        Ok((Arc::clone(self.images.entry(image.id.clone()).or_insert_with(|| Arc::new(image))), pin))
    }
}

fn lost(pin: &Pin, why: &str) -> String {
    let remedy = format!("ask for the archive of `seedstorm pack`, or name a source of that image in {SOURCES}");
    format!("the run has used {}, but {why}; {remedy}", pin.id)
}

/// Returns the image, and the digest of its manifest if it comes from a registry.
fn find(
    cache: &Cache,
    builds: &mut BTreeMap<Build, Result<(&'static str, String), String>>,
    request: &Request,
    pin: Option<&Pin>,
) -> Result<(Image, Option<Digest>), String> {
    let is_source = is_layout(&request.name) || in_store(&request.name).is_some();
    let name = (!is_source).then(|| Name::parse(&request.name)).transpose()?;
    let mapped = request.mapped(name.as_ref()).or(is_source.then(|| (request.name.clone(), &*request.directory)));
    let stored =
        |engines: &[&'static str], name: &str| engines.iter().find_map(|it| Some((*it, engines::stored_id(it, name)?)));
    let from_store = |(engine, id): (&str, String)| Ok((from_store(cache, (engine, &id), &request.name)?, None));
    match (mapped, &request.build) {
        (Some((source, directory)), _) if is_layout(&source) => {
            let place = source.split_once(':').unwrap_or_default().1;
            let (path, tag) = place.split_once(':').map_or((place, None), |(path, tag)| (path, Some(tag)));
            let mut layout = Layout::new(&directory.join(path), (tag, name), cache)?;
            let found = layout.find()?;
            let image = import(cache, &mut layout, &found, &request.name)?;
            cache.set_name(&Named { name: request.name.clone(), id: Digest::of(&found.config), manifest: None })?;
            Ok((image, None))
        }
        (Some((source, _)), _) => match in_store(&source) {
            Some((engines, name)) => {
                from_store(stored(engines, name).ok_or(format!("{} does not have {name}", engines[0]))?)
            }
            None => from_registry(cache, Name::parse(&source)?, pin),
        },
        (None, Some(build)) if pin.is_none() => {
            from_store(builds.entry(build.clone()).or_insert_with(|| build.run(&request.name)).clone()?)
        }
        (None, build) => {
            let is_right =
                |found: &Result<(Image, _), _>| pin.is_none_or(|pin| found.as_ref().is_ok_and(|it| it.0.id == pin.id));
            match (stored(&ENGINES, &request.name).map(from_store), name) {
                (Some(found), _) if is_right(&found) || build.is_some() => found,
                (_, Some(name)) if build.is_none() => from_registry(cache, name, pin),
                _ => Err("it was built on another machine".to_owned()),
            }
        }
    }
}

fn from_store(cache: &Cache, (engine, stored): (&str, &str), name: &str) -> Result<Image, String> {
    // The id in a store need not be the digest of the configuration.
    let key = format!("{name} ({engine} {:.12})", stored.trim_start_matches("sha256:"));
    if let Some(image) = cache.named(&key).and_then(|named| load(cache, &named.id)) {
        return Ok(image);
    }
    let (_directory, file) = engines::save(engine, stored, cache)?;
    let mut archive = Layout::new(&file, (None, None), cache)?;
    let found = archive.find()?;
    let image = import(cache, &mut archive, &found, name)?;
    cache.set_name(&Named { name: key, id: Digest::of(&found.config), manifest: None }).map(|()| image)
}

fn from_registry(cache: &Cache, mut name: Name, pin: Option<&Pin>) -> Result<(Image, Option<Digest>), String> {
    name.digest = pin.and_then(|pin| pin.manifest.clone()?.try_into().ok()).or(name.digest);
    let key = name.to_string();
    if let Some(known) =
        cache.named(&key).filter(|_| pin.is_none()).and_then(|it| Some((load(cache, &it.id)?, it.manifest)))
    {
        return Ok(known);
    }
    let mut registry = Registry::new(name)?;
    let found = registry.find()?;
    let image = import(cache, &mut registry, &found, &key)?;
    cache.set_name(&Named { name: key, id: Digest::of(&found.config), manifest: found.manifest.clone() })?;
    Ok((image, found.manifest))
}
