//! Shows the events of a suite's stages in the terminal.

use seedstorm_application::roles;
use seedstorm_base::digits::plural;
use seedstorm_cli::report::terminal::{clipped, count};
use seedstorm_cli::terminal::progress::Progress;

use super::calls::{self, Certainty, Dismissal};
use super::finding_groups::FindingGroup;
use super::report::calls::{why_no_point, workload_text};
use super::stages::events::{SuiteEvent, SuiteListener};

impl SuiteListener for Progress {
    fn on_suite(&self, event: SuiteEvent<'_>) {
        event.notes().iter().for_each(|note| self.print_note(note));
        match event {
            SuiteEvent::Search(event) => line_of_search(event).iter().for_each(|line| self.print_line(line)),
            SuiteEvent::CallsBroken(of_calls) => show(self, of_calls),
            _ => {}
        }
    }
}

fn show(progress: &Progress, of_calls: calls::Progress) {
    let calls::Progress { is_recording, made, planned, left, pairs_left, left_in_last_pass, .. } = of_calls;
    let show_text = |text| progress.show_text(Some(text));
    if is_recording {
        show_text(format!("recording the tests; {} with a broken call", plural(made, "run")));
    } else if left == 0 && pairs_left > 0 {
        show_text(format!("racing requests: {} left", plural(pairs_left, "pair")));
    } else if left == 0 && left_in_last_pass > 0 {
        show_text(format!("breaking calls: {} left in the last pass", plural(left_in_last_pass, "run")));
    } else {
        let text = format!("breaking calls: {} of {}", count(made), plural(planned, "run"));
        progress.show_other_runs(made, planned, text);
    }
}

impl SuiteEvent<'_> {
    /// The notes that the terminal prints for it.
    fn notes(self) -> Vec<String> {
        match self {
            Self::TrialRunEnded { stated, completed } => roles::notes(stated.value(), completed),
            Self::NoServiceToStrike { level } => {
                vec![format!(
                    "--faults {level} finds no service that it can inject faults into, so the level is timing"
                )]
            }
            Self::Search(calls::Event::Recorded(workload)) => vec![workload_text(*workload)],
            Self::NoHistory(why) => vec![why.to_owned()],
            Self::NoTestPassed => vec!["no call is broken, because no test is known to pass".to_owned()],
            Self::NoCallToBreak(calls) => vec![format!("only timing is tested, because {}", why_no_point(calls))],
            _ => Vec::new(),
        }
    }
}

fn line_of_search(event: &calls::Event) -> Option<String> {
    Some(match event {
        calls::Event::Found(finding, _) | calls::Event::Dismissed(finding, _) if finding.rule.is_noisy() => {
            return None;
        }
        calls::Event::Recorded(_) => return None,
        calls::Event::Found(finding, certainty) => {
            let word = match certainty {
                Certainty::Suspected => "found (unconfirmed)",
                Certainty::Established if finding.rule.is_warning() => "warning",
                Certainty::Established => "found",
            };
            let mut line = format!("{word}: {}", clipped(&FindingGroup(vec![finding]).headline(), 300));
            line.extend(finding.reproducer.iter().map(|path| format!("; the reproducer so far is {path}")));
            line
        }
        calls::Event::Dismissed(finding, why) => {
            let why = match why {
                Dismissal::Control => "a run without the fault fails too",
                Dismissal::Confirmation => "a further run with the same fault does not show it",
                Dismissal::LaterTests => "it does not show when the later tests are taken into account",
            };
            format!("dismissed: {}: {why}", FindingGroup(vec![finding]).title())
        }
        calls::Event::LastPassBegan(runs) => {
            let runs = plural(*runs, "more thorough run");
            format!("progress: the search is complete; while time remains, a last pass makes {runs}")
        }
    })
}
