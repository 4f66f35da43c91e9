//! Metrics, logs and spans of messages.

use serde_json::{Value, json};
use tidegate_testkit::{System, TEST_TIMEOUT, otlp::Receiver, wait_for};

use super::{
    fixture::{Api, Edge},
    kafka::{Cluster, kafka_api},
};
use crate::{
    definitions::TIDEGATE,
    secrets::fixture::step,
    tracing::fixture::{ENDPOINT, NO_DELAY, assert_has, named},
};

#[test]
fn messages_are_counted_and_a_sample_is_logged() -> anyhow::Result<()> {
    let directory = tempfile::tempdir()?;
    let log = directory.path().join("access.log").display().to_string();
    let logging = json!({
        "mode": {"entrypoint": true}, "phase": {"request": true, "response": true},
        "content": {"messagePayload": true, "messageHeaders": true},
    });
    let news = Api::mock("news", "abc", 25)
        .steps("subscribe", &[step("message-filtering", &json!({"filter": "{#message.id != '1'}"}))])
        .set("/analytics", json!({"enabled": true, "logging": logging, "messageSampling": {"type": "count", "value": "10"}}));
    let edge = Edge::of(
        System::start_with(
            &TIDEGATE,
            &["--no-sample"],
            &[("TIDEGATE_ACCESS_LOG", &log)],
        )?,
        &[news],
    )?;
    edge.page("/news", "me")?;
    edge.post("/news", &[("Authorization", "Basic hidden")], "sent")?;

    for (labels, count) in [
        (["news", "subscribe", "delivered"], 24),
        (["news", "subscribe", "filtered"], 1),
        (["news", "publish", "delivered"], 1),
    ] {
        edge.await_metric("tidegate_edge_messages_total", &labels, count)?;
    }

    let text = wait_for("the POST to be logged", TEST_TIMEOUT, || {
        Ok(Some(std::fs::read_to_string(&log)?).filter(|text| {
            text.contains("\"sent\"") && text.contains("\"20\"") && text.ends_with('\n')
        }))
    })?;
    let records = text
        .lines()
        .map(serde_json::from_str)
        .collect::<Result<Vec<Value>, _>>()?;
    let ids: Vec<_> = records
        .iter()
        .filter_map(|record| record["message"]["id"].as_str())
        .collect();
    assert_eq!(ids, ["0", "10", "20"], "{text}");
    assert!(!text.contains("hidden"), "{text}");
    Ok(())
}

#[test]
fn the_span_of_a_consumed_message_links_to_that_of_its_publication() -> anyhow::Result<()> {
    let (cluster, receiver) = (Cluster::shared("traced", 1)?, Receiver::start()?);
    let api = kafka_api("traced", &cluster).set(
        "/analytics",
        json!({"tracing": {"enabled": true, "verbose": true}}),
    );
    let edge = Edge::of(
        System::start_with(
            &TIDEGATE,
            &["--no-sample"],
            &[(ENDPOINT, &receiver.url()), NO_DELAY],
        )?,
        &[api],
    )?;
    edge.post("/traced", &[("Tenant", "acme")], "abc")?;
    let (_, published) = receiver.trace_of(|span| span.get("http.request.method") == "POST")?;
    let send = named(&published, "send traced")?;
    assert_has(
        send,
        &[
            ("messaging.system", "kafka"),
            ("messaging.destination.name", "traced"),
            ("messaging.message.body.size", "3"),
        ],
    );

    let page = edge.page("/traced?limit=1", "traced")?;
    assert_eq!(
        page["items"][0]["headers"]["traceparent"][0],
        format!("00-{}-{}-01", send.trace_id, send.id)
    );
    let (server, consumed) = receiver.trace_of(|span| span.get("http.request.method") == "GET")?;
    let process = named(&consumed, "process traced")?;
    assert_eq!(process.parent_id, server.id);
    assert!(
        process.links.len() == 1 && process.links[0] == send.trace_id,
        "{process:#?}"
    );
    assert_has(process, &[("messaging.kafka.offset", "0")]);
    assert!(
        process
            .attributes
            .values()
            .any(|value| value.contains("acme")),
        "{process:#?}"
    );
    Ok(())
}
