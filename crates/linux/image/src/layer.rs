//! Reads the tar archive of a layer into an index, and stores the contents of its files.

use std::cell::Cell;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Write};

use flate2::bufread::MultiGzDecoder;
use rustix::fs::AtFlags;
use ruzstd::decoding::errors::{FrameDecoderError, ReadFrameHeaderError};
use ruzstd::decoding::{BlockDecodingStrategy, FrameDecoder};
use seedstorm_machine::files::decode_path;
use serde::{Deserialize, Serialize};
use tar::EntryType;

use crate::cache::Cache;
use crate::digest::{Digest, Hashing};
use crate::manifest::Descriptor;

/// How many bytes and entries a layer may expand to.
pub(crate) const MOST_BYTES: u64 = 16 << 30;
const MOST_ENTRIES: usize = 2_000_000;
/// How many bytes the paths and the links of a layer may have together.
pub(crate) const MOST_PATH_BYTES: usize = 128 << 20;
/// How many bytes the headers of one entry may have, and its path.
const LARGEST_HEADER: u64 = 1 << 20;
const LONGEST_PATH: usize = 4096;
/// A file up to this length is hashed before it is written, because the cache may have it already.
const SMALL: u64 = 1 << 20;

#[derive(Clone, Serialize, Deserialize)]
pub(crate) enum Content {
    Directory,
    File(Digest, u64),
    Symlink(String),
    HardLink(String),
    /// A device or a named pipe, which only replaces what was there.
    Special,
}

/// The path of an entry, its content, its permissions, its owner and its time.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct LayerEntry(
    pub(crate) String,
    pub(crate) Content,
    pub(crate) u32,
    pub(crate) [u32; 2],
    pub(crate) u64,
);

#[derive(Serialize, Deserialize)]
pub(crate) struct Layer {
    /// The archive as it was downloaded.
    pub(crate) blob: Descriptor,
    pub(crate) entries: Vec<LayerEntry>,
}

/// Decodes all frames of a zstd stream.
struct Zstd<R> {
    input: R,
    frame: FrameDecoder,
}

impl<R: BufRead> Read for Zstd<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.frame.can_collect() == 0 {
            if !self.frame.is_finished() {
                let blocks = BlockDecodingStrategy::UptoBlocks(1);
                self.frame.decode_blocks(&mut self.input, blocks).map_err(io::Error::other)?;
            } else if self.input.fill_buf()?.is_empty() {
                return Ok(0);
            } else if let Err(error) = self.frame.reset(&mut self.input) {
                let FrameDecoderError::ReadFrameHeaderError(ReadFrameHeaderError::SkipFrame { length, .. }) = error
                else {
                    return Err(io::Error::other(error));
                };
                io::copy(&mut self.input.by_ref().take(length.into()), &mut io::sink())?;
            }
        }
        self.frame.read(buffer)
    }
}

/// The compression of a file with these first bytes, as media types name it.
pub(crate) fn compression(start: &[u8]) -> Option<&'static str> {
    [("gzip", &b"\x1f\x8b"[..]), ("zstd", b"\x28\xb5\x2f\xfd")].iter().find(|it| start.starts_with(it.1)).map(|it| it.0)
}

pub(crate) fn decompressed(file: File) -> io::Result<Box<dyn Read>> {
    let mut input = BufReader::with_capacity(1 << 16, file);
    Ok(match compression(input.fill_buf()?) {
        Some("gzip") => Box::new(MultiGzDecoder::new(input)),
        Some(_) => Box::new(Zstd { input, frame: FrameDecoder::new() }),
        None => Box::new(input),
    })
}

/// Fails once more was read than its budget allows.
struct Limited<'a, R>(R, &'a Cell<u64>);

impl<R: Read> Read for Limited<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.0.read(buffer)?;
        let left = self.1.get().checked_sub(count as u64);
        self.1.set(left.ok_or_else(|| io::Error::other("it has more than 1 MiB of headers or padding in a row"))?);
        Ok(count)
    }
}

pub(crate) fn too_large() -> String {
    let (bytes, paths) = (MOST_BYTES >> 30, MOST_PATH_BYTES >> 20);
    format!("it expands to more than {bytes} GiB, {MOST_ENTRIES} entries or {paths} MiB of paths")
}

fn damaged(error: io::Error) -> String {
    format!("it is truncated or damaged: {error}")
}

/// An absolute path without `.`, and without a slash at its end.
fn path_of(bytes: &[u8]) -> Result<String, String> {
    let text = decode_path(bytes);
    let names: Vec<&str> = text.split('/').filter(|name| !["", "."].contains(name)).collect();
    if names.contains(&"..") || bytes.len() > LONGEST_PATH || bytes.contains(&0) {
        return Err(format!("the path {text:.200?} leads out of the image, or is not valid"));
    }
    Ok(format!("/{}", names.join("/")))
}

/// Puts the content of a file into the cache.
fn store(cache: &Cache, content: &mut dyn Read, length: u64) -> Result<Digest, String> {
    let (mut content, mut part, mut file, mut count) = (Hashing::new(content), Vec::new(), None, 0);
    loop {
        count += content.by_ref().take(SMALL).read_to_end(&mut part).map_err(damaged)? as u64;
        if (part.len() as u64) < SMALL {
            break;
        }
        let file = if let Some(file) = &mut file { file } else { file.insert(cache.temporary()?) };
        file.write_all(&std::mem::take(&mut part)).map_err(|error| cache.error(&error))?;
    }
    if count != length {
        return Err(damaged(io::ErrorKind::UnexpectedEof.into()));
    }
    let digest = content.finish().map_err(damaged)?;
    let path = cache.path("files", &digest);
    if !path.metadata().is_ok_and(|known| known.len() == length) {
        let mut file = file.map_or_else(|| cache.temporary(), Ok)?;
        file.write_all(&part).map_err(|error| cache.error(&error))?;
        cache.keep(file, &path)?;
    }
    Ok(digest)
}

fn read_entry(cache: &Cache, entry: &mut tar::Entry<'_, impl Read>) -> Result<LayerEntry, String> {
    let (path, length, header) = (path_of(&entry.path_bytes())?, entry.size(), entry.header());
    let id = |id: io::Result<u64>| id.ok().and_then(|id| u32::try_from(id).ok()).unwrap_or(0);
    let (mode, owner) = (header.mode().unwrap_or(0) & 0o7777, [id(header.uid()), id(header.gid())]);
    let (modified, link) = (header.mtime().unwrap_or(0), entry.link_name_bytes().unwrap_or_default().into_owned());
    let content = match header.entry_type() {
        EntryType::Directory => Content::Directory,
        EntryType::Symlink if link.len() <= LONGEST_PATH => Content::Symlink(decode_path(&link)),
        EntryType::Link => Content::HardLink(path_of(&link)?),
        EntryType::Regular | EntryType::Continuous | EntryType::GNUSparse => {
            Content::File(store(cache, entry, length)?, length)
        }
        _ => Content::Special,
    };
    Ok(LayerEntry(path, content, mode, owner, modified))
}

impl Layer {
    /// The layer with this digest, if the cache has it with all of its files. A cleaner may have removed some.
    pub(crate) fn load(cache: &Cache, digest: &Digest) -> Option<Self> {
        let (layer, files): (Self, _) =
            (Cache::read(&cache.path("layers", digest))?, File::open(cache.directory("files")).ok()?);
        let is_there = |LayerEntry(_, content, ..): &LayerEntry| match content {
            Content::File(digest, length) => rustix::fs::statat(&files, digest.digits(), AtFlags::empty())
                .is_ok_and(|it| it.st_size as u64 == *length),
            _ => true,
        };
        (layer.entries.iter().all(is_there) && cache.path("blobs", &layer.blob.digest).is_file()).then_some(layer)
    }

    /// Reads a blob of the cache, which must have this digest once it is decompressed.
    pub(crate) fn index(cache: &Cache, blob: Descriptor, expected: &Digest) -> Result<Self, String> {
        let file = File::open(cache.path("blobs", &blob.digest)).map_err(|error| cache.error(&error))?;
        let budget = Cell::new(LARGEST_HEADER);
        let mut archive = tar::Archive::new(Hashing::new(Limited(decompressed(file).map_err(damaged)?, &budget)));
        let (mut entries, mut bytes, mut path_bytes, mut padding) = (Vec::new(), 0_u64, 0, 0);
        for entry in archive.entries().map_err(damaged)? {
            let mut entry = match entry {
                // umoci ends an archive right after its last file, and Docker accepts that.
                Err(_) if (LARGEST_HEADER + 1 - padding..=LARGEST_HEADER).contains(&budget.get()) => break,
                entry => entry.map_err(damaged)?,
            };
            bytes = bytes.saturating_add(entry.size());
            path_bytes += entry.path_bytes().len() + entry.link_name_bytes().map_or(0, |link| link.len());
            if bytes > MOST_BYTES || entries.len() >= MOST_ENTRIES || path_bytes > MOST_PATH_BYTES {
                return Err(too_large());
            }
            budget.set(entry.size() + LARGEST_HEADER);
            padding = entry.size().next_multiple_of(512) - entry.size();
            if entry.header().entry_type() != EntryType::XGlobalHeader {
                entries.push(read_entry(cache, &mut entry)?);
            }
        }
        expected.check(&archive.into_inner().finish().map_err(damaged)?, "its content")?;
        Ok(Self { blob, entries })
    }
}
