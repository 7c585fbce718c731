//! Writes images of the cache into a tar archive, as an OCI layout.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Read, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;

use serde_json::{Value, json};

use crate::cache::Cache;
use crate::digest::Digest;
use crate::import::{config_of, layer_of};
use crate::layer::compression;
use crate::layout::NAMES;

const MEDIA: &str = "application/vnd.oci.image";

struct Export<'a, W: Write> {
    archive: &'a mut tar::Builder<W>,
    directory: &'a Path,
    written: BTreeSet<Digest>,
}

impl<W: Write> Export<'_, W> {
    fn add(&mut self, name: &str, size: u64, content: impl Read) -> io::Result<()> {
        let mut header = tar::Header::new_gnu();
        header.set_size(size);
        header.set_mode(0o644);
        self.archive.append_data(&mut header, self.directory.join(name), content)
    }

    /// Returns its descriptor.
    fn add_blob(&mut self, kind: &str, (digest, size): (&Digest, u64), content: impl Read) -> io::Result<Value> {
        if self.written.insert(digest.clone()) {
            self.add(&format!("blobs/sha256/{}", digest.digits()), size, content)?;
        }
        Ok(json!({ "mediaType": format!("{MEDIA}.{kind}"), "digest": digest, "size": size }))
    }

    fn add_document(&mut self, kind: &str, bytes: &[u8]) -> io::Result<Value> {
        self.add_blob(kind, (&Digest::of(bytes), bytes.len() as u64), bytes)
    }

    fn add_image(&mut self, cache: &Cache, id: &str) -> io::Result<Value> {
        let id = Digest::try_from(id.to_owned()).map_err(io::Error::other)?;
        let (bytes, config) = config_of(cache, &id).map_err(io::Error::other)?;
        let mut layers = Vec::new();
        for digest in &config.layers {
            let blob = layer_of(cache, digest).map_err(io::Error::other)?.blob;
            let (file, mut start) = (File::open(cache.path("blobs", &blob.digest))?, [0; 4]);
            file.read_at(&mut start, 0)?;
            let kind = compression(&start).map_or_else(|| "layer.v1.tar".to_owned(), |it| format!("layer.v1.tar+{it}"));
            layers.push(self.add_blob(&kind, (&blob.digest, blob.size), file)?);
        }
        let manifest =
            json!({ "schemaVersion": 2, "config": self.add_document("config.v1+json", &bytes)?, "layers": layers });
        let mut descriptor = self.add_document("manifest.v1+json", manifest.to_string().as_bytes())?;
        descriptor["annotations"] = json!({ NAMES[0]: id.digits() });
        Ok(descriptor)
    }
}

/// Adds the images with these ids to an archive, in this directory. The tag of each is the digits of its id.
///
/// # Errors
/// The cache lacks one, or the archive cannot be written.
pub fn export<W: Write>(ids: &BTreeSet<String>, archive: &mut tar::Builder<W>, directory: &Path) -> io::Result<()> {
    let cache = Cache::open().map_err(io::Error::other)?;
    let mut export = Export { archive, directory, written: BTreeSet::new() };
    let manifests = ids.iter().map(|id| export.add_image(&cache, id)).collect::<io::Result<Vec<_>>>()?;
    let index = json!({ "schemaVersion": 2, "manifests": manifests });
    for (name, document) in [("oci-layout", json!({ "imageLayoutVersion": "1.0.0" })), ("index.json", index)] {
        let text = document.to_string();
        export.add(name, text.len() as u64, text.as_bytes())?;
    }
    Ok(())
}
