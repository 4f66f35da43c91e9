//! What the edge concludes from a cluster's own ID: switches that no deployment shows, and the clients of another cluster.

use std::{fs, net::SocketAddr, path::Path, sync::Arc, time::Duration};

use serde_json::{Value as Json, json};
use tidegate_edge_core::clock::now_ms;
use tidegate_edge_kafka::{KafkaLimits, KafkaLive};
use tidegate_kafka_codec::{
    ApiKey, Struct, Value, peek_errors,
    records::{Compression, NewBatch, Record},
    response, response_body,
};
use tidegate_model::{KnownCluster, SharedObjects, SwitchTimes};
use tidegate_testkit::kafka::own_address;
use tokio::net::TcpListener;

use crate::{
    broker::{Broker, FrameStream, metadata},
    clusters::{Connection, api, assert_commit_is_fenced, assert_fetch_waits, get, set, switched},
    edge::{Edge, open_api},
    members::{self, COMMIT, CONSUMER, UNKNOWN_MEMBER_ID, error_code, set_element},
    request_frame, until,
};

const INIT: (ApiKey, i16) = (ApiKey::INIT_PRODUCER_ID, 4);
const END: (ApiKey, i16) = (ApiKey::END_TXN, 5);
const TRANSACTIONAL: [(ApiKey, i16); 6] = [
    INIT,
    (ApiKey::ADD_PARTITIONS_TO_TXN, 3),
    (ApiKey::PRODUCE, 9),
    (ApiKey::ADD_OFFSETS_TO_TXN, 3),
    (ApiKey::TXN_OFFSET_COMMIT, 2),
    END,
];
const RECORDS: [&str; 3] = ["TopicData", "PartitionData", "Records"];
const INVALID_PRODUCER_EPOCH: i16 = 47;
const UNKNOWN_TOPIC_ID: i16 = 100;

async fn cluster(id: &'static str) -> Broker {
    // No other test takes the port of a stopped broker at this address.
    let broker = Broker::on(TcpListener::bind((own_address(), 0)).await.unwrap());
    broker.about.lock().unwrap().cluster_id = id;
    broker
}

fn with_servers(servers: &str) -> Json {
    let mut api = open_api("orders", SocketAddr::from(([127, 0, 0, 1], 1)));
    api["endpointGroups"][0]["endpoints"][0]["configuration"]["bootstrapServers"] = json!(servers);
    api
}

fn start(api: Json, history: Option<&Path>) -> Edge {
    start_with(&[api], history)
}

fn start_with(apis: &[Json], history: Option<&Path>) -> Edge {
    Edge::start_as(apis, None, |parts| {
        parts.limits = KafkaLimits {
            rejoin_period: Duration::MAX,
            ..KafkaLimits::default()
        };
        if let Some(path) = history {
            parts.live = Arc::new(KafkaLive::with_history(path.to_owned()));
        }
    })
}

fn deploy_with_announced_switch(edge: &Edge, api: Json) {
    let times = SwitchTimes::default().after(std::iter::empty(), |_| true, now_ms());
    deploy_with_times(edge, api, times);
}

/// Deploys with a cluster that other edges have reported.
fn deploy_with_known(edge: &Edge, broker: &Broker, id: &str, changed_ms: Option<u64>) {
    let mut times = SwitchTimes::default();
    times.clusters.add(&KnownCluster {
        id: id.to_owned(),
        changed_ms,
        fences_untagged: changed_ms.is_some(),
        ..KnownCluster::default()
    });
    deploy_with_times(edge, api(&[broker]), times);
}

fn deploy_with_times(edge: &Edge, api: Json, times: SwitchTimes) {
    let shared = SharedObjects {
        switch_times: [("orders".to_owned(), times)].into(),
        ..SharedObjects::default()
    };
    edge.deploy_with(&[api], shared);
}

/// Waits until the edge has acted on a cluster ID, which it saves afterwards.
async fn until_saved(history: &Path, id: &str) {
    until(|| match fs::read_to_string(history) {
        Ok(text) if text.contains(id) => Ok(()),
        other => Err(format!("{other:?}")),
    })
    .await;
}

async fn assert_no_switch(edge: &Edge, broker: &mut Broker) {
    let mut connection = Connection::open(edge, broker).await;
    assert_eq!(connection.produce_as((3, 0), 0, 0).await.0.producer_id(), 3);
}

#[tokio::test]
async fn a_server_added_during_an_outage_is_a_switch_only_with_another_cluster_id() {
    for id in ["first", "second"] {
        let directory = tempfile::tempdir().unwrap();
        let history = directory.path().join("history");
        let (old, mut added) = (cluster("first").await, cluster(id).await);
        let edge = start(api(&[&old]), Some(&history));
        until_saved(&history, "first").await;
        let both = with_servers(&format!("{},{}", old.address, added.address));
        old.stop().await;
        // This connection's failure makes the edge notice the outage.
        let mut client = FrameStream::connect(edge.port_of("orders")).await;
        client.send(&crate::produce(9, 1, 0, 0)).await;
        assert_eq!(client.receive().await, None);

        edge.deploy(&[both]);
        if id == "first" {
            assert_no_switch(&edge, &mut added).await;
        } else {
            assert_fetch_waits(&edge).await;
        }
    }
}

#[tokio::test]
async fn a_restarted_edge_notices_another_cluster_and_remembers_the_switch() {
    let directory = tempfile::tempdir().unwrap();
    let history = directory.path().join("history");
    fs::write(&history, "damaged").unwrap();
    for id in ["first", "first", "second", "second"] {
        let mut broker = cluster(id).await;
        let edge = start(api(&[&broker]), Some(&history));
        if id == "first" {
            assert_no_switch(&edge, &mut broker).await;
        } else {
            assert_fetch_waits(&edge).await;
        }
        until_saved(&history, id).await;
        tokio::task::spawn_blocking(move || edge.edge.drain())
            .await
            .unwrap();
    }
}

#[tokio::test]
async fn a_new_edge_fences_commits_if_an_expression_may_have_had_other_servers() {
    let (directory, mut broker) = (tempfile::tempdir().unwrap(), Broker::start().await);
    let mut api = with_servers("{#api.properties['servers']}");
    api["properties"] = json!([{"key": "servers", "value": broker.address.to_string()}]);
    let edge = start(api, Some(&directory.path().join("history")));
    assert_commit_is_fenced(&edge, &mut broker).await;
}

fn batch(producer_id: i64) -> Value {
    let batch = NewBatch {
        producer_id,
        producer_epoch: 0,
        sequence: 0,
        timestamp_ms: 0,
        compression: Compression::None,
        records: vec![Record::default()],
    };
    Value::Bytes(batch.encode().unwrap())
}

/// Fills any request of [`TRANSACTIONAL`].
fn fill(body: &mut Struct, id: i64) {
    for prefix in ["", "V3AndBelow"] {
        body.set(
            &format!("{prefix}TransactionalId"),
            "payments".to_owned().into(),
        );
        body.set(&format!("{prefix}ProducerId"), Value::Int(id));
    }
    body.set("Committed", Value::Bool(true));
    if body.get("Acks").is_some() {
        body.set("Acks", Value::Int(-1));
        set(body, RECORDS, batch(id));
    } else if body.get("Topics").is_some() {
        set(
            body,
            ["Topics", "Partitions", "CommittedOffset"],
            Value::Int(1),
        );
    } else if body.get("V3AndBelowTopics").is_some() {
        set_element(body, "V3AndBelowTopics", |topic| {
            topic.set("Name", "orders".to_owned().into());
            topic.set("Partitions", Value::Packed(vec![0_u8; 4].into()));
        });
    }
}

/// Returns the ID that a producer sees if the broker has given it the ID 3.
async fn issued_id(connection: &mut Connection, kind: (ApiKey, i16), id: i64) -> i64 {
    let respond = |body: &mut Struct| body.set("ProducerId", Value::Int(3));
    let (_, body) = connection
        .exchange(kind, |body| fill(body, id), respond)
        .await;
    body.int("ProducerId").unwrap()
}

async fn errors(client: &mut FrameStream, (key, version): (ApiKey, i16)) -> Vec<i16> {
    let (frame, mut codes) = (client.receive().await.unwrap(), Vec::new());
    peek_errors(&frame, key, version, &mut |code| codes.push(code)).unwrap();
    codes
}

async fn assert_request_is_fenced(
    connection: &mut Connection,
    (key, version): (ApiKey, i16),
    id: i64,
) {
    let request = request_frame(key, version, 1, |body| fill(body, id));
    let (frame, mut codes) = (connection.rejection(&request).await.unwrap(), Vec::new());
    peek_errors(&frame, key, version, &mut |code| codes.push(code)).unwrap();
    assert_eq!(codes, [INVALID_PRODUCER_EPOCH], "{key}");
}

async fn assert_fenced(edge: &Edge, broker: &mut Broker, id: i64) {
    let mut connection = Connection::open(edge, broker).await;
    for kind in TRANSACTIONAL {
        assert_request_is_fenced(&mut connection, kind, id).await;
    }
}

#[tokio::test]
async fn a_transactional_producer_can_use_any_edge_but_only_its_own_cluster() {
    let (mut own, mut other) = (cluster("first").await, cluster("second").await);
    let issuing = start(api(&[&own, &other]), None);
    let mut connection = Connection::open(&issuing, &mut own).await;
    let id = issued_id(&mut connection, INIT, -1).await;
    assert_eq!(issued_id(&mut connection, END, id).await, id);

    // This edge knows of no other cluster.
    let directory = tempfile::tempdir().unwrap();
    let history = directory.path().join("history");
    let edge = start(api(&[&own]), Some(&history));
    until_saved(&history, "first").await;
    let mut connection = Connection::open(&edge, &mut own).await;
    for kind in TRANSACTIONAL {
        let (sent, _) = connection
            .exchange(kind, |body| fill(body, id), |_| {})
            .await;
        match sent.int("ProducerId").or(sent.int("V3AndBelowProducerId")) {
            Some(id) => assert_eq!(id, 3),
            None => assert_eq!(get(&sent, RECORDS), batch(3)),
        }
    }
    let elsewhere = start(api(&[&other, &own]), None);
    assert_fenced(&elsewhere, &mut other, id).await;
}

#[tokio::test]
async fn a_producer_without_a_tag_is_fenced_only_by_another_cluster_id() {
    let directory = tempfile::tempdir().unwrap();
    let history = directory.path().join("history");
    let (old, mut same, mut other) = (
        cluster("first").await,
        cluster("first").await,
        cluster("second").await,
    );
    let edge = start(api(&[&old]), Some(&history));
    until_saved(&history, "first").await;
    deploy_with_announced_switch(&edge, api(&[&same]));
    let mut connection = Connection::open(&edge, &mut same).await;
    assert_ne!(issued_id(&mut connection, END, 3).await, 3);

    deploy_with_announced_switch(&edge, api(&[&other]));
    until_saved(&history, "second").await;
    assert_fenced(&edge, &mut other, 3).await;
}

#[tokio::test]
async fn after_an_unannounced_switch_a_producer_cannot_write_as_its_successor() {
    let directory = tempfile::tempdir().unwrap();
    let history = directory.path().join("history");
    let (mut old, mut new) = (cluster("first").await, cluster("second").await);
    let edge = start(api(&[&old]), Some(&history));
    until_saved(&history, "first").await;
    let mut connection = Connection::open(&edge, &mut old).await;
    let predecessor = issued_id(&mut connection, INIT, -1).await;

    edge.deploy(&[api(&[&new])]);
    until_saved(&history, "second").await;
    let mut connection = Connection::open(&edge, &mut new).await;
    let successor = issued_id(&mut connection, INIT, -1).await;
    for id in [predecessor, 3] {
        assert_fenced(&edge, &mut new, id).await;
    }
    assert_eq!(issued_id(&mut connection, END, successor).await, successor);
}

#[tokio::test]
async fn a_new_edge_follows_a_switch_that_only_the_reports_of_others_show() {
    for (known, changed_ms) in [("first", None), ("second", Some(now_ms()))] {
        let (directory, mut broker) = (tempfile::tempdir().unwrap(), cluster("second").await);
        let history = directory.path().join("history");
        let edge = start_with(&[], Some(&history));
        deploy_with_known(&edge, &broker, known, changed_ms);
        until_saved(&history, "second").await;
        assert_fenced(&edge, &mut broker, 3).await;
        assert_fetch_waits(&edge).await;
        // It reports only a switch that the control plane lacks.
        let report = edge
            .live
            .load()
            .api("orders")
            .unwrap()
            .active_cluster(&edge.live);
        assert_eq!(report.changed_ms.is_some(), changed_ms.is_none());
    }
}

#[tokio::test]
async fn a_new_edge_fences_an_untagged_commit_if_reports_show_another_cluster() {
    for (region, id, is_fenced) in [
        ("", "first", true),
        ("", "second", false),
        ("elsewhere", "first", true),
        ("elsewhere", "second", false),
    ] {
        let (directory, mut broker) = (tempfile::tempdir().unwrap(), cluster("second").await);
        let history = directory.path().join("history");
        let edge = start_with(&[], Some(&history));
        let mut times = SwitchTimes::default();
        times.clusters.add(&KnownCluster {
            region: region.to_owned(),
            id: id.to_owned(),
            ..KnownCluster::default()
        });
        deploy_with_times(&edge, api(&[&broker]), times);
        until_saved(&history, "second").await;
        let mut connection = Connection::open(&edge, &mut broker).await;
        if is_fenced {
            assert_request_is_fenced(&mut connection, END, 3).await;
        } else {
            issued_id(&mut connection, END, 3).await;
        }
    }
}

#[tokio::test]
async fn every_edge_of_a_new_region_takes_its_cluster_for_a_switch() {
    let mut times = SwitchTimes::default();
    times.clusters.add(&KnownCluster {
        region: "failed".to_owned(),
        id: "first".to_owned(),
        ..KnownCluster::default()
    });
    // Each edge starts after the report of the previous one, and has no tenant itself.
    for reported_tenant in ["other", "", ""] {
        let (directory, mut broker) = (tempfile::tempdir().unwrap(), cluster("second").await);
        let history = directory.path().join("history");
        let edge = start_with(&[], Some(&history));
        deploy_with_times(&edge, api(&[&broker]), times.clone());
        until_saved(&history, "second").await;
        assert_fenced(&edge, &mut broker, 3).await;
        assert_fetch_waits(&edge).await;

        let routes = edge.live.load();
        let report = routes.api("orders").unwrap().active_cluster(&edge.live);
        times.clusters.add(&KnownCluster {
            tenant: reported_tenant.to_owned(),
            id: "second".to_owned(),
            changed_ms: report.changed_ms,
            fences_untagged: report.changed_ms.is_some(),
            ..KnownCluster::default()
        });
    }
}

#[tokio::test]
async fn a_member_cannot_commit_in_another_cluster_at_the_same_address() {
    let directory = tempfile::tempdir().unwrap();
    let [before, after] = ["before", "after"].map(|name| directory.path().join(name));
    let mut broker = cluster("second").await;
    let edge = start_with(&[], Some(&before));
    deploy_with_known(&edge, &broker, "first", None);
    until_saved(&before, "second").await;
    let mut connection = Connection::open(&edge, &mut broker).await;
    let respond = |body: &mut Struct| body.set("MemberEpoch", Value::Int(1));
    let (_, joined) = connection
        .exchange(CONSUMER, |body| members::fill(body, 0), respond)
        .await;
    let epoch = joined.int("MemberEpoch").unwrap();
    let commit = request_frame(COMMIT.0, COMMIT.1, 1, |body| members::fill(body, epoch));

    // The edge has not noticed the return yet.
    let mut connection = Connection::open(&edge, &mut broker).await;
    connection.cluster_id = "first";
    connection.rejection(&commit).await;

    broker.about.lock().unwrap().cluster_id = "first";
    let other = start(api(&[&broker]), Some(&after));
    until_saved(&after, "first").await;
    let mut connection = Connection::open(&other, &mut broker).await;
    let frame = connection.rejection(&commit).await.unwrap();
    let body = response_body(&frame, COMMIT.0, COMMIT.1).unwrap();
    assert_eq!(error_code(&body), UNKNOWN_MEMBER_ID);
}

#[tokio::test]
async fn an_edge_that_knows_its_cluster_ignores_the_reports_of_others() {
    let (directory, mut broker) = (tempfile::tempdir().unwrap(), cluster("first").await);
    let history = directory.path().join("history");
    let edge = start_with(&[], Some(&history));
    deploy_with_known(&edge, &broker, "first", None);
    until_saved(&history, "first").await;
    for known in ["first", "second"] {
        deploy_with_known(&edge, &broker, known, Some(now_ms()));
        assert_no_switch(&edge, &mut broker).await;
    }
}

#[tokio::test]
async fn transactions_work_with_large_producer_ids_and_without_a_cluster_id() {
    for cluster_id in ["first", ""] {
        let mut broker = cluster(cluster_id).await;
        let edge = start(api(&[&broker]), None);
        let mut connection = Connection::open(&edge, &mut broker).await;
        for id in [3, 1 << 50, 0x2345_6789_abcd_ef01, i64::MAX] {
            let respond = |body: &mut Struct| body.set("ProducerId", Value::Int(id));
            let (_, body) = connection
                .exchange(INIT, |body| fill(body, -1), respond)
                .await;
            let seen = body.int("ProducerId").unwrap();
            let (sent, _) = connection
                .exchange(END, |body| fill(body, seen), |_| {})
                .await;
            assert_eq!(sent.int("ProducerId"), Some(id));
        }
    }
}

#[tokio::test]
async fn a_commit_cannot_reach_another_cluster_before_the_edge_has_noticed_it() {
    let mut broker = cluster("first").await;
    let edge = start(api(&[&broker]), None);
    let mut before = Connection::open(&edge, &mut broker).await;
    let id = issued_id(&mut before, INIT, -1).await;

    let mut after = Connection::open(&edge, &mut broker).await;
    after.cluster_id = "second";
    let commit = request_frame(END.0, END.1, 1, |body| fill(body, id));
    after.rejection(&commit).await;
}

#[tokio::test]
async fn a_producer_that_has_begun_without_an_edge_gets_a_tag_with_its_commit() {
    let mut broker = cluster("first").await;
    let edge = start(api(&[&broker]), None);
    let mut connection = Connection::open(&edge, &mut broker).await;
    assert_ne!(issued_id(&mut connection, END, 3).await, 3);
}

#[tokio::test]
async fn the_idempotent_producers_of_a_plain_api_keep_their_ids() {
    let mut broker = cluster("first").await;
    let edge = start(api(&[&broker]), None);
    let mut connection = Connection::open(&edge, &mut broker).await;
    let ask = |body: &mut Struct| body.set("TransactionalId", Value::Null);
    let (_, body) = connection.exchange(INIT, ask, |_| {}).await;
    assert!(body.int("ProducerId") < Some(1 << 62));
}

#[tokio::test]
async fn removing_a_server_of_the_same_cluster_neither_pauses_nor_fences() {
    let directory = tempfile::tempdir().unwrap();
    let history = directory.path().join("history");
    let (mut kept, removed) = (cluster("first").await, cluster("first").await);
    let both = with_servers(&format!("{},{}", kept.address, removed.address));
    let edge = start(both, Some(&history));
    until_saved(&history, "first").await;
    deploy_with_announced_switch(&edge, api(&[&kept]));
    let mut connection = Connection::open(&edge, &mut kept).await;
    // Both return only if the broker gets the request.
    let fetch =
        |body: &mut Struct| set(body, ["Topics", "Partitions", "FetchOffset"], Value::Int(1));
    connection
        .exchange((ApiKey::FETCH, 12), fetch, |_| {})
        .await;
    issued_id(&mut connection, END, 3).await;
}

#[tokio::test]
async fn an_edge_that_cannot_save_its_history_serves() {
    let (directory, mut broker) = (tempfile::tempdir().unwrap(), cluster("first").await);
    let history = directory.path().join("missing/history");
    let edge = start(api(&[&broker]), Some(&history));
    assert_no_switch(&edge, &mut broker).await;
}

#[tokio::test]
async fn a_share_consumer_is_told_that_its_topic_id_is_unknown() {
    let (edge, mut broker) = switched(Duration::ZERO).await;
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    let fetch = request_frame(ApiKey::SHARE_FETCH, 1, 1, |body| {
        set_element(body, "Topics", |topic| {
            topic.set("TopicId", Value::Uuid([1; 16]));
            set_element(topic, "Partitions", |_| {});
        });
    });
    client.send(&fetch).await;
    let mut upstream = broker.accept().await;
    upstream.receive().await.unwrap();
    let no_topics = metadata(12, broker.address);
    upstream
        .send_frame(response(ApiKey::METADATA, 12, 0, &no_topics))
        .await;
    assert_eq!(
        errors(&mut client, (ApiKey::SHARE_FETCH, 1)).await,
        [UNKNOWN_TOPIC_ID]
    );
}
