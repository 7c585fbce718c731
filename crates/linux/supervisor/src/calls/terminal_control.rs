//! Controlling terminals, their foreground process groups, and the `ioctl` requests of terminals.

use libc::{Ioctl, SIGCONT, SIGHUP, SIGTTIN, SIGTTOU};

use super::paths::Device;
use super::{CallResult, DONE};
use crate::abi::{Errno, Ptr};
use crate::credentials::Capability;
use crate::machine::{Answer, Machine, Wait};
use crate::object::Kind;
use crate::object::terminal::{Control, TerminalEnd};
use crate::object::termios::{TERMIOS, TERMIOS2};
use crate::world::World;

/// The requests that set a `struct termios` and a `struct termios2`.
const SET_TERMIOS: [Ioctl; 3] = [libc::TCSETS, libc::TCSETSW, libc::TCSETSF];
const SET_TERMIOS2: [Ioctl; 3] = [libc::TCSETS2, libc::TCSETSW2, libc::TCSETSF2];
/// The other requests for which a background process gets `SIGTTOU`.
const FOR_FOREGROUND: [Ioctl; 5] = [libc::TIOCSPGRP, libc::TCFLSH, libc::TCXONC, libc::TCSBRK, libc::TCSBRKP];

impl<W: World> Machine<W> {
    pub(super) fn controlling_terminal(&self, process: usize) -> Option<u32> {
        let is_own = |it: &Control| it.session == self.processes[process].session && !it.detached.contains(&process);
        let mut terminals = self.files.terminals.iter().filter(|(_, terminal)| !terminal.is_hung_up());
        terminals.find(|(_, terminal)| terminal.control.as_ref().is_some_and(is_own)).map(|(&number, _)| number)
    }

    fn foreground_group(&self, number: u32) -> Option<u32> {
        Some(self.files.terminals.get(&number)?.control.as_ref()?.foreground)
    }

    /// The fields `tty_nr` and `tpgid` of `/proc/PID/stat`.
    pub(super) fn terminal_fields(&self, process: Option<usize>) -> (u64, i64) {
        let Some(number) = process.and_then(|process| self.controlling_terminal(process)) else { return (0, -1) };
        let [major, minor] = Device::Slave(number).numbers();
        (libc::makedev(major, minor), self.foreground_group(number).map_or(-1, i64::from))
    }

    fn leads_session(&self, process: usize) -> bool {
        self.processes[process].session == self.processes[process].id
    }

    pub(super) fn may_take_terminal(&self, process: usize) -> bool {
        self.leads_session(process) && self.controlling_terminal(process).is_none()
    }

    /// Makes a terminal the controlling terminal of the session that this process leads.
    pub(crate) fn take_terminal(&mut self, leader: usize, number: u32) {
        let (session, foreground) = (self.processes[leader].session, self.processes[leader].group);
        self.terminal(number).control = Some(Control { session, foreground, detached: Vec::new() });
    }

    /// If this process leads a session, takes the terminal from it and sends `SIGHUP` to the foreground group.
    pub(crate) fn give_up_terminal(&mut self, process: usize) {
        let (id, has_ended) = (self.processes[process].id, self.processes[process].ended.is_some());
        let mut groups = Vec::new();
        for terminal in self.files.terminals.values_mut() {
            if let Some(control) = terminal.control.take_if(|control| control.session == id) {
                groups.push((control.foreground, terminal.is_hung_up() || !has_ended));
            }
        }
        self.remove_unused_terminals();
        for (group, is_continued) in groups {
            self.signal_from_terminal(group, SIGHUP);
            if is_continued {
                self.signal_from_terminal(group, SIGCONT);
            }
        }
    }

    /// Tells the leader of a terminal's session that the master was closed.
    pub(super) fn hang_up_leader(&mut self, number: u32) {
        if let Some(Control { session, .. }) = self.terminal(number).control
            && let Ok(leader) = self.processes.by_id(session)
        {
            self.send_signal(0, (leader, None), SIGHUP);
            self.send_signal(0, (leader, None), SIGCONT);
        }
    }

    fn signal_from_terminal(&mut self, group: u32, signal: i32) {
        for process in 0..self.processes.len() {
            if self.processes[process].group == group && self.processes[process].ended.is_none() {
                self.send_signal(0, (process, None), signal);
            }
        }
    }

    pub(super) fn signal_foreground(&mut self, number: u32, signal: i32) {
        if let Some(group) = self.foreground_group(number) {
            self.signal_from_terminal(group, signal);
        }
    }

    /// If a thread uses its controlling terminal from the background, sends this signal to its process group, and
    /// returns the result of its call.
    pub(super) fn stop_if_background(&mut self, thread: usize, object: usize, signal: i32) -> Option<CallResult> {
        let Kind::Terminal(TerminalEnd { number, is_master: false, .. }) = self.objects[object].kind else {
            return None;
        };
        let (process, group) = (self.threads[thread].process, self.process(thread).group);
        if self.foreground_group(number)? == group || self.controlling_terminal(process)? != number {
            return None;
        }
        if self.processes[process].signals.ignores(signal) || self.blocks_signal(thread, signal) {
            return (signal == SIGTTIN).then_some(Err(libc::EIO));
        }
        if self.processes.is_orphaned(group) {
            return Some(Err(libc::EIO));
        }
        self.signal_from_terminal(group, signal);
        // A handler interrupts the call at once, as it does any call that blocks.
        Some(Ok(if self.threads[thread].is_signalled { Answer::Block(Wait::Files) } else { Answer::Again }))
    }

    /// The same for a write, which only `TOSTOP` forbids.
    pub(super) fn stop_background_writer(&mut self, thread: usize, object: usize) -> Option<CallResult> {
        let Kind::Terminal(TerminalEnd { number, .. }) = self.objects[object].kind else { return None };
        let is_checked =
            self.terminal(number).discipline.settings.has_local(libc::TOSTOP) && self.threads[thread].written == 0;
        if is_checked { self.stop_if_background(thread, object, SIGTTOU) } else { None }
    }

    pub(crate) fn set_window(&mut self, number: u32, window: [u8; 8]) {
        if std::mem::replace(&mut self.terminal(number).window, window) != window {
            self.signal_foreground(number, libc::SIGWINCH);
        }
    }

    pub(super) fn terminal_ioctl(&mut self, thread: usize, object: usize, request: Ioctl, argument: Ptr) -> CallResult {
        let Kind::Terminal(TerminalEnd { number, is_master, .. }) = self.objects[object].kind else {
            return Err(libc::ENOTTY);
        };
        let sets_termios = SET_TERMIOS.contains(&request) || SET_TERMIOS2.contains(&request);
        let refusal = if self.terminal(number).is_hung_up() {
            Some(Err(libc::EIO))
        } else if sets_termios || FOR_FOREGROUND.contains(&request) {
            self.stop_if_background(thread, object, SIGTTOU)
        } else {
            None
        };
        if let Some(result) = refusal {
            return result.map_err(|errno| if request == libc::TIOCSPGRP { libc::ENOTTY } else { errno });
        }
        let value = argument.0 as i32;
        match request {
            _ if sets_termios => self.set_termios(thread, number, request, argument)?,
            libc::TIOCSWINSZ => self.set_window(number, self.load_u64(thread, argument)?.to_le_bytes()),
            libc::TIOCSCTTY => self.set_controlling_terminal(thread, number, value == 1)?,
            libc::TIOCNOTTY if !is_master => self.leave_terminal(thread, number)?,
            libc::TIOCSPGRP => self.set_foreground(thread, number, self.load_u32(thread, argument)?)?,
            libc::TCFLSH => self.flush_terminal(number, is_master, value)?,
            libc::TCXONC => self.control_flow(thread, object, value)?,
            // Output leaves at once, so `tcdrain` never waits, and a break has no effect.
            libc::TCSBRK | libc::TCSBRKP | libc::TIOCSBRK | libc::TIOCCBRK => {}
            libc::TIOCEXCL | libc::TIOCNXCL => self.terminal(number).is_exclusive = request == libc::TIOCEXCL,
            libc::TIOCSETD if self.load_u32(thread, argument)? == 0 => {}
            libc::TIOCSETD => return Err(self.unsupported(thread, "another line discipline", libc::EINVAL)),
            // As on a kernel without `CONFIG_LEGACY_TIOCSTI`.
            libc::TIOCSTI => return Err(libc::EIO),
            libc::TIOCGPTPEER if is_master => return self.open_terminal(thread, Device::Slave(number), value),
            libc::TIOCSPTLCK if is_master => self.terminal(number).is_unlocked = self.load_u32(thread, argument)? == 0,
            libc::TIOCPKT if is_master => {
                self.terminal(number).has_packets = self.load_u32(thread, argument)? != 0;
                self.terminal(number).discipline.status = 0;
            }
            libc::TIOCSIG if is_master => match value {
                libc::SIGINT | libc::SIGQUIT | libc::SIGTSTP => self.signal_foreground(number, value),
                _ => return Err(libc::EINVAL),
            },
            _ => self.store(thread, argument, &self.query_terminal(thread, number, is_master, request)?)?,
        }
        DONE
    }

    /// The answer to a request that changes nothing.
    fn query_terminal(&self, thread: usize, number: u32, is_master: bool, request: Ioctl) -> Result<Vec<u8>, Errno> {
        let terminal = &self.files.terminals[&number];
        let sees_session = is_master || self.controlling_terminal(self.threads[thread].process) == Some(number);
        let answer: u32 = match request {
            libc::TCGETS => return Ok(terminal.discipline.settings.encode()[..TERMIOS].to_vec()),
            libc::TCGETS2 => return Ok(terminal.discipline.settings.encode()),
            libc::TIOCGWINSZ => return Ok(terminal.window.to_vec()),
            libc::TIOCGPGRP if sees_session => self.foreground_group(number).unwrap_or(0),
            libc::TIOCGSID if sees_session => terminal.control.as_ref().ok_or(libc::ENOTTY)?.session,
            libc::TIOCGPTN if is_master => number,
            libc::TIOCGPTLCK if is_master => (!terminal.is_unlocked).into(),
            libc::TIOCGPKT if is_master => terminal.has_packets.into(),
            libc::TIOCGEXCL => terminal.is_exclusive.into(),
            libc::FIONREAD if is_master => terminal.discipline.output.len() as u32,
            libc::FIONREAD => terminal.discipline.unread() as u32,
            libc::TIOCOUTQ | libc::TIOCGETD => 0,
            _ => return Err(libc::ENOTTY),
        };
        Ok(answer.to_le_bytes().to_vec())
    }

    fn set_termios(&mut self, thread: usize, number: u32, request: Ioctl, from: Ptr) -> Result<(), Errno> {
        let bytes = self.load(thread, from, if SET_TERMIOS.contains(&request) { TERMIOS } else { TERMIOS2 })?;
        let discipline = &mut self.terminal(number).discipline;
        if matches!(request, libc::TCSETSF | libc::TCSETSF2) {
            discipline.flush_input();
        }
        discipline.configure(discipline.settings.updated(&bytes));
        self.process_typed_input(number);
        self.notify_terminal(number, !0, !0);
        Ok(())
    }

    /// `tcflush`.
    fn flush_terminal(&mut self, number: u32, is_master: bool, queues: i32) -> Result<(), Errno> {
        if !(libc::TCIFLUSH..=libc::TCIOFLUSH).contains(&queues) {
            return Err(libc::EINVAL);
        }
        let discipline = &mut self.terminal(number).discipline;
        if queues != libc::TCOFLUSH {
            if is_master {
                discipline.output.clear();
            } else {
                discipline.typed.clear();
                discipline.flush_input();
            }
        }
        if queues != libc::TCIFLUSH {
            if is_master { discipline.typed.clear() } else { discipline.flush_output() }
        }
        self.notify_terminal(number, !0, libc::EPOLLOUT);
        Ok(())
    }

    /// `tcflow`.
    fn control_flow(&mut self, thread: usize, object: usize, action: i32) -> Result<(), Errno> {
        let Kind::Terminal(TerminalEnd { number, is_master, .. }) = self.objects[object].kind else {
            return Err(libc::ENOTTY);
        };
        let discipline = &mut self.terminal(number).discipline;
        match action {
            libc::TCOOFF if is_master => {
                return Err(self.unsupported(thread, "stopping the master of a terminal", libc::EINVAL));
            }
            libc::TCOON if is_master => {}
            libc::TCOOFF | libc::TCOON => discipline.set_stopped(action == libc::TCOOFF),
            libc::TCIOFF | libc::TCION => {
                let byte =
                    discipline.settings.characters[if action == libc::TCION { libc::VSTART } else { libc::VSTOP }];
                // The character is lost if there is no room.
                let _ = self.put_into_terminal(thread, object, &[byte]);
            }
            _ => return Err(libc::EINVAL),
        }
        self.notify_terminal(number, !0, libc::EPOLLOUT);
        Ok(())
    }

    /// `TIOCSCTTY`. A privileged process can steal the terminal of another session.
    fn set_controlling_terminal(&mut self, thread: usize, number: u32, steals: bool) -> Result<(), Errno> {
        let process = self.threads[thread].process;
        if self.leads_session(process) && self.controlling_terminal(process) == Some(number) {
            return Ok(());
        }
        let may_steal = steals && self.credentials(thread).has(Capability::SysAdmin);
        if !self.may_take_terminal(process) || self.terminal(number).control.is_some() && !may_steal {
            return Err(libc::EPERM);
        }
        self.take_terminal(process, number);
        Ok(())
    }

    /// The session of a terminal, which must be the controlling terminal of this thread.
    fn own_control(&mut self, thread: usize, number: u32) -> Result<&mut Control, Errno> {
        let is_own = self.controlling_terminal(self.threads[thread].process) == Some(number);
        self.terminal(number).control.as_mut().filter(|_| is_own).ok_or(libc::ENOTTY)
    }

    /// `TIOCNOTTY`.
    fn leave_terminal(&mut self, thread: usize, number: u32) -> Result<(), Errno> {
        let process = self.threads[thread].process;
        self.own_control(thread, number)?.detached.push(process);
        self.give_up_terminal(process);
        Ok(())
    }

    /// `tcsetpgrp`.
    fn set_foreground(&mut self, thread: usize, number: u32, group: u32) -> Result<(), Errno> {
        if group.cast_signed() < 0 {
            return Err(libc::EINVAL);
        }
        let session = self.own_control(thread, number)?.session;
        let member = self.processes.existing().find(|&process| self.processes[process].group == group);
        if self.processes[member.map_or_else(|| self.processes.by_id(group), Ok)?].session != session {
            return Err(libc::EPERM);
        }
        self.own_control(thread, number)?.foreground = group;
        Ok(())
    }
}
