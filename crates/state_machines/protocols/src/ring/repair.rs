//! How copies become equal that have missed writes: two members compare hashes of larger and then of smaller parts of
//! the ring, until they find the keys that differ (a Merkle tree; DeCandia and others, "Dynamo", 2007, section 4.7).

use super::Ring;
use super::member::Member;
use super::message::{Entries, Fact, Message, Part, Timer};
use super::placement::Place;
use seedstorm_base::ids::NodeId;
use seedstorm_model::process::{Io, Shared};

impl Part {
    /// Bits of a digit.
    const DIGIT: u32 = 4;
    /// Parts with this number of digits are not divided any more.
    const SMALLEST: u32 = 4;

    fn child(self, digit: usize) -> Self {
        let digits = self.digits + 1;
        Self { start: self.start | (digit as Place) << (Place::BITS - digits * Self::DIGIT), digits }
    }

    fn last(self) -> Place {
        self.start | Place::MAX.checked_shr(self.digits * Self::DIGIT).unwrap_or(0)
    }

    /// Which of its children contains this place.
    fn digit_of(self, place: Place) -> usize {
        (place >> (Place::BITS - (self.digits + 1) * Self::DIGIT)) as usize % (1 << Self::DIGIT)
    }
}

impl Member {
    /// Passes on what it has stored for others, and compares its copies with those of the next member.
    pub(super) fn repair(&mut self, io: &mut Io<'_, Ring>) {
        io.arm(Timer::Repair, io.config().params.repair);
        self.pass_on(io);
        let others: Vec<NodeId> = self.view.after.iter().copied().filter(|&node| node != io.me()).collect();
        if !others.is_empty() {
            self.compared += 1;
            let (peer, part) = (others[self.compared % others.len()], Part::default());
            io.send(peer, Message::Compare { part, hashes: self.hashes(part, peer, io) });
        }
    }

    /// What it has in a part, of the keys of which the other one has copies, too.
    fn shared<'a>(
        &'a self,
        part: Part,
        peer: NodeId,
        io: &Io<'_, Ring>,
    ) -> impl Iterator<Item = (Place, &'a Shared<super::entry::Entry>)> {
        let own = self.entries.range(part.start..=part.last());
        own.map(|(&place, entry)| (place, entry)).filter(move |&(place, _)| {
            let [before, after] = self.copies(place, io);
            [before, after].iter().any(|copies| copies.contains(&peer) && copies.contains(&io.me()))
        })
    }

    fn hashes(&self, part: Part, peer: NodeId, io: &Io<'_, Ring>) -> Vec<u64> {
        let mut hashes = vec![0; 1 << Part::DIGIT];
        for (place, entry) in self.shared(part, peer, io) {
            hashes[part.digit_of(place)] ^= seedstorm_base::rng::content_hash(&(place, entry));
        }
        hashes
    }

    pub(super) fn on_compare(&mut self, from: NodeId, part: Part, hashes: &[u64], io: &mut Io<'_, Ring>) {
        let own = self.hashes(part, from, io);
        for digit in (0..own.len()).filter(|&digit| hashes.get(digit) != Some(&own[digit])) {
            let part = part.child(digit);
            if part.digits < Part::SMALLEST {
                io.send(from, Message::Compare { part, hashes: self.hashes(part, from, io) });
            } else {
                io.send(from, Message::Differs { part, entries: self.all_shared(part, from, io), asks: true });
            }
        }
    }

    fn all_shared(&self, part: Part, peer: NodeId, io: &Io<'_, Ring>) -> Entries {
        self.shared(part, peer, io).map(|(place, entry)| (place, entry.clone())).collect()
    }

    pub(super) fn on_differs(
        &mut self,
        from: NodeId,
        part: Part,
        mut entries: Entries,
        asks: bool,
        io: &mut Io<'_, Ring>,
    ) {
        // The members may know different views.
        entries.retain(|&(place, _)| self.copies(place, io).iter().any(|copies| copies.contains(&io.me())));
        let keys = self.absorb(entries, io);
        if keys > 0 {
            io.fact(Fact::Repaired { keys });
        }
        if asks {
            io.send(from, Message::Differs { part, entries: self.all_shared(part, from, io), asks: false });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn children_cover_a_part_without_overlaps() {
        let part = Part::default().child(5);
        assert_eq!((part.start, part.last()), (0x5000_0000_0000_0000, 0x5fff_ffff_ffff_ffff));
        let children: Vec<Part> = (0..16).map(|digit| part.child(digit)).collect();
        assert!(children.windows(2).all(|pair| pair[0].last() + 1 == pair[1].start));
        assert_eq!((children[0].start, children[15].last()), (part.start, part.last()));
        assert_eq!(part.digit_of(children[7].start + 9), 7);
    }
}
