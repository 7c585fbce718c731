//! The cuts of the rehearsal are judged, also behind a proxy, and the search says what it has not got to.

use super::verdicts::with_replicas;
use super::{HTTP, ONE_SEED, PORTS, SHORT, assert_says, cluster, run, with_store};
use crate::lab::ProgramOutput;
use crate::require::require;

#[test]
fn a_crash_in_a_cut_is_the_first_seed_whatever_the_jobs_and_the_cache() {
    let Some(lab) = with_replicas("primary bad-takeover") else { return };
    let reproducer = "failures/Procfile-program-node1-crashed-with-SIGABRT-in-watch-0.reproducer.json";
    let digest_with = |cache: &str, options: &str| {
        let line = format!("cluster {PORTS} --promise durable --seeds 1 --no-shrink {options}");
        let mut command = lab.command(&[&Vec::from_iter(line.split_whitespace()), &HTTP[..]].concat());
        let said = ProgramOutput::of(&command.env("SEEDSTORM_CACHE", cache).output().unwrap());
        assert_says(&said, 1, &["a node exited, crashed or hung", "SIGABRT", "1 seed re-run: identical"]);
        let digest = lab.json(reproducer)["digest"].clone();
        (digest, said.err)
    };
    let caches = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let [first, second] = caches.each_ref().map(|cache| cache.path().to_str().unwrap());
    let (digest, _) = digest_with(first, "--jobs 1");
    assert_says(&run(&lab, "replay", &[reproducer]), 1, &["Replayed exactly", "`rehearsed-cut`"]);
    std::fs::remove_dir_all(lab.path("failures")).unwrap();
    let (on_three, notes) = digest_with(second, "--jobs 3 --verbose");
    assert!(notes.contains("report: failures/") && notes.contains("where the time went: "), "{notes}");
    std::fs::remove_dir_all(lab.path("failures")).unwrap();
    assert_eq!([on_three, digest_with(first, "--jobs 1").0], [digest.clone(), digest]);
}

#[test]
fn a_store_that_is_wrong_without_any_fault_gets_its_verdict_at_once() {
    let Some(lab) = with_store("stale") else { return };
    let said = cluster(&lab, "--no-shrink --no-reports", &HTTP);
    assert_says(&said, 1, &["failed without any fault in seed 0", "1 failure in 1 seed"]);
    assert!(!said.err.contains("rehearsal without"), "{}", said.err);
}

#[test]
fn a_search_that_its_limit_ends_early_is_incomplete_and_names_a_longer_one() {
    let Some(lab) = with_replicas("") else { return };
    let said = cluster(&lab, "--for 1ms", &HTTP);
    assert_says(&said, 0, &["INCOMPLETE: no failure in 1 seed, but the search ended before 7 of the 8", "`--for "]);
}

#[test]
fn the_servers_behind_a_proxy_are_cut_off_and_the_proxy_gets_no_warning() {
    if !require("/usr/sbin/haproxy") {
        return;
    }
    let Some(lab) = with_replicas("primary") else { return };
    let proxy = "defaults\n mode tcp\n timeout connect 1s\n timeout client 1h\n timeout server 1h\nlisten store\n \
        bind 127.0.0.1:6000\n default-server check inter 500ms fall 2 on-marked-down shutdown-sessions\n \
        server first 127.0.0.1:7000\n server second 127.0.0.1:7001 backup\n";
    lab.write("proxy.cfg", proxy);
    lab.write("Procfile", &("proxy: /usr/sbin/haproxy -db -n 200 -f proxy.cfg\n".to_owned() + &lab.read("Procfile")));
    let line = format!("cluster --ports 6000 {SHORT} {ONE_SEED} --recheck-every 0 --promise durable --failover 20s");
    let said = run(&lab, &line, &HTTP);
    let notes =
        ["without proxy: the store needs it", "without node0: failover in", "whose answers the proxy passes on"];
    assert_says(&said, 1, &[&notes[..], &["VIOLATED: durable"]].concat());
}

#[test]
fn a_promised_failover_does_not_cover_the_database_that_stateless_servers_share() {
    let Some(lab) = with_store("") else { return };
    let lines = [0, 1, 2].map(|node| format!("node{node}: ./store 700{node} 6000\n"));
    lab.write("Procfile", &("db: ./store 6000 6000\n".to_owned() + &lines.concat()));
    let said = cluster(&lab, &format!("{ONE_SEED} --failover 5s"), &HTTP);
    assert_says(&said, 0, &["without db: the store needs it", "; served without each node"]);
    assert!(!said.out.contains("warning"), "{}", said.out);
}

#[test]
fn a_single_node_that_cannot_restart_fails_in_the_first_seed() {
    let Some(lab) = with_store("") else { return };
    lab.write("Procfile", "only: ./store 7000 7000 lock-file\n");
    let said = run(&lab, &format!("cluster --ports 7000 {SHORT} {ONE_SEED} --recheck-every 0"), &HTTP);
    assert_says(&said, 1, &["failed when its only node was restarted", "store.lock", "rehearsed-cut"]);
}
