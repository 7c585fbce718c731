//! What runs of installed programs cost with shortcuts, beside the same runs without:
//! `cargo bench --profile release --package seedstorm-program --bench runs`.

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
fn main() {
    use std::path::Path;
    use std::time::Instant;

    use seedstorm_base::rng::Seed;
    use seedstorm_kernel::runner::{DrawnRun, RunOptions};
    use seedstorm_kernel::scenario::Document;
    use seedstorm_program::RUNNER;

    println!("{:<36}{:>12}{:>12}{:>8}", "seconds a run", "plain", "shortcuts", "ratio");
    for (file, seeds) in [
        ("../../scenarios/program/redis.json", 30),
        ("../../scenarios/program/etcd.json", 5),
        ("benches/etcd-busy.json", 3),
        ("benches/zookeeper.json", 3),
        ("benches/zookeeper-clients.json", 3),
    ] {
        let name = file.trim_start_matches("../../");
        let document = Document::load(&Path::new(env!("CARGO_MANIFEST_DIR")).join(file)).expect("a scenario");
        // Programs and supervisor take turns on one processor, so this is processor time.
        let run = |seed: u64, plain: bool| {
            let (run, started) = (DrawnRun::of(RUNNER, &document, Seed(seed)).ok()?, Instant::now());
            let outcome = run.run(RunOptions { plain, ..RunOptions::default() }).ok()?.1.outcome;
            outcome.failure().is_none().then(|| (outcome.digest, started.elapsed().as_secs_f64()))
        };
        // This one boots.
        if run(0, false).is_none() {
            println!("skipped: {name} does not run here");
            continue;
        }
        let mut times = [0.0; 2];
        for seed in 1..=seeds {
            let [plain, short] = [true, false].map(|plain| run(seed, plain).expect("it holds"));
            assert_eq!(plain.0, short.0, "{name}, seed {seed}");
            times = [times[0] + plain.1 / seeds as f64, times[1] + short.1 / seeds as f64];
        }
        println!("{name:<36}{:>12.2}{:>12.2}{:>8.2}", times[0], times[1], times[0] / times[1]);
    }
}

#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
fn main() {
    println!("skipped: installed programs need 64-bit x86 Linux");
}
