//! Which server is promoted: by default the furthest, or as `priority`, `no_failover` and `max_lag` say.
//!
//! The others cannot ask a primary that has failed how far it was. So it reports that to the monitors whenever it looks
//! at the view, as Patroni does. So a failover can lose `max_lag` entries, and those since the last report.

use std::cmp::Reverse;

use super::failover::equals;
use super::view::{CopyId, position, view};
use super::{PrimaryBackup, PrimaryBackupConfig, Server};
use crate::coordination::{Action, Field, Txn};
use crate::raft::{Index, Position};
use seedstorm_base::vec_map::VecMap;
use seedstorm_model::process::Io;

/// The copy that is to take over, of those that have said how far they are. If all lag too far, the last primary may
/// serve again: otherwise none ever could after it has lost unsynced writes.
pub(super) fn successor(
    answers: &VecMap<CopyId, Position>,
    (reported, primary): (Index, Option<&CopyId>),
    config: &PrimaryBackupConfig,
) -> Option<CopyId> {
    let furthest = *answers.values().max()?;
    let is_close = |last: Position| {
        config.params.max_lag.is_none_or(|lag| {
            // A log of the same length can have other entries, if it ends in an older view.
            let is_same = lag > 0 || last == furthest;
            is_same && last.index.saturating_add(lag) >= furthest.index.max(reported)
        })
    };
    let allowed = answers.iter().filter(|&(copy, last)| {
        !config.params.no_failover.contains(copy.server) && (is_close(*last) || Some(copy) == primary)
    });
    let best = allowed
        .max_by_key(|&(copy, last)| (is_close(*last), Reverse(config.ranks.of(copy.server)), last, Reverse(copy)));
    best.map(|(&copy, _)| copy)
}

impl Server {
    /// Lets a look at the view also read the reported position, or report it if the server is primary of that view.
    pub(super) fn exchange_position(&self, look: &mut Txn, io: &Io<'_, PrimaryBackup>) {
        if io.config().params.max_lag.is_none() {
            return;
        }
        look.then.push(Action::Get(position()));
        if self.is_primary() {
            look.otherwise = look.then.clone();
            look.compare.push(equals(view(), Field::Modified, self.view.number.to_string()));
            look.then.insert(0, Action::Put(position(), self.commit.to_string().into(), None));
        }
    }
}
