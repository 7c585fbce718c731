//! Turns the recording into attempts: those of new write routes on the way, and those of the whole suite at its end.

use std::sync::Arc;

use seedstorm_oracle::attempts::{Attempt, attempts, keep_races};
use seedstorm_oracle::reference::Reference;
use seedstorm_oracle::results::{CallResults, Gap};

use super::runs::{Halt, Runs};
use super::trunk::Trunk;
use super::tuning::SETTLE;
use super::walk::{Recorded, Walk, improve};
use super::work::Walked;

#[derive(Default)]
enum Stage {
    #[default]
    Unbegun,
    Walking(Walk),
    /// The settings did not suit this recording. A seed may show that the suite is broken before others are tried.
    Unsuited(Recorded),
}

#[derive(Default)]
pub(super) struct Walker {
    stage: Stage,
    steps: usize,
    tests: usize,
    failed_tests: Vec<Arc<str>>,
}

/// New recordings, each with its settings, and the attempts of the last one.
pub(super) struct Reached<'a> {
    pub(super) recordings: Vec<(Runs<'a>, Recorded)>,
    pub(super) attempts: Vec<Attempt>,
    pub(super) results: CallResults,
}

impl<'a> Reached<'a> {
    fn of(runs: &Runs<'a>, recorded: Recorded) -> Result<Self, Halt> {
        let (mut attempts, mut results) = attempts(&recorded.reference, &runs.application()?);
        if runs.has_only_races {
            keep_races(&mut attempts, &mut results);
        }
        if runs.stepping.settle != SETTLE {
            results.add_gap(Gap::ShortSettle(runs.stepping.settle));
        }
        Ok(Self { recordings: vec![(runs.clone(), recorded)], attempts, results })
    }
}

impl Walker {
    /// How far it has got, and which tests have failed since the last call.
    pub(super) fn take_progress(&mut self) -> Walked {
        let failed_tests = self.failed_tests.drain(..).map(|name| name.to_string()).collect();
        Walked { steps: self.steps, tests: self.tests as u64, failed_tests, plan: None }
    }

    /// What it has recorded, if it has not reached the end of the tests.
    pub(super) fn into_unfinished(self) -> Option<Reference> {
        let Stage::Walking(mut walk) = self.stage else { return None };
        walk.so_far()
    }

    fn count(&mut self, Recorded { reference, .. }: &Recorded) {
        (self.steps, self.tests) = (reference.steps(), reference.tests());
        self.failed_tests = reference.failing_tests().to_vec();
    }

    /// Records a little further. The trunk has the usual settings, and gets those of the final recording.
    pub(super) fn advance<'a>(&mut self, trunk: &mut Trunk<'a>) -> Result<Option<Reached<'a>>, Halt> {
        let mut walk = match std::mem::take(&mut self.stage) {
            Stage::Unbegun => Walk::begin(&trunk.runs)?,
            Stage::Walking(walk) => walk,
            Stage::Unsuited(first) => return self.record_again(trunk, first).map(Some),
        };
        let has_more = walk.advance(trunk);
        if matches!(has_more, Err(Halt::Stopped)) {
            self.stage = Stage::Walking(walk);
            return Err(Halt::Stopped);
        }
        if has_more? {
            (self.steps, self.tests) = (walk.steps, walk.tests);
            self.failed_tests.append(&mut walk.failed_tests);
            let mut reached = None;
            if let Some(part) = walk.part() {
                let all = Reached::of(&trunk.runs, part.clone())?;
                reached = Some(Reached { attempts: walk.parts.end(&part.reference, all.attempts), ..all });
            }
            self.stage = Stage::Walking(walk);
            return Ok(reached);
        }
        let whole = walk.end(&trunk.runs)?;
        self.count(&whole);
        if whole.reference.suits_settings() {
            return Reached::of(&trunk.runs, whole).map(Some);
        }
        self.stage = Stage::Unsuited(whole);
        Ok(None)
    }

    fn record_again<'a>(&mut self, trunk: &mut Trunk<'a>, first: Recorded) -> Result<Reached<'a>, Halt> {
        let Some((better, recorded)) = improve(&trunk.runs, &first.reference)? else {
            return Reached::of(&trunk.runs, first);
        };
        self.count(&recorded);
        let mut reached = Reached::of(&better.runs, recorded)?;
        // The attempts of its parts are still judged with the first recording.
        reached.recordings.insert(0, (std::mem::replace(trunk, better).runs, first));
        Ok(reached)
    }
}
