//! Tests of the public API. `tests/oracle.rs` compares valid projects with Docker Compose itself.

use std::path::{Path, PathBuf};

use seedstorm_base::time::Span;
use seedstorm_yaml as yaml;
use serde_json::json;

use crate::*;

/// Writes files to a directory, and loads those whose names start with `compose`.
fn load_texts(files: &[(&str, &str)], options: &Options) -> Result<Project, Vec<Error>> {
    let directory = tempfile::tempdir().unwrap();
    for (name, text) in files {
        std::fs::write(directory.path().join(name), text).unwrap();
    }
    let names = files.iter().filter(|(name, _)| name.starts_with("compose"));
    load(&names.map(|(name, _)| directory.path().join(name)).collect::<Vec<_>>(), options)
}

fn sample_path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/files").join(name)
}

fn sample(names: &[&str]) -> Project {
    let environment = [("FROM_PROCESS", "process"), ("EMPTY", "")].map(|(a, b)| (a.to_owned(), b.to_owned())).into();
    let files: Vec<_> = names.iter().map(|name| sample_path(name)).collect();
    load(&files, &Options { environment, ..Options::default() }).unwrap()
}

/// Formats an error as `file:line key: message`, without the directory.
fn brief(error: &Error) -> String {
    let file = error.place.file.rsplit('/').next().unwrap();
    format!("{file}:{} {}: {}", error.place.line, error.key, error.message)
}

#[track_caller]
fn assert_starts(found: &[Error], expected: &[&str]) {
    let found: Vec<String> = found.iter().map(brief).collect();
    let agrees = found.len() == expected.len() && found.iter().zip(expected).all(|(a, b)| a.starts_with(b));
    assert!(agrees, "expected {expected:#?}, found {found:#?}");
}

#[track_caller]
fn assert_errors(files: &[(&str, &str)], expected: &[&str]) {
    assert_starts(&load_texts(files, &Options::default()).unwrap_err(), expected);
}

#[test]
fn yaml_has_core_types_merges_and_places() {
    let text = "a: &a {x: 1, y: no}\nb:\n  <<: *a\n  x: [0x10, 1e3, ~, '1', !!str 2, True, 010, -3, nan]\n";
    let (value, places) = yaml::parse("f", text).unwrap();
    assert_eq!(value["b"], json!({"x": [16, 1000.0, null, "1", "2", true, 10, -3, "nan"], "y": "no"}));
    assert_eq!(places.error("b.x[1].below", "m").to_string(), "f:4:13: b.x[1].below: m");
    assert_eq!(places.error("missing", "m").to_string(), "f: missing: m");
    assert_eq!(Places::default().error("", "m").to_string(), "m");
    assert_eq!(yaml::parse("f", "\u{feff}# nothing\r\n").unwrap().0, json!(null));
}

#[test]
fn brackets_and_quotes_need_no_indentation() {
    let text = "a:\n  text: |\n    x: [\n    y\n  b: &b [ # ]\nit's, \"]\",\n  ]\n  c: 'one\ntwo'\n";
    let (value, places) = yaml::parse("f", text).unwrap();
    assert_eq!(value["a"], json!({"text": "x: [\ny\n", "b": ["it's", "]"], "c": "one two"}));
    assert_eq!(places.of("a.b[1]").unwrap().to_string(), "f:6:7");
}

#[test]
fn bad_yaml_is_refused_at_its_line() {
    for (text, expected) in [
        ("a:\n  b: 1\n  b: 2", "f:3 a.b: duplicate key, first on line 2"),
        ("a: 1\n---\nb: 2", "f:3 : expected one document"),
        ("a: 1\nb: *c", "f:2 b: invalid YAML"),
        ("a: [1,\nb: 2\nc: 3\n", "f:2 a: invalid YAML"),
        ("a: &a [*a]", "f:1 a[0]: an alias cannot"),
        ("a:\n  <<: 1", "f:2 a.<<: expected a mapping"),
        ("a: {{b}}", "f:1 a: expected a string as the key"),
        ("a: .inf", "f:1 a: expected a finite number"),
        ("a: 99999999999999999999", "f:1 a: expected a finite number"),
        ("a: !ref b", "f:1 a: the tag !ref"),
        ("a: !reset b", "f:1 a: !reset and !override"),
        ("a: 1\n\0b: 2", "f:2 : expected text in UTF-8"),
    ] {
        assert_starts(&[yaml::parse("f", text).unwrap_err()], &[expected]);
    }
}

#[test]
fn yaml_has_limits() {
    let chain = |count, width| -> String {
        let line = |n: usize| format!("a{}: &a{0} [{}]\n", n + 1, format!("*a{n},").repeat(width));
        format!("a0: &a0 x\n{}", (0..count).map(line).collect::<String>())
    };
    for (text, expected) in [
        (chain(12, 9), "64 MiB"),
        (format!("a: &a {}\nb: [{}]", "x".repeat(100_000), "*a,".repeat(1000)), "64 MiB"),
        (chain(100, 1), "64 levels"),
        ("[".repeat(100_000), "64 levels"),
        ("- ".repeat(100_000), "64 levels"),
        (format!("{{{}: 1}}", "k".repeat(2000)), "1024 bytes"),
        ("#".repeat(5 << 20), "4 MiB"),
    ] {
        let error = yaml::parse("f", &text).unwrap_err();
        assert!(error.message.contains(expected), "{error}");
    }
}

#[test]
fn files_merge() {
    let project = sample(&["merging/compose.yaml", "merging/compose.override.yaml"]);
    let (db, api) = (&project.services["db"], &project.services["api"]);
    assert_eq!((project.name.as_str(), project.services.len()), ("merged", 2));
    assert_eq!(json!([db.command, db.entrypoint, db.user]), json!([["serve", "--port", "2"], null, null]));
    assert_eq!(json!([db.environment, api.environment]), json!([{"A": "1", "B": "two", "D": "4"}, {"B": "2"}]));
    let command = ["/bin/sh", "-c", "ping -q"].map(str::to_owned).into();
    let (interval, timeout) = (Span::secs(90), Span::ms(1500));
    let check = seedstorm_application::settings::DockerHealthcheck {
        command,
        interval,
        timeout,
        retries: 5,
        ..Default::default()
    };
    assert_eq!(db.healthcheck, Some(Healthcheck::Stated(check)));
    assert_eq!(json!(db.ulimits), json!({"memlock": [-1, -1], "nofile": [30, 30]}));
    let mounts: Vec<_> = db.mounts.iter().map(|it| format!("{:?} {} {}", it.source, it.target, it.read_only)).collect();
    let expected = [
        r#"Volume(Some("data")) /data false"#,
        r#"Bind("../other") /sql false"#,
        "Volume(None) /scratch false",
        r#"Bind("~/cache") /cache false"#,
        "Tmpfs /run false",
        "Tmpfs /tmp true",
        r#"Text("process") /run/secrets/token true"#,
    ];
    assert_eq!(mounts[..7], expected);
    assert_starts(&[project.places.error(&db.mounts[1].key, "")], &["compose.override.yaml:9 services.db.volumes[1]"]);
    assert_eq!(
        json!([api.restart, api.replicas, api.build.as_ref().map(|it| &it.context), api.links]),
        json!(["on-failure:3", 2, "api", {"database": "db"}])
    );
    assert_eq!(api.depends_on["db"], Dependency { condition: Condition::Started, is_required: true });
}

#[test]
fn paths_start_from_the_file_that_names_them() {
    let project = sample(&["extends/compose.yaml"]);
    let (first, second) = (&project.services["first"], &project.services["second"]);
    assert_eq!(
        json!([first.build.as_ref().map(|it| &it.context), second.environment, second.command]),
        json!(["lib/src", {"ID": "2", "ROLE": "node"}, null])
    );
    assert_eq!(first.mounts[0].source, Source::Bind("lib/conf".to_owned()));
    assert!(
        first.healthcheck.as_ref().is_some_and(Healthcheck::has_command)
            && second.healthcheck == Some(Healthcheck::Disabled)
    );
    let project = sample(&["include/compose.yaml"]);
    let store = &project.services["store"];
    assert_eq!(json!([store.image, store.environment]), json!(["store:outer", {"SIZE": "3", "PROJECT": "include"}]));
    assert_eq!(store.mounts[0].source, Source::Bind("store/conf".to_owned()));
    assert_eq!(project.services["queue"].mounts[0].source, Source::Bind("spool".to_owned()));
}

#[test]
fn variables_are_substituted_before_typing() {
    let project = sample(&["variables/compose.yaml"]);
    let app = &project.services["app"];
    assert!(app.read_only && app.replicas == 2 && !app.environment.contains_key("REMOVED"));
    let values =
        ["DEFAULTS", "ALTERNATIVES", "NESTED", "CHAINED", "NUMBER", "EARLIER", "LINES"].map(|it| &app.environment[it]);
    assert_eq!(values, ["a b c  value", "   d e", "value/value", "value-process", "1.10", "a b#c!", "one\ntwo"]);
    assert_starts(
        &project.warnings,
        &["compose.yaml:14 services.app.environment.UNSET: the variable UNSET is not set"],
    );
}

#[test]
fn settings_merge_deeply_and_keep_their_types() {
    let first = "x-seedstorm:\n  a: {list: [1], n: $N, text: '$N'}\nservices: {s: {image: s, x-seedstorm: {l: [1]}}}";
    let second = "x-seedstorm:\n  a:\n    list: [2]\nservices: {s: {x-seedstorm: {l: [3]}}}";
    let files = [("compose.yaml", first), ("compose2.yaml", second), (".env", "\u{feff}# old line ending\rN=5\r\n")];
    let project = load_texts(&files, &Options::default()).unwrap();
    assert_eq!(project.settings, json!({"a": {"list": [2], "n": 5, "text": "5"}}));
    assert_eq!(project.services["s"].settings, json!({"l": [3]}));
    assert_starts(&[project.places.error("x-seedstorm.a.list[0]", "")], &["compose2.yaml:3 "]);
}

#[test]
fn profiles_activate_services() {
    let text = "services: {a: {image: a}, b: {image: b, profiles: [x]}, c: {image: c, profiles: [y]}}";
    let active = |variables: &str, profiles: &[&str]| {
        let profiles = profiles.iter().map(|&name| name.to_owned()).collect();
        let options = Options { profiles, ..Options::default() };
        let services = load_texts(&[("compose.yaml", text), (".env", variables)], &options).unwrap().services;
        services.into_iter().filter(|(_, service)| service.is_active).map(|(name, _)| name).collect::<String>()
    };
    assert_eq!([active("", &[]), active("", &["*"])], ["a", "abc"]);
    assert_eq!([active("COMPOSE_PROFILES=z,x", &[]), active("COMPOSE_PROFILES=x", &["y"])], ["ab", "ac"]);
}

#[test]
fn unsupported_keys_are_listed_and_ignored_ones_are_not() {
    let text = "services:\n a:\n  image: a\n  ports: [80]\n  ipc: host\n  pre_stop: [command: x]\n  post_start: []\n  \
                volumes: [./docker.sock:/s]\n  secrets: [s]\nsecrets: {s: {external: true}}";
    let project = load_texts(&[("compose.yaml", text)], &Options::default()).unwrap();
    let expected = [
        "compose.yaml:8 services.a.volumes[0]: Docker's socket",
        "compose.yaml:6 services.a.pre_stop: `pre_stop` is not supported",
    ];
    assert_starts(&project.services["a"].unsupported, &expected);
    assert!(project.services["a"].mounts.is_empty());
}

#[test]
fn all_errors_of_a_service_are_reported_at_once() {
    let cases = [
        ("comand: x", "comand: unknown key; did you mean \"command\"?"),
        ("init: maybe", "init: expected true or false, found \"maybe\""),
        ("read_only: ${FLAG:?why}", "read_only: the variable FLAG needs a value (why)"),
        ("hostname: ${A", "hostname: expected ${NAME}"),
        ("user: [a]", "user: expected a string, found a list"),
        ("command: sh -c 'x", "command: expected a closing quote"),
        ("restart: sometimes", "restart: expected one of"),
        ("scale: -1", "scale: expected an integer from 0"),
        ("stop_grace_period: 10", "stop_grace_period: expected a duration"),
        ("healthcheck: {test: [curl]}", "healthcheck.test[0]: expected one of CMD"),
        ("environment: [A: b]", "environment[0]: expected NAME=value"),
        ("env_file: none.env", "env_file[0]: the file "),
        ("depends_on: [dv]", "depends_on.dv: there is no service \"dv\"; did you mean \"db\"?"),
        ("links: [db]", "links[0]: the service \"db\" is not active"),
        ("volumes: [data:/data]", "volumes[0]: \"data\" is not declared"),
        ("networks: [back]", "networks.back: \"back\" is not declared"),
        ("secrets: [key]", "secrets[0]: \"key\" is not declared"),
        ("ulimits: {nofile: {soft: 1}}", "ulimits.nofile: expected the key `hard`"),
        ("extra_hosts: [name]", "extra_hosts[0]: expected NAME=ADDRESS"),
    ];
    let mut text = "services:\n db: {image: db, profiles: [p]}\n a:\n  image: a\n".to_owned();
    let mut expected = Vec::new();
    for (index, (line, error)) in cases.iter().enumerate() {
        text += &format!("  {line}\n");
        expected.push(format!("compose.yaml:{} services.a.{error}", index + 5));
    }
    assert_errors(&[("compose.yaml", &text)], &expected.iter().map(String::as_str).collect::<Vec<_>>());
}

#[test]
fn bad_projects_are_refused() {
    for (text, expected) in [
        ("", "0 : expected a Compose file"),
        ("- a", "1 : expected a mapping"),
        ("servces: {}", "1 servces: unknown key; did you mean \"services\"?"),
        ("services:\n a:", "2 services.a: expected the key `command`, `image` or `build`"),
        ("services:\n a b: {image: a}", "2 services.a b: expected a service name"),
        (
            "services:\n a: {image: a, links: [b]}\n b: {image: b, links: [a]}",
            "3 services.b.depends_on.a: dependency cycle: a -> b -> a",
        ),
        ("services:\n a: {extends: a}", "2 services.a.extends: these refer to each other"),
        ("services:\n a: {extends: b}", "2 services.a.extends: there is no service \"b\""),
        ("services:\n a: {extends: {service: b, file: no}}", "2 services.a.extends.file: the file "),
        ("include:\n - compose.yaml", "2 include[0]: these refer to each other"),
        ("include:\n - oci://registry/project", "2 include[0]: remote files"),
    ] {
        assert_errors(&[("compose.yaml", text)], &[&format!("compose.yaml:{expected}")]);
    }
    assert!(load(&[], &Options::default()).is_err() && load(&[sample_path("none")], &Options::default()).is_err());
    let files = [("compose.yaml", "services: {}"), (".env", "A='1\n2'\nnot valid\nB=\"open\n")];
    assert_errors(&files, &[".env:3 : expected NAME=value", ".env:4 B: expected a closing quote"]);
}

#[test]
fn projects_have_limits() {
    let message = |files: &[(&str, &str)]| load_texts(files, &Options::default()).unwrap_err()[0].message.clone();
    let doubling = format!("A=x\n{}", "A=$A$A\n".repeat(100));
    assert!(message(&[("compose.yaml", "services: {}"), (".env", &doubling)]).contains("64 MiB"));
    let nested = format!("name: {}{}", "${A:-".repeat(1000), "}".repeat(1000));
    assert!(message(&[("compose.yaml", &nested)]).contains("nested variables"));
    let chain: String = (0..50).map(|n| format!(" s{n}: {{extends: s{}}}\n", n + 1)).collect();
    assert!(message(&[("compose.yaml", &format!("services:\n{chain}"))]).contains("at most 32"));
    let file = |n: usize| (format!("f{n}"), format!("include: [f{0}, f{0}, f{0}]", n + 1));
    let tree: Vec<_> = (0..25).map(file).collect();
    let mut files = vec![("compose.yaml", "include: [f0]"), ("f25", "services: {}")];
    files.extend(tree.iter().map(|(name, text)| (name.as_str(), text.as_str())));
    assert!(message(&files).contains("64 MiB"));
}

#[test]
fn mutated_files_never_panic() {
    let names = ["merging/compose.yaml", "syntax/compose.yaml", "variables/compose.yaml", "variables/app.env"];
    let samples = names.map(|name| std::fs::read_to_string(sample_path(name)).unwrap());
    let pieces: Vec<&str> =
        "$ ${ } { [ ] : - \" ' \\ \n \r \t # &a *a << ! !reset é | > --- ? ~ , = . extends:".split(' ').collect();
    let mut state = 1_u64;
    let mut below = |bound: usize| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (state >> 33) as usize % bound
    };
    for round in 0..600 {
        let mut chars: Vec<char> = samples[round % 4].chars().collect();
        for _ in 0..=below(3) {
            let start = below(chars.len());
            let end = (start + below(6)).min(chars.len());
            chars.splice(start..end, pieces[below(pieces.len())].chars());
        }
        let text: String = chars.into_iter().collect();
        let _ = yaml::parse("f", &text);
        let _ = load_texts(&[("compose.yaml", &text), ("app.env", &text)], &Options::default());
        let _ = load_texts(&[("compose.yaml", "name: a"), (".env", &text)], &Options::default());
    }
}
