//! Unwinds the stack of a stopped thread by the tables in `.eh_frame`, or else by frame pointers.

use std::collections::BTreeMap;

use addr2line::gimli::{BaseAddresses, CfaRule, EhFrame, LittleEndian, RegisterRule, UnwindContext, UnwindSection};
use seedstorm_supervisor::{Inferior, Mapping};

use crate::symbols::Module;

/// How many frames are shown at most.
const MOST_FRAMES: usize = 64;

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

struct Frame {
    registers: Registers,
    /// Whether the instruction pointer is a return address, which may be in the next function.
    has_called: bool,
}

fn word(process: &Inferior, address: u64) -> Option<u64> {
    let mut bytes = [0; 8];
    (process.read(address, &mut bytes) == 8).then_some(u64::from_le_bytes(bytes))
}

/// The frame that a signal has interrupted, if this one returns from its handler.
fn interrupted(process: &Inferior, registers: &Registers) -> Option<Frame> {
    let mut code = [0; SIGRETURN.len()];
    process.read(registers[RIP], &mut code);
    let saved = |index: u64| word(process, registers[RSP].wrapping_add(SAVED_AT + 8 * index)).unwrap_or(0);
    (code == SIGRETURN).then(|| Frame { registers: SAVED.map(saved), has_called: false })
}

/// The caller's registers by the unwind table. The inner `None` says that the frame is the outermost one.
fn by_table(process: &Inferior, (module, address): (&Module<'_>, u64), own: &Registers) -> Option<Option<Registers>> {
    let (start, data) = module.section(".eh_frame")?;
    let (table, bases) = (EhFrame::new(data, LittleEndian), BaseAddresses::default().set_eh_frame(start));
    let mut context = UnwindContext::new();
    let row = table.unwind_info_for_address(&bases, &mut context, address, EhFrame::cie_from_offset).ok()?;
    let &CfaRule::RegisterAndOffset { register, offset } = row.cfa() else { return None };
    let frame_address = own.get(usize::from(register.0))?.wrapping_add_signed(offset);
    let mut caller = *own;
    (caller[RSP], caller[RIP]) = (frame_address, 0);
    for (register, rule) in row.registers() {
        let value = match *rule {
            RegisterRule::Offset(offset) => word(process, frame_address.wrapping_add_signed(offset)),
            RegisterRule::Register(other) => own.get(usize::from(other.0)).copied(),
            _ => None,
        };
        caller.get_mut(usize::from(register.0)).zip(value).into_iter().for_each(|(slot, value)| *slot = value);
    }
    Some((caller[RIP] != 0).then_some(caller))
}

fn by_frame_pointer(process: &Inferior, own: &Registers) -> Option<Registers> {
    let (mut caller, base) = (*own, Some(own[RBP]).filter(|&base| base >= own[RSP])?);
    (caller[RBP], caller[RIP], caller[RSP]) = (word(process, base)?, word(process, base.checked_add(8)?)?, base + 16);
    Some(caller)
}

/// After a call through a bad pointer, the return address is on top of the stack.
fn by_return_address(process: &Inferior, own: &Registers) -> Option<Registers> {
    let mut caller = *own;
    (caller[RIP], caller[RSP]) = (word(process, own[RSP])?, own[RSP] + 8);
    Some(caller)
}

/// The lines of one frame, with those of the functions that are inlined in it.
fn describe(file: Option<String>, place: Option<(&Module<'_>, u64)>, rip: u64) -> Vec<String> {
    let (Some(file), Some((module, address))) = (file, place) else { return vec![format!("{rip:#x}")] };
    let file = file.rsplit('/').next().unwrap_or_default();
    let line = |function| match function {
        (Some(name), Some(line)) => format!("{name} at {line}"),
        (Some(name), None) => format!("{name} in {file}"),
        (None, _) => format!("{file}+{address:#x}"),
    };
    module.functions_at(address).into_iter().map(line).collect()
}

/// The functions on the stack of a thread, from the innermost one on.
#[must_use]
pub fn backtrace(process: &Inferior, thread: u32) -> Vec<String> {
    let Some(r) = process.threads().iter().find(|it| it.id == thread).map(|it| process.registers(it)) else {
        return Vec::new();
    };
    let registers = [
        r.rax, r.rdx, r.rcx, r.rbx, r.rsi, r.rdi, r.rbp, r.rsp, r.r8, r.r9, r.r10, r.r11, r.r12, r.r13, r.r14, r.r15,
        r.rip,
    ];
    let code: Vec<Mapping> = process.mappings().into_iter().filter(|it| it.rights.contains('x')).collect();
    let contents: Vec<std::cell::OnceCell<Vec<u8>>> = vec![std::cell::OnceCell::new(); code.len()];
    let (mut modules, mut lines) = (BTreeMap::new(), Vec::new());
    let mut next = Some(Frame { registers, has_called: false });
    while let Some(Frame { registers, has_called }) = next.take().filter(|_| lines.len() < MOST_FRAMES) {
        if let Some(frame) = interrupted(process, &registers) {
            lines.push("<signal handler called>".to_owned());
            next = Some(frame);
            continue;
        }
        if !has_called && Inferior::is_in_vdso(registers[RIP]) {
            // The functions of the clocks do not use the stack.
            lines.push("<vdso>".to_owned());
            next = by_return_address(process, &registers).map(|registers| Frame { registers, has_called: true });
            continue;
        }
        let rip = registers[RIP].wrapping_sub(has_called.into());
        let index = code.iter().position(|mapping| mapping.addresses.contains(&rip));
        if index.is_none() && has_called {
            break;
        }
        let place = index.and_then(|index| {
            let (mapping, content) = (&code[index], &contents[index]);
            let parse = || Module::parse(content.get_or_init(|| process.content_of(mapping).unwrap_or_default()));
            let module = modules.entry(index).or_insert_with(parse).as_ref()?;
            Some((module, module.address_of(rip - mapping.addresses.start + mapping.offset)?))
        });
        lines.extend(describe(index.map(|index| process.path_of(&code[index])), place, registers[RIP]));
        let caller = match place.and_then(|place| by_table(process, place, &registers)) {
            Some(caller) => caller,
            None if index.is_none() => by_return_address(process, &registers),
            None => by_frame_pointer(process, &registers),
        };
        next = caller.map(|registers| Frame { registers, has_called: true });
    }
    lines
}
