//! `init` proposes commands, and checks the set-up.

use super::{assert_has, expect, project};
use crate::require::require;

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn it_proposes_commands_for_postgres_redis_and_a_dockerfile() {
    if !require("/usr/lib/postgresql") || !require("/usr/bin/redis-server") {
        return;
    }
    let compose = r"
services:
  db:
    image: postgres:15-alpine
    environment: {POSTGRES_USER: shop, POSTGRES_PASSWORD: secret, POSTGRES_DB: orders}
    volumes: ['./schema.sql:/docker-entrypoint-initdb.d/schema.sql']
    healthcheck: {test: pg_isready -U shop, interval: 1s}
  cache: {image: redis:7, command: --save ''}
  test:
    build: {context: tests, target: ci}
    depends_on: {db: {condition: service_healthy}}
";
    let files = [
        ("schema.sql", "CREATE TABLE orders (id int)"),
        (
            "tests/Dockerfile",
            "FROM debian AS base\nCMD [\"sh\", \"-e\", \"check\"]\nFROM base AS ci\nFROM base\nCMD false\n",
        ),
        (
            "tests/check",
            "psql -h db -U shop orders -c 'INSERT INTO orders VALUES (1)'; redis-cli -h cache ping | grep PONG",
        ),
    ];
    let said = expect(&project(compose, &files), 0, "init --installed");
    assert_has(
        &said.out,
        &["Wrote compose.seedstorm.yaml", "command: sh postgres.seedstorm.sh", "passed test: sh -e check"],
    );
}

#[test]
fn it_reports_all_problems_at_once_and_overwrites_nothing() {
    let compose = r"
services:
  proxy: {image: nginx}
  api: {image: api, command: no-such-program, use_api_socket: true}
  test: {command: ./missing, healthcheck: {test: [CMD, absent]}}
";
    let lab = project(compose, &[]);
    let problems = [
        "3:11: services.proxy.image",
        "4:21: services.api.command",
        "api.use_api_socket",
        "5:10: services.test.command",
    ];
    assert_has(&expect(&lab, 2, "init").err, &problems);
    lab.write("compose.seedstorm.yaml", "# mine\nservices: {}");
    assert_has(&expect(&lab, 2, "init").out, &["exists already", "installed: true"]);
    assert_eq!(lab.read("compose.seedstorm.yaml"), "# mine\nservices: {}");
    assert_has(&expect(&lab, 2, "init nowhere").err, &["nowhere"]);
}

#[test]
fn it_shows_a_test_that_fails_without_faults() {
    let lab = project("services: {test: {command: sh -c 'echo 1 failed; exit 1'}}", &[]);
    assert_has(&expect(&lab, 1, "init").out, &["last output 1 failed", "It fails without any fault"]);
    assert_eq!(lab.files(), ["compose.yaml"]);
}

const WORKFLOW: &str = "jobs:
  test:
    services:
      db:
        image: mysql:8
        env: {MYSQL_DATABASE: shop, MYSQL_USER: clerk, MYSQL_PASSWORD: it's, MYSQL_ROOT_PASSWORD: top}
        ports: ['3306:3306']
";

#[test]
#[ignore = "it creates a database of MariaDB twice"]
fn it_proposes_mariadb_for_the_service_of_a_workflow() {
    if require("/usr/sbin/mariadbd") {
        let lab = crate::lab::Sandbox::new();
        std::fs::create_dir_all(lab.path(".github/workflows")).unwrap();
        lab.write(".github/workflows/ci.yml", WORKFLOW);
        let check = "mariadb -h127.0.0.1 -uclerk \"-pit's\" shop -e 'CREATE TABLE a (b int)'
                     mariadb -h127.0.0.1 -uroot -ptop -e 'DROP TABLE shop.a'";
        lab.write("check", check);
        assert_has(&expect(&lab, 0, "init --installed").out, &["command: bash mariadb.seedstorm.sh"]);
        expect(&lab, 0, "test --seed 0 --recheck-every 0 -- sh -e check");
    }
}

#[test]
fn a_build_context_above_the_project_keeps_its_path_on_the_host() {
    let compose = "services: {test: {build: .., x-seedstorm: {command: sh -c bin/tool}}}";
    let lab = project("", &[("tests/compose.yaml", compose), ("bin/tool", "")]);
    std::os::unix::fs::symlink("/bin/sh", lab.path("bin/interpreter")).unwrap();
    lab.write("bin/tool", &format!("#!{}\n", lab.path("bin/interpreter").display()));
    expect(&lab, 0, "run tests/compose.yaml --faults none");
}

#[test]
fn failures_before_the_tests_say_what_to_do() {
    let lab = project("", &[("setup", "#!/bin/sh\nprintf '\\033[31mno table\\033[0m'; exit 1")]);
    assert_has(&expect(&lab, 2, "test --no-compose --start true -- true").err, &["must stay in the foreground"]);
    assert_has(&expect(&lab, 2, "test --no-compose --setup ./setup -- true").err, &["last output: no table"]);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn it_proposes_stand_ins_for_a_built_database_and_a_compiled_program() {
    if require("/usr/lib/postgresql") {
        let compose = "services:
  db: {build: db, healthcheck: {test: pg_isready -h db, interval: 1s}}
  test: {build: ., depends_on: {db: {condition: service_healthy}}}";
        let database =
            "FROM postgres:15@sha256:00\r\nENV LANG=de \\\r\n# who\n POSTGRES_USER=shop\r\nENV POSTGRES_DB orders
COPY --chown=1 *.sql /docker-entrypoint-initdb.d/\nCOPY tuning.conf /etc/";
        let files = [
            ("db/Dockerfile", database),
            ("db/schema.sql", "CREATE TABLE orders (id int)"),
            ("Dockerfile", "FROM scratch\nENTRYPOINT [\"/check-orders\"]"),
            ("bin/check-orders", "#!/bin/sh\npsql -h db -U shop orders -c 'INSERT INTO orders VALUES (1)'"),
        ];
        let said = expect(&project(compose, &files), 0, "init --installed");
        assert_has(&said.out, &["tuning.conf, which is left out", "./bin/check-orders", "passed test:"]);
        assert_has(&expect(&project(compose, &files[..3]), 2, "init --installed").out, &["only in the image"]);
    }
}

#[test]
fn it_proposes_a_test_command_or_asks_for_one() {
    let lab = project("services: {idle: {command: sleep 999}}", &[]);
    assert_has(&expect(&lab, 0, "init").out, &["test -f compose.yaml -- YOUR_TEST_COMMAND"]);
    let lab = project("", &[("go.mod", ""), ("api/Makefile", "test:\n\tdocker compose up"), ("api/a_test.go", "")]);
    assert_has(&expect(&lab, 0, "init api").out, &["command: go test ./..."]);
}
