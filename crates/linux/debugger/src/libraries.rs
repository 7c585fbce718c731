//! Tells the runtime of a language from a program's own code, by the names of files and functions.

/// The names of the runtime's shared libraries, up to the first dot.
const FILES: [&str; 15] = [
    "libasan",
    "libc",
    "libc++",
    "libc++abi",
    "libdl",
    "libgcc_s",
    "libjemalloc",
    "libm",
    "libmimalloc",
    "libpthread",
    "librt",
    "libstdc++",
    "libtcmalloc",
    "libtsan",
    "libubsan",
];

/// How the names of the dynamic loader, of older versions of glibc and of Rust's standard library begin.
const FILE_PREFIXES: [&str; 4] = ["ld-", "libc-2.", "libpthread-2.", "libstd-"];

/// How the functions of the standard libraries of C++, Rust and Go begin, which are compiled into programs.
const FUNCTION_PREFIXES: [&str; 11] = [
    "std::",
    "__cxa_",
    "__cxxabiv1::",
    "__gnu_cxx::",
    "core::",
    "alloc::",
    "panic_abort::",
    "rust_begin_unwind",
    "rust_panic",
    "__rust",
    "runtime.",
];

/// The functions of a static glibc that the linker puts before the program's code, because they are rarely called.
const FUNCTIONS: [&str; 2] = ["abort", "__assert_fail_base"];

/// The headers of glibc with inline functions, such as `atoi` and the `memcpy` of `_FORTIFY_SOURCE`.
const HEADERS: [&str; 6] = ["stdio.h", "stdio2.h", "stdlib.h", "string_fortified.h", "strings_fortified.h", "unistd.h"];

/// Whether a source line such as `stdlib.h:364` is in a header of the C library.
pub(crate) fn is_library_line(line: &str) -> bool {
    line.split_once(':').is_some_and(|(file, _)| HEADERS.contains(&file))
}

pub(crate) fn is_library_file(name: &str) -> bool {
    name.split_once(".so").is_some_and(|(stem, _)| {
        FILES.contains(&stem.split('.').next().unwrap_or(stem)) || FILE_PREFIXES.iter().any(|it| stem.starts_with(it))
    })
}

pub(crate) fn is_library_function(name: &str) -> bool {
    // Rust writes `<Type as Trait>::method`, and a template of C++ begins with the type of its result.
    let path = match name.strip_prefix('<') {
        Some(of_type) => of_type,
        None => name.split(['<', '(']).next().and_then(|start| start.rsplit(' ').next()).unwrap_or(name),
    };
    FUNCTIONS.contains(&name) || FUNCTION_PREFIXES.iter().any(|prefix| path.starts_with(prefix))
}

/// Whether a function crashes on purpose, because its caller has found an error. Redis has `_serverAssert`.
pub(crate) fn reports_errors(name: &str) -> bool {
    let name = name.split(['<', '(']).next().unwrap_or(name).to_ascii_lowercase();
    name.contains("assert") || name.contains("panic")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_runtime_is_told_from_similar_names() {
        for file in ["libc.so.6", "libc-2.28.so", "ld-musl-x86_64.so.1", "libc.musl-x86_64.so.1", "libstdc++.so.6.0"] {
            assert!(is_library_file(file), "{file}");
        }
        for file in ["libcache.so", "libc-client.so.2007", "ld-server", "libm"] {
            assert!(!is_library_file(file), "{file}");
        }
        for function in ["void std::swap<int>(int&, int&)", "<alloc::vec::Vec<T> as db::Log>::add", "abort"] {
            assert!(is_library_function(function), "{function}");
        }
        for function in ["std::string db::name<int>(std::string)", "<db::Log as core::ops::Drop>::drop", "abort_job"] {
            assert!(!is_library_function(function), "{function}");
        }
    }
}
