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
    let [mut bare, mut supervised, mut inside] = [f64::MAX; 3];
    for _ in 0..3 {
        bare = bare.min(cost(&|calls| {
            let args = vec![calls.to_owned()];
            let command = seedstorm_supervisor::Command { program: program.to_owned(), args, ..Default::default() };
            command.only_trace().expect("the program starts");
        }));
        supervised = supervised.min(cost(&|calls| _ = world::run(&[program, calls], 1)));
        inside = inside.min(cost(&|calls| _ = world::run(&[program, calls, "inside"], 1)));
    }
    for (way, cost) in [("only stopped", bare), ("stopped and answered", supervised), ("answered inside", inside)] {
        println!("{way:<22}{cost:>6.2} µs; ratio {:.3}", cost / bare);
    }
    // From the performance guide of gVisor (gvisor.dev/docs/architecture_guide/performance), for another machine.
    println!("published for gVisor: 38.2 µs by ptrace, 0.76 µs by KVM");
}

#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
fn main() {
    println!("skipped: the supervisor needs 64-bit x86 Linux");
}
