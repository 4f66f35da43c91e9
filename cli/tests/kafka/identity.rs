//! Ordinary clients with tokens of an authorisation server, and with certificates.

use std::{fs, net::SocketAddr};

use anyhow::Context as _;
use serde_json::{Value, json};
use tidegate_testkit::{
    http,
    kafka::{Kafka, Listener, NativeApi},
};

use super::{
    clients::{Client, Way, is_served, issue_tokens},
    comparison::compare,
    gateway::Gateway,
    guest::{Guest, Speaker},
};

const CLIENTS: [Client; 2] = [Client::Librdkafka, Client::Java];

/// An authorisation server with a key of its own.
struct Issuer {
    server: Speaker,
    address: SocketAddr,
}

impl Issuer {
    fn start() -> anyhow::Result<Self> {
        let mut server = Speaker::new(issue_tokens()?)?;
        let port: u16 = server.says()?.parse()?;
        let address = ([127, 0, 0, 1], port).into();
        Ok(Self { server, address })
    }

    /// The way of a client that gets its tokens here.
    fn way(&self, client: &str, to: Way) -> Way {
        Way {
            login: Some(["OAUTHBEARER", client, "secret"].map(str::to_owned)),
            issuer: Some(format!("http://{}/token", self.address)),
            ..to
        }
    }
}

/// Deploys the API `orders` with one plan, after a change of its definition.
fn deploy(
    gateway: &Gateway,
    kafka: &Kafka,
    plan: &str,
    change: impl FnOnce(&mut Value),
) -> anyhow::Result<()> {
    let api = NativeApi {
        plan,
        ..NativeApi::open("orders", kafka.bootstrap(Listener::Plaintext))
    };
    let mut definition: Value = serde_json::from_str(&api.definition())?;
    change(&mut definition["spec"]);
    gateway
        .system
        .deploy("orders.json", &definition.to_string())
}

/// Lets an application use the API `orders`: `known` says by what it is known.
fn subscribe(gateway: &Gateway, name: &str, known: [&str; 2]) -> anyhow::Result<()> {
    let create = ["app", "create", name];
    gateway.system.ok(&[&create[..], &known].concat())?;
    let subscribe = ["subscription", "create", "--api", "orders"];
    let arguments = ["--plan", "Clients", "--app", name];
    gateway.system.ok(&[subscribe, arguments].concat())?;
    Ok(())
}

#[test]
fn ordinary_clients_work_with_tokens_that_an_issuer_has_signed_for_them() -> anyhow::Result<()> {
    let kafka = Kafka::shared()?;
    let gateway = Gateway::start()?;
    let (issuer, forger) = (Issuer::start()?, Issuer::start()?);
    deploy(&gateway, kafka, "jwt", |api| {
        let claim =
            |name, value| format!("#context.attributes['jwt'].claims['{name}'] == '{value}'");
        let rule = [claim("iss", "https://issuer.test"), claim("aud", "kafka")];
        let plan = &mut api["plans"][0];
        plan["selectionRule"] = json!(rule.join(" && "));
        plan["security"]["configuration"] = json!({
            "signature": "RSA_RS256",
            "publicKeyResolver": "JWKS_URL",
            "resolverParameter": format!("http://{}/keys", issuer.address),
            "clientIdClaim": "client_id",
        });
    })?;
    for client in ["ada", "eve"] {
        subscribe(&gateway, client, ["--client-id", client])?;
    }
    let direct = Way::plain(kafka.bootstrap(Listener::Plaintext));
    let ada = issuer.way("ada", gateway.plain(9092));
    compare(&CLIENTS, &direct, &ada)?;
    // A token for something else, one of a client without a subscription, and one that somebody else has signed.
    for (issuer, client) in [(&issuer, "eve"), (&issuer, "nobody"), (&forger, "ada")] {
        let mut stranger = Guest::new(&issuer.way(client, gateway.plain(9092)))?;
        assert!(!stranger.is_let_in()?, "{client}");
    }
    Ok(())
}

#[test]
fn a_token_that_its_issuer_takes_back_ends_the_sessions_that_it_began() -> anyhow::Result<()> {
    /// More connections than a client has.
    const QUESTIONS: usize = 8;
    let kafka = Kafka::shared()?;
    let gateway = Gateway::start_with(&[("TIDEGATE_KAFKA_SESSION", "3s")])?;
    let mut issuer = Issuer::start()?;
    deploy(&gateway, kafka, "oauth2", |api| {
        api["resources"] = json!([{"name": "issuer", "type": "oauth2", "enabled": true, "configuration": {
            "authorizationServerUrl": format!("http://{}", issuer.address),
            "introspectionEndpoint": "/introspect",
            "introspectionEndpointMethod": "POST",
            "clientId": "edge",
            "clientSecret": "secret",
            "tokenIsSuppliedByQueryParam": false,
            "tokenIsSuppliedByFormUrlEncoded": true,
        }}]);
        api["plans"][0]["security"]["configuration"] = json!({"oauthResource": "issuer"});
    })?;
    subscribe(&gateway, "ada", ["--client-id", "ada"])?;
    let mut guest = Guest::new(&issuer.way("ada", gateway.plain(9092)))?;
    assert!(guest.is_let_in()?);
    // Whenever a session ends, the client shows its token again on the same connection.
    for _ in 0..QUESTIONS {
        assert_eq!(issuer.server.says()?, "ada");
    }
    http::request(issuer.address, "POST", "/revoke", &[], b"client=ada")?;
    assert!(!guest.is_let_in()?);
    Ok(())
}

#[test]
fn ordinary_clients_work_with_the_certificate_of_their_application() -> anyhow::Result<()> {
    let kafka = Kafka::start(&[1])?;
    let authority = kafka.authority().display().to_string();
    let gateway = Gateway::start_with(&[
        ("TIDEGATE_TLS_CLIENT_AUTH", "request"),
        ("TIDEGATE_TLS_CLIENT_CA", &authority),
    ])?;
    deploy(&gateway, &kafka, "mtls", |_| {})?;
    let identity = kafka.client_certificate();
    let pair = fs::read_to_string(&identity)?;
    // The key before it is nobody else's business.
    let begin = pair.find("-----BEGIN CERTIFICATE");
    let certificate = &pair[begin.context("there is a certificate")?..];
    let certificate = gateway.system.write("ada.pem", certificate)?;
    subscribe(&gateway, "ada", ["--client-certificate", &certificate])?;

    let direct = Way::plain(kafka.bootstrap(Listener::Plaintext));
    let nobody = gateway.secured("orders", &[1])?;
    let ada = Way {
        identity: Some(identity),
        ..nobody.clone()
    };
    compare(&CLIENTS, &direct, &ada)?;
    assert!(!is_served(&nobody)?);
    Ok(())
}
