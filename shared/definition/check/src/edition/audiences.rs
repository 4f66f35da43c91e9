//! Makes a plan or step say so if it is meant to accept the tokens of other APIs.

use serde_json::Value;
use tidegate_model::{
    SourceDocument, Violation,
    api::{ApiKind, PlanStatus},
    lenient::Lenient as _,
    lenient_structs,
};
use tidegate_policies::access::{
    jwt::{self, JwtConfig},
    oauth2::{self, OAuth2Config},
};

const ANY_AUDIENCE: &str = "anyAudience";

lenient_structs! {
    /// The fields of an API, a plan, a flow or a step.
    struct Part<'a> {
        kind: &'a str = "type",
        enabled: &'a Value = "enabled",
        status: &'a str = "status",
        selection_rule: &'a str = "selectionRule",
        security: &'a str = "security" / "type",
        security_configuration: &'a Value = "security" / "configuration",
        policy: &'a str = "policy",
        configuration: &'a Value = "configuration",
    }
}

/// The position of a configuration in a canonical document.
#[derive(Default)]
struct Position {
    path: String,
    pointer: String,
}

impl Position {
    fn field(&self, name: &str) -> Self {
        let dot = if self.path.is_empty() { "" } else { "." };
        Self {
            path: format!("{}{dot}{name}", self.path),
            pointer: format!("{}/{name}", self.pointer),
        }
    }

    fn item(&self, index: usize) -> Self {
        Self {
            path: format!("{}[{index}]", self.path),
            pointer: format!("{}/{index}", self.pointer),
        }
    }
}

pub(super) fn violations(document: &SourceDocument) -> Vec<Violation> {
    let canonical = match document {
        SourceDocument::Api(api) => &api.canonical,
        SourceDocument::Asset(asset) => &asset.canonical,
        _ => return Vec::new(),
    };
    let violation = |position: Position| {
        Violation::with_reason(
            position.field("audiences").path,
            "accepts the tokens that the provider has issued for any other API",
            "the audiences of this API, or `anyAudience: true`",
        )
    };
    undecided(canonical).into_iter().map(violation).collect()
}

/// Writes `anyAudience: true` wherever [`violations`] asks for it.
pub(super) fn confirm_any_audience(canonical: &mut Value) {
    for position in undecided(canonical) {
        if let Some(Value::Object(fields)) = canonical.pointer_mut(&position.pointer) {
            fields.insert(ANY_AUDIENCE.to_owned(), true.into());
        }
    }
}

/// Removes each `anyAudience: true` that only [`violations`] asks for. A cluster in an upgrade would reject the field, and
/// behaves the same without it.
pub(super) fn remove_confirmations(document: &mut SourceDocument) {
    let canonical = match document {
        SourceDocument::Api(api) => &mut api.canonical,
        SourceDocument::Asset(asset) => &mut asset.canonical,
        _ => return,
    };
    for position in positions(canonical, is_only_confirmed) {
        if let Some(Value::Object(fields)) = canonical.pointer_mut(&position.pointer) {
            fields.shift_remove(ANY_AUDIENCE);
        }
    }
}

/// With an `issuer`, edges require the field themselves. Without subscriptions, a deployment does.
fn is_only_confirmed(kind: &str, configuration: &Value) -> bool {
    let mut rest = configuration.clone();
    let removed = rest
        .as_object_mut()
        .and_then(|fields| fields.shift_remove(ANY_AUDIENCE));
    removed.is_some()
        && rest.get("issuer").is_none()
        && rest.get("requireSubscription") != Some(&Value::Bool(false))
        && ignores_audience(kind, &rest)
}

fn undecided(canonical: &Value) -> Vec<Position> {
    positions(canonical, ignores_audience)
}

/// Selects a configuration by its policy or its type of security, and its content.
type Filter = fn(&str, &Value) -> bool;

fn positions(canonical: &Value, filter: Filter) -> Vec<Position> {
    // Its entrypoint checks the audience for all plans.
    let is_mcp = Part::of(canonical).kind == ApiKind::McpProxy.as_str();
    let mut found = Vec::new();
    collect(canonical, &Position::default(), is_mcp, filter, &mut found);
    found
}

/// Visits the objects in the lists of `value`, which lead to all plans, flows and steps.
fn collect(
    value: &Value,
    position: &Position,
    is_mcp: bool,
    filter: Filter,
    found: &mut Vec<Position>,
) {
    let part = Part::of(value);
    if part.enabled.as_bool() == Some(false) || part.status == PlanStatus::Closed.as_str() {
        return;
    }
    if filter(part.policy, part.configuration) {
        found.push(position.field("configuration"));
    }
    if !is_mcp
        && !part.selection_rule.contains("aud")
        && filter(part.security, part.security_configuration)
    {
        found.push(position.field("security").field("configuration"));
    }
    for (name, field) in value.as_object().into_iter().flatten() {
        for (index, item) in field.as_array().into_iter().flatten().enumerate() {
            collect(
                item,
                &position.field(name).item(index),
                is_mcp,
                filter,
                found,
            );
        }
    }
}

fn ignores_audience(kind: &str, configuration: &Value) -> bool {
    // An empty configuration is invalid for another reason.
    configuration.is_object()
        && match kind {
            jwt::NAME => JwtConfig::parse(configuration).is_ok_and(|own| own.ignores_audience()),
            oauth2::NAME => {
                OAuth2Config::parse(configuration).is_ok_and(|own| own.ignores_audience())
            }
            _ => false,
        }
}
