//! Numbers for equal messages of one turn.

/// Up to this many messages of a turn are compared one by one.
const LISTED: usize = 8;

/// Numbers the equal messages of one turn. Clearing the table costs nothing: cells with an older turn number are empty.
#[derive(Clone, Debug, Default)]
pub(crate) struct Ordinals {
    turn: u64,
    /// Number of messages sent in this turn.
    sent: usize,
    /// The first messages. Most turns send no more, and never use the table.
    first: [u64; LISTED],
    used: usize,
    cells: Vec<(u64, u64, u64)>,
}

impl Ordinals {
    #[inline(always)]
    pub(crate) fn new_turn(&mut self) {
        self.sent = 0;
    }

    /// Returns how many messages with this hash this turn has already sent to this receiver.
    #[inline(always)]
    pub(crate) fn next(&mut self, to: u64, hash: u64) -> u64 {
        let key = hash ^ to.wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let before = self.sent;
        if before >= LISTED {
            return self.next_of_many(key);
        }
        (self.sent, self.first[before]) = (before + 1, key);
        self.first[..before].iter().filter(|&&earlier| earlier == key).count() as u64
    }

    #[inline(never)]
    fn next_of_many(&mut self, key: u64) -> u64 {
        if self.sent == LISTED {
            (self.turn, self.used) = (self.turn + 1, 0);
            self.first.into_iter().for_each(|earlier| _ = self.count(earlier));
        }
        self.sent += 1;
        self.count(key)
    }

    fn count(&mut self, key: u64) -> u64 {
        if self.cells.len() < 2 * (self.used + 1) {
            self.grow();
        }
        let mask = self.cells.len() - 1;
        let mut place = (key >> 32) as usize & mask;
        loop {
            let cell = &mut self.cells[place];
            if cell.0 != self.turn {
                *cell = (self.turn, key, 1);
                self.used += 1;
                return 0;
            }
            if cell.1 == key {
                cell.2 += 1;
                return cell.2 - 1;
            }
            place = (place + 1) & mask;
        }
    }

    #[cold]
    fn grow(&mut self) {
        let size = (self.cells.len() * 2).max(16);
        let old = std::mem::replace(&mut self.cells, vec![(0, 0, 0); size]);
        for cell in old.into_iter().filter(|cell| cell.0 == self.turn) {
            let mut place = (cell.1 >> 32) as usize & (size - 1);
            while self.cells[place].0 == self.turn {
                place = (place + 1) & (size - 1);
            }
            self.cells[place] = cell;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_messages_of_one_turn_are_numbered() {
        let mut ordinals = Ordinals::default();
        ordinals.new_turn();
        assert_eq!([ordinals.next(1, 5), ordinals.next(1, 5), ordinals.next(2, 5), ordinals.next(1, 6)], [0, 1, 0, 0]);
        let many: Vec<u64> = (0..1_000).map(|to| ordinals.next(to, 77)).collect();
        assert!(many.iter().all(|&n| n == 0));
        assert_eq!([ordinals.next(999, 77), ordinals.next(1, 5)], [1, 2]);
        ordinals.new_turn();
        (0..20).for_each(|n| assert_eq!(ordinals.next(1, 5), n));
    }
}
