//! The types of system call arguments, and how numbers and paths are laid out in guest memory.

pub(crate) use seedstorm_machine::files::{decode_path, encode_path};

/// A positive error number, such as `libc::EBADF`.
pub(crate) type Errno = i32;

/// A file descriptor of a guest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Fd(pub(crate) i32);

impl Fd {
    /// Stands for the working directory.
    pub(crate) const CWD: Self = Self(libc::AT_FDCWD);

    /// The value that it has in a register.
    pub(crate) fn register(self) -> u64 {
        i64::from(self.0).cast_unsigned()
    }
}

/// An address in a guest. It may be invalid.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Ptr(pub(crate) u64);

impl Ptr {
    pub(crate) const NULL: Self = Self(0);

    pub(crate) fn is_null(self) -> bool {
        self.0 == 0
    }

    pub(crate) fn non_null(self) -> Option<Self> {
        (!self.is_null()).then_some(self)
    }

    pub(crate) fn plus(self, bytes: u64) -> Self {
        Self(self.0.wrapping_add(bytes))
    }
}

/// The little-endian number at this offset.
pub(crate) fn u64_at(bytes: &[u8], at: usize) -> u64 {
    u64::from_le_bytes(bytes[at..at + 8].try_into().expect("eight bytes"))
}

/// The little-endian number at this offset.
pub(crate) fn u32_at(bytes: &[u8], at: usize) -> u32 {
    u32::from_le_bytes(bytes[at..at + 4].try_into().expect("four bytes"))
}

/// The bytes of a structure that consists of 64-bit fields.
pub(crate) fn u64s(fields: &[u64]) -> Vec<u8> {
    fields.iter().flat_map(|field| field.to_le_bytes()).collect()
}

/// The bytes of a structure that consists of 32-bit fields.
pub(crate) fn u32s(fields: &[u32]) -> Vec<u8> {
    fields.iter().flat_map(|field| field.to_le_bytes()).collect()
}

/// The result of a system call as the kernel returns it, or its error.
pub(crate) fn checked(result: i64) -> Result<u64, Errno> {
    u64::try_from(result).map_err(|_| -result as Errno)
}

/// Nanoseconds in a second.
pub(crate) const SECOND: u64 = 1_000_000_000;

/// The unit of the second field of a `timespec` and of a `timeval`, in nanoseconds.
pub(crate) const TIMESPEC: u64 = 1;
pub(crate) const TIMEVAL: u64 = 1_000;

/// Decodes a `timespec` or a `timeval` as nanoseconds.
pub(crate) fn decode_time(bytes: &[u8], unit: u64) -> Result<u64, Errno> {
    let (seconds, fraction) = (u64_at(bytes, 0), u64_at(bytes, 8));
    let is_valid = seconds.cast_signed() >= 0 && fraction < SECOND / unit;
    is_valid.then(|| seconds.saturating_mul(SECOND).saturating_add(fraction * unit)).ok_or(libc::EINVAL)
}

/// Encodes nanoseconds as a `timespec` or a `timeval`.
pub(crate) fn encode_time(time: u64, unit: u64) -> Vec<u8> {
    u64s(&[time / SECOND, time % SECOND / unit])
}
