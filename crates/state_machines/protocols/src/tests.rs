//! What the unit tests of several protocols share.

use seedstorm_model::property::{ClusterLayout, Evaluation};
use seedstorm_model::protocol::{Protocol, Setup};

pub(crate) const SKIP: &str = "skip";
pub(crate) const HELD: &str = "held";

/// The verdict as a word, or the kind of the violation.
pub(crate) fn verdict_text(evaluation: Evaluation) -> String {
    match evaluation {
        Evaluation::Skip => SKIP.to_owned(),
        Evaluation::Unknown => "unknown".to_owned(),
        Evaluation::Held => HELD.to_owned(),
        Evaluation::Broken(evidence) => evidence.kind,
    }
}

/// Why a protocol refuses its default settings after this change, as `field: reason`.
pub(crate) fn refusal<P: Protocol>(layout: &ClusterLayout, change: fn(&mut P::Params)) -> String {
    let mut params = P::Params::default();
    change(&mut params);
    match P::config(&Setup { params: &params, bug: None, layout }) {
        Ok(_) => panic!("the settings were accepted"),
        Err(error) => format!("{}: {error}", error.field),
    }
}
