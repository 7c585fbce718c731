//! Classifies each key of a Compose service as supported, ignored or unsupported.

use crate::field::Field;
use crate::place::Error;
use crate::tree::Kind;

/// The keys of a service that the model represents.
#[rustfmt::skip]
pub const SUPPORTED: &[&str] = &[
    "build", "command", "configs", "container_name", "depends_on", "deploy", "entrypoint", "env_file", "environment",
    "extends", "extra_hosts", "group_add", "healthcheck", "hostname", "image", "init", "links", "networks", "profiles",
    "read_only", "restart", "scale", "secrets", "stdin_open", "stop_grace_period", "stop_signal", "tmpfs", "tty",
    "ulimits", "user", "volumes", "working_dir",
];

/// The keys of a service that have no effect when each service is a simulated machine.
#[rustfmt::skip]
pub const IGNORED: &[&str] = &[
    "annotations", "attach", "blkio_config", "cap_add", "cap_drop", "cgroup", "cgroup_parent", "cpu_count",
    "cpu_percent", "cpu_period", "cpu_quota", "cpu_rt_period", "cpu_rt_runtime", "cpu_shares", "cpus", "cpuset",
    "credential_spec", "deploy.endpoint_mode", "deploy.labels", "deploy.mode", "deploy.placement", "deploy.resources",
    "deploy.rollback_config", "deploy.update_config", "develop", "device_cgroup_rules", "expose", "isolation",
    "label_file", "labels", "logging", "mac_address", "mem_limit", "mem_reservation", "mem_swappiness", "memswap_limit",
    "oom_kill_disable", "oom_score_adj", "pids_limit", "platform", "ports", "privileged", "pull_policy",
    "pull_refresh_after", "runtime", "security_opt", "shm_size", "storage_opt", "userns_mode",
];

/// The keys of a service that would matter in a simulation and are not supported.
///
/// Some depend on the value: `network_mode` can be `none` or `bridge`, and `ipc` anything but another service or
/// container. Some mounts are unsupported, too: Docker's socket, external secrets and configs, volumes with
/// `driver_opts` or a `subpath`, and the types `image`, `npipe` and `cluster`.
#[rustfmt::skip]
pub const UNSUPPORTED: &[&str] = &[
    "devices", "dns", "dns_opt", "dns_search", "domainname", "external_links", "gpus", "ipc", "models",
    "network_mode", "networks.*.ipv6_address", "networks.*.link_local_ips", "pid", "post_start", "pre_start",
    "pre_stop", "provider", "sysctls", "use_api_socket", "uts", "volumes_from",
];

/// Returns why an unsupported key cannot work and what to do.
fn advice(name: &str) -> &'static str {
    match name {
        "devices" | "gpus" => "a simulated machine has no devices of the host; remove the key",
        "dns" | "dns_opt" | "dns_search" | "domainname" => "names resolve through /etc/hosts; use `aliases` instead",
        "external_links" | "models" | "provider" => "nothing outside the project can be reached; add a service instead",
        "ipc" | "pid" | "uts" => "simulated machines share no namespaces; run the programs in one service",
        "network_mode" => "each service has its own network stack; use `networks`, and service names as addresses",
        "post_start" | "pre_start" | "pre_stop" => "hooks do not run; move the command to `entrypoint` or to a service",
        "sysctls" => "the simulated kernel has no such parameters; remove the key",
        "use_api_socket" => "there is no Docker daemon in a simulation; remove the key",
        "volumes_from" => "list the mounts under `volumes` instead",
        _ => "the simulated network has only IPv4 addresses; remove the key",
    }
}

/// Describes the unsupported key `name`, whose value is `field`.
pub(crate) fn refusal(name: &str, field: &Field) -> Error {
    field.error(&format!("`{name}` is not supported: {}", advice(name)))
}

/// Reports the unknown keys of a service, and returns the unsupported ones.
pub(crate) fn check(service: &Field) -> Vec<Error> {
    let mut known = [SUPPORTED, IGNORED, UNSUPPORTED].concat();
    if let Some(deploy) = service.get("deploy") {
        let mut known: Vec<&str> = IGNORED.iter().filter_map(|name| name.strip_prefix("deploy.")).collect();
        known.extend(["replicas", "restart_policy"]);
        deploy.check_keys(&known);
    }
    known.retain(|name| !name.contains('.'));
    service.check_keys(&known);
    let mut unsupported = Vec::new();
    for name in UNSUPPORTED {
        let Some(field) = service.get(name) else { continue };
        let is_harmless = match (*name, &field.node.kind) {
            ("network_mode", Kind::Scalar(mode, _)) => matches!(mode.as_str(), "" | "none" | "bridge" | "default"),
            ("ipc", Kind::Scalar(mode, _)) => !mode.contains(':'),
            (_, Kind::Scalar(text, _)) => text.is_empty() || text == "false",
            (_, Kind::List(items)) => items.is_empty(),
            (_, Kind::Map(entries)) => entries.is_empty(),
        };
        if !is_harmless {
            unsupported.push(refusal(name, &field));
        }
    }
    unsupported
}
