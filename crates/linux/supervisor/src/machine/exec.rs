//! Prepares a program that the real kernel has loaded, before its first instruction. Its addresses, its stack, its
//! vDSO and its processor are replaced, because they differ between hosts.

use std::fs::File;

use super::Machine;
use crate::abi::{Errno, Fd, Ptr, encode_path, u64_at, u64s};
use crate::cpu::sites::{self, Patch};
use crate::layout::{LARGE, PLACE, TOP};
use crate::pages::{PAGE, VDSO};
use crate::relocation::{NewStack, Relocation};
use crate::root::read_part;
use crate::world::World;
use crate::{cpu, guest, host};

/// `AT_MINSIGSTKSZ`, and a value that is enough for the registers of any host.
const SIGNAL_STACK: [u64; 2] = [51, 4096];
const PLATFORM: &[u8] = b"x86_64\0";

/// What the real kernel has put on the stack of a new program.
struct InitialStack {
    arguments: Vec<Vec<u8>>,
    environment: Vec<Vec<u8>>,
    auxiliary: Vec<[u64; 2]>,
    /// The path by which the real kernel has found the program.
    file: Vec<u8>,
}

impl InitialStack {
    fn value(&self, kind: u64) -> u64 {
        self.auxiliary.iter().find(|entry| entry[0] == kind).map_or(0, |entry| entry[1])
    }
}

impl<W: World> Machine<W> {
    /// Applies the effects of `execve`, and replaces what would differ from run to run. If the real kernel has started
    /// a script, the path of that is one of the arguments.
    pub(crate) fn begin_program(&mut self, thread: usize, may_be_script: bool) {
        let (index, memory) = (self.threads[thread].process, self.processes.new_memory());
        let (process, inherited) = (&mut self.processes[index], &mut self.threads[thread].inherited);
        inherited.credentials.execute();
        inherited.set_name(&encode_path(process.name()));
        (process.memory, process.owner, process.next_large) = (memory, inherited.credentials.owner(), LARGE.start);
        process.timers.clear();
        process.views.clear();
        process.signals.execute();
        let closed: Vec<Fd> = process.descriptors.iter().filter(|(_, it)| it.closes_on_exec).map(|it| *it.0).collect();
        closed.into_iter().for_each(|fd| _ = self.remove_descriptor(thread, fd));
        self.release_parent(index);
        // It fails only if the host has killed the process, which its next stop reports.
        let Ok(mut stack) = self.read_stack(thread) else { return };
        if may_be_script {
            let own = stack.arguments.iter_mut().take(3).skip(1).find(|argument| **argument == stack.file);
            own.into_iter().for_each(|own| *own = encode_path(&self.process(thread).program).into_owned());
        }
        let real = self.threads[thread].real;
        let relocation = Relocation::new(real, stack.value(libc::AT_BASE), stack.value(libc::AT_SYSINFO_EHDR));
        let new_stack = self.build_stack(thread, &stack, &relocation);
        match relocation.apply(real, &self.clock.pages, &new_stack) {
            Ok(()) => self.prepare_code(thread, &stack, &relocation),
            Err(errno) if host::is_shortage(errno) => self.fatal = Some(host::limit_reached(errno)),
            Err(errno) => {
                let error = std::io::Error::from_raw_os_error(errno);
                self.give_up(thread, &format!("cannot be moved to fixed addresses: {error}"));
            }
        }
        self.show_new_program(thread);
    }

    fn read_stack(&self, thread: usize) -> Result<InitialStack, Errno> {
        let start = guest::registers(self.threads[thread].real).rsp;
        let mut bytes = self.load(thread, Ptr(start), PAGE - start as usize % PAGE)?;
        while let Ok(page) = self.load(thread, Ptr(start + bytes.len() as u64), PAGE) {
            bytes.extend(page);
        }
        let string = |address: u64| {
            let from = bytes.get(address.wrapping_sub(start) as usize..).unwrap_or_default();
            from.iter().copied().take_while(|&byte| byte != 0).collect::<Vec<u8>>()
        };
        // It has `argc`, the pointers of the arguments, those of the environment, and the auxiliary vector.
        let mut words = bytes.chunks_exact(8).skip(1).map(|word| u64_at(word, 0));
        let [arguments, environment] = [(); 2].map(|()| words.by_ref().take_while(|&it| it != 0).map(string).collect());
        let entries = std::iter::from_fn(|| Some([words.next()?, words.next()?]));
        let auxiliary = entries.take_while(|entry| entry[0] != libc::AT_NULL).collect();
        let stack = InitialStack { arguments, environment, auxiliary, file: Vec::new() };
        Ok(InitialStack { file: string(stack.value(libc::AT_EXECFN)), ..stack })
    }

    /// Builds a stack that is the same on every host.
    fn build_stack(&mut self, thread: usize, stack: &InitialStack, relocation: &Relocation) -> NewStack {
        let InitialStack { arguments, environment, .. } = stack;
        let mut data = [&self.random_bytes(thread, 16), PLATFORM].concat();
        let mut offsets = Vec::new();
        for string in arguments.iter().chain(environment).chain([&encode_path(&self.process(thread).program).into()]) {
            offsets.push(data.len() as u64);
            data.extend(string.iter().chain(&[0]));
        }
        let data_start = TOP - 8 - data.len() as u64;
        let pointers: Vec<u64> = offsets.iter().map(|offset| data_start + offset).collect();
        let (count, file) = (arguments.len(), pointers[pointers.len() - 1]);
        let (user, group) = (self.credentials(thread).user, self.credentials(thread).group);
        let own = |kind: u64| [kind, relocation.moved(stack.value(kind))];
        let auxiliary = [
            &[[libc::AT_SYSINFO_EHDR, PLACE + VDSO as u64], SIGNAL_STACK, [libc::AT_HWCAP, cpu::BASELINE.into()]][..],
            &[libc::AT_PAGESZ, libc::AT_CLKTCK, libc::AT_PHDR, libc::AT_PHENT, libc::AT_PHNUM].map(own),
            &[own(libc::AT_BASE), [libc::AT_FLAGS, 0], own(libc::AT_ENTRY)],
            &[[libc::AT_UID, user.real.into()], [libc::AT_EUID, user.effective.into()]],
            &[[libc::AT_GID, group.real.into()], [libc::AT_EGID, group.effective.into()]],
            &[[libc::AT_SECURE, 0], [libc::AT_RANDOM, data_start], [libc::AT_HWCAP2, 0], [libc::AT_EXECFN, file]],
            &[[libc::AT_PLATFORM, data_start + 16], [libc::AT_NULL, 0]],
        ];
        let auxiliary = auxiliary.concat().concat();
        let lists = [&[count as u64], &pointers[..count], &[0], &pointers[count..pointers.len() - 1], &[0], &auxiliary];
        let words = u64s(&lists.concat());
        let stack_pointer = (data_start - words.len() as u64) & !15;
        let mut bytes = vec![0; (TOP - stack_pointer) as usize];
        bytes[..words.len()].copy_from_slice(&words);
        bytes[(data_start - stack_pointer) as usize..][..data.len()].copy_from_slice(&data);
        (self.preload.has_loader, self.preload.random_at) = (stack.value(libc::AT_BASE) != 0, Ptr(data_start));
        let process = self.process_mut(thread);
        (process.strings, process.auxiliary) = ([pointers[0], pointers[count], file], u64s(&auxiliary).into());
        NewStack { bytes, strings: process.strings }
    }

    /// Notes the files that the real kernel has loaded, and patches their code.
    fn prepare_code(&mut self, thread: usize, stack: &InitialStack, relocation: &Relocation) {
        let real = self.threads[thread].real;
        self.process_mut(thread).loader = 0..0;
        for mapping in relocation.mappings.iter().filter(|it| it.rights.contains('x') && it.path.starts_with('/')) {
            let path = self.root.in_guest(&mapping.path);
            let (base, entry) = (stack.value(libc::AT_BASE), stack.value(libc::AT_ENTRY));
            if mapping.addresses.contains(&entry) {
                self.process_mut(thread).executable.clone_from(&path);
            } else if base != 0 && mapping.addresses.start >= base {
                self.process_mut(thread).loader = relocation.moved_range(mapping);
            }
            let patches = match mapping.is_in_memory() {
                _ if cpu::can_fault() => Default::default(),
                false => self.root.cpuid_patches(&path),
                true => File::open(format!("/proc/{real}/exe"))
                    .map(|file| sites::patches(&path, &|offset, most| read_part(&file, offset, most)).into())
                    .unwrap_or_default(),
            };
            self.root.used.extend((!mapping.is_in_memory()).then_some(path));
            self.patch_code(thread, relocation.moved_range(mapping), mapping.offset, &patches);
        }
    }

    /// Applies the patches of a file to a mapping that begins at this offset of it.
    pub(crate) fn patch_code(&self, thread: usize, addresses: std::ops::Range<u64>, offset: u64, patches: &[Patch]) {
        for (at, code) in patches {
            let address = at.checked_sub(offset).map(|distance| addresses.start.saturating_add(distance));
            if let Some(address) = address.filter(|address| address.saturating_add(code.len() as u64) <= addresses.end)
            {
                guest::patch(self.threads[thread].real, address, code);
            }
        }
    }
}
