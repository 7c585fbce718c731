//! Groups the findings of broken calls, so that one cause is one finding in all reports.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use seedstorm_base::digits::plural;
use seedstorm_base::json;
use seedstorm_model::label::Label;
use seedstorm_oracle::results::{CallFinding, Rule};

use crate::accept::normalised;

/// Findings that are reported together: violations with one cause, or similar warnings. There is at least one, and the
/// worst is first.
#[derive(Clone, Debug)]
pub(crate) struct FindingGroup<'a>(pub Vec<&'a CallFinding>);

impl<'a> FindingGroup<'a> {
    /// Groups the violations among findings that are in the order of their identities. Races come last, and of these
    /// first the ones that a GET shows, then those with more pairs.
    pub(crate) fn of_violations(findings: &[&'a CallFinding]) -> Vec<Self> {
        let mut groups: Vec<Self> = Vec::new();
        for &finding in findings.iter().filter(|finding| !finding.rule.is_warning()) {
            let is_same_run = |it: &CallFinding| (&it.route, it.rank) == (&finding.route, finding.rank);
            let is_linked = |group: &mut Self| group.0.iter().any(|it| it.has_same_cause(finding) || is_same_run(it));
            let mut all: Vec<_> = groups.extract_if(.., is_linked).flat_map(|group| group.0).collect();
            all.push(finding);
            all.sort_by_key(|it| it.precedence());
            groups.push(Self(all));
        }
        groups.sort_by_key(|group| group.0[0].identity());
        let mut joined: Vec<Self> = Vec::new();
        for group in groups {
            // Several rules may describe one mistake in a route. Another assertion shows another mistake, though.
            let route = group.only_route().filter(|_| group.0.iter().all(|it| it.variant.is_empty()));
            match joined.iter_mut().find(|earlier| route.is_some() && earlier.only_route() == route) {
                Some(earlier) => earlier.0.extend(group.0),
                None => joined.push(group),
            }
        }
        joined.sort_by_key(|Self(all)| all[0].pair().map(|_| (all[0].precedence().0, Reverse(all.len()))));
        joined
    }

    /// The route of all its findings, unless they have several or are races.
    fn only_route(&self) -> Option<&'a str> {
        let route = &self.0[0].route;
        self.0.iter().all(|it| it.route == *route && it.pair().is_none()).then_some(route)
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

    /// The findings whose details are shown, and those that are only listed.
    fn shown_and_listed(&self) -> (Vec<&'a CallFinding>, Vec<&'a CallFinding>) {
        let first = self.0[0];
        self.0.iter().partition(|it| std::ptr::eq(**it, first) || it.route == first.route && it.pair().is_none())
    }

    /// The routes with its violation, besides that of the first finding.
    pub(crate) fn other_routes(&self) -> BTreeSet<&'a str> {
        self.0.iter().map(|finding| &*finding.route).filter(|route| *route != self.0[0].route).collect()
    }

    /// Such as `false_success, lost_work in DELETE /carts/# and 2 more routes`.
    pub(crate) fn title(&self) -> String {
        let shown = self.shown_and_listed().0;
        let rules = Rule::ALL.into_iter().filter(|&rule| shown.iter().any(|finding| finding.rule == rule));
        let title = format!("{} in {}", Vec::from_iter(rules.map(Rule::name)).join(", "), self.0[0].route);
        match self.other_routes().len() as u64 {
            more @ 1.. if self.0[0].failed_call.is_some() => format!("{title} and {}", plural(more, "more route")),
            _ => title,
        }
    }

    /// The title with the summary of the first finding.
    pub(crate) fn headline(&self) -> String {
        format!("{}: {}", self.title(), self.0[0].summary)
    }

    /// The labelled details. Findings of the same run share their rows and one command to replay it.
    pub(crate) fn rows(&self) -> Vec<(String, String)> {
        let (mut rows, (shown, listed)) = (Vec::new(), self.shown_and_listed());
        for (place, first) in shown.iter().enumerate() {
            if shown[..place].iter().any(|earlier| earlier.rank == first.rank) {
                continue;
            }
            if place > 0 {
                rows.push(("also".to_owned(), format!("{}, in another run:", first.rule.name())));
            }
            let start = rows.len();
            for row in shown.iter().filter(|finding| finding.rank == first.rank).flat_map(|finding| &finding.details) {
                if Label::of(row) != Some(Label::Replay) && !rows[start..].contains(row) {
                    rows.push(row.clone());
                }
            }
            rows.extend((!first.other_routes.is_empty()).then(|| ("covers".to_owned(), first.other_routes.join(", "))));
            rows.extend(Label::Replay.position_in(&first.details).map(|place| first.details[place].clone()));
        }
        rows.extend(listed.iter().map(|finding| ("also".to_owned(), in_one_line(finding))));
        rows.dedup();
        let mut names: Vec<String> = Vec::new();
        for finding in if self.0[0].pair().is_some() { &shown } else { &self.0 } {
            // Compose would take a single `$` for the start of a variable.
            let name = json::to_string(&normalised(&finding.entry())).replace('$', "$$");
            names.extend((!names.contains(&name)).then_some(name));
        }
        rows.push(Label::Intended.row(format!("x-seedstorm: {{accept: [{}]}}", names.join(", "))));
        rows
    }
}

/// Such as `PUT /a with PUT /b: t.n of row 1 is 47; allowed: 44, in either order`, or
/// `false_success in PUT /a: error at COMMIT from api to db`.
fn in_one_line(finding: &CallFinding) -> String {
    let Some(race) = &finding.race else {
        let why = finding.failed_call.as_ref().unwrap_or(&finding.summary);
        let file = finding.reproducer.as_ref().map(|path| format!("; see {path}")).unwrap_or_default();
        return format!("{} in {}: {why}{file}", finding.rule.name(), finding.route);
    };
    let text = |label: Label| label.position_in(&finding.details).map(|place| &finding.details[place].1);
    let pair = format!("{} with {}", finding.route, race.other_route);
    match text(Label::Result).zip(text(Label::Allowed)) {
        Some((result, allowed)) => format!("{pair}: {result}; allowed: {allowed}"),
        None => pair,
    }
}

#[cfg(test)]
mod tests {
    use seedstorm_oracle::results::Race;

    use super::*;

    fn finding(rule: Rule, route: &str, variant: &str, rank: u32) -> CallFinding {
        let [route, variant] = [route, variant].map(str::to_owned);
        let details = vec![("fault".to_owned(), rank.to_string()), Label::Replay.row(rule.name().to_owned())];
        CallFinding { rule, route, variant, rank, details, is_lasting: rank == 9, ..CallFinding::default() }
    }

    /// A race that damages a place such as `t.n`. A GET shows the one with the rank 3.
    fn race([route, other]: [&str; 2], place: &str, rank: u32) -> CallFinding {
        let (table, column) = place.split_once('.').unwrap();
        let (table, column, is_visible) = (table.into(), Some(column.into()), rank == 3);
        let race = Some(Race { table, column, other_route: other.into(), is_visible, ..Race::default() });
        let mut finding = CallFinding { race, ..finding(Rule::LostUpdate, route, &format!("{place} {other}"), rank) };
        let values = [Label::Result.row("n is 1".into()), Label::Allowed.row("2".into())];
        finding.details.extend(values.into_iter().filter(|_| !is_visible));
        finding
    }

    fn ranks(all: &[CallFinding]) -> Vec<Vec<u32>> {
        let groups = FindingGroup::of_violations(&Vec::from_iter(all));
        groups.iter().map(|group| group.0.iter().map(|it| it.rank).collect()).collect()
    }

    #[test]
    fn races_are_grouped_by_their_damage_and_a_visible_one_leads() {
        let all = [
            race(["PUT /a", "PUT /y"], "s.n", 1),
            race(["PUT /a", "PUT /x"], "t.n", 2),
            race(["PUT /b", "PUT /x"], "t.n", 3),
        ];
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
    fn one_pair_is_one_finding_and_two_races_on_one_table_are_two() {
        let all = [
            finding(Rule::RequestRace, "PUT /c", "", 0),
            race(["PUT /a", "PUT /b"], "s.n", 1),
            race(["PUT /b", "PUT /a"], "t.n", 2),
            race(["PUT /c", "PUT /c"], "t.m", 3),
        ];
        assert_eq!(ranks(&all), [[3, 0], [1, 2]]);
    }

    #[test]
    fn one_failed_call_is_one_finding_and_two_causes_stay_two() {
        let at = |call: &str, finding| CallFinding { failed_call: Some(call.into()), ..finding };
        let all = [
            at("COMMIT", finding(Rule::FalseSuccess, "PUT /a", "x", 2)),
            at("COMMIT", finding(Rule::FalseSuccess, "PUT /b", "", 1)),
            at("DEL", finding(Rule::FalseSuccess, "PUT /c", "y", 3)),
            at("COMMIT", finding(Rule::LostWork, "PUT /d", "", 0)),
            at("COMMIT", finding(Rule::NoRecovery, "PUT /a", "", 4)),
        ];
        assert_eq!(ranks(&all), [&[1, 2, 0][..], &[3], &[4]]);
        let group = &FindingGroup::of_violations(&Vec::from_iter(&all))[0];
        assert_eq!(group.title(), "false_success in PUT /b and 2 more routes");
        assert!(group.rows().contains(&("also".into(), "lost_work in PUT /d: COMMIT".into())));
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
