//! A program of the user's that judges a history. It runs outside of the simulation, after the run.

use std::fs::File;
use std::io::{self, BufWriter, Read, Seek, SeekFrom, Write};
use std::process::{Command, ExitStatus};
use std::time::{Duration, Instant};

use seedstorm_history::{Event, write_jsonl};
use seedstorm_model::property::{Evaluation, Evidence};
use serde_json::Value;

use crate::judge::excerpt;

/// How long it may take, and how many bytes it may print.
const PATIENCE: Duration = Duration::from_secs(60);
const MOST_PRINTED: u64 = 16 << 20;

#[derive(Clone, Debug)]
pub(crate) struct Checker {
    program: String,
    args: Vec<String>,
}

impl Checker {
    pub(crate) fn new(command: &str) -> Result<Self, &'static str> {
        let words = shlex::split(command).ok_or("a quotation mark has no partner")?;
        let (program, args) = words.split_first().ok_or("name a program, such as \"python3 check.py\"")?;
        Ok(Self { program: program.clone(), args: args.to_vec() })
    }

    /// Returns its verdict, or why there is none.
    pub(crate) fn judge(&self, events: &[Event]) -> Result<Evaluation, String> {
        let program = &self.program;
        let (status, [printed, errors]) = self.run(events).map_err(|why| format!("{program} has no verdict: {why}"))?;
        let parse = |text: &str| serde_json::from_str::<Value>(text).ok();
        let verdict = parse(&printed).or_else(|| parse(printed.trim_end().lines().last()?)).unwrap_or_default();
        match verdict.get("valid").or_else(|| verdict.get("valid?")) {
            Some(Value::Bool(true)) => Ok(Evaluation::Held),
            Some(Value::Bool(false)) => {
                let why = verdict["why"].as_str().map_or_else(|| verdict.to_string(), str::to_owned);
                Ok(Evidence::new("the checker rejects the history").text("why", excerpt(&why)).into())
            }
            Some(unknown) if unknown.is_null() || unknown == "unknown" => Ok(Evaluation::Unknown),
            _ => {
                let last = errors.trim_end().lines().last().or_else(|| printed.trim_end().lines().last());
                Err(format!(
                    "{program} has ended ({status}) without a verdict, after printing {:?}; its last line must be \
                     {{\"valid\": true}} or {{\"valid\": false, \"why\": \"…\"}}",
                    excerpt(last.unwrap_or_default())
                ))
            }
        }
    }

    /// Returns its standard output and error. They are files, so that it never waits for them.
    fn run(&self, events: &[Event]) -> io::Result<(ExitStatus, [String; 2])> {
        let mut input = BufWriter::new(tempfile::tempfile()?);
        events.iter().try_for_each(|event| write_jsonl(&mut input, event))?;
        input.flush()?;
        input.rewind()?;
        let outputs = [tempfile::tempfile()?, tempfile::tempfile()?];
        let mut command = Command::new(&self.program);
        command.args(&self.args).stdin(input.get_ref().try_clone()?);
        let mut child = command.stdout(outputs[0].try_clone()?).stderr(outputs[1].try_clone()?).spawn()?;
        let started = Instant::now();
        let why = loop {
            if let Some(status) = child.try_wait()? {
                return Ok((status, [end_of(&outputs[0])?, end_of(&outputs[1])?]));
            }
            if started.elapsed() > PATIENCE {
                break format!("it has not ended within {} seconds", PATIENCE.as_secs());
            }
            if outputs.iter().any(|file| file.metadata().is_ok_and(|file| file.len() > MOST_PRINTED)) {
                break format!("it prints more than {} MiB", MOST_PRINTED >> 20);
            }
            std::thread::sleep(Duration::from_millis(2));
        };
        child.kill()?;
        child.wait()?;
        Err(io::Error::other(why))
    }
}

fn end_of(mut file: &File) -> io::Result<String> {
    file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(MOST_PRINTED)))?;
    let mut bytes = Vec::new();
    file.take(MOST_PRINTED).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}
