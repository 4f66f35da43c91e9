//! Plans that rely on external systems: key sets, authorisation servers, and client certificates.

use std::{
    collections::BTreeMap,
    io::{Read as _, Write as _},
    net::{Ipv4Addr, SocketAddr, TcpStream},
    sync::Arc,
};

use arc_swap::ArcSwap;
use aws_lc_rs::{
    digest,
    rand::SystemRandom,
    rsa::KeySize,
    signature::{KeyPair as _, RSA_PKCS1_SHA256, RsaKeyPair},
};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};
use rustls::{
    ClientConfig, ClientConnection, RootCertStore, ServerConfig, StreamOwned,
    crypto::aws_lc_rs::default_provider, server::WebPkiClientVerifier,
};
use rustls_pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use serde_json::{Value, json};
use tidegate_edge_core::outbound::ServiceSettings;
use tidegate_edge_http::{
    HttpWorker, HttpWorkerParts, LiveConfig, WorkerSettings, compile::compile,
    forwarded_headers::Forwarding, metrics::Metrics,
};
use tidegate_edge_testkit::definition::{self, api, keyless_plan, object, snapshot, subscription};
use tidegate_edge_transport::{
    bind::{ListenAddresses, start_workers},
    server::Limits,
};
use tidegate_model::{Secret, SubscriptionObject};
use tokio_util::sync::CancellationToken;

use crate::{
    client::{TestResponse, get, parse},
    edge::{Edge, node},
    upstream::Upstream,
};

fn plan(id: &str, kind: &str, configuration: &Value) -> Value {
    json!({"id": id, "name": id, "status": "published",
           "security": {"type": kind, "configuration": configuration}})
}

fn client(id: &str, plan: &str) -> SubscriptionObject {
    SubscriptionObject {
        client_id: Some("app".to_owned()),
        keys: Box::default(),
        ..subscription(id, "api", plan, "unused")
    }
}

fn with_token(edge: &Edge, token: &str) -> TestResponse {
    let value = format!("Bearer {token}");
    get(edge.address, "/", &[("Authorization", &value)])
}

fn json_response(status: &str, body: &str) -> String {
    format!(
        "HTTP/1.1 {status}\r\ncontent-type: application/json\r\ncontent-length: {}\r\n\r\n{body}",
        body.len()
    )
}

fn definition(target: &Upstream, plans: &Value) -> Value {
    let mut definition = api("api", "/", &[&target.url()]);
    definition["plans"] = plans.clone();
    definition["responseTemplates"] = json!({"DEFAULT": {"*/*": {"body": "{#error.key}"}}});
    definition
}

#[test]
fn keys_are_fetched_once_for_all_workers_and_requests() {
    let key = RsaKeyPair::generate(KeySize::Rsa2048).unwrap();
    let public = key.public_key();
    let member = |bytes: &[u8]| URL_SAFE_NO_PAD.encode(bytes);
    let set = json!({"keys": [{"kty": "RSA", "kid": "k",
        "n": member(public.modulus().big_endian_without_leading_zero()),
        "e": member(public.exponent().big_endian_without_leading_zero())}]});
    let issuer = Upstream::responding(move |_| json_response("200 OK", &set.to_string()));
    let upstream = Upstream::echo("a");
    let configuration = json!({"publicKeyResolver": "JWKS_URL",
        "resolverParameter": format!("{}/jwks", issuer.url())});
    let plans = json!([plan("gold", "jwt", &configuration)]);
    let objects = vec![object(definition(&upstream, &plans))];
    let edge = Edge::start(&snapshot(1, objects, vec![client("s", "gold")]));
    let token = |id: &str| {
        let part = |value: &Value| URL_SAFE_NO_PAD.encode(value.to_string());
        let header = part(&json!({"alg": "RS256", "kid": id}));
        let text = format!("{header}.{}", part(&json!({"azp": "app"})));
        let mut signature = vec![0; key.public_modulus_len()];
        key.sign(
            &RSA_PKCS1_SHA256,
            &SystemRandom::new(),
            text.as_bytes(),
            &mut signature,
        )
        .unwrap();
        format!("{text}.{}", URL_SAFE_NO_PAD.encode(signature))
    };
    for _ in 0..8 {
        assert_eq!(with_token(&edge, &token("k")).status, 200);
    }
    for _ in 0..4 {
        assert_eq!(
            with_token(&edge, &token("invented")).body,
            "JWT_INVALID_TOKEN"
        );
    }
    assert_eq!(issuer.served(), 1, "an invented key id waits for the pause");
}

fn oauth2_api(issuer: &str, plan_configuration: &Value, target: &Upstream) -> Value {
    let plans = json!([plan("gold", "oauth2", plan_configuration), keyless_plan()]);
    let mut definition = definition(target, &plans);
    // Expressions in resources are evaluated once, at deployment.
    definition["properties"] = json!([{"key": "domain", "value": "shop"}]);
    definition["resources"] = json!([
        {"name": "am", "type": "oauth2-am-resource", "enabled": true, "configuration": {
            "serverURL": issuer, "securityDomain": "{#api.properties['domain']}",
            "clientId": "gw", "clientSecret": "s"}},
        {"name": "tokens", "type": "cache", "enabled": true, "configuration": {}},
    ]);
    definition
}

#[test]
fn introspection_result_is_cached() {
    let issuer = Upstream::responding(|received| {
        assert!(
            received.head.starts_with("POST /shop/oauth/introspect"),
            "{received:?}"
        );
        assert!(
            received
                .head
                .to_lowercase()
                .contains("authorization: basic z3c6cw==")
        );
        let active = json!({"active": true, "client_id": "app", "scope": "read", "sub": "ann"});
        match received.body.as_str() {
            "token=good" => json_response("200 OK", &active.to_string()),
            _ => json_response("200 OK", r#"{"active": false}"#),
        }
    });
    let upstream = Upstream::echo("a");
    let configuration = |scope: &str| {
        json!({"oauthResource": "am", "oauthCacheResource": "tokens",
               "checkRequiredScopes": true, "requiredScopes": [scope]})
    };
    let start = |scope: &str| {
        let definition = oauth2_api(&issuer.url(), &configuration(scope), &upstream);
        Edge::start(&snapshot(
            1,
            vec![object(definition)],
            vec![client("s", "gold")],
        ))
    };
    let edge = start("read");
    for _ in 0..3 {
        let json_response = with_token(&edge, "good");
        assert_eq!(json_response.status, 200, "{json_response:?}");
        assert_eq!(
            json_response.header("x-gravitee-client-identifier"),
            Some("s")
        );
    }
    assert_eq!(issuer.served(), 1);
    assert_eq!(with_token(&edge, "bad").body, "GATEWAY_PLAN_UNRESOLVABLE");
    assert_eq!(get(edge.address, "/", &[]).status, 200);
    let strict = start("write");
    let rejected = with_token(&strict, "good");
    assert_eq!(
        (rejected.status, rejected.body.as_str()),
        (401, "OAUTH2_INSUFFICIENT_SCOPE")
    );
    let challenge = rejected.header("www-authenticate");
    assert_eq!(challenge, Some(r#"Bearer realm="gravitee.io""#));
}

#[test]
fn plans_share_one_introspection() {
    let active = json!({"active": true, "client_id": "app"}).to_string();
    let issuer = Upstream::responding(move |_| json_response("200 OK", &active));
    let upstream = Upstream::echo("a");
    let configuration = json!({"oauthResource": "am"});
    let mut definition = oauth2_api(&issuer.url(), &configuration, &upstream);
    let plans = ["silver", "gold"].map(|id| plan(id, "oauth2", &configuration));
    definition["plans"] = json!(plans);
    let objects = vec![object(definition)];
    let edge = Edge::start(&snapshot(1, objects, vec![client("s", "gold")]));
    assert_eq!(with_token(&edge, "good").status, 200);
    assert_eq!(issuer.served(), 1);
}

#[test]
fn selection_rules_see_unverified_claims() {
    let active = json!({"active": true, "client_id": "app"}).to_string();
    let issuer = Upstream::responding(move |_| json_response("200 OK", &active));
    let upstream = Upstream::echo("a");
    let configuration = json!({"oauthResource": "am"});
    let mut definition = oauth2_api(&issuer.url(), &configuration, &upstream);
    let ruled = |id: &str, issuer: &str| {
        let mut plan = plan(id, "oauth2", &configuration);
        let rule = format!("#context.attributes['jwt'].claims['iss'] == {issuer}");
        plan["selectionRule"] = json!(rule);
        plan
    };
    definition["plans"] = json!([
        ruled("one", "'one'"),
        ruled("two", "'two'"),
        ruled("opaque", "null")
    ]);
    let clients = ["one", "two", "opaque"].map(|plan| client(plan, plan));
    let configuration = snapshot(1, vec![object(definition)], clients.into());
    let edge = Edge::start(&configuration);
    let of = |issuer: &str| {
        let part = |value: &Value| URL_SAFE_NO_PAD.encode(value.to_string());
        let (header, claims) = (json!({"alg": "RS256"}), json!({"iss": issuer}));
        format!("{}.{}.c2lnbmVk", part(&header), part(&claims))
    };
    for (token, plan) in [
        (of("one"), Some("one")),
        (of("two"), Some("two")),
        ("opaque".to_owned(), Some("opaque")),
        (of("three"), None),
    ] {
        let json_response = with_token(&edge, &token);
        let status = if plan.is_some() { 200 } else { 401 };
        assert_eq!(json_response.status, status, "{token}: {json_response:?}");
        if plan.is_some() {
            assert_eq!(json_response.header("x-gravitee-client-identifier"), plan);
        }
    }
}

#[test]
fn issuer_outage_is_undecided_not_anonymous() {
    let issuer = Upstream::responding(|_| json_response("500 Oops", "{}"));
    let upstream = Upstream::echo("a");
    let definition = oauth2_api(&issuer.url(), &json!({"oauthResource": "am"}), &upstream);
    let objects = vec![object(definition)];
    let edge = Edge::start(&snapshot(1, objects, vec![client("s", "gold")]));
    let json_response = with_token(&edge, "good");
    let expected = (503, "GATEWAY_PLAN_RESOLUTION_FAILURE");
    assert_eq!(
        (json_response.status, json_response.body.as_str()),
        expected
    );
    assert_eq!(upstream.served(), 0);
}

#[test]
fn only_inactive_result_rejects_token() {
    let issuer = Upstream::responding(|received| {
        let token = received.body.strip_prefix("token=").unwrap();
        let (status, error) = token.split_once('_').unwrap();
        let location = "Location: http://127.0.0.1:1/login\r\n";
        let location = if status == "302" { location } else { "" };
        let body = json!({"error": error}).to_string();
        json_response(&format!("{status} X\r\n{location}x: y"), &body)
    });
    let upstream = Upstream::echo("a");
    let definition = oauth2_api(&issuer.url(), &json!({"oauthResource": "am"}), &upstream);
    let objects = vec![object(definition)];
    let edge = Edge::start(&snapshot(1, objects, vec![client("s", "gold")]));
    for (token, is_verdict) in [
        ("200_invalid_token", true),
        ("400_invalid_token", true),
        ("400_invalid_grant", true),
        ("400_anything", false),
        ("401_invalid_token", true),
        ("400_invalid_client", false),
        ("401_invalid_client", false),
        ("403_denied", false),
        ("302_moved", false),
        ("404_unknown", false),
        ("429_slower", false),
        ("500_oops", false),
    ] {
        let json_response = with_token(&edge, token);
        let expected = if is_verdict {
            (401, "GATEWAY_PLAN_UNRESOLVABLE")
        } else {
            (503, "GATEWAY_PLAN_RESOLUTION_FAILURE")
        };
        assert_eq!(
            (json_response.status, json_response.body.as_str()),
            expected,
            "{token}"
        );
    }
    assert_eq!(upstream.served(), 0);
}

#[test]
fn an_issuer_may_accept_the_gateways_credentials_only_in_the_form() {
    let issuer = Upstream::responding(|received| {
        if received.body.contains("&client_secret=") {
            json_response("200 OK", r#"{"active": true, "client_id": "app"}"#)
        } else {
            json_response("401 Unauthorized", r#"{"error": "invalid_client"}"#)
        }
    });
    let upstream = Upstream::echo("a");
    let definition = oauth2_api(&issuer.url(), &json!({"oauthResource": "am"}), &upstream);
    let edge = Edge::start(&snapshot(
        1,
        vec![object(definition)],
        vec![client("s", "gold")],
    ));
    for (token, requests) in [("first", 2), ("second", 3)] {
        assert_eq!(with_token(&edge, token).status, 200);
        assert_eq!(issuer.served(), requests);
    }
}

/// A test CA.
struct Authority(CertifiedIssuer<'static, KeyPair>);

impl Authority {
    fn new() -> Self {
        let mut params = CertificateParams::new(Vec::new()).unwrap();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        Self(CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap())
    }

    fn issue(&self, name: &str) -> (CertificateDer<'static>, PrivateKeyDer<'static>) {
        let key = KeyPair::generate().unwrap();
        let mut params = CertificateParams::new(vec![name.to_owned()]).unwrap();
        params.distinguished_name.push(DnType::CommonName, name);
        let certificate = params.signed_by(&key, &self.0).unwrap();
        let key = PrivateKeyDer::try_from(key.serialize_der()).unwrap();
        (certificate.der().clone(), key)
    }

    fn roots(&self) -> Arc<RootCertStore> {
        let mut roots = RootCertStore::empty();
        roots.add(self.0.der().clone()).unwrap();
        Arc::new(roots)
    }

    fn get(
        &self,
        address: SocketAddr,
        shown: Option<(CertificateDer<'static>, PrivateKeyDer<'static>)>,
    ) -> TestResponse {
        let builder = ClientConfig::builder_with_provider(Arc::new(default_provider()))
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_root_certificates(self.roots());
        let config = match shown {
            Some((certificate, key)) => builder
                .with_client_auth_cert(vec![certificate], key)
                .unwrap(),
            None => builder.with_no_client_auth(),
        };
        let name = ServerName::try_from("localhost").unwrap();
        let connection = ClientConnection::new(Arc::new(config), name).unwrap();
        let mut stream = StreamOwned::new(connection, TcpStream::connect(address).unwrap());
        let request = "GET / HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
        stream.write_all(request.as_bytes()).unwrap();
        let mut bytes = Vec::new();
        // The response is delimited by its length, not by TLS `close_notify`.
        let _ = stream.read_to_end(&mut bytes);
        parse(&bytes)
    }
}

#[test]
fn a_certificate_in_a_field_counts_only_if_a_trusted_proxy_has_written_it() {
    let upstream = Upstream::echo("a");
    let plans = json!([plan("gold", "mtls", &json!({})), keyless_plan()]);
    let digest = digest::digest(&digest::SHA256, b"hello");
    let fingerprint = digest.as_ref().iter().map(|byte| format!("{byte:02x}"));
    let partner = SubscriptionObject {
        client_certificate: Some(fingerprint.collect()),
        ..client("partner", "gold")
    };
    let objects = vec![object(definition(&upstream, &plans))];
    let configuration = snapshot(1, objects, vec![partner]);
    let name = "http.ssl.clientAuthHeader.name".to_owned();
    let policy_settings = BTreeMap::from([(name, "X-Certificate".to_owned())]);
    let pem = "-----BEGIN%20CERTIFICATE-----aGVsbG8%3D-----END%20CERTIFICATE-----";
    for (trusted, is_partner) in [
        (None, false),
        (Some("10.0.0.1"), false),
        (Some("127.0.0.1"), true),
    ] {
        let settings = WorkerSettings {
            services: ServiceSettings {
                policy_settings: Secret::new(Arc::new(policy_settings.clone())),
                ..ServiceSettings::default()
            },
            forwarding: Forwarding {
                trusted: trusted.unwrap_or_default().parse().unwrap(),
                ..Forwarding::default()
            },
            ..WorkerSettings::default()
        };
        let edge = Edge::with(&configuration, settings, None);
        let json_response = get(edge.address, "/", &[("X-Certificate", pem)]);
        let identifier = json_response.header("x-gravitee-client-identifier");
        assert_eq!(identifier == Some("partner"), is_partner, "{trusted:?}");
        assert_eq!(json_response.body.contains("CERTIFICATE"), is_partner);
    }
}

#[test]
fn a_client_certificate_is_the_subscription() {
    let authority = Authority::new();
    let (certificate, key) = authority.issue("localhost");
    let verifier = WebPkiClientVerifier::builder_with_provider(
        authority.roots(),
        Arc::new(default_provider()),
    )
    .allow_unauthenticated()
    .build()
    .unwrap();
    let config = ServerConfig::builder_with_provider(Arc::new(default_provider()))
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_client_cert_verifier(verifier)
        .with_single_cert(vec![certificate], key)
        .unwrap();
    let known = authority.issue("known.test");
    let upstream = Upstream::echo("a");
    let mut definition = definition(&upstream, &json!([plan("gold", "mtls", &json!({}))]));
    definition["flows"] = json!([definition::flow(
        "/",
        "STARTS_WITH",
        &json!([definition::add_header("x-name", "{#request.ssl.client.cn}")]),
        &json!([]),
    )]);
    let digest = digest::digest(&digest::SHA256, &known.0);
    let fingerprint = digest.as_ref().iter().map(|byte| format!("{byte:02x}"));
    let subscription = SubscriptionObject {
        client_certificate: Some(fingerprint.collect()),
        ..client("s", "gold")
    };
    let configuration = snapshot(1, vec![object(definition)], vec![subscription]);
    let live = Arc::new(LiveConfig::new());
    let compiled = compile(&configuration, None, &node());
    assert_eq!(compiled.rejected, []);
    live.store(Arc::new(compiled.snapshot));
    let metrics = Metrics::new();
    let make = move |_| {
        HttpWorker::new(HttpWorkerParts {
            live: Arc::clone(&live),
            metrics: metrics.worker(),
            access_log: None,
            node: &node(),
            settings: WorkerSettings::default(),
            workers: 1,
        })
    };
    let binds = ListenAddresses {
        https: Some((
            (Ipv4Addr::LOCALHOST, 0).into(),
            Arc::new(ArcSwap::from_pointee(config)),
        )),
        ..ListenAddresses::default()
    };
    let drain = CancellationToken::new();
    let workers = start_workers(1, &binds, make, &Limits::default(), drain).unwrap();
    let address = workers.addresses().https.unwrap();
    let good = authority.get(address, Some(known));
    assert_eq!(good.status, 200, "{good:?}");
    assert!(good.body.contains("x-name: known.test"), "{good:?}");
    for shown in [None, Some(authority.issue("stranger.test"))] {
        let rejected = authority.get(address, shown);
        assert_eq!(
            (rejected.status, rejected.body.as_str()),
            (401, "GATEWAY_PLAN_UNRESOLVABLE")
        );
    }
    workers.drain();
}
