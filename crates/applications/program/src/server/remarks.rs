//! Finds the [remarks](crate::context::remarks) about a node of a store.

use seedstorm_supervisor::UsedFile;

use super::Server;
use crate::context::remarks::Remark;

impl Server {
    /// The remarks of this turn, each with the name of the machine. It must come before the end of the program is
    /// handled, and before its port is checked.
    pub(super) fn take_remarks(&mut self, now: u64) -> Vec<(String, Remark)> {
        let Some(panics) = &mut self.machine.world.log.panics else { return Vec::new() };
        let mut all: Vec<Remark> = panics.take_new().map(Remark::Panic).collect();
        if let Some(exit) = self.exit() {
            all.push(Remark::Ended);
            let restarts = self.state.is_terminating || self.excuses_end(now) && !exit.end.exit.is_crash(true);
            all.extend((self.state.program.may_refuse && !restarts).then(|| Remark::Refused(exit.end.to_string())));
        }
        let awaited = self.state.listens_by.and(self.state.program.port);
        all.extend(awaited.filter(|&port| self.sockets().listens_only_at_ipv6(port)).map(Remark::OnlyIpv6));
        all.into_iter().map(|remark| (self.machine.world.name.clone(), remark)).collect()
    }

    /// The files of the host that programs have used in this turn. Writes to them are noted only for a store.
    pub(super) fn take_used_files(&mut self) -> Vec<UsedFile> {
        let mut files = self.machine.take_used_files();
        files.retain(|file| self.state.program.is_of_store || !matches!(file, UsedFile::Written(_)));
        files
    }
}
