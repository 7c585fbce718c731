//! Checks that the options fit the workload, and says which would.

use seedstorm_base::json;
use seedstorm_base::suggest::unknown_name;
use seedstorm_base::time::Span;
use seedstorm_cli::options::client::WorkloadName;
use seedstorm_cli::terminal::error::CliError;
use seedstorm_operations::{IsolationPromise, Object, Promise, Promises};

use super::args::Args;
use super::workload::Workload;

impl Args {
    fn workload_name(&self) -> WorkloadName {
        self.workload.unwrap_or(if self.sql.is_some() { WorkloadName::Transactions } else { WorkloadName::KeyValue })
    }

    fn object(&self) -> Option<Object> {
        match self.workload_name() {
            WorkloadName::Queue => Some(Object::Queue),
            WorkloadName::Lock => Some(Object::Lock),
            WorkloadName::Counter => Some(Object::Counter),
            WorkloadName::KeyValue | WorkloadName::Transactions => None,
        }
    }

    fn level(&self) -> &str {
        self.promise.first().or(self.isolation.as_ref()).map_or("serializable", String::as_str)
    }

    fn has_promise(&self, promise: Promise) -> bool {
        self.promise.iter().any(|name| name == promise.name())
    }

    pub(super) fn workload(&self) -> Workload<'_> {
        if let Some(object) = self.object() {
            return Workload::Object { object, promises: &self.promise, lease: self.lease };
        }
        if self.workload_name() == WorkloadName::Transactions {
            return Workload::ListAppend(self.level());
        }
        let (has_cas, has_append) = (self.cas.is_some(), self.append.is_some());
        Workload::KeyValue { checks_reads: !self.has_promise(Promise::Durable), has_cas, has_append }
    }

    pub(super) fn check_workload(&self) -> Result<(), CliError> {
        let (workload, name) = (self.workload_name(), self.workload_name().name());
        let refuse = |option: &str, why: &str| Err(CliError::input(format!("{option}: {why}")));
        self.database()?;
        if self.sql.is_some() && workload != WorkloadName::Transactions {
            return refuse("--workload", &format!("--sql runs only transactions; for `{name}`, use --client instead"));
        }
        if workload != WorkloadName::KeyValue && self.client.is_none() && self.sql.is_none() {
            let why = format!(
                "`{name}` needs your own program, as in --client 'python3 client.py'; `seedstorm new client \
                 --workload {name}` prints one"
            );
            return refuse("--workload", &why);
        }
        if self.lease.is_some() && workload != WorkloadName::Lock {
            return refuse("--lease", "only a lock has a lease; use --workload lock, or remove this option");
        }
        if self.lease == Some(Span::ZERO) {
            return refuse("--lease", "the time must be longer than zero");
        }
        self.check_promises().or_else(|why| refuse("--promise", &why))?;
        for (option, request) in [("--cas", &self.cas), ("--append", &self.append), ("--local-get", &self.local_get)] {
            if request.is_some() && workload != WorkloadName::KeyValue {
                return refuse(option, &format!("only keys have this operation; remove it, or --workload {name}"));
            }
            if request.is_some() && option != "--local-get" && self.has_promise(Promise::Durable) {
                return refuse(option, "--promise durable writes each key only once; remove one of these options");
            }
        }
        Ok(())
    }

    fn check_promises(&self) -> Result<(), String> {
        if self.workload_name() == WorkloadName::Transactions {
            if self.promise.len() > 1 {
                return Err("transactions have one isolation level; name only one".to_owned());
            }
            let level = self.level().parse::<IsolationPromise>();
            return level.map(drop).map_err(|why| format!("{why}; committed transactions must survive at every level"));
        }
        let promises = self.promise.iter().map(|name| self.promise_named(name)).collect::<Result<_, _>>()?;
        Promises(promises).check(self.object())
    }

    fn promise_named(&self, name: &str) -> Result<Promise, String> {
        let (fitting, fits) = (Object::promises_of(self.object()), Object::describe_promises(self.object()));
        match json::from_value::<Promise>(&name.into()) {
            Ok(promise) if fitting.contains(&promise) => Ok(promise),
            Ok(Promise::ExactlyOnce | Promise::Ordered) => Err(format!("`{name}` needs --workload queue; {fits}")),
            Ok(Promise::Fenced) => Err(format!("`{name}` needs --workload lock; {fits}")),
            Ok(Promise::Linearizable | Promise::Durable) => Err(format!("`{name}` is for keys and counters; {fits}")),
            Err(_) if name.parse::<IsolationPromise>().is_ok() => {
                Err(format!("an isolation level needs --sql or --workload transactions; {fits}"))
            }
            Err(_) => {
                Err(unknown_name(&format!("there is no promise {name:?}"), name, fitting.iter().map(|it| it.name())))
            }
        }
    }
}
