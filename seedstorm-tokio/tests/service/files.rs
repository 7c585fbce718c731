//! The disk of a node.

use std::fs::Permissions;
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use seedstorm_tokio::{Service, fact};
use tokio::io::AsyncWriteExt;

use super::lab::facts;

/// Makes calls, and notes each with its result.
macro_rules! results {
    ($($call:expr),* $(,)?) => {
        vec![$({
            let result = $call.map_err(|error: io::Error| (error.kind(), error.raw_os_error()));
            format!("{}: {result:?}", stringify!($call))
        }),*]
    };
}

/// The same calls, compiled for tokio's files and for the simulated ones.
macro_rules! use_files {
    ($name:ident, $files:path) => {
        mod $name {
            use std::io::SeekFrom;
            use std::path::Path;

            use tokio::io::{AsyncReadExt, AsyncSeekExt};
            use $files as fs;

            use super::*;

            pub(super) async fn use_files(root: &Path) -> io::Result<Vec<String>> {
                Ok([data(root).await?, links(root).await?, permissions(root).await?, handles(root).await?].concat())
            }

            async fn links(root: &Path) -> io::Result<Vec<String>> {
                let at = |name: &str| root.join("links").join(name);
                fs::create_dir_all(at("a/b")).await?;
                fs::write(at("a/file"), "text").await?;
                let base = fs::canonicalize(at("")).await?;
                let inode = fs::metadata(at("a/file")).await?.ino();
                let mut seen = results![
                    fs::hard_link(at("a/file"), at("hard")).await,
                    fs::hard_link(at("a/file"), at("hard")).await,
                    fs::hard_link(at("a"), at("other")).await,
                    fs::symlink("a/b", at("soft")).await,
                    fs::symlink(at("new"), at("dangling")).await,
                    fs::symlink("loop", at("loop")).await,
                    fs::metadata(at("hard")).await.map(|it| (it.nlink(), it.ino() == inode)),
                    fs::symlink_metadata(at("soft")).await.map(|it| (it.is_symlink(), it.len(), it.mode())),
                    fs::read_link(at("soft")).await,
                    fs::read_link(at("hard")).await,
                    fs::canonicalize(at("soft/../file")).await.map(|it| it == base.join("a/file")),
                    fs::read(at("loop")).await,
                    fs::read(at("hard/")).await,
                    fs::read("").await,
                    fs::try_exists(at("dangling")).await,
                    fs::create_dir_all(at("dangling")).await,
                    fs::create_dir_all(at("hard/x/y")).await,
                    fs::create_dir_all(at("soft/x/y")).await,
                    fs::File::create_new(at("dangling")).await.map(drop),
                    fs::write(at("dangling"), "through").await,
                    fs::read_to_string(at("new")).await,
                    fs::File::options().read(true).custom_flags(libc::O_NOFOLLOW).open(at("soft")).await.map(drop),
                    fs::remove_dir_all(at("hard")).await,
                    fs::remove_dir_all(at("soft")).await,
                    fs::try_exists(at("a/b/x/y")).await,
                ];
                let mut entries = fs::read_dir(at("")).await?;
                while let Some(entry) = entries.next_entry().await? {
                    let (kind, known): (std::fs::FileType, _) = (entry.file_type().await?, entry.metadata().await?);
                    assert_eq!((known.file_type(), known.ino()), (kind, entry.ino()));
                    seen.push(format!("{:?}", (entry.file_name(), kind.is_file(), kind.is_dir(), kind.is_symlink())));
                }
                seen.sort();
                fs::remove_dir_all(at("")).await.map(|()| seen)
            }

            async fn permissions(root: &Path) -> io::Result<Vec<String>> {
                let at = |name: &str| root.join("permissions").join(name);
                fs::DirBuilder::new().recursive(true).mode(0o700).create(at("a")).await?;
                let file = fs::File::options().write(true).create(true).mode(0o400).open(at("a/file")).await?;
                Ok(results![
                    fs::metadata(at("")).await.map(|it| it.mode()),
                    file.metadata().await.map(|it| (it.permissions().readonly(), it.mode())),
                    fs::write(at("a/file"), "").await,
                    file.set_permissions(Permissions::from_mode(0o666)).await,
                    fs::copy(at("a/file"), at("copy")).await,
                    fs::copy(at("a"), at("copy")).await,
                    fs::metadata(at("copy")).await.map(|it| it.mode()),
                    fs::set_permissions(at("a"), Permissions::from_mode(0o100)).await,
                    fs::read_dir(at("a")).await.map(drop),
                    fs::remove_file(at("a/file")).await,
                    fs::read(at("a/file")).await,
                    fs::set_permissions(at("a"), Permissions::from_mode(0o700)).await,
                ])
            }

            async fn handles(root: &Path) -> io::Result<Vec<String>> {
                let mut file = fs::File::create(root.join("times")).await?;
                let mut clone = file.try_clone().await?;
                let made = file.metadata().await?.modified()?;
                let early = UNIX_EPOCH - Duration::new(5, 6);
                // The real kernel's times are coarse.
                tokio::time::sleep(Duration::from_millis(30)).await;
                file.set_max_buf_size(3);
                Ok(results![
                    file.write(b"text").await,
                    file.flush().await,
                    clone.stream_position().await,
                    clone.read_u8().await,
                    clone.seek(SeekFrom::Start(u64::MAX)).await,
                    file.metadata().await?.modified().map(|time| made < time && time <= SystemTime::now()),
                    file.set_modified(early).await,
                    file.set_times(fs::FileTimes::new().set_accessed(UNIX_EPOCH)).await,
                    file.metadata().await?.accessed(),
                    fs::remove_file(root.join("times")).await,
                    file.metadata().await.map(|it| (it.modified().ok(), it.mtime(), it.mtime_nsec(), it.nlink())),
                ])
            }

            async fn data(root: &Path) -> io::Result<Vec<String>> {
                let mut seen = Vec::new();
                let mut note = |what: String| seen.push(what);
                fs::create_dir_all(root.join("a/b")).await?;
                fs::write(root.join("a/one"), "first\n").await?;
                let mut log = fs::OpenOptions::new().append(true).create(true).open(root.join("a/one")).await?;
                log.write_all(b"second\n").await?;
                log.flush().await?;
                log.sync_data().await?;
                note(fs::read_to_string(root.join("a/one")).await?);
                let mut file = fs::OpenOptions::new().read(true).write(true).open(root.join("a/one")).await?;
                file.seek(SeekFrom::End(-3)).await?;
                file.write_all(b"ND!!").await?;
                file.flush().await?;
                file.set_len(12).await?;
                file.rewind().await?;
                let mut text = String::new();
                file.read_to_string(&mut text).await?;
                note(text);
                file.sync_all().await?;
                note(format!("{}", file.metadata().await?.len()));
                fs::rename(root.join("a"), root.join("c")).await?;
                fs::copy(root.join("c/one"), root.join("c/two")).await?;
                fs::rename(root.join("c/two"), root.join("c/one")).await?;
                let mut entries = fs::read_dir(root.join("c")).await?;
                let mut names = Vec::new();
                while let Some(entry) = entries.next_entry().await? {
                    names.push((entry.file_name(), entry.metadata().await?.is_dir()));
                }
                names.sort();
                note(format!("{names:?}"));
                for wrong in [
                    fs::read(root.join("a/one")).await.map(|_| ()),
                    fs::write(root.join("none/one"), "").await,
                    fs::create_dir(root.join("c")).await,
                    fs::remove_dir(root.join("c")).await,
                    fs::remove_file(root.join("c/two")).await,
                    fs::File::create_new(root.join("c/one")).await.map(|_| ()),
                    fs::OpenOptions::new().open(root.join("c/one")).await.map(|_| ()),
                    fs::OpenOptions::new().append(true).truncate(true).open(root.join("c/one")).await.map(|_| ()),
                    fs::rename(root.join("c/b"), root.join("c/one")).await,
                    fs::rename(root.join("c/one"), root.join("c/b")).await,
                    fs::rename(root.join("c/b"), root.join("c")).await,
                    fs::read(root.join("c")).await.map(|_| ()),
                    fs::read(root.join("c/one/x")).await.map(|_| ()),
                    fs::write(root.join("c/one/x"), "").await,
                    fs::remove_file(root.join("c")).await,
                    fs::remove_dir(root.join("c/one")).await,
                    fs::read_dir(root.join("c/one")).await.map(|_| ()),
                    fs::read_dir(root.join("none")).await.map(|_| ()),
                    fs::metadata(root.join("c/one/x")).await.map(|_| ()),
                ] {
                    note(results![wrong].concat());
                }
                fs::remove_file(root.join("c/one")).await?;
                fs::remove_dir(root.join("c/b")).await?;
                fs::remove_dir_all(root.join("c")).await?;
                note(format!("{}", fs::try_exists(root.join("c")).await?));
                Ok(seen)
            }
        }
    };
}

use_files!(real, tokio::fs);
use_files!(ours, seedstorm_tokio::fs);

fn user() -> Service {
    Service::new("test", "uses files").server(|_| async {
        ours::use_files("/".as_ref()).await.unwrap().into_iter().for_each(fact);
        std::future::pending::<()>().await;
    })
}

#[test]
fn simulated_files_behave_as_real_ones() {
    const NOBODY: u32 = 65_534;
    let root = std::env::temp_dir().join(format!("seedstorm-files-{}", std::process::id()));
    let mut builder = tokio::runtime::Builder::new_current_thread();
    // Permissions do not count for root. For other users, this does nothing.
    // SAFETY: a plain value, which concerns only the thread.
    builder.enable_time().on_thread_start(|| _ = unsafe { libc::setfsuid(NOBODY) });
    let runtime = builder.build().unwrap();
    let real = runtime.block_on(real::use_files(&root.join("first"))).unwrap();
    assert_eq!(runtime.block_on(ours::use_files(&root.join("second"))).unwrap(), real, "outside of a simulation");
    std::fs::remove_dir_all(root).unwrap();
    let used = facts(user, "", 0);
    let used: Vec<&str> = used.iter().filter_map(|fact| fact.strip_prefix("n1: ")).collect();
    used.iter().zip(&real).for_each(|(used, real)| assert_eq!(*used, format!("{real:?}")));
    assert_eq!(used.len(), real.len());
}

/// The first server is killed, and later loses all that is not synced.
const CRASHES: &str = r#""faults": { "timeline": [
    { "id": "kill", "at": "1s", "lasts": "10ms", "kind": { "kill": {} }, "who": [1] },
    { "id": "power", "at": "2s", "lasts": "10ms", "kind": { "power": { "unsynced": "none" } }, "who": [1] }] }"#;

/// Makes a file with links at its first boot, and says at each what it finds.
async fn keep() -> io::Result<()> {
    use seedstorm_tokio::fs;
    if !fs::try_exists("/file").await? {
        let mut file = fs::File::options().append(true).create(true).custom_flags(libc::O_SYNC).open("/file").await?;
        fs::symlink("hard", "/soft").await?;
        fs::hard_link("/file", "/hard").await?;
        file.set_permissions(Permissions::from_mode(0o440)).await?;
        tokio::time::sleep(Duration::from_millis(250)).await;
        file.write_all(b"text").await?;
        file.flush().await?;
        fs::hard_link("/file", "/late").await?;
    }
    let known = fs::metadata("/soft").await?;
    let tenths = known.modified()?.duration_since(known.created()?).unwrap().as_millis() / 100;
    fact(format!("{} names, {:o}, {} bytes after 0.{tenths}s", known.nlink(), known.mode(), known.len()));
    std::future::pending().await
}

fn keeper() -> Service {
    Service::new("test", "keeps a file").server(|_| keep())
}

#[test]
fn links_permissions_and_times_survive_as_far_as_they_are_synced() {
    let check = |service: fn() -> Service| {
        let mut seen = facts(service, CRASHES, 0);
        seen.retain(|fact| fact.starts_with("n1"));
        assert_eq!(seen, [3, 3, 2].map(|names| format!(r#"n1: "{names} names, 100440, 4 bytes after 0.2s""#)));
    };
    check(keeper);
    #[cfg(feature = "programs")]
    check(|| keeper().in_processes());
}

/// Says what is in a file, and changes two bytes of it through memory: one before a sync, one after it.
#[cfg(feature = "programs")]
async fn map() -> io::Result<()> {
    use std::os::fd::AsRawFd;
    let file = std::fs::File::options().read(true).write(true).create(true).truncate(false).open("/mapped")?;
    let found = std::fs::read("/mapped")?;
    if found.is_empty() {
        file.set_len(2)?;
        // SAFETY: both bytes are mapped.
        unsafe {
            let memory = libc::mmap(std::ptr::null_mut(), 2, libc::PROT_WRITE, libc::MAP_SHARED, file.as_raw_fd(), 0);
            assert_ne!(memory, libc::MAP_FAILED);
            memory.cast::<u8>().write_volatile(1);
            assert_eq!(libc::msync(memory, 2, libc::MS_SYNC), 0);
            memory.cast::<u8>().add(1).write_volatile(2);
        }
    }
    fact(found);
    std::future::pending().await
}

#[cfg(feature = "programs")]
#[test]
fn writes_through_memory_survive_a_kill_and_need_a_sync_for_more() {
    let mut seen = facts(|| Service::new("test", "maps a file").server(|_| map()).in_processes(), CRASHES, 0);
    seen.retain(|fact| fact.starts_with("n1"));
    assert_eq!(seen, ["n1: []", "n1: [1, 2]", "n1: [1, 0]"]);
}
