//! APIs with several clusters, and the clients that a switch brings from one to another.

use std::time::Duration;

use bytes::Bytes;
use serde_json::{Value as Json, json};
use tidegate_edge_core::clock::now_ms;
use tidegate_edge_kafka::KafkaLimits;
use tidegate_kafka_codec::{
    ApiKey, RequestHead, Struct, Value, error_response,
    records::{Batch, Chunk, Compression, NewBatch, Record, chunks},
    response, response_body,
};
use tidegate_model::{SharedObjects, SwitchTimes};

use crate::{
    broker::{Broker, FrameStream, metadata},
    edge::{Edge, open_api},
    members::{COMMIT, Group, UNKNOWN_MEMBER_ID, error_code, fill, set_element},
    request_frame, until,
};

const METADATA: (ApiKey, i16) = (ApiKey::METADATA, 12);
const FETCH: (ApiKey, i16) = (ApiKey::FETCH, 12);
const NOT_LEADER: i64 = 6;
const OUT_OF_ORDER: i64 = 45;
const UNKNOWN_PRODUCER: i64 = 59;

/// Each endpoint has its broker's port as its name.
pub(crate) fn api(brokers: &[&Broker]) -> Json {
    let mut api = open_api("orders", brokers[0].address);
    let endpoints = brokers.iter().map(|broker| {
        let configuration = json!({"bootstrapServers": broker.address.to_string()});
        json!({"name": broker.address.port().to_string(), "type": "native-kafka", "configuration": configuration})
    });
    api["endpointGroups"][0]["endpoints"] = endpoints.collect();
    api
}

/// Returns an edge that has just switched, and its new broker.
pub(crate) async fn switched(rejoin_period: Duration) -> (Edge, Broker) {
    let (old, new) = (Broker::start().await, Broker::start().await);
    let limits = KafkaLimits {
        rejoin_period,
        ..KafkaLimits::default()
    };
    let edge = Edge::start(&[api(&[&old, &new])], None, limits);
    edge.deploy(&[api(&[&new, &old])]);
    (edge, new)
}

/// Both ends of a connection through the edge.
pub(crate) struct Connection {
    client: FrameStream,
    upstream: FrameStream,
    /// What the broker reports on this connection.
    pub(crate) cluster_id: &'static str,
}

impl Connection {
    pub(crate) async fn open(edge: &Edge, broker: &mut Broker) -> Self {
        let mut client = FrameStream::connect(edge.port_of("orders")).await;
        client.send(&crate::produce(9, 1, 0, 0)).await;
        let mut upstream = broker.accept().await;
        upstream.receive().await.unwrap();
        let cluster_id = broker.about.lock().unwrap().cluster_id;
        Self {
            client,
            upstream,
            cluster_id,
        }
    }

    /// Returns the edge's own response to a request that must not reach the broker; `None` if it disconnects.
    pub(crate) async fn rejection(&mut self, request: &[u8]) -> Option<Bytes> {
        self.client.send(request).await;
        tokio::select! {
            frame = self.client.receive() => frame,
            Some(_) = forwarded(&mut self.upstream, self.cluster_id) => panic!("the broker has got the request"),
        }
    }

    /// Returns the request that the broker gets, and the response that the client gets.
    pub(crate) async fn exchange(
        &mut self,
        (key, version): (ApiKey, i16),
        ask: impl FnOnce(&mut Struct),
        respond: impl FnOnce(&mut Struct),
    ) -> (Struct, Struct) {
        self.client.send(&request_frame(key, version, 1, ask)).await;
        let frame = forwarded(&mut self.upstream, self.cluster_id)
            .await
            .unwrap();
        let request = RequestHead::read(&frame)
            .unwrap()
            .read_body(&frame)
            .unwrap();
        let mut body = error_response(key, version, &request, 0).unwrap();
        respond(&mut body);
        self.upstream
            .send_frame(response(key, version, 1, &body))
            .await;
        let frame = self.client.receive().await.unwrap();
        (request, response_body(&frame, key, version).unwrap())
    }

    /// Sends one record, to which the broker responds `code`. Returns the broker's sequence number and the client's code.
    async fn produce(&mut self, producer_epoch: i16, sequence: i32, code: i64) -> (i32, i64) {
        let (batch, code) = self.produce_as((3, producer_epoch), sequence, code).await;
        (batch.sequence(), code)
    }

    pub(crate) async fn produce_as(
        &mut self,
        (producer_id, producer_epoch): (i64, i16),
        sequence: i32,
        code: i64,
    ) -> (Batch, i64) {
        let batch = NewBatch {
            producer_id,
            producer_epoch,
            sequence,
            timestamp_ms: 0,
            compression: Compression::None,
            records: vec![Record::default()],
        };
        let (sent, results) = (
            ["TopicData", "PartitionData", "Records"],
            ["Responses", "PartitionResponses", "ErrorCode"],
        );
        let ask = |body: &mut Struct| {
            body.set("Acks", Value::Int(-1));
            set(body, sent, Value::Bytes(batch.encode().unwrap()));
        };
        let (request, response) = self
            .exchange((ApiKey::PRODUCE, 9), ask, |body| {
                set(body, results, code.into())
            })
            .await;
        let records = get(&request, sent);
        let Some(Ok(Chunk::Batch(batch))) = chunks(records.as_bytes().unwrap()).next() else {
            panic!("no batch");
        };
        assert!(batch.records(1024).is_ok());
        (batch, get(&response, results).as_int().unwrap())
    }
}

/// Returns the client's next request, and responds if the edge asks for the cluster ID before it.
async fn forwarded(upstream: &mut FrameStream, cluster_id: &str) -> Option<Bytes> {
    let frame = upstream.receive().await?;
    let head = RequestHead::read(&frame).unwrap();
    if head.key != ApiKey::METADATA || head.correlation != 0 {
        return Some(frame);
    }
    let mut body = metadata(head.version, upstream.0.local_addr().unwrap());
    body.set("ClusterId", cluster_id.to_owned().into());
    upstream
        .send_frame(response(head.key, head.version, 0, &body))
        .await;
    upstream.receive().await
}

/// Sets a field of the only partition of the only topic.
pub(crate) fn set(body: &mut Struct, [topics, partitions, field]: [&str; 3], value: Value) {
    set_element(body, topics, |topic| {
        for name in ["Name", "Topic"] {
            topic.set(name, "orders".to_owned().into());
        }
        set_element(topic, partitions, |partition| partition.set(field, value));
    });
}

pub(crate) fn get(body: &Struct, [topics, partitions, field]: [&str; 3]) -> Value {
    let topic = body.structs(topics).next().unwrap();
    let partition = topic.structs(partitions).next().unwrap();
    partition.get(field).unwrap().clone()
}

#[tokio::test]
async fn the_order_of_endpoints_switches_the_cluster_in_both_directions() {
    let mut brokers = [Broker::start().await, Broker::start().await];
    let edge = Edge::start(&[api(&brokers.each_ref())], None, KafkaLimits::default());
    for _ in 0..3 {
        let mut connection = Connection::open(&edge, &mut brokers[0]).await;
        let active = || {
            edge.live
                .load()
                .api("orders")
                .unwrap()
                .active_cluster(&edge.live)
        };
        assert_eq!(active().endpoint, brokers[0].address.port().to_string());
        until(|| match active().cluster_id.as_deref() {
            Some("scripted") => Ok(()),
            other => Err(format!("{other:?}")),
        })
        .await;
        brokers.reverse();
        edge.deploy(&[api(&brokers.each_ref())]);
        assert_eq!(connection.client.receive().await, None);
    }
}

#[tokio::test]
async fn a_switch_closes_a_connection_before_its_first_request() {
    let (old, new) = (Broker::start().await, Broker::start().await);
    let limits = KafkaLimits {
        authentication_timeout: Duration::from_secs(3600),
        ..KafkaLimits::default()
    };
    let edge = Edge::start(&[api(&[&old, &new])], None, limits);
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    crate::versions::advertised(&mut client, &[ApiKey::FETCH]).await;
    edge.deploy(&[api(&[&new, &old])]);
    assert_eq!(client.receive().await, None);
}

#[tokio::test]
async fn the_port_of_a_former_broker_leads_to_the_new_cluster() {
    let (mut old, mut new) = (Broker::start().await, Broker::start().await);
    new.about.lock().unwrap().brokers = vec![(3, new.address)];
    let edge = Edge::start(&[api(&[&old, &new])], None, KafkaLimits::default());
    let mut connection = Connection::open(&edge, &mut old).await;
    let (_, known) = connection
        .exchange(METADATA, |_| {}, |body| *body = metadata(12, old.address))
        .await;
    let port = known
        .structs("Brokers")
        .next()
        .unwrap()
        .int("Port")
        .unwrap();
    let mut address = edge.port_of("orders");
    address.set_port(port.try_into().unwrap());

    edge.deploy(&[api(&[&new, &old])]);
    connection.client = FrameStream::connect(address).await;
    connection.client.send(&crate::produce(9, 1, 0, 0)).await;
    connection.upstream = new.accept().await;
    // The edge first asks whether the cluster has that broker.
    connection.upstream.receive().await.unwrap();
    let brokers = crate::broker::metadata_of(12, &[(3, new.address)]);
    connection
        .upstream
        .send_frame(response(METADATA.0, 12, 0, &brokers))
        .await;
    assert_eq!(
        connection.upstream.receive().await,
        Some(crate::produce(9, 1, 0, 0))
    );

    // Once the cluster has it, the client must reach that broker.
    new.about.lock().unwrap().brokers.push((7, new.address));
    // This connection's lookup refreshes the edge's list.
    let mut other = FrameStream::connect(address).await;
    other.send(&crate::produce(9, 1, 0, 0)).await;
    assert_eq!(connection.client.receive().await, None);
}

#[tokio::test]
async fn leader_epochs_are_hidden_only_after_a_switch() {
    let (first, standby) = (Broker::start().await, Broker::start().await);
    let edge = Edge::start(&[api(&[&first, &standby])], None, KafkaLimits::default());
    for ((edge, mut broker), expected) in [((edge, first), 0), (switched(Duration::ZERO).await, -1)]
    {
        let mut connection = Connection::open(&edge, &mut broker).await;
        let field = ["Topics", "Partitions", "LeaderEpoch"];
        let respond = |body: &mut Struct| {
            *body = metadata(12, broker.address);
            set(body, field, Value::Int(0));
        };
        let (_, known) = connection.exchange(METADATA, |_| {}, respond).await;
        assert_eq!(get(&known, field), Value::Int(expected));
        let field = ["Topics", "Partitions", "CurrentLeaderEpoch"];
        for (sent, expected) in [(0, expected), (4, 4)] {
            let (fetch, _) = connection
                .exchange(FETCH, |body| set(body, field, Value::Int(sent)), |_| {})
                .await;
            assert_eq!(get(&fetch, field), Value::Int(expected));
        }
    }
}

#[tokio::test]
async fn nothing_is_fetched_while_members_rejoin() {
    let (edge, _broker) = switched(Duration::MAX).await;
    assert_fetch_waits(&edge).await;
}

pub(crate) async fn assert_fetch_waits(edge: &Edge) {
    let ask = |body: &mut Struct| {
        set(
            body,
            ["Topics", "Partitions", "FetchOffset"],
            Value::Int(30),
        )
    };
    let fetch = request_frame(FETCH.0, FETCH.1, 1, ask);
    let mut frame = None;
    // The edge closes the connections that it has accepted before it saw another cluster ID.
    for _ in 0..2 {
        let mut client = FrameStream::connect(edge.port_of("orders")).await;
        client.send(&fetch).await;
        frame = client.receive().await.or(frame);
    }
    let body = response_body(&frame.unwrap(), FETCH.0, FETCH.1).unwrap();
    assert_eq!(body.int("ErrorCode"), Some(0));
    assert_eq!(
        get(&body, ["Responses", "Partitions", "ErrorCode"]),
        Value::Int(NOT_LEADER)
    );
}

#[tokio::test]
async fn a_member_of_the_former_cluster_cannot_commit_without_its_generation() {
    let (edge, mut broker) = switched(Duration::ZERO).await;
    assert_commit_is_fenced(&edge, &mut broker).await;
}

#[tokio::test]
async fn an_edge_that_starts_after_the_only_endpoint_is_replaced_fences_commits() {
    let mut broker = Broker::start().await;
    let mut replaced = api(&[&broker]);
    replaced["deploymentNumber"] = json!(2);
    let limits = KafkaLimits {
        stale_metadata_period: Duration::MAX,
        ..KafkaLimits::default()
    };
    let edge = Edge::start(&[replaced], None, limits);
    assert_commit_is_fenced(&edge, &mut broker).await;
}

pub(crate) async fn assert_commit_is_fenced(edge: &Edge, broker: &mut Broker) {
    let member = async {
        let mut client = FrameStream::connect(edge.port_of("orders")).await;
        let mut code = 0;
        // The coordinator judges the first, and would accept the second for an empty group.
        for generation in [1, -1] {
            let commit = request_frame(COMMIT.0, COMMIT.1, 1, |body| {
                fill(body, generation);
                body.set("MemberId", format!("test-{}", "0".repeat(36)).into());
            });
            client.send(&commit).await;
            code = error_code(
                &response_body(&client.receive().await.unwrap(), COMMIT.0, COMMIT.1).unwrap(),
            );
        }
        code
    };
    let mut group = Group::default();
    let (code, ()) = tokio::join!(member, group.serve(broker));
    assert_eq!((code, group.epoch), (UNKNOWN_MEMBER_ID, Some(1)));
}

#[tokio::test]
async fn only_producers_that_can_switch_get_ids_of_the_edge() {
    let (mut broker, standby) = (Broker::start().await, Broker::start().await);
    let (one, two) = (api(&[&broker]), api(&[&broker, &standby]));
    let transactional = Value::from("payments".to_owned());
    for (api, id, is_replaced) in [
        (&one, Value::Null, false),
        (&one, transactional.clone(), false),
        (&two, transactional, false),
        (&two, Value::Null, true),
    ] {
        let edge = Edge::start(std::slice::from_ref(api), None, KafkaLimits::default());
        let mut connection = Connection::open(&edge, &mut broker).await;
        let ask = |body: &mut Struct| body.set("TransactionalId", id);
        let respond = |body: &mut Struct| body.set("ProducerId", Value::Int(3));
        let (_, body) = connection
            .exchange((ApiKey::INIT_PRODUCER_ID, 4), ask, respond)
            .await;
        assert_eq!(body.int("ProducerId") >= Some(1 << 62), is_replaced);
    }
}

#[tokio::test]
async fn a_producer_whose_sequence_has_a_gap_is_led_to_a_new_epoch() {
    let (edge, mut broker) = switched(Duration::ZERO).await;
    let mut producer = Connection::open(&edge, &mut broker).await;
    for number in 40..45 {
        assert_eq!(
            producer.produce(0, number, OUT_OF_ORDER).await,
            (number, NOT_LEADER)
        );
        let later = producer.produce(0, number + 1, OUT_OF_ORDER).await;
        assert_eq!(
            later,
            (number + 1, OUT_OF_ORDER),
            "no batch overtakes the oldest"
        );
        assert_eq!(producer.produce(0, number, 0).await, (-1, 0));
    }
    assert_eq!(
        producer.produce(0, 45, OUT_OF_ORDER).await,
        (45, UNKNOWN_PRODUCER)
    );
    assert_eq!(producer.produce(1, 0, 0).await, (0, 0));
    let lost = producer.produce(1, 1, OUT_OF_ORDER).await;
    assert_eq!(
        lost,
        (1, OUT_OF_ORDER),
        "a gap within one cluster is reported"
    );
}

#[tokio::test]
async fn edges_translate_the_producer_ids_of_a_former_cluster_alike() {
    const EDGE_ID: i64 = 1 << 62;
    let mut found = Vec::new();
    for _ in 0..2 {
        let (mut old, mut new) = (Broker::start().await, Broker::start().await);
        let edge = Edge::start(&[api(&[&old])], None, KafkaLimits::default());
        let mut before = Connection::open(&edge, &mut old).await;
        assert_eq!(before.produce_as((3, 0), 0, 0).await.0.producer_id(), 3);
        edge.deploy(&[api(&[&new])]);
        let mut after = Connection::open(&edge, &mut new).await;
        for id in [3, 4, EDGE_ID] {
            let (batch, _) = after.produce_as((id, 2), 7, 0).await;
            assert_eq!((batch.producer_epoch(), batch.sequence()), (2, 7));
            found.push(batch.producer_id());
        }
    }
    assert!(found.iter().all(|id| *id >= EDGE_ID));
    assert_ne!(found[0], found[1]);
    assert_eq!(found[2], EDGE_ID);
    assert_eq!(found[..3], found[3..]);
}

#[tokio::test]
async fn an_edge_that_has_not_seen_a_switch_learns_of_it_from_its_view() {
    for (tenant, age_ms, is_translated, is_recent) in [
        // The pause would be over if it counted from the switch.
        ("", 660_000, true, true),
        ("", 3_600_000, true, false),
        ("other", 0, false, false),
    ] {
        let mut broker = Broker::start().await;
        let limits = KafkaLimits {
            rejoin_period: Duration::from_secs(600),
            ..KafkaLimits::default()
        };
        let edge = Edge::start(&[], None, limits);
        let times = SwitchTimes::default().after(
            [tenant].into_iter(),
            |tenant| tenant.is_some(),
            now_ms() - age_ms,
        );
        let shared = SharedObjects {
            switch_times: [("orders".to_owned(), times)].into(),
            ..SharedObjects::default()
        };
        edge.deploy_with(&[api(&[&broker])], shared);

        let mut connection = Connection::open(&edge, &mut broker).await;
        let (batch, _) = connection.produce_as((3, 0), 0, 0).await;
        assert_eq!(batch.producer_id() != 3, is_translated);
        let field = ["Topics", "Partitions", "LeaderEpoch"];
        let respond = |body: &mut Struct| {
            *body = metadata(12, broker.address);
            set(body, field, Value::Int(0));
        };
        let (_, known) = connection.exchange(METADATA, |_| {}, respond).await;
        assert_eq!(get(&known, field) == Value::Int(-1), is_recent);
        if is_recent {
            assert_fetch_waits(&edge).await;
        }
    }
}

#[tokio::test]
async fn bootstrap_servers_of_two_clusters_are_a_fault() {
    let (one, other) = (Broker::start().await, Broker::start().await);
    other.about.lock().unwrap().cluster_id = "other";
    let mut mixed = api(&[&one]);
    mixed["endpointGroups"][0]["endpoints"][0]["configuration"]["bootstrapServers"] =
        json!(format!("{},{}", one.address, other.address));
    let edge = Edge::start(&[mixed], None, KafkaLimits::default());
    let expected = format!("other at {}, scripted at {}", other.address, one.address);
    until(|| {
        let fault = format!(
            "{:?}",
            edge.live.load().api("orders").unwrap().cluster_fault()
        );
        if fault.contains(&expected) {
            Ok(())
        } else {
            Err(fault)
        }
    })
    .await;
}

#[tokio::test]
async fn a_consumer_does_not_wait_for_a_former_cluster_that_hangs() {
    let (mut old, new) = (Broker::start().await, Broker::start().await);
    let hour = Duration::from_secs(3600);
    let limits = KafkaLimits {
        close_grace_period: hour,
        response_timeout: hour,
        ..KafkaLimits::default()
    };
    let edge = Edge::start(&[api(&[&old])], None, limits);
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client
        .send(&request_frame(METADATA.0, METADATA.1, 1, |_| {}))
        .await;
    let mut upstream = old.accept().await;
    upstream.receive().await.unwrap();
    edge.deploy(&[api(&[&new])]);
    assert_eq!(client.receive().await, None);
}

#[tokio::test]
async fn replacing_the_bootstrap_servers_in_two_steps_is_a_switch() {
    let (mut old, new) = (Broker::start().await, Broker::start().await);
    new.about.lock().unwrap().cluster_id = "other";
    let limits = KafkaLimits {
        rejoin_period: Duration::MAX,
        ..KafkaLimits::default()
    };
    let mut mixed = api(&[&old]);
    let edge = Edge::start(std::slice::from_ref(&mixed), None, limits);
    mixed["endpointGroups"][0]["endpoints"][0]["configuration"]["bootstrapServers"] =
        json!(format!("{},{}", new.address, old.address));
    edge.deploy(&[mixed]);
    let mut connection = Connection::open(&edge, &mut old).await;
    let (batch, _) = connection.produce_as((3, 0), 0, 0).await;
    assert_eq!(batch.producer_id(), 3, "there was no switch yet");

    edge.deploy(&[api(&[&new])]);
    assert_eq!(connection.client.receive().await, None);
    assert_fetch_waits(&edge).await;
}
