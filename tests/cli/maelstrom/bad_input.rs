//! What a node or its user gets wrong is named.

use super::{assert_violates, maelstrom, with_node, write_script};

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_wrong_line_is_told_with_its_node_and_the_rule() {
    for (handle, words) in [
        ("print('got a request', flush=True)", ["line got a request", "logs go to standard error"]),
        ("print('{\"src\": 1', flush=True)", [r#"line {"src": 1"#, "a line that is no JSON"]),
        ("print(json.dumps(b), flush=True)", ["Please echo", "without src, dest or body"]),
        ("print(flush=True)", ["line (empty)", "for messages only"]),
        ("send('unknown', type='echo_ok')", [r#""dest": "unknown""#, "dest is a node from n0 to n0"]),
        ("send(m['src'], src='me', type='echo_ok')", [r#""src": "me""#, "src is the node_id of init"]),
        ("reply(type='echo_done')", ["echo_done", r#"has the type "echo_ok", "echo""#]),
        ("send('seq-kv', type='get', msg_id=1)", [r#""type": "get""#, "read, write, cas"]),
        ("while True: sys.stdout.write('x' * 99999)", ["line xxx", "ends with a newline"]),
        ("while True: send('c1', type='hello')", ["hello", "never ends"]),
        ("b['nothing']", ["exited with code 1: KeyError: 'nothing'", "until the test is over"]),
    ] {
        let Some(lab) = with_node(handle) else { return };
        assert_violates(
            &maelstrom(&lab, "-w echo --node-count 1"),
            "well_formed",
            &[&words[..], &["nodes n0"]].concat(),
        );
    }
}

#[test]
fn a_reply_to_no_request_is_ignored_and_named() {
    let Some(lab) = with_node("reply(echo=b['echo'], in_reply_to=999)\nif sys.argv[1:]: reply(echo=b['echo'])") else {
        return;
    };
    let words = [r#""in_reply_to": 999"#, "has that request's msg_id as its in_reply_to"];
    assert_violates(&maelstrom(&lab, "-w echo"), "stats", &words);
    let said = maelstrom(&lab, "-w echo also-right");
    assert!(said.code == 0 && words.iter().all(|word| said.unwrapped().contains(word)), "{}", said.out);
}

#[test]
fn a_reply_of_the_wrong_form_has_an_unknown_outcome_and_is_named() {
    let handle = "reply(echo=b['echo'], more=1) if b['msg_id'] <= int(sys.argv[1]) else reply(echo=b['echo'])";
    let Some(lab) = with_node(handle) else { return };
    let words = [r#""more": 1"#, "and nothing else"];
    assert_violates(&maelstrom(&lab, "-w echo 999"), "stats", &words);
    let said = maelstrom(&lab, "-w echo 1");
    assert!(said.code == 0 && said.unwrapped().contains("info-count 2"), "{}", said.out);
    assert!(words.iter().all(|word| said.unwrapped().contains(word)), "{}", said.out);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn only_a_log_that_never_ends_is_too_long() {
    let Some(lab) = with_node("sys.stderr.write('x' * (4 << 20)); reply(echo=b['echo'])") else { return };
    assert_eq!(maelstrom(&lab, "-w echo --node-count 1").code, 0);
    let Some(lab) = with_node("while True: print('again' * 999, file=sys.stderr)") else { return };
    let said = maelstrom(&lab, "-w echo --node-count 1");
    assert!(
        said.code == 2 && ["on n0, ", "make it log less", "again"].iter().all(|it| said.err.contains(it)),
        "{}",
        said.err
    );
}

#[test]
fn a_node_that_does_not_answer_init_is_told_why() {
    let Some(lab) = with_node("pass") else { return };
    for (script, line) in [("cat >/dev/null", "line nothing"), ("printf '{}'; cat >/dev/null", "without a newline: {}")]
    {
        write_script(&lab, "silent", &format!("#!/bin/sh\n{script}\n"));
        assert_violates(&maelstrom(&lab, "--bin silent"), "well_formed", &[line, "flushes standard output"]);
    }
}

#[test]
fn a_wrong_option_is_refused_at_once() {
    let Some(lab) = with_node("pass") else { return };
    lab.write("plain.py", "#!/bin/sh");
    write_script(&lab, "bare.py", "import sys");
    for (options, words) in [
        ("--bin ./absent", "--bin: there is no program ./absent"),
        ("--bin plain.py", "chmod +x"),
        ("--bin bare.py", "a script begins with"),
        ("-w broadcat", "--workload: "),
        ("--node-count 0", "--node-count"),
        ("--node-count 201", "--node-count: there may be from 1 to 200 nodes"),
        ("--concurrency many", "--concurrency: "),
        ("--concurrency 0", "--concurrency: "),
        ("--rate 1e9", "--rate: a run may have 1000000 requests"),
        ("--time-limit 1e6", "to a day"),
        ("--rate nan", "--rate"),
        ("--availability 2", "--availability: "),
        ("--consistency-models causal", "--consistency-models: "),
        ("--topology star", "--topology: "),
        ("--read-only absent", "--read-only: there is no "),
        ("--nemesis flood", "partition"),
    ] {
        let said = maelstrom(&lab, options);
        assert!(said.code == 2 && said.err.contains(words), "{options}: {}{}", said.out, said.err);
    }
}
