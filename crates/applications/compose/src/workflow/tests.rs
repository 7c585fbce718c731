//! Tests of what a job's command and services get. The expected values follow GitHub's documentation.

use std::rc::Rc;

use super::{Job, Request, read};
use crate::report::Report;
use crate::secrets::Collector;
use seedstorm_yaml::tree::Variables;

/// Reads the only job of a workflow. `given` has the values of `-e`, and then `--` and the command, if any.
fn load(workflow: &str, given: &str) -> (Job, Report) {
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("ci.yml"), workflow).unwrap();
    std::fs::write(directory.path().join("Makefile"), "test:\n\t.venv/bin/python -m unittest").unwrap();
    let (assignments, command) = given.split_once("-- ").unwrap_or((given, ""));
    let pairs = assignments.split_whitespace().filter_map(|it| it.split_once('='));
    let named: Variables = pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    let environment = Variables::from([("LICENCE".to_owned(), "hush-4711".to_owned())]);
    let words = shlex::split(command).unwrap();
    let request = Request { named: &named, environment: &environment, command: Some((&words, directory.path())) };
    let report = Report::new(&Rc::new(Collector::new(&environment)));
    (read((directory.path(), "ci.yml"), &request, &report).unwrap().unwrap(), report)
}

/// The value of the variable `GOT`, or else the first error with its line.
fn got(workflow: &str, given: &str) -> String {
    let (job, report) = load(workflow, given);
    match report.errors.take().first() {
        Some(error) => format!("line {}: {}", error.place.line, error.message),
        None => job.variables.get("GOT").cloned().unwrap_or_else(|| "unset".to_owned()),
    }
}

fn evaluated(expression: &str) -> String {
    got(&format!("jobs:\n test:\n  env:\n   GOT: |-\n    ${{{{ {expression} }}}}"), "")
}

#[test]
fn operators_have_precedence_and_convert_their_operands() {
    for (expression, expected) in [
        ("(runner.os == 'linux') && 'a' || 'b'", "a"),
        ("true || false && false", "true"),
        ("(true || false) && false", "false"),
        ("'false' && '0' && 'set'", "set"),
        ("0 || -0 || null || '' || 'none'", "none"),
        ("!'' && !!'a'", "true"),
        ("1 < 2 == true", "true"),
        ("'10' > 9 && '10' < '9' && 'a' <= 'A' && 2 >= ' 0x2 '", "true"),
        ("null == 0 && '' == false && null == '' && '1' == true", "true"),
        ("'true' == true || 'a' < 1 || 'a' >= 1", "false"),
        ("vars.ABSENT != 'true' && github.event.absent.deeper == ''", "true"),
        ("secrets.ABSENT", ""),
        ("'it''s }} here'", "it's }} here"),
        ("RUNNER['OS']", "Linux"),
        ("format('{0} {1} {2} {3}', 0xff, -2.99e-2, 1.0, 1e20)", "255 -0.0299 1 1E+20"),
    ] {
        assert_eq!(evaluated(expression), expected, "{expression}");
    }
}

#[test]
fn functions_and_filters_work() {
    for (expression, expected) in [
        ("contains('Hello', 'ELL') && startsWith(15.1, 15) && ENDSWITH('ab', 'B')", "true"),
        ("contains(fromJSON('[\"ab\", 1]'), 'a')", "false"),
        ("contains(fromJSON('[\"ab\", 1]'), '1')", "true"),
        ("format('{{{1}}}{0}', 'a', null == 0)", "{true}a"),
        (r#"join(fromJSON('[{"a": 1}, {"b": 2}, {"a": "x"}]').*.a, ', ')"#, "1, x"),
        ("join(fromJSON('[[1, 2], [3]]')[*][0])", "1,3"),
        ("toJSON(fromJSON('[true]'))", "[\n  true\n]"),
        ("case(false, 'a', success(), 'b', fromJSON('{'))", "b"),
        ("fromJSON(needs.plan.outputs.json).absent || hashFiles('*')", ""),
    ] {
        assert_eq!(evaluated(expression), expected, "{expression}");
    }
}

#[test]
fn a_secret_is_compared_by_its_value_but_stays_a_placeholder() {
    let expression =
        "secrets.licence == 'hush-4711' && endsWith(secrets.LICENCE, 11) && format('a{0}', secrets.LICENCE)";
    assert_eq!(evaluated(expression), "a[secret:LICENCE]");
    assert!(evaluated("fromJSON(secrets.LICENCE)").contains("the parts of a secret would be stored"));
}

#[test]
fn a_bad_expression_is_refused_with_its_line() {
    let doubled = format!("{}'{}'{}", "format('{0}{0}', ".repeat(40), "a".repeat(9000), ")".repeat(40));
    for (expression, expected) in [
        ("1 || ".repeat(5000) + "1", "at most 21000 characters"),
        ("(".repeat(9000), "at most 50 levels"),
        ("!".repeat(9000), "at most 50 levels"),
        ("env[".repeat(60), "at most 50 levels"),
        (doubled, "more than 64 MiB"),
        ("(1".to_owned(), "expected `)` at the end"),
        ("1 + é".to_owned(), "expected an operator at `+ é`"),
        ("\"a\"".to_owned(), "a string in single quotes"),
        ("'a".to_owned(), "expected a closing '"),
        ("matirx.os".to_owned(), "there is no context `matirx`"),
        ("lower('A')".to_owned(), "there is no function `lower`"),
        ("contains('A')".to_owned(), "expected 2 as the number of arguments"),
        ("format('{1}', 1)".to_owned(), "an argument for each {N}"),
        ("case(false, 1, false, 2)".to_owned(), "expected a default"),
    ] {
        let error = evaluated(&expression);
        assert!(error.starts_with("line 4: ") && error.contains(expected), "{error}");
    }
    assert_eq!(evaluated(&("0||".repeat(6000) + "1")), "1");
}

fn with_matrix(matrix: &str, given: &str) -> String {
    let variables = "{GOT: '${{ matrix.b }} ${{ matrix.a.n || matrix.a }} ${{ matrix.c }}'}";
    got(&format!("jobs:\n test:\n  env: {variables}\n  strategy:\n   matrix: {matrix}"), given)
}

#[test]
fn a_matrix_has_the_combinations_that_github_makes() {
    let included = "{b: [1, 2], include: [{c: all}, {b: 1, c: later}, {b: 3}, {b: 3, a: own}]}";
    for (matrix, given, expected) in [
        (included, "", "1  later"),
        (included, "matrix.b=2", "2  all"),
        (included, "matrix.b=3", "3  "),
        (included, "matrix.a=own", "3 own "),
        (included, "matrix.b=9", "9  all"),
        ("{include: [{b: 1}, {b: 2, c: x}]}", "", "1  "),
        ("{include: [{b: 1}, {b: 2, c: x}]}", "matrix.b=2", "2  x"),
        ("{b: [1, 2], a: [x, y], exclude: [{b: 1, a: x}]}", "", "1 y "),
        ("{b: [1], exclude: [{b: 1}], include: [{b: 1, c: back}]}", "", "1  back"),
        ("{a: [{n: x, m: 1}, {n: y}], exclude: [{a: {m: 1}}]}", "", " y "),
        ("{b: [3.10], a: ['3.10'], c: [false]}", "", "3.1 3.10 false"),
        ("{b: \"${{ fromJSON('[7, 8]') }}\"}", "", "7  "),
        ("${{ fromJSON(needs.plan.outputs.all) }}", r#"needs.plan.outputs.all={"b":[5]}"#, "5  "),
        ("${{ fromJSON(needs.plan.outputs.all) }}", "matrix.c=x", "  x"),
    ] {
        assert_eq!(with_matrix(matrix, given), expected, "{matrix} with {given}");
    }
}

#[test]
fn inputs_keep_their_types() {
    let workflow = "
on: {workflow_call: {inputs: {a: {type: boolean, default: false}, b: {type: string, default: 'false'}}}}
jobs: {test: {env: {GOT: \"${{ inputs.a && 'a' || '-' }}${{ inputs.b && 'b' }}\"}}}";
    assert_eq!(got(workflow, ""), "-b");
    assert_eq!(got(workflow, "inputs.a=false inputs.b=false"), "-b");
    assert_eq!(got(workflow, "inputs.a=true"), "ab");
}

#[test]
fn the_command_gets_the_variables_of_its_step() {
    let workflow = "
jobs:
  test:
    env: {GOT: job, OUTER: '!'}
    steps:
      - {run: pip install pytest, env: {GOT: install}}
      - {run: go build ./..., env: {GOT: build}}
      - {run: go test -race ./..., env: {GOT: 'go${{ env.OUTER }}'}}
      - {run: uv run python -m pytest --cov, if: runner.os == 'Windows', env: {GOT: windows}}
      - {run: uv run python -m pytest --cov, env: {GOT: linux}}
      - {run: 'cd api && .venv/bin/pytest slow/ 2>&1', env: {GOT: slow}}
      - {run: npm run test, env: {GOT: npm}}
      - {run: make lint, env: {GOT: '${{ broken( }}'}}";
    for (given, expected) in [
        ("-- pytest -x", "linux"),
        ("-- sh -c 'cd api; python3 -m pytest slow/ | tee log'", "slow"),
        ("-- go test ./store", "go!"),
        ("-- npm test", "npm"),
        ("-- make test", "job"),
        ("GOT=mine -- npm test", "mine"),
    ] {
        assert_eq!(got(workflow, given), expected, "{given}");
    }
}

#[test]
fn a_step_may_run_the_command_through_a_task_whose_file_names_it() {
    let workflow = "
jobs:
  test:
    steps:
      - {run: make lint, env: {GOT: lint}}
      - {run: make check-format, env: {GOT: format}}
      - {run: npm test, env: {GOT: npm}}
      - {run: make -j2 test, env: {GOT: make}}";
    assert_eq!([got(workflow, "-- python3 -m unittest"), got(workflow, "-- pytest")], ["make", "unset"]);
}

#[test]
fn githubs_default_variables_are_set_unless_the_workflow_sets_them() {
    let variables = load("{name: Checks, jobs: {test: {}}}", "github.sha=ab12 github.token=x").0.variables;
    let names = ["GITHUB_ACTIONS", "GITHUB_WORKFLOW", "GITHUB_JOB", "GITHUB_SHA", "RUNNER_OS"];
    assert_eq!(names.map(|name| &*variables[name]), ["true", "Checks", "test", "ab12", "Linux"]);
    assert!(variables.contains_key("GITHUB_WORKSPACE") && !variables.contains_key("GITHUB_TOKEN"));
    assert_eq!(load("jobs: {test: {}}", "").0.variables["CI"], "true");
    assert_eq!(load("jobs: {test: {env: {CI: ''}}}", "").0.variables["CI"], "");
}

#[test]
fn the_commit_is_fixed_and_its_properties_agree() {
    let commit = |named| {
        let variables = load("jobs: {test: {env: {GOT: '${{ github.ref_name }}'}}}", named).0.variables;
        assert_eq!(variables["GOT"], variables["GITHUB_REF_NAME"]);
        assert!(
            variables["GITHUB_SHA"].len() == 40 && variables["GITHUB_SHA"].bytes().all(|it| it.is_ascii_hexdigit())
        );
        let names = ["REF", "REF_NAME", "REF_TYPE", "REPOSITORY", "REPOSITORY_OWNER"];
        names.map(|name| &*variables[&format!("GITHUB_{name}")]).join(" ")
    };
    for (named, expected) in [
        ("", "refs/heads/seedstorm seedstorm branch seedstorm/project seedstorm"),
        ("github.ref=refs/tags/v1 github.repository=ann/shop", "refs/tags/v1 v1 tag ann/shop ann"),
        ("github.ref_name=fix/a github.repository_owner=ann", "refs/heads/fix/a fix/a branch ann/project ann"),
        ("GITHUB_REF=refs/pull/7/merge", "refs/pull/7/merge 7/merge branch seedstorm/project seedstorm"),
    ] {
        assert_eq!(commit(named), expected);
    }
}

#[test]
fn a_missing_value_is_empty_and_has_a_note() {
    let workflow = "
jobs:
  test:
    container: ${{ matrix.container }}
    services:
      absent: {image: '${{ matrix.image }}', credentials: {password: '${{ secrets.REGISTRY }}'}}
      db: {image: db, ports: \"${{ fromJSON('[70]') }}\", env: {PASSWORD: '${{ secrets.DB }}'}}
    env: {GOT: '${{ job.services.db.ports[70] }}'}";
    let (job, report) = load(workflow, "");
    assert!(!job.has_container && job.compose.get("services").unwrap().get("absent").is_none());
    assert_eq!(job.variables["GOT"], "70");
    let notes: Vec<String> = report.warnings.take().into_iter().map(|note| note.message).collect();
    let expected = [
        "matrix.image has no value here, so it is empty; pass one with `-e matrix.image=VALUE`",
        "secrets.DB has no value here, so it is empty; pass one with `-e DB=VALUE`",
    ];
    assert_eq!(notes, expected);
}
