//! Kafka's console tools, and their effects on the cluster.

use serde_json::json;
use tidegate_testkit::{
    TEST_TIMEOUT, eventually,
    kafka::{Kafka, Listener, NativeApi},
};

use super::gateway::Gateway;

const TOPICS: &str = "org.apache.kafka.tools.TopicCommand";
const PRODUCER: &str = "org.apache.kafka.tools.VerifiableProducer";
const CONSUMER: &str = "org.apache.kafka.tools.consumer.ConsoleConsumer";
const GROUPS: &str = "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand";
const CONFIGS: &str = "org.apache.kafka.tools.ConfigCommand";
const OFFSETS: &str = "org.apache.kafka.tools.GetOffsetShell";

/// Returns a tool's output lines, without column padding and random IDs.
fn lines(text: &str) -> Vec<String> {
    let lines = text.lines().map(|line| {
        let words: Vec<&str> = line.split_whitespace().collect();
        match words.iter().position(|word| *word == "TopicId:") {
            Some(id) => [&words[..id], &words[id + 2..]].concat().join(" "),
            None => words.join(" "),
        }
    });
    lines.filter(|line| !line.is_empty()).collect()
}

/// Creates, writes, reads and describes a topic. Returns the tools' output.
fn work(kafka: &Kafka, servers: &str) -> anyhow::Result<Vec<String>> {
    let run = |class, arguments: &str| {
        let arguments: Vec<&str> = arguments.split(' ').collect();
        kafka.tool_on(servers, class, &arguments)
    };
    run(
        TOPICS,
        "--create --topic lines --partitions 1 --config retention.ms=3600000",
    )?;
    run(PRODUCER, "--topic lines --max-messages 20")?;
    let output_text = [
        run(
            CONSUMER,
            "--topic lines --group readers --from-beginning --max-messages 20 --timeout-ms 60000",
        )?,
        run(TOPICS, "--describe --topic lines")?,
        run(GROUPS, "--describe --group readers")?,
    ];
    Ok(lines(&output_text.concat()))
}

#[test]
#[ignore = "brokers and their clients take a minute: make peers"]
fn console_tools_have_same_effect_apart_from_names() -> anyhow::Result<()> {
    let kafka = Kafka::start(&[1])?;
    let gateway = Gateway::start()?;
    let servers = kafka.bootstrap(Listener::Plaintext);
    gateway.deploy(&NativeApi {
        interact: vec![("kafka-tenancy", json!({"tenant": "kept"}))],
        ..NativeApi::open("orders", servers.clone())
    })?;
    let through = work(&kafka, &gateway.plain(9092).servers)?;
    assert_eq!(through, work(&kafka, &servers)?);

    let state = [
        kafka.tool(TOPICS, &["--describe"])?,
        kafka.tool(OFFSETS, &[])?,
        kafka.tool(GROUPS, &["--describe", "--all-groups"])?,
    ];
    let state = lines(&state.concat()).into_iter();
    let state = state.filter(|line| line.contains("lines"));
    let (kept, own): (Vec<_>, Vec<_>) = state.partition(|line| line.contains("kept."));
    let kept: Vec<_> = kept.iter().map(|line| line.replace("kept.", "")).collect();
    assert_eq!(kept, own);
    // The topic, its partition, the end offset and the group's committed offset.
    assert_eq!(own.len(), 4, "{own:?}");
    Ok(())
}

#[test]
#[ignore = "starts several Kafka clients: make peers"]
fn a_tenant_neither_sets_nor_reads_the_name_of_a_foreign_topic() -> anyhow::Result<()> {
    let kafka = Kafka::shared()?;
    let gateway = Gateway::start()?;
    let direct = kafka.bootstrap(Listener::Plaintext);
    gateway.deploy(&NativeApi {
        interact: vec![("kafka-tenancy", json!({"tenant": "team"}))],
        ..NativeApi::open("orders", direct.clone())
    })?;
    let tenant = gateway.plain(9092).servers;
    let run = |servers: &str, class, arguments: &str| {
        kafka.tool_on(servers, class, &arguments.split(' ').collect::<Vec<_>>())
    };
    run(&direct, TOPICS, "--create --topic team_eu.merger")?;
    let collision = run(&tenant, TOPICS, "--create --topic eu.merger").unwrap_err();
    let expected = "Topic 'eu.merger' collides with existing topic: <hidden>";
    assert!(collision.to_string().contains(expected), "{collision}");

    let setting = "errors.deadletterqueue.topic.name";
    let alter = format!("--alter --group workers --add-config {setting}=team_eu.merger");
    run(&tenant, CONFIGS, &alter)?;
    for (servers, group, topic) in [
        (&direct, "team.workers", "team.team_eu.merger"),
        (&tenant, "workers", "team_eu.merger"),
    ] {
        // The broker learns of the change from the controller.
        eventually("the new value", TEST_TIMEOUT, || {
            let described = run(servers, CONFIGS, &format!("--describe --group {group}"))?;
            Ok(described.contains(&format!("{setting}={topic} ")))
        })?;
    }
    Ok(())
}
