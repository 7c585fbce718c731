//! Copies a layer into the cache. A download that was interrupted goes on where it has stopped.

use std::fs::{self, File};
use std::io::{self, Read, Seek, Write};
use std::time::{Duration, Instant};

use crate::cache::Cache;
use crate::digest::{Digest, Hashing};
use crate::http::{ATTEMPTS, TOO_SLOW};
use crate::layer::MOST_BYTES;
use crate::manifest::Descriptor;
use crate::progress::{self, megabytes};
use crate::source::{Blob, Source};

const REPORT_EVERY: Duration = Duration::from_secs(2);

/// The caller has the lock of the layer `key`. `what` names it in lines of progress.
pub(crate) fn fetch(
    cache: &Cache,
    source: &mut dyn Source,
    (blob, key): (&Blob, &Digest),
    what: &str,
) -> Result<Descriptor, String> {
    if blob.size > MOST_BYTES {
        return Err(format!("it has more than {} GiB", MOST_BYTES >> 30));
    }
    if let Some((digest, known)) =
        blob.digest.as_ref().and_then(|it| Some((it, cache.path("blobs", it).metadata().ok()?)))
    {
        return Ok(Descriptor::new(digest.clone(), known.len()));
    }
    let (path, in_cache) = (cache.path("partial", blob.digest.as_ref().unwrap_or(key)), |error| cache.error(&error));
    let mut file = File::options().read(true).append(true).create(true).open(&path).map_err(in_cache)?;
    let mut may_be_stale = file.metadata().map_err(in_cache)?.len() > 0;
    loop {
        complete(cache, source, (blob, &mut file), what)?;
        let digest = file.rewind().and_then(|()| Hashing::new(&file).finish()).map_err(in_cache)?;
        match blob.digest.iter().try_for_each(|expected| expected.check(&digest, "it")) {
            Ok(()) => {
                file.sync_all().and_then(|()| fs::rename(&path, cache.path("blobs", &digest))).map_err(in_cache)?;
                return Ok(Descriptor::new(digest, blob.size));
            }
            Err(why) => {
                file.set_len(0).map_err(in_cache)?;
                if !std::mem::take(&mut may_be_stale) {
                    return Err(why);
                }
            }
        }
    }
}

/// Appends what is missing. Only attempts that bring nothing new count towards the limit.
fn complete(
    cache: &Cache,
    source: &mut dyn Source,
    (blob, file): (&Blob, &mut File),
    what: &str,
) -> Result<(), String> {
    let in_cache = |error: io::Error| cache.error(&error);
    let mut length = if source.is_remote() { file.metadata().map_err(in_cache)?.len().min(blob.size) } else { 0 };
    let (mut failures, mut most, mut reported, mut part) = (0, length, Instant::now(), vec![0; 1 << 16]);
    file.set_len(length).map_err(in_cache)?;
    while length < blob.size {
        let (content, start) = source.open(blob, length)?;
        file.set_len(start).map_err(in_cache)?;
        let mut content = content.take(blob.size - start);
        length = start;
        let why = loop {
            match content.read(&mut part) {
                Ok(0) => break format!("it is truncated: it ends after {length} of {} bytes", blob.size),
                Ok(count) => length += file.write_all(&part[..count]).map(|()| count as u64).map_err(in_cache)?,
                Err(error) if error.kind() == TOO_SLOW => return Err(error.to_string()),
                Err(error) => break format!("it cannot be read: {error}"),
            }
            if reported.elapsed() >= REPORT_EVERY {
                progress::report(&format!("{what}: {} of {}", megabytes(length), megabytes(blob.size)));
                reported = Instant::now();
            }
        };
        failures += u32::from(length <= most);
        most = most.max(length);
        if length < blob.size && (failures == ATTEMPTS || !source.is_remote()) {
            return Err(why);
        }
    }
    Ok(())
}
