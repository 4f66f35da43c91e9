//! Tests of every kind of client against the plans of an API. The client side is the edge's own
//! broker login.

use std::{
    collections::BTreeMap,
    io,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use aws_lc_rs::hmac;
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use bytes::Bytes;
use serde_json::{Value, json};
use tidegate_edge_core::{
    compile::AccessConfig,
    flow::Flows,
    plan::{ApiKeyLocation, ApiSubscriptions, CompiledPlan, Security, SecurityChain},
    traffic::Traffic,
};
use tidegate_edge_kafka_client::login::{RoundTrip, SaltedPasswords, log_in};
use tidegate_expression::TimeAndRandom;
use tidegate_kafka_codec::{
    Frame, Text as KafkaText,
    typed::{
        self, ResponseError,
        messages::{
            MetadataRequest, SaslAuthenticateRequest, SaslAuthenticateResponse,
            SaslHandshakeRequest,
        },
    },
};
use tidegate_model::{ApiId, ApplicationId, KeyObject, PlanId, SubscriptionId, SubscriptionObject};
use tidegate_policies::access::jwt::{JwtConfig, JwtVerifier};
use tidegate_policy::{ApiInfo, KafkaClient, NodeInfo, PlanInfo, Services, TlsInfo};
use tidegate_sasl::Login as Credentials;

use super::{
    access::{Access, ApiKeys},
    handshake::{Authentication, Worker},
    plan_resolver::{self, AuthenticatedClient, Entitlement},
    step::{AuthError, AuthStep},
};
use crate::peer::Peer;

const PEPPER: &[u8] = b"pepper";
pub(super) const KEY: &str = "a-key-of-somebody";
const SECRET: &str = "a secret of thirty-two characters";
pub(super) const START_MS: u64 = 1_700_000_000_000;

#[derive(Debug)]
struct Clock(AtomicU64);

impl TimeAndRandom for Clock {
    fn now_ms(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }

    fn nanos(&self) -> u64 {
        0
    }

    fn random(&self) -> u64 {
        0
    }
}

/// An edge with one API and one connection to it.
pub(super) struct TestEdge {
    clock: Arc<Clock>,
    pub(super) worker: Worker,
    pub(super) access: Access,
    pub(super) authentication: Authentication,
    last: Option<AuthStep>,
}

/// A broker that must not be contacted.
struct NoBroker;

impl RoundTrip for NoBroker {
    async fn round_trip(&mut self, _request: Frame) -> io::Result<Bytes> {
        Err(io::ErrorKind::NotConnected.into())
    }
}

pub(super) fn plan(security: Security) -> CompiledPlan {
    let id = security.kind();
    CompiledPlan {
        info: Arc::new(PlanInfo {
            id: id.into(),
            name: id.into(),
        }),
        security,
        paths: None,
        except_paths: None,
        selection_rule: None,
        flows: Flows::default(),
        traffic: Traffic::default(),
    }
}

fn jwt(configuration: &Value) -> Security {
    let config = JwtConfig::parse(configuration).unwrap();
    Security::Jwt(Box::new(JwtVerifier::compile(&config).unwrap()))
}

pub(super) fn jwt_with_secret() -> Security {
    jwt(&json!({"signature": "HMAC_HS256", "resolverParameter": SECRET}))
}

/// A token that expires at `expires_ms`.
pub(super) fn token(client: &str, expires_ms: u64) -> String {
    token_with(client, expires_ms, &json!({}))
}

/// Returns a token with additional claims.
fn token_with(client: &str, expires_ms: u64, more: &Value) -> String {
    let part = |value: Value| URL_SAFE_NO_PAD.encode(value.to_string());
    let mut claims = json!({"sub": "ada", "client_id": client, "exp": expires_ms / 1000});
    for (name, claim) in more.as_object().unwrap() {
        claims[name] = claim.clone();
    }
    let signed = format!("{}.{}", part(json!({"alg": "HS256"})), part(claims));
    let key = hmac::Key::new(hmac::HMAC_SHA256, SECRET.as_bytes());
    let signature = URL_SAFE_NO_PAD.encode(hmac::sign(&key, signed.as_bytes()));
    format!("{signed}.{signature}")
}

fn subscription(plan: &str, key: &str) -> SubscriptionObject {
    let hash = ApiKeys::new(PEPPER).hasher.hash(key.as_bytes()).unwrap();
    let hash: String = hash.iter().map(|byte| format!("{byte:02x}")).collect();
    let sealed = ApiKeys::new(PEPPER).accounts.seal(key, &hash).unwrap();
    SubscriptionObject {
        id: SubscriptionId::parse(format!("subscription-{plan}")).unwrap(),
        api: ApiId::parse("orders").unwrap(),
        plan: PlanId::parse(plan).unwrap(),
        application: ApplicationId::parse("shop").unwrap(),
        client_id: Some("shop-client".to_owned()),
        client_certificate: Some(
            tidegate_policies::access::mtls::fingerprint(b"certificate")
                .iter()
                .map(|byte| format!("{byte:02x}"))
                .collect(),
        ),
        starting_ms: None,
        ending_ms: None,
        metadata: BTreeMap::new(),
        revoked_keys: Box::default(),
        keys: Box::new([KeyObject {
            id: "k".to_owned(),
            hash,
            expires_ms: None,
            scram: Some(sealed),
        }]),
        webhook: None,
    }
}

fn access(plans: Vec<Security>, subscriptions: Vec<SubscriptionObject>) -> Access {
    access_by(plans.into_iter().map(plan).collect(), subscriptions, false)
}

pub(super) fn access_by(
    plans: Vec<CompiledPlan>,
    subscriptions: Vec<SubscriptionObject>,
    is_delegated: bool,
) -> Access {
    let api_info = ApiInfo {
        id: "orders".into(),
        name: "Orders".into(),
        version: "1".into(),
        organization: "org".into(),
        environment: "env".into(),
        properties: Arc::default(),
        endpoints: Arc::default(),
        targets: Arc::default(),
        dictionaries: Arc::default(),
        resources: Arc::default(),
        secrets: None,
        session_key: None,
        setting_matches: Arc::default(),
        property_masker: None,
    };
    let terms = AccessConfig {
        info: Arc::new(api_info),
        security: SecurityChain::new(plans),
    };
    let (subscriptions, rejected) =
        ApiSubscriptions::new(subscriptions.into_iter().map(Arc::new).collect());
    assert_eq!(rejected, []);
    let keys = Arc::new(ApiKeys::new(PEPPER));
    let (terms, subscriptions) = (Arc::new(terms), Arc::new(subscriptions));
    Access::new(terms, subscriptions, &keys, None, is_delegated)
}

impl TestEdge {
    pub(super) fn new(plans: Vec<Security>) -> Self {
        let subscriptions = plans.iter().map(|plan| subscription(plan.kind(), KEY));
        let subscriptions = subscriptions.take(1).collect();
        let clock = Arc::new(Clock(AtomicU64::new(START_MS)));
        let node = NodeInfo {
            id: "edge".into(),
            version: "1".into(),
            tenant: None,
            sharding_tags: Vec::new(),
            zone: None,
        };
        let address = ([127, 0, 0, 1], 9092).into();
        let access = access(plans, subscriptions);
        let peer = Peer {
            id: "connection".into(),
            remote: address,
            local: address,
            tls: None,
            client: KafkaClient::default(),
        };
        Self {
            worker: Worker {
                services: Services::isolated(Arc::clone(&clock) as _),
                node: Arc::new(node),
                session_lifetime: None,
            },
            authentication: Authentication::new(peer, &access),
            access,
            clock,
            last: None,
        }
    }

    pub(super) fn advance_clock(&self, ms: u64) {
        self.clock.0.fetch_add(ms, Ordering::Relaxed);
    }

    async fn take(&mut self, frame: &Frame) -> AuthStep {
        let content = frame.content();
        self.authentication
            .handle_frame(&content, &self.access, &self.worker, &mut NoBroker)
            .await
    }

    async fn log_in(&mut self, credentials: &Credentials) -> Result<Option<Duration>, String> {
        let services = self.worker.services.clone();
        let outcome = log_in(credentials, self, &SaltedPasswords::default(), &services).await;
        outcome.map_err(|error| error.to_string())
    }

    /// Returns the response that the client receives.
    pub(super) fn respond(&mut self, mut step: AuthStep) -> io::Result<Bytes> {
        let response = match &mut step {
            AuthStep::Respond(response) => Some(response.clone()),
            AuthStep::Authenticated { response, .. } | AuthStep::Rejected { response, .. } => {
                response.take()
            }
            AuthStep::Versions(_) => None,
        };
        self.last = Some(step);
        Ok(response.ok_or(io::ErrorKind::UnexpectedEof)?.content())
    }

    /// Returns the authenticated client.
    pub(super) fn client(&mut self) -> Box<AuthenticatedClient> {
        match self.last.take() {
            Some(AuthStep::Authenticated { client, .. }) => client,
            other => panic!("not known: {other:?}"),
        }
    }

    pub(super) fn rejection(&self) -> Option<AuthError> {
        match self.last {
            Some(AuthStep::Rejected { reason, .. }) => Some(reason),
            _ => None,
        }
    }
}

impl RoundTrip for TestEdge {
    async fn round_trip(&mut self, request: Frame) -> io::Result<Bytes> {
        let step = self.take(&request).await;
        self.respond(step)
    }
}

pub(super) fn plain(user: &str, password: &str) -> Credentials {
    let (user, password) = (user.to_owned(), password.to_owned());
    Credentials::Plain { user, password }
}

pub(super) fn bearer(token: String) -> Credentials {
    Credentials::OAuthBearer {
        token,
        extensions: Vec::new(),
    }
}

pub(super) fn keys() -> Vec<Security> {
    vec![Security::ApiKey(ApiKeyLocation::default())]
}

/// The user name derived from the test key.
pub(super) fn user() -> String {
    tidegate_sasl::accounts::user_and_password(KEY).0
}

#[tokio::test]
async fn api_key_works_with_plain_and_scram() {
    let scram = |hash, password: &str| Credentials::Scram {
        hash,
        user: user(),
        password: password.to_owned(),
    };
    for (good, bad) in [
        (plain(&user(), KEY), plain(&user(), "another-key")),
        (
            scram(tidegate_sasl::scram::Hash::Sha256, KEY),
            scram(tidegate_sasl::scram::Hash::Sha256, "another-key"),
        ),
        (
            scram(tidegate_sasl::scram::Hash::Sha512, KEY),
            scram(tidegate_sasl::scram::Hash::Sha512, "another-key"),
        ),
    ] {
        let mut edge = TestEdge::new(keys());
        assert_eq!(edge.log_in(&good).await, Ok(None));
        let client = edge.client();
        assert_eq!(client.principal.as_str(), "shop");
        assert_eq!(client.key.as_deref(), Some("k"));
        assert!(edge.authentication.admits(START_MS));

        let mut edge = TestEdge::new(keys());
        let rejected = edge.log_in(&bad).await.unwrap_err();
        assert!(rejected.contains("SaslAuthenticationFailed"), "{rejected}");
        assert_eq!(edge.rejection(), Some(AuthError::Credentials));
        assert!(!edge.authentication.admits(START_MS));
    }
}

#[tokio::test]
async fn a_key_may_hold_its_own_user() {
    let mut edge = TestEdge::new(keys());
    let own = vec![subscription("API_KEY", "alice:wonderland")];
    edge.access = access(keys(), own);
    let scram = Credentials::Scram {
        hash: tidegate_sasl::scram::Hash::Sha256,
        user: "alice".to_owned(),
        password: "wonderland".to_owned(),
    };
    assert_eq!(edge.log_in(&scram).await, Ok(None));
    let mut other = TestEdge::new(keys());
    other.access = edge.access;
    assert_eq!(other.log_in(&plain("alice", "wonderland")).await, Ok(None));
}

#[tokio::test]
async fn session_expires_with_token() {
    let mut edge = TestEdge::new(vec![jwt_with_secret()]);
    let good = bearer(token("shop-client", START_MS + 60_000));
    let lifetime = edge.log_in(&good).await.unwrap();
    assert_eq!(lifetime, Some(Duration::from_secs(60)));
    let client = edge.client();
    assert_eq!(client.principal.as_str(), "ada");
    assert_eq!(client.key, None);
    assert!(edge.authentication.admits(START_MS + 59_999));
    assert!(!edge.authentication.admits(START_MS + 60_000));

    // The client re-authenticates on the same connection, even after expiry.
    edge.advance_clock(61_000);
    let next = bearer(token("shop-client", START_MS + 120_000));
    assert_eq!(edge.log_in(&next).await, Ok(Some(Duration::from_secs(59))));
    assert!(edge.authentication.admits(START_MS + 61_000));
}

#[tokio::test]
async fn session_lifetime_caps_tokens_and_keys() {
    let lifetime = Some(Duration::from_secs(30));
    for (plans, good) in [
        (
            vec![jwt_with_secret()],
            bearer(token("shop-client", START_MS + 60_000)),
        ),
        (keys(), plain(&user(), KEY)),
    ] {
        let mut edge = TestEdge::new(plans);
        edge.worker.session_lifetime = lifetime;
        assert_eq!(edge.log_in(&good).await, Ok(lifetime));
        assert!(!edge.authentication.admits(START_MS + 30_000));
    }
}

#[tokio::test]
async fn rejects_bad_token_in_two_steps() {
    let mut edge = TestEdge::new(vec![jwt_with_secret()]);
    let expired = bearer(token("shop-client", START_MS - 120_000));
    let rejected = edge.log_in(&expired).await.unwrap_err();
    assert!(rejected.contains("invalid_token"), "{rejected}");
    assert_eq!(edge.rejection(), Some(AuthError::Credentials));
}

#[tokio::test]
async fn unavailable_backend_is_retryable() {
    let keys = json!({"publicKeyResolver": "JWKS_URL", "resolverParameter": "http://idp/keys",
        "signature": "HMAC_HS256"});
    let mut edge = TestEdge::new(vec![jwt(&keys)]);
    let good = bearer(token("shop-client", START_MS + 60_000));
    let rejected = edge.log_in(&good).await.unwrap_err();
    assert_eq!(rejected, "the connection failed");
    assert_eq!(edge.rejection(), Some(AuthError::Unavailable));
}

#[tokio::test]
async fn only_mechanisms_of_plans_are_offered() {
    let mut edge = TestEdge::new(vec![jwt_with_secret()]);
    let rejected = edge.log_in(&plain("a", "b")).await.unwrap_err();
    assert_eq!(rejected, "the broker does not offer PLAIN, but OAUTHBEARER");
    assert_eq!(edge.rejection(), Some(AuthError::Mechanism));
}

#[tokio::test]
async fn reauthentication_cannot_change_principal() {
    let mut edge = TestEdge::new(keys());
    assert_eq!(edge.log_in(&plain(&user(), KEY)).await, Ok(None));
    // A re-authentication that comes too soon has no effect.
    let early = edge.log_in(&plain(&user(), KEY)).await.unwrap_err();
    assert!(early.contains("IllegalSaslState"), "{early}");
    assert!(edge.authentication.admits(START_MS));

    edge.advance_clock(2000);
    let mut other = subscription("API_KEY", "another-key");
    other.application = ApplicationId::parse("other").unwrap();
    edge.access = access(keys(), vec![other]);
    let (user, password) = tidegate_sasl::accounts::user_and_password("another-key");
    let changed = edge.log_in(&plain(&user, password)).await;
    assert!(changed.is_err());
    assert_eq!(edge.rejection(), Some(AuthError::PrincipalChanged));
}

#[tokio::test]
async fn changed_subscription_requires_reconnect() {
    let plans = || {
        let plan = |id: &'static str| CompiledPlan {
            info: Arc::new(PlanInfo {
                id: id.into(),
                name: id.into(),
            }),
            ..plan(Security::ApiKey(ApiKeyLocation::default()))
        };
        vec![plan("gold"), plan("free")]
    };
    let gold = subscription("gold", "gold-key");
    let free = subscription("free", "free-key");
    let mut edge = TestEdge::new(keys());
    edge.access = access_by(plans(), vec![gold, free], false);
    let login = |key| {
        let (user, password) = tidegate_sasl::accounts::user_and_password(key);
        plain(&user, password)
    };
    assert_eq!(edge.log_in(&login("gold-key")).await, Ok(None));
    edge.advance_clock(2000);
    assert_eq!(edge.log_in(&login("gold-key")).await, Ok(None));
    assert_eq!(edge.rejection(), None);
    edge.advance_clock(2000);
    // The client gets no error that would make it give up.
    assert_eq!(edge.log_in(&login("free-key")).await, Ok(None));
    assert_eq!(edge.rejection(), Some(AuthError::PermissionsChanged));
}

#[tokio::test]
async fn changed_subscription_metadata_requires_reconnect() {
    let mut edge = TestEdge::new(keys());
    assert_eq!(edge.log_in(&plain(&user(), KEY)).await, Ok(None));
    edge.advance_clock(2000);
    let mut changed = subscription("API_KEY", KEY);
    let role = ("role".to_owned(), "guest".to_owned());
    changed.metadata.extend([role]);
    edge.access = access(keys(), vec![changed]);
    assert_eq!(edge.log_in(&plain(&user(), KEY)).await, Ok(None));
    assert_eq!(edge.rejection(), Some(AuthError::PermissionsChanged));
}

#[tokio::test]
async fn changed_token_claims_close_connection() {
    let mut edge = TestEdge::new(vec![jwt(
        &json!({"signature": "HMAC_HS256", "resolverParameter": SECRET, "extractClaims": true}),
    )]);
    for (number, role, replaced) in [
        (1, "admin", None),
        (2, "admin", None),
        (3, "guest", Some(AuthError::PermissionsChanged)),
    ] {
        let expires_ms = START_MS + 60_000 * number;
        let more = json!({"role": role, "jti": number, "iat": number});
        let token = token_with("shop-client", expires_ms, &more);
        edge.log_in(&bearer(token)).await.unwrap();
        assert_eq!(edge.rejection(), replaced, "{number}");
        assert_eq!(
            edge.authentication.next_connection.is_some(),
            replaced.is_some()
        );
        edge.advance_clock(2000);
    }
}

pub(super) fn request(correlation: i32) -> Frame {
    typed::request(1, correlation, "test", &MetadataRequest::default()).unwrap()
}

#[tokio::test]
async fn key_less_clients_are_served_at_once_and_others_are_not() {
    let mut edge = TestEdge::new(vec![Security::KeyLess]);
    let step = edge.take(&request(1)).await;
    let AuthStep::Authenticated { client, .. } = step else {
        panic!("{step:?}");
    };
    assert_eq!(client.principal.as_str(), "ANONYMOUS");
    assert_eq!(client.connection.client.id.as_deref(), Some("test"));

    let mut edge = TestEdge::new(keys());
    edge.round_trip(request(1)).await.unwrap_err();
    assert_eq!(edge.rejection(), Some(AuthError::Credentials));
}

#[tokio::test]
async fn a_certificate_is_enough_for_its_plan() {
    let mut edge = TestEdge::new(vec![Security::Mtls]);
    edge.authentication.peer.tls = Some(Arc::new(TlsInfo {
        client_certificates: vec![Bytes::from_static(b"certificate")],
        ..TlsInfo::default()
    }));
    let step = edge.take(&request(1)).await;
    let AuthStep::Authenticated { client, .. } = step else {
        panic!("{step:?}");
    };
    let entitlement = |access: &Access| client.entitlement(access, START_MS);
    assert_eq!(entitlement(&edge.access), Entitlement::Unchanged);
    let without = access(vec![Security::Mtls], Vec::new());
    assert_eq!(entitlement(&without), Entitlement::Revoked);
}

#[tokio::test]
async fn a_pinned_certificate_stands_for_its_application_and_admits_to_no_other_plan() {
    let pinned = Arc::new(TlsInfo {
        pinned_certificate: Some(Bytes::from_static(b"certificate")),
        is_restricted: true,
        ..TlsInfo::default()
    });
    let mut edge = TestEdge::new(vec![Security::Mtls]);
    edge.authentication.peer.tls = Some(Arc::clone(&pinned));
    let step = edge.take(&request(1)).await;
    let AuthStep::Authenticated { client, .. } = step else {
        panic!("{step:?}");
    };
    assert_eq!(client.principal.as_str(), "shop");
    let without = access(vec![Security::Mtls], Vec::new());
    assert_eq!(client.entitlement(&without, START_MS), Entitlement::Revoked);

    let mut edge = TestEdge::new(vec![Security::KeyLess]);
    edge.authentication.peer.tls = Some(pinned);
    edge.round_trip(request(1)).await.unwrap_err();
    assert_eq!(edge.rejection(), Some(AuthError::Credentials));
}

#[tokio::test]
async fn revocation_closes_sessions() {
    let mut edge = TestEdge::new(keys());
    edge.log_in(&plain(&user(), KEY)).await.unwrap();
    let client = edge.client();
    let entitlement = |access: &Access| client.entitlement(access, START_MS);
    assert_eq!(entitlement(&edge.access), Entitlement::Unchanged);

    let of_key = |change: &dyn Fn(&mut SubscriptionObject)| {
        let mut changed = subscription("API_KEY", KEY);
        change(&mut changed);
        access(keys(), vec![changed])
    };
    for (what, now) in [
        ("the subscription", access(keys(), Vec::new())),
        (
            "the plan",
            access(vec![Security::KeyLess], vec![subscription("API_KEY", KEY)]),
        ),
        ("the key", of_key(&|changed| changed.keys = Box::default())),
        (
            "the key's life",
            of_key(&|changed| changed.keys[0].expires_ms = Some(START_MS)),
        ),
        (
            "the period",
            of_key(&|changed| changed.ending_ms = Some(START_MS)),
        ),
    ] {
        assert_eq!(entitlement(&now), Entitlement::Revoked, "{what}");
    }
    let user = ("user".to_owned(), "alice".to_owned());
    let other_user = of_key(&|changed| changed.metadata.extend([user.clone()]));
    assert_eq!(entitlement(&other_user), Entitlement::Changed);
}

#[tokio::test]
async fn accepts_raw_tokens() {
    let mut edge = TestEdge::new(keys());
    let hello = SaslHandshakeRequest::default().with_mechanism(KafkaText::from_static_str("PLAIN"));
    let hello = typed::request(0, 1, "old", &hello).unwrap();
    assert!(matches!(edge.take(&hello).await, AuthStep::Respond(_)));
    let raw = Frame::unchanged(format!("\0{}\0{KEY}", user()).into());
    let step = edge.take(&raw).await;
    let AuthStep::Authenticated { response, .. } = step else {
        panic!("{step:?}");
    };
    assert_eq!(response.unwrap().pieces().concat(), [0; 4]);
}

#[tokio::test]
async fn rejects_other_requests_during_sasl() {
    let mut edge = TestEdge::new(keys());
    let early = SaslAuthenticateRequest::default();
    let early = typed::request(1, 7, "test", &early).unwrap();
    let AuthStep::Rejected { response, .. } = edge.take(&early).await else {
        panic!("a token before a handshake");
    };
    let response = response.unwrap().content();
    let response: SaslAuthenticateResponse =
        typed::read_response::<SaslAuthenticateRequest>(1, &response).unwrap();
    assert_eq!(response.error_code, ResponseError::IllegalSaslState.code());

    let mut edge = TestEdge::new(keys());
    let hello = SaslHandshakeRequest::default().with_mechanism(KafkaText::from_static_str("PLAIN"));
    let hello = typed::request(1, 1, "test", &hello).unwrap();
    assert!(matches!(edge.take(&hello).await, AuthStep::Respond(_)));
    edge.round_trip(request(2)).await.unwrap_err();
    assert_eq!(edge.rejection(), Some(AuthError::Protocol));
}

#[tokio::test]
async fn rejects_unsupported_handshake_version() {
    let mut edge = TestEdge::new(keys());
    // Kind 17, version 9, number 5, no client ID.
    let newer = Frame::unchanged(Bytes::from_static(&[0, 17, 0, 9, 0, 0, 0, 5, 255, 255]));
    let AuthStep::Rejected { response, .. } = edge.take(&newer).await else {
        panic!("a version that does not exist");
    };
    let response = typed::read_response::<SaslHandshakeRequest>(1, &response.unwrap().content());
    assert_eq!(
        response.unwrap().error_code,
        ResponseError::UnsupportedVersion.code()
    );
}

#[tokio::test]
async fn repeated_failures_are_delayed() {
    let edge = TestEdge::new(keys());
    let peer = &edge.authentication.peer;
    let first = plan_resolver::failure_delay(peer, &edge.worker).await;
    for _ in 0..30 {
        plan_resolver::failure_delay(peer, &edge.worker).await;
    }
    let later = plan_resolver::failure_delay(peer, &edge.worker).await;
    assert!(first < Duration::from_secs(1), "{first:?}");
    assert!(later > Duration::from_secs(2), "{later:?}");
}
