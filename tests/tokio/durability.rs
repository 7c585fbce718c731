//! Runs a small service on tokio through simulated sockets, files and power failures.

use std::io;
use std::net::SocketAddr;

use seedstorm_tokio::io::{AsyncReadExt, AsyncWriteExt};
use seedstorm_tokio::net::{TcpListener, TcpStream};
use seedstorm_tokio::seedstorm::campaign::Check;
use seedstorm_tokio::seedstorm::protocol::kv::{Answer, Op, Reply};
use seedstorm_tokio::seedstorm::scenario::Document;
use seedstorm_tokio::{Service, fs};

const SCENARIO: &str = r#"{ "seedstorm": 1, "protocol": "text", "nodes": { "client": 1, "server": 1 },
    "workload": { "clients": 2, "ops": 40, "keys": 1, "attempts": 1, "reads": 1, "writes": 1, "appends": 0, "cas": 0 },
    "faults": { "power": { "every": "500ms", "down": "100ms", "who": { "group": "server" } } }, "run_for": "5s" }"#;

/// Stores each non-empty request in a file, and replies with the stored text and a newline.
async fn serve(address: SocketAddr, syncs_directory: bool) -> io::Result<()> {
    let listener = TcpListener::bind(address).await?;
    loop {
        let (mut stream, _) = listener.accept().await?;
        let mut request = String::new();
        stream.read_to_string(&mut request).await?;
        if !request.is_empty() {
            fs::write("/new", request).await?;
            fs::File::open("/new").await?.sync_all().await?;
            fs::rename("/new", "/text").await?;
            if syncs_directory {
                fs::File::open("/").await?.sync_all().await?;
            }
        }
        let text = fs::read_to_string("/text").await.unwrap_or_default();
        stream.write_all(format!("{text}\n").as_bytes()).await?;
    }
}

/// Returns the reply, if all of it arrives.
async fn send(server: SocketAddr, request: &str) -> Option<String> {
    let mut stream = TcpStream::connect(server).await.ok()?;
    stream.write_all(request.as_bytes()).await.ok()?;
    stream.shutdown().await.ok()?;
    let mut reply = String::new();
    stream.read_to_string(&mut reply).await.ok()?;
    reply.strip_suffix('\n').map(str::to_owned)
}

fn service(syncs_directory: bool) -> Service {
    let service = Service::new("text", "one text in a file");
    service.server(move |cluster| serve(cluster.address(80), syncs_directory)).client(|cluster, op| async move {
        let server = cluster.servers(80)[0];
        let answer = match op {
            Op::Put(_, text) => send(server, text.text()).await.map(|_| Answer::Done),
            _ => send(server, "").await.map(|text| Answer::Value((!text.is_empty()).then(|| text.into()))),
        };
        answer.map(Reply::Answer)
    })
}

fn check(service: fn() -> Service) -> Check {
    Check::new(seedstorm_tokio::runner(service), Document::parse(SCENARIO).unwrap()).unwrap()
}

#[test]
fn a_power_failure_undoes_a_rename_unless_the_directory_is_synced() {
    check(|| service(true)).seeds(10);
    let lossy = check(|| service(false)).tally(10);
    assert_eq!(Vec::from_iter(lossy.by_name().into_keys()), ["linearizable"]);
}
