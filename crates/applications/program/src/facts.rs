//! What programs say about themselves: their logs, their assertions, the facts in their output, and how they end.

pub(crate) mod crashes;
pub(crate) mod declared_facts;
pub(crate) mod exit;
pub(crate) mod fact;
pub(crate) mod log;
pub(crate) mod reports;
