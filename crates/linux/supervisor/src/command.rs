//! The command that starts a program, and the reasons why it may not start.

use std::ffi::CString;
use std::fmt;
use std::fs::File;
use std::io::Read;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use crate::affinity::Affinity;
use crate::container::Container;
use crate::cpu::Cpu;
use crate::elf::is_native;
use crate::guest::{self, Failure, Stop};
use crate::{host, project};

/// A program with its arguments and environment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Command {
    /// Its name, or its path.
    pub program: String,
    /// The arguments behind the name.
    pub args: Vec<String>,
    /// `NAME=VALUE`, in addition to what every program gets, or instead.
    pub env: Vec<String>,
    /// Real files and directories that it can read besides the installed system, by the paths that it sees.
    pub read_only: Vec<String>,
    /// The user and the group that it runs as, if they are not 1000.
    pub user: Option<[u32; 2]>,
    /// The processor that it sees.
    pub cpu: Cpu,
    /// Its mounts, its working directory and its limits.
    pub container: Container,
}

/// Why a program can't run here.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StartError {
    /// There is no such program.
    Missing(String),
    /// This file is no program for 64-bit x86 Linux.
    Foreign(PathBuf),
    /// A text has a zero byte.
    ZeroByte,
    /// The system does not let a process trace another.
    Forbidden,
    /// The kernel does not start it, for this reason.
    Refused(PathBuf, String),
    /// The real machine lacks something, which the text names.
    Host(String),
    /// The image has no such program.
    NotInImage(String),
}

impl fmt::Display for StartError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Missing(name) if name.starts_with('/') => write!(f, "there is no program {name}"),
            Self::Missing(name) if name.contains('/') => {
                write!(f, "there is no program {name}, relative to the working directory")
            }
            Self::Missing(name) => write!(f, "{name} is not installed; install it, or name its path"),
            Self::Foreign(path) => {
                write!(f, "{} is not a program for 64-bit x86 Linux; install a build for that platform", path.display())
            }
            Self::ZeroByte => write!(f, "a command must not contain zero bytes"),
            Self::Forbidden => write!(
                f,
                "this system forbids ptrace or seccomp filters; in a container, use Docker's default seccomp profile \
                 or --security-opt seccomp=unconfined, and set /proc/sys/kernel/yama/ptrace_scope to at most 1"
            ),
            Self::NotInImage(name) => write!(f, "the image has no executable file {name}"),
            Self::Host(why) => f.write_str(why),
            Self::Refused(path, reason) => write!(f, "{} does not start: {reason}", path.display()),
        }
    }
}

impl std::error::Error for StartError {}

/// Where programs are looked for, as on a machine that has just been installed.
const PLACES: [&str; 6] = ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"];

/// Hides `rdrand` and `rdseed` from OpenSSL and its descendants, also if their `cpuid` is not found.
const NO_CHANCE: &str = "OPENSSL_ia32cap=~0x4000000000000000:~0x40000";

impl Command {
    /// The user and the group that it runs as.
    #[must_use]
    pub fn owner(&self) -> [u32; 2] {
        self.user.unwrap_or([seedstorm_machine::files::OWNER; 2])
    }

    /// Checks that the real processor has the features of the simulated one.
    ///
    /// # Errors
    /// It lacks some.
    pub fn check_cpu(&self) -> Result<(), StartError> {
        let (missing, name) = (self.cpu.missing_on_host().join(", "), self.cpu.name());
        let remedy = match self.cpu {
            Cpu::V3 if Cpu::V2.missing_on_host().is_empty() => "set \"cpu\": \"x86-64-v2\" under params",
            _ => "use a newer machine",
        };
        let why =
            || StartError::Host(format!("this processor lacks {missing}, which the simulated {name} has; {remedy}"));
        missing.is_empty().then_some(()).ok_or_else(why)
    }

    /// The path by which a guest sees its program, which is this file of the host.
    #[must_use]
    pub fn seen_as(&self, found: &Path) -> String {
        if self.container.image.is_some() {
            return project::text(found);
        }
        if let Some(mounted) = self.container.in_guest(found) {
            return mounted;
        }
        let is_relative = self.program.contains('/') && !self.program.starts_with('/');
        if is_relative || project::contains(&self.program) { project::in_guest(found) } else { project::text(found) }
    }

    /// The file of the host that it finds by this path.
    fn on_host(&self, path: &str) -> PathBuf {
        let directory = self.container.working_directory.as_ref();
        let whole = directory.map(|directory| Path::new(directory).join(path).components().collect::<PathBuf>());
        self.container.on_host(&whole.map_or_else(|| path.to_owned(), |whole| project::text(&whole)))
    }

    /// The file of an installed program on the host.
    pub(crate) fn find_installed(&self) -> Result<PathBuf, StartError> {
        let is_program =
            |path: &Path| path.metadata().is_ok_and(|it| it.is_file() && it.permissions().mode() & 0o111 != 0);
        let name = Path::new(&self.program);
        let found = if self.program.contains('/') {
            Some(self.on_host(&self.program)).filter(|path| is_program(path))
        } else {
            let of_guest = self.env.iter().filter(|_| self.container.working_directory.is_some());
            let of_guest = of_guest.filter_map(|it| it.strip_prefix("PATH=")).flat_map(|path| path.split(':'));
            let own = std::env::var_os("PATH").unwrap_or_default();
            let of_host = std::env::split_paths(&own).chain(PLACES.map(PathBuf::from));
            let directories = of_guest.map(|directory| self.on_host(directory)).chain(of_host);
            directories.map(|folder| folder.join(name)).find(|path| is_program(path))
        };
        let found = found.ok_or_else(|| StartError::Missing(self.program.clone()))?;
        // Without `..`, but with its own name: some programs are links, and do what their name says.
        let absolute = std::path::absolute(&found).unwrap_or(found);
        let folder = absolute.parent().and_then(|folder| folder.canonicalize().ok());
        let found =
            folder.zip(absolute.file_name()).map_or_else(|| absolute.clone(), |(folder, name)| folder.join(name));
        let mut start = [0; 20];
        // A shorter file is no program either.
        let _ = File::open(&found).and_then(|mut file| file.read(&mut start));
        if !is_native(&start) && !start.starts_with(b"#!") {
            return Err(StartError::Foreign(found));
        }
        Ok(found)
    }

    /// Runs it on the real kernel, and only stops it at each system call that a machine would answer. It is what
    /// benchmarks compare with.
    ///
    /// # Errors
    /// It can't run here.
    pub fn only_trace(&self) -> Result<(), StartError> {
        let _affinity = Affinity::take();
        let (process, _) = self.start()?;
        guest::go(process, 0);
        loop {
            match guest::wait(process) {
                Stop::Gone(_) => return Ok(()),
                // The C library reads the processor's own clock when it starts.
                Stop::Signal(libc::SIGSEGV) if guest::give_time_stamp(process, |_| 0) => guest::go(process, 0),
                Stop::Signal(signal) => guest::go(process, signal),
                _ => guest::go(process, 0),
            }
        }
    }

    /// Starts it. Returns its process, and the path of the program.
    pub(crate) fn start(&self) -> Result<(libc::pid_t, PathBuf), StartError> {
        let path = self.find_installed()?;
        self.spawn(&path.to_string_lossy(), std::slice::from_ref(&self.program), &path).map(|process| (process, path))
    }

    /// Lets the real kernel execute a file, with these words before the arguments. Errors name `path`.
    pub(crate) fn spawn(&self, file: &str, words: &[String], path: &Path) -> Result<libc::pid_t, StartError> {
        let text = |text: &str| CString::new(text).map_err(|_| StartError::ZeroByte);
        let args = words.iter().chain(&self.args).map(|arg| text(arg)).collect::<Result<Vec<_>, _>>()?;
        let always = ["PATH=/usr/local/bin:/usr/bin:/bin", "HOME=/root", "LANG=C", "TZ=UTC", NO_CHANCE];
        let always = always.into_iter().filter(|&usual| self.container.image.is_none() || usual == NO_CHANCE);
        let name = |variable: &str| variable.split('=').next().map(str::to_owned);
        let is_kept = |usual: &&str| self.env.iter().all(|own| name(own) != name(usual));
        let env = always.filter(is_kept).chain(self.env.iter().map(String::as_str));
        let env = env.map(text).collect::<Result<Vec<_>, _>>()?;
        let path = path.to_owned();
        match guest::start(&text(file)?, &args, &env) {
            Ok(process) => Ok(process),
            Err(Failure::Forbidden) => Err(StartError::Forbidden),
            Err(Failure::Refused) => Err(StartError::Refused(path, "the kernel refuses it".to_owned())),
            Err(Failure::Other(error)) => Err(match error.raw_os_error().filter(|&errno| host::is_shortage(errno)) {
                Some(errno) => StartError::Host(host::limit_reached(errno)),
                None => StartError::Refused(path, error.to_string()),
            }),
        }
    }
}
