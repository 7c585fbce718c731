//! What no seed can decide ends the run, with the place in the service.

use std::time::Duration;

use seedstorm_tokio::{Service, fact};
use tokio::net::{TcpListener, TcpStream, UnixDatagram};

use super::lab::{facts, failure};

/// Hides from the compiler that nothing follows.
fn yes() -> bool {
    std::hint::black_box(true)
}

/// Ignores a result.
fn done<T>(_: T) {}

/// A service whose servers do this.
macro_rules! service {
    ($act:expr) => {{
        fn service() -> Service {
            Service::new("test", "does what it must not").server(|_| async {
                tokio::time::sleep(Duration::from_secs(1)).await;
                done($act);
                std::future::pending::<()>().await;
            })
        }
        service
    }};
}

/// Asserts that a run fails in this way, at a place in this file.
fn assert_refused(service: fn() -> Service, what: &str) {
    let failure = failure(service, "");
    let kind = failure.evidence.kind.as_str();
    assert!(kind.starts_with("n1 ") && kind.contains(what), "{kind}");
    assert!(kind.contains("refusals"), "{kind}");
    assert_eq!(failure.at.to_string(), "1s", "{kind}");
    assert!(failure.evidence.values.iter().any(|(name, _)| name == "instead"));
}

#[test]
fn threads_are_refused() {
    let thread = "starts a thread";
    assert_refused(service!(std::thread::spawn(|| ())), thread);
    assert_refused(service!(tokio::runtime::Builder::new_multi_thread().worker_threads(2).build()), thread);
    assert_refused(service!(tokio::runtime::Runtime::new()), "starts a second runtime");
    assert_refused(service!(tokio::task::block_in_place(|| ())), "`block_in_place`, which needs threads");
    let nested =
        service!(seedstorm_tokio::task::block_in_place(|| tokio::runtime::Handle::current().block_on(async {})));
    assert_refused(nested, "`block_on` in `block_in_place`, which needs threads");
    let sleeps = service!(tokio::task::spawn_blocking(|| std::thread::sleep(Duration::from_secs(1))).await);
    assert_refused(sleeps, "to sleep");
}

#[test]
fn blocking_is_refused() {
    assert_refused(service!(std::thread::sleep(Duration::from_millis(1))), "to sleep");
    assert_refused(service!(std::thread::park()), "waits for another thread");
    let locks_twice = service!({
        let lock = std::sync::Mutex::new(());
        let _first = lock.lock();
        let _second = lock.lock();
    });
    assert_refused(locks_twice, "waits for another thread");
    let polls = service!(std::net::TcpStream::connect_timeout(&([127, 0, 0, 1], 80).into(), Duration::from_secs(1)));
    assert_refused(polls, "calls `poll`");
    let accepts = service!(std::net::TcpListener::bind("0.0.0.0:80").unwrap().accept());
    assert_refused(accepts, "to wait for a socket");
}

#[test]
fn what_only_the_real_system_has_is_refused() {
    assert_refused(service!(UnixDatagram::unbound()), "a socket that is not simulated");
    assert_refused(service!(std::fs::write("/tmp/seedstorm-refused", "")), "/tmp/seedstorm-refused");
    assert_refused(service!(std::fs::remove_file("/tmp/seedstorm-refused")), "/tmp/seedstorm-refused");
    assert_refused(service!(std::process::Command::new("true").status()), "starts a process");
    assert_refused(service!(tokio::net::UnixStream::pair()), "a Unix socket, which is outside");
    assert_refused(service!(tokio::net::unix::pipe::pipe()), "a pipe, which is outside");
    assert_refused(service!(TcpListener::bind("10.0.0.3:80").await), "10.0.0.3:80, which is not its own address");
    assert_refused(service!(TcpStream::connect("10.0.0.99:80").await), "10.0.0.99:80, which is the address of no node");
    assert_refused(service!(TcpStream::connect("192.0.2.1:80").await), "192.0.2.1:80, which is the address of no node");
    assert_refused(service!(std::os::unix::fs::symlink("a", "/none/b")), "creates the real file");
    assert_refused(service!(std::fs::hard_link("/none/a", "/none/b")), "creates the real file");
    assert_refused(service!(std::fs::write("/dev/shm/none/a", "")), "writes to the real file");
    assert_refused(service!(std::os::unix::fs::chown("/none/a", None, None)), "changes the real file");
    let touches = service!(std::fs::File::open("/dev/null").unwrap().set_times(std::fs::FileTimes::new()));
    assert_refused(touches, "changes a real file");
    // A library has tokio's own files, which another thread writes.
    let in_library = failure(service!(tokio::fs::write("/none/a", "").await), "");
    assert!(in_library.evidence.kind.contains("writes to the real file"), "{in_library:?}");
    let reads_around = service!({
        seedstorm_tokio::fs::write("/own", "").await.unwrap();
        std::fs::read("/own")
    });
    assert_refused(reads_around, "its own disk in the real file \"/own\"");
}

#[expect(unconditional_recursion, reason = "it overflows the stack")]
fn recurse(depth: u64) -> u64 {
    std::hint::black_box(recurse(std::hint::black_box(depth + 1))) + 1
}

#[test]
fn a_lost_process_ends_only_its_run() {
    let why = |service: fn() -> Service| {
        let failure = failure(service, "");
        (failure.evidence.kind, failure.at.to_string())
    };
    let at_once = |why: &str| (why.to_owned(), "1s".to_owned());
    assert_eq!(
        why(service!(if yes() {
            std::process::abort()
        })),
        at_once("the service aborted the process")
    );
    assert_eq!(
        why(service!(if yes() {
            std::process::exit(0)
        })),
        at_once("the service ended the process with status 0")
    );
    let overflow = "the service overflowed its stack, or used memory that it does not have";
    assert_eq!(why(service!(recurse(0))), at_once(overflow));
}

#[test]
fn a_node_that_spins_is_stopped() {
    let failure = failure(service!(while yes() {}), "");
    assert!(failure.evidence.kind.contains("seconds of processor time"), "{failure:?}");
}

#[test]
fn a_panic_and_an_error_are_told_with_their_place() {
    let panics = failure(service!(tokio::spawn(async { assert!(!yes(), "as it must") })), "");
    assert!(
        panics.evidence.kind.starts_with("panicked at") && panics.evidence.kind.contains("refusals.rs"),
        "{panics:?}"
    );
    fn expects() -> Service {
        Service::new("test", "expects a panic")
            .server(|_| async {
                fact(tokio::spawn(async { assert!(!yes(), "as it must") }).await.is_err());
                std::future::pending::<()>().await;
            })
            .expects_panics()
    }
    assert_eq!(facts(expects, "", 0), ["n1: true", "n2: true"]);
    fn fails() -> Service {
        Service::new("test", "ends").server(|_| async { seedstorm_tokio::fs::read("/none").await.map(|_| ()) })
    }
    let ends = failure(fails, "");
    assert_eq!(ends.property, "clean_boot");
    assert_eq!(seedstorm::campaign::answer::failure_title(&ends.property, &ends.evidence), "a service has ended");
    assert!(ends.evidence.to_string().contains("the main function of the service failed"), "{ends:?}");
}
