//! The properties that judge what clients saw.

use std::collections::BTreeMap;

use seedstorm_base::json;
use seedstorm_base::time::Time;
use seedstorm_history::HistoryOp;
use seedstorm_history::checker::{HistoryModel, ObjectModel, Promises, Table, Workload};
use seedstorm_history::operations::{Answer, History};
use seedstorm_history::recording::{Options, Question};
use seedstorm_kernel::runner::give_up;
use seedstorm_kernel::scenario::ScenarioError;
use seedstorm_kv::kv::{Op, Reply, check};
use seedstorm_kv::replicated::check::Rejected;
use seedstorm_model::conflict::{Conflict, Reason, Step};
use seedstorm_model::process::{ClusterLayout, Process};
use seedstorm_model::property::{Evaluation, Evidence, Property, Report};
use seedstorm_model::protocol::ParamError;

use crate::call::{Call, history_op};
use crate::checker::Checker;
use crate::checker_command::Confinement;
use crate::judge::{Judge, excerpt, unanswered_finals};
use crate::object_checks::{self, ObjectPromise};
use crate::params::{Object, Params, Promise};
use crate::transaction_checks::{IsolationPromise, check_commits};
use crate::{access, conflict};

/// How the history of a scenario is judged.
#[derive(Clone, Debug, Default)]
pub struct Judgement {
    has_own_operations: bool,
    lacks_clients: bool,
    model: Option<Judge>,
    /// Whether the model is one of registers, which calls the store's `get` and `put` `read` and `write`. It then
    /// replaces [`Linearizable`], because it may allow more.
    has_register_model: bool,
    checker: Option<Checker>,
    /// Whether a read returns a value if any server has it. [`Durable`] then replaces [`Linearizable`].
    reads_any_server: bool,
    /// Whether such a read has asked every server. A driver may not let it.
    reads_every_server: bool,
    /// What a database promises, if clients run transactions.
    pub(crate) isolation: Option<IsolationPromise>,
    /// What a queue, a lock or a counter promises, if clients share one.
    pub(crate) object: Option<ObjectPromise>,
}

/// The configuration of a protocol whose clients have [`Requests`](crate::Requests).
pub trait Judged {
    /// How its history is judged.
    fn judgement(&self) -> &Judgement;
}

impl Judgement {
    /// Checks the settings under `workload`, for an engine that may be able to run a checker in a simulated machine.
    ///
    /// # Errors
    /// A setting is invalid.
    pub fn with_confinement(params: &Params, confinement: Option<Confinement>) -> Result<Self, ParamError> {
        if params.confine_checker && confinement.is_none() {
            let message = "this program was built without the feature \"programs\", so it cannot simulate a machine";
            return Err(ParamError::new("confine_checker", message));
        }
        let confinement = confinement.filter(|_| params.confine_checker);
        let has_own_operations = !params.operations.is_empty();
        if has_own_operations && params.operations.values().all(|definition| definition.weight == 0) {
            return Err(ParamError::new(
                "operations",
                "all operations have the weight 0, so clients would send no requests",
            ));
        }
        let checker = params.checker.as_deref().map(|command| Checker::new(command, confinement)).transpose();
        let checker = checker.map_err(|why| ParamError::new("checker", why))?;
        let object = ObjectPromise::of(params)?;
        let model = model_of(params)?;
        if has_own_operations && model.is_none() && checker.is_none() {
            let message =
                "nothing would check these operations: name a \"model\" or a \"checker\", or say what each \"does\"";
            return Err(ParamError::new("operations", message));
        }
        let has_register_model = HistoryModel::all().any(|(name, functions)| {
            Some(name) == params.model.as_deref() && functions.contains(&"read") && functions.contains(&"write")
        });
        let isolation = isolation_of(params)?;
        Ok(Self { has_own_operations, model, has_register_model, checker, isolation, object, ..Self::default() })
    }

    /// For a scenario without any node for clients, which has no history to check.
    #[must_use]
    pub fn without_clients() -> Self {
        Self { lacks_clients: true, ..Self::default() }
    }

    /// For clients whose reads return a value if any server has it.
    #[must_use]
    pub fn with_reads_of_any_server(self, reads_every_server: bool) -> Self {
        Self { reads_any_server: true, reads_every_server, ..self }
    }

    /// Whether the scenario has a table of operations.
    #[must_use]
    pub const fn has_own_operations(&self) -> bool {
        self.has_own_operations
    }

    pub(crate) fn has(&self, object: Object) -> bool {
        self.object.is_some_and(|promise| promise.object == object)
    }

    /// An operation under the name that the model has for it.
    fn model_op(&self, op: &Op, reply: Option<&Reply>) -> HistoryOp {
        let exported = history_op(op, reply);
        match op {
            _ if !self.has_register_model || op.carried().is_some() => exported,
            Op::Get(_) => HistoryOp { f: "read", ..exported },
            Op::Put(..) => HistoryOp { f: "write", ..exported },
            Op::Append(..) | Op::Cas { .. } => exported,
        }
    }
}

fn isolation_of(params: &Params) -> Result<Option<IsolationPromise>, ParamError> {
    let Some(transactions) = &params.transactions else { return Ok(None) };
    let others = [
        ("operations", !params.operations.is_empty()),
        ("promise", !params.promise.is_empty()),
        ("model", params.model.is_some()),
    ];
    if let Some((field, _)) = others.into_iter().find(|(_, is_set)| *is_set) {
        return Err(ParamError::new(
            field,
            "\"transactions\" has a promise and operations of its own; remove this setting",
        ));
    }
    transactions.promise.parse().map(Some).map_err(|why| ParamError::new("transactions.promise", why))
}

fn table_of(params: &Params) -> Result<Option<Table>, ParamError> {
    let does = params.operations.iter().filter_map(|(name, definition)| Some((name, definition.does.as_ref()?)));
    let does: BTreeMap<&String, &String> = does.collect();
    match params.operations.keys().find(|name| !does.contains_key(name)) {
        _ if does.is_empty() => Ok(None),
        _ if params.model.is_some() => {
            Err(ParamError::new("model", "the operations have \"does\", which replaces a model; remove this setting"))
        }
        Some(name) => Err(ParamError::new(
            &format!("operations.{name}"),
            "add \"does\" to this operation, since other operations have it",
        )),
        None => Table::parse(&json::to_string(&does))
            .map(Some)
            .map_err(|error| ParamError::new(&format!("operations.{}.does", error.path), error.message)),
    }
}

fn model_of(params: &Params) -> Result<Option<Judge>, ParamError> {
    let mut options = Options::default();
    options.table = table_of(params)?;
    options.model = params.model.as_deref().map(str::parse).transpose().map_err(|why| ParamError::new("model", why))?;
    options.question =
        params.level.as_deref().map(str::parse).transpose().map_err(|why| ParamError::new("level", why))?;
    let Some(model) = options.model.or(options.table.as_ref().map(|_| HistoryModel::Objects(ObjectModel::Registers)))
    else {
        let stray = [("level", options.question.is_some()), ("initial", !params.initial.is_null())];
        let stray = stray.into_iter().find(|(_, is_set)| *is_set);
        return stray.map_or(Ok(None), |(field, _)| Err(ParamError::new(field, "this needs a \"model\"")));
    };
    let (exactly_once, ordered) = (params.promise.has(Promise::ExactlyOnce), params.promise.has(Promise::Ordered));
    options.promises = Promises { exactly_once, ordered, lease: params.lease };
    let field = if params.lease.is_some() { "lease" } else { "promise" };
    let model = options.promises.model_for(model).map_err(|why| ParamError::new(field, why))?;
    let fits = match options.question {
        None => true,
        Some(Question::Linearizable) => {
            matches!(model, HistoryModel::Objects(_) | HistoryModel::Workload(Workload::Eventual))
        }
        Some(Question::Keeps(_)) => model == HistoryModel::Objects(ObjectModel::Register),
        Some(Question::Has(_)) => matches!(model, HistoryModel::Lists | HistoryModel::Registers),
        Some(Question::Strongest) => false,
    };
    if !fits {
        let levels = "objects can be linearizable, registers also causal or sequential, and the other levels are for \
                      transactions";
        return Err(ParamError::new("level", format!("the model {model} does not support this level: {levels}")));
    }
    let known = HistoryModel::all().find(|(name, _)| Some(*name) == params.model.as_deref());
    if let Some((name, functions)) = known.filter(|(_, functions)| functions != &["txn"])
        && let Some(other) = params.operations.keys().find(|f| !functions.contains(&f.as_str()))
    {
        let message = format!("the model {name} has no such operation; it has {}", functions.join(", "));
        return Err(ParamError::new(&format!("operations.{other}"), message));
    }
    options.initial.push((None, (&params.initial).into()));
    Ok(Some(Judge::new(options, &[])))
}

/// The model or the checker of a scenario accepts the history of its clients.
#[derive(Clone, Debug)]
pub struct ValidHistory {
    judgement: Judgement,
    notes: Vec<String>,
}

impl ValidHistory {
    fn judge(&mut self, now: Time, history: &History<Op, Reply>) -> (Time, Evaluation) {
        let Judgement { model, checker, .. } = &self.judgement;
        let mut verdict = (now, Evaluation::Skip);
        if history.count(Answer::Ok) == 0 {
            return verdict;
        }
        if let Some(model) = model {
            let events = history.events(&|op, reply| self.judgement.model_op(op, reply));
            let is_final = |op: &Op| Call::of(op).is_final;
            verdict = model.judge(now, (history, events), is_final, &mut self.notes).unwrap_or_else(|error| {
                let operation = history.in_line(error.line);
                let id = operation.map(|operation| operation.id.to_string()).unwrap_or_default();
                let advice = match operation.map(|operation| &operation.op) {
                    Some(Op::Append(..) | Op::Cas { .. }) => r#"; leave it out with "appends": 0 and "cas": 0"#,
                    _ => "",
                };
                let why = format!("the model cannot check {id}: {}{advice}", excerpt(&error.message));
                give_up(ScenarioError::new("workload", why))
            });
        }
        match checker.as_ref().filter(|_| !matches!(verdict.1, Evaluation::Broken(_))) {
            None => verdict,
            Some(checker) => match checker.judge(&history.events(&history_op)) {
                Ok((Evaluation::Held, _)) if matches!(verdict.1, Evaluation::Unknown) => verdict,
                Ok((evaluation, warning)) => {
                    self.notes.extend(warning);
                    (now, evaluation)
                }
                Err(why) => give_up(ScenarioError::new("workload.checker", why)),
            },
        }
    }
}

impl<P: Process<Op = Op, Reply = Reply, Config: Judged>> Property<P> for ValidHistory {
    const NAME: &'static str = "valid_history";
    const ABOUT: &'static str = "the scenario's model or checker accepts the history of client operations";

    fn applies(config: &P::Config) -> bool {
        config.judgement().model.is_some() || config.judgement().checker.is_some()
    }

    fn new(config: &P::Config, _: &ClusterLayout) -> Self {
        Self { judgement: config.judgement().clone(), notes: Vec::new() }
    }

    fn on_history(&mut self, now: Time, history: &History<Op, Reply>) -> (Time, Evaluation) {
        // The final reads of transactions are repeated until they succeed, or the run fails.
        let is_repeated = self.judgement.isolation.is_some() || self.judgement.object.is_some();
        let is_final = |op: &Op| !is_repeated && Call::own(op).is_some_and(|call| call.is_final);
        self.notes = Vec::from_iter(unanswered_finals(history, is_final));
        self.judge(now, history)
    }

    fn report(&self, report: &mut Report) {
        report.notes.extend(self.notes.clone());
    }
}

/// When the wrong result arrived, the evidence with its operation in words, and the conflict that explains it. That may
/// be a later operation than the one at which the checker gave up.
fn explain(history: &History<Op, Reply>, rejected: Rejected<check::StoreModel>) -> (Time, Evidence, Conflict) {
    let Rejected { place, at, possible, evidence } = rejected;
    let operation = &history.operations[place];
    let conflict = conflict::find(history, operation);
    let Step { id, access, ended, .. } = conflict.wrong.clone();
    let possible = if id == operation.id.to_string() { access::alternatives(&possible) } else { String::new() };
    let evidence = Evidence::new(&evidence.kind)
        .text("key", access.key)
        .text("operation", id)
        .text("asked", access.asked)
        .text("answered", access.answered)
        .text("possible values", possible);
    (ended.unwrap_or(at), evidence, conflict)
}

/// [`check::Linearizable`], as long as clients have the operations of the store, and no other model judges them.
#[derive(Clone, Debug)]
pub struct Linearizable;

impl<P: Process<Op = Op, Reply = Reply, Config: Judged>> Property<P> for Linearizable {
    const NAME: &'static str = <check::Linearizable as Property<P>>::NAME;
    const ABOUT: &'static str = <check::Linearizable as Property<P>>::ABOUT;

    fn applies(config: &P::Config) -> bool {
        let Judgement { has_own_operations, lacks_clients, has_register_model, reads_any_server, isolation, .. } =
            *config.judgement();
        !has_own_operations
            && !lacks_clients
            && !has_register_model
            && !reads_any_server
            && isolation.is_none()
            && config.judgement().object.is_none()
    }

    fn new(_: &P::Config, _: &ClusterLayout) -> Self {
        Self
    }

    fn on_history(&mut self, now: Time, history: &History<Op, Reply>) -> (Time, Evaluation) {
        if history.operations.iter().any(|operation| operation.op.carried().is_some()) {
            return (now, Evaluation::Skip);
        }
        let rejected = match check::Linearizable::check(history) {
            Ok(evaluation) => return (now, evaluation),
            Err(rejected) => rejected,
        };
        let (at, evidence, conflict) = explain(history, rejected);
        (at, conflict.add_to(evidence).into())
    }
}

/// No acknowledged write is lost. Each key is written once, and later read from all servers, so this is what
/// [`check::Linearizable`] finds in such a history. With transactions, the final reads must have each committed append.
/// A queue must deliver each acknowledged message.
#[derive(Clone, Debug)]
pub struct Durable {
    has_transactions: bool,
    has_queue: bool,
    reads_every_server: bool,
    notes: Vec<String>,
}

impl<P: Process<Op = Op, Reply = Reply, Config: Judged>> Property<P> for Durable {
    const NAME: &'static str = "durable";
    const ABOUT: &'static str = "after the faults, the store has each write or message that was acknowledged";

    fn applies(config: &P::Config) -> bool {
        let judgement = config.judgement();
        judgement.reads_any_server || judgement.isolation.is_some() || judgement.has(Object::Queue)
    }

    fn new(config: &P::Config, _: &ClusterLayout) -> Self {
        let Judgement { isolation, reads_every_server, .. } = *config.judgement();
        let has_queue = config.judgement().has(Object::Queue);
        Self { has_transactions: isolation.is_some(), has_queue, reads_every_server, notes: Vec::new() }
    }

    fn report(&self, report: &mut Report) {
        report.notes.extend(self.notes.clone());
    }

    fn on_history(&mut self, now: Time, history: &History<Op, Reply>) -> (Time, Evaluation) {
        if self.has_transactions {
            return check_commits(now, history);
        }
        if self.has_queue {
            return object_checks::check_drain(now, history, &mut self.notes);
        }
        if !history.operations.iter().any(|operation| operation.op.is_read() && operation.reply.is_some()) {
            return (now, Evaluation::Skip);
        }
        let rejected = match check::Linearizable::check(history) {
            Ok(evaluation) => return (now, evaluation),
            Err(rejected) => rejected,
        };
        let (at, found, mut conflict) = explain(history, rejected);
        let key = &conflict.wrong.access.key;
        let lost = if conflict.reason == Reason::Missing && !self.reads_every_server {
            format!("no read has found the acknowledged write of {key}")
        } else if conflict.reason == Reason::Missing {
            conflict.reason = Reason::MissingEverywhere;
            format!("the acknowledged write of {key} is on no node")
        } else {
            format!("a read of {key} did not return the value that was written")
        };
        let mut evidence = Evidence::new("an acknowledged write is lost").text("lost", lost);
        evidence.values.extend(found.values);
        (at, conflict.add_to(evidence).into())
    }
}
