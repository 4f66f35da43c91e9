//! The `ApiService` handlers. They map calls to reads and writes; the rules are in the sibling
//! modules.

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
    deploy::{self, DeploymentAnnotation},
    domains::RestrictedDomains,
    history, plans, progress, refresh_secret_rejections, render, rollback, search,
};
use crate::{
    AdminError, Call, Committed, IdempotentRequest, Page, PreparedWrite, Store, client_address,
    document_text, environment, etag, lookup, mint, subscriptions::propagate_remaining,
};

/// Default timeout for watching a deployment.
const WATCH_TIMEOUT: Duration = Duration::from_secs(60);
/// Progress messages buffered for a slow client.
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
    /// Creates the service. If `domains` is set, API hosts are restricted to them.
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

    /// Reads the API that a write changed.
    async fn api_response(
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

    /// Reads the deployment that a write created. The write's response data is the API ID.
    async fn deployment_response(
        &self,
        call: &Call,
        committed: &Committed,
        environment: String,
    ) -> Result<Response<Deployment>, Status> {
        let api = committed.response_text();
        let number = committed.numbers.first().copied().unwrap_or_default();
        let work = move |state: &dyn StateReader| {
            let stored = lookup::api(state, &environment, &api)?;
            let record = lookup::deployment(state, &environment, &stored.value, number)?;
            let notices = rollback::notices(state, &environment, &record)?;
            let deployment = Deployment {
                notices: notices.iter().map(render::notice).collect(),
                ..render::deployment(&record, stored.value.deployed_number)
            };
            let used =
                client_address::ClientAddressUse::find(state, &environment, "api", &record.api_id)?;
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
        idempotency: IdempotentRequest,
        environment: String,
        api: String,
        started: bool,
    ) -> Result<Response<Api>, Status> {
        let (target, name) = (environment.clone(), api.clone());
        let prepare =
            move |state: &dyn StateReader| deploy::set_started(state, &target, &name, started);
        let committed = self.store.write(&call, &idempotency, prepare).await?;
        self.api_response(&call, &committed, environment, api).await
    }

    async fn advance_plan(
        &self,
        request: Request<PlanRequest>,
        method: &str,
        next: PlanStage,
    ) -> Result<Response<Plan>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let idempotency =
            IdempotentRequest::new(&call, method, &body.idempotency_key, &body.encode_to_vec())?;
        let environment = environment(&body.environment)?;
        let (target, api, plan) = (environment.clone(), body.api.clone(), body.plan);
        let prepare =
            move |state: &dyn StateReader| plans::advance(state, &target, &api, &plan, next);
        let committed = self.store.write(&call, &idempotency, prepare).await?;
        self.plan_response(&call, &committed, environment, body.api)
            .await
    }

    /// Reads the plan whose ID is the write's response data.
    async fn plan_response(
        &self,
        call: &Call,
        committed: &Committed,
        environment: String,
        api: String,
    ) -> Result<Response<Plan>, Status> {
        let plan = committed.response_text();
        let work = move |state: &dyn StateReader| {
            let stored = lookup::api(state, &environment, &api)?;
            let mut document = lookup::document(&stored.value)?;
            let found = find_plan(&mut document, &plan);
            let found = found.ok_or_else(|| AdminError::not_found("plan", &plan))?;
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
            .map_err(AdminError::from)?;
        let idempotency = IdempotentRequest::new(&call, "Apply", &body.idempotency_key, &digest)?;
        let key = keys.key(&environment).map_err(AdminError::from)?;
        let (target, seed, dry_run) = (environment.clone(), idempotency.seed(), body.dry_run);
        // Documents can be large, so parse them off the runtime's worker threads.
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
            .map_err(|error| AdminError::Internal(error.to_string()))??;
        let prepare = move |state: &dyn StateReader| apply::prepare(state, &parsed);
        let committed = if dry_run {
            let response_data = self.store.read(&call, prepare).await?.response;
            Committed {
                response: response_data,
                ..Committed::default()
            }
        } else {
            self.store.write(&call, &idempotency, prepare).await?
        };
        let written = committed.clone();
        let target = environment.clone();
        let work = move |state: &dyn StateReader| {
            let response = apply::complete(state, &target, &written)?;
            let deployed = response.results.iter().filter(|_| !dry_run);
            let uses = deployed
                .map(|result| client_address::ClientAddressUse::of_result(state, &target, result));
            let uses = uses.collect::<Result<Vec<_>, _>>()?;
            Ok((response, uses))
        };
        let (mut response, uses) = self.store.read_after(&call, &committed, work).await?;
        let deployments = response
            .results
            .iter_mut()
            .filter_map(|result| result.deployment.as_mut());
        refresh_secret_rejections(&self.edges, deployments.collect()).await;
        for (result, used) in response.results.iter_mut().zip(uses) {
            result
                .notices
                .extend(client_address::warning(&self.edges, used).await);
        }
        if !dry_run {
            for id in apply::updated_applications(&response) {
                propagate_remaining(
                    &self.store,
                    &call,
                    &idempotency,
                    &committed,
                    &environment,
                    id,
                )
                .await?;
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
                // Lists omit documents: those of 500 APIs would not fit into one message.
                Ok(Api {
                    document: Default::default(),
                    document_text: String::new(),
                    feed: None,
                    ..render::api(state, &environment, api)?
                })
            });
            Ok(ListApisResponse {
                revision,
                apis: apis.collect::<Result<_, AdminError>>()?,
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
        let idempotency = IdempotentRequest::new(
            &call,
            "DeleteApi",
            &body.idempotency_key,
            &body.encode_to_vec(),
        )?;
        let environment = environment(&body.environment)?;
        let prepare = move |state: &dyn StateReader| delete(state, &environment, &body);
        self.store.write(&call, &idempotency, prepare).await?;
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
        let idempotency = IdempotentRequest::new(
            &call,
            "DeployApi",
            &body.idempotency_key,
            &body.encode_to_vec(),
        )?;
        let environment = environment(&body.environment)?;
        let annotation = DeploymentAnnotation::parse(&body.label, &body.message)?;
        let target = environment.clone();
        let prepare = move |state: &dyn StateReader| {
            deploy::deploy_draft(state, &target, &body.api, &body.if_match, &annotation)
        };
        let committed = self.store.write(&call, &idempotency, prepare).await?;
        self.deployment_response(&call, &committed, environment)
            .await
    }

    async fn rollback_api(
        &self,
        request: Request<RollbackApiRequest>,
    ) -> Result<Response<Deployment>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let content = body.encode_to_vec();
        let idempotency =
            IdempotentRequest::new(&call, "RollbackApi", &body.idempotency_key, &content)?;
        let environment = environment(&body.environment)?;
        let annotation = DeploymentAnnotation::parse(&body.label, &body.message)?;
        let target = environment.clone();
        let prepare = move |state: &dyn StateReader| {
            rollback::roll_back(state, &target, &body.api, body.number, &annotation)
        };
        let committed = self.store.write(&call, &idempotency, prepare).await?;
        self.deployment_response(&call, &committed, environment)
            .await
    }

    async fn restore_api(
        &self,
        request: Request<RestoreApiRequest>,
    ) -> Result<Response<Api>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let content = body.encode_to_vec();
        let idempotency =
            IdempotentRequest::new(&call, "RestoreApi", &body.idempotency_key, &content)?;
        let environment = environment(&body.environment)?;
        let target = environment.clone();
        let prepare = move |state: &dyn StateReader| {
            rollback::restore(state, &target, &body.api, body.number)
        };
        let committed = self.store.write(&call, &idempotency, prepare).await?;
        let api = committed.response_text();
        self.api_response(&call, &committed, environment, api).await
    }

    async fn start_api(&self, request: Request<StartApiRequest>) -> Result<Response<Api>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let idempotency = IdempotentRequest::new(
            &call,
            "StartApi",
            &body.idempotency_key,
            &body.encode_to_vec(),
        )?;
        let environment = environment(&body.environment)?;
        self.set_started(call, idempotency, environment, body.api, true)
            .await
    }

    async fn stop_api(&self, request: Request<StopApiRequest>) -> Result<Response<Api>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let idempotency = IdempotentRequest::new(
            &call,
            "StopApi",
            &body.idempotency_key,
            &body.encode_to_vec(),
        )?;
        let environment = environment(&body.environment)?;
        self.set_started(call, idempotency, environment, body.api, false)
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
        let mut listed = self.store.read_with_revision(&call, work).await?;
        refresh_secret_rejections(&self.edges, listed.deployments.iter_mut().collect()).await;
        Ok(Response::new(listed))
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
        call.deadline = call.deadline.or(WATCH_TIMEOUT);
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
        let idempotency = IdempotentRequest::new(
            &call,
            "PutPlan",
            &body.idempotency_key,
            &body.encode_to_vec(),
        )?;
        let environment = environment(&body.environment)?;
        let given = parse_value("plan", &document_text::plan(&body)?);
        let given = given.map_err(|violation| AdminError::Invalid(vec![violation]))?;
        let new_id = mint::resource_id("plan", &idempotency.seed());
        let (target, api, plan) = (environment.clone(), body.api.clone(), body.plan);
        let prepare =
            move |state: &dyn StateReader| plans::put(state, &target, &api, &plan, &given, &new_id);
        let committed = self.store.write(&call, &idempotency, prepare).await?;
        self.plan_response(&call, &committed, environment, body.api)
            .await
    }

    async fn delete_plan(
        &self,
        request: Request<PlanRequest>,
    ) -> Result<Response<DeletePlanResponse>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let idempotency = IdempotentRequest::new(
            &call,
            "DeletePlan",
            &body.idempotency_key,
            &body.encode_to_vec(),
        )?;
        let environment = environment(&body.environment)?;
        let prepare = move |state: &dyn StateReader| {
            plans::delete(state, &environment, &body.api, &body.plan)
        };
        self.store.write(&call, &idempotency, prepare).await?;
        Ok(Response::new(DeletePlanResponse {}))
    }
}

fn delete(
    state: &dyn StateReader,
    environment: &str,
    request: &DeleteApiRequest,
) -> Result<PreparedWrite, AdminError> {
    let stored = lookup::api(state, environment, &request.api)?;
    let record = &stored.value;
    let resource = format!("API {:?}", record.name);
    let current = etag::of_api(record, record.started);
    etag::check(&resource, current, &request.if_match)?;
    if !request.close_plans {
        if record.started && record.deployed_number > 0 {
            return Err(AdminError::precondition(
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
            return Err(AdminError::precondition(
                "PLAN_OPEN",
                format!("close these plans first: {}", names.join(", ")),
            ));
        }
    }
    let mut write = PreparedWrite::default();
    write.require_revision(ResourceKind::Api, environment, &record.id, stored.revision);
    let op = DeleteApi {
        environment: environment.to_owned(),
        id: record.id.clone(),
    };
    write.ops.push(op.into());
    Ok(write)
}
