//! APIs that break in different ways, side by side: `tidegate status` names each one, its region and the cause.

use std::{
    net::{SocketAddr, TcpListener},
    sync::Arc,
    thread,
};

use anyhow::{Context as _, ensure};
use rustls::{ServerConfig, ServerConnection, crypto::aws_lc_rs, pki_types::PrivatePkcs8KeyDer};
use serde_json::Value;
use tidegate_testkit::{System, TEST_TIMEOUT, Upstream, eventually, http};

use super::fixtures::{REJECTED_STEP, UNUSED, bundle, join, listed, mock, relay_url};
use crate::{
    definitions::{TIDEGATE, keyless, keyless_with},
    operations::monitoring::metrics_of_node,
    users::caller::Caller,
};

/// The API, its health, and the region, the cause and a part of the message of one reason.
type Breakage = [&'static str; 5];

const BREAKAGES: [Breakage; 12] = [
    [
        "down",
        "down",
        "eu",
        "REQUESTS_FAILING",
        "failed: cannot connect to the backend 127.0.0.1:",
    ],
    ["slow", "degraded", "eu", "REQUESTS_FAILING", "timed out"],
    ["expired", "down", "eu", "REQUESTS_FAILING", "expired"],
    ["rejected", "down", "eu", "DEPLOYMENT_REJECTED", "flows[0]"],
    ["secret", "down", "eu", "SECRET_UNAVAILABLE", "/files/token"],
    ["shed", "degraded", "eu", "REQUESTS_SHED", "cache_memory"],
    ["global", "degraded", "us", "EDGES_DISCONNECTED", "nyc"],
    ["unlogged", "degraded", "eu", "REQUESTS_FAILING", "are off"],
    [
        "issuer",
        "degraded",
        "eu",
        "ENDPOINT_DOWN",
        "cannot fetch the keys",
    ],
    ["kafka", "down", "eu", "ENDPOINT_DOWN", "refused"],
    ["messages", "down", "eu", "REQUESTS_FAILING", "refused"],
    ["tcp", "down", "", "NO_EDGE", "protocol"],
];

/// Starts a TLS server whose certificate has expired. It ends with the process of the test.
fn expired_backend() -> anyhow::Result<SocketAddr> {
    let key = rcgen::KeyPair::generate()?;
    let mut parameters = rcgen::CertificateParams::new(["127.0.0.1".to_owned()])?;
    parameters.not_after = rcgen::date_time_ymd(2020, 1, 1);
    let chain = vec![parameters.self_signed(&key)?.der().clone()];
    let config = ServerConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()))
        .with_safe_default_protocol_versions()?
        .with_no_client_auth()
        .with_single_cert(chain, PrivatePkcs8KeyDer::from(key.serialize_der()).into())?;
    let (config, listener) = (Arc::new(config), TcpListener::bind("127.0.0.1:0")?);
    let address = listener.local_addr()?;
    thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            if let Ok(mut connection) = ServerConnection::new(Arc::clone(&config)) {
                // The edge ends the handshake.
                let _ = connection.complete_io(&mut stream);
            }
        }
    });
    Ok(address)
}

fn api(name: &str, backend: SocketAddr) -> String {
    keyless(name, &format!("/{name}"), backend)
}

fn with_steps(name: &str, steps: &str) -> String {
    let flows = format!("  flows: [{{request: [{steps}]}}]\n");
    keyless_with(name, &format!("/{name}"), UNUSED, &flows)
}

/// A Kafka API and a message API whose broker is down, and a TCP API for which no edge listens.
fn other_protocols() -> String {
    let endpoints = format!("endpoints: [{{configuration: {{bootstrapServers: '{UNUSED}'}}}}]");
    let tcp = super::tcp::definition(UNUSED).replace("Echo", "tcp");
    format!(
        "apiVersion: tidegate/v2
kind: Api
metadata: {{name: kafka}}
spec:
  type: native
  listeners: [{{host: orders}}]
  endpointGroups: [{{{endpoints}}}]
  plans: [{{name: Free, security: key-less}}]
---
apiVersion: tidegate/v2
kind: Api
metadata: {{name: messages}}
spec:
  type: message
  listeners: [{{paths: [{{path: /messages}}], entrypoints: [{{type: http-post}}]}}]
  endpointGroups:
    - type: kafka
      sharedConfiguration: {{producer: {{enabled: true, topics: [orders]}}}}
      {endpoints}
  plans: [{{name: Free, security: key-less}}]
---
{tcp}"
    )
}

fn definitions(working: SocketAddr, silent: SocketAddr) -> anyhow::Result<String> {
    let timeout = "          inheritConfiguration: false
          sharedConfigurationOverride: {http: {readTimeout: 100}}
  plans:";
    let secret = r#"{policy: transform-headers, configuration: {addHeaders: [
      {name: X-Token, value: "{#secrets.get('/files/token')}"}]}}"#;
    let store = "{policy: data-cache, configuration: {resource: values, cacheKey: key, \
                 defaultOperation: SET, value: '{#request.content}'}}";
    let cache = "  resources: [{name: values, type: cache, configuration: {}}]\n";
    let jwt =
        format!("{{policy: jwt, configuration: {{issuer: 'http://{UNUSED}', audiences: [shop]}}}}");
    let all = [
        api("down", UNUSED),
        api("slow", silent).replace("  plans:", timeout),
        api("expired", expired_backend()?).replace("http://", "https://"),
        with_steps("rejected", REJECTED_STEP),
        with_steps("secret", secret),
        with_steps("shed", &format!("{store}, {}", mock("stored"))) + cache,
        api("global", working) + "  tags: [us]\n",
        with_steps("issuer", &jwt),
        api("idle", working),
        api("unlogged", UNUSED) + "  analytics: {enabled: false}\n",
        other_protocols(),
        api("working", working),
        with_steps("not-found", &mock("none").replace("200", "404")),
    ];
    Ok(all.join("---\n"))
}

fn find<'a>(list: &'a Value, field: &str, value: &str) -> anyhow::Result<&'a Value> {
    let mut items = list.as_array().into_iter().flatten();
    items
        .find(|item| item[field] == value)
        .with_context(|| format!("no {value} in {list}"))
}

fn check(status: &Value) -> anyhow::Result<()> {
    for [name, health, region, cause, text] in BREAKAGES {
        let api = find(status, "name", name)?;
        let reason = find(&api["reasons"], "cause", cause).context(name)?;
        ensure!(
            api["health"] == health && reason["region"].as_str().unwrap_or_default() == region,
            "{api}"
        );
        ensure!(reason["message"].to_string().contains(text), "{api}");
    }
    find(
        &find(status, "name", "idle")?["reasons"],
        "cause",
        "NO_TRAFFIC",
    )?;
    let unaffected = find(status, "name", "not-found")?;
    ensure!(unaffected["health"] == "healthy", "{unaffected}");
    let working = find(status, "name", "working")?;
    ensure!(
        working["health"] == "healthy" && working["incomplete"] == false,
        "{working}"
    );
    Ok(())
}

#[test]
#[ignore = "waits for the timeouts of a cluster: make peers"]
fn every_node_names_each_broken_api_with_its_region_and_cause() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample", "--nodes", "3", "--edges", "0"])?;
    let grant = bundle(&system, "relay", &["--relays"])?;
    let relay = system.add_edge(
        "relay",
        &grant,
        &[
            "--region",
            "eu",
            "--tags=*",
            "--relay=127.0.0.1:0",
            "--kafka-plain=127.0.0.1:0",
        ],
    )?;
    let via = relay_url(&relay)?;
    let edge = join(
        &system,
        "fra",
        &[
            "--region",
            "eu",
            "--via",
            &via,
            "--memory-budget-mib=16",
            "--tags=*",
        ],
    )?;
    join(&system, "nyc", &["--region", "us", "--tags", "us"])?;
    eventually("the edge to follow the relay", TEST_TIMEOUT, || {
        Ok(listed(&system, "fra")?["relay"] == "relay")
    })?;
    let (working, silent) = (Upstream::start("up")?, TcpListener::bind("127.0.0.1:0")?);
    let admin = Caller::admin(&system)?;
    admin.apply(
        &definitions(working.address(), silent.local_addr()?)?,
        "--deploy",
    )?;
    let lost = system.kill("nyc")?;

    send_requests(edge)?;
    for node in 0..3 {
        eventually("all breakages", TEST_TIMEOUT, || {
            check(&admin.on(node).json("status")?).map(|()| true)
        })?;
    }
    check_other_readers(&system, relay.of("technical")?)?;
    let doctor = system.run(&["doctor"])?.stderr;
    assert!(doctor.contains("APIs that are down"), "{doctor}");

    system.restart(&lost)?;
    admin.apply(&with_steps("rejected", &mock("fixed")), "--deploy")?;
    for name in ["global", "rejected"] {
        eventually("the API to recover", TEST_TIMEOUT, || {
            Ok(system.json(&["status", name])?[0]["health"] == "healthy")
        })?;
    }
    system.ok(&["stop", "down"])?;
    assert_eq!(system.json(&["status", "down"])?[0]["health"], "stopped");
    Ok(())
}

fn send_requests(edge: SocketAddr) -> anyhow::Result<()> {
    for name in ["down", "slow", "expired", "unlogged"].repeat(3) {
        eventually(name, TEST_TIMEOUT, || {
            Ok(http::get(edge, &format!("/{name}"))?.status > 500)
        })?;
        assert_eq!(http::get(edge, "/not-found")?.status, 404);
    }
    assert_eq!(http::get(edge, "/working")?.status, 200);
    // Its claims are {"iss":"other"}.
    let token = [(
        "authorization",
        "Bearer eyJhbGciOiJSUzI1NiJ9.eyJpc3MiOiJvdGhlciJ9.c2ln",
    )];
    assert_eq!(
        http::request(edge, "GET", "/issuer", &token, b"")?.status,
        401
    );
    assert!(!http::get(edge, "/expired")?.text().contains("certificate"));
    for _ in 0..3 {
        assert!(http::request(edge, "POST", "/messages", &[], b"{}")?.status >= 500);
    }
    // With its key, this exceeds half of the memory for caches.
    let body = vec![b'x'; 1024 * 1024 - 10];
    assert_eq!(
        http::request(edge, "POST", "/shed", &[], &body)?.status,
        503
    );
    Ok(())
}

/// An owner sees one API with its details, and metrics have names.
fn check_other_readers(system: &System, technical: SocketAddr) -> anyhow::Result<()> {
    let owner = Caller::admin(system)?.user("ada", &["--api expired --role OWNER"])?;
    eventually("the owner's status", TEST_TIMEOUT, || {
        Ok(owner.ok("status")?.contains("TLS handshake")
            && owner.ok("get api expired")?.contains(" down")
            && owner.column("get apis", "health")? == ["down"])
    })?;
    assert_eq!(owner.column("status", "name")?, ["expired"]);
    assert_eq!(owner.json("get api expired")?.get("health"), None);
    owner.fails("status down", "does not exist")?;
    let metrics = http::get(technical, "/metrics")?.text();
    assert!(metrics.contains(r#",name="idle"} 1"#), "{metrics}");
    eventually("the leader's metric", TEST_TIMEOUT, || {
        let all = (0..3).map(|node| metrics_of_node(system, node));
        Ok(all
            .collect::<anyhow::Result<String>>()?
            .contains(r#"name="expired",health="down""#))
    })
}
