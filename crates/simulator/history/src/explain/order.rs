//! Explains why a history is linearizable: by an order in which all answers are right.

use super::{Describe, Step};
use crate::checker::{Begin, Initial, ObjectModel, Operation, partition_by_key, with_model};
use crate::linearizability::{Limits, Model, Verdict, find_order};
use crate::{ReadError, Value};

/// The order in which the operations on one key may have taken effect.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct KeyOrder {
    /// The key, if there are keys.
    pub key: Option<Value>,
    /// The operations. It has those with an unknown outcome only if others need them. Only the first 5,000 of all
    /// keys have their state.
    pub steps: Vec<Step>,
}

impl KeyOrder {
    /// An order of transactions, which has no states.
    #[must_use]
    pub fn of_transactions(places: &[usize]) -> Self {
        Self { key: None, steps: places.iter().map(|&place| Step { place, state: String::new() }).collect() }
    }
}

/// Maximum length of the text of a state, and maximum number of steps that have one. States that grow would otherwise
/// take quadratic time and memory.
const MAX_STATE_BYTES: usize = 400;
const MAX_STATES: usize = 5_000;

/// Finds an order for each key. Returns `None` if there is none, or if a limit is reached.
///
/// # Errors
/// If the model does not have one of the operations.
pub fn orders(
    initial: &Initial,
    kind: ObjectModel,
    operations: &[Operation],
    limits: Limits<'_>,
) -> Result<Option<Vec<KeyOrder>>, ReadError> {
    with_model!(kind, M => orders_of::<M>(initial, operations, limits))
}

fn orders_of<M: Begin + Describe>(
    initial: &Initial,
    operations: &[Operation],
    limits: Limits<'_>,
) -> Result<Option<Vec<KeyOrder>>, ReadError> {
    let (mut orders, mut described) = (Vec::new(), 0);
    for part in partition_by_key::<M>(operations)? {
        let model = M::begin(initial, part.key.as_ref())?;
        let (Verdict::Linearizable, order, _) = find_order(&model, &part.calls, limits) else { return Ok(None) };
        let (mut state, mut steps) = (model.initial(), Vec::new());
        for call in order {
            let (op, mut text) = (&part.calls[call].op, String::new());
            if described < MAX_STATES {
                described += 1;
                state = model.step(&state, op).unwrap_or(state);
                text = end_of(model.state_beside(op, &state));
            }
            steps.push(Step { place: part.places[call], state: text });
        }
        orders.push(KeyOrder { key: part.key.clone(), steps });
    }
    Ok(Some(orders))
}

fn end_of(text: String) -> String {
    match (text.len().saturating_sub(MAX_STATE_BYTES)..).find(|&at| text.is_char_boundary(at)) {
        Some(cut @ 1..) => format!("…{}", &text[cut..]),
        _ => text,
    }
}
