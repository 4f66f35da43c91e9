//! Credentials for clients, and tokens that are kept as long as they are good.

use std::{
    cell::{Cell, RefCell},
    rc::Rc,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use bytes::Bytes;
use tidegate_edge_core::compile::RefusedApi;
use tidegate_expression::{Ambient, Lookup, Scope, Segment, Text, ValueMap};
use tidegate_model::{
    Secret,
    api::{KafkaSasl, PasswordMechanism, UnsupportedMechanism},
};
use tidegate_policy::{
    ApiFacts, BoxFuture, CallError, Compute, HttpClient, Job, KafkaConnection, NodeFacts,
    OutboundCall, Overloaded, Services, SubscriptionFacts, Unbound,
};
use tidegate_sasl::{
    Login as Credentials,
    scram::{Hash, NONCE_BYTES, ScramClient},
};

use super::{
    bound::{Bound, BoundLogin},
    compile::{Login, with_password},
    salted::SaltedPasswords,
    token::TokenError,
};

#[derive(Debug, Default)]
struct Clock(AtomicU64);

impl Ambient for Clock {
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

/// What is known at deployment: one property.
#[derive(Debug, Default)]
struct Deployment(Clock);

impl Scope for Deployment {
    fn lookup(&self, variable: &str, _path: &[Segment]) -> Lookup {
        match variable {
            "properties" => Lookup::found("of-the-api", 1),
            _ => Lookup::Undefined,
        }
    }

    fn ambient(&self) -> &dyn Ambient {
        &self.0
    }
}

fn password(username: &str, password: &str) -> KafkaSasl {
    KafkaSasl::Password {
        mechanism: PasswordMechanism::ScramSha256,
        username: username.to_owned(),
        password: Secret::new(password.to_owned()),
    }
}

fn compile(sasl: &KafkaSasl) -> Result<Login, RefusedApi> {
    Login::compile(sasl, "endpointGroups[0]", &Deployment::default())
}

/// The connection of a client whose subscription says which user it is in the cluster.
fn client(user: &str) -> KafkaConnection {
    let facts = ApiFacts {
        id: "orders".into(),
        name: "Orders".into(),
        version: "1".into(),
        organization: "org".into(),
        environment: "env".into(),
        properties: Arc::new(ValueMap::new()),
        endpoints: Arc::default(),
        targets: Arc::default(),
        dictionaries: Arc::default(),
        resources: Arc::default(),
    };
    let node = NodeFacts {
        id: "edge".into(),
        version: "1".into(),
        tenant: None,
        sharding_tags: Vec::new(),
        zone: None,
    };
    let metadata = [("user".to_owned(), user.to_owned())];
    let clock = Arc::new(Clock::default());
    let mut client = KafkaConnection::new(Arc::new(facts), Arc::new(node), clock);
    client.subscription = Some(Arc::new(SubscriptionFacts {
        id: Text::constant("s"),
        application: Text::constant("a"),
        client_id: None,
        metadata: metadata.into(),
    }));
    client
}

fn bind(login: &Login, client: Option<&KafkaConnection>) -> Result<BoundLogin, Unbound> {
    login.bind(&"kafka-1".into(), client)
}

fn given(login: BoundLogin) -> Credentials {
    match login.bound {
        Bound::Given(credentials) => credentials,
        other => panic!("{other:?}"),
    }
}

#[test]
fn every_client_has_the_credentials_that_its_subscription_names() {
    let sasl = password(
        "{#subscription.metadata['user']}",
        "{#properties['secret']}",
    );
    let login = compile(&sasl).unwrap();
    for user in ["ada", "grace"] {
        let credentials = given(bind(&login, Some(&client(user))).unwrap());
        let expected = with_password(
            PasswordMechanism::ScramSha256,
            user.to_owned(),
            "of-the-api".to_owned(),
        );
        assert_eq!(credentials, expected);
    }
    // The edge itself is no client, and a client without the text is not let in as somebody else.
    assert_eq!(bind(&login, None).unwrap_err().found, "no client");
    assert_eq!(
        bind(&login, Some(&client(""))).unwrap_err().found,
        "nothing"
    );
}

#[test]
fn a_delegated_login_is_up_to_clients() {
    let login = compile(&KafkaSasl::DelegateToBroker).unwrap();
    assert!(login.is_delegated() && !login.is_own());
    let bound = bind(&login, Some(&client("ada"))).unwrap().bound;
    assert!(matches!(bound, Bound::None), "{bound:?}");
}

#[test]
fn mechanisms_that_edges_do_not_speak_are_refused_by_name() {
    let refused = compile(&KafkaSasl::Other(UnsupportedMechanism::Gssapi)).unwrap_err();
    assert_eq!(
        refused.path,
        "endpointGroups[0].security.sasl.mechanism.type"
    );
    assert!(refused.message.contains("GSSAPI"), "{}", refused.message);
    let refused = compile(&password("", "secret")).unwrap_err();
    assert_eq!(
        refused.path,
        "endpointGroups[0].security.sasl.mechanism.username"
    );
}

#[test]
fn a_cluster_is_another_one_if_its_login_changes() {
    let one = compile(&password("a", "b")).unwrap();
    assert!(one.is_same(&compile(&password("a", "b")).unwrap()));
    assert!(!one.is_same(&compile(&password("a", "c")).unwrap()));
}

/// An authorisation server that numbers its tokens.
#[derive(Debug, Default)]
struct Server {
    asked: Cell<u32>,
    state: Cell<State>,
    last: RefCell<String>,
    /// The only Basic credentials that it accepts; any if `None`.
    credentials: Cell<Option<&'static str>>,
    /// The JSON of `expires_in`; 100 if `None`.
    expires_in: Cell<Option<&'static str>>,
}

#[derive(Clone, Copy, Debug, Default)]
enum State {
    #[default]
    Well,
    Down,
    /// It takes questions and never answers.
    Hangs,
}

impl HttpClient for Server {
    fn send(&self, call: OutboundCall) -> BoxFuture<'_, Result<http::Response<Bytes>, CallError>> {
        self.asked.set(self.asked.get() + 1);
        match self.state.get() {
            State::Well => {}
            State::Down => return Box::pin(std::future::ready(Err(CallError::Timeout))),
            State::Hangs => return Box::pin(std::future::pending()),
        }
        let basic = |credentials| format!("Basic {}", STANDARD.encode(credentials));
        let authorization = &call.request.headers()["authorization"];
        if self
            .credentials
            .get()
            .is_some_and(|known| *authorization != basic(known))
        {
            let response = http::Response::builder().status(401).body(Bytes::new());
            return Box::pin(std::future::ready(Ok(response.unwrap())));
        }
        let asked = String::from_utf8_lossy(call.request.body()).into_owned();
        *self.last.borrow_mut() = asked;
        let answer = format!(
            r#"{{"access_token":"t{}","expires_in":{}}}"#,
            self.asked.get(),
            self.expires_in.get().unwrap_or("100")
        );
        Box::pin(std::future::ready(Ok(http::Response::new(answer.into()))))
    }
}

/// The connections of one API with an authorisation server.
struct Issuer {
    clock: Arc<Clock>,
    server: Rc<Server>,
    services: Services,
    login: Login,
}

impl Issuer {
    fn new() -> Self {
        Self::with("secret", Some("kafka read"), None)
    }

    fn with(secret: &str, scope: Option<&str>, scopes: Option<&str>) -> Self {
        let (clock, server) = (Arc::new(Clock::default()), Rc::new(Server::default()));
        let services = Services {
            http: Rc::clone(&server) as _,
            ..Services::isolated(Arc::clone(&clock) as _)
        };
        let sasl = KafkaSasl::OAuthBearer {
            token_url: "http://idp/token".to_owned(),
            client_id: "edge".to_owned(),
            client_secret: Secret::new(secret.to_owned()),
            scope: scope.map(str::to_owned),
            scopes: scopes.map(str::to_owned),
            extensions: Vec::new(),
        };
        Self {
            clock,
            server,
            services,
            login: compile(&sasl).unwrap(),
        }
    }

    /// The token that a connection gets; connections share what was fetched.
    async fn token(&self, now_ms: u64) -> Result<String, TokenError> {
        self.clock.0.store(now_ms, Ordering::Relaxed);
        match bind(&self.login, None).unwrap().bound {
            Bound::Issued(source, _) => source.token(&self.services).await,
            other => panic!("{other:?}"),
        }
    }
}

#[tokio::test]
async fn a_token_is_fetched_again_before_it_ends() {
    let issuer = Issuer::new();
    assert_eq!(issuer.token(0).await.unwrap(), "t1");
    assert_eq!(
        *issuer.server.last.borrow(),
        "grant_type=client_credentials&scope=kafka+read"
    );
    assert_eq!(issuer.token(79_999).await.unwrap(), "t1");
    assert_eq!(issuer.token(80_000).await.unwrap(), "t2");
}

#[tokio::test]
async fn scopes_are_requested_with_blanks_between_them() {
    for ((scope, scopes), requested) in [
        ((None, Some("read,write")), "read+write"),
        ((None, Some(" read, write admin,")), "read+write+admin"),
        (
            (None, Some("read,{#properties['scope']}")),
            "read+of-the-api",
        ),
        ((Some("a,b"), Some("read")), "a%2Cb"),
    ] {
        let issuer = Issuer::with("secret", scope, scopes);
        issuer.token(0).await.unwrap();
        let expected = format!("grant_type=client_credentials&scope={requested}");
        assert_eq!(*issuer.server.last.borrow(), expected);
    }
}

#[tokio::test]
async fn a_lifetime_may_be_a_string_or_a_fraction() {
    for (expires_in, renewed_ms) in [("\"50\"", 40_000), ("50.5", 40_000), ("null", 240_000)] {
        let issuer = Issuer::new();
        issuer.server.expires_in.set(Some(expires_in));
        assert_eq!(issuer.token(0).await.unwrap(), "t1");
        assert_eq!(issuer.token(renewed_ms - 1).await.unwrap(), "t1");
        assert_eq!(issuer.token(renewed_ms).await.unwrap(), "t2");
    }
}

#[tokio::test]
async fn a_client_secret_is_form_encoded_and_sent_verbatim_only_after_a_rejection() {
    for (secret, accepted, result, requests) in [
        ("a+b/c=", "edge:a%2Bb%2Fc%3D", true, 1),
        ("a+b/c=", "edge:a+b/c=", true, 2),
        ("wrong", "edge:right", false, 1),
    ] {
        let issuer = Issuer::with(secret, None, None);
        issuer.server.credentials.set(Some(accepted));
        assert_eq!(issuer.token(0).await.is_ok(), result, "{accepted}");
        assert_eq!(issuer.server.asked.get(), requests, "{accepted}");
    }
}

#[tokio::test]
async fn a_server_that_is_down_harms_nobody_until_the_token_ends_and_is_not_asked_at_once_again() {
    let issuer = Issuer::new();
    issuer.token(0).await.unwrap();
    issuer.server.state.set(State::Down);
    for now_ms in [90_000, 94_999] {
        assert_eq!(issuer.token(now_ms).await.unwrap(), "t1");
        assert_eq!(issuer.server.asked.get(), 2);
    }
    assert!(issuer.token(100_000).await.is_err());
    assert_eq!(issuer.server.asked.get(), 3);
    issuer.server.state.set(State::Well);
    let resting = issuer.token(104_999).await;
    assert!(matches!(resting, Err(TokenError::Resting)));
    assert_eq!(issuer.token(105_000).await.unwrap(), "t4");
}

#[tokio::test]
async fn a_server_that_hangs_holds_up_nobody_else_while_the_token_is_good() {
    let issuer = Issuer::new();
    issuer.token(0).await.unwrap();
    issuer.server.state.set(State::Hangs);
    tokio::select! {
        biased;
        renewed = issuer.token(90_000) => panic!("{renewed:?}"),
        token = issuer.token(90_000) => assert_eq!(token.unwrap(), "t1"),
    }
}

/// Threads that count what they are given.
#[derive(Debug, Default)]
struct Counted(AtomicU64);

impl Compute for Counted {
    fn run(&self, job: Job) -> Result<(), Overloaded> {
        self.0.fetch_add(1, Ordering::Relaxed);
        job();
        Ok(())
    }
}

#[tokio::test]
async fn a_password_is_salted_once_and_not_by_the_thread_that_serves() {
    let compute = Arc::new(Counted::default());
    let services = Services {
        compute: Arc::clone(&compute) as _,
        ..Services::isolated(Arc::new(Clock::default()))
    };
    let passwords = SaltedPasswords::default();
    let question = |salt: &str| {
        let (first, client) = ScramClient::new(Hash::Sha256, "ada", "secret", &[1; NONCE_BYTES]);
        let nonce = String::from_utf8(first).unwrap();
        let nonce = nonce.split_once("r=").unwrap().1.to_owned();
        let question = format!("r={nonce}x,s={salt},i=4096");
        client.hear(question.as_bytes()).unwrap()
    };
    for (salt, derived) in [("YQ==", 1), ("YQ==", 1), ("Yg==", 2)] {
        let question = question(salt);
        passwords.of(question.salting(), &services).await.unwrap();
        assert_eq!(compute.0.load(Ordering::Relaxed), derived);
    }
}
