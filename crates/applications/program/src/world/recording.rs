//! Records what a program does to the world in which it starts in advance, and repeats that in the world of its node.

use std::rc::Rc;

use seedstorm_machine::files::{Change, Tree};
use seedstorm_machine::hosts::Hosts;
use seedstorm_model::process::site::Site;
use seedstorm_supervisor::{Observer, World};

use super::NodeWorld;
use crate::facts::log::Log;

pub(crate) const USES_DATA: &str = "accesses its data at a point that cannot be predicted";

/// Something that a program has done to its world.
#[derive(Clone)]
pub(super) enum Step {
    Change(Change),
    Print(Vec<u8>),
    Report(Vec<u8>),
    Edge(u64),
    Call(Site),
    Return(Site, bool),
}

/// What a start-up has done so far.
#[derive(Clone, Default)]
pub(crate) struct Recording {
    steps: Rc<Vec<Step>>,
    /// Whether the next system call needs the world of the node.
    pub(crate) has_ended: bool,
    /// What the program has done that cannot be done in advance, if anything.
    pub(crate) obstacle: Option<&'static str>,
}

impl Recording {
    fn add(&mut self, step: Step) {
        // The syscall buffer answers some of these without a stop.
        if !matches!(&step, Step::Call(site) | Step::Return(site, _) if site.call.is_message()) {
            Rc::make_mut(&mut self.steps).push(step);
        }
    }

    /// Does the same to another world.
    fn replay(&self, world: &mut NodeWorld) {
        let has_anchors = world.has_anchors();
        for step in self.steps.iter() {
            match step {
                Step::Change(change) => world.change(change.clone()),
                Step::Print(bytes) => world.print(bytes),
                Step::Report(line) => world.report(line),
                Step::Edge(edge) => world.report_edge(*edge),
                Step::Call(site) if has_anchors => world.reach_call(site),
                Step::Return(site, has_changed_files) if has_anchors => {
                    world.reach_return(site, *has_changed_files);
                }
                Step::Call(_) | Step::Return(..) => {}
            }
        }
    }

    /// Whether a fault waits for a system call or a log line of the start-up.
    pub(crate) fn is_awaited(&self, log: &Log) -> bool {
        let sites = self.steps.iter().filter_map(|step| if let Step::Call(site) = step { Some(site) } else { None });
        let logged = self.steps.iter().flat_map(|step| match step {
            Step::Print(bytes) => &bytes[..],
            Step::Change(Change::Write { data, .. }) if !log.files.is_empty() => data,
            _ => &[],
        });
        log.anchors.awaits_any(sites, &log.secrets.mask_bytes(&logged.copied().collect::<Vec<u8>>()))
    }
}

impl NodeWorld {
    /// The world in which its program starts in advance, on a preview of its files.
    pub(crate) fn before_start_up(&self, seed: u64, preview: Tree) -> Self {
        let mut early = Self::new((self.sockets.me(), self.sockets.nodes()), seed, preview);
        early.set_names(self.names.clone());
        Self { recording: Some(Recording::default()), rules: self.rules.clone(), processors: self.processors, ..early }
    }

    /// All that a program which starts in advance sees of the other nodes.
    pub(crate) fn view_of_cluster(&self) -> (Hosts, u32) {
        (self.names.clone(), self.sockets.nodes())
    }

    pub(crate) fn recording(&self) -> Recording {
        self.recording.clone().unwrap_or_default()
    }

    /// Takes over, at the time `now`, from the world in which its program has started in advance.
    pub(crate) fn take_over(&mut self, early: &mut Self, now: u64) {
        early.recording().replay(self);
        self.sockets.adopt(early.sockets.clone());
        self.unsupported.append(&mut early.unsupported);
        self.lag = now - (early.sockets.now + 1);
    }

    /// Records a step, if a program starts in advance here. Returns whether one does.
    pub(super) fn record(&mut self, step: impl FnOnce() -> Step) -> bool {
        self.recording.as_mut().map(|recording| recording.add(step())).is_some()
    }

    /// A program has done something that cannot be done in advance.
    pub(super) fn note_obstacle(&mut self, what: &'static str) {
        self.recording.iter_mut().for_each(|recording| _ = recording.obstacle.get_or_insert(what));
    }
}
