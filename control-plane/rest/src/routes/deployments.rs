//! Deployments: deploying a draft, history and rollback.

use std::collections::BTreeMap;

use http::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidegate_model::{ErrorCode, ErrorKind};
use tidegate_proto::admin::v1::{
    self as proto, DeployApiRequest, ListDeploymentsRequest, RestoreApiRequest, Spelling,
};
use tidegate_wire::problem::Problem;

use super::{OfApi, Operations, apis};
use crate::{
    caller::Caller,
    input::{Input, Nothing, Presence, RequestPart, invalid_field, parse_document},
    operation::Operation,
    paging::{Page, Paging},
    response::{Accepted, Entity, Export, Found, NoContent},
    timestamp::Timestamp,
};

/// Maximum number of deployments retained per API.
const HISTORY_MAX: u32 = 500;

pub(super) fn operations() -> Operations {
    Ok(vec![
        Operation::new(
            "createApiDeployment",
            (Method::POST, "/apis/{apiId}/deployments"),
            "Deploys the draft to the edges",
            deploy,
        )?
        .conditional(),
        Operation::new(
            "getCurrentApiDeployment",
            (Method::GET, "/apis/{apiId}/deployments/current"),
            "Shows the deployed definition",
            current,
        )?,
        Operation::new(
            "getApiEvents",
            (Method::GET, "/apis/{apiId}/events"),
            "Lists the deployments of an API, newest first",
            list,
        )?,
        Operation::new(
            "getApiEvent",
            (Method::GET, "/apis/{apiId}/events/{eventId}"),
            "Shows a deployment and its definition",
            get,
        )?,
        Operation::new(
            "rollbackApi",
            (Method::POST, "/apis/{apiId}/_rollback"),
            "Restores the draft from a deployment, without deploying it",
            roll_back,
        )?,
    ])
}

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct NewDeployment {
    /// Shown in the history.
    #[serde(default)]
    #[schemars(length(max = 32))]
    deployment_label: Option<String>,
    /// Deploys even content that a gate of a rollout has rolled back.
    #[serde(default)]
    force: bool,
}

impl RequestPart for NewDeployment {
    const PRESENCE: Presence = Presence::Optional;
}

/// A deployment, as an event of the API.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct Event {
    /// Event ID, as accepted by `_rollback`.
    id: String,
    #[serde(rename = "type")]
    kind: EventKind,
    created_at: Timestamp,
    initiator: Initiator,
    /// The export of what was deployed, as JSON text.
    #[serde(skip_serializing_if = "Option::is_none")]
    payload: Option<String>,
    /// `DEPLOYMENT_NUMBER`, and `DEPLOYMENT_LABEL` if there is one.
    properties: BTreeMap<&'static str, String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
#[schemars(inline)]
enum EventKind {
    PublishApi,
}

#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct Initiator {
    /// Name of the user, or of the admin token.
    display_name: String,
}

impl Entity for Event {}

impl Event {
    pub(super) fn of(deployment: proto::Deployment) -> Self {
        let mut properties = BTreeMap::from([
            ("API_ID", deployment.api_id.clone()),
            ("DEPLOYMENT_NUMBER", deployment.number.to_string()),
        ]);
        if !deployment.label.is_empty() {
            properties.insert("DEPLOYMENT_LABEL", deployment.label);
        }
        Self {
            id: event_id(&deployment.api_id, deployment.number),
            kind: EventKind::PublishApi,
            created_at: Timestamp(deployment.created_ms),
            initiator: Initiator {
                display_name: deployment.author,
            },
            payload: None,
            properties,
        }
    }
}

fn event_id(api_id: &str, number: u64) -> String {
    format!("{api_id}.{number}")
}

/// Parses the deployment number from an event ID of this API.
fn deployment_number(api_id: &str, event: &str) -> Option<u64> {
    let number = event
        .strip_prefix(api_id)?
        .strip_prefix('.')?
        .parse()
        .ok()?;
    // Accept only the canonical form of the number.
    (number > 0 && event_id(api_id, number) == event).then_some(number)
}

fn event_not_found(event: &str) -> Problem {
    let message = format!("event {event:?} does not exist");
    Problem::new(ErrorKind::NotFound, ErrorCode::NotFound, message)
}

async fn deploy(
    caller: Caller,
    input: Input<OfApi, Nothing, NewDeployment>,
) -> Result<Accepted<Event>, Problem> {
    let request = DeployApiRequest {
        environment: caller.environment.clone(),
        api: input.path.api_id,
        label: input.body.deployment_label.unwrap_or_default(),
        message: String::new(),
        if_match: caller.if_match.clone(),
        idempotency_key: caller.idempotency_key.clone(),
        skip_rollout: false,
        force: input.body.force,
    };
    let deployed = caller.apis().deploy_api(request).await?.into_inner();
    Ok(Accepted(Event::of(deployed)))
}

async fn current(caller: Caller, input: Input<OfApi>) -> Result<Export, Problem> {
    let api = apis::find(&caller, &input.path.api_id).await?;
    if api.deployment_number == 0 {
        let message = format!("API {:?} was never deployed", api.name);
        return Err(Problem::new(
            ErrorKind::NotFound,
            ErrorCode::NotFound,
            message,
        ));
    }
    let exported = apis::exported(
        &caller,
        api.id,
        api.deployment_number,
        Spelling::Gravitee,
        &[],
    );
    let exported = exported.await?;
    Ok(Export {
        file_name: exported.file_name,
        content: parse_document(&exported.content)?,
    })
}

#[derive(Debug, Deserialize, JsonSchema)]
struct EventFilter {
    #[serde(flatten)]
    paging: Paging,
    /// Kinds of events; deployments are the only kind.
    #[serde(default)]
    #[allow(
        dead_code,
        reason = "there is only one kind; the field exists to reject others"
    )]
    types: Vec<EventKind>,
    /// Only events at or after this time, in milliseconds since 1970.
    #[serde(default)]
    from: u64,
    /// Only events up to this time, in milliseconds since 1970; 0 for no limit.
    #[serde(default)]
    to: u64,
}

impl RequestPart for EventFilter {}

async fn list(
    caller: Caller,
    input: Input<OfApi, EventFilter>,
) -> Result<Found<Page<Event>>, Problem> {
    let request = ListDeploymentsRequest {
        environment: caller.environment.clone(),
        api: input.path.api_id,
        page_size: HISTORY_MAX,
        page_token: String::new(),
    };
    let found = caller.apis().list_deployments(request).await?.into_inner();
    let EventFilter {
        paging, from, to, ..
    } = input.query;
    let period = from..=if to == 0 { u64::MAX } else { to };
    let mut deployments = found.deployments;
    deployments.retain(|deployment| period.contains(&deployment.created_ms));
    let (deployments, total) = paging.of(deployments);
    let events = deployments.into_iter().map(Event::of).collect();
    Ok(Found(Page::new(&caller, paging, events, total)))
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct OfEvent {
    /// ID or name of the API.
    api_id: String,
    event_id: String,
}

impl RequestPart for OfEvent {}

async fn get(caller: Caller, input: Input<OfEvent>) -> Result<Found<Event>, Problem> {
    let OfEvent { api_id, event_id } = input.path;
    let api = apis::find(&caller, &api_id).await?;
    let number = deployment_number(&api.id, &event_id).ok_or_else(|| event_not_found(&event_id))?;
    let request = ListDeploymentsRequest {
        environment: caller.environment.clone(),
        api: api.id.clone(),
        page_size: HISTORY_MAX,
        page_token: String::new(),
    };
    let found = caller.apis().list_deployments(request).await?.into_inner();
    let found = found
        .deployments
        .into_iter()
        .find(|one| one.number == number);
    let event = Event::of(found.ok_or_else(|| event_not_found(&event_id))?);
    let exported = apis::exported(&caller, api.id, number, Spelling::Gravitee, &[]).await?;
    Ok(Found(Event {
        payload: Some(parse_document(&exported.content)?.to_string()),
        ..event
    }))
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct Rollback {
    /// ID of the deployment event.
    event_id: String,
}

impl RequestPart for Rollback {}

async fn roll_back(
    caller: Caller,
    input: Input<OfApi, Nothing, Rollback>,
) -> Result<NoContent, Problem> {
    let api = apis::find(&caller, &input.path.api_id).await?;
    let event = &input.body.event_id;
    let Some(number) = deployment_number(&api.id, event) else {
        return Err(invalid_field(
            "eventId",
            "expected the id of an event of this API",
        ));
    };
    let request = RestoreApiRequest {
        environment: caller.environment.clone(),
        api: api.id,
        number,
        idempotency_key: caller.idempotency_key.clone(),
    };
    caller.apis().restore_api(request).await?;
    Ok(NoContent)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn event_id_identifies_api_and_deployment() {
        assert_eq!(deployment_number("a.b", &event_id("a.b", 12)), Some(12));
        for wrong in [
            "a.b", "a.b.", "a.b.012", "a.b.0", "a.12", "x.a.b.12", "a.b.-1",
        ] {
            assert_eq!(deployment_number("a.b", wrong), None, "{wrong}");
        }
    }
}
