//! Turns the tree of errors of `jsonschema` into the list that Ajv, Spectral's validator, would give.

use jsonschema::{
    ValidationError,
    error::{TypeKind, ValidationErrorKind as Kind},
};
use serde_json::Value as Json;

use super::{
    Dialect,
    order::{Route, route},
    validator::Validator,
};
use crate::{budget::Budget, pointer, value::Value};

#[derive(Clone, Debug)]
pub(crate) struct SchemaError {
    pub(crate) keyword: String,
    /// Of the value, within the instance.
    pub(crate) path: Vec<String>,
    /// Such as "must be a string".
    pub(crate) expectation: String,
    /// The one that is missing or not allowed.
    pub(crate) property: Option<String>,
}

pub(super) struct Flattener<'a> {
    pub(super) schema: &'a Json,
    pub(super) dialect: Dialect,
    pub(super) instance: &'a Value,
    pub(super) all_errors: bool,
    pub(super) budget: &'a Budget,
}

impl Flattener<'_> {
    /// `is_choice` is set inside `anyOf` and `oneOf`.
    pub(super) fn flatten(
        &self,
        errors: &[ValidationError<'_>],
        is_choice: bool,
    ) -> Vec<SchemaError> {
        let mut routed: Vec<_> = errors
            .iter()
            .map(|error| (route(error, self.schema, self.instance), error))
            .collect();
        self.budget.spend(100 * errors.len());
        routed.sort_by(|left, right| left.0.order.cmp(&right.0.order));
        routed.truncate(if self.all_errors { usize::MAX } else { 1 });
        let mut flat = Vec::new();
        for (index, (route, error)) in routed.iter().enumerate() {
            if matches!(error.kind(), Kind::Contains) && (is_choice || self.all_errors) {
                self.add_item_errors(route.keyword, error, &mut flat);
            }
            self.expand(error, &mut flat);
            if self.all_errors {
                add_conditions(
                    route,
                    routed.get(index + 1).map(|next| &next.0),
                    error,
                    &mut flat,
                );
            }
        }
        flat
    }

    /// Adds why each item of a list does not match `schema`.
    fn add_item_errors(
        &self,
        schema: &Json,
        error: &ValidationError<'_>,
        flat: &mut Vec<SchemaError>,
    ) {
        let path = pointer::split(error.instance_path().as_str());
        let (Ok(validator), Some(list)) = (
            Validator::compile(schema.clone(), self.dialect),
            self.instance.at(&path),
        ) else {
            return;
        };
        for (index, item) in list.children() {
            let errors = validator
                .errors(item, self.all_errors, self.budget)
                .into_iter();
            flat.extend(errors.map(|error| SchemaError {
                path: [&path[..], &[index.to_string()], &error.path].concat(),
                ..error
            }));
        }
    }

    fn expand(&self, error: &ValidationError<'_>, flat: &mut Vec<SchemaError>) {
        let path = pointer::split(error.instance_path().as_str());
        let new = |expectation: String, property: Option<&str>| SchemaError {
            keyword: error.kind().keyword().to_owned(),
            path: path.clone(),
            expectation,
            property: property.map(str::to_owned),
        };
        match error.kind() {
            Kind::AnyOf { context }
            | Kind::OneOfNotValid { context }
            | Kind::OneOfMultipleValid { context } => {
                // Ajv stops at the second branch that matches.
                let mut matched = 0;
                let tried = context.iter().take_while(|errors| {
                    matched += usize::from(errors.is_empty());
                    matched < 2
                });
                tried.for_each(|errors| flat.extend(self.flatten(errors, true)));
                flat.push(new(expectation(error.kind()), None));
            }
            Kind::AdditionalProperties { unexpected } => {
                let reported = unexpected
                    .iter()
                    .take(if self.all_errors { usize::MAX } else { 1 });
                flat.extend(
                    reported.map(|name| {
                        new(format!("must not have the property \"{name}\""), Some(name))
                    }),
                );
            }
            Kind::PropertyNames { error } => {
                flat.push(new(
                    format!("has a name that {}", expectation(error.kind())),
                    None,
                ));
                flat.push(new("must have valid property names".to_owned(), None));
            }
            Kind::Required { property } => {
                flat.push(new(expectation(error.kind()), property.as_str()))
            }
            Kind::Enum { options } => {
                let written = self.instance.at(&path).and_then(Value::as_str);
                let advice = written
                    .and_then(|written| closest(written, options))
                    .map(|name| format!(": did you mean \"{name}\"?"));
                flat.push(new(
                    expectation(error.kind()) + &advice.unwrap_or_default(),
                    None,
                ));
            }
            kind => flat.push(new(expectation(kind), None)),
        }
    }
}

/// Adds an error for each `then` or `else` whose last error this is.
fn add_conditions(
    route: &Route<'_>,
    next: Option<&Route<'_>>,
    error: &ValidationError<'_>,
    flat: &mut Vec<SchemaError>,
) {
    for (steps, depth, keyword) in route.conditions.iter().rev() {
        if next.is_none_or(|next| !next.order.starts_with(&route.order[..*steps])) {
            let mut path = pointer::split(error.instance_path().as_str());
            path.truncate(*depth);
            let expectation = format!("must match the schema of \"{keyword}\"");
            flat.push(SchemaError {
                keyword: "if".to_owned(),
                path,
                expectation,
                property: None,
            });
        }
    }
}

fn closest<'a>(written: &str, options: &'a Json) -> Option<&'a str> {
    let names = options
        .as_array()?
        .iter()
        .filter_map(Json::as_str)
        .filter(|name| name.len().max(written.len()) < 100);
    let (distance, name) = names
        .map(|name| (strsim::levenshtein(name, written), name))
        .min()?;
    (2 * distance <= name.len()).then_some(name)
}

fn expectation(kind: &Kind) -> String {
    match kind {
        Kind::Type {
            kind: TypeKind::Single(name),
        } => format!("must be of type {name}"),
        Kind::Type {
            kind: TypeKind::Multiple(names),
        } => {
            format!(
                "must be of type {}",
                names
                    .iter()
                    .map(|name| name.to_string())
                    .collect::<Vec<_>>()
                    .join(" or ")
            )
        }
        Kind::Required { property } => format!("must have the property {property}"),
        Kind::Enum { options } => format!(
            "must be one of {}",
            options
                .to_string()
                .trim_matches(['[', ']'])
                .replace("\",\"", "\", \"")
        ),
        Kind::Constant { expected_value } => format!("must be {expected_value}"),
        Kind::Format { format } => format!("must have the format \"{format}\""),
        Kind::Pattern { pattern } => format!("must match the pattern \"{pattern}\""),
        Kind::Maximum { limit } => format!("must be at most {limit}"),
        Kind::Minimum { limit } => format!("must be at least {limit}"),
        Kind::ExclusiveMaximum { limit } => format!("must be less than {limit}"),
        Kind::ExclusiveMinimum { limit } => format!("must be greater than {limit}"),
        Kind::MultipleOf { multiple_of } => format!("must be a multiple of {multiple_of}"),
        Kind::MaxLength { limit } => format!("must have at most {limit} characters"),
        Kind::MinLength { limit } => format!("must have at least {limit} characters"),
        Kind::MaxItems { limit } => format!("must have at most {limit} items"),
        Kind::AdditionalItems { limit } => format!("must have at most {limit} items"),
        Kind::MinItems { limit } => format!("must have at least {limit} items"),
        Kind::MaxProperties { limit } => format!("must have at most {limit} properties"),
        Kind::MinProperties { limit } => format!("must have at least {limit} properties"),
        Kind::UniqueItems => "must not have duplicate items".to_owned(),
        Kind::Contains => "must have an item that matches \"contains\"".to_owned(),
        Kind::UnevaluatedItems { .. } => "has more items than its schema describes".to_owned(),
        Kind::UnevaluatedProperties { unexpected } => format!(
            "must not have the property \"{}\"",
            unexpected.join("\" or \"")
        ),
        Kind::AnyOf { .. } => "must match a schema of \"anyOf\"".to_owned(),
        Kind::OneOfNotValid { .. } | Kind::OneOfMultipleValid { .. } => {
            "must match exactly one schema of \"oneOf\"".to_owned()
        }
        Kind::Not { schema } => match &schema["required"] {
            Json::Null => "must not match the schema of \"not\"".to_owned(),
            names => format!(
                "must not have {}",
                names
                    .to_string()
                    .trim_matches(['[', ']'])
                    .replace(',', " and ")
            ),
        },
        Kind::FalseSchema => "is not allowed".to_owned(),
        other => format!("cannot be checked against \"{}\"", other.keyword()),
    }
}
