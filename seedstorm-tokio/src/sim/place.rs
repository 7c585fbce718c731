//! Finds the place in the service from which the operating system was asked for something.

use std::backtrace::Backtrace;

use crate::sim::host::Inside;

/// Functions of these crates are not part of the service.
const LIBRARIES: &[&str] = &[
    "__rustc",
    "alloc",
    "axum",
    "core",
    "futures_util",
    "h2",
    "hyper",
    "hyper_util",
    "mio",
    "seedstorm",
    "seedstorm_campaign",
    "seedstorm_cli",
    "seedstorm_diagnosis",
    "seedstorm_kernel",
    "seedstorm_model",
    "seedstorm_tokio",
    "socket2",
    "std",
    "tokio",
    "tonic",
    "tower",
];

/// The innermost place in the service: a file and line if the program has them, otherwise a function.
pub(crate) fn in_service() -> String {
    // Reading the program's debug information must not use the files of the node.
    let _outside = Inside::of(None);
    of_service(&Backtrace::force_capture().to_string())
        .unwrap_or_else(|| "an unknown place (build with debug information to see it)".to_owned())
}

fn of_service(backtrace: &str) -> Option<String> {
    let mut lines = backtrace.lines().map(str::trim).peekable();
    while let Some(line) = lines.next() {
        let Some((_, function)) = line.split_once(": ").filter(|(number, _)| number.parse::<u32>().is_ok()) else {
            continue;
        };
        let file = lines.next_if(|next| next.starts_with("at ")).map(|at| &at[3..]);
        let name = function.trim_start_matches(['<', '&']);
        // In `<str as std::net::ToSocketAddrs>`, the trait says where the code is.
        let name = name.split_once(" as ").filter(|(it, _)| !it.contains("::")).map_or(name, |(_, of)| of);
        let is_library = !name.contains("::")
            || name.starts_with("dyn ")
            || LIBRARIES.iter().any(|library| name.strip_prefix(library).is_some_and(|rest| rest.starts_with("::")))
            || file.is_some_and(|file| file.contains("/.cargo/") || file.starts_with("/rustc/"));
        if !is_library {
            return Some(file.map_or_else(|| function.to_owned(), |file| file.trim_start_matches("./").to_owned()));
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_function_that_is_in_no_library_is_the_place() {
        let trace = "   0: seedstorm_tokio::place::in_service\n             at ./seedstorm-tokio/src/place.rs:15:1\n   \
                     1: pthread_create\n   2: <tokio::task::Task as core::future::future::Future>::poll\n   3: \
                     kv::service::store::{{closure}}\n             at ./src/service.rs:131:9\n";
        assert_eq!(of_service(trace), Some("src/service.rs:131:9".to_owned()));
        let bare = "   0: std::thread::spawn\n   1: kv::service::store::{{closure}}\n";
        assert_eq!(of_service(bare), Some("kv::service::store::{{closure}}".to_owned()));
        let library = "   0: std::thread::spawn\n   1: <str as std::net::ToSocketAddrs>::to_socket_addrs\n";
        assert_eq!(of_service(library), None);
    }
}
