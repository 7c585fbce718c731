//! Merges the keys that have no effect in a simulation into one warning for each reason.

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_yaml::place::{Error, Place};

/// How many services a warning names for each key.
const SERVICES_SHOWN: usize = 4;

/// A key, an option or a mount of a service that has no effect.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Ignored {
    pub(crate) reason: Reason,
    /// What the warning calls it.
    pub(crate) name: String,
    pub(crate) place: Place,
}

/// Why something has no effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Reason {
    Unknown,
    Limits,
    Privileges,
    Kernel,
    Host,
    Network,
    MountOptions,
    ExternalStorage,
    ExternalContainers,
}

impl Reason {
    fn text(self) -> &'static str {
        match self {
            Self::Unknown => "Compose has no such key",
            Self::Limits => "only `limits` and `processors` under `x-seedstorm` set the size of a machine",
            Self::Privileges => "the privileges of a program depend only on its user",
            Self::Kernel => "each container has its own simulated kernel, with fixed parameters",
            Self::Host => "a simulated machine cannot see the devices, the kernel or the time zone of the host",
            Self::Network => "seedstorm sets up the network interfaces and the name server",
            Self::MountOptions => "the simulation has no such option of a mount",
            Self::ExternalStorage => "every volume is new and local, and an external secret or config is missing",
            Self::ExternalContainers => "there are no containers outside the project",
        }
    }
}

/// Returns the warnings for the ignored keys of these services. Each has the position of its first key.
pub(crate) fn warnings(services: &[(&str, &[Ignored])]) -> Vec<Error> {
    struct Group<'a> {
        place: &'a Place,
        services_by_key: BTreeMap<&'a str, BTreeSet<&'a str>>,
    }
    let mut groups: BTreeMap<Reason, Group> = BTreeMap::new();
    for &(service, ignored) in services {
        for Ignored { reason, name, place } in ignored {
            let group = groups.entry(*reason).or_insert(Group { place, services_by_key: BTreeMap::new() });
            group.place = group.place.min(place);
            group.services_by_key.entry(name).or_default().insert(service);
        }
    }
    let mut warnings = Vec::new();
    for (reason, Group { place, services_by_key }) in groups {
        let keys: Vec<String> = services_by_key.iter().map(|(key, all)| format!("`{key}` ({})", list(all))).collect();
        let message = format!("ignored: {}; {}", keys.join(", "), reason.text());
        warnings.push(Error { place: place.clone(), key: String::new(), message });
    }
    warnings
}

fn list(services: &BTreeSet<&str>) -> String {
    let shown: Vec<&str> = services.iter().copied().take(SERVICES_SHOWN).collect();
    match services.len() - shown.len() {
        0 => shown.join(", "),
        rest => format!("{} and {rest} more", shown.join(", ")),
    }
}
