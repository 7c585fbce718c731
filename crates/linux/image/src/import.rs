//! Brings an image into the cache, and loads one from there.

use std::fs::{self, File};

use seedstorm_machine::image::Image;

use crate::blob;
use crate::cache::Cache;
use crate::digest::Digest;
use crate::layer::Layer;
use crate::manifest::Config;
use crate::progress::{self, megabytes};
use crate::source::{Found, Source};
use crate::tree::Tree;

/// Gets the layers that the cache lacks. Returns the image.
pub(crate) fn import(cache: &Cache, source: &mut dyn Source, found: &Found, name: &str) -> Result<Image, String> {
    let (id, config) = (Digest::of(&found.config), Config::parse(&found.config)?);
    if let Some(image) = load(cache, &id) {
        return Ok(image);
    }
    if config.layers.len() != found.layers.len() {
        return Err("its manifest and its configuration list different numbers of layers".to_owned());
    }
    for (number, (blob, digest)) in (1..).zip(found.layers.iter().zip(&config.layers)) {
        // A second process that needs this layer waits here, and then finds it.
        let lock = File::create(cache.path("partial", digest).with_extension("lock"));
        let _lock = lock.and_then(|file| file.lock().map(|()| file)).map_err(|error| cache.error(&error))?;
        if Layer::load(cache, digest).is_none() {
            let layer = format!("layer {number} of {}", found.layers.len());
            progress::report(&format!("getting {name}, {layer}: {}", megabytes(blob.size)));
            let blob = blob::fetch(cache, source, (blob, digest), &format!("getting {name}, {layer}"));
            let index = blob.and_then(|blob| Layer::index(cache, blob, digest));
            cache.commit(&cache.path("layers", digest), &index.map_err(|why| format!("{layer}: {why}"))?)?;
        }
    }
    cache.write(&cache.path("blobs", &id), &found.config)?;
    assemble(cache, &id)
}

/// The image with this id, if the cache has it.
pub(crate) fn load(cache: &Cache, id: &Digest) -> Option<Image> {
    assemble(cache, id).ok()
}

/// The configuration of an image in the cache, as bytes and parsed.
pub(crate) fn config_of(cache: &Cache, id: &Digest) -> Result<(Vec<u8>, Config), String> {
    let bytes = fs::read(cache.path("blobs", id)).map_err(|error| cache.error(&error))?;
    Config::parse(&bytes).map(|config| (bytes, config))
}

pub(crate) fn layer_of(cache: &Cache, digest: &Digest) -> Result<Layer, String> {
    Layer::load(cache, digest).ok_or_else(|| format!("the cache lacks the layer {digest}"))
}

fn assemble(cache: &Cache, id: &Digest) -> Result<Image, String> {
    let (_, Config { layers, settings }) = config_of(cache, id)?;
    let mut tree =
        Tree::new(Image { id: id.to_string(), files: cache.directory("files"), config: settings, ..Image::default() });
    for (number, digest) in (1..).zip(&layers) {
        tree.apply(layer_of(cache, digest)?.entries)
            .map_err(|why| format!("layer {number} of {}: {why}", layers.len()))?;
    }
    cache.mark_used(id);
    Ok(tree.finish())
}
