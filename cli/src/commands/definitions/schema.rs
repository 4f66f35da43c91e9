//! `schema`, and `explain` for the fields of manifests. They need no cluster.

use serde::Serialize;
use serde_json::Value;
use tidegate_check::{json_schema, plugin_schemas};
use tidegate_model::{
    field_docs::documented_fields,
    manifests::{self, METADATA},
    schema::{Field, Shape},
};

use crate::{args::Format, failure::Failure, output};

/// What `explain` says about one field.
#[derive(Serialize)]
pub(super) struct FieldRow {
    pub member: String,
    /// Its type, or its choices.
    pub value: String,
    /// Null for a field without a default, and `None` for a type or a plugin.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub default: Option<Value>,
    /// Null unless `tidegate/v2` has another default.
    #[serde(rename = "v2Default", skip_serializing_if = "Value::is_null")]
    pub v2_default: Value,
    pub description: String,
}

impl FieldRow {
    /// Returns the default of `tidegate/v2`.
    pub(super) fn shown_default(&self) -> Option<&Value> {
        [Some(&self.v2_default), self.default.as_ref()]
            .into_iter()
            .flatten()
            .find(|value| !value.is_null())
    }
}

/// What a path of `explain` leads to.
pub(super) enum Subject {
    /// A field, and then those of its object, as rows.
    Fields(FieldRow, Vec<FieldRow>),
    /// The JSON Schema of a plugin's configuration, and the rest of the path.
    Plugin(Value, String),
}

pub(crate) fn run(format: Format, kind: Option<&str>) -> Result<(), Failure> {
    let kinds = match kind {
        Some(name) => vec![find(name)?],
        None => manifests::all().collect(),
    };
    output::one(
        if format == Format::Yaml {
            format
        } else {
            Format::Json
        },
        &json_schema(kinds),
    )
}

/// Returns the `kind` and the field `spec` of the manifests that are called `name`.
pub(super) fn find(name: &str) -> Result<(&'static str, Field), Failure> {
    let wanted = manifests::find(name).map_or(name, |(kind, _)| kind.manifest_kind());
    let found = manifests::all().find(|(kind, _)| kind.eq_ignore_ascii_case(wanted));
    found.ok_or_else(|| {
        unknown(
            "the manifests have no kind",
            name,
            manifests::all().map(|(kind, _)| kind),
        )
    })
}

fn unknown<'k>(what: &str, name: &str, known: impl Iterator<Item = &'k str>) -> Failure {
    let known = known.collect::<Vec<_>>().join(", ");
    Failure::failed(if known.is_empty() {
        format!("{what} {name:?}")
    } else {
        format!("{what} {name:?}; expected one of {known}")
    })
}

/// Follows a path such as `api.listeners.paths`. It can have `spec`, and indexes as errors have them.
pub(super) fn resolve(path: &str) -> Result<Subject, Failure> {
    let mut names = path
        .split('.')
        .map(|name| name.split('[').next().unwrap_or_default())
        .peekable();
    let (kind, mut field) = find(names.next().unwrap_or_default())?;
    // `metadata` is also a field of an API's `spec`.
    if names.next_if_eq(&"spec").is_none() && names.next_if_eq(&"metadata").is_some() {
        field = METADATA;
    }
    let (mut known, mut description) = (kind.to_owned(), field.documentation());
    while let Some(name) = names.next() {
        let missing =
            |names: Vec<&str>| unknown(&format!("{known} has no field"), name, names.into_iter());
        let named = |shape: Shape| {
            documented_fields(shape)
                .into_iter()
                .find(|(field, _)| field.eq_ignore_ascii_case(name))
        };
        (field, description) = match field.shape {
            Shape::Plugin(registry) => {
                let plugins = plugin_schemas(registry);
                let (_, schema) = plugins
                    .iter()
                    .find(|(own, _)| *own == name)
                    .ok_or_else(|| missing(plugins.iter().map(|(own, _)| *own).collect()))?;
                return Ok(Subject::Plugin(
                    schema.clone(),
                    names.collect::<Vec<_>>().join("."),
                ));
            }
            // Without the name of a type, the first type that has the field counts.
            Shape::ByType(shapes) => shapes
                .iter()
                .find(|(own, _)| *own == name)
                .map(|&(_, shape)| (Field { shape, ..field }, description))
                .or_else(|| shapes.iter().find_map(|(_, shape)| named(*shape)))
                .ok_or_else(|| missing(shapes.iter().map(|(own, _)| *own).collect()))?,
            shape => named(shape).ok_or_else(|| {
                let fields = documented_fields(shape);
                missing(fields.iter().map(|(field, _)| field.name).collect())
            })?,
        };
        known = format!("{known}.{name}");
    }
    Ok(Subject::Fields(
        row(&known, &field, description),
        children(field.shape),
    ))
}

fn children(shape: Shape) -> Vec<FieldRow> {
    let case = |selector: &str, name: &str| FieldRow {
        member: name.to_owned(),
        value: "object".to_owned(),
        default: None,
        v2_default: Value::Null,
        description: format!("The settings with `{selector}: {name}`."),
    };
    match shape {
        Shape::ByType(shapes) => shapes.iter().map(|(name, _)| case("type", name)).collect(),
        Shape::Plugin(registry) => plugin_schemas(registry)
            .iter()
            .map(|(name, _)| case(registry.selector(), name))
            .collect(),
        _ => documented_fields(shape)
            .into_iter()
            .map(|(field, description)| row(field.name, &field, description))
            .collect(),
    }
}

fn row(name: &str, field: &Field, description: String) -> FieldRow {
    let value = field.shape.describe() + if field.is_required { " (required)" } else { "" };
    FieldRow {
        member: name.to_owned(),
        value,
        default: Some(field.default.to_json()),
        v2_default: field.v2_default.to_json(),
        description,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn explain(path: &str) -> String {
        match resolve(path) {
            Ok(Subject::Fields(field, children)) => {
                serde_json::json!([field, children]).to_string()
            }
            Ok(Subject::Plugin(schema, rest)) => format!("{rest} {schema}"),
            Err(failure) => failure.to_string(),
        }
    }

    #[test]
    fn shows_the_default_of_v2_and_names_that_of_gravitee() {
        let path = "api.endpointGroups.sharedConfiguration.http.readTimeout";
        let Ok(Subject::Fields(field, _)) = resolve(path) else {
            panic!("{path} is not a field");
        };
        assert_eq!(field.shown_default(), Some(&Value::from(60_000)));
        assert!(field.description.contains("the default is `10000`"));
    }

    #[test]
    fn follows_lists_types_and_plugins() {
        for (path, expected) in [
            ("api.listeners.paths", "overrideAccess"),
            (
                "Api.spec.failover.MAXRETRIES",
                r#""value":"integer from 0 to 100","default":2"#,
            ),
            (
                "api.endpointGroups[0].sharedConfiguration.http.readTimeout",
                r#""default":10000"#,
            ),
            (
                "api.endpointGroups.sharedConfiguration.mqtt5.consumer",
                "topic filter",
            ),
            (
                "api.flows.request.configuration.rate-limit.rate.limit",
                "rate.limit {",
            ),
            ("group.metadata", "etag"),
            ("api.plans.rateLimit", "This is a short form."),
            ("api.request.configuration.quota.quota", "quota {"),
            ("api.endpointGroups.name", "can be left out"),
            (
                "api.failover.idempotentOnly",
                r#""default":false,"v2Default":true"#,
            ),
            ("test.cases.expect", "status"),
            (
                "api.listeners.path",
                "Api.listeners has no field \"path\"; expected one of type, paths",
            ),
        ] {
            assert!(
                explain(path).contains(expected),
                "{path}: {}",
                explain(path)
            );
        }
    }
}
