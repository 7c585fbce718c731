//! Fault points in a service.

use std::future::pending;

use seedstorm_tokio::{Service, fact, maybe};

use super::lab::facts;

fn service() -> Service {
    Service::new("test", "counts its hits").server(|cluster| async move {
        if cluster.index() == 0 {
            fact((0..100).filter(|_| maybe("flush early", "20%")).count());
        }
        pending::<()>().await;
    })
}

fn hits(service: fn() -> Service, more: &str) -> Vec<u32> {
    (0..6).map(|seed| facts(service, more, seed)[0]["n1: ".len()..].parse().unwrap()).collect()
}

#[test]
fn a_point_is_hit_in_some_runs_and_never_outside_of_one() {
    let drawn = hits(service, "");
    assert!(drawn.contains(&0) && drawn.iter().any(|hits| (10..30).contains(hits)), "{drawn:?}");
    assert_eq!(hits(service, r#""faults": { "points": { "flush early": "100%" } }"#), [100; 6]);
    #[cfg(feature = "programs")]
    assert_eq!(hits(|| service().in_processes(), ""), drawn);
    assert!(!maybe("flush early", "100%"));
}
