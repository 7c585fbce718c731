//! Opens, reads, writes and closes pseudo-terminals.

use libc::{EPOLLIN, EPOLLOUT, EPOLLPRI};
use seedstorm_machine::net::Failure;

use super::CallResult;
use super::paths::{Device, Node};
use crate::abi::{Errno, SECOND};
use crate::credentials::Capability;
use crate::machine::Machine;
use crate::object::Kind;
use crate::object::terminal::{Terminal, TerminalEnd};
use crate::world::World;

/// `kernel.pty.max`.
const MOST_TERMINALS: u32 = 4096;
/// The group `tty`, which owns the files in `/dev/pts`.
const TTY_GROUP: u32 = 5;

impl Device {
    /// Its major and its minor number.
    pub(super) fn numbers(self) -> [u32; 2] {
        match self {
            Self::Null => [1, 3],
            Self::Zero => [1, 5],
            Self::Random => [1, 9],
            Self::Terminal => [5, 0],
            Self::Multiplexer => [5, 2],
            Self::Slave(number) => [136, number],
            Self::Reports => [0, 0],
        }
    }
}

impl TerminalEnd {
    fn new(number: u32, device: Device, flags: i32) -> Self {
        let path = match device {
            Device::Multiplexer => "/dev/ptmx".to_owned(),
            Device::Terminal => "/dev/tty".to_owned(),
            _ => format!("/dev/pts/{number}"),
        };
        let access = [libc::O_WRONLY, libc::O_RDONLY].map(|other| flags & libc::O_ACCMODE != other);
        Self { number, is_master: device == Device::Multiplexer, access, path }
    }

    /// The device by which it was opened.
    pub(super) fn device(&self) -> Device {
        match self.path.as_str() {
            "/dev/ptmx" => Device::Multiplexer,
            "/dev/tty" => Device::Terminal,
            _ => Device::Slave(self.number),
        }
    }
}

impl<W: World> Machine<W> {
    pub(crate) fn terminal(&mut self, number: u32) -> &mut Terminal {
        self.files.terminals.get_mut(&number).expect("a terminal exists while it is in use")
    }

    /// The terminal whose file in `/dev/pts` this is.
    pub(super) fn terminal_at(&self, node: &Node) -> Option<&Terminal> {
        if let Node::Device(Device::Slave(number)) = node { self.files.terminals.get(number) } else { None }
    }

    /// What has this name in `/dev/pts`.
    pub(super) fn terminal_node(&self, name: &str) -> Node {
        let exists = |number: u32| self.files.terminals.get(&number).is_some_and(|terminal| !terminal.is_hung_up());
        match name.parse::<u32>() {
            Ok(number) if exists(number) && number.to_string() == name => Node::Device(Device::Slave(number)),
            _ if name == "ptmx" => Node::Device(Device::Multiplexer),
            _ => Node::Absent,
        }
    }

    /// The names that pseudo-terminals add to a directory.
    pub(super) fn terminal_names(&self, directory: &str) -> Vec<String> {
        match directory {
            "/dev" => vec!["pts".to_owned()],
            "/dev/pts" => self.files.terminals.keys().map(u32::to_string).chain(["ptmx".to_owned()]).collect(),
            _ => Vec::new(),
        }
    }

    /// Makes a terminal with the lowest free number.
    fn add_terminal(&mut self, user: u32) -> u32 {
        let number = self.files.terminals.keys().zip(0..).take_while(|(used, next)| *used == next).count() as u32;
        self.files.terminals.insert(number, Terminal { owner: [user, TTY_GROUP], mode: 0o620, ..Terminal::default() });
        number
    }

    /// Makes a terminal whose master the supervisor holds. Returns its number and the object of a slave.
    pub(crate) fn add_held_terminal(&mut self, user: u32) -> (u32, usize) {
        let number = self.add_terminal(user);
        let [master, slave] = [Device::Multiplexer, Device::Slave(number)]
            .map(|device| self.add_object(Kind::Terminal(TerminalEnd::new(number, device, libc::O_RDWR))));
        self.objects[master].users = 1;
        self.terminal(number).is_unlocked = true;
        (number, slave)
    }

    /// Opens `/dev/ptmx`, `/dev/tty` or a file in `/dev/pts`.
    pub(super) fn open_terminal(&mut self, thread: usize, device: Device, flags: i32) -> CallResult {
        self.check_descriptors(thread, 0)?;
        let process = self.threads[thread].process;
        let number = match device {
            Device::Slave(number) => number,
            Device::Terminal => self.controlling_terminal(process).ok_or(libc::ENXIO)?,
            _ if self.files.terminals.len() >= MOST_TERMINALS as usize => return Err(libc::ENOSPC),
            _ => self.add_terminal(self.credentials(thread).user.effective),
        };
        let (end, terminal) = (TerminalEnd::new(number, device, flags), &self.files.terminals[&number]);
        if !end.is_master {
            if !terminal.is_unlocked || terminal.is_hung_up() {
                return Err(libc::EIO);
            }
            if terminal.is_exclusive && !self.credentials(thread).has(Capability::SysAdmin) {
                return Err(libc::EBUSY);
            }
            // A program that the machine starts behaves as if a script had started it.
            let takes_it = flags & (libc::O_NOCTTY | libc::O_PATH) == 0 && self.processes[process].origin != process;
            if takes_it && end.access[0] && terminal.control.is_none() && self.may_take_terminal(process) {
                self.take_terminal(process, number);
            }
        }
        self.open_new(thread, Kind::Terminal(end), flags)
    }

    pub(crate) fn attach_terminal_end(&mut self, object: usize, end: &TerminalEnd) {
        let terminal = self.terminal(end.number);
        if end.is_master {
            terminal.master = Some(object);
        } else {
            terminal.slaves.push(object);
            terminal.is_deserted = false;
        }
    }

    pub(crate) fn close_terminal_end(&mut self, object: usize, end: &TerminalEnd) {
        let terminal = self.terminal(end.number);
        if end.is_master {
            terminal.master = None;
            self.notify_terminal(end.number, 0, !0);
            self.hang_up_leader(end.number);
        } else {
            terminal.slaves.retain(|&slave| slave != object);
            terminal.is_deserted = terminal.slaves.is_empty();
            self.notify_terminal(end.number, libc::EPOLLHUP, 0);
        }
        self.remove_unused_terminals();
    }

    pub(super) fn remove_unused_terminals(&mut self) {
        self.files.terminals.retain(|_, it| !it.is_hung_up() || !it.slaves.is_empty() || it.control.is_some());
    }

    /// Wakes the threads that wait for these events of the master and of the slaves.
    pub(crate) fn notify_terminal(&mut self, number: u32, of_master: i32, of_slaves: i32) {
        for slave in self.terminal(number).slaves.clone() {
            self.notify_epolls(slave, of_slaves);
        }
        if let Some(master) = self.terminal(number).master {
            self.notify_epolls(master, of_master);
        }
        self.wake_for_files();
    }

    /// Lets the line discipline process the typed input that it has room for.
    pub(crate) fn process_typed_input(&mut self, number: u32) {
        let discipline = &mut self.terminal(number).discipline;
        if discipline.typed.is_empty() {
            return;
        }
        for signal in discipline.process_input() {
            self.signal_foreground(number, signal);
        }
        self.notify_terminal(number, EPOLLIN | EPOLLOUT | EPOLLPRI, EPOLLIN | EPOLLOUT);
    }

    pub(super) fn take_from_terminal(&mut self, thread: usize, object: usize, most: usize) -> Result<Vec<u8>, Failure> {
        let Kind::Terminal(TerminalEnd { number, is_master, access: [true, _], .. }) = self.objects[object].kind else {
            return Err(libc::EBADF.into());
        };
        if most == 0 || self.terminal(number).is_hung_up() {
            return Ok(Vec::new());
        }
        if is_master {
            return self.take_from_master(number, most);
        }
        if !self.read_returns(thread, number, most, self.objects[object].is_blocking) {
            return Err(Failure::Wait);
        }
        let bytes = self.terminal(number).discipline.read(most);
        self.process_typed_input(number);
        Ok(bytes)
    }

    /// Whether a read of a slave returns now. In raw mode, `VMIN` and `VTIME` decide that.
    fn read_returns(&mut self, thread: usize, number: u32, most: usize, blocks: bool) -> bool {
        let Terminal { discipline, timed_input, .. } = self.terminal(number);
        if discipline.is_canonical() {
            return discipline.is_readable();
        }
        let [least, tenths] = [libc::VMIN, libc::VTIME].map(|index| discipline.settings.characters[index]);
        let (unread, needed) = (discipline.unread(), if blocks { usize::from(least).clamp(1, most) } else { 1 });
        if unread >= needed || [least, tenths] == [0; 2] {
            return true;
        }
        // With a minimum, the timer measures the time since the last byte.
        let is_timed = blocks && tenths > 0 && (least == 0 || unread > 0);
        if std::mem::replace(timed_input, unread) != unread || !is_timed {
            self.threads[thread].deadline = None;
        }
        is_timed && self.has_expired(thread, Some(u64::from(tenths) * SECOND / 10))
    }

    pub(crate) fn take_from_master(&mut self, number: u32, most: usize) -> Result<Vec<u8>, Failure> {
        let Terminal { discipline, has_packets, is_deserted, .. } = self.terminal(number);
        if *has_packets && discipline.status != 0 {
            return Ok(vec![std::mem::take(&mut discipline.status)]);
        }
        if discipline.output.is_empty() {
            return Err(if *is_deserted { libc::EIO.into() } else { Failure::Wait });
        }
        // In packet mode, a zero byte precedes data.
        let mut bytes = vec![0; usize::from(*has_packets)];
        let count = discipline.output.len().min(most - bytes.len());
        bytes.extend(discipline.output.drain(..count));
        self.notify_terminal(number, 0, EPOLLOUT);
        Ok(bytes)
    }

    pub(super) fn put_into_terminal(&mut self, thread: usize, object: usize, bytes: &[u8]) -> Result<usize, Failure> {
        let Kind::Terminal(TerminalEnd { number, is_master, access: [_, true], .. }) = self.objects[object].kind else {
            return Err(libc::EBADF.into());
        };
        let terminal = self.terminal(number);
        if terminal.is_hung_up() {
            return Err(libc::EIO.into());
        }
        if terminal.is_logged {
            return Ok(self.put_into_log(thread, bytes));
        }
        let mut count = 0;
        loop {
            let discipline = &mut self.terminal(number).discipline;
            let room = if is_master { discipline.input_room() } else { discipline.output_room() };
            let part = &bytes[count..bytes.len().min(count + room)];
            if part.is_empty() {
                return if count > 0 || bytes.is_empty() { Ok(count) } else { Err(Failure::Wait) };
            }
            count += part.len();
            if is_master {
                discipline.typed.extend(part);
                self.process_typed_input(number);
            } else {
                discipline.write(part);
                self.notify_terminal(number, EPOLLIN, 0);
            }
        }
    }

    /// Checks that the permissions of a file in `/dev/pts` let a thread open it with these flags.
    pub(super) fn check_terminal_access(&self, thread: usize, device: Device, flags: i32) -> Result<(), Errno> {
        let Device::Slave(number) = device else { return Ok(()) };
        let rights = match flags & libc::O_ACCMODE {
            libc::O_RDONLY => libc::R_OK,
            libc::O_WRONLY => libc::W_OK,
            _ => libc::R_OK | libc::W_OK,
        };
        let Terminal { mode, owner, .. } = self.files.terminals[&number];
        self.credentials(thread).file_user().allow(mode, false, owner, rights)
    }
}
