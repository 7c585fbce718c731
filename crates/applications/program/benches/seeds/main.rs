//! Measures the processor time of a seed of real servers, after their shared boot.
//!
//! `cargo bench -p seedstorm-program -- [--program FILE] [--against FILE] [NAME]...`
//!
//! It measures the release build of this checkout, or `--program`. With `--against`, another build of seedstorm runs
//! the same gates at the same time, and the table has the ratios.
//!
//! `cargo bench -p seedstorm-program -- branches [TESTS[:MEGABYTES]]...` measures the branches of a run instead.

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod branches;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod gate;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod table;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod workloads;

fn main() -> Result<(), String> {
    #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
    {
        let mut arguments = std::env::args().skip(1).filter(|argument| argument != "--bench").peekable();
        if arguments.next_if_eq("branches").is_some() {
            branches::print(arguments.collect())
        } else {
            table::print(arguments)
        }
    }
    #[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
    Err("installed programs need 64-bit x86 Linux".to_owned())
}
