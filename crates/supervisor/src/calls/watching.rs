//! `inotify`: what programs are told about changes of files.

use libc::{
    IN_ATTRIB, IN_CREATE, IN_DELETE, IN_DELETE_SELF, IN_IGNORED, IN_ISDIR, IN_MODIFY, IN_MOVE_SELF, IN_MOVED_FROM,
    IN_MOVED_TO,
};
use seedstorm_machine::files::{Change, FileId, FileKind, Last, folder_of};

use super::paths::{HERE, Place};
use super::transfer::Moved;
use super::{Call, DONE, failure};
use crate::machine::{Answer, Machine};
use crate::object::{Kind, Watcher};
use crate::world::World;

/// How many events wait at most (`max_queued_events`).
const WAITING: usize = 16_384;
/// The size of an event without its name, which is filled up to a multiple of it.
const HEADER: usize = 16;

/// A file, or the path of one that is not on the disk.
type Watched = Result<FileId, String>;

impl Watcher {
    /// As on Linux, an event is dropped if it equals the one before.
    fn add(&mut self, [watch, event, cookie]: [u32; 3], name: &str) {
        let room = if name.is_empty() { 0 } else { (name.len() + 1).next_multiple_of(HEADER) };
        let mut bytes = [&[watch, event, cookie, room as u32].map(u32::to_le_bytes).concat(), name.as_bytes()].concat();
        bytes.resize(HEADER + room, 0);
        if self.events.len() >= WAITING {
            bytes = [u32::MAX, libc::IN_Q_OVERFLOW, 0, 0].map(u32::to_le_bytes).concat();
        }
        if self.events.back() != Some(&bytes) {
            self.events.push_back(bytes);
        }
    }

    fn end(&mut self, watch: i32) -> bool {
        let was_there = self.watches.remove(&watch).is_some();
        if was_there {
            self.add([watch as u32, IN_IGNORED, 0], "");
        }
        was_there
    }
}

impl<W: World> Machine<W> {
    pub(super) fn call_watching(&mut self, thread: usize, call: Call) -> Option<Answer> {
        let [a, b, ..] = call.args;
        Some(match call.number {
            libc::SYS_inotify_init | libc::SYS_inotify_init1 => {
                let object = self.add_object(Kind::Watcher(Watcher::default()));
                self.watchers.push(object);
                let flags = if call.number == libc::SYS_inotify_init { 0 } else { a as i32 };
                Answer::Return(self.open_object(thread, object, flags))
            }
            libc::SYS_inotify_add_watch | libc::SYS_inotify_rm_watch => {
                let Some(object) = self.object(thread, a) else { return Some(failure(libc::EBADF)) };
                if call.number == libc::SYS_inotify_add_watch {
                    return Some(self.add_watch(thread, object, call).unwrap_or_else(failure));
                }
                if !self.watcher(object).is_ok_and(|watcher| watcher.end(b as i32)) {
                    return Some(failure(libc::EINVAL));
                }
                self.changed(object);
                DONE
            }
            _ => return None,
        })
    }

    fn watcher(&mut self, object: usize) -> Result<&mut Watcher, i32> {
        match &mut self.objects[object].kind {
            Kind::Watcher(watcher) => Ok(watcher),
            _ => Err(libc::EINVAL),
        }
    }

    fn add_watch(&mut self, thread: usize, object: usize, call: Call) -> Result<Answer, i32> {
        let asked = call.args[2] as u32;
        let has = |flag: u32| asked & flag != 0;
        let last = if has(libc::IN_DONT_FOLLOW) { Last::Link } else { Last::Target };
        let found = self.find(thread, (HERE, call.args[1]), last)?;
        let is_folder = match self.place(thread, &found) {
            _ if asked == 0 => return Err(libc::EINVAL),
            Place::Free | Place::Absent => return Err(libc::ENOENT),
            Place::Disk(file) => self.world.files().is_folder(file),
            place => matches!(place, Place::Folder),
        };
        if has(libc::IN_ONLYDIR) && !is_folder {
            return Err(libc::ENOTDIR);
        }
        let watched = self.watched(&found.path);
        let Watcher { watches, latest, .. } = self.watcher(object)?;
        let number = match watches.iter_mut().find(|(_, (known, _))| *known == watched) {
            Some(_) if has(libc::IN_MASK_CREATE) => return Err(libc::EEXIST),
            Some((&number, (_, events))) => {
                *events = asked | if has(libc::IN_MASK_ADD) { *events } else { 0 };
                number
            }
            None => {
                *latest += 1;
                watches.insert(*latest, (watched, asked));
                *latest
            }
        };
        Ok(Answer::Return(number.into()))
    }

    /// A folder that exists from the start may come onto the disk later, so it is known by its path.
    fn watched(&self, path: &str) -> Watched {
        self.world.files().at(path).filter(|_| !self.installed.has_own_folder(path)).ok_or_else(|| path.to_owned())
    }

    /// Reads as many whole events as fit.
    pub(super) fn take_events(&mut self, object: usize, most: usize) -> Moved {
        let Ok(Watcher { events, .. }) = self.watcher(object) else { return Moved::Error(libc::EBADF) };
        let mut bytes = Vec::new();
        while events.front().is_some_and(|next| bytes.len() + next.len() <= most) {
            bytes.extend(events.pop_front().unwrap_or_default());
        }
        match (bytes.is_empty(), events.is_empty()) {
            (false, _) => Moved::Bytes(bytes),
            (true, true) => Moved::Wait,
            (true, false) => Moved::Error(libc::EINVAL),
        }
    }

    /// Tells an event to those who watch a file or a folder. `name` is that of what it concerns in a folder.
    fn notify(&mut self, watched: &Watched, [event, cookie]: [u32; 2], name: &str) {
        for object in self.watchers.clone() {
            let Ok(watcher) = self.watcher(object) else { continue };
            let Some((&watch, &(_, asked))) = watcher.watches.iter().find(|(_, (it, _))| it == watched) else {
                continue;
            };
            let is_asked = asked & event & libc::IN_ALL_EVENTS != 0;
            if is_asked {
                watcher.add([watch as u32, event, cookie], name);
            }
            let ends = event == IN_DELETE_SELF || is_asked && asked & libc::IN_ONESHOT != 0;
            if ends {
                watcher.end(watch);
            }
            if ends || is_asked {
                self.changed(object);
            }
        }
    }

    fn notify_folder(&mut self, path: &str, [event, cookie]: [u32; 2], is_folder: bool) {
        let event = event | if is_folder { IN_ISDIR } else { 0 };
        self.notify(&self.watched(folder_of(path)), [event, cookie], path.rsplit('/').next().unwrap_or_default());
    }

    /// Something has happened to a file: tells those who watch it, or a folder that it is in.
    pub(crate) fn tell_watchers(&mut self, file: FileId, event: u32) {
        if self.watchers.is_empty() {
            return;
        }
        let is_folder = self.world.files().is_folder(file);
        let paths: Vec<String> = self.world.files().names_of(file).map(str::to_owned).collect();
        paths.iter().for_each(|path| self.notify_folder(path, [event, 0], is_folder));
        self.notify(&Ok(file), [event | if is_folder { IN_ISDIR } else { 0 }, 0], "");
    }

    /// Tells of a change that is about to be made.
    pub(super) fn announce(&mut self, change: &Change) {
        if self.watchers.is_empty() {
            return;
        }
        let tree = self.world.files();
        let is_folder = |path: &str| tree.at(path).is_some_and(|file| tree.is_folder(file));
        match change {
            Change::Create { path, .. } if self.installed.has_own_folder(path) => {}
            Change::Create { path, kind, .. } => self.notify_folder(path, [IN_CREATE, 0], *kind == FileKind::Folder),
            Change::Link { path, file, .. } => {
                self.notify(&Ok(*file), [IN_ATTRIB, 0], "");
                self.notify_folder(path, [IN_CREATE, 0], false);
            }
            Change::Remove { path, .. } => {
                let is_folder = is_folder(path);
                self.lose_name(path);
                self.notify_folder(path, [IN_DELETE, 0], is_folder);
            }
            Change::Rename { from, to, .. } => {
                // It only has to tell renames apart.
                let (is_folder, cookie) = (is_folder(from), (self.now / 100) as u32 | 1);
                self.notify_folder(from, [IN_MOVED_FROM, cookie], is_folder);
                self.notify_folder(to, [IN_MOVED_TO, cookie], is_folder);
                self.notify(&self.watched(from), [IN_MOVE_SELF, 0], "");
                self.lose_name(to);
            }
            Change::SetMode { file, .. } | Change::SetTimes { file, .. } => self.tell_watchers(*file, IN_ATTRIB),
            Change::Write { file, .. } | Change::SetLength { file, .. } => self.tell_watchers(*file, IN_MODIFY),
            Change::Sync { .. } | Change::SyncAll => {}
        }
    }

    fn lose_name(&mut self, path: &str) {
        let tree = self.world.files();
        let Some(file) = tree.at(path) else { return };
        let is_last = tree.names_of(file).count() == 1;
        if !tree.is_folder(file) {
            self.notify(&Ok(file), [IN_ATTRIB, 0], "");
        }
        if is_last {
            self.notify(&Ok(file), [IN_DELETE_SELF, 0], "");
        }
    }
}
