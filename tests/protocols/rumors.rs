//! Rumor mongering, compared with the simulations of Demers and others on 1,000 nodes. The values are from tables
//! 1 to 3 of "Epidemic Algorithms for Replicated Database Maintenance", Xerox PARC report CSL-89-1 (1989).

use seedstorm::protocol::rumor::Rumor;

use crate::{ratio, sim};

/// Asserts that residue and traffic are within 5 % of these values.
fn agrees(settings: &str, seeds: u64, published: [f64; 2]) {
    let scenario = format!(
        r#"{{ "seedstorm": 1, "protocol": "rumor", "nodes": 1000, "params": {{ "anti_entropy": null, {settings} }},
        "network": {{ "latency": "1ms" }}, "run_for": "5s", "settle": "0s" }}"#
    );
    let outcomes: Vec<_> = (0..seeds).map(|seed| sim::<Rumor>(&scenario, seed).run()).collect();
    for (name, published) in ["residue", "rumors_per_node"].into_iter().zip(published) {
        let mean = outcomes.iter().map(|outcome| ratio(outcome, name).0).sum::<u64>() as f64 / (1000 * seeds) as f64;
        println!("{settings}: {name} {mean:.4}, published {published}");
        assert!((mean / published - 1.0).abs() < 0.05, "{settings}: {name} is {mean}, not {published}");
    }
}

#[test]
fn pushed_rumors_that_end_soon_miss_the_published_share() {
    agrees(r#""k": 1"#, 30, [0.18, 1.7]);
}

#[test]
fn so_do_other_kinds_of_rumor() {
    agrees(r#""k": 2"#, 150, [0.037, 3.3]);
    agrees(r#""k": 3"#, 400, [0.011, 4.5]);
    agrees(r#""k": 2, "feedback": false, "interest": "coin""#, 30, [0.20, 1.6]);
    agrees(r#""k": 1, "exchange": "pull""#, 100, [0.031, 2.7]);
}
