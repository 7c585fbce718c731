//! Names of hosts.

use std::future::pending;
use std::io::{self, ErrorKind};

use seedstorm_tokio::{Cluster, Service, fact};
use tokio::net::{TcpListener, TcpStream, lookup_host};

use super::lab::facts;

async fn look_around(cluster: Cluster) -> io::Result<()> {
    let _listener = TcpListener::bind("0.0.0.0:80").await?;
    assert_eq!(TcpListener::bind("0.0.0.0:80").await.unwrap_err().kind(), ErrorKind::AddrInUse);
    if cluster.index() == 0 {
        for name in ["localhost", "client0", "server1", "DB-1.test", "db.test", "db-2.test"] {
            fact(lookup_host((name, 80)).await.ok().map(Vec::from_iter));
        }
        tokio::time::sleep(std::time::Duration::from_secs(1)).await;
        fact(TcpStream::connect("db-1.test:80").await?.peer_addr()?);
    }
    pending().await
}

fn service() -> Service {
    Service::new("test", "looks for hosts").server(look_around)
}

fn assert_found(service: fn() -> Service) {
    let found = [
        "n1: Some([127.0.0.1:80])",
        "n1: Some([10.0.0.1:80])",
        "n1: Some([10.0.0.3:80])",
        "n1: Some([10.0.0.3:80])",
        "n1: Some([10.0.0.2:80, 10.0.0.3:80])",
        "n1: None",
        "n1: 10.0.0.3:80",
    ];
    assert_eq!(facts(service, r#""params": { "names": ["db-{index}.test", "db.test"] }"#, 0), found);
}

#[test]
fn nodes_have_the_names_of_the_scenario_and_no_other_name_is_found() {
    assert_found(service);
    #[cfg(feature = "programs")]
    assert_found(|| service().in_processes());
}
