//! `cluster --workload`, on the queue, the lock and the counter in `objects.c`.

use super::{ONE_SEED, assert_says, run};
use crate::lab::{ProgramOutput, Sandbox};
use crate::programs::compile;
use crate::require::require;

const CLUSTER: &str = "cluster --ports 7000 --jobs 1 --recheck-every 0 --force";
const PYTHON: [&str; 2] = ["--client", "/usr/bin/python3 -IS client.py"];

fn with_objects() -> Option<Sandbox> {
    let lab = Sandbox::new();
    lab.write("Procfile", "db: ./objects 7000\n");
    compile(&lab, "objects", include_str!("objects.c"), &[]).then_some(lab)
}

/// Tests the server with this flag. It keeps nothing across a restart.
fn with_flag(lab: &Sandbox, flag: &str, options: &str) -> ProgramOutput {
    lab.write("Procfile", &format!("db: ./objects 7000 {flag}\n"));
    run(lab, &format!("{CLUSTER} --no-restarts --client ./objects --workload {options}"), &[])
}

#[test]
fn each_property_has_a_flag_that_violates_only_it() {
    let Some(lab) = with_objects() else { return };
    let (queue, lock) = ("queue --promise exactly-once,ordered", "lock --lease 2s --promise fenced");
    for (flag, options, property) in [
        ("loses", queue, "durable"),
        ("invents", queue, "no_invented_messages"),
        ("repeats", queue, "exactly_once"),
        ("swaps", queue, "ordered"),
        ("miscounts", queue, "positions"),
        ("forgets", lock, "exclusive"),
        ("miscounts", lock, "fenced"),
        ("loses", "counter", "counter_bounds"),
        ("repeats", "counter", "counter_bounds"),
    ] {
        assert_says(&with_flag(&lab, flag, &format!("{options} {ONE_SEED}")), 1, &[&format!("VIOLATED: {property}")]);
    }
    for (flag, options, promise) in [
        ("", queue, "no message lost, exactly-once, ordered"),
        ("repeats", "queue --promise ordered", "whether messages come twice"),
        ("swaps", "queue --promise exactly-once", "their order"),
        ("forgets", "lock --promise fenced", "fenced"),
        ("miscounts", "lock --lease 2s", "exclusive within a lease of 2s"),
        ("", "counter", "each addition counted once"),
    ] {
        assert_says(&with_flag(&lab, flag, &format!("{options} {ONE_SEED}")), 0, &["HOLDS", promise]);
    }
}

#[test]
fn a_drain_shows_no_loss_if_a_message_is_late_or_the_queue_is_slow_or_stuck() {
    let Some(lab) = with_objects() else { return };
    let options = format!("queue {ONE_SEED}");
    assert_says(&with_flag(&lab, "hides", &options), 0, &["HOLDS"]);
    assert_says(&with_flag(&lab, "trickles", &options), 5, &["VACUOUS", "still delivered when the time was up"]);
    assert_says(&with_flag(&lab, "stalls", &options), 3, &["convergence", "the delivery of a new message"]);
}

#[test]
fn a_paused_holder_overlaps_with_the_next_unless_the_lease_is_stated() {
    let Some(lab) = with_objects() else { return };
    let said = with_flag(&lab, "", "lock --from 1 --seeds 1");
    let texts = ["VIOLATED: exclusive", "also holder", "pause of the client that holds the lock", "`--lease TIME`"];
    assert_says(&said, 1, &texts);
    let replayed = run(&lab, "replay failures/Procfile-program-exclusive-1.reproducer.json --history run.jsonl", &[]);
    assert_says(&replayed, 1, &["two clients held the lock at once"]);
    assert_says(&run(&lab, "history run.jsonl --model lock", &[]), 1, &["got the lock while client"]);
    assert_says(&run(&lab, "history run.jsonl --lease 2s", &[]), 0, &["within their leases of 2s"]);
    assert_says(&with_flag(&lab, "", "lock --lease 2s --from 1 --seeds 1"), 0, &["HOLDS"]);
}

#[test]
fn a_pass_with_few_grants_is_vacuous() {
    let Some(lab) = with_objects() else { return };
    assert_says(&with_flag(&lab, "", &format!("lock --lease 2s {ONE_SEED} --set workload.ops=4")), 5, &["VACUOUS"]);
}

#[test]
fn a_printed_queue_loses_a_message_in_the_late_power_failure_and_can_be_swept() {
    let Some(lab) = with_objects() else { return };
    let printed = run(&lab, "cluster --ports 7000 --client ./objects --workload queue --print", &[]);
    lab.write("queue.yaml", &printed.out);
    let said = run(&lab, "gate queue.yaml --from 2 --seeds 1 --jobs 1 --recheck-every 0 --no-shrink", &[]);
    assert_says(&said, 1, &["VIOLATED: durable", "were never delivered", "power failure of db", "late-power"]);
    let said = run(&lab, "sweep queue.yaml --vary delay=0ms,5ms --seeds 1 --out swept", &[]);
    assert_says(&said, 0, &["availability", "latency"]);
}

#[test]
fn options_that_do_not_fit_the_workload_are_refused_with_what_would() {
    let Some(lab) = with_objects() else { return };
    for (options, text) in [
        ("--workload queue", "`seedstorm new client --workload queue` prints one"),
        ("--workload lock --sql postgres", "use --client instead"),
        ("--client c --workload queue --promise fenced", "needs --workload lock; a queue must"),
        ("--client c --workload lock --promise durable", "unless it has a lease or is `fenced`"),
        ("--client c --workload queue --promise exactly-one", "exactly-once"),
        ("--client c --promise ordered", "needs --workload queue"),
        ("--client c --workload counter --lease 2s", "use --workload lock"),
        ("--client c --workload lock --lease 0s", "longer than zero"),
        ("--client c --workload queue --cas", "only keys have this operation"),
        ("--client c --workload transactions --promise ordered", "no isolation level"),
    ] {
        assert_says(&run(&lab, &format!("{CLUSTER} {options}"), &[]), 2, &[text]);
    }
    assert_says(&run(&lab, "new raft --workload queue", &[]), 2, &["for `new client`"]);
}

#[test]
fn a_client_that_lacks_an_operation_or_a_result_is_refused() {
    let Some(lab) = with_objects() else { return };
    for (answer, workload, text) in [
        ("unknown", "queue", "no `enqueue` was acknowledged"),
        ("done", "queue", "no `dequeue` has returned an enqueued message"),
        ("done", "counter", "no `read` has shown an addition"),
        ("done", "lock --promise fenced", "a whole number as the fencing token"),
    ] {
        lab.write("client.sh", &format!(r#"while read line; do echo '{{"type": "{answer}"}}'; done"#));
        let said = run(&lab, &format!("{CLUSTER} --seeds 1 --workload {workload}"), &["--client", "sh client.sh"]);
        assert_says(&said, 2, &["--client", text]);
    }
}

/// Writes the client that `new client` prints for a workload, with these bodies. They can use Redis as `server`.
fn write_client(lab: &Sandbox, workload: &str, bodies: &[(&str, &str)]) {
    let mut text = lab.run(&["new", "client", "--workload", workload]).out;
    for (name, body) in bodies {
        text = text.replace(&format!("raise NotImplementedError({name:?})"), body);
    }
    let start = "import os, sys\nsys.path.append('/usr/lib/python3/dist-packages')\nimport redis\n";
    lab.write("client.py", &format!("{start}server = redis.Redis(port=7000, socket_timeout=0.5)\n{text}"));
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn the_printed_clients_hold_on_redis_unless_they_repeat_an_addition_or_lack_a_transaction() {
    if !require("redis-server") || !require("/usr/lib/python3/dist-packages/redis") {
        return;
    }
    let lab = Sandbox::new();
    lab.write("Procfile", "db: redis-server --port 7000 --appendonly yes --appendfsync always\n");
    let test = |workload: &str, bodies: &[(&str, &str)], options: &str| {
        write_client(&lab, workload, bodies);
        run(&lab, &format!("{CLUSTER} --no-shrink --seeds 3 --workload {workload} {options}"), &PYTHON)
    };
    let queue = [("enqueue", "server.rpush('q', message)"), ("dequeue", "return (it := server.lpop('q')) and int(it)")];
    assert_says(&test("queue", &queue, "--promise exactly-once"), 0, &["HOLDS"]);
    assert_says(&test("queue", &queue[..1], ""), 2, &["NotImplementedError: dequeue"]);

    let acquire = "if not server.set('l', os.getpid(), nx=True, px=2000): raise Failed";
    let unlock = "if redis.call('get', 'l') == ARGV[1] then redis.call('del', 'l') end";
    let release = format!("server.eval({unlock:?}, 0, os.getpid())");
    assert_says(&test("lock", &[("acquire", acquire), ("release", &release)], "--lease 2s"), 0, &["HOLDS"]);

    let read = ("read", "return int(server.get('c') or 0)");
    assert_says(&test("counter", &[("add", "server.incr('c')"), read], ""), 0, &["HOLDS"]);
    let retries = "try: server.incr('c')\n    except redis.TimeoutError: add(host, port, amount)";
    assert_says(&test("counter", &[("add", retries), read], "--from 2"), 1, &["counted twice"]);

    let atomic = "batch = server.pipeline(transaction=True)
    for f, k, e in steps: batch.lrange(k, 0, -1) if f == 'r' else batch.rpush(k, e)
    return [[f, k, list(map(int, it)) if f == 'r' else e] for (f, k, e), it in zip(steps, batch.execute())]";
    assert_says(&test("transactions", &[("txn", atomic)], ""), 0, &["HOLDS", "serializable"]);
    let in_turn = "return [[f, k, list(map(int, server.lrange(k, 0, -1))) if f == 'r' else server.rpush(k, e) and e] \
                   for f, k, e in steps]";
    assert_says(&test("transactions", &[("txn", in_turn)], ""), 1, &["VIOLATED: isolation"]);
}
