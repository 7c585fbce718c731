//! The revision of the source, which results and reproducers record.
//!
//! Only a program can know it. If the library did, each commit would compile the library anew.

use std::env;
use std::sync::OnceLock;

/// The environment variable with the revision, when a program is built or when it runs.
const VARIABLE: &str = "SEEDSTORM_REVISION";

static BUILT_FROM: OnceLock<&'static str> = OnceLock::new();

/// Records the revision that this program was built from. The first call counts.
pub fn set(revision: &'static str) {
    let _ = BUILT_FROM.set(revision);
}

/// The revision that the program was built from, or else the one that the environment names.
pub fn revision() -> Option<String> {
    let built_from = BUILT_FROM.get().map(|&revision| revision.to_owned());
    built_from.filter(|text| !text.is_empty()).or_else(|| env::var(VARIABLE).ok()).filter(|text| !text.is_empty())
}
