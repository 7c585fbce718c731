//! Waits until a store accepts writes, before the first fault. Its answers are learned then, unless the rehearsal has
//! recorded them and they still fit.

use seedstorm_application::cluster::{Rehearsal, Sample, Survey};
use seedstorm_application::event::WarmUpFailure;
use seedstorm_base::time::Span;

use super::adapter::Problem;
use super::requester::{REPLICATION, Requester, Write};
use super::survey::PATIENCE;
use crate::context::RunContext;

/// The pauses between the attempts to write, while the servers elect a leader.
pub(super) const PAUSES_MS: [u64; 7] = [300, 1_000, 2_000, 3_000, 6_000, 12_000, 0];

impl Requester<'_> {
    /// Returns the first write that can be read back.
    async fn await_writer(&self) -> Result<Write, WarmUpFailure> {
        let (key, places) = (self.store.new_key(), self.store.places_from(0));
        for pause in PAUSES_MS {
            self.exchanges.take();
            for &place in &places {
                // A store that is still starting may drop what it has accepted.
                self.samples.take();
                if let Some(write) = self.sample_write(key, 0, place).await {
                    return Ok(write);
                }
                if pause == 0 && matches!(self.samples.borrow()[..], [Sample::Unapplied(_)]) {
                    // The second round of reads repeats the first.
                    self.exchanges.borrow_mut().truncate(place + 1 + places.len());
                    return Err(self.problem(Problem::NoReadBack));
                }
            }
            self.store.clock.sleep(Span::ms(pause)).await;
        }
        for place in places {
            self.get(key, place, PATIENCE).await;
        }
        Err(self.problem(Problem::NoWrite))
    }

    /// Gets the store ready for the load. Returns the survey, if one was needed.
    pub(super) async fn warm_up(&self, recorded: Option<Rehearsal>) -> Result<Option<Box<Survey>>, WarmUpFailure> {
        let store = self.store;
        store.chooses_server.set(recorded.as_ref().is_some_and(|known| known.chooses_server));
        store.adapter.start(self).await?;
        let (key, place, response) = match store.workload.object() {
            Some(object) => {
                let (place, response) = self.await_object(object).await?;
                (store.first_key.get(), place, response)
            }
            None => self.await_writer().await.map(|write| (write.key, write.place, write.response))?,
        };
        // All runs are the same up to here, so the machines of a trial run take their snapshots now.
        RunContext::with(|context| context.has_booted = true);
        let fits = |known: &Rehearsal| {
            self.samples.borrow().iter().all(|sample| match sample {
                Sample::Acknowledged(answer) => known.answers.acknowledges(answer),
                Sample::Found(answer, _) => known.answers.found(answer).is_some(),
                _ => true,
            })
        };
        let (known, survey) = match recorded {
            Some(known) if !store.adapter.learns() || fits(&known) => {
                store.clock.sleep(REPLICATION).await;
                (known, None)
            }
            recorded => {
                // A stored run without a rehearsal has a boot of a fixed length, which leaves no time for long waits.
                let may_wait = recorded.is_none() && RunContext::is_trial();
                let (mut survey, problem) = match store.workload.object() {
                    Some(object) => (self.survey_object(object, place).await, None),
                    None => self.survey(place, may_wait).await,
                };
                problem.map_or(Ok(()), Err)?;
                if may_wait && store.setup.has_local_reads {
                    survey.copies = self.find_copies(place).await?;
                }
                let mut known = recorded.unwrap_or_else(|| Rehearsal::of(&survey));
                known.add(&survey);
                (known, Some(Box::new(survey)))
            }
        };
        for (place, standing) in store.standings.borrow_mut().iter_mut().enumerate() {
            // What a driver calls missing is missing, wherever it has looked.
            standing.returns_values |= known.chooses_server || known.readers.contains(store.name(place));
        }
        store.last_writer.set(Some(place));
        store.note_write(store.subject(place, &response));
        store.first_key.set(key);
        store.last_key.set(key);
        store.adapter.begin_load(&known);
        _ = store.known.set(known);
        Ok(survey)
    }
}
