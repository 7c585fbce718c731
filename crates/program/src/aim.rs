//! Moves the drawn faults of some seeds from random instants to system calls and log lines.
//!
//! Each entry keeps its kind and its duration. The entries of a sequence still do not overlap: its first
//! ones keep their times, and the simulator lets only one of the others be active at once.

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::{RandomSource, Ratio, Stream};
use seedstorm_base::time::{Span, Time};
use seedstorm_kernel::runner::Runner;
use seedstorm_kernel::scenario::{Scenario, ScenarioError};
use seedstorm_model::fault::spec::StrikeSpec;
use seedstorm_model::fault::{AfterFact, Fault, FaultEntry, FaultKind, FaultPlan, StrikePoint};
use seedstorm_model::process::anchor::Anchor;

use crate::cluster::Cluster;
use crate::profile::{GroupProfile, Profile, Site, profile_of, restarts};

/// Of a site that is reached at most this often, each occurrence is equally likely. Of others, the next few are.
const RARE: u64 = 16;

/// An entry waits no earlier than the one this many before it was drawn for. So only a few wait at once.
const MOST_OVERTAKEN: usize = 16;

/// Where a kind of fault makes a difference.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Aim {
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
    fn of(kind: FaultKind) -> Option<Self> {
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

    fn fits(self, name: &str, site: &Site, group: &GroupProfile) -> bool {
        let (call, subject) = name.split_once(' ').unwrap_or((name, ""));
        match self {
            Self::Effects => site.changes_files || call == "send",
            Self::Progress => site.changes_files || call == "send" || call == "recv",
            Self::Messages => call == "send" || call == "recv",
            Self::Syncs => call == "fsync",
            Self::Changes => site.changes_files && call != "fsync",
            Self::Writes => call == "write" || call == "send",
            Self::Reads => call == "read",
            // Installed files have no other sites than `open`.
            Self::Descriptors if call == "open" => {
                site.changes_files || group.sites.contains_key(&format!("read {subject}"))
            }
            Self::Descriptors => call == "accept" || call == "connect",
        }
    }

    fn anchor(self, site: &str) -> Anchor {
        let is_after = matches!(self, Self::Effects | Self::Progress | Self::Messages);
        if is_after { Anchor::Return(site.to_owned()) } else { Anchor::Call(site.to_owned()) }
    }

    /// In how many of eight cases it follows a new line of the log.
    fn lines(self) -> u64 {
        match self {
            Self::Effects => 1,
            Self::Progress => 2,
            Self::Messages => 4,
            _ => 0,
        }
    }
}

/// The places among which one entry chooses.
struct Choices<'a> {
    aim: Aim,
    sites: Vec<(&'a str, &'a Site)>,
    has_log: bool,
}

/// 1 in half of the cases, 2 in a quarter, and so on.
fn small_number(rng: &mut Stream) -> u64 {
    1 + u64::from(rng.next().trailing_ones().min(4))
}

impl<'a> Choices<'a> {
    fn of(entry: &FaultEntry, profile: &'a Profile, cluster: &Cluster) -> Option<Self> {
        let aim = Aim::of(entry.kind.kind())?;
        let watched = (0..).zip(&cluster.members).filter(|&(node, _)| entry.watches(NodeId(node)));
        let names: BTreeSet<&String> = watched.map(|(_, member)| &member.group).collect();
        let groups = || names.iter().filter_map(|name| profile.get(*name));
        let sites = groups().flat_map(|group| {
            let fitting = group.sites.iter().filter(move |(name, site)| aim.fits(name, site, group));
            fitting.map(|(name, site)| (name.as_str(), site))
        });
        let choices = Self { aim, sites: sites.collect(), has_log: aim.lines() > 0 && groups().any(|it| it.has_log) };
        (choices.has_log || choices.sites.iter().any(|(_, site)| site.count > 0)).then_some(choices)
    }

    /// Draws a site. The rarer it is by this count, the more likely it is.
    fn site(&self, count: fn(&Site) -> u64, rng: &mut Stream) -> Option<(&'a str, &'a Site)> {
        let weight = |site: &Site| count(site).checked_ilog2().map_or(0, |bits| u64::from(120 / (bits + 2)));
        let total: u64 = self.sites.iter().map(|(_, site)| weight(site)).sum();
        let mut left = (total > 0).then(|| rng.below(total))?;
        self.sites.iter().copied().find(|(_, site)| left.checked_sub(weight(site)).map(|rest| left = rest).is_none())
    }

    fn after(&self, site: &str, nth: u64) -> AfterFact {
        AfterFact { fact: self.aim.anchor(site).to_string(), plus: Span::ZERO, nth }
    }

    /// A place that a node reaches while it recovers.
    fn in_recovery(&self, rng: &mut Stream) -> Option<AfterFact> {
        let (name, site) = self.site(|site| site.in_recovery, rng)?;
        Some(self.after(name, 1 + rng.below(site.in_recovery)))
    }

    /// What an entry waits for and from when, if it was drawn for the instant `at` and may wait from `earliest`.
    fn draw(&self, [earliest, at]: [Time; 2], rng: &mut Stream) -> (Time, AfterFact) {
        let follows_line = self.has_log && rng.below(8) < self.aim.lines();
        match self.site(|site| site.count, rng).filter(|_| !follows_line) {
            Some((name, site)) if site.count <= RARE => (earliest, self.after(name, 1 + rng.below(site.count))),
            Some((name, site)) if at <= site.last => (at, self.after(name, small_number(rng))),
            Some((name, site)) => (earliest, self.after(name, 1 + rng.below(site.count))),
            None => {
                // From 100 microseconds to 50 milliseconds.
                let plus = if rng.below(2) == 0 { Span::ZERO } else { Span::us(100 << rng.below(10)) };
                let from = if rng.below(2) == 0 { earliest } else { at };
                (from, AfterFact { fact: Anchor::NewLine.to_string(), plus, nth: small_number(rng) })
            }
        }
    }
}

/// An anchor ends the turn at its exact place.
fn strike_at_once(entry: &mut FaultEntry) {
    if let Fault::Crash { strike, .. } | Fault::Kill { strike } | Fault::Pause { strike } = &mut entry.kind {
        *strike = StrikePoint::Between;
    }
}

/// Anchors the entries of one sequence, except for the first `timed`.
fn anchor_sequence(entries: &mut [FaultEntry], timed: usize, plan: &FaultPlan, known: (&Profile, &Cluster)) {
    let choices = |entry: &FaultEntry| Choices::of(entry, known.0, known.1);
    let mut timed =
        entries.iter().rposition(|entry| choices(entry).is_none()).map_or(timed, |last| timed.max(last + 1));
    // In a third of the sequences, one fault comes while the node recovers from the one before.
    let mut rng = plan.entry_rng(entries[0].sequence()).fold_in_str("anchor").stream();
    let hits_recovery = restarts(&entries[0]) && entries.len() > timed + 1 && rng.below(3) == 0;
    if hits_recovery {
        timed += 1 + rng.below((entries.len() - timed - 1) as u64) as usize;
        strike_at_once(&mut entries[timed - 1]);
    }
    let (kept, anchored) = entries.split_at_mut(timed);
    let free = kept.last().and_then(|last| Some(last.at? + last.lasts.unwrap_or_default()));
    let earliest = free.unwrap_or(plan.start() + Span(1));
    let times: Vec<Option<Time>> = anchored.iter().map(|entry| entry.at).collect();
    for (number, entry) in anchored.iter_mut().enumerate() {
        let earliest = number.checked_sub(MOST_OVERTAKEN).and_then(|before| times[before]).unwrap_or(earliest);
        let mut rng = plan.entry_rng(&entry.id).fold_in_str("anchor").stream();
        let previous = kept.last().filter(|_| hits_recovery && number == 0);
        let (at, after) = match previous.and_then(|it| Some((it, choices(it)?.in_recovery(&mut rng)?))) {
            Some((previous, after)) => {
                entry.who = previous.who.clone();
                (earliest, after)
            }
            None => match choices(entry) {
                Some(choices) => choices.draw([earliest, entry.at.unwrap_or(earliest).max(earliest)], &mut rng),
                None => continue,
            },
        };
        (entry.at, entry.after) = (Some(at), Some(after));
        strike_at_once(entry);
    }
}

/// Whether the scenario leaves it open where an entry begins.
fn is_free(entry: &FaultEntry, Scenario { faults, .. }: &Scenario) -> bool {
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
        && entry.after.is_none()
        && !entry.who.is_late_bound()
        && faults.timeline.iter().all(|given| given.sequence() != entry.sequence())
}

/// Anchors the drawn entries of a plan, if its seed is one of those that do.
pub(crate) fn anchor(runner: &dyn Runner, scenario: &Scenario, plan: &mut FaultPlan) -> Result<(), ScenarioError> {
    let share = scenario.faults.anchored.or(Ratio::new(1, 2)).unwrap_or(Ratio::NEVER);
    let is_worth_it =
        share.hit(plan.entry_rng("anchored").bits()) && plan.timeline.iter().any(|it| is_free(it, scenario));
    if !is_worth_it || runner.missing(scenario).is_some() {
        return Ok(());
    }
    let cluster = Cluster::of(scenario)?;
    let profile = profile_of(runner, scenario, &cluster)?;
    let mut sequences = BTreeMap::<String, Vec<usize>>::new();
    for (index, entry) in plan.timeline.iter().enumerate() {
        sequences.entry(entry.sequence().to_owned()).or_default().push(index);
    }
    let middle = Time(plan.start().0.midpoint(scenario.run_for.0));
    for indices in sequences.into_values() {
        let mut entries: Vec<FaultEntry> = indices.iter().map(|&index| plan.timeline[index].clone()).collect();
        let is_promised = |entry: &FaultEntry| scenario.faults.at_least_once && entry.at.is_some_and(|at| at <= middle);
        let timed = entries.iter().rposition(|it| !is_free(it, scenario) || is_promised(it)).map_or(0, |last| last + 1);
        anchor_sequence(&mut entries, timed, plan, (&profile, &cluster));
        indices.into_iter().zip(entries).for_each(|(index, entry)| plan.timeline[index] = entry);
    }
    plan.timeline.sort_by_key(|entry| entry.at.unwrap_or(Time::MAX));
    Ok(())
}
