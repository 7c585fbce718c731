//! Plays the script of an experiment in place of its step. The test's own request is never admitted.

use std::collections::BTreeSet;

use seedstorm_base::time::{Span, Time};
use seedstorm_proxy::{CallId, Notice, Origin, Proxy, SeenCall};
use seedstorm_wire::{Reply, WriteKind};

use super::procedure::LONGEST_OUTAGE;
use super::row_reader::RowReader;
use super::{ANSWER_WITHIN, Stage, Stepper, UP_WITHIN};
use crate::record::{Played, QUIET, Step, StepCall};
use crate::results::Injection;
use crate::script::{Order, Reading, Request, Script, has_idempotency_key, name_of_answer};
use crate::success::Said;
use crate::tables::{key_of, written_by};

/// How long a request may take beside a held one. After that, it probably waits for a lock.
const BESIDE_HELD_WITHIN: Span = Span::secs(3);

#[derive(Clone)]
enum Task {
    Sending,
    /// There is a reader once the proxy has a connection.
    ReadingRows(Option<RowReader>),
    /// This many of the requests that read have been sent, and the last may be open.
    ReadingAnswers(usize, Option<CallId>),
    Done,
}

#[derive(Clone)]
pub(super) struct Player {
    /// The request of the test, and its bytes.
    own: (CallId, Vec<u8>),
    began: Time,
    /// The requests so far, with their answers.
    sent: Vec<(CallId, Option<Said>)>,
    /// When the last request was sent or answered, or when the reading began.
    active_at: Time,
    /// The entry and the call that the fault has struck, until that call ends.
    struck: Option<(u32, CallId)>,
    task: Task,
    played: Played,
}

impl Player {
    fn send(&mut self, request: Option<&Request>, now: Time, proxy: &mut Proxy) -> Option<CallId> {
        let bytes = request.map_or_else(|| self.own.1.clone(), |other| other.with_credentials_of(&self.own.1));
        self.active_at = now;
        if matches!(self.task, Task::Sending) {
            // Headers have numbers of their own, which could be taken for keys.
            let text = String::from_utf8_lossy(&bytes);
            let (target, body) = (text.split(' ').nth(1), text.split_once("\r\n\r\n").map(|(_, body)| body));
            self.played.state.requests += &format!("{} {} ", target.unwrap_or_default(), body.unwrap_or_default());
            self.played.has_idempotency_key |= has_idempotency_key(&text);
        }
        proxy.send(self.own.0, &bytes, now)
    }

    /// The positions of the requests that have no answer yet.
    fn open_requests(&self) -> Vec<usize> {
        (0..self.sent.len()).filter(|&index| self.sent[index].1.is_none()).collect()
    }

    fn on_answer(&mut self, id: CallId, reply: &Reply, script: &Script) {
        if let Some((_, answer)) = self.sent.iter_mut().find(|(sent, _)| *sent == id) {
            answer.get_or_insert(Said::new(reply.answer, &reply.content));
        }
        if let (Task::ReadingAnswers(count, open), Reading::Answers(requests)) = (&mut self.task, &script.reading)
            && open.take_if(|open| *open == id).is_some()
        {
            self.played.state.add_answer(
                &name_of_answer(requests, *count - 1),
                reply.answer.to_string(),
                reply.body.as_deref(),
            );
        }
    }

    fn on_rows(&mut self, notice: Notice, script: &Script) -> Option<String> {
        let (Task::ReadingRows(reader), Reading::Rows { tables, before_table, .. }) = (&mut self.task, &script.reading)
        else {
            return None;
        };
        let query = match notice {
            Notice::Borrowed(protocol) => {
                let tables = tables.iter().map(|it| it.table.clone()).collect();
                let (new, rollback) = RowReader::new(protocol, tables);
                let new = reader.insert(new);
                if before_table.is_some() { new.ask_for_columns() } else { Some(rollback) }
            }
            Notice::Rows(reply) => reader.as_mut()?.on_reply(reply, &mut self.played.state),
            _ => return None,
        };
        if query.is_none() {
            self.task = Task::Done;
        }
        query
    }

    /// What the script has shown, with these calls.
    fn into_played(self, calls: &[StepCall]) -> Played {
        let mut played = self.played;
        played.said = self.sent.into_iter().map(|(_, said)| said.unwrap_or_default()).collect();
        for used in calls.iter().flat_map(written_by) {
            *played.written.entry(key_of(&used.table)).or_default() |= used.write == Some(WriteKind::Update);
        }
        // The callee carries out only one of the calls that have the same key.
        let mut keys = BTreeSet::new();
        for call in calls.iter().filter(|it| it.is_counted() && it.idempotency_key.is_none_or(|key| keys.insert(key))) {
            *played.state.calls.entry(call.seen.call.shape.clone()).or_default() += 1;
        }
        played
    }
}

impl Stepper {
    /// Begins the script, if this step is the one of an experiment that has one. Returns whether that is so.
    pub(super) fn begin_script(&mut self, step: Step, proxy: &mut Proxy) -> bool {
        let Some(experiment) = self.experiment.clone().filter(|it| it.script().is_some() && self.is_aimed_at(&step))
        else {
            return false;
        };
        self.leave_step(proxy);
        proxy.set_open_request(Some(&step.request));
        let own = proxy.bytes_of(step.request.id).map(|bytes| (step.request.id, bytes));
        self.record.steps.push(step);
        self.record.strikes.count = experiment.control.is_some().into();
        self.stage = Stage::Playing;
        let (sent, struck, played) = Default::default();
        let (began, active_at, task) = (self.now, self.now, Task::Sending);
        self.player = own.map(|own| Player { own, began, sent, active_at, struck, task, played });
        true
    }

    /// Returns whether [`act`](Self::act) has to be called now.
    pub(super) fn on_notice_of_script(&mut self, notice: Notice, proxy: &mut Proxy) -> bool {
        let (experiment, now, tests) = (self.experiment.clone(), self.now, &self.test_nodes);
        let is_of_tests =
            |seen: &SeenCall| seen.origin == Origin::Program && tests.contains(seen.caller) && !seen.serves_request;
        let Some((player, script)) = self.player.as_mut().zip(experiment.as_ref().and_then(|it| it.script())) else {
            return false;
        };
        match notice {
            Notice::Asked(seen) | Notice::Answered { seen, .. } if is_of_tests(&seen) => {}
            Notice::Asked(seen) if seen.origin == Origin::Program => {
                self.record.senders.note(&seen, &player.open_requests(), player.struck.is_some());
            }
            Notice::Answered { seen, reply, .. } if seen.origin == Origin::Program => {
                player.struck.take_if(|(_, call)| *call == seen.id);
                if matches!(player.task, Task::Sending) {
                    self.record.steps[0].activity.add(now, seen, reply, false);
                }
            }
            Notice::Answered { seen, reply, .. } => {
                player.on_answer(seen.id, &reply, script);
                player.active_at = now;
                // The fault may wait for a call of the request's background work.
                if script.order != Order::Retrying || !matches!(player.task, Task::Sending) {
                    proxy.set_armed(false);
                }
                proxy.prolong_outages(now);
                return true;
            }
            Notice::Struck { entry, seen, .. } => {
                player.struck = Some((entry, seen.id));
                (self.record.strikes.count, self.record.strikes.first) = (1, Some(seen));
                proxy.set_armed(false);
                let is_brief =
                    experiment.as_ref().is_some_and(|it| matches!(it.fault, Injection::Reset | Injection::Delay));
                if !is_brief && !player.open_requests().is_empty() {
                    proxy.prolong_outages(now + LONGEST_OUTAGE);
                }
                return true;
            }
            notice => {
                player.on_rows(notice, script).inspect(|query| proxy.query(query, now));
                return matches!(player.task, Task::Done);
            }
        }
        false
    }

    /// Makes one transition. Returns whether there was one to make.
    pub(super) fn play(&mut self, are_services_up: bool, proxy: &mut Proxy) -> bool {
        let experiment = self.experiment.clone();
        // A test that is not frozen may give up waiting, and then remove its data.
        let has_given_up = |step: &Step| {
            step.is_local() && self.record.tests.iter().any(|it| step.tests.contains(&it.name) && it.ended > step.began)
        };
        if self.record.steps.first().is_some_and(has_given_up) {
            self.player = None;
        }
        let Some((mut player, script)) = self.player.take().zip(experiment.as_ref().and_then(|it| it.script())) else {
            self.finish();
            return true;
        };
        let has_acted = match (&player.task, &script.reading) {
            (Task::Sending, _) => self.send_next(&mut player, script, are_services_up, proxy),
            (&Task::ReadingAnswers(count, None), Reading::Answers(requests)) if count < requests.len() => {
                player.task = Task::ReadingAnswers(count + 1, player.send(Some(&requests[count]), self.now, proxy));
                Some(true)
            }
            (Task::ReadingRows(_) | Task::ReadingAnswers(_, Some(_)), _)
                if !self.has_come(player.active_at + ANSWER_WITHIN) =>
            {
                Some(false)
            }
            _ => {
                let mut played = player.into_played(&self.record.steps[0].activity.calls);
                for rows in played.state.tables.values_mut() {
                    let mut keys = rows.by_key.iter().flat_map(|all| all.keys());
                    rows.has_credential_as_key = keys.any(|key| self.record.credentials.hide_values(key) != *key);
                }
                self.record.steps[0].answer = played.said.first().map(|said| said.answer);
                self.record.played = Some(played);
                return true;
            }
        };
        self.player = has_acted.map(|_| player);
        has_acted.unwrap_or(true)
    }

    /// Sends the next request, or begins the reading. Returns whether it has, or `None` if a request cannot be sent.
    fn send_next(&mut self, player: &mut Player, script: &Script, are_up: bool, proxy: &mut Proxy) -> Option<bool> {
        let is_held = player.struck.is_some() && matches!(script.order, Order::Overtaking | Order::BesideHeld);
        let overtaken = player.struck.filter(|_| script.order == Order::Overtaking && player.sent.len() == 1);
        let is_beside = is_held && script.order == Order::BesideHeld;
        let limit = if is_beside { BESIDE_HELD_WITHIN } else { ANSWER_WITHIN };
        let mut open = player.sent.iter_mut().skip(is_beside.into()).filter(|(_, answer)| answer.is_none()).peekable();
        if overtaken.is_none() && open.peek().is_some() {
            if !self.has_come(player.active_at + limit) {
                return Some(false);
            }
            // This also ends two requests that wait for each other.
            for (id, answer) in open {
                *answer = Some(Said::default());
                proxy.abandon(*id, self.now);
            }
        }
        // A retry may rightly say that nothing was left to do, so only its status counts.
        let usual = self.experiment.as_ref().filter(|_| player.sent.len() == 1).map(|it| it.usual.said());
        let last = player.sent.last().and_then(|(_, said)| said.as_ref());
        let has_worked = last.is_some_and(|said| said.is_success(&usual));
        let next = script.sends.get(player.sent.len()).filter(|_| !(script.order == Order::Retrying && has_worked));
        let due = (player.began + next.map_or(script.read_at, |send| send.at)).max(player.active_at + QUIET);
        if overtaken.is_none() && !(self.has_come(due) && (are_up || self.has_come(due + UP_WITHIN))) {
            return Some(false);
        }
        match (next, &script.reading) {
            (Some(next), _) => {
                proxy.set_armed(player.sent.is_empty());
                let id = player.send(next.other.as_ref(), self.now, proxy)?;
                player.sent.push((id, None));
                overtaken.inspect(|&(entry, held)| proxy.end_delay_after(entry, held, id));
            }
            (None, Reading::Rows { link, before_table, .. }) => {
                (player.task, player.active_at) = (Task::ReadingRows(None), self.now);
                let ends = link.each_ref().map(|name| self.record.names.nodes_of(name));
                before_table.iter().for_each(|table| proxy.borrow_before(ends.clone(), table.clone()));
                // A service without a pool connects only for a request.
                if before_table.is_some() || !proxy.borrow(ends, self.now) {
                    player.send(None, self.now, proxy)?;
                }
            }
            (None, Reading::Answers(_)) => player.task = Task::ReadingAnswers(0, None),
        }
        Some(true)
    }
}
