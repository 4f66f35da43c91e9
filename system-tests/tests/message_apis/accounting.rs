//! No message disappears without a count and a record.

use serde_json::json;
use tidegate_testkit::{TEST_TIMEOUT, eventually};
use tokio_tungstenite::tungstenite::Message;

use super::fixture::{Api, Edge, close_code, numbers, numbers_only};
use crate::secrets::fixture::{deploy, step};

#[test]
fn frames_that_were_sent_before_a_redeployment_are_published() -> anyhow::Result<()> {
    // All frames take longer than a closing handshake may.
    let slow = Api::idle("upload").steps(
        "publish",
        &[step(
            "latency",
            &json!({"time": 20, "timeUnit": "MILLISECONDS"}),
        )],
    );
    let edge = Edge::start(std::slice::from_ref(&slow))?;
    let mut socket = edge.websocket("/upload", &[])?;
    numbers(0..500)
        .into_iter()
        .try_for_each(|number| socket.send(Message::text(number)))?;
    deploy(&edge.system, &slow.set("/apiVersion", "2").0)?;
    assert_eq!(close_code(&mut socket)?, 1013);
    edge.await_settled(&["publish", "delivered"], 500)
}

#[test]
fn dropped_messages_are_errors_with_their_positions() -> anyhow::Result<()> {
    let flows =
        json!([{"name": "all", "publish": [numbers_only()], "subscribe": [numbers_only()]}]);
    let edge = Edge::start(&[
        Api::idle("upload").set("/flows", flows.clone()),
        Api::mock("feed", "oops", 1).set("/flows", flows),
    ])?;
    let mut socket = edge.websocket("/upload", &[])?;
    ["1", "oops", "3"]
        .into_iter()
        .try_for_each(|frame| socket.write(Message::text(frame)))?;
    socket.flush()?;
    assert_eq!(close_code(&mut socket)?, 1011);
    assert_eq!(edge.post("/upload", &[], "oops")?.status, 400);
    assert_eq!(
        edge.page("/feed", "me")?["error"]["metadata"]["position"],
        "0"
    );

    for (api, expected) in [("upload", [4, 1, 1, 2, 2]), ("feed", [1, 0, 0, 1, 1])] {
        eventually(api, TEST_TIMEOUT, || {
            let total = edge.system.json(&["stats", api])?["total"].take();
            let found = [
                "messagesReceived",
                "messagesPublished",
                "messagesReturned",
                "messagesDropped",
                "errors",
            ]
            .map(|name| total[name].as_u64());
            anyhow::ensure!(found == expected.map(Some), "{total}");
            Ok(true)
        })?;
    }
    eventually("the records", TEST_TIMEOUT, || {
        let logs = edge.system.ok(&["logs", "--failed", "-o", "json"])?;
        anyhow::ensure!(
            [
                "frame 2 is dropped (step-failed)",
                "frame 3 is dropped (connection-closed)",
                "message 0: "
            ]
            .iter()
            .all(|text| logs.contains(text)),
            "{logs}"
        );
        Ok(true)
    })
}

#[test]
fn a_filter_that_cannot_be_evaluated_is_counted_and_logged() -> anyhow::Result<()> {
    let filter = step(
        "message-filtering",
        &json!({"filter": "{(100 / (#jsonPath(#message.content, '$.total') - 500)) > 1}"}),
    );
    let edge = Edge::start(&[Api::idle("orders").steps("publish", &[filter])])?;
    edge.publish("/orders", r#"{"total": 500}"#)?;
    assert_eq!(
        edge.metric("tidegate_edge_message_failed_conditions_total", &["orders"])?,
        1
    );
    eventually("the record", TEST_TIMEOUT, || {
        Ok(edge
            .system
            .ok(&["logs", "--type", "message", "--details", "-o", "json"])?
            .contains("message-filtering.filter"))
    })
}

#[test]
fn an_event_stream_without_a_broker_is_told_to_reconnect_and_has_failed() -> anyhow::Result<()> {
    let own =
        json!({"bootstrapServers": format!("{}:9092", tidegate_testkit::kafka::own_address())});
    let edge = Edge::start(&[Api::new(
        "ticker",
        "kafka",
        &own,
        &json!({"consumer": {"enabled": true, "topics": ["ticker"]}}),
    )])?;
    let response = tidegate_testkit::http::get_with(
        edge.address,
        "/ticker",
        &[("Accept", "text/event-stream")],
    )?;
    let text = response.text();
    assert!(
        response.status == 200 && text.starts_with("retry: ") && text.contains("event: error"),
        "{response:?}"
    );
    eventually("the error", TEST_TIMEOUT, || {
        Ok(edge.system.json(&["stats", "ticker"])?["total"]["errors"] == 1)
    })
}
