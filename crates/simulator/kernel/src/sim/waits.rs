//! Timers and syncs whose duration the plan fixes.

use std::collections::BTreeMap;

use seedstorm_base::ids::Endpoint;
use seedstorm_model::fault::{Wait, WaitOverride};

/// The waits of one kind that a node begins between two boots, or a client in a run.
type Series = (Endpoint, u32, Wait);

/// The fixed waits that have not begun.
#[derive(Clone, Debug)]
pub(super) struct Waits {
    fixed: BTreeMap<(Series, u64), WaitOverride>,
    begun: BTreeMap<Series, u64>,
}

impl Waits {
    pub(super) fn new(list: &[WaitOverride]) -> Self {
        let fixed = list.iter().map(|&wait| (((wait.who.into(), wait.life, wait.what), wait.nth), wait));
        Self { fixed: fixed.collect(), begun: BTreeMap::new() }
    }

    /// A wait begins. Returns what the plan fixes of it.
    #[inline(always)]
    pub(super) fn begin(&mut self, who: Endpoint, life: u32, what: Wait) -> Option<WaitOverride> {
        if self.fixed.is_empty() { None } else { self.take((who, life, what)) }
    }

    #[cold]
    fn take(&mut self, series: Series) -> Option<WaitOverride> {
        let begun = self.begun.entry(series).or_default();
        *begun += 1;
        self.fixed.remove(&(series, *begun - 1))
    }
}
