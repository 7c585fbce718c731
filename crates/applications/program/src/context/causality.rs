//! Checks that no data arrives before it was sent, by the clock of the machine that has sent it.

use std::collections::BTreeMap;

use seedstorm_base::time::{Span, Time};
use seedstorm_machine::net::Segment;

/// One direction of a connection: its id, its token, and whether it leads back to the side that opened it.
type Direction = (u64, u32, bool);

/// How many directions are checked at a time, so that memory does not grow with the number of connections.
const MOST_DIRECTIONS: usize = 4_096;

/// When the machines of a run have done what others can see, in true time.
#[derive(Clone, Default)]
pub(crate) struct Causality {
    /// For each direction, the number of the newest segment with data, and when that was first sent.
    newest: BTreeMap<Direction, (u32, Time)>,
    /// When a shared volume was last changed.
    volumes_changed_at: Time,
}

fn position(segment: &Segment) -> Option<(Direction, u32)> {
    match segment {
        Segment::Data { link, number, bytes, .. } if !bytes.0.is_empty() => {
            Some(((link.connection, link.token, link.is_back), *number))
        }
        _ => None,
    }
}

impl Causality {
    pub(crate) fn note_sent(&mut self, segment: &Segment, at: Time) {
        if let Some((direction, number)) = position(segment) {
            while self.newest.len() >= MOST_DIRECTIONS {
                self.newest.pop_first();
            }
            let newest = self.newest.entry(direction).or_insert((number, at));
            if number > newest.0 {
                *newest = (number, at);
            }
        }
    }

    pub(crate) fn note_volume_change(&mut self, at: Time) {
        self.volumes_changed_at = self.volumes_changed_at.max(at);
    }

    /// How far a machine must advance its clock, so that no change of a shared volume lies in its future.
    pub(crate) fn volumes_ahead_of(&self, now: Time) -> Span {
        self.volumes_changed_at.max(now).since(now)
    }

    /// Stops checking the direction of a segment from the proxy, whose numbers may differ from those of the sender.
    pub(crate) fn exempt(&mut self, segment: &Segment) {
        if let Some((direction, _)) = position(segment) {
            self.newest.insert(direction, (u32::MAX, Time::ZERO));
        }
    }

    /// # Panics
    /// The segment has arrived too early, which is a bug in seedstorm.
    pub(crate) fn check_arrival(&self, segment: &Segment, now: Time) {
        if let Some((direction, number)) = position(segment)
            && let Some(&(newest, sent)) = self.newest.get(&direction)
        {
            assert!(number != newest || sent <= now, "{segment:?} was sent at {sent}, but has arrived at {now}");
        }
    }
}

#[cfg(test)]
mod tests {
    use seedstorm_machine::net::{Bytes, Link, Progress};

    use super::*;

    fn data(number: u32, is_back: bool) -> Segment {
        let link = Link { connection: 1, token: 1, is_back };
        Segment::Data { link, number, progress: Progress::default(), bytes: Bytes([1].into()), label: None }
    }

    /// Segment 2 is sent at 20ns. Both segments are sent again later.
    fn after_retransmissions() -> Causality {
        let mut causality = Causality::default();
        for (number, at) in [(1, 10), (2, 20), (1, 30), (2, 30)] {
            causality.note_sent(&data(number, false), Time(at));
        }
        causality
    }

    #[test]
    #[should_panic(expected = "but has arrived at")]
    fn data_must_not_arrive_before_it_was_sent() {
        after_retransmissions().check_arrival(&data(2, false), Time(19));
    }

    #[test]
    fn only_the_first_transmission_of_the_newest_segment_of_a_direction_counts() {
        let mut causality = after_retransmissions();
        causality.check_arrival(&data(2, false), Time(20));
        causality.check_arrival(&data(1, false), Time(19));
        causality.check_arrival(&data(2, true), Time(19));
        causality.exempt(&data(2, false));
        causality.note_sent(&data(3, false), Time(40));
        causality.check_arrival(&data(3, false), Time(19));
    }

    #[test]
    fn a_reader_of_a_volume_catches_up_with_the_writer_that_is_furthest_ahead() {
        let mut causality = Causality::default();
        causality.note_volume_change(Time(30));
        causality.note_volume_change(Time(20));
        assert_eq!([10, 30, 40].map(|now| causality.volumes_ahead_of(Time(now))), [Span(20), Span::ZERO, Span::ZERO]);
    }
}
