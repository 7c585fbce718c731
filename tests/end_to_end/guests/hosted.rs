//! Asserts what Linux does with files, sockets, threads and processes, as an ordinary dynamically linked program sees
//! it. It also passes outside the simulation, in an empty directory of an idle machine.

use std::fs::{self, File, Permissions};
use std::io::{self, ErrorKind, IoSlice, Read, Seek, SeekFrom, Write};
use std::net::{Shutdown, TcpListener, TcpStream, UdpSocket};
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileExt, MetadataExt, PermissionsExt, symlink};
use std::os::unix::net::{UnixListener, UnixStream};
use std::os::unix::process::{ExitStatusExt, parent_id};
use std::process::{self, Command, Stdio};
use std::sync::atomic::{AtomicI32, Ordering};
use std::sync::{Barrier, Condvar, Mutex};
use std::time::{Duration, Instant, UNIX_EPOCH};
use std::{env, ptr, thread};

const TICK: Duration = Duration::from_millis(20);

#[repr(C, packed)]
struct EpollEvent {
    events: u32,
    data: u64,
}

/// A `struct flock`. With zeros in the rest, it covers the whole file.
#[repr(C)]
struct RecordLock {
    kind: i16,
    whence: i16,
    rest: [i64; 3],
}

unsafe extern "C" {
    fn fcntl(fd: i32, command: i32, ...) -> i32;
    safe fn timerfd_create(clock: i32, flags: i32) -> i32;
    safe fn timerfd_settime(fd: i32, flags: i32, new: &[i64; 4], old: Option<&mut [i64; 4]>) -> i32;
    safe fn epoll_create1(flags: i32) -> i32;
    safe fn epoll_ctl(epoll: i32, operation: i32, fd: i32, event: &EpollEvent) -> i32;
    fn epoll_wait(epoll: i32, events: *mut EpollEvent, count: i32, timeout_ms: i32) -> i32;
    safe fn eventfd(count: u32, flags: i32) -> i32;
    safe fn eventfd_read(fd: i32, count: &mut u64) -> i32;
    safe fn eventfd_write(fd: i32, count: u64) -> i32;
    fn mmap(address: *mut u8, length: usize, protection: i32, flags: i32, fd: i32, offset: i64) -> *mut u8;
    fn signal(number: i32, handler: extern "C" fn(i32)) -> usize;
    safe fn sighold(number: i32) -> i32;
    safe fn sigrelse(number: i32) -> i32;
    safe fn raise(number: i32) -> i32;
    safe fn umask(mask: u32) -> u32;
}

fn main() -> io::Result<()> {
    if env::args().nth(1).as_deref() == Some("child") {
        println!("{} {}", io::read_to_string(io::stdin())?, parent_id());
        process::exit(7);
    }
    for check in [file_data, file_names, locks, record_locks, mappings, tcp, other_sockets, readiness, processes] {
        check()?;
    }
    timers();
    threads();
    signals();
    Ok(())
}

#[track_caller]
fn assert_fails<T>(result: io::Result<T>, kind: ErrorKind) {
    assert_eq!(result.err().map(|error| error.kind()), Some(kind));
}

fn file_data() -> io::Result<()> {
    umask(0o027);
    let mut file = File::create_new("data")?;
    assert_fails(File::create_new("data"), ErrorKind::AlreadyExists);
    assert_eq!(file.write_vectored(&[IoSlice::new(b"ab"), IoSlice::new(b"cd")])?, 4);
    file.write_all_at(b"z", 6)?;
    assert_eq!(file.stream_position()?, 4);
    assert_eq!(file.try_clone()?.seek(SeekFrom::End(-4))?, 3);
    assert_eq!(io::read_to_string(&file)?, "d\0\0z");
    let mut appender = File::options().append(true).open("data")?;
    file.set_len(2)?;
    appender.write_all(b"e")?;
    file.set_len(4)?;
    file.sync_data()?;
    assert_eq!((fs::copy("data", "copy")?, fs::read("copy")?), (4, b"abe\0".to_vec()));
    assert!(File::open("data")?.write(b"x").is_err() && appender.read(&mut [0]).is_err());
    assert_eq!(file.metadata()?.mode(), 0o100640);
    file.set_permissions(Permissions::from_mode(0o600))?;
    file.set_modified(UNIX_EPOCH + Duration::from_secs(1000))?;
    assert_eq!((file.metadata()?.mode(), file.metadata()?.mtime()), (0o100600, 1000));
    assert_eq!(File::create("data")?.metadata()?.len(), 0);
    Ok(())
}

fn file_names() -> io::Result<()> {
    fs::create_dir_all("a/b")?;
    fs::write("a/old", "old")?;
    fs::write("a/new", "new")?;
    let replaced = File::open("a/old")?;
    fs::rename("a/new", "a/old")?;
    fs::hard_link("a/old", "a/hard")?;
    symlink("../hard", "a/b/soft")?;
    fs::rename("a", "c")?;
    assert_eq!([io::read_to_string(replaced)?, fs::read_to_string("c/b/soft")?], ["old", "new"]);
    assert_eq!(fs::metadata("c/b/soft")?.nlink(), 2);
    assert!(fs::symlink_metadata("c/b/soft")?.is_symlink());
    assert_eq!(fs::canonicalize("c/b/soft")?, env::current_dir()?.join("c/hard"));
    let mut names: Vec<_> = fs::read_dir("c")?.map(|entry| entry.unwrap().file_name()).collect();
    names.sort();
    assert_eq!(names, ["b", "hard", "old"]);
    assert_fails(fs::remove_dir("c"), ErrorKind::DirectoryNotEmpty);
    assert_fails(fs::remove_file("c"), ErrorKind::IsADirectory);
    assert_fails(File::open("c/old/x"), ErrorKind::NotADirectory);
    fs::remove_dir_all("c")?;
    assert_fails(fs::metadata("c"), ErrorKind::NotFound);
    Ok(())
}

fn locks() -> io::Result<()> {
    let (one, other) = (File::create("lock")?, File::open("lock")?);
    one.lock_shared()?;
    assert!(other.try_lock_shared().is_ok() && other.try_lock().is_err());
    drop(one);
    assert!(other.try_lock().is_ok() && File::open("lock")?.try_lock_shared().is_err());
    Ok(())
}

fn record_locks() -> io::Result<()> {
    // Unlike those of `F_SETLK`, these locks conflict within one process too.
    const OFD_SETLK: i32 = 37;
    const OFD_SETLKW: i32 = 38;
    const WRITE: RecordLock = RecordLock { kind: 1, whence: 0, rest: [0; 3] };
    // SAFETY: both commands take a pointer to a `struct flock`.
    let lock = |file: &File, command: i32| unsafe { fcntl(file.as_raw_fd(), command, &WRITE) };
    let (holder, other, began) = (File::create("records")?, File::create("records")?, Instant::now());
    assert_eq!(lock(&holder, OFD_SETLK), 0);
    thread::spawn(move || {
        thread::sleep(TICK);
        drop(holder);
    });
    assert_eq!((lock(&other, OFD_SETLK), io::Error::last_os_error().kind()), (-1, ErrorKind::WouldBlock));
    assert!(lock(&other, OFD_SETLKW) == 0 && began.elapsed() >= TICK);
    Ok(())
}

fn mappings() -> io::Result<()> {
    const READ_WRITE: i32 = 3;
    const SHARED: i32 = 1;
    const PRIVATE: i32 = 2;
    let file = File::create_new("mapped")?;
    for (flags, expected) in [(PRIVATE, b"a"), (SHARED, b"b")] {
        file.write_all_at(b"a", 4096)?;
        // SAFETY: the mapping is new, and the file has a byte at its start.
        unsafe { *mmap(ptr::null_mut(), 4096, READ_WRITE, flags, file.as_raw_fd(), 4096) += 1 };
        assert_eq!(&fs::read("mapped")?[4096..], expected);
    }
    Ok(())
}

fn tcp() -> io::Result<()> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let address = listener.local_addr()?;
    assert_fails(TcpListener::bind(address), ErrorKind::AddrInUse);
    let mut client = TcpStream::connect_timeout(&address, 50 * TICK)?;
    let (mut server, peer) = listener.accept()?;
    assert_eq!((peer, client.peer_addr()?), (client.local_addr()?, address));
    client.write_all(b"ping")?;
    client.shutdown(Shutdown::Write)?;
    assert_eq!((server.peek(&mut [0])?, &*io::read_to_string(&server)?), (1, "ping"));
    assert_fails(client.write(b"x"), ErrorKind::BrokenPipe);
    client.set_read_timeout(Some(TICK))?;
    assert_fails(client.read(&mut [0]), ErrorKind::WouldBlock);
    server.write_all(b"pong")?;
    listener.set_nonblocking(true)?;
    assert_fails(listener.accept(), ErrorKind::WouldBlock);
    drop((server, listener));
    assert_eq!(io::read_to_string(client)?, "pong");
    assert_fails(TcpStream::connect(address), ErrorKind::ConnectionRefused);
    Ok(())
}

fn other_sockets() -> io::Result<()> {
    let (sender, receiver) = (UdpSocket::bind("127.0.0.1:0")?, UdpSocket::bind("127.0.0.1:0")?);
    for (datagram, received) in [("too long", 4), ("ab", 2)] {
        sender.send_to(datagram.as_bytes(), receiver.local_addr()?)?;
        assert_eq!(receiver.recv_from(&mut [0; 4])?, (received, sender.local_addr()?));
    }
    let listener = UnixListener::bind("socket")?;
    UnixStream::connect("socket")?.write_all(b"local")?;
    assert_eq!(io::read_to_string(listener.accept()?.0)?, "local");
    Ok(())
}

fn readiness() -> io::Result<()> {
    const ADD: i32 = 1;
    const READABLE: u32 = 1;
    const ONE_SHOT: u32 = 1 << 30;
    const EDGE: u32 = 1 << 31;
    for (mode, expected) in [(0, [0, 9, 9, 9]), (EDGE, [0, 9, 0, 9]), (ONE_SHOT, [0, 9, 0, 0])] {
        let (epoll, counter, mut total) = (epoll_create1(0), eventfd(0, 0), 0);
        assert_eq!(epoll_ctl(epoll, ADD, counter, &EpollEvent { events: READABLE | mode, data: 9 }), 0);
        let reported = [0, 2, 0, 3].map(|added| {
            assert!(added == 0 || eventfd_write(counter, added) == 0);
            let mut event = EpollEvent { events: 0, data: 0 };
            // SAFETY: there is room for one event.
            unsafe { epoll_wait(epoll, &mut event, 1, 1) };
            event.data
        });
        assert_eq!((reported, eventfd_read(counter, &mut total), total), (expected, 0, 5));
    }
    // This is more than a pipe holds, so the writer has to wait for the reader.
    let (reader, mut writer) = io::pipe()?;
    thread::spawn(move || writer.write_all(&[b'x'; 100_000]));
    assert_eq!(io::read_to_string(reader)?.len(), 100_000);
    Ok(())
}

fn processes() -> io::Result<()> {
    let mut command = Command::new(env::current_exe()?);
    command.arg("child").stdin(Stdio::piped()).stdout(Stdio::piped());
    let (mut exits, mut killed) = (command.spawn()?, command.spawn()?);
    assert_eq!(exits.try_wait()?, None);
    exits.stdin.take().unwrap().write_all(b"child of")?;
    let output = exits.wait_with_output()?;
    assert_eq!((output.status.code(), output.stdout), (Some(7), format!("child of {}\n", process::id()).into()));
    killed.kill()?;
    assert_eq!(killed.wait()?.signal(), Some(9));
    assert_fails(Command::new("./missing").spawn(), ErrorKind::NotFound);
    Ok(())
}

/// Setting a timer again discards the expirations that were not read.
fn timers() {
    const MONOTONIC: i32 = 1;
    const NONBLOCK: i32 = 0o4000;
    let timer = timerfd_create(MONOTONIC, NONBLOCK);
    let set = |seconds: i64, nanos: i64| assert_eq!(timerfd_settime(timer, 0, &[0, 0, seconds, nanos], None), 0);
    for (set_again, expected) in [(None, 1), (Some(100), 0), (Some(0), 0)] {
        set(0, 1_000_000);
        thread::sleep(TICK);
        if let Some(seconds) = set_again {
            set(seconds, 0);
        }
        let mut expirations = 0;
        eventfd_read(timer, &mut expirations);
        assert_eq!(expirations, expected);
    }
}

fn threads() {
    let (began, barrier, count) = (Instant::now(), Barrier::new(3), Mutex::new(0));
    thread::scope(|scope| {
        for _ in 0..3 {
            scope.spawn(|| {
                barrier.wait();
                let mut count = count.lock().unwrap();
                thread::sleep(TICK);
                *count += 1;
            });
        }
    });
    let (count, wait) = Condvar::new().wait_timeout(count.lock().unwrap(), TICK).unwrap();
    assert!(*count == 3 && wait.timed_out());
    assert!((4 * TICK..5 * TICK).contains(&began.elapsed()), "{:?}", began.elapsed());
}

fn signals() {
    const SIGUSR1: i32 = 10;
    static SUM: AtomicI32 = AtomicI32::new(0);
    extern "C" fn add(number: i32) {
        SUM.fetch_add(number, Ordering::SeqCst);
    }
    // SAFETY: the handler only changes an atomic.
    unsafe { signal(SIGUSR1, add) };
    assert_eq!([sighold(SIGUSR1), raise(SIGUSR1), raise(SIGUSR1), SUM.load(Ordering::SeqCst)], [0; 4]);
    assert_eq!([sigrelse(SIGUSR1), SUM.load(Ordering::SeqCst)], [0, SIGUSR1]);
}
