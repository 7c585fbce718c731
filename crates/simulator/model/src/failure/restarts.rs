//! The exits after which a restart policy has started a program again. They are no failures, but each is reported.

use seedstorm_base::time::Time;
use serde::{Deserialize, Serialize};

use super::exit_message::constant_words;
use super::{Crash, Exit};

/// The maximum number of different reasons that are kept for one service.
pub const MOST_EXIT_REASONS: usize = 10;

/// The exits of one service in one run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceRestarts {
    /// The name of the service, which its replicas share.
    pub service: String,
    /// Number of exits, including those whose reason is not kept.
    pub exits: u64,
    /// Its different reasons, sorted by their [identity](ExitReason::identity).
    pub reasons: Vec<ExitReason>,
}

/// The exits of a service that have the same status, the same crash and, apart from numbers, the same message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExitReason {
    /// How the program has ended.
    pub status: Exit,
    /// The crash that has ended it, if its place is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub crash: Option<Crash>,
    /// The message of the first exit, or an empty string.
    pub message: String,
    /// When the first exit happened.
    pub at: Time,
    /// Number of exits.
    pub exits: u64,
}

impl ExitReason {
    /// What its exits have in common. Errors sort before exits with code 0.
    #[must_use]
    pub fn identity(&self) -> (bool, Exit, Option<Crash>, Option<String>) {
        let message = constant_words(&self.message).filter(|_| !self.crash.as_ref().is_some_and(Crash::is_decisive));
        (self.status == Exit::Code(0), self.status, self.crash.clone(), message)
    }
}

impl ServiceRestarts {
    /// Counts exits that have happened after all earlier ones.
    pub fn add(&mut self, reason: ExitReason) {
        self.exits += reason.exits;
        match self.reasons.binary_search_by_key(&reason.identity(), ExitReason::identity) {
            Ok(place) => self.reasons[place].exits += reason.exits,
            Err(place) => self.reasons.insert(place, reason),
        }
        self.reasons.truncate(MOST_EXIT_REASONS);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_thousand_exits_take_little_room() {
        let mut all = ServiceRestarts { service: "db".to_owned(), exits: 0, reasons: Vec::new() };
        for n in 0..1_000 {
            let message = if n % 2 == 0 { format!("entry {n} is lost") } else { format!("no {}", "x".repeat(n % 50)) };
            all.add(ExitReason { status: Exit::Code(1), crash: None, message, at: Time(n as u64), exits: 1 });
        }
        assert_eq!((all.exits, all.reasons.len()), (1_000, MOST_EXIT_REASONS));
        assert_eq!((&*all.reasons[0].message, all.reasons[0].exits), ("entry 0 is lost", 500));
    }
}
