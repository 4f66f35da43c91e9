//! Tries one plan on a request.

use std::{collections::BTreeMap, sync::Arc};

use bytes::Bytes;
use http::{HeaderName, StatusCode};
use tidegate_expression::{Text, Value};
use tidegate_policies::{
    access::{
        jwt::{JwtVerifier, OTHER_ISSUER, Token, Verification, other_issuer},
        mtls,
        oauth2::OAuth2Verifier,
    },
    bearer_token,
};
use tidegate_policy::{
    AiCall, Exchange, Failure, Introspection, OffloadError, ResourceError, Services,
    SubscriptionInfo,
};

use super::{ApiKeyHasher, ApiKeyLocation, ApiSubscriptions, CompiledPlan, KeyHash};
use crate::error_keys::{API_KEY_INVALID, PLAN_UNRESOLVABLE};

/// Application of clients that did not identify themselves.
pub(crate) const ANONYMOUS_APPLICATION: &str = "1";

/// Node setting: whether token plans require a subscription for the token's client. Default true.
const VALIDATE_SUBSCRIPTION: &str = "api.validateSubscription";

/// Reasons for skipping a plan.
const OTHER_PATH: &str = "it is for other paths";
const RULE: &str = "its selection rule does not hold";
const UNKNOWN_KEY: &str = "the API key belongs to no subscription to it";
const NO_TOKEN: &str = "the request has no bearer token";
const UNREADABLE: &str = "the bearer token cannot be read";
const NOT_ACCEPTED: &str = "the issuer does not accept the token";
const NO_CLIENT: &str = "the token names no client";
const NOT_SUBSCRIBED: &str = "the client of the token has no subscription to it";

/// Attribute that exposes the unverified token to selection rules.
const UNVERIFIED_TOKEN: &str = "jwt";

/// The result of trying one plan.
pub(super) enum Decision {
    /// The plan does not apply to this request, with the reason.
    Skip(&'static str),
    /// The request has a credential for the plan, but it matches nothing.
    Reject(&'static str),
    /// The plan cannot be evaluated now.
    Undecided(String),
    /// The plan is selected; the result of its own check is final.
    Chosen(Result<(), Box<Failure>>),
}

/// Inputs for trying the plans.
pub(super) struct Attempt<'a> {
    pub(super) exchange: &'a mut Exchange,
    pub(super) subscriptions: &'a ApiSubscriptions,
    pub(super) keys: KeySource<'a>,
    pub(super) services: &'a Services,
    pub(super) introspected: Option<Introspected>,
    /// Why a known key is not valid, with its subscription.
    pub(super) invalid_key: Option<(&'static str, &'a Arc<SubscriptionInfo>)>,
    /// The first token that a plan has rejected for its issuer.
    pub(super) foreign_token: Option<Box<Token>>,
}

/// Source of the client's API key.
pub(super) enum KeySource<'a> {
    /// It is in the request, if there is one.
    InRequest(&'a ApiKeyHasher),
    /// The client has already proved possession of the key with this hash.
    Verified(&'a KeyHash),
}

/// Cached introspection result of the request's token, shared by several plans.
pub(super) struct Introspected {
    resource: String,
    result: Arc<Result<Introspection, ResourceError>>,
}

impl Attempt<'_> {
    /// Returns the failure of a request that no plan accepts. `rejected` is the first plan that has rejected its credential.
    pub(super) fn unresolvable(&mut self, rejected: Option<(&CompiledPlan, &str)>) -> Box<Failure> {
        let failure = unauthorized(PLAN_UNRESOLVABLE);
        Box::new(match (self.invalid_key, rejected) {
            (Some((cause, subscription)), _) => {
                // Only now that no plan can admit the request: its record names the application.
                self.exchange.subscription = Some(Arc::clone(subscription));
                failure.with_cause(cause)
            }
            // Edges are not sent such subscriptions, so they cannot tell.
            (None, Some((plan, UNKNOWN_KEY))) => failure.with_cause(format_args!(
                "plan {}: the API key is unknown, or its subscription is paused or closed",
                plan.info.name.as_str()
            )),
            (None, Some((plan, OTHER_ISSUER))) if let Some(token) = &self.foreign_token => {
                let cause = other_issuer(token);
                failure.with_cause(format_args!("plan {}: {cause}", plan.info.name.as_str()))
            }
            (None, Some((plan, reason))) => {
                failure.with_cause(format_args!("plan {}: {reason}", plan.info.name.as_str()))
            }
            (None, None) => failure.with_cause("the request has no credential for any plan"),
        })
    }

    /// Whether the plan applies to the request's path, however an endpoint reads that.
    #[inline]
    pub(super) fn is_on_paths(&self, plan: &CompiledPlan) -> bool {
        plan.paths.as_ref().is_none_or(|paths| {
            let mut readings = self.exchange.request.path.interpretations();
            readings.all(|path| paths.contains(path))
        }) && !self.is_excepted(plan)
    }

    #[inline]
    fn is_excepted(&self, plan: &CompiledPlan) -> bool {
        plan.except_paths.as_ref().is_some_and(|paths| {
            let mut readings = self.exchange.request.path.interpretations();
            readings.any(|path| paths.may_contain(path))
        })
    }

    /// Rejects `//admin` for a plan on `/admin`, because a later plan with weaker checks could admit it.
    #[cold]
    pub(super) fn outside_paths(&self, plan: &CompiledPlan) -> Decision {
        let mut readings = self.exchange.request.path.interpretations();
        let is_listed = |path| {
            plan.paths
                .as_ref()
                .is_some_and(|paths| paths.contains(path))
        };
        if plan.security.is_anonymous() || self.is_excepted(plan) || !readings.any(is_listed) {
            return Decision::Skip(OTHER_PATH);
        }
        let cause = format!("plan {}: the path is ambiguous", plan.info.name.as_str());
        Decision::Chosen(Err(Box::new(
            unauthorized(PLAN_UNRESOLVABLE).with_cause(cause),
        )))
    }

    /// Like `check_rule`, for every way in which an endpoint may read the request.
    async fn check_rule_on_every_spelling(&mut self, plan: &CompiledPlan) -> Result<(), Decision> {
        let Some(rule) = &plan.selection_rule else {
            return Ok(());
        };
        let effort = self.exchange.effort(rule.needs());
        let evaluating =
            self.exchange
                .run_or_offload(self.services, effort, rule, |rule, exchange| {
                    exchange.holds_for_every_spelling(rule)
                });
        let holds = evaluating.await;
        rule_decision(holds, self.exchange)
    }

    /// Evaluates the selection rule of a plan. The error is the decision about a plan whose rule does not hold.
    async fn check_rule(&mut self, plan: &CompiledPlan) -> Result<(), Decision> {
        match &plan.selection_rule {
            Some(rule) => {
                let holds = self.exchange.evaluate_condition(rule, self.services).await;
                rule_decision(holds, self.exchange)
            }
            None => Ok(()),
        }
    }

    /// Like `check_rule`, with the unverified bearer token visible to the rule. Nothing else can
    /// read it, not even the error response for a rule that took too long.
    async fn check_rule_with_token(
        &mut self,
        plan: &CompiledPlan,
        token: impl FnOnce() -> Value,
    ) -> Result<(), Decision> {
        let Some(rule) = &plan.selection_rule else {
            return Ok(());
        };
        let (effort, token) = (self.exchange.effort(rule.needs()), token());
        let evaluating =
            self.exchange
                .run_or_offload(self.services, effort, rule, move |rule, exchange| {
                    exchange.attributes.set_platform(UNVERIFIED_TOKEN, token);
                    let holds = exchange.holds(rule);
                    exchange
                        .attributes
                        .set_platform(UNVERIFIED_TOKEN, Value::Null);
                    holds
                });
        let holds = evaluating.await;
        rule_decision(holds, self.exchange)
    }

    fn choose(&mut self, plan: &CompiledPlan, subscription: Arc<SubscriptionInfo>) {
        self.exchange.plan = Some(Arc::clone(&plan.info));
        self.exchange.subscription = Some(subscription);
    }

    /// Selects the plan for a token's client; returns whether the client may use it.
    fn choose_for_client(
        &mut self,
        plan: &CompiledPlan,
        client: &str,
        requires_subscription: bool,
    ) -> bool {
        let subscription = self.subscription_of(client, plan).or_else(|| {
            let is_allowed = !requires_subscription || self.allows_unsubscribed();
            is_allowed.then(|| Arc::new(unsubscribed(client)))
        });
        match subscription {
            Some(subscription) => {
                self.choose(plan, subscription);
                true
            }
            None => false,
        }
    }

    /// Whether this node accepts tokens whose clients have no subscription, leaving authorisation
    /// to the issuer.
    fn allows_unsubscribed(&self) -> bool {
        let setting = self.services.settings.get(VALIDATE_SUBSCRIPTION);
        setting.is_some_and(|text| text.trim().eq_ignore_ascii_case("false"))
    }

    pub(super) async fn anonymous(&mut self, plan: &CompiledPlan) -> Decision {
        if let Err(decision) = self.check_rule_on_every_spelling(plan).await {
            return decision;
        }
        let cached = self.exchange.anonymous.take();
        let subscription = cached.unwrap_or_else(|| {
            let address = self.exchange.request.remote_address.to_string();
            Arc::new(anonymous_subscription(&address))
        });
        self.choose(plan, subscription);
        Decision::Chosen(Ok(()))
    }

    pub(super) async fn key(&mut self, plan: &CompiledPlan, location: &ApiKeyLocation) -> Decision {
        let hasher = match self.keys {
            KeySource::InRequest(hasher) => hasher,
            KeySource::Verified(hash) => {
                return match self.check_rule(plan).await {
                    Ok(()) => self.key_holder(plan, Some(hash)),
                    Err(decision) => decision,
                };
            }
        };
        let (request, mut sdk_header) = (&self.exchange.request, None);
        let mut key = location.find(request);
        if key.is_none() && self.exchange.ai.is_some() {
            (key, sdk_header) = ApiKeyLocation::find_in_sdk_headers(self.exchange).unzip();
        }
        let Some(key) = key else {
            return Decision::Skip("the request has no API key");
        };
        // A key that fails the selection rule does not count as a credential; a rejected one does.
        if let Err(decision) = self.check_rule(plan).await {
            return decision;
        }
        let hash = hasher.find(key.as_bytes(), |hash| self.subscriptions.has_key(hash));
        let decision = self.key_holder(plan, hash.as_ref());
        if matches!(decision, Decision::Chosen(Ok(()))) {
            let attributes = &mut self.exchange.attributes;
            attributes.set_platform("api-key", Value::from(key));
            location.clear(&mut self.exchange.request);
            if let Some(header) = &sdk_header {
                self.exchange.request.headers.discard(header);
            }
        }
        decision
    }

    /// Selects the plan for the holder of the key with this hash.
    fn key_holder(&mut self, plan: &CompiledPlan, hash: Option<&KeyHash>) -> Decision {
        let now_ms = self.exchange.request.timestamp_ms;
        let subscriptions = self.subscriptions;
        let found = hash.and_then(|hash| subscriptions.find_by_key(hash, &plan.info.id, now_ms));
        let Some(entry) = found else {
            let invalid = hash.and_then(|hash| subscriptions.explain_key(hash, now_ms));
            self.invalid_key = self.invalid_key.or(invalid);
            return Decision::Reject(invalid.map_or(UNKNOWN_KEY, |(cause, _)| cause));
        };
        self.choose(plan, Arc::clone(&entry.info));
        self.exchange.key_hash = hash.copied();
        let is_expired = entry.expires_ms.is_some_and(|expires| expires <= now_ms);
        Decision::Chosen(if is_expired {
            Err(Box::new(
                unauthorized(API_KEY_INVALID).with_cause("the API key has expired"),
            ))
        } else {
            Ok(())
        })
    }

    pub(super) async fn certificate(&mut self, plan: &CompiledPlan) -> Decision {
        let Some(certificate) = self.client_certificate() else {
            return Decision::Skip("the client presented no certificate");
        };
        if let Err(decision) = self.check_rule(plan).await {
            return decision;
        }
        let (fingerprint, now_ms) = (
            mtls::fingerprint(&certificate),
            self.exchange.request.timestamp_ms,
        );
        let found = self
            .subscriptions
            .find_by_certificate(&fingerprint, &plan.info.id, now_ms);
        let Some(subscription) = found.map(|entry| Arc::clone(&entry.info)) else {
            return Decision::Reject("the certificate belongs to no subscription to it");
        };
        let request = &mut self.exchange.request;
        let tls = request.tls.as_ref();
        request.is_pinned_subscriber = tls.is_some_and(|tls| tls.pinned_certificate.is_some());
        self.choose(plan, subscription);
        Decision::Chosen(Ok(()))
    }

    /// Returns the connection's client certificate, or else the one that a proxy forwarded.
    fn client_certificate(&self) -> Option<Bytes> {
        let request = &self.exchange.request;
        let presented = request.tls.as_ref().and_then(|tls| tls.plan_certificate());
        if let Some(presented) = presented {
            return Some(presented.clone());
        }
        let header = self.services.settings.get(mtls::HEADER_SETTING)?;
        let header = HeaderName::from_bytes(header.as_bytes()).ok()?;
        mtls::certificate_in_header(request, &header)
    }

    pub(super) async fn jwt(&mut self, plan: &CompiledPlan, verifier: &JwtVerifier) -> Decision {
        let Some(text) = verifier.find_token(&self.exchange.request) else {
            return Decision::Skip(NO_TOKEN);
        };
        let Some(token) = verifier.read(text) else {
            return Decision::Reject(UNREADABLE);
        };
        if !verifier.has_issuer(&token, self.exchange, self.services) {
            self.foreign_token.get_or_insert_with(|| Box::new(token));
            return Decision::Reject(OTHER_ISSUER);
        }
        let requires_subscription = verifier.requires_subscription();
        let unnamed = (!requires_subscription).then(|| Text::constant(ANONYMOUS_APPLICATION));
        let Some(client) = verifier.client_id(&token).or(unnamed) else {
            return Decision::Reject(NO_CLIENT);
        };
        let pending = self
            .check_rule_with_token(plan, || token.unverified())
            .await;
        if let Err(decision) = pending {
            return decision;
        }
        if !self.choose_for_client(plan, &client, requires_subscription) {
            return Decision::Reject(NOT_SUBSCRIBED);
        }
        let verification = verifier.verify(token, self.exchange, self.services);
        Decision::Chosen(match verification {
            Verification::Done(checked) => checked,
            Verification::Waiting(checked) => checked.await,
        })
    }

    pub(super) async fn oauth2(
        &mut self,
        plan: &CompiledPlan,
        verifier: &OAuth2Verifier,
    ) -> Decision {
        let token = match bearer_token(&self.exchange.request) {
            None => return Decision::Skip(NO_TOKEN),
            Some(empty) if empty.is_empty() => return Decision::Reject(UNREADABLE),
            Some(token) => token,
        };
        let result = self.introspect(verifier, &token).await;
        let result = match &*result {
            Ok(result) if verifier.is_acceptable(result, self.exchange) => result,
            Ok(_) => return Decision::Reject(NOT_ACCEPTED),
            Err(ResourceError::Overloaded(shed)) => return Decision::Chosen(Err((*shed).into())),
            // A missing or malformed response says nothing about the token.
            Err(error) => return Decision::Undecided(error.to_string()),
        };
        let Some(client) = verifier.client_id(result) else {
            return Decision::Reject(NO_CLIENT);
        };
        let pending = self.check_rule_with_token(plan, || Token::unverified_of(&token));
        if let Err(decision) = pending.await {
            return decision;
        }
        if !self.choose_for_client(plan, &client, true) {
            return Decision::Reject(NOT_SUBSCRIBED);
        }
        if let Some(AiCall::Mcp(call)) = self.exchange.ai.as_deref_mut() {
            call.audience = result.payload["aud"].clone();
        }
        Decision::Chosen(verifier.accept(token, result, self.exchange))
    }

    async fn introspect(
        &mut self,
        verifier: &OAuth2Verifier,
        token: &str,
    ) -> Arc<Result<Introspection, ResourceError>> {
        let resource = verifier.resource(self.exchange);
        if let Some(cached) = &self.introspected
            && cached.resource == resource
        {
            return Arc::clone(&cached.result);
        }
        let pending = verifier.introspect(token, self.exchange, self.services);
        let result = Arc::new(pending.await);
        self.introspected = Some(Introspected {
            resource,
            result: Arc::clone(&result),
        });
        result
    }

    fn subscription_of(&self, client: &str, plan: &CompiledPlan) -> Option<Arc<SubscriptionInfo>> {
        let now_ms = self.exchange.request.timestamp_ms;
        let found = self
            .subscriptions
            .find_by_client(client, &plan.info.id, now_ms)?;
        Some(Arc::clone(&found.info))
    }
}

/// Converts the result of a selection rule into a decision.
fn rule_decision(holds: Result<bool, OffloadError>, exchange: &Exchange) -> Result<(), Decision> {
    match holds {
        Ok(true) => Ok(()),
        Ok(false) => Err(match exchange.take_condition_failure() {
            Ok(()) => Decision::Skip(RULE),
            Err(failure) => Decision::Chosen(Err(failure)),
        }),
        // Not `Undecided`, after which a later plan could admit the request.
        Err(OffloadError::Overloaded(shed)) => Err(Decision::Chosen(Err(shed.into()))),
        Err(unfinished) => Err(Decision::Undecided(unfinished.to_string())),
    }
}

/// Returns the synthetic subscription of an anonymous client: one per address.
pub fn anonymous_subscription(address: &str) -> SubscriptionInfo {
    SubscriptionInfo {
        id: address.into(),
        application: Text::constant(ANONYMOUS_APPLICATION),
        client_id: None,
        metadata: BTreeMap::new(),
    }
}

/// Returns the synthetic subscription of a token's client on a node that requires none, so that
/// counters and caches still distinguish clients.
fn unsubscribed(client: &str) -> SubscriptionInfo {
    SubscriptionInfo {
        id: client.into(),
        application: client.into(),
        client_id: Some(client.into()),
        metadata: BTreeMap::new(),
    }
}

fn unauthorized(key: &'static str) -> Failure {
    Failure::new(StatusCode::UNAUTHORIZED)
        .with_key(key)
        .with_message(Text::constant("Unauthorized"))
}
