use serde_json::json;

use super::*;
use seedstorm_base::rng::Seed;
use seedstorm_built_in::BUILT_IN;
use seedstorm_campaign::runner::runner_for;
use seedstorm_kernel::scenario::Document;
use seedstorm_model::fault::FaultKind;

fn changed(mut scenario: Value, changes: &[(&str, &str)]) -> Result<(Value, Vec<String>), String> {
    let changes: Vec<(String, Value)> =
        changes.iter().map(|(name, value)| ((*name).to_owned(), parse_value(value).unwrap())).collect();
    let notes = apply(
        &mut scenario,
        &changes.iter().map(|(name, value)| (name, value)).collect::<Vec<_>>(),
        Crashes::OneAtATime,
    )?;
    Ok((scenario, notes))
}

#[test]
fn a_rate_counts_the_time_that_each_fault_lasts() {
    let (scenario, notes) = changed(json!({}), &[("crashes", "30")]).unwrap();
    assert_eq!(scenario, json!({ "faults": { "crash": { "every": "1.5s", "down": ["0ms", "1s"] } } }));
    assert_eq!(notes, [r#"crashes: per minute, one at a time, at a random node; faults.crash.down is ["0ms","1s"]"#]);
    let own = json!({ "faults": { "partition": { "every": "1s", "per": "node", "who": 0, "lasts": "2s" } } });
    let (scenario, _) = changed(own, &[("partitions", "6"), ("faults.partition.lasts", "4s")]).unwrap();
    assert_eq!(scenario["faults"]["partition"], json!({ "every": "6s", "who": 0, "lasts": "4s" }));
}

#[test]
fn zero_removes_the_faults_of_the_kind() {
    let burst = json!({ "every": "1s", "lasts": "1s" });
    let all = json!({
        "network": { "loss": "5%" },
        "faults": { "swarm": true, "loss": burst, "delay": burst, "partition": burst, "also": [{ "crash": burst }] },
    });
    let (scenario, notes) = changed(all, &PlainFault::ALL.map(|fault| (fault.name(), "0"))).unwrap();
    assert_eq!(scenario, json!({ "network": { "loss": "0%" }, "faults": { "also": [{}] } }));
    assert!(notes.is_empty());
    for never in ["never", "0s", "null"] {
        let (scenario, _) = changed(json!({ "faults": { "pause": burst } }), &[("faults.pause.every", never)]).unwrap();
        assert_eq!(scenario, json!({ "faults": {} }));
    }
}

#[test]
fn one_setting_is_enough_for_any_kind_of_fault() {
    for kind in FaultKind::ALL.iter().filter(|kind| **kind != FaultKind::Jitter && !kind.is_orchestrated()) {
        let least = json!({ "seedstorm": 1, "protocol": "any" });
        let (scenario, _) = changed(least, &[(&format!("faults.{kind}.every"), "1s")]).unwrap();
        let resolved = Document::parse(&scenario.to_string()).unwrap().resolve(Seed(0));
        assert!(resolved.is_ok_and(|scenario| scenario.faults.includes(*kind)), "{kind}: {scenario}");
    }
    let (_, notes) = changed(json!({}), &[("faults.crash.down", "1s")]).unwrap();
    assert_eq!(notes, [r#"by default, faults.crash.every is "2s""#]);
}

#[test]
fn the_delay_of_an_application_lasts_as_long_as_its_tests() {
    let application = json!({ "params": { "containers": true }, "network": { "latency": ["1ms", "2ms"] } });
    let (scenario, _) = changed(application, &[("delay", "20ms")]).unwrap();
    assert_eq!((&scenario["network"]["latency"], &scenario["faults"]), (&json!(["21ms", "22ms"]), &Value::Null));
}

#[test]
fn invalid_values_say_what_is_expected() {
    let refused = |name, value| changed(json!({}), &[(name, value)]).unwrap_err();
    assert_eq!(refused("crashes", "2s"), "crashes: expected a number per minute, such as 10, found 2s");
    assert_eq!(refused("delay", "20"), "delay: expected a duration, such as 20ms, found 20");
    assert_eq!(refused("loss", "130%"), "loss: expected a percentage, such as 10%, found 130%");
    assert!(refused("crashes", "-1").contains("expected a number") && refused("crashes", "1e-99").contains("expected"));
    let too_long = changed(json!({}), &[("crashes", "60"), ("repair", "1s")]).unwrap_err();
    assert!(too_long.contains("fewer than 60 fit into a minute"), "{too_long}");
    let (shortened, _) = changed(json!({}), &[("crashes", "120")]).unwrap();
    assert_eq!(shortened["faults"]["crash"], json!({ "every": "250ms", "down": ["0ms", "500ms"] }));
}

#[test]
fn a_swarm_leaves_changed_faults_alone() {
    let exempt = |mut scenario: Value, changes: Value| {
        exempt_from_swarm(&mut scenario, &changes.as_object().unwrap().iter().collect::<Vec<_>>());
        scenario["faults"]["swarm_except"].take()
    };
    let swarm = || json!({ "faults": { "swarm": true } });
    let changes = json!({ "crashes": 1, "loss": 0, "faults.pause": {}, "faults.budget.availability": 1, "nodes": 3 });
    assert_eq!(exempt(swarm(), changes.clone()), json!(["crash", "network.loss", "pause"]));
    assert_eq!(exempt(json!({}), changes), Value::Null);
    assert_eq!(exempt(swarm(), json!({ "network": { "loss": "30%" } })), json!(["network.loss"]));
    assert_eq!(exempt(json!({}), json!({ "faults.swarm": true, "loss": 0 })), json!(["network.loss"]));
}

#[test]
fn a_rate_that_runs_are_too_short_for_is_named() {
    let note = too_rare(&json!({}), "crashes", &json!(1)).unwrap();
    assert!(note.starts_with("crashes=1 is one fault in 1min, but a run lasts 10s"), "{note}");
    assert!(too_rare(&json!({ "run_for": "1s" }), "faults.pause.every", &json!("8s")).is_some());
    for (scenario, rate) in [(json!({}), 0), (json!({}), 5), (json!({ "run_for": "1min" }), 1)] {
        assert_eq!(too_rare(&scenario, "crashes", &json!(rate)), None);
    }
}

#[test]
fn lists_and_objects_need_no_quotes() {
    assert_eq!(parse_value("[1ms, 10ms]"), Ok(json!(["1ms", "10ms"])));
    assert_eq!(parse_value("{ring: 2, who: {role: leader}}"), Ok(json!({ "ring": 2, "who": { "role": "leader" } })));
    assert!(parse_value("[1ms").unwrap_err().contains("this is not JSON"));
}

#[test]
fn the_crashes_of_a_sweep_are_independent_unless_the_user_says_otherwise() {
    let crash = |scenario: Value, changes: Value, crashes| {
        let (mut scenario, changes) = (scenario, changes.as_object().unwrap().iter().collect::<Vec<_>>());
        apply(&mut scenario, &changes, crashes).unwrap();
        ["per", "every", "strike"].map(|field| scenario["faults"]["crash"][field].as_str().unwrap_or("-").to_owned())
    };
    let (rate, per) = (|| json!({ "crashes": 30 }), |per| json!({ "crashes": 30, "faults.crash.per": per }));
    assert_eq!(crash(json!({}), rate(), Crashes::Independent), ["spread", "2s", "between"]);
    assert_eq!(crash(json!({ "faults": rate() }), json!({}), Crashes::Independent), ["spread", "2s", "between"]);
    assert_eq!(crash(json!({}), per("cluster"), Crashes::Independent), ["cluster", "1.5s", "between"]);
    assert_eq!(crash(json!({}), per("node"), Crashes::OneAtATime), ["spread", "2s", "-"]);
    assert_eq!(crash(json!({}), per("node"), Crashes::AlwaysOneAtATime), ["-", "1.5s", "-"]);
    let aimed = json!({ "faults": { "crash": { "every": "1s", "who": { "role": "leader" }, "strike": "inside" } } });
    assert_eq!(crash(aimed, rate(), Crashes::Independent), ["-", "1.5s", "inside"]);
}

#[test]
fn a_file_with_plain_names_runs_as_with_set() {
    let resolved = |scenario: &Value| Document::parse(&scenario.to_string())?.resolve(Seed(0));
    let with = |faults: Value| json!({ "seedstorm": 1, "protocol": "any", "faults": faults });
    let file = with(json!({ "crashes": 10, "repair": "2s", "partitions": 5, "loss": "5%", "delay": "1ms" }));
    let changes = [("crashes", "10"), ("repair", "2s"), ("partitions", "5"), ("loss", "5%"), ("delay", "1ms")];
    assert_eq!(resolved(&file).unwrap(), resolved(&changed(with(json!({})), &changes).unwrap().0).unwrap());
    let (replaced, _) = changed(file, &[("crashes", "0"), ("network.loss", "1%")]).unwrap();
    assert_eq!((&replaced["faults"]["crash"], &replaced["network"]["loss"]), (&Value::Null, &json!("1%")));
    for (faults, why) in [
        (json!({ "crashes": "often" }), "faults.crashes: expected a number per minute"),
        (json!({ "crashes": 1, "crash": { "every": "1s" } }), "faults.crash.every is the same setting"),
        (json!({ "repair": "1s" }), "no node crashes"),
    ] {
        let error = resolved(&with(faults)).unwrap_err().to_string();
        assert!(error.contains(why), "{error}");
    }
}

#[test]
fn short_names_and_short_values_depend_on_the_protocol() {
    let of = |protocol: &str, name, value| changed(json!({ "protocol": protocol }), &[(name, value)]).unwrap().0;
    assert_eq!(of("raft", "timeout", "200ms")["params"], json!({ "election_timeout": ["200ms", "400ms"] }));
    assert_eq!(of("two_phase", "timeout", "200ms")["params"], json!({ "timeout": "200ms" }));
    assert_eq!(of("own", "interval", "1s")["params"], json!({ "interval": "1s" }));
    assert_eq!(of("heartbeat", "timeout", "1s")["params"], json!({ "detector": { "passive": { "shift": "1s" } } }));
    assert_eq!(of("two_phase", "nodes", "5")["nodes"], json!({ "coordinator": 1, "participant": 4 }));
    assert_eq!(of("ring", "nodes", "5")["nodes"], json!({ "monitor": 3, "member": 5 }));
    assert_eq!(of("raft", "nodes", "5")["nodes"], 5);
    let open = |one_of: Value| json!({ "protocol": "heartbeat", "params": { "detector": { "one_of": one_of } } });
    let (scenario, _) = changed(open(json!([{ "active": {} }, { "swim": {} }])), &[("interval", "1s")]).unwrap();
    assert_eq!(scenario, open(json!([{ "active": { "every": "1s" } }, { "swim": { "period": "1s" } }])));
}

#[test]
fn only_what_seedstorm_has_chosen_gives_way() {
    let adapted = |params: Value, is_built_in, changes: Value| {
        let changes: Vec<_> = changes.as_object().unwrap().iter().collect();
        let check = |scenario: &Value| {
            let mut scenario = scenario.clone();
            apply(&mut scenario, &changes, Crashes::OneAtATime).unwrap();
            runner_for(BUILT_IN, &Document::parse(&scenario.to_string())?).map(drop)
        };
        let mut scenario = json!({ "seedstorm": 1, "protocol": "raft", "params": params });
        give_way(&mut scenario, is_built_in, &changes, &check);
        (scenario["params"]["election_timeout"].clone(), check(&scenario).is_ok())
    };
    let (short, long) = (json!(["30ms", "90ms"]), json!(["100ms", "200ms"]));
    let hunt = || json!({ "election_timeout": { "one_of": [short, long] }, "heartbeat": "8ms" });
    let interval = |time| json!({ "params.heartbeat": time });
    assert_eq!(adapted(hunt(), true, interval("50ms")), (json!({ "one_of": [long] }), true));
    assert_eq!(adapted(hunt(), true, interval("1s")), (json!(["3s", "6s"]), true));
    assert_eq!(adapted(hunt(), false, interval("50ms")), (json!({ "one_of": [short, long] }), false));
    assert_eq!(adapted(json!({}), false, interval("1s")), (json!(["3s", "6s"]), true));
    assert_eq!(adapted(json!({}), true, json!({ "interval": "1s", "timeout": "1s" })), (Value::Null, false));
}

#[test]
fn each_short_name_of_a_built_in_protocol_is_a_setting_or_is_refused() {
    let mut missing = Vec::new();
    for (runner, name) in BUILT_IN.iter().flat_map(|runner| [INTERVAL, TIMEOUT].map(|name| (runner, name))) {
        let own = KnownPaths::of(&[*runner]);
        let paths = short_names::paths(&json!({ "protocol": runner.name() }), name);
        assert!(paths.iter().all(|path| own.check(&Value::Null, path).is_ok()), "{}: {paths:?}", runner.name());
        missing.extend(paths.is_empty().then_some((runner.name(), name)));
    }
    missing.sort_unstable();
    assert_eq!(missing, [("rumor", TIMEOUT), ("service", INTERVAL)]);
}
