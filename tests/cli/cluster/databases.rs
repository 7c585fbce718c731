//! `cluster --sql`, on Debian's PostgreSQL and MariaDB.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use serde_json::json;

use super::{assert_says, run};
use crate::lab::{ProgramOutput, Sandbox};
use crate::require::require;

const ANOMALY: &str =
    "--ports 5432 --isolation read-committed --promise repeatable-read --seeds 1 --from 1 --no-reports";
const PASSWORD: &str = "c0rrect-h@rse";
/// Gives the user `app` that password and a database, and admits `tls` only with TLS.
const ACCOUNTS: &str = r#"psql -h /tmp -U postgres -c "CREATE USER app PASSWORD 'c0rrect-h@rse'" -c 'CREATE DATABASE shop OWNER app'
printf 'host all app all scram-sha-256\nhostssl all tls all trust\n' > data/pg_hba.conf
kill -HUP "$(head -1 data/postmaster.pid)""#;

const MARIADB: &str = r#"options="--no-defaults --datadir=$PWD/data --innodb-log-file-size=4M --innodb-buffer-pool-size=8M"
if [ ! -d data ]; then
    mariadb-install-db $options --skip-test-db --skip-name-resolve
    printf '%s\n' 'CREATE DATABASE shop;' "GRANT ALL ON shop.* TO app@localhost IDENTIFIED BY 'c0rrect-h@rse';" > accounts.sql
    sync
fi
exec mariadbd $options --socket=/tmp/socket --init-file=$PWD/accounts.sql"#;

/// A directory with the example, and a Procfile with this line.
fn with_postgres(line: &str) -> Option<Sandbox> {
    let lab = Sandbox::new();
    lab.write("postgres.sh", include_str!("../../../examples/databases/postgres.sh"));
    fs::set_permissions(lab.path("postgres.sh"), fs::Permissions::from_mode(0o755)).unwrap();
    lab.write("Procfile", line);
    require("/usr/lib/postgresql").then_some(lab)
}

fn cluster(lab: &Sandbox, options: &str, more: &[&str]) -> ProgramOutput {
    run(lab, &format!("cluster --jobs 1 --set workload.ops=120 --set run_for=4s --no-shrink {options}"), more)
}

#[test]
fn an_anomaly_has_its_transactions_and_their_sql() {
    let Some(lab) = with_postgres("db: ./postgres.sh 5432") else { return };
    let said = cluster(&lab, &format!("{ANOMALY} --sql postgres --recheck-every 0"), &[]);
    let (promise, begin) =
        ("repeatable-read, checked as snapshot-isolation", "-> db: BEGIN ISOLATION LEVEL READ COMMITTED");
    assert_says(&said, 1, &["VIOLATED: isolation", "G-single", " on db, from ", "to it (rw)", promise, begin]);
}

/// A directory in which PostgreSQL has had an anomaly. Its results are in `results.json`.
pub(crate) fn with_reported_anomaly() -> Option<Sandbox> {
    let lab = with_postgres("db: ./postgres.sh 5432")?;
    let options = ANOMALY.replace("--no-reports", "--report gate.html --results results.json");
    assert_says(&cluster(&lab, &format!("{options} --sql postgres --recheck-every 0"), &[]), 1, &["G-single"]);
    Some(lab)
}

/// Runs each script in a `psql` of its own, on an empty database, with one step in each second of virtual time. Returns
/// the lines that each has printed, and then those of the whole table.
pub(crate) fn run_scripts(lab: &Sandbox, scripts: &[String]) -> Vec<Vec<String>> {
    let mut shell = "PATH=$PATH:$(echo /usr/lib/postgresql/*/bin)\n./postgres.sh 5432 > /dev/null 2>&1 &\n".to_owned();
    shell += "until pg_isready -q -h 127.0.0.1; do sleep 1; done\n";
    shell += "sql() { psql -qAt -h 127.0.0.1 -U postgres 2>&1 | grep -v ^NOTICE | sed \"s/^/script $1: /\"; }\n";
    for (number, script) in scripts.iter().enumerate() {
        lab.write(&format!("{number}.sql"), script);
        let (mut feed, mut now) = (format!("sleep 0.{number}"), 0);
        for (line, text) in (1..).zip(script.lines()) {
            let step = text.split_once("-- step ").map_or(now, |(_, step)| step.parse().unwrap());
            feed += &format!("; sleep {}; sed -n {line}p {number}.sql", step - now);
            now = step;
        }
        shell += &format!("({feed}) | sql {number} &\nsessions=\"$sessions $!\"\n");
    }
    shell += &format!("wait $sessions\necho 'SELECT v FROM seedstorm_lists' | sql {}\nwait\n", scripts.len());
    lab.write("scripts.sh", &shell);
    let scenario = json!({
        "seedstorm": 1, "protocol": "program", "nodes": { "db": 1 }, "run_for": "60s", "checks": ["clean_boot"],
        "params": { "command": "sh scripts.sh", "containers": true, "project": ".", "user": "1000" },
    });
    lab.write("scripts.json", &scenario.to_string());
    let said = run(lab, "run scripts.json --logs", &[]);
    assert_says(&said, 0, &[]);
    let lines_of = |number: usize| {
        let lines = said.err.lines().filter_map(|line| line.split_once(&format!("script {number}: ")));
        lines.map(|(_, text)| text.to_owned()).collect()
    };
    (0..=scripts.len()).map(lines_of).collect()
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_run_with_a_password_repeats_and_does_not_store_it() {
    let Some(lab) = with_postgres("db: ./postgres.sh 5432") else { return };
    lab.write("accounts.sh", ACCOUNTS);
    let said = cluster(&lab, ANOMALY, &["--sql", "postgres://app:c0rrect-h%40rse@/shop", "--setup", "sh accounts.sh"]);
    assert_says(&said, 1, &["VIOLATED: isolation", "1 seed re-run: identical"]);
    let file = "failures/Procfile-program-isolation-1.reproducer.json";
    assert!(![lab.read(file), said.out, said.err].concat().contains("c0rrect"));
    assert_says(&run(&lab, "replay", &[file]), 2, &["SEEDSTORM_PASSWORD"]);
}

#[test]
fn options_that_do_not_fit_transactions_are_refused() {
    let lab = Sandbox::new();
    lab.write("Procfile", "db: true");
    let sql = ["--put", "INSERT INTO kv VALUES ('{key}', '{value}')", "--get", "SELECT v FROM kv WHERE k = '{key}'"];
    for (options, why) in [
        (&sql[..], "this is SQL; use `--sql postgres`"),
        (&["--sql", "postgres", "--put", "a", "--get", "b"], "cannot be used with"),
        (&["--sql", "oracle"], "expected `postgres`, `mysql`, or a URL"),
        (&["--sql", "postgres", "--promise", "durable"], "no isolation level"),
        (&["--put", "a {key} {value}", "--get", "b {key}", "--promise", "serializable"], "needs --sql"),
    ] {
        assert_says(&run(&lab, "cluster --ports 5432", options), 2, &[why]);
    }
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_refused_login_names_its_cause() {
    let Some(lab) = with_postgres("db: ./postgres.sh 5432") else { return };
    lab.write("accounts.sh", ACCOUNTS);
    for (url, cause) in [
        ("postgres://app:wr0ng-word@/shop", "password authentication failed"),
        ("postgres://app@/shop", "it asks for a password"),
        ("postgres://app:c0rrect-h@rse@/none", "the database is missing"),
        ("postgres://tls@/shop", "without TLS"),
    ] {
        assert_says(
            &cluster(&lab, "--ports 5432", &["--sql", url, "--setup", "sh accounts.sh"]),
            2,
            &["--sql:", cause],
        );
    }
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_lost_commit_is_called_that_at_every_level() {
    let Some(lab) = with_postgres("db: ./postgres.sh 5432 -c synchronous_commit=off") else { return };
    let said = cluster(&lab, "--ports 5432 --sql postgres --isolation read-committed --seeds 5 --no-reports", &[]);
    assert_says(&said, 1, &["VIOLATED: durable", "a committed transaction is lost", "SIGKILL to db"]);
    assert!(!said.out.contains("VIOLATED: isolation"), "{}", said.out);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_database_that_stays_read_only_after_a_restart_has_not_recovered() {
    let Some(lab) = with_postgres("db: sh start.sh") else { return };
    lab.write("start.sh", "[ -d data ] && set -- -c default_transaction_read_only=on\nexec ./postgres.sh 5432 \"$@\"");
    let said = cluster(&lab, "--ports 5432 --sql postgres --seeds 1 --from 2 --no-reports --recheck-every 0", &[]);
    assert_says(&said, 3, &["VIOLATED: convergence", "first wrong step the system has not recovered"]);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_standby_that_refuses_the_level_gets_a_note() {
    let Some(lab) = with_postgres(include_str!("../../../examples/databases/Procfile.standby")) else { return };
    let said = cluster(&lab, "--ports 5432,5433 --sql postgres --failover none --seeds 3", &[]);
    assert_says(&said, 0, &["HOLDS", "standby gets no transactions while it refuses their isolation level"]);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn mariadb_is_serializable_but_its_repeatable_read_has_no_snapshots() {
    if !require("/usr/sbin/mariadbd") {
        return;
    }
    let lab = Sandbox::new();
    lab.write("db.sh", MARIADB);
    lab.write("Procfile", "db: sh db.sh");
    let at = |level: &str| {
        let line = format!(
            "cluster --ports 3306 --sql mysql://app@/shop --isolation {level} --seeds 2 --no-shrink --no-reports"
        );
        let words: Vec<&str> = line.split(' ').collect();
        ProgramOutput::of(&lab.command(&words).env("MYSQL_PWD", PASSWORD).output().unwrap())
    };
    assert_says(&at("serializable"), 0, &["HOLDS", "in another process: identical"]);
    assert_says(&at("repeatable-read"), 1, &["VIOLATED: isolation", "G-single"]);
}
