//! Finds the faults that have lost an acknowledged write in this very run.
//!
//! A store without `fsync` loses some write in each power failure. A run with any one of them then fails in the same
//! way, so further runs cannot tell which of them has lost the write that the report shows.

use seedstorm_base::ids::NodeId;
use seedstorm_base::time::Time;
use seedstorm_model::anomaly::Anomaly;
use seedstorm_model::episode::Episode;
use seedstorm_model::process::capture::Survival;

use crate::blame::Suspect;
use crate::comparison::Comparison;
use crate::entry::Impact;

impl Impact {
    /// The worst that it has done to the unsynced writes of this value. Those that it has kept count only if it has
    /// lost something else on their node, since a store may drop all that follows a damaged record.
    fn fate_of(&self, value: &str) -> Option<Survival> {
        let damaged =
            self.unsynced.iter().filter(|(_, changes)| changes.iter().any(|it| it.survival != Survival::Kept));
        let changes = damaged.flat_map(|(_, changes)| changes);
        changes.filter(|change| change.offset_of(value).is_some()).map(|change| change.survival).min()
    }
}

impl Comparison<'_> {
    /// The ids of the power failures whose lost bytes contain the write that a read has missed, in the order of time.
    /// If there are none, those that have kept the write but lost other bytes take their place.
    #[must_use]
    pub fn erasers(&self) -> Vec<String> {
        let Some((conflict, value)) = self.conflict.as_ref().and_then(|it| Some((it, it.lost_value()?))) else {
            return Vec::new();
        };
        let [began, ended] = conflict.period();
        let mut fates: Vec<(&str, Survival)> = Vec::new();
        for (index, impact) in self.faults() {
            if (began..=ended).contains(&self.entries[index].at) {
                fates.extend(impact.fate_of(value).map(|fate| (&*impact.id, fate)));
            }
        }
        if fates.iter().any(|(_, fate)| *fate != Survival::Kept) {
            fates.retain(|(_, fate)| *fate != Survival::Kept);
        }
        fates.into_iter().map(|(id, _)| id.to_owned()).collect()
    }

    /// The period of the operations that are impossible together, and the server of the first.
    fn contradiction(&self) -> Option<([Time; 2], Option<NodeId>)> {
        let account = self.run.account;
        if let Some(conflict) = &self.conflict {
            return Some((conflict.period(), account.server_of(&conflict.steps().next()?.id)));
        }
        if let Some(episode) = Episode::of(&self.violation.evidence) {
            return Some((episode.period, account.server_of(episode.operations.first()?)));
        }
        let anomaly = Anomaly::of(&self.violation.evidence)?;
        let first = anomaly.operations.iter().min_by_key(|run| run.sent)?;
        Some((anomaly.period(), account.statements.get(&first.id).and_then(|all| Some(all.last()?.server))))
    }

    /// Reorders the suspects that stop nodes among themselves. A write is at stake in the first restart of its server,
    /// even if it was only in memory or is encoded on the disk, so the earliest after the write comes first.
    pub(crate) fn put_first_restart_first(&self, suspects: &mut [Suspect]) {
        let Some(([began, ended], server)) = self.contradiction() else { return };
        let entry = |suspect: &Suspect| &self.entries[suspect.story.index];
        let stops_nodes = |suspect: &Suspect| entry(suspect).impact.as_ref().is_some_and(|it| it.stops_nodes);
        let places: Vec<usize> = (0..suspects.len()).filter(|&place| stops_nodes(&suspects[place])).collect();
        let mut restarts: Vec<Suspect> = places.iter().map(|&place| suspects[place].clone()).collect();
        restarts.sort_by_key(|suspect| {
            let fault = entry(suspect);
            let hits_server = fault.impact.as_ref().zip(server).is_some_and(|(it, server)| it.nodes.contains(server));
            if (began..=ended).contains(&fault.at) { (!hits_server, fault.at) } else { (true, Time::MAX) }
        });
        for (place, restart) in places.into_iter().zip(restarts) {
            suspects[place] = restart;
        }
    }
}
