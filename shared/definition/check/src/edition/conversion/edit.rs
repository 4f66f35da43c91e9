//! Addresses and changes the parts of a `spec`.

use serde_json::{Map, Value};

pub(super) const SPEC: &str = "spec";

/// The names and list positions that lead to a value.
pub(super) type Path = Vec<String>;

/// A change that should leave the meaning of a manifest as it is.
pub(super) enum Edit {
    /// Removes a value, and the fields that become empty by that.
    Omit(Path),
    /// Omits values, and gives the object at `owner` the fields `short` instead.
    Replace {
        long: Vec<Path>,
        owner: Path,
        short: Map<String, Value>,
    },
}

impl Edit {
    pub(super) fn apply(&self, spec: &mut Value) {
        match self {
            Self::Omit(path) => omit(spec, path),
            Self::Replace { long, owner, short } => {
                for path in long {
                    omit(spec, path);
                }
                if let Some(Value::Object(fields)) = get_mut(spec, owner) {
                    fields.extend(short.clone());
                }
            }
        }
    }
}

fn omit(value: &mut Value, path: &[String]) {
    let Some((name, rest)) = path.split_first() else {
        return;
    };
    let is_field = value.is_object();
    let Some(inner) = child_mut(value, name) else {
        return;
    };
    omit(inner, rest);
    if rest.is_empty() || (is_field && is_empty(inner)) {
        remove(value, &path[..1]);
    }
}

fn is_empty(value: &Value) -> bool {
    value.as_object().is_some_and(Map::is_empty) || value.as_array().is_some_and(Vec::is_empty)
}

/// Removes a field or an item, and returns it.
pub(super) fn remove(value: &mut Value, path: &[String]) -> Option<Value> {
    let (name, parent) = path.split_last()?;
    match get_mut(value, parent)? {
        Value::Object(fields) => fields.shift_remove(name),
        Value::Array(items) => {
            let index = name.parse::<usize>().ok()?;
            (index < items.len()).then(|| items.remove(index))
        }
        _ => None,
    }
}

pub(super) fn get_mut<'a>(value: &'a mut Value, path: &[String]) -> Option<&'a mut Value> {
    path.iter().try_fold(value, |at, name| child_mut(at, name))
}

fn child_mut<'a>(value: &'a mut Value, name: &str) -> Option<&'a mut Value> {
    match value {
        Value::Array(items) => items.get_mut(name.parse::<usize>().ok()?),
        other => other.get_mut(name),
    }
}

pub(super) fn join(path: &[String], name: &str) -> Path {
    path.iter().cloned().chain([name.to_owned()]).collect()
}

/// Lists the values at a pattern such as `plans.*.security`, where `*` is each item of a list.
pub(super) fn select<'a>(value: &'a Value, pattern: &str) -> Vec<(Path, &'a Value)> {
    let mut found = vec![(Path::new(), value)];
    for name in pattern.split('.') {
        for (path, at) in std::mem::take(&mut found) {
            if let ("*", Value::Array(items)) = (name, at) {
                let items = items.iter().enumerate();
                found.extend(items.map(|(index, item)| (join(&path, &index.to_string()), item)));
            } else {
                found.extend(at.get(name).map(|inner| (join(&path, name), inner)));
            }
        }
    }
    found
}

/// Finds the value that a notice names, as in `flows[0].name`. The text alone is ambiguous, because names can have dots.
pub(super) fn resolve(value: &Value, text: &str) -> Option<Path> {
    let below = |name: &str, inner: &Value, rest: &str| -> Option<Path> {
        let mut path = match rest.strip_prefix('.') {
            Some(rest) => resolve(inner, rest)?,
            None if rest.is_empty() => Path::new(),
            None if inner.is_array() => resolve(inner, rest)?,
            None => return None,
        };
        path.insert(0, name.to_owned());
        Some(path)
    };
    if let Value::Array(items) = value {
        let (index, rest) = text.strip_prefix('[')?.split_once(']')?;
        return below(index, items.get(index.parse::<usize>().ok()?)?, rest);
    }
    let fields = value.as_object()?.iter();
    fields
        .filter_map(|(name, inner)| below(name, inner, text.strip_prefix(name.as_str())?))
        .min_by_key(Vec::len)
}
