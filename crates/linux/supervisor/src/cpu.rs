//! The simulated processor: what `cpuid` answers on every host.
//!
//! Libraries choose their code by these answers, and context switches are counted in instructions. So a run repeats
//! only on the same model. Where the host has CPUID faulting, the instruction raises `SIGSEGV`. Elsewhere it is
//! [replaced](sites) by a privileged instruction that does the same.

pub(crate) mod sites;

use std::arch::x86_64::__cpuid_count;
use std::sync::OnceLock;

use crate::abi::{u32_at, u32s};

/// The instruction set that programs see, as a level of the x86-64 psABI.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Cpu {
    /// With SSE4.2, as Intel's processors have since 2008.
    V2,
    /// With AVX2 and AES, as Intel's server processors have since 2014, and AMD's since 2017.
    #[default]
    V3,
}

/// `ARCH_SET_CPUID`.
pub(crate) const SET_CPUID: u64 = 0x1012;

/// A leaf of `cpuid`, and one of its four results.
type Word = (u32, usize);
const BASIC: Word = (1, 2);
const STRUCTURED: Word = (7, 1);
const EXTENDED: Word = (0x8000_0001, 2);

/// The features beyond those of the first 64-bit processors: their names in `/proc/cpuinfo`, their bits and their
/// level.
const FEATURES: [(&str, Word, u32, Cpu); 19] = [
    ("pni", BASIC, 0, Cpu::V2),
    ("pclmulqdq", BASIC, 1, Cpu::V3),
    ("ssse3", BASIC, 9, Cpu::V2),
    ("fma", BASIC, 12, Cpu::V3),
    ("cx16", BASIC, 13, Cpu::V2),
    ("sse4_1", BASIC, 19, Cpu::V2),
    ("sse4_2", BASIC, 20, Cpu::V2),
    ("movbe", BASIC, 22, Cpu::V3),
    ("popcnt", BASIC, 23, Cpu::V2),
    ("aes", BASIC, 25, Cpu::V3),
    ("xsave", BASIC, 26, Cpu::V3),
    ("osxsave", BASIC, 27, Cpu::V3),
    ("avx", BASIC, 28, Cpu::V3),
    ("f16c", BASIC, 29, Cpu::V3),
    ("lahf_lm", EXTENDED, 0, Cpu::V2),
    ("abm", EXTENDED, 5, Cpu::V3),
    ("bmi1", STRUCTURED, 3, Cpu::V3),
    ("avx2", STRUCTURED, 5, Cpu::V3),
    ("bmi2", STRUCTURED, 8, Cpu::V3),
];
/// The features that all models have: in `edx` of leaf 1, which is also `AT_HWCAP`, in the extended leaf, and by name.
pub(crate) const BASELINE: u32 = 0x078b_fbff;
const EXTENDED_BASELINE: u32 = 0x2993_fbff;
const BASELINE_NAMES: &str = "fpu vme de pse tsc msr pae mce cx8 apic sep mtrr pge mca cmov pat pse36 clflush mmx fxsr \
                              sse sse2 syscall nx rdtscp lm constant_tsc";
/// glibc refuses a vendor that it does not know, and needs the fewest queries for this one.
const VENDOR: &str = "AuthenticAMD";
/// Family 23, model 1, stepping 1.
const SIGNATURE: u32 = 0x0080_0f11;
/// The size of an `xsave` area. It has room for AVX-512, because glibc saves those registers wherever they exist.
const SAVE_AREA: u32 = 2_696;

fn on_host(leaf: u32) -> [u32; 4] {
    // Older versions of Rust declare it as unsafe.
    let cpuid: unsafe fn(u32, u32) -> _ = __cpuid_count;
    // SAFETY: each 64-bit processor has this instruction.
    let result = unsafe { cpuid(leaf, 0) };
    [result.eax, result.ebx, result.ecx, result.edx]
}

/// Whether the host can make `cpuid` fault.
pub(crate) fn can_fault() -> bool {
    static ANSWER: OnceLock<bool> = OnceLock::new();
    // SAFETY: this allows the instruction, as it is already.
    *ANSWER.get_or_init(|| unsafe { libc::syscall(libc::SYS_arch_prctl, SET_CPUID, 1) } == 0)
}

/// The name of the real processor.
#[must_use]
pub fn host_processor() -> String {
    let name = u32s(&[0x8000_0002, 0x8000_0003, 0x8000_0004].map(on_host).concat());
    String::from_utf8_lossy(&name).trim_matches(['\0', ' ']).to_owned()
}

impl Cpu {
    /// Its name in a scenario.
    #[must_use]
    pub fn name(self) -> &'static str {
        if self == Self::V2 { "x86-64-v2" } else { "x86-64-v3" }
    }

    fn features(self) -> impl Iterator<Item = (&'static str, Word, u32)> {
        FEATURES.into_iter().filter(move |it| it.3 <= self).map(|(name, word, bit, _)| (name, word, bit))
    }

    /// The names of its features that the real processor lacks.
    pub(crate) fn missing_on_host(self) -> Vec<&'static str> {
        static HOST: OnceLock<[(Word, u32); 3]> = OnceLock::new();
        let read = |(leaf, at): Word| if leaf == 7 && on_host(0)[0] < 7 { 0 } else { on_host(leaf)[at] };
        let host = HOST.get_or_init(|| [BASIC, STRUCTURED, EXTENDED].map(|word| (word, read(word))));
        let is_there = |word: Word, bit: u32| host.iter().any(|&(known, bits)| known == word && bits >> bit & 1 != 0);
        self.features().filter(|&(_, word, bit)| !is_there(word, bit)).map(|(name, ..)| name).collect()
    }

    /// The values of `eax`, `ebx`, `ecx` and `edx` after `cpuid`. Each processor is a package with one core.
    pub(crate) fn answer(self, leaf: u32, subleaf: u32) -> [u32; 4] {
        let bits = |wanted: Word| self.features().filter(|it| it.1 == wanted).map(|it| 1_u32 << it.2).sum();
        let [first, second, third] = [0, 4, 8].map(|at| u32_at(VENDOR.as_bytes(), at));
        match (leaf, subleaf) {
            (0, _) => [0xd, first, third, second],
            // A cache line has 64 bytes.
            (1, _) => [SIGNATURE, 0x0001_0800, bits(BASIC), BASELINE],
            (7, 0) => [0, bits(STRUCTURED), 0, 0],
            (0xd, 0) if self == Self::V3 => [0b111, SAVE_AREA, SAVE_AREA, 0],
            (0xd, 2) if self == Self::V3 => [256, 576, 0, 0],
            (0x8000_0000, _) => [0x8000_0008, first, third, second],
            (0x8000_0001, _) => [SIGNATURE, 0, bits(EXTENDED), EXTENDED_BASELINE],
            (0x8000_0002..=0x8000_0004, _) => {
                let mut name = self.model_name().into_bytes();
                name.resize(48, 0);
                [0, 4, 8, 12].map(|at| u32_at(&name, 16 * (leaf - 0x8000_0002) as usize + at))
            }
            // The caches have 32 KiB, 512 KiB and 16 MiB.
            (0x8000_0005, _) => [0, 0, 0x2008_0140, 0x2008_0140],
            (0x8000_0006, _) => [0, 0, 0x0200_6140, 0x0080_8140],
            // The time stamp counter is invariant, and addresses have 40 and 48 bits.
            (0x8000_0007, _) => [0, 0, 0, 0x100],
            (0x8000_0008, _) => [0x3028, 0, 0, 0],
            _ => [0; 4],
        }
    }

    fn model_name(self) -> String {
        format!("seedstorm {}", self.name())
    }

    /// The entry of one processor in `/proc/cpuinfo`.
    pub(crate) fn info(self, number: u32) -> String {
        let names = self.features().map(|(name, ..)| name).filter(|&name| name != "osxsave");
        format!(
            "processor\t: {number}\nvendor_id\t: {VENDOR}\ncpu family\t: 23\nmodel\t\t: 1\nmodel name\t: {}\nstepping\t: 1\n\
             cpu MHz\t\t: 1000.000\ncache size\t: 512 KB\nphysical id\t: {number}\nsiblings\t: 1\ncore id\t\t: 0\n\
             cpu cores\t: 1\nflags\t\t: {BASELINE_NAMES} {}\n\n",
            self.model_name(),
            names.collect::<Vec<_>>().join(" ")
        )
    }
}
