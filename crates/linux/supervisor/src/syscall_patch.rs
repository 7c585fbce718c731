//! Patches frequently used `syscall` instructions, so that they jump to the syscall buffer.
//!
//! The instruction has two bytes, which is enough for a short jump to padding nearby. From there a long jump leads to
//! the site's entry in the shared pages, and on to the code of the buffer. If that has no answer, the entry makes the
//! system call. A thread that stops on this detour is put back at the site, so nothing else sees the patch.

use std::collections::BTreeMap;

use iced_x86::{Decoder, DecoderOptions, FlowControl, Mnemonic};
use libc::{pid_t, user_regs_struct};

use crate::guest;
use crate::pages::{ENTRIES, NEAR, PAGE, Pages};
use crate::syscall_buffer;

/// After how many calls a site gets a detour.
const OFTEN: u32 = 3;

const CALLS_SYSTEM: [u8; 2] = [0x0f, 0x05];
const SHORT_JUMP: u8 = 0xeb;
const JUMP: u8 = 0xe9;
const JUMP_LENGTH: u64 = 5;
const BREAKS: u8 = 0xcc;

/// The room for an entry, and where in it the system is called.
const ENTRY: u64 = 40;
const REAL_CALL: u64 = 20;

fn entry_code(site: u64) -> Vec<u8> {
    let parts: [&[u8]; 8] = [
        &[0x48, 0x8d, 0x0d, 13, 0, 0, 0], // lea rcx, [the real call]
        &[0x49, 0xbb],                    // mov r11, …
        &syscall_buffer::CODE.to_le_bytes(),
        &[0x41, 0xff, 0xe3], // jmp r11
        &CALLS_SYSTEM,
        &[0x48, 0xb9], // mov rcx, …
        &(site + 2).to_le_bytes(),
        &[0xff, 0xe1], // jmp rcx
    ];
    parts.concat()
}

/// Padding that a short jump reaches and that no thread runs, in `code`, which follows the jump and begins at `start`.
fn padding(code: &[u8], start: u64) -> Option<std::ops::Range<u64>> {
    let mut decoder = Decoder::with_ip(64, code, start, DecoderOptions::NONE);
    let (mut targets, mut found) = (Vec::new(), Vec::new());
    // Where padding has begun, behind an instruction that never goes on.
    let mut began = None;
    for next in decoder.iter().take_while(|next| !next.is_invalid()) {
        targets.push(next.near_branch_target());
        let goes_on = !matches!(
            next.flow_control(),
            FlowControl::Return | FlowControl::UnconditionalBranch | FlowControl::IndirectBranch
        );
        // It ends where code is aligned: a function may begin with instructions that do nothing.
        began = match (began, next.mnemonic()) {
            (Some(from), Mnemonic::Nop | Mnemonic::Int3) if next.next_ip() % 16 == 0 => {
                found.push(from..next.next_ip());
                (next.mnemonic() == Mnemonic::Int3).then_some(from)
            }
            (Some(from), Mnemonic::Nop | Mnemonic::Int3) => Some(from),
            _ => (!goes_on && next.next_ip() % 16 != 0).then_some(next.next_ip()),
        };
    }
    let fits = |gap: &std::ops::Range<u64>| gap.end - gap.start >= JUMP_LENGTH && gap.start - start <= i8::MAX as u64;
    found.into_iter().find(|gap| fits(gap) && !targets.iter().any(|target| gap.contains(target)))
}

/// The sites of all programs of a machine.
#[derive(Clone, Default)]
pub(crate) struct Patches {
    /// How often each site without a detour has called.
    calls: BTreeMap<u64, u32>,
    /// The site of each entry.
    entries: Vec<u64>,
    /// Where the longer jumps are, and the entries to which they lead.
    jumps: BTreeMap<u64, u64>,
    /// The padding that each of these has replaced.
    paddings: BTreeMap<u64, Vec<u8>>,
}

impl Patches {
    pub(crate) fn has_detours(&self) -> bool {
        !self.entries.is_empty()
    }

    /// A thread has made a call that the syscall buffer knows, and will go on at `behind`.
    pub(crate) fn count(&mut self, thread: pid_t, behind: u64, pages: &Pages) {
        if Pages::contain(behind) {
            return;
        }
        let calls = self.calls.entry(behind).or_default();
        *calls = calls.saturating_add(1);
        // Another program may have a site at the same address.
        if *calls == OFTEN && self.divert(thread, behind - 2, pages).is_some() {
            self.calls.remove(&behind);
        }
    }

    /// Makes a detour, if that is possible.
    fn divert(&mut self, thread: pid_t, site: u64, pages: &Pages) -> Option<()> {
        // Code that a program has made itself, or shares, stays as it is.
        let is_installed = |it: &guest::Mapping| it.rights == "r-xp" && it.path.starts_with('/') && !it.is_in_memory();
        let mapping =
            guest::mappings(thread).into_iter().find(|it| it.addresses.contains(&site)).filter(is_installed)?;
        let mut code = vec![0; (mapping.addresses.end - site).min(256) as usize];
        guest::read(thread, site, &mut code);
        let gap = padding(code.strip_prefix(&CALLS_SYSTEM)?, site + 2)?;
        let index = self.entries.iter().position(|&known| known == site).unwrap_or(self.entries.len());
        let offset = Some(index as u64 * ENTRY).filter(|offset| offset + ENTRY <= PAGE as u64)?;
        let way = |entry: u64| Some((entry, i32::try_from(entry.wrapping_sub(gap.start + JUMP_LENGTH) as i64).ok()?));
        let (entry, distance) = NEAR.iter().find_map(|near| way(near + offset))?;
        if index == self.entries.len() {
            self.entries.push(site);
        }
        pages.write(ENTRIES + offset as usize, &entry_code(site));
        self.jumps.insert(gap.start, entry);
        self.paddings.insert(gap.start, code[(gap.start - site) as usize..(gap.end - site) as usize].to_vec());
        let mut jump = [&[JUMP][..], &distance.to_le_bytes()].concat();
        jump.resize((gap.end - gap.start) as usize, BREAKS);
        guest::patch(thread, gap.start, &jump);
        guest::patch(thread, site, &[SHORT_JUMP, (gap.start - site - 2) as u8]);
        Some(())
    }

    /// The original code at each address that is patched in the process of this thread.
    fn originals(&self, thread: pid_t) -> Vec<(u64, &[u8])> {
        let of_site = |&site: &u64| {
            let (mut short, mut long) = ([0; 2], [0; JUMP_LENGTH as usize]);
            guest::read(thread, site, &mut short);
            let gap = site + 2 + u64::from(short[1]);
            guest::read(thread, gap, &mut long);
            let distance = self.jumps.get(&gap)?.wrapping_sub(gap + JUMP_LENGTH) as i32;
            let is_patched = short[0] == SHORT_JUMP && long[0] == JUMP && long[1..] == distance.to_le_bytes();
            is_patched.then_some([(site, &CALLS_SYSTEM[..]), (gap, &self.paddings.get(&gap)?[..])])
        };
        self.entries.iter().filter_map(of_site).flatten().collect()
    }

    /// Undoes all patches in the process of a thread.
    pub(crate) fn remove_from(&self, thread: pid_t) {
        self.originals(thread).into_iter().for_each(|(at, code)| guest::patch(thread, at, code));
    }

    /// Undoes them in a copy of its memory from this address on.
    pub(crate) fn hide(&self, thread: pid_t, start: u64, bytes: &mut [u8]) {
        const REACH: u64 = 256;
        let near = start.saturating_sub(REACH)..start.saturating_add(bytes.len() as u64);
        if !self.entries.iter().any(|site| near.contains(site)) {
            return;
        }
        for (address, &original) in self.originals(thread).into_iter().flat_map(|(at, code)| (at..).zip(code)) {
            bytes.get_mut(address.wrapping_sub(start) as usize).into_iter().for_each(|byte| *byte = original);
        }
    }

    /// Puts registers that stand before or behind the real call of an entry at its site. Returns whether they did.
    pub(crate) fn restore(&self, registers: &mut user_regs_struct) -> bool {
        let mut offsets = NEAR.iter().map(|near| registers.rip.wrapping_sub(*near));
        let Some(offset) = offsets.find(|&offset| offset < PAGE as u64) else { return false };
        let Some(&site) = self.entries.get((offset / ENTRY) as usize) else { return false };
        match (offset % ENTRY).checked_sub(REAL_CALL) {
            Some(0) => registers.rip = site,
            Some(2) => (registers.rip, registers.rcx) = (site + 2, site + 2),
            _ => return false,
        }
        true
    }

    /// Does that to a stopped thread, and returns its registers.
    pub(crate) fn settle(&self, thread: pid_t) -> user_regs_struct {
        let mut registers = guest::registers(thread);
        if self.restore(&mut registers) {
            guest::set_registers(thread, &registers);
        }
        registers
    }

    /// If a single step has led a thread from a site into its detour: puts it before the real call, and returns `true`.
    pub(crate) fn skip_detour(&self, thread: pid_t, mut registers: user_regs_struct) -> bool {
        let Some(&entry) = self.jumps.get(&registers.rip) else { return false };
        let mut code = [0; JUMP_LENGTH as usize];
        guest::read(thread, registers.rip, &mut code);
        let distance = entry.wrapping_sub(registers.rip + JUMP_LENGTH) as i32;
        let is_detour = code[0] == JUMP && code[1..] == distance.to_le_bytes();
        if is_detour {
            registers.rip = entry + REAL_CALL;
            guest::set_registers(thread, &registers);
        }
        is_detour
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RETURNS: u8 = 0xc3;
    const NOTHING: u8 = 0x90;

    #[test]
    fn padding_is_behind_the_end_of_a_function_and_before_aligned_code() {
        let code = |first: &[u8], filler: u8| [first, &vec![filler; 16 - first.len()], &[RETURNS]].concat();
        assert_eq!(padding(&code(&[RETURNS], BREAKS), 0x1000), Some(0x1001..0x1010));
        assert_eq!(padding(&code(&[NOTHING, RETURNS], NOTHING), 0x1000), Some(0x1002..0x1010));
        // Threads run through these.
        assert_eq!(padding(&code(&[], NOTHING), 0x1000), None);
        // A jump leads into these.
        assert_eq!(padding(&code(&[0x74, 0x04, RETURNS], NOTHING), 0x1000), None);
        // These are too few, and those may begin a function.
        assert_eq!(padding(&code(&[RETURNS], NOTHING), 0x100b), None);
        assert_eq!(padding(&[&[RETURNS][..], &[NOTHING; 16], &[RETURNS]].concat(), 0x100f), None);
    }
}
