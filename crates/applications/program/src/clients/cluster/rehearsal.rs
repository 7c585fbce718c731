//! The part of the clients in a run of the rehearsal: they probe during the cut, and survey the store after it.

use seedstorm_application::cluster::{Probe, Rehearsal, SHORTEST_CUT, Sample, Survey};
use seedstorm_application::event::StoreEvent;
use seedstorm_base::time::Span;

use super::adapter::{Key, Meaning};
use super::probe::{PAUSES, Writes};
use super::requester::{Requester, Write};
use super::survey::PATIENCE;
use super::tasks::{self, Task};

/// How long the clients wait for the answers of the cut-off server.
const ANSWER_WHEN_CUT_OFF: Span = Span::secs(10);
/// How many surveys are made at most after a cut.
const SURVEYS: u32 = 3;
/// How long the clients wait before they look for a missing write again.
const UNTIL_NEXT_LOOK: Span = Span::secs(10);
/// How often a driver is asked for a write that may have been refused.
const READS_BY_DRIVER: u32 = 10;

/// What the clients have done during a cut.
pub(super) struct DuringCut {
    /// The writes to the other servers, and those to the cut-off one.
    writes: [Writes; 2],
    refusals: Vec<Sample>,
    /// A key from before the cut.
    old: Key,
    lasted: Span,
}

/// What has become of a write.
#[derive(Clone, Copy, PartialEq)]
enum Fate {
    Readable,
    /// No server has returned it, and one has said that its key has no value.
    Missing,
    Unknown,
}

impl Requester<'_> {
    /// Waits until each of these servers returns the last applied write. A replica may answer long before it has that.
    async fn await_copies(&self, places: &[usize], writes: &Writes) {
        let (began, write) = (self.store.now(), writes.applied.borrow().clone());
        let Some(Write { key, value, .. }) = write else { return };
        for &place in places {
            while !self.get(key, place, PATIENCE).await.is_some_and(|it| it.values().contains(value.as_str())) {
                self.pause(began).await;
            }
        }
    }

    /// Samples what the cut-off server answers. `old` is a write from before the cut.
    async fn ask_cut_off(&self, place: usize, old: Key, writes: &Writes) {
        let write = async {
            let Ok(write) = self.put(self.store.new_key(), 0, place, ANSWER_WHEN_CUT_OFF).await else { return };
            let read = self.get(write.key, write.place, self.store.patience()).await;
            if read.is_some_and(|it| it.values().contains(write.value.as_str())) && write.may_be_acknowledged() {
                writes.applied.replace(Some(write));
            } else {
                writes.doubt(write);
            }
        };
        let read = async {
            let deadline = self.store.now() + ANSWER_WHEN_CUT_OFF.0;
            match self.get(old, place, ANSWER_WHEN_CUT_OFF).await {
                Some(response) if response.values().is_empty() => self.add(Sample::Refused(response.form.answer)),
                None if self.store.now() >= deadline => self.store.report(StoreEvent::CutOffHangs),
                _ => {}
            }
        };
        tasks::all([Box::pin(write) as Task<'_, ()>, Box::pin(read)]).await;
    }

    /// Waits for service, and surveys the store. A server that returns may cause an election, which spoils a survey.
    async fn survey_after_cut(&self, known: &Rehearsal, old: Key, cut_for: Span) -> Option<Survey> {
        // TCP doubles its pauses, so a connection may take as long to notice the end of a cut as that has lasted.
        let (all, time, mut last) = (self.store.places_from(0), known.recovery_time() + cut_for, None);
        for _ in 0..SURVEYS {
            let writes = &Writes::default();
            let (writer, _) = self.store.clock.within(time, self.await_service(&all, writes)).await?;
            if let Some(object) = self.store.workload.object() {
                return Some(self.survey_object(object, writer).await);
            }
            let catches_up = async {
                self.await_readers(all.clone(), old, |_| ()).await;
                self.await_copies(&all, writes).await;
            };
            let expects_all =
                known.readers.len() == all.len() && self.store.clock.within(time, catches_up).await.is_some();
            let survey = last.insert(self.survey(writer, false).await.0);
            if known.chooses_server || !survey.readers.is_empty() && (survey.all_read || !expects_all) {
                break;
            }
        }
        last
    }

    /// Looks for a write on all servers once.
    async fn look_for(&self, write: &Write) -> Fate {
        let (mut fate, chooses_server) = (Fate::Unknown, self.store.chooses_server.get());
        for place in self.store.places_from(write.place) {
            let Some(response) = self.get(write.key, place, PATIENCE).await else { continue };
            // A driver may have sent an earlier write of this key to the cut-off server, which arrives after the cut.
            if response.values().iter().any(|&value| chooses_server || value == write.value) {
                return Fate::Readable;
            }
            if matches!(response.meaning, Meaning::Missing | Meaning::MaybeMissing) {
                fate = Fate::Missing;
            }
        }
        fate
    }

    /// An acknowledged write has as long to appear as those of the workload have.
    async fn fate_of(&self, write: &Write) -> Fate {
        let store = self.store;
        let soon = store.now() + PAUSES[1].times(if store.chooses_server.get() { READS_BY_DRIVER.into() } else { 1 }).0;
        let end = match store.ending.deadline.get() {
            Some(deadline) if write.response.meaning == Meaning::Done => deadline.max(soon),
            _ => soon,
        };
        loop {
            let (is_last, fate) = (store.now() >= end, self.look_for(write).await);
            if is_last || fate == Fate::Readable {
                return fate;
            }
            let left = Span(end.saturating_sub(store.now()));
            store.clock.sleep(if store.now() < soon { PAUSES[1] } else { left.min(UNTIL_NEXT_LOOK) }).await;
        }
    }

    /// Works from the cut until it may end. `cut` is the place of its node, if that has a client port. `on_probe` gets
    /// the result of the probe, unless there is no other server.
    pub(super) async fn rehearse(
        &self,
        cut: Option<usize>,
        [limit, after_failover]: [Span; 2],
        on_probe: impl Fn(Result<Probe, Vec<String>>),
    ) -> DuringCut {
        let (store, [of_others, of_cut_off]) = (self.store, [(); 2].map(|()| Writes::default()));
        let (old, began, hides_route) = (store.last_key.get(), store.now(), store.setup.hides_route);
        let has_others = store.count() > usize::from(cut.is_some());
        let may_ask = !store.chooses_server.get() && store.workload.object().is_none();
        let asked = if has_others && may_ask { cut } else { None };
        let others = async {
            if !has_others {
                return;
            }
            let result = self.probe(cut, limit, &of_others).await;
            let is_failover = result.as_ref().is_ok_and(|probe| probe.is_failover);
            on_probe(result);
            if hides_route && let Some(place) = asked {
                store.report(StoreEvent::LetsClientsReach);
                self.ask_cut_off(place, old, &of_cut_off).await;
            }
            store.clock.sleep(if is_failover { after_failover } else { Span::ZERO }).await;
        };
        let mut work: Vec<Task<'_, ()>> = vec![Box::pin(others), Box::pin(store.clock.sleep(SHORTEST_CUT))];
        if !hides_route && let Some(place) = asked {
            work.push(Box::pin(self.ask_cut_off(place, old, &of_cut_off)));
        }
        tasks::all(work).await;
        store.report(StoreEvent::CutMayEnd);
        DuringCut {
            writes: [of_others, of_cut_off],
            refusals: self.samples.take(),
            old,
            lasted: Span(store.now() - began),
        }
    }

    /// Surveys the store after its recovery, and looks for the writes of the cut. `is_durable` says whether the store
    /// has promised to keep them.
    pub(super) async fn conclude_rehearsal(
        &self,
        DuringCut { writes, refusals, old, lasted }: DuringCut,
        is_durable: bool,
    ) {
        let (store, mut has_lost_writes, mut lost_write) = (self.store, false, None);
        let Some(known) = store.known.get() else { return };
        let Some(mut survey) = self.survey_after_cut(known, old, lasted).await else {
            return store.report(StoreEvent::Rehearsed { survey: None, has_lost_writes, lost_write });
        };
        survey.samples.extend(refusals);
        let each = |writes: Writes| {
            let doubtful = writes.doubtful.take().into_iter().map(|write| (write, false));
            doubtful.chain(writes.applied.take().map(|write| (write, true)))
        };
        for (write, was_read) in writes.into_iter().flat_map(each) {
            let (fate, is_acknowledged) = (self.fate_of(&write).await, write.response.meaning == Meaning::Done);
            has_lost_writes |= fate != Fate::Readable && (is_acknowledged || was_read);
            if fate == Fate::Missing && is_acknowledged && is_durable {
                let (call, name) = (store.workload.write(write.key, &write.value), store.name(write.place));
                let shown = store.adapter.show(call, write.place);
                lost_write.get_or_insert(format!("{name}: {shown} => {}, during the cut", write.response.text));
            }
            let sample = if fate == Fate::Readable { Sample::Refused } else { Sample::Unapplied };
            survey.samples.extend((!was_read).then(|| sample(write.answer())));
        }
        survey.samples.retain(|_| store.adapter.learns());
        survey.supports_keep_alive = store.adapter.try_keep_alive(self).await;
        store.report(StoreEvent::Rehearsed { survey: Some(Box::new(survey)), has_lost_writes, lost_write });
    }
}
