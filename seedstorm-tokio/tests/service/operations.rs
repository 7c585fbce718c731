//! Operations that a scenario defines, asked by clients in Rust and by programs.

use std::collections::BTreeMap;
use std::time::Duration;

use seedstorm_tokio::io::{self, AsyncBufReadExt, AsyncWriteExt, BufReader};
use seedstorm_tokio::net::{TcpListener, TcpStream};
use seedstorm_tokio::seedstorm::operations::Value;
use seedstorm_tokio::seedstorm::rng::Seed;
use seedstorm_tokio::seedstorm::runner::{RunOptions, prepare};
use seedstorm_tokio::seedstorm::scenario::Document;
use seedstorm_tokio::{Call, Cluster, Completion, Service, bug, time};

const PORT: u16 = 80;

/// Counters by name. A request is a name and what to add; the answer is the new sum.
async fn serve(cluster: Cluster) -> io::Result<()> {
    let (listener, mut sums) = (TcpListener::bind(cluster.address(PORT)).await?, BTreeMap::<String, i64>::new());
    loop {
        let (mut stream, mut line) = (BufReader::new(listener.accept().await?.0), String::new());
        stream.read_line(&mut line).await?;
        let Some((name, amount)) = line.trim().split_once(' ') else { continue };
        let sum = sums.entry(name.to_owned()).or_default();
        *sum += amount.parse::<i64>().map_or(0, |amount| if bug("small-amounts") { amount.min(2) } else { amount });
        stream.write_all(format!("{sum}\n").as_bytes()).await?;
    }
}

async fn ask(cluster: Cluster, call: &Call) -> io::Result<i64> {
    time::sleep(Duration::from_millis(1)).await;
    let (mut stream, mut line) = (BufReader::new(TcpStream::connect(cluster.servers(PORT)[0]).await?), String::new());
    stream.write_all(format!("{} {}\n", call.key, call.value).as_bytes()).await?;
    stream.read_line(&mut line).await?;
    line.trim().parse().map_err(io::Error::other)
}

fn without_client() -> Service {
    Service::new("test", "counters").server(serve).bug("small-amounts", "adds at most 2", &["valid_history"])
}

fn counters() -> Service {
    without_client().calls(|cluster, call| async move {
        match ask(cluster, &call).await {
            Ok(sum) if call.f == "read" => Completion::Done(Value::from(sum)),
            Ok(_) => Completion::Done(call.value),
            Err(_) => Completion::Unknown,
        }
    })
}

/// The property that a run violates, with this judge; or the error of the scenario.
fn verdict(service: fn() -> Service, judge: &str, more: &str) -> Result<Option<String>, String> {
    let text = format!(
        r#"{{ "seedstorm": 1, "protocol": "test", "nodes": {{ "client": 1, "server": 1 }}, "run_for": "5s", {more}
              "workload": {{ "clients": 3, "ops": 40, {judge},
                "operations": {{ "add": {{ "key": "$0..1", "value": "$1..5" }}, "read": {{ "key": "$0..1" }} }} }} }}"#
    );
    let runner = seedstorm_tokio::runner(service);
    let (scenario, plan) =
        prepare(runner, &Document::parse(&text).unwrap(), Seed(1)).map_err(|error| error.to_string())?;
    let outcome = runner.run(&scenario, plan, RunOptions::default()).map_err(|error| error.to_string())?.outcome;
    assert!(outcome.properties.iter().all(|line| line.info.name == "valid_history" && line.evaluated == 1));
    Ok(outcome.violation.map(|violation| violation.property))
}

fn holds_and_breaks(service: fn() -> Service) {
    let model = r#""model": "counter""#;
    assert_eq!(verdict(service, model, ""), Ok(None));
    assert_eq!(verdict(service, model, r#""bug": "small-amounts","#), Ok(Some("valid_history".to_owned())));
}

#[test]
fn a_model_judges_the_operations_of_a_table() {
    holds_and_breaks(counters);
    assert!(verdict(without_client, r#""model": "counter""#, "").unwrap_err().contains("Service::calls"));
}

#[test]
fn a_program_judges_them() {
    let checker =
        |f: &str| format!(r#""checker": "sh -c 'grep -q {f} && v=true || v=false; echo {{\\\"valid\\\":$v}}'""#);
    assert_eq!(verdict(counters, &checker("add"), ""), Ok(None));
    assert_eq!(verdict(counters, &checker("remove"), ""), Ok(Some("valid_history".to_owned())));
}

#[cfg(feature = "programs")]
#[test]
fn a_client_in_python_asks_for_them() {
    const PYTHON: &str = "/usr/bin/python3";
    const CLIENT: &str = r#"
import json, socket, sys
for line in sys.stdin:
    call = json.loads(line)
    with socket.create_connection((call["server"], 80)) as server:
        server.sendall(f"{call['key']} {call['value']}\n".encode())
        total = int(server.makefile().readline())
    print(json.dumps({"type": "done", "value": total} if call["f"] == "read" else {"type": "done"}), flush=True)
"#;
    if !crate::require::require(PYTHON) {
        return;
    }
    holds_and_breaks(|| without_client().client_program(|_| seedstorm_tokio::Program::new(PYTHON, ["-c", CLIENT])));
}
