//! Assigns what the proxy reports to the steps.

use std::sync::Arc;

use seedstorm_base::time::{Span, Time};
use seedstorm_proxy::{Notice, Origin, Proxy, SeenCall};
use seedstorm_wire::{Answer, CallKind, Content, Reply, Undecoded, WriteKind};

use super::{ANSWER_WITHIN, PATIENCE, Phase, Stage, Stepper};
use crate::experiment::InTest;
use crate::experiment::Procedure;
use crate::record::{Activity, SeenError, Step, is_http, is_mutating};
use crate::script::Request;
use crate::success::Said;

/// The first writes of a step are delayed, to learn whether its answer waits for them.
const DELAYED_WRITES: u32 = 3;
const WRITE_DELAY: Span = Span::ms(50);

/// How many steps may begin while an earlier one still waits for its answer.
const MOST_OVERLAPPING: usize = 200;

impl Stepper {
    /// The proxy has reported something. Returns whether [`act`](Self::act) has to be called now.
    pub fn on_notice(&mut self, now: Time, notice: Notice, proxy: &mut Proxy) -> bool {
        if self.stage == Stage::Done {
            return false;
        }
        self.now = now;
        match notice {
            Notice::Undecoded { caller, callee, port, why, protocol } => {
                let is_tls = why == Undecoded::Tls;
                self.record.undecoded.push((caller, callee, port, is_tls));
                self.record.tls_databases.extend(protocol.filter(|_| is_tls).map(|it| (caller, callee, it)));
                return false;
            }
            Notice::Replicates { replica, primary } => {
                self.record.replicas.insert((replica, primary));
                return false;
            }
            notice if self.stage == Stage::Playing => return self.on_notice_of_script(notice, proxy),
            Notice::Asked(seen) if !self.is_from_test(&seen) => {
                self.note_sender(&seen);
                self.callers.extend((!seen.serves_request).then_some(seen.caller));
                return self.test_nodes.contains(seen.callee)
                    && !seen.serves_request
                    && self.open_callbacks.insert(seen.id);
            }
            Notice::Answered { seen, reply, .. } if !self.is_from_test(&seen) => {
                let was_callback = self.open_callbacks.remove(&seen.id);
                self.on_call_end(seen, reply);
                return self.shorten_wait() || was_callback;
            }
            _ if !self.suite.has_begun() => return false,
            Notice::Waiting(seen) => {
                self.note_other_work(&seen, proxy);
                self.waiting.push_back(seen);
            }
            Notice::Asked(seen) => return self.on_request(seen, proxy),
            Notice::Answered { seen, reply, .. } => {
                if self.step().is_some_and(|step| seen.id < step.request.id) {
                    self.note_other_work(&seen, proxy);
                }
                self.keep_text(&seen, proxy);
                // The test reads at once a response that the proxy cannot hold.
                if self.step().is_some_and(|step| step.request.id == seen.id && !step.is_http1()) {
                    proxy.set_open_request(None);
                }
                return self.on_answer(&seen, reply);
            }
            Notice::Struck { seen, idle_resets, .. } => self.on_strike(seen, idle_resets, proxy),
            Notice::Refused => self.record.errors.push(SeenError { at: now, step: None, answer: Answer::Missing }),
            Notice::Callback => self.called_back_at = Some(now),
            Notice::Borrowed(_) | Notice::Rows(_) => {}
        }
        true
    }

    fn is_from_test(&self, seen: &SeenCall) -> bool {
        self.test_nodes.contains(seen.caller) && !seen.serves_request
    }

    /// Notes whether a call is made for a request or for its duplicate.
    fn note_sender(&mut self, seen: &SeenCall) {
        let is_sent_twice = self.experiment.as_ref().is_some_and(|it| it.procedure == Procedure::SendTwice);
        let Some(step) = self.record.steps.last().filter(|_| is_sent_twice) else { return };
        let are_open = [step.answer.is_none(), matches!(step.duplicate, Some((_, None)))];
        let is_open = |held: &SeenCall| step.activity.calls.iter().all(|call| call.seen.id != held.id);
        let is_held = self.record.strikes.first.as_ref().is_some_and(is_open);
        self.record.senders.note(seen, &Vec::from_iter((0..2).filter(|&it| are_open[it])), is_held);
    }

    /// The tests do something else during a step. If they do it in the process of its server, they run in parallel.
    fn note_other_work(&mut self, seen: &SeenCall, proxy: &Proxy) {
        if let Some(step) = self.record.steps.last_mut().filter(|step| step.request.id != seen.id) {
            // One test may send several requests at once, which then take turns.
            step.is_ambiguous |= proxy.is_of_serving_process(seen) && (step.tests.len() > 1 || !is_http(seen));
        }
    }

    /// Returns whether the request begins a step.
    fn on_request(&mut self, seen: SeenCall, proxy: &mut Proxy) -> bool {
        let is_step = is_http(&seen) || matches!(seen.call.kind, CallKind::Push | CallKind::Publish);
        // An older request is a stream or a long poll.
        let is_overlapped = self.open_changes.values().any(|&sent| self.now < sent + ANSWER_WITHIN);
        if is_step && is_mutating(seen.call.kind) {
            self.open_changes.insert(seen.id, self.now);
        }
        match self.record.steps.last_mut() {
            Some(step) if !is_step => step.is_read_directly |= matches!(seen.call.kind, CallKind::Read | CallKind::Pop),
            Some(step) if self.phase != Phase::Open && seen.origin != Origin::Program => {
                (step.duplicate, self.phase) = (Some((seen.id, None)), Phase::Serving);
                return false;
            }
            Some(step) if self.phase != Phase::Open => {
                step.is_overlapped = true;
                let is_slow = self.phase == Phase::Serving && self.now >= step.began + PATIENCE;
                if !is_slow || self.stage.freezes_tests() {
                    return false;
                }
            }
            _ => {}
        }
        if is_step {
            self.begin_step(seen, is_overlapped, proxy);
        }
        is_step
    }

    fn keep_text(&mut self, seen: &SeenCall, proxy: &Proxy) {
        let is_kept = |step: &&mut Step| self.stage == Stage::Reference && step.request.id == seen.id;
        if let Some(step) = self.record.steps.last_mut().filter(is_kept) {
            let text = proxy.bytes_of(seen.id).and_then(|bytes| Request::parse(&seen.call.shape, &bytes));
            let has_secret =
                |it: &Request| [&it.line, &it.body].into_iter().chain(&it.headers).any(|it| proxy.has_secret(it));
            let recorded = Some(step.nth);
            step.text = text.filter(|text| !has_secret(text)).map(|it| Arc::new(Request { recorded, ..it }));
        }
    }

    /// The step that a request would begin now.
    pub(super) fn new_step(&self, request: SeenCall, is_overlapped: bool) -> Step {
        let (route, own) = (request.call.shape.clone(), u32::from(request.origin == Origin::Program));
        let tests = self.suite.innermost_running();
        let in_test = tests.first().filter(|_| tests.len() == 1).map(|name| {
            let earlier = self.requests_of_tests.get(&[name.clone(), route.clone()]);
            InTest { name: name.clone(), nth: earlier.unwrap_or(&0) + own }
        });
        Step {
            request,
            text: None,
            nth: self.requests.get(&route).unwrap_or(&0) + own,
            round: self.suite.round,
            began: self.now,
            tests,
            in_test,
            answer: None,
            content: Content::default(),
            answered_at: Time::MAX,
            duplicate: None,
            is_overlapped,
            is_ambiguous: false,
            is_abandoned: false,
            is_shortened: false,
            is_read_directly: false,
            sqlite_writer: None,
            activity: Activity::default(),
        }
    }

    fn begin_step(&mut self, request: SeenCall, is_overlapped: bool, proxy: &mut Proxy) {
        let is_copy = request.origin != Origin::Program;
        if !is_copy {
            self.release(proxy);
            self.leave_step(proxy);
            proxy.set_open_request(Some(&request));
        }
        let step = self.new_step(request, is_overlapped);
        self.requests.insert(step.route().clone(), step.nth);
        self.requests_of_tests.extend(step.in_test.clone().map(|it| ([it.name, step.route().clone()], it.nth)));
        if step.is_http1() && !is_copy {
            self.held = Some(step.request.id);
        }
        proxy.delay_writes(if step.is_mutating() { DELAYED_WRITES } else { 0 }, WRITE_DELAY);
        self.record.steps.push(step);
        for seen in self.waiting.clone() {
            self.note_other_work(&seen, proxy);
        }
        (self.phase, self.awaits_usual_work, self.is_struck, self.is_about_to_admit) =
            (Phase::Serving, false, false, false);
        self.steps_begun += 1;
        self.aim(proxy);
    }

    /// A request of a test has ended. Returns whether it belongs to the current step.
    fn on_answer(&mut self, seen: &SeenCall, mut reply: Reply) -> bool {
        if reply.content.is_failure {
            reply.answer = Answer::Error;
        }
        self.waiting.retain(|waiting| waiting.id != seen.id);
        self.open_changes.remove(&seen.id);
        self.look_for_resent_push(seen, &reply);
        let steps = &mut self.record.steps;
        let own = steps.iter_mut().rev().take(MOST_OVERLAPPING).find(|step| step.request.id == seen.id);
        // An error in a body does not say whose fault it is. If all calls have worked, it is taken for one like 404.
        let after_fault = own.as_deref().zip(self.record.strikes.first.as_ref());
        let is_refusal =
            reply.answer == Answer::Error && after_fault.is_some_and(|(step, broken)| step.is_unaffected_by(broken));
        if is_http(seen) && seen.origin == Origin::Program && reply.answer.is_server_error() && !is_refusal {
            let step = own.as_ref().map(|step| (step.route().clone(), step.nth));
            self.record.errors.push(SeenError { at: self.now, step, answer: reply.answer });
        }
        let said = Said::new(reply.answer, &reply.content);
        if let Some(step) = own {
            (step.answer, step.content, step.answered_at) = (Some(reply.answer), reply.content, self.now);
        }
        let Some(step) = steps.last_mut() else { return false };
        if seen.call.kind == CallKind::Push {
            step.activity.add_writes(seen.caller, reply.writes, false);
        }
        if let Some((_, answer)) = step.duplicate.as_mut().filter(|(id, _)| *id == seen.id) {
            *answer = Some(said);
            return true;
        }
        step.request.id == seen.id
    }

    /// A call between services belongs to the step in which it ends, since a pop may block for long.
    fn on_call_end(&mut self, seen: SeenCall, mut reply: Reply) {
        self.look_for_resent_push(&seen, &reply);
        reply.long_shape.take_if(|_| self.experiment.is_none());
        if self.stage == Stage::Idle {
            return self.record.idle.add(self.now, seen, reply, true);
        }
        if self.stage == Stage::Reference && self.steps_begun == 0 {
            return self.start_up.add(self.now, seen, reply, true);
        }
        let is_later_step = self.record.steps.len() > 1;
        let Some(step) = self.record.steps.last_mut() else { return };
        if !reply.is_empty && seen.call.kind != CallKind::Setup {
            self.worked_at = self.now;
        }
        step.activity.add(self.now, seen, reply, step.answer.is_some());
        let last = self.comparison().zip(self.step().and_then(|step| step.activity.calls.last()));
        self.has_link_worked |= is_later_step && last.is_some_and(|(run, call)| run.shows_working_link(call));
    }

    fn look_for_resent_push(&mut self, seen: &SeenCall, reply: &Reply) {
        let strikes = &mut self.record.strikes;
        let Some(broken) = strikes.first.as_ref().filter(|broken| broken.caller == seen.caller) else { return };
        let is_in_process = self.experiment.as_ref().is_some_and(|it| it.procedure == Procedure::InProcess);
        let is_same_test = self.suite.innermost_running() == self.record.steps[0].tests;
        let mut pushes = reply.writes.iter().filter(|write| write.kind == WriteKind::Push);
        if seen.id == broken.id {
            strikes.unacknowledged = pushes.cloned().collect();
        } else if strikes.resent.is_none() && (self.record.steps.len() == 1 || is_in_process && is_same_test) {
            // `DEL` and `RPUSH` together leave the same list however often they are sent.
            strikes.resent = pushes.find(|it| !reply.replaces_entries && strikes.unacknowledged.contains(it)).cloned();
        }
    }
}
