//! Starts a server of a store again that has crashed, or whose disk has failed.
//!
//! A crash is a failure, but one that is frequent would hide all others if it ended the run. After an error of its
//! disk, a correct server may end in almost any way, or stop serving. It must then recover from a restart.
//!
//! That restart reboots its machine. Linux keeps the pages of a failed sync in its cache for a while, so a server that
//! merely restarted would find them there, and build on data that its disk lacks. Hardly any store survives that.

use std::collections::BTreeMap;
use std::rc::Rc;

use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::time::{Span, Time};
use seedstorm_model::failure::FailureCause;
use seedstorm_model::fault::FaultKind;
use seedstorm_model::orchestrator::Action;
use seedstorm_model::property::Violation;

use crate::event::ProgramEnd;
use crate::lifecycle::agenda::Agenda;
use crate::lifecycle::exits;
use crate::lifecycle::services::{CLEAN_BOOT, Services};
use crate::presets::is_exposed;
use crate::settings::RestartPolicy;
use crate::spec::{Application, COLD_START, Role};

/// How long a server stays down.
const DOWN: Span = Span::secs(1);
/// The crash of one server with which the run ends.
const MOST_CRASHES: u32 = 4;
/// A server whose disk has failed is restarted if the store has not recovered after this part of its time.
const PATIENCE: u64 = 3;
const AFTER_CHANGE: Span = Span::secs(5);

#[derive(Clone)]
pub(super) struct Revival {
    application: Rc<Application>,
    /// The servers whose programs have had an error of their disk since they last started.
    failed_disks: NodeSet,
    /// Those of them that have ended since, and whose machines have yet to reboot.
    stale_caches: NodeSet,
    /// When servers with a failed disk are restarted, unless the store has recovered.
    due: Option<Time>,
    /// Those that were restarted then.
    restarted: NodeSet,
    counts: BTreeMap<NodeId, u32>,
    /// The first crash of each kind.
    pub(super) crashes: Vec<Violation>,
}

impl Revival {
    pub(super) fn of(application: &Rc<Application>) -> Option<Self> {
        let (failed_disks, stale_caches, due, restarted, counts, crashes) = Default::default();
        let revival =
            Self { application: Rc::clone(application), failed_disks, stale_caches, due, restarted, counts, crashes };
        application.shared_settings().restarts_failed().then_some(revival)
    }

    pub(super) fn on_fault(&mut self, kind: FaultKind, node: NodeId, agenda: &Agenda) {
        if matches!(kind, FaultKind::SyncFail | FaultKind::DiskFull) && self.covers(node, agenda) {
            self.failed_disks.insert(node);
        }
    }

    /// The program of a node has ended, or its machine has gone down.
    pub(super) fn on_end(&mut self, node: NodeId) {
        if self.failed_disks.contains(node) {
            self.failed_disks.remove(node);
            self.stale_caches.insert(node);
        }
    }

    /// Whether a crashed server may start again now. A store that needs an operator after a cold start gets none.
    fn may_restart(&self, node: NodeId, services: &Services) -> bool {
        let service = self.application.service(node);
        let mut others = self.application.services.iter().filter(|it| it.role == Role::Server && it.node != node);
        is_exposed(service, "kill")
            && (is_exposed(service, COLD_START) || others.any(|it| services.is_running(it.node)))
    }

    /// Whether it deals with the exits of a node. It leaves a server with a restart policy to that.
    pub(super) fn covers(&self, node: NodeId, agenda: &Agenda) -> bool {
        let service = self.application.service(node);
        let has_policy = service.settings.restart.unwrap_or_default() != RestartPolicy::Never;
        !has_policy && service.role == Role::Server && agenda.report.faults_begin.is_some() && !agenda.goes_on
    }

    /// Returns whether it has dealt with an exit.
    pub(super) fn on_exit(
        &mut self,
        node: NodeId,
        end: &ProgramEnd,
        services: &mut Services,
        agenda: &mut Agenda,
    ) -> bool {
        if !self.covers(node, agenda) {
            return false;
        }
        let count = self.counts.entry(node).or_default();
        if !self.failed_disks.contains(node) || end.is_segmentation_fault() {
            *count += 1;
            agenda.has_failed = true;
            let evidence = exits::evidence(&self.application, self.application.service(node), end);
            if self.crashes.iter().all(|known| FailureCause::of(&known.evidence) != FailureCause::of(&evidence)) {
                self.crashes.push(Violation { property: CLEAN_BOOT.to_owned(), at: agenda.now, evidence });
            }
        }
        let is_excused = *count == 0;
        if *count < MOST_CRASHES && (is_excused || self.may_restart(node, services)) {
            services.restart_at(node, agenda.now + DOWN, agenda);
        } else {
            agenda.actions.push(Action::Finish);
        }
        true
    }

    /// The faults have stopped, and the store must recover `within` this time.
    pub(super) fn on_heal(&mut self, within: Span, agenda: &mut Agenda) {
        self.due = Some(agenda.now + Span(within.0 / PATIENCE));
        agenda.wake(agenda.now);
    }

    /// A change of membership still keeps the store from recovering, so it gets more time.
    pub(super) fn postpone(&mut self, now: Time) {
        self.due = self.due.map(|due| due.max(now + AFTER_CHANGE));
    }

    /// Does what is due while the store has not recovered.
    pub(super) fn work(&mut self, services: &mut Services, agenda: &mut Agenda) {
        for node in self.stale_caches.clone().iter() {
            if services.is_running(node) {
                self.stale_caches.remove(node);
                services.reboot(node, false, agenda.now + DOWN, agenda);
            }
        }
        if !self.failed_disks.is_empty() && self.due.is_some_and(|at| agenda.has_come(at)) {
            for node in std::mem::take(&mut self.failed_disks).iter() {
                if services.is_running(node) {
                    services.reboot(node, false, agenda.now, agenda);
                    self.restarted.insert(node);
                }
            }
        }
    }

    /// The warnings of the run.
    pub(super) fn notes(&self) -> impl Iterator<Item = String> {
        self.restarted.iter().map(|node| {
            let name = &self.application.service(node).name;
            format!("a node needed a restart after a disk error, but had not exited: {name}")
        })
    }
}
