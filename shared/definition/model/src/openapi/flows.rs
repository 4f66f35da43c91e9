//! Generates an empty flow for each operation of an OpenAPI document.

use std::collections::HashSet;

use serde_json::{Value, json};

use super::METHODS;
use crate::{limits, read::JsonCursor, reference::follow};

/// A method and a path.
struct Operation {
    method: &'static str,
    /// Non-empty path segments; selectors ignore empty ones.
    segments: Vec<Segment>,
}

#[derive(Clone, PartialEq, Eq, Hash)]
enum Segment {
    /// A regular expression, as in every selector.
    Literal(String),
    Parameter(String),
}

/// Returns the flows, which pass the checks of a definition whatever the paths are.
pub(super) fn operation_flows(root: &JsonCursor<'_>) -> Vec<Value> {
    let Some(paths) = root.field("paths") else {
        return Vec::new();
    };
    let mut operations = Vec::new();
    let mut seen = HashSet::new();
    for (path, item) in paths.entries() {
        if path.starts_with("x-") {
            continue;
        }
        if path.len() > limits::URL {
            paths.fail(format!("paths of at most {} bytes", limits::URL));
            return Vec::new();
        }
        let item = match follow(root.value(), item.value()) {
            Ok((found, _)) => found,
            Err(cause) => {
                item.fail(format!("a path item: {cause}"));
                continue;
            }
        };
        let segments = segments(path);
        for &method in METHODS.iter().filter(|method| !item[**method].is_null()) {
            if seen.insert((method, segments.clone())) {
                let segments = segments.clone();
                operations.push(Operation { method, segments });
            }
        }
    }
    if operations.len() > limits::FLOWS {
        paths.fail(format!(
            "at most {} operations, since each becomes a flow",
            limits::FLOWS
        ));
        return Vec::new();
    }
    unify_parameter_names(&mut operations);
    operations.iter().map(Operation::flow).collect()
}

/// Splits a path template. A parameter within a segment matches the whole segment.
fn segments(path: &str) -> Vec<Segment> {
    // Some documents distinguish operations on one path by a query or fragment.
    let path = path.split(['?', '#']).next().unwrap_or_default();
    let segments = path
        .split('/')
        .filter(|segment| !segment.is_empty())
        .map(|segment| {
            let parameter = segment
                .split_once('{')
                .and_then(|(_, rest)| rest.split_once('}'));
            match parameter {
                Some((name, _)) => Segment::Parameter(name.trim_matches(['+', '*']).to_owned()),
                // Documents generated from Express routes write parameters as selectors do.
                None => match segment.strip_prefix(':') {
                    Some(name) => Segment::Parameter(name.to_owned()),
                    None => Segment::Literal(escape(segment)),
                },
            }
        });
    segments.collect()
}

/// Escapes the syntax of regular expressions. A dot matches itself too, and is left readable.
fn escape(literal: &str) -> String {
    let mut escaped = String::new();
    for character in literal.chars() {
        if r"\^$|*+()[]{}".contains(character) {
            escaped.push('\\');
        }
        escaped.push(character);
    }
    escaped
}

/// Renames parameters so that paths which can match the same request agree on the name at each position. Definitions
/// require that, and OpenAPI does not.
fn unify_parameter_names(operations: &mut [Operation]) {
    let mut pending: Vec<usize> = (0..operations.len()).rev().collect();
    while let Some(first) = pending.pop() {
        let group = connected(first, &mut pending, operations);
        for position in 0..operations[first].segments.len() {
            let has_parameter = |index: &usize| operations[*index].name_at(position).is_some();
            let mut rest: Vec<usize> = group.iter().rev().copied().filter(has_parameter).collect();
            while let Some(first) = rest.pop() {
                let overlapping = connected(first, &mut rest, operations);
                let name = common_name(&overlapping, position, operations);
                for index in overlapping {
                    operations[index].segments[position] = Segment::Parameter(name.clone());
                }
            }
        }
    }
}

/// Removes from `candidates` all operations that overlap with `first`, directly or transitively.
/// Returns them in order, including `first`.
fn connected(first: usize, candidates: &mut Vec<usize>, operations: &[Operation]) -> Vec<usize> {
    let mut found = vec![first];
    let mut next = 0;
    while let Some(&index) = found.get(next) {
        let overlaps = |other: &mut usize| operations[index].overlaps(&operations[*other]);
        found.extend(candidates.extract_if(.., overlaps));
        next += 1;
    }
    found.sort_unstable();
    found
}

/// Returns the first of the names at a position that none of the paths uses at another.
fn common_name(overlapping: &[usize], position: usize, operations: &[Operation]) -> String {
    let mut taken = HashSet::new();
    for operation in overlapping.iter().map(|index| &operations[*index]) {
        let others = operation
            .segments
            .iter()
            .enumerate()
            .filter(|(other, _)| *other != position);
        taken.extend(others.filter_map(|(_, segment)| segment.name()));
    }
    let mut names = overlapping
        .iter()
        .filter_map(|index| operations[*index].name_at(position));
    match names.find(|name| !taken.contains(name)) {
        Some(name) => name.to_owned(),
        None => format!("segment{}", position + 1),
    }
}

impl Segment {
    fn name(&self) -> Option<&str> {
        match self {
            Self::Literal(_) => None,
            Self::Parameter(name) => Some(name),
        }
    }
}

impl Operation {
    fn name_at(&self, position: usize) -> Option<&str> {
        self.segments.get(position)?.name()
    }

    fn overlaps(&self, other: &Self) -> bool {
        let can_match = |(a, b): (&Segment, &Segment)| a == b || a.name().or(b.name()).is_some();
        self.method == other.method
            && self.segments.len() == other.segments.len()
            && self.segments.iter().zip(&other.segments).all(can_match)
    }

    fn flow(&self) -> Value {
        let segments = self.segments.iter().map(|segment| match segment {
            Segment::Literal(text) => text.clone(),
            Segment::Parameter(name) => format!(":{name}"),
        });
        json!({"selectors": [{
            "type": "http",
            "path": format!("/{}", segments.collect::<Vec<_>>().join("/")),
            "pathOperator": "EQUALS",
            "methods": [self.method.to_ascii_uppercase()],
        }]})
    }
}
