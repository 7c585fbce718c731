//! Says at which system calls and log lines each kind of fault makes a difference.

use seedstorm_base::rng::{RandomSource, Stream};
use seedstorm_base::time::Span;
use seedstorm_kernel::scenario::Scenario;
use seedstorm_model::fault::spec::StrikeSpec;
use seedstorm_model::fault::{Fault, FaultEntry, FaultKind, StrikePoint};
use seedstorm_model::process::anchor::Anchor;
use seedstorm_model::process::site::{Call, Site};

/// Where a kind of fault makes a difference.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Aim {
    /// After the program has changed a file or sent something.
    Effects,
    /// After it has changed a file, or sent or received something.
    Progress,
    /// After it has sent or received something.
    Messages,
    /// Before the calls that the fault lets fail or block.
    Syncs,
    Changes,
    Writes,
    Reads,
    Descriptors,
}

impl Aim {
    pub(crate) fn of(kind: FaultKind) -> Option<Self> {
        use FaultKind as Kind;
        Some(match kind {
            Kind::Crash | Kind::Kill | Kind::Power | Kind::Terminate | Kind::KillChild => Self::Effects,
            Kind::Pause | Kind::Preempt => Self::Progress,
            Kind::Partition | Kind::Clog | Kind::Loss | Kind::Delay | Kind::Reset => Self::Messages,
            Kind::SyncFail | Kind::DiskStall => Self::Syncs,
            Kind::DiskFull | Kind::ReadOnly => Self::Changes,
            Kind::ShortWrite => Self::Writes,
            Kind::ReadError => Self::Reads,
            Kind::TooManyFiles => Self::Descriptors,
            _ => return None,
        })
    }

    /// Whether the fault makes a difference at a site. `is_reached` says whether the program reaches another site.
    pub(crate) fn fits(self, site: &Site, changes_files: bool, is_reached: impl Fn(&Site) -> bool) -> bool {
        let call = site.call;
        match self {
            Self::Effects => changes_files || call == Call::Send,
            Self::Progress => changes_files || call.is_message(),
            Self::Messages => call.is_message(),
            Self::Syncs => call == Call::Fsync,
            Self::Changes => changes_files && call != Call::Fsync,
            Self::Writes => matches!(call, Call::Write | Call::Send),
            Self::Reads => call == Call::Read,
            // Installed files have no other sites than `open`.
            Self::Descriptors if call == Call::Open => {
                changes_files || is_reached(&Site { call: Call::Read, ..site.clone() })
            }
            Self::Descriptors => matches!(call, Call::Accept | Call::Connect),
        }
    }

    /// Whether the fault follows its call.
    pub(crate) fn is_after(self) -> bool {
        matches!(self, Self::Effects | Self::Progress | Self::Messages)
    }

    pub(crate) fn anchor(self, site: &Site) -> Anchor {
        if self.is_after() { Anchor::Return(site.to_string()) } else { Anchor::Call(site.to_string()) }
    }

    /// In how many of eight cases it follows a new line of the log.
    pub(crate) fn lines(self) -> u64 {
        match self {
            Self::Effects => 1,
            Self::Progress => 2,
            Self::Messages => 4,
            _ => 0,
        }
    }
}

/// How long after a line its fault begins: at once, or from 100 microseconds to 50 milliseconds later.
pub(crate) fn delay_after_line(rng: &mut Stream) -> Span {
    if rng.below(2) == 0 { Span::ZERO } else { Span::us(100 << rng.below(10)) }
}

/// An anchor ends the turn at its exact place.
pub(crate) fn strike_at_once(entry: &mut FaultEntry) {
    if let Fault::Crash { strike, .. } | Fault::Kill { strike } | Fault::Pause { strike } = &mut entry.kind {
        *strike = StrikePoint::Between;
    }
}

/// Whether the scenario leaves it open where an entry begins.
pub(crate) fn is_free(entry: &FaultEntry, Scenario { faults, .. }: &Scenario) -> bool {
    // The entries of the first item under `also` have names such as `kill.1-3`.
    let also = entry.id.split(['.', '-']).nth(1).filter(|_| entry.id.contains('.'));
    let kinds =
        also.and_then(|number| faults.also.get(number.parse::<usize>().ok()?.checked_sub(1)?)).unwrap_or(faults);
    let stated = match entry.kind.kind() {
        FaultKind::Crash => kinds.crash.as_ref().map(|spec| spec.strike),
        FaultKind::Kill => kinds.kill.as_ref().map(|spec| spec.strike),
        FaultKind::Pause => kinds.pause.as_ref().map(|spec| spec.strike),
        _ => None,
    };
    Aim::of(entry.kind.kind()).is_some()
        && stated != Some(StrikeSpec::Between)
        && (entry.after.is_none() || entry.follows_test())
        && !entry.who.is_late_bound()
        && faults.timeline.iter().all(|given| given.sequence() != entry.sequence())
}

#[cfg(test)]
mod tests {
    use seedstorm_model::fault::{AfterFact, Target};

    use super::*;
    use crate::tests::{kill, ms, scenario, site};

    #[test]
    fn each_kind_of_fault_fits_the_calls_at_which_it_makes_a_difference() {
        let sites = [
            "write /wal",
            "fsync /wal",
            "read /config",
            "open /config",
            "open /libc",
            "send :80",
            "recv :80",
            "accept :80",
        ];
        let fits = |aim: Aim, text: &str| {
            aim.fits(&site(text), text.ends_with("/wal"), |other| sites.contains(&other.to_string().as_str()))
        };
        for (kind, expected) in [
            (FaultKind::Kill, "return write /wal, return fsync /wal, return send :80"),
            (FaultKind::Pause, "return write /wal, return fsync /wal, return send :80, return recv :80"),
            (FaultKind::Partition, "return send :80, return recv :80"),
            (FaultKind::SyncFail, "call fsync /wal"),
            (FaultKind::DiskFull, "call write /wal"),
            (FaultKind::ShortWrite, "call write /wal, call send :80"),
            (FaultKind::ReadError, "call read /config"),
            (FaultKind::TooManyFiles, "call open /config, call accept :80"),
        ] {
            let aim = Aim::of(kind).unwrap();
            let fitting = sites.iter().filter(|text| fits(aim, text));
            let anchors: Vec<String> = fitting.map(|text| aim.anchor(&site(text)).to_string()).collect();
            assert_eq!(anchors.join(", "), expected, "{kind:?}");
            assert_eq!(aim.lines() > 0, aim.is_after(), "{kind:?}");
        }
    }

    #[test]
    fn an_entry_is_free_unless_the_scenario_says_where_it_strikes() {
        let between = r#""kill": {"every": "1s", "down": "0s", "strike": "between"}"#;
        let in_also = format!(r#""also": [{{{between}}}]"#);
        for (id, faults, expected) in [
            ("kill-1", "", true),
            ("kill-1", between, false),
            ("kill-1", &in_also, true),
            ("kill.1-3", &in_also, false),
            ("kill-1", r#""timeline": [{"id": "kill-2", "at": "1s", "kind": {"kill": {}}}]"#, false),
        ] {
            let scenario = scenario(&format!(r#""faults": {{{faults}}}"#));
            assert_eq!(is_free(&kill(id, 0, ms(1)), &scenario), expected, "{id} with {faults}");
        }
    }

    #[test]
    fn an_entry_that_waits_for_a_fact_or_a_role_or_has_no_aim_is_not_free() {
        let timed = kill("kill-1", 0, ms(1));
        let after = |fact: &str| Some(AfterFact { fact: fact.to_owned(), plus: Span::ZERO, nth: 1 });
        for (entry, expected) in [
            (FaultEntry { after: after(AfterFact::TEST_PROGRESS), ..timed.clone() }, true),
            (FaultEntry { after: after("elected"), ..timed.clone() }, false),
            (FaultEntry { who: Target::Role("leader".to_owned()), ..timed.clone() }, false),
            (FaultEntry { kind: Fault::Wipe {}, ..timed }, false),
        ] {
            assert_eq!(is_free(&entry, &scenario(r#""faults": {}"#)), expected, "{entry:?}");
        }
    }
}
