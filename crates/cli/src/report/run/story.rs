//! The short story of a violation in a run of programs or services, as rows for the terminal and for the HTML report.

use super::excerpt::format_instant;
use crate::report::terminal::{TextFormat, TextReport, TextStyle, clipped, count, plural, short_duration, wrapped};
use seedstorm_account::{Account, Entry, FaultStory, Kind, Story, StoryLine};
use seedstorm_base::ids::{NodeId, NodeNames};
use seedstorm_base::time::Span;
use seedstorm_model::process::capture::{Survival, UnsyncedChange};

/// About how many entries a story has in the terminal, without those for each fault.
pub(crate) const SHORT: usize = 16;

/// How many unsynced changes of a node and how many frames of a stack the terminal shows.
const SHOWN_CHANGES: usize = 6;
const SHOWN_FRAMES: usize = 12;

/// A request or a call that has taken longer says how long.
const SLOW: Span = Span::ms(25);

/// A story with all that its rows need.
#[derive(Clone, Copy)]
pub(crate) struct Telling<'a> {
    pub(crate) account: &'a Account,
    pub(crate) story: &'a Story,
    pub(crate) names: &'a NodeNames,
}

impl Telling<'_> {
    /// Where an entry happened, such as `api`, `api -> db` or `test/curl -> test/server.py`.
    pub(crate) fn who(&self, entry: &Entry) -> String {
        let nodes = entry.node.into_iter().chain(entry.peer()).filter(|_| entry.kind != Kind::Fault);
        let processes = entry.exchange.as_ref().and_then(|exchange| exchange.processes.as_ref());
        let name = |(side, node): (usize, NodeId)| match processes.map_or("", |names| &*names[side]) {
            "" => self.names.of(node),
            process => format!("{}/{process}", self.names.of(node)),
        };
        nodes.enumerate().map(name).collect::<Vec<_>>().join(" -> ")
    }

    /// What happened and what came of it, each in at most this many characters.
    pub(crate) fn what(entry: &Entry, most: usize) -> String {
        let mut text = match &entry.impact {
            Some(impact) => return format!("FAULT {}: {}", impact.id, entry.text),
            None if entry.kind == Kind::Log => return format!("logs: {}", clipped(entry.text.trim(), 2 * most)),
            None => clipped(&entry.text, if entry.outcome.is_empty() { 2 * most } else { most }),
        };
        if !entry.outcome.is_empty() {
            text += &format!(" => {}", clipped(&entry.outcome, most));
        }
        let took = entry
            .until
            .map(|until| until.since(entry.at))
            .filter(|&took| took >= SLOW && entry.kind != Kind::Connection);
        text + &took.map(|took| format!(" (after {})", short_duration(took))).unwrap_or_default()
    }

    /// The same for a line of the story.
    pub(crate) fn line(&self, line: &StoryLine, most: usize) -> String {
        let more = if line.repeats == 0 {
            String::new()
        } else {
            format!(" (and {} more like it)", count(line.repeats as u64))
        };
        Self::what(&self.account.entries[line.index], most) + &more
    }

    pub(crate) fn faults_heading(&self) -> String {
        match (self.story.faults.len(), self.story.all_faults) {
            (_, 0) => "No fault had taken effect".to_owned(),
            (1, 1) => "The fault".to_owned(),
            (shown, all) if shown == all => format!("The {all} faults"),
            (shown, all) => format!(
                "The {}most suspicious of {} faults; `shrink` finds those that are needed",
                if shown == 1 { String::new() } else { format!("{shown} ") },
                count(all as u64)
            ),
        }
    }

    pub(crate) fn events_heading(&self) -> String {
        let all = plural(self.account.entries.len() as u64 + self.account.omitted, "event");
        format!("What happened ({} of {all})", self.story.lines.len())
    }

    /// What a fault has interrupted and lost, each with its label. Of each node, this many changes are listed.
    pub(crate) fn effects(&self, fault: &FaultStory, most_changes: usize) -> Vec<(String, String)> {
        let interrupted = fault.interrupted.iter().map(|&index| &self.account.entries[index]);
        let mut rows: Vec<_> = interrupted
            .map(|it| ("interrupted".to_owned(), format!("{}: {}", self.who(it), Self::what(it, 100))))
            .collect();
        let unsynced = self.account.entries[fault.index].impact.as_ref().map_or(&[][..], |impact| &impact.unsynced);
        for (node, changes) in unsynced {
            let on = if unsynced.len() > 1 { format!("{}: ", self.names.of(*node)) } else { String::new() };
            // If there are many, those that were kept matter least.
            let is_shown =
                |change: &&UnsyncedChange| changes.len() <= most_changes || change.survival != Survival::Kept;
            let shown: Vec<&UnsyncedChange> = changes.iter().filter(is_shown).take(most_changes).collect();
            rows.extend(shown.iter().map(|change| (change.survival.to_string(), format!("{on}{change}"))));
            match changes.len() - shown.len() {
                0 if changes.is_empty() => {
                    rows.push(("lost".to_owned(), format!("{on}nothing; all its files were synced")));
                }
                0 => {}
                more => rows.push((
                    String::new(),
                    format!("{on}and {} that had not been synced", plural(more as u64, "more change")),
                )),
            }
        }
        rows
    }

    pub(crate) fn text(&self, format: TextFormat) -> String {
        let mut out = TextReport::new(format);
        out.raw("");
        out.line(TextStyle::Heading, &self.faults_heading());
        for fault in &self.story.faults {
            let entry = &self.account.entries[fault.index];
            let id = entry.impact.as_ref().map_or("", |impact| &impact.id);
            out.row_in(
                TextStyle::Warning,
                &clipped(id, 24),
                &format!("at {}: {}", format_instant(entry.at), entry.text),
            );
            self.effects(fault, SHOWN_CHANGES).iter().for_each(|(label, text)| out.row(&format!(" {label}"), text));
        }
        out.heading(&self.events_heading());
        for line in &self.story.lines {
            let entry = &self.account.entries[line.index];
            let style = if entry.kind == Kind::Fault || entry.is_bad { TextStyle::Warning } else { TextStyle::Plain };
            let text = match &entry.impact {
                Some(impact) => format!("FAULT {}", impact.id),
                None => format!("{}: {}", self.who(entry), self.line(line, 90)).trim_start_matches(": ").to_owned(),
            };
            for (n, part) in wrapped(&text, out.room().saturating_sub(2)).iter().enumerate() {
                let (label, indent) =
                    if n == 0 { (format!("{:>11}", format_instant(entry.at)), "") } else { (String::new(), "  ") };
                out.row_raw(&label, &format.paint(style, &format!("{indent}{part}")));
            }
            entry
                .details
                .iter()
                .take(SHOWN_FRAMES)
                .for_each(|frame| out.detail(TextStyle::Plain, &clipped(frame, 200)));
        }
        out.into_text()
    }
}
