//! The program of the test applications. Its arguments are steps, as in `guest say hello then sleep 100 then exit 3`.
//!
//! A digest covers system calls with their times, results and data, but neither addresses nor instructions. This
//! program is static and has no libc, so its source alone decides its system calls, whatever compiles and links it.

#![no_std]
#![no_main]

extern crate alloc;

/// Prints a line with one system call.
macro_rules! say {
    ($($format:tt)*) => { crate::linux::print(&(alloc::format!($($format)*) + "\n")) };
}

mod linux;
mod runtime;
mod store;

use linux::{APPEND, Fd, READ_ONLY};

fn main(arguments: &[&str], environment: &[&str]) {
    for step in arguments.split(|word| *word == "then") {
        run(step, environment);
    }
}

fn run(step: &[&str], environment: &[&str]) {
    let variable = |name: &str| environment.iter().find_map(|entry| entry.strip_prefix(name)?.strip_prefix('='));
    let run_if = |condition: bool, step| {
        if condition {
            run(step, environment);
        }
    };
    let address = |host| linux::resolve(host).unwrap();
    match *step {
        ["if", path, ref step @ ..] => run_if(Fd::open(path, READ_ONLY).is_ok(), step),
        ["unless", path, ref step @ ..] => run_if(Fd::open(path, READ_ONLY).is_err(), step),
        ["one-in", n, ref step @ ..] => run_if(linux::random() % n.parse::<u64>().unwrap() == 0, step),
        ["times", n, ref step @ ..] => (0..n.parse().unwrap()).for_each(|_: u32| run(step, environment)),
        ["fork", ref step @ ..] => run_if(linux::fork(), step),

        ["sleep", ms] => linux::sleep(ms.parse().unwrap()),
        ["idle"] => linux::idle(),
        ["exit", code] => linux::exit(code.parse().unwrap()),
        ["segfault"] => linux::segfault(),
        ["await-signal"] => say!("signal {}", linux::next_signal()),

        ["say", ref words @ ..] => say!("{}", words.join("|")),
        ["env", ref names @ ..] => names.iter().for_each(|name| say!("{name}={}", variable(name).unwrap_or("unset"))),
        ["resolve", ref names @ ..] => names.iter().for_each(|name| say!("{name} {:?}", linux::resolve(name))),
        ["identity"] => say!("{}", linux::identity()),
        ["limits"] => say!("{:?}", linux::open_file_limits()),
        ["pid"] => say!("pid {}", linux::pid()),

        ["read", ref paths @ ..] => paths.iter().for_each(|path| log_error(path, show(path))),
        ["append", path, text] => log_error(path, Fd::open(path, APPEND).and_then(|file| file.write(text))),
        ["sync", path] => log_error(path, linux::sync(path)),

        ["assert", kind, name, holds] => say!(r#"{{"seedstorm": {{"{kind}": "{name}", "condition": {holds}}}}}"#),
        ["ready"] => say!(r#"{{"seedstorm": {{"ready": true}}}}"#),
        ["climb", top] => climb(top.parse().unwrap()),
        ["warm-up"] => warm_up(),

        ["serve"] => store::serve(variable("BUG").unwrap_or_default()),
        ["probe", host] => run_if(store::request(address(host), "GET", "").is_none(), &["exit", "1"]),
        ["count", host, n] => run_if(!store::keeps_appends(address(host), n.parse().unwrap()), &["exit", "1"]),
        _ => panic!("unknown step {step:?}"),
    }
}

fn show(path: &str) -> linux::Result<()> {
    linux::read(path).map(|text| say!("{path}={}", text.trim_end()))
}

fn log_error<T>(path: &str, result: linux::Result<T>) {
    if let Err(errno) = result {
        say!("{path} errno {errno}");
    }
}

/// Makes enough system calls for a snapshot of the start-up, which a sync then ends. Only a restart from that snapshot
/// sees the wall clock jump.
fn warm_up() {
    let began = linux::wall_clock_ms();
    for _ in 0..600 {
        linux::pid();
    }
    linux::sync("/data").unwrap();
    say!("{}", if linux::wall_clock_ms() - began > 100 { "the clock jumped" } else { "the clock was steady" });
}

/// Reports one level after another, each with a chance of a quarter, and fails an assertion at the top.
fn climb(top: u32) {
    for level in 0..top {
        linux::sleep(50);
        say!(r#"{{"seedstorm": {{"maximize": "level", "value": {level}}}}}"#);
        linux::sleep(50);
        if linux::random() % 4 != 0 {
            return;
        }
    }
    say!(r#"{{"seedstorm": {{"unreachable": "the top"}}}}"#);
}
