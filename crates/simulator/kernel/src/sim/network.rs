//! The network. The fate of a message is a pure function of the message (link, send time, content hash, ordinal) and of
//! the active link faults.

mod clear;
mod fates;
mod ordinals;
mod overrides;
mod queues;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fmt::Debug;

use super::config::{Capacity, LinkConfig, LossOn, NetworkConfig};
use clear::{Core, TouchedLinks};
use fates::Fates;
pub(crate) use ordinals::Ordinals;
use overrides::Overrides;
use queues::LinkQueues;
use seedstorm_base::distribution::Distribution;
use seedstorm_base::ids::{Endpoint, NodeId, NodeSet};
use seedstorm_base::rng::{Ratio, RngKey, Seed};
use seedstorm_base::time::{Span, Time};
use seedstorm_model::fault::links::{Cut, covers};
use seedstorm_model::fault::{FixedFate, MessageOverride, Noise};
use seedstorm_model::process::text_size;

/// What happens to a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fate {
    /// It arrives after this time.
    Deliver(Span),
    /// It arrives twice.
    Twice(Span, Span),
    /// It is lost on the way.
    Lost,
    /// The link is cut.
    Cut,
}

impl Fate {
    /// Whether the message is put in transit.
    pub(crate) fn arrives(self) -> bool {
        matches!(self, Self::Deliver(_) | Self::Twice(..))
    }
}

impl From<FixedFate> for Fate {
    fn from(fixed: FixedFate) -> Self {
        match fixed {
            FixedFate::Drop => Self::Lost,
            FixedFate::Deliver(delay) => Self::Deliver(delay),
            FixedFate::Twice(first, second) => Self::Twice(first, second),
        }
    }
}

/// A message as the network sees it: with a hash in place of its content.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Envelope {
    pub(crate) from: Endpoint,
    pub(crate) to: Endpoint,
    /// The nodes at both ends of the link. A co-located client counts as its node; a remote client has none.
    pub(crate) from_node: Option<NodeId>,
    pub(crate) to_node: Option<NodeId>,
    pub(crate) sent: Time,
    pub(crate) hash: u64,
    /// Its number among the equal messages of one turn.
    pub(crate) ordinal: u64,
    /// The key of its place in a connection, which then decides its latency.
    pub(crate) place: Option<u64>,
}

impl Envelope {
    /// Sender and receiver.
    pub(crate) fn ends(&self) -> [Endpoint; 2] {
        [self.from, self.to]
    }

    #[inline(always)]
    fn link(&self) -> u64 {
        u64::from(self.from.word() as u32) << 32 | self.to.word()
    }
}

/// What the network asks about a message only if it matters.
pub(crate) trait MessageInfo {
    /// Its kind, which matters if the plan fixes single messages, if some kinds take longer, or if fates are recorded.
    fn kind(&self) -> String;

    /// Its size in bytes, which matters on links with a capacity in bytes.
    fn size(&self) -> u64;
}

/// A request or a reply.
pub(crate) struct ClientMessage<'a>(pub(crate) &'static str, pub(crate) &'a dyn Debug);

impl MessageInfo for &ClientMessage<'_> {
    fn kind(&self) -> String {
        self.0.to_owned()
    }

    fn size(&self) -> u64 {
        text_size(self.1)
    }
}

/// An active link fault.
#[derive(Clone, Debug)]
pub(crate) struct ActiveLinkFault {
    /// The index of its entry in the plan; `None` for the partition around a healed core.
    pub(crate) entry: Option<u32>,
    /// Gives the entry its own random draws.
    pub(crate) key: u64,
    pub(crate) cuts: Vec<Cut>,
    pub(crate) effect: LinkEffect,
}

/// What a link fault does to messages.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum LinkEffect {
    Cut,
    Clog,
    Lose(Ratio),
    Slow(Distribution),
    Repeat(Ratio),
}

/// Merges the settings into one entry per link, sorted by the link's ends. If a link is listed several times, the last
/// value of each field counts.
fn merge_link_settings(list: &[LinkConfig]) -> Vec<LinkConfig> {
    let mut links: BTreeMap<(NodeId, NodeId), LinkConfig> = BTreeMap::new();
    for link in list {
        let known = links.entry((link.from, link.to)).or_insert_with(|| link.clone());
        known.latency = link.latency.or(known.latency);
        known.loss = link.loss.or(known.loss);
        known.duplicate = link.duplicate.or(known.duplicate);
        known.capacity = link.capacity.or(known.capacity);
        known.fifo = link.fifo.or(known.fifo);
    }
    links.into_values().collect()
}

#[derive(Clone)]
pub(crate) struct Network {
    config: NetworkConfig,
    rng_key: RngKey,
    noise: Noise,
    healed: Option<Core>,
    active: Vec<ActiveLinkFault>,
    touched: TouchedLinks,
    /// Whether all links have the same settings. Where no fault is active, a fate then needs only a latency and two
    /// probabilities.
    is_uniform: bool,
    /// Whether the size of messages matters on some link.
    counts_bytes: bool,
    zones: Vec<(NodeSet, Vec<Option<Distribution>>)>,
    /// Links with their own settings, one entry for each, sorted by the link's ends.
    links: Vec<LinkConfig>,
    queues: LinkQueues,
    overrides: Overrides,
    /// The fates of all messages, if they are recorded.
    fates: Option<Fates>,
}

impl Network {
    pub(crate) fn new(config: NetworkConfig, seed: Seed, noise: Noise, overrides: &[MessageOverride]) -> Self {
        let zones = config.zones.iter().map(|(from, nodes)| {
            let row = config.zones.keys().map(|to| config.latency_between(from, to));
            (nodes.clone(), row.collect())
        });
        let zones = zones.collect();
        let capacities = config.links.iter().map(|link| link.capacity).chain([config.capacity]);
        let mut network = Self {
            rng_key: RngKey::new(seed),
            noise,
            healed: None,
            active: Vec::new(),
            touched: TouchedLinks::by(&[]),
            is_uniform: false,
            counts_bytes: capacities.flatten().any(|capacity| matches!(capacity, Capacity::Bytes(_))),
            zones,
            links: merge_link_settings(&config.links),
            queues: LinkQueues::default(),
            overrides: Overrides::new(overrides),
            fates: None,
            config,
        };
        network.refresh();
        network
    }

    fn refresh(&mut self) {
        self.touched = TouchedLinks::by(&self.active);
        self.is_uniform = self.noise == Noise::Scenario
            && self.zones.is_empty()
            && self.config.links.is_empty()
            && self.config.loss_on == LossOn::All
            && self.config.extra_latency.is_empty()
            && !self.config.fifo
            && self.config.capacity.is_none()
            && self.overrides.is_empty()
            && self.fates.is_none();
    }

    /// Fates depend on another seed from now on.
    pub(crate) fn reseed(&mut self, seed: Seed) {
        self.rng_key = RngKey::new(seed);
    }

    /// Records the fate of every message from now on.
    pub(crate) fn record_fates(&mut self) {
        self.fates.get_or_insert_default();
        self.refresh();
    }

    /// The recorded fates, in the form in which a plan fixes them.
    pub(crate) fn fates(&self) -> &[MessageOverride] {
        self.fates.as_ref().map_or(&[], Fates::list)
    }

    pub(crate) fn push(&mut self, active: ActiveLinkFault) {
        self.healed.iter_mut().for_each(|core| core.note(&active));
        self.active.push(active);
        self.refresh();
    }

    /// Removes the faults of an entry. Returns whether there were any.
    pub(crate) fn remove(&mut self, entry: u32) -> bool {
        let before = self.active.len();
        self.active.retain(|active| active.entry != Some(entry));
        self.refresh();
        self.active.len() < before
    }

    /// Replaces the cuts of the orchestrator, which belong to no entry of the plan.
    pub(crate) fn replace_orchestrated_cuts(&mut self, cuts: Vec<Cut>) {
        const KEY: u64 = 1;
        self.active.retain(|active| active.entry.is_some() || active.key != KEY);
        if cuts.is_empty() {
            self.refresh();
        } else {
            self.push(ActiveLinkFault { entry: None, key: KEY, cuts, effect: LinkEffect::Cut });
        }
    }

    /// Removes the links within `core` from every fault. All other links stay as they are.
    pub(crate) fn restrict(&mut self, core: &NodeSet) {
        for active in &mut self.active {
            let spared = active.cuts.iter().flat_map(|cut| {
                let inside = cut.from.without(&cut.from.without(core));
                [
                    Cut { from: cut.from.without(core), to: cut.to.clone() },
                    Cut { from: inside, to: cut.to.without(core) },
                ]
            });
            active.cuts = spared.filter(|cut| !cut.from.is_empty() && !cut.to.is_empty()).collect();
        }
        self.active.retain(|active| !active.cuts.is_empty());
        self.refresh();
    }

    /// From `now` on, messages within `core` take at most `delay`, and do not wait for earlier ones.
    pub(crate) fn heal(&mut self, now: Time, core: NodeSet, delay: Span) {
        self.queues.empty_by(now + delay);
        self.healed = Some(Core::new(&core, delay, &self.active));
        self.refresh();
    }

    /// Whether it is known without a search that no fault touches this link.
    #[inline(always)]
    pub(crate) fn is_clear(&self, from: Option<NodeId>, to: Option<NodeId>) -> bool {
        let (Some(from), Some(to), false) = (from, to, self.active.is_empty()) else { return true };
        self.touched
            .is_clear(from, to)
            .unwrap_or_else(|| self.healed.as_ref().is_some_and(|core| core.is_clear(from, to)))
    }

    /// Whether a partition drops messages in transit between these nodes.
    #[inline]
    pub(crate) fn is_cut(&self, from: Option<NodeId>, to: Option<NodeId>) -> bool {
        !self.is_clear(from, to) && self.find(from, to, |effect| *effect == LinkEffect::Cut).is_some()
    }

    /// The entry that holds messages between these nodes, if there is one.
    #[inline]
    pub(crate) fn clogged_by(&self, from: Option<NodeId>, to: Option<NodeId>) -> Option<u32> {
        if self.is_clear(from, to) {
            return None;
        }
        self.find(from, to, |effect| *effect == LinkEffect::Clog).and_then(|active| active.entry)
    }

    #[inline(never)]
    fn find(
        &self,
        from: Option<NodeId>,
        to: Option<NodeId>,
        what: impl Fn(&LinkEffect) -> bool,
    ) -> Option<&ActiveLinkFault> {
        self.touching(from, to).find(|active| what(&active.effect))
    }

    fn touching(&self, from: Option<NodeId>, to: Option<NodeId>) -> impl Iterator<Item = &ActiveLinkFault> {
        let link = from.zip(to).filter(|_| from != to && !self.is_clear(from, to));
        self.active.iter().filter(move |active| link.is_some_and(|(from, to)| covers(&active.cuts, from, to)))
    }

    /// Decides the fate of a message.
    #[inline(always)]
    pub(crate) fn fate(&mut self, envelope: &Envelope, about: impl MessageInfo) -> Fate {
        let key = self.rng_key.fold_in4([envelope.link(), envelope.sent.0, envelope.hash, envelope.ordinal]);
        if self.is_uniform && self.is_clear(envelope.from_node, envelope.to_node) {
            let keys = [key, self.latency_key(envelope, key)];
            let fate = draw_ordinary_fate(keys, &self.config.latency, self.config.loss, self.config.duplicate);
            return self.limit_in_core(envelope, fate);
        }
        // With a copy, the envelope need not be in memory on the usual path.
        self.slow_path_fate(&{ *envelope }, key, about)
    }

    /// The key of a message's latency. Loss has the key of the message, since one that is sent again has the same
    /// place.
    #[inline(always)]
    fn latency_key(&self, envelope: &Envelope, key: RngKey) -> RngKey {
        envelope.place.map_or(key, |place| self.rng_key.fold_in4([envelope.link(), u64::MAX, place, 0]))
    }

    #[inline(never)]
    fn slow_path_fate(&mut self, envelope: &Envelope, key: RngKey, about: impl MessageInfo) -> Fate {
        let bytes = if self.counts_bytes { about.size() } else { 0 };
        if self.fates.is_none() && self.overrides.is_empty() && self.config.extra_latency.is_empty() {
            return self.fate_of_kind(envelope, key, ("", bytes));
        }
        let kind = about.kind();
        let fate = self.fate_of_kind(envelope, key, (&kind, bytes));
        if let Some(fates) = &mut self.fates {
            fates.record(envelope, kind, fate);
        }
        fate
    }

    /// `kind` is used only if the plan fixes single messages, or if some kinds take longer.
    fn fate_of_kind(&mut self, envelope: &Envelope, key: RngKey, (kind, bytes): (&str, u64)) -> Fate {
        let fixed = if self.overrides.is_empty() { None } else { self.overrides.take(envelope, kind) };
        if self.is_cut(envelope.from_node, envelope.to_node) {
            return Fate::Cut;
        }
        if let Some(fixed) = fixed {
            return self.limit_in_core(envelope, fixed.into());
        }
        let fate = self.draw_fate(envelope, key);
        let fate =
            self.config.extra_latency.get(kind).map_or(fate, |extra| delayed(fate, extra, key.fold_in_str(kind)));
        let fate = self.queue_on_link(envelope, bytes, self.limit_in_core(envelope, fate));
        self.limit_in_core(envelope, fate)
    }

    fn draw_fate(&self, envelope: &Envelope, key: RngKey) -> Fate {
        let mut latency = self.latency(envelope);
        let (mut loss, mut duplicate) = (self.config.loss, self.config.duplicate);
        if !self.config.loss_on.applies_to(envelope.ends()) {
            loss = Ratio::NEVER;
        }
        if let Some(link) = self.link_of(envelope) {
            latency = link.latency.unwrap_or(latency);
            loss = link.loss.unwrap_or(loss);
            duplicate = link.duplicate.unwrap_or(duplicate);
        }
        if let Noise::Calm { from, delay } = self.noise
            && envelope.sent >= from
        {
            latency = Distribution::Constant(delay);
            (loss, duplicate) = (Ratio::NEVER, Ratio::NEVER);
        }
        let latency_key = self.latency_key(envelope, key);
        let mut fate = draw_ordinary_fate([key, latency_key], &latency, loss, duplicate);
        // Each entry has its own random draws, so that removing one entry does not change those of another.
        for active in self.touching(envelope.from_node, envelope.to_node) {
            let own = key.fold_in(active.key);
            fate = match (active.effect, fate) {
                (LinkEffect::Lose(odds), _) if odds.hit(own.bits()) => return Fate::Lost,
                (LinkEffect::Repeat(odds), Fate::Deliver(delay)) if odds.hit(own.bits()) => {
                    Fate::Twice(delay, latency.sample(own.fold_in(1).bits()))
                }
                _ => fate,
            };
        }
        // A slow link delays both copies, whichever entry began first.
        for active in self.touching(envelope.from_node, envelope.to_node) {
            let LinkEffect::Slow(by) = active.effect else { continue };
            fate = delayed(fate, &by, latency_key.fold_in(active.key));
        }
        fate
    }

    fn link_of(&self, envelope: &Envelope) -> Option<&LinkConfig> {
        let ends = envelope.from.node().zip(envelope.to.node())?;
        let place = self.links.binary_search_by_key(&ends, |link| (link.from, link.to)).ok()?;
        Some(&self.links[place])
    }

    fn latency(&self, envelope: &Envelope) -> Distribution {
        let zone = |node: Option<NodeId>| {
            self.zones.iter().position(|(nodes, _)| node.is_some_and(|node| nodes.contains(node)))
        };
        let between = zone(envelope.from_node).zip(zone(envelope.to_node));
        between.and_then(|(from, to)| self.zones[from].1[to]).unwrap_or(self.config.latency)
    }

    /// In a healed core no message is lost or duplicated, and none takes longer than the stated delay.
    #[inline(always)]
    fn limit_in_core(&self, envelope: &Envelope, fate: Fate) -> Fate {
        let Some(core) = &self.healed else { return fate };
        let inside = |node: Option<NodeId>| node.is_none_or(|node| core.contains(node));
        if !inside(envelope.from_node) || !inside(envelope.to_node) {
            return fate;
        }
        match fate {
            Fate::Deliver(delay) | Fate::Twice(delay, _) => Fate::Deliver(delay.min(core.delay)),
            Fate::Lost | Fate::Cut => Fate::Deliver(core.delay),
        }
    }

    /// On links with a capacity, messages pass one after another. On FIFO links they arrive in order.
    fn queue_on_link(&mut self, envelope: &Envelope, bytes: u64, fate: Fate) -> Fate {
        let (mut fifo, mut capacity) = (self.config.fifo, self.config.capacity);
        if let Some(link) = self.link_of(envelope) {
            fifo = link.fifo.unwrap_or(fifo);
            capacity = link.capacity.or(capacity);
        }
        if !fifo && capacity.is_none() {
            return fate;
        }
        self.queues.pass(envelope, fifo, capacity.map(|capacity| capacity.time_for(bytes)), fate)
    }

    /// A crash closes the node's connections: later messages do not wait for earlier ones.
    pub(crate) fn reset_links(&mut self, node: NodeId) {
        self.queues.reset(node);
    }

    /// Overrides that matched no message.
    pub(crate) fn unmatched(&self) -> impl Iterator<Item = &MessageOverride> {
        self.overrides.unmatched()
    }
}

/// Delays both copies of a message, each by its own draw.
fn delayed(fate: Fate, by: &Distribution, key: RngKey) -> Fate {
    let slowed = |delay: Span, key: RngKey| delay + by.sample(key.bits());
    match fate {
        Fate::Deliver(delay) => Fate::Deliver(slowed(delay, key)),
        Fate::Twice(a, b) => Fate::Twice(slowed(a, key), slowed(b, key.fold_in(1))),
        Fate::Lost | Fate::Cut => fate,
    }
}

#[inline(always)]
fn draw_ordinary_fate([key, latency_key]: [RngKey; 2], latency: &Distribution, loss: Ratio, duplicate: Ratio) -> Fate {
    if !loss.is_never() && loss.hit(key.fold_in(1).bits()) {
        return Fate::Lost;
    }
    let delay = latency.sample(latency_key.bits());
    if !duplicate.is_never() && duplicate.hit(key.fold_in(2).bits()) {
        return Fate::Twice(delay, latency.sample(key.fold_in(3).bits()));
    }
    Fate::Deliver(delay)
}
