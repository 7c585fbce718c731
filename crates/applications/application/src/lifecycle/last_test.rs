//! Ends a suite early: after the setting `last_test`, or when a trial run has seen enough.

use seedstorm_kernel::activity;
use seedstorm_model::process::capture::{Packet, PacketContent};
use seedstorm_oracle::experiment::LARGE_SUITE;
use seedstorm_suite::{Status, TestProgress};

use super::Lifecycle;
use crate::event::Order;

#[derive(Clone, Default)]
pub(super) struct LastTest {
    passed: usize,
    failed: usize,
    /// The last test, once it has ended.
    ended: Option<String>,
}

/// Whether a client sends HTTP, a push to Redis, or a TLS handshake that may hide either.
pub(super) fn is_request(packet: &Packet) -> bool {
    matches!(&packet.content, PacketContent::Data(_, bytes) if !packet.is_from_server && begins_request(bytes))
}

/// A word in capitals is not enough for HTTP, because a later segment of a long SQL statement can begin with one.
fn begins_request(bytes: &[u8]) -> bool {
    let (method, rest) = bytes.split_at(bytes.iter().take_while(|byte| byte.is_ascii_uppercase()).count());
    let has_target = [" /", " http", " * HTTP/"].iter().any(|start| rest.starts_with(start.as_bytes()));
    let has_push = || bytes.windows(4).any(|it| it.eq_ignore_ascii_case(b"push") || it.eq_ignore_ascii_case(b"xadd"));
    method.len() >= 3 && has_target || bytes.starts_with(b"*") && has_push() || bytes.starts_with(&[0x16, 3])
}

impl Lifecycle {
    /// Whether the machines of the tests must begin a turn with each test, which a snapshot or a profile needs.
    pub(super) fn splits_tests(&self) -> bool {
        let settings = self.application.shared_settings();
        settings.suite && self.agenda.is_trial()
            || settings.large_suite.as_ref().is_some_and(|it| !it.snapshots.is_empty())
    }

    /// Adds the orders with which a machine reports what this file and a profile need.
    pub(super) fn ask_for_single_tests(&self, orders: &mut Vec<Order>) {
        if self.splits_tests() || self.application.shared_settings().last_test.is_some() {
            orders.extend((!orders.contains(&Order::FollowTests)).then_some(Order::FollowTests));
        }
        orders.extend(self.splits_tests().then_some(Order::SplitTests));
        orders.extend((self.splits_tests() && self.agenda.is_trial()).then_some(Order::WatchOpenings));
    }

    /// The command is killed when another test begins, because a runner may try the last one again.
    pub(super) fn watch_for_last_test(&mut self, progress: &[TestProgress]) {
        let (settings, state) = (self.application.shared_settings(), &mut self.last_test);
        let (is_trial, has_services) = (self.agenda.is_trial(), self.application.services.len() > 1);
        // The run that records the calls goes through all tests anyway.
        let is_short = is_trial && settings.short_trial && has_services && self.agenda.report.has_requests;
        for change in progress {
            match change {
                TestProgress::Ended(test) if state.ended.is_none() && test.status != Status::Skipped => {
                    *(if test.status == Status::Passed { &mut state.passed } else { &mut state.failed }) += 1;
                    let has_seen_enough = if settings.short_trial {
                        is_short && state.passed >= settings.trial_tests.unwrap_or(LARGE_SUITE).max(state.failed)
                    } else {
                        is_trial && settings.trial_tests.is_some_and(|tests| state.passed + state.failed >= tests)
                    };
                    let is_last = !is_trial && settings.last_test.as_ref() == Some(&test.name);
                    state.ended = (has_seen_enough || is_last).then(|| test.name.clone());
                    activity::note_test(&test.name, test.status == Status::Passed);
                }
                TestProgress::Began(name) if state.ended.as_ref().is_some_and(|last| last != name) => {
                    self.agenda.report.last_tried.clone_from(&state.ended);
                    self.tests.cut_short(&mut self.agenda);
                }
                _ => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::begins_request;

    #[test]
    fn parts_of_sql_statements_are_no_requests() {
        for request in ["PUT /a HTTP/1.1", "GET http://shop/ HTTP/1.1", "PRI * HTTP/2.0", "*3\r\n$5\r\nRPUSH"] {
            assert!(begins_request(request.as_bytes()), "{request}");
        }
        for other in ["NOT NULL, name TEXT", "SELECT * FROM rooms", "TABLE", "*2\r\n$3\r\nGET", ""] {
            assert!(!begins_request(other.as_bytes()), "{other}");
        }
    }
}
