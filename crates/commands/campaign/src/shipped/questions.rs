//! Reads the questions that the built-in scenarios and sweeps answer from the tables of `scenarios/README.md`.

use serde::Serialize;

/// A question, with the command that answers it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Question {
    /// The heading above its table.
    pub topic: &'static str,
    /// The question.
    pub question: &'static str,
    /// The scenario or sweep that the command runs, such as `sweeps/quorum`.
    pub name: &'static str,
    /// The command, without the name of the program.
    pub arguments: &'static str,
    /// The answer, in a sentence.
    pub answer: &'static str,
}

/// The questions that this program carries, in the order of their page.
#[must_use]
pub fn questions() -> Vec<Question> {
    parse(super::text("scenarios/README.md").unwrap_or_default())
}

fn parse(page: &'static str) -> Vec<Question> {
    let (mut topic, mut questions) = ("", Vec::new());
    for line in page.lines() {
        match line.strip_prefix("## ") {
            Some(heading) => topic = heading.trim(),
            None => questions.extend(parse_row(topic, line)),
        }
    }
    questions
}

/// A row has a question, a command and an answer, which a link to a chart may follow.
fn parse_row(topic: &'static str, line: &'static str) -> Option<Question> {
    let mut cells = line.strip_prefix('|')?.split('|').map(str::trim);
    let (question, command, answer) = (cells.next()?, cells.next()?, cells.next()?);
    let arguments = command.strip_prefix("`seedstorm ")?.strip_suffix('`')?;
    let answer = answer.split_once(" [Chart](").map_or(answer, |(sentence, _)| sentence);
    Some(Question { topic, question, name: arguments.split(' ').nth(1)?, arguments, answer })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_with_a_command_are_questions_on_the_topic_above_them() {
        let page = "# Questions\r\n\r\n## Commit \r\n\r\n| question | command | answer |\r\n|---|---|---|\r\n\
                    | Does it block? | `seedstorm sweep sweeps/a --seeds 5` | Yes. [Chart](a.svg) |\r\n";
        let expected = Question {
            topic: "Commit",
            question: "Does it block?",
            name: "sweeps/a",
            arguments: "sweep sweeps/a --seeds 5",
            answer: "Yes.",
        };
        assert_eq!(parse(page), [expected]);
    }
}
