//! Unwinds the stack of a stopped thread by the tables in `.eh_frame`, or else by frame pointers. musl has neither, so
//! its frames are skipped by searching the stack for a return address.

use std::cell::OnceCell;

use addr2line::gimli::{CfaRule, RegisterRule, UnwindContext};
use seedstorm_supervisor::{Inferior, Mapping};

use crate::libraries;
use crate::symbols::Module;

/// The general registers in the order of their DWARF numbers, and then the instruction pointer.
type Registers = [u64; 17];
const RBP: usize = 6;
const RSP: usize = 7;
const RIP: usize = 16;

/// Where a signal's `ucontext_t` has the registers, and the index there of each of [`Registers`].
const SAVED_AT: u64 = 40;
const SAVED: [u64; 17] = [13, 12, 14, 11, 9, 8, 10, 15, 0, 1, 2, 3, 4, 5, 6, 7, 16];
/// `mov rax, SYS_rt_sigreturn; syscall`, to which a signal handler returns.
const SIGRETURN: [u8; 9] = [0x48, 0xc7, 0xc0, 15, 0, 0, 0, 0x0f, 0x05];

/// How many bytes of the stack are searched for a return address.
const SEARCHED: u64 = 16 << 10;

/// A function on the stack.
#[derive(Clone, Copy)]
pub(crate) struct Frame {
    registers: Registers,
    /// Whether the instruction pointer is a return address, which may be in the next function.
    pub(crate) has_called: bool,
}

impl Frame {
    pub(crate) fn rip(&self) -> u64 {
        self.registers[RIP]
    }

    pub(crate) fn rsp(&self) -> u64 {
        self.registers[RSP]
    }

    /// An address in the instruction that it executes.
    pub(crate) fn instruction(&self) -> u64 {
        self.rip().wrapping_sub(self.has_called.into())
    }
}

/// The code of a process. Its files are read when they are first needed.
pub(crate) struct Code(Vec<(Mapping, OnceCell<Vec<u8>>)>);

impl Code {
    pub(crate) fn of(process: &Inferior) -> Self {
        let code = process.mappings().into_iter().filter(|it| it.rights.contains('x'));
        Self(code.map(|mapping| (mapping, OnceCell::new())).collect())
    }
}

/// Where the instruction of a frame comes from.
pub(crate) struct Place<'a, 'c> {
    pub(crate) mapping: &'c Mapping,
    /// The name of its file, without the directory.
    pub(crate) file: String,
    /// The content of that file, if it can be read.
    pub(crate) module: Option<&'a Module<'c>>,
    /// Its address in that file, or its offset if the file cannot be read.
    pub(crate) address: u64,
}

impl Place<'_, '_> {
    /// Whether it is in a file of the runtime, or in a C library that is linked into the program.
    pub(crate) fn is_in_library(&self) -> bool {
        libraries::is_library_file(&self.file) || self.module.is_some_and(|it| it.is_in_static_libc(self.address))
    }
}

/// Reads the stacks of one process.
pub(crate) struct Unwinder<'c> {
    process: &'c Inferior,
    code: &'c Code,
    modules: Vec<OnceCell<Option<Module<'c>>>>,
}

impl<'c> Unwinder<'c> {
    pub(crate) fn new(process: &'c Inferior, code: &'c Code) -> Self {
        Self { process, code, modules: code.0.iter().map(|_| OnceCell::new()).collect() }
    }

    /// The frames of a thread, from the innermost one on. Those of a damaged stack may never end.
    pub(crate) fn frames_of(&self, thread: u32) -> impl Iterator<Item = Frame> {
        let innermost = self.process.threads().iter().find(|it| it.id == thread).map(|thread| {
            let r = self.process.registers(thread);
            let registers = [
                r.rax, r.rdx, r.rcx, r.rbx, r.rsi, r.rdi, r.rbp, r.rsp, r.r8, r.r9, r.r10, r.r11, r.r12, r.r13, r.r14,
                r.r15, r.rip,
            ];
            Frame { registers, has_called: false }
        });
        std::iter::successors(innermost, |frame| self.caller(frame))
    }

    fn mapping_at(&self, address: u64) -> Option<usize> {
        self.code.0.iter().position(|(mapping, _)| mapping.addresses.contains(&address))
    }

    /// `None` if the instruction is not in any code.
    pub(crate) fn place_of(&self, frame: &Frame) -> Option<Place<'_, 'c>> {
        let index = self.mapping_at(frame.instruction())?;
        let (process, code) = (self.process, self.code);
        let (mapping, content) = &code.0[index];
        let parse = || Module::parse(content.get_or_init(|| process.content_of(mapping).unwrap_or_default()));
        let offset = frame.instruction() - mapping.addresses.start + mapping.offset;
        let known = self.modules[index].get_or_init(parse).as_ref().and_then(|it| Some((it, it.address_of(offset)?)));
        Some(Place {
            mapping,
            file: process.path_of(mapping).rsplit('/').next().unwrap_or_default().to_owned(),
            module: known.map(|(module, _)| module),
            address: known.map_or(offset, |(_, address)| address),
        })
    }

    /// Whether a signal handler returns to this address.
    pub(crate) fn is_sigreturn(&self, address: u64) -> bool {
        let mut code = [0; SIGRETURN.len()];
        self.process.read(address, &mut code);
        code == SIGRETURN
    }

    fn word(&self, address: u64) -> Option<u64> {
        let mut bytes = [0; 8];
        (self.process.read(address, &mut bytes) == 8).then_some(u64::from_le_bytes(bytes))
    }

    /// The frame that has called this one, or that its signal has interrupted.
    fn caller(&self, frame: &Frame) -> Option<Frame> {
        let own = &frame.registers;
        if self.is_sigreturn(frame.rip()) {
            let saved = |index: u64| self.word(own[RSP].wrapping_add(SAVED_AT + 8 * index)).unwrap_or(0);
            return Some(Frame { registers: SAVED.map(saved), has_called: false });
        }
        // The functions of the clocks do not use the stack, and neither has a call through a bad pointer.
        let registers = match self.place_of(frame).filter(|_| !Inferior::is_in_vdso(frame.rip())) {
            None => self.returning_from(own, own[RSP]),
            Some(place) => match self.by_table(&place, own) {
                Some(caller) => caller,
                None if place.is_in_library() => self.by_search(own),
                None => self.by_frame_pointer(own),
            },
        };
        let caller = Frame { registers: registers?, has_called: true };
        self.mapping_at(caller.instruction()).map(|_| caller)
    }

    /// The caller's registers by the unwind table. The inner `None` says that the frame is the outermost one.
    #[expect(clippy::option_option, reason = "a table can also say that there is no caller")]
    fn by_table(&self, place: &Place<'_, '_>, own: &Registers) -> Option<Option<Registers>> {
        let mut context = UnwindContext::new();
        let row = place.module?.unwind_row(place.address, &mut context)?;
        let &CfaRule::RegisterAndOffset { register, offset } = row.cfa() else { return None };
        let frame_address = own.get(usize::from(register.0))?.wrapping_add_signed(offset);
        let mut caller = *own;
        (caller[RSP], caller[RIP]) = (frame_address, 0);
        for (register, rule) in row.registers() {
            let value = match *rule {
                RegisterRule::Offset(offset) => self.word(frame_address.wrapping_add_signed(offset)),
                RegisterRule::Register(other) => own.get(usize::from(other.0)).copied(),
                _ => None,
            };
            caller.get_mut(usize::from(register.0)).zip(value).into_iter().for_each(|(slot, value)| *slot = value);
        }
        Some((caller[RIP] != 0).then_some(caller))
    }

    fn by_frame_pointer(&self, own: &Registers) -> Option<Registers> {
        let base = Some(own[RBP]).filter(|&base| base >= own[RSP])?;
        let mut caller = self.returning_from(own, base.checked_add(8)?)?;
        caller[RBP] = self.word(base)?;
        Some(caller)
    }

    /// The caller's registers if its return address is at this place of the stack.
    fn returning_from(&self, own: &Registers, slot: u64) -> Option<Registers> {
        let mut caller = *own;
        (caller[RIP], caller[RSP]) = (self.word(slot)?, slot + 8);
        Some(caller)
    }

    /// Takes the first word on the stack that could be a return address. An earlier call may have left it there.
    fn by_search(&self, own: &Registers) -> Option<Registers> {
        let slots = (own[RSP]..own[RSP].saturating_add(SEARCHED)).step_by(8);
        slots.map_while(|slot| self.returning_from(own, slot)).find(|caller| {
            self.mapping_at(caller[RIP]).is_some() && (self.follows_call(caller[RIP]) || self.is_sigreturn(caller[RIP]))
        })
    }

    fn follows_call(&self, address: u64) -> bool {
        let Some(before) = self.word(address.wrapping_sub(8)).map(u64::to_le_bytes) else { return false };
        // A direct call is `e8` with four bytes. An indirect one is `ff /2`, with one of several lengths.
        let is_indirect = |length: usize| before[8 - length] == 0xff && before[9 - length] & 0x38 == 0x10;
        before[3] == 0xe8 || [2, 3, 4, 6, 7].into_iter().any(is_indirect)
    }
}
