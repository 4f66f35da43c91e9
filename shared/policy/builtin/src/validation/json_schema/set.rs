//! Many schemas of one document, compiled together.
//!
//! A validator holds all that its schema refers to. With one for each schema, an OpenAPI document would cost its operations
//! times its components. So the schemas become the properties of one object schema, and a value is checked as the only
//! field of such an object.

use std::time::Duration;

use jsonschema::Validator;
use serde_json::{Value, json};
use tidegate_json::Node;
use tidegate_policy::CostEstimate;

use super::{
    analysis,
    check::Check,
    error::SchemaViolation,
    instance::{Documents, Instance},
    schema::{CostProfile, Options, build},
};

/// Compiled schemas, by their index.
#[derive(Debug)]
pub(crate) struct SchemaSet {
    validator: Validator<Documents>,
    profiles: Vec<CostProfile>,
}

impl SchemaSet {
    /// Compiles schemas whose references resolve within `document`; nothing is fetched.
    ///
    /// # Errors
    /// Returns the index of the first invalid schema and the reason.
    pub(crate) fn compile(
        options: &Options<'_>,
        schemas: &[Value],
        document: &Value,
    ) -> Result<Self, (usize, String)> {
        match build(options, &combined(schemas)) {
            Ok((validator, backtracking)) => {
                let roots: Vec<&Value> = schemas.iter().collect();
                let profiles = analysis::cost_profiles(document, &roots, backtracking);
                Ok(Self {
                    validator,
                    profiles,
                })
            }
            Err(reason) => Err(first_invalid(options, schemas, reason)),
        }
    }

    /// As [`Schema::effort`](super::Schema::effort).
    pub(crate) fn effort(&self, index: usize, bytes: usize) -> CostEstimate {
        self.profiles[index].effort(bytes)
    }

    /// As [`Schema::errors`](super::Schema::errors).
    pub(crate) fn errors(
        &self,
        index: usize,
        value: Node<'_>,
        errors_max: usize,
        time_left: &mut Duration,
    ) -> Vec<SchemaViolation> {
        let name = index.to_string();

        let check = Check {
            validator: &self.validator,
            profile: self.profiles[index],
            instance: Instance::Member(&name, value),
            value,
        };
        let mut violations = check.errors(errors_max, time_left);
        for violation in violations
            .iter_mut()
            .filter(|violation| !violation.at.is_empty())
        {
            violation.at.drain(..=name.len());
        }
        violations
    }
}

fn combined(schemas: &[Value]) -> Value {
    let named = schemas.iter().enumerate();
    let properties: Value = named
        .map(|(index, schema)| (index.to_string(), schema.clone()))
        .collect();
    // With additionalProperties the validator looks up the fields of the value, instead of trying every property.
    json!({"properties": properties, "additionalProperties": false})
}

/// Finds by bisection the first of `schemas` that does not compile, given that together they fail for `reason`.
fn first_invalid(options: &Options<'_>, schemas: &[Value], mut reason: String) -> (usize, String) {
    let (mut start, mut end) = (0, schemas.len());
    while end - start > 1 {
        let middle = start.midpoint(end);
        match build(options, &combined(&schemas[start..middle])) {
            Ok(_) => start = middle,
            Err(error) => (end, reason) = (middle, error),
        }
    }
    (start, reason)
}
