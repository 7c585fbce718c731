//! Says which nodes have given the results of a store that are impossible together, and under which faults.

use seedstorm_account::Kind;
use seedstorm_account::difference::Cause;
use seedstorm_base::time::Time;
use seedstorm_campaign::campaign::answer::Answer;
use seedstorm_cli::report::run::conflict;
use seedstorm_cli::report::run::excerpt::format_instant;
use seedstorm_cli::report::terminal::plural;
use seedstorm_model::conflict::{Conflict, Reason};
use seedstorm_model::episode::Episode;
use seedstorm_model::label::Label;
use seedstorm_model::property::Evidence;

use super::Telling;

/// How many faults a terminal shows, unless more are blamed or were in effect at the write, and how many at most.
const SHOWN_FAULTS: usize = 2;
const MOST_SHOWN_FAULTS: usize = 4;
/// How many leaders it shows.
const SHOWN_LEADERS: usize = 3;

/// Some of these leaders: the one at this place, the next one, and the last. Without a place, the last ones.
fn some_leaders(all: &[String], at_write: Option<usize>) -> String {
    let Some(last) = all.len().checked_sub(1) else { return String::new() };
    let first = at_write.unwrap_or(last).min(all.len().saturating_sub(SHOWN_LEADERS));
    let mut shown = Vec::from_iter((first > 0).then(|| plural(first as u64, "earlier one")));
    let end = last.min(first + SHOWN_LEADERS - 1);
    shown.extend_from_slice(&all[first..end]);
    shown.extend((end < last).then(|| plural((last - end) as u64, "other")));
    shown.push(all[last].clone());
    shown.join(", ")
}

/// Inserts a row that may list only a part of `whole`. HTML reports show that instead.
fn insert_row(answer: &mut Answer, place: usize, label: Label, short: String, whole: String) {
    if short != whole {
        answer.in_full.push(label.row(whole));
    }
    answer.messages.insert(place, label.row(short));
}

impl Telling<'_> {
    /// Gives an answer the rows with which it begins.
    pub(super) fn add_conflict(&self, found: &Conflict, evidence: &Evidence, answer: &mut Answer) {
        let server = |id: &str| self.diagnosis.failing.server_of(id).map(|node| self.names.of(node));
        let servers: Vec<Option<String>> = found.steps().map(|step| server(&step.id)).collect();
        answer.messages = conflict::rows(found, evidence, &servers);
        let place = Label::Wrong.position_in(&answer.messages).map_or(answer.messages.len(), |it| it + 1);
        self.add_faults(found.first_step(), place, answer);
    }

    /// Adds the servers of the operations in the first rows of an answer, and the faults at their time.
    pub(super) fn add_episode(&self, episode: &Episode, answer: &mut Answer) {
        for (id, (_, text)) in episode.operations.iter().zip(&mut answer.messages) {
            if let Some(server) = self.diagnosis.failing.server_of(id) {
                *text += &format!(", on {}", self.names.of(server));
            }
        }
        self.add_faults(episode.first_step, answer.messages.len(), answer);
    }

    /// Adds the leaders of a store `until` some time, if any are known. That at the `write` is always shown.
    pub(super) fn add_leaders(&self, write: Option<Time>, until: Time, answer: &mut Answer) {
        let leaders: Vec<_> = self.diagnosis.failing.leaders().filter(|&(_, at)| at <= until).collect();
        let at_write = write.map(|write| leaders.iter().rposition(|&(_, at)| at <= write).unwrap_or(0));
        let all: Vec<String> =
            leaders.iter().map(|&(node, at)| format!("{} from {}", self.names.of(node), format_instant(at))).collect();
        if !all.is_empty() {
            insert_row(answer, answer.messages.len(), Label::Leaders, some_leaders(&all, at_write), all.join(", "));
        }
    }

    /// Inserts the faults at the time of the conflict at this place, one in each line. Those during the `write` are
    /// shown first, after the blamed ones.
    pub(super) fn add_faults(&self, write: [Time; 2], place: usize, answer: &mut Answer) {
        let all = &self.story.concurrent_faults;
        let is_blamed = |index: usize| self.story.faults().iter().any(|fault| fault.index == index);
        let needed = all.iter().filter(|&&it| is_blamed(it) || self.entry(it).is_in_effect(write)).count();
        let shown = needed.clamp(SHOWN_FAULTS, MOST_SHOWN_FAULTS).min(all.len());
        let lines = |faults: &[usize]| Vec::from_iter(faults.iter().map(|&it| self.concurrent_fault(it))).join("\n");
        let short = if all.is_empty() { "none at that time".to_owned() } else { lines(&all[..shown]) };
        if shown == all.len() {
            return answer.messages.insert(place, Label::Faults.row(short));
        }
        let mut in_order = all.clone();
        in_order.sort_unstable();
        let short = format!("{short}\nand {} at that time", plural((all.len() - shown) as u64, "more fault"));
        insert_row(answer, place, Label::Faults, short, lines(&in_order));
    }

    fn concurrent_fault(&self, index: usize) -> String {
        let entry = self.entry(index);
        let Some(impact) = &entry.impact else { return String::new() };
        let began = format_instant(entry.at);
        let what = match (&impact.isolation, entry.until) {
            (Some(isolation), Some(until)) => format!("{isolation} between {began} and {}", format_instant(until)),
            (Some(isolation), None) => format!("{isolation} since {began}"),
            (None, _) => format!("at {began}, {}", entry.text),
        };
        let need = if self.is_needless(index) { "; the failure does not need it" } else { "" };
        format!("{what} (fault `{}`){need}", impact.id)
    }

    /// Whether a run without this fault is known to have the same failure.
    pub(super) fn is_needless(&self, fault: usize) -> bool {
        match &self.story.cause {
            Cause::AlwaysFails { .. } | Cause::Race | Cause::FaultPoints => true,
            Cause::Faults { faults, is_confirmed } => *is_confirmed && faults.iter().all(|it| it.index != fault),
            Cause::Unknown | Cause::NotExamined => false,
        }
    }

    /// The remark beside a wrong result. `usual` is the same operation in the passing run.
    pub(super) fn why_wrong(&self, reason: Reason, write: Option<usize>, usual: Option<usize>) -> String {
        let why = match (reason, write.map(|write| self.entry(write))) {
            (Reason::Refused, Some(write)) if write.kind == Kind::Request => {
                &format!("it returned a write that the server had refused with {}", self.extent.outcome(&write.outcome))
            }
            (Reason::Refused, _) => "it returned a write that the server had refused",
            (Reason::Missing | Reason::MissingEverywhere, _) => "it found no value",
            (Reason::Stale, _) => "it returned an older value",
            (Reason::Incomplete, _) => "it lacks an acknowledged write",
            (Reason::Repeated, _) => "it has an append twice",
            (Reason::Unwritten, _) => "nobody wrote this value",
            (Reason::OtherKey, _) => "it returned the value of another key",
            (Reason::Reverted, _) => "it contradicts an earlier read",
            (Reason::Other, _) => "no order of the operations gives this result",
        };
        let usual = usual.map(|it| self.extent.outcome(&self.diagnosis.usual().entries[it].outcome));
        format!("wrong: {why}{}", usual.map(|result| format!("; passing run: {result}")).unwrap_or_default())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_leader_at_the_write_is_never_left_out() {
        let all = ["a", "b", "c", "d", "e", "f"].map(str::to_owned);
        assert_eq!(some_leaders(&all, Some(0)), "a, b, 3 others, f");
        assert_eq!(some_leaders(&all, Some(2)), "2 earlier ones, c, d, 1 other, f");
        for at_write in [Some(3), Some(5), None] {
            assert_eq!(some_leaders(&all, at_write), "3 earlier ones, d, e, f");
        }
        assert_eq!([some_leaders(&all[..1], Some(0)), some_leaders(&all[..3], Some(2))], ["a", "a, b, c"]);
    }
}
