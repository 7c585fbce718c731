//! tonic, with HTTP/2 and its own connections, as it is.

use std::collections::HashMap;
use std::time::{Duration, SystemTime};

use seedstorm_tokio::{Cluster, Service, fact};
use tokio::time::sleep;
use tonic::transport::{Endpoint, Server};
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_client::HealthClient;

use super::lab::{facts, requests};

#[derive(Debug)]
#[expect(dead_code, reason = "read through `Debug`")]
struct Called {
    answers: HashMap<i32, u32>,
    at: SystemTime,
    drawn: u32,
}

async fn serve(cluster: Cluster) -> Result<(), tonic::transport::Error> {
    let (_reporter, health) = tonic_health::server::health_reporter();
    tokio::spawn(Server::builder().add_service(health).serve(cluster.address(50051)));
    let other = cluster.servers(50051)[1 - cluster.index()];
    let endpoint = Endpoint::from_shared(format!("http://{other}"))?.timeout(Duration::from_millis(300));
    let mut client = HealthClient::new(endpoint.connect_lazy());
    let mut answers = HashMap::new();
    loop {
        let status = match client.check(HealthCheckRequest::default()).await {
            Ok(answer) => answer.into_inner().status,
            Err(error) => -(error.code() as i32),
        };
        *answers.entry(status).or_default() += 1;
        fact(Called { answers: answers.clone(), at: SystemTime::now(), drawn: rand::random() });
        sleep(Duration::from_millis(100)).await;
    }
}

fn health() -> Service {
    Service::new("test", "asks for each other's health").server(serve)
}

#[test]
fn grpc_calls_succeed_and_repeat() {
    let faults = r#""network": { "latency": ["1ms", "9ms"], "loss": "1%" }, "faults": {
        "partition": { "every": "2s", "lasts": ["10ms", "1s"] },
        "crash": { "every": "3s", "down": ["0ms", "1s"], "who": { "group": "server" } } }"#;
    for seed in 0..5 {
        let first = facts(health, faults, seed);
        let served = first.iter().filter(|fact| fact.contains("{1: ") || fact.contains(", 1: ")).count();
        assert!(served > 100, "{served} of {}", first.len());
        assert_eq!(first, facts(health, faults, seed));
    }
}

#[test]
fn grpc_calls_are_decoded_with_their_methods() {
    let cut =
        r#""faults": { "timeline": [{ "id": "p", "at": "5s", "lasts": "1s", "who": 1, "kind": { "pause": {} } }] }"#;
    let all = requests(health, cut);
    let served = all.iter().filter(|it| *it == "gRPC /grpc.health.v1.Health/Check => OK").count();
    assert!(served > 300 && served < all.len(), "{served} of {all:?}");
}
