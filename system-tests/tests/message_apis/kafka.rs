//! The `kafka` endpoint: records, cursors, logins and routing.

use std::{collections::BTreeSet, net::TcpListener, process::Command};

use anyhow::ensure;
use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde_json::{Value, json};
use tidegate_testkit::{
    http,
    kafka::{Kafka, Listener, tools},
    sse::EventStream,
};

use super::fixture::{Api, CLIENT, Edge, assert_round_trip, contents, numbers};
use crate::secrets::fixture::{SecretFiles, secret, step};

/// A topic, and librdkafka as its other client.
pub(crate) struct Cluster {
    pub(super) servers: String,
    pub(super) topic: String,
}

impl Cluster {
    pub(crate) fn shared(topic: &str, partitions: u32) -> anyhow::Result<Self> {
        Self::of(Kafka::shared()?, topic, partitions)
    }

    pub(super) fn of(kafka: &Kafka, topic: &str, partitions: u32) -> anyhow::Result<Self> {
        let cluster = Self {
            servers: kafka.bootstrap(Listener::Plaintext),
            topic: topic.to_owned(),
        };
        cluster.run(&format!("create {partitions}"))?;
        Ok(cluster)
    }

    /// Runs a command of `librdkafka.py`.
    pub(super) fn run(&self, command: &str) -> anyhow::Result<String> {
        let mut words = command.split(' ');
        let output = Command::new(tools()?.join("python/bin/python"))
            .args(["-c", include_str!("librdkafka.py"), &self.servers])
            .args(words.next())
            .arg(&self.topic)
            .args(words)
            .output()?;
        ensure!(output.status.success(), "{command}: {output:?}");
        Ok(String::from_utf8(output.stdout)?)
    }

    /// Returns key, value and partition of the next records of a group.
    pub(crate) fn consume(
        &self,
        group: &str,
        count: usize,
    ) -> anyhow::Result<Vec<(String, String, u32)>> {
        Ok(serde_json::from_str(
            &self.run(&format!("consume {group} {count}"))?,
        )?)
    }
}

/// An API that writes the topic, and reads it from its beginning.
pub(super) fn kafka_api(name: &str, cluster: &Cluster) -> Api {
    let topics = [&cluster.topic];
    let shared = json!({
        "consumer": {"enabled": true, "topics": topics, "autoOffsetReset": "earliest"},
        "producer": {"enabled": true, "topics": topics},
    });
    Api::new(
        name,
        "kafka",
        &json!({"bootstrapServers": cluster.servers}),
        &shared,
    )
}

pub(super) fn attribute(name: &str, value: &str) -> Value {
    let name = format!("gravitee.attribute.kafka.{name}");
    step(
        "policy-assign-attributes",
        &json!({"attributes": [{"name": name, "value": value}]}),
    )
}

#[test]
fn messages_reach_each_client_in_order() -> anyhow::Result<()> {
    let cluster = Cluster::shared("round-trip", 1)?;
    let edge =
        Edge::start(&[kafka_api("news", &cluster).shared("/consumer/autoOffsetReset", "latest")])?;
    edge.publish("/news", "before the first client")?;
    assert_round_trip(&edge, "/news")?;
    assert_eq!(
        edge.post("/news", &[], &"x".repeat(2 * 1024 * 1024))?
            .status,
        413
    );
    edge.publish("/news", "after a rejected one")
}

#[test]
fn all_compressions_are_exchanged_with_librdkafka() -> anyhow::Result<()> {
    let cluster = Cluster::shared("compressed", 1)?;
    let codecs = ["none", "gzip", "snappy", "lz4", "zstd"];
    let edge = Edge::start(
        &codecs.map(|codec| kafka_api(codec, &cluster).shared("/producer/compressionType", codec)),
    )?;
    let mut expected = Vec::new();
    for codec in codecs {
        cluster.run(&format!("produce 0 2 1 {codec} 300"))?;
        edge.publish(&format!("/{codec}"), &codec.repeat(100))?;
        expected.extend([
            format!("{:300}", "0"),
            format!("{:300}", "1"),
            codec.repeat(100),
        ]);
    }
    assert_eq!(
        contents(&edge.page("/none?limit=15", "compressed")?),
        expected
    );
    let read = cluster
        .consume("compressed-other", 15)?
        .into_iter()
        .map(|(_, value, _)| value);
    assert_eq!(read.collect::<Vec<_>>(), expected);
    Ok(())
}

#[test]
fn attributes_choose_topic_and_key_but_no_broker() -> anyhow::Result<()> {
    let (default, chosen) = (
        Cluster::shared("unchosen", 1)?,
        Cluster::shared("chosen", 7)?,
    );
    let other = TcpListener::bind("127.0.0.1:0")?;
    other.set_nonblocking(true)?;
    let steps = [
        attribute("topics", "{#request.params['topic'][0]}"),
        attribute("recordKey", "{#request.params['key'][0]}"),
        attribute("bootstrapServers", &other.local_addr()?.to_string()),
    ];
    let edge = Edge::start(&[kafka_api("news", &default).steps("request", &steps)])?;
    let keys = ["a", "bb", "ccc", "dddd", "order-12345"];
    chosen.run(&format!("produce_keys {}", keys.join(" ")))?;
    for key in keys {
        edge.publish(&format!("/news?topic=chosen&key={key}"), "edge")?;
    }
    let records = chosen.consume("chosen", 10)?;
    assert_eq!(records.len(), 2 * keys.len(), "{records:?}");
    let places: BTreeSet<_> = records
        .into_iter()
        .map(|(key, _, partition)| (key, partition))
        .collect();
    assert_eq!(places.len(), keys.len(), "{places:?}");
    assert_eq!(
        edge.post("/news?topic=__consumer_offsets&key=a", &[], "a")?
            .status,
        500
    );
    assert!(other.accept().is_err());
    Ok(())
}

#[test]
fn a_cursor_resumes_all_partitions_and_a_bad_one_is_rejected() -> anyhow::Result<()> {
    let cluster = Cluster::shared("paged", 3)?;
    cluster.run("produce 0 30 3")?;
    let edge = Edge::start(&[
        kafka_api("news", &cluster).qos("at-least-once"),
        kafka_api("auto", &cluster),
    ])?;
    let first = edge.page("/news?limit=12", "paged")?;
    let cursor = first["pagination"]["nextCursor"].as_str().unwrap();
    let escaped: String = cursor.bytes().map(|byte| format!("%{byte:02X}")).collect();
    let second = edge.page(&format!("/news?limit=18&cursor={escaped}"), "paged")?;
    let sorted = |mut texts: Vec<String>| {
        texts.sort_by_key(|text| text.parse::<u32>().ok());
        texts
    };
    let with_first = |rest: Vec<String>| {
        sorted(
            contents(&first)
                .into_iter()
                .map(str::to_owned)
                .chain(rest)
                .collect(),
        )
    };
    assert_eq!(
        with_first(contents(&second).into_iter().map(str::to_owned).collect()),
        numbers(0..30)
    );
    let mut resumed = EventStream::open(
        edge.address,
        "/news",
        &[(CLIENT, "resumed"), ("Last-Event-ID", cursor)],
    )?;
    assert_eq!(with_first(resumed.messages(18)?), numbers(0..30));

    for bad in [
        "x",
        "paged@0#999",
        "paged@9#1",
        "paged@0#1~other",
        "unchosen@0#0",
    ] {
        let response = http::get(
            edge.address,
            &format!("/news?cursor={}", STANDARD.encode(bad)),
        )?;
        assert_eq!(response.status, 400, "{bad}: {}", response.text());
    }
    assert_eq!(
        http::get(edge.address, &format!("/auto?cursor={cursor}"))?.status,
        400
    );
    Ok(())
}

#[test]
fn the_edge_logs_in_with_tls_sasl_and_secrets() -> anyhow::Result<()> {
    let (kafka, cluster, files) = (
        Kafka::shared()?,
        Cluster::shared("secured", 1)?,
        SecretFiles::new("")?,
    );
    files.set("password", "admin-secret")?;
    let password = secret("/files/password");
    let ssl = json!({"trustStore": {"type": "PEM", "path": kafka.authority()}});
    let mechanism = |kind: &str, password: &str| json!({"mechanism": {"type": kind, "username": "admin", "password": password}});
    let jaas = format!(
        "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"admin\" password=\"{password}\";"
    );
    let cases = [
        ("tls", Listener::Tls, json!({"protocol": "SSL", "ssl": ssl})),
        (
            "scram",
            Listener::SaslTls,
            json!({"protocol": "SASL_SSL", "ssl": ssl, "sasl": mechanism("SCRAM-SHA-512", &password)}),
        ),
        (
            "jaas",
            Listener::Sasl,
            json!({"protocol": "SASL_PLAINTEXT", "sasl": {"saslMechanism": "PLAIN", "saslJaasConfig": jaas}}),
        ),
        (
            "wrong",
            Listener::Sasl,
            json!({"protocol": "SASL_PLAINTEXT", "sasl": mechanism("PLAIN", "wrong")}),
        ),
        ("untrusted", Listener::Tls, json!({"protocol": "SSL"})),
    ];
    let apis = cases.map(|(name, listener, security)| {
        let api = kafka_api(name, &cluster)
            .shared("/security", security)
            .shared("/consumer/groupScope", "client");
        api.set(
            "/endpointGroups/0/endpoints/0/configuration/bootstrapServers",
            kafka.bootstrap(listener),
        )
    });
    let edge = Edge::of(files.start_system()?, &apis)?;
    for name in ["tls", "scram", "jaas"] {
        edge.publish(&format!("/{name}"), name)?;
        assert_eq!(
            contents(&edge.page(&format!("/{name}?limit=1"), "secured")?),
            [name]
        );
    }
    for target in ["/wrong", "/untrusted"] {
        let response = edge.post(target, &[], "a")?;
        assert_eq!(
            (response.status, &*response.text()),
            (500, "Endpoint connection failed")
        );
    }
    Ok(())
}

#[test]
fn failover_uses_the_endpoint_that_can_be_reached() -> anyhow::Result<()> {
    let cluster = Cluster::shared("failover", 1)?;
    let closed = TcpListener::bind((tidegate_testkit::kafka::own_address(), 0))?
        .local_addr()?
        .to_string();
    let endpoint = |name: &str, servers: &str| json!({"name": name, "type": "kafka", "inheritConfiguration": true, "configuration": {"bootstrapServers": servers}});
    let api = |name, second| {
        let api = kafka_api(name, &cluster).set(
            "/endpointGroups/0/endpoints",
            json!([endpoint("down", &closed), endpoint("up", second)]),
        );
        api.set(
            "/failover",
            json!({"enabled": true, "maxRetries": 1, "slowCallDuration": 25_000, "idempotentOnly": false}),
        )
    };
    let edge = Edge::start(&[api("news", &cluster.servers), api("down", &closed)])?;
    for number in numbers(0..4) {
        edge.publish("/news", &number)?;
        assert_eq!(contents(&edge.page("/news?limit=1", "failover")?), [number]);
    }
    assert_eq!(edge.post("/down", &[], "a")?.status, 502);
    Ok(())
}

#[test]
fn each_user_of_one_client_gets_all_messages() -> anyhow::Result<()> {
    let cluster = Cluster::shared("users", 1)?;
    let user = json!({"attributes": [{"name": "user", "value": "{#request.params.getFirst('user') ?: 'none'}"}]});
    let api = |name| {
        kafka_api(name, &cluster).steps("request", &[step("policy-assign-attributes", &user)])
    };
    let shared = api("shared").set("/listeners/0/entrypoints/0/separateCallers", false);
    let edge = Edge::start(&[api("own"), shared.qos("at-most-once")])?;
    edge.publish("/own", "first")?;
    edge.publish("/own", "second")?;
    for (target, expected) in [
        ("/own?limit=1&user=ada", "first"),
        ("/own?limit=1&user=bob", "first"),
        ("/shared?limit=1&user=ada", "first"),
        ("/shared?limit=1&user=bob", "second"),
    ] {
        assert_eq!(
            contents(&edge.page(target, "shop")?),
            [expected],
            "{target}"
        );
    }
    Ok(())
}
