//! `init`: proposes the settings for a Compose file, and checks the set-up in a run without faults.

mod services;

use std::collections::BTreeMap;
use std::io::Write;
use std::path::{Path, PathBuf};

use seedstorm_application::settings::FaultLevel;
use seedstorm_application::spec::PROTOCOL;
use seedstorm_application::stored::set_fault_level;
use seedstorm_application::trial::take_passed_trial;
use seedstorm_base::rng::Seed;
use seedstorm_campaign::campaign::Job;
use seedstorm_campaign::formats::placed;
use seedstorm_campaign::runner::{RunOptions, Runner, runner_for};
use seedstorm_cli::options::added::Command;
use seedstorm_cli::options::only::OnlyArgs;
use seedstorm_cli::options::scenario_files::note_origin;
use seedstorm_cli::pipeline::run_request::RunRequest;
use seedstorm_cli::report::run::verdict;
use seedstorm_cli::report::terminal::visible;
use seedstorm_cli::terminal::console::Console;
use seedstorm_cli::terminal::error::{CliError, ErrorLocation};
use seedstorm_cli::terminal::exit::Exit;
use seedstorm_cli::terminal::shell::{command, quote};
use seedstorm_compose as compose;
use seedstorm_compose::{MARIADB_SCRIPT, POSTGRES_SCRIPT, Proposal, SETTINGS_FILE, Suite, Translation, propose_suite};
use seedstorm_kernel::scenario::{Document, ScenarioError};
use seedstorm_model::orchestrator::AssertionKind;
use serde_json::Map;

use crate::project::load_compose_only;

/// {programs} Set up a test for a Compose file, and check that the application runs without faults
///
/// If none of the images can be pulled or built, seedstorm proposes programs that are installed on this machine
/// instead. It writes these settings to a file next to the Compose file, such as compose.seedstorm.yaml, which only
/// seedstorm reads. If the project has a test suite, it also proposes the settings for `seedstorm test`, even
/// without a Compose file. It never overwrites a file.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Compose file, a directory that contains one, or a GitHub workflow as FILE or FILE:JOB
    #[arg(value_name = "PATH", default_value = ".")]
    path: PathBuf,
    /// Propose programs that are installed on this machine instead of the images. A service for which none is known
    /// keeps its image
    #[arg(long)]
    installed: bool,
    #[command(flatten)]
    only: OnlyArgs,
}

impl Command for Args {
    fn execute(&self, runners: &[&dyn Runner], console: &mut Console) -> Result<Exit, CliError> {
        execute(self, runners, console)
    }
}

fn execute(args: &Args, runners: &[&dyn Runner], console: &mut Console) -> Result<Exit, CliError> {
    let runner = runners.iter().find(|runner| runner.name() == PROTOCOL);
    let runner = *runner.ok_or_else(|| {
        CliError::input("init needs a build of seedstorm that runs unmodified binaries (x86-64 Linux)")
    })?;
    if let Some((directory, jobs)) = compose::named_workflow(&args.path) {
        translate_job(&directory, &jobs[0], &[])?;
        return propose_without_compose(&directory, &jobs, args.installed, console);
    }
    let procfile = if args.path.is_dir() { args.path.join("Procfile") } else { args.path.clone() };
    let has_procfile = procfile.is_file() && compose::is_procfile(&procfile);
    if has_procfile {
        let name = quote(&procfile.strip_prefix(".").unwrap_or(&procfile).to_string_lossy());
        let line = visible(&command(&format!("cluster {name}"))).into_owned();
        console.print(&format!(
            "If the Procfile starts the nodes of a replicated store, test that with:\n\n    {line}\n\n"
        ));
    }
    let file = match compose_file(&args.path) {
        _ if has_procfile && args.path.is_file() => return Ok(Exit::Holds),
        Ok(file) => file,
        Err(_) if has_procfile && propose_suite(&args.path, None).is_empty() => return Ok(Exit::Holds),
        Err(missing) if propose_suite(&args.path, None).is_empty() => return Err(missing),
        Err(_) => {
            return propose_without_compose(&args.path, &compose::workflow_jobs(&args.path), args.installed, console);
        }
    };
    let (document, translation) = load_compose_only(&file, &args.only.services)?;
    let keeps_images = !args.installed && has_usable_image(&Job { runner, document }, &translation, console);
    let suite = suite_settings(&translation);
    let mut errors = Vec::new();
    if !keeps_images {
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        let heading = format!("seedstorm merges this file into {}", visible(&name));
        errors = propose((&compose::own_file(&file), &heading), &translation, &suite, console)?;
    } else if !suite.is_empty() {
        // If the file were written now, `init --installed` could not write it later.
        let lines: String = suite.lines().map(|line| format!("    {}\n", visible(line))).collect();
        let own = compose::own_file(&file).display().to_string();
        console.print(&format!("You can add this to {}:\n\n    x-seedstorm:\n{lines}\n", visible(&own)));
    }
    let (mut document, translation) = load_compose_only(&file, &args.only.services)?;
    note_origin(&document, console);
    if args.installed {
        note_kept_images(&translation, console);
    }
    errors.extend(translation.errors.iter().map(|error| placed(error.clone(), None)));
    errors.extend(translation.errors.is_empty().then(|| runner_for(&[runner], &document).err()).flatten());
    let with_faults = document.clone();
    set_fault_level(&mut document, FaultLevel::None);
    let job = Job { runner, document };
    errors.extend(job.all_missing());
    if !errors.is_empty() {
        errors.sort_by_key(|error| (error.file.clone(), error.place));
        return Err(errors.into());
    }
    check(&job, &with_faults, &args.only, suite_arguments(&translation), console)
}

fn note_kept_images(translation: &Translation, console: &mut Console) {
    for name in &translation.with_image {
        console.print_note(&format!(
            "{name} keeps its image; to run an installed program, give it `x-seedstorm: {{command: …}}`"
        ));
    }
}

/// What `test` needs after the name of the file, if the project has a suite.
fn suite_arguments(translation: &Translation) -> Option<String> {
    if suite_settings(translation).is_empty() {
        return states_suite(translation).then(String::new);
    }
    let directory = &translation.project.directory;
    let line = compose::test_command(directory)?;
    if directory == Path::new(".") {
        return Some(format!(" -- {line}"));
    }
    Some(format!(" -- sh -c {}", quote(&format!("cd {} && {line}", quote(&directory.to_string_lossy())))))
}

fn states_suite(translation: &Translation) -> bool {
    ["command", "service"].iter().any(|key| translation.project.settings.get(key).is_some())
}

/// The lines for `x-seedstorm` that run the project's suite, unless it has a test already.
fn suite_settings(translation: &Translation) -> String {
    let Translation { scenario, project, running, .. } = translation;
    let has_test = |name: &String| ["test", "tests"].iter().any(|key| !scenario["params_of"][name][key].is_null());
    if states_suite(translation) || running.iter().any(has_test) {
        return String::new();
    }
    propose_suite(&project.directory, Some(project))
}

/// Translates the services of the job `FILE:JOB`, with these files merged into them.
fn translate_job(directory: &Path, job: &str, files: &[PathBuf]) -> Result<Translation, Vec<ScenarioError>> {
    let suite = Suite {
        command: vec!["true".to_owned()],
        workflow: Some(job.to_owned()),
        stored_in: Some(directory.to_owned()),
        ..Suite::default()
    };
    match suite.translate(files, &Map::new(), &BTreeMap::new()) {
        Ok((translation, _)) => Ok(translation),
        Err(errors) => Err(errors.into_iter().map(|error| placed(error, None)).collect()),
    }
}

/// Proposes the suite of a directory, with the services of the first of these jobs, if any.
fn propose_without_compose(
    directory: &Path,
    jobs: &[String],
    is_installed: bool,
    console: &mut Console,
) -> Result<Exit, CliError> {
    let suite = compose::propose_suite_with_jobs(directory, None, jobs);
    // The usual file would add the services of the job to those of a Compose file.
    let name = if compose::file_in(directory).is_some() { "workflow.seedstorm.yaml" } else { SETTINGS_FILE };
    let file = directory.strip_prefix(".").unwrap_or(directory).join(name);
    let target = (&*file, "The settings of `seedstorm test`");
    if let Some(job) = jobs.first().filter(|_| is_installed) {
        let errors = match translate_job(directory, job, &[]) {
            Ok(translation) => propose(target, &translation, &suite, console)?,
            Err(errors) => {
                write_settings(target, &suite, "", console)?;
                console.print_note(&format!("no programs are proposed, because the job {job} has errors"));
                errors
            }
        };
        errors.iter().for_each(|error| console.print_note(&error.to_string()));
        if let Ok(translation) = translate_job(directory, job, std::slice::from_ref(&file)) {
            note_kept_images(&translation, console);
        }
    } else {
        write_settings(target, &suite, "", console)?;
    }
    let has_command = compose::test_command(directory).is_some() || compose::server_suite(directory).is_some();
    let rest = if has_command { "" } else { " -- YOUR_TEST_COMMAND" };
    let words = format!("test -f {}{rest}", quote(&file.to_string_lossy()));
    console.print(&format!("Now run the tests:\n    {}\n", visible(&command(&words))));
    Ok(Exit::Holds)
}

/// Writes a file with this heading. `suite` has further lines for the `x-seedstorm` of `text`.
fn write_settings(
    (file, heading): (&Path, &str),
    suite: &str,
    text: &str,
    console: &mut Console,
) -> Result<(), CliError> {
    let text = match (suite, text) {
        ("", "") => return Ok(()),
        ("", _) => text.to_owned(),
        _ => format!("x-seedstorm:\n{suite}{}", text.trim_start_matches("x-seedstorm:\n")),
    };
    let is_new = write_new(file, &format!("# {heading}.\n{text}"))?;
    let what = if is_new { "Wrote {}:" } else { "{} exists already. You can add this to it:" };
    let lines: String = text.lines().map(|line| format!("    {}\n", visible(line))).collect();
    console.print(&format!("{}\n\n{lines}\n", what.replace("{}", &visible(&file.to_string_lossy()))));
    Ok(())
}

/// Whether at least one service gets its image. If none does, a note gives the first reason.
fn has_usable_image(job: &Job<'_>, translation: &Translation, console: &mut Console) -> bool {
    let missing = job.all_missing();
    let mut first = None;
    for name in &translation.with_image {
        let keys = ["image", "build"].map(|key| format!("services.{name}.{key}"));
        let Some(error) = missing.iter().find(|error| keys.contains(&error.path)) else { return true };
        first.get_or_insert(error);
    }
    if let Some(error) = first {
        console.print_note(&format!("{error}; looking for installed programs instead"));
    }
    false
}

fn compose_file(path: &Path) -> Result<PathBuf, CliError> {
    let file = if path.is_dir() { compose::file_in(path) } else { compose::files_of(path).into_iter().next() };
    let names = compose::FILE_NAMES.join(", ");
    let new = command("new --help");
    let missing = || format!("{}: there is no Compose file ({names}); for a scenario, see `{new}`", path.display());
    file.map(|file| file.strip_prefix(".").unwrap_or(&file).to_owned()).ok_or_else(|| CliError::input(missing()))
}

/// The directory of PostgreSQL's programs if the start script would not find it, or an error if there is none.
fn find_postgres() -> Result<Option<PathBuf>, &'static str> {
    let entries = |directory: &str| std::fs::read_dir(directory).into_iter().flatten().flatten();
    let of_red_hat = entries("/usr").filter(|entry| entry.file_name().to_string_lossy().starts_with("pgsql-"));
    let usual = entries("/usr/lib/postgresql").chain(of_red_hat).map(|entry| entry.path().join("bin"));
    let has_initdb = |directory: &PathBuf| directory.join("initdb").is_file();
    if usual.chain(["/usr/bin", "/usr/local/bin"].map(PathBuf::from)).any(|it| has_initdb(&it)) {
        return Ok(None);
    }
    let found = std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()).find(has_initdb);
    found.map(Some).ok_or("PostgreSQL's initdb is not installed; install the server")
}

/// Writes what can be proposed. Returns the problems that only this step can see.
fn propose(
    (file, heading): (&Path, &str),
    translation: &Translation,
    suite: &str,
    console: &mut Console,
) -> Result<Vec<ScenarioError>, CliError> {
    let services = Proposal::of(translation, &[]).postgres;
    let postgres = if services.is_empty() { Ok(None) } else { find_postgres() };
    let project = std::path::absolute(&translation.project.directory).unwrap_or_default();
    let active = std::env::var_os("VIRTUAL_ENV").map(|it| Path::new(&it).join("bin"));
    let active = active.map(|it| it.strip_prefix(project).unwrap_or(&it).to_owned());
    let programs: Vec<PathBuf> = active.into_iter().chain(postgres.clone().unwrap_or_default()).collect();
    let Proposal { text, has_mariadb, .. } = Proposal::of(translation, &programs);
    write_settings((file, heading), suite, &text, console)?;
    for ((name, text), is_needed) in [(POSTGRES_SCRIPT, !services.is_empty()), (MARIADB_SCRIPT, has_mariadb)] {
        let script = file.with_file_name(name);
        if is_needed && write_new(&script, text)? {
            console.print(&format!("Wrote {}, which creates the database.\n\n", visible(&script.to_string_lossy())));
        }
    }
    let at_image = |name: &String, why: &str| translation.project.places.error(&format!("services.{name}.image"), why);
    Ok(services.iter().filter_map(|name| Some(placed(at_image(name, postgres.as_ref().err()?), None))).collect())
}

/// Returns whether the file is new. Otherwise it is left as it is.
fn write_new(path: &Path, text: &str) -> Result<bool, CliError> {
    match std::fs::File::create_new(path).and_then(|mut file| file.write_all(text.as_bytes())) {
        Err(error) if error.kind() == std::io::ErrorKind::AlreadyExists => Ok(false),
        written => written.map(|()| true).map_err(|error| CliError::unwritable(path, &error)),
    }
}

fn check(
    job: &Job<'_>,
    with_faults: &Document,
    only: &OnlyArgs,
    suite: Option<String>,
    console: &mut Console,
) -> Result<Exit, CliError> {
    let (scenario, plan) = job.prepare(Seed(0))?;
    let placed = |error: CliError| match error.origin {
        ErrorLocation::Scenario(error) => job.document.add_place(*error).into(),
        _ => error,
    };
    let request = RunRequest { runner: job.runner, scenario: &scenario, plan: &plan };
    let trial = take_passed_trial();
    if trial.as_ref().is_some_and(|trial| trial.has_silent_boot)
        && let Ok(mut scenario) = with_faults.resolve(Seed(0))
    {
        // Faults need a further trial run, which would cost the next command a boot. That command reports its errors.
        let _ = job.runner.complete(&mut scenario, with_faults.value());
    }
    let outcome = match trial {
        Some(trial) => trial.outcome.clone(),
        None => request.run(RunOptions::default()).map_err(placed)?.outcome,
    };
    let verdict = verdict::run_verdict(&scenario.expect, &outcome);
    console.print(&services::text(&scenario, &outcome, console.format()));
    console.print(&verdict::text_in((job.runner, &scenario), &verdict, &outcome, None, console.format()));
    let file = quote(job.document.file().unwrap_or_default()) + &only.suffix();
    let mut suggest =
        |what: &str, words: &str| console.print(&format!("\n{what}:\n    {}\n", visible(&command(words))));
    let (what, words) = match outcome.violation {
        Some(_) => ("It fails without any fault. The logs show why", format!("run {file} --faults none --logs")),
        None if suite.is_some() => ("Now run the tests", format!("test -f {file}{}", suite.unwrap_or_default())),
        None if outcome.assertions.is_empty() && outcome.by_operation.is_empty() => {
            suggest("No test was found. If you have a suite, run it", &format!("test -f {file} -- YOUR_TEST_COMMAND"));
            ("Otherwise this page shows how to add a test", "guide programs/tests".to_owned())
        }
        None if outcome.assertions.values().any(|it| it.kind == AssertionKind::Test) => {
            suggest("Tests that tolerate errors can run under random faults", &format!("gate {file}"));
            ("Now run the tests, and break each call once", format!("test -f {file}"))
        }
        None => ("Now run it under faults", format!("gate {file}")),
    };
    suggest(what, &words);
    Ok(Exit::from(&verdict))
}
