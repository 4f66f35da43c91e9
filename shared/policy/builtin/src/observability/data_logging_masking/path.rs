//! Paths to the values of JSON that a rule hides: `$.a.b`, `$['a']`, `[0]`, `*` and `..name`.

use std::collections::HashSet;

use serde_json::Value;

/// Maximum number of steps of a path.
const STEPS_MAX: usize = 32;

/// A compiled path.
#[derive(Debug)]
pub(super) struct Path(Vec<PathSegment>);

#[derive(Debug)]
enum PathSegment {
    Field(String),
    Element(usize),
    Wildcard,
    /// `..`: the rest applies at every depth.
    Descendants,
}

impl Path {
    /// Parses a path that begins with `$`.
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let expected = || "a JSON path such as $.a.b, $.list[*].name or $..name".to_owned();
        let mut rest = text.strip_prefix('$').ok_or_else(expected)?;
        let mut steps = Vec::new();
        while !rest.is_empty() {
            if steps.len() >= STEPS_MAX {
                return Err(format!("at most {STEPS_MAX} steps"));
            }
            if let Some(after) = rest.strip_prefix("..") {
                if matches!(steps.last(), Some(PathSegment::Descendants)) || after.is_empty() {
                    return Err(expected());
                }
                // Allow only one: several would traverse the document many times.
                if steps
                    .iter()
                    .any(|step| matches!(step, PathSegment::Descendants))
                {
                    return Err("at most one '..'".to_owned());
                }
                steps.push(PathSegment::Descendants);
                rest = after;
                if rest.starts_with('[') {
                    continue;
                }
            } else if let Some(after) = rest.strip_prefix('.') {
                rest = after;
            }
            if let Some(inside) = rest.strip_prefix('[') {
                let (step, length) = bracket(inside).ok_or_else(expected)?;
                steps.push(step);
                rest = &inside[length..];
                continue;
            }
            let length = rest.find(['.', '[']).unwrap_or(rest.len());
            let (name, after) = rest.split_at(length);
            match name {
                "" => return Err(expected()),
                "*" => steps.push(PathSegment::Wildcard),
                name => steps.push(PathSegment::Field(name.to_owned())),
            }
            rest = after;
        }
        Ok(Self(steps))
    }

    /// Calls `change` on every matched value, except those nested in another match. `change` must
    /// not move values.
    pub(super) fn each(&self, value: &mut Value, change: &mut dyn FnMut(&mut Value)) {
        walk(&self.0, value, &mut HashSet::new(), change);
    }
}

/// Parses what follows `[`; returns how long it is with its closing bracket.
fn bracket(inside: &str) -> Option<(PathSegment, usize)> {
    for quote in ['\'', '"'] {
        if let Some(text) = inside.strip_prefix(quote) {
            let end = text.find(quote)?;
            let is_closed = text[end + 1..].starts_with(']');
            return is_closed.then(|| (PathSegment::Field(text[..end].to_owned()), end + 3));
        }
    }
    let end = inside.find(']')?;
    let step = match inside[..end].trim() {
        "*" => PathSegment::Wildcard,
        index => PathSegment::Element(index.parse().ok()?),
    };
    Some((step, end + 1))
}

/// `changed` holds the addresses of values that were already changed, including their contents.
fn walk(
    steps: &[PathSegment],
    value: &mut Value,
    changed: &mut HashSet<*const Value>,
    change: &mut dyn FnMut(&mut Value),
) {
    let address = std::ptr::from_ref(value);
    if changed.contains(&address) {
        return;
    }
    let Some((step, rest)) = steps.split_first() else {
        changed.insert(address);
        change(value);
        return;
    };
    match (step, value) {
        (PathSegment::Field(name), Value::Object(fields)) => {
            if let Some(field) = fields.get_mut(name) {
                walk(rest, field, changed, change);
            }
        }
        (PathSegment::Element(index), Value::Array(items)) => {
            if let Some(item) = items.get_mut(*index) {
                walk(rest, item, changed, change);
            }
        }
        (PathSegment::Wildcard, Value::Object(fields)) => {
            fields
                .values_mut()
                .for_each(|field| walk(rest, field, changed, change));
        }
        (PathSegment::Wildcard, Value::Array(items)) => {
            items
                .iter_mut()
                .for_each(|item| walk(rest, item, changed, change));
        }
        (PathSegment::Descendants, value) => {
            walk(rest, value, changed, change);
            match value {
                Value::Object(fields) => {
                    fields
                        .values_mut()
                        .for_each(|field| walk(steps, field, changed, change));
                }
                Value::Array(items) => items
                    .iter_mut()
                    .for_each(|item| walk(steps, item, changed, change)),
                _ => {}
            }
        }
        _ => {}
    }
}
