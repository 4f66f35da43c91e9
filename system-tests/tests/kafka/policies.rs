//! Effects of policies on the records and connections of ordinary clients.

use anyhow::ensure;
use serde_json::{Value, json};
use tidegate_testkit::{
    TEST_TIMEOUT, eventually,
    kafka::{Kafka, Listener, NativeApi},
};

use super::{
    clients::{
        Client, ClientSettings, is_served, measure_throttling, name_schemas, pass_records,
        register_schemas,
    },
    comparison::compare,
    gateway::Gateway,
    login_client::LineProcess,
};

const CODECS: [&str; 5] = ["none", "gzip", "snappy", "lz4", "zstd"];

#[test]
fn records_are_checked_changed_filtered_and_limited_in_every_compression() -> anyhow::Result<()> {
    let kafka = Kafka::shared()?;
    let gateway = Gateway::start()?;
    let by = json!({"addHeaders": [{"name": "by", "value": "{#api.name}"}]});
    let schema = json!({"schema": r#"{"type": "object", "required": ["id"]}"#});
    gateway.deploy(&NativeApi {
        publish: vec![
            (
                "kafka-quota",
                json!({"limit": {"value": 300, "unit": "KILOBYTES"}}),
            ),
            ("kafka-produce-rules", json!({"acks": [-1]})),
            ("kafka-schema-validation", schema),
            (
                "kafka-transform-key",
                json!({"key": "{#message.jsonContent.id}"}),
            ),
            ("kafka-transform-headers", by),
        ],
        subscribe: vec![(
            "kafka-message-filtering",
            json!({"filter": "{#message.headers['kind'] == 'even'}"}),
        )],
        ..NativeApi::open("orders", kafka.bootstrap(Listener::Plaintext))
    })?;
    let seen = pass_records(&gateway.plain(9092))?;
    for codec in CODECS {
        assert_eq!(
            seen["written"][codec],
            json!(vec![Value::Null; 10]),
            "{codec}: {seen}"
        );
        let even = (0..10).step_by(2);
        let mut expected: Vec<Value> = even
            .map(|offset| json!([offset, offset.to_string(), {"kind": "even", "by": "orders"}]))
            .collect();
        expected.push(json!(["end", 10]));
        assert_eq!(seen["read"][codec], json!(expected), "{codec}");
    }
    let rejected = json!({
        "no order": ["INVALID_RECORD", "INVALID_RECORD"],
        "one acknowledgement": ["POLICY_VIOLATION"],
    });
    assert_eq!(seen["refused"], rejected);
    // One megabyte at 300 KB/s; the first second's allowance is available immediately.
    let throttled = &seen["throttled"];
    assert_eq!(throttled["told"], true, "{throttled}");
    ensure!(throttled["seconds"].as_u64() >= Some(2), "{throttled}");
    Ok(())
}

#[test]
fn records_follow_the_schema_that_they_name_in_a_registry() -> anyhow::Result<()> {
    let kafka = Kafka::shared()?;
    let gateway = Gateway::start()?;
    let mut registry = LineProcess::new(register_schemas()?)?;
    let url = format!("http://127.0.0.1:{}", registry.next_line()?);
    let api = NativeApi {
        publish: vec![(
            "kafka-schema-validation",
            json!({"resourceName": "schemas"}),
        )],
        ..NativeApi::open("orders", kafka.bootstrap(Listener::Plaintext))
    };
    let mut definition: Value = serde_json::from_str(&api.definition())?;
    definition["spec"]["resources"] = json!([{
        "name": "schemas", "type": "schema-registry-confluent", "enabled": true,
        "configuration": {"registryUrl": url},
    }]);
    gateway
        .system
        .deploy("orders.json", &definition.to_string())?;
    let seen = name_schemas(&gateway.plain(9092))?;
    let rejected = "INVALID_RECORD";
    assert_eq!(
        seen["written"],
        json!([null, rejected, null, rejected, rejected])
    );
    // The existing schema was fetched once.
    assert_eq!([registry.next_line()?, registry.next_line()?], ["7", "9"]);
    Ok(())
}

#[test]
fn clients_are_throttled_across_connections() -> anyhow::Result<()> {
    let kafka = Kafka::shared()?;
    let gateway = Gateway::start()?;
    let limit = json!({"limit": {"value": 100, "unit": "KILOBYTES"}});
    gateway.deploy(&NativeApi {
        publish: vec![("kafka-quota", limit.clone())],
        subscribe: vec![("kafka-quota", limit)],
        ..NativeApi::open("orders", kafka.bootstrap(Listener::Plaintext))
    })?;
    let seen = measure_throttling(&gateway.plain(9092))?;
    for step in ["written", "read"] {
        let seen = &seen[step];
        assert_eq!(seen["told"], true, "{step}: {seen}");
        // Half a megabyte; the first second's allowance is available immediately.
        ensure!(seen["seconds"].as_f64() >= Some(3.0), "{step}: {seen}");
    }
    Ok(())
}

#[test]
#[ignore = "brokers and their clients take a minute: make peers"]
fn mapped_topics_work_normally() -> anyhow::Result<()> {
    let kafka = Kafka::start(&[1])?;
    let gateway = Gateway::start()?;
    let servers = kafka.bootstrap(Listener::Plaintext);
    let names = json!({
        "mappings": [{"client": "gateway-*", "broker": "hidden.*"}, {"client": "records-*", "broker": "kept.*"}],
        "onlyMapped": true,
    });
    gateway.deploy(&NativeApi {
        interact: vec![("kafka-topic-mapping", names)],
        ..NativeApi::open("orders", servers.clone())
    })?;
    let direct = ClientSettings::plain(servers);
    compare(&[Client::Librdkafka], &direct, &gateway.plain(9092))?;
    pass_records(&gateway.plain(9092))?;
    let topics = kafka.tool("org.apache.kafka.tools.TopicCommand", &["--list"])?;
    ensure!(topics.contains("kept.gzip"), "{topics}");
    ensure!(!topics.contains("records-"), "{topics}");
    Ok(())
}

#[test]
fn clients_that_do_not_follow_the_rules_are_not_served() -> anyhow::Result<()> {
    let kafka = Kafka::shared()?;
    let gateway = Gateway::start()?;
    for (name, port, software) in [("old", 9092, "99"), ("new", 9192, "1.0")] {
        let api = NativeApi {
            port: Some(port),
            ..NativeApi::open(name, kafka.bootstrap(Listener::Plaintext))
        };
        let mut definition: Value = serde_json::from_str(&api.definition())?;
        let software = ["confluent-kafka-python", "librdkafka"]
            .map(|name| json!({"name": name, "minVersion": software}));
        let rules = json!({"software": software});
        definition["spec"]["flows"][0]["connect"] =
            json!([{"policy": "kafka-client-rules", "configuration": rules}]);
        gateway
            .system
            .deploy(&format!("{name}.json"), &definition.to_string())?;
    }
    eventually("others to be served", TEST_TIMEOUT, || {
        is_served(&gateway.plain(9192))
    })?;
    assert!(!is_served(&gateway.plain(9092))?);
    Ok(())
}
