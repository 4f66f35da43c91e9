//! Applies the steps of a path to a document.

use std::cell::Cell;

use super::path::{PathStep, element_at, select_one};
use crate::{
    error::EvalErrorKind,
    limits::{ITEMS_MAX, READS_MAX},
    value::Value,
};

/// A document with its remaining read budget.
pub(super) struct Document<'v> {
    pub(super) root: &'v Value,
    reads_left: Cell<usize>,
}

impl<'v> Document<'v> {
    pub(super) fn new(root: &'v Value) -> Self {
        Self {
            root,
            reads_left: Cell::new(READS_MAX),
        }
    }

    /// Charges `values` reads to the budget.
    pub(super) fn charge(&self, values: usize) -> Result<(), EvalErrorKind> {
        let left = self.reads_left.get().checked_sub(values);
        self.reads_left
            .set(left.ok_or(EvalErrorKind::Limit("work for a JSON path"))?);
        Ok(())
    }
}

/// Follows the steps from a value and returns all values found, in document order.
pub(super) fn walk(
    steps: &[PathStep],
    from: &Value,
    document: &Document<'_>,
) -> Result<Vec<Value>, EvalErrorKind> {
    let mut found = vec![from.clone()];
    let mut has_descended = false;
    for step in steps {
        if has_descended && matches!(step, PathStep::Filter(_)) {
            // A descent yields both a list and its elements, so a filter would test the elements
            // twice.
            found.retain(|value| !is_list_of_objects(value));
        }
        has_descended = matches!(step, PathStep::Descend);
        let mut next = Vec::new();
        for value in &found {
            apply_step(step, value, document, &mut next)?;
            if next.len() > ITEMS_MAX {
                return Err(EvalErrorKind::Limit("values found by JSON path"));
            }
        }
        document.charge(found.len() + next.len())?;
        found = next;
    }
    Ok(found)
}

fn apply_step(
    step: &PathStep,
    value: &Value,
    document: &Document<'_>,
    out: &mut Vec<Value>,
) -> Result<(), EvalErrorKind> {
    match (step, value) {
        (PathStep::Fields(names), Value::Map(map)) => {
            out.extend(names.iter().filter_map(|name| map.get(name).cloned()));
        }
        (PathStep::Indexes(indexes), Value::List(items)) => {
            out.extend(
                indexes
                    .iter()
                    .filter_map(|index| element_at(items, *index).cloned()),
            );
        }
        (PathStep::Slice { start, end, step }, Value::List(items)) => {
            slice(items, *start, *end, *step, out);
        }
        (PathStep::Wildcard, _) => out.extend(children(value)),
        (PathStep::Descend, _) => descend(value, out)?,
        (PathStep::Filter(filter), Value::List(items)) => {
            for item in items.iter() {
                if filter.matches(item, document)? {
                    out.push(item.clone());
                }
            }
        }
        (PathStep::Filter(filter), Value::Map(_)) if filter.matches(value, document)? => {
            out.push(value.clone());
        }
        (step, value) => out.extend(select_one(step, value)),
    }
    Ok(())
}

fn is_list_of_objects(value: &Value) -> bool {
    matches!(value, Value::List(items) if items.iter().any(|item| matches!(item, Value::Map(_))))
}

fn children(value: &Value) -> Vec<Value> {
    match value {
        Value::List(items) => items.to_vec(),
        Value::Map(map) => map.iter().map(|(_, value)| value.clone()).collect(),
        _ => Vec::new(),
    }
}

/// Collects a value and all below it; depth is bounded by the JSON parser.
fn descend(value: &Value, out: &mut Vec<Value>) -> Result<(), EvalErrorKind> {
    if out.len() > ITEMS_MAX {
        return Err(EvalErrorKind::Limit("values found by JSON path"));
    }
    out.push(value.clone());
    for child in children(value) {
        descend(&child, out)?;
    }
    Ok(())
}

fn slice(items: &[Value], start: Option<i64>, end: Option<i64>, step: i64, out: &mut Vec<Value>) {
    let length = i64::try_from(items.len()).unwrap_or(i64::MAX);
    let bound = |index: i64| {
        let index = if index < 0 {
            index.saturating_add(length)
        } else {
            index
        };
        usize::try_from(index.clamp(0, length)).unwrap_or(0)
    };
    let (start, end) = (bound(start.unwrap_or(0)), bound(end.unwrap_or(length)));
    let step = usize::try_from(step).unwrap_or(1).max(1);
    if start < end {
        out.extend(items[start..end].iter().step_by(step).cloned());
    }
}
