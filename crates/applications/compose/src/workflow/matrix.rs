//! Expands the `matrix` of a job into its combinations, and chooses one.

use std::cmp::Ordering;

use serde_json::{Map, Value};

use super::value::{child, children, compare, text};
use crate::field::Field;

/// How many combinations of the axes are considered. GitHub allows 256 after `exclude`.
const MOST_COMBINATIONS: usize = 1024;

/// A variable of the matrix, with at least one value.
struct Axis<'a> {
    name: &'a str,
    values: &'a [Value],
}

/// Whether a value has everything that a pattern has. It may have more, also in nested objects.
fn is_match(pattern: &Value, value: &Value) -> bool {
    let has = |key: &str, part: &Value| child(value, key).is_some_and(|own| is_match(part, own));
    match pattern {
        Value::Object(fields) => fields.iter().all(|(name, part)| has(name, part)),
        Value::Array(items) => items.iter().enumerate().all(|(index, part)| has(&index.to_string(), part)),
        _ => compare(pattern, value) == Some(Ordering::Equal) || text(pattern) == text(value),
    }
}

/// The combination of the axes with this number. The last axis varies fastest.
fn numbered(axes: &[Axis], mut number: usize) -> Value {
    let mut combination = Map::new();
    for Axis { name, values } in axes.iter().rev() {
        combination.insert((*name).to_owned(), values[number % values.len()].clone());
        number /= values.len();
    }
    combination.into()
}

fn count(axes: &[Axis]) -> usize {
    let product = axes.iter().map(|axis| axis.values.len()).reduce(usize::saturating_mul);
    product.unwrap_or(0).min(MOST_COMBINATIONS)
}

/// All combinations, in GitHub's order.
///
/// An entry of `include` extends each combination of the axes whose original values it would not change. It may
/// overwrite what an earlier entry has added. If it extends none, it becomes a combination of its own.
fn combinations(axes: &[Axis], exclude: &Value, include: &Value) -> Vec<Value> {
    let mut all: Vec<Value> = (0..count(axes)).map(|number| numbered(axes, number)).collect();
    all.retain(|combination| !children(exclude).iter().any(|pattern| is_match(pattern, combination)));
    let mut further = Vec::new();
    for entry in children(include).into_iter().filter_map(Value::as_object) {
        let is_axis = |name: &str| axes.iter().any(|axis| axis.name.eq_ignore_ascii_case(name));
        let (original, added): (Map<_, _>, Map<_, _>) = entry.clone().into_iter().partition(|(name, _)| is_axis(name));
        let (original, mut is_used) = (Value::from(original), false);
        for combination in all.iter_mut().filter(|it| is_match(&original, it)).filter_map(Value::as_object_mut) {
            combination.extend(added.clone());
            is_used = true;
        }
        if !is_used {
            further.push(entry.clone().into());
        }
    }
    all.extend(further);
    all
}

/// The first combination that has the values which the user has chosen. `field` is a matrix without expressions.
pub(super) fn choose(field: &Field, chosen: &Value) -> Option<Value> {
    let matrix = field.node.to_json(&field.key).map_err(|error| field.report.error(error)).ok()?;
    let mut entries = field.entries();
    entries.retain(|(name, _)| !["include", "exclude"].contains(name));
    entries.sort_by_key(|(_, axis)| (axis.node.line, axis.node.column));
    let mut axes = Vec::new();
    for (name, _) in entries {
        axes.extend(matrix[name].as_array().filter(|it| !it.is_empty()).map(|values| Axis { name, values }));
    }
    field
        .report
        .expansion
        .charge(count(&axes).saturating_mul(matrix.to_string().len()))
        .map_err(|why| field.fail(&why))
        .ok()?;
    let is_chosen = |combination: &Value| chosen.is_null() || is_match(chosen, combination);
    combinations(&axes, &matrix["exclude"], &matrix["include"]).into_iter().find(is_chosen).or_else(|| {
        // The user may try a version that the workflow does not list.
        for axis in &mut axes {
            if let Some(value) = child(chosen, axis.name).filter(|value| !value.is_object()) {
                axis.values = std::slice::from_ref(value);
            }
        }
        combinations(&axes, &Value::Null, &matrix["include"]).into_iter().next()
    })
}
