//! Settings.

use serde::{Deserialize, Serialize};

use super::bugs::Bug;
use super::session::MAX_NODES;
use crate::raft::{RaftConfig, RaftParams};
use seedstorm_base::time::Span;
use seedstorm_model::process::ClusterLayout;
use seedstorm_model::protocol::{GivenUp, InjectedBug, ParamError, Setup, Timeout};

/// Settings of the service, and of the nodes that use it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct CoordinationParams {
    /// The Raft settings of the coordination servers, as for the protocol `raft`.
    pub service: RaftParams,
    /// How long a node keeps its lock, or stays registered, if it does not renew its lease.
    pub ttl: Span,
    /// The interval at which nodes renew their leases and watches.
    pub keep_alive: Span,
    /// The range from which a worker picks how long it computes between its read and its write.
    pub work: [Span; 2],
    /// The range from which workers and callers pick how long they idle before their next task.
    pub rest: [Span; 2],
    /// How long a node waits for a reply before it retries.
    pub timeout: Span,
    /// Whether the store rejects requests with stale fencing tokens.
    pub fenced: bool,
    /// Whether a caller that retries the count of a call reuses its request number, so that the call is counted once.
    pub nonces: bool,
    /// Whether a new leader resets all leases to their full TTL, as etcd and ZooKeeper do by default. Otherwise, leases
    /// keep their remaining time, as in etcd with lease checkpoints.
    pub fresh_leases: bool,
}

impl Default for CoordinationParams {
    fn default() -> Self {
        Self {
            service: RaftParams::default(),
            ttl: Span::secs(2),
            keep_alive: Span::ms(500),
            work: [Span::ms(10), Span::ms(100)],
            rest: [Span::ms(1), Span::ms(50)],
            timeout: Span::ms(100),
            fenced: true,
            nonces: true,
            fresh_leases: false,
        }
    }
}

/// The configuration that all nodes of a run share.
#[derive(Clone, Debug)]
pub struct CoordinationConfig {
    /// The settings.
    pub params: CoordinationParams,
    /// The servers, and who else is there. Other nodes only contain a server that does nothing.
    pub(super) layout: ClusterLayout,
    pub(super) service: RaftConfig,
    pub(super) injected_bug: InjectedBug<Bug>,
}

impl AsRef<RaftConfig> for CoordinationConfig {
    fn as_ref(&self) -> &RaftConfig {
        &self.service
    }
}

fn has(layout: &ClusterLayout, group: &str) -> bool {
    layout.named(group).is_some_and(|group| group.members.start < group.spares.end)
}

impl CoordinationConfig {
    /// Whether nodes use the service, and not only clients.
    pub(super) fn has_users(&self) -> bool {
        ["worker", "instance", "caller"].iter().any(|group| self.has(group))
    }

    /// Whether there are nodes in this group.
    pub(super) fn has(&self, group: &str) -> bool {
        has(&self.layout, group)
    }

    /// The doubts about the settings of the servers, which are under `section`.
    pub(crate) fn doubts_of_servers(&self, section: &str, hop: Span) -> impl Iterator<Item = ParamError> {
        let doubts = self.service.doubts(hop).into_iter();
        doubts.map(move |doubt| ParamError { field: format!("{section}.{}", doubt.field), ..doubt })
    }

    /// The election timeout of the servers, and the `timeout` of the nodes that use them. The fields are the paths of
    /// the servers' election timeout and heartbeat interval.
    pub(crate) fn timeouts(&self, fields: [&'static str; 2], of_users: Option<Span>) -> Vec<Timeout> {
        let of_users = of_users.map(|value| Timeout::round_trip("timeout", value));
        self.service.timeout(fields).into_iter().chain(of_users).collect()
    }

    pub(super) fn doubts(&self, hop: Span) -> Vec<ParamError> {
        let idle = |is_idle: bool, field, group| {
            (is_idle && !self.has(group)).then(|| ParamError::new(field, format!("has no effect: there is no {group}")))
        };
        let own = [idle(!self.params.fenced, "fenced", "worker"), idle(!self.params.nonces, "nonces", "caller")];
        self.doubts_of_servers("service", hop).chain(own.into_iter().flatten()).collect()
    }

    /// See [`Protocol::gives_up`](seedstorm_model::protocol::Protocol::gives_up).
    pub(super) fn gives_up(&self) -> Vec<GivenUp> {
        const ON_THE_LOG: &[&str] = &[
            "log_order",
            "leases_last",
            "leases_end",
            "watches_complete",
            "tokens_grow",
            "no_lost_updates",
            "calls_counted",
        ];
        let mut all = crate::settings::given_up(&[
            (!self.params.fenced, "fenced", "updates under a lock are not lost", &["no_lost_updates"]),
            (!self.params.nonces, "nonces", "each call is counted once", &["calls_counted"]),
        ]);
        all.extend(self.service.gives_up_as("service", ON_THE_LOG));
        all
    }

    pub(super) fn ruled_out(&self) -> Vec<(&'static str, &'static str)> {
        let own = crate::settings::ruled_out(&[
            (!self.has("worker"), &["locked", "stored", "fenced", "holder", "waiting"], "there is no worker"),
            (!self.has("caller"), &["listed", "changed", "called", "counted", "caller"], "there is no caller"),
            (!self.has("instance"), &["registered"], "there is no instance"),
            (!self.params.fenced, &["fenced"], "fenced is off"),
        ]);
        [self.service.ruled_out(), own].concat()
    }

    pub(super) fn new(setup: &Setup<'_, CoordinationParams>) -> Result<Self, ParamError> {
        let params = setup.params;
        let service = Setup { params: &params.service, bug: setup.bug, layout: setup.layout };
        let service =
            RaftConfig::new(&service).map_err(|error| ParamError { field: field_of_service(&error.field), ..error })?;
        let stores = setup.layout.named("store").map_or(0, |group| group.members.len());
        if has(setup.layout, "worker") && stores != 1 {
            let message = "workers need one store, such as {\"replica\": 3, \"worker\": 5, \"store\": 1}";
            return Err(ParamError::new("", message));
        }
        if has(setup.layout, "caller") && !has(setup.layout, "instance") {
            let message = "callers need instances, such as {\"replica\": 3, \"instance\": 2, \"caller\": 5}";
            return Err(ParamError::new("", message));
        }
        if setup.layout.len() > MAX_NODES {
            let message =
                format!("{} nodes are too many for the service; the maximum is {MAX_NODES}", setup.layout.len());
            return Err(ParamError::new("", message));
        }
        if params.ttl <= service.max_timeout() {
            let message = format!(
                "{} is not longer than an election, which takes up to {}: leases would expire before they can be \
                 renewed",
                params.ttl,
                service.max_timeout()
            );
            return Err(ParamError::new("ttl", message));
        }
        if params.keep_alive >= params.ttl || params.keep_alive == Span::ZERO {
            let message = format!("must be more than 0 and less than the ttl, {}: otherwise leases expire", params.ttl);
            return Err(ParamError::new("keep_alive", message));
        }
        if params.timeout == Span::ZERO {
            return Err(ParamError::new("timeout", "must be more than 0"));
        }
        for (field, [low, high]) in [("work", params.work), ("rest", params.rest)] {
            if low > high {
                return Err(ParamError::new(field, "the range must begin with the shorter duration"));
            }
        }
        if params.rest[1] == Span::ZERO {
            return Err(ParamError::new(
                "rest",
                "the upper end must be more than 0, because callers without instances do nothing but rest",
            ));
        }
        Ok(Self {
            params: params.clone(),
            layout: setup.layout.clone(),
            service,
            injected_bug: InjectedBug::named(setup.bug),
        })
    }
}

/// Where a setting of the servers is. An error about the nodes has no field.
fn field_of_service(field: &str) -> String {
    if field.is_empty() { String::new() } else { format!("service.{field}") }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::coordination::Coordination;
    use crate::tests::refusal;

    #[test]
    fn settings_that_cannot_work_are_refused_with_the_reason() {
        let refused = |change, stores| {
            let layout = ClusterLayout::new(&[("replica", 3, 0), ("worker", 2, 0), ("store", stores, 0)]);
            refusal::<Coordination>(&layout, change)
        };
        assert!(refused(|_| {}, 0).starts_with(": workers need one store"));
        assert!(
            refused(|params| params.ttl = Span::ms(300), 1).starts_with("ttl: 300ms is not longer than an election")
        );
        assert!(refused(|params| params.keep_alive = Span::secs(2), 1).starts_with("keep_alive: must be more than 0"));
        assert!(refused(|params| params.work = [Span::ms(2), Span::ms(1)], 1).starts_with("work: the range"));
        assert!(refused(|params| params.service.heartbeat = Span::ZERO, 1).starts_with("service.heartbeat: "));
    }
}
