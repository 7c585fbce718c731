//! Says what the rehearsal of a store has shown.

use seedstorm_application::cluster::{Cut, Harm, LeaderRule, Probe, Rehearsal};
use seedstorm_application::settings::Failover;
use seedstorm_application::stored;
use seedstorm_base::rng::Seed;
use seedstorm_base::shorten;
use seedstorm_base::time::Span;
use seedstorm_campaign::campaign::Job;
use seedstorm_cli::terminal::interrupt;
use seedstorm_kernel::activity;
use seedstorm_kernel::scenario::Scenario;

/// How many characters of an answer are shown.
const LONGEST: usize = 60;

pub(super) fn early_failure(rehearsal: &Rehearsal) -> Option<String> {
    let how = match rehearsal {
        Rehearsal { fails_without_faults: true, cuts, .. } if cuts.is_empty() => {
            "without any fault in seed 0, which cuts its rehearsal short"
        }
        Rehearsal { fails_without_faults: true, .. } => "without any fault in seed 0",
        Rehearsal { fails_after_restart: true, .. } => "when its only node was restarted in the rehearsal",
        _ => return None,
    };
    Some(format!("the store has failed {how}"))
}

/// Completes the scenario of a store, unless that fails or is interrupted. Its first seed then reports the error.
pub(crate) fn complete(job: &Job<'_>) -> Option<Scenario> {
    activity::cancellable(Some(interrupt::stop_flag()), || job.prepare(Seed(0))).ok().map(|(completed, _)| completed)
}

/// The rehearsal that a completed scenario has recorded.
pub(super) fn of(completed: &Scenario) -> Option<Box<Rehearsal>> {
    stored::read(&completed.params).ok()?.rehearsal
}

/// What a printed scenario promises about failovers, if the store has served without each of its servers.
pub(super) fn promise(completed: &Scenario) -> Option<Failover> {
    let rehearsal = of(completed).filter(|rehearsal| rehearsal.serves_without_each())?;
    rehearsal.cuts_of_servers().filter_map(|cut| Some(cut.served?.after)).max().map(Failover::after_rehearsal)
}

/// What has happened without one server.
fn outcome(cut: &Cut) -> String {
    const TENTH: u64 = Span::ms(100).0;
    let served = match cut.served {
        None if cut.is_auxiliary => "the store needs it".to_owned(),
        Some(Probe { after, is_failover: true }) => format!("failover in {}", Span(after.0.div_ceil(TENTH) * TENTH)),
        Some(_) => "the others go on serving".to_owned(),
        None => format!("nothing is served for {}", cut.limit),
    };
    harm(cut).into_iter().fold(served, |text, harm| format!("{text}, and {harm}"))
}

/// What has gone wrong in a cut, if anything.
pub(super) fn harm(cut: &Cut) -> Option<String> {
    Some(match cut.harm? {
        Harm::NodeFailed => "a node exited, crashed or hung".to_owned(),
        Harm::NoRecovery => "the store did not recover".to_owned(),
        Harm::LostWrite => "an acknowledged write was lost".to_owned(),
        Harm::WrongResult => "clients got wrong results".to_owned(),
        Harm::NodeAbsent => format!("{} did not rejoin", cut.absent.join(" and ")),
    })
}

/// Names the servers of a database that have refused the isolation level.
pub(super) fn refusals(rehearsal: &Rehearsal) -> Vec<String> {
    let note = |(node, error)| format!("{node} gets no transactions while it refuses their isolation level: {error}");
    rehearsal.transactions.iter().flat_map(|survey| &survey.refusals).map(note).collect()
}

/// A few lines about the answers of a store, and about what happens without each of its servers.
pub(crate) fn notes(completed: &Scenario) -> Vec<String> {
    let Some(rehearsal) = of(completed) else { return Vec::new() };
    let [write, read, missing] = rehearsal.examples.each_ref().map(|example| shorten::middle(example, LONGEST));
    let missing = if missing.is_empty() {
        "only an error, so clients repeat such a read".to_owned()
    } else {
        format!("`{missing}`")
    };
    let learned = format!("learned answers: a write gets `{write}`, a read `{read}`, and a missing key {missing}");
    let mut notes = refusals(&rehearsal);
    notes.extend((!read.is_empty() && rehearsal.transactions.is_none()).then_some(learned));
    notes.extend(
        rehearsal
            .chooses_server
            .then(|| "the client chooses its node by itself, so single nodes are not checked".to_owned()),
    );
    if !rehearsal.copies.is_empty() {
        let names: Vec<&str> = rehearsal.copies.iter().map(String::as_str).collect();
        notes.push(format!("the nodes whose local copies are compared: {}", names.join(", ")));
    }
    notes.extend(early_failure(&rehearsal));
    let mut groups: Vec<(String, Vec<&str>)> = Vec::new();
    for cut in &rehearsal.cuts {
        match groups.iter_mut().find(|(known, _)| *known == outcome(cut)) {
            Some((_, nodes)) => nodes.push(&cut.node),
            None => groups.push((outcome(cut), vec![&cut.node])),
        }
    }
    notes.extend(groups.iter().map(|(outcome, nodes)| format!("rehearsal without {}: {outcome}", nodes.join(" or "))));
    notes.extend(rehearsal.leader.as_ref().map(|rule| match rule {
        LeaderRule::Log(phrase) => format!("the leader is the node that last logged the words `{phrase}`"),
        LeaderRule::Traffic => "the leader is the only node that sends to all others".to_owned(),
        LeaderRule::Proxy => "the leader is the node whose answers the proxy passes on".to_owned(),
        LeaderRule::Writes if rehearsal.chooses_server => {
            "the node to which the client writes counts as the leader".to_owned()
        }
        LeaderRule::Writes => "the leader is the node that acknowledges writes".to_owned(),
    }));
    notes.extend(
        rehearsal.replaced.as_ref().map(|node| format!("rehearsal: {node} was removed, wiped and added again")),
    );
    let why = if rehearsal.chooses_server || rehearsal.has_one_object {
        "the client cannot ask it whether its line starts"
    } else {
        "its line starts"
    };
    let founder = |node| {
        format!(
            "{node} is never removed, because {why} a new store on an empty disk; to change that, use $REJOIN in it"
        )
    };
    notes.extend(rehearsal.founders.iter().map(founder));
    notes
}
