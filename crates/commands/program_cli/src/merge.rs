//! What `merge` does with the results of `test` and `cluster`.

use seedstorm_campaign::campaign::{Finding, Results, ScenarioResults};
use seedstorm_cli::commands::merge::MergeOptions;
use seedstorm_cli::terminal::console::Console;
use seedstorm_cli::terminal::error::CliError;
use seedstorm_kernel::scenario::{Document, ScenarioError};

use crate::cluster::results::StoreResults;
use crate::project::load_text;
use crate::test::accept_args::AcceptArgs;
use crate::test::results::SuiteResults;

impl MergeOptions for AcceptArgs {
    fn check(&self, results: &Results) -> Result<(), CliError> {
        if self.is_given() && results.scenarios.iter().all(|scenario| scenario.tally.suite.is_none()) {
            return Err(CliError::input("--accept-all and --accept-file are only for the results of `test`"));
        }
        Ok(())
    }

    fn complete_suite(&self, results: &mut ScenarioResults, console: &Console) -> Result<(), CliError> {
        SuiteResults::edit(results, |suite, results| {
            suite.add_accepted(self.read(&results.file)?);
            suite.apply_accepted(results, true);
            self.write(suite, results, console)?;
            suite.find_gaps_of_shards(results);
            Finding::sort_by_disturbance(&mut results.tally.findings);
            Ok(())
        })
    }

    fn scenario(&self, results: &ScenarioResults) -> Option<Result<Document, Vec<ScenarioError>>> {
        results.sections.get::<StoreResults>()?.store.scenario.as_deref().map(load_text)
    }
}
