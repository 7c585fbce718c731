//! Calls that are answered inside the program, without a stop.
//!
//! Before a thread runs, the board gets the answers to calls that neither wait nor wake another thread, for as long as
//! nothing would take its turn from it. When it has stopped, each call that took one goes the way of all others after
//! all. So a run is the same with and without the board, and each answer from it is compared with the true one.

use libc::pid_t;

use super::{Answer, Machine};
use crate::board::{self, Note, Prepared, READ, SLOTS, WRITTEN};
use crate::guest;
use crate::object::{Kind, PRINTED, socket_of};
use crate::world::World;

/// How often the board is prepared for a thread that makes no call which it knows.
const HOPES: u32 = 8;

/// The descriptors that were used last by calls that the board knows, each with its table.
pub(super) type Used = [Option<(usize, i32)>; SLOTS];

impl<W: World> Machine<W> {
    /// A thread has stopped at a call, with the real instruction pointer `behind`.
    pub(super) fn learn(&mut self, index: usize, behind: u64) {
        let thread = &self.threads[index];
        let (number, fd) = (thread.registers.orig_rax as i64, thread.registers.rdi);
        let can_be_prepared = |object: usize| match self.objects[object].kind {
            Kind::Socket | Kind::Epoll(_) | Kind::Said(_) => true,
            Kind::Output => self.is_talking(index),
            _ => false,
        };
        let is_known = board::WITH_DESCRIPTOR.contains(&number) && self.object(index, fd).is_some_and(can_be_prepared);
        if is_known {
            self.used[fd as usize % SLOTS] = Some((self.processes[thread.process].files, fd as i32));
        }
        if self.answers_inside && (is_known || board::WITHOUT_DESCRIPTOR.contains(&number)) {
            self.sites.count(thread.real, behind, &self.clock.pages);
            self.threads[index].hopes = HOPES;
        }
    }

    /// Prepares the board for a thread that is about to run.
    pub(super) fn open_board(&mut self, index: usize) {
        let thread = &mut self.threads[index];
        thread.hopes = thread.hopes.saturating_sub(1);
        if !self.sites.has_detours() || thread.hopes == 0 {
            return;
        }
        let (calls, until) = self.undisturbed();
        // The bytes of a call take time, too.
        let until = until.min(self.unstepped_until(index).saturating_sub(WRITTEN as u64));
        if calls == 0 || until <= self.now {
            return;
        }
        let process = &self.processes[self.threads[index].process];
        let table = process.files;
        self.board.open([process.id, self.threads[index].id], calls, until);
        // What is read by one descriptor is gone for its copies.
        let mut prepared = [usize::MAX; SLOTS];
        for slot in 0..SLOTS {
            let Some((_, fd)) = self.used[slot].filter(|&(of, _)| of == table) else { continue };
            match self.object(index, fd as u64) {
                Some(object) if !prepared.contains(&object) => {
                    prepared[slot] = object;
                    self.prepare_answers(index, fd, object);
                }
                Some(_) => {}
                None => self.used[slot] = None,
            }
        }
    }

    /// Whether the standard output of a thread is that of a [`Talk`](crate::Talk).
    pub(crate) fn is_talking(&self, index: usize) -> bool {
        self.object(index, 1).is_some_and(|it| matches!(self.objects[it].kind, Kind::Said(_)))
    }

    fn prepare_answers(&mut self, index: usize, fd: i32, object: usize) {
        match self.objects[object].kind {
            Kind::Epoll(_) => {
                let is_quiet = !self.has_events(object);
                is_quiet.then(|| self.board.prepare(fd, &Prepared::NoEvents));
            }
            Kind::Socket => {
                let Some((unread, room)) = self.world.sockets().open_stream(socket_of(object)) else { return };
                let mut bytes = vec![0; if unread <= READ { unread } else { 0 }];
                self.world.sockets().peek(socket_of(object), &mut bytes);
                let then_refuses = unread <= READ && !self.objects[object].is_patient;
                self.board.prepare(fd, &Prepared::Stream { unread: &bytes, then_refuses, room });
            }
            // What other programs print may be a question, which has its own answer.
            Kind::Said(_) | Kind::Output if self.is_talking(index) && self.printed < PRINTED / 2 => {
                self.board.prepare(fd, &Prepared::Stream { unread: &[], then_refuses: false, room: WRITTEN });
            }
            _ => {}
        }
    }

    /// A thread has stopped: catches up with the calls that it has made since the board was opened.
    pub(super) fn close_board(&mut self, index: usize) {
        for note in self.board.close() {
            if self.unknown.is_none() && !self.repeat(index, note) {
                self.unknown = Some(format!(
                    "{} has got a wrong answer to a system call, or has written to the simulation's memory; set \
                     \"shortcuts\": false, and report this if the program then runs",
                    self.processes[self.threads[index].process].name()
                ));
            }
        }
    }

    /// Answers a call that has its answer already. Returns whether both are the same.
    fn repeat(&mut self, index: usize, Note { number, args, at, result, written }: Note) -> bool {
        let known = board::WITH_DESCRIPTOR.iter().chain(&board::WITHOUT_DESCRIPTOR);
        if known.into_iter().all(|&known| known as u64 != number) || !(self.now..=self.clock.now()).contains(&at) {
            return false;
        }
        let r = &mut self.threads[index].registers;
        (r.orig_rax, [r.rdi, r.rsi, r.rdx, r.r10, r.r8, r.r9]) = (number, args);
        (self.now, self.has_moved) = (at, true);
        self.answered_inside += 1;
        self.threads[index].hopes = HOPES;
        let (goes_on, ready) = (self.begin_call(index), self.ready.len());
        self.lent_memory = Some(written);
        let answer = self.call(index);
        self.lent_memory = None;
        self.note_call(index, Some(&answer));
        self.threads[index].end_call();
        goes_on && self.ready.len() == ready && matches!(answer, Answer::Return(value) if value == result)
    }

    /// If a signal has stopped a thread in the code of the board, then because it can't reach the memory that its call
    /// names. It then goes on with a real call, and the answer is `true`.
    pub(super) fn leave_board(thread: pid_t) -> bool {
        let mut registers = guest::registers(thread);
        let Some(way_out) = board::way_out(registers.rip) else { return false };
        registers.rip = way_out;
        guest::set_registers(thread, &registers);
        true
    }
}
