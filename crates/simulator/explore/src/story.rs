//! A path in words.

use serde::{Deserialize, Serialize};

use crate::model::{Event, Model, Strike};
use crate::world::{Content, Move};
use seedstorm_history::operations::Answer;
use seedstorm_kernel::runner::stepwise::{Handle, Named};

/// One step of a path.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoryStep {
    /// What happens.
    pub what: String,
    /// What follows from it at once: facts, answers, and a crash.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub then: Vec<String>,
}

impl Model<'_> {
    pub(crate) fn tell(&self, what: Move, events: &[Event]) -> StoryStep {
        let mut then: Vec<String> = events.iter().filter_map(|&event| self.tell_event(event)).collect();
        let what = match what {
            Move::Deliver(sent) => self.tell_arrival(sent),
            Move::Duplicate(sent) => self.tell_arrival(sent) + ", and a copy stays in transit",
            Move::Lose(sent) => {
                let [from, to] = self.envelopes[sent].link();
                format!("{} from {from} to {to} is lost", self.tell_content(sent))
            }
            Move::Fire(node, timer) => format!("the timer {} of {node} fires", self.code.text(Named::Timer(timer))),
            Move::Sync(node) => format!("{node} learns that a write is synced"),
            Move::Crash(_) => then.pop().unwrap_or_default(),
            Move::Boot(node) => format!("{node} restarts"),
            Move::Ask(client, node) => {
                let request =
                    events.iter().find_map(|event| if let Event::Sends(sent) = *event { Some(sent) } else { None });
                format!("{client} asks {node}: {}", request.map(|sent| self.tell_content(sent)).unwrap_or_default())
            }
            Move::Retry(client, node) if then.is_empty() => {
                format!("{client} stops waiting, and sends its request to {node}")
            }
            Move::Retry(client, _) => format!("{client} gives up"),
            Move::Heal => "nothing fails from now on".to_owned(),
        };
        StoryStep { what, then }
    }

    fn tell_arrival(&self, sent: Handle) -> String {
        let [from, to] = self.envelopes[sent].link();
        let copy = if self.envelopes[sent].is_copy { "the copy of " } else { "" };
        format!("{to} receives {copy}{} from {from}", self.tell_content(sent))
    }

    fn tell_content(&self, sent: Handle) -> String {
        self.code.text(match self.envelopes[sent].content {
            Content::Message(_, message) => Named::Message(message),
            Content::Request(_, op) => Named::Op(op),
            Content::Reply(_, reply) => Named::Reply(reply),
        })
    }

    fn tell_event(&self, event: Event) -> Option<String> {
        Some(match event {
            Event::Reports(node, fact) => format!("{node} reports {}", self.code.text(Named::Fact(fact))),
            Event::Draws(node, draw) if !draw.is_duration && draw.range > 0 => format!("{node} draws {}", draw.value),
            Event::Returns(id, Answer::Ok, Some(reply)) => {
                format!("{id} ends with {}", self.code.text(Named::Reply(reply)))
            }
            Event::Returns(id, Answer::Fail, _) => format!("{id} has failed"),
            Event::Returns(id, ..) => format!("the outcome of {id} is unknown"),
            Event::Crashes(node, strike, survivors, all) => {
                let kept = survivors.count_ones();
                let when = match strike {
                    Strike::BetweenTurns => "",
                    Strike::AtBarrier => " while it waits for its disk",
                    Strike::After(_) => " while it handles an event",
                };
                let records =
                    if all == 0 { String::new() } else { format!("; unsynced records that survive: {kept} of {all}") };
                format!("{node} crashes{when}{records}")
            }
            _ => return None,
        })
    }
}
