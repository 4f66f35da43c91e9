//! Plans of an API. They are part of the draft and reach the edges with the next deployment.

use http::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tidegate_model::{ErrorCode, ErrorKind};
use tidegate_proto::admin::v1::{self as proto, PlanRequest, PutPlanRequest};
use tidegate_wire::problem::Problem;

use super::{OfApi, Operations, apis};
use crate::{
    caller::Caller,
    definition::{Fields, ManagementDocument, NewPlanDefinition, PlanDefinition, text},
    input::{Input, Nothing, RequestPart},
    operation::Operation,
    paging::{Page, Paging},
    response::{Created, Entity, Found, NoContent},
};

pub(super) fn operations() -> Operations {
    const PLAN: &str = "/apis/{apiId}/plans/{planId}";
    Ok(vec![
        Operation::new(
            "listApiPlans",
            (Method::GET, "/apis/{apiId}/plans"),
            "Lists the plans of an API, by default the published ones",
            list,
        )?,
        Operation::new(
            "createApiPlan",
            (Method::POST, "/apis/{apiId}/plans"),
            "Adds an unpublished plan",
            create,
        )?,
        Operation::new("getApiPlan", (Method::GET, PLAN), "Shows a plan", get)?,
        Operation::new(
            "updateApiPlan",
            (Method::PUT, PLAN),
            "Replaces a plan",
            update,
        )?,
        Operation::new(
            "deleteApiPlan",
            (Method::DELETE, PLAN),
            "Deletes a plan that is staging or closed",
            delete,
        )?,
        Operation::new(
            "publishApiPlan",
            (Method::POST, "/apis/{apiId}/plans/{planId}/_publish"),
            "Publishes a plan",
            publish,
        )?,
        Operation::new(
            "deprecateApiPlan",
            (Method::POST, "/apis/{apiId}/plans/{planId}/_deprecate"),
            "Deprecates a plan, so that it accepts no new subscriptions",
            deprecate,
        )?,
        Operation::new(
            "closeApiPlan",
            (Method::POST, "/apis/{apiId}/plans/{planId}/_close"),
            "Closes a plan and its subscriptions permanently",
            close,
        )?,
    ])
}

/// A plan of an API.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct Plan {
    id: String,
    api_id: String,
    status: PlanStatus,
    #[serde(flatten)]
    definition: PlanDefinition,
}

impl Entity for Plan {}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "UPPERCASE")]
#[schemars(inline)]
enum PlanStatus {
    Staging,
    Published,
    Deprecated,
    Closed,
}

impl PlanStatus {
    /// Parses the status in the management API's format. The default is staging.
    fn of(plan: &Fields) -> Self {
        match text(plan, "status") {
            "PUBLISHED" => Self::Published,
            "DEPRECATED" => Self::Deprecated,
            "CLOSED" => Self::Closed,
            _ => Self::Staging,
        }
    }
}

impl Plan {
    fn of(api_id: &str, mut plan: Fields) -> Self {
        let status = PlanStatus::of(&plan);
        plan.shift_remove("status");
        let id = match plan.shift_remove("id") {
            Some(Value::String(id)) => id,
            _ => String::new(),
        };
        Self {
            id,
            api_id: api_id.to_owned(),
            status,
            definition: PlanDefinition(plan),
        }
    }
}

#[derive(Debug, Deserialize, JsonSchema)]
struct PlanFilter {
    #[serde(flatten)]
    paging: Paging,
    #[serde(default = "published")]
    statuses: Vec<PlanStatus>,
    /// Only plans with one of these security types.
    #[serde(default)]
    securities: Vec<Security>,
    /// Only plans with one of these modes.
    #[serde(default)]
    mode: Vec<Mode>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "UPPERCASE")]
#[schemars(inline)]
enum Mode {
    Standard,
    Push,
}

impl Mode {
    fn of(plan: &Fields) -> Self {
        match text(plan, "mode") {
            "PUSH" => Self::Push,
            _ => Self::Standard,
        }
    }
}

fn published() -> Vec<PlanStatus> {
    vec![PlanStatus::Published]
}

impl RequestPart for PlanFilter {}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
#[schemars(inline)]
enum Security {
    KeyLess,
    ApiKey,
    Jwt,
    Oauth2,
    Mtls,
}

impl Security {
    const fn label(self) -> &'static str {
        match self {
            Self::KeyLess => "KEY_LESS",
            Self::ApiKey => "API_KEY",
            Self::Jwt => "JWT",
            Self::Oauth2 => "OAUTH2",
            Self::Mtls => "MTLS",
        }
    }

    fn matches_plan(self, plan: &Fields) -> bool {
        let security = plan
            .get("security")
            .and_then(|security| security.get("type"));
        security.and_then(Value::as_str) == Some(self.label())
    }
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct OfPlan {
    /// ID or name of the API.
    api_id: String,
    /// ID or name of the plan.
    plan_id: String,
}

impl RequestPart for OfPlan {}

async fn list(
    caller: Caller,
    input: Input<OfApi, PlanFilter>,
) -> Result<Found<Page<Plan>>, Problem> {
    let api = apis::find(&caller, &input.path.api_id).await?;
    let PlanFilter {
        paging,
        statuses,
        securities,
        mode,
    } = input.query;
    let mut plans = ManagementDocument::of(&api.document)?.plans;
    plans.retain(|plan| {
        statuses.contains(&PlanStatus::of(plan))
            && (mode.is_empty() || mode.contains(&Mode::of(plan)))
            && (securities.is_empty()
                || securities
                    .iter()
                    .any(|security| security.matches_plan(plan)))
    });
    let (plans, total) = paging.of(plans);
    let plans = plans
        .into_iter()
        .map(|plan| Plan::of(&api.id, plan))
        .collect();
    Ok(Found(Page::new(&caller, paging, plans, total)))
}

async fn get(caller: Caller, input: Input<OfPlan>) -> Result<Found<Plan>, Problem> {
    find(&caller, input.path).await.map(Found)
}

async fn find(caller: &Caller, path: OfPlan) -> Result<Plan, Problem> {
    let OfPlan { api_id, plan_id } = path;
    let api = apis::find(caller, &api_id).await?;
    let mut plans = ManagementDocument::of(&api.document)?.plans;
    let at = |field: &str| plans.iter().position(|plan| text(plan, field) == plan_id);
    let Some(at) = at("id").or_else(|| at("name")) else {
        let message = format!("plan {plan_id:?} does not exist");
        return Err(Problem::new(
            ErrorKind::NotFound,
            ErrorCode::NotFound,
            message,
        ));
    };
    Ok(Plan::of(&api.id, plans.swap_remove(at)))
}

async fn create(
    caller: Caller,
    input: Input<OfApi, Nothing, NewPlanDefinition>,
) -> Result<Created<Plan>, Problem> {
    let path = OfPlan {
        api_id: input.path.api_id,
        plan_id: String::new(),
    };
    put(&caller, path, input.body.0).await.map(Created)
}

async fn update(
    caller: Caller,
    input: Input<OfPlan, Nothing, NewPlanDefinition>,
) -> Result<Found<Plan>, Problem> {
    put(&caller, input.path, input.body.0).await.map(Found)
}

async fn put(caller: &Caller, path: OfPlan, mut plan: Fields) -> Result<Plan, Problem> {
    // Both fields are read-only.
    plan.retain(|name, _| !matches!(name.as_str(), "apiId" | "status"));
    let request = PutPlanRequest {
        environment: caller.environment.clone(),
        api: path.api_id,
        plan: path.plan_id,
        document: Value::Object(plan).to_string().into_bytes().into(),
        idempotency_key: caller.idempotency_key.clone(),
        ..PutPlanRequest::default()
    };
    let written = caller.apis().put_plan(request).await?.into_inner();
    show(caller, written).await
}

async fn show(caller: &Caller, plan: proto::Plan) -> Result<Plan, Problem> {
    let path = OfPlan {
        api_id: plan.api_id,
        plan_id: plan.id,
    };
    find(caller, path).await
}

fn request(caller: &Caller, path: OfPlan) -> PlanRequest {
    PlanRequest {
        environment: caller.environment.clone(),
        api: path.api_id,
        plan: path.plan_id,
        idempotency_key: caller.idempotency_key.clone(),
    }
}

async fn delete(caller: Caller, input: Input<OfPlan>) -> Result<NoContent, Problem> {
    caller
        .apis()
        .delete_plan(request(&caller, input.path))
        .await?;
    Ok(NoContent)
}

async fn publish(caller: Caller, input: Input<OfPlan>) -> Result<Found<Plan>, Problem> {
    let request = request(&caller, input.path);
    let plan = caller.apis().publish_plan(request).await?.into_inner();
    show(&caller, plan).await.map(Found)
}

async fn deprecate(caller: Caller, input: Input<OfPlan>) -> Result<Found<Plan>, Problem> {
    let request = request(&caller, input.path);
    let plan = caller.apis().deprecate_plan(request).await?.into_inner();
    show(&caller, plan).await.map(Found)
}

async fn close(caller: Caller, input: Input<OfPlan>) -> Result<Found<Plan>, Problem> {
    let request = request(&caller, input.path);
    let plan = caller.apis().close_plan(request).await?.into_inner();
    show(&caller, plan).await.map(Found)
}
