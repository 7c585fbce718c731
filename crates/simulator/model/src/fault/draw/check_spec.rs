//! Checks that a `faults` section can be drawn and does not contradict itself.

use super::bind::{RING_MAX, Targets};
use super::validate::{PlanChecker, PlanError, check_drift, check_shape};
use super::{KindSpec, PlanContext};
use crate::fault::links::Shape;
use crate::fault::spec::{Durability, FaultForm, Faults, Per};
use crate::fault::{FaultKind, Target};
use seedstorm_base::digits::plural;
use seedstorm_base::distribution::Distribution;
use seedstorm_base::rng::Ratio;
use seedstorm_base::suggest::unknown_name;
use seedstorm_base::time::{Span, Time};

/// More entries than this in one run are almost certainly a configuration error.
const ENTRIES_MAX: u64 = 1_000_000;

/// Every link fault names each node at least once. This limits the names in a plan of such faults.
const NAMED_MAX: u64 = 2_000_000_000;

impl Faults {
    /// Whether a swarm scales this kind of fault, or this probability of the network.
    #[must_use]
    pub fn swarms(&self, name: &str) -> bool {
        self.swarm && self.swarm_except.iter().all(|stated| stated != name)
    }

    /// Checks the section for the cluster that it is used with.
    ///
    /// # Errors
    /// The first setting that is impossible, contradicts another one, or refers to something that does not exist.
    pub fn check(&self, context: &PlanContext<'_>) -> Result<(), PlanError> {
        let checker = PlanChecker { layout: context.layout, zones: context.zones, horizon: context.horizon };
        let specs = self.kind_specs();
        if self.swarm && specs.is_empty() {
            let message = "a swarm needs at least one kind of fault to choose from, such as \"crash\": {\"every\": \
                \"5s\", \"down\": \"1s\"}";
            return Err(PlanError::new("swarm", message));
        }
        self.check_swarm_except()?;
        self.check_budget(context)?;
        self.check_also()?;
        self.check_jitter(&checker)?;
        for spec in &specs {
            let checked =
                check_kind_spec(spec, &checker).and_then(|()| check_share(spec, self.swarms(spec.kind.name())));
            checked.map_err(|error| error.under(&spec.path()))?;
        }
        checker.check_timeline(&self.timeline)?;
        for (n, entry) in self.timeline.iter().enumerate() {
            if let Some(kind) = specs.iter().find(|spec| is_drawn_name(&entry.id, spec)).map(|spec| spec.kind) {
                let message = format!(
                    "the name {:?} is reserved for random faults, because the scenario also has random {kind} \
                     faults; choose another",
                    entry.id
                );
                return Err(PlanError::new(format!("timeline[{n}].id"), message));
            }
        }
        self.check_overrides(context)
    }

    fn check_jitter(&self, checker: &PlanChecker<'_>) -> Result<(), PlanError> {
        if let Some(index) = self.also.iter().position(|more| more.jitter.is_some()) {
            return Err(PlanError::new(format!("also[{index}].jitter"), "move this directly under \"faults\""));
        }
        let Some(spec) = &self.jitter else { return Ok(()) };
        if !(Span::ms(1)..=Span::secs(60)).contains(&spec.longest) {
            return Err(PlanError::new("jitter.longest", "expected a duration from 1ms to 1min"));
        }
        if spec.who.is_late_bound() {
            return Err(PlanError::new("jitter.who", "jitter lasts for the whole run, so name nodes or groups"));
        }
        if let Some(index) = self.timeline.iter().position(|entry| entry.id.starts_with(super::jitter::PREFIX)) {
            let message = "this name is reserved, because the scenario also has random jitter; choose another";
            return Err(PlanError::new(format!("timeline[{index}].id"), message));
        }
        checker.check_target(&spec.who, false, "jitter.who")
    }

    fn check_swarm_except(&self) -> Result<(), PlanError> {
        let known = || FaultKind::ALL.iter().map(|kind| kind.name()).chain(["network.loss", "network.duplicate"]);
        let Some(name) = self.swarm_except.iter().find(|name| known().all(|known| known != *name)) else {
            return Ok(());
        };
        Err(PlanError::new("swarm_except", unknown_name(&format!("a swarm does not scale {name:?}"), name, known())))
    }

    fn check_also(&self) -> Result<(), PlanError> {
        for (index, more) in self.also.iter().enumerate() {
            let fields = seedstorm_base::json::to_value(more);
            let is_kind = |field: &&String| FaultKind::ALL.iter().any(|kind| kind.name() == *field);
            if let Some(field) = fields.as_object().and_then(|fields| fields.keys().find(|field| !is_kind(field))) {
                let message = "only kinds of faults are allowed under \"also\"; move this directly under \"faults\"";
                return Err(PlanError::new(format!("also[{index}].{field}"), message));
            }
        }
        Ok(())
    }

    fn check_budget(&self, context: &PlanContext<'_>) -> Result<(), PlanError> {
        if let Durability::Count(count) = self.budget.durability
            && count > context.tolerated_losses
        {
            let most = context.tolerated_losses;
            let message =
                format!("{count} is too many: the protocol tolerates data loss on at most {most} of its nodes");
            return Err(PlanError::new("budget.durability", message));
        }
        if let Some(availability) = self.budget.availability
            && availability > context.layout.len()
        {
            let message = format!("{availability} is more than the number of nodes ({})", context.layout.len());
            return Err(PlanError::new("budget.availability", message));
        }
        Ok(())
    }

    /// Checks the overrides given by hand, in the same way as those of a plan.
    fn check_overrides(&self, context: &PlanContext<'_>) -> Result<(), PlanError> {
        let mut plan =
            crate::fault::FaultPlan::without_faults(seedstorm_base::rng::Seeds::derive(seedstorm_base::rng::Seed(0)));
        plan.clients = vec![None; context.clients as usize];
        plan.messages.clone_from(&self.messages);
        plan.draws.clone_from(&self.draws);
        plan.waits.clone_from(&self.waits);
        plan.omit.clone_from(&self.omit);
        super::validate(&plan, context.layout, context.zones, context.horizon)
    }
}

/// Whether a drawn entry of this kind could have this name.
fn is_drawn_name(id: &str, spec: &KindSpec) -> bool {
    let number = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let Some(rest) = id.strip_prefix(&spec.name()).and_then(|rest| rest.strip_prefix('-')) else { return false };
    let per_node = rest.strip_prefix('n').and_then(|rest| rest.split_once('-'));
    number(rest) || per_node.is_some_and(|(node, n)| number(node) && number(n))
}

/// The paths in the errors of this function and the following ones start within the kind. Every seed makes these
/// checks, so only an error gets a whole path.
fn check_kind_spec(spec: &KindSpec, checker: &PlanChecker<'_>) -> Result<(), PlanError> {
    if spec.every == Span::ZERO {
        return Err(PlanError::new("every", "must be longer than zero, such as \"5s\""));
    }
    checker.check_target(&spec.who, matches!(spec.form, FaultForm::Links { .. }), "who")?;
    if let Some(after) = &spec.after {
        checker.check_trigger(&after.fact, "after.fact")?;
    }
    let is_several = matches!(spec.who, Target::Majority | Target::Share(_) | Target::LinksBetween(_));
    if spec.per != Per::Cluster && (spec.who.is_late_bound() || is_several) {
        let message = "faults can be scheduled per node only if the target is fixed; omit \"per\", or name nodes, a \
            group or a zone";
        return Err(PlanError::new("per", message));
    }
    if spec.per == Per::Spread {
        check_spread(spec, checker)?;
    }
    if spec.kind == FaultKind::Start {
        checker.check_spares_only(&spec.who, "who")?;
    }
    let one_by_one = matches!(spec.form, FaultForm::Retire(_) | FaultForm::Upgrade(..));
    if one_by_one && matches!(spec.who, Target::Majority | Target::Share(_)) {
        let message = "this affects one node after another; omit \"who\", and limit their number with \"at_most\"";
        return Err(PlanError::new("who", message));
    }
    check_form(spec, checker)?;
    check_amount(spec, checker)
}

/// Checks that the nodes can have that many faults, although each has only one at a time.
fn check_spread(spec: &KindSpec, checker: &PlanChecker<'_>) -> Result<(), PlanError> {
    let nodes = Targets::new(checker.layout, checker.zones, None).all_of(&spec.who).len();
    let Some(lasts) = spec.lasts.filter(|_| spec.gap_of_each(nodes) == Span::ZERO) else { return Ok(()) };
    let message = format!(
        "these faults last {} on average, so fewer than {} fit into a minute of {}; make them rarer or shorter",
        lasts.mean(),
        Span::secs(60).times(nodes as u64).0.div_ceil(lasts.mean().0.max(1)),
        plural(nodes as u64, "node"),
    );
    Err(PlanError::new("every", message))
}

fn check_share(spec: &KindSpec, swarm: bool) -> Result<(), PlanError> {
    let message = match () {
        () if spec.aimed == Ratio::ALWAYS => return Ok(()),
        () if swarm => "a swarm picks this share for each seed; omit it",
        () if spec.who.is_late_bound() => return Ok(()),
        () => "a share needs a role or a fact as its target; give \"who\": {\"role\": …}",
    };
    Err(PlanError::new("aimed", message))
}

fn check_form(spec: &KindSpec, checker: &PlanChecker<'_>) -> Result<(), PlanError> {
    match &spec.form {
        FaultForm::Drift(ppm) if ppm[0] > ppm[1] => {
            Err(PlanError::new("ppm", format!("the lower value comes first: [{}, {}]", ppm[1], ppm[0])))
        }
        FaultForm::Drift(ppm) => check_drift(ppm[0], "ppm[0]").and_then(|()| check_drift(ppm[1], "ppm[1]")),
        FaultForm::Links { shapes, flaps, .. } => {
            shapes.iter().try_for_each(|&shape| check_shape(shape, spec.kind, "shapes"))?;
            check_shapes(shapes, flaps.as_ref(), checker)
        }
        FaultForm::Damage(_, what) if what.is_empty() => {
            Err(PlanError::new("what", "the list is empty; omit it to use all kinds of damage"))
        }
        _ => Ok(()),
    }
}

fn check_shapes(shapes: &[Shape], flaps: Option<&Distribution>, checker: &PlanChecker<'_>) -> Result<(), PlanError> {
    if shapes.is_empty() {
        return Err(PlanError::new("shapes", "the list is empty; omit it to use all shapes"));
    }
    if flaps.is_some_and(Distribution::is_zero) {
        return Err(PlanError::new("flaps", "the half-period must be longer than zero"));
    }
    if flaps.is_some() && !shapes.contains(&Shape::Flapping) {
        return Err(PlanError::new(
            "flaps",
            "only the shape \"flapping\" has a half-period, and it is missing in \"shapes\"",
        ));
    }
    if shapes == [Shape::Ring] && checker.layout.len() as usize > RING_MAX {
        let message = format!("a ring can have at most {RING_MAX} nodes; there are {}", checker.layout.len());
        return Err(PlanError::new("shapes", message));
    }
    Ok(())
}

fn check_amount(spec: &KindSpec, checker: &PlanChecker<'_>) -> Result<(), PlanError> {
    let processes = if spec.per == Per::Node { u64::from(checker.layout.len()) } else { 1 };
    let each = match (&spec.form, spec.lasts) {
        (FaultForm::Start(_) | FaultForm::Retire(_) | FaultForm::Upgrade(..), _) => 0,
        // The next one waits for the end of this one, which a swarm may shorten to a hundredth.
        (FaultForm::Links { .. }, Some(lasts)) => checker.horizon.0 / (spec.every.0 + lasts.lower().0 / 100),
        _ => checker.horizon.0 / spec.every.0,
    };
    let entries = each.saturating_mul(processes);
    let named = match spec.form {
        FaultForm::Links { .. } => entries.saturating_mul(checker.layout.len().into()),
        _ => entries,
    };
    if entries > ENTRIES_MAX || named > NAMED_MAX {
        let message = format!(
            "about {entries} faults in {} on {} are too many for one plan; give a longer time",
            Time(checker.horizon.0),
            plural(checker.layout.len().into(), "node"),
        );
        return Err(PlanError::new("every", message));
    }
    Ok(())
}
