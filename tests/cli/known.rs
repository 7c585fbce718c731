//! The servers in `known.json` boot, answer a probe, and repeat in another process. `.ci/install` installs them.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

use std::path::PathBuf;
use std::process::Command;

use serde_json::{Value, json};

use crate::lab::Sandbox;
use crate::require::require_that;

/// The prefix under which a server is installed, if it is.
fn prefix(server: &Value) -> Option<PathBuf> {
    if let Some(package) = server["conda"].as_str() {
        let all = PathBuf::from(std::env::var_os("SEEDSTORM_TEST_SERVERS")?);
        return Some(all.join(package.split('=').next()?)).filter(|prefix| prefix.exists());
    }
    let packages = server["debian"].as_str()?.split(' ').chain(["curl", "netcat-openbsd"]);
    let listed = Command::new("dpkg-query").args(["-W", "-f", "${db:Status-Status} "]).args(packages).output().ok()?;
    let are_installed = String::from_utf8_lossy(&listed.stdout).split_whitespace().all(|status| status == "installed");
    (listed.status.success() && are_installed).then(|| "/usr".into())
}

fn boot_all(are_slow: bool) {
    let servers: Vec<Value> = serde_json::from_str(include_str!("known.json")).unwrap();
    let guide = include_str!("../../docs/src/programs/known.md");
    for server in servers.iter().filter(|server| server["slow"].is_null() != are_slow) {
        let [name, command, probe] = ["name", "command", "probe"].map(|field| server[field].as_str().unwrap());
        assert!(guide.contains(&format!("| {name} |")), "the guide lists {name}");
        let prefix = prefix(server);
        if !require_that(name, prefix.is_some()) {
            continue;
        }
        let prefix = prefix.unwrap();
        let mut files = server["files"].clone();
        files["/root/start"] = json!([
            format!("(until {probe}; do sleep 1; done >/dev/null 2>&1; echo it serves) &"),
            format!("exec {command}")
        ]);
        let params = json!({
            "command": "sh /root/start", "files": files, "client": { "program": "true" }, "user": server["user"],
            "env": { "PATH": format!("{}/bin:/usr/sbin:/usr/bin", prefix.display()) },
            "read_only": Vec::from_iter(server["conda"].is_string().then_some(prefix)),
        });
        let scenario = json!({
            "seedstorm": 1, "protocol": "program", "nodes": { "client": 1, "server": 1 }, "params": params,
            "workload": { "clients": 1, "ops": 0 }, "run_for": "10s", "settle": "0s",
        });
        let lab = Sandbox::new();
        lab.write("server.json", &scenario.to_string());
        let [first, second] = [(); 2].map(|()| lab.run(&["run", "server.json", "--seed", "1", "--logs"]));
        assert!(first.code == 0 && first.err.contains("it serves"), "{name}: {}{}", first.out, first.err);
        assert_eq!(first.row("digest"), second.row("digest"), "{name}");
    }
}

#[test]
fn small_servers_boot_and_repeat() {
    boot_all(false);
}

#[test]
#[ignore = "their packages take minutes to install"]
fn large_servers_boot_and_repeat() {
    boot_all(true);
}
