//! Plans of an API. They are part of its draft: edges have them after the next deployment.

use http::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tidegate_model::ErrorKind;
use tidegate_proto::admin::v1::{self as proto, PlanRequest, PutPlanRequest};
use tidegate_wire::problem::Problem;

use super::{OfApi, Operations, apis};
use crate::{
    answer::{Created, Done, Entity, Found},
    caller::Caller,
    definition::{Managed, Members, NewPlanDefinition, PlanDefinition, text},
    input::{Given, Nothing, Part},
    operation::Operation,
    page::{Page, Paging},
};

pub(super) fn operations() -> Operations {
    const PLAN: &str = "/apis/{apiId}/plans/{planId}";
    Ok(vec![
        Operation::new(
            "listApiPlans",
            (Method::GET, "/apis/{apiId}/plans"),
            "Lists the plans of an API, the published ones unless told otherwise",
            list,
        )?,
        Operation::new(
            "createApiPlan",
            (Method::POST, "/apis/{apiId}/plans"),
            "Adds a plan, which is to be published",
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
            "Takes no more subscriptions to a plan",
            deprecate,
        )?,
        Operation::new(
            "closeApiPlan",
            (Method::POST, "/apis/{apiId}/plans/{planId}/_close"),
            "Closes a plan and its subscriptions for good",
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
    /// Reads the status as management writes it; a plan without one is staging.
    fn of(plan: &Members) -> Self {
        match text(plan, "status") {
            "PUBLISHED" => Self::Published,
            "DEPRECATED" => Self::Deprecated,
            "CLOSED" => Self::Closed,
            _ => Self::Staging,
        }
    }
}

impl Plan {
    fn of(api_id: &str, mut plan: Members) -> Self {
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
    /// Only plans with one of these securities.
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
    fn of(plan: &Members) -> Self {
        match text(plan, "mode") {
            "PUSH" => Self::Push,
            _ => Self::Standard,
        }
    }
}

fn published() -> Vec<PlanStatus> {
    vec![PlanStatus::Published]
}

impl Part for PlanFilter {}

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

    fn is_of(self, plan: &Members) -> bool {
        let security = plan
            .get("security")
            .and_then(|security| security.get("type"));
        security.and_then(Value::as_str) == Some(self.label())
    }
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct OfPlan {
    /// Id or name of the API.
    api_id: String,
    /// Id or name of the plan.
    plan_id: String,
}

impl Part for OfPlan {}

async fn list(
    caller: Caller,
    given: Given<OfApi, PlanFilter>,
) -> Result<Found<Page<Plan>>, Problem> {
    let api = apis::find(&caller, &given.path.api_id).await?;
    let PlanFilter {
        paging,
        statuses,
        securities,
        mode,
    } = given.query;
    let mut plans = Managed::of(&api.document)?.plans;
    plans.retain(|plan| {
        statuses.contains(&PlanStatus::of(plan))
            && (mode.is_empty() || mode.contains(&Mode::of(plan)))
            && (securities.is_empty() || securities.iter().any(|security| security.is_of(plan)))
    });
    let (plans, total) = paging.of(plans);
    let plans = plans
        .into_iter()
        .map(|plan| Plan::of(&api.id, plan))
        .collect();
    Ok(Found(Page::new(&caller, paging, plans, total)))
}

async fn get(caller: Caller, given: Given<OfPlan>) -> Result<Found<Plan>, Problem> {
    find(&caller, given.path).await.map(Found)
}

async fn find(caller: &Caller, path: OfPlan) -> Result<Plan, Problem> {
    let OfPlan { api_id, plan_id } = path;
    let api = apis::find(caller, &api_id).await?;
    let mut plans = Managed::of(&api.document)?.plans;
    let at = |member: &str| plans.iter().position(|plan| text(plan, member) == plan_id);
    let Some(at) = at("id").or_else(|| at("name")) else {
        let message = format!("plan {plan_id:?} does not exist");
        return Err(Problem::new(ErrorKind::NotFound, "NOT_FOUND", message));
    };
    Ok(Plan::of(&api.id, plans.swap_remove(at)))
}

async fn create(
    caller: Caller,
    given: Given<OfApi, Nothing, NewPlanDefinition>,
) -> Result<Created<Plan>, Problem> {
    let path = OfPlan {
        api_id: given.path.api_id,
        plan_id: String::new(),
    };
    put(&caller, path, given.body.0).await.map(Created)
}

async fn update(
    caller: Caller,
    given: Given<OfPlan, Nothing, NewPlanDefinition>,
) -> Result<Found<Plan>, Problem> {
    put(&caller, given.path, given.body.0).await.map(Found)
}

async fn put(caller: &Caller, path: OfPlan, mut plan: Members) -> Result<Plan, Problem> {
    // Both are said of a plan, never set with it.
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

async fn delete(caller: Caller, given: Given<OfPlan>) -> Result<Done, Problem> {
    caller
        .apis()
        .delete_plan(request(&caller, given.path))
        .await?;
    Ok(Done)
}

async fn publish(caller: Caller, given: Given<OfPlan>) -> Result<Found<Plan>, Problem> {
    let request = request(&caller, given.path);
    let plan = caller.apis().publish_plan(request).await?.into_inner();
    show(&caller, plan).await.map(Found)
}

async fn deprecate(caller: Caller, given: Given<OfPlan>) -> Result<Found<Plan>, Problem> {
    let request = request(&caller, given.path);
    let plan = caller.apis().deprecate_plan(request).await?.into_inner();
    show(&caller, plan).await.map(Found)
}

async fn close(caller: Caller, given: Given<OfPlan>) -> Result<Found<Plan>, Problem> {
    let request = request(&caller, given.path);
    let plan = caller.apis().close_plan(request).await?.into_inner();
    show(&caller, plan).await.map(Found)
}
