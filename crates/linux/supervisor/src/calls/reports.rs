//! Passes on what programs [report](crate::sdk) through the library and through the file.

use super::{CallResult, DONE};
use crate::abi::Ptr;
use crate::machine::Machine;
use crate::object::Kind;
use crate::sdk::{EDGE, LONGEST_REPORT};
use crate::world::World;

impl<W: World> Machine<W> {
    /// The library's own system call.
    pub(super) fn report_from_library(&mut self, thread: usize) -> CallResult {
        let [address, length, ..] = self.threads[thread].call_arguments();
        if length == EDGE {
            self.world.report_edge(address);
            return DONE;
        }
        let report = self.load(thread, Ptr(address), length.min(LONGEST_REPORT as u64) as usize)?;
        self.note_data(thread, "reports", &report);
        self.world.report(&report);
        DONE
    }

    /// Each open file collects its own line, so that the lines of several programs never mix.
    pub(super) fn put_into_reports(&mut self, object: usize, bytes: &[u8]) -> usize {
        let Kind::Reports(line) = &mut self.objects[object].kind else { return 0 };
        for part in bytes.split_inclusive(|&byte| byte == b'\n') {
            line.extend(&part[..part.len().min(LONGEST_REPORT - line.len())]);
            if part.ends_with(b"\n") {
                self.world.report(line);
                line.clear();
            }
        }
        bytes.len()
    }
}
