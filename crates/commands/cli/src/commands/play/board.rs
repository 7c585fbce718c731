//! The scenario that the user changes, its run, and the earlier ones for undo.
//!
//! Each run is made from the text that "save" would write, so a saved scenario has the digest that the page shows.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{ErrorKind, Write};
use std::path::Path;
use std::rc::Rc;

use serde::Serialize;

use super::action::Action;
use super::edits;
use crate::pipeline::run_request::RunRequest;
use crate::terminal::error::CliError;
use crate::terminal::interrupt;
use crate::terminal::shell::{command, quote};
use seedstorm_base::json;
use seedstorm_base::rng::{Seed, Seeds};
use seedstorm_base::time::Time;
use seedstorm_campaign::campaign::Job;
use seedstorm_campaign::runner::{RunOptions, Runner};
use seedstorm_kernel::scenario::{Document, Scenario, with_explicit_plan};
use seedstorm_kernel::sim::{Outcome, Record, RecordKind};
use seedstorm_model::fault::spec::SeedOverrides;
use seedstorm_model::fault::{FaultPlan, MessageOverride};

/// A scenario that lists all its faults, and a seed.
#[derive(Clone, Debug)]
pub struct Position {
    pub scenario: Scenario,
    pub seed: Seed,
}

impl Position {
    /// The position whose run has this plan.
    #[must_use]
    pub fn of(scenario: &Scenario, plan: &FaultPlan, seed: Seed) -> Self {
        let mut scenario = with_explicit_plan(scenario, plan);
        if plan.seeds == Seeds::derive(seed) {
            scenario.faults.seeds = SeedOverrides::default();
        }
        // A single run cannot decide a bound.
        scenario.bounds.clear();
        "faults that were chosen by hand, with `play`".clone_into(&mut scenario.about);
        Self { scenario, seed }
    }

    fn text(&self) -> String {
        json::to_string_pretty(&self.scenario) + "\n"
    }
}

/// When a fault has taken effect, and when it has ended.
#[derive(Clone, Copy, Debug)]
pub struct Effect {
    pub began: Time,
    pub ended: Option<Time>,
}

/// A position with its run.
#[derive(Debug)]
pub struct Played {
    pub position: Position,
    pub scenario: Scenario,
    pub plan: FaultPlan,
    /// The number of nodes.
    pub nodes: u32,
    pub outcome: Outcome,
    /// What has happened to each message.
    pub fates: Vec<MessageOverride>,
    /// By the names of the faults. Those without an effect are missing.
    pub effects: BTreeMap<String, Effect>,
}

impl Played {
    fn of(runner: &dyn Runner, position: Position) -> Result<Self, CliError> {
        let seed = position.seed;
        let drawn = Document::parse(&position.text()).and_then(|document| Job { runner, document }.prepare(seed));
        // Its place is in a text that the user has not seen.
        let (scenario, plan) = drawn.map_err(|error| CliError::input(error.message))?;
        let effects = Rc::new(RefCell::new(BTreeMap::new()));
        let seen = Rc::clone(&effects);
        let tracer = Box::new(move |record: &Record| note_effect(&mut seen.borrow_mut(), record));
        let mut options = RunOptions { tracer: Some(tracer), fates: true, ..RunOptions::default() };
        // The records of faults always have their details.
        options.inspection.settings.details_from = u64::MAX;
        let request = RunRequest { runner, scenario: &scenario, plan: &plan };
        let result = request.run_until(options, interrupt::stop_flag())?;
        let nodes = scenario.nodes.layout(runner.groups())?.len();
        Ok(Self {
            position,
            scenario,
            plan,
            nodes,
            outcome: result.outcome,
            fates: result.fates,
            effects: effects.take(),
        })
    }
}

fn note_effect(effects: &mut BTreeMap<String, Effect>, record: &Record) {
    let (id, _) = record.subject();
    if record.what == RecordKind::Fault {
        effects.entry(id.to_owned()).or_insert(Effect { began: record.at, ended: None });
    } else if record.what == RecordKind::End
        && let Some(effect) = effects.get_mut(id)
    {
        effect.ended = Some(record.at);
    }
}

/// A scenario file, and the commands that run it.
#[derive(Debug, Serialize)]
pub struct Saved {
    pub file: String,
    pub run: String,
    pub gate: String,
}

pub struct Board<'r> {
    pub runner: &'r dyn Runner,
    pub now: Played,
    earlier: Vec<Position>,
    /// The number of changes so far. A page sends the one that it shows.
    turn: u64,
}

impl<'r> Board<'r> {
    pub fn new(runner: &'r dyn Runner, position: Position) -> Result<Self, CliError> {
        Ok(Self { runner, now: Played::of(runner, position)?, earlier: Vec::new(), turn: 0 })
    }

    pub(super) fn turn(&self) -> u64 {
        self.turn
    }

    pub(super) fn can_undo(&self) -> bool {
        !self.earlier.is_empty()
    }

    pub(super) fn check_turn(&self, turn: u64) -> Result<(), CliError> {
        let message = "the run has been changed in another tab; load this page again";
        if turn == self.turn { Ok(()) } else { Err(CliError::input(message)) }
    }

    /// Changes the position and runs it. After an error nothing has changed.
    pub fn apply(&mut self, action: Action) -> Result<(), CliError> {
        let is_undo = matches!(action, Action::Undo);
        let instant = if let Action::At(at, _) = action { Some(at) } else { None };
        let played = Played::of(self.runner, self.position_after(action).map_err(CliError::input)?)?;
        instant.map_or(Ok(()), |at| edits::check(at, &self.now, &played)).map_err(CliError::input)?;
        let before = std::mem::replace(&mut self.now, played);
        if is_undo {
            self.earlier.pop();
        } else {
            self.earlier.push(before.position);
        }
        self.turn += 1;
        Ok(())
    }

    fn position_after(&self, action: Action) -> Result<Position, String> {
        let mut next = self.now.position.clone();
        let faults = &mut next.scenario.faults;
        match action {
            Action::At(at, what) => edits::make(what, at, &self.now, faults)?,
            Action::RemoveFault(id) => {
                let place = faults.timeline.iter().position(|entry| entry.id == id);
                faults.timeline.remove(place.ok_or_else(|| format!("there is no fault {id:?}"))?);
            }
            Action::RemoveFate(place) if place < faults.messages.len() => drop(faults.messages.remove(place)),
            Action::RemoveFate(_) => return Err("there is no such fault of a message".to_owned()),
            Action::Bug(bug) => next.scenario.bug = bug,
            Action::Seed(seed) => {
                // The first run may have seeds that its scenario states.
                let first = Some(self.earlier.first().unwrap_or(&self.now.position)).filter(|it| it.seed == seed);
                (next.seed, faults.seeds) = (seed, first.map(|it| it.scenario.faults.seeds).unwrap_or_default());
            }
            Action::Undo => return self.earlier.last().cloned().ok_or_else(|| "there is nothing to undo".to_owned()),
        }
        Ok(next)
    }

    /// Writes the scenario to a new file in this directory.
    pub fn save(&self, directory: &Path) -> Result<Saved, CliError> {
        let Position { scenario, seed } = &self.now.position;
        let protocol = scenario.protocol.replace(|c: char| !c.is_alphanumeric() && c != '_', "-");
        let mut number = 1;
        let (path, created) = loop {
            let path = directory.join(format!("play-{protocol}-{number}.json"));
            match File::create_new(&path) {
                Err(error) if error.kind() == ErrorKind::AlreadyExists => number += 1,
                created => break (path, created),
            }
        };
        created
            .and_then(|mut file| file.write_all(self.now.position.text().as_bytes()))
            .map_err(|error| CliError::unwritable(&path, &error))?;
        let file = path.display().to_string();
        let run = command(&format!("run {} --seed {seed}", quote(&file)));
        let gate = command(&format!("gate {} --from {seed} --seeds 1", quote(&file)));
        Ok(Saved { file, run, gate })
    }
}
