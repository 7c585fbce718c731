//! Writes the plan of a run into its scenario.

use crate::scenario::{Expect, Scenario, shared_policy};
use seedstorm_base::json::to_value;
use seedstorm_base::rng::Seeds;
use seedstorm_base::time::Span;
use seedstorm_model::fault::FaultPlan;
use seedstorm_model::fault::spec::{Faults, SeedOverrides};

/// Returns a scenario that contains the whole plan, so that nothing is drawn any more.
#[must_use]
pub fn with_explicit_plan(scenario: &Scenario, plan: &FaultPlan) -> Scenario {
    let mut scenario = scenario.clone();
    let Seeds { plan: of_plan, network, node, workload } = plan.seeds;
    scenario.faults = Faults {
        budget: scenario.faults.budget,
        timeline: plan.timeline.clone(),
        messages: plan.messages.clone(),
        draws: plan.draws.clone(),
        waits: plan.waits.clone(),
        omit: plan.omit.clone(),
        points: plan.points.clone(),
        noise: plan.noise,
        reseeds: plan.reseeds.clone(),
        seeds: SeedOverrides {
            plan: Some(of_plan),
            network: Some(network),
            node: Some(node),
            workload: Some(workload),
        },
        ..Faults::default()
    };
    // An expected violation enables its property, even an optional one. This scenario expects no violation, so it has
    // to name the property.
    if let Expect::Violates(property) = std::mem::take(&mut scenario.expect)
        && !scenario.checks.contains(&property)
    {
        scenario.checks.push(property);
    }
    // A single run cannot show all facts that a campaign requires.
    scenario.sometimes = Some(Vec::new());
    let policy = shared_policy(&scenario.workload).map(|(policy, _)| policy).unwrap_or_default();
    if policy.clients > 0 && policy.ops > 0 && policy.every.is_none() {
        // Keep the time between operations when some of them are removed.
        let each = (policy.ops / u64::from(policy.clients)).max(1);
        let every = Span(scenario.run_for.0.saturating_sub(plan.start().0) / each);
        scenario.workload.insert("every".to_owned(), to_value(&every));
    }
    scenario
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedstorm_base::json;
    use seedstorm_base::rng::Seed;

    fn scenario(fields: &str) -> Scenario {
        json::from_str(&format!(r#"{{"seedstorm": 1, "protocol": "any", "nodes": 3, {fields}}}"#)).unwrap()
    }

    fn plan() -> FaultPlan {
        FaultPlan::without_faults(Seeds::derive(Seed(7)))
    }

    #[test]
    fn the_plan_replaces_the_faults_that_are_drawn() {
        let timeline =
            scenario(r#""faults": {"timeline": [{"id": "a", "at": "1ms", "kind": {"pause": {}}}]}"#).faults.timeline;
        let plan = FaultPlan { timeline, ..plan() };
        let faults =
            with_explicit_plan(&scenario(r#""faults": {"kill": {"every": "1s", "down": "0s"}}"#), &plan).faults;
        assert!(faults.kill.is_none());
        assert_eq!((faults.timeline, faults.seeds.network), (plan.timeline, Some(plan.seeds.network)));
    }

    #[test]
    fn an_expected_violation_becomes_a_check() {
        for checks in ["[]", r#"["durable"]"#] {
            let mut scenario = scenario(&format!(r#""checks": {checks}"#));
            scenario.expect = Expect::Violates("durable".to_owned());
            let explicit = with_explicit_plan(&scenario, &plan());
            assert_eq!((explicit.expect, explicit.checks), (Expect::Holds, vec!["durable".to_owned()]));
        }
    }

    #[test]
    fn the_time_between_operations_is_fixed() {
        for (stated, expected) in [("", Span::secs(2)), (r#", "every": "1s""#, Span::secs(1))] {
            let scenario = scenario(&format!(r#""run_for": "10s", "workload": {{"clients": 2, "ops": 10{stated}}}"#));
            assert_eq!(with_explicit_plan(&scenario, &plan()).workload["every"], to_value(&expected));
        }
    }
}
