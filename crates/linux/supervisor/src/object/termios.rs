//! The settings of a terminal, as `termios(3)` describes them.

use crate::abi::{u32_at, u32s};

/// The sizes of the kernel's `struct termios` and `struct termios2`.
pub(crate) const TERMIOS: usize = 36;
pub(crate) const TERMIOS2: usize = 44;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Termios {
    input: u32,
    output: u32,
    control: u32,
    local: u32,
    /// `c_cc`.
    pub(crate) characters: [u8; 19],
    /// The baud rates of `struct termios2`, which have no effect.
    speeds: [u32; 2],
}

impl Default for Termios {
    fn default() -> Self {
        let echoes = libc::ECHO | libc::ECHOE | libc::ECHOK | libc::ECHOCTL | libc::ECHOKE;
        Self {
            input: libc::ICRNL | libc::IXON,
            output: libc::OPOST | libc::ONLCR,
            control: libc::B38400 | libc::CS8 | libc::CREAD,
            local: libc::ISIG | libc::ICANON | libc::IEXTEN | echoes,
            characters: *b"\x03\x1c\x7f\x15\x04\0\x01\0\x11\x13\x1a\0\x12\x0f\x17\x16\0\0\0",
            speeds: [38_400; 2],
        }
    }
}

impl Termios {
    /// As a `struct termios2`, which begins with a `struct termios`.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let flags = u32s(&[self.input, self.output, self.control, self.local]);
        [&flags[..], &[0], &self.characters, &u32s(&self.speeds)].concat()
    }

    /// The settings after a program has set either structure. A pseudo-terminal always has eight bits without parity.
    pub(crate) fn updated(mut self, bytes: &[u8]) -> Self {
        [self.input, self.output, self.control, self.local] = [0, 4, 8, 12].map(|at| u32_at(bytes, at));
        self.control = self.control & !libc::PARENB | libc::CS8 | libc::CREAD;
        self.characters.copy_from_slice(&bytes[17..TERMIOS]);
        if bytes.len() == TERMIOS2 {
            self.speeds = [u32_at(bytes, TERMIOS), u32_at(bytes, TERMIOS + 4)];
        }
        self
    }

    pub(crate) fn has_input(&self, flags: u32) -> bool {
        self.input & flags == flags
    }

    pub(crate) fn has_output(&self, flags: u32) -> bool {
        self.output & flags == flags
    }

    pub(crate) fn has_local(&self, flags: u32) -> bool {
        self.local & flags == flags
    }

    /// Whether a byte is the special character with this index, such as `VEOF`. Zero disables a special character.
    pub(crate) fn is(&self, byte: u8, index: usize) -> bool {
        byte != 0 && self.characters[index] == byte
    }

    /// Whether a byte continues a character of UTF-8.
    pub(crate) fn is_continuation(&self, byte: u8) -> bool {
        self.has_input(libc::IUTF8) && byte & 0xc0 == 0x80
    }
}
