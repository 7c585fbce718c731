//! Checks of settings that majority-based protocols with leaders have in common.

use seedstorm_base::time::Span;
use seedstorm_model::process::Voters;
use seedstorm_model::protocol::{ParamError, Setup, Timeout};

/// Checks that the first group has nodes, and no more than [`Voters`] can hold. `what` is collected from them, such as
/// votes.
pub(crate) fn check_nodes<T>(setup: &Setup<'_, T>, protocol: &str, what: &str) -> Result<(), ParamError> {
    let first = setup.layout.groups().first().filter(|group| !group.members.is_empty());
    let Some(nodes) = first.map(|group| group.spares.end) else {
        return Err(ParamError::new("", format!("{protocol} needs at least one node")));
    };
    if nodes > Voters::MAX {
        let message = format!("{protocol} counts {what} of at most {} nodes, but there are {nodes}", Voters::MAX);
        return Err(ParamError::new("", message));
    }
    Ok(())
}

/// Checks that followers hear from a leader before their election timeout. `reaction` is what they do to it otherwise.
pub(crate) fn check_times([low, high]: [Span; 2], heartbeat: Span, reaction: &str) -> Result<(), ParamError> {
    if low > high {
        let message = format!("the range {low} to {high} is empty; write the shorter time first");
        return Err(ParamError::new("election_timeout", message));
    }
    if heartbeat == Span::ZERO {
        return Err(ParamError::new("heartbeat", "must be longer than 0"));
    }
    if heartbeat >= low {
        let message = format!(
            "{heartbeat} is not below the shortest election timeout ({low}): followers would {reaction} every leader"
        );
        return Err(ParamError::new("heartbeat", message));
    }
    Ok(())
}

/// Checks that each of these sizes is at least 1.
pub(crate) fn check_sizes(sizes: &[(&str, u32)]) -> Result<(), ParamError> {
    match sizes.iter().find(|&&(_, size)| size == 0) {
        Some((field, _)) => Err(ParamError::new(field, "must be at least 1")),
        None => Ok(()),
    }
}

/// The doubt about a time within which an answer is expected, if a message takes `hop` each way.
pub(crate) fn too_short(field: &str, time: Span, hop: Span) -> Option<ParamError> {
    let round_trip = hop.times(2);
    let message =
        || format!("{time} expires before a reply can arrive, because a round trip takes {round_trip} in this network");
    (time < round_trip).then(|| ParamError::new(field, message()))
}

/// A leader stays in office if a heartbeat and its answer arrive within the shortest election timeout. The fields
/// are the paths of that timeout and of the interval of heartbeats.
pub(crate) fn election_timeout(
    [field, of_heartbeat]: [&'static str; 2],
    [shortest, _]: [Span; 2],
    heartbeat: Span,
) -> Timeout {
    Timeout { idle: Some((of_heartbeat, heartbeat)), ..Timeout::round_trip(field, shortest) }
}

/// The facts whose condition holds, each with the reason for which it cannot occur then.
pub(crate) fn ruled_out(rules: &[(bool, &[&'static str], &'static str)]) -> Vec<(&'static str, &'static str)> {
    let holding = rules.iter().filter(|(holds, ..)| *holds);
    holding.flat_map(|&(_, names, why)| names.iter().map(move |&name| (name, why))).collect()
}

/// The promises whose condition holds, each with the setting that gives it up and the properties that depend on it.
#[cfg(feature = "all")]
pub(crate) fn given_up(
    rules: &[(bool, &str, &'static str, &'static [&'static str])],
) -> Vec<seedstorm_model::protocol::GivenUp> {
    let holding = rules.iter().filter(|(holds, ..)| *holds);
    holding
        .map(|&(_, setting, promise, properties)| seedstorm_model::protocol::GivenUp::by(setting, promise, properties))
        .collect()
}

/// The first setting whose condition holds.
#[cfg(feature = "all")]
pub(crate) fn first_that_holds(rules: &[(bool, &'static str)]) -> Option<&'static str> {
    rules.iter().find(|(holds, _)| *holds).map(|&(_, setting)| setting)
}
