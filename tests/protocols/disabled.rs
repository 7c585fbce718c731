//! Properties that are left out while they are disabled are not missed.

use seedstorm::property::{GivenUp, Properties};
use seedstorm::protocol::Protocol;
use seedstorm::protocol::{primary_backup::PrimaryBackup, ring::Ring, service::Service};

/// Compares runs with their plain form, in which all properties see everything.
fn compare<P: Protocol>(scenario: &str) {
    // So some are disabled that still measure.
    let mut fields: serde_json::Map<_, _> = serde_json::from_str(scenario).unwrap();
    fields.retain(|name, _| name != "checks" && name != "expect");
    let scenario = &serde_json::to_string(&fields).unwrap();
    let all: Vec<&str> = P::Checks::infos().iter().map(|info| info.name).collect();
    // No violation ends a run.
    let given_up = [GivenUp {
        setting: String::new(),
        promise: "",
        properties: all.clone(),
        after_data_loss: Vec::new(),
        after_disk_loss: Vec::new(),
    }];
    for seed in 0..crate::scaled(12) {
        let [usual, plain] = [&[], &all[..]].map(|enabled| {
            let mut sim = crate::sim::<P>(scenario, seed);
            sim.enable_properties(enabled);
            sim.count_violations(&given_up);
            sim.run()
        });
        assert!(usual.properties.len() < plain.properties.len(), "nothing is disabled");
        assert!(usual.properties.iter().all(|counts| plain.properties.contains(counts)), "seed {seed}");
        assert_eq!((usual.digest, usual.measures), (plain.digest, plain.measures));
        assert_eq!((usual.report, usual.course.series), (plain.report, plain.course.series));
    }
}

#[test]
fn runs_count_and_measure_the_same_as_with_all_properties() {
    compare::<PrimaryBackup>(include_str!("../../scenarios/primary_backup/default.json"));
    compare::<PrimaryBackup>(include_str!("../../scenarios/primary_backup/asynchronous.json"));
    compare::<Ring>(include_str!("../../scenarios/ring/default.json"));
    compare::<Ring>(include_str!("../../scenarios/ring/sloppy.json"));
    compare::<Service>(include_str!("../../scenarios/service/retry-storm.json"));
}
