//! JSONPath in the dialect of the reference engine (Jayway).
//!
//! A definite path gives the value, null if only its last member is missing; an indefinite one
//! (wildcard, slice, union, descent, filter) gives a list of all values it finds. A function at the end
//! applies to each of them, but after a descent to all together.

mod filter;
mod function;
mod parser;
#[cfg(test)]
mod tests;

use std::cell::Cell;

use crate::error::{EvalErrorKind, shorten};
use crate::limits::{ITEMS_MAX, READS_MAX};
use crate::value::{Text, Value, ValueMap, parse_json};

use filter::Filter;
use function::Function;

/// Longest path text in bytes.
const SOURCE_BYTES_MAX: usize = 4096;

/// A compiled path.
#[derive(Clone, Debug)]
pub(crate) struct JsonPath {
    source: Text,
    steps: Box<[Step]>,
    is_definite: bool,
    /// Applies to all that the steps find.
    aggregate: Option<Function>,
}

#[derive(Clone, Debug)]
enum Step {
    Member(Text),
    Index(i64),
    Members(Vec<Text>),
    Indexes(Vec<i64>),
    Slice {
        start: Option<i64>,
        end: Option<i64>,
        step: i64,
    },
    Wildcard,
    /// All values below, themselves included; the next step picks among them.
    Descend,
    Filter(Filter),
    Function(Function),
}

impl JsonPath {
    /// Compiles a path.
    pub(crate) fn compile(source: &str) -> Result<Self, EvalErrorKind> {
        if source.len() > SOURCE_BYTES_MAX {
            return Err(EvalErrorKind::Limit("length of JSON path"));
        }
        let (steps, aggregate) = parser::parse(source)?;
        let is_single =
            |step: &Step| matches!(step, Step::Member(_) | Step::Index(_) | Step::Function(_));
        let is_definite = match steps.split_last() {
            Some((Step::Members(_), before)) => before.iter().all(is_single),
            _ => steps.iter().all(is_single),
        };
        Ok(Self {
            source: source.into(),
            steps: steps.into(),
            is_definite,
            aggregate,
        })
    }

    /// Whether reading takes linear time in the length of the document. A filter that reads from the root does so for each
    /// element, which is quadratic, and one with a regular expression may backtrack.
    pub(crate) fn is_linear(&self) -> bool {
        are_linear(&self.steps)
    }

    /// Whether the result is a part of the document, not a list of what was found in it.
    pub(crate) fn is_definite(&self) -> bool {
        self.is_definite
    }

    /// Reads from JSON text, or from a value that already is a list or map.
    pub(crate) fn read(&self, document: &Value) -> Result<Value, EvalErrorKind> {
        let parsed;
        let root = match document {
            Value::Text(text) if text.trim().is_empty() => return Err(no_document()),
            Value::Null => return Err(no_document()),
            Value::Text(text) => {
                parsed = match parse_json(text.as_bytes()) {
                    Ok(json) => json,
                    // Jayway reads plain text as a string without quotes, which only `$` can select.
                    Err(_) if self.steps.is_empty() && is_plain(text) => text.trim().into(),
                    Err(error) => {
                        return Err(EvalErrorKind::Unparsable {
                            text: shorten(text.as_str().to_owned()),
                            expected: format!("JSON ({error})"),
                        });
                    }
                };
                &parsed
            }
            other => other,
        };
        match self.aggregate {
            Some(function) => function.of_all(walk(&self.steps, root, &Document::new(root))?),
            None if self.is_definite => self.definite(root),
            None => self.indefinite(root).map(Value::list),
        }
    }

    fn indefinite(&self, root: &Value) -> Result<Vec<Value>, EvalErrorKind> {
        let document = Document::new(root);
        let descends = self.steps.iter().any(|step| matches!(step, Step::Descend));
        match self.steps.split_last() {
            // An object without the last field gives null, so that the positions of two results correspond.
            Some((last @ (Step::Member(_) | Step::Members(_)), before)) if !descends => {
                let parents = walk(before, root, &document)?;
                let objects = parents
                    .iter()
                    .filter(|parent| matches!(parent, Value::Map(_)));
                Ok(objects
                    .map(|object| picked(last, object).unwrap_or_default())
                    .collect())
            }
            _ => walk(&self.steps, root, &document),
        }
    }

    fn definite(&self, root: &Value) -> Result<Value, EvalErrorKind> {
        let mut value = root.clone();
        for (index, step) in self.steps.iter().enumerate() {
            match picked(step, &value) {
                Some(next) => value = next,
                None if index + 1 == self.steps.len() && matches!(value, Value::Map(_)) => {
                    return Ok(Value::Null);
                }
                None => {
                    return Err(EvalErrorKind::NoProperty {
                        name: self.source.as_str().to_owned(),
                        target: "JSON document".to_owned(),
                    });
                }
            }
        }
        Ok(value)
    }
}

fn no_document() -> EvalErrorKind {
    EvalErrorKind::NullTarget {
        what: "JSON path".to_owned(),
    }
}

/// Whether text is not meant as a JSON object, array or string.
fn is_plain(text: &str) -> bool {
    let text = text.trim_start_matches('\u{feff}').trim_start();
    !text.starts_with(['{', '[', '"'])
}

/// Takes a step that leads to at most one value.
fn picked(step: &Step, value: &Value) -> Option<Value> {
    match (step, value) {
        (Step::Member(name), Value::Map(map)) => map.get(name).cloned(),
        (Step::Index(index), Value::List(items)) => at(items, *index).cloned(),
        (Step::Members(names), Value::Map(map)) => {
            let fields = names
                .iter()
                .map(|name| (name.clone(), map.get(name).cloned()));
            Some(fields.collect::<ValueMap>().into())
        }
        (Step::Function(function), value) => function.of(value),
        _ => None,
    }
}

/// Returns an element by position; a negative one counts from the end.
fn at(items: &[Value], index: i64) -> Option<&Value> {
    let length = i64::try_from(items.len()).ok()?;
    let position = if index < 0 { index + length } else { index };
    items.get(usize::try_from(position).ok()?)
}

fn are_linear(steps: &[Step]) -> bool {
    steps.iter().all(|step| match step {
        Step::Filter(filter) => filter.is_linear(),
        _ => true,
    })
}

/// A document, and how many of its values may still be read.
struct Document<'v> {
    root: &'v Value,
    reads_left: Cell<usize>,
}

impl<'v> Document<'v> {
    fn new(root: &'v Value) -> Self {
        Self {
            root,
            reads_left: Cell::new(READS_MAX),
        }
    }

    /// Counts values that are read.
    fn count(&self, values: usize) -> Result<(), EvalErrorKind> {
        let left = self.reads_left.get().checked_sub(values);
        self.reads_left
            .set(left.ok_or(EvalErrorKind::Limit("work for a JSON path"))?);
        Ok(())
    }
}

/// Follows the steps from a value and returns all values found, in document order.
fn walk(
    steps: &[Step],
    from: &Value,
    document: &Document<'_>,
) -> Result<Vec<Value>, EvalErrorKind> {
    let mut found = vec![from.clone()];
    let mut has_descended = false;
    for step in steps {
        if has_descended && matches!(step, Step::Filter(_)) {
            // A descent finds a list and its elements, which a filter would test twice.
            found.retain(|value| !is_list_of_objects(value));
        }
        has_descended = matches!(step, Step::Descend);
        let mut next = Vec::new();
        for value in &found {
            take(step, value, document, &mut next)?;
            if next.len() > ITEMS_MAX {
                return Err(EvalErrorKind::Limit("values found by JSON path"));
            }
        }
        document.count(found.len() + next.len())?;
        found = next;
    }
    Ok(found)
}

fn take(
    step: &Step,
    value: &Value,
    document: &Document<'_>,
    out: &mut Vec<Value>,
) -> Result<(), EvalErrorKind> {
    match (step, value) {
        (Step::Members(names), Value::Map(map)) => {
            out.extend(names.iter().filter_map(|name| map.get(name).cloned()));
        }
        (Step::Indexes(indexes), Value::List(items)) => {
            out.extend(
                indexes
                    .iter()
                    .filter_map(|index| at(items, *index).cloned()),
            );
        }
        (Step::Slice { start, end, step }, Value::List(items)) => {
            slice(items, *start, *end, *step, out);
        }
        (Step::Wildcard, _) => out.extend(children(value)),
        (Step::Descend, _) => descend(value, out)?,
        (Step::Filter(filter), Value::List(items)) => {
            for item in items.iter() {
                if filter.holds(item, document)? {
                    out.push(item.clone());
                }
            }
        }
        (Step::Filter(filter), Value::Map(_)) if filter.holds(value, document)? => {
            out.push(value.clone());
        }
        (step, value) => out.extend(picked(step, value)),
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
