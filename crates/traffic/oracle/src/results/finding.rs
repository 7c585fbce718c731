//! A finding, the names that accept it, and what it can have in common with another.

use seedstorm_model::race::RaceView;
use serde::{Deserialize, Serialize};

use super::Rule;

/// A violation or a warning. The fields from `rule` to `variant` identify it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CallFinding {
    /// The rule.
    pub rule: Rule,
    /// The request of the test.
    pub route: String,
    /// The other routes or Redis keys that stand for the same code, in order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub other_routes: Vec<String>,
    /// What these have in common, if they differ in names that the tests have invented. It then identifies the finding
    /// in place of the route.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub family: Option<String>,
    /// What separates the findings of a rule and a route. It is the failed assertion of `false_success`, the property
    /// of `program_failure`, the service of `service_exit`, the new status of `wrong_status`, the table and the other
    /// route of `lost_update`, the error of `race_error`, and otherwise empty.
    pub variant: String,
    /// The position of its attempt in the enumeration. Of equal findings, the one with the lowest is kept.
    pub rank: u32,
    /// What has happened, in a phrase such as `401 when db is unreachable`.
    pub summary: String,
    /// Its lines in reports, each with a label such as `fault`, `answer`, `missing` or `test`.
    pub details: Vec<(String, String)>,
    /// For `partial_write`: whether the writes stay missing when the request is sent again.
    pub is_lasting: bool,
    /// The file that replays it, once that is written.
    pub reproducer: Option<String>,
    /// For `lost_update`: what the two requests have damaged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub race: Option<Race>,
    /// For a race: what reports show of it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub view: Option<RaceView>,
    /// The call whose failure has caused it, such as `error at COMMIT from api to db`. Races have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failed_call: Option<String>,
    /// The other rules under whose names the same run may have been accepted before.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub formerly: Vec<Rule>,
}

/// What two requests have damaged.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Race {
    /// The table, or the request whose answer shows it.
    pub table: String,
    /// Whether only the number of its rows is wrong.
    pub is_of_count: bool,
    /// The damaged column, unless whole rows are wrong.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub column: Option<String>,
    /// The route of the request that has overtaken the finding's own.
    pub other_route: String,
    /// The other tables that differ from an order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub other_tables: Vec<String>,
    /// Whether a GET of the tests shows the damage.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_visible: bool,
}

impl CallFinding {
    /// The narrowest name that accepts it.
    #[must_use]
    pub fn entry(&self) -> String {
        let other = self.race.as_ref().map(|race| format!(" with {}", race.other_route)).unwrap_or_default();
        format!("{} {}{other}", self.rule.name(), self.route)
    }

    /// The names that accept it: its rule with each of its routes, and with its pair in either order.
    pub fn names(&self) -> impl Iterator<Item = String> {
        let (rule, route) = (self.rule.name(), &self.route);
        let others = self.race.iter().map(|race| &race.other_route);
        let pairs =
            others.flat_map(move |it| [format!("{rule} {route} with {it}"), format!("{rule} {it} with {route}")]);
        self.names_with(self.rule).chain(pairs)
    }

    /// The names that accept it by a damaged table.
    pub fn names_of_tables(&self) -> impl Iterator<Item = String> {
        let tables = self.race.iter().flat_map(|race| [&race.table].into_iter().chain(&race.other_tables));
        tables.map(|table| format!("{} {table}", self.rule.name()))
    }

    /// The names under which earlier versions have reported the same defect.
    pub fn former_names(&self) -> impl Iterator<Item = String> {
        // The older rules have paired a request only with itself. Another route may add the same duplicate, though.
        let is_older = self.race.as_ref().is_none_or(|race| race.other_route == self.route || race.is_of_count);
        let older = self.rule.forerunners().iter().chain(&self.formerly).filter(move |_| is_older);
        older.flat_map(|&rule| self.names_with(rule))
    }

    fn names_with(&self, rule: Rule) -> impl Iterator<Item = String> {
        [&self.route].into_iter().chain(&self.other_routes).map(move |route| format!("{} {route}", rule.name()))
    }

    /// Of findings with the same cause, the one with the lowest is the best example.
    #[must_use]
    pub fn precedence(&self) -> (bool, Rule, u32) {
        (!self.is_lasting && !self.race.as_ref().is_some_and(|race| race.is_visible), self.rule, self.rank)
    }

    /// The routes of both requests in alphabetical order, if it is a violation by a race.
    #[must_use]
    pub fn pair(&self) -> Option<[&String; 2]> {
        let own = (self.rule == Rule::RequestRace).then_some(&self.route);
        let other = self.race.as_ref().map(|race| &race.other_route).or(own)?;
        Some([other.min(&self.route), other.max(&self.route)])
    }

    /// Whether both are races that damage one table in the same column, or through the same held request.
    #[must_use]
    pub fn has_same_damage(&self, other: &Self) -> bool {
        self.race.as_ref().zip(other.race.as_ref()).is_some_and(|(one, another)| {
            one.table == another.table && (one.column == another.column || self.route == other.route)
        })
    }

    /// Whether both are equal, or are violations that the same pair, damage or failed call explains.
    #[must_use]
    pub fn has_same_cause(&self, other: &Self) -> bool {
        // Code that ignores an error gives either of two rules. A leak after the same error is another mistake.
        let kind = |it: &Self| if it.rule == Rule::LostWork { Rule::FalseSuccess } else { it.rule };
        self.identity() == other.identity()
            || self.has_same_damage(other)
            || self.pair().is_some() && self.pair() == other.pair()
            || self.failed_call.is_some() && (&self.failed_call, kind(self)) == (&other.failed_call, kind(other))
    }

    /// What equal findings have in common.
    #[must_use]
    pub fn identity(&self) -> (Rule, &str, &str) {
        (self.rule, self.family.as_ref().unwrap_or(&self.route), &self.variant)
    }
}
