//! Shows that a task goes on: with a spinner on a terminal, and in progress lines elsewhere.

use std::io::IsTerminal;
use std::time::Duration;

use indicatif::{ProgressBar, ProgressDrawTarget};

use super::heartbeat::{self, Task};
use super::ticker::Ticker;

/// The spinner appears after this time, and then moves at this interval.
const DELAY: Duration = Duration::from_secs(1);
const INTERVAL: Duration = Duration::from_millis(120);

/// Shows a task on standard error until it is dropped. It has no access to the run, so it cannot influence it.
#[derive(Debug)]
pub struct Spinner {
    bar: ProgressBar,
    ticker: Option<Ticker>,
    _task: Task,
}

impl Spinner {
    pub fn start(text: &str) -> Self {
        let style = heartbeat::style("{spinner} {msg} ({elapsed}){slow}");
        let bar = ProgressBar::hidden().with_style(style).with_message(text.to_owned());
        let (shown, described) = (bar.clone(), bar.clone());
        let tick = move || {
            if shown.is_hidden() {
                shown.set_draw_target(ProgressDrawTarget::stderr());
            }
            shown.tick();
            INTERVAL
        };
        let ticker = std::io::stderr().is_terminal().then(|| Ticker::start(DELAY, tick));
        Self { bar, ticker, _task: Task::begin(move || described.message()) }
    }

    pub(crate) fn set_text(&self, text: String) {
        self.bar.set_message(text);
    }
}

impl Drop for Spinner {
    fn drop(&mut self) {
        self.ticker = None;
        self.bar.finish_and_clear();
    }
}
