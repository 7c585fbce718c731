//! Proposes the settings for `seedstorm test` from the files of a project.

use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::model::Project;
use crate::proposal::scalar;
use crate::words::quote;
use crate::workflow;
use crate::working_tree::{entries, text};

/// A file, a text in that file, and the command that they suggest. The first match counts.
type Rules = [(&'static str, &'static str, &'static str)];

const COMPILED_TESTS: &Rules = &[
    ("go.mod", "", "go test ./..."),
    ("Cargo.toml", "[workspace]", "cargo test --workspace"),
    ("Cargo.toml", "", "cargo test"),
    ("mvnw", "", "./mvnw test"),
    ("pom.xml", "", "mvn test"),
    ("gradlew", "", "./gradlew --offline --no-daemon test"),
];
/// The tools that build an extension of Python in Rust. Such a project, as Synapse is, has most of its tests in Python.
const EXTENSION_BUILDERS: [&str; 3] = ["maturin", "setuptools-rust", "setuptools_rust"];
const TESTS: &Rules = &[
    ("pytest.ini", "", "pytest"),
    ("conftest.py", "", "pytest"),
    ("tests/conftest.py", "", "pytest"),
    ("pyproject.toml", "pytest", "pytest"),
    ("setup.cfg", "pytest", "pytest"),
    ("tox.ini", "pytest", "pytest"),
    ("requirements.txt", "pytest", "pytest"),
    ("manage.py", "django", "python3 manage.py test"),
    ("tox.ini", "/trial", "trial tests"),
    ("tox.ini", " trial ", "trial tests"),
    (".rspec", "", "bundle exec rspec"),
    ("phpunit.xml", "", "vendor/bin/phpunit"),
    ("phpunit.xml.dist", "", "vendor/bin/phpunit"),
    ("phpunit.dist.xml", "", "vendor/bin/phpunit"),
];
const SCRIPTS: &Rules = &[("pnpm-lock.yaml", "", "pnpm test"), ("yarn.lock", "", "yarn test")];

const SETUPS: &Rules = &[
    ("alembic.ini", "", "alembic upgrade head"),
    ("prisma/schema.prisma", "", "npx prisma migrate deploy"),
    ("package.json", "\"migrate\":", "npm run migrate"),
    ("package.json", "\"db:migrate\":", "npm run db:migrate"),
    ("bin/rails", "", "bin/rails db:prepare"),
    ("manage.py", "django", "python3 manage.py migrate"),
];
const STARTS: &Rules =
    &[("package.json", "\"start\":", "npm start"), ("manage.py", "django", "python3 manage.py runserver --noreload")];

/// The ends of the names of files that belong to a suite which reaches a server, and the commands that run it.
const SERVER_SUITES: [(&str, &str); 6] = [
    ("playwright.config.ts", "npx playwright test --config FILE"),
    ("playwright.config.js", "npx playwright test --config FILE"),
    ("playwright.config.mjs", "npx playwright test --config FILE"),
    ("bruno.json", "cd DIRECTORY && npx bru run"),
    (".hurl", "hurl --test DIRECTORY/*.hurl"),
    ("postman_collection.json", "npx newman run FILE"),
];
/// How many levels of directories are searched for these, and how many directories of each level.
const SEARCHED_LEVELS: usize = 4;
const MOST_DIRECTORIES: usize = 500;

fn read(file: &Path) -> Option<String> {
    crate::paths::read(file.is_file().then_some(file)?, &Default::default()).ok()
}

fn first_match(directory: &Path, rules: &Rules) -> Option<&'static str> {
    let matches = |file: &str, part: &str| read(&directory.join(file)).is_some_and(|content| content.contains(part));
    rules.iter().find(|(file, part, _)| matches(file, part)).map(|(.., command)| *command)
}

/// The command that probably runs the tests of the project in a directory.
#[must_use]
pub fn test_command(directory: &Path) -> Option<&'static str> {
    let package = read(&directory.join("package.json")).unwrap_or_default();
    let package: Value = seedstorm_base::json::parse(&package).unwrap_or_default();
    let has_script = package["scripts"]["test"].as_str().is_some_and(|script| !script.contains("no test specified"));
    let files = [entries(directory), entries(&directory.join("tests"))].concat();
    let has_python_tests = files.iter().any(|file| {
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        name.starts_with("test_") && name.ends_with(".py")
    });
    let is_in_module =
        || std::path::absolute(directory).is_ok_and(|it| it.ancestors().any(|above| above.join("go.mod").is_file()));
    let has_go_tests = files.iter().any(|file| file.to_string_lossy().ends_with("_test.go")) && is_in_module();
    let python_project = read(&directory.join("pyproject.toml")).unwrap_or_default();
    let is_extension = EXTENSION_BUILDERS.iter().any(|name| python_project.contains(name));
    let in_order = if is_extension { [TESTS, COMPILED_TESTS] } else { [COMPILED_TESTS, TESTS] };
    in_order
        .into_iter()
        .find_map(|rules| first_match(directory, rules))
        .or(has_script.then(|| first_match(directory, SCRIPTS).unwrap_or("npm test")))
        .or(has_python_tests.then_some("pytest"))
        .or(has_go_tests.then_some("go test ./..."))
        .or_else(|| first_match(directory, &[("Makefile", "test:", "make test")]))
}

/// The command of the suite nearest to a directory that sends real requests. Its calls can be broken.
#[must_use]
pub fn server_suite(directory: &Path) -> Option<String> {
    let is_own = |path: &PathBuf| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        !name.starts_with('.') && !["node_modules", "target", "vendor", "venv"].contains(&&*name)
    };
    let mut level = entries(directory);
    for _ in 0..SEARCHED_LEVELS {
        level.retain(is_own);
        for (file, (end, command)) in SERVER_SUITES.iter().flat_map(|rule| level.iter().map(move |file| (file, rule))) {
            if file.to_string_lossy().ends_with(end) && file.is_file() {
                let file = Path::new(".").join(file.strip_prefix(directory).ok()?);
                let is_at_top = file.parent() == Some(Path::new("."));
                let (name, path) =
                    if command.contains("FILE") { ("FILE", &*file) } else { ("DIRECTORY", file.parent()?) };
                let command = if is_at_top { command.trim_start_matches("cd DIRECTORY && ") } else { command };
                let line = command.replace(name, &quote(&text(path)));
                return Some(if command.contains(['&', '*']) { format!("sh -c {}", quote(&line)) } else { line });
            }
        }
        level = level.iter().filter(|it| it.is_dir()).take(MOST_DIRECTORIES).flat_map(|it| entries(it)).collect();
    }
    None
}

/// `FILE:JOB` for each job of a project's workflows that has services.
#[must_use]
pub fn workflow_jobs(directory: &Path) -> Vec<String> {
    let mut references = Vec::new();
    for file in entries(&directory.join(workflow::DIRECTORY)).iter().filter(|file| file.is_file()) {
        for job in workflow::jobs_with_services(file).unwrap_or_default() {
            references.push(format!("{}:{job}", text(file.strip_prefix(directory).unwrap_or(file))));
        }
    }
    references
}

/// If a path is `FILE` or `FILE:JOB` of a workflow: the directory of its project, and `FILE:JOB` from there for each
/// job that it may mean. There is at least one.
#[must_use]
pub fn named_workflow(path: &Path) -> Option<(PathBuf, Vec<String>)> {
    let reference = text(path);
    let (name, job) = reference.rsplit_once(':').filter(|_| !path.exists()).unwrap_or((&reference, ""));
    let file = workflow::locate(Path::new("."), name);
    let with_services = workflow::jobs_with_services(file.is_file().then_some(&file)?)?;
    let parent = file.parent()?;
    let directory = if parent.ends_with(workflow::DIRECTORY) { parent.parent()?.parent()? } else { parent };
    let name = text(file.strip_prefix(directory).ok()?);
    let references = match job {
        "" if with_services.is_empty() => vec![name],
        "" => with_services.iter().map(|job| format!("{name}:{job}")).collect(),
        _ => vec![format!("{name}:{job}")],
    };
    Some((Path::new(".").join(directory).components().collect(), references))
}

/// The lines for `x-seedstorm` with which `seedstorm test` runs the suite in a directory. What may not be needed is a
/// comment. The text is empty if there is nothing to propose.
#[must_use]
pub fn propose_suite(directory: &Path, project: Option<&Project>) -> String {
    propose_suite_with_jobs(directory, project, &workflow_jobs(directory))
}

/// As [`propose_suite`], with these jobs in place of those of all workflows. The first one is proposed.
#[must_use]
pub fn propose_suite_with_jobs(directory: &Path, project: Option<&Project>, jobs: &[String]) -> String {
    let mut lines = test_command(directory).map(|command| format!("  command: {command}\n")).unwrap_or_default();
    if let Some(command) = server_suite(directory) {
        let (start, remark) = if lines.is_empty() { ("", "") } else { ("# ", " # If those tests reach no server.") };
        lines += &format!("  {start}command: {}{remark}\n", scalar(&command));
    }
    let mut has_services = project.is_some();
    if lines.is_empty() && has_services {
        return lines;
    }
    for reference in jobs {
        lines += &format!("  {}workflow: {}\n", if has_services { "# " } else { "" }, scalar(reference));
        has_services = true;
    }
    if lines.is_empty() {
        return lines;
    }
    if let Some((name, _)) = project.and_then(|it| it.services.iter().find(|(_, service)| service.build.is_some())) {
        lines += &format!("  # service: {} # If the tests run in its container.\n", scalar(name));
    }
    if let Some(command) = first_match(directory, SETUPS) {
        lines += &format!("  # setup: {command} # If the tests do not create their tables.\n");
    }
    if let Some(command) = first_match(directory, STARTS) {
        lines += &format!("  # start: {command} # If the tests need the running application.\n");
    }
    lines
}
