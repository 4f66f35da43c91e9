//! From what a client has proven to the plan and subscription it falls under.

use std::{sync::Arc, time::Duration};

use http::{HeaderValue, Method, header::AUTHORIZATION, uri::PathAndQuery};
use tidegate_edge_core::plan::{CompiledPlan, KeyHash, Security};
use tidegate_edge_transport::tls::ssl;
use tidegate_expression::{Text, Value};
use tidegate_policies::access::mtls;
use tidegate_policy::{
    Exchange, Failure, KafkaConnection, LimitRequest, Mode, RequestFacts, Take, Unreachable, Window,
};
use tidegate_sasl::Mechanism;

use super::{Access, conversation::Proof, handshake::Worker};
use crate::peer::Peer;

/// Who clients are that do not say it, as brokers call them.
const ANONYMOUS: Text = Text::constant("ANONYMOUS");

/// How long a client waits for the news that it is refused, as with brokers.
const DELAY: Duration = Duration::from_millis(100);

/// Failures of an address in [`FAILURES_WINDOW_MS`]; later ones wait for its end.
const FAILURES_MAX: u64 = 20;
/// Shorter than the time a client has to authenticate.
const FAILURES_WINDOW_MS: u64 = 5_000;

/// The shortest session that is offered: a token may be accepted a little after its end.
const LIFETIME_MS_MIN: u64 = 5_000;

/// A client that is known.
#[derive(Debug)]
pub(crate) struct Client {
    /// What expressions see of the connection.
    pub(crate) connection: Arc<KafkaConnection>,
    /// What it is called in lists, records and expressions; never a credential.
    pub(crate) principal: Text,
    /// The mechanism it used; `None` without SASL.
    pub(crate) mechanism: Option<Mechanism>,
    /// Id of its API key, if it has shown one.
    pub(crate) key: Option<Text>,
    /// When it was let in, in milliseconds since 1970.
    pub(crate) since_ms: u64,
    /// When it has to have authenticated again.
    pub(super) until_ms: Option<u64>,
    credential: Credential,
}

/// What a client is let in by. It may be taken away while the client is connected.
#[derive(Debug)]
enum Credential {
    /// Nothing of its own: its plan is enough.
    None,
    Key(KeyHash),
    /// The client of a token, by its id.
    Client(Text),
    Certificate([u8; 32]),
}

/// What has become of the rights of a connected client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Entitlement {
    /// It has them still.
    Same,
    /// Its subscription says something else, by which policies may decide.
    Changed,
    /// What let it in is gone: its key, its subscription or its plan.
    Gone,
}

/// Why there is no client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Denied {
    /// It fits no plan.
    Credentials,
    /// Whoever knows cannot be asked now.
    Undecided,
}

impl From<Box<Failure>> for Denied {
    fn from(failure: Box<Failure>) -> Self {
        if failure.is_temporary {
            Self::Undecided
        } else {
            Self::Credentials
        }
    }
}

impl Client {
    /// How long the client may go on without authenticating again, in milliseconds; `None` for ever.
    pub(super) fn lifetime_ms(&self, now_ms: u64) -> Option<i64> {
        let left = self.until_ms?.saturating_sub(now_ms);
        Some(i64::try_from(left).unwrap_or(i64::MAX))
    }

    /// Whether the plan, subscription and key that let the client in still do.
    pub(crate) fn entitlement(&self, access: &Access, now_ms: u64) -> Entitlement {
        let (Some(plan), Some(known)) = (&self.connection.plan, &self.connection.subscription)
        else {
            return Entitlement::Gone;
        };
        let mut plans = access.plans().plans().iter();
        if !plans.any(|one| one.facts.id == plan.id) {
            return Entitlement::Gone;
        }
        let subscriptions = &access.subscriptions;
        let found = match &self.credential {
            Credential::None => return Entitlement::Same,
            Credential::Key(key) => subscriptions.of_key(key, &plan.id, now_ms),
            Credential::Client(client) => subscriptions.of_client(client, &plan.id, now_ms),
            Credential::Certificate(certificate) => {
                subscriptions.of_certificate(certificate, &plan.id, now_ms)
            }
        };
        let is_valid = |expires: Option<u64>| expires.is_none_or(|expires| now_ms < expires);
        match found {
            Some(found) if found.facts.id == known.id && is_valid(found.expires_ms) => {
                if found.facts.metadata == known.metadata {
                    Entitlement::Same
                } else {
                    Entitlement::Changed
                }
            }
            Some(_) | None => Entitlement::Gone,
        }
    }
}

/// Finds the plan and subscription of a client, by what SASL has proven or by what its connection shows.
pub(super) async fn judge(
    proven: Option<(Mechanism, &Proof)>,
    peer: &Peer,
    access: &Access,
    worker: &Worker,
) -> Result<Client, Denied> {
    let mut exchange = exchange(peer, access, worker);
    let proof = proven.map(|(_, proof)| proof);
    let (plan, key) = find(proof, &mut exchange, access, worker).await?;
    let credential = credential(plan, key, &exchange, access);
    let ssl = peer.tls.as_deref().and_then(ssl);
    let principal = match proof {
        Some(Proof::Accepted {
            user: Some(user), ..
        }) => user.as_str().into(),
        _ => principal(&credential, &exchange, ssl.as_ref()),
    };
    let since_ms = exchange.request.timestamp_ms;
    let longest = match proof {
        // A client without SASL has nothing to show again.
        None => None,
        Some(Proof::Accepted { lifetime, .. }) => *lifetime,
        Some(Proof::Keys(_) | Proof::Token(_)) => worker.session_lifetime,
    };
    let until_ms = end(since_ms, exchange.token_ends_ms, longest);
    let ambient = Arc::clone(&worker.services.ambient);
    let mut connection = KafkaConnection::new(exchange.api, exchange.node, ambient);
    connection.id.clone_from(&peer.id);
    connection.plan = exchange.plan;
    connection.subscription = exchange.subscription;
    connection.attributes = exchange.attributes;
    connection.principal = Some(principal.clone());
    connection.remote_address = exchange.request.remote_address;
    connection.local_address = exchange.request.local_address;
    connection.ssl = ssl;
    connection.client.clone_from(&peer.client);
    Ok(Client {
        mechanism: proven.map(|(mechanism, _)| mechanism),
        key: key_id(&credential, access),
        since_ms,
        until_ms,
        credential,
        connection: Arc::new(connection),
        principal,
    })
}

/// The plan that takes a client, and the API key that the client has, if it has one.
async fn find<'a>(
    proof: Option<&Proof>,
    exchange: &mut Exchange,
    access: &'a Access,
    worker: &Worker,
) -> Result<(&'a CompiledPlan, Option<KeyHash>), Denied> {
    match proof {
        None | Some(Proof::Accepted { .. }) => {}
        Some(Proof::Token(token)) => {
            let bearer = HeaderValue::try_from(format!("Bearer {token}"));
            let bearer = bearer.map_err(|_invalid| Denied::Credentials)?;
            exchange.request.headers.insert(AUTHORIZATION, bearer);
        }
        Some(Proof::Keys(keys)) => {
            for key in keys {
                if let Ok(plan) = hold(key, exchange, access, worker).await {
                    return Ok((plan, Some(*key)));
                }
            }
            return Err(Denied::Credentials);
        }
    }
    Ok((choose(exchange, access, worker).await?, None))
}

/// When a client has to authenticate again: when its token ends, or earlier if sessions have an end of their own.
fn end(since_ms: u64, token_ends_ms: Option<u64>, longest: Option<Duration>) -> Option<u64> {
    let after = |ms| since_ms.saturating_add(ms);
    let of_token = token_ends_ms.map(|ends_ms| ends_ms.max(after(LIFETIME_MS_MIN)));
    let longest = longest.and_then(|time| u64::try_from(time.as_millis()).ok());
    of_token.into_iter().chain(longest.map(after)).min()
}

/// A connection as plans see it: a request without method, path or headers of its own.
fn exchange(peer: &Peer, access: &Access, worker: &Worker) -> Exchange {
    let target = PathAndQuery::from_static("/");
    let mut request = RequestFacts::new(Method::GET, target, "/".into());
    request.scheme = "kafka";
    request.remote_address = peer.remote.ip().to_canonical();
    request.local_address = peer.local;
    request.timestamp_ms = worker.services.ambient.now_ms();
    request.tls.clone_from(&peer.tls);
    let (api, node) = (Arc::clone(access.facts()), Arc::clone(&worker.node));
    Exchange::new(request, api, node, &worker.services)
}

async fn choose<'a>(
    exchange: &mut Exchange,
    access: &'a Access,
    worker: &Worker,
) -> Result<&'a CompiledPlan, Denied> {
    let (subscriptions, hasher) = (&access.subscriptions, &access.keys.hasher);
    let chain = access.plans();
    let chosen = chain.authenticate(exchange, subscriptions, hasher, &worker.services);
    Ok(chosen.await?)
}

async fn hold<'a>(
    key: &KeyHash,
    exchange: &mut Exchange,
    access: &'a Access,
    worker: &Worker,
) -> Result<&'a CompiledPlan, Denied> {
    let chain = access.plans();
    let chosen = chain.authenticate_holder(key, exchange, &access.subscriptions, &worker.services);
    Ok(chosen.await?)
}

fn credential(
    plan: &CompiledPlan,
    key: Option<KeyHash>,
    exchange: &Exchange,
    access: &Access,
) -> Credential {
    let now_ms = exchange.request.timestamp_ms;
    match (&plan.security, key) {
        (Security::ApiKey(_), Some(key)) => Credential::Key(key),
        (Security::Mtls, _) => match certificate(exchange) {
            Some(certificate) => Credential::Certificate(mtls::fingerprint(certificate)),
            None => Credential::None,
        },
        (Security::Jwt(_) | Security::OAuth2(_), _) => {
            let client = exchange.attributes.get_platform("oauth.client_id");
            let client = client.and_then(|client| client.to_text());
            // A node may take tokens whose clients have no subscription.
            let is_subscribed = |client: &Text| {
                let found = access
                    .subscriptions
                    .of_client(client, &plan.facts.id, now_ms);
                found.is_some()
            };
            client
                .filter(is_subscribed)
                .map_or(Credential::None, Credential::Client)
        }
        (Security::KeyLess | Security::ApiKey(_), _) => Credential::None,
    }
}

fn key_id(credential: &Credential, access: &Access) -> Option<Text> {
    let Credential::Key(key) = credential else {
        return None;
    };
    access.subscriptions.key_id(key).map(Text::from)
}

fn certificate(exchange: &Exchange) -> Option<&[u8]> {
    let tls = exchange.request.tls.as_ref()?;
    tls.plan_certificate().map(|certificate| &**certificate)
}

/// What a client is called that no broker has let in: by its certificate, by the application that has its key, or by its token.
fn principal(credential: &Credential, exchange: &Exchange, ssl: Option<&Value>) -> Text {
    let attribute = |name| exchange.attributes.get_platform(name)?.to_text();
    let found = match credential {
        Credential::Certificate(_) if !exchange.request.is_pinned_subscriber => {
            distinguished_name(ssl)
        }
        // Anybody can write any name into a self-signed certificate.
        Credential::Certificate(_) | Credential::Key(_) => {
            let subscription = exchange.subscription.as_ref();
            subscription.map(|known| known.application.clone())
        }
        Credential::Client(_) | Credential::None => {
            attribute("user").or_else(|| attribute("oauth.client_id"))
        }
    };
    found.unwrap_or(ANONYMOUS)
}

fn distinguished_name(ssl: Option<&Value>) -> Option<Text> {
    let Value::Map(ssl) = ssl? else { return None };
    let Value::Map(client) = ssl.get("client")? else {
        return None;
    };
    client.get("dn")?.to_text()
}

/// How long a client waits for the news that it is refused: the more failures there are from its address, the longer.
pub(super) async fn delay(peer: &Peer, worker: &Worker) -> Duration {
    let key = format!("kafka:failures:{}", peer.remote.ip().to_canonical());
    let now_ms = worker.services.ambient.now_ms();
    let taken = worker.services.limiter.take(&LimitRequest {
        key: &key,
        tenant: "kafka:failures",
        limit: FAILURES_MAX,
        window: Window::Millis(FAILURES_WINDOW_MS),
        weight: 1,
        now_ms,
        mode: Mode::Local,
        unreachable: Unreachable::Open,
    });
    let decision = match taken {
        Take::Decided(decision) => decision,
        Take::Waiting(decision) => decision.await,
    };
    match decision.standing {
        Some(standing) if !decision.is_allowed => DELAY.max(Duration::from_millis(
            standing.reset_ms.saturating_sub(now_ms),
        )),
        _ => DELAY,
    }
}
