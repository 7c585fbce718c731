//! Names of hosts.

use std::ffi::CStr;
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

async fn introduce(_: Cluster) {
    let (mut name, mut list) = ([0; 16], std::ptr::null_mut());
    // SAFETY: there is room for the name, and the list is read before it is freed.
    unsafe {
        assert_eq!([libc::gethostname(name.as_mut_ptr(), name.len()), libc::getifaddrs(&raw mut list)], [0, 0]);
        let all = std::iter::successors(list.as_ref(), |it| it.ifa_next.as_ref());
        let addresses = Vec::from_iter(all.map(|it| (*it.ifa_addr).sa_data).map(|data| data[2..6].to_vec()));
        fact((CStr::from_ptr(name.as_ptr()).to_owned(), addresses));
        libc::freeifaddrs(list);
    }
    pending::<()>().await;
}

#[test]
fn a_node_knows_its_own_name_and_addresses() {
    let said = facts(|| Service::new("test", "says who it is").server(introduce), "", 0);
    assert_eq!(said[1], r#"n2: ("server1", [[127, 0, 0, 1], [10, 0, 0, 3]])"#);
}
