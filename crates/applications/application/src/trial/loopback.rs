//! Decides whether a level of faults also affects the connections between processes on the machine of a test.

use seedstorm_model::fault::spec::Faults;

use super::discovery::Discovery;
use crate::presets;
use crate::settings::FaultLevel;
use crate::spec::Application;

/// A suite always gets these faults. Any other application gets them only if its network faults would meet nothing.
pub(super) fn is_added_by_level(application: &Application, discovery: &Discovery) -> bool {
    let settings = application.shared_settings();
    !discovery.traffic.loopback_times.is_empty()
        && !matches!(settings.fault_level, None | Some(FaultLevel::None | FaultLevel::Timing))
        && (settings.suite || presets::has_links(application) && !discovery.is_connected)
}

/// Counts the traffic on loopback as requests of the test if faults can affect it, so that they are placed there.
pub(super) fn count_traffic(application: &Application, faults: &Faults, discovery: &mut Discovery) {
    if is_added_by_level(application, discovery) || faults.loopback_setting().is_some() {
        let traffic = &mut discovery.traffic;
        let first = traffic.loopback_times.first().copied();
        traffic.first_connection = traffic.first_connection.into_iter().chain(first).min();
        traffic.request_times.extend(&traffic.loopback_times);
        traffic.request_times.sort_unstable();
    }
}
