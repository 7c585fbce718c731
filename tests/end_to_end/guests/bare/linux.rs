//! The system calls of x86-64 Linux that the guest makes.

use alloc::ffi::CString;
use alloc::format;
use alloc::string::String;
use core::ffi::CStr;
use core::net::Ipv4Addr;

/// The error is an `errno`.
pub type Result<T> = core::result::Result<T, usize>;

pub const READ_ONLY: usize = 0;
/// `O_WRONLY | O_CREAT`, with `O_TRUNC` or with `O_APPEND`.
pub const REPLACE: usize = 0o1101;
pub const APPEND: usize = 0o2101;

const AF_INET: u8 = 2;
const SOCK_STREAM: usize = 1;
const SOCK_DGRAM: usize = 2;
const SOL_SOCKET: usize = 1;
const SO_REUSEADDR: usize = 2;
const SO_RCVTIMEO: usize = 20;
const SO_SNDTIMEO: usize = 21;
const MSG_NOSIGNAL: usize = 0x4000;
const RLIMIT_NOFILE: usize = 7;

enum Call {
    Read = 0,
    Write = 1,
    Open = 2,
    Close = 3,
    Sigprocmask = 14,
    Pause = 34,
    Nanosleep = 35,
    Getpid = 39,
    Socket = 41,
    Connect = 42,
    Accept = 43,
    Sendto = 44,
    Bind = 49,
    Listen = 50,
    Setsockopt = 54,
    Fork = 57,
    Uname = 63,
    Fsync = 74,
    Getcwd = 79,
    Rename = 82,
    Unlink = 87,
    Getrlimit = 97,
    Getuid = 102,
    Getgid = 104,
    ClockGettime = 228,
    ExitGroup = 231,
    Signalfd = 282,
    Getrandom = 318,
}

/// Unused arguments are 0, so that nothing which the compiler has left in a register can enter a digest.
fn call(number: Call, arguments: &[usize]) -> Result<usize> {
    let argument = |index: usize| arguments.get(index).copied().unwrap_or(0);
    let result: isize;
    // SAFETY: the callers in this file pass addresses of live buffers of the size that the system call expects.
    unsafe {
        core::arch::asm!(
            "syscall",
            inlateout("rax") number as isize => result,
            in("rdi") argument(0), in("rsi") argument(1), in("rdx") argument(2),
            in("r10") argument(3), in("r8") argument(4), in("r9") argument(5),
            lateout("rcx") _, lateout("r11") _,
        );
    }
    usize::try_from(result).map_err(|_| result.unsigned_abs())
}

fn input<T>(buffer: &[T]) -> usize {
    buffer.as_ptr() as usize
}

fn output<T>(buffer: &mut [T]) -> usize {
    buffer.as_mut_ptr() as usize
}

fn c_string(text: &str) -> alloc::vec::Vec<u8> {
    CString::new(text).unwrap().into_bytes_with_nul()
}

/// An open file or socket.
pub struct Fd(usize);

impl Drop for Fd {
    fn drop(&mut self) {
        call(Call::Close, &[self.0]).unwrap();
    }
}

impl Fd {
    pub fn open(path: &str, flags: usize) -> Result<Self> {
        call(Call::Open, &[input(&c_string(path)), flags, 0o644]).map(Self)
    }

    /// Reads until the text is complete, or until the end.
    pub fn read_until(&self, is_complete: impl Fn(&str) -> bool) -> Result<String> {
        let (mut text, mut buffer) = (String::new(), [0; 512]);
        while !is_complete(&text)
            && let count @ 1.. = call(Call::Read, &[self.0, output(&mut buffer), buffer.len()])?
        {
            text += str::from_utf8(&buffer[..count]).unwrap();
        }
        Ok(text)
    }

    pub fn write(&self, text: &str) -> Result<usize> {
        call(Call::Write, &[self.0, input(text.as_bytes()), text.len()])
    }

    pub fn send(&self, text: &str) -> Result<usize> {
        call(Call::Sendto, &[self.0, input(text.as_bytes()), text.len(), MSG_NOSIGNAL])
    }

    fn socket() -> Result<Self> {
        call(Call::Socket, &[AF_INET.into(), SOCK_STREAM]).map(Self)
    }

    fn call_with_address(&self, number: Call, ip: Ipv4Addr, port: u16) -> Result<usize> {
        let address = [&[AF_INET, 0][..], &port.to_be_bytes(), &ip.octets(), &[0; 8]].concat();
        call(number, &[self.0, input(&address), address.len()])
    }

    /// Limits each wait on a socket to 200 ms.
    fn with_timeouts(self) -> Result<Self> {
        for option in [SO_RCVTIMEO, SO_SNDTIMEO] {
            call(Call::Setsockopt, &[self.0, SOL_SOCKET, option, input(&[0, 200_000_u64]), 16])?;
        }
        Ok(self)
    }

    pub fn listen(port: u16) -> Result<Self> {
        let socket = Self::socket()?;
        call(Call::Setsockopt, &[socket.0, SOL_SOCKET, SO_REUSEADDR, input(&[1_u32]), 4])?;
        socket.call_with_address(Call::Bind, Ipv4Addr::UNSPECIFIED, port)?;
        call(Call::Listen, &[socket.0, 16]).and(Ok(socket))
    }

    pub fn accept(&self) -> Result<Self> {
        Self(call(Call::Accept, &[self.0])?).with_timeouts()
    }

    pub fn connect(ip: Ipv4Addr, port: u16) -> Result<Self> {
        let socket = Self::socket()?.with_timeouts()?;
        socket.call_with_address(Call::Connect, ip, port).and(Ok(socket))
    }
}

pub fn print(text: &str) {
    let _ = call(Call::Write, &[1, input(text.as_bytes()), text.len()]);
}

pub fn read(path: &str) -> Result<String> {
    Fd::open(path, READ_ONLY)?.read_until(|_| false)
}

pub fn sync(path: &str) -> Result<usize> {
    let file = Fd::open(path, READ_ONLY)?;
    call(Call::Fsync, &[file.0])
}

pub fn rename(from: &str, to: &str) -> Result<usize> {
    call(Call::Rename, &[input(&c_string(from)), input(&c_string(to))])
}

pub fn unlink(path: &str) -> Result<usize> {
    call(Call::Unlink, &[input(&c_string(path))])
}

/// Looks a name up in `/etc/hosts`, and then in the DNS.
pub fn resolve(name: &str) -> Option<Ipv4Addr> {
    let hosts = read("/etc/hosts").unwrap();
    let mut lines = hosts.lines().filter(|line| line.split_whitespace().any(|word| word == name));
    lines.find_map(|line| line.split_whitespace().next()?.parse().ok()).or_else(|| query_dns(name))
}

/// Asks the simulated machine's name server for the A record of a name without dots.
fn query_dns(name: &str) -> Option<Ipv4Addr> {
    const HEADER: &str = "id\x01\0\0\x01\0\0\0\0\0\0";
    const ANSWER_COUNT: usize = 7;
    let (socket, mut reply) = (Fd(call(Call::Socket, &[AF_INET.into(), SOCK_DGRAM]).unwrap()), [0_u8; 512]);
    socket.call_with_address(Call::Connect, Ipv4Addr::LOCALHOST, 53).unwrap();
    socket.send(&format!("{HEADER}{}{name}\0\0\x01\0\x01", char::from(name.len() as u8))).unwrap();
    let length = call(Call::Read, &[socket.0, output(&mut reply), reply.len()]).unwrap();
    (reply[ANSWER_COUNT] > 0).then_some(Ipv4Addr::from(*reply[..length].last_chunk::<4>()?))
}

pub fn sleep(ms: u64) {
    call(Call::Nanosleep, &[input(&[ms / 1000, ms % 1000 * 1_000_000])]).unwrap();
}

pub fn wall_clock_ms() -> u64 {
    let mut time = [0_u64; 2];
    call(Call::ClockGettime, &[0, output(&mut time)]).unwrap();
    time[0] * 1000 + time[1] / 1_000_000
}

pub fn random() -> u64 {
    let mut number = [0];
    call(Call::Getrandom, &[output(&mut number), 8]).unwrap();
    number[0]
}

pub fn pid() -> usize {
    call(Call::Getpid, &[]).unwrap()
}

/// Returns whether this is the child.
pub fn fork() -> bool {
    call(Call::Fork, &[]) == Ok(0)
}

/// Blocks all signals, and returns the first that arrives.
pub fn next_signal() -> u32 {
    call(Call::Sigprocmask, &[0, input(&[u64::MAX]), 0, 8]).unwrap();
    let (signals, mut info) = (call(Call::Signalfd, &[usize::MAX, input(&[u64::MAX]), 8]).unwrap(), [0; 32]);
    call(Call::Read, &[signals, output(&mut info), size_of_val(&info)]).unwrap();
    info[0]
}

/// For example `1000:1000@db:/srv`.
pub fn identity() -> String {
    let (mut names, mut directory) = ([[0_u8; 65]; 6], [0; 256]);
    call(Call::Uname, &[output(&mut names)]).unwrap();
    call(Call::Getcwd, &[output(&mut directory), directory.len()]).unwrap();
    let [host, directory] = [&names[1][..], &directory].map(|it| CStr::from_bytes_until_nul(it).unwrap());
    let [user, group] = [Call::Getuid, Call::Getgid].map(|number| call(number, &[]).unwrap());
    format!("{user}:{group}@{}:{}", host.to_string_lossy(), directory.to_string_lossy())
}

pub fn open_file_limits() -> [u64; 2] {
    let mut limits = [0; 2];
    call(Call::Getrlimit, &[RLIMIT_NOFILE, output(&mut limits)]).unwrap();
    limits
}

pub fn segfault() {
    // SAFETY: nothing is mapped at address 0, so the process ends here.
    unsafe { core::arch::asm!("mov byte ptr [0], 0") }
}

pub fn idle() -> ! {
    loop {
        let _ = call(Call::Pause, &[]);
    }
}

pub fn exit(code: usize) -> ! {
    loop {
        let _ = call(Call::ExitGroup, &[code]);
    }
}
