//! Analyses what schemas reach through their references, in time linear in the document size.

use std::collections::HashMap;

use serde_json::{Map, Value};

use super::{
    patterns,
    schema::{Backtracking, CostProfile},
};

/// Returns the cost profile of each of `roots`, whose references resolve within `document`.
/// `backtracking_max` is the backtracking that they need together.
pub(super) fn cost_profiles(
    document: &Value,
    roots: &[&Value],
    backtracking_max: Backtracking,
) -> Vec<CostProfile> {
    let mut graph = Graph {
        document,
        backtracking_max,
        nodes: Vec::new(),
        ids: HashMap::new(),
        is_linear: HashMap::new(),
    };
    let roots: Vec<usize> = roots.iter().map(|root| graph.node(root)).collect();
    // Scanning a node adds those that it refers to.
    let mut next = 0;
    while let Some(node) = graph.nodes.get(next) {
        graph.scan(next, node.schema);
        next += 1;
    }
    let mut nodes = graph.nodes;
    propagate_backtracking(&mut nodes);
    remove_acyclic(&mut nodes);
    let profiles = roots.into_iter().map(|root| CostProfile {
        backtracking: nodes[root].backtracking,
        is_recursive: nodes[root].references > 0,
    });
    profiles.collect()
}

/// A root, or the target of a reference.
struct Node<'d> {
    schema: &'d Value,
    backtracking: Backtracking,
    /// Number of its references. One that cannot be followed may lead anywhere, and is never removed.
    references: usize,
    /// The nodes that refer to it, once for each reference.
    referrers: Vec<usize>,
}

struct Graph<'d> {
    document: &'d Value,
    backtracking_max: Backtracking,
    nodes: Vec<Node<'d>>,
    ids: HashMap<*const Value, usize>,
    is_linear: HashMap<&'d str, bool>,
}

impl<'d> Graph<'d> {
    fn node(&mut self, schema: &'d Value) -> usize {
        *self
            .ids
            .entry(std::ptr::from_ref(schema))
            .or_insert_with(|| {
                self.nodes.push(Node {
                    schema,
                    backtracking: Backtracking::Nowhere,
                    references: 0,
                    referrers: Vec::new(),
                });
                self.nodes.len() - 1
            })
    }

    /// Records the references and patterns in a part of a node. The parser bounds the depth.
    fn scan(&mut self, id: usize, part: &'d Value) {
        match part {
            Value::Array(items) => items.iter().for_each(|item| self.scan(id, item)),
            Value::Object(fields) => {
                self.scan_patterns(id, fields);
                for (name, field) in fields {
                    match (name.as_str(), field) {
                        ("$ref", Value::String(reference)) => {
                            self.refer(id, target(self.document, reference))
                        }
                        ("$dynamicRef" | "$recursiveRef", Value::String(_)) => self.refer(id, None),
                        // References below it resolve against a different base URI.
                        ("$id", Value::String(_)) if !std::ptr::eq(part, self.document) => {
                            self.refer(id, None)
                        }
                        _ => self.scan(id, field),
                    }
                }
            }
            _ => {}
        }
    }

    fn refer(&mut self, id: usize, target: Option<&'d Value>) {
        self.nodes[id].references += 1;
        match target.map(|target| self.node(target)) {
            Some(target) => self.nodes[target].referrers.push(id),
            None => self.nodes[id].backtracking = self.backtracking_max,
        }
    }

    fn scan_patterns(&mut self, id: usize, schema: &'d Map<String, Value>) {
        let of_text = schema.get("pattern").and_then(Value::as_str);
        let of_text = of_text.map(|pattern| (pattern, Backtracking::InStrings));
        let of_names = schema.get("patternProperties").and_then(Value::as_object);
        let of_names = of_names.into_iter().flat_map(Map::keys);
        let of_names = of_names.map(|pattern| (pattern.as_str(), Backtracking::InNames));
        for (pattern, needed) in of_names.chain(of_text) {
            let node = &mut self.nodes[id];
            if node.backtracking < needed
                && needed <= self.backtracking_max
                && !*self
                    .is_linear
                    .entry(pattern)
                    .or_insert_with(|| patterns::is_linear(pattern))
            {
                node.backtracking = needed;
            }
        }
    }
}

/// Raises the backtracking of each node to that of all it reaches.
fn propagate_backtracking(nodes: &mut [Node<'_>]) {
    let mut pending: Vec<usize> = (0..nodes.len()).collect();
    while let Some(id) = pending.pop() {
        for index in 0..nodes[id].referrers.len() {
            let referrer = nodes[id].referrers[index];
            if nodes[referrer].backtracking < nodes[id].backtracking {
                nodes[referrer].backtracking = nodes[id].backtracking;
                pending.push(referrer);
            }
        }
    }
}

/// Removes the references to nodes that have none left (Kahn's algorithm). Only nodes that reach a cycle keep some.
fn remove_acyclic(nodes: &mut [Node<'_>]) {
    let mut pending: Vec<usize> = (0..nodes.len())
        .filter(|id| nodes[*id].references == 0)
        .collect();
    while let Some(id) = pending.pop() {
        for referrer in std::mem::take(&mut nodes[id].referrers) {
            nodes[referrer].references -= 1;
            if nodes[referrer].references == 0 {
                pending.push(referrer);
            }
        }
    }
}

fn target<'d>(document: &'d Value, reference: &str) -> Option<&'d Value> {
    tidegate_model::reference::target(document, reference.get(reference.find('#')?..)?)
}
