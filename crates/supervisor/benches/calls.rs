//! What a system call costs under the supervisor, beside a loop that only stops the program at each call:
//! `cargo bench --package seedstorm-supervisor`.

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
#[path = "../tests/machine/world.rs"]
mod world;

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
fn main() {
    use std::path::Path;
    use std::process::Command;
    use std::time::Instant;

    const CALLS: u32 = 200_000;
    /// Calls that only begin and end the program.
    const FEW: u32 = 1_000;

    let folder = tempfile::tempdir().expect("a folder");
    let program = folder.path().join("asks");
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/programs/asks.c");
    let compiled = Command::new("cc").arg("-O1").arg("-o").arg(&program).arg(source).status();
    if !compiled.is_ok_and(|status| status.success()) {
        return println!("skipped: there is no C compiler");
    }
    let program = program.to_str().expect("UTF-8");
    // Microseconds for each call, without what the program itself takes.
    let cost = |run: &dyn Fn(&str)| {
        let [few, all] = [FEW, CALLS].map(|calls| {
            let started = Instant::now();
            run(&calls.to_string());
            started.elapsed().as_secs_f64()
        });
        (all - few) * 1e6 / f64::from(CALLS - FEW)
    };
    let [mut bare, mut supervised] = [f64::MAX; 2];
    for _ in 0..3 {
        bare = bare.min(cost(&|calls| {
            let args = vec![calls.to_owned()];
            let command = seedstorm_supervisor::Command { program: program.to_owned(), args, ..Default::default() };
            command.only_trace().expect("the program starts");
        }));
        supervised = supervised.min(cost(&|calls| _ = world::run(&[program, calls], 1)));
    }
    println!("a system call: {supervised:.1} µs; only stopped: {bare:.1} µs; ratio {:.2}", supervised / bare);
}

#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
fn main() {
    println!("skipped: the supervisor needs 64-bit x86 Linux");
}
