//! Whether the effect of each write route was compared, and if not, why.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{AttemptEnd, AttemptResult, CallResults, Injection};

/// Why the effect of a request was not compared, or only partly. Of several reasons for one route, the first counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Unjudged {
    /// One statement reads a table and writes to it, and no other request can run in between.
    OneStatement,
    /// Some of its pairs have not raced, or the tests that were not recorded may add some.
    PairsLeft,
    /// Its runs are still to be made, or belong to another shard.
    NotTried,
    /// Its runs have given no verdict.
    Inconclusive,
    /// The rows that it writes cannot be seen on the service's connection.
    HiddenRows,
    /// It updates a table that has no primary key or too many rows, or that cannot be read.
    UnreadableTable,
    /// It writes only what reads or timers change too.
    Bookkeeping,
    /// It writes only values that differ from run to run.
    Varying,
    /// It writes the values that are there already.
    Unchanged,
    /// It writes outside of SQL, and no later GET shows that.
    Unread,
    /// It reads and then writes, but is no request of HTTP/1, and so cannot race.
    NotHttp1,
    /// It may write only through functions, procedures or links that are not decoded.
    Opaque,
    /// Only races were tried, and it has none.
    NoRace,
    /// No fault may strike its calls.
    Exempt,
    /// Its calls cannot be told from those of other requests.
    Overlapping,
    /// Its test fails without a fault.
    FailingTest,
    /// It writes to SQLite.
    Sqlite,
    /// It succeeds without any write.
    NoWrite,
    /// It never succeeds.
    Refused,
    /// The two requests of a pair have nothing to do with each other. This is never the reason of a route.
    Unrelated,
}

impl Unjudged {
    /// Whether such a route is partly judged.
    #[must_use]
    pub fn is_partial(self) -> bool {
        self <= Self::PairsLeft
    }

    /// What applies to such routes, and what the user can do about it.
    #[must_use]
    pub const fn words(self) -> [&'static str; 2] {
        match self {
            Self::OneStatement => [
                "one statement may check and write, and that race is not tried",
                "make sure that a constraint backs it",
            ],
            Self::PairsLeft => ["pairs are left, or later tests may add some", "repeat the command, or use --for"],
            Self::NotTried | Self::Unrelated => {
                ["their faults or races are not tried yet", "allow more time with --for"]
            }
            Self::Inconclusive => ["no run gave a verdict", "see the notes"],
            Self::HiddenRows => ["their rows are hidden", "turn row-level security off for the tests"],
            Self::UnreadableTable => ["a table cannot be compared", "give it a primary key and at most 2,000 rows"],
            Self::Bookkeeping => ["GETs or timers write the same", "turn those writes off for the tests"],
            Self::Varying => ["their values are random or depend on the time", "check them in a test"],
            Self::Unchanged => ["they change no value", "send values that differ from the stored ones"],
            Self::Unread => ["no GET shows their writes outside of SQL", "read the change back in the test"],
            Self::NotHttp1 => ["races need HTTP/1", "send the same request over HTTP/1 too"],
            Self::Opaque => ["their writes are not decoded", "read the change back in the test"],
            Self::NoRace => ["they have no race to try", "leave out --faults races"],
            Self::Exempt => ["no fault may strike their calls", "remove `exempt: request`"],
            Self::Overlapping => ["they overlap with other requests", "send each alone in one test"],
            Self::FailingTest => ["their tests fail without a fault", "make these pass"],
            Self::Sqlite => ["they write to SQLite", "use PostgreSQL or MySQL"],
            Self::NoWrite => ["no write was seen", "if they should write, keep the data in a service of its own"],
            Self::Refused => ["they never succeed", "send one request that works"],
        }
    }
}

/// A route that is meant to change data.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WriteRoute {
    /// Such as `PATCH /cards/#`.
    pub route: String,
    /// The answers that its requests get without faults.
    pub statuses: Vec<String>,
    /// Whether one of them gets 2xx, or causes a write.
    pub has_effect: bool,
    /// What keeps it from being judged, however much time the search gets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub obstacle: Option<Unjudged>,
    /// Why its effect was not compared, unless it was.
    pub not_judged: Option<Unjudged>,
    /// Whether that relies on the runs of earlier commands.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub by_earlier_commands: bool,
}

impl WriteRoute {
    /// Whether any of its effects was compared.
    #[must_use]
    pub fn is_at_least_partly_judged(&self) -> bool {
        self.not_judged.is_none_or(Unjudged::is_partial)
    }

    /// Such as `PATCH /cards/# (401)`.
    #[must_use]
    pub fn with_statuses(&self) -> String {
        format!("{} ({})", self.route, self.statuses.join(", "))
    }
}

/// Why these attempts of a route have not compared its effect. If it has pairs, one of them must have.
fn why_unjudged(attempts: &[AttemptResult]) -> Option<Unjudged> {
    let is_pair = |it: &&AttemptResult| it.fault == Injection::Overtake && it.blind_spot != Some(Unjudged::Unrelated);
    let has_pairs = attempts.iter().any(|it| is_pair(&it));
    let reasons = attempts.iter().filter(|it| !has_pairs || is_pair(it)).map(|it| match it.end {
        AttemptEnd::NotTried => Some(Unjudged::NotTried),
        AttemptEnd::Inconclusive => it.blind_spot.or(Some(Unjudged::Inconclusive)),
        _ => it.blind_spot.filter(|&why| why != Unjudged::Unrelated),
    });
    // More time does not help a route whose pairs have shown nothing so far.
    reasons.min_by_key(|&why| (why == Some(Unjudged::NotTried), why)).unwrap_or(Some(Unjudged::Exempt))
}

impl CallResults {
    /// Fills [`WriteRoute::not_judged`] from the attempts. A route with a violation is at least partly judged.
    pub fn judge_routes(&mut self) {
        let mut attempts: BTreeMap<&str, Vec<AttemptResult>> = BTreeMap::new();
        for point in &self.points {
            attempts.entry(&point.route).or_default().extend(&point.attempts);
        }
        for route in &mut self.write_routes {
            let own = attempts.get(route.route.as_str()).map_or(&[][..], Vec::as_slice);
            let is_violated = own.iter().any(|it| it.end == AttemptEnd::Violated);
            let is_pending = own.is_empty() && !self.has_reference;
            let of_attempts = if is_pending { Some(Unjudged::NotTried) } else { why_unjudged(own) };
            let is_left = |it: &AttemptResult| it.fault == Injection::Overtake && it.end == AttemptEnd::NotTried;
            let pairs_left = (!self.has_reference || own.iter().any(is_left)).then_some(Unjudged::PairsLeft);
            let why = route.obstacle.filter(|it| !it.is_partial()).or(of_attempts).filter(|_| !is_violated);
            route.not_judged = why.or(pairs_left).or(route.obstacle.filter(|it| it.is_partial()));
        }
    }

    /// The write routes that were not judged, by their reasons.
    #[must_use]
    pub fn unjudged_routes(&self) -> BTreeMap<Unjudged, Vec<&WriteRoute>> {
        let mut all: BTreeMap<Unjudged, Vec<&WriteRoute>> = BTreeMap::new();
        for route in &self.write_routes {
            route.not_judged.into_iter().for_each(|why| all.entry(why).or_default().push(route));
        }
        all
    }

    /// Whether the whole suite has requests that should write, and none of them has any effect.
    #[must_use]
    pub fn has_only_refused_writes(&self) -> bool {
        self.has_reference && !self.write_routes.is_empty() && self.write_routes.iter().all(|it| !it.has_effect)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::results::AttemptEnd::{Inconclusive, NotTried, Recovered};
    use crate::results::Injection::{Outage, Overtake};

    #[test]
    fn a_route_with_pairs_needs_one_that_has_compared_its_effect() {
        let (unread, unrelated) = (Some(Unjudged::Unread), Some(Unjudged::Unrelated));
        for (attempts, expected) in [
            (vec![], Some(Unjudged::Exempt)),
            (vec![(Outage, NotTried, None), (Outage, Recovered, None)], None),
            (vec![(Outage, Inconclusive, None)], Some(Unjudged::Inconclusive)),
            (vec![(Outage, Recovered, None), (Overtake, NotTried, None)], Some(Unjudged::NotTried)),
            (vec![(Outage, Recovered, None), (Overtake, Recovered, unrelated)], None),
            (vec![(Overtake, Recovered, unread), (Overtake, NotTried, None)], unread),
            (vec![(Overtake, Recovered, unread), (Overtake, Recovered, None)], None),
        ] {
            let attempt = |&(fault, end, blind_spot)| AttemptResult { end, blind_spot, ..AttemptResult::new(fault) };
            assert_eq!(why_unjudged(&Vec::from_iter(attempts.iter().map(attempt))), expected, "{attempts:?}");
        }
    }
}
