//! Shared memory of a copy. A fork shares it with the original, so it is copied and mapped again.

use std::collections::BTreeMap;
use std::fs::File;
use std::os::unix::fs::{FileExt, MetadataExt};

use libc::pid_t;
use seedstorm_machine::files::FileId;

use crate::fork::RemoteSyscalls;
use crate::guest::{self, Mapping};
use crate::host;
use crate::machine::Machine;
use crate::pages::PAGE;
use crate::world::World;

/// How much shared memory is copied at most, in bytes.
const LARGEST: u64 = 1 << 30;
/// How much is read at once.
const PIECE: usize = 64 * PAGE;

/// Shared memory that is no file of the disk, by the numbers that the real kernel has for the originals.
#[derive(Default)]
pub(super) struct Memories(BTreeMap<u64, Memory>);

struct Memory {
    content: File,
    /// The parts of the original that it has.
    parts: Vec<(u64, u64)>,
    is_whole: bool,
}

fn length(content: &File) -> u64 {
    content.metadata().map_or(0, |status| status.len())
}

fn inode(content: &File) -> u64 {
    content.metadata().map_or(0, |status| status.ino())
}

pub(super) fn copy_of(old: &File) -> Result<File, String> {
    let content = guest::in_memory(&[], length(old))?;
    let mut buffer = vec![0; PIECE];
    for part in guest::touched(old) {
        for at in part.clone().step_by(PIECE) {
            let bytes = &mut buffer[..PIECE.min((part.end - at) as usize)];
            let copied = old.read_exact_at(bytes, at).and_then(|()| content.write_all_at(bytes, at));
            copied.map_err(|_| host::limit_reached(libc::ENOMEM))?;
        }
    }
    Ok(content)
}

impl Memories {
    /// How much memory they take.
    pub(super) fn bytes(&self) -> u64 {
        self.0.values().filter_map(|memory| memory.content.metadata().ok()).map(|status| status.blocks() * 512).sum()
    }

    /// Keeps what a process has in a mapping.
    fn keep(&mut self, process: pid_t, mapping: &Mapping) -> Result<(), String> {
        let size = mapping.addresses.end - mapping.addresses.start;
        let new = Memory { content: guest::in_memory(&[], 0)?, parts: Vec::new(), is_whole: false };
        let Memory { content, parts, is_whole } = self.0.entry(mapping.inode).or_insert(new);
        if *is_whole || parts.contains(&(mapping.offset, size)) {
            return Ok(());
        }
        if size > LARGEST {
            return Err(format!("shares more than {} GiB of memory", LARGEST >> 30));
        }
        parts.push((mapping.offset, size));
        let no_room = |error| format!("shares more memory than there is room for: {error}");
        content.set_len(length(content).max(mapping.offset + size)).map_err(no_room)?;
        let mut piece = vec![0; PIECE];
        for from in (0..size).step_by(PIECE) {
            let piece = &mut piece[..PIECE.min((size - from) as usize)];
            if guest::read(process, mapping.addresses.start + from, piece) < piece.len() {
                return Err("shares memory that can't be read".to_owned());
            }
            let pages = piece.chunks(PAGE).zip((mapping.offset + from..).step_by(PAGE));
            let mut used = pages.filter(|(page, _)| *page != [0; PAGE]);
            used.try_for_each(|(page, at)| content.write_all_at(page, at)).map_err(no_room)?;
        }
        Ok(())
    }

    /// Keeps a piece of System V memory, which no process need have. Returns its number.
    pub(super) fn keep_whole(&mut self, original: &File) -> Result<u64, String> {
        self.0.insert(inode(original), Memory { content: copy_of(original)?, parts: Vec::new(), is_whole: true });
        Ok(inode(original))
    }

    pub(super) fn copy(&self) -> Result<Self, String> {
        let copy = |(&inode, old): (&u64, &Memory)| {
            Ok((inode, Memory { content: copy_of(&old.content)?, parts: Vec::new(), ..*old }))
        };
        self.0.iter().map(copy).collect::<Result<_, _>>().map(Self)
    }

    pub(super) fn content(&self, inode: u64) -> Result<File, String> {
        self.0[&inode].content.try_clone().map_err(|error| format!("the kernel can't open more files: {error}"))
    }
}

/// A mapping of shared memory.
pub(super) struct Region {
    mapping: Mapping,
    /// The file of the disk that it shows, if any.
    file: Option<FileId>,
}

impl Region {
    fn place(&self) -> [u64; 2] {
        [self.mapping.addresses.start, self.mapping.addresses.end - self.mapping.addresses.start]
    }

    /// Lets a fork keep only the addresses.
    pub(super) fn leave(&self, fork: RemoteSyscalls) {
        let ([start, size], flags) = (self.place(), libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_FIXED);
        fork.call(libc::SYS_mmap, &[start, size, libc::PROT_NONE as u64, flags as u64, u64::MAX]);
    }

    /// Gives it to a new process of a machine.
    pub(super) fn map<W: World>(
        &self,
        process: RemoteSyscalls,
        machine: &mut Machine<W>,
        memories: &Memories,
    ) -> Result<(), String> {
        let path = match self.file {
            Some(file) => machine.real_path(file)?,
            None => guest::path_of(&memories.0[&self.mapping.inode].content),
        };
        let rights = self.mapping.rights.bytes().zip([libc::PROT_READ, libc::PROT_WRITE, libc::PROT_EXEC]);
        let access = rights.filter(|(letter, _)| *letter != b'-').fold(0, |all, (_, right)| all | right);
        let (fd, [start, size]) = (process.open(&path, libc::O_RDWR as u64)?, self.place());
        let args = [start, size, access as u64, (libc::MAP_SHARED | libc::MAP_FIXED) as u64, fd, self.mapping.offset];
        process.must("map memory", libc::SYS_mmap, &args)?;
        process.call(libc::SYS_close, &[fd]);
        Ok(())
    }
}

impl<W: World> Machine<W> {
    /// The shared memory of a process. What is not on the disk is added to `memories`.
    pub(super) fn regions_of(&self, process: pid_t, memories: &mut Memories) -> Result<Vec<Region>, String> {
        let files: BTreeMap<u64, FileId> =
            self.files.contents.iter().map(|(file, content)| (inode(content), *file)).collect();
        let pages = self.clock.pages.inode();
        let mut regions = Vec::new();
        for mapping in guest::mappings(process) {
            if !mapping.is_in_memory() || mapping.inode == pages {
                continue;
            }
            let file = files.get(&mapping.inode).copied();
            let name =
                |file| self.world.files().names_of(file).next().map_or("(deleted)".to_owned(), |name| name.to_string());
            match (file, mapping.is_shared()) {
                (Some(file), false) if self.files.loaded.contains(&file) => continue,
                (Some(file), false) => return Err(format!("has a private mapping of the file {}", name(file))),
                (Some(file), true) if mapping.rights.contains('w') && !self.files.mapped.contains(&file) => {
                    return Err(format!("has made its mapping of {} writable afterwards", name(file)));
                }
                // The file is gone, or stands for an installed one. Nothing changes it.
                (None, false) => continue,
                (None, true) => memories.keep(process, &mapping)?,
                (Some(_), true) => {}
            }
            regions.push(Region { mapping, file });
        }
        Ok(regions)
    }
}
