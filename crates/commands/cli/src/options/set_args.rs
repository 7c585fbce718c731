//! `--set`: changes settings of a scenario for one command.

use std::path::Path;

use seedstorm_campaign::formats::PROJECTS;
use seedstorm_campaign::runner::PROGRAM;
use serde_json::Value;

use crate::settings::{self, Changes, Crashes, KnownPaths, PlainFault, PlainScenario};
use crate::terminal::shell::{command, quote};
use seedstorm_base::rng::Seed;
use seedstorm_campaign::runner::{Runner, prepare, runner_for};
use seedstorm_campaign::shipped;
use seedstorm_kernel::scenario::{Document, ScenarioError};
use seedstorm_model::fault::FaultKind;

#[derive(Debug, Default, clap::Args)]
pub struct SetArgs {
    /// Change a setting, such as nodes=3 or {built-in:params.pre_vote=false, one of the times interval=50ms (between
    /// heartbeats), timeout=300ms and}{own:params.NAME=VALUE, the time} repair=2s (after a crash), or one of the faults
    /// crashes=10 and partitions=10 (per minute), loss=5% and delay=20ms; 0 turns a fault off; can be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = Assignment::parse)]
    pub(crate) set: Vec<Assignment>,
}

/// How many seeds a command runs.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Runs {
    One,
    Many,
}

/// The option that gives every run each of its kinds of fault.
pub(crate) const AT_LEAST_ONCE: &str = "--set faults.at_least_once=true";

/// One `NAME=VALUE`.
#[derive(Clone, Debug)]
pub(crate) struct Assignment {
    pub(crate) text: String,
    pub(crate) name: String,
    pub(crate) value: Value,
}

impl Assignment {
    fn parse(text: &str) -> Result<Self, String> {
        let (name, value) = text.split_once('=').ok_or("expected a setting and its value, such as loss=5%")?;
        Ok(Self { text: text.to_owned(), name: name.trim().to_owned(), value: settings::parse_value(value)? })
    }
}

fn refusal(why: &str) -> ScenarioError {
    ScenarioError::new("", format!("--set {why}"))
}

impl SetArgs {
    /// The options that stored results list.
    pub(crate) fn stored(texts: &[String]) -> Result<Self, ScenarioError> {
        let set: Result<_, _> = texts.iter().map(|text| Assignment::parse(text)).collect();
        Ok(Self { set: set.map_err(|why| refusal(&why))? })
    }

    pub(crate) fn texts(&self) -> Vec<String> {
        self.set.iter().map(|it| it.text.clone()).collect()
    }

    /// The options for the end of a command line.
    pub(crate) fn suffix(&self) -> String {
        self.set.iter().map(|it| format!(" --set {}", quote(&it.text))).collect()
    }

    /// Checks that this scenario can have these settings, and that none is given twice.
    pub fn check(&self, scenario: &Value, runners: &[&dyn Runner]) -> Result<(), ScenarioError> {
        // Collecting the paths takes longer than most runs.
        let known = self.set.iter().any(|it| !settings::is_short(&it.name)).then(|| KnownPaths::of(runners));
        for (n, Assignment { name, .. }) in self.set.iter().enumerate() {
            known
                .iter()
                .try_for_each(|it| it.check(scenario, name))
                .map_err(|why| refusal(&format!("{name}: {why}")))?;
            if let Some(other) = self.set[..n].iter().find(|it| settings::are_same(scenario, &it.name, name)) {
                return Err(refusal(&format!("{name}: --set {} changes the same setting; remove one", other.text)));
            }
        }
        Ok(())
    }

    fn changes(&self) -> Vec<(&String, &Value)> {
        self.set.iter().map(|it| (&it.name, &it.value)).collect()
    }

    /// The kinds of random fault that these settings are about.
    pub(crate) fn named_faults(&self) -> Vec<FaultKind> {
        let named = settings::named_kinds(&self.changes());
        FaultKind::ALL.iter().copied().filter(|kind| named.contains(kind.name())).collect()
    }

    /// Changes a scenario for many seeds. Returns notes about its new faults.
    pub fn apply(&self, document: &mut Document, runners: &[&dyn Runner]) -> Result<Vec<String>, ScenarioError> {
        let bug = document.value()["bug"].as_str().map(str::to_owned);
        self.apply_for(Runs::Many, bug.as_deref(), document, runners)
    }

    /// As [`apply`](Self::apply), for these runs with this injected bug.
    pub(crate) fn apply_for(
        &self,
        runs: Runs,
        bug: Option<&str>,
        document: &mut Document,
        runners: &[&dyn Runner],
    ) -> Result<Vec<String>, ScenarioError> {
        self.check(document.value(), runners)?;
        let mut notes = self.change(document, runners)?;
        if let Some(plain) = settings::plain_scenario(document, &self.changes())
            && let Some(words) = self.words_for(&plain, runs, runners)
        {
            let bug = bug.map_or_else(String::new, |bug| format!(" --bug {}", quote(bug)));
            let (file, words) = (document.file().unwrap_or_default(), command(&(words + &bug)));
            let mut note = format!("{file} {}; for only the faults that you name, use `{words}`", plain.reason);
            if let Some(name) = document.protocol().filter(|_| shipped::has_questions()) {
                note += &format!(
                    ", and for scenarios that show what a fault can do, see `list questions --protocol {name}`"
                );
            }
            notes.push(note);
        }
        Ok(notes)
    }

    /// The arguments that run these settings in a plain scenario, if they are valid there.
    fn words_for(&self, plain: &PlainScenario, runs: Runs, runners: &[&dyn Runner]) -> Option<String> {
        let all = Self::stored(&[self.texts(), plain.without.clone()].concat()).ok()?;
        let mut document = plain.document.clone();
        all.change(&mut document, runners).ok()?;
        let (scenario, plan) = prepare(runner_for(runners, &document).ok()?, &document, Seed(0)).ok()?;
        let is_missing = |kind: &FaultKind| {
            scenario.faults.includes(*kind) && plan.timeline.iter().all(|entry| entry.kind.kind() != *kind)
        };
        let words = format!("{}{}", document.file()?, all.suffix());
        Some(match runs {
            Runs::Many => format!("gate {words}"),
            Runs::One if self.named_faults().iter().any(is_missing) => format!("run {words} {AT_LEAST_ONCE}"),
            Runs::One => format!("run {words}"),
        })
    }

    fn change(&self, document: &mut Document, runners: &[&dyn Runner]) -> Result<Vec<String>, ScenarioError> {
        if self.set.is_empty() {
            return Ok(Vec::new());
        }
        let changes = self.changes();
        let mut notes = self.resolve_conflicts(document, &changes, runners)?;
        let scenario = document.value_mut();
        notes.extend(settings::apply(scenario, &changes, Crashes::OneAtATime).map_err(|why| refusal(&why))?);
        settings::exempt_from_swarm(scenario, &changes);
        notes.extend(changes.iter().filter_map(|(name, value)| settings::too_rare(scenario, name, value)));
        notes.extend(settings::remaining_crashes(scenario, &changes));
        let names_fault = self.set.iter().any(|it| PlainFault::named(&it.name).is_some());
        if names_fault && PROJECTS.get().remove_implicit_level(scenario) {
            notes.push("the faults of --set replace the application's default faults".to_owned());
        }
        Ok(notes)
    }

    /// Lets what seedstorm has chosen in a scenario give way to these settings, and says what has. If they contradict
    /// the scenario all the same, the error names them beside the scenario's setting.
    fn resolve_conflicts(
        &self,
        document: &mut Document,
        changes: &Changes<'_>,
        runners: &[&dyn Runner],
    ) -> Result<Vec<String>, ScenarioError> {
        // The trial run of an application checks its settings. A file's own mistake is reported without these.
        if document.protocol() == Some(PROGRAM) || runner_for(runners, document).is_err() {
            return Ok(Vec::new());
        }
        let (stated, options) = (document.clone(), self.suffix());
        let check = |scenario: &Value| {
            let mut changed = stated.clone();
            changed.value_mut().clone_from(scenario);
            settings::apply(changed.value_mut(), changes, Crashes::OneAtATime).map_err(|why| refusal(&why))?;
            let with_options =
                |error: ScenarioError| ScenarioError { message: format!("with{options}: {}", error.message), ..error };
            runner_for(runners, &changed).map(drop).map_err(with_options)
        };
        let is_built_in = stated.file().is_some_and(|file| shipped::scenario(Path::new(file)).is_some());
        let notes = settings::give_way(document.value_mut(), is_built_in, changes, &check);
        check(document.value()).map(|()| notes)
    }
}
