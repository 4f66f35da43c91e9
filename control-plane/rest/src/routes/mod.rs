//! REST operations, one module per resource.

mod analytics;
mod apis;
mod applications;
mod audits;
mod categories;
mod deployments;
mod documents;
mod imports;
mod keys;
mod media;
mod members;
mod metadata;
mod notifications;
mod page_forms;
mod pages;
mod plans;
mod reviews;
mod rulesets;
mod scores;
mod subscriptions;
mod verify;
pub(crate) mod webhooks;

use schemars::JsonSchema;
use serde::Deserialize;

use crate::{input::RequestPart, operation::Operation};

/// A list of operations, or a schema compilation error.
type Operations = Result<Vec<Operation>, jsonschema::ValidationError<'static>>;

/// Returns all operations, grouped by OpenAPI tag.
pub(crate) fn all()
-> Result<Vec<(&'static str, Vec<Operation>)>, jsonschema::ValidationError<'static>> {
    Ok(vec![
        ("APIs", apis::operations()?),
        ("Imports and copies", imports::operations()?),
        ("Checks", verify::operations()?),
        ("Deployments", deployments::operations()?),
        ("Plans", plans::operations()?),
        ("Subscriptions", subscriptions::operations()?),
        ("Webhooks", webhooks::operations()?),
        ("API keys", keys::operations()?),
        ("Applications", applications::operations()?),
        ("Categories", categories::operations()?),
        ("Media", media::operations()?),
        ("Pages", pages::operations()?),
        ("API metadata", metadata::operations()?),
        ("Members", members::operations()?),
        ("Reviews", reviews::operations()?),
        ("Scores", scores::operations()?),
        ("Rulesets", rulesets::operations()?),
        ("Analytics", analytics::totals::operations()?),
        ("Analytics over time", analytics::series::operations()?),
        ("Logs", analytics::logs::operations()?),
        ("Health checks", analytics::health::operations()?),
        ("Notifications", notifications::operations()?),
        ("Audit log", audits::operations()?),
    ])
}

/// Path parameters of an API.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct OfApi {
    /// ID or name of the API.
    api_id: String,
}

impl RequestPart for OfApi {}
