//! A compiled JSONPath.

use super::evaluate::{Document, walk};
use super::filter::Filter;
use super::function::Function;
use super::parser;
use crate::error::{EvalErrorKind, shorten};
use crate::value::{Text, Value, ValueMap, parse_json};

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
pub(super) enum Step {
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
pub(super) fn picked(step: &Step, value: &Value) -> Option<Value> {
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
pub(super) fn at(items: &[Value], index: i64) -> Option<&Value> {
    let length = i64::try_from(items.len()).ok()?;
    let position = if index < 0 { index + length } else { index };
    items.get(usize::try_from(position).ok()?)
}

pub(super) fn are_linear(steps: &[Step]) -> bool {
    steps.iter().all(|step| match step {
        Step::Filter(filter) => filter.is_linear(),
        _ => true,
    })
}
