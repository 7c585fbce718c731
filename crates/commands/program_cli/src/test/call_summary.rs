//! Merges the results of an enumeration of calls, and arranges them as all reports show them.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use seedstorm_base::json;
use seedstorm_model::label::Label;
use seedstorm_oracle::results::{AttemptEnd, CallFinding, CallResults, Gap, Injection, PointResult, Rule};
use serde::{Deserialize, Serialize};

use crate::accept::normalised;

/// Findings that are reported together: the violations of one route and failed assertion, or similar warnings. There
/// is at least one, and the best example is first.
#[derive(Clone, Debug)]
pub(crate) struct FindingGroup<'a>(pub Vec<&'a CallFinding>);

impl<'a> FindingGroup<'a> {
    /// Groups the violations among findings that are in the order of their identities.
    pub(crate) fn of_violations(findings: &[&'a CallFinding]) -> Vec<Self> {
        let violations = || findings.iter().copied().filter(|finding| !finding.rule.is_warning());
        let others = || violations().filter(|finding| finding.race.is_none());
        let mut groups: Vec<Self> = others().filter(|it| !it.variant.is_empty()).map(|it| Self(vec![it])).collect();
        for finding in others().filter(|it| it.variant.is_empty()) {
            let of_route = groups.iter_mut().filter(|group| group.0[0].route == finding.route);
            match of_route.min_by_key(|group| group.0[0].rank != finding.rank) {
                Some(group) => group.0.push(finding),
                None => groups.push(Self(vec![finding])),
            }
        }
        groups.extend(Self::of_races(violations().filter(|finding| finding.race.is_some())));
        groups
    }

    /// One group for each kind of damage to a table. Those that a GET shows come first, then those with more pairs.
    fn of_races(races: impl Iterator<Item = &'a CallFinding>) -> Vec<Self> {
        let mut groups: Vec<Self> = Vec::new();
        for finding in races {
            match groups.iter_mut().find(|group| group.0[0].has_same_damage(finding)) {
                Some(Self(all)) => {
                    all.insert(all.partition_point(|it| it.precedence() < finding.precedence()), finding);
                }
                None => groups.push(Self(vec![finding])),
            }
        }
        groups.sort_by_key(|group| (group.0[0].precedence().0, Reverse(group.0.len())));
        groups
    }

    /// Groups the warnings among such findings by their rule, and by their service or status.
    pub(crate) fn of_warnings(findings: &[&'a CallFinding]) -> Vec<Self> {
        let mut groups: Vec<Self> = Vec::new();
        for &finding in findings.iter().filter(|finding| finding.rule.is_warning()) {
            match groups.iter_mut().find(|it| (it.0[0].rule, &it.0[0].variant) == (finding.rule, &finding.variant)) {
                Some(Self(all)) => all.insert(all.partition_point(|it| it.is_lasting >= finding.is_lasting), finding),
                None => groups.push(Self(vec![finding])),
            }
        }
        // This puts deadlocks first.
        groups.sort_by_key(|Self(all)| (all[0].rule, (all[0].rule == Rule::RaceError).then_some(&all[0].variant)));
        groups
    }

    /// Such as `false_success, lost_work in DELETE /carts/#`.
    pub(crate) fn title(&self) -> String {
        let rules = Rule::ALL.into_iter().filter(|&rule| self.0.iter().any(|finding| finding.rule == rule));
        format!("{} in {}", rules.map(Rule::name).collect::<Vec<_>>().join(", "), self.0[0].route)
    }

    /// The title with the summary of the first finding.
    pub(crate) fn headline(&self) -> String {
        format!("{}: {}", self.title(), self.0[0].summary)
    }

    /// The labelled details. Findings of the same run share their rows and one command to replay it.
    pub(crate) fn rows(&self) -> Vec<(String, String)> {
        let mut rows = Vec::new();
        let (shown, other_races) = self.0.split_at(if self.0[0].race.is_some() { 1 } else { self.0.len() });
        for (place, first) in shown.iter().enumerate() {
            if self.0[..place].iter().any(|earlier| earlier.rank == first.rank) {
                continue;
            }
            if place > 0 {
                rows.push(("also".to_owned(), format!("{}, in another run:", first.rule.name())));
            }
            let start = rows.len();
            for row in self.0.iter().filter(|finding| finding.rank == first.rank).flat_map(|finding| &finding.details) {
                if Label::of(row) != Some(Label::Replay) && !rows[start..].contains(row) {
                    rows.push(row.clone());
                }
            }
            rows.extend((!first.other_routes.is_empty()).then(|| ("covers".to_owned(), first.other_routes.join(", "))));
            rows.extend(Label::Replay.position_in(&first.details).map(|place| first.details[place].clone()));
        }
        rows.extend(other_races.iter().map(|finding| ("also".to_owned(), pair_with_values(finding))));
        // Compose would take a single `$` for the start of a variable.
        let quoted = |finding: &&CallFinding| json::to_string(&normalised(&finding.entry())).replace('$', "$$");
        let names: Vec<String> = shown.iter().map(quoted).collect();
        rows.push(Label::Intended.row(format!("x-seedstorm: {{accept: [{}]}}", names.join(", "))));
        rows
    }
}

/// Such as `PUT /a with PUT /b: t.n of row 1 is 47; allowed: 44, in either order`.
fn pair_with_values(finding: &CallFinding) -> String {
    let text = |label: Label| label.position_in(&finding.details).map(|place| &finding.details[place].1);
    let pair = format!("{} with {}", finding.route, finding.race.as_ref().map_or("", |race| &race.other_route));
    match text(Label::Result).zip(text(Label::Allowed)) {
        Some((result, allowed)) => format!("{pair}: {result}; allowed: {allowed}"),
        None => pair,
    }
}

/// How much of an enumeration has been done.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct CallCounts {
    /// The number of points.
    pub(crate) points: u64,
    /// The number of points with an attempt that has not been made, and cannot wait for the last pass.
    pub(crate) remaining: u64,
    /// The number of attempts that have been made.
    pub(crate) attempts: u64,
    /// The number of those that could not be judged.
    pub(crate) inconclusive: u64,
    /// The number of test failures that a fault excuses.
    pub(crate) excused: u64,
    /// The number of attempts that have not been made, without those of the last pass.
    pub(crate) missing: u64,
    /// The number of runs that the last pass has yet to make.
    pub(crate) last_pass: u64,
    /// The number of pairs of requests.
    pub(crate) pairs: u64,
    /// The number of those that have not been tried.
    pub(crate) pairs_left: u64,
    /// The number of routes that may change data.
    pub(crate) write_routes: u64,
    /// The number of those that have had a fault.
    pub(crate) tried_routes: u64,
}

impl CallCounts {
    /// Counts these results.
    pub(crate) fn of(calls: &CallResults) -> Self {
        let mut counts = Self { points: calls.points.len() as u64, ..Self::default() };
        let mut routes = BTreeMap::<&str, bool>::new();
        for point in calls.points.iter().filter(|point| point.is_write && !point.attempts.is_empty()) {
            *routes.entry(&point.route).or_default() |= point.attempts.iter().any(|it| it.end != AttemptEnd::NotTried);
        }
        counts.write_routes = routes.len().max(calls.write_routes.len()) as u64;
        counts.tried_routes = routes.values().filter(|&&is_tried| is_tried).count() as u64;
        for point in &calls.points {
            counts.remaining += u64::from(!point.is_tried());
            for attempt in &point.attempts {
                counts.attempts += u64::from(attempt.end != AttemptEnd::NotTried);
                counts.inconclusive += u64::from(attempt.end == AttemptEnd::Inconclusive);
                counts.missing += u64::from(attempt.is_missing());
                let is_pair = attempt.fault == Injection::Overtake;
                counts.last_pass += u64::from(attempt.awaits_last_pass && !is_pair);
                counts.pairs += u64::from(is_pair);
                counts.pairs_left += u64::from(attempt.awaits_last_pass && is_pair);
                counts.excused += u64::from(attempt.excused);
            }
        }
        counts
    }
}

/// How far an enumeration had got when its time ran out.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Incomplete {
    /// The number of runs with a broken call that were made.
    pub(crate) runs: u64,
    /// The number of all such runs, unless the calls were still being recorded.
    pub(crate) planned_runs: Option<u64>,
    /// The real time that the remaining runs would take at the speed of the others, if there were any.
    pub(crate) seconds_left: Option<u64>,
    /// Whether the tests take seconds each.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_slow_tests: bool,
    /// Whether the next command can go on where this one has ended.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_cache: bool,
}

impl Incomplete {
    /// Returns `None` if nothing is left to do. `runs` of the `planned` runs were made in the time `spent`, and `left`
    /// are not made or not confirmed.
    pub(crate) fn of(calls: &CallResults, [runs, planned, left]: [u64; 3], spent: Duration) -> Option<Self> {
        let seconds_left = (runs > 0).then(|| (spent.as_secs_f64() / runs as f64 * left as f64).ceil() as u64);
        let is_known = calls.has_reference || has_no_point(calls);
        (left > 0 || !is_known).then_some(Self {
            runs,
            planned_runs: is_known.then_some(planned),
            seconds_left,
            ..Self::default()
        })
    }
}

/// Whether there is no call to break, however much time the enumeration gets.
pub(crate) fn has_no_point(calls: &CallResults) -> bool {
    let is_final = |gap: &Gap| matches!(gap, Gap::NoCalls | Gap::InProcess | Gap::FailedRun(_));
    calls.points.is_empty() && (calls.has_reference || calls.gaps.iter().any(is_final))
}

/// The worst result of these points with one fault or with any, or `None` if they have no such attempt. A good result
/// needs all attempts but those of the last pass.
pub(crate) fn worst_end(points: &[&PointResult], fault: Option<Injection>) -> Option<AttemptEnd> {
    let attempts = points.iter().flat_map(|point| &point.attempts);
    let of_fault = attempts.filter(|attempt| fault.is_none_or(|fault| fault == attempt.fault));
    of_fault.max_by_key(|it| (it.end != AttemptEnd::NotTried || it.is_missing(), severity(it.end))).map(|it| it.end)
}

fn severity(end: AttemptEnd) -> (bool, bool, AttemptEnd) {
    (end >= AttemptEnd::Warned, end == AttemptEnd::NotTried, end)
}

/// Each route with its points. Those with the worst results come first.
pub(crate) fn routes(calls: &CallResults) -> Vec<(&str, Vec<&PointResult>)> {
    let mut routes: BTreeMap<&str, Vec<&PointResult>> = BTreeMap::new();
    for point in &calls.points {
        routes.entry(&point.route).or_default().push(point);
    }
    for finding in &calls.findings {
        routes.entry(&finding.route).or_default();
    }
    let mut sorted: Vec<(&str, Vec<&PointResult>)> = Vec::new();
    let key = |points: &[&PointResult]| worst_end(points, None).map(severity);
    for route in routes {
        sorted.insert(sorted.partition_point(|earlier| key(&earlier.1) >= key(&route.1)), route);
    }
    sorted
}

fn is_same_point((one, other): (&PointResult, &PointResult)) -> bool {
    let bare = |point: &PointResult| PointResult { attempts: Vec::new(), ..point.clone() };
    bare(one) == bare(other) && one.attempts.iter().map(|it| it.fault).eq(other.attempts.iter().map(|it| it.fault))
}

/// Adds the results of another shard. Returns false, and changes nothing, if it has other points.
pub(crate) fn merge(into: &mut Option<CallResults>, other: Option<CallResults>) -> bool {
    let Some(mut other) = other else { return true };
    let sum = into.get_or_insert_default();
    let is_same = sum.points.len() == other.points.len() && sum.points.iter().zip(&other.points).all(is_same_point);
    if !sum.has_reference {
        std::mem::swap(sum, &mut other);
    } else if other.has_reference && !is_same {
        return false;
    }
    for (point, more) in sum.points.iter_mut().zip(other.points).filter(|_| is_same) {
        for (attempt, more) in point.attempts.iter_mut().zip(more.attempts) {
            if (more.end, more.excused) > (attempt.end, attempt.excused) {
                *attempt = more;
            }
        }
    }
    other.findings.into_iter().for_each(|finding| sum.add_finding(finding));
    other.unconfirmed.retain(|finding| !sum.has_equal(finding));
    sum.unconfirmed.append(&mut other.unconfirmed);
    other.gaps.into_iter().for_each(|gap| sum.add_gap(gap));
    sum.judge_routes();
    true
}

#[cfg(test)]
mod tests {
    use seedstorm_oracle::results::Race;

    use super::*;

    fn finding(rule: Rule, route: &str, variant: &str, rank: u32) -> CallFinding {
        let [route, variant, summary] = [route, variant, ""].map(str::to_owned);
        let details = vec![("fault".to_owned(), rank.to_string()), Label::Replay.row(rule.name().to_owned())];
        let (other_routes, family, reproducer, race, view, formerly) = Default::default();
        CallFinding {
            rule,
            route,
            other_routes,
            family,
            variant,
            rank,
            summary,
            details,
            is_lasting: rank == 9,
            reproducer,
            race,
            view,
            formerly,
        }
    }

    #[test]
    fn an_enumeration_is_incomplete_until_all_attempts_are_made() {
        let incomplete = |counts: [u64; 3], has_reference| {
            let points = Vec::from_iter((counts[1] > 0).then(PointResult::default));
            let calls = CallResults { has_reference, points, ..CallResults::default() };
            let incomplete = Incomplete::of(&calls, counts, Duration::from_secs(10));
            incomplete.map(|it| (it.runs, it.planned_runs, it.seconds_left))
        };
        assert_eq!(incomplete([1, 3, 2], true), Some((1, Some(3), Some(20))));
        assert_eq!(incomplete([0, 1, 1], true), Some((0, Some(1), None)));
        assert_eq!(incomplete([0; 3], false), Some((0, None, None)));
        assert_eq!([incomplete([1, 1, 0], true), incomplete([0; 3], true)], [None, None]);
    }

    #[test]
    fn races_are_grouped_by_their_damage_and_a_visible_one_leads() {
        let race = |route, table: &str, rank, is_visible| {
            let (other_route, other_tables) = ("PUT /x".into(), Vec::new());
            let race = Some(Race { table: table.into(), is_of_count: false, other_route, other_tables, is_visible });
            let mut finding = CallFinding { race, ..finding(Rule::LostUpdate, route, table, rank) };
            let values = [Label::Result.row("n is 1".into()), Label::Allowed.row("2".into())];
            finding.details.extend(values.into_iter().filter(|_| !is_visible));
            finding
        };
        let all = [race("PUT /a", "s", 1, false), race("PUT /a", "t", 2, false), race("PUT /b", "t", 3, true)];
        let groups = FindingGroup::of_violations(&Vec::from_iter(&all));
        let expected = [
            ("fault", "3"),
            ("replay it", "lost_update"),
            ("also", "PUT /a with PUT /x: n is 1; allowed: 2"),
            ("intended?", "x-seedstorm: {accept: [\"lost_update PUT /b with PUT /x\"]}"),
        ];
        assert_eq!(groups.len(), 2);
        assert_eq!(groups[0].rows(), expected.map(|(label, text)| (label.to_owned(), text.to_owned())));
    }

    #[test]
    fn findings_are_grouped_by_route_and_assertion_or_by_status() {
        let all = [
            finding(Rule::FalseSuccess, "PUT /a", "x", 1),
            finding(Rule::FalseSuccess, "PUT /a", "y", 2),
            finding(Rule::LostWork, "PUT /a", "", 2),
            finding(Rule::NoRecovery, "PUT /a", "", 3),
            finding(Rule::NoRecovery, "PUT /b", "", 4),
            finding(Rule::WrongStatus, "PUT /a", "401", 5),
            finding(Rule::WrongStatus, "PUT /b", "401", 6),
            finding(Rule::PartialWrite, "PUT /a", "", 7),
            finding(Rule::PartialWrite, "PUT /b", "", 9),
        ];
        let all = Vec::from_iter(&all);
        let groups = [FindingGroup::of_violations(&all), FindingGroup::of_warnings(&all)].concat();
        let titles = [
            "false_success, no_recovery in PUT /a",
            "false_success, lost_work in PUT /a",
            "no_recovery in PUT /b",
            "wrong_status in PUT /a",
            "partial_write in PUT /b",
        ];
        assert_eq!(Vec::from_iter(groups.iter().map(FindingGroup::title)), titles);
        assert_eq!([groups[0].rows().len(), groups[1].rows().len()], [6, 3]);
    }
}
