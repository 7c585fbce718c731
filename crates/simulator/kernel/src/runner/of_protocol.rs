//! The runner of a protocol whose nodes are written in Rust.

use std::marker::PhantomData;

use serde_json::Value;

use super::drive::run_to_end;
use super::typed::{self, ProtocolSetup, TypedScenario};
use super::{FirstDifference, KERNEL_PROPERTIES, RunOptions, RunResult, Runner, lockstep, stepwise};
use crate::scenario::{ProtocolSchema, Scenario, ScenarioError, parse_settings};
use seedstorm_base::json;
use seedstorm_base::rng::{Digest, Seeds};
use seedstorm_model::fault::FaultPlan;
use seedstorm_model::property::{Properties, PropertyInfo};
use seedstorm_model::protocol::{GivenUp, OwnFact, Protocol, ProtocolInfo, Schemas};

/// Implements [`Runner`] for a protocol.
#[derive(Debug)]
pub struct ProtocolRunner<P> {
    /// What is known of the protocol, if its type does not say it.
    info: Option<ProtocolInfo>,
    types: PhantomData<fn() -> P>,
}

impl<P: Protocol> ProtocolRunner<P> {
    /// This protocol, in the form in which commands use it.
    pub const NEW: &'static dyn Runner = &Self { info: None, types: PhantomData };

    /// A protocol that shares its types with others, such as all services of one kind.
    #[must_use]
    pub fn described(info: ProtocolInfo) -> Self {
        Self { info: Some(info), types: PhantomData }
    }
}

fn schema_of(runner: &dyn Runner, Schemas { params, workload }: Schemas) -> ProtocolSchema<'static> {
    let ProtocolInfo { name, about, bugs, .. } = runner.info();
    ProtocolSchema {
        name,
        about,
        params,
        workload,
        bugs: bugs.iter().map(|bug| bug.name).collect(),
        properties: runner.properties().iter().chain(KERNEL_PROPERTIES).map(|info| info.name).collect(),
    }
}

impl<P: Protocol> Runner for ProtocolRunner<P> {
    fn info(&self) -> ProtocolInfo {
        self.info.unwrap_or_else(P::info)
    }

    fn properties(&self) -> Vec<PropertyInfo> {
        P::Checks::infos()
    }

    fn schema(&self) -> ProtocolSchema<'static> {
        schema_of(self, P::schemas())
    }

    fn check(&self, scenario: &Scenario) -> Result<(), ScenarioError> {
        ProtocolSetup::<P>::of(self.info(), scenario)?.check(scenario)
    }

    fn doubts(&self, scenario: &Scenario) -> Vec<String> {
        ProtocolSetup::<P>::of(self.info(), scenario).map(|typed| typed.doubts(scenario)).unwrap_or_default()
    }

    fn given_up(&self, scenario: &Scenario) -> Vec<GivenUp> {
        ProtocolSetup::<P>::of(self.info(), scenario).map(|typed| typed.given_up(scenario)).unwrap_or_default()
    }

    fn own_facts(&self, scenario: &Scenario) -> Vec<OwnFact> {
        ProtocolSetup::<P>::of(self.info(), scenario).map(|typed| typed.own_facts()).unwrap_or_default()
    }

    fn stepwise(&self, scenario: &Scenario) -> Result<Box<dyn stepwise::Stepwise>, ScenarioError> {
        // The rest is compiled only for protocols that need it.
        if const { P::EXPLORABLE.0.is_some() }
            && let Some(copier) = P::EXPLORABLE.0
        {
            return Ok(Box::new(stepwise::Typed::new(
                ProtocolSetup::<P>::of(self.info(), scenario)?,
                copier,
                scenario,
            )?));
        }
        let message = format!(
            "{} cannot be explored; for that, its node and its properties derive `Clone` and `Hash`, and its \
             `Protocol` has \
             `const EXPLORABLE: Explorable<Self::Node, Self::Checks> = Explorable::YES;`",
            self.name()
        );
        Err(ScenarioError::new("protocol", message))
    }

    fn params(&self, scenario: &Scenario) -> Result<Value, ScenarioError> {
        let params: P::Params = parse_settings(&Value::Object(scenario.params.clone()), "params")?;
        Ok(json::to_value(&params))
    }

    fn typed(&self, scenario: &Scenario) -> Result<Box<dyn TypedScenario + '_>, ScenarioError> {
        let typed = ProtocolSetup::<P>::of(self.info(), scenario)?;
        typed.check(scenario)?;
        Ok(Box::new(typed))
    }

    fn plan(&self, scenario: &Scenario, seeds: Seeds) -> Result<FaultPlan, ScenarioError> {
        ProtocolSetup::<P>::of(self.info(), scenario)?.plan(scenario, seeds)
    }

    fn run(&self, scenario: &Scenario, plan: FaultPlan, options: RunOptions<'_>) -> Result<RunResult, ScenarioError> {
        run_to_end(typed::any_sim::<P>(self.info(), scenario, plan)?, options)
    }

    fn run_lockstep(
        &self,
        scenario: &Scenario,
        plan: &FaultPlan,
    ) -> Result<Result<Digest, Box<FirstDifference>>, ScenarioError> {
        lockstep::run_lockstep(plan, &|plan| typed::any_sim::<P>(self.info(), scenario, plan))
    }
}
