//! Evaluates the expressions in a string of a workflow.
//!
//! A secret is a placeholder throughout, so that no result contains its value. Only comparisons look at that value.

use std::cmp::Ordering::{self, Equal, Greater, Less};

use seedstorm_application::secrets::has_placeholder;
use serde_json::Value;

use super::parser::{Expression, Function, Operator, parse, split_at_end};
use super::value::{child, children, compare, is_true, size, text};
use crate::report::Report;

/// What the expressions of one string need.
pub(super) struct Evaluator<'a> {
    /// Returns the value at a path in a context.
    pub(super) lookup: &'a dyn Fn(&str, &[String]) -> Value,
    /// Adds a note about the string.
    pub(super) warn: &'a dyn Fn(&str),
    /// Knows the secrets, and limits the size of values.
    pub(super) report: &'a Report,
}

impl Evaluator<'_> {
    /// Replaces each `${{ }}`. If the template is a single expression, the result keeps its type.
    pub(super) fn expand(&self, mut template: &str) -> Result<Value, String> {
        let mut parts: Vec<Value> = Vec::new();
        while let Some((before, after)) = template.split_once("${{") {
            let (source, rest) = split_at_end(after)?;
            let value = parse(source).and_then(|expression| self.evaluate(&expression));
            parts.extend((!before.is_empty()).then(|| before.into()));
            parts.push(value.map_err(|why| format!("in ${{{{ {:.80} }}}}: {why}", source.trim()))?);
            template = rest;
        }
        parts.extend((!template.is_empty()).then(|| template.into()));
        Ok(if parts.len() == 1 { parts.remove(0) } else { parts.iter().map(text).collect::<String>().into() })
    }

    fn evaluate(&self, expression: &Expression) -> Result<Value, String> {
        let value = match expression {
            Expression::Literal(value) => value.clone(),
            Expression::Context(name) => (self.lookup)(name, &[]),
            Expression::Path(start, keys) => self.path(start, keys)?,
            Expression::Not(operand) => (!is_true(&self.evaluate(operand)?)).into(),
            Expression::Chain(first, others) => {
                others.iter().try_fold(self.evaluate(first)?, |left, (it, right)| self.apply(*it, left, right))?
            }
            Expression::Call(function, arguments) => self.call(*function, arguments)?,
        };
        self.report.expansion.charge(size(&value))?;
        Ok(value)
    }

    /// `&&` and `||` return one of their operands, and evaluate the right one only if they need it.
    fn apply(&self, operator: Operator, left: Value, right: &Expression) -> Result<Value, String> {
        let order = || self.evaluate(right).map(|right| self.compare(&left, &right));
        let holds = match operator {
            Operator::Or => return if is_true(&left) { Ok(left) } else { self.evaluate(right) },
            Operator::And => return if is_true(&left) { self.evaluate(right) } else { Ok(left) },
            Operator::Equal => order()? == Some(Equal),
            Operator::NotEqual => order()? != Some(Equal),
            Operator::Less => order()? == Some(Less),
            Operator::LessOrEqual => order()?.is_some_and(Ordering::is_le),
            Operator::Greater => order()? == Some(Greater),
            Operator::GreaterOrEqual => order()?.is_some_and(Ordering::is_ge),
        };
        Ok(holds.into())
    }

    fn revealed(&self, value: &Value) -> Value {
        value.as_str().map_or_else(|| value.clone(), |text| self.report.secrets.reveal(text).into())
    }

    fn compare(&self, left: &Value, right: &Value) -> Option<Ordering> {
        compare(&self.revealed(left), &self.revealed(right))
    }

    /// A missing property is null. After a `*`, the result is an array of the properties that exist.
    fn path(&self, start: &Expression, keys: &[Option<Expression>]) -> Result<Value, String> {
        let name_of = |key: &Expression| self.evaluate(key).map(|value| text(&value));
        let mut keys = keys.iter().map(|key| key.as_ref().map(name_of).transpose()).collect::<Result<Vec<_>, _>>()?;
        let start = if let Expression::Context(context) = start {
            let path: Vec<String> = keys.iter().map_while(Clone::clone).collect();
            keys.drain(..path.len());
            (self.lookup)(context, &path)
        } else {
            self.evaluate(start)?
        };
        self.report.expansion.charge(size(&start))?;
        let mut found = vec![&start];
        for key in &keys {
            found = match key {
                Some(key) => found.into_iter().filter_map(|value| child(value, key)).collect(),
                None => found.into_iter().flat_map(children).collect(),
            };
        }
        let mut found = found.into_iter().cloned();
        Ok(if keys.contains(&None) { found.collect() } else { found.next().unwrap_or_default() })
    }

    /// The parser has checked the number of arguments.
    fn call(&self, function: Function, arguments: &[Expression]) -> Result<Value, String> {
        let argument = |index: usize| self.evaluate(&arguments[index]);
        let folded = |value: Value| text(&self.revealed(&value)).to_uppercase();
        Ok(match function {
            Function::Case => self.case(arguments)?,
            Function::Contains => match (argument(0)?, argument(1)?) {
                (Value::Array(items), wanted) => {
                    self.report.expansion.charge(items.len().saturating_mul(size(&wanted)))?;
                    items.iter().any(|item| self.compare(item, &wanted) == Some(Equal)).into()
                }
                (whole, part) => folded(whole).contains(&folded(part)).into(),
            },
            Function::StartsWith => folded(argument(0)?).starts_with(&folded(argument(1)?)).into(),
            Function::EndsWith => folded(argument(0)?).ends_with(&folded(argument(1)?)).into(),
            Function::Format => self.format(&text(&argument(0)?), &arguments[1..])?.into(),
            Function::Join => match argument(0)? {
                Value::Array(items) => {
                    let separator = if arguments.len() > 1 { text(&argument(1)?) } else { ",".to_owned() };
                    self.report.expansion.charge(items.len().saturating_mul(separator.len()))?;
                    items.iter().map(text).collect::<Vec<_>>().join(&separator).into()
                }
                other => text(&other).into(),
            },
            Function::ToJson => match argument(0)? {
                number @ Value::Number(_) => text(&number).into(),
                other => format!("{other:#}").into(),
            },
            Function::FromJson => self.parse_json(&text(&argument(0)?))?,
            Function::HashFiles => {
                (self.warn)("hashFiles is not computed, so it is empty; -e can replace the variable");
                "".into()
            }
            Function::Status(result) => result.into(),
        })
    }

    /// `case(condition, value, …, default)` returns the value after the first condition that holds.
    fn case(&self, mut arguments: &[Expression]) -> Result<Value, String> {
        while let [condition, value, rest @ ..] = arguments {
            if is_true(&self.evaluate(condition)?) {
                return self.evaluate(value);
            }
            arguments = rest;
        }
        self.evaluate(arguments.first().ok_or("expected a default as the last argument of case")?)
    }

    /// Replaces `{0}` with the first argument, and so on. `{{` and `}}` stand for single braces.
    fn format(&self, mut pattern: &str, arguments: &[Expression]) -> Result<String, String> {
        let mut output = String::new();
        while let Some(at) = pattern.find(['{', '}']) {
            let (before, rest) = pattern.split_at(at);
            output += before;
            if rest.starts_with("{{") || rest.starts_with("}}") {
                output += &rest[..1];
                pattern = &rest[2..];
                continue;
            }
            let (index, after) = rest.strip_prefix('{').and_then(|it| it.split_once('}')).unwrap_or_default();
            let argument = index.parse().ok().and_then(|index: usize| arguments.get(index));
            let argument = argument.ok_or("expected an argument for each {N} of format; write {{ or }} for a brace")?;
            output += &text(&self.evaluate(argument)?);
            pattern = after;
        }
        Ok(output + pattern)
    }

    fn parse_json(&self, json: &str) -> Result<Value, String> {
        if has_placeholder(json) {
            return Err("the parts of a secret would be stored; export the result, and pass it with -e".to_owned());
        }
        // GitHub refuses an empty string. Here it is usually the output of another job, which has its own note.
        if json.trim().is_empty() {
            return Ok(Value::Null);
        }
        self.report.expansion.charge(json.len().saturating_mul(size_of::<Value>()))?;
        serde_json::from_str(json).map_err(|error| format!("expected JSON as the argument of fromJSON: {error}"))
    }
}
