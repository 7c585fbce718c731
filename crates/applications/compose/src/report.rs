//! Collects errors and warnings, and limits how much data a small input can expand to.

use std::cell::RefCell;
use std::rc::Rc;

use seedstorm_base::suggest::closest_name;
use seedstorm_yaml::expansion::{Expansion, TOO_LARGE};

use crate::secrets::Collector;
use seedstorm_yaml::place::Error;

/// The most errors, and the most warnings, that are kept.
const MESSAGES_MAX: usize = 500;

/// The errors, warnings and secrets so far, and the number of bytes that have been produced.
#[derive(Default)]
pub(crate) struct Report {
    pub(crate) errors: RefCell<Vec<Error>>,
    pub(crate) warnings: RefCell<Vec<Error>>,
    pub(crate) secrets: Rc<Collector>,
    pub(crate) expansion: Expansion,
}

impl Report {
    pub(crate) fn new(secrets: &Rc<Collector>) -> Self {
        Self { secrets: Rc::clone(secrets), ..Self::default() }
    }

    pub(crate) fn error(&self, error: Error) {
        add(&mut self.errors.borrow_mut(), error);
    }

    pub(crate) fn warn(&self, warning: Error) {
        add(&mut self.warnings.borrow_mut(), warning);
    }

    /// Removes errors and warnings. A full list stays as it is, because it may lack the messages that count.
    pub(crate) fn discard(&self, is_unwanted: &dyn Fn(&Error) -> bool) {
        for mut list in [self.errors.borrow_mut(), self.warnings.borrow_mut()] {
            if list.len() < MESSAGES_MAX {
                list.retain(|message| !is_unwanted(message));
            }
        }
    }

    /// Returns `; did you mean "…"?` or nothing. The search is bounded, because edit distances take quadratic time.
    pub(crate) fn hint(&self, word: &str, known: &mut dyn Iterator<Item = &str>) -> String {
        if word.len() > 64 || self.errors.borrow().len() >= 50 {
            return String::new();
        }
        let near = closest_name(word, known.take(500).filter(|name| name.len() <= 64));
        near.map(|name| format!("; did you mean {name:?}?")).unwrap_or_default()
    }
}

/// Adds a message once, even if aliases repeat its line under several keys.
fn add(list: &mut Vec<Error>, new: Error) {
    let repeats = |old: &Error| old.message == new.message && (old.place == new.place || new.message == TOO_LARGE);
    if list.len() < MESSAGES_MAX && !list.iter().any(repeats) {
        list.push(new);
    }
}
