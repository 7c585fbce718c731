//! How much space and memory files take, and what a power failure does to deleted and exchanged files.

use super::*;
use crate::files::pages::shared_pages;

/// Pages that differ from each other, and from those of other rounds.
fn distinct(round: u8, pages: u8) -> Vec<u8> {
    (0..pages).flat_map(|page| [round, page].repeat(PAGE / 2)).collect()
}

impl Disk {
    fn delete(&mut self, path: &str) -> &mut Self {
        let file = self.id(path);
        self.0.apply(Change::Remove { path: path.to_owned(), time: 5 });
        self.0.apply(Change::Free { file });
        self
    }
}

#[test]
fn data_is_in_memory_once_until_its_deletion_is_durable() {
    for file_system in [Ext4, Xfs, Posix] {
        let mut disk = Disk::new(file_system);
        for round in 0..3 {
            for (number, part) in distinct(round, 10).chunks(100).enumerate() {
                disk.write("/f", number * 100, part);
            }
            disk.0.apply(Change::SyncAll);
            assert_eq!((shared_pages(), disk.0.seen.usage().disk), (9, 10 * BLOCK), "the last page is private");
            assert_eq!(disk.delete("/f").0.seen.usage().disk, 0);
            assert_eq!(content(&disk.after(&mut |_| 0), "/f"), Some(distinct(round, 10)));
            disk.wait(31);
            assert_eq!((shared_pages(), disk.0.durable.usage().disk), (0, 0));
        }
    }
}

#[test]
fn a_deleted_file_that_was_never_synced_may_come_back_with_its_data() {
    assert_eq!(Disk::new(Ext4).write("/f", 0, b"new").delete("/f").outcomes("/f"), ["", "-", "new"]);
}

#[test]
fn much_deleted_data_commits_the_journal() {
    let mut disk = Disk::with(Xfs, &[("/f", b"old")]);
    disk.on("/f", |file| Change::Write { file, at: 0, data: vec![1; 65 << 20].into(), time: 0 }).delete("/f");
    assert!(disk.0.durable.data.is_empty());
}

#[test]
fn a_power_failure_keeps_or_loses_an_exchange_as_a_whole() {
    for file_system in [Ext4, Xfs, Posix] {
        let mut disk = Disk::new(file_system);
        for directory in ["/a", "/b", "/b/c"] {
            disk.create(directory, FileKind::Folder);
        }
        disk.write("/a/f", 0, b"1").write("/b/c/f", 0, b"2").0.apply(Change::SyncAll);
        disk.0.apply(Change::Exchange { paths: ["/a".into(), "/b/c".into()], time: 5 });
        let both = |tree: &Tree| ["/a/f", "/b/c/f"].map(|path| content(tree, path).unwrap()).concat();
        assert_eq!(disk.each(both), [b"12", b"21"]);
        assert_eq!(disk.fsync("/b").each(both), [b"21"]);
    }
}

proptest! {
    #[test]
    fn pages_behave_like_a_vector(steps in prop::collection::vec((0..5 * PAGE, prop_oneof![0..4_usize, 0..2 * PAGE], 0..3_u8), 1..20)) {
        let (mut data, mut bytes, mut blocks) = (Data::default(), Vec::new(), BTreeSet::new());
        let mut copies = Vec::new();
        for (at, length, byte) in steps {
            let end = at + length;
            if length == 0 {
                data.set_length(at as u64);
                bytes.resize(at, 0);
                blocks.retain(|block| block * PAGE < at);
            } else {
                let needed = at / PAGE..end.div_ceil(PAGE);
                let lacking = needed.clone().filter(|block| !blocks.contains(block)).nth(byte.into());
                let fitting = lacking.map_or(length, |block| (block * PAGE).saturating_sub(at));
                prop_assert_eq!(data.fitting([at as u64, end as u64], u64::from(byte) * BLOCK), fitting as u64);
                data.write(at as u64, &vec![byte; length]);
                bytes.resize(bytes.len().max(end), 0);
                bytes[at..end].fill(byte);
                blocks.extend(needed);
            }
            prop_assert_eq!(data.allocated(), blocks.len() as u64 * BLOCK);
            let mut read = vec![9; 2 * PAGE];
            let count = data.read(at as u64 / 2, &mut read);
            prop_assert!(read[..count] == bytes[at / 2..bytes.len().min(at / 2 + 2 * PAGE)]);
            copies.extend((byte == 0).then(|| (data.clone(), bytes.clone())));
        }
        prop_assert!(copies.iter().all(|(data, bytes)| data.to_vec() == *bytes));
    }
}
