//! How good the alarms are, held against what users saw.

use super::slots::{Slots, served};
use crate::service::config::METRICS;
use crate::service::{Alarm, Fact, ServiceConfig};
use seedstorm_base::ids::NodeId;
use seedstorm_base::time::{Span, Time};
use seedstorm_model::property::EventContext;
use seedstorm_model::property::measure::{Measure, Reading, Waits};

/// The alarms of the first metrics node. The others see the same.
#[derive(Clone, Debug)]
pub(super) struct AlarmLog {
    node: NodeId,
    /// Whether there are alarms by threshold, by burn rate and by cumulative sum.
    exists: [bool; 3],
    /// When each began and ended.
    raised: [Vec<[Time; 2]>; 3],
    /// The numbers of reports between two alarms by cumulative sum.
    reports: Vec<u64>,
}

/// The names and the meanings of the measurements of each kind.
const MEASURES: [[(&str, &str); 2]; 3] = [
    [
        ("threshold_delay", "the time from the start of an incident to the threshold alarm"),
        ("threshold_false_alarms", "threshold alarms without an incident"),
    ],
    [
        ("burn_rate_delay", "the time from the start of an incident to the burn rate alarm"),
        ("burn_rate_false_alarms", "burn rate alarms without an incident"),
    ],
    [
        ("cusum_delay", "the time from the start of an incident to the CUSUM alarm"),
        ("cusum_false_alarms", "CUSUM alarms without an incident"),
    ],
];

const fn place(alarm: Alarm) -> usize {
    match alarm {
        Alarm::Threshold => 0,
        Alarm::BurnRate => 1,
        Alarm::Cusum { .. } => 2,
    }
}

impl AlarmLog {
    pub(super) fn new(config: &ServiceConfig) -> Self {
        let alarms = &config.params.alarms;
        Self {
            node: NodeId(config.members(METRICS).start),
            exists: [alarms.threshold.is_some(), alarms.burn.is_some(), alarms.cusum.is_some()],
            raised: Default::default(),
            reports: Vec::new(),
        }
    }

    pub(super) fn record(&mut self, at: EventContext, fact: &Fact) {
        match *fact {
            Fact::Alarm(alarm) if at.node == self.node => {
                let ends = if let Alarm::Cusum { reports } = alarm {
                    self.reports.push(reports);
                    at.now
                } else {
                    Time::MAX
                };
                self.raised[place(alarm)].push([at.now, ends]);
            }
            Fact::AlarmEnds(alarm) if at.node == self.node => {
                self.raised[place(alarm)].iter_mut().rev().take(1).for_each(|[_, ends]| *ends = at.now);
            }
            _ => {}
        }
    }

    pub(super) fn measures(&self, slots: &Slots, now: Time) -> Vec<Measure> {
        let incidents = incidents(slots);
        let belongs = |[raised, ends]: [Time; 2], [begins, over]: [Time; 2]| raised <= over + LATE && begins <= ends;
        let mut measures = Vec::new();
        for (kind, [delay, mistakes]) in MEASURES.into_iter().enumerate().filter(|&(kind, _)| self.exists[kind]) {
            let (mut delays, raised) = (Waits::default(), &self.raised[kind]);
            for &incident in &incidents {
                match raised.iter().find(|&&alarm| belongs(alarm, incident)) {
                    Some([at, _]) => delays.ended.push(at.since(incident[0])),
                    None => delays.open.push(incident[1].since(incident[0])),
                }
            }
            let is_false = |alarm: &&[Time; 2]| !incidents.iter().any(|&incident| belongs(**alarm, incident));
            let count = raised.iter().filter(is_false).count() as u64;
            measures.push(Measure::new(delay.0, delay.1, Reading::Waits(delays)));
            measures.push(Measure::new(mistakes.0, mistakes.1, Reading::Rate { count, over: now.0.into() }));
        }
        if self.exists[2] {
            let about = "the number of reports until a CUSUM alarm, counted from the previous one";
            measures.push(Measure::new("reports_to_alarm", about, Reading::Counts(self.reports.clone())));
        }
        measures
    }
}

/// An alarm belongs to an incident if it is raised at most this long after it.
const LATE: Span = Span::secs(5);

/// The periods in which more than 5 % of the requests of a second were not answered in time. An incident begins with
/// the first of these requests, and ends with the second.
fn incidents(slots: &Slots) -> Vec<[Time; 2]> {
    const SECOND: Span = Span::secs(1);
    const STEP: Span = Span::ms(10);
    let mut incidents: Vec<[Time; 2]> = Vec::new();
    for n in 0..slots.settled().0 / SECOND.0 {
        let from = Time(n * SECOND.0);
        let [good, asked] = served(slots.between(from, from + SECOND));
        if good * 20 >= asked * 19 {
            continue;
        }
        let fails = |&at: &Time| {
            let [good, asked] = served(slots.between(at, at + STEP));
            good < asked
        };
        let first = (0..SECOND.0 / STEP.0).map(|step| from + STEP.times(step)).find(fails).unwrap_or(from);
        let ends = from + SECOND;
        match incidents.last_mut() {
            Some(last) if last[1] == from => last[1] = ends,
            _ => incidents.push([first, ends]),
        }
    }
    incidents
}
