//! Writes to the output, creating missing containers and turning occupied slots into lists.

use serde_json::{Map, Value};

use crate::{
    error::TransformError,
    limits::{Budget, INDEX_MAX},
    path::PathSegment,
};

/// Writes `value` at a path; a path through a value of another kind writes nothing.
pub(super) fn write(
    output: &mut Value,
    steps: &[PathSegment],
    value: Value,
    budget: &mut Budget,
) -> Result<(), TransformError> {
    let mut slot = output;
    for step in steps {
        budget.step(0)?;
        if slot.is_null() {
            *slot = match step {
                PathSegment::Key(_) => Value::Object(Map::new()),
                PathSegment::Index(_) | PathSegment::Append => Value::Array(Vec::new()),
            };
        }
        slot = match (step, slot) {
            (PathSegment::Key(key), Value::Object(fields)) => {
                budget.step(key.len())?;
                fields.entry(key.as_str()).or_insert(Value::Null)
            }
            (PathSegment::Append, Value::Array(items)) => {
                items.push(Value::Null);
                let last = items.len() - 1;
                &mut items[last]
            }
            (PathSegment::Index(index), Value::Array(items)) => {
                if *index > INDEX_MAX {
                    return Err(TransformError::Index);
                }
                while items.len() <= *index {
                    budget.step(0)?;
                    items.push(Value::Null);
                }
                &mut items[*index]
            }
            _ => return Ok(()),
        };
    }
    match slot {
        Value::Null => *slot = value,
        Value::Array(items) => items.push(value),
        occupied => {
            let first = occupied.take();
            *occupied = Value::Array(vec![first, value]);
        }
    }
    Ok(())
}
