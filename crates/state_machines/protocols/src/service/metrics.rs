//! The monitoring: it gets reports from all nodes, and raises alarms.

use std::collections::VecDeque;

use super::config::{BurnParams, CusumParams};
use super::message::{Alarm, Fact, Report};
use super::{Io, Service};
use seedstorm_base::time::Span;
use seedstorm_model::process::MonotonicTime;

/// A node that watches the others.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Metrics {
    /// The latest reports about users, with their arrival.
    latest: VecDeque<(MonotonicTime, Report)>,
    /// The alarms by threshold and by burn rate that last, with the last report that confirmed them.
    lasting: [Option<MonotonicTime>; 2],
    /// How far the latency was above the usual one, in thousandths of its deviation.
    sum: i64,
    /// Number of reports in this sum.
    reports: u64,
}

impl Metrics {
    pub(super) fn on_report(&mut self, report: Report, io: &mut Io<'_, Service>) {
        let alarms = io.config().params.alarms;
        let all = report.done + report.failed;
        if let Some(limits) = alarms.threshold {
            let is_slow = report.done > 0 && report.took.0 / report.done > limits.latency.0;
            let most = u64::from(limits.errors.part_of(PARTS)) * all / u64::from(PARTS);
            self.judge(Alarm::Threshold, report.failed > most || is_slow || report.queue > limits.queue, io);
        }
        if !report.is_outermost {
            return;
        }
        if let Some(burn) = alarms.burn {
            self.latest.push_back((io.now(), report));
            while self.latest.front().is_some_and(|(came, _)| io.now().since(*came) > burn.windows[1]) {
                self.latest.pop_front();
            }
            let is_burning = burn.windows.into_iter().all(|window| self.burns(burn, window, io.now()));
            self.judge(Alarm::BurnRate, is_burning, io);
        }
        if let Some(cusum) = alarms.cusum.filter(|_| report.done > 0) {
            self.add(Span(report.took.0 / report.done), cusum, io);
        }
    }

    /// Whether too many requests failed in this window.
    fn burns(&self, burn: BurnParams, window: Span, now: MonotonicTime) -> bool {
        let reports = self.latest.iter().rev().take_while(|(came, _)| now.since(*came) <= window);
        let (failed, all) = reports
            .fold((0, 0), |(failed, all), (_, report)| (failed + report.failed, all + report.failed + report.done));
        u128::from(failed) * u128::from(PARTS)
            > u128::from(all) * u128::from(burn.allowed.part_of(PARTS)) * u128::from(burn.factor)
    }

    /// Raises an alarm when its condition becomes true. It lasts until no report has confirmed it for a while.
    fn judge(&mut self, alarm: Alarm, is_true: bool, io: &mut Io<'_, Service>) {
        let lasting = &mut self.lasting[usize::from(alarm == Alarm::BurnRate)];
        if is_true {
            if lasting.replace(io.now()).is_none() {
                io.fact(Fact::Alarm(alarm));
            }
        } else if lasting.is_some_and(|last| io.now().since(last) > io.config().params.report.times(CALM_REPORTS)) {
            *lasting = None;
            io.fact(Fact::AlarmEnds(alarm));
        }
    }

    /// Adds a latency to the sum, which begins anew after each alarm.
    fn add(&mut self, latency: Span, cusum: CusumParams, io: &mut Io<'_, Service>) {
        let excess = i128::from(latency.0) - i128::from(cusum.mean.0);
        let excess = excess * 1_000_000 / i128::from(cusum.deviation.0);
        let excess = i64::try_from(excess).unwrap_or(i64::MAX / 2);
        self.sum = (self.sum.saturating_add(excess) - i64::from(cusum.slack_milli) * 1_000).max(0);
        self.reports += 1;
        if self.sum > i64::from(cusum.limit_milli) * 1_000 {
            io.fact(Fact::Alarm(Alarm::Cusum { reports: self.reports }));
            (self.sum, self.reports) = (0, 0);
        }
    }
}

/// A ratio is applied in these parts of one.
const PARTS: u32 = 1_000_000;

/// An alarm ends after this many reports without a reason for it.
const CALM_REPORTS: u64 = 5;
