//! What libc would provide: the entry point, an allocator, and the functions that the compiler calls.

use alloc::vec::Vec;
use core::alloc::{GlobalAlloc, Layout};
use core::ffi::{CStr, c_char};
use core::sync::atomic::{AtomicUsize, Ordering};

use crate::linux;

core::arch::global_asm!(
    ".globl _start, memcpy, memmove, memset, memcmp, bcmp, strlen, rust_eh_personality, _Unwind_Resume",
    "_start: mov rdi, rsp; call {start}",
    "memmove: cmp rdi, rsi; jbe memcpy",
    "    mov rax, rdi; mov rcx, rdx; lea rdi, [rdi + rdx - 1]; lea rsi, [rsi + rdx - 1]; std; rep movsb; cld; ret",
    "memcpy: mov rax, rdi; mov rcx, rdx; rep movsb; ret",
    "memset: mov r8, rdi; mov eax, esi; mov rcx, rdx; rep stosb; mov rax, r8; ret",
    "bcmp:",
    "memcmp: xchg rdi, rsi; mov rcx, rdx; xor eax, eax; repe cmpsb; seta al; sbb eax, 0; ret",
    "strlen: xor eax, eax; mov rcx, -1; repne scasb; not rcx; lea rax, [rcx - 1]; ret",
    "rust_eh_personality:",
    "_Unwind_Resume: ud2",
    start = sym start,
);

/// The initial stack has the number of arguments, the arguments and the environment. Both lists end with null.
unsafe extern "C" fn start(stack: *const *const c_char) -> ! {
    let list = |first: usize| -> Vec<&str> {
        // SAFETY: reading stops at the null that ends the list.
        let pointers = (first..).map(|index| unsafe { *stack.add(index) }).take_while(|it| !it.is_null());
        // SAFETY: each entry is a C string that lives as long as the process.
        pointers.map(|it| unsafe { CStr::from_ptr(it) }.to_str().unwrap()).collect()
    };
    let arguments = list(1);
    crate::main(&arguments[1..], &list(arguments.len() + 2));
    linux::exit(0)
}

#[panic_handler]
fn panic(info: &core::panic::PanicInfo) -> ! {
    say!("{info}");
    linux::exit(101)
}

const HEAP_BYTES: usize = 4 << 20;
static mut HEAP: [u8; HEAP_BYTES] = [0; HEAP_BYTES];

/// Hands out `HEAP` and never frees. It makes no system call, so allocations cannot change a digest.
struct Bump(AtomicUsize);

#[global_allocator]
static ALLOCATOR: Bump = Bump(AtomicUsize::new(0));

// SAFETY: each allocation gets its own part of `HEAP`, with room for its alignment.
unsafe impl GlobalAlloc for Bump {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        let size = layout.size() + layout.align();
        let offset = self.0.fetch_add(size, Ordering::Relaxed);
        if offset + size > HEAP_BYTES {
            linux::exit(102);
        }
        (&raw mut HEAP).cast::<u8>().map_addr(|heap| (heap + offset).next_multiple_of(layout.align()))
    }

    unsafe fn dealloc(&self, _: *mut u8, _: Layout) {}
}
