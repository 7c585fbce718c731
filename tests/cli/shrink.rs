//! `shrink`: the shrunk scenario, the report, and input that cannot be shrunk.

use serde_json::{Value, json};

use crate::lab::Sandbox;

/// A directory with a reproducer `x.reproducer.json`.
fn sandbox_with_reproducer() -> Sandbox {
    let lab = Sandbox::new();
    let reproducer = lab.find_failing_seed("no-log-check").reproducer;
    std::fs::rename(lab.path(&reproducer), lab.path("x.reproducer.json")).unwrap();
    lab
}

#[test]
fn a_reproducer_is_shrunk_to_a_scenario_for_run() {
    let lab = sandbox_with_reproducer();
    let said = lab.run(&["shrink", "x.reproducer.json", "--budget", "3000"]);
    assert_eq!(said.code, 0, "{}\n{}", said.out, said.err);
    for words in ["Shrunk scenario", "Required parts", "minimality", "cause", "seedstorm run x.shrunk.json"] {
        assert!(said.out.contains(words), "{words}:\n{}", said.out);
    }
    let file = lab.json("x.shrunk.json");
    assert_eq!(file["expect"], "holds", "it is a test that fails until the bug is fixed");
    assert!(file["faults"]["seeds"]["network"].is_string());
    for seed in ["0", "7"] {
        let ran = lab.run(&["run", "x.shrunk.json", "--seed", seed, "--out", "again.json", "--force"]);
        assert_eq!(ran.code, 1, "{}", ran.err);
        assert!(ran.out.contains("VIOLATED: leader_completeness"), "{}", ran.out);
    }
    // The reproducer of the shrunk scenario can be shrunk again.
    let again = lab.run(&["shrink", "again.json", "--budget", "3000", "--json"]).json();
    assert!(again["after"]["faults"].as_u64() <= again["before"]["faults"].as_u64());
    let mut fixed = file;
    fixed.as_object_mut().unwrap().remove("bug");
    lab.write("fixed.json", &fixed.to_string());
    assert_eq!(lab.run(&["run", "fixed.json"]).code, 0);
}

#[test]
fn the_result_can_be_printed_as_json() {
    let lab = sandbox_with_reproducer();
    let document = lab.run(&["shrink", "x.reproducer.json", "--budget", "3000", "--json", "--out", "y.json"]).json();
    assert_eq!((&document["exit_code"], &document["file"]), (&0.into(), &"y.json".into()));
    assert_eq!(document["failure"]["property"], "leader_completeness");
    assert_eq!(document["is_certified"], true);
    assert!(document["needed"].as_array().is_some_and(|needed| !needed.is_empty()));
    assert_eq!(lab.files(), ["failures", "scenario.json", "x.reproducer.json", "y.json", "y.report.html"]);
}

#[test]
fn existing_files_are_overwritten_only_with_force() {
    let lab = sandbox_with_reproducer();
    lab.write("x.shrunk.json", "mine");
    let said = lab.run(&["shrink", "x.reproducer.json"]);
    assert_eq!((said.code, lab.read("x.shrunk.json").as_str()), (2, "mine"));
    assert!(said.err.contains("x.shrunk.json already exists; use --force to overwrite it"), "{}", said.err);
    assert_eq!(lab.run(&["shrink", "x.reproducer.json", "--budget", "3000", "--force"]).code, 0);
}

#[test]
fn input_that_cannot_be_shrunk_is_rejected_before_the_search() {
    let lab = sandbox_with_reproducer();
    let edit = |name: &str, change: &dyn Fn(&mut Value)| {
        let mut file = lab.json("x.reproducer.json");
        change(&mut file);
        lab.write(name, &file.to_string());
    };
    lab.write("calm.json", crate::lab::CALM);
    edit("passing.json", &|file| drop(file.as_object_mut().unwrap().remove("verdict")));
    edit("fixed.json", &|file| drop(file["scenario"].as_object_mut().unwrap().remove("bug")));
    edit("invalid.json", &|file| file["plan"]["timeline"][0]["who"] = json!(77));
    std::fs::create_dir(lab.path("folder")).unwrap();
    let cases: [(&[&str], i32, &str); 8] = [
        (&["calm.json"], 2, "this is a scenario, not a reproducer"),
        (&["none.json"], 2, "there is no such file"),
        (&["passing.json"], 2, "passing.json: it records no violation"),
        (&["fixed.json"], 4, "fixed.json: leader_completeness is no longer violated as recorded"),
        (&["invalid.json"], 2, "there is no node 77"),
        (&["x.reproducer.json", "--out", "nowhere/y.json"], 2, "--out: directory nowhere does not exist"),
        (&["x.reproducer.json", "--out", "folder"], 2, "--out: folder is a directory; name a file in it"),
        (&["x.reproducer.json", "--time", "0s"], 2, "--for must be longer than zero"),
    ];
    let before = lab.files();
    for (args, code, words) in cases {
        let said = lab.run(&[&["shrink"], args].concat());
        assert_eq!(said.code, code, "{args:?}: {}", said.err);
        assert!(said.err.contains(words), "{args:?}: {}", said.err);
        assert_eq!(lab.files(), before, "{args:?}");
    }
}
