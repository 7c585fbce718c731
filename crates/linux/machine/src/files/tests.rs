//! What each file system keeps. `outcomes` collects the results of many power failures.

mod space;

use std::collections::BTreeSet;

use proptest::prelude::*;
use seedstorm_base::rng::{RngKey, Seed};
use seedstorm_base::time::{Span, Time};

use super::*;
use FileSystem::{Ext4, Posix, Xfs};

const PAGE: usize = BLOCK as usize;

struct Disk(Files);

impl Disk {
    fn new(file_system: FileSystem) -> Self {
        let mut files = Files::default();
        files.advance(DiskClock { now: Time::ZERO, file_system, write_back: Span::secs(20) });
        Self(files)
    }

    /// One on which these files are durable.
    fn with(file_system: FileSystem, files: &[(&str, &[u8])]) -> Self {
        let mut disk = Self::new(file_system);
        files.iter().for_each(|(path, data)| _ = disk.write(path, 0, data));
        disk.0.apply(Change::SyncAll);
        disk
    }

    fn create(&mut self, path: &str, kind: FileKind) -> FileId {
        let file = self.0.seen.new_file();
        self.0.apply(Change::Create { path: path.to_owned(), file, kind, mode: 0o755, time: 1 });
        file
    }

    fn id(&mut self, path: &str) -> FileId {
        self.0.seen.at(path).unwrap_or_else(|| self.create(path, FileKind::File))
    }

    fn on(&mut self, path: &str, change: impl FnOnce(FileId) -> Change) -> &mut Self {
        let change = change(self.id(path));
        self.0.apply(change);
        self
    }

    fn write(&mut self, path: &str, at: usize, data: &[u8]) -> &mut Self {
        self.on(path, |file| Change::Write { file, at: at as u64, data: data.into(), time: 2 })
    }

    fn truncate(&mut self, path: &str, length: u64) -> &mut Self {
        self.on(path, |file| Change::SetLength { file, length, time: 3 })
    }

    fn fsync(&mut self, path: &str) -> &mut Self {
        self.on(path, |file| Change::Sync { file: Some(file) })
    }

    fn fdatasync(&mut self, path: &str) -> &mut Self {
        self.on(path, |file| Change::SyncData { file, range: WHOLE_FILE })
    }

    fn rename(&mut self, from: &str, to: &str) -> &mut Self {
        self.on(from, |_| Change::Rename { from: from.to_owned(), to: to.to_owned(), time: 4 })
    }

    fn wait(&mut self, seconds: u64) -> &mut Self {
        self.0.advance(DiskClock { now: self.0.clock.now + Span::secs(seconds), ..self.0.clock });
        self
    }

    fn after(&self, keep: &mut dyn FnMut(u64) -> u64) -> Tree {
        let mut files = self.0.clone();
        files.lose_cache(false, keep);
        files.seen
    }

    fn each<T: Ord>(&self, look: impl Fn(&Tree) -> T) -> Vec<T> {
        let outcome = |seed| {
            let mut rng = RngKey::new(Seed(seed)).stream();
            look(&self.after(&mut |most| rng.below(most + 1)))
        };
        (0..300).map(outcome).collect::<BTreeSet<T>>().into_iter().collect()
    }

    /// The contents of a file, with a dash for a missing file and dots for zeros.
    fn outcomes(&self, path: &str) -> Vec<String> {
        self.each(|tree| content(tree, path).map_or("-".into(), |it| String::from_utf8_lossy(&it).replace('\0', ".")))
    }
}

fn content(tree: &Tree, path: &str) -> Option<Vec<u8>> {
    Some(tree.data.get(&tree.at(path)?)?.to_vec())
}

/// Checks the outcomes for a file on ext4, XFS and POSIX.
#[track_caller]
fn check(files: &[(&str, &[u8])], act: impl Fn(&mut Disk) -> &mut Disk, path: &str, expected: [&[&str]; 3]) {
    for (file_system, expected) in [Ext4, Xfs, Posix].into_iter().zip(expected) {
        assert_eq!(act(&mut Disk::with(file_system, files)).outcomes(path), expected, "{file_system:?}");
    }
}

#[test]
fn any_subset_of_overwritten_pages_survives_and_one_may_tear() {
    for (file_system, _) in FileSystem::ALL {
        let mut disk = Disk::with(file_system, &[("/db", &[0; 2 * PAGE])]);
        disk.write("/db", PAGE, &[1; PAGE]).write("/db", 0, &[1; PAGE]);
        let sectors = |tree: &Tree| {
            let data = content(tree, "/db").unwrap();
            assert!(data.chunks(512).all(|sector| sector.iter().all(|&byte| byte == sector[0])));
            [0, PAGE].map(|at| data[at..at + PAGE].chunks(512).filter(|sector| sector[0] == 1).count())
        };
        let all = disk.each(sectors);
        assert!([[0, 0], [0, 8], [8, 0], [8, 8]].iter().all(|whole| all.contains(whole)), "{all:?}");
        assert!(all.len() > 4 && all.iter().all(|pages| pages.iter().any(|new| new % 8 == 0)), "{all:?}");
    }
}

#[test]
fn an_append_reads_as_zeros_once_ext4_has_journaled_its_length() {
    let log: &[(&str, &[u8])] = &[("/log", b"a")];
    let (whole, zeros): (&[&str], &[&str]) = (&["a", "ab"], &["a", "a.", "ab"]);
    check(log, |disk| disk.write("/log", 1, b"b"), "/log", [whole, whole, zeros]);
    check(log, |disk| disk.write("/log", 1, b"b").fsync("/new"), "/log", [zeros, whole, zeros]);
}

#[test]
fn only_ext4_writes_the_data_of_a_replacement_first() {
    let old: &[(&str, &[u8])] = &[("/conf", b"o")];
    let expected: [&[&str]; 3] = [&["n"], &["", "n"], &["", ".", "n"]];
    check(old, |disk| disk.write("/tmp", 0, b"n").rename("/tmp", "/conf").fsync("/"), "/conf", expected);
    let close = |file| Change::Close { file };
    let expected: [&[&str]; 3] = [&["n"], &["", "n"], &["", ".", "n", "o"]];
    check(old, |it| it.truncate("/conf", 0).write("/conf", 0, b"n").on("/conf", close).fsync("/x"), "/conf", expected);
}

#[test]
fn a_sync_commits_the_journal_if_its_file_has_a_change_in_it() {
    let files: &[(&str, &[u8])] = &[("/a", b"xy"), ("/other", b"x")];
    let (sure, open): (&[&str], &[&str]) = (&["xy"], &["-", "xy"]);
    check(files, |disk| disk.rename("/a", "/b").fsync("/other"), "/b", [open; 3]);
    check(files, |disk| disk.rename("/a", "/b").write("/other", 0, b"y").fdatasync("/other"), "/b", [open; 3]);
    check(files, |disk| disk.rename("/a", "/b").write("/other", 1, b"y").fdatasync("/other"), "/b", [sure, sure, open]);
    check(files, |disk| disk.rename("/a", "/b").fdatasync("/b"), "/b", [open, sure, open]);
    check(files, |disk| disk.rename("/a", "/b").fsync("/b"), "/b", [sure, sure, open]);
    check(files, |disk| disk.rename("/a", "/b").fsync("/"), "/b", [sure; 3]);
    check(files, |disk| disk.truncate("/a", 1).fsync("/new"), "/a", [&["x"], &["x"], &["x", "xy"]]);
}

#[test]
fn under_posix_each_directory_needs_its_own_sync() {
    let mut disk = Disk::new(Posix);
    disk.create("/d", FileKind::Folder);
    disk.write("/d/log", 0, b"x").fsync("/d/log").fsync("/d");
    assert_eq!(disk.outcomes("/d/log"), ["-", "x"]);
    assert_eq!(disk.fsync("/").outcomes("/d/log"), ["x"]);
}

#[test]
fn write_back_makes_names_and_then_data_durable() {
    let fresh = |seconds| [Ext4, Xfs].map(|it| Disk::new(it).write("/a", 0, b"x").wait(seconds).outcomes("/a"));
    assert_eq!(fresh(4), [["", "-", "x"]; 2]);
    assert_eq!(fresh(5), [["", ".", "x"], ["", "-", "x"]]);
    assert_eq!(fresh(30), [["x"]; 2]);
}

#[test]
fn msync_covers_its_range_and_any_sync_covers_a_direct_overwrite() {
    let mut disk = Disk::with(Ext4, &[("/db", &[0; 2 * PAGE])]);
    let pages = |disk: &Disk| disk.each(|tree| content(tree, "/db").map(|data| [data[0], data[PAGE]]).unwrap());
    disk.write("/db", 0, &[1]).write("/db", PAGE, &[1]).on("/db", |file| Change::SyncData { file, range: [0, 1] });
    assert_eq!(pages(&disk), [[1, 0], [1, 1]]);
    disk.on("/db", |file| Change::Direct { file, range: [BLOCK, BLOCK + 1] }).fdatasync("/other");
    assert_eq!(pages(&disk), [[1, 1]]);
}

#[test]
fn a_failed_sync_loses_its_pages_unless_they_are_written_again() {
    let mut disk = Disk::with(Ext4, &[("/wal", b"old")]);
    let file = disk.write("/wal", 0, b"new").id("/wal");
    disk.0.fail_flush(&Change::Sync { file: Some(file) });
    assert_eq!(disk.fsync("/wal").outcomes("/wal"), ["old"]);
    let [LostPage { cached, durable, .. }] = &disk.0.lost_pages()[..] else { panic!() };
    assert_eq!([&**cached, &**durable], [b"new", b"old"]);
    assert_eq!(disk.write("/wal", 3, b"!").fsync("/wal").outcomes("/wal"), ["new!"]);
    assert_eq!(disk.0.lost_pages(), []);
}

#[test]
fn a_failed_sync_writes_any_of_its_pages_but_never_all() {
    let lost = |seconds| {
        let mut disk = Disk::with(Ext4, &[("/db", &[0; 2 * PAGE])]);
        let file = disk.wait(seconds).write("/db", 0, &[1; 2 * PAGE]).id("/db");
        disk.0.fail_flush(&Change::Sync { file: Some(file) });
        disk.0.lost_pages().iter().map(|page| page.at / BLOCK).collect()
    };
    assert_eq!((0..60).map(lost).collect::<BTreeSet<Vec<u64>>>(), [vec![0], vec![0, 1], vec![1]].into());
}

#[test]
fn the_cache_holds_a_limited_amount() {
    let (mut disk, megabyte) = (Disk::with(Xfs, &[("/big", b"x")]), vec![1; 1 << 20]);
    (0..page_cache::MOST_DIRTY >> 20).for_each(|_| _ = disk.write("/big", 0, &megabyte));
    assert_eq!(content(&disk.after(&mut |_| 0), "/big"), Some(megabyte));
}

#[test]
fn shared_memory_does_not_outlast_a_power_failure() {
    assert_eq!(Disk::with(Ext4, &[("/dev/shm/a", b"x")]).outcomes("/dev/shm/a"), ["-"]);
}

#[test]
fn damage_changes_a_written_file() {
    let data: Vec<u8> = (0..3 * PAGE).map(|at| (at / PAGE) as u8 + 1).collect();
    for damage in Damage::ALL.into_iter().chain([Damage::Truncated]) {
        let mut files = Disk::with(Ext4, &[("/db", &data)]).0;
        files.damage(damage, &mut RngKey::new(Seed(1)).stream());
        let after = &files.seen.data[&1];
        let changed = data.iter().zip(&after.written()).filter(|(old, new)| old != new).count();
        let expected = match damage {
            Damage::Bit => 1,
            Damage::Block | Damage::Misplaced => PAGE,
            Damage::Truncated | Damage::Unreadable => 0,
        };
        assert_eq!((changed, after.len() < 3 * BLOCK), (expected, damage == Damage::Truncated), "{damage:?}");
        assert_eq!(after.is_unreadable(WHOLE_FILE), damage == Damage::Unreadable);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: proptest::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

    /// If everything survives, or everything was synced, programs find what they saw. A synced file keeps its data.
    #[test]
    fn nothing_is_lost_that_must_survive(
        model in 0..3_usize,
        steps in prop::collection::vec((0..8_u8, 0..3_usize, 0..9_000_usize, 1..6_000_usize), 1..30),
    ) {
        let (mut disk, names) = (Disk::new(FileSystem::ALL[model].0), ["/a", "/b", "/c"]);
        for (number, (action, name, at, length)) in (1..).zip(steps) {
            match (action, names[name]) {
                (0..=2, path) => disk.write(path, at, &vec![number; length]),
                (3, path) => disk.truncate(path, (at * (length % 2)) as u64),
                (4, path) => disk.rename(path, names[(name + 1) % 3]),
                (5, path) => disk.on(path, |file| Change::Close { file }),
                (6, path) => disk.fdatasync(path),
                _ => disk.wait(at as u64 / 500),
            };
        }
        let mut rng = RngKey::new(Seed(disk.0.sequence)).stream();
        let seen = names.map(|path| content(&disk.0.seen, path));
        let all = disk.after(&mut |most| most);
        prop_assert_eq!(&names.map(|path| content(&all, path)), &seen);
        for (path, seen) in names.into_iter().zip(seen).filter(|(_, seen)| seen.is_some()) {
            let left = disk.fdatasync(path).fsync("/").after(&mut |most| rng.below(most + 1));
            prop_assert_eq!(content(&left, path), seen);
        }
    }
}
