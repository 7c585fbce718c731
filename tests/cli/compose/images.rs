//! Container images. They are made of the installed packages `busybox-static`, `gosu`, `tini` and `musl-tools`.

mod bad_input;
mod builds;
mod health;
mod layers;
mod registries;
mod reproducers;
mod running;
mod sources;
mod stores;
mod volumes;

use std::fs;
use std::io::Write;
use std::process::Command;
use std::sync::LazyLock;

use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use tar::EntryType;

use super::{assert_has, expect, expect_with, log, project, shell};
use crate::lab::{ProgramOutput, Sandbox};
use crate::require::require;

const BUSYBOX: &str = "/bin/busybox";
const MANIFEST: &str = "application/vnd.oci.image.manifest.v1+json";

/// A tar archive whose paths are not checked.
struct Layer {
    archive: tar::Builder<Vec<u8>>,
    owner: u64,
}

impl Layer {
    fn new() -> Self {
        Self { archive: tar::Builder::new(Vec::new()), owner: 0 }
    }

    fn header(&self, kind: EntryType, path: &str, mode: u32, size: u64) -> tar::Header {
        let mut header = tar::Header::new_gnu();
        header.as_old_mut().name[..path.len()].copy_from_slice(path.as_bytes());
        header.set_entry_type(kind);
        header.set_mode(mode);
        header.set_size(size);
        header.set_uid(self.owner);
        header.set_gid(self.owner);
        header.set_mtime(1_700_000_000);
        header.set_cksum();
        header
    }

    fn add(mut self, kind: EntryType, path: &str, mode: u32, bytes: &[u8]) -> Self {
        self.archive.append(&self.header(kind, path, mode, bytes.len() as u64), bytes).unwrap();
        self
    }

    fn owned_by(self, owner: u64) -> Self {
        Self { owner, ..self }
    }

    fn file(self, path: &str, mode: u32, bytes: impl AsRef<[u8]>) -> Self {
        self.add(EntryType::Regular, path, mode, bytes.as_ref())
    }

    fn directory(self, path: &str, mode: u32) -> Self {
        self.add(EntryType::Directory, path, mode, &[])
    }

    fn link(mut self, kind: EntryType, path: &str, target: &str) -> Self {
        let mut header = self.header(kind, path, 0o777, 0);
        header.set_link_name_literal(target).unwrap();
        header.set_cksum();
        self.archive.append(&header, &[][..]).unwrap();
        self
    }

    /// Adds an installed program with its libraries.
    fn program(self, path: &str) -> Self {
        let libraries = String::from_utf8(Command::new("ldd").arg(path).output().unwrap().stdout).unwrap();
        let all = libraries.split_whitespace().filter(|word| word.starts_with('/')).chain([path]);
        all.fold(self, |layer, path| layer.file(&path[1..], 0o755, fs::read(path).unwrap()))
    }

    fn finish(self) -> Vec<u8> {
        self.archive.into_inner().unwrap()
    }
}

/// A system with busybox, and a user `app`.
static BASE: LazyLock<Vec<u8>> = LazyLock::new(|| {
    let applets = String::from_utf8(Command::new(BUSYBOX).arg("--list").output().unwrap().stdout).unwrap();
    let layer = Layer::new()
        .directory("./", 0o755)
        .directory("bin", 0o755)
        .directory("etc", 0o755)
        .program(BUSYBOX)
        .file("etc/passwd", 0o644, "root:x:0:0::/root:/bin/sh\napp:x:70:71::/home/app:/bin/sh\n")
        .file("etc/group", 0o644, "root:x:0:\napp:x:71:\nmail:x:8:app\nvideo:x:44:\n");
    let applets = applets.lines().filter(|name| *name != "busybox");
    applets.fold(layer, |layer, name| layer.link(EntryType::Symlink, &format!("bin/{name}"), BUSYBOX)).finish()
});

fn digest(bytes: &[u8]) -> String {
    format!("sha256:{:x}", Sha256::digest(bytes))
}

fn blob_path(digest: &Value) -> String {
    format!("oci/blobs/{}", digest.as_str().unwrap().replace(':', "/"))
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

/// Writes a blob into the layout `oci`, and returns its descriptor.
fn add_blob(lab: &Sandbox, kind: &str, bytes: &[u8]) -> Value {
    let descriptor = json!({ "mediaType": kind, "digest": digest(bytes), "size": bytes.len() });
    fs::create_dir_all(lab.path("oci/blobs/sha256")).unwrap();
    fs::write(lab.path(&blob_path(&descriptor["digest"])), bytes).unwrap();
    descriptor
}

/// Gives a manifest or an index a name in the layout `oci`.
fn add_tag(lab: &Sandbox, tag: &str, mut descriptor: Value) {
    let (name, empty) = (json!({ "org.opencontainers.image.ref.name": tag }), json!({ "manifests": [] }));
    let index = if lab.path("oci/index.json").exists() { lab.json("oci/index.json") } else { empty };
    let mut all = index["manifests"].as_array().unwrap().clone();
    all.retain(|other| other["annotations"] != name);
    descriptor["annotations"] = name;
    all.push(descriptor);
    lab.write("oci/index.json", &json!({ "schemaVersion": 2, "manifests": all }).to_string());
    lab.write("oci/oci-layout", r#"{"imageLayoutVersion":"1.0.0"}"#);
}

/// Adds an image with these layers above [`BASE`]. Returns the descriptor of its manifest.
fn add_image_for(architecture: &str, lab: &Sandbox, tag: &str, layers: &[Vec<u8>], settings: &Value) -> Value {
    let layers: Vec<&Vec<u8>> = [&*BASE].into_iter().chain(layers).collect();
    let rootfs = json!({ "type": "layers", "diff_ids": layers.iter().map(|it| digest(it)).collect::<Vec<_>>() });
    let config = json!({ "os": "linux", "architecture": architecture, "config": settings, "rootfs": rootfs });
    let config = add_blob(lab, "application/vnd.oci.image.config.v1+json", config.to_string().as_bytes());
    let layers = layers.iter().map(|it| add_blob(lab, "application/vnd.oci.image.layer.v1.tar+gzip", &gzip(it)));
    let manifest =
        json!({ "schemaVersion": 2, "mediaType": MANIFEST, "config": config, "layers": layers.collect::<Vec<_>>() });
    let mut descriptor = add_blob(lab, MANIFEST, manifest.to_string().as_bytes());
    add_tag(lab, tag, descriptor.clone());
    descriptor["platform"] = json!({ "os": "linux", "architecture": architecture });
    descriptor
}

fn add_image(lab: &Sandbox, tag: &str, layers: &[Vec<u8>], settings: &Value) -> Value {
    add_image_for("amd64", lab, tag, layers, settings)
}

/// A project whose test runs the image `name`. The layout has an image `app`, which prints "hello".
fn greeting(name: &str) -> (Sandbox, Value) {
    let lab = project(&format!("x-seedstorm: {{faults: none}}\nservices:\n  test:\n    image: '{name}'\n"), &[]);
    let manifest = set_greeting(&lab, "app", "hello");
    (lab, manifest)
}

fn set_greeting(lab: &Sandbox, tag: &str, text: &str) -> Value {
    add_image(lab, tag, &[Layer::new().file("greeting", 0o644, text).finish()], &json!({ "Cmd": ["cat", "/greeting"] }))
}

fn are_installed(programs: &[&str]) -> bool {
    [BUSYBOX].iter().chain(programs).all(|program| require(program))
}
