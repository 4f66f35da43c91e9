//! The `SubscriptionService` handlers.

use std::{collections::BTreeMap, slice, sync::Arc};

use prost::Message as _;
use tidegate_control_distribution::edges::EdgeDirectory;
use tidegate_proto::admin::v1::{
    AcceptSubscriptionRequest, ApiKey, CreateSubscriptionRequest, CreateSubscriptionResponse,
    CreateSubscriptionsRequest, CreateSubscriptionsResponse, ExpireKeyRequest,
    GetSubscriptionRequest, KeyActionRequest, ListKeysRequest, ListKeysResponse,
    ListSubscriptionsRequest, ListSubscriptionsResponse, RenewKeyRequest,
    SearchSubscriptionsRequest, SearchSubscriptionsResponse, Subscription,
    SubscriptionActionRequest, TransferSubscriptionRequest, UpdateSubscriptionRequest,
    subscription_service_server,
};
use tidegate_state::{
    Applications, Resource, StateReader, SubscriptionRecord, SubscriptionStatus, query,
};
use tonic::{Request, Response, Status};

use super::{
    create::{self, NewSubscription, Origin},
    decide::{self, FirstKey, Period, Step},
    keys,
    metadata::check_metadata,
    render::{self, Names},
    rotate::{self, End},
    search,
};
use crate::{
    Call, Committed, Fault, Intent, Mint, Page, Store, environment, lookup, reach, resource,
};

/// Serves `tidegate.admin.v1.SubscriptionService`.
#[derive(Debug)]
pub(crate) struct SubscriptionService {
    pub(super) store: Store,
    pub(super) mint: Mint,
    edges: Arc<EdgeDirectory>,
}

impl SubscriptionService {
    pub(crate) fn new(store: Store, mint: Mint, edges: Arc<EdgeDirectory>) -> Self {
        Self { store, mint, edges }
    }

    /// What is stored after a write, once the edges have had a moment to learn of it.
    async fn answer(
        &self,
        call: &Call,
        committed: &Committed,
        environment: String,
        id: String,
    ) -> Result<(SubscriptionRecord, Subscription), Fault> {
        let target = environment.clone();
        let work = move |state: &dyn StateReader| {
            let stored = lookup::subscription(state, &target, &id)?;
            let message = render::subscription(&mut Names::new(state, &target), &stored)?;
            Ok((stored.value, message))
        };
        let (stored, message) = self.store.read_after(call, committed, work).await?;
        self.reach(&environment, &stored, committed).await?;
        Ok((stored, message))
    }

    /// Gives edges a moment to learn of a change to a subscription.
    async fn reach(
        &self,
        environment: &str,
        stored: &SubscriptionRecord,
        committed: &Committed,
    ) -> Result<(), Fault> {
        if may_be_on_edges(stored.status()) {
            let (api_id, revision) = (&stored.api_id, committed.revision);
            reach::edges(&self.store, &self.edges, environment, api_id, revision).await?;
        }
        Ok(())
    }

    /// The answer that shows a key: only if the stored subscription really has it.
    async fn answer_key(
        &self,
        call: &Call,
        committed: &Committed,
        environment: String,
        id: String,
        made: (String, &Intent),
    ) -> Result<Response<CreateSubscriptionResponse>, Status> {
        let (key, intent) = made;
        let (target, seed) = (environment.clone(), intent.seed());
        let work = move |state: &dyn StateReader| {
            render::with_key(&mut Names::new(state, &target), &id, &key, &seed)
        };
        let (stored, answer) = self.store.read_after(call, committed, work).await?;
        self.reach(&environment, &stored, committed).await?;
        Ok(Response::new(answer))
    }

    async fn step(
        &self,
        request: Request<SubscriptionActionRequest>,
        method: &str,
        step: Step,
    ) -> Result<Response<Subscription>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let intent = Intent::new(&call, method, &body.idempotency_key, &body.encode_to_vec())?;
        let environment = environment(&body.environment)?;
        let (target, id) = (environment.clone(), body.id.clone());
        let decide = move |state: &dyn StateReader| decide::step(state, &target, &id, step);
        let committed = self.store.write(&call, &intent, decide).await?;
        let (_, message) = self.answer(&call, &committed, environment, body.id).await?;
        Ok(Response::new(message))
    }

    async fn end_key(
        &self,
        call: Call,
        intent: Intent,
        environment: String,
        key: String,
        end: End,
    ) -> Result<Response<ApiKey>, Status> {
        let target = environment.clone();
        let decide = move |state: &dyn StateReader| rotate::end_key(state, &target, &key, end);
        let committed = self.store.write(&call, &intent, decide).await?;
        let key_id = committed.told();
        let (target, ended) = (environment.clone(), key_id.clone());
        let holder =
            move |state: &dyn StateReader| Ok(rotate::find_key(state, &target, &ended)?.0.value.id);
        let subscription = self.store.read_after(&call, &committed, holder).await?;
        let (stored, _) = self
            .answer(&call, &committed, environment, subscription)
            .await?;
        let found = stored.keys.iter().find(|key| key.id == key_id);
        let found = found.ok_or_else(|| Fault::not_found("API key", &key_id))?;
        Ok(Response::new(render::key(&stored.id, found)))
    }

    fn new_key(&self, given: &str, intent: &Intent) -> Result<String, Fault> {
        if given.is_empty() {
            return Ok(self.mint.secret("api-key", &intent.seed())?);
        }
        keys::check_custom(given)?;
        Ok(given.to_owned())
    }
}

#[tonic::async_trait]
impl subscription_service_server::SubscriptionService for SubscriptionService {
    async fn create_subscription(
        &self,
        request: Request<CreateSubscriptionRequest>,
    ) -> Result<Response<CreateSubscriptionResponse>, Status> {
        let call = Call::of(&request)?;
        let mut body = request.into_inner();
        let metadata: BTreeMap<String, String> = body.metadata.drain().collect();
        check_metadata(&metadata)?;
        // A hash map encodes in any order, so the digest takes the pairs sorted.
        let content = [body.encode_to_vec(), format!("{metadata:?}").into_bytes()].concat();
        let intent = Intent::new(&call, "CreateSubscription", &body.idempotency_key, &content)?;
        let environment = environment(&body.environment)?;
        let key = self.new_key(&body.api_key, &intent)?;
        let (seed, place) = (intent.seed(), String::new());
        let new = NewSubscription::new(body, metadata, key.clone(), seed, place);
        let (target, id) = (environment.clone(), new.id());
        let decide = move |state: &dyn StateReader| {
            create::create(state, &target, slice::from_ref(&new), Origin::New)
        };
        let committed = self.store.write(&call, &intent, decide).await?;
        self.answer_key(&call, &committed, environment, id, (key, &intent))
            .await
    }

    async fn create_subscriptions(
        &self,
        request: Request<CreateSubscriptionsRequest>,
    ) -> Result<Response<CreateSubscriptionsResponse>, Status> {
        let call = Call::of(&request)?;
        let subscriptions = self.create_many(&call, request.into_inner()).await?;
        Ok(Response::new(CreateSubscriptionsResponse { subscriptions }))
    }

    async fn get_subscription(
        &self,
        request: Request<GetSubscriptionRequest>,
    ) -> Result<Response<Subscription>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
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
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let environment = environment(&body.environment)?;
        let list = ["subscriptions", &environment, &body.api, &body.application];
        let page = Page::parse(body.page_size, &body.page_token, &list)?;
        let work = move |state: &dyn StateReader, revision| {
            list_subscriptions(state, &environment, &body, &page, revision)
        };
        Ok(Response::new(
            self.store.read_with_revision(&call, work).await?,
        ))
    }

    async fn search_subscriptions(
        &self,
        request: Request<SearchSubscriptionsRequest>,
    ) -> Result<Response<SearchSubscriptionsResponse>, Status> {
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

    async fn accept_subscription(
        &self,
        request: Request<AcceptSubscriptionRequest>,
    ) -> Result<Response<CreateSubscriptionResponse>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let content = body.encode_to_vec();
        let intent = Intent::new(&call, "AcceptSubscription", &body.idempotency_key, &content)?;
        let environment = environment(&body.environment)?;
        let key = self.new_key(&body.api_key, &intent)?;
        let (target, id) = (environment.clone(), body.id.clone());
        let period = Period {
            starting_ms: body.starting_ms,
            ending_ms: body.ending_ms,
        };
        let first = FirstKey {
            key: key.clone(),
            is_custom: !body.api_key.is_empty(),
            seed: intent.seed(),
        };
        let decide =
            move |state: &dyn StateReader| decide::accept(state, &target, &id, period, &first);
        let committed = self.store.write(&call, &intent, decide).await?;
        self.answer_key(&call, &committed, environment, body.id, (key, &intent))
            .await
    }

    async fn reject_subscription(
        &self,
        request: Request<SubscriptionActionRequest>,
    ) -> Result<Response<Subscription>, Status> {
        self.step(request, "RejectSubscription", Step::Reject).await
    }

    async fn pause_subscription(
        &self,
        request: Request<SubscriptionActionRequest>,
    ) -> Result<Response<Subscription>, Status> {
        self.step(request, "PauseSubscription", Step::Pause).await
    }

    async fn resume_subscription(
        &self,
        request: Request<SubscriptionActionRequest>,
    ) -> Result<Response<Subscription>, Status> {
        self.step(request, "ResumeSubscription", Step::Resume).await
    }

    async fn close_subscription(
        &self,
        request: Request<SubscriptionActionRequest>,
    ) -> Result<Response<Subscription>, Status> {
        self.step(request, "CloseSubscription", Step::Close).await
    }

    async fn update_subscription(
        &self,
        request: Request<UpdateSubscriptionRequest>,
    ) -> Result<Response<Subscription>, Status> {
        let call = Call::of(&request)?;
        let mut body = request.into_inner();
        let metadata = body.metadata.take();
        let metadata = metadata.map(|given| given.entries.into_iter().collect());
        metadata.as_ref().map_or(Ok(()), check_metadata)?;
        let content = [body.encode_to_vec(), format!("{metadata:?}").into_bytes()].concat();
        let intent = Intent::new(&call, "UpdateSubscription", &body.idempotency_key, &content)?;
        let environment = environment(&body.environment)?;
        let (target, id) = (environment.clone(), body.id.clone());
        let period = Period {
            starting_ms: body.starting_ms,
            ending_ms: body.ending_ms,
        };
        let decide = move |state: &dyn StateReader| {
            decide::update(state, &target, &body.id, period, metadata.as_ref())
        };
        let committed = self.store.write(&call, &intent, decide).await?;
        let (_, message) = self.answer(&call, &committed, environment, id).await?;
        Ok(Response::new(message))
    }

    async fn transfer_subscription(
        &self,
        request: Request<TransferSubscriptionRequest>,
    ) -> Result<Response<Subscription>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let content = body.encode_to_vec();
        let key = &body.idempotency_key;
        let intent = Intent::new(&call, "TransferSubscription", key, &content)?;
        let environment = environment(&body.environment)?;
        let (target, id) = (environment.clone(), body.id.clone());
        let decide =
            move |state: &dyn StateReader| decide::transfer(state, &target, &body.id, &body.plan);
        let committed = self.store.write(&call, &intent, decide).await?;
        let (_, message) = self.answer(&call, &committed, environment, id).await?;
        Ok(Response::new(message))
    }

    async fn list_keys(
        &self,
        request: Request<ListKeysRequest>,
    ) -> Result<Response<ListKeysResponse>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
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
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let content = body.encode_to_vec();
        let intent = Intent::new(&call, "RenewKey", &body.idempotency_key, &content)?;
        let environment = environment(&body.environment)?;
        let key = self.new_key(&body.api_key, &intent)?;
        let (target, id) = (environment.clone(), body.subscription.clone());
        let (made, seed) = (key.clone(), intent.seed());
        let decide =
            move |state: &dyn StateReader| rotate::renew_key(state, &target, &id, &made, &seed);
        let committed = self.store.write(&call, &intent, decide).await?;
        self.answer_key(
            &call,
            &committed,
            environment,
            body.subscription,
            (key, &intent),
        )
        .await
    }

    async fn revoke_key(
        &self,
        request: Request<KeyActionRequest>,
    ) -> Result<Response<ApiKey>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let intent = Intent::new(
            &call,
            "RevokeKey",
            &body.idempotency_key,
            &body.encode_to_vec(),
        )?;
        let environment = environment(&body.environment)?;
        self.end_key(call, intent, environment, body.key, End::Revoked)
            .await
    }

    async fn expire_key(
        &self,
        request: Request<ExpireKeyRequest>,
    ) -> Result<Response<ApiKey>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let intent = Intent::new(
            &call,
            "ExpireKey",
            &body.idempotency_key,
            &body.encode_to_vec(),
        )?;
        let environment = environment(&body.environment)?;
        if body.expires_ms == 0 {
            return Err(Fault::field("expires_ms", "a time in milliseconds since 1970").into());
        }
        self.end_key(
            call,
            intent,
            environment,
            body.key,
            End::At(body.expires_ms),
        )
        .await
    }
}

fn list_subscriptions(
    state: &dyn StateReader,
    environment: &str,
    request: &ListSubscriptionsRequest,
    page: &Page,
    revision: u64,
) -> Result<ListSubscriptionsResponse, Fault> {
    lookup::environment(state, environment)?;
    let after = page.after_id()?;
    let after = after.as_deref();
    let application = match request.application.as_str() {
        "" => None,
        name => Some(
            resource::find(state, environment, Applications, name)?
                .value
                .id,
        ),
    };
    let api = match request.api.as_str() {
        "" => None,
        name => Some(lookup::api(state, environment, name)?.value.id),
    };
    let found = match (&application, &api) {
        (Some(application), Some(api)) => {
            let all = query::subscriptions_between(state, environment, api, application)?;
            part(all, after, page.size)
        }
        (Some(id), None) => {
            query::subscriptions_of_application(state, environment, id, after, page.size)?
        }
        (None, Some(id)) => query::subscriptions_of_api(state, environment, id, after, page.size)?,
        (None, None) => query::subscriptions(state, environment, after, page.size)?,
    };
    let mut names = Names::new(state, environment);
    let items = found.items.iter();
    let subscriptions = items.map(|stored| render::subscription(&mut names, stored));
    Ok(ListSubscriptionsResponse {
        revision,
        subscriptions: subscriptions.collect::<Result<_, _>>()?,
        next_page_token: page.next(found.next.as_deref()),
    })
}

/// One page of subscriptions that are sorted by id.
fn part(
    mut all: Vec<Resource<SubscriptionRecord>>,
    after: Option<&str>,
    size: usize,
) -> query::Page<Resource<SubscriptionRecord>> {
    all.retain(|held| after.is_none_or(|after| held.value.id.as_str() > after));
    let has_more = all.len() > size;
    all.truncate(size);
    let last = all.last().filter(|_| has_more);
    query::Page {
        next: last.map(|last| last.value.id.clone()),
        items: all,
    }
}

/// True unless no edge can ever have heard of a subscription in this state.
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
