//! The one definition of success: a request has succeeded if its answer is like one that it gets when it works.

use seedstorm_wire::{Answer, Content, Form};
use serde::{Deserialize, Serialize};

/// What an answer tells its client.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Said {
    /// Its status.
    pub answer: Answer,
    /// Its [outline](Content::outline), which has the target of a redirect.
    pub outline: Option<u32>,
    /// The form of its body, if that is JSON.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub form: Option<Form>,
}

impl Said {
    pub(crate) fn new(answer: Answer, content: &Content) -> Self {
        let answer = if content.is_failure { Answer::Error } else { answer };
        Self { answer, outline: Some(content.outline), form: content.form.clone() }
    }

    /// Whether it has the status of the usual answer, and neither its body nor its location admits a failure.
    pub(crate) fn is_like(&self, usual: &Self) -> bool {
        self.answer == usual.answer
            && usual.outline.is_none_or(|outline| Some(outline) == self.outline)
            && !self.form.iter().zip(&usual.form).any(|(now, usual)| now.admits_more_than(usual))
    }

    /// Whether it is a success, for a request that usually gets these answers. Another status of success is one too.
    pub(crate) fn is_success<'a>(&self, usual: impl IntoIterator<Item = &'a Self>) -> bool {
        let mut with_same_status = usual.into_iter().filter(|it| it.answer == self.answer).peekable();
        self.answer.is_success() && (with_same_status.peek().is_none() || with_same_status.any(|it| self.is_like(it)))
    }
}
