//! Keeps the private memory of a fork compressed. The heap of a runtime that has just started shrinks to a fraction.

use std::fs::File;
use std::os::unix::fs::FileExt;

use crate::fork::RemoteSyscalls;
use crate::guest::{self, Mapping};
use crate::pages::PAGE;

/// How many pages are compressed together at most.
const RUN: usize = 64;
/// A longer mapping stays as it is, because the list of its pages would take too long to read.
const LONGEST: u64 = 4 << 30;
/// The bits of an entry of `/proc/*/pagemap` that say that a page is in memory or in swap, and that it is of a file.
const EXISTS: u64 = 3 << 62;
const IS_OF_FILE: u64 = 1 << 61;

/// Runs of pages, each with its address and its length.
#[derive(Default)]
pub(super) struct CompressedMemory(Vec<(u64, usize, Box<[u8]>)>);

impl CompressedMemory {
    /// Takes the pages that a fork has written out of it. A mapping that cannot be read stays where it is.
    pub(super) fn take_from(fork: RemoteSyscalls) -> Self {
        let (mut all, Ok(pagemap)) = (Self::default(), File::open(format!("/proc/{}/pagemap", fork.0))) else {
            return Self::default();
        };
        for mapping in
            guest::mappings(fork.0).iter().filter(|mapping| mapping.rights.starts_with("rw") && !mapping.is_shared())
        {
            let Some(Self(runs)) = Self::read(fork, &pagemap, mapping).filter(|it| !it.0.is_empty()) else { continue };
            let std::ops::Range { start, end } = mapping.addresses;
            fork.call(libc::SYS_madvise, &[start, end - start, libc::MADV_DONTNEED as u64]);
            all.0.extend(runs);
        }
        all
    }

    fn read(fork: RemoteSyscalls, pagemap: &File, mapping: &Mapping) -> Option<Self> {
        let length = Some(mapping.addresses.end - mapping.addresses.start).filter(|&length| length <= LONGEST)?;
        let (mut entries, mut runs) = (vec![0; length as usize / PAGE * 8], Vec::new());
        pagemap.read_exact_at(&mut entries, mapping.addresses.start / PAGE as u64 * 8).ok()?;
        let is_written =
            |entry: &[u8; 8]| u64::from_le_bytes(*entry) & EXISTS != 0 && u64::from_le_bytes(*entry) & IS_OF_FILE == 0;
        let mut at = mapping.addresses.start;
        let alike = entries.as_chunks().0.chunk_by(|one, next| is_written(one) == is_written(next));
        for run in alike.flat_map(|pages| pages.chunks(RUN)) {
            if is_written(&run[0]) {
                let mut bytes = vec![0; run.len() * PAGE];
                (guest::read(fork.0, at, &mut bytes) == bytes.len()).then_some(())?;
                runs.push((at, bytes.len(), lz4_flex::block::compress(&bytes).into()));
            }
            at += (run.len() * PAGE) as u64;
        }
        Some(Self(runs))
    }

    pub(super) fn bytes(&self) -> u64 {
        self.0.iter().map(|(.., bytes)| bytes.len() as u64).sum()
    }

    /// Writes it into a copy of the fork.
    pub(super) fn give_to(&self, process: RemoteSyscalls) -> Result<(), String> {
        let mut buffer = vec![0; if self.0.is_empty() { 0 } else { RUN * PAGE }];
        for (at, length, bytes) in &self.0 {
            lz4_flex::block::decompress_into(bytes, &mut buffer[..*length]).map_err(|error| error.to_string())?;
            guest::write(process.0, *at, &buffer[..*length]).then_some(()).ok_or("the host is out of memory")?;
        }
        Ok(())
    }
}
