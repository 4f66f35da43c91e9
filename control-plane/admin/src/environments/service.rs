//! The `EnvironmentService` handlers.

use std::sync::Arc;

use bytes::Bytes;
use tidegate_control_auth::{Requirement, keys::PropertyKeys};
use tidegate_proto::admin::v1::{
    ApplyRequest, ApplyResponse, CreateEnvironmentRequest, Environment, ListEnvironmentsRequest,
    ListEnvironmentsResponse, PromoteApiRequest, api_service_server::ApiService as _,
    environment_service_server,
};
use tidegate_state::StateReader;
use tonic::{Request, Response, Status};

use super::{create, promotion::Promotion};
use crate::{
    AdminError, Call, IdempotentRequest, SecretDeriver, Store, apis::ApiService, environment,
    reviews, scores,
};

/// Serves `tidegate.admin.v1.EnvironmentService`.
#[derive(Debug)]
pub(crate) struct EnvironmentService {
    pub store: Store,
    pub mint: SecretDeriver,
    pub keys: PropertyKeys,
    pub apis: Arc<ApiService>,
}

#[tonic::async_trait]
impl environment_service_server::EnvironmentService for EnvironmentService {
    async fn create_environment(
        &self,
        request: Request<CreateEnvironmentRequest>,
    ) -> Result<Response<Environment>, Status> {
        let call = Call::of(&request)?;
        let CreateEnvironmentRequest {
            id,
            idempotency_key,
        } = request.into_inner();
        let idempotency =
            IdempotentRequest::new(&call, "CreateEnvironment", &idempotency_key, id.as_bytes())?;
        let pepper = self.mint.secret("pepper", &idempotency.seed());
        let pepper = Bytes::from(pepper.map_err(AdminError::from)?);
        let created = Environment {
            id: id.clone(),
            requires_review: false,
            minimum_score: 0,
        };
        let prepare = move |state: &dyn StateReader| create::prepare(state, &id, pepper.clone());
        self.store.write(&call, &idempotency, prepare).await?;
        Ok(Response::new(created))
    }

    async fn list_environments(
        &self,
        request: Request<ListEnvironmentsRequest>,
    ) -> Result<Response<ListEnvironmentsResponse>, Status> {
        let call = Call::of(&request)?;
        let work = |state: &dyn StateReader, revision| {
            let ids = create::ids(state)?.into_iter();
            let environments = ids.map(|id| {
                Ok(Environment {
                    requires_review: reviews::is_required(state, &id)?,
                    minimum_score: scores::minimum(state, &id)?,
                    id,
                })
            });
            Ok(ListEnvironmentsResponse {
                environments: environments.collect::<Result<_, AdminError>>()?,
                revision,
            })
        };
        let listed = self.store.read_with_revision(&call, work).await?;
        Ok(Response::new(listed))
    }

    async fn promote_api(
        &self,
        request: Request<PromoteApiRequest>,
    ) -> Result<Response<ApplyResponse>, Status> {
        let call = Call::of(&request)?;
        let (metadata, mut extensions, body) = request.into_parts();
        let source = environment(&body.environment)?;
        let target = body.target_environment;
        if target.is_empty() || target == source || environment(&target).is_err() {
            let expected = format!("the id of an environment other than {source}");
            return Err(AdminError::field("target_environment", &expected).into());
        }
        let promotion = Promotion {
            key: self.keys.key(&source).map_err(AdminError::from)?,
            source,
            target: target.clone(),
            api: body.api,
        };
        let document = self
            .store
            .read_as(&call, move |state, principal, _revision| {
                Ok((
                    promotion.original(state, principal)?,
                    promotion.document(state, principal)?,
                ))
            });
        let (original, document) = document.await?;
        let apply = ApplyRequest {
            environment: target,
            documents: vec![document],
            dry_run: body.dry_run,
            idempotency_key: body.idempotency_key,
            ..ApplyRequest::default()
        };
        // The rest is an ordinary apply, under the caller's rights in the target.
        extensions.insert(Requirement::PerResource);
        extensions.insert(original);
        let request = Request::from_parts(metadata, extensions, apply);
        self.apis.apply(request).await
    }
}
