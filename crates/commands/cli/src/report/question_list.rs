//! The questions that the built-in scenarios and sweeps answer.

use serde::Serialize;
use serde_json::Value;

use super::terminal::{TextFormat, TextReport, TextStyle, wrapped};
use seedstorm_campaign::runner::Runner;
use seedstorm_campaign::shipped::{self, Question};
use seedstorm_kernel::scenario::Document;

#[derive(Debug, Serialize)]
pub(crate) struct QuestionList {
    pub(crate) questions: Vec<Question>,
}

impl QuestionList {
    /// The questions about these protocols.
    pub(crate) fn of(runners: &[&dyn Runner]) -> Self {
        let mut questions = shipped::questions();
        questions.retain(|question| {
            let text = shipped::text(&format!("scenarios/{}.json", question.name));
            let document = text.and_then(|text| Document::parse(text).ok());
            document.is_some_and(|it| runners.iter().any(|runner| runs_protocol(it.value(), runner.name())))
        });
        Self { questions }
    }

    /// Each question beside the name of its scenario or sweep, under its topic.
    pub(crate) fn names_text(&self, format: TextFormat) -> String {
        let width = self.questions.iter().map(|it| it.name.len()).max().unwrap_or(0);
        self.by_topic(format, |out, it| {
            for (n, line) in wrapped(it.question, format.width.saturating_sub(width + 4)).iter().enumerate() {
                out.raw(&format!("  {:width$}  {line}", if n == 0 { it.name } else { "" }));
            }
        })
    }

    /// Each question with its command and its answer. `command` adds the program's name to arguments.
    pub(crate) fn answers_text(&self, format: TextFormat, command: impl Fn(&str) -> String) -> String {
        self.by_topic(format, |out, it| {
            out.paragraph(TextStyle::Heading, it.question);
            out.raw(&format!("      {}", command(it.arguments)));
            for line in wrapped(it.answer, format.width.saturating_sub(6)) {
                out.raw(&format!("      {}", format.paint(TextStyle::Aside, &line)));
            }
        })
    }

    fn by_topic(&self, format: TextFormat, add: impl Fn(&mut TextReport, &Question)) -> String {
        let mut out = TextReport::new(format);
        for part in self.questions.chunk_by(|one, other| one.topic == other.topic) {
            out.heading(part[0].topic);
            for question in part {
                add(&mut out, question);
            }
        }
        out.into_text()
    }
}

/// Whether a scenario has this protocol, or a sweep has it in any of its cells.
fn runs_protocol(file: &Value, protocol: &str) -> bool {
    fn items(list: &Value) -> impl Iterator<Item = &Value> {
        list.as_array().into_iter().flatten()
    }
    let is_on_axis = |axis: &Value| {
        axis["path"] == "protocol" && items(&axis["values"]).any(|value| value == protocol)
            || items(&axis["points"]).any(|point| point["set"]["protocol"] == protocol)
    };
    file["protocol"] == protocol || file["scenario"]["protocol"] == protocol || items(&file["vary"]).any(is_on_axis)
}
