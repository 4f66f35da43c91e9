//! Groups, cursors, transactions and tombstones on Kafka.

use std::thread;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde_json::json;
use tidegate_testkit::{
    TEST_TIMEOUT,
    callback::{Callback, Reply},
    eventually, http,
};
use tokio_tungstenite::tungstenite::Message;

use super::{
    fixture::{Edge, contents, numbers},
    kafka::{Cluster, attribute, kafka_api},
    webhooks::fixture::{Subscription, bodies, on_kafka, start},
};

#[test]
fn a_rebalance_ends_a_page_and_repeats_nothing() -> anyhow::Result<()> {
    let (mail, weather) = (
        Cluster::shared("rebalanced-mail", 1)?,
        Cluster::shared("rebalanced-weather", 1)?,
    );
    mail.run("produce 0 3 1")?;
    let api = |name, cluster| {
        kafka_api(name, cluster).steps("request", &[attribute("groupId", "rebalanced")])
    };
    let edge = Edge::start(&[api("mail", &mail), api("weather", &weather)])?;
    let page = thread::scope(|scope| {
        let polling = scope.spawn(|| edge.page("/mail", "me"));
        eventually("a page with messages", TEST_TIMEOUT, || {
            Ok(edge.metric("tidegate_edge_messages_received_total", &["mail"])? >= 3)
        })?;
        let _joined = edge.subscribe("/weather", "me")?;
        polling.join().unwrap()
    })?;
    assert_eq!(contents(&page), numbers(0..3));
    mail.run("produce 3 4 1")?;
    assert_eq!(contents(&edge.page("/mail?limit=1", "me")?), ["3"]);
    Ok(())
}

#[test]
fn a_topic_that_is_created_again_is_read_from_its_start() -> anyhow::Result<()> {
    let (cluster, callback) = (
        Cluster::shared("recreated", 1)?,
        Callback::start(|_| Reply::Status(200))?,
    );
    cluster.run("produce 0 3 1")?;
    let edge = Edge::of(
        start(
            &[],
            &[],
            &[on_kafka("stock", &cluster).qos("at-least-once")],
        )?,
        &[],
    )?;
    Subscription::create(
        &edge.system,
        "stock",
        &["--callback-url", &callback.url("/")],
    )?;
    callback.wait_for("/", 3)?;
    let page = edge.page("/stock?limit=3", "me")?;
    let cursor = page["pagination"]["nextCursor"]
        .as_str()
        .unwrap()
        .replace('+', "%2B");
    cluster.run("recreate")?;
    cluster.run("produce 10 15 1")?;
    let response = http::get(edge.address, &format!("/stock?cursor={cursor}"))?;
    assert!(
        response.status == 400 && response.text().contains("created again"),
        "{response:?}"
    );
    assert_eq!(bodies(&callback.wait_for("/", 8)?[3..]), numbers(10..15));
    Ok(())
}

#[test]
fn read_committed_leaves_out_aborted_transactions() -> anyhow::Result<()> {
    let cluster = Cluster::shared("transactional", 1)?;
    cluster.run("transactions first aborted second")?;
    let edge = Edge::start(&[
        kafka_api("all", &cluster).shared("/consumer/isolationLevel", "read_uncommitted"),
        kafka_api("committed", &cluster),
    ])?;
    assert_eq!(
        contents(&edge.page("/all?limit=3", "me")?),
        ["first", "aborted", "second"]
    );
    assert_eq!(
        contents(&edge.page("/committed?limit=2", "me")?),
        ["first", "second"]
    );
    Ok(())
}

#[test]
fn tombstones_and_binary_keys_reach_every_kind_of_client() -> anyhow::Result<()> {
    let (cluster, callback) = (
        Cluster::shared("tombstones", 1)?,
        Callback::start(|_| Reply::Status(200))?,
    );
    cluster
        .run(r#"produce_records {"value":"","key":"\u00ff","headers":{"trace":"\u0000\u00ff"}}"#)?;
    let open = on_kafka("open", &cluster)
        .steps("publish", &[attribute("recordKeyBase64", "/w==")])
        .set("/listeners/0/entrypoints/2/configuration/tombstones", true)
        .set("/listeners/0/entrypoints/3/configuration/tombstones", true);
    let edge = Edge::of(
        start(&[], &[], &[open, kafka_api("closed", &cluster)])?,
        &[],
    )?;
    let post = |target, body| {
        Ok::<_, anyhow::Error>(
            edge.post(target, &[("Tidegate-Tombstone", "true")], body)?
                .status,
        )
    };
    assert_eq!(
        [
            post("/closed", "")?,
            post("/open", "body")?,
            post("/open", "")?
        ],
        [400, 400, 202]
    );
    let mut socket = edge.websocket("/open", &[(super::fixture::CLIENT, "socket")])?;
    socket.send(Message::text(""))?;
    assert_eq!(
        [socket.read()?, socket.read()?, socket.read()?],
        [Message::binary(""), Message::text(""), Message::text("")]
    );

    let (key, trace) = (STANDARD.encode([0xff]), STANDARD.encode([0, 0xff]));
    let page = edge.page("/open?limit=2", "page")?;
    let (empty, tombstone) = (&page["items"][0], &page["items"][1]);
    assert!(
        empty["content"] == ""
            && empty["tombstone"].is_null()
            && empty["headers"]["trace-base64"] == json!([trace]),
        "{page}"
    );
    assert!(
        tombstone["tombstone"] == true && tombstone["metadata"]["key-base64"] == key,
        "{page}"
    );

    let mut stream = edge.subscribe("/open", "stream")?;
    let (empty, tombstone) = (stream.event()?, stream.event()?);
    assert!(
        empty.kind == "message" && empty.comments.contains(&format!("trace-base64: {trace}")),
        "{empty:?}"
    );
    assert_eq!((&*tombstone.kind, tombstone.data), ("tombstone", key));

    Subscription::create(
        &edge.system,
        "open",
        &["--callback-url", &callback.url("/")],
    )?;
    let calls = callback.wait_for("/", 2)?;
    assert_eq!(
        [
            calls[0].header("trace-base64"),
            calls[0].header("tidegate-tombstone"),
            calls[1].header("tidegate-tombstone")
        ],
        [&*trace, "", "true"]
    );
    Ok(())
}
