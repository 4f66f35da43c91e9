//! Ordinary clients with tokens of an authorisation server, and with certificates.

use std::{fs, net::SocketAddr};

use anyhow::Context as _;
use serde_json::{Value, json};
use tidegate_testkit::{
    http,
    kafka::{Kafka, Listener, NativeApi},
};

use super::{
    clients::{Client, ClientSettings, is_served, issue_tokens},
    comparison::compare,
    gateway::Gateway,
    login_client::{LineProcess, LoginClient},
};

const CLIENTS: [Client; 2] = [Client::Librdkafka, Client::Java];

/// An authorisation server with a key of its own.
pub(super) struct Issuer {
    server: LineProcess,
    pub(super) address: SocketAddr,
}

impl Issuer {
    pub(super) fn start() -> anyhow::Result<Self> {
        let mut server = LineProcess::new(issue_tokens()?)?;
        let port: u16 = server.next_line()?.parse()?;
        let address = ([127, 0, 0, 1], port).into();
        Ok(Self { server, address })
    }

    /// Gives the first plan of an API, which is of the type `jwt` or `oauth2`, the settings that trust this issuer.
    pub(super) fn trust(&self, api: &mut Value) {
        let is_jwt = api["plans"][0]["security"]["type"] == "jwt";
        api["plans"][0]["security"]["configuration"] = if is_jwt {
            json!({
                "signature": "RSA_RS256",
                "publicKeyResolver": "JWKS_URL",
                "resolverParameter": format!("http://{}/keys", self.address),
                "clientIdClaim": "client_id",
            })
        } else {
            json!({"oauthResource": "issuer"})
        };
        api["resources"] = json!([{"name": "issuer", "type": "oauth2", "enabled": !is_jwt, "configuration": {
            "authorizationServerUrl": format!("http://{}", self.address),
            "introspectionEndpoint": "/introspect",
            "introspectionEndpointMethod": "POST",
            "clientId": "edge",
            "clientSecret": "secret",
            "tokenIsSuppliedByQueryParam": false,
            "tokenIsSuppliedByFormUrlEncoded": true,
        }}]);
    }

    /// Returns settings for a client that gets its tokens from this issuer.
    fn client_settings(&self, client: &str, to: ClientSettings) -> ClientSettings {
        ClientSettings {
            login: Some(["OAUTHBEARER", client, "secret"].map(str::to_owned)),
            issuer: Some(format!("http://{}/token", self.address)),
            ..to
        }
    }
}

/// Deploys the API `orders` with one plan, after modifying its definition.
pub(super) fn deploy(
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

/// Subscribes an application to the API `orders`. `identity_args` are the flags that identify it.
pub(super) fn subscribe(
    gateway: &Gateway,
    name: &str,
    identity_args: [&str; 2],
) -> anyhow::Result<()> {
    let create = ["app", "create", name];
    gateway.system.ok(&[&create[..], &identity_args].concat())?;
    let subscribe = ["subscription", "create", "--api", "orders"];
    let arguments = ["--plan", "Clients", "--app", name];
    gateway.system.ok(&[subscribe, arguments].concat())?;
    Ok(())
}

#[test]
#[ignore = "starts several Kafka clients: make peers"]
fn ordinary_clients_work_with_tokens_that_an_issuer_has_signed_for_them() -> anyhow::Result<()> {
    work_with_tokens(Client::Librdkafka)
}

#[test]
#[ignore = "repeats a test with other clients: make peers"]
fn the_java_client_works_with_tokens() -> anyhow::Result<()> {
    work_with_tokens(Client::Java)
}

fn work_with_tokens(client: Client) -> anyhow::Result<()> {
    let kafka = Kafka::shared()?;
    let gateway = Gateway::start()?;
    let (issuer, forger) = (Issuer::start()?, Issuer::start()?);
    deploy(&gateway, kafka, "jwt", |api| {
        let claim =
            |name, value| format!("#context.attributes['jwt'].claims['{name}'] == '{value}'");
        let rule = [claim("iss", "https://issuer.test"), claim("aud", "kafka")];
        api["plans"][0]["selectionRule"] = json!(rule.join(" && "));
        issuer.trust(api);
    })?;
    for name in ["ada", "eve"] {
        subscribe(&gateway, name, ["--client-id", name])?;
    }
    let direct = ClientSettings::plain(kafka.bootstrap(Listener::Plaintext));
    let ada = issuer.client_settings("ada", gateway.plain(9092));
    compare(&[client], &direct, &ada)?;
    // A token for another audience, one without a subscription, and one with a foreign signature.
    for (issuer, client) in [(&issuer, "eve"), (&issuer, "nobody"), (&forger, "ada")] {
        let mut stranger = LoginClient::new(&issuer.client_settings(client, gateway.plain(9092)))?;
        assert!(!stranger.is_authenticated()?, "{client}");
    }
    Ok(())
}

#[test]
fn revoked_token_closes_its_sessions() -> anyhow::Result<()> {
    /// More than the number of connections that a client opens.
    const QUESTIONS: usize = 8;
    let kafka = Kafka::shared()?;
    let gateway = Gateway::start_with(&[("TIDEGATE_KAFKA_SESSION_LIFETIME", "3s")])?;
    let mut issuer = Issuer::start()?;
    deploy(&gateway, kafka, "oauth2", |api| issuer.trust(api))?;
    subscribe(&gateway, "ada", ["--client-id", "ada"])?;
    let mut login_client = LoginClient::new(&issuer.client_settings("ada", gateway.plain(9092)))?;
    assert!(login_client.is_authenticated()?);
    // When a session expires, the client re-authenticates on the same connection.
    for _ in 0..QUESTIONS {
        assert_eq!(issuer.server.next_line()?, "ada");
    }
    http::request(issuer.address, "POST", "/revoke", &[], b"client=ada")?;
    assert!(!login_client.is_authenticated()?);
    Ok(())
}

#[test]
#[ignore = "brokers and their clients take a minute: make peers"]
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
    // Skip the private key that precedes the certificate.
    let begin = pair.find("-----BEGIN CERTIFICATE");
    let certificate = &pair[begin.context("there is a certificate")?..];
    let certificate = gateway.system.write("ada.pem", certificate)?;
    subscribe(&gateway, "ada", ["--client-certificate", &certificate])?;

    let direct = ClientSettings::plain(kafka.bootstrap(Listener::Plaintext));
    let anonymous = gateway.secured("orders", &[1])?;
    let ada = ClientSettings {
        identity: Some(identity),
        ..anonymous.clone()
    };
    compare(&CLIENTS, &direct, &ada)?;
    assert!(!is_served(&anonymous)?);
    Ok(())
}
