//! Remembers the faults that can give a correct program errors, and decides whether one explains a failed test.

use seedstorm_base::time::{Span, Time};
use seedstorm_model::fault::FaultKind;
use seedstorm_suite::{OutageError, Reason};

/// A pause of this length is an outage. A test that fails because of a shorter one is flaky.
const LONG_PAUSE: Span = Span::secs(1);
/// For how long after a fault a service may still be starting, or TCP may still wait to retransmit.
const AFTERMATH: Span = Span::secs(3);

#[derive(Clone)]
struct Outage {
    kind: FaultKind,
    begins: Time,
    ends: Time,
    errors: &'static [OutageError],
}

#[derive(Clone, Default)]
pub(super) struct Outages {
    all: Vec<Outage>,
    /// The HTTP statuses that were injected, each with the first and the last time.
    statuses: Vec<(u16, [Time; 2])>,
    /// Whether there was a fault that a service may fail to recover from.
    pub(super) need_recovery: bool,
}

fn errors_of(kind: FaultKind, lasts: Option<Span>) -> &'static [OutageError] {
    use FaultKind::*;
    use OutageError::{Connection, Disk, Timeout};
    match kind {
        Crash | Kill | Power | Wipe | Damage | Retire | Upgrade | Terminate | KillChild | NewAddress | Partition
        | Reset | Dns | Request => &[Connection, Timeout],
        SyncFail | DiskFull | ReadError | ReadOnly | TooManyFiles => &[Connection, Timeout, Disk],
        Loss => &[Timeout],
        // A proxy turns its timeout into an error.
        Pause | Clog | DiskStall if lasts.is_none_or(|lasts| lasts >= LONG_PAUSE) => &[Connection, Timeout],
        _ => &[],
    }
}

impl Outages {
    /// A fault has taken effect.
    pub(super) fn add(&mut self, now: Time, kind: FaultKind, lasts: Option<Span>) {
        use FaultKind::{Delay, DiskStall, Jitter, Jump, Slow};
        self.need_recovery |= !matches!(kind, Jitter | Jump | Delay | Slow | DiskStall);
        let errors = errors_of(kind, lasts);
        if !errors.is_empty() {
            self.need_recovery = true;
            let lasts = if kind == FaultKind::Reset { Some(Span::ZERO) } else { lasts };
            let ends = lasts.map_or(Time::MAX, |lasts| now + lasts + AFTERMATH);
            // A fault at a request can strike any number of calls.
            if kind == FaultKind::Request
                && let Some(last) = self.all.last_mut()
                && last.kind == kind
                && now <= last.ends
            {
                last.ends = last.ends.max(ends);
            } else {
                self.all.push(Outage { kind, begins: now, ends, errors });
            }
        }
    }

    /// A fault answers a request with this HTTP status.
    pub(super) fn add_status(&mut self, now: Time, status: u16) {
        match self.statuses.iter_mut().find(|(known, _)| *known == status) {
            Some((_, [_, last])) => *last = now,
            None => self.statuses.push((status, [now; 2])),
        }
    }

    /// Names the injected error, if that is why a test has failed that ran between these times. A pool can hand out a
    /// broken connection at any later time, whereas a timeout must overlap with the outage.
    pub(super) fn explain(&self, reason: &Reason, [began, ended]: [Time; 2]) -> Option<String> {
        for &(status, [first, last]) in &self.statuses {
            if first <= ended && began <= last + AFTERMATH && reason.reports_status(status) {
                return Some(format!("a request got status {status} from the fault `{}`", FaultKind::Request));
            }
        }
        let error = reason.outage_error()?;
        let outage = self.all.iter().rfind(|it| {
            it.begins <= ended && it.errors.contains(&error) && (error != OutageError::Timeout || began <= it.ends)
        })?;
        let what = match error {
            OutageError::Connection => "a connection or a service was lost after",
            OutageError::Timeout => "a timeout expired during",
            OutageError::Disk => "a file operation failed after",
        };
        Some(format!("{what} the fault `{}`", outage.kind))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_injected_statuses_take_one_record_and_explain_only_that_status() {
        let (mut outages, at) = (Outages::default(), |seconds| Time::ZERO + Span::secs(seconds));
        for second in 10..100 {
            outages.add(at(second), FaultKind::Request, None);
            outages.add_status(at(second), 429);
        }
        assert_eq!((outages.all.len(), outages.statuses.len()), (1, 1));
        let explains = |message, second| outages.explain(&Reason::of_output(message), [at(second); 2]).is_some();
        assert_eq!([5, 50, 200].map(|second| explains("assert 429 == 200", second)), [false, true, false]);
        assert!(!explains("assert 404 == 200", 50) && !explains("assert 429 == 430", 50));
    }

    #[test]
    fn only_an_earlier_outage_explains_an_error() {
        let explains = |kind, message: &str, seconds: [u64; 2]| {
            let mut outages = Outages::default();
            outages.add(Time::ZERO + Span::secs(10), kind, Some(Span::ms(200)));
            outages.explain(&Reason::of_output(message), seconds.map(|it| Time::ZERO + Span::secs(it))).is_some()
        };
        assert!(explains(FaultKind::Kill, "connection refused", [60, 61]));
        assert!(!explains(FaultKind::Kill, "connection refused", [1, 2]));
        assert!(!explains(FaultKind::Kill, "assert 1 == 2", [9, 11]));
        assert!(explains(FaultKind::Partition, "timed out", [9, 11]));
        assert!(!explains(FaultKind::Partition, "timed out", [60, 61]));
        for kind in [FaultKind::Jitter, FaultKind::Delay, FaultKind::Pause] {
            assert!(!explains(kind, "timed out", [9, 11]));
        }
    }
}
