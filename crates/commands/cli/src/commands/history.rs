//! `history`: checks recorded client histories.

mod judge;
mod lists;
mod loading;
mod objects;
mod workloads;

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::ValueEnum;

use crate::options::run_output::check_overwrite;
use crate::report::files::is_same_file;
use crate::terminal::console::Console;
use crate::terminal::error::CliError;
use crate::terminal::exit::Exit;
use crate::terminal::units::{parse_size, wall_time};
use judge::Judge;
use seedstorm_base::atomic_file::parent_directory;
use seedstorm_base::time::Span;

use seedstorm_history as history;
use seedstorm_history::checker::{FailMeaning, HistoryModel, ObjectModel, Promises, Table};
use seedstorm_history::recording::{Options, Order, Question};
use seedstorm_history::{Format, Value};
use seedstorm_kernel::scenario::unreadable_error;

/// Check a recorded client history for linearizability, serializability or a weaker consistency model
///
/// Reads Jepsen histories (EDN) and logs, one EDN map per line, CSV, and one JSON object per line, such as {"process":
/// 3, "type": "invoke", "f": "write", "value": 7}. Transactions that append to lists and read them, as in Elle, are
/// checked for serializability. Exits with 0 if the history is valid, with 1 if it is not, with 2 if it cannot be read,
/// and with 6 if a limit was reached before there was a verdict.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// History file; "-" reads standard input
    #[arg(value_name = "FILE")]
    pub file: PathBuf,
    /// Format of the history [default: detected from its first bytes]
    #[arg(long, value_name = "FORMAT")]
    format: Option<FormatArg>,
    /// Model to check against: an object (register, kv, multi-register, mutex, set, queue, counter), transactions
    /// (list-append, rw-register), or a workload (bank, total-queue, unique-ids, set-full, monotonic, long-fork,
    /// lock, fenced-lock, broadcast, g-counter, pn-counter, bounded-counter, kafka, consensus, eventual, revisions)
    /// [default: detected from the names of the operations]
    #[arg(long, value_name = "NAME")]
    model: Option<HistoryModel>,
    /// Check against a custom model: a JSON file that defines what each operation does to a set of registers, such as
    /// {"pay": "take $amount from $from, add $amount to $to", "balance": "read $account"}
    #[arg(long, value_name = "FILE.json", conflicts_with_all = ["model", "plain_values"])]
    operations: Option<PathBuf>,
    /// Initial value, such as 0. KEY=VALUE sets it for one key, and can be repeated [default: a value that was read but
    /// never written, if there is one; otherwise no value]
    #[arg(long, value_name = "[KEY=]VALUE", value_parser = parse_initial, allow_negative_numbers = true)]
    initial: Vec<(Option<Value>, Value)>,
    /// Take values literally: do not read [1 2] as a key and a value (jepsen.independent), or "a" as the name of a lock
    #[arg(long)]
    plain_values: bool,
    /// Treat 1, 1.0 and "1" as different, in keys and in values
    #[arg(long)]
    exact_types: bool,
    /// Ignore register reads that return nil, as Knossos does
    #[arg(long)]
    nil_is_unknown: bool,
    /// How to order the events [default: by index if they have one, otherwise by time, otherwise by line]
    #[arg(long, value_name = "BY")]
    order: Option<OrderArg>,
    /// Consistency model to check. For transactions: read-uncommitted, read-committed, snapshot-isolation,
    /// serializable or strict-serializable, and Elle's repeatable-read, strong-LEVEL and strong-session-LEVEL. For
    /// registers: causal, sequential or linearizable. "strongest" reports the strongest model that holds, without those
    /// of Elle
    #[arg(long, value_name = "LEVEL")]
    level: Option<Question>,
    /// What a queue promises, apart from losing and inventing no message; can be repeated
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    promise: Vec<PromiseArg>,
    /// For how long after asking for a lock a client may rely on it, such as 2s. The events need times in nanoseconds
    #[arg(long, value_name = "TIME", value_parser = wall_time)]
    lease: Option<Duration>,
    /// Meaning of a failed operation [default: "observed" for logs of early Jepsen, otherwise "not-happened"]
    #[arg(long, value_name = "MEANING")]
    failed: Option<FailMeaningArg>,
    /// Time limit for the search, such as 10s or 5min
    #[arg(long = "for", visible_alias = "timeout", value_name = "TIME", value_parser = wall_time)]
    timeout: Option<Duration>,
    /// Approximate memory limit for the search, such as 512MiB. The history itself may use the same amount, or 4GiB if
    /// that is more
    #[arg(long, value_name = "SIZE", value_parser = parse_size, default_value = "4GiB")]
    memory: usize,
    /// Write an HTML report that explains the verdict to this file. It shows a valid order of the operations, or a
    /// diagram of why an object has no valid order
    #[arg(long, value_name = "FILE.html")]
    explain: Option<PathBuf>,
    /// Do not search for an explanation
    #[arg(long, conflicts_with = "explain")]
    no_explanation: bool,
    /// Overwrite an existing file
    #[arg(long)]
    pub force: bool,
    /// Print one JSON document instead of text
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum FormatArg {
    /// Jepsen's history.edn: maps in a vector, in a list, or one after another
    Edn,
    /// The log of early versions of Jepsen: INFO  jepsen.util - 3 :invoke :read nil
    Log,
    /// Jepsen's history.txt: 3 :invoke :read nil
    Txt,
    /// The text format of Plume and PolySI: w(KEY,VALUE,SESSION,TRANSACTION)
    Plume,
    /// One EDN map per line
    Maps,
    /// One JSON object per line, or an array of them
    Jsonl,
    /// A table whose header names the fields: process,type,f,value
    Csv,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum PromiseArg {
    /// No message is delivered twice
    ExactlyOnce,
    /// Messages are delivered in the order of their enqueues
    Ordered,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum OrderArg {
    /// Use the order of the lines in the file
    Lines,
    /// Sort by the field "index"
    Index,
    /// Sort by the field "time"; two operations overlap if one ends at the time when the other begins
    Times,
}

impl From<OrderArg> for Order {
    fn from(arg: OrderArg) -> Self {
        match arg {
            OrderArg::Lines => Self::Lines,
            OrderArg::Index => Self::Index,
            OrderArg::Times => Self::Times,
        }
    }
}

impl From<FormatArg> for Format {
    fn from(arg: FormatArg) -> Self {
        match arg {
            FormatArg::Edn => Self::Edn,
            FormatArg::Log => Self::Log,
            FormatArg::Txt => Self::Text,
            FormatArg::Plume => Self::Plume,
            FormatArg::Maps => Self::Maps,
            FormatArg::Jsonl => Self::Jsonl,
            FormatArg::Csv => Self::Csv,
        }
    }
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum FailMeaningArg {
    /// The operation did not happen
    NotHappened,
    /// A failed compare-and-set (cas) found an unexpected value; any other failed operation may have happened
    Observed,
    /// The operation may have happened, as after a timeout
    Unknown,
}

impl From<FailMeaningArg> for FailMeaning {
    fn from(arg: FailMeaningArg) -> Self {
        match arg {
            FailMeaningArg::NotHappened => Self::NotHappened,
            FailMeaningArg::Observed => Self::Observed,
            FailMeaningArg::Unknown => Self::Unknown,
        }
    }
}

/// A value, or a key with its value.
fn parse_initial(text: &str) -> Result<(Option<Value>, Value), String> {
    let with_key = |(at, _)| Some((history::value(&text[..at]).ok(), history::value(&text[at + 1..]).ok()?));
    let whole = || history::value(text).map(|value| (None, value)).map_err(|error| error.message);
    text.match_indices('=').filter_map(with_key).find(|(key, _)| key.is_some()).map_or_else(whole, Ok)
}

fn read_table(path: &Path) -> Result<Table, CliError> {
    let text = std::fs::read_to_string(path).map_err(|error| unreadable_error(path, &error, &[".json"]))?;
    Table::parse(&text).map_err(|error| CliError::input(format!("{}: {error}", path.display())))
}

pub(crate) fn execute(args: &Args, console: &mut Console) -> Result<Exit, CliError> {
    let source = if args.is_stdin() { "stdin".to_owned() } else { args.file.display().to_string() };
    args.check()?;
    let mut judge = Judge::new(args, &source, args.load(&source)?, console);
    let exit = match judge.read.recording.model {
        None => judge.nothing_happened(),
        Some(model @ (HistoryModel::Lists | HistoryModel::Registers)) => judge.transactions(model),
        Some(HistoryModel::Workload(workload)) => {
            args.check_level(&source, None).and_then(|()| judge.workload(workload))
        }
        Some(HistoryModel::Objects(kind)) => args.check_level(&source, Some(kind)).and_then(|()| judge.objects(kind)),
    };
    // Freeing a large history takes time, so it happens in the background.
    let read = judge.read;
    std::thread::spawn(move || drop(read));
    exit
}

impl Args {
    fn is_stdin(&self) -> bool {
        self.file == Path::new("-")
    }

    fn options(&self) -> Result<Options, CliError> {
        let mut options = Options::default();
        options.failed = self.failed.map(FailMeaning::from);
        options.order = self.order.map(Order::from);
        options.model = self.model;
        options.question = self.level;
        options.table = self.operations.as_deref().map(read_table).transpose()?;
        options.initial = self.initial.clone();
        options.has_plain_values = self.plain_values;
        options.has_exact_types = self.exact_types;
        options.nil_is_unknown = self.nil_is_unknown;
        options.promises = Promises {
            exactly_once: self.promise.contains(&PromiseArg::ExactlyOnce),
            ordered: self.promise.contains(&PromiseArg::Ordered),
            lease: self.lease.map(|time| Span(u64::try_from(time.as_nanos()).unwrap_or(u64::MAX))),
        };
        Ok(options)
    }

    /// Checks that an object of this kind, or a workload, can show the level that is asked for.
    fn check_level(&self, source: &str, kind: Option<ObjectModel>) -> Result<(), CliError> {
        let can_be_asked = match self.level {
            None => true,
            Some(Question::Linearizable) => kind.is_some(),
            Some(Question::Keeps(_) | Question::Strongest) => kind == Some(ObjectModel::Register),
            Some(Question::Has(_)) => false,
        };
        let possible = match kind {
            _ if can_be_asked => return Ok(()),
            Some(ObjectModel::Register) => "registers can be causal, sequential or linearizable",
            Some(_) => "this object can only be linearizable",
            None => "this workload has no consistency levels",
        };
        Err(CliError::input(format!("--level: {source} cannot be checked at this level: {possible}")))
    }

    /// Checks before the history is read that the diagram can be written.
    fn check(&self) -> Result<(), CliError> {
        let Some(path) = &self.explain else { return Ok(()) };
        let folder = parent_directory(path);
        if !folder.is_dir() {
            return Err(CliError::input(format!("--explain: directory {} does not exist", folder.display())));
        }
        if is_same_file(path, &self.file) {
            return Err(CliError::input("--explain: this is the history itself; choose another file"));
        }
        check_overwrite(path, "--explain", self.force)
    }
}
