//! Rehearses a replicated store: cuts off each of its nodes under load, and replaces one.
//!
//! The cuts do not depend on each other, so they can run at the same time. Each knows only the answers of the trial
//! run. Their own answers are merged afterwards, in the order of the nodes, and only then does any cut get a verdict.
//! Its run is repeated for that only if the merged answers would have changed it.

use std::collections::BTreeSet;

use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::Seed;
use seedstorm_base::time::Span;
use seedstorm_kernel::activity;
use seedstorm_kernel::activity::phases::{self, Phase};
use seedstorm_kernel::scenario::{Boot, Scenario, ScenarioError};
use seedstorm_kernel::sim::{FailureKind, Outcome};
use seedstorm_model::property::Evidence;

use super::engine::{TrialRun, TrialRunner};
use crate::cluster::{
    Answer, Answers, Calm, Cut, FILE_REWRITTEN, Harm, LEADER_ELECTED, LeaderRule, Observation, Rehearsal, SHORTEST_CUT,
    Sample, Step, StepKind, StepReport, Survey,
};
use crate::lifecycle::FAILOVER;
use crate::presets::cluster::late_power;
use crate::presets::cluster::rehearsed::{self, DELAY, Trouble};
use crate::presets::is_exposed;
use crate::settings::{Change, Failover};
use crate::spec::{Application, Role, Service};
use crate::stored;

/// How long the others get to serve without a node, unless the scenario states a time.
const USUAL_LIMIT: Span = Span::secs(90);
/// How long after the boot a change of membership begins.
const CHANGE_AFTER: Span = Span::secs(1);
/// How long it may take, and the recovery after it.
const CHANGE_WITHIN: Span = Span::secs(40);
/// How long a removal that cannot succeed is tried. That allows for a few commands that hang.
const TRIES_IN_VAIN: Span = Span::secs(20);
/// No change takes longer, because the clients give up before.
const LONGEST_STEP: Span = Span::secs(3_600);

/// A run that can be a seed.
struct Run<'a> {
    trouble: Trouble<'a>,
    outcome: Outcome,
    report: StepReport,
}

struct Rehearser<'a> {
    runner: &'a dyn TrialRunner,
    application: &'a Application,
    /// The completed scenario, without faults.
    scenario: Scenario,
    known: Rehearsal,
    surveys: Vec<Survey>,
    /// Each cut, as the rules for the leader have seen it.
    observations: Vec<Observation>,
}

/// Rehearses a completed scenario without faults. `known` is what its trial run has shown, with the `first` survey.
pub(super) fn rehearse(
    runner: &dyn TrialRunner,
    scenario: Scenario,
    known: Rehearsal,
    first: Survey,
) -> Result<Rehearsal, ScenarioError> {
    let (application, first_answers) = (&Application::of(&scenario)?, known.answers.clone());
    let settings = application.shared_settings();
    let mut rehearser =
        Rehearser { runner, application, scenario, known, surveys: vec![first], observations: Vec::new() };
    let servers = settings.server_nodes(&application.layout).into_iter().map(|node| application.service(node));
    let servers: Vec<&Service> = servers.collect();
    rehearser.known.may_lose_power = late_power::is_allowed(application);
    // Clients that take a refusal for an acknowledgement would wait long for its write in each cut.
    rehearser.check_acknowledgements()?;
    let mut runs = rehearser.run_each(&servers, settings.failover)?;
    rehearser.note_idle(&servers);
    rehearser.check_acknowledgements()?;
    rehearser.judge(&mut runs, &first_answers)?;
    let leader = rehearser.find_leader(&servers);
    let Rehearsal { load, refusal_of_large_value, transactions, fails_without_faults, .. } = &rehearser.known;
    let has_values = transactions.is_none() && !rehearser.known.has_one_object;
    if load.is_some() && refusal_of_large_value.is_none() && has_values && !fails_without_faults {
        servers.first().map_or(Ok(()), |server| rehearser.try_larger_value(server))?;
    }
    if settings.membership.is_some() && !rehearser.known.fails_without_faults {
        rehearser.change_membership(&servers, leader)?;
    }
    if rehearser.known.load.is_some() {
        for Run { trouble, outcome, .. } in runs {
            runner.note_outcome(rehearser.scenario_with(trouble)?, outcome);
        }
    }
    Ok(rehearser.known)
}

/// What has gone wrong in a cut, apart from a late failover.
fn harm(outcome: &Outcome, step: &StepReport, has_absent: bool) -> Option<Harm> {
    match outcome.failure() {
        Some(failure) if failure.property == FAILOVER => None,
        _ if step.has_lost_writes => Some(Harm::LostWrite),
        Some(failure) if failure.property == "durable" => Some(Harm::LostWrite),
        Some(failure) if failure.property == "convergence" => Some(Harm::NoRecovery),
        Some(failure) if failure.kind == FailureKind::Safety && failure.evidence.nodes.is_empty() => {
            Some(Harm::WrongResult)
        }
        Some(_) => Some(Harm::NodeFailed),
        None if step.survey.is_none() => Some(Harm::NoRecovery),
        None => has_absent.then_some(Harm::NodeAbsent),
    }
}

fn failed_replacement(server: &Service, evidence: &Evidence) -> ScenarioError {
    let details: String = evidence.details().map(|(name, text)| format!("; {name}: {text}")).collect();
    let message =
        format!("without any fault, while {} was removed and added again: {}{details}", server.name, evidence.kind);
    ScenarioError::new(format!("params.{}", Change::Add.field()), message)
}

impl<'a> Rehearser<'a> {
    /// The scenario with what is known so far.
    fn informed(&self) -> Result<Scenario, ScenarioError> {
        let mut scenario = self.scenario.clone();
        stored::edit(&mut scenario.params, |settings| settings.rehearsal = Some(Box::new(self.known.clone())))?;
        Ok(scenario)
    }

    fn scenario_with(&self, trouble: Trouble<'_>) -> Result<Scenario, ScenarioError> {
        let mut scenario = self.informed()?;
        rehearsed::narrow(&mut scenario, trouble)?;
        Ok(scenario)
    }

    /// Makes these runs. `later` more follow them in the same phase.
    fn run_all(
        &self,
        phase: Phase,
        runs: &[(Scenario, Option<Step>)],
        later: usize,
    ) -> Result<Vec<TrialRun>, ScenarioError> {
        let runs = phases::during(phase, Some(runs.len() + later), || self.runner.rehearse(runs));
        if activity::is_cancelled() {
            return Err(ScenarioError::new("", "the rehearsal was interrupted"));
        }
        Ok(runs)
    }

    fn run_with(&self, troubles: &[Trouble<'a>], later: usize) -> Result<Vec<Run<'a>>, ScenarioError> {
        let scenarios = troubles.iter().map(|&it| Ok((self.scenario_with(it)?, None)));
        let scenarios = scenarios.collect::<Result<Vec<_>, ScenarioError>>()?;
        let runs = troubles.iter().zip(self.run_all(Phase::Rehearsal, &scenarios, later)?);
        runs.map(|(&trouble, run)| Ok(Run { trouble, outcome: run.outcome?, report: run.report.store })).collect()
    }

    /// Whether a run has failed, and no answer of a cut can change that. A cut may show that a word is a refusal.
    fn has_surely_failed(&self, run: &Run<'_>) -> bool {
        run.outcome.failure().is_some() && !run.report.answers.iter().any(|it| self.known.answers.may_be_refusal(it))
    }

    /// Makes the run without a fault, and then the cuts, or the restart of the only node.
    fn run_each(&mut self, servers: &[&'a Service], failover: Option<Failover>) -> Result<Vec<Run<'a>>, ScenarioError> {
        let all = self.application.services.iter().filter(|service| service.role == Role::Server);
        let mut nodes: Vec<&Service> = all.collect();
        let is_single = nodes.len() == 1;
        nodes.retain(|node| is_exposed(node, if is_single { "kill" } else { "partition" }));
        let mut runs = self.run_with(self.known.load.as_ref().map(|_| Trouble::None).as_slice(), nodes.len())?;
        if runs.iter().any(|run| self.has_surely_failed(run)) {
            return Ok(runs);
        }
        if !is_single {
            runs.extend(self.cut_each(nodes, servers, failover)?);
        } else if !nodes.is_empty() {
            for restart in self.run_with(&[Trouble::Restart], 0)? {
                self.add_survey(&restart.report);
                runs.push(restart);
            }
        }
        Ok(runs)
    }

    fn cut_each(
        &mut self,
        mut nodes: Vec<&'a Service>,
        servers: &[&Service],
        failover: Option<Failover>,
    ) -> Result<Vec<Run<'a>>, ScenarioError> {
        let stated = failover.map_or(Some(USUAL_LIMIT), Failover::time).unwrap_or_default().max(SHORTEST_CUT);
        // Nothing is served without the only node that clients can reach.
        let limit = |node: &Service| if servers.iter().all(|it| it.node == node.node) { SHORTEST_CUT } else { stated };
        // The cuts that are likely to last longest begin first.
        let place = |node: &Service| servers.iter().position(|server| server.node == node.node);
        nodes.sort_by_key(|node| (!self.known.writers.contains(&node.name), place(node).is_some()));
        let runs = self.run_with(&Vec::from_iter(nodes.iter().map(|node| Trouble::Cut(&node.name, limit(node)))), 0)?;
        let mut runs: Vec<_> = nodes.into_iter().zip(runs).collect();
        runs.sort_by_key(|(node, _)| (place(node).unwrap_or(usize::MAX), node.node));
        for (node, run) in &runs {
            self.add_cut(node, limit(node), &run.report);
        }
        self.find_proxy(servers);
        Ok(runs.into_iter().map(|(_, run)| run).collect())
    }

    fn add_survey(&mut self, report: &StepReport) {
        if let Some(survey) = &report.survey {
            self.known.add(survey);
            self.surveys.push(survey.clone());
        }
    }

    fn add_cut(&mut self, node: &Service, limit: Span, step: &StepReport) {
        let before = &self.surveys[0];
        let is_failover = step.served.is_some_and(|probe| probe.is_failover);
        self.observations.push(Observation { cut_off: node.node, is_failover, sightings: step.sightings.clone() });
        let lacks =
            |name: &&String| before.all_read && step.survey.as_ref().is_some_and(|it| !it.readers.contains(*name));
        let absent: Vec<String> = before.readers.iter().filter(lacks).cloned().collect();
        let (node, served, hangs) = (node.name.clone(), step.served, step.hangs);
        self.known.cuts.push(Cut { node, delay: DELAY, limit, served, absent, hangs, ..Cut::default() });
        self.add_survey(step);
    }

    /// Gives the runs their verdicts. Those are repeated in which the `first` answers have misled the clients.
    fn judge(&mut self, runs: &mut [Run<'a>], first: &Answers) -> Result<(), ScenarioError> {
        let is_misled = |run: &Run<'_>| !run.report.answers.iter().all(|it| first.agrees_with(&self.known.answers, it));
        let misled: Vec<_> = runs.iter_mut().filter(|run| is_misled(run)).collect();
        let again = self.run_with(&Vec::from_iter(misled.iter().map(|run| run.trouble)), 0)?;
        for (run, again) in misled.into_iter().zip(again) {
            *run = again;
        }
        for Run { trouble, outcome, report } in runs {
            let has_failed = outcome.failure().is_some();
            match trouble {
                Trouble::None => {
                    let times = |fact| outcome.facts.iter().find(|(name, _)| name == fact).map_or(0, |it| it.1);
                    self.known.calm = Some(Calm { elections: times(LEADER_ELECTED), rewrites: times(FILE_REWRITTEN) });
                    self.known.fails_without_faults = has_failed;
                }
                Trouble::Restart => self.known.fails_after_restart = has_failed,
                Trouble::Cut(node, _) => {
                    for cut in self.known.cuts.iter_mut().filter(|cut| cut.node == *node) {
                        (cut.has_failed, cut.harm) = (has_failed, harm(outcome, report, !cut.absent.is_empty()));
                    }
                }
            }
        }
        Ok(())
    }

    /// Finds out which nodes are servers behind a proxy, and which are only auxiliary. Several nodes with a port may
    /// also be stateless servers that share a database, so a node behind them counts only if they do without it.
    fn find_proxy(&mut self, servers: &[&Service]) {
        let relayed = self.observations.iter().filter_map(|cut| cut.sightings.get(&LeaderRule::Proxy));
        let relayed = relayed.flat_map(|sighting| sighting.before.iter().chain(&sighting.during));
        let relayed: BTreeSet<&String> = relayed.map(|&node| &self.application.service(node).name).collect();
        for cut in &mut self.known.cuts {
            let is_behind = relayed.contains(&cut.node) && (self.application.has_one_front() || cut.served.is_some());
            let is_replica = servers.len() > 1 && servers.iter().any(|it| it.name == cut.node);
            cut.is_auxiliary = !is_replica && !is_behind;
            self.known.behind_proxy.extend(is_behind.then(|| cut.node.clone()));
        }
        let mut cuts = self.known.cuts.iter();
        self.observations.retain(|_| cuts.next().is_some_and(|cut| !cut.is_auxiliary));
    }

    /// Chooses the rule that names the leader. Returns the leader at the end of the boot.
    fn find_leader(&mut self, servers: &[&Service]) -> Option<NodeId> {
        let has_one_writer = servers.len() > 1 && self.surveys.iter().all(|survey| survey.writers.len() <= 1);
        let writer = servers.iter().find(|server| has_one_writer && self.known.writers.contains(&server.name));
        let by_writes = writer.map(|server| (LeaderRule::Writes, server.node));
        let (rule, leader) = LeaderRule::confirmed_by(&self.observations).or(by_writes)?;
        self.known.leader = Some(rule);
        Some(leader)
    }

    fn run_steps(&self, phase: Phase, steps: &[Step]) -> Result<Vec<TrialRun>, ScenarioError> {
        let mut scenario = self.informed()?;
        let lasts = scenario.boot.map_or(Span::ZERO, |boot| boot.lasts);
        scenario.boot = Some(Boot { lasts, seeds: None, seed: Some(Seed(0)), snapshot_every: Some(Span::ZERO) });
        scenario.run_for = lasts + LONGEST_STEP;
        scenario.workload.insert("clients".to_owned(), 0.into());
        self.run_all(phase, &Vec::from_iter(steps.iter().map(|&step| (scenario.clone(), Some(step)))), 0)
    }

    /// Finds out whether the storms can write values of 2 kB.
    fn try_larger_value(&mut self, server: &Service) -> Result<(), ScenarioError> {
        let step = Step { kind: StepKind::WriteLarger, node: server.node, delay: Span::ZERO, limit: Span::ZERO };
        let has_worked = |run: &TrialRun| {
            run.report.store.takes_larger_values && run.outcome.as_ref().is_ok_and(|it| it.violation.is_none())
        };
        self.known.takes_larger_values = self.run_steps(Phase::Rehearsal, &[step])?.first().map(has_worked);
        Ok(())
    }

    /// Replaces the last server that does not lead, since some leaders do not remove themselves. The start lines of the
    /// others may differ, so these are tried on an empty disk.
    fn change_membership(&mut self, servers: &[&Service], leader: Option<NodeId>) -> Result<(), ScenarioError> {
        let Some(server) = servers.iter().rfind(|server| Some(server.node) != leader) else { return Ok(()) };
        let step = |kind, server: &Service, limit| Step { kind, node: server.node, delay: CHANGE_AFTER, limit };
        let mut steps = vec![step(StepKind::Replace, server, CHANGE_WITHIN)];
        // One of two servers may commit the removal of the other by itself, and so may a fixed primary.
        if servers.len() > 2 && self.known.failover_time().is_some() {
            steps.push(step(StepKind::RemoveInVain, server, TRIES_IN_VAIN));
        }
        let others = servers.iter().filter(|other| other.node != server.node && !other.settings.names_rejoin());
        let limit = SHORTEST_CUT + self.known.failover_time().unwrap_or_default();
        if self.known.chooses_server || self.known.has_one_object {
            // Such clients cannot ask one server whether it has founded a store.
            self.known.founders = others.map(|other| other.name.clone()).collect();
        } else {
            steps.extend(others.map(|other| step(StepKind::Wipe, other, limit)));
        }

        for (step, TrialRun { outcome, report, .. }) in steps.iter().zip(self.run_steps(Phase::Membership, &steps)?) {
            match step.kind {
                StepKind::Replace => {
                    outcome?.violation.map_or(Ok(()), |it| Err(failed_replacement(server, &it.evidence)))?;
                }
                StepKind::RemoveInVain => _ = outcome?,
                StepKind::Wipe if report.store.is_alone == Some(true) => {
                    self.known.founders.push(self.application.service(step.node).name.clone());
                }
                StepKind::Wipe | StepKind::WriteLarger => {}
            }
        }
        self.known.replaced = Some(server.name.clone());
        Ok(())
    }

    /// If only one server serves at a time, the others may be followers that work as they should.
    fn note_idle(&mut self, servers: &[&Service]) {
        let serving = |survey: &Survey| &survey.writers | &survey.readers;
        if !self.known.chooses_server && self.surveys.iter().any(|survey| serving(survey).len() > 1) {
            let have_served: BTreeSet<String> = self.surveys.iter().flat_map(serving).collect();
            let names = servers.iter().map(|server| server.name.clone());
            self.known.idle = names.filter(|name| !have_served.contains(name)).collect();
        }
    }

    fn check_acknowledgements(&self) -> Result<(), ScenarioError> {
        let Some(requests) = self.application.shared_settings().store_requests() else { return Ok(()) };
        let ambiguous = |sample: &Sample| match sample {
            Sample::Unapplied(answer) if self.known.answers.is_ambiguous(answer) => Some(answer.clone()),
            _ => None,
        };
        let mut samples = self.surveys.iter().flat_map(|survey| &survey.samples);
        let found: Option<Answer> = samples.find_map(ambiguous).filter(|_| requests.acknowledged.is_none());
        let Some(answer) = found else { return Ok(()) };
        let message = if answer.is_empty_output() {
            "the command prints nothing and exits with 0 whether or not the write is applied, so its answer proves \
             nothing; let it fail on an error, as `curl -f` does, or write an HTTP request such as \
             'PUT /{key} {value}', or use --acknowledged REGEX"
                .to_owned()
        } else {
            format!(
                "a write that never became readable got the answer `{}`, which differs from the acknowledgement `{}` \
                 only in a number or an id; use --acknowledged REGEX, which must match the status, a space and the \
                 body of each acknowledgement",
                answer.line(),
                self.known.examples[0]
            )
        };
        Err(ScenarioError::new("params.client.requests.put", message))
    }
}
