//! The `SubscriptionService` handlers.

use std::{collections::BTreeMap, slice, sync::Arc};

use prost::Message as _;
use tidegate_control_admin_core::{
    AdminError, Call, Committed, Store, WriteCall, await_propagation, environment, lookup,
    mint::SecretDeriver, paging::Page,
};
use tidegate_control_credentials::keys::PropertyKeys;
use tidegate_control_distribution::edges::EdgeDirectory;
use tidegate_control_rights::{Principal, Target};
use tidegate_model::access::{Action, Permission};
use tidegate_proto::admin::v1::{
    AcceptSubscriptionRequest, ApiKey, CreateSubscriptionRequest, CreateSubscriptionResponse,
    CreateSubscriptionsRequest, CreateSubscriptionsResponse, ExpireKeyRequest,
    GetSubscriptionRequest, KeyActionRequest, ListKeysRequest, ListKeysResponse,
    ListSubscriptionIssuesRequest, ListSubscriptionIssuesResponse, ListSubscriptionsRequest,
    ListSubscriptionsResponse, RenewKeyRequest, SearchSubscriptionsRequest,
    SearchSubscriptionsResponse, Subscription, SubscriptionActionRequest,
    TransferSubscriptionRequest, UpdateSubscriptionRequest, subscription_service_server,
};
use tidegate_state::{
    ApiId, EnvironmentId, StateReader, SubscriptionId, SubscriptionRecord, SubscriptionStatus,
};
use tonic::{Request, Response, Status};

use super::{
    create::{self, NewSubscription, Origin},
    issues, keys,
    lifecycle::{self, FirstKey, Period, Transition},
    list,
    metadata::check_metadata,
    offer::Terms,
    render::{self, Names},
    rights,
    rotate::{self, KeyInvalidation},
    search,
    webhook::{Submitted, signing_secret},
};
use crate::brokers::end_position;

/// Serves `tidegate.admin.v1.SubscriptionService`.
#[derive(Clone, Debug)]
pub struct SubscriptionService {
    pub store: Store,
    pub mint: SecretDeriver,
    pub keys: PropertyKeys,
    pub edges: Arc<EdgeDirectory>,
    pub terms: &'static dyn Terms,
}

impl SubscriptionService {
    /// Gives a new subscription its webhook, and returns its signing secret; empty without a webhook.
    pub(super) fn add_webhook(
        &self,
        environment: &EnvironmentId,
        new: &mut NewSubscription,
        submitted: Option<Submitted>,
    ) -> Result<String, AdminError> {
        let Some(submitted) = submitted else {
            return Ok(String::new());
        };
        let secret = signing_secret(&self.mint, &new.seed)?;
        new.webhook = Some(Box::new(submitted.create(
            &self.keys.key(environment)?,
            &new.id(),
            &secret,
        )?));
        Ok(secret)
    }

    /// Gives new webhooks the ends of their topics.
    pub(super) async fn add_start_positions(
        &self,
        call: &Call,
        environment: &EnvironmentId,
        all: &mut [NewSubscription],
    ) {
        /// So that one request stays within the size of a log entry, and within its deadline.
        const BYTES_MAX: usize = 1024 * 1024;
        const APIS_MAX: usize = 3;
        let (mut positions, mut bytes) = (BTreeMap::new(), 0);
        for NewSubscription { api, webhook, .. } in all {
            let Some(webhook) = webhook else { continue };
            if !positions.contains_key(api) && positions.len() < APIS_MAX {
                let name = api.clone();
                positions.insert(
                    api.clone(),
                    end_position((&self.store, &self.edges), call, environment, |_, _| {
                        Ok(Some(ApiId::unchecked(name)))
                    })
                    .await,
                );
            }
            if let Some(position) = positions
                .get(api)
                .filter(|position| bytes + position.len() <= BYTES_MAX)
            {
                bytes += position.len();
                webhook.start_position.clone_from(position);
            }
        }
    }

    /// Reads the subscription after a write, and waits briefly for the change to reach the edges.
    pub(crate) async fn read_result(
        &self,
        call: &Call,
        committed: &Committed,
        environment: EnvironmentId,
        id: String,
    ) -> Result<(SubscriptionRecord, Subscription), AdminError> {
        let target = environment.clone();
        let work = move |state: &dyn StateReader| {
            let stored = lookup::subscription(state, &target, &id)?;
            let message = render::subscription(&mut Names::new(state, &target), &stored)?;
            Ok((stored.value, message))
        };
        let (stored, message) = self.store.read_after(call, committed, work).await?;
        self.wait_for_edges(&environment, &stored, committed)
            .await?;
        Ok((stored, message))
    }

    /// Waits briefly for a subscription change to reach the edges.
    async fn wait_for_edges(
        &self,
        environment: &EnvironmentId,
        stored: &SubscriptionRecord,
        committed: &Committed,
    ) -> Result<(), AdminError> {
        if may_be_on_edges(stored.status()) {
            let (api_id, revision) = (&stored.api_id, committed.revision);
            await_propagation::edges(&self.store, &self.edges, environment, api_id, revision)
                .await?;
        }
        Ok(())
    }

    /// Builds the response that reveals a new key, but only if the stored subscription has it.
    async fn key_response(
        &self,
        call: &WriteCall,
        committed: &Committed,
        environment: EnvironmentId,
        id: SubscriptionId,
        key: String,
    ) -> Result<Response<CreateSubscriptionResponse>, Status> {
        let (target, seed) = (environment.clone(), call.seed());
        let work = move |state: &dyn StateReader| {
            render::with_key(&mut Names::new(state, &target), &id, &key, &seed)
        };
        let (stored, response) = self.store.read_after(call, committed, work).await?;
        self.wait_for_edges(&environment, &stored, committed)
            .await?;
        Ok(Response::new(response))
    }

    async fn transition(
        &self,
        request: Request<SubscriptionActionRequest>,
        method: &str,
        transition: Transition,
    ) -> Result<Response<Subscription>, Status> {
        let (call, body) = WriteCall::accept(request, method)?;
        let environment = environment(&body.environment)?;
        let (target, id) = (environment.clone(), body.id.clone());
        let prepare =
            move |state: &dyn StateReader| lifecycle::transition(state, &target, &id, transition);
        let committed = self.store.write(&call, prepare).await?;
        let (_, message) = self
            .read_result(&call, &committed, environment, body.id)
            .await?;
        Ok(Response::new(message))
    }

    async fn invalidate_key(
        &self,
        call: WriteCall,
        environment: EnvironmentId,
        key: String,
        invalidation: KeyInvalidation,
    ) -> Result<Response<ApiKey>, Status> {
        let target = environment.clone();
        let prepare = move |state: &dyn StateReader| {
            rotate::invalidate_key(state, &target, &key, invalidation)
        };
        let committed = self.store.write(&call, prepare).await?;
        let key_id = committed.response_text();
        let (target, invalidated) = (environment.clone(), key_id.clone());
        let holder = move |state: &dyn StateReader| {
            Ok(lookup::find_key(state, &target, &invalidated)?.0.value.id)
        };
        let subscription = self.store.read_after(&call, &committed, holder).await?;
        let (stored, _) = self
            .read_result(&call, &committed, environment, subscription.into())
            .await?;
        let found = stored.keys.iter().find(|key| key.id == key_id);
        let found = found.ok_or_else(|| AdminError::not_found("API key", &key_id))?;
        Ok(Response::new(render::key(&stored.id, found)))
    }

    fn new_key(&self, provided: &str, call: &WriteCall) -> Result<String, AdminError> {
        if provided.is_empty() {
            return Ok(self.mint.secret("api-key", &call.seed())?);
        }
        keys::check_custom(provided)?;
        Ok(provided.to_owned())
    }
}

#[tonic::async_trait]
impl subscription_service_server::SubscriptionService for SubscriptionService {
    async fn create_subscription(
        &self,
        request: Request<CreateSubscriptionRequest>,
    ) -> Result<Response<CreateSubscriptionResponse>, Status> {
        let (call, mut body) = Call::accept(request)?;
        let metadata: BTreeMap<String, String> = body.metadata.drain().collect();
        check_metadata(&metadata)?;
        let environment = environment(&body.environment)?;
        if body.api.is_empty() {
            let (target, wanted) = (environment.clone(), body.clone());
            let read = self
                .store
                .read_as(&call, move |state, principal, _revision| {
                    rights::api_of_request(state, principal, &target, &wanted)
                });
            body.api = read.await?.into();
        }
        let submitted =
            Submitted::take(&mut body.consumer_configuration, &self.keys, &environment)?;
        // A hash map encodes in arbitrary order, so hash the sorted pairs.
        let content = [body.encode_to_vec(), format!("{metadata:?}").into_bytes()].concat();
        let call = WriteCall::new(call, "CreateSubscription", &body.idempotency_key, &content)?;
        let key = self.new_key(&body.api_key, &call)?;
        let (seed, location) = (call.seed(), String::new());
        let mut new = NewSubscription::new(body, metadata, key.clone(), seed, location);
        let signing_secret = self.add_webhook(&environment, &mut new, submitted)?;
        self.add_start_positions(&call, &environment, slice::from_mut(&mut new))
            .await;
        let (target, id) = (environment.clone(), new.id());
        let terms = self.terms;
        let prepare = move |state: &dyn StateReader, principal: &Principal<'_>| {
            let new = rights::as_created_by(state, principal, &target, &new)?;
            create::create(state, &target, slice::from_ref(&new), Origin::New, terms)
        };
        let committed = self.store.write_as(&call, prepare).await?;
        let mut response = self
            .key_response(&call, &committed, environment, id, key)
            .await?;
        response.get_mut().signing_secret = signing_secret;
        Ok(response)
    }

    async fn create_subscriptions(
        &self,
        request: Request<CreateSubscriptionsRequest>,
    ) -> Result<Response<CreateSubscriptionsResponse>, Status> {
        let call = Call::of(&request)?;
        let subscriptions = self.create_bulk(&call, request.into_inner()).await?;
        Ok(Response::new(CreateSubscriptionsResponse { subscriptions }))
    }

    async fn get_subscription(
        &self,
        request: Request<GetSubscriptionRequest>,
    ) -> Result<Response<Subscription>, Status> {
        let (call, body) = Call::accept(request)?;
        let environment = environment(&body.environment)?;
        let work = move |state: &dyn StateReader| {
            let stored = lookup::subscription(state, &environment, &body.id)?;
            render::subscription(&mut Names::new(state, &environment), &stored)
        };
        Ok(Response::new(self.store.read(&call, work).await?))
    }

    async fn list_subscriptions(
        &self,
        request: Request<ListSubscriptionsRequest>,
    ) -> Result<Response<ListSubscriptionsResponse>, Status> {
        let (call, body) = Call::accept(request)?;
        let environment = environment(&body.environment)?;
        let list = ["subscriptions", &environment, &body.api, &body.application];
        let page = Page::parse(body.page_size, &body.page_token, &list)?;
        let read = self
            .store
            .read_as(&call, move |state, principal, revision| {
                list::list(state, principal, &environment, &body, &page, revision)
            });
        Ok(Response::new(read.await?))
    }

    async fn search_subscriptions(
        &self,
        request: Request<SearchSubscriptionsRequest>,
    ) -> Result<Response<SearchSubscriptionsResponse>, Status> {
        let (call, body) = Call::accept(request)?;
        let environment = environment(&body.environment)?;
        let work = move |state: &dyn StateReader, revision| {
            search::search(state, &environment, &body, revision)
        };
        Ok(Response::new(
            self.store.read_with_revision(&call, work).await?,
        ))
    }

    async fn list_subscription_issues(
        &self,
        request: Request<ListSubscriptionIssuesRequest>,
    ) -> Result<Response<ListSubscriptionIssuesResponse>, Status> {
        let (call, body) = Call::accept(request)?;
        let environment = environment(&body.environment)?;
        let read = self
            .store
            .read_as(&call, move |state, principal, _revision| {
                issues::list(state, principal, &environment)
            });
        Ok(Response::new(read.await?))
    }

    async fn accept_subscription(
        &self,
        request: Request<AcceptSubscriptionRequest>,
    ) -> Result<Response<CreateSubscriptionResponse>, Status> {
        let (call, body) = WriteCall::accept(request, "AcceptSubscription")?;
        let environment = environment(&body.environment)?;
        let key = self.new_key(&body.api_key, &call)?;
        let (target, id) = (environment.clone(), body.id.clone());
        let period = Period {
            starting_ms: body.starting_ms,
            ending_ms: body.ending_ms,
        };
        let first = FirstKey {
            key: key.clone(),
            is_custom: !body.api_key.is_empty(),
            seed: call.seed(),
        };
        let wanted = id.clone();
        let api_of_webhook = move |state: &dyn StateReader, environment: &EnvironmentId| {
            let record = lookup::subscription(state, environment, &wanted)?.value;
            Ok(record.webhook.map(|_| record.api_id))
        };
        let start = end_position(
            (&self.store, &self.edges),
            &call,
            &environment,
            api_of_webhook,
        )
        .await;
        let prepare = move |state: &dyn StateReader| {
            lifecycle::accept(state, &target, &id, period, &first, &start)
        };
        let committed = self.store.write(&call, prepare).await?;
        self.key_response(
            &call,
            &committed,
            environment,
            SubscriptionId::unchecked(body.id),
            key,
        )
        .await
    }

    async fn reject_subscription(
        &self,
        request: Request<SubscriptionActionRequest>,
    ) -> Result<Response<Subscription>, Status> {
        self.transition(request, "RejectSubscription", Transition::Reject)
            .await
    }

    async fn pause_subscription(
        &self,
        request: Request<SubscriptionActionRequest>,
    ) -> Result<Response<Subscription>, Status> {
        self.transition(request, "PauseSubscription", Transition::Pause)
            .await
    }

    async fn resume_subscription(
        &self,
        request: Request<SubscriptionActionRequest>,
    ) -> Result<Response<Subscription>, Status> {
        self.transition(request, "ResumeSubscription", Transition::Resume)
            .await
    }

    async fn close_subscription(
        &self,
        request: Request<SubscriptionActionRequest>,
    ) -> Result<Response<Subscription>, Status> {
        self.transition(request, "CloseSubscription", Transition::Close)
            .await
    }

    async fn update_subscription(
        &self,
        request: Request<UpdateSubscriptionRequest>,
    ) -> Result<Response<Subscription>, Status> {
        let (call, mut body) = Call::accept(request)?;
        let metadata = body.metadata.take();
        let metadata = metadata.map(|provided| provided.entries.into_iter().collect());
        metadata.as_ref().map_or(Ok(()), check_metadata)?;
        let environment = environment(&body.environment)?;
        let submitted =
            Submitted::take(&mut body.consumer_configuration, &self.keys, &environment)?;
        let content = [body.encode_to_vec(), format!("{metadata:?}").into_bytes()].concat();
        let call = WriteCall::new(call, "UpdateSubscription", &body.idempotency_key, &content)?;
        let keys = self.keys.clone();
        let (target, id) = (environment.clone(), body.id.clone());
        let period = Period {
            starting_ms: body.starting_ms,
            ending_ms: body.ending_ms,
        };
        let prepare = move |state: &dyn StateReader| {
            let stored = lookup::subscription(state, &target, &body.id)?;
            lifecycle::change(state, &target, &stored, |record| {
                if let Some(metadata) = &metadata {
                    record.metadata.clone_from(metadata);
                }
                if let Some(submitted) = &submitted {
                    submitted.update(&keys.key(&target)?, record)?;
                }
                period.set(record)
            })
        };
        let committed = self.store.write(&call, prepare).await?;
        let (_, message) = self.read_result(&call, &committed, environment, id).await?;
        Ok(Response::new(message))
    }

    async fn transfer_subscription(
        &self,
        request: Request<TransferSubscriptionRequest>,
    ) -> Result<Response<Subscription>, Status> {
        let (call, body) = Call::accept(request)?;
        let content = body.encode_to_vec();
        let key = &body.idempotency_key;
        let call = WriteCall::new(call, "TransferSubscription", key, &content)?;
        let environment = environment(&body.environment)?;
        let (target, id) = (environment.clone(), body.id.clone());
        let terms = self.terms;
        let prepare = move |state: &dyn StateReader, principal: &Principal<'_>| {
            lifecycle::transfer(state, &target, &body.id, &body.plan, terms, |api| {
                let api = Target::api(&target, api);
                Ok(principal.may(&api, Permission::Subscription, Action::Create)?)
            })
        };
        let committed = self.store.write_as(&call, prepare).await?;
        let (_, message) = self.read_result(&call, &committed, environment, id).await?;
        Ok(Response::new(message))
    }

    async fn list_keys(
        &self,
        request: Request<ListKeysRequest>,
    ) -> Result<Response<ListKeysResponse>, Status> {
        let (call, body) = Call::accept(request)?;
        let environment = environment(&body.environment)?;
        let work = move |state: &dyn StateReader, revision| {
            let stored = lookup::subscription(state, &environment, &body.subscription)?.value;
            let keys = stored
                .keys
                .iter()
                .map(|key| render::key(&stored.id, key))
                .collect();
            Ok(ListKeysResponse { revision, keys })
        };
        Ok(Response::new(
            self.store.read_with_revision(&call, work).await?,
        ))
    }

    async fn renew_key(
        &self,
        request: Request<RenewKeyRequest>,
    ) -> Result<Response<CreateSubscriptionResponse>, Status> {
        let (call, body) = WriteCall::accept(request, "RenewKey")?;
        let environment = environment(&body.environment)?;
        let key = self.new_key(&body.api_key, &call)?;
        let (target, id) = (environment.clone(), body.subscription.clone());
        let (generated, seed) = (key.clone(), call.seed());
        let prepare = move |state: &dyn StateReader| {
            rotate::renew_key(state, &target, &id, &generated, &seed)
        };
        let committed = self.store.write(&call, prepare).await?;
        self.key_response(
            &call,
            &committed,
            environment,
            SubscriptionId::unchecked(body.subscription),
            key,
        )
        .await
    }

    async fn revoke_key(
        &self,
        request: Request<KeyActionRequest>,
    ) -> Result<Response<ApiKey>, Status> {
        let (call, body) = WriteCall::accept(request, "RevokeKey")?;
        let environment = environment(&body.environment)?;
        self.invalidate_key(call, environment, body.key, KeyInvalidation::Revoked)
            .await
    }

    async fn expire_key(
        &self,
        request: Request<ExpireKeyRequest>,
    ) -> Result<Response<ApiKey>, Status> {
        let (call, body) = WriteCall::accept(request, "ExpireKey")?;
        let environment = environment(&body.environment)?;
        if body.expires_ms == 0 {
            return Err(
                AdminError::field("expires_ms", "a time in milliseconds since 1970").into(),
            );
        }
        self.invalidate_key(
            call,
            environment,
            body.key,
            KeyInvalidation::ExpiresAt(body.expires_ms),
        )
        .await
    }
}

/// Returns whether edges may have received a subscription with this status.
fn may_be_on_edges(status: SubscriptionStatus) -> bool {
    match status {
        SubscriptionStatus::Accepted | SubscriptionStatus::Paused | SubscriptionStatus::Closed => {
            true
        }
        SubscriptionStatus::Unspecified
        | SubscriptionStatus::Pending
        | SubscriptionStatus::Rejected => false,
    }
}
