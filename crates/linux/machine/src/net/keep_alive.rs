//! `SO_KEEPALIVE`: a side that has received nothing for long asks whether the other one is still there.

/// When to ask. Times are in nanoseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Rule {
    /// How long to hear nothing before the first question, and between two of them.
    pub(super) idle: u64,
    pub(super) interval: u64,
    /// Number of questions in a row that may stay without an answer.
    pub(super) count: u32,
}

/// What has to be done.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Due {
    Ask,
    GiveUp,
}

#[derive(Clone, Debug, Default)]
pub(super) struct KeepAlive {
    rule: Option<Rule>,
    /// When to look again. It is not moved by what is heard, so that a busy connection sets no timers.
    look_at: Option<u64>,
    heard_at: u64,
    unanswered: u32,
}

impl KeepAlive {
    pub(super) fn set(&mut self, rule: Option<Rule>, now: u64) {
        if self.rule != rule {
            (self.rule, self.look_at) = (rule, rule.map(|rule| now + rule.idle));
        }
    }

    pub(super) fn hear(&mut self, now: u64) {
        (self.heard_at, self.unanswered) = (now, 0);
    }

    /// When [`check`](Self::check) has to be called.
    pub(super) fn look_at(&self) -> Option<u64> {
        self.look_at
    }

    /// What to do now. While an answer to data is awaited, that tells enough. `limit` is what the program has set as
    /// `TCP_USER_TIMEOUT`, which then decides instead of the number of questions.
    pub(super) fn check(&mut self, now: u64, awaits_answer: bool, limit: Option<u64>) -> Option<Due> {
        let rule = self.rule.filter(|_| self.look_at.is_some_and(|at| at <= now))?;
        let silence = now - self.heard_at;
        if awaits_answer || silence < rule.idle {
            self.look_at = Some(if awaits_answer { now } else { self.heard_at } + rule.idle);
            return None;
        }
        let gives_up = match limit {
            Some(limit) => self.unanswered > 0 && silence >= limit,
            None => self.unanswered >= rule.count,
        };
        if gives_up {
            return Some(Due::GiveUp);
        }
        self.unanswered += 1;
        self.look_at = Some(now + rule.interval);
        Some(Due::Ask)
    }
}
