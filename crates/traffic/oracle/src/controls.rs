//! Finds what a script may leave, from runs without its fault. The caller makes these runs.

mod cells;
mod records;

use std::collections::BTreeSet;
use std::sync::Arc;

use seedstorm_base::time::Span;

use crate::record::Played;
use crate::results::Unjudged;
use crate::rows::{State, are_same, hashed};
use crate::script::{Cell, Control, Expected, Order, Place, Reading, Request, Script, Send, name_of_answer};

/// How much later a request is sent in order to find the values that depend on the time.
const SHIFT: Span = Span::ms(1_300);

/// Runs a script. Returns `None` if it could not be played.
pub type Play<'a, E> = &'a mut dyn FnMut(Script) -> Result<Option<Played>, E>;

/// Why a script has nothing to be compared with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NoControl {
    /// Nothing could be read, or a request could not be sent.
    Unreadable,
    /// The second request of a pair needs the first, or has nothing to do with it.
    Unrelated,
}

/// What the runs without the fault have shown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Controls {
    /// What the script may leave.
    pub expected: Expected,
    /// Why that does not show the effect of its first request.
    pub blind_spot: Option<Unjudged>,
}

fn column_of(cell: &Cell) -> Option<(&Arc<str>, &Arc<str>)> {
    if let Place::Column(_, name) | Place::New(name) = &cell.place { Some((&cell.table, name)) } else { None }
}

impl Expected {
    fn remove(&mut self, is_removed: &[bool]) {
        for index in (0..is_removed.len()).rev().filter(|&index| is_removed[index]) {
            self.cells.remove(index);
            self.allowed.iter_mut().chain(&mut self.alone).for_each(|control| _ = control.values.remove(index));
        }
    }

    /// Removes the columns that the other does not compare in any row.
    pub fn keep_columns_of(&mut self, other: &Self) {
        let key = |cell| Some((column_of(cell)?, matches!(cell.place, Place::New(_))));
        let kept: BTreeSet<_> = other.cells.iter().filter_map(key).collect();
        let is_removed = Vec::from_iter(self.cells.iter().map(|cell| key(cell).is_some_and(|it| !kept.contains(&it))));
        self.remove(&is_removed);
    }

    /// Whether the first request of a pair changes a compared value.
    #[must_use]
    pub fn shows_change(&self) -> bool {
        self.alone.first().is_some_and(|once| self.cells.iter().zip(&once.values).any(|(cell, it)| cell.is_changed(it)))
    }

    /// Whether both orders of a pair succeed, and give the same values.
    fn commutes(&self) -> bool {
        let is_like_alone =
            |it: &Control| it.said.iter().zip(&self.alone).all(|(said, alone)| said.is_like(&alone.said[0]));
        self.allowed.iter().all(|it| is_like_alone(it) && are_same(&it.values, &self.allowed[0].values))
    }

    /// Whether two runs of one request differ in a cell, although the values look alike.
    fn varies(&self, cell: &Cell, [one, other]: [&State; 2]) -> bool {
        match &cell.place {
            Place::Column(..) => one.value_of(cell, self) != other.value_of(cell, self),
            // A held request may have added rows of its own.
            Place::New(column) => {
                let [one, other] = [one, other].map(|it| it.new_values(&cell.table, column, self).unwrap_or_default());
                one.iter().any(|value| !other.contains(value))
            }
            Place::Row(_) | Place::Count | Place::Calls => false,
        }
    }
}

impl Script {
    /// The same without a fault, and with these of its requests.
    fn in_turn(&self, sends: &[&Send]) -> Self {
        let (sends, reading) = (sends.iter().copied().cloned().collect(), self.reading.clone());
        Self { sends, order: Order::InTurn, read_at: self.read_at, reading, ..Self::default() }
    }

    fn expected(&self, before: &State, alone: [&Played; 2], allowed: &[Played]) -> Result<Expected, NoControl> {
        let states: Vec<&State> = alone.into_iter().chain(allowed).map(|it| &it.state).collect();
        let mut expected = Expected { records: self.records(before, &states), ..self.cells(before, &states) };
        let control = |it: &Played| {
            let values = it.state.values_of(&expected).ok_or(NoControl::Unreadable)?;
            Ok(Control { answers: it.answers(), said: it.said.clone(), values })
        };
        let alone = alone.into_iter().filter(|_| self.order != Order::Retrying);
        (expected.allowed, expected.alone) =
            (allowed.iter().map(control).collect::<Result<_, _>>()?, alone.map(control).collect::<Result<_, _>>()?);
        Ok(expected)
    }

    /// The old rows that a request changes or deletes.
    fn changed_rows(&self, before: &State, alone: &Played) -> BTreeSet<(Arc<str>, String)> {
        let row = |Cell { table, place, .. }: Cell| match place {
            Place::Column(key, _) | Place::Row(key) => Some((table, key)),
            Place::Count | Place::New(_) | Place::Calls => None,
        };
        self.cells(before, &[&alone.state]).cells.into_iter().filter_map(row).collect()
    }

    /// Whether two different requests change the same row, or one changes a row that the other names.
    fn share_row(&self, before: &State, [first, second]: [&Played; 2]) -> bool {
        let [of_first, of_second] = [first, second].map(|alone| self.changed_rows(before, alone));
        let names = |alone: &Played, rows: &BTreeSet<(Arc<str>, String)>| {
            let mut words = alone.state.requests.split(|char: char| !char.is_alphanumeric() && !"-_".contains(char));
            words.any(|word| rows.iter().any(|(_, key)| key == word || *key == hashed(word)))
        };
        !of_first.is_disjoint(&of_second) || names(first, &of_second) || names(second, &of_first)
    }

    /// Makes the runs without the fault.
    ///
    /// # Errors
    /// Those of `play`.
    pub fn controls<E>(&self, play: Play<'_, E>) -> Result<Result<Controls, NoControl>, E> {
        let [first, second, ..] = &self.sends[..] else { return Ok(Err(NoControl::Unrelated)) };
        let (Some(before), Some(once)) = (play(self.in_turn(&[]))?, play(self.in_turn(&[first]))?) else {
            return Ok(Err(NoControl::Unreadable));
        };
        let (before, is_retry, are_different) =
            (&before.state, self.order == Order::Retrying, first.other != second.other);
        if before.tables.is_empty() && !is_retry && self.counted_calls.is_empty() {
            return Ok(Err(NoControl::Unreadable));
        }
        let other = if is_retry || are_different { play(self.in_turn(&[second]))? } else { Some(once.clone()) };
        let Some(other) = other else { return Ok(Err(NoControl::Unreadable)) };
        if are_different && !other.said[0].answer.is_success() {
            return Ok(Err(NoControl::Unrelated));
        }
        let mut allowed = vec![play(self.in_turn(&[first, second]))?];
        if is_retry {
            allowed = [vec![Some(once.clone())], allowed, vec![Some(other.clone())]].concat();
        } else if are_different {
            let reversed = |it: Played| Played { said: it.said.iter().rev().cloned().collect(), ..it };
            allowed.push(play(self.in_turn(&[second, first]))?.map(reversed));
        }
        let allowed = allowed.into_iter().collect::<Option<Vec<_>>>().ok_or(NoControl::Unreadable);
        Ok(allowed.and_then(|allowed| self.expected(before, [&once, &other], &allowed)).and_then(|expected| {
            if are_different && expected.commutes() && !self.share_row(before, [&once, &other]) {
                return Err(NoControl::Unrelated);
            }
            Ok(Controls { blind_spot: self.blind_spot(before, &once, &expected), expected })
        }))
    }

    /// Lets a read that saves whole rows of a table explain only the columns that it really changes, besides these.
    ///
    /// # Errors
    /// Those of `play`.
    pub fn probe<E>(&mut self, Probe { table, read, ignored }: &Probe, play: Play<'_, E>) -> Result<(), E> {
        let send = Send { other: Some(read.clone()), ..Send::default() };
        let Some((before, after)) = play(self.in_turn(&[]))?.zip(play(self.in_turn(&[&send]))?) else { return Ok(()) };
        let changed = cells::changed_columns(table, &before.state, &after.state);
        // The read may save a row only once in a while.
        if let (Reading::Rows { tables, .. }, false) = (&mut self.reading, changed.is_empty()) {
            for compared in tables.iter_mut().filter(|it| it.table.name == *table) {
                compared.ignored = changed.iter().map(|it| it.0.to_ascii_lowercase()).chain(ignored.clone()).collect();
            }
        }
        Ok(())
    }

    /// Removes the columns whose values depend on the time, on random numbers or on generated identifiers. For that,
    /// each request of a pair runs a little later, and also while the first one is held and has used up some of those.
    /// `play` must hold the first request until the end if a script's order is [`Order::BesideHeld`].
    ///
    /// # Errors
    /// Those of `play`.
    pub fn remove_noise<E>(&mut self, play: Play<'_, E>) -> Result<(), E> {
        let Some(mut expected) = self.expected.take() else { return Ok(()) };
        let mut is_noisy = vec![false; expected.cells.len()];
        for send in &self.sends {
            let Some(alone) = play(self.in_turn(&[send]))? else { continue };
            let beside = Self { order: Order::BesideHeld, ..self.in_turn(&[&self.sends[0], send]) };
            let varied = [play(self.in_turn(&[&Send { at: SHIFT, ..send.clone() }]))?, play(beside)?];
            for other in varied.iter().flatten().filter(|it| it.said.last().is_some_and(|it| it.answer.is_success())) {
                for (cell, is_noisy) in expected.cells.iter().zip(&mut is_noisy) {
                    *is_noisy |= expected.varies(cell, [&alone.state, &other.state]);
                }
            }
        }
        expected.remove(&is_noisy);
        self.expected = Some(expected);
        Ok(())
    }

    /// Whether the first request that reads has been told that its resource does not exist.
    #[must_use]
    pub fn finds_nothing(&self, played: &Played) -> bool {
        let Reading::Answers(reads) = &self.reading else { return false };
        let status = reads.first().and_then(|_| played.state.status_of(&name_of_answer(reads, 0)));
        status.is_some_and(|status| ["403", "404", "405", "410"].contains(&status))
    }

    /// The tables of which a run has read only the number of rows although it has updated some, or nothing.
    #[must_use]
    pub fn unchecked_tables(&self, played: &Played) -> Vec<String> {
        let Reading::Rows { tables, .. } = &self.reading else { return Vec::new() };
        let is_unchecked = |name: &&Arc<str>| {
            let (rows, is_updated) = (played.state.tables.get(*name), played.written.get(&name.to_lowercase()));
            is_updated.is_some_and(|&is_updated| rows.is_none_or(|rows| rows.by_key.is_none() && is_updated))
        };
        tables.iter().map(|it| &it.table.name).filter(is_unchecked).map(ToString::to_string).collect()
    }
}

/// A request that only reads, but saves whole rows of a table.
#[derive(Clone, Debug)]
pub struct Probe {
    pub(crate) table: Arc<str>,
    pub(crate) read: Request,
    /// The columns of that table that are ignored for other reasons.
    pub(crate) ignored: Vec<String>,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::played;

    fn pair(other: Option<&str>) -> Script {
        let other = other.map(|route| Request { route: route.into(), ..Request::default() });
        Script {
            sends: vec![Send::default(), Send { other, ..Send::default() }],
            order: Order::Overtaking,
            ..Script::default()
        }
    }

    /// Plays a script with the result that is listed for its requests, such as `AB`, `+B` or `-B` if it is
    /// late or beside a held one.
    fn player<'a>(results: &'a [(&str, &str)]) -> impl FnMut(Script) -> Result<Option<Played>, ()> + 'a {
        |script| {
            let mut name: String = script.sends.iter().map(|it| if it.other.is_some() { 'B' } else { 'A' }).collect();
            if script.order == Order::BesideHeld {
                name.replace_range(..1, "-");
            } else if script.sends.iter().any(|send| send.at > Span::ZERO) {
                name.insert(0, '+');
            }
            Ok(Some(played(results.iter().find(|it| it.0 == name).expect(&name).1)))
        }
    }

    fn controls(other: Option<&str>, results: &[(&str, &str)]) -> Result<Controls, NoControl> {
        pair(other).controls(&mut player(results)).unwrap()
    }

    #[test]
    fn a_value_that_two_requests_restore_is_compared_and_so_are_new_rows() {
        let results = [("", "| 1 on=no"), ("A", "200 | 1 on=yes, 2 x=1"), ("AA", "200 200 | 1 on=no, 2 x=1, 3 x=2")];
        let expected = controls(None, &results).unwrap().expected;
        let places = Vec::from_iter(expected.cells.into_iter().map(|cell| cell.place));
        assert_eq!(places, [Place::Column("1".into(), "on".into()), Place::Count, Place::New("x".into())]);
        assert_eq!(expected.allowed[0].values, ["no", "3", r#"["1","2"]"#]);
    }

    #[test]
    fn the_other_request_must_work_alone_and_share_a_row_or_depend_on_the_order() {
        let with = |alone: &str, both: &str| {
            let results =
                [("", "| 1 x=0, 2 x=0"), ("A", "200 | 1 x=1, 2 x=0"), ("B", alone), ("AB", both), ("BA", both)];
            controls(Some("B"), &results).map(|it| it.expected.allowed[1].answers[0].to_string())
        };
        assert_eq!(with("404 | 2 x=0", "200 404 | 2 x=0"), Err(NoControl::Unrelated));
        assert_eq!(with("200 | 1 x=0, 2 x=5", "200 200 | 1 x=1, 2 x=5"), Err(NoControl::Unrelated));
        assert_eq!(with("200 | 1 x=0, 2 x=5", "200 409 | 1 x=1, 2 x=0"), Ok("409".to_owned()));
        assert_eq!(with("200 | 2 x=0", "200 404 | 2 x=0"), Ok("404".to_owned()));
    }

    #[test]
    fn a_request_that_changes_no_compared_value_is_a_blind_spot() {
        let with = |once| controls(None, &[("", "| 1 x=0"), ("A", once), ("AA", once)]).unwrap().blind_spot;
        assert_eq!([with("200 | 1 x=1"), with("200 | 1 x=0")], [None, Some(Unjudged::Unread)]);
    }

    #[test]
    fn a_random_number_and_a_duration_are_not_compared() {
        let results = [
            ("", "| 1 n=5 pin=0 age=0"),
            ("A", "200 | 1 n=4 pin=17 age=1"),
            ("AA", "200 200 | 1 n=3 pin=62 age=2"),
            ("-A", "0 200 | 1 n=4 pin=62 age=1"),
            ("+A", "200 | 1 n=4 pin=17 age=9"),
        ];
        let mut script = pair(None);
        script.expected = controls(None, &results).ok().map(|it| it.expected);
        script.remove_noise(&mut player(&results)).unwrap();
        assert_eq!(script.expected.unwrap().allowed[0].values, ["3", "1"]);
    }
}
