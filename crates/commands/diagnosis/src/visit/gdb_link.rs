//! The socket on which the stub waits for gdb, and one connection on it. Only this machine can reach it.

use std::cell::RefCell;
use std::io::{self, BufRead, BufReader, ErrorKind, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::atomic::Ordering;

use seedstorm_cli::report::terminal::visible;
use seedstorm_cli::terminal::console::Console;
use seedstorm_cli::terminal::error::CliError;
use seedstorm_cli::terminal::interrupt;
use seedstorm_model::process::computer::DebuggerLink;

use super::instant::Instant;

const HELP: &str = "goto INSTANT  goes to a time, a fault, line:TEXT or the violation, forwards or backwards\n\
                    processes     lists the processes of the service\n\
                    process ID    switches to another process\n\
                    After goto or process, disconnect and connect again.\n";

trait Stream: Read + Write {
    fn set_waiting(&self, waits: bool) -> io::Result<()>;
}

impl Stream for TcpStream {
    fn set_waiting(&self, waits: bool) -> io::Result<()> {
        self.set_nonblocking(!waits)
    }
}

impl Stream for UnixStream {
    fn set_waiting(&self, waits: bool) -> io::Result<()> {
        self.set_nonblocking(!waits)
    }
}

pub(super) enum Listener {
    Tcp(TcpListener),
    /// Its file is removed at the end.
    Unix(UnixListener, PathBuf),
}

impl Listener {
    /// Listens on a port of the loopback interface, or on a Unix socket if the address has a slash.
    pub(super) fn bind(address: &str) -> Result<Self, CliError> {
        let failed = |error: io::Error| CliError::input(format!("--listen: {address}: {error}"));
        if address.contains('/') {
            let socket = UnixListener::bind(address).map_err(failed)?;
            socket.set_nonblocking(true).map_err(failed)?;
            std::fs::set_permissions(address, PermissionsExt::from_mode(0o600)).map_err(failed)?;
            return Ok(Self::Unix(socket, address.into()));
        }
        let port = address.trim_start_matches("localhost").trim_start_matches(':').parse().ok();
        let place = port.map(|port| SocketAddr::from((Ipv4Addr::LOCALHOST, port))).or_else(|| address.parse().ok());
        let place = place.filter(|place| place.ip().is_loopback()).ok_or_else(|| {
            let allowed =
                "a port of the loopback interface, such as 1234, or the path of a Unix socket, such as ./gdb.sock";
            CliError::input(format!("--listen: {address:?} must be {allowed}; from another machine, use an SSH tunnel"))
        })?;
        TcpListener::bind(place)
            .and_then(|socket| socket.set_nonblocking(true).and(Ok(Self::Tcp(socket))))
            .map_err(failed)
    }

    /// What gdb's `target remote` needs.
    pub(super) fn address(&self) -> String {
        match self {
            Self::Tcp(socket) => socket.local_addr().map(|it| it.to_string()).unwrap_or_default(),
            Self::Unix(_, path) => std::path::absolute(path).unwrap_or_else(|_| path.clone()).display().to_string(),
        }
    }

    /// The connection that waits, if there is one.
    pub(super) fn accept(&self) -> Option<Link> {
        let stream: Box<dyn Stream> = match self {
            Self::Tcp(socket) => {
                Box::new(socket.accept().ok().filter(|(stream, _)| stream.set_nodelay(true).is_ok())?.0)
            }
            Self::Unix(socket, _) => Box::new(socket.accept().ok()?.0),
        };
        Some(Link(Rc::new(RefCell::new(Shared { stream: Some(BufReader::new(stream)), next: None }))))
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        if let Self::Unix(_, path) = self {
            let _ = std::fs::remove_file(path);
        }
    }
}

/// Where the next connection begins.
pub(super) enum Next {
    Instant(Instant),
    /// The process with this id, or the same one, where the run is now.
    Process(Option<u32>),
}

struct Shared {
    /// `None` once the session has ended.
    stream: Option<BufReader<Box<dyn Stream>>>,
    next: Option<Next>,
}

/// One connection. It ends when any of its handles is dropped.
pub(super) struct Link(Rc<RefCell<Shared>>);

impl Link {
    pub(super) fn share(&self) -> Self {
        Self(Rc::clone(&self.0))
    }

    pub(super) fn is_open(&self) -> bool {
        self.0.borrow().stream.is_some()
    }

    pub(super) fn take_next(&self) -> Option<Next> {
        self.0.borrow_mut().next.take()
    }

    fn with_stream<T>(&self, act: impl FnOnce(&mut BufReader<Box<dyn Stream>>) -> io::Result<T>) -> io::Result<T> {
        self.0.borrow_mut().stream.as_mut().map_or(Err(ErrorKind::NotConnected.into()), act)
    }
}

impl Drop for Link {
    fn drop(&mut self) {
        self.0.borrow_mut().stream = None;
    }
}

impl DebuggerLink for Link {
    fn receive(&mut self) -> io::Result<u8> {
        let mut byte = [0];
        loop {
            // A timer of the supervisor interrupts the wait from time to time.
            match self.with_stream(|stream| stream.read(&mut byte)) {
                Err(error)
                    if error.kind() == ErrorKind::Interrupted && !interrupt::stop_flag().load(Ordering::Relaxed) => {}
                Ok(0) => return Err(ErrorKind::UnexpectedEof.into()),
                result => return result.map(|_| byte[0]),
            }
        }
    }

    fn send(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.with_stream(|stream| stream.get_mut().write_all(bytes))
    }

    fn has_input(&mut self) -> bool {
        let look = |stream: &mut BufReader<Box<dyn Stream>>| {
            stream.get_ref().set_waiting(false)?;
            let looked = stream.fill_buf().map(drop);
            stream.get_ref().set_waiting(true).and(looked)
        };
        !self
            .with_stream(look)
            .is_err_and(|error| matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted))
    }

    fn monitor(&mut self, command: &str, processes: &[(u32, String)]) -> String {
        let (name, argument) = command.trim().split_once(' ').unwrap_or((command.trim(), ""));
        let argument = argument.trim().trim_matches(['"', '\'']);
        let listed = || processes.iter().map(|(id, line)| format!("{id:>7}  {}\n", visible(line))).collect::<String>();
        let next = match name {
            "goto" => argument.parse().map(Next::Instant).map_err(|why| format!("{}\n", visible(&why))),
            "process" => argument.parse().map(|id| Next::Process(Some(id))).map_err(|_| listed()),
            "processes" => return listed(),
            _ => return HELP.to_owned(),
        };
        let (next, answer) = next.map_or_else(|why| (Next::Process(None), why), |next| (next, String::new()));
        self.0.borrow_mut().next = Some(next);
        answer
    }

    fn note(&mut self, text: &str) {
        Console::new(false).print_note(text);
    }
}
