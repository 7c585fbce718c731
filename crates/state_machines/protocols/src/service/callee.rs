//! What a caller knows about the servers of the next layer, and which one it asks next.

use super::bugs::Bug;
use super::config::{Balance, LayerParams};
use super::message::Fact;
use super::{Io, Service};
use seedstorm_base::ids::NodeId;
use seedstorm_model::process::MonotonicTime;

/// A server of the next layer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Callee {
    /// Number of requests that it has not answered.
    open: u32,
    /// Number of failures since the last success.
    failures: u32,
    /// Whether the failure detector suspects that it is down.
    is_suspected: bool,
    ejected: Option<Ejected>,
}

/// The caller does not use this server.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Ejected {
    /// When a probe may show whether it works again.
    until: MonotonicTime,
    /// Whether that is on its way.
    is_probed: bool,
}

/// A server that a request is sent to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Choice {
    pub(super) server: NodeId,
    pub(super) is_probe: bool,
}

/// The servers of the next layer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Callees {
    first: u32,
    all: Vec<Callee>,
    /// Those that the caller uses, by their places.
    used: Vec<u32>,
    ejected: u32,
    /// The next one, round-robin.
    turn: usize,
    /// The only one that answers, if another one has said so.
    pub(super) named: Option<NodeId>,
}

impl Callees {
    pub(super) fn new(servers: std::ops::Range<u32>) -> Self {
        let used = (0..servers.len() as u32).collect();
        Self { first: servers.start, all: vec![Callee::default(); servers.len()], used, ..Self::default() }
    }

    pub(super) fn are_none(&self) -> bool {
        self.all.is_empty()
    }

    fn get(&mut self, server: NodeId) -> Option<&mut Callee> {
        self.all.get_mut(server.0.checked_sub(self.first)? as usize)
    }

    /// Recomputes which servers are used: those that are not ejected, and of these only suspected ones if all are.
    fn choose_used(&mut self) {
        let places = |is_used: &dyn Fn(&Callee) -> bool| -> Vec<u32> {
            (0..)
                .zip(&self.all)
                .filter(|(_, callee)| callee.ejected.is_none() && is_used(callee))
                .map(|(n, _)| n)
                .collect()
        };
        let trusted = places(&|callee| !callee.is_suspected);
        self.used = if trusted.is_empty() { places(&|_| true) } else { trusted };
    }

    /// The failure detector has changed its mind.
    pub(super) fn set_suspected(&mut self, server: NodeId, is_suspected: bool) {
        if let Some(callee) = self.get(server) {
            callee.is_suspected = is_suspected;
            self.choose_used();
        }
    }

    /// Chooses a server, if possible another one than the `last`. `None` if all are ejected.
    pub(super) fn choose(
        &mut self,
        layer: &LayerParams,
        last: Option<NodeId>,
        io: &mut Io<'_, Service>,
    ) -> Option<Choice> {
        let chosen = match self.due_probe(io) {
            Some(place) => Choice { server: NodeId(self.first + place as u32), is_probe: true },
            None => Choice { server: self.balance(layer.balance, last, io)?, is_probe: false },
        };
        self.get(chosen.server)?.open += 1;
        Some(chosen)
    }

    fn due_probe(&mut self, io: &Io<'_, Service>) -> Option<usize> {
        if self.ejected == 0 || io.config().injected_bug.is(Bug::NeverHalfOpen) {
            return None;
        }
        let is_due = |ejected: &Ejected| !ejected.is_probed && ejected.until <= io.now();
        let place = self.all.iter().position(|callee| callee.ejected.as_ref().is_some_and(is_due))?;
        self.all[place].ejected.iter_mut().for_each(|ejected| ejected.is_probed = true);
        Some(place)
    }

    fn balance(&mut self, balance: Balance, last: Option<NodeId>, io: &mut Io<'_, Service>) -> Option<NodeId> {
        let count = self.used.len();
        let open = |place: usize| self.all[self.used[place] as usize].open;
        let server = |place: usize| NodeId(self.first + self.used[place % count]);
        if count == 0 {
            return None;
        }
        if let Some(named) = self.named.filter(|&named| last != Some(named) && (0..count).any(|n| server(n) == named)) {
            return Some(named);
        }
        let first = if balance == Balance::RoundRobin { self.turn % count } else { io.choose(count as u64) as usize };
        let place = match balance {
            Balance::Random | Balance::RoundRobin => first,
            Balance::LeastLoaded => (first..first + count).map(|n| n % count).min_by_key(|&n| open(n))?,
            Balance::TwoChoices if count == 1 => first,
            Balance::TwoChoices => {
                let second = (first + 1 + io.choose(count as u64 - 1) as usize) % count;
                if open(second) < open(first) { second } else { first }
            }
        };
        let chosen = if last == Some(server(place)) { server(place + 1) } else { server(place) };
        self.turn = first + 1;
        Some(chosen)
    }

    /// Whether there is a second server to ask.
    pub(super) fn has_choice(&self) -> bool {
        self.used.len() > 1
    }

    /// Any server, whether ejected or not.
    pub(super) fn any(&mut self, io: &mut Io<'_, Service>) -> Option<Choice> {
        let place = io.choose(self.all.len() as u64) as usize;
        self.all[place].open += 1;
        Some(Choice { server: NodeId(self.first + place as u32), is_probe: false })
    }

    /// A server has answered, or has not in time. Ejects it after too many failures. Only a probe ends that.
    pub(super) fn record(
        &mut self,
        Choice { server, is_probe }: Choice,
        has_worked: bool,
        layer: &LayerParams,
        io: &mut Io<'_, Service>,
    ) {
        let (count, ejected) = (self.all.len() as u32, self.ejected);
        let Some(callee) = self.get(server) else { return };
        callee.open = callee.open.saturating_sub(1);
        callee.failures = if has_worked { 0 } else { callee.failures + 1 };
        let Some(ejection) = layer.ejection else { return };
        let until = io.now() + ejection.lasts;
        match &mut callee.ejected {
            Some(_) if !is_probe => return,
            Some(_) if has_worked => {
                callee.ejected = None;
                self.ejected -= 1;
                io.fact(Fact::Returned(server));
            }
            Some(ejected) => return *ejected = Ejected { until, is_probed: false },
            None => {
                let is_allowed = ejected < ejection.most.part_of(count) || io.config().injected_bug.is(Bug::EjectAll);
                if callee.failures < ejection.after || !is_allowed {
                    return;
                }
                callee.ejected = Some(Ejected { until, is_probed: false });
                self.ejected += 1;
                io.fact(Fact::Ejected(server));
            }
        }
        self.choose_used();
    }
}
