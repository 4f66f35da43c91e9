//! Replaces each `$ref` by its target, unless that would make a cycle.

use std::sync::Arc;

use ahash::{AHashMap, AHashSet};
use petgraph::{algo::kosaraju_scc, graphmap::DiGraphMap};

use crate::value::Value;

/// Rules walk the result recursively.
pub(super) const HEIGHT_MAX: usize = 2000;

/// The target of each object with a `$ref`, by the object's address.
pub(super) type Targets = AHashMap<usize, Value>;

pub(super) struct Resolution {
    pub(super) root: Value,
    /// The addresses of the references that were replaced.
    pub(super) replaced: AHashSet<usize>,
    /// Whether a reference was left because of `HEIGHT_MAX`.
    pub(super) is_too_deep: bool,
}

struct Resolver<'a> {
    targets: &'a Targets,
    /// Values that contain references, with their cycle.
    components: AHashMap<usize, usize>,
    /// Their resolved forms and heights.
    built: AHashMap<usize, (Value, usize)>,
    resolution: Resolution,
}

/// The result shares all that it can with `root`, so its size is linear however often a target is used.
pub(super) fn resolve(root: &Value, targets: &Targets) -> Resolution {
    let (mut graph, mut values) = (DiGraphMap::<usize, ()>::new(), AHashMap::new());
    let mut visited = AHashSet::new();
    for value in targets.values().chain([root]) {
        add_edges(value, targets, &mut graph, &mut values, &mut visited);
    }
    // A component comes after all that it reaches, so `build` never recurses through a reference.
    let components = kosaraju_scc(&graph);
    let numbered = components.iter().enumerate();
    let mut resolver = Resolver {
        targets,
        components: numbered
            .flat_map(|(number, all)| all.iter().map(move |address| (*address, number)))
            .collect(),
        built: AHashMap::new(),
        resolution: Resolution {
            root: Value::Null,
            replaced: AHashSet::new(),
            is_too_deep: false,
        },
    };
    for value in components
        .iter()
        .flatten()
        .filter_map(|address| values.get(address))
    {
        resolver.build(value);
    }
    resolver.resolution.root = resolver.build(root).0;
    resolver.resolution
}

/// Links each value to its children that contain references, and each reference to its target.
fn add_edges<'a>(
    value: &'a Value,
    targets: &Targets,
    graph: &mut DiGraphMap<usize, ()>,
    values: &mut AHashMap<usize, &'a Value>,
    visited: &mut AHashSet<usize>,
) -> Option<usize> {
    let address = value.address()?;
    if !value.is_shared() || visited.insert(address) {
        let successors: Vec<usize> = match targets.get(&address) {
            Some(target) => vec![target.address().unwrap_or_default()],
            None => value
                .children()
                .filter_map(|(_, child)| add_edges(child, targets, graph, values, visited))
                .collect(),
        };
        for successor in successors {
            graph.add_edge(address, successor, ());
            values.insert(address, value);
        }
    }
    values.contains_key(&address).then_some(address)
}

impl Resolver<'_> {
    fn build(&mut self, value: &Value) -> (Value, usize) {
        let Some((address, component)) = value
            .address()
            .and_then(|at| Some((at, *self.components.get(&at)?)))
        else {
            return (value.clone(), 0);
        };
        if let Some(built) = self.built.get(&address) {
            return built.clone();
        }
        let built = match self.targets.get(&address) {
            Some(target)
                if target.address().and_then(|at| self.components.get(&at)) == Some(&component) =>
            {
                (value.clone(), 0)
            }
            Some(target) => match self.build(target) {
                (_, HEIGHT_MAX..) => {
                    self.resolution.is_too_deep = true;
                    (value.clone(), 0)
                }
                built => {
                    self.resolution.replaced.insert(address);
                    built
                }
            },
            None => self.build_children(value),
        };
        self.built.insert(address, built.clone());
        built
    }

    fn build_children(&mut self, value: &Value) -> (Value, usize) {
        let mut height = 0;
        let mut build = |child| {
            let (child, below) = self.build(child);
            height = height.max(below + 1);
            child
        };
        let built = match value {
            Value::Object(object) => Value::object(
                object
                    .members()
                    .iter()
                    .map(|(key, child)| (Arc::clone(key), build(child))),
            ),
            Value::Array(items) => Value::Array(items.iter().map(build).collect()),
            scalar => scalar.clone(),
        };
        (built, height)
    }
}
