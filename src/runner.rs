//! Runs any protocol through one interface, and the built-in protocols in that form.

#[doc(inline)]
pub use seedstorm_campaign::runner::runner_for;
pub use seedstorm_kernel::runner::*;

#[cfg(feature = "protocols")]
#[doc(inline)]
pub use seedstorm_built_in::BUILT_IN;

/// The protocols that come with seedstorm; none without the feature `protocols`.
#[cfg(not(feature = "protocols"))]
pub static BUILT_IN: &[&dyn Runner] = &[];

#[cfg(all(test, feature = "protocols", feature = "schema"))]
mod tests {
    use seedstorm_kernel::scenario::{schema, setting::all_paths};

    use super::*;

    #[test]
    fn all_paths_are_found_in_the_schema() {
        let protocols: Vec<_> = BUILT_IN.iter().map(|runner| runner.schema()).collect();
        let paths = all_paths(&schema(&protocols));
        let known = [
            "nodes",
            "network.loss",
            "network.latency.exponential.mean",
            "params.election_timeout",
            "params.election_timeout[]",
            "params.detector.passive.shift",
            "workload.ops",
            "workload.clients",
            "faults.crash.every",
            "faults.crash.down.exponential.mean",
            "faults.timeline[].at",
            "disk.sync",
            "clock.drift_ppm",
            "run_for",
        ];
        for path in known {
            assert!(paths.contains(path), "{path} of {paths:?}");
        }
        assert!(paths.iter().all(|path| !path.contains("one_of")), "{paths:?}");
    }
}
