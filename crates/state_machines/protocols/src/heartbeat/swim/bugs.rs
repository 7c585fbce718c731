//! Bugs that can be injected into SWIM. Each is one condition at the place where the rule that it breaks is enforced.

use seedstorm_model::protocol::Bugs;

/// A bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Bugs)]
pub enum SwimBug {
    /// A member that did not reply to a probe is declared dead immediately, although suspicion is enabled.
    #[bug(
        breaks("suspicion_before_death"),
        reached = "the detector swim, with suspicion",
        source = "Das, Gupta and Motivala, SWIM, section 4.2; Dadgar, Phillips and Currey, Lifeguard"
    )]
    NoSuspicion,
    /// The target of each probe is chosen at random, so a member can go unprobed for any length of time.
    #[bug(
        breaks("time_bounded_completeness"),
        reached = "the detector swim, with round-robin probing",
        source = "Das, Gupta and Motivala, SWIM, section 4.3"
    )]
    RandomProbe,
    /// A suspicion about an old incarnation overrides an update that the member is alive in a newer one.
    #[bug(
        breaks("news_in_order"),
        reached = "the detector swim",
        source = "habitat-sh/habitat issue 5571: override rules other than those of SWIM, section 4.2"
    )]
    StaleSuspect,
    /// A member that is considered dead is not told so, and therefore never refutes it.
    #[bug(
        breaks("true_membership"),
        reached = "the detector swim, and partitions or restarts",
        source = "hashicorp/memberlist issue 311 and pull request 345: a stale alive message is dropped in silence"
    )]
    SilentVerdict,
    /// An update is spread again each time it is received, as if it were new.
    #[bug(
        breaks("bounded_piggyback"),
        reached = "the detector swim",
        source = "quickwit-oss/chitchat issue 161: a dead incarnation keeps being gossiped"
    )]
    EndlessGossip,
    /// A member that gets a reply from a suspect increments the suspect's incarnation number itself and declares it
    /// alive.
    #[bug(
        breaks("own_incarnation"),
        reached = "the detector swim",
        source = "Das, Gupta and Motivala, SWIM, section 4.2: only a member itself raises its incarnation"
    )]
    ClearedByOthers,
    /// Members that are considered dead are never contacted again, so the cluster stays split after a partition ends.
    #[bug(
        breaks("true_membership"),
        reached = "the detector swim, and partitions that last longer than the suspicion timeout",
        source = "weaviate pull request 10698"
    )]
    NeverContacted,
    /// A member refutes a suspicion without raising its incarnation, so the others ignore it.
    #[bug(
        breaks("news_in_order"),
        reached = "the detector swim, and lost messages",
        source = "Das, Gupta and Motivala, SWIM, section 4.2"
    )]
    SameIncarnation,
    /// Repeated confirmations of a suspicion by the same member all count, so one slow member is enough to shorten it.
    #[bug(
        breaks("independent_suspicions"),
        reached = "the detector swim, with lifeguard",
        source = "Dadgar, Phillips and Currey, Lifeguard, section IV-B: suspicions must be independent"
    )]
    CountedTwice,
}
