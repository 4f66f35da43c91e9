//! What the QoS levels promise on Kafka, while clients, edges and brokers fail.

use std::{collections::BTreeSet, thread};

use nix::sys::signal::Signal;
use serde_json::json;
use tidegate_testkit::{
    System, TEST_TIMEOUT, eventually, http, kafka::Kafka, sse::EventStream, wait_for,
};

use super::{
    fixture::{CLIENT, Edge, contents, numbers},
    kafka::{Cluster, attribute, kafka_api},
};
use crate::{
    definitions::TIDEGATE,
    secrets::fixture::{deploy, step},
};

#[test]
#[ignore = "brokers and their clients take a minute: make peers"]
fn one_group_is_shared_with_the_java_client_and_librdkafka() -> anyhow::Result<()> {
    let (kafka, edge) = (Kafka::shared()?, Edge::start(&[])?);
    // The first member leads the group, and assigns the partitions.
    for (group, edge_leads) in [("led-by-edge", true), ("led-by-other", false)] {
        let cluster = Cluster::shared(group, 3)?;
        let api = kafka_api(group, &cluster).steps("request", &[attribute("groupId", group)]);
        deploy(&edge.system, &api.0)?;
        let join = || edge.subscribe(&format!("/{group}"), "me");
        let early = edge_leads.then(join).transpose()?;
        if edge_leads {
            cluster.run(&format!("members {group} 1"))?;
        }
        let shares = thread::scope(|scope| {
            let arguments = [
                "--topic",
                group,
                "--group",
                group,
                "--from-beginning",
                "--max-messages",
                "10",
                "--timeout-ms",
                "120000",
            ];
            let java = scope.spawn(move || {
                kafka.tool(
                    "org.apache.kafka.tools.consumer.ConsoleConsumer",
                    &arguments,
                )
            });
            let librdkafka = scope.spawn(|| cluster.consume(group, 10));
            cluster.run(&format!("members {group} {}", 2 + u8::from(edge_leads)))?;
            let mut stream = early.map_or_else(join, Ok)?;
            cluster.run(&format!("members {group} 3"))?;
            cluster.run("produce 0 30 3")?;
            anyhow::Ok([
                stream.messages(10)?,
                java.join()
                    .unwrap()?
                    .lines()
                    .filter(|line| line.parse::<u32>().is_ok())
                    .map(str::to_owned)
                    .collect(),
                librdkafka
                    .join()
                    .unwrap()?
                    .into_iter()
                    .map(|(_, value, _)| value)
                    .collect(),
            ])
        })?;
        assert_eq!(
            BTreeSet::from_iter(shares.concat()),
            BTreeSet::from_iter(numbers(0..30)),
            "{shares:?}"
        );
    }
    Ok(())
}

#[test]
fn nothing_is_committed_beyond_an_unacknowledged_message() -> anyhow::Result<()> {
    let cluster = Cluster::shared("prefix", 1)?;
    cluster.run("produce 0 6 1")?;
    let filter = step(
        "message-filtering",
        &json!({"filter": "{#message.content != '2'}", "ackFilteredMessage": false}),
    );
    let api = |name| kafka_api(name, &cluster).shared("/consumer/groupScope", "client");
    let filtered = api("filtered")
        .qos("at-least-once")
        .steps("subscribe", &[filter]);
    let edge = Edge::start(&[filtered, api("all"), api("live").qos("none")])?;
    assert_eq!(
        contents(&edge.page("/filtered?limit=5", "prefix")?),
        ["0", "1", "3", "4", "5"]
    );
    assert_eq!(contents(&edge.page("/all?limit=2", "prefix")?), ["2", "3"]);
    assert_eq!(contents(&edge.page("/all?limit=2", "prefix")?), ["4", "5"]);

    let mut live = edge.subscribe("/live", "prefix")?;
    edge.publish("/live", "new")?;
    assert_eq!(live.messages(1)?, ["new"]);
    Ok(())
}

#[test]
fn killed_edges_lose_nothing_at_least_once_and_repeat_nothing_at_most_once() -> anyhow::Result<()> {
    const ROUNDS: usize = 2;
    const BATCH: usize = 200;
    let cluster = Cluster::shared("killed", 1)?;
    let levels = ["at-least-once", "at-most-once"];
    // The delay keeps messages in flight when the edge is killed.
    let delay = [step(
        "latency",
        &json!({"time": 10, "timeUnit": "MILLISECONDS"}),
    )];
    let system = System::start_with(
        &TIDEGATE,
        &["--no-sample"],
        &[("TIDEGATE_STABLE_AFTER", "100ms")],
    )?;
    let edge = Edge::of(
        system,
        &levels.map(|qos| kafka_api(qos, &cluster).qos(qos).steps("subscribe", &delay)),
    )?;
    // An edge would take the kills for crashes that a new configuration has caused.
    eventually("the configuration to be stable", TEST_TIMEOUT, || {
        let node = http::get(edge.system.address("edges", 0, "technical")?, "/_node")?.json()?;
        Ok(node["stableRevision"].is_number()
            && node["stableRevision"] == node["active"]["revision"])
    })?;
    let mut received = [Vec::new(), Vec::new()];
    for round in 0..ROUNDS {
        let open = |qos| {
            wait_for("the edge", TEST_TIMEOUT, || {
                edge.subscribe(&format!("/{qos}"), qos).map(Some)
            })
        };
        let mut streams = [open(levels[0])?, open(levels[1])?];
        let (first, end) = (round * BATCH, (round + 1) * BATCH);
        cluster.run(&format!("produce {first} {end} 1"))?;
        let awaited = if round + 1 == ROUNDS {
            end - 1
        } else {
            first + BATCH / 4
        };
        for (stream, received) in streams.iter_mut().zip(&mut received) {
            while received.last() < Some(&awaited) {
                received.push(stream.event()?.data.parse::<usize>()?);
            }
        }
        let stopped = edge.system.kill("edge-1")?;
        for (stream, received) in streams.iter_mut().zip(&mut received) {
            received.extend(std::iter::from_fn(|| {
                stream.event().ok()?.data.parse::<usize>().ok()
            }));
        }
        edge.system.restart(&stopped)?;
    }
    let [at_least, at_most] = received;
    assert_eq!(BTreeSet::from_iter(at_least), (0..ROUNDS * BATCH).collect());
    assert!(
        at_most.is_sorted_by(|earlier, later| earlier < later),
        "{at_most:?}"
    );
    Ok(())
}

#[test]
#[ignore = "brokers and their clients take a minute: make peers"]
fn a_broker_restart_loses_nothing() -> anyhow::Result<()> {
    let mut kafka = Kafka::start(&[1])?;
    let cluster = Cluster::of(&kafka, "restarted", 2)?;
    let edge = Edge::start(&[kafka_api("news", &cluster).qos("at-least-once")])?;
    let publish = |number: String| {
        eventually("the broker", TEST_TIMEOUT, || {
            edge.publish("/news", &number).map(|()| true)
        })
    };
    let mut stream = edge.subscribe("/news", "me")?;
    numbers(0..20).into_iter().try_for_each(publish)?;
    kafka.stop(1, Signal::SIGKILL)?;
    kafka.resume(1)?;
    numbers(20..40).into_iter().try_for_each(publish)?;

    let (mut missing, mut last_id) = (BTreeSet::from_iter(numbers(0..40)), String::new());
    while !missing.is_empty() {
        let event = stream.event()?;
        if event.kind == "message" {
            missing.remove(&event.data);
            last_id = event.id;
        } else {
            // As a browser does, if the restart has taken longer than the edge waits.
            stream = EventStream::open(
                edge.address,
                "/news",
                &[(CLIENT, "me"), ("Last-Event-ID", &last_id)],
            )?;
        }
    }
    Ok(())
}

#[test]
fn a_client_that_does_not_read_holds_back_only_itself() -> anyhow::Result<()> {
    const COUNT: usize = 2000;
    let cluster = Cluster::shared("slow", 1)?;
    cluster.run(&format!("produce 0 {COUNT} 1 none 16384"))?;
    let edge = Edge::start(&[kafka_api("slow", &cluster), kafka_api("fast", &cluster)])?;
    let mut slow = edge.subscribe("/slow", "slow")?;
    assert_eq!(slow.event()?.data.trim(), "0");
    assert_eq!(
        edge.subscribe("/fast", "fast")?.messages(COUNT)?.len(),
        COUNT
    );
    // What the socket buffers hold, of 32 MB.
    let taken = wait_for("a message to be counted", TEST_TIMEOUT, || {
        let count = edge.metric("tidegate_edge_messages_total", &["slow"])?;
        Ok((count > 0).then_some(count))
    })?;
    assert!(taken < COUNT as u64 / 2, "{taken}");
    Ok(())
}

#[test]
fn a_cursor_holds_while_a_broken_connection_still_has_the_partition() -> anyhow::Result<()> {
    let cluster = Cluster::shared("broken", 1)?;
    cluster.run("produce 0 3 1")?;
    let edge = Edge::start(&[kafka_api("news", &cluster).qos("at-least-once")])?;
    // Member IDs are random, and decide which of the two gets the partition.
    for attempt in 0..30 {
        let identifier = &*format!("broken-{attempt}");
        let mut broken = edge.subscribe("/news", identifier)?;
        let last_seen = broken.event()?.id;
        broken.messages(2)?;
        let mut resumed = EventStream::open(
            edge.address,
            "/news",
            &[(CLIENT, identifier), ("Last-Event-ID", &last_seen)],
        )?;
        // The first position comes once it has joined. Without the partition it comes in a heartbeat.
        let first = wait_for("a position", TEST_TIMEOUT, || {
            Ok(resumed.block()?.filter(|event| !event.id.is_empty()))
        })?;
        if first.kind.is_empty() {
            drop(broken);
            assert_eq!(resumed.messages(2)?, ["1", "2"]);
            return Ok(());
        }
    }
    anyhow::bail!("the broken connection never kept the partition")
}
