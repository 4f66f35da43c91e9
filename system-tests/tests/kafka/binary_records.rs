//! Binary keys, null keys, tombstones and unreadable records of an ordinary client.

use anyhow::ensure;
use serde_json::{Value, json};
use tidegate_testkit::{
    http,
    kafka::{Kafka, Listener, NativeApi},
};

use super::{clients::pass_binary_records, gateway::Gateway};

#[test]
fn keys_stay_distinct_and_an_unreadable_record_is_counted_or_fails() -> anyhow::Result<()> {
    let kafka = Kafka::shared()?;
    let gateway = Gateway::start()?;
    let copy = json!({"addHeaders": [{"name": "old-key", "value": "{#message.key}"}]});
    let filter = json!({"filter": "{#message.headers['region'][0] == 'eu'}"});
    let api = NativeApi {
        publish: vec![
            ("kafka-transform-headers", copy),
            ("kafka-transform-key", json!({"key": "eu-{#message.key}"})),
        ],
        subscribe: vec![("kafka-message-filtering", filter)],
        ..NativeApi::open("orders", kafka.bootstrap(Listener::Plaintext))
    };
    let expected = |end: &[Value]| {
        let keyed = (128..148).map(|number| {
            let key = format!("{number:016x}");
            json!([
                format!("65752d{key}"),
                (number % 2 == 1).then_some("ff"),
                key
            ])
        });
        json!({"written": [], "read": keyed.chain(end.iter().cloned()).collect::<Vec<_>>()})
    };
    let prefix = |name| format!("binary-{name}-{}-", std::process::id());

    let mut definition: Value = serde_json::from_str(&api.definition())?;
    definition["spec"]["flows"][0]["subscribe"][0]["conditionMode"] = json!("gravitee");
    gateway
        .system
        .deploy("orders.json", &definition.to_string())?;
    let seen = pass_binary_records(&gateway.plain(9092), &prefix("gravitee"))?;
    assert_eq!(
        seen,
        expected(&[json!([null, "", null]), json!("_PARTITION_EOF")])
    );
    let metrics = http::get(gateway.system.address("edges", 0, "technical")?, "/metrics")?.text();
    let series = r#"phase="subscribe",outcome="unreadable"} 1"#;
    ensure!(
        metrics.lines().any(|line| line.ends_with(series)),
        "{metrics}"
    );

    definition["spec"]["flows"][0]["subscribe"][0]["conditionMode"] = json!("safe");
    gateway
        .system
        .deploy("orders.json", &definition.to_string())?;
    let seen = pass_binary_records(&gateway.plain(9092), &prefix("fail"))?;
    assert_eq!(seen, expected(&[json!("INVALID_RECORD")]));

    definition["spec"]["flows"][0]["publish"][1]["configuration"]["key"] =
        json!("{#message.headers['region'] + '-' + (#message.key ?: #message.contentLength)}");
    gateway
        .system
        .deploy("orders.json", &definition.to_string())?;
    let seen = pass_binary_records(&gateway.plain(9092), &prefix("partial"))?;
    assert_eq!(seen["written"], json!(["INVALID_RECORD"]));
    assert_eq!(seen["read"], expected(&[json!("_PARTITION_EOF")])["read"]);
    Ok(())
}
