//! What the operations of a history are about: its model, and the form that this model wants them in.

use std::collections::{BTreeMap, BTreeSet};

use super::{Concerns, Notes, Question};
use crate::checker::{FINAL_READ, HistoryModel, ObjectModel, Operation, Workload};
use crate::{ReadError, Value};

#[derive(Clone, Copy, Debug)]
pub(super) struct Subject {
    pub(super) model: HistoryModel,
    /// Whether its registers are accounts, which rarely are empty at first.
    pub(super) has_accounts: bool,
}

const REGISTERS: HistoryModel = HistoryModel::Objects(ObjectModel::Registers);

/// `finals` has the positions of the events that are marked as final.
pub(super) fn determine(
    operations: &mut Vec<Operation>,
    finals: &BTreeSet<u64>,
    notes: &mut Notes<'_>,
) -> Result<Subject, ReadError> {
    let options = notes.options;
    let given = options.model.or(options.table.as_ref().map(|_| REGISTERS));
    let mut model = given.map_or_else(|| detect(operations, !finals.is_empty(), notes), Ok)?;
    model = options.promises.model_for(model).map_err(|message| ReadError { line: 1, column: None, message })?;
    let is_linearizable = options.question == Some(Question::Linearizable);
    let has_accounts = model == HistoryModel::Workload(Workload::Bank) && reads_single_accounts(operations);
    match model {
        _ if has_accounts => {
            operations.iter_mut().try_for_each(transfer_as_steps)?;
            model = REGISTERS;
        }
        HistoryModel::Workload(Workload::Eventual) if is_linearizable => {
            operations.retain(|operation| &*operation.f != "leave");
            operations.iter_mut().for_each(as_one_step);
            model = REGISTERS;
        }
        HistoryModel::Workload(Workload::Eventual) if given.is_none() => {
            let text = "the history mixes counters and registers, so stale reads are accepted; --level linearizable \
                        is stricter";
            notes.remark("model", Concerns::Any, text);
        }
        HistoryModel::Workload(Workload::FinalCounter) => mark_final_reads(operations, finals),
        HistoryModel::Workload(Workload::Lock) if !options.has_plain_values => name_locks(operations, notes),
        HistoryModel::Objects(ObjectModel::Mutex) => {
            if !options.has_plain_values {
                name_locks(operations, notes);
            }
            let is_fenced = |anomalies: Vec<_>| !anomalies.is_empty();
            if given.is_none() && Workload::FencedLock.check(operations).is_ok_and(is_fenced) {
                model = HistoryModel::Workload(Workload::FencedLock);
            }
        }
        HistoryModel::Objects(ObjectModel::Register) => nil_reads(operations, notes),
        HistoryModel::Objects(kind @ (ObjectModel::Counter | ObjectModel::Set)) if given.is_none() => {
            let late = HistoryModel::Workload(if kind == ObjectModel::Set {
                Workload::SetFull
            } else {
                Workload::FinalCounter
            });
            notes.reading(&["--model", &late.to_string()], Concerns::Violation, |options| {
                (options.model, options.question) = (Some(late), None);
            });
        }
        _ => {}
    }
    Ok(Subject { model, has_accounts })
}

fn detect(operations: &[Operation], has_finals: bool, notes: &mut Notes<'_>) -> Result<HistoryModel, ReadError> {
    let question = notes.options.question;
    let happened = || operations.iter().filter(|operation| !operation.has_failed).cloned().collect::<Vec<_>>();
    let found = HistoryModel::of(operations)
        .or_else(|| Some(happened()).filter(|rest| !rest.is_empty()).and_then(|rest| HistoryModel::of(&rest)));
    let (workload, otherwise) = match found.ok_or_else(|| no_model_error(operations))? {
        // Transactions on registers are one large object, too.
        REGISTERS if question != Some(Question::Linearizable) => return Ok(HistoryModel::Registers),
        model if question.is_some() => return Ok(model),
        HistoryModel::Objects(kind @ ObjectModel::Counter) if has_finals => (Workload::FinalCounter, kind),
        HistoryModel::Objects(kind @ ObjectModel::Set) if has_finals => (Workload::SetFull, kind),
        HistoryModel::Objects(kind @ ObjectModel::Register) if only_reads_balances(operations) => {
            (Workload::Bank, kind)
        }
        model => return Ok(model),
    };
    let has_remove = operations.iter().any(|operation| &*operation.f == "remove");
    let otherwise = HistoryModel::Objects(otherwise);
    if has_remove {
        return Ok(otherwise);
    }
    notes.reading(&["--model", &otherwise.to_string()], Concerns::Any, |options| options.model = Some(otherwise));
    Ok(HistoryModel::Workload(workload))
}

/// The error of a history whose operations belong to no single model. It names the first operation that does not fit
/// those before it.
fn no_model_error(operations: &[Operation]) -> ReadError {
    let mut names: BTreeSet<&str> = BTreeSet::new();
    let objects_and_workloads = || HistoryModel::all().filter(|&(name, _)| name != "eventual" && name != "g-counter");
    let misfit = operations.iter().find(|operation| {
        names.insert(&operation.f)
            && !objects_and_workloads().any(|(_, functions)| names.iter().all(|f| functions.contains(f)))
    });
    let (line, misfit) = misfit.map_or((1, ""), |operation| (operation.line, &operation.f));
    names.remove(misfit);
    let others = names.into_iter().collect::<Vec<&str>>().join(", ");
    let others = if others.is_empty() { String::new() } else { format!(" together with {others}") };
    let models: Vec<String> = objects_and_workloads()
        .map(|(name, functions)| format!("{name} ({})", functions[..functions.len().min(4)].join(", ")))
        .collect();
    let message = format!(
        "no model has {misfit:?}{others}; --operations gives operations a meaning, and the models are {}",
        models.join(", ")
    );
    ReadError { line, column: None, message }
}

fn answers(operations: &[Operation]) -> impl Iterator<Item = &Operation> {
    operations.iter().filter(|operation| &*operation.f == "read" && operation.returned.is_some())
}

/// Whether all operations are reads, of maps of numbers.
fn only_reads_balances(operations: &[Operation]) -> bool {
    let is_balance = |(_, balance): &(Value, Value)| matches!(balance, Value::Int(_) | Value::Nil);
    let has_balances =
        |read: &Operation| matches!(&read.output, Value::Map(all) if !all.is_empty() && all.iter().all(is_balance));
    operations.iter().all(|operation| &*operation.f == "read")
        && answers(operations).next().is_some()
        && answers(operations).all(has_balances)
}

fn reads_single_accounts(operations: &[Operation]) -> bool {
    answers(operations).next().is_some()
        && answers(operations).all(|read| read.key.is_some() && read.output.number().is_some())
}

fn step(f: &str, key: &Value, value: Value) -> Value {
    Value::List(vec![Value::Keyword(f.into()), key.clone(), value])
}

/// Makes a read of an account, or a transfer to one or several accounts, a transaction.
fn transfer_as_steps(operation: &mut Operation) -> Result<(), ReadError> {
    if &*operation.f == "read" {
        as_one_step(operation);
        operation.key = None;
        return Ok(());
    }
    let input = &operation.input;
    let steps = || {
        let (amount, to) = (input.field("amount")?.number()?, input.field("to")?);
        let payees = if let Value::List(payees) = to { payees.as_slice() } else { std::slice::from_ref(to) };
        let paid =
            step("add", input.field("from")?, Value::Int(amount.checked_mul(-i64::try_from(payees.len()).ok()?)?));
        Some([paid].into_iter().chain(payees.iter().map(|payee| step("add", payee, Value::Int(amount)))).collect())
    };
    let message = || format!("transfer {input}: expected {{:from ACCOUNT, :to ACCOUNT, :amount NUMBER}}");
    let steps =
        Value::List(steps().ok_or_else(|| ReadError { line: operation.line, column: None, message: message() })?);
    operation.output = if operation.returned.is_some() { steps.clone() } else { Value::Nil };
    (operation.input, operation.key) = (steps, None);
    Ok(())
}

/// Makes an operation on a key a transaction with one step.
fn as_one_step(operation: &mut Operation) {
    let key = operation.key.clone().unwrap_or(Value::Nil);
    let of = |value: &Value| Value::List(vec![step(&operation.f, &key, value.clone())]);
    let result = if &*operation.f == "read" { &operation.output } else { &operation.input };
    (operation.input, operation.output) = (of(&operation.input), operation.returned.map_or(Value::Nil, |_| of(result)));
}

/// Final reads are those that are marked. Without marks, as in `history.txt`, they are the last operations of their
/// processes, if they began after all additions.
fn mark_final_reads(operations: &mut [Operation], finals: &BTreeSet<u64>) {
    let adds = operations.iter().filter(|operation| &*operation.f == "add");
    let end = adds.map(|add| add.returned.unwrap_or(add.invoked)).max();
    let last: BTreeMap<Value, u64> =
        operations.iter().map(|operation| (operation.process.clone(), operation.invoked)).collect();
    for read in operations.iter_mut().filter(|operation| &*operation.f == "read") {
        let is_marked = finals.contains(&read.invoked) || read.returned.is_some_and(|at| finals.contains(&at));
        if is_marked || finals.is_empty() && last[&read.process] == read.invoked && end < Some(read.invoked) {
            read.f = FINAL_READ.into();
        }
    }
}

/// Makes the name of a lock its key, if all operations have one in their value. A release without one is of the
/// lock that its process asked for last. The name of the process itself is none.
fn name_locks(operations: &mut [Operation], notes: &mut Notes<'_>) {
    let name = |operation: &Operation| match &operation.input {
        _ if operation.key.is_some() => None,
        map @ Value::Map(_) => ["lock", "key", "name"].into_iter().find_map(|field| map.field(field)).cloned(),
        other => Some(other.clone()).filter(|name| *name != Value::Nil),
    };
    let mut latest: BTreeMap<&Value, Option<Value>> = BTreeMap::new();
    let names = operations.iter().map(|operation| {
        let latest = latest.entry(&operation.process).or_default();
        *latest = name(operation).or_else(|| latest.take().filter(|_| &*operation.f == "release"));
        latest.clone()
    });
    let Some(names) = names.collect::<Option<Vec<Value>>>() else { return };
    let Some(other) = names.iter().find(|name| **name != names[0]) else { return };
    if operations.iter().zip(&names).all(|(operation, name)| super::types::is_same(&operation.process, name)) {
        let text =
            "the values name the clients, so there is one lock; if they are locks, write them in a field \"key\"";
        return notes.remark("keys", Concerns::Violation, text);
    }
    let [one, other] = [&names[0], other].map(Value::description);
    let text = format!("values such as {one} and {other} name locks; --plain-values takes all as one lock");
    notes.remark("keys", Concerns::Any, text);
    notes.reading(&["--plain-values"], Concerns::Any, |options| options.has_plain_values = true);
    for (operation, name) in operations.iter_mut().zip(names) {
        if operation.output == operation.input {
            operation.output = Value::Nil;
        }
        (operation.key, operation.input) = (Some(name), Value::Nil);
    }
}

/// Leaves out the reads that return nil, or tells of the first that may be meant as unknown.
fn nil_reads(operations: &mut [Operation], notes: &mut Notes<'_>) {
    let is_nil = |operation: &Operation| {
        &*operation.f == "read" && operation.returned.is_some() && operation.output == Value::Nil
    };
    if notes.options.nil_is_unknown {
        operations.iter_mut().filter(|operation| is_nil(operation)).for_each(|read| read.returned = None);
        return;
    }
    let mut filled: BTreeMap<&Option<Value>, u64> = BTreeMap::new();
    for operation in operations.iter().filter(|operation| !is_nil(operation) && !operation.is_refused) {
        let at = filled.entry(&operation.key).or_insert(u64::MAX);
        *at = operation.returned.map_or(*at, |returned| returned.min(*at));
    }
    let is_late = |read: &&Operation| is_nil(read) && filled.get(&read.key).is_some_and(|&at| at < read.invoked);
    if let Some(read) = operations.iter().find(is_late) {
        let line = read.end.unwrap_or(read.line);
        let text = format!(
            "the read in line {line} counts as finding nothing; for Knossos, nil means \"not known\" (--nil-is-unknown)"
        );
        notes.remark("nil", Concerns::Violation, text);
        notes.reading(&["--nil-is-unknown"], Concerns::Violation, |options| options.nil_is_unknown = true);
    }
}
