//! Settings of SWIM.

use std::cmp::Ordering;

use serde::{Deserialize, Serialize};

use seedstorm_model::process::Span;
use seedstorm_model::protocol::{HealedTiming, ParamError};

/// How a member chooses which member to probe next.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Probing {
    /// A member probes all others in round-robin order, shuffled for each round (section 4.3).
    #[default]
    RoundRobin,
    /// A member probes a random other member each time (section 3.1).
    Random,
}

/// Settings of SWIM.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct SwimParams {
    /// Time between probes: the protocol period T′. It should be at least three round trips.
    pub period: Span,
    /// How long a member waits for the reply to a ping before it requests indirect pings. Must be less than `period`.
    pub timeout: Span,
    /// Number of members that are requested to send an indirect ping (k).
    pub helpers: u32,
    /// How a member chooses which member to probe next.
    pub probing: Probing,
    /// Whether a member that did not reply is first suspected, and can refute the suspicion (section 4.2). Otherwise,
    /// it is declared dead immediately.
    pub suspicion: bool,
    /// Time from a suspicion until the member is declared dead; at least one period.
    pub suspicion_timeout: Span,
    /// Maximum number of membership updates that are piggybacked on one message.
    pub piggyback: u32,
    /// How many times each member forwards each update, as a multiple of ⌈log₂ n⌉ (λ, section 4.1).
    pub lambda: u32,
    /// Number of periods between attempts to reach a member that is considered dead.
    pub reconnect: u32,
    /// Whether each member begins its periods at a different time. Otherwise, all begin them at the same clock time.
    pub stagger: bool,
    /// Enables the Lifeguard extensions, with these settings. By default, they are off.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lifeguard: Option<LifeguardParams>,
}

/// Settings of Lifeguard. The defaults are those of its paper.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct LifeguardParams {
    /// The worst local health score (S). At this score, a member's periods and timeouts are S + 1 times as long.
    pub worst_health: u32,
    /// Number of other members that must confirm a suspicion to shorten it to `suspicion_timeout` (K).
    pub confirmations: u32,
    /// The factor by which a suspicion lasts longer if no other member confirms it (β).
    pub patience: u32,
}

impl Default for LifeguardParams {
    fn default() -> Self {
        Self { worst_health: 8, confirmations: 3, patience: 6 }
    }
}

impl Default for SwimParams {
    fn default() -> Self {
        Self {
            period: Span::ms(200),
            timeout: Span::ms(60),
            helpers: 3,
            probing: Probing::RoundRobin,
            suspicion: true,
            suspicion_timeout: Span::secs(1),
            piggyback: 8,
            lambda: 3,
            reconnect: 5,
            stagger: true,
            lifeguard: None,
        }
    }
}

/// The largest number of times that an update may be passed on.
const MAX_TRANSMISSIONS: u32 = 200;

/// The largest value of each of Lifeguard's settings.
const MAX_FACTOR: u32 = 100;

impl SwimParams {
    pub(in crate::heartbeat) fn check(&self, members: u32) -> Result<(), ParamError> {
        let wrong = |name: &str, message: String| Err(ParamError::new(&format!("detector.swim.{name}"), message));
        if self.timeout < Span::us(1) {
            return wrong("timeout", "must be at least 1us".to_owned());
        }
        if self.timeout >= self.period {
            let message =
                format!("{} is not less than the period, {}: no time is left for helpers", self.timeout, self.period);
            return wrong("timeout", message);
        }
        if self.suspicion && self.suspicion_timeout < self.period {
            let message = format!("{} is less than a period, {}", self.suspicion_timeout, self.period);
            return wrong("suspicion_timeout", message);
        }
        for (name, value) in [("piggyback", self.piggyback), ("lambda", self.lambda), ("reconnect", self.reconnect)] {
            if value == 0 {
                return wrong(name, "must be at least 1, or updates never spread".to_owned());
            }
        }
        if let Some(lifeguard) = self.lifeguard {
            if !self.suspicion {
                return wrong("lifeguard", "needs \"suspicion\": true".to_owned());
            }
            for (name, value, least) in [
                ("worst_health", lifeguard.worst_health, 0),
                ("confirmations", lifeguard.confirmations, 0),
                ("patience", lifeguard.patience, 1),
            ] {
                if !(least..=MAX_FACTOR).contains(&value) {
                    return wrong(&format!("lifeguard.{name}"), format!("must be from {least} to {MAX_FACTOR}"));
                }
            }
        }
        if self.transmissions(members) > MAX_TRANSMISSIONS {
            let message = format!(
                "updates would be passed on {} times; the limit is {MAX_TRANSMISSIONS}",
                self.transmissions(members)
            );
            return wrong("lambda", message);
        }
        Ok(())
    }

    /// How often a member passes each update on in a cluster of this size: λ · ⌈log₂ n⌉.
    #[must_use]
    pub fn transmissions(&self, members: u32) -> u32 {
        self.lambda.saturating_mul(members.max(2).next_power_of_two().trailing_zeros())
    }

    /// The worst score of a member's own health.
    pub(super) fn worst_health(&self) -> u32 {
        self.lifeguard.map_or(0, |lifeguard| lifeguard.worst_health)
    }

    /// How long a suspicion lasts that no other member confirms.
    pub(super) fn longest_suspicion(&self) -> Span {
        self.suspicion_timeout.times(self.lifeguard.map_or(1, |lifeguard| lifeguard.patience.into()))
    }

    /// How long a suspicion lasts that `others` have confirmed (Lifeguard, section IV-B). `None` if fewer are enough,
    /// or if Lifeguard is off. If there are too few `living` members to confirm a suspicion, none is needed.
    pub(super) fn suspicion_lasts(&self, others: usize, living: u32) -> Option<Span> {
        let wanted = self.lifeguard?.confirmations;
        let (others, needed) = (others as u32, if wanted + 2 > living { 0 } else { wanted });
        let (shortest, longest) = (self.suspicion_timeout, self.longest_suspicion());
        match others.cmp(&needed) {
            Ordering::Less => Some(longest - (longest - shortest).logarithmic_share(others + 1, needed + 1)),
            Ordering::Equal => Some(shortest),
            Ordering::Greater => None,
        }
    }

    /// How long a crash can stay unnoticed, by any member. First, news from before the crash may still spread, such as
    /// that the member refutes a suspicion: each member passes it on at least once per period, unless there is more
    /// news than fits into a message, and so do the last ones that it reaches. From then on, a member probes the
    /// crashed one after at most 2m − 1 periods, where m is the number of others (section 4.3). The probe fails at the
    /// end of its period, and the suspicion expires, which is checked once per period. With Lifeguard, all periods may
    /// be as long as they can be, and suspicions spread anew each time that they are confirmed. `None` if probes are
    /// random.
    pub(in crate::heartbeat) fn detection(&self, members: u32, delay: Span) -> Option<Span> {
        let others = u64::from(members.saturating_sub(1));
        let messages_for_all = u64::from(members.div_ceil(self.piggyback.max(1)));
        let confirmations = u64::from(self.lifeguard.map_or(0, |lifeguard| lifeguard.confirmations));
        let times = u64::from(self.transmissions(members)) * (confirmations + 1);
        let periods = 2 * times * messages_for_all + 2 * others + 1;
        let suspicion = if self.suspicion { self.longest_suspicion() } else { Span::ZERO };
        let longest_period = self.period.times(u64::from(self.worst_health()) + 1);
        (self.probing == Probing::RoundRobin).then(|| longest_period.times(periods) + suspicion + delay.times(4))
    }

    /// Within this time, each member has evaluated all suspicions that were open.
    pub(in crate::heartbeat) fn stability_window(&self) -> Span {
        self.longest_suspicion() + self.period.times(2 * (u64::from(self.worst_health()) + 1))
    }

    /// How long a healed core needs until it considers exactly the right members dead, without any help from gossip.
    /// Each member probes each other one, which takes two rounds when probing in turn, and its suspicions expire. It
    /// also reaches each member that it wrongly considers dead. These are drawn at random from all dead members, and
    /// the probability that any pair is missed must be below 10⁻¹⁰: n² (1 − 1/n)ᵐ with m = n (2 ln n + 23.03). Another
    /// round of probes then delivers what members missed while they were suspected themselves.
    ///
    /// With Lifeguard, periods may be long until each member has found out who is down, and has had as many answers as
    /// its health needs to recover.
    pub(in crate::heartbeat) fn settles_within(&self, members: u32, healed: &HealedTiming) -> Span {
        let members = u64::from(members);
        let draws = members * (2 * u64::from(members.ilog2() + 1) + 24);
        let probes = match self.probing {
            Probing::RoundRobin => members * 2,
            Probing::Random => draws,
        };
        let between_attempts = u64::from(self.reconnect.max(self.worst_health() + 1));
        let periods = probes.saturating_mul(2).saturating_add(draws.saturating_mul(between_attempts));
        let turns = healed.delay.times(4) + healed.service.times(8);
        let worst_health = u64::from(self.worst_health());
        let recovery = self.period.times(worst_health * (probes + worst_health));
        self.period.times(periods + 2) + recovery + self.longest_suspicion().times(2) + turns
    }
}
