//! The ways into `seedstorm test`: services, setups, workflows, variables, and the toolchain of the host.

use std::process::Command;

use super::{assert_has, expect, expect_with, project, shell};
use crate::lab::{ProgramOutput, Sandbox};
use crate::require::require;

/// `serve ADDRESS PORT FILE` answers each connection with the file. It listens only after three seconds.
const SERVE: (&str, &str) = ("serve", "#!/bin/sh\nsleep 3\nwhile :; do nc -Nl $1 $2 <$3; done\n");

fn without_compose(files: &[(&str, &str)]) -> Sandbox {
    let lab = project("", files);
    shell(&lab, "rm compose.yaml");
    lab
}

/// One run of `seedstorm test` without faults.
fn once(lab: &Sandbox, words: &[&str]) -> Command {
    let options = ["test", "--faults=none", "--seeds=1", "--recheck-every=0", "--no-shrink", "--no-reports"];
    lab.command(&[&options, words].concat())
}

/// Checks the exit code, and returns all output.
#[track_caller]
fn exits(code: i32, command: &mut Command) -> String {
    let said = ProgramOutput::of(&command.output().unwrap());
    assert_eq!(said.code, code, "{command:?}:\n{}{}", said.out, said.err);
    said.out + &said.err
}

fn reproducer(lab: &Sandbox) -> String {
    shell(lab, "ls failures/*.reproducer.json | head -1").trim().to_owned()
}

#[test]
fn a_command_gets_its_words_its_repository_and_only_named_variables() {
    let check = r#"#!/bin/sh -ex
[ "$1 $2" = "\${A} {index}'\"" ]
[ "$A $B $C ${D-unset} $LANG $PWD" = "1 2 3 unset C.UTF-8 /seedstorm/project/api" ]
echo new >../data
grep new "$3"
"#;
    let lab = without_compose(&[(".git/HEAD", ""), ("data", "old"), ("api/check", check), ("api/vars", "B=0\nC=3")]);
    let mut command = once(&lab, &["-eA", "-eB=2", "--env-file=vars", "--", "./check", "${A}", "{index}'\""]);
    exits(0, command.arg(lab.path("data")).envs([("A", "1"), ("D", "4")]).current_dir(lab.path("api")));
    assert_eq!(lab.read("data"), "old");
}

#[test]
fn a_missing_image_leads_to_installed_programs() {
    let lab = project("services: {db: {image: 'redis:7'}}", &[]);
    assert_has(&exits(2, &mut once(&lab, &["--", "true"])), &["the image redis:7", "init --installed"]);
    let lab = project("services: {db: {command: no-such-program}}", &[]);
    assert!(!exits(2, &mut once(&lab, &["--", "true"])).contains("init --installed"));
}

#[test]
fn tests_that_call_no_service_are_told_so_before_the_remaining_seeds() {
    for lab in [without_compose(&[]), project("services: {db: {command: sleep 1000}}", &[])] {
        let said = expect(&lab, 0, "test --seeds 6 --for 1h -- true");
        assert_has(&said.err, &["only timing is tested, because no test reaches a server"]);
    }
}

#[test]
fn a_suite_in_which_nothing_passes_does_not_use_up_its_time() {
    let said = expect(&without_compose(&[]), 1, "test --for 1h --no-reports -- false");
    assert_has(&said.out, &["These fail in every run without faults", "in 4 of 4 seeds"]);
}

#[test]
fn services_come_first_then_the_setup_then_the_application() {
    if !require("nc") {
        return;
    }
    let compose = r"
services:
  host: {command: ./serve 0.0.0.0 70 data, ports: ['7000:70']}
  test: {command: 'false'}
x-seedstorm:
  setup: [nc -d localhost 7000 >first, cp first second]
  start: ./serve 127.0.0.1 8000 second
  command: nc -d localhost 8000 | grep $$WORD
  env: {WORD: hello}
";
    let lab = project(compose, &[SERVE, ("data", "hello\n")]);
    assert_has(&exits(0, &mut once(&lab, &[])), &["services.test: this service does not run"]);
    let said = exits(2, &mut once(&lab, &["--setup", "echo no such $WORD; exit 3"]));
    assert_has(&said, &["--setup", "code 3", "no such hello"]);
    assert_has(&expect(&lab, 1, "run compose.yaml --faults none").out, &["test: false"]);
}

#[test]
fn a_service_runs_the_command_with_only_its_dependencies() {
    let compose = r"
services:
  db: {command: sleep 1000}
  broken: {image: absent, use_api_socket: true}
  web: {entrypoint: sh -ec, command: [sleep 1000], environment: {A: a, B: x}, depends_on: [db], profiles: [dev]}
";
    let lab = project(compose, &[]);
    let script = "[ $A$B = ab ]; getent hosts db; cat /tmp/made";
    exits(0, &mut once(&lab, &["--service=web", "-eB=b", "--setup=touch /tmp/made", "--", script]));
    exits(0, &mut once(&lab, &["--service=web", "--only=web", "--", "getent hosts web web-run"]));
    assert_has(&exits(2, &mut once(&lab, &["--service=wbe"])), &["--service: there is no service \"wbe\""]);
}

const WORKFLOW: &str = r#"
env: {A: outer, B: "${{ vars.NOT_SET || 'b' }}"}
jobs:
  lint: {steps: []}
  test:
    strategy: {matrix: {version: [1, 2.10], exclude: [{version: 1}]}}
    env:
      A: ${{ matrix.version }}$x
      PORT: ${{ job.services.db.ports[70] }}
      LICENCE: ${{ secrets.OUR_LICENCE }}
    services:
      db:
        image: db:${{ matrix.version }}
        env: {READY: ready}
        ports: [70/tcp]
        options: --health-cmd "test $READY" --health-interval=5s
      other:
        image: ${{ matrix.version == 1 && 'other' || '' }}
"#;

#[test]
fn a_workflow_gives_services_and_variables() {
    if !require("nc") {
        return;
    }
    let installed = ("compose.seedstorm.yaml", "services: {db: {x-seedstorm: {command: ./serve 0.0.0.0 70 serve}}}");
    let lab = without_compose(&[SERVE, installed, (".github/workflows/ci.yml", WORKFLOW)]);
    let script = "[ $A$B$LICENCE = '2.1$xbc' ]; nc -d ${DB-localhost} $PORT | grep sleep";
    let run = |job: &str| once(&lab, &["--workflow", job, "-eDB", "--", "sh", "-exc", script]);
    let said = exits(1, run("ci.yml").env("DB", ""));
    assert_has(&said, &["ci.yml:10:7: jobs.test.env.LICENCE", "-e OUR_LICENCE=VALUE"]);
    assert_has(&exits(2, run("ci.yml:tset").env("DB", "")), &["has no job \"tset\""]);
    exits(0, run(".github/workflows/ci.yml:test").envs([("OUR_LICENCE", "c"), ("DB", "localhost")]));
    lab.write("container.yml", &format!("{WORKFLOW}    container: debian\n"));
    exits(0, run("container.yml").envs([("OUR_LICENCE", "c"), ("DB", "db")]));
}

#[test]
fn a_workflow_gives_the_variables_of_the_step() {
    let workflow = r#"
jobs:
  test:
    strategy: {matrix: {db: [pg], include: [{suite: unit}, {db: pg, suite: all}]}}
    steps:
      - run: sh check --fast
        env: {A: "${{ (vars.SKIP != 'true') && format('{0}-{1}', matrix.db, matrix.suite) }}"}
"#;
    let lab = without_compose(&[("ci.yml", workflow), ("check", "[ $A$CI = pg-alltrue ]")]);
    exits(0, &mut once(&lab, &["--workflow=ci.yml", "--", "sh", "check"]));
}

#[test]
fn inherited_values_are_stored_only_if_they_are_harmless() {
    let check = "#!/bin/sh\necho $STRIPE_SK $(cat .env.test) Bearer $(cat token); exit 1";
    let lab = without_compose(&[("check", check), (".env.test", "MAIL_KEY=hush-0815"), ("token", "hush-42")]);
    let variables = [("STRIPE_SK", "hush-4711"), ("CACHE", "redis://localhost/1")];
    let said = exits(1, once(&lab, &["-eSTRIPE_SK", "-eCACHE", "--", "./check"]).envs(variables));
    assert!(!(said + &shell(&lab, "cat failures/*")).contains("hush-"));
    let file = reproducer(&lab);
    assert_has(&expect(&lab, 2, &format!("replay {file}")).err, &["the secret STRIPE_SK is missing"]);
    assert_has(&expect_with(&lab, &variables[..1], 1, &format!("replay {file}")).out, &["Replayed exactly"]);
}

#[test]
fn bad_input_is_named() {
    let lab = without_compose(&[("check", "#!/bin/sh"), ("go.mod", "")]);
    let cases: [(&[&str], &str); 9] = [
        (&[], "`seedstorm test -- go test ./...`"),
        (&["--", "pytset"], "\"pytset\" was not found; install it"),
        (&["--", "check"], "write ./check"),
        (&["--", "A=1", "true"], "pass variables with -e"),
        (&["--start=absent", "--", "true"], "--start: \"absent\" was not found"),
        (&["--setup=", "--", "true"], "--setup: expected a command"),
        (&["-eNOT_SET", "--", "true"], "the variable NOT_SET is not set"),
        (&["--env-file=absent", "--", "true"], "--env-file: the file absent does not exist"),
        (&["--", "sh", "-c", "go test"], "go cannot compile inside the simulation"),
    ];
    for (words, message) in cases {
        assert_has(&exits(2, &mut once(&lab, words)), &[message]);
    }
}

#[test]
fn reproducers_need_no_compose_file_and_have_no_secret() {
    let check = "#!/bin/sh\necho $API_TOKEN $DB_PASSWORD $1; exit 1";
    let lab = without_compose(&[("check", check), ("vars", "DB_PASSWORD=hush-4711")]);
    let said = exits(1, &mut once(&lab, &["-eAPI_TOKEN=hush-0815", "--env-file=vars", "--", "./check", "hush-4711"]));
    let (file, token) = (reproducer(&lab), [("API_TOKEN", "hush-0815")]);
    assert_has(&expect(&lab, 2, &format!("replay {file}")).err, &["the secret API_TOKEN is missing"]);
    expect_with(&lab, &token, 1, &format!("replay {file}"));
    expect_with(&lab, &token, 0, &format!("shrink {file} --jobs 1 --no-report --out failures/small.shrunk.json"));
    expect_with(&lab, &token, 1, "run failures/small.shrunk.json");
    assert!(!(said + &shell(&lab, "cat failures/*")).contains("hush-"));
}

#[test]
fn the_machine_has_the_toolchain_but_not_the_home_directory() {
    let tool = "#!/bin/sh -e\ncat ${0%/*}/../lib/data; linked; [ ! -e $OLD/.local/share ]; [ ! -e $OLD/key ]; exit 42";
    let lab = without_compose(&[
        ("home/.pyenv/bin/pyenv", "#!/bin/sh\necho $PYENV_ROOT/versions/1/bin/$2"),
        ("home/.pyenv/shims/tool", "#!/bin/sh\nexit 1"),
        ("home/.pyenv/versions/1/bin/tool", tool),
        ("home/.pyenv/versions/1/lib/data", ""),
        ("home/.local/pipx/bin/linked", "#!/bin/sh"),
        ("home/.local/share/keyring", ""),
        ("home/key", ""),
    ]);
    shell(&lab, "mkdir work home/.local/bin; ln -s ../pipx/bin/linked home/.local/bin");
    let in_home = |name: &str, mut command: Command| {
        let home = lab.path(name).display().to_string();
        command.env("PATH", format!("{home}/.pyenv/shims:{home}/.local/bin:{home}:/usr/bin:/bin"));
        exits(1, command.env("HOME", &home).env("OLD", &home).current_dir(lab.path("work")))
    };
    assert_has(&in_home("home", once(&lab, &["-eOLD", "--out=../failures", "--", "tool"])), &["code 42"]);
    shell(&lab, "mv home other");
    let said = in_home("other", lab.command(&["replay", &format!("../{}", reproducer(&lab))]));
    assert_has(&said, &["code 42", "its own PATH"]);
}

#[test]
fn an_npm_program_outside_the_project_has_its_dependencies() {
    let lab = without_compose(&[
        ("tools/node_modules/tool/cli", "#!/bin/sh -e\ncat ${0%/*}/../other/data; [ ! -e ${0%/*}/../../key ]; exit 42"),
        ("tools/node_modules/other/data", ""),
        ("tools/key", ""),
    ]);
    shell(&lab, "mkdir work tools/node_modules/.bin; ln -s ../tool/cli tools/node_modules/.bin/tool");
    let path = format!("{}:/usr/bin:/bin", lab.path("tools/node_modules/.bin").display());
    let mut command = once(&lab, &["--", "tool"]);
    assert_has(&exits(1, command.env("PATH", path).current_dir(lab.path("work"))), &["code 42"]);
}

#[test]
fn a_stated_path_starts_no_version_manager_on_the_host() {
    let lab = without_compose(&[
        ("pyenv/bin/pyenv", "#!/bin/sh\n: >$PYENV_ROOT/ran"),
        ("pyenv/shims/tool", "#!/bin/sh\nexit 42"),
    ]);
    let path = format!("-ePATH={}", lab.path("pyenv/shims").display());
    assert_has(&exits(1, &mut once(&lab, &[&path, "--", "tool"])), &["code 42"]);
    assert!(!lab.path("pyenv/ran").exists());
}

#[test]
fn secrets_in_expressions_arguments_and_outer_files_are_noticed() {
    let workflow = "jobs: {test: {strategy: {matrix: {port: [70]}}}}";
    let lab = without_compose(&[(".git/HEAD", ""), (".env", "API_TOKEN=hush-4711"), ("api/ci.yml", workflow)]);
    let url = "-eURL=pg://u:hush-0815@localhost:${{ matrix.port }}/d";
    let mut command = once(
        &lab,
        &["--workflow=ci.yml", "-ematrix.port=70", url, "--", "sh", "-c", "echo $URL $(cat ../.env); exit 1"],
    );
    let said = exits(1, command.current_dir(lab.path("api"))) + &shell(&lab, "cat api/failures/*");
    assert_has(&said, &["URL is a secret", "@localhost:70/d", "[secret:API_TOKEN]", r#""matrix.port=70""#]);
    assert!(!said.contains("hush-"), "{said}");
    let said = exits(0, &mut once(&lab, &["-eR=redis://:hush-42@localhost", "--", "true", "-a", "hush-42"]));
    assert_has(&said, &["seems to have a password"]);
}

#[test]
fn a_replay_finds_its_directory_and_keeps_the_programs_that_exist() {
    let lab = without_compose(&[
        (".asdf/bin/asdf", "#!/bin/sh\necho $ASDF_ROOT/installs/bin/$2"),
        (".asdf/shims/unnamed", "#!/bin/sh\nexit 1"),
        (".asdf/installs/bin/unnamed", "#!/bin/sh"),
        ("dotfiles/tool", "#!/bin/sh -e\nunnamed; cat tests/a.py ${1#*=}; [ ! -e ${1#*=}.key ]; echo $PATH; exit 42"),
        ("dotfiles/data", ""),
        ("dotfiles/data.key", ""),
        ("work/tests/a.py", ""),
    ]);
    shell(&lab, "mkdir bin unrelated; ln -s ../dotfiles/tool bin");
    let path = ["unrelated", "bin", ".asdf/shims"].map(|name| lab.path(name).display().to_string()).join(":");
    let file = format!("--file={}", lab.path("dotfiles/data").display());
    let mut command = once(&lab, &["-eSECRET_KEY=test", "--", "tool", &file]);
    assert_has(&exits(1, command.env("PATH", path).current_dir(lab.path("work"))), &["code 42"]);
    let file = shell(&lab, "rmdir unrelated; ls work/failures/*.reproducer.json");
    let said = exits(1, lab.command(&["replay", file.trim()]).env("PATH", "/usr/bin"));
    assert_has(&said, &["code 42", "goes without it", "/unrelated:"]);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn go_tests_are_compiled_outside_and_again_for_a_replay() {
    if !require("go") {
        return;
    }
    let source = |name: &str, file: &str| {
        let body = format!("if _, err := os.Stat({file:?}); err != nil {{ t.Fatal(err) }}");
        format!("package store\nimport (\"os\"; \"testing\")\nfunc {name}(t *testing.T) {{ {body} }}")
    };
    let lab = without_compose(&[
        ("go.mod", "module shop\ngo 1.19"),
        ("a/store/a_test.go", &source("TestA", "absent")),
        ("b/store/b_test.go", &source("TestB", "b_test.go")),
    ]);
    let words = ["--", "go", "test", "-count", "1", "./...", "-run", "A$|B$"];
    assert_has(&exits(1, &mut once(&lab, &words)), &["TestA"]);
    let file = reproducer(&lab);
    assert_has(&expect(&lab, 1, &format!("replay {file} --logs")).err, &["host --- PASS: TestB"]);

    let mut edited = lab.json(&file);
    for flag in ["-toolexec=false", "-coverpkg"] {
        edited["scenario"]["params_of"]["host"]["from_host"]["build"][2] = flag.into();
        lab.write("edited.json", &edited.to_string());
        assert_has(&expect(&lab, 2, "replay edited.json").err, &["if you trust it"]);
    }
    lab.write("a/store/a_test.go", "package store\nvar x = y");
    assert_has(&expect(&lab, 2, &format!("replay {file}")).err, &["undefined: y", "do not compile"]);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn cargo_tests_all_run_with_their_variables() {
    let test = r#"#[test] fn runs_program() {
        assert_eq!(std::env::var("CARGO_PKG_VERSION_MINOR").unwrap(), "2");
        assert!(std::path::Path::new("tests/cli.rs").exists());
        assert!(std::process::Command::new(env!("CARGO_BIN_EXE_shop")).status().unwrap().success());
    }"#;
    let lab = without_compose(&[
        ("Cargo.toml", "[workspace]\nmembers = ['shop']"),
        ("shop/Cargo.toml", "[package]\nname = 'shop'\nversion = '1.2.3'"),
        ("shop/src/main.rs", "fn main() {} #[test] fn is_broken() { panic!() }"),
        ("shop/tests/cli.rs", test),
    ]);
    let said = exits(1, once(&lab, &["--", "cargo", "test", "-p", "shop"]).env("CARGO_TARGET_DIR", "target"));
    assert_has(&said, &["is_broken", "doctests are left out"]);
    let said = expect_with(&lab, &[("CARGO_TARGET_DIR", "target")], 1, &format!("replay {} --logs", reproducer(&lab)));
    assert_has(&said.err, &["Running tests/cli.rs", "ok. 1 passed"]);
    let nextest = ["--force", "--", "cargo", "nextest", "run", "-p", "shop"];
    let said = exits(1, once(&lab, &nextest).env("CARGO_TARGET_DIR", "target"));
    assert_has(&said, &["is_broken", "each test runs in its own process"]);
}

#[test]
fn init_proposes_the_suite() {
    let files = [("pytest.ini", ""), ("alembic.ini", ""), (".github/workflows/ci.yml", WORKFLOW)];
    let lab = without_compose(&files);
    expect(&lab, 0, "init");
    let settings = ["command: pytest workflow: \".github/workflows/ci.yml:test\"", "# setup: alembic upgrade head"];
    assert_has(&lab.read("compose.seedstorm.yaml"), &settings);
    assert_has(&exits(2, &mut once(&lab, &[])), &["jobs.test.env.LICENCE"]);
    let lab = project("services: {db: {command: sleep 1000}}", &files);
    assert_has(&expect(&lab, 0, "init").out, &["command: pytest # workflow:", "test -f compose.yaml"]);
    let lab = project("services: {db: {command: sleep 1000}}", &[("pytest.ini", ""), ("e2e/api/orders.hurl", "")]);
    assert_has(&expect(&lab, 0, "init").out, &["command: pytest # command:", "hurl --test ./e2e/api/*.hurl"]);
}

#[test]
fn init_prefers_the_tests_of_python_to_those_of_its_extension() {
    let files = [("Cargo.toml", ""), ("tox.ini", "commands = trial tests"), ("pyproject.toml", "[tool.maturin]")];
    assert_has(&expect(&without_compose(&files), 0, "init").out, &["command: trial tests"]);
    assert_has(&expect(&without_compose(&files[..2]), 0, "init").out, &["command: cargo test"]);
}

#[test]
fn init_proposes_postgres_for_an_image_with_extensions() {
    if require("/usr/lib/postgresql") {
        let workflow = "jobs: {test: {services: {db: {image: 'postgis/postgis:16-3.4'}}}}";
        let lab = without_compose(&[(".github/workflows/ci.yml", workflow)]);
        assert_has(&expect(&lab, 0, "init --installed").out, &["command: sh postgres.seedstorm.sh"]);
    }
}

#[test]
fn init_accepts_a_workflow() {
    let workflow =
        "jobs: {test: {env: {A: '${{ matrix.a }}'}, services: {cache: {image: redis}, web: {image: nginx}}}}";
    let lab = without_compose(&[(".github/workflows/ci.yml", workflow)]);
    assert_has(&expect(&lab, 2, "init .github/workflows/ci.yml:tset").err, &["has no job \"tset\""]);
    assert_has(&expect(&lab, 0, "init .github/workflows/ci.yml --installed").err, &["web keeps its image"]);
    assert_has(&lab.read("compose.seedstorm.yaml"), &[".github/workflows/ci.yml:test", "command: redis-server"]);
}
