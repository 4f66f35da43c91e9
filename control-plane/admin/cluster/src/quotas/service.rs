//! The `QuotaService` handlers.

use std::sync::Arc;

use futures::future::join;
use tidegate_control_admin_core::{
    AdminError, Call, Store, audit_actions::record_action, environment, lookup,
};
use tidegate_control_distribution::edges::EdgeDirectory;
use tidegate_control_quota::{CounterScope, GetError, Quotas, is_uncounted};
use tidegate_model::{ErrorCode, Kind, audit_event::AuditEvent, kind::Verb};
use tidegate_proto::admin::v1::{
    GetQuotaRequest, ListQuotasRequest, ListQuotasResponse, Quota, ResetQuotaRequest,
    ResetQuotaResponse, quota_service_server,
};
use tidegate_state::{EnvironmentId, StateReader};
use tokio::time::timeout_at;
use tonic::{Request, Response, Status};

use super::{names, visibility::visible_counters};

const UNCOUNTED_EDGES_MAX: usize = 10;

/// Serves `tidegate.admin.v1.QuotaService`.
#[derive(Debug)]
pub struct QuotaService {
    store: Store,
    quotas: Arc<Quotas>,
    edges: Arc<EdgeDirectory>,
}

impl QuotaService {
    pub fn new(store: Store, quotas: Arc<Quotas>, edges: Arc<EdgeDirectory>) -> Self {
        Self {
            store,
            quotas,
            edges,
        }
    }

    /// Names the first edges of an environment whose requests its counters lack.
    async fn uncounted_edges(&self, environment: &str) -> Vec<String> {
        let omitted = self.edges.filter_map(|edge| {
            (edge.environment == environment && is_uncounted(edge)).then(|| edge.edge_id.clone())
        });
        let mut omitted = omitted.await;
        omitted.sort_unstable();
        omitted.truncate(UNCOUNTED_EDGES_MAX);
        omitted
    }

    /// Resolves the environment of a request, which must exist.
    async fn environment(&self, call: &Call, requested: &str) -> Result<String, AdminError> {
        let id = environment(requested)?;
        let found = move |state: &dyn StateReader| lookup::environment(state, &id);
        Ok(self.store.read_local(call, found).await?.value.id.into())
    }

    /// Returns the counters of an environment that the caller may see.
    async fn scope(&self, call: &Call, requested: &str) -> Result<CounterScope, AdminError> {
        let (caller, environment) = (call.clone(), environment(requested)?);
        let work = move |state: &dyn StateReader| {
            visible_counters(state, &caller.identity.principal(state)?, &environment)
        };
        self.store.read_local(call, work).await
    }

    /// Adds names to counters of one environment.
    async fn with_names(
        &self,
        call: &Call,
        mut quotas: Vec<Quota>,
    ) -> Result<Vec<Quota>, AdminError> {
        let work = move |state: &dyn StateReader| {
            names::add_names(state, &mut quotas)?;
            Ok(quotas)
        };
        self.store.read_local(call, work).await
    }

    /// Waits for the response of a counter's owner, and adds names to it.
    async fn response(
        &self,
        call: &Call,
        key: &str,
        response: impl Future<Output = Result<Option<Quota>, GetError>>,
    ) -> Result<Quota, AdminError> {
        let found = timeout_at(call.deadline.at(), response).await;
        let found = found.map_err(|_elapsed| AdminError::Deadline)?;
        let found = found.map_err(|error| match error {
            GetError::State(error) => AdminError::Read(error),
            GetError::OwnerUnreachable { .. } | GetError::NotReset { .. } => {
                AdminError::Unreachable {
                    code: ErrorCode::OwnerUnreachable,
                    message: error.to_string(),
                }
            }
        })?;
        let quota = self.with_names(call, Vec::from_iter(found)).await?.pop();
        let mut quota =
            quota.ok_or_else(|| AdminError::not_found("quota with a running window", key))?;
        quota.uncounted_edges = self.uncounted_edges(&quota.environment).await;
        Ok(quota)
    }
}

#[tonic::async_trait]
impl quota_service_server::QuotaService for QuotaService {
    async fn list_quotas(
        &self,
        request: Request<ListQuotasRequest>,
    ) -> Result<Response<ListQuotasResponse>, Status> {
        let (call, request) = Call::accept(request)?;
        let scope = self.scope(&call, &request.environment).await?;
        let request = ListQuotasRequest {
            environment: self.environment(&call, &request.environment).await?,
            ..request
        };
        let revision = self.store.local_revision();
        let own_apis_only = scope != CounterScope::All;
        if scope.is_empty() {
            return Ok(Response::new(ListQuotasResponse {
                revision,
                own_apis_only,
                ..ListQuotasResponse::default()
            }));
        }
        let listed = timeout_at(call.deadline.at(), self.quotas.list(&request, &scope));
        let (listed, uncounted_edges) =
            join(listed, self.uncounted_edges(&request.environment)).await;
        let listed = listed.map_err(|_elapsed| AdminError::Deadline)?;
        let listed = listed.map_err(AdminError::from)?;
        Ok(Response::new(ListQuotasResponse {
            quotas: self.with_names(&call, listed.quotas).await?,
            revision,
            uncounted_edges,
            own_apis_only,
            ..listed
        }))
    }

    async fn get_quota(
        &self,
        request: Request<GetQuotaRequest>,
    ) -> Result<Response<Quota>, Status> {
        let (call, request) = Call::accept(request)?;
        let key = request.key.clone();
        let scope = self.scope(&call, &request.environment).await?;
        let request = GetQuotaRequest {
            environment: self.environment(&call, &request.environment).await?,
            ..request
        };
        let visible = async {
            let found = self.quotas.get(request).await;
            found.map(|found| found.filter(|quota| scope.contains(&quota.key)))
        };
        let quota = self.response(&call, &key, visible).await?;
        Ok(Response::new(quota))
    }

    async fn reset_quota(
        &self,
        request: Request<ResetQuotaRequest>,
    ) -> Result<Response<ResetQuotaResponse>, Status> {
        let (call, ResetQuotaRequest { environment, key }) = Call::accept(request)?;
        let environment = self.environment(&call, &environment).await?;
        let request = GetQuotaRequest {
            environment: environment.clone(),
            key: key.clone(),
        };
        let before = self
            .response(&call, &key, self.quotas.reset(request))
            .await?;
        tracing::info!(
            counter = before.id,
            spent = before.spent,
            actor = call.identity.name,
            "quota counter reset"
        );
        record_action(
            &self.store,
            &call,
            AuditEvent::Of(Kind::Quota, Verb::Reset),
            &EnvironmentId::unchecked(&environment),
            (Kind::Quota, before.id.clone()),
        )
        .await;
        Ok(Response::new(ResetQuotaResponse {
            before: Some(before),
        }))
    }
}
