//! The rulesets that score APIs, and their functions.

use http::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tidegate_model::{
    document::PlainKind,
    ruleset::{RULESET, RULESET_FUNCTION},
};
use tidegate_proto::admin::v1::{ApplyMode, Resource};
use tidegate_wire::problem::Problem;

use super::{
    Operations,
    documents::{self, delete, find},
};
use crate::{
    caller::Caller,
    input::{Input, Nothing, RequestPart, parse_document},
    operation::Operation,
    response::{Created, Entity, Found},
    timestamp::Timestamp,
};

pub(super) fn operations() -> Operations {
    let ruleset = "/scoring/rulesets/{rulesetId}";
    Ok(vec![
        Operation::new(
            "listRulesets",
            (Method::GET, "/scoring/rulesets"),
            "Lists the rulesets",
            |caller, _: Input<Nothing>| list(caller, &RULESET),
        )?,
        Operation::new(
            "importRuleset",
            (Method::POST, "/scoring/rulesets"),
            "Stores a new Spectral ruleset",
            create,
        )?,
        Operation::new(
            "getRuleset",
            (Method::GET, ruleset),
            "Returns a ruleset",
            read,
        )?,
        Operation::new(
            "updateRuleset",
            (Method::PUT, ruleset),
            "Changes a ruleset",
            update,
        )?,
        Operation::new(
            "deleteRuleset",
            (Method::DELETE, ruleset),
            "Deletes a ruleset",
            |caller, input: Input<OfRuleset>| delete(caller, &RULESET, input.path.ruleset_id),
        )?,
        Operation::new(
            "listFunctions",
            (Method::GET, "/scoring/functions"),
            "Lists the functions that rulesets can call",
            |caller, _: Input<Nothing>| list(caller, &RULESET_FUNCTION),
        )?,
        Operation::new(
            "importFunction",
            (Method::POST, "/scoring/functions"),
            "Stores a function, or replaces the one of this name",
            put_function,
        )?,
        Operation::new(
            "deleteFunction",
            (Method::DELETE, "/scoring/functions/{functionName}"),
            "Deletes a function that no ruleset uses",
            |caller, input: Input<OfFunction>| {
                delete(caller, &RULESET_FUNCTION, input.path.function_name)
            },
        )?,
    ])
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct OfRuleset {
    /// ID or name of the ruleset.
    ruleset_id: String,
}

impl RequestPart for OfRuleset {}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct OfFunction {
    /// With or without `.js`.
    function_name: String,
}

impl RequestPart for OfFunction {}

/// A ruleset or a function.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct ScoringSource {
    id: String,
    name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    description: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    format: Option<String>,
    payload: String,
    created_at: Timestamp,
    updated_at: Timestamp,
    /// The environment.
    reference_id: String,
    reference_type: &'static str,
}

impl Entity for ScoringSource {}

impl ScoringSource {
    fn of(caller: &Caller, resource: Resource) -> Result<Self, Problem> {
        let document = parse_document(resource.document.as_bytes())?;
        let text = |field: &str| document[field].as_str().map(str::to_owned);
        Ok(Self {
            id: resource.id,
            name: resource.name,
            description: text("description"),
            format: text("format").map(|format| format.to_uppercase().replace('-', "_")),
            payload: text("payload").unwrap_or_default(),
            created_at: Timestamp(resource.created_ms),
            updated_at: Timestamp(resource.updated_ms),
            reference_id: caller.environment.clone(),
            reference_type: "ENVIRONMENT",
        })
    }
}

#[derive(Debug, Serialize, JsonSchema)]
struct ScoringSources {
    data: Vec<ScoringSource>,
}

impl Entity for ScoringSources {}

#[derive(Debug, Deserialize, Serialize, JsonSchema)]
#[schemars(example = json!({"name": "Style", "format": "OPENAPI", "payload": "extends: [[spectral:oas, all]]"}))]
struct NewRuleset {
    name: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    description: Option<String>,
    /// `OPENAPI`, `ASYNCAPI`, `GRAVITEE_PROXY`, `GRAVITEE_MESSAGE` or `GRAVITEE_NATIVE`. Without one, it checks pages.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    format: Option<String>,
    /// The ruleset as text, in YAML or JSON, of at most 512 KiB.
    payload: String,
}

impl RequestPart for NewRuleset {}

/// Absent fields keep their values.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(example = json!({"name": "Style", "description": "All of Spectral's rules"}))]
struct RulesetChange {
    #[serde(default)]
    name: Option<String>,
    #[serde(default)]
    description: Option<String>,
    #[serde(default)]
    payload: Option<String>,
}

impl RequestPart for RulesetChange {}

#[derive(Debug, Deserialize, Serialize, JsonSchema)]
#[schemars(example = json!({"name": "owner.js", "payload": "export default () => [];"}))]
struct NewFunction {
    /// The name of its file.
    name: String,
    /// An ES or CommonJS module of at most 256 KiB.
    payload: String,
}

impl RequestPart for NewFunction {}

async fn read(caller: Caller, input: Input<OfRuleset>) -> Result<Found<ScoringSource>, Problem> {
    Ok(Found(get(&caller, &RULESET, input.path.ruleset_id).await?))
}

async fn create(
    caller: Caller,
    input: Input<Nothing, Nothing, NewRuleset>,
) -> Result<Created<ScoringSource>, Problem> {
    Ok(Created(
        store(
            &caller,
            &RULESET,
            &json!(input.body),
            None,
            ApplyMode::Create,
        )
        .await?,
    ))
}

async fn update(
    caller: Caller,
    input: Input<OfRuleset, Nothing, RulesetChange>,
) -> Result<Found<ScoringSource>, Problem> {
    let stored = find(&caller, &RULESET, input.path.ruleset_id).await?;
    let mut document = parse_document(stored.document.as_bytes())?;
    let RulesetChange {
        name,
        description,
        payload,
    } = input.body;
    for (field, value) in [
        ("name", name),
        ("description", description),
        ("payload", payload),
    ] {
        if let Some(value) = value {
            document[field] = value.into();
        }
    }
    Ok(Found(
        store(
            &caller,
            &RULESET,
            &document,
            Some(stored.etag),
            ApplyMode::Unspecified,
        )
        .await?,
    ))
}

async fn put_function(
    caller: Caller,
    input: Input<Nothing, Nothing, NewFunction>,
) -> Result<Created<ScoringSource>, Problem> {
    Ok(Created(
        store(
            &caller,
            &RULESET_FUNCTION,
            &json!(input.body),
            None,
            ApplyMode::Unspecified,
        )
        .await?,
    ))
}

async fn store(
    caller: &Caller,
    kind: &PlainKind,
    document: &Value,
    etag: Option<String>,
    mode: ApplyMode,
) -> Result<ScoringSource, Problem> {
    let stored = documents::store(caller, kind, document, etag, mode).await?;
    ScoringSource::of(caller, stored)
}

async fn get(
    caller: &Caller,
    kind: &PlainKind,
    resource: String,
) -> Result<ScoringSource, Problem> {
    ScoringSource::of(caller, find(caller, kind, resource).await?)
}

async fn list(caller: Caller, kind: &PlainKind) -> Result<Found<ScoringSources>, Problem> {
    let found = documents::list(&caller, kind).await?.into_iter();
    let data = found.map(|resource| ScoringSource::of(&caller, resource));
    Ok(Found(ScoringSources {
        data: data.collect::<Result<_, _>>()?,
    }))
}
