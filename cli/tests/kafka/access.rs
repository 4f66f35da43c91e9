//! Who may connect, and as whom the edge comes to the cluster.

use std::time::Duration;

use anyhow::ensure;
use serde_json::{Value, json};
use tidegate_testkit::{
    kafka::{Kafka, Listener, NativeApi},
    within,
};

use super::{
    clients::{Client, Way},
    comparison::compare,
    gateway::{Gateway, password},
    guest::Guest,
};

#[test]
fn a_key_lets_in_by_every_mechanism_until_it_is_revoked() -> anyhow::Result<()> {
    let kafka = Kafka::shared()?;
    let gateway = Gateway::start()?;
    gateway.deploy(&NativeApi {
        plan: "api-key",
        ..NativeApi::open("orders", kafka.bootstrap(Listener::Plaintext))
    })?;
    gateway.subscribe("orders", "ada")?;
    let (good, bad) = (password("ada"), password("nobody"));
    let mut guests = Vec::new();
    for mechanism in ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"] {
        let mut guest = Guest::with(&gateway, [mechanism, "ada", &good])?;
        assert!(guest.is_let_in()?, "{mechanism}");
        guests.push(guest);
        for login in [[mechanism, "ada", &bad], [mechanism, "nobody", &good]] {
            let mut stranger = Guest::with(&gateway, login)?;
            assert!(!stranger.is_let_in()?, "{login:?}");
        }
    }
    let key = format!("ada:{good}");
    gateway.system.ok(&["key", "revoke", &key])?;
    within("all to be cut off", Duration::from_secs(1), || {
        Ok(gateway.ended("revoked")? >= guests.len())
    })?;
    for guest in &mut guests {
        assert!(!guest.is_let_in()?);
    }
    Ok(())
}

#[test]
fn tokens_let_in_the_clients_they_name() -> anyhow::Result<()> {
    const SECRET: &str = "a secret of thirty-two characters";
    let kafka = Kafka::shared()?;
    let gateway = Gateway::start()?;
    let api = NativeApi {
        plan: "jwt",
        ..NativeApi::open("orders", kafka.bootstrap(Listener::Plaintext))
    };
    let mut definition: Value = serde_json::from_str(&api.definition())?;
    definition["spec"]["plans"][0]["security"]["configuration"] =
        json!({"signature": "HMAC_HS256", "resolverParameter": SECRET});
    gateway
        .system
        .deploy("orders.json", &definition.to_string())?;
    gateway
        .system
        .ok(&["app", "create", "ada", "--client-id", "ada-client"])?;
    let subscribe = ["subscription", "create", "--api", "orders"];
    let arguments = ["--plan", "Clients", "--app", "ada"];
    gateway.system.ok(&[subscribe, arguments].concat())?;

    let mut guest = Guest::with(&gateway, ["OAUTHBEARER", "ada-client", SECRET])?;
    assert!(guest.is_let_in()?);
    for login in [
        ["OAUTHBEARER", "ada-client", "another secret"],
        ["OAUTHBEARER", "a-stranger", SECRET],
    ] {
        let mut stranger = Guest::with(&gateway, login)?;
        assert!(!stranger.is_let_in()?, "{login:?}");
    }
    Ok(())
}

#[test]
fn clients_come_to_the_cluster_as_the_users_of_their_subscriptions() -> anyhow::Result<()> {
    let kafka = Kafka::shared()?;
    let gateway = Gateway::start()?;
    let mechanism = json!({
        "type": "SCRAM-SHA-256",
        "username": "{#subscription.metadata['user']}",
        "password": "{#subscription.metadata['user']}-secret",
    });
    gateway.deploy(&NativeApi {
        plan: "api-key",
        security: json!({"protocol": "SASL_PLAINTEXT", "sasl": {"mechanism": mechanism}}),
        ..NativeApi::open("orders", kafka.bootstrap(Listener::Sasl))
    })?;
    for (client, user) in [("ada", "user=alice"), ("eve", "user=nobody")] {
        gateway.system.ok(&["app", "create", client])?;
        let key = format!("{client}:{}", password(client));
        let subscribe = [
            "subscription",
            "create",
            "--api",
            "orders",
            "--plan",
            "Clients",
        ];
        let arguments = ["--app", client, "--api-key", &key, "--metadata", user];
        gateway.system.ok(&[&subscribe[..], &arguments].concat())?;
    }
    let mut guest = Guest::with(&gateway, ["PLAIN", "ada", &password("ada")])?;
    assert!(guest.is_let_in()?);
    // What is wrong between edge and cluster is no reason for a client to give up.
    Guest::with(&gateway, ["PLAIN", "eve", &password("eve")])?.has_to_try_again()
}

#[test]
fn clients_may_log_in_to_the_cluster_themselves() -> anyhow::Result<()> {
    let kafka = Kafka::start_with(&[1, 2], "connections.max.reauth.ms=5000\n")?;
    let gateway = Gateway::start()?;
    let mechanism = json!({"type": "DELEGATE_TO_BROKER"});
    gateway.deploy(&NativeApi {
        security: json!({"protocol": "SASL_PLAINTEXT", "sasl": {"mechanism": mechanism}}),
        ..NativeApi::open("orders", kafka.bootstrap(Listener::Sasl))
    })?;
    let mut guests = Vec::new();
    for mechanism in ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"] {
        let mut guest = Guest::with(&gateway, [mechanism, "alice", "alice-secret"])?;
        assert!(guest.is_let_in()?, "{mechanism}");
        guests.push(guest);
        let mut stranger = Guest::with(&gateway, [mechanism, "alice", "bob-secret"])?;
        assert!(!stranger.is_let_in()?, "{mechanism}");
    }
    let sessions = gateway.system.ok(&["kafka", "sessions", "orders"])?;
    ensure!(sessions.contains("alice"), "{sessions}");

    // This client authenticates again and again on its connections.
    let login = ["SCRAM-SHA-512", "admin", "admin-secret"].map(str::to_owned);
    let as_admin = |way: Way| Way {
        login: Some(login.clone()),
        ..way
    };
    let direct = as_admin(Way::plain(kafka.bootstrap(Listener::Sasl)));
    compare(&[Client::Java], &direct, &as_admin(gateway.plain(9092)))?;
    Ok(())
}

/// An authorisation server: it gives everybody the same token, which names `alice`, is not signed and ends in 2100.
const SERVER: &str = r#"{
    "apiVersion": "tidegate/v1", "kind": "Api", "metadata": {"name": "server"},
    "spec": {
        "type": "proxy", "apiVersion": "1.0",
        "listeners": [{"type": "http", "paths": [{"path": "/server"}], "entrypoints": [{"type": "http-proxy"}]}],
        "endpointGroups": [{"name": "default", "type": "http-proxy", "endpoints": [
            {"name": "none", "type": "http-proxy", "configuration": {"target": "http://127.0.0.1:1"}}
        ]}],
        "flows": [{"name": "token", "request": [{"policy": "mock", "configuration": {"status": "200", "content":
            "{\"access_token\": \"TOKEN\"}"
        }}]}],
        "plans": [{"name": "Free", "security": {"type": "key-less"}, "status": "published"}]
    }
}"#;
const TOKEN: &str = "eyJhbGciOiJub25lIn0.\
    eyJzdWIiOiJhbGljZSIsImlhdCI6MTAwMDAwMDAwMCwiZXhwIjo0MTAyNDQ0ODAwfQ.";

#[test]
fn the_edge_shows_the_cluster_a_token_that_it_was_given() -> anyhow::Result<()> {
    const LISTENER: &str = "listener.name.sasl_plaintext";
    const MODULE: &str = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule";
    let settings = format!(
        "{LISTENER}.sasl.enabled.mechanisms=OAUTHBEARER
{LISTENER}.oauthbearer.sasl.jaas.config={MODULE} required unsecuredLoginStringClaim_sub=\"broker\";\n"
    );
    let kafka = Kafka::start_with(&[1], &settings)?;
    let gateway = Gateway::start()?;
    gateway
        .system
        .deploy("server.json", &SERVER.replace("TOKEN", TOKEN))?;
    let mechanism = json!({
        "type": "OAUTHBEARER",
        "tokenUrl": format!("http://{}/server/token", gateway.system.edge(0)?),
        "clientId": "edge",
        "clientSecret": "secret",
    });
    gateway.deploy(&NativeApi {
        plan: "api-key",
        security: json!({"protocol": "SASL_PLAINTEXT", "sasl": {"mechanism": mechanism}}),
        ..NativeApi::open("orders", kafka.bootstrap(Listener::Sasl))
    })?;
    gateway.subscribe("orders", "ada")?;
    let mut guest = Guest::with(&gateway, ["SCRAM-SHA-512", "ada", &password("ada")])?;
    assert!(guest.is_let_in()?);
    Ok(())
}
