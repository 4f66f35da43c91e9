//! The `ApiService` handlers. They map calls to decisions and reads; the rules are in the files beside this one.

use std::{sync::Arc, time::Duration};

use prost::Message as _;
use tidegate_control_auth::keys::PropertyKeys;
use tidegate_control_distribution::edges::EdgeDirectory;
use tidegate_model::document::parse_value;
use tidegate_proto::admin::v1::{
    Api, ApplyRequest, ApplyResponse, CompareApiRequest, CompareApiResponse, DeleteApiRequest,
    DeleteApiResponse, DeletePlanResponse, DeployApiRequest, Deployment, DeploymentProgress,
    ExportApiRequest, ExportApiResponse, GetApiRequest, ListApisRequest, ListApisResponse,
    ListDeploymentsRequest, ListDeploymentsResponse, Plan, PlanRequest, PutPlanRequest,
    RestoreApiRequest, RollbackApiRequest, SearchApisRequest, SearchApisResponse, StartApiRequest,
    StopApiRequest, WatchDeploymentRequest, api_service_server,
};
use tidegate_state::{ResourceKind, StateReader, op::DeleteApi, query};
use tidegate_telemetry::tasks::Tasks;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status};

use super::{
    apply,
    definition::{PlanStage, find_plan, text},
    deploy::{self, Remarks},
    domains::RestrictedDomains,
    history, plans, progress, render, rollback, search,
};
use crate::{
    Call, Committed, Decision, Fault, Intent, Page, Store, client_address, document_text,
    environment, etag, lookup, mint, subscriptions::follow_on,
};

/// How long a deployment is watched when the client names no deadline.
const WATCH_TIME: Duration = Duration::from_secs(60);
/// Steps of progress waiting for a slow client.
const PROGRESS_QUEUE: usize = 4;

/// Serves `tidegate.admin.v1.ApiService`.
#[derive(Debug)]
pub(crate) struct ApiService {
    store: Store,
    edges: Arc<EdgeDirectory>,
    property_keys: PropertyKeys,
    tasks: Tasks,
    domains: Option<Arc<RestrictedDomains>>,
}

impl ApiService {
    /// `domains` are those that APIs must stay in, if there are any.
    pub(crate) fn new(
        store: Store,
        edges: Arc<EdgeDirectory>,
        property_keys: PropertyKeys,
        tasks: Tasks,
        domains: Option<Arc<RestrictedDomains>>,
    ) -> Self {
        Self {
            store,
            edges,
            property_keys,
            tasks,
            domains,
        }
    }

    /// Reads the API that a write was about.
    async fn answer(
        &self,
        call: &Call,
        committed: &Committed,
        environment: String,
        api: String,
    ) -> Result<Response<Api>, Status> {
        let work = move |state: &dyn StateReader| {
            let stored = lookup::api(state, &environment, &api)?;
            render::api(state, &environment, &stored)
        };
        Ok(Response::new(
            self.store.read_after(call, committed, work).await?,
        ))
    }

    /// Reads the deployment that a write made of the API it told the id of.
    async fn answer_deployment(
        &self,
        call: &Call,
        committed: &Committed,
        environment: String,
    ) -> Result<Response<Deployment>, Status> {
        let api = committed.told();
        let number = committed.numbers.first().copied().unwrap_or_default();
        let work = move |state: &dyn StateReader| {
            let stored = lookup::api(state, &environment, &api)?;
            let record = lookup::deployment(state, &environment, &stored.value, number)?;
            let notices = rollback::notices(state, &environment, &record)?;
            let deployment = Deployment {
                notices: notices.iter().map(render::notice).collect(),
                ..render::deployment(&record, stored.value.deployed_number)
            };
            let used = client_address::Use::find(state, &environment, "api", &record.api_id)?;
            Ok((deployment, used))
        };
        let (mut deployment, used) = self.store.read_after(call, committed, work).await?;
        deployment
            .notices
            .extend(client_address::warning(&self.edges, used).await);
        Ok(Response::new(deployment))
    }

    async fn set_started(
        &self,
        call: Call,
        intent: Intent,
        environment: String,
        api: String,
        started: bool,
    ) -> Result<Response<Api>, Status> {
        let (target, name) = (environment.clone(), api.clone());
        let decide =
            move |state: &dyn StateReader| deploy::set_started(state, &target, &name, started);
        let committed = self.store.write(&call, &intent, decide).await?;
        self.answer(&call, &committed, environment, api).await
    }

    async fn advance_plan(
        &self,
        request: Request<PlanRequest>,
        method: &str,
        next: PlanStage,
    ) -> Result<Response<Plan>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let intent = Intent::new(&call, method, &body.idempotency_key, &body.encode_to_vec())?;
        let environment = environment(&body.environment)?;
        let (target, api, plan) = (environment.clone(), body.api.clone(), body.plan);
        let decide =
            move |state: &dyn StateReader| plans::advance(state, &target, &api, &plan, next);
        let committed = self.store.write(&call, &intent, decide).await?;
        self.answer_plan(&call, &committed, environment, body.api)
            .await
    }

    /// Reads the plan that a write told the id of.
    async fn answer_plan(
        &self,
        call: &Call,
        committed: &Committed,
        environment: String,
        api: String,
    ) -> Result<Response<Plan>, Status> {
        let plan = committed.told();
        let work = move |state: &dyn StateReader| {
            let stored = lookup::api(state, &environment, &api)?;
            let mut document = lookup::document(&stored.value)?;
            let found = find_plan(&mut document, &plan);
            let found = found.ok_or_else(|| Fault::not_found("plan", &plan))?;
            Ok(render::plan(&stored.value.id, found))
        };
        Ok(Response::new(
            self.store.read_after(call, committed, work).await?,
        ))
    }
}

#[tonic::async_trait]
impl api_service_server::ApiService for ApiService {
    async fn apply(
        &self,
        request: Request<ApplyRequest>,
    ) -> Result<Response<ApplyResponse>, Status> {
        let call = Call::of(&request)?;
        let body = document_text::merged(request.into_inner());
        let environment = environment(&body.environment)?;
        let keys = &self.property_keys;
        let digest = keys
            .digest(&environment, &body.encode_to_vec())
            .map_err(Fault::from)?;
        let intent = Intent::new(&call, "Apply", &body.idempotency_key, &digest)?;
        let key = keys.key(&environment).map_err(Fault::from)?;
        let (target, seed, dry_run) = (environment.clone(), intent.seed(), body.dry_run);
        // Documents may be large: parsing them leaves the threads that serve connections.
        let domains = self.domains.clone();
        let parsed = tokio::task::spawn_blocking(move || {
            let parsed = apply::parse(target, key, &body, seed)?;
            match &domains {
                Some(domains) => parsed.restricted(domains),
                None => Ok(parsed),
            }
        });
        let parsed = parsed
            .await
            .map_err(|error| Fault::Internal(error.to_string()))??;
        let decide = move |state: &dyn StateReader| apply::decide(state, &parsed);
        let committed = if dry_run {
            let answer = self.store.read(&call, decide).await?.answer;
            Committed {
                answer,
                ..Committed::default()
            }
        } else {
            self.store.write(&call, &intent, decide).await?
        };
        let written = committed.clone();
        let target = environment.clone();
        let work = move |state: &dyn StateReader| {
            let response = apply::complete(state, &target, &written)?;
            let deployed = response.results.iter().filter(|_| !dry_run);
            let uses =
                deployed.map(|result| client_address::Use::of_result(state, &target, result));
            let uses = uses.collect::<Result<Vec<_>, _>>()?;
            Ok((response, uses))
        };
        let (mut response, uses) = self.store.read_after(&call, &committed, work).await?;
        for (result, used) in response.results.iter_mut().zip(uses) {
            result
                .notices
                .extend(client_address::warning(&self.edges, used).await);
        }
        if !dry_run {
            for id in apply::updated_applications(&response) {
                follow_on(&self.store, &call, &intent, &committed, &environment, id).await?;
            }
        }
        Ok(Response::new(response))
    }

    async fn get_api(&self, request: Request<GetApiRequest>) -> Result<Response<Api>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let environment = environment(&body.environment)?;
        let work = move |state: &dyn StateReader| {
            let stored = lookup::api(state, &environment, &body.api)?;
            render::api(state, &environment, &stored)
        };
        Ok(Response::new(self.store.read(&call, work).await?))
    }

    async fn list_apis(
        &self,
        request: Request<ListApisRequest>,
    ) -> Result<Response<ListApisResponse>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let environment = environment(&body.environment)?;
        let page = Page::parse(body.page_size, &body.page_token, &["apis", &environment])?;
        let work = move |state: &dyn StateReader, revision| {
            lookup::environment(state, &environment)?;
            let found = query::apis(state, &environment, page.after_id()?.as_deref(), page.size)?;
            let apis = found.items.iter().map(|api| {
                // A list is for finding; the documents of 500 APIs would not fit one message.
                Ok(Api {
                    document: Default::default(),
                    document_text: String::new(),
                    feed: None,
                    ..render::api(state, &environment, api)?
                })
            });
            Ok(ListApisResponse {
                revision,
                apis: apis.collect::<Result<_, Fault>>()?,
                next_page_token: page.next(found.next.as_deref()),
            })
        };
        Ok(Response::new(
            self.store.read_with_revision(&call, work).await?,
        ))
    }

    async fn search_apis(
        &self,
        request: Request<SearchApisRequest>,
    ) -> Result<Response<SearchApisResponse>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let environment = environment(&body.environment)?;
        let work = move |state: &dyn StateReader, revision| {
            search::search(state, &environment, &body, revision)
        };
        Ok(Response::new(
            self.store.read_with_revision(&call, work).await?,
        ))
    }

    async fn delete_api(
        &self,
        request: Request<DeleteApiRequest>,
    ) -> Result<Response<DeleteApiResponse>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let intent = Intent::new(
            &call,
            "DeleteApi",
            &body.idempotency_key,
            &body.encode_to_vec(),
        )?;
        let environment = environment(&body.environment)?;
        let decide = move |state: &dyn StateReader| delete(state, &environment, &body);
        self.store.write(&call, &intent, decide).await?;
        Ok(Response::new(DeleteApiResponse {}))
    }

    async fn export_api(
        &self,
        request: Request<ExportApiRequest>,
    ) -> Result<Response<ExportApiResponse>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let environment = environment(&body.environment)?;
        let work = move |state: &dyn StateReader| history::export(state, &environment, &body);
        Ok(Response::new(self.store.read(&call, work).await?))
    }

    async fn deploy_api(
        &self,
        request: Request<DeployApiRequest>,
    ) -> Result<Response<Deployment>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let intent = Intent::new(
            &call,
            "DeployApi",
            &body.idempotency_key,
            &body.encode_to_vec(),
        )?;
        let environment = environment(&body.environment)?;
        let remarks = Remarks::parse(&body.label, &body.message)?;
        let target = environment.clone();
        let decide = move |state: &dyn StateReader| {
            deploy::deploy_draft(state, &target, &body.api, &body.if_match, &remarks)
        };
        let committed = self.store.write(&call, &intent, decide).await?;
        self.answer_deployment(&call, &committed, environment).await
    }

    async fn rollback_api(
        &self,
        request: Request<RollbackApiRequest>,
    ) -> Result<Response<Deployment>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let content = body.encode_to_vec();
        let intent = Intent::new(&call, "RollbackApi", &body.idempotency_key, &content)?;
        let environment = environment(&body.environment)?;
        let remarks = Remarks::parse(&body.label, &body.message)?;
        let target = environment.clone();
        let decide = move |state: &dyn StateReader| {
            rollback::roll_back(state, &target, &body.api, body.number, &remarks)
        };
        let committed = self.store.write(&call, &intent, decide).await?;
        self.answer_deployment(&call, &committed, environment).await
    }

    async fn restore_api(
        &self,
        request: Request<RestoreApiRequest>,
    ) -> Result<Response<Api>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let content = body.encode_to_vec();
        let intent = Intent::new(&call, "RestoreApi", &body.idempotency_key, &content)?;
        let environment = environment(&body.environment)?;
        let target = environment.clone();
        let decide = move |state: &dyn StateReader| {
            rollback::restore(state, &target, &body.api, body.number)
        };
        let committed = self.store.write(&call, &intent, decide).await?;
        let api = committed.told();
        self.answer(&call, &committed, environment, api).await
    }

    async fn start_api(&self, request: Request<StartApiRequest>) -> Result<Response<Api>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let intent = Intent::new(
            &call,
            "StartApi",
            &body.idempotency_key,
            &body.encode_to_vec(),
        )?;
        let environment = environment(&body.environment)?;
        self.set_started(call, intent, environment, body.api, true)
            .await
    }

    async fn stop_api(&self, request: Request<StopApiRequest>) -> Result<Response<Api>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let intent = Intent::new(
            &call,
            "StopApi",
            &body.idempotency_key,
            &body.encode_to_vec(),
        )?;
        let environment = environment(&body.environment)?;
        self.set_started(call, intent, environment, body.api, false)
            .await
    }

    async fn list_deployments(
        &self,
        request: Request<ListDeploymentsRequest>,
    ) -> Result<Response<ListDeploymentsResponse>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let environment = environment(&body.environment)?;
        let work = move |state: &dyn StateReader, revision| {
            history::list(state, &environment, &body, revision)
        };
        Ok(Response::new(
            self.store.read_with_revision(&call, work).await?,
        ))
    }

    async fn compare_api(
        &self,
        request: Request<CompareApiRequest>,
    ) -> Result<Response<CompareApiResponse>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let environment = environment(&body.environment)?;
        let work = move |state: &dyn StateReader| history::compare(state, &environment, &body);
        Ok(Response::new(self.store.read(&call, work).await?))
    }

    type WatchDeploymentStream = ReceiverStream<Result<DeploymentProgress, Status>>;

    async fn watch_deployment(
        &self,
        request: Request<WatchDeploymentRequest>,
    ) -> Result<Response<Self::WatchDeploymentStream>, Status> {
        let mut call = Call::of(&request)?;
        let body = request.into_inner();
        let environment = environment(&body.environment)?;
        let work = move |state: &dyn StateReader| progress::target(state, &environment, &body);
        let target = self.store.read(&call, work).await?;
        call.deadline = call.deadline.or(WATCH_TIME);
        let (sender, receiver) = mpsc::channel(PROGRESS_QUEUE);
        let (store, edges) = (self.store.clone(), Arc::clone(&self.edges));
        self.tasks.spawn(
            "watch_deployment",
            progress::follow(store, edges, call, target, sender),
        );
        Ok(Response::new(ReceiverStream::new(receiver)))
    }

    async fn publish_plan(&self, request: Request<PlanRequest>) -> Result<Response<Plan>, Status> {
        self.advance_plan(request, "PublishPlan", PlanStage::Published)
            .await
    }

    async fn deprecate_plan(
        &self,
        request: Request<PlanRequest>,
    ) -> Result<Response<Plan>, Status> {
        self.advance_plan(request, "DeprecatePlan", PlanStage::Deprecated)
            .await
    }

    async fn close_plan(&self, request: Request<PlanRequest>) -> Result<Response<Plan>, Status> {
        self.advance_plan(request, "ClosePlan", PlanStage::Closed)
            .await
    }

    async fn put_plan(&self, request: Request<PutPlanRequest>) -> Result<Response<Plan>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let intent = Intent::new(
            &call,
            "PutPlan",
            &body.idempotency_key,
            &body.encode_to_vec(),
        )?;
        let environment = environment(&body.environment)?;
        let given = parse_value("plan", &document_text::plan(&body)?);
        let given = given.map_err(|violation| Fault::Invalid(vec![violation]))?;
        let new_id = mint::resource_id("plan", &intent.seed());
        let (target, api, plan) = (environment.clone(), body.api.clone(), body.plan);
        let decide =
            move |state: &dyn StateReader| plans::put(state, &target, &api, &plan, &given, &new_id);
        let committed = self.store.write(&call, &intent, decide).await?;
        self.answer_plan(&call, &committed, environment, body.api)
            .await
    }

    async fn delete_plan(
        &self,
        request: Request<PlanRequest>,
    ) -> Result<Response<DeletePlanResponse>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let intent = Intent::new(
            &call,
            "DeletePlan",
            &body.idempotency_key,
            &body.encode_to_vec(),
        )?;
        let environment = environment(&body.environment)?;
        let decide = move |state: &dyn StateReader| {
            plans::delete(state, &environment, &body.api, &body.plan)
        };
        self.store.write(&call, &intent, decide).await?;
        Ok(Response::new(DeletePlanResponse {}))
    }
}

fn delete(
    state: &dyn StateReader,
    environment: &str,
    request: &DeleteApiRequest,
) -> Result<Decision, Fault> {
    let stored = lookup::api(state, environment, &request.api)?;
    let record = &stored.value;
    let what = format!("API {:?}", record.name);
    let current = etag::of_api(record, record.started);
    etag::check(&what, current, &request.if_match)?;
    if !request.close_plans {
        if record.started && record.deployed_number > 0 {
            return Err(Fault::refused(
                "API_STARTED",
                "stop the API first, or close its plans",
            ));
        }
        let document = lookup::document(record)?;
        let plans = document.get("plans").and_then(serde_json::Value::as_array);
        let live = plans
            .into_iter()
            .flatten()
            .filter(|plan| PlanStage::of(plan).is_live());
        let names: Vec<&str> = live.filter_map(|plan| text(plan, "name")).collect();
        if !names.is_empty() {
            return Err(Fault::refused(
                "PLAN_OPEN",
                format!("close these plans first: {}", names.join(", ")),
            ));
        }
    }
    let mut decision = Decision::default();
    decision.relies_on(ResourceKind::Api, environment, &record.id, stored.revision);
    let op = DeleteApi {
        environment: environment.to_owned(),
        id: record.id.clone(),
    };
    decision.ops.push(op.into());
    Ok(decision)
}
