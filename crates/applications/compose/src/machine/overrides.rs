//! Adds the `x-seedstorm` of a service to its settings.
//!
//! These values stay JSON until a seed is known, because they may be randomized or name files to include.

use seedstorm_application::settings::{BindMount, TEMPLATES};
use serde_json::{Value, json};

use super::Machine;
use crate::settings::{COMMON_KEYS, Setting};
use crate::translation::as_list;

impl Machine<'_> {
    pub(super) fn add_overrides(&mut self) {
        for (name, Setting { value, key }) in self.own {
            let mut value = value.clone();
            match (name.as_str(), &mut value) {
                ("templates", Value::String(source)) => {
                    let bind = BindMount { source: source.clone(), target: TEMPLATES.to_owned(), read_only: true };
                    self.set_from(key, |settings| settings.mounts.push(bind));
                    continue;
                }
                ("templates", _) => {
                    self.out.fail(key, "expected the path of a directory");
                    continue;
                }
                ("test", Value::Bool(is_test)) => value = is_test.then_some("once").into(),
                ("tests", Value::Array(tests)) => tests.iter_mut().for_each(normalise_test),
                ("test" | "tests" | "job" | "driver", _) => {}
                (name, _) if COMMON_KEYS.contains(&name) => as_list(name, &mut value),
                _ => continue,
            }
            self.out.add_settings(self.name, [(name.clone(), value)].into_iter().collect(), key, true);
        }
    }
}

/// A command as one string, from a string or a list of words.
pub(super) fn command_text(command: &Value) -> Option<String> {
    if let Value::String(text) = command {
        return Some(text.clone());
    }
    let word = |value: &Value| match value {
        Value::String(word) => Some(word.clone()),
        Value::Number(_) | Value::Bool(_) => Some(value.to_string()),
        _ => None,
    };
    let words: Vec<String> = command.as_array()?.iter().map(word).collect::<Option<_>>()?;
    shlex::try_join(words.iter().map(String::as_str)).ok()
}

/// A test may be only its command, and its command may be a list of words.
fn normalise_test(test: &mut Value) {
    if !test.is_object() {
        *test = json!({ "command": test });
    }
    if let Some(text) = command_text(&test["command"]) {
        test["command"] = text.into();
    }
}
