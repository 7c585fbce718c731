//! Names the system calls at which a fault can begin, by their family and by the file or the port that they act on.

use seedstorm_machine::image::without_links;
use syscalls::Sysno;

use crate::abi::{Fd, Ptr};
use crate::machine::Machine;
use crate::object::{Kind, socket_of};
use crate::table;
use crate::world::World;

/// How many letters at the start of a message are a part of its site.
const LONGEST_WORD: u64 = 16;

impl<W: World> Machine<W> {
    /// The site of a thread's current call, such as `rename /data/new` or `send :80 HTTP`, if it has one.
    pub(crate) fn site(&mut self, thread: usize) -> Option<String> {
        let call = table::row(self.threads[thread].call_number())?.number;
        let [first, second, third, ..] = self.threads[thread].call_arguments();
        let fd = Fd(first as i32);
        let (name, base, path) = match call {
            Sysno::open | Sysno::creat | Sysno::mknod => ("open", Fd::CWD, first),
            Sysno::openat | Sysno::openat2 | Sysno::mknodat => ("open", fd, second),
            Sysno::rename => ("rename", Fd::CWD, first),
            Sysno::renameat | Sysno::renameat2 => ("rename", fd, second),
            Sysno::unlink | Sysno::rmdir => ("unlink", Fd::CWD, first),
            Sysno::unlinkat => ("unlink", fd, second),
            Sysno::mkdir => ("mkdir", Fd::CWD, first),
            Sysno::mkdirat => ("mkdir", fd, second),
            Sysno::link => ("link", Fd::CWD, first),
            Sysno::linkat => ("link", fd, second),
            Sysno::symlink => ("link", Fd::CWD, second),
            Sysno::symlinkat => ("link", Fd(second as i32), third),
            Sysno::sync | Sysno::msync => return Some("fsync /".to_owned()),
            Sysno::splice | Sysno::copy_file_range => {
                return self.site_of_descriptor(thread, call, (Fd(third as i32), Ptr::NULL, 0));
            }
            Sysno::truncate => ("truncate", Fd::CWD, first),
            Sysno::connect => return self.site_of_connect(thread, Ptr(second)),
            _ => return self.site_of_descriptor(thread, call, (fd, Ptr(second), third)),
        };
        let directory = match base {
            Fd::CWD => &self.process(thread).working_directory,
            _ => self.object(thread, base).ok().and_then(|object| self.path_of(object)).unwrap_or_default(),
        };
        let path = self.load_path(thread, Ptr(path)).ok()?;
        let path = if path.starts_with('/') { path } else { format!("{directory}/{path}") };
        Some(format!("{name} {}", without_links(&path, &|_| None)?))
    }

    fn site_of_connect(&self, thread: usize, address: Ptr) -> Option<String> {
        let [low, high, port @ ..] = self.load_u32(thread, address).ok()?.to_le_bytes();
        let is_ip = [libc::AF_INET, libc::AF_INET6].contains(&u16::from_le_bytes([low, high]).into());
        is_ip.then(|| format!("connect :{}", u16::from_be_bytes(port)))
    }

    fn site_of_descriptor(&mut self, thread: usize, call: Sysno, (fd, data, count): (Fd, Ptr, u64)) -> Option<String> {
        let [of_file, of_socket] = match call {
            Sysno::write | Sysno::writev | Sysno::sendto | Sysno::sendmsg => ["write", "send"],
            Sysno::read | Sysno::readv | Sysno::recvfrom | Sysno::recvmsg => ["read", "recv"],
            Sysno::sendfile | Sysno::splice | Sysno::copy_file_range => ["write", "send"],
            Sysno::pwrite64 | Sysno::pwritev | Sysno::pwritev2 => ["write"; 2],
            Sysno::pread64 | Sysno::preadv | Sysno::preadv2 => ["read"; 2],
            Sysno::fsync | Sysno::fdatasync | Sysno::syncfs | Sysno::sync_file_range => ["fsync"; 2],
            Sysno::ftruncate | Sysno::fallocate => ["truncate"; 2],
            Sysno::accept | Sysno::accept4 => ["accept"; 2],
            Sysno::close => ["close"; 2],
            _ => return None,
        };
        let object = self.object(thread, fd).ok()?;
        match self.objects[object].kind {
            Kind::File(_) | Kind::Directory(_) => Some(format!("{of_file} {}", self.path_of(object)?)),
            Kind::Socket => {
                // The other port is a random one.
                let ends = [false, true].map(|of_peer| self.world.sockets().address(socket_of(object), of_peer));
                let port = ends.into_iter().flatten().map(|address| address.port()).min()?;
                let word = self.first_word(thread, call, (data, count)).filter(|word| !word.is_empty());
                Some(format!("{of_socket} :{port}{}", word.map(|word| format!(" {word}")).unwrap_or_default()))
            }
            _ => None,
        }
    }

    /// The letters with which the message of a call begins. In many protocols they are its type.
    fn first_word(&self, thread: usize, call: Sysno, (data, count): (Ptr, u64)) -> Option<String> {
        let first_part =
            |parts: Ptr| Some((Ptr(self.load_u64(thread, parts).ok()?), self.load_u64(thread, parts.plus(8)).ok()?));
        let (data, count) = match call {
            Sysno::write | Sysno::sendto => (data, count),
            Sysno::writev => first_part(data)?,
            Sysno::sendmsg => first_part(Ptr(self.load_u64(thread, data.plus(16)).ok()?))?,
            _ => return None,
        };
        let start = self.load(thread, data, count.min(LONGEST_WORD) as usize).ok()?;
        Some(start.into_iter().take_while(u8::is_ascii_alphabetic).map(char::from).collect())
    }
}
