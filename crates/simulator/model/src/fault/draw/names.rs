//! Checks that the roles, facts and messages named in a plan exist in the protocol. Otherwise a misspelt name would
//! match nothing, without any error.

use super::PlanError;
use crate::fault::spec::Faults;
use crate::fault::trigger::Trigger;
use crate::fault::{AfterFact, FaultEntry, FaultPlan, LinkEnd, MessageOverride, Target};
use crate::process::anchor::Anchor;
use seedstorm_base::suggest::unknown_name;

/// The names that a protocol uses.
#[derive(Clone, Copy, Debug, Default)]
pub struct Names<'a> {
    /// The roles that a node may have.
    pub roles: &'a [&'a str],
    /// The kinds of facts that it reports.
    pub facts: &'a [&'a str],
    /// The kinds of messages that it sends to other nodes; empty if they are not known.
    pub messages: &'a [&'a str],
}

/// The kinds of messages between clients and nodes.
const CLIENT_MESSAGES: [&str; 2] = ["request", "reply"];

impl Names<'_> {
    /// Checks a `faults` section.
    ///
    /// # Errors
    /// The first name that is not known.
    pub fn check_faults(&self, faults: &Faults) -> Result<(), PlanError> {
        for spec in faults.kind_specs() {
            self.check_target(&spec.who, "who").map_err(|error| error.under(&spec.path()))?;
            if let Some(after) = &spec.after {
                self.check_awaited(&after.fact, format!("{}.after.fact", spec.path()))?;
            }
        }
        self.check_lists(&faults.timeline, &faults.messages)
    }

    /// Checks a kind of message between nodes that the field `path` names.
    ///
    /// # Errors
    /// It is not known.
    pub fn check_message(&self, kind: &str, path: String) -> Result<(), PlanError> {
        if self.messages.is_empty() { Ok(()) } else { check_name("message kind", kind, self.messages, path) }
    }

    /// Checks a plan.
    ///
    /// # Errors
    /// The first name that is not known.
    pub fn check_plan(&self, plan: &FaultPlan) -> Result<(), PlanError> {
        self.check_lists(&plan.timeline, &plan.messages)
    }

    fn check_lists(&self, timeline: &[FaultEntry], messages: &[MessageOverride]) -> Result<(), PlanError> {
        for (n, entry) in timeline.iter().enumerate() {
            self.check_target(&entry.who, &format!("timeline[{n}].who"))?;
            if let Some(after) = &entry.after {
                self.check_awaited(&after.fact, format!("timeline[{n}].after.fact"))?;
            }
            if let Some(fact) = entry.kind.links().and_then(|links| links.until.as_ref()) {
                check_name(
                    "kind of fact",
                    fact,
                    self.facts,
                    format!("timeline[{n}].kind.{}.links.until", entry.kind.kind()),
                )?;
            }
        }
        for (n, fixed) in messages.iter().enumerate() {
            let among_nodes = [fixed.from, fixed.to].iter().all(|end| matches!(end, LinkEnd::Node(_)));
            let path = format!("messages[{n}].kind");
            if among_nodes {
                self.check_message(&fixed.kind, path)?;
            } else {
                check_name("message kind", &fixed.kind, &CLIENT_MESSAGES, path)?;
            }
        }
        Ok(())
    }

    fn check_awaited(&self, fact: &str, path: String) -> Result<(), PlanError> {
        let is_anchor = Anchor::parse(fact).map_err(|why| PlanError::new(path.clone(), why))?.is_some();
        let is_trigger = Trigger::parse(fact).map_err(|why| PlanError::new(path.clone(), why))?.is_some();
        if is_anchor || is_trigger || [AfterFact::ANY_REPAIR, AfterFact::TEST_PROGRESS].contains(&fact) {
            Ok(())
        } else {
            check_name("kind of fact", fact, self.facts, path)
        }
    }

    fn check_target(&self, who: &Target, path: &str) -> Result<(), PlanError> {
        match who {
            Target::Role(role) => check_name("role", role, self.roles, format!("{path}.role")),
            Target::Fact(fact) => check_name("kind of fact", fact, self.facts, format!("{path}.fact")),
            _ => Ok(()),
        }
    }
}

fn check_name(what: &str, name: &str, names: &[&str], path: String) -> Result<(), PlanError> {
    if names.contains(&name) {
        return Ok(());
    }
    Err(PlanError::new(path, unknown_name(&format!("there is no {what} {name:?}"), name, names.iter().copied())))
}
