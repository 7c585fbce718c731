//! Puts a failing and a passing run side by side, in the order of the failing one.

use crate::comparison::Comparison;
use crate::difference::{Difference, Row, StoryLine};
use crate::entry::Kind;
use crate::outline::Outline;

/// How many rows are kept on either side of a line of the story.
const AROUND: usize = 8;
/// Of how many of the best lines of the story the first is where the runs part.
pub(crate) const DECISIVE: usize = 10;

fn is_shown(run: &Outline<'_>, index: usize) -> bool {
    !run.places[index].is_routine && !matches!(run.entries[index].kind, Kind::Call | Kind::Operation | Kind::Data)
}

impl Row {
    fn shows(&self, line: &StoryLine) -> bool {
        Some(line.index) == if line.difference == Difference::Missing { self.usual } else { self.failing }
    }
}

impl Comparison<'_> {
    fn all_rows(&self, passing: &Outline<'_>, lines: &[StoryLine]) -> Vec<Row> {
        let mut missing: Vec<(usize, usize)> = self.missing().iter().map(|&(it, due)| (due.0 as usize, it)).collect();
        missing.sort_unstable();
        let (mut rows, mut missing) = (Vec::new(), missing.into_iter().peekable());
        let of_missing = |(_, usual)| Row { usual: Some(usual), failing: None, differs: true, skipped: 0 };
        for (index, entry) in self.run.entries.iter().enumerate() {
            rows.extend(std::iter::from_fn(|| missing.next_if(|it| it.0 < entry.at.0 as usize)).map(of_missing));
            let mut row = Row { usual: self.pairs.usual[index], failing: Some(index), differs: false, skipped: 0 };
            let line = lines.iter().find(|line| row.shows(line));
            if let Some(Difference::Wrong { usual: Some(usual), .. }) = line.map(|it| it.difference) {
                row.usual = Some(passing.account.line_of(usual));
            }
            row.differs = line
                .is_some_and(|it| !matches!(it.difference, Difference::Context | Difference::Acknowledged))
                || self.differences.get(index).is_some_and(Option::is_some)
                || passing.count(self.run.places[index].shape) == 0;
            if line.is_some() || index < self.entries.len() && is_shown(&self.run, index) {
                rows.push(row);
            }
        }
        rows.extend(missing.map(of_missing));
        rows
    }

    /// The rows around the lines of a story, and the position of the first difference among the decisive lines.
    pub(crate) fn rows(&self, lines: &[StoryLine], decisive: &[StoryLine]) -> (Vec<Row>, Option<usize>) {
        let all = self.passing.as_ref().map(|passing| self.all_rows(passing, lines)).unwrap_or_default();
        // The requests around those of a conflict are about other keys.
        let around = if self.conflict.is_some() { 0 } else { AROUND };
        let mut is_kept = vec![false; all.len()];
        for place in lines.iter().filter_map(|line| all.iter().position(|row| row.shows(line))) {
            is_kept[place.saturating_sub(around)..all.len().min(place + around + 1)].fill(true);
        }
        let (mut rows, mut next) = (Vec::new(), 0);
        for (place, row) in all.into_iter().enumerate().filter(|&(place, _)| is_kept[place]) {
            rows.push(Row { skipped: place - next, ..row });
            next = place + 1;
        }
        let parting = rows.iter().position(|row| row.differs && decisive.iter().any(|line| row.shows(line)));
        let parting = parting.or_else(|| rows.iter().position(|row| row.differs));
        (rows, parting)
    }
}
