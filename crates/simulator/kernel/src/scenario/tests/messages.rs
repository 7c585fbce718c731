//! Tests of the error messages for invalid scenarios.
//!
//! Each case is one part of a small scenario. The snapshot shows it with its error message below.

use super::{check, with};
use crate::scenario::Document;

/// Each invalid part with its error message.
fn error_texts(cases: &[(&str, &str)]) -> String {
    let with_error = |&(part, text): &(&str, &str)| {
        let error = Document::parse(&with(part, text)).and_then(|document| check(&document)).expect_err(text);
        format!("{text}\n    {error}")
    };
    cases.iter().map(with_error).collect::<Vec<_>>().join("\n")
}

#[test]
fn top_level_fields() {
    insta::assert_snapshot!(error_texts(&[
        ("protocol", ""),
        ("seedstorm", r#""seedstorm": 2"#),
        ("protocol", r#""protocol": "rafft""#),
        ("", r#""settel": "10s""#),
        ("", r#""outside": "quiet""#),
        ("", r#""about": 5"#),
        ("", r#""run_for": "1s""#),
        ("", r#""outside": {"silent": {}}"#),
    ]), @r#"

        line 1, column 1: "protocol" is missing
    "seedstorm": 2
        line 1, column 3: seedstorm: this seedstorm reads version 1 of the format, found the number 2
    "protocol": "rafft"
        line 2, column 3: protocol: there is no protocol "rafft"; did you mean "raft"? (known: raft, two_phase)
    "settel": "10s"
        line 5, column 3: settel: unknown field; did you mean "settle"? (known: seedstorm, about, protocol, nodes, params, params_of, network, disk, clock, node, workload, faults, boot, run_for, settle, settle_delay, outside, pairwise, expect, on_violation, checks, sometimes, never, bounds, max_seeds, broke_in, failure, bug, budget, max_repeats, explore)
    "outside": "quiet"
        line 5, column 3: outside: unknown value "quiet" (known: silent, as-is)
    "about": 5
        line 5, column 3: about: expected a string, found the number 5
    "run_for": "1s"
        line 5, column 11: "run_for" is given twice in one object
    "outside": {"silent": {}}
        line 5, column 15: outside.silent: it has no settings; write only the word
    "#);
}

#[test]
fn nodes() {
    insta::assert_snapshot!(error_texts(&[
        ("nodes", r#""nodes": 0"#),
        ("nodes", r#""nodes": -1"#),
        ("nodes", r#""nodes": "5""#),
        ("nodes", r#""nodes": {"replicas": 3}"#),
        ("nodes", r#""nodes": {"replica": {"members": 3, "spares": 2}}"#),
        ("nodes", r#""nodes": {"replica": {"spare": 2}}"#),
        ("nodes", r#""nodes": {"one_of": [3, 0]}"#),
        ("nodes", r#""nodes": {"one_of": []}"#),
        ("nodes", r#""nodes": 5000000000"#),
    ]), @r#"
    "nodes": 0
        line 3, column 3: nodes: a cluster needs at least one node that starts by itself
    "nodes": -1
        line 3, column 3: nodes: expected a number of nodes, or groups of them such as {"coordinator": 1, "participant": 3}, found the number -1
    "nodes": "5"
        line 3, column 3: nodes: expected a number of nodes, or groups of them such as {"coordinator": 1, "participant": 3}, found the text "5"
    "nodes": {"replicas": 3}
        line 3, column 13: nodes.replicas: the protocol has no group "replicas"; did you mean "replica"? (known: replica)
    "nodes": {"replica": {"members": 3, "spares": 2}}
        line 3, column 39: nodes.replica.spares: unknown field; did you mean "spare"? (known: members, spare)
    "nodes": {"replica": {"spare": 2}}
        line 3, column 13: nodes.replica: "members" is missing
    "nodes": {"one_of": [3, 0]}
        line 3, column 27: nodes: a cluster needs at least one node that starts by itself
    "nodes": {"one_of": []}
        line 3, column 13: nodes.one_of: expected a list of alternatives, at least one
    "nodes": 5000000000
        line 3, column 3: nodes: 5000000000 nodes are too many; the maximum is 100000000
    "#);
}

#[test]
fn times() {
    insta::assert_snapshot!(error_texts(&[
        ("run_for", r#""run_for": "0s""#),
        ("run_for", r#""run_for": "30""#),
        ("run_for", r#""run_for": 30"#),
        ("run_for", r#""run_for": "4y""#),
        ("run_for", r#""run_for": "30000h""#),
        ("run_for", r#""run_for": {"one_of": ["1s"]}"#),
    ]), @r#"
    "run_for": "0s"
        line 4, column 3: run_for: must be longer than zero, such as "30s"
    "run_for": "30"
        line 4, column 3: run_for: "30" is not a duration: it has no unit; write it as "150ms" (units: ns us ms s min h)
    "run_for": 30
        line 4, column 3: run_for: expected a duration with its unit, such as "150ms", found the number 30; did you mean "30ms"?
    "run_for": "4y"
        line 4, column 3: run_for: "4y" is not a duration: it has an unknown unit; write it as "150ms" (units: ns us ms s min h)
    "run_for": "30000h"
        line 4, column 3: run_for: "30000h" is not a duration: it is past the end of virtual time, 2.28 years (20015h); write it as "150ms" (units: ns us ms s min h)
    "run_for": {"one_of": ["1s"]}
        line 4, column 3: run_for: "one_of" is allowed only under nodes, params, params_of, network, disk, clock, node, workload, faults; state one value here
    "#);
}

#[test]
fn expectations() {
    insta::assert_snapshot!(error_texts(&[
        ("", r#""expect": "hold""#),
        ("", r#""expect": {"violates": "election_saftey"}"#),
        ("", r#""expect": {"violate": "election_safety"}"#),
        ("", r#""checks": ["election_safety", "log_machting"]"#),
        ("", r#""bug": "vote-amnesy""#),
        ("", r#""clock": {"drift_ppm": 2000000}"#),
        ("", r#""clock": {"drift_ppm": -1}"#),
    ]), @r#"
    "expect": "hold"
        line 5, column 3: expect: unknown value "hold"; did you mean "holds"? (known: holds, violates)
    "expect": {"violates": "election_saftey"}
        line 5, column 14: expect.violates: raft has no property "election_saftey"; did you mean "election_safety"? (known: election_safety, log_matching)
    "expect": {"violate": "election_safety"}
        line 5, column 3: expect: unknown value "violate"; did you mean "violates"? (known: holds, violates)
    "checks": ["election_safety", "log_machting"]
        line 5, column 33: checks[1]: raft has no property "log_machting"; did you mean "log_matching"? (known: election_safety, log_matching)
    "bug": "vote-amnesy"
        line 5, column 3: bug: raft has no bug "vote-amnesy" to inject; did you mean "vote-amnesia"? (known: vote-amnesia, commit-old-term)
    "clock": {"drift_ppm": 2000000}
        line 5, column 13: clock.drift_ppm: must be less than 1000000, because the clock could stop otherwise
    "clock": {"drift_ppm": -1}
        line 5, column 13: clock.drift_ppm: expected a whole number, not negative, found the number -1
    "#);
}

#[test]
fn the_network() {
    insta::assert_snapshot!(error_texts(&[
        ("", r#""network": {"los": "1%"}"#),
        ("", r#""network": {"loss": "101%"}"#),
        ("", r#""network": {"loss": 0.01}"#),
        ("", r#""network": {"loss": "often"}"#),
        ("", r#""network": {"zones": {"eu": [0, 7]}}"#),
        ("", r#""network": {"zones": {"eu": [0, 1], "us": [1]}}"#),
        ("", r#""network": {"zones": {"eu": []}}"#),
        ("", r#""network": {"zones": {"eu": ["3-1"]}}"#),
        ("", r#""network": {"links": [{"from": 0, "to": 9}]}"#),
        ("", r#""network": {"fifo": "yes"}"#),
        ("", r#""network": []"#),
        ("", r#""network": null"#),
        ("", r#""network": {"capacity": 0}"#),
        ("", r#""network": {"zones": {"eu": [0]}, "zone_latency": {"eu": {"su": "5ms"}}}"#),
    ]), @r#"
    "network": {"los": "1%"}
        line 5, column 15: network.los: unknown field; did you mean "loss"? (known: latency, extra_latency, loss, loss_on, duplicate, fifo, capacity, zones, regions, zone_latency, links)
    "network": {"loss": "101%"}
        line 5, column 15: network.loss: "101%" is not a probability: the maximum is 100%
    "network": {"loss": 0.01}
        line 5, column 15: network.loss: expected a probability as a string, such as "0.1%" or "3/100", found the number 0.01; did you mean "0.01"?
    "network": {"loss": "often"}
        line 5, column 15: network.loss: "often" is not a probability; write it as "0.1%" or "3/100"
    "network": {"zones": {"eu": [0, 7]}}
        line 5, column 25: network.zones.eu: there is no node 7; nodes are 0 to 4
    "network": {"zones": {"eu": [0, 1], "us": [1]}}
        line 5, column 39: network.zones.us: node 1 is in zone "eu" too; a node is in one zone at most
    "network": {"zones": {"eu": []}}
        line 5, column 25: network.zones.eu: the list is empty: a zone has at least one node
    "network": {"zones": {"eu": ["3-1"]}}
        line 5, column 25: network.zones.eu: "3-1" is not a range of nodes; write one as "5-9"
    "network": {"links": [{"from": 0, "to": 9}]}
        line 5, column 37: network.links[0].to: there is no node 9; nodes are 0 to 4
    "network": {"fifo": "yes"}
        line 5, column 15: network.fifo: expected true or false, found the text "yes"
    "network": []
        line 5, column 3: network: expected an object, found an empty list
    "network": null
        line 5, column 3: network: expected an object, found null
    "network": {"capacity": 0}
        line 5, column 15: network.capacity: must be at least 1; omit it for no limit
    "network": {"zones": {"eu": [0]}, "zone_latency": {"eu": {"su": "5ms"}}}
        line 5, column 61: network.zone_latency.eu.su: there is no zone "su"; did you mean "eu"? (known: eu)
    "#);
}

#[test]
fn distributions() {
    insta::assert_snapshot!(error_texts(&[
        ("", r#""network": {"latency": 5}"#),
        ("", r#""network": {"latency": "5"}"#),
        ("", r#""network": {"latency": ["1ms", "10"]}"#),
        ("", r#""network": {"latency": ["1ms"]}"#),
        ("", r#""network": {"latency": {"unifrom": ["1ms", "10ms"]}}"#),
        ("", r#""network": {"latency": {"bimodal": {"fast": "1ms", "slow": "80ms"}}}"#),
        ("", r#""network": {"latency": {"bimodal": {"fast": "1ms", "slow": "80ms", "odds": 0.1}}}"#),
        ("", r#""network": {"latency": {"exponential": {"avg": "1ms"}}}"#),
    ]), @r##"
    "network": {"latency": 5}
        line 5, column 15: network.latency: expected a duration with its unit, such as "150ms", found the number 5; did you mean "5ms"?
    "network": {"latency": "5"}
        line 5, column 15: network.latency: "5" is not a duration: it has no unit; write it as "150ms" (units: ns us ms s min h)
    "network": {"latency": ["1ms", "10"]}
        line 5, column 34: network.latency[1]: "10" is not a duration: it has no unit; write it as "150ms" (units: ns us ms s min h)
    "network": {"latency": ["1ms"]}
        line 5, column 15: network.latency: expected a pair of durations, such as ["1ms", "10ms"]
    "network": {"latency": {"unifrom": ["1ms", "10ms"]}}
        line 5, column 27: network.latency.unifrom: unknown distribution; did you mean "uniform"? (known: constant, uniform, exponential, normal, log_normal, pareto, bimodal)
    "network": {"latency": {"bimodal": {"fast": "1ms", "slow": "80ms"}}}
        line 5, column 27: network.latency.bimodal: "odds" is missing
    "network": {"latency": {"bimodal": {"fast": "1ms", "slow": "80ms", "odds": 0.1}}}
        line 5, column 70: network.latency.bimodal.odds: expected a probability as a string, such as "0.1%" or "3/100", found the number 0.1; did you mean "0.1"?
    "network": {"latency": {"exponential": {"avg": "1ms"}}}
        line 5, column 43: network.latency.exponential.avg: unknown field (known: min, mean)
    "##);
}

#[test]
fn open_settings() {
    insta::assert_snapshot!(error_texts(&[
        ("", r#""network": {"loss": {"one_of": ["1%", "101%"]}}"#),
        ("", r#""network": {"loss": {"between": ["1%", "0.1%"]}}"#),
        ("", r#""network": {"loss": {"between": ["1%"]}}"#),
        ("", r#""network": {"loss": {"between": ["1%", "2%"], "x": 1}}"#),
        ("", r#""params": {"max_entries_per_append": {"one_of": [1, "eight"]}}"#),
        ("", r#""params": {"max_entries_per_append": {"between": [1, 2.5]}}"#),
        ("", r#""params": {"max_entries_per_append": {"one_of": [1, {"one_of": [8, -64]}]}}"#),
        ("", r#""workload": {"clients": {"one_of": [1, 2000000000]}}"#),
        ("", r#""params": {"max_entries_per_append": {"one_of": [1, {"between": [8, -64]}]}}"#),
    ]), @r#"
    "network": {"loss": {"one_of": ["1%", "101%"]}}
        line 5, column 41: network.loss: "101%" is not a probability: the maximum is 100%
    "network": {"loss": {"between": ["1%", "0.1%"]}}
        line 5, column 24: network.loss.between: the lower end comes first: ["0.1%", "1%"]
    "network": {"loss": {"between": ["1%"]}}
        line 5, column 24: network.loss.between: expected two whole numbers, two durations or two probabilities, such as ["1ms", "9ms"]
    "network": {"loss": {"between": ["1%", "2%"], "x": 1}}
        line 5, column 15: network.loss: "one_of" or "between" must be the only field: {"one_of": [1, 8, 64]}, {"between": ["1ms", "9ms"]}
    "params": {"max_entries_per_append": {"one_of": [1, "eight"]}}
        line 5, column 55: params.max_entries_per_append: expected a whole number from 0 to 4294967295, found the text "eight"
    "params": {"max_entries_per_append": {"between": [1, 2.5]}}
        line 5, column 41: params.max_entries_per_append.between: expected two whole numbers, two durations or two probabilities, such as ["1ms", "9ms"]
    "params": {"max_entries_per_append": {"one_of": [1, {"one_of": [8, -64]}]}}
        line 5, column 70: params.max_entries_per_append: expected a whole number from 0 to 4294967295, found the number -64
    "workload": {"clients": {"one_of": [1, 2000000000]}}
        line 5, column 42: workload.clients: 2000000000 clients are too many; the maximum is 1000000
    "params": {"max_entries_per_append": {"one_of": [1, {"between": [8, -64]}]}}
        line 5, column 56: params.max_entries_per_append.between: the lower end comes first: [-64, 8]
    "#);
}

#[test]
fn params_and_workload() {
    insta::assert_snapshot!(error_texts(&[
        ("", r#""params": {"heartbeet": "50ms"}"#),
        ("", r#""params": {"heartbeat": 50}"#),
        ("", r#""params": {"election_timeout": ["150ms"]}"#),
        ("", r#""workload": {"client": 3}"#),
        ("", r#""workload": {"clients": 3, "kind": "queue"}"#),
        ("", r#""workload": {"clients": 1, "script": [{"at": "1s", "client": 1, "op": "put"}]}"#),
        ("", r#""workload": {"ops": 1}"#),
    ]), @r#"
    "params": {"heartbeet": "50ms"}
        line 5, column 14: params.heartbeet: unknown field; did you mean "heartbeat"? (known: election_timeout, heartbeat, pre_vote, max_entries_per_append)
    "params": {"heartbeat": 50}
        line 5, column 14: params.heartbeat: expected a duration with its unit, such as "150ms", found the number 50; did you mean "50ms"?
    "params": {"election_timeout": ["150ms"]}
        line 5, column 14: params.election_timeout: expected a list of 2 items, found a list of 1
    "workload": {"client": 3}
        line 5, column 16: workload.client: unknown field; did you mean "clients"? (known: attempts, backoff, backoff_max, clients, deadline, every, jitter, keys, kind, load, ops, script, stands, timeout)
    "workload": {"clients": 3, "kind": "queue"}
        line 5, column 30: workload.kind: unknown value "queue" (known: kv, register)
    "workload": {"clients": 1, "script": [{"at": "1s", "client": 1, "op": "put"}]}
        line 5, column 54: workload.script[0].client: there is no client 1; "clients" is 1
    "workload": {"ops": 1}
        line 5, column 16: workload.ops: there are no clients to request operations; add some, such as "clients": 3
    "#);
}

#[test]
fn kinds() {
    insta::assert_snapshot!(error_texts(&[
        ("", r#""faults": {"crsh": {"every": "5s", "down": "1s"}}"#),
        ("", r#""faults": {"crash": {"every": "5s"}}"#),
        ("", r#""faults": {"crash": {"every": "0s", "down": "1s"}}"#),
        ("", r#""faults": {"crash": {"every": "5s", "down": "1s", "shapes": ["ring"]}}"#),
        ("", r#""faults": {"crash": {"every": "5s", "down": "1s", "unsynced": "some"}}"#),
        ("", r#""faults": {"partition": {"every": "5s", "lasts": "1s", "shapes": ["isolated"]}}"#),
        ("", r#""faults": {"partition": {"every": "5s", "lasts": "1s", "shapes": []}}"#),
        ("", r#""faults": {"partition": {"every": "5s", "lasts": "1s", "shapes": ["ring"], "flaps": "1s"}}"#),
        ("", r#""faults": {"start": {"every": "5s"}}"#),
        ("", r#""faults": {"swarm": true}"#),
        ("", r#""faults": {"swarm": 1, "crash": {"every": "5s", "down": "1s"}}"#),
        ("", r#""faults": {"budget": {"durability": 2}}"#),
        ("", r#""faults": {"budget": {"durability": "yes"}}"#),
        ("", r#""faults": {"budget": {"availability": 9}}"#),
        ("", r#""faults": {"drift": {"every": "5s", "lasts": "1s", "ppm": [100, -100]}}"#),
        ("", r#""faults": {"drift": {"every": "5s", "lasts": "1s", "ppm": [100]}}"#),
        ("", r#""faults": {"crash": {"every": "1ns", "down": "1s"}}"#),
        ("", r#""faults": {"crash": ["5s", "1s"]}"#),
        ("", r#""faults": {"budget": [1, true]}"#),
        ("", r#""faults": {"crash": {"every": "5s", "down": ["1s", "2s", "3s"]}}"#),
    ]), @r#"
    "faults": {"crsh": {"every": "5s", "down": "1s"}}
        line 5, column 14: faults.crsh: unknown field; did you mean "crash"? (known: swarm, swarm_except, at_least_once, anchored, budget, crash, kill, power, wipe, damage, pause, slow, partition, clog, loss, delay, duplicate, sync_fail, disk_full, drift, jump, start, retire, upgrade, disk_stall, read_error, read_only, too_many_files, dns, reset, terminate, kill_child, new_address, short_write, interrupt, preempt, jitter, also, timeline, messages, draws, waits, omit, points, noise, seeds, reseeds)
    "faults": {"crash": {"every": "5s"}}
        line 5, column 14: faults.crash: "down" is missing
    "faults": {"crash": {"every": "0s", "down": "1s"}}
        line 5, column 24: faults.crash.every: must be longer than zero, such as "5s"
    "faults": {"crash": {"every": "5s", "down": "1s", "shapes": ["ring"]}}
        line 5, column 53: faults.crash.shapes: unknown field (known: every, per, who, aimed, after, down, unsynced, strike)
    "faults": {"crash": {"every": "5s", "down": "1s", "unsynced": "some"}}
        line 5, column 53: faults.crash.unsynced: unknown value "some"; did you mean "none"? (known: none, prefix, all, independent, only)
    "faults": {"partition": {"every": "5s", "lasts": "1s", "shapes": ["isolated"]}}
        line 5, column 69: faults.partition.shapes[0]: unknown value "isolated"; did you mean "isolate"? (known: isolate, halves, minority, bridge, ring, link, one_way, flapping, all, loopback)
    "faults": {"partition": {"every": "5s", "lasts": "1s", "shapes": []}}
        line 5, column 58: faults.partition.shapes: the list is empty; omit it to use all shapes
    "faults": {"partition": {"every": "5s", "lasts": "1s", "shapes": ["ring"], "flaps": "1s"}}
        line 5, column 78: faults.partition.flaps: only the shape "flapping" has a half-period, and it is missing in "shapes"
    "faults": {"start": {"every": "5s"}}
        line 5, column 14: faults.start.who: there are no spare nodes to start; give some: "nodes": {"replica": {"members": 3, "spare": 2}}
    "faults": {"swarm": true}
        line 5, column 14: faults.swarm: a swarm needs at least one kind of fault to choose from, such as "crash": {"every": "5s", "down": "1s"}
    "faults": {"swarm": 1, "crash": {"every": "5s", "down": "1s"}}
        line 5, column 14: faults.swarm: expected true or false, found the number 1
    "faults": {"budget": {"durability": 2}}
        line 5, column 25: faults.budget.durability: 2 is too many: the protocol tolerates data loss on at most 1 of its nodes
    "faults": {"budget": {"durability": "yes"}}
        line 5, column 25: faults.budget.durability: expected true (as many nodes as the protocol tolerates), false, or a number of nodes, found the text "yes"
    "faults": {"budget": {"availability": 9}}
        line 5, column 25: faults.budget.availability: 9 is more than the number of nodes (5)
    "faults": {"drift": {"every": "5s", "lasts": "1s", "ppm": [100, -100]}}
        line 5, column 54: faults.drift.ppm: the lower value comes first: [-100, 100]
    "faults": {"drift": {"every": "5s", "lasts": "1s", "ppm": [100]}}
        line 5, column 54: faults.drift.ppm: expected a list of 2 items, found a list of 1
    "faults": {"crash": {"every": "1ns", "down": "1s"}}
        line 5, column 24: faults.crash.every: about 30000000000 faults in 30s on 5 nodes are too many for one plan; give a longer time
    "faults": {"crash": ["5s", "1s"]}
        line 5, column 14: faults.crash: expected an object, found a list of 2
    "faults": {"budget": [1, true]}
        line 5, column 14: faults.budget: expected an object, found a list of 2
    "faults": {"crash": {"every": "5s", "down": ["1s", "2s", "3s"]}}
        line 5, column 39: faults.crash.down: expected a pair of durations, such as ["1ms", "10ms"]
    "#);
}

#[test]
fn targets() {
    insta::assert_snapshot!(error_texts(&[
        ("", r#""faults": {"crash": {"every": "5s", "down": "1s", "who": "leader"}}"#),
        ("", r#""faults": {"crash": {"every": "5s", "down": "1s", "who": {"rol": "leader"}}}"#),
        ("", r#""faults": {"crash": {"every": "5s", "down": "1s", "who": 5}}"#),
        ("", r#""faults": {"crash": {"every": "5s", "down": "1s", "who": [0, "x"]}}"#),
        ("", r#""faults": {"crash": {"every": "5s", "down": "1s", "who": {"group": "replicas"}}}"#),
        ("", r#""faults": {"crash": {"every": "5s", "down": "1s", "who": {"zone": "eu"}}}"#),
        ("", r#""faults": {"crash": {"every": "5s", "down": "1s", "who": {"role": "leader"}, "per": "node"}}"#),
    ]), @r#"
    "faults": {"crash": {"every": "5s", "down": "1s", "who": "leader"}}
        line 5, column 53: faults.crash.who.group: there is no group "leader" (known: replica)
    "faults": {"crash": {"every": "5s", "down": "1s", "who": {"rol": "leader"}}}
        line 5, column 61: faults.crash.who.rol: unknown kind of target; did you mean "role"? (known: group, all_of, links_between, zone, share, role, fact)
    "faults": {"crash": {"every": "5s", "down": "1s", "who": 5}}
        line 5, column 53: faults.crash.who: there is no node 5; nodes are 0 to 4
    "faults": {"crash": {"every": "5s", "down": "1s", "who": [0, "x"]}}
        line 5, column 64: faults.crash.who[1]: expected a node's number or a range such as "5-9", found the text "x"
    "faults": {"crash": {"every": "5s", "down": "1s", "who": {"group": "replicas"}}}
        line 5, column 61: faults.crash.who.group: there is no group "replicas"; did you mean "replica"? (known: replica)
    "faults": {"crash": {"every": "5s", "down": "1s", "who": {"zone": "eu"}}}
        line 5, column 61: faults.crash.who.zone: there is no zone "eu" (there are none)
    "faults": {"crash": {"every": "5s", "down": "1s", "who": {"role": "leader"}, "per": "node"}}
        line 5, column 80: faults.crash.per: faults can be scheduled per node only if the target is fixed; omit "per", or name nodes, a group or a zone
    "#);
}

#[test]
fn timeline_entries() {
    insta::assert_snapshot!(error_texts(&[
        ("", r#""faults": {"timeline": [{"id": "a", "at": "1s", "kind": {"crsh": {}}}]}"#),
        ("", r#""faults": {"timeline": [{"id": "a", "at": "1s", "kind": {"crash": {"x": 1}}}]}"#),
        ("", r#""faults": {"timeline": [{"id": "a", "at": "1s", "kind": "crash"}]}"#),
        ("", r#""faults": {"timeline": [{"id": "a", "kind": {"crash": {}}}]}"#),
        ("", r#""faults": {"timeline": [{"id": "a", "at": "31s", "kind": {"crash": {}}}]}"#),
        ("", r#""faults": {"timeline": [{"id": "a", "at": "1s", "kind": {"crash": {}}}, {"id": "a", "at": "2s", "kind": {"crash": {}}}]}"#),
        ("", r#""faults": {"timeline": [{"id": "a", "at": "1s", "kind": {"crash": {}}, "who": [9]}]}"#),
        ("", r#""faults": {"timeline": [{"id": "a", "at": "1s", "kind": {"partition": {"links": {"cut": [{"from": [], "to": [1]}]}}}}]}"#),
        ("", r#""faults": {"timeline": [{"id": "a", "at": "1s", "kind": {"partition": {"links": {"cut": [{"from": [0], "to": ["1-9"]}]}}}}]}"#),
        ("", r#""faults": {"timeline": [{"id": "a", "at": "1s", "kind": {"partition": {"links": {"shape": "circle"}}}}]}"#),
        ("", r#""faults": {"timeline": [{"id": "a", "at": "1s", "kind": {"crash": {"strike": {"after": -1}}}}]}"#),
        ("", r#""faults": {"timeline": [{"id": "crash-1", "at": "1s", "kind": {"crash": {}}}], "crash": {"every": "5s", "down": "1s"}}"#),
        ("", r#""faults": {"timeline": [{"id": "a", "at": "1s", "kind": {"crash": []}}]}"#),
        ("", r#""faults": {"timeline": [{"id": "a", "at": "1s", "kind": {"start": {}}, "who": 0}]}"#),
        ("", r#""faults": {"timeline": [{"id": "a", "at": "1s", "kind": {"drift": {"ppm": -1000000}}}]}"#),
    ]), @r#"
    "faults": {"timeline": [{"id": "a", "at": "1s", "kind": {"crsh": {}}}]}
        line 5, column 51: faults.timeline[0].kind: unknown value "crsh"; did you mean "crash"? (known: crash, kill, power, wipe, damage, pause, slow, partition, clog, loss, delay, duplicate, sync_fail, disk_full, drift, jump, start, retire, upgrade, graceful_upgrade, disk_stall, read_error, read_only, too_many_files, dns, reset, terminate, kill_child, new_address, short_write, interrupt, preempt, jitter, request, membership, operator, pause_holder)
    "faults": {"timeline": [{"id": "a", "at": "1s", "kind": {"crash": {"x": 1}}}]}
        line 5, column 70: faults.timeline[0].kind.crash.x: unknown field (known: unsynced, strike)
    "faults": {"timeline": [{"id": "a", "at": "1s", "kind": "crash"}]}
        line 5, column 51: faults.timeline[0].kind: "crash" needs settings; write {"crash": …}
    "faults": {"timeline": [{"id": "a", "kind": {"crash": {}}}]}
        line 5, column 27: faults.timeline[0]: entry "a": it has no start; give "at": "2s" or "after": {"fact": …}
    "faults": {"timeline": [{"id": "a", "at": "31s", "kind": {"crash": {}}}]}
        line 5, column 39: faults.timeline[0].at: entry "a": 31s is not before the end of the safety phase (run_for is 30s)
    "faults": {"timeline": [{"id": "a", "at": "1s", "kind": {"crash": {}}}, {"id": "a", "at": "2s", "kind": {"crash": {}}}]}
        line 5, column 76: faults.timeline[1].id: another fault is named "a" too; every fault needs its own name
    "faults": {"timeline": [{"id": "a", "at": "1s", "kind": {"crash": {}}, "who": [9]}]}
        line 5, column 74: faults.timeline[0].who: entry "a": there is no node 9; nodes are 0 to 4
    "faults": {"timeline": [{"id": "a", "at": "1s", "kind": {"partition": {"links": {"cut": [{"from": [], "to": [1]}]}}}}]}
        line 5, column 93: faults.timeline[0].kind.partition.links.cut[0].from: entry "a": the set of nodes is empty
    "faults": {"timeline": [{"id": "a", "at": "1s", "kind": {"partition": {"links": {"cut": [{"from": [0], "to": ["1-9"]}]}}}}]}
        line 5, column 106: faults.timeline[0].kind.partition.links.cut[0].to: entry "a": there is no node 9; nodes are 0 to 4
    "faults": {"timeline": [{"id": "a", "at": "1s", "kind": {"partition": {"links": {"shape": "circle"}}}}]}
        line 5, column 84: faults.timeline[0].kind.partition.links.shape: unknown value "circle" (known: isolate, halves, minority, bridge, ring, link, one_way, flapping, all, loopback)
    "faults": {"timeline": [{"id": "a", "at": "1s", "kind": {"crash": {"strike": {"after": -1}}}}]}
        line 5, column 81: faults.timeline[0].kind.crash.strike.after: expected a whole number from 0 to 4294967295, found the number -1
    "faults": {"timeline": [{"id": "crash-1", "at": "1s", "kind": {"crash": {}}}], "crash": {"every": "5s", "down": "1s"}}
        line 5, column 28: faults.timeline[0].id: the name "crash-1" is reserved for random faults, because the scenario also has random crash faults; choose another
    "faults": {"timeline": [{"id": "a", "at": "1s", "kind": {"crash": []}}]}
        line 5, column 60: faults.timeline[0].kind.crash: expected an object, found an empty list
    "faults": {"timeline": [{"id": "a", "at": "1s", "kind": {"start": {}}, "who": 0}]}
        line 5, column 74: faults.timeline[0].who: entry "a": n0 is not a spare node: it starts by itself
    "faults": {"timeline": [{"id": "a", "at": "1s", "kind": {"drift": {"ppm": -1000000}}}]}
        line 5, column 70: faults.timeline[0].kind.drift.ppm: entry "a": -1000000 millionths is out of range; valid are -999999 to 1000000000
    "#);
}

#[test]
fn overrides() {
    insta::assert_snapshot!(error_texts(&[
        ("", r#""faults": {"messages": [{"from": 0, "to": {"client": 4}, "kind": "reply", "fate": "drop"}]}"#),
        ("", r#""faults": {"messages": [{"from": 0, "to": "n1", "kind": "reply", "fate": "drop"}]}"#),
        ("", r#""faults": {"messages": [{"from": 0, "to": 1, "kind": "reply", "fate": {"twice": ["1ms"]}}]}"#),
        ("", r#""faults": {"draws": [{"node": 0, "life": 1, "nth": 0, "value": "x"}]}"#),
        ("", r#""faults": {"omit": [{"client": 0, "n": 0}]}"#),
        ("", r#""faults": {"seeds": {"plan": 5}}"#),
        ("", r#""faults": {"seeds": {"plan": "5x"}}"#),
        ("", r#""faults": {"noise": {"calm": {"form": "1s", "delay": "1ms"}}}"#),
        ("", r#""faults": {"noise": "loud"}"#),
    ]), @r#"
    "faults": {"messages": [{"from": 0, "to": {"client": 4}, "kind": "reply", "fate": "drop"}]}
        line 5, column 46: faults.messages[0].to.client: there is no client 4; there are no clients
    "faults": {"messages": [{"from": 0, "to": "n1", "kind": "reply", "fate": "drop"}]}
        line 5, column 39: faults.messages[0].to: expected a node's number or {"client": number}, found the text "n1"
    "faults": {"messages": [{"from": 0, "to": 1, "kind": "reply", "fate": {"twice": ["1ms"]}}]}
        line 5, column 74: faults.messages[0].fate.twice: expected a list of 2 elements, found a list of 1
    "faults": {"draws": [{"node": 0, "life": 1, "nth": 0, "value": "x"}]}
        line 5, column 57: faults.draws[0].value: expected a number or a duration such as "170ms", found the text "x"
    "faults": {"omit": [{"client": 0, "n": 0}]}
        line 5, column 24: faults.omit[0].client: there is no client 0; there are no clients
    "faults": {"seeds": {"plan": 5}}
        line 5, column 24: faults.seeds.plan: expected a string, found the number 5
    "faults": {"seeds": {"plan": "5x"}}
        line 5, column 24: faults.seeds.plan: "5x" is not a seed: expected a 64-bit number, such as 42 or 0x2a
    "faults": {"noise": {"calm": {"form": "1s", "delay": "1ms"}}}
        line 5, column 33: faults.noise.calm.form: unknown field; did you mean "from"? (known: from, delay)
    "faults": {"noise": "loud"}
        line 5, column 14: faults.noise: unknown value "loud" (known: scenario, calm)
    "#);
}
