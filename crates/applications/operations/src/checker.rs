//! A program of the user's that checks a history after the run. It runs on the real machine, or in a simulated one.

use seedstorm_history::{Event, write_jsonl};
use seedstorm_model::property::{Evaluation, Evidence};
use serde_json::Value;

use crate::checker_command::{CheckerCommand, CheckerOutput, Confinement};
use crate::host_process;
use crate::judge::excerpt;

#[derive(Clone, Debug)]
pub(crate) struct Checker {
    command: CheckerCommand,
    confinement: Option<Confinement>,
}

impl Checker {
    pub(crate) fn new(command: &str, confinement: Option<Confinement>) -> Result<Self, &'static str> {
        let words = shlex::split(command).ok_or("a quotation mark is not closed")?;
        let (program, args) = words.split_first().ok_or("name a program, such as \"python3 check.py\"")?;
        Ok(Self { command: CheckerCommand { program: program.clone(), args: args.to_vec() }, confinement })
    }

    /// Returns its verdict and, if that is unknown, a warning with its reason. The error says why there is no verdict.
    pub(crate) fn judge(&self, events: &[Event]) -> Result<(Evaluation, Option<String>), String> {
        let program = &self.command.program;
        let CheckerOutput { exit, stdout, stderr } =
            self.run(events).map_err(|why| format!("{program} gave no verdict: {why}"))?;
        let parse = |text: &str| serde_json::from_str::<Value>(text).ok();
        let verdict = parse(&stdout).or_else(|| parse(stdout.trim_end().lines().last()?)).unwrap_or_default();
        let why = || excerpt(&verdict["why"].as_str().map_or_else(|| verdict.to_string(), str::to_owned));
        match verdict.get("valid").or_else(|| verdict.get("valid?")) {
            Some(Value::Bool(true)) => Ok((Evaluation::Held, None)),
            Some(Value::Bool(false)) => {
                let kind = match verdict["property"].as_str().map(str::trim) {
                    None | Some("") => "the checker rejects the history".to_owned(),
                    Some(property) => format!("the checker reports a violation of {}", excerpt(property)),
                };
                Ok((Evidence::new(&kind).text("why", why()).into(), None))
            }
            Some(unknown) if unknown.is_null() || unknown == "unknown" => {
                Ok((Evaluation::Unknown, Some(format!("the checker answered \"unknown\": {}", why()))))
            }
            _ => {
                let last = stderr.trim_end().lines().last().or_else(|| stdout.trim_end().lines().last());
                let place = if self.confinement.is_some() { CONFINED } else { "" };
                Err(format!(
                    "{program} {exit} without a verdict, after printing {:?}; its last line must be \
                     {{\"valid\": true}} or {{\"valid\": false, \"why\": \"…\"}}{place}",
                    excerpt(last.unwrap_or_default())
                ))
            }
        }
    }

    fn run(&self, events: &[Event]) -> Result<CheckerOutput, String> {
        let mut input = Vec::new();
        events.iter().try_for_each(|event| write_jsonl(&mut input, event)).map_err(|error| error.to_string())?;
        self.confinement.unwrap_or(host_process::run)(&self.command, &String::from_utf8_lossy(&input))
    }
}

const CONFINED: &str = "; it ran in a simulated machine, where it can read only the installed system, the working \
                        directory, the directory of its script, and the files that its command names, and where it \
                        does not get your environment variables";

#[cfg(test)]
mod tests {
    use super::*;

    /// Stands for a checker that prints its two arguments, to standard output and to standard error.
    fn echo(command: &CheckerCommand, _: &str) -> Result<CheckerOutput, String> {
        let [stdout, stderr] = command.args.clone().try_into().map_err(|_| "it was interrupted")?;
        Ok(CheckerOutput { exit: "exited with code 1".to_owned(), stdout, stderr })
    }

    fn judge(arguments: &str) -> Result<(Evaluation, Option<String>), String> {
        Checker::new(&format!("check {arguments}"), Some(echo)).unwrap().judge(&[])
    }

    fn verdict(stdout: &str) -> (Evaluation, Option<String>) {
        judge(&format!("'{stdout}' ''")).unwrap()
    }

    #[test]
    fn the_verdict_is_the_whole_output_or_its_last_line() {
        for stdout in ["{\n\"valid\": true\n}", "{\"valid\": false}\n{\"valid\": true}\n\n", r#"{"valid?": true}"#] {
            assert!(matches!(verdict(stdout), (Evaluation::Held, None)), "{stdout}");
        }
    }

    #[test]
    fn a_rejection_names_its_property_and_its_reason() {
        for (stdout, kind, why) in [
            (r#"{"valid": false, "why": "5 are lost"}"#, "the checker rejects the history", "5 are lost"),
            (r#"{"valid": false, "property": "sum", "why": "9"}"#, "the checker reports a violation of sum", "9"),
            (r#"{"valid": false}"#, "the checker rejects the history", r#"{"valid":false}"#),
        ] {
            let (Evaluation::Broken(evidence), None) = verdict(stdout) else { panic!("{stdout}") };
            assert_eq!((evidence.kind.as_str(), evidence.get("why")), (kind, Some(why)));
        }
    }

    #[test]
    fn an_unknown_verdict_comes_with_a_warning() {
        for stdout in [r#"{"valid": "unknown", "why": "too long"}"#, r#"{"valid": null, "why": "too long"}"#] {
            assert!(matches!(verdict(stdout), (Evaluation::Unknown, Some(warning)) if warning.ends_with("too long")));
        }
    }

    #[test]
    fn any_other_output_is_an_error_that_quotes_the_last_line() {
        for (arguments, expected) in [
            ("reading 'Traceback\nKeyError\n'", "exited with code 1 without a verdict, after printing \"KeyError\""),
            ("'{\"valid\": true}\nbye' ''", "after printing \"bye\""),
            (r#"'{"valid": "true"}' ''"#, "without a verdict"),
            ("", "check gave no verdict: it was interrupted"),
        ] {
            let error = judge(arguments).unwrap_err();
            assert!(error.contains(expected), "{error}");
        }
    }
}
