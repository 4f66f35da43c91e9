//! The `rabbitmq` endpoint, and the `solace` endpoint on other brokers of AMQP 1.0.

use anyhow::ensure;
use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde_json::{Value, json};
use tidegate_testkit::{Broker, System, TEST_TIMEOUT, eventually, http};

use super::fixture::{
    Api, Edge, assert_keeps_messages, assert_round_trip, contents, numbers, security,
};
use crate::{definitions::TIDEGATE, secrets::fixture::step};

pub(super) fn rabbitmq_api(name: &str, broker: &Broker, tls: bool) -> Api {
    let own = json!({"serverHost": broker.host(), "serverPort": if tls { Broker::TLS_PORT } else { Broker::PORT }});
    let side = json!({"enabled": true, "routingKey": "a.b", "exchange": {"name": name}});
    Api::new(
        name,
        "rabbitmq",
        &own,
        &json!({"consumer": side, "producer": side, "security": security(broker, tls)}),
    )
    .shared("/producer/mandatory", false)
}

pub(super) fn solace_api(name: &str, broker: &Broker, tls: bool, topic: &str) -> Api {
    let (scheme, port) = if tls {
        ("amqps", Broker::TLS_PORT)
    } else {
        ("amqp", Broker::PORT)
    };
    let own = json!({"url": format!("{scheme}://{}:{port}", broker.host())});
    let side = json!({"enabled": true, "topics": [topic]});
    Api::new(
        name,
        "solace",
        &own,
        &json!({"consumer": side, "producer": side, "security": security(broker, tls)}),
    )
    .shared("/producer/mandatory", false)
}

/// Calls RabbitMQ's HTTP API.
pub(super) fn manage(
    broker: &Broker,
    method: &str,
    path: &str,
    body: &Value,
) -> anyhow::Result<String> {
    let login = format!(
        "Basic {}",
        STANDARD.encode(format!("{}:{}", Broker::USER, Broker::PASSWORD))
    );
    let headers = [
        ("Authorization", &*login),
        ("Content-Type", "application/json"),
    ];
    let address = (broker.host(), Broker::MANAGEMENT_PORT).into();
    let response = http::request(
        address,
        method,
        &format!("/api/{path}"),
        &headers,
        body.to_string().as_bytes(),
    )?;
    ensure!(response.status / 100 == 2, "{path}: {}", response.text());
    Ok(response.text())
}

/// One test, because the broker takes long to start.
#[test]
#[ignore = "brokers and their clients take a minute: make peers"]
fn rabbitmq_serves_both_protocols_and_keeps_messages_over_a_restart() -> anyhow::Result<()> {
    let mut broker = Broker::rabbitmq()?;
    let exchange = json!({"attributes": [{"name": "gravitee.attribute.rabbitmq.exchange", "value": "{#request.params['to'][0]}"}]});
    let edge = Edge::start(&[
        rabbitmq_api("plain", &broker, false),
        rabbitmq_api("tls", &broker, true),
        rabbitmq_api("wrong", &broker, false).shared("/security/auth/password", "wrong"),
        rabbitmq_api("chosen", &broker, false)
            .steps("request", &[step("policy-assign-attributes", &exchange)]),
        solace_api("queue", &broker, true, "/queues/jobs"),
    ])?;
    assert_round_trip(&edge, "/plain")?;
    assert_round_trip(&edge, "/tls")?;
    assert_keeps_messages(&edge, "/plain")?;
    assert_eq!(edge.post("/wrong", &[], "a")?.status, 500);

    assert_eq!(
        edge.post("/plain", &[], &"x".repeat(1_000_001))?.status,
        413
    );

    let mut stream = edge.subscribe("/tls", "other")?;
    let message = json!({"routing_key": "a.b", "payload": "foreign", "payload_encoding": "string", "properties": {"headers": {"count": 7}}});
    manage(&broker, "POST", "exchanges/%2F/tls/publish", &message)?;
    let event = stream.event()?;
    assert!(
        event.data == "foreign" && event.comments.contains(&"count: 7".to_owned()),
        "{event:?}"
    );

    edge.publish("/chosen?to=tls", "redirected")?;
    assert_eq!(stream.messages(1)?, ["redirected"]);
    assert_eq!(edge.post("/chosen?to=amq.topic", &[], "a")?.status, 500);

    exchanges_over_amqp_1(&edge, &broker)?;
    stops_reading_beyond_the_share_of_memory(&broker)?;

    edge.subscribe_and_leave("/plain", "durable")?;
    edge.publish("/plain", "before")?;
    broker.kill()?;
    broker.resume()?;
    eventually("the broker", TEST_TIMEOUT, || {
        edge.publish("/plain", "after").map(|()| true)
    })?;
    assert_eq!(
        contents(&edge.page("/plain?limit=2", "durable")?),
        ["before", "after"]
    );
    Ok(())
}

fn stops_reading_beyond_the_share_of_memory(broker: &Broker) -> anyhow::Result<()> {
    let budget = [("TIDEGATE_MEMORY_BUDGET_MIB", "16")];
    let edge = Edge::of(
        System::start_with(&TIDEGATE, &["--no-sample"], &budget)?,
        &[
            rabbitmq_api("old", broker, false).shared("/consumer/queue", "old"),
            solace_api("into-old", broker, false, "/queues/old"),
            solace_api("new", broker, false, "/queues/new"),
        ],
    )?;
    let large: Vec<_> = (0..32)
        .map(|number| format!("{number:02}").repeat(450_000))
        .collect();
    for (api, publisher) in [("old", "/into-old"), ("new", "/new")] {
        manage(
            broker,
            "PUT",
            &format!("queues/%2F/{api}"),
            &json!({"durable": true}),
        )?;
        large
            .iter()
            .try_for_each(|content| edge.publish(publisher, content))?;
        let mut unread = edge.subscribe(&format!("/{api}"), "me")?;
        eventually("the edge to stop reading", TEST_TIMEOUT, || {
            Ok(edge.metric("tidegate_edge_shed_total", &[api, "memory"])? > 0)
        })?;
        assert!(unread.messages(large.len())? == large, "{api}");
    }
    Ok(())
}

fn exchanges_over_amqp_1(edge: &Edge, broker: &Broker) -> anyhow::Result<()> {
    manage(broker, "PUT", "queues/%2F/jobs", &json!({"durable": true}))?;
    assert_eq!(
        edge.post("/queue", &[("Tenant", "acme")], "job")?.status,
        202
    );
    let taking = json!({"count": 1, "ackmode": "ack_requeue_false", "encoding": "auto"});
    let taken: Value =
        serde_json::from_str(&manage(broker, "POST", "queues/%2F/jobs/get", &taking)?)?;
    assert!(
        taken[0]["payload"] == "job" && taken[0]["properties"]["headers"]["tenant"] == "acme",
        "{taken}"
    );

    numbers(0..100)
        .iter()
        .try_for_each(|number| edge.publish("/queue", number))?;
    assert_eq!(
        edge.subscribe("/queue", "me")?.messages(100)?,
        numbers(0..100)
    );
    Ok(())
}

#[test]
#[ignore = "downloads Artemis; make peers runs it"]
fn solace_topics_work_on_artemis() -> anyhow::Result<()> {
    let broker = Broker::artemis()?;
    let wrong =
        solace_api("wrong", &broker, false, "news").shared("/security/auth/password", "wrong");
    let edge = Edge::start(&[solace_api("news", &broker, false, "news/sport"), wrong])?;
    assert_round_trip(&edge, "/news")?;
    assert_keeps_messages(&edge, "/news")?;
    assert_eq!(edge.post("/wrong", &[], "a")?.status, 500);
    Ok(())
}
