//! Names the system calls at which a fault can begin, by their family and by the file or the port that they act on.

use std::net::SocketAddr;

use seedstorm_machine::image::without_links;
use seedstorm_model::process::site::{Call, LONGEST_WORD, Site};
use syscalls::Sysno;

use crate::abi::{Fd, Ptr};
use crate::machine::Machine;
use crate::object::{Kind, socket_of};
use crate::table;
use crate::world::World;

impl<W: World> Machine<W> {
    /// The site of a thread's current call, such as `rename /data/new` or `send :80 HTTP`, if it has one.
    pub(crate) fn site(&mut self, thread: usize) -> Option<Site> {
        let call = table::row(self.threads[thread].call_number())?.number;
        let [first, second, third, ..] = self.threads[thread].call_arguments();
        let fd = Fd(first as i32);
        let (family, base, path) = match call {
            Sysno::open | Sysno::creat | Sysno::mknod => (Call::Open, Fd::CWD, first),
            Sysno::openat | Sysno::openat2 | Sysno::mknodat => (Call::Open, fd, second),
            Sysno::rename => (Call::Rename, Fd::CWD, first),
            Sysno::renameat | Sysno::renameat2 => (Call::Rename, fd, second),
            Sysno::unlink | Sysno::rmdir => (Call::Unlink, Fd::CWD, first),
            Sysno::unlinkat => (Call::Unlink, fd, second),
            Sysno::mkdir => (Call::Mkdir, Fd::CWD, first),
            Sysno::mkdirat => (Call::Mkdir, fd, second),
            Sysno::link => (Call::Link, Fd::CWD, first),
            Sysno::linkat => (Call::Link, fd, second),
            Sysno::symlink => (Call::Link, Fd::CWD, second),
            Sysno::symlinkat => (Call::Link, Fd(second as i32), third),
            Sysno::sync | Sysno::msync => return Some(Site::on_file(Call::Fsync, "/")),
            Sysno::splice | Sysno::copy_file_range => {
                return self.site_of_descriptor(thread, call, (Fd(third as i32), Ptr::NULL, 0));
            }
            Sysno::truncate => (Call::Truncate, Fd::CWD, first),
            Sysno::connect => return self.site_of_connect(thread, Ptr(second)),
            _ => return self.site_of_descriptor(thread, call, (fd, Ptr(second), third)),
        };
        let directory = match base {
            Fd::CWD => &self.process(thread).working_directory,
            _ => self.object(thread, base).ok().and_then(|object| self.path_of(object)).unwrap_or_default(),
        };
        let path = self.load_path(thread, Ptr(path)).ok()?;
        let path = if path.starts_with('/') { path } else { format!("{directory}/{path}") };
        Some(Site::on_file(family, without_links(&path, &|_| None)?))
    }

    fn site_of_connect(&self, thread: usize, address: Ptr) -> Option<Site> {
        let [low, high, port @ ..] = self.load_u32(thread, address).ok()?.to_le_bytes();
        let is_ip = [libc::AF_INET, libc::AF_INET6].contains(&u16::from_le_bytes([low, high]).into());
        is_ip.then(|| Site::on_socket(Call::Connect, u16::from_be_bytes(port), &[]))
    }

    fn site_of_descriptor(&mut self, thread: usize, call: Sysno, (fd, data, count): (Fd, Ptr, u64)) -> Option<Site> {
        let [of_file, of_socket] = match call {
            Sysno::write | Sysno::writev | Sysno::sendto | Sysno::sendmsg => [Call::Write, Call::Send],
            Sysno::read | Sysno::readv | Sysno::recvfrom | Sysno::recvmsg => [Call::Read, Call::Recv],
            Sysno::sendfile | Sysno::splice | Sysno::copy_file_range => [Call::Write, Call::Send],
            Sysno::pwrite64 | Sysno::pwritev | Sysno::pwritev2 => [Call::Write; 2],
            Sysno::pread64 | Sysno::preadv | Sysno::preadv2 => [Call::Read; 2],
            Sysno::fsync | Sysno::fdatasync | Sysno::syncfs | Sysno::sync_file_range => [Call::Fsync; 2],
            Sysno::ftruncate | Sysno::fallocate => [Call::Truncate; 2],
            Sysno::accept | Sysno::accept4 => [Call::Accept; 2],
            Sysno::close => [Call::Close; 2],
            _ => return None,
        };
        let object = self.object(thread, fd).ok()?;
        match self.objects[object].kind {
            Kind::File(_) | Kind::Directory(_) => Some(Site::on_file(of_file, self.path_of(object)?)),
            Kind::Socket => {
                let sent = self.start_of_message(thread, call, data, count).unwrap_or_default();
                let has_datagrams = self.world.sockets().has_datagrams(socket_of(object));
                let to = if has_datagrams { self.destination(thread, call) } else { None };
                self.world.sockets().site(socket_of(object), of_socket, &sent, to)
            }
            _ => None,
        }
    }

    /// The address to which a call sends a datagram, if it names one.
    fn destination(&self, thread: usize, call: Sysno) -> Option<SocketAddr> {
        let [_, message, _, _, address, length] = self.threads[thread].call_arguments();
        let (address, length) = match call {
            Sysno::sendto => (address, length as u32),
            // A `msghdr` begins with the address and its length.
            Sysno::sendmsg => {
                (self.load_u64(thread, Ptr(message)).ok()?, self.load_u32(thread, Ptr(message).plus(8)).ok()?)
            }
            _ => return None,
        };
        self.load_address(thread, (Ptr(address), length)).ok()
    }

    /// The first bytes of the data that a call sends.
    fn start_of_message(&self, thread: usize, call: Sysno, data: Ptr, count: u64) -> Option<Vec<u8>> {
        let first_part =
            |parts: Ptr| Some((Ptr(self.load_u64(thread, parts).ok()?), self.load_u64(thread, parts.plus(8)).ok()?));
        let (data, count) = match call {
            Sysno::write | Sysno::sendto => (data, count),
            Sysno::writev => first_part(data)?,
            Sysno::sendmsg => first_part(Ptr(self.load_u64(thread, data.plus(16)).ok()?))?,
            _ => return None,
        };
        self.load(thread, data, count.min(LONGEST_WORD as u64) as usize).ok()
    }
}
