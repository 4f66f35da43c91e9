//! Trying the plans of an API, one after the other.

use std::{collections::BTreeMap, sync::Arc};

use bytes::Bytes;
use http::{HeaderName, StatusCode};
use tidegate_expression::{Needs, Text, Value};
use tidegate_policies::{
    access::jwt::{JwtVerifier, Token, Verification},
    access::mtls,
    access::oauth2::OAuth2Verifier,
    bearer_token,
};
use tidegate_policy::{
    Exchange, Failure, Introspection, ResourceError, Services, SubscriptionFacts, Unfinished,
};

use crate::trace::Recorder;

use super::{
    API_KEY_INVALID, ApiKeyHasher, ApiSubscriptions, CompiledPlan, KeyHash, KeyPlace,
    PLAN_RESOLUTION_FAILURE, PLAN_UNRESOLVABLE, Security,
};

/// Application of clients that did not identify themselves.
const ANONYMOUS_APPLICATION: &str = "1";

/// Setting of the node: whether plans of tokens need a subscription of the token's client. Default true.
const VALIDATE_SUBSCRIPTION: &str = "api.validateSubscription";

/// Why plans are passed over.
const OTHER_CREDENTIAL: &str = "the request has a credential for another plan";
const ONLY_MTLS: &str = "the client's certificate is trusted for mTLS plans only";
const RULE: &str = "its selection rule does not hold";
const NO_TOKEN: &str = "the request has no bearer token";
const UNREADABLE: &str = "the bearer token cannot be read";
const NOT_ACCEPTED: &str = "the issuer does not accept the token";
const NO_CLIENT: &str = "the token names no client";
const NOT_SUBSCRIBED: &str = "the client of the token has no subscription to it";

/// Attribute with a token that has not been checked, for selection rules.
const UNVERIFIED_TOKEN: &str = "jwt";

/// The plans of one API in the order in which they are tried.
#[derive(Debug)]
pub struct SecurityChain {
    plans: Box<[CompiledPlan]>,
    needs: Needs,
    /// Hears why plans are passed over; nobody does but for a traced request.
    recorder: Option<Arc<Recorder>>,
}

/// What one plan says of a request.
enum Decision {
    /// The plan is not for this request, for a reason.
    Passes(&'static str),
    /// There is a credential for the plan, but it fits nothing.
    Refuses(&'static str),
    /// Whether the plan takes the request cannot be told now.
    Undecided(String),
    /// The plan is chosen; what its own check says is final.
    Chosen(Result<(), Box<Failure>>),
}

/// What the decision about a plan is made with.
struct Attempt<'a> {
    exchange: &'a mut Exchange,
    subscriptions: &'a ApiSubscriptions,
    keys: Keys<'a>,
    services: &'a Services,
    introspected: Option<Introspected>,
}

/// How the client's API key is known.
enum Keys<'a> {
    /// It is in the request, if there is one.
    Shown(&'a ApiKeyHasher),
    /// The client has proven that it has the key of this hash.
    Proven(&'a KeyHash),
}

/// What an authorisation server says of the request's token: several plans ask it once.
struct Introspected {
    resource: String,
    answer: Arc<Result<Introspection, ResourceError>>,
}

impl SecurityChain {
    /// Orders plans given in definition order.
    #[must_use]
    pub fn new(mut plans: Vec<CompiledPlan>) -> Self {
        plans.sort_by_key(|plan| plan.security.order());
        let needs = plans.iter().fold(Needs::NONE, |needs, plan| {
            let rule = plan.selection_rule.as_ref();
            needs | plan.security.needs() | rule.map_or(Needs::NONE, |rule| rule.needs())
        });
        Self {
            plans: plans.into(),
            needs,
            recorder: None,
        }
    }

    /// Tells `recorder` why plans are passed over.
    pub fn recorded(self, recorder: Option<Arc<Recorder>>) -> Self {
        Self { recorder, ..self }
    }

    fn passed(&self, plan: &CompiledPlan, reason: &str) {
        if let Some(recorder) = &self.recorder {
            recorder.plan_passed(&plan.facts.id, reason.to_owned());
        }
    }

    /// Bodies that selection rules and checks read.
    #[must_use]
    pub fn needs(&self) -> Needs {
        self.needs
    }

    /// The plans in chain order.
    #[must_use]
    pub fn plans(&self) -> &[CompiledPlan] {
        &self.plans
    }

    /// Chooses the plan of a request and notes plan and subscription in the exchange.
    ///
    /// The first plan whose credential, rule and subscription fit is the plan, and what its own
    /// check says is final. Key-less plans take only requests without a credential of the plans
    /// before them: a wrong key is never anonymous. Waits for others only where a plan has to ask
    /// an issuer.
    ///
    /// # Errors
    /// The failure for the client: no plan fits, or the chosen one refuses.
    pub async fn authenticate(
        &self,
        exchange: &mut Exchange,
        subscriptions: &ApiSubscriptions,
        hasher: &ApiKeyHasher,
        services: &Services,
    ) -> Result<&CompiledPlan, Box<Failure>> {
        self.decide(Attempt {
            exchange,
            subscriptions,
            keys: Keys::Shown(hasher),
            services,
            introspected: None,
        })
        .await
    }

    /// The same for a client that has proven to have the API key of a hash, as other protocols than HTTP let it.
    ///
    /// # Errors
    /// See [`SecurityChain::authenticate`].
    pub async fn authenticate_holder(
        &self,
        key: &KeyHash,
        exchange: &mut Exchange,
        subscriptions: &ApiSubscriptions,
        services: &Services,
    ) -> Result<&CompiledPlan, Box<Failure>> {
        self.decide(Attempt {
            exchange,
            subscriptions,
            keys: Keys::Proven(key),
            services,
            introspected: None,
        })
        .await
    }

    async fn decide(&self, mut attempt: Attempt<'_>) -> Result<&CompiledPlan, Box<Failure>> {
        let (mut saw_credential, mut undecided) = (false, None);
        let tls = attempt.exchange.request.tls.as_ref();
        let is_restricted = tls.is_some_and(|tls| tls.is_restricted);
        for plan in &self.plans {
            let decision = match &plan.security {
                Security::Mtls => attempt.certificate(plan).await,
                _ if is_restricted => Decision::Passes(ONLY_MTLS),
                Security::KeyLess if saw_credential => Decision::Passes(OTHER_CREDENTIAL),
                Security::KeyLess => attempt.anonymous(plan).await,
                Security::ApiKey(place) => attempt.key(plan, place).await,
                Security::Jwt(verifier) => attempt.jwt(plan, verifier).await,
                // Boxed so that requests to other plans do not carry its room.
                Security::OAuth2(verifier) => Box::pin(attempt.oauth2(plan, verifier)).await,
            };
            match decision {
                Decision::Passes(reason) => self.passed(plan, reason),
                Decision::Refuses(reason) => {
                    saw_credential = true;
                    self.passed(plan, reason);
                }
                Decision::Undecided(cause) => {
                    self.passed(plan, &cause);
                    (saw_credential, undecided) = (true, Some(cause));
                }
                Decision::Chosen(checked) => return checked.map(|()| plan),
            }
        }
        Err(match undecided {
            None => unauthorized(PLAN_UNRESOLVABLE),
            Some(cause) => undecidable(cause),
        })
    }
}

impl Attempt<'_> {
    /// Evaluates the selection rule of a plan. The error is the decision about a plan whose rule does not hold.
    async fn ask_rule(&mut self, plan: &CompiledPlan) -> Result<(), Decision> {
        match &plan.selection_rule {
            Some(rule) => decided(self.exchange.meets(rule, self.services).await),
            None => Ok(()),
        }
    }

    /// The same for a request with a bearer token, which rules can read before it has been checked. Nothing else can, not even
    /// what tells the client that the rule took too long.
    async fn ask_rule_about(
        &mut self,
        plan: &CompiledPlan,
        token: impl FnOnce() -> Value,
    ) -> Result<(), Decision> {
        let Some(rule) = &plan.selection_rule else {
            return Ok(());
        };
        let (effort, token) = (self.exchange.effort(rule.needs()), token());
        let asking = self
            .exchange
            .work(self.services, effort, rule, move |rule, exchange| {
                exchange.attributes.set_platform(UNVERIFIED_TOKEN, token);
                let holds = exchange.holds(rule);
                exchange
                    .attributes
                    .set_platform(UNVERIFIED_TOKEN, Value::Null);
                holds
            });
        decided(asking.await)
    }

    fn choose(&mut self, plan: &CompiledPlan, subscription: Arc<SubscriptionFacts>) {
        self.exchange.plan = Some(Arc::clone(&plan.facts));
        self.exchange.subscription = Some(subscription);
    }

    /// Chooses the plan for the client of a token; tells whether it is for it.
    fn choose_for_client(&mut self, plan: &CompiledPlan, client: &str) -> bool {
        let subscription = self.subscription_of(client, plan).or_else(|| {
            let is_taken = self.takes_unsubscribed();
            is_taken.then(|| Arc::new(unsubscribed(client)))
        });
        match subscription {
            Some(subscription) => {
                self.choose(plan, subscription);
                true
            }
            None => false,
        }
    }

    /// Whether this node takes tokens whose clients have no subscription: their issuer knows who may call.
    fn takes_unsubscribed(&self) -> bool {
        let setting = self.services.settings.get(VALIDATE_SUBSCRIPTION);
        setting.is_some_and(|text| text.trim().eq_ignore_ascii_case("false"))
    }

    async fn anonymous(&mut self, plan: &CompiledPlan) -> Decision {
        if let Err(decision) = self.ask_rule(plan).await {
            return decision;
        }
        let known = self.exchange.anonymous.take();
        let subscription = known.unwrap_or_else(|| {
            let address = self.exchange.request.remote_address.to_string();
            Arc::new(anonymous_subscription(&address))
        });
        self.choose(plan, subscription);
        Decision::Chosen(Ok(()))
    }

    async fn key(&mut self, plan: &CompiledPlan, place: &KeyPlace) -> Decision {
        let hasher = match self.keys {
            Keys::Shown(hasher) => hasher,
            Keys::Proven(hash) => {
                return match self.ask_rule(plan).await {
                    Ok(()) => self.holder(plan, Some(hash)),
                    Err(decision) => decision,
                };
            }
        };
        let Some(key) = place.find(&self.exchange.request) else {
            return Decision::Passes("the request has no API key");
        };
        // A key that no rule lets through is forgotten, one that is refused is not.
        if let Err(decision) = self.ask_rule(plan).await {
            return decision;
        }
        let decision = self.holder(plan, hasher.hash(key.as_bytes()).as_ref());
        if matches!(decision, Decision::Chosen(Ok(()))) {
            let attributes = &mut self.exchange.attributes;
            attributes.set_platform("api-key", Value::from(key));
            place.clear(&mut self.exchange.request);
        }
        decision
    }

    /// Chooses the plan for whoever has the key of a hash.
    fn holder(&mut self, plan: &CompiledPlan, hash: Option<&KeyHash>) -> Decision {
        let now_ms = self.exchange.request.timestamp_ms;
        let subscriptions = self.subscriptions;
        let found = hash.and_then(|hash| subscriptions.of_key(hash, &plan.facts.id, now_ms));
        let Some(entry) = found else {
            return Decision::Refuses("the API key belongs to no subscription to it");
        };
        self.choose(plan, Arc::clone(&entry.facts));
        let is_expired = entry.expires_ms.is_some_and(|expires| expires <= now_ms);
        Decision::Chosen(if is_expired {
            Err(unauthorized(API_KEY_INVALID))
        } else {
            Ok(())
        })
    }

    async fn certificate(&mut self, plan: &CompiledPlan) -> Decision {
        let Some(certificate) = self.client_certificate() else {
            return Decision::Passes("the client shows no certificate");
        };
        if let Err(decision) = self.ask_rule(plan).await {
            return decision;
        }
        let (fingerprint, now_ms) = (
            mtls::fingerprint(&certificate),
            self.exchange.request.timestamp_ms,
        );
        let found = self
            .subscriptions
            .of_certificate(&fingerprint, &plan.facts.id, now_ms);
        let Some(subscription) = found.map(|entry| Arc::clone(&entry.facts)) else {
            return Decision::Refuses("the certificate belongs to no subscription to it");
        };
        let request = &mut self.exchange.request;
        let tls = request.tls.as_ref();
        request.is_pinned_subscriber = tls.is_some_and(|tls| tls.pinned_certificate.is_some());
        self.choose(plan, subscription);
        Decision::Chosen(Ok(()))
    }

    /// The certificate of the connection, else the one that a proxy in front passed on.
    fn client_certificate(&self) -> Option<Bytes> {
        let request = &self.exchange.request;
        let shown = request.tls.as_ref().and_then(|tls| tls.plan_certificate());
        if let Some(shown) = shown {
            return Some(shown.clone());
        }
        let header = self.services.settings.get(mtls::HEADER_SETTING)?;
        let header = HeaderName::from_bytes(header.as_bytes()).ok()?;
        mtls::certificate_in_header(request, &header)
    }

    async fn jwt(&mut self, plan: &CompiledPlan, verifier: &JwtVerifier) -> Decision {
        let Some(text) = bearer_token(&self.exchange.request) else {
            return Decision::Passes(NO_TOKEN);
        };
        let Some(token) = Token::parse(text) else {
            return Decision::Refuses(UNREADABLE);
        };
        let Some(client) = verifier.client_id(&token) else {
            return Decision::Refuses(NO_CLIENT);
        };
        let asked = self.ask_rule_about(plan, || token.unverified()).await;
        if let Err(decision) = asked {
            return decision;
        }
        if !self.choose_for_client(plan, &client) {
            return Decision::Refuses(NOT_SUBSCRIBED);
        }
        let verification = verifier.verify(token, self.exchange, self.services);
        Decision::Chosen(match verification {
            Verification::Done(checked) => checked,
            Verification::Waiting(checked) => checked.await,
        })
    }

    async fn oauth2(&mut self, plan: &CompiledPlan, verifier: &OAuth2Verifier) -> Decision {
        let token = match bearer_token(&self.exchange.request) {
            None => return Decision::Passes(NO_TOKEN),
            Some(blank) if blank.is_empty() => return Decision::Refuses(UNREADABLE),
            Some(token) => token,
        };
        let answer = self.introspect(verifier, &token).await;
        let answer = match &*answer {
            Ok(answer) if answer.is_active => answer,
            Ok(_) => return Decision::Refuses(NOT_ACCEPTED),
            // No answer, or one that means nothing, is no verdict on the token.
            Err(error) => return Decision::Undecided(error.to_string()),
        };
        let Some(client) = verifier.client_id(answer) else {
            return Decision::Refuses(NO_CLIENT);
        };
        let asked = self.ask_rule_about(plan, || Token::unverified_of(&token));
        if let Err(decision) = asked.await {
            return decision;
        }
        if !self.choose_for_client(plan, &client) {
            return Decision::Refuses(NOT_SUBSCRIBED);
        }
        Decision::Chosen(verifier.accept(token, answer, self.exchange))
    }

    async fn introspect(
        &mut self,
        verifier: &OAuth2Verifier,
        token: &str,
    ) -> Arc<Result<Introspection, ResourceError>> {
        let resource = verifier.resource(self.exchange);
        if let Some(known) = &self.introspected
            && known.resource == resource
        {
            return Arc::clone(&known.answer);
        }
        let asked = verifier.introspect(token, self.exchange, self.services);
        let answer = Arc::new(asked.await);
        self.introspected = Some(Introspected {
            resource,
            answer: Arc::clone(&answer),
        });
        answer
    }

    fn subscription_of(&self, client: &str, plan: &CompiledPlan) -> Option<Arc<SubscriptionFacts>> {
        let now_ms = self.exchange.request.timestamp_ms;
        let found = self
            .subscriptions
            .of_client(client, &plan.facts.id, now_ms)?;
        Some(Arc::clone(&found.facts))
    }
}

/// What a selection rule decides that holds or does not.
fn decided(holds: Result<bool, Unfinished>) -> Result<(), Decision> {
    match holds {
        Ok(true) => Ok(()),
        Ok(false) => Err(Decision::Passes(RULE)),
        Err(unfinished) => Err(Decision::Undecided(unfinished.to_string())),
    }
}

/// What a client that does not identify itself is taken for: one subscription per address.
pub fn anonymous_subscription(address: &str) -> SubscriptionFacts {
    SubscriptionFacts {
        id: address.into(),
        application: Text::constant(ANONYMOUS_APPLICATION),
        client_id: None,
        metadata: BTreeMap::new(),
    }
}

/// What the client of a token is taken for on a node that asks for no subscription: counters and caches still tell
/// clients apart.
fn unsubscribed(client: &str) -> SubscriptionFacts {
    SubscriptionFacts {
        id: client.into(),
        application: client.into(),
        client_id: Some(client.into()),
        metadata: BTreeMap::new(),
    }
}

fn unauthorized(key: &'static str) -> Box<Failure> {
    let failure = Failure::new(StatusCode::UNAUTHORIZED);
    Box::new(
        failure
            .with_key(key)
            .with_message(Text::constant("Unauthorized")),
    )
}

fn undecidable(cause: String) -> Box<Failure> {
    let failure = Failure::new(StatusCode::SERVICE_UNAVAILABLE);
    let failure = failure
        .with_key(PLAN_RESOLUTION_FAILURE)
        .with_message(Text::constant("Temporarily Unavailable"));
    Box::new(failure.with_cause(cause).temporary())
}
