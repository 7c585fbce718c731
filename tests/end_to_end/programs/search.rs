//! Anchors, branches and crash points find a bug whose window lies between two system calls.
//!
//! The snapshots pin the order in which the guided search tries its branches. They also change with `ENGINE`.

use std::collections::BTreeSet;

use seedstorm::cli::Exit;
use serde_json::Value;

use super::{Run, application, store};
use crate::project::{Project, column, list, text};

const WINDOW: &str = "return unlink /data/count";

fn store_under_kills(anchored: &str) -> Project {
    store(
        "unlink-first",
        &format!("run_for: 800ms, faults: {{kill: {{every: 200ms, down: 1ms}}, anchored: {anchored}}}"),
    )
}

/// About one anchored seed in five finds the bug, so another `ENGINE` may need other seeds here.
#[test]
fn seeds_with_anchors_find_what_plain_seeds_miss() {
    store_under_kills("0%").gate(Exit::Holds, "compose.yaml --from 16 --seeds 6");
    let project = store_under_kills("100%");
    let gate = project.gate(Exit::Safety, "compose.yaml --from 16 --seeds 6");
    let plan = &project.read_json(project.replay(Exit::Safety, &gate["findings"][0]))["plan"];
    assert!(column(&plan["timeline"], "/after/fact").contains(&WINDOW.into()), "{plan}");
}

#[test]
fn each_kind_of_fault_is_anchored_only_where_it_has_an_effect() {
    let expected = [
        ("kill", "new line, return fsync, return open, return rename, return send, return write"),
        ("pause", "new line, return fsync, return open, return recv, return rename, return send, return write"),
        ("partition", "new line, return recv, return send"),
        ("disk_stall", "call fsync"),
        ("disk_full", "call open, call rename, call write"),
        ("read_error", "call read"),
        ("too_many_files", "call accept, call open"),
    ];
    for (kind, calls) in expected {
        let duration = if kind == "kill" { "down: 1ms" } else { "lasts: 2ns" };
        let project = store("none", &format!("faults: {{{kind}: {{every: 20ms, {duration}}}, anchored: 100%}}"));
        Run::of(&project, Exit::Holds, "--keep --out run.json");
        let anchors = column(&project.read_json("run.json")["plan"]["timeline"], "/after/fact");
        let call = |anchor: &str| Vec::from_iter(anchor.split(' ').take(2)).join(" ");
        let found: BTreeSet<String> = anchors.iter().filter_map(Value::as_str).map(call).collect();
        // A reproducer may leave out the faults that never began.
        let allowed: BTreeSet<String> = calls.split(", ").map(str::to_owned).collect();
        assert!(!found.is_empty() && found.is_subset(&allowed), "{kind}: {found:?}");
    }
}

/// Searches until a branch fails, and returns its plan and a summary of the search. With one job, the order of the
/// branches does not depend on time; the time limit only ends a search that is broken.
fn failing_branch(project: &Project) -> (Value, String) {
    let gate = project.gate(Exit::Safety, "compose.yaml --for 2min --jobs 1 --fail-fast");
    let finding = &gate["findings"][0];
    assert_eq!([&finding["count"], &finding["branches"]], [0, 1]);
    let plan = project.read_json(project.replay(Exit::Safety, finding))["plan"].take();
    (plan, format!("{} {}", gate["guided"], text(&finding["first"]["digest"])))
}

#[test]
fn the_guided_search_injects_the_listed_fault_at_a_new_call_site() {
    let (plan, summary) = failing_branch(&store_under_kills("1/1000000"));
    assert!(column(&plan["timeline"], "/after/fact").contains(&WINDOW.into()), "{plan}");
    assert!(list(&plan["timeline"]).iter().all(|it| it["kind"]["kill"].is_object() && it["who"] == 0), "{plan}");
    insta::assert_snapshot!("call_site", summary);
}

#[test]
fn the_guided_search_continues_from_the_best_value() {
    let compose =
        "services: {test: {command: ./guest climb 8}}\nx-seedstorm: {cpu: x86-64-v2, faults: none, run_for: 2s}";
    let (plan, summary) = failing_branch(&application(compose));
    assert!(list(&plan["reseeds"]).len() > 1, "{plan}");
    insta::assert_snapshot!("best_value", summary);
}

#[test]
fn crashes_lists_each_point_and_fails_only_after_the_unlink() {
    let project = store("unlink-first", "run_for: 280ms");
    let result = project.json(Exit::Safety, "crashes compose.yaml --occurrences 1 --states 0 --no-shrink --no-reports");
    let row = |it: &Value| format!("{} ×{}: {} of {}", text(&it["site"]), it["count"], it["failures"], it["crashes"]);
    // The first request has nothing to unlink, so its `open` and `rename` follow other calls than the later ones.
    let expected = [
        "open /data/new ×1: 0 of 2",
        "write /data/new ×3: 0 of 2",
        "fsync /data/new ×3: 0 of 2",
        "rename /data/new ×1: 0 of 2",
        "fsync /data ×3: 0 of 2",
        "open /data/new ×2: 0 of 2",
        "unlink /data/count ×2: 1 of 2",
        "rename /data/new ×2: 0 of 2",
    ];
    assert_eq!(Vec::from_iter(list(&result["points"]).iter().map(row)), expected);
    let replayed =
        project.json(Exit::Safety, &format!("replay {}", text(&result["findings"][0]["kept"]["reproducer"])));
    assert_eq!(column(&replayed["outcome"]["plan"]["timeline"], "/kind/crash/unsynced"), ["all"]);
}
