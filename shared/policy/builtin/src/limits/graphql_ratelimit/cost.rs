//! What a GraphQL query costs: one for the operation and one for each field; what stands below a field with
//! `first`, `last` or `limit` costs so many times.
//!
//! Fragments cost what they contain, each time they are spread. Costs saturate, so that a query of nested
//! fragments is expensive and not slow. The parser bounds the nesting of one definition, but fragments make chains of
//! them, and every operation walks them anew: so the walk has bounds of its own.

use std::collections::HashMap;

use graphql_parser::parse_query;
use graphql_parser::query::{
    Definition, Document, Field, FragmentDefinition, OperationDefinition, Selection, SelectionSet,
    Value, VariableDefinition,
};
use thiserror::Error;

/// Arguments that say how many things a field gives.
const MULTIPLIERS: [&str; 3] = ["first", "last", "limit"];

/// Longest text of the queries of one request in bytes.
const QUERY_BYTES_MAX: usize = 256 * 1024;

/// Deepest nesting of a query, that of its fragments included.
const DEPTH_MAX: usize = 200;

/// Most fields and fragments that are looked at for one request.
const SELECTIONS_MAX: usize = 200_000;

/// Why a query has no cost.
#[derive(Debug, Error, PartialEq, Eq)]
pub(super) enum CostError {
    #[error("there are more than {QUERY_BYTES_MAX} bytes of queries")]
    TooLong,
    #[error("the query is nested deeper than {DEPTH_MAX} levels")]
    TooDeep,
    #[error("the operations have more than {SELECTIONS_MAX} fields")]
    TooManyFields,
    #[error("not a GraphQL query: {0}")]
    Syntax(String),
    #[error("no operation is named {0:?}")]
    UnknownOperation(String),
    #[error("the document has no operation")]
    NoOperation,
    #[error("no fragment is named {0:?}")]
    UnknownFragment(String),
    #[error("the fragment {0:?} contains itself")]
    Cycle(String),
}

/// A query as it came.
#[derive(Clone, Copy, Debug)]
pub(super) struct Query<'q> {
    pub(super) text: &'q str,
    pub(super) operation: Option<&'q str>,
    pub(super) variables: Option<&'q serde_json::Value>,
}

/// What may still be read for one request: its queries share it, however many it has.
#[derive(Debug)]
pub(super) struct Budget {
    bytes: usize,
    selections: usize,
}

impl Default for Budget {
    fn default() -> Self {
        Self {
            bytes: QUERY_BYTES_MAX,
            selections: SELECTIONS_MAX,
        }
    }
}

/// Returns what a query costs. Without the name of an operation the most expensive one counts.
pub(super) fn cost(query: Query<'_>, budget: &mut Budget) -> Result<u64, CostError> {
    let left = budget.bytes.checked_sub(query.text.len());
    budget.bytes = left.ok_or(CostError::TooLong)?;
    let document: Document<'_, &str> =
        parse_query(query.text).map_err(|error| CostError::Syntax(error.to_string()))?;
    let mut fragments = HashMap::new();
    for definition in &document.definitions {
        if let Definition::Fragment(fragment) = definition {
            fragments.insert(fragment.name, fragment);
        }
    }
    let mut most = None;
    for definition in &document.definitions {
        let Definition::Operation(operation) = definition else {
            continue;
        };
        let (name, defaults, selections) = parts(operation);
        if query.operation.is_some() && query.operation != name {
            continue;
        }
        let mut walk = Walk {
            variables: query.variables,
            defaults: defaults.iter().map(|known| (known.name, known)).collect(),
            fragments: &fragments,
            // A fragment costs something else with the defaults of another operation.
            spread: HashMap::new(),
            depth: 0,
            budget,
        };
        let cost = walk.set(selections)?.saturating_add(1);
        most = most.max(Some(cost));
    }
    most.ok_or_else(|| match query.operation {
        Some(name) => CostError::UnknownOperation(name.to_owned()),
        None => CostError::NoOperation,
    })
}

type Parts<'d, 'q> = (
    Option<&'q str>,
    &'d [VariableDefinition<'q, &'q str>],
    &'d SelectionSet<'q, &'q str>,
);

fn parts<'d, 'q>(operation: &'d OperationDefinition<'q, &'q str>) -> Parts<'d, 'q> {
    match operation {
        OperationDefinition::SelectionSet(set) => (None, &[], set),
        OperationDefinition::Query(it) => (it.name, &it.variable_definitions, &it.selection_set),
        OperationDefinition::Mutation(it) => (it.name, &it.variable_definitions, &it.selection_set),
        OperationDefinition::Subscription(it) => {
            (it.name, &it.variable_definitions, &it.selection_set)
        }
    }
}

/// A fragment that the operation spreads.
#[derive(Clone, Copy)]
enum Spread {
    Open,
    Known(u64),
}

struct Walk<'d, 'q> {
    variables: Option<&'d serde_json::Value>,
    defaults: HashMap<&'q str, &'d VariableDefinition<'q, &'q str>>,
    fragments: &'d HashMap<&'q str, &'d FragmentDefinition<'q, &'q str>>,
    spread: HashMap<&'q str, Spread>,
    depth: usize,
    budget: &'d mut Budget,
}

impl<'q> Walk<'_, 'q> {
    fn set(&mut self, set: &SelectionSet<'q, &'q str>) -> Result<u64, CostError> {
        if self.depth == DEPTH_MAX {
            return Err(CostError::TooDeep);
        }
        let left = self.budget.selections.checked_sub(set.items.len());
        self.budget.selections = left.ok_or(CostError::TooManyFields)?;
        self.depth += 1;
        let mut total: u64 = 0;
        for selection in &set.items {
            let cost = match selection {
                Selection::Field(field) => self.field(field)?,
                Selection::InlineFragment(fragment) => self.set(&fragment.selection_set)?,
                Selection::FragmentSpread(spread) => self.fragment(spread.fragment_name)?,
            };
            total = total.saturating_add(cost);
        }
        self.depth -= 1;
        Ok(total)
    }

    fn field(&mut self, field: &Field<'q, &'q str>) -> Result<u64, CostError> {
        let below = self.set(&field.selection_set)?;
        let times = field
            .arguments
            .iter()
            .filter(|(name, _)| MULTIPLIERS.contains(name))
            .filter_map(|(_, value)| self.number(value))
            .max()
            .unwrap_or(1);
        Ok(below.saturating_mul(times).saturating_add(1))
    }

    fn fragment(&mut self, name: &'q str) -> Result<u64, CostError> {
        match self.spread.get(name) {
            Some(Spread::Known(cost)) => return Ok(*cost),
            Some(Spread::Open) => return Err(CostError::Cycle(name.to_owned())),
            None => {}
        }
        let fragment = self.fragments.get(name);
        let fragment = fragment.ok_or_else(|| CostError::UnknownFragment(name.to_owned()))?;
        self.spread.insert(name, Spread::Open);
        let cost = self.set(&fragment.selection_set)?;
        self.spread.insert(name, Spread::Known(cost));
        Ok(cost)
    }

    /// The number of an argument, looked up if it is a variable; what is no number does not count.
    fn number(&self, value: &Value<'q, &'q str>) -> Option<u64> {
        match value {
            Value::Int(number) => positive(number.as_i64()?),
            Value::Variable(name) => {
                let given = self.variables.and_then(|variables| variables.get(*name));
                if let Some(given) = given {
                    return positive(given.as_i64()?);
                }
                let defined = self.defaults.get(name)?;
                match defined.default_value.as_ref()? {
                    Value::Int(number) => positive(number.as_i64()?),
                    _ => None,
                }
            }
            _ => None,
        }
    }
}

fn positive(number: i64) -> Option<u64> {
    u64::try_from(number).ok()
}
