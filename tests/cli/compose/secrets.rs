//! Secrets in stored files and in output, shrunk scenarios that refer to their project, and what `pack` takes.

use super::*;
use crate::require::require;

#[track_caller]
fn all_output(lab: &Sandbox, variables: &[(&str, &str)], code: i32, command: &str) -> String {
    let said = expect_with(lab, variables, code, command);
    said.out + &said.err
}

#[test]
fn no_output_and_no_file_has_a_secret() {
    let compose = r"
secrets: {licence: {environment: LICENCE}, signing: {file: signing.txt}}
configs: {app: {content: 'token ${API_TOKEN}'}}
services:
  test:
    command: sh check a-long-word-before-the-end-of-the-name ${P} db://app:${Q}@db
    env_file: app.env
    environment: {DB_PASSWORD: '${P}', API_TOKEN: }
    secrets: [licence, signing]
    configs: [app]
";
    let check = r#"all=$(echo "$@" $API_TOKEN $DATABASE $HEADER $(cat /run/secrets/* /app .env)); echo "$all"
echo "{\"seedstorm\": {\"reachable\": \"with $API_TOKEN\"}}"
echo "AssertionError: $(echo "$all" | grep -o HIDDEN | wc -l) values, such as $DB_PASSWORD"; exit 1"#;
    let files = [
        ("check", check),
        (".env", "P=HIDDEN-1\nUNUSED_KEY=HIDDEN-2\n"),
        ("app.env", "DATABASE=pg://app:HIDDEN-3@db\nHEADER=x-${API_TOKEN}\n"),
        ("signing.txt", "HIDDEN-4\n"),
    ];
    let lab = project(compose, &files);
    let secrets = [("Q", "HIDDEN-5"), ("API_TOKEN", "HIDDEN-6"), ("LICENCE", "HIDDEN-7")];
    let variables = [&secrets[..], &[("GITHUB_ACTIONS", "true"), ("GITHUB_STEP_SUMMARY", "summary.md")]].concat();
    for command in [
        "gate compose.yaml --seeds 1 --no-shrink --junit junit.xml --results results.json --report gate.html",
        "run compose.yaml --logs --verbose --trace trace.jsonl --out run.json",
        "replay run.json --json --node test",
        "gate --corpus failures",
    ] {
        let said = all_output(&lab, &variables, 1, command);
        assert!(!said.contains("HID"), "{command}: {said}");
    }
    assert!(!all_output(&lab, &secrets, 6, "shrink run.json --budget 1 --no-report --json").contains("HID"));
    assert_has(&lab.read("junit.xml"), &["10 values, such as [secret:P]"]);
    assert_eq!(
        shell(&lab, "find . -name '*HID*'; grep -rl HIDDEN- . | LC_ALL=C sort"),
        "./.env\n./app.env\n./signing.txt\n"
    );

    assert_has(&all_output(&lab, &secrets, 1, "replay run.json"), &["Replayed exactly"]);
    lab.write("app.env", "DATABASE=pg://app:HIDDEN-8@db\nHEADER=x-${API_TOKEN}\n");
    assert_has(&all_output(&lab, &secrets, 1, "replay run.json"), &["secret DATABASE from the file app.env differs"]);
    shell(&lab, "rm .env signing.txt");
    let missing = [
        "the secret P is missing; it came from the file .env",
        "the secret Q is missing; it came from the environment",
        "the secret signing is missing; it came from the file signing.txt",
        "the variable API_TOKEN is not set",
    ];
    assert_has(&expect(&lab, 2, "replay run.json").err, &missing);
}

#[test]
fn secrets_in_json_and_in_chained_files_are_omitted_and_read_again() {
    let compose = "services: {test: {command: sh check, env_file: [a.env, b.env], environment: [CONFIG]}}";
    let check = r#"printf '{"seedstorm": {"unreachable": "login", "details": {"%s": %s, "b": "%s"}}}\n' \
        $PG_PASSWORD $PIN_KEY $(echo $CONFIG | cut -d'"' -f8)"#;
    let files = [
        ("check", check),
        (".env", r#"CONFIG={"user":"a","password":"HIDDEN-1"}"#),
        ("a.env", "PG_PASSWORD=HIDDEN-2\nPIN_KEY=1234567890123"),
        ("b.env", "DATABASE_URL=pg://app:${PG_PASSWORD}@db/x\nCACHE_URL=redis://:${PG_PASSWORD:-dev}@cache"),
    ];
    let lab = project(compose, &files);
    let all = all_output(&lab, &[], 1, "run compose.yaml --faults none --out run.json") + &lab.read("run.json");
    assert!(!all.contains("HIDDEN") && !all.contains("1234567890123"), "{all}");
    let replay = all_output(&lab, &[], 1, "replay run.json");
    assert!(replay.contains("Replayed exactly") && !replay.contains("differs"), "{replay}");
}

#[test]
fn requests_and_traces_are_masked() {
    if !require("/usr/bin/redis-server") {
        return;
    }
    let compose = r#"
services:
  cache: {command: 'redis-server --requirepass ${P}'}
  test: {command: 'sh -c "redis-cli -h cache -a ${P} set k ${P}; redis-cli -h cache -a ${P} get k; false"'}
"#;
    let lab = project(compose, &[(".env", "P=HIDDEN-1")]);
    let said = all_output(&lab, &[], 1, "run compose.yaml --faults none --verbose --trace -");
    assert_has(&said, &["set k [secret:P]", r"\\n[secret:P]\\r"]);
    assert!(!said.contains("HIDDEN"), "{said}");
}

#[test]
fn a_common_word_changes_no_name_and_no_failure() {
    let compose = "services:
  postgres: {command: sleep 1000, environment: [POSTGRES_PASSWORD]}
  test: {command: 'sh check postgres ${POSTGRES_USER}'}";
    let lab = project(compose, &[("check", "echo 'AssertionError: postgres is down'; exit 1")]);
    let verdict = |password: &str| {
        lab.write(".env", &format!("POSTGRES_USER=postgres\nPOSTGRES_PASSWORD={password}"));
        expect(&lab, 1, "run compose.yaml --faults none --out run.json --force");
        let stored = lab.json("run.json");
        assert_eq!(
            stored["scenario"]["params_of"]["postgres"]["env"]["POSTGRES_PASSWORD"],
            "[secret:POSTGRES_PASSWORD]"
        );
        stored["verdict"].clone()
    };
    let with_word = verdict("postgres");
    assert_eq!(with_word["property"], "test: sh check postgres postgres");
    assert_eq!(with_word, verdict("HIDDEN-1"));
}

#[test]
fn a_secret_with_spaces_and_quotes_is_split_as_any_variable() {
    let arguments = |name: &str| {
        let compose = format!("services:\n  test:\n    command: sh show ${{{name}}} \"${{{name}}}\"");
        let value = format!("{name}=HIDDEN 'a b'#c");
        let lab = project(&compose, &[("show", "printf '<%s>' \"$@\" | cksum"), (".env", &value)]);
        (log(&lab, "--keep --out run.json"), lab.read("run.json").contains("HIDDEN"))
    };
    let (plain, is_stored) = arguments("WORDS");
    assert!(is_stored && !plain.is_empty());
    assert_eq!(arguments("TOKEN"), (plain, false));
}

#[test]
fn a_shrunk_scenario_follows_its_project() {
    let compose = "x-seedstorm: {run_for: 2s, faults: {timeline: [{id: k, at: 1s, lasts: 1ms, kind: {kill: {strike: between}}, who: [0]}]}}
services:
  worker:
    command: sh -c 'echo >>/tmp/lives; exec sleep 1000'
    environment: {MOST: 1, COLOUR: $COLOUR}
    x-seedstorm: {tests: [{command: sh audit, when: finally}]}
";
    let lab = project(compose, &[("audit", "[ $(wc -l </tmp/lives) -le $MOST ]")]);
    all_output(&lab, &[("COLOUR", "red")], 1, "run compose.yaml --out run.json");
    expect(&lab, 6, "shrink run.json --budget 1 --no-report");
    shell(&lab, "mkdir -p tests/kept; mv run.shrunk.json tests/kept/case.json");
    assert!(!lab.read("tests/kept/case.json").contains("MOST"));
    assert_has(&expect(&lab, 1, "gate --corpus tests/kept").err, &["the variable COLOUR was set"]);
    // The boot becomes longer than the whole recorded run, and the worker gets another number.
    let slower = format!("{compose}    depends_on: {{setup: {{condition: service_completed_successfully}}}}\n");
    lab.write("compose.yaml", &(slower + "  setup: {command: sleep 50}"));
    assert_has(&expect(&lab, 1, "run tests/kept/case.json").out, &["worker: sh audit"]);
    lab.write("compose.yaml", &compose.replace("MOST: 1", "MOST: 9"));
    expect(&lab, 0, "run tests/kept/case.json");
    lab.write("compose.yaml", &compose.replace("worker", "renamed"));
    assert_has(&expect(&lab, 2, "run tests/kept/case.json").err, &["faults.timeline[0]", "no longer has"]);
}

#[test]
fn a_shrunk_scenario_keeps_its_selection_or_else_a_copy() {
    let compose = "services: {test: {command: 'true', environment: [API_TOKEN]}, broken: {command: /missing}}";
    let scenario = "seedstorm: 1\ncompose: ../compose.yaml\nservices: {test: {command: 'false'}}";
    let lab = project(compose, &[("ci/storm.yaml", scenario), (".env", "API_TOKEN=HIDDEN-1")]);
    expect(&lab, 1, "run ci/storm.yaml --only test --out run.json");
    expect(&lab, 0, "shrink run.json --budget 3 --chances 0 --out case.json");
    expect(&lab, 1, "run case.json");
    lab.write("ci/storm.yaml", &scenario.replace("false", "true"));
    expect(&lab, 0, "run case.json");
    assert_has(
        &expect(&lab, 0, "shrink run.json --budget 3 --no-report --out copy.json").err,
        &["has a copy of the services"],
    );
    expect(&lab, 1, "run copy.json");
    assert!(!lab.read("copy.json").contains("HIDDEN"));
}

#[test]
fn an_archive_has_what_was_used_and_secrets_only_on_request() {
    let compose = "secrets: {key: {file: key.txt}}
services: {test: {command: sh check, environment: [API_TOKEN], secrets: [key]}}";
    let check = "{ ls -l data; [ -r flag -a -f .env ] && cat link/read app.conf /run/secrets/key; echo $API_TOKEN; } | cksum; false";
    let files = [
        ("check", check),
        (".env", "API_TOKEN=HIDDEN-1\nOTHER_KEY=UNUSED"),
        ("key.txt", "HIDDEN-2"),
        ("app.conf", "token HIDDEN-1"),
        (".git/config", "UNUSED"),
        ("data/listed", "UNUSED"),
        ("flag", "UNUSED"),
        ("other/read", "text"),
        ("other/unrelated", "UNUSED"),
    ];
    let lab = project(compose, &files);
    shell(&lab, "ln -s other link");
    expect(&lab, 1, "run compose.yaml --out bug.json");
    assert_has(&expect(&lab, 0, "pack bug.json").out, &["API_TOKEN, project/app.conf, project/key.txt"]);
    expect(&lab, 0, "pack bug.json --with-secrets --out all.tar");
    assert!(!shell(&lab, "cat bug.tar").contains("HIDDEN"));
    let all = shell(&lab, "cat all.tar");
    for unwanted in ["UNUSED", ".git", "bug.tar", "unrelated"] {
        assert!(!all.contains(unwanted), "{unwanted}");
    }

    let other = Sandbox::new();
    let here = lab.path("").display().to_string();
    shell(&other, &format!("tar -xf {here}/bug.tar; tar -xf {here}/all.tar"));
    assert_has(&expect(&other, 1, "replay all/run.reproducer.json").out, &["Replayed exactly"]);
    let replay = "replay bug/run.reproducer.json";
    assert_has(&expect(&other, 2, replay).err, &["API_TOKEN is missing", "create bug/project/key.txt"]);
    shell(&other, &format!("cp {here}/key.txt {here}/app.conf bug/project"));
    assert_has(&all_output(&other, &[("API_TOKEN", "HIDDEN-1")], 1, replay), &["Replayed exactly"]);
    shell(&other, "echo API_TOKEN=HIDDEN-1 >>bug/project/.env");
    expect(&other, 1, replay);
}

#[test]
fn an_archive_omits_a_file_with_a_password_in_json() {
    let lab =
        project("services: {test: {command: grep absent app.env}}", &[("app.env", r#"DB={"password":"HIDDEN-1"}"#)]);
    expect(&lab, 1, "run compose.yaml --out bug.json");
    assert_has(&expect(&lab, 0, "pack bug.json").out, &["project/app.env"]);
    assert!(!shell(&lab, "cat bug.tar").contains("HIDDEN"));
}

#[test]
fn the_errors_of_servers_have_no_secret() {
    if !require("busybox") {
        return;
    }
    let compose = r"
services:
  store: {command: busybox nc -ll -p 80 -e sh answer, environment: {DB_PASSWORD: '${P}'}}
x-seedstorm:
  client: {http: {get: 'GET /{key}', put: 'PUT /{key} {value}'}}
  servers: store
  port: 80
  workload: {clients: 1, ops: 10, appends: 0, cas: 0}
  run_for: 2s
";
    let answer = r#"read -r method rest; [ $method = GET ] && status=404 || status=403
printf 'HTTP/1.1 %s X\r\nContent-Length: 8\r\n\r\n%s' $status $DB_PASSWORD; cat >/dev/null"#;
    let lab = project(compose, &[("answer", answer), (".env", "P=HIDDEN-1\n")]);
    let said = lab.run(&["run", "compose.yaml", "--faults", "none"]);
    assert_has(&said.unwrapped(), &["HTTP 403 [secret:P]"]);
    assert!(!said.out.contains("HID"), "{}", said.out);
}
