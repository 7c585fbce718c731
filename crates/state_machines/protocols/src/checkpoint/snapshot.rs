//! How checkpoints are taken, and when they are complete.

use super::bugs::Bug;
use super::disk::{Received, Write};
use super::message::{Fact, Item, Timer};
use super::{FIRST, Io, NodeId, NodeSet, Worker};

impl Worker {
    /// An item arrived. Uncoordinated workers sync each item before they use it. In a snapshot, only those count that
    /// were on their way.
    pub(super) fn on_item(&mut self, from: NodeId, number: u64, item: Item, io: &mut Io<'_, Self>) {
        if !io.config().is_coordinated() || self.awaited.contains(from) {
            self.write(Write::Received(self.checkpoint, Received { from, number, item }), io);
        }
        match item {
            Item::Tokens(edge, tokens) => self.state.arrived[edge as usize].push_back(tokens),
            Item::Marker(checkpoint) => {
                if checkpoint > self.checkpoint {
                    self.begin(checkpoint, io);
                }
                self.awaited.remove(from);
                if self.awaited.is_empty() {
                    self.on_whole(io);
                }
            }
            Item::Saved { checkpoint, has_finished } => self.on_saved(from, checkpoint, has_finished, io),
            Item::Complete(checkpoint) => self.complete(checkpoint, io),
        }
    }

    /// Saves the present state. The worker does nothing else until that is synced.
    pub(super) fn begin(&mut self, checkpoint: u64, io: &mut Io<'_, Self>) {
        io.fact(Fact::Began(checkpoint));
        self.checkpoint = checkpoint;
        (self.saved_by, self.have_finished) = (NodeSet::default(), true);
        let bug = io.config().injected_bug;
        let is_torn = !io.config().is_coordinated() && bug.is(Bug::TornCheckpoint);
        if !io.config().is_coordinated() {
            if bug.is(Bug::EarlyCut) {
                self.write(Write::Complete(checkpoint), io);
            }
        } else if bug.is(Bug::LateMarker) {
            io.arm(Timer::Mark, io.config().params.step);
        } else {
            self.send_markers(io);
        }
        let mut state = self.state.clone();
        let cells = std::mem::take(&mut state.cells);
        if io.config().is_coordinated() {
            self.awaited = io.peers().collect();
            // What is on its way is in the checkpoints of the receivers.
            state.links.iter_mut().for_each(|link| link.unacked.clear());
        }
        self.write(Write::State(checkpoint, state.into()), io);
        for (place, tokens) in cells.into_iter().enumerate() {
            self.write(Write::Cell(checkpoint, tokens), io);
            if place == 0 && is_torn {
                self.write(Write::Whole(checkpoint), io);
                self.write(Write::Complete(checkpoint), io);
            }
        }
        if !io.config().is_coordinated() {
            self.on_whole(io);
        }
    }

    pub(super) fn send_markers(&mut self, io: &mut Io<'_, Self>) {
        for peer in io.peers() {
            self.send(peer, Item::Marker(self.checkpoint), io);
        }
    }

    /// The last record makes the others count.
    fn on_whole(&mut self, io: &mut Io<'_, Self>) {
        let checkpoint = self.checkpoint;
        self.write(Write::Whole(checkpoint), io);
        io.fact(Fact::Saved(checkpoint));
        let has_finished = self.saved_step(checkpoint) == io.config().params.steps;
        if !io.config().is_coordinated() {
            self.complete(checkpoint, io);
            return self.save_later(has_finished, io);
        }
        if io.config().injected_bug.is(Bug::EarlyDelete) {
            self.write(Write::Complete(checkpoint), io);
        }
        if io.me() == FIRST {
            self.on_saved(FIRST, checkpoint, has_finished, io);
        } else {
            self.send(FIRST, Item::Saved { checkpoint, has_finished }, io);
        }
    }

    /// Older checkpoints can go once all workers have this one.
    fn on_saved(&mut self, by: NodeId, checkpoint: u64, has_finished: bool, io: &mut Io<'_, Self>) {
        self.saved_by.insert(by);
        self.have_finished &= has_finished;
        if self.saved_by.len() == io.config().workers {
            self.complete(checkpoint, io);
            for peer in io.peers() {
                self.send(peer, Item::Complete(checkpoint), io);
            }
            self.save_later(self.have_finished, io);
        }
    }

    /// No crash can take back any more what this checkpoint contains, so the outside may be told.
    fn complete(&mut self, checkpoint: u64, io: &mut Io<'_, Self>) {
        self.write(Write::Complete(checkpoint), io);
        io.fact(Fact::Complete(checkpoint));
        let step = self.saved_step(checkpoint);
        let safe = self.state.lines.partition_point(|line| line.step < step);
        self.state.lines.drain(..safe).for_each(|line| io.fact(Fact::Told(line)));
    }

    fn saved_step(&self, checkpoint: u64) -> u64 {
        self.disk.checkpoints.get(&checkpoint).map_or(0, |saved| saved.state.step)
    }

    /// Begins the next checkpoint after the interval, or soon if this worker has finished and others may have, too.
    pub(super) fn save_later(&self, have_finished: bool, io: &mut Io<'_, Self>) {
        let params = &io.config().params;
        if !have_finished {
            io.arm(Timer::Save, if self.has_finished(io) { params.timeout } else { params.interval });
        }
    }
}
