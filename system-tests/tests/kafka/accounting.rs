//! The records and requests of a real client in statistics, the log and the gates of a rollout.

use std::fs;

use anyhow::{bail, ensure};
use serde_json::json;
use tidegate_testkit::{
    TEST_TIMEOUT,
    kafka::{Kafka, Listener, NativeApi},
    wait_for,
};

use super::gateway::Gateway;

const SCRIPTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/kafka/clients");

fn write_and_read(gateway: &Gateway, values: &[&str], read: usize) -> anyhow::Result<()> {
    run(gateway, "accounting.py", values, read)
}

fn run(gateway: &Gateway, script: &str, values: &[&str], read: usize) -> anyhow::Result<()> {
    let client = gateway.plain(9092);
    let prefix = format!("accounting-{}-", std::process::id());
    let settings = json!({"servers": client.servers, "prefix": prefix, "read": read}).to_string();
    let output = client
        .program_within(
            "120",
            &["python", &format!("{SCRIPTS}/{script}"), &settings],
        )?
        .args(values)
        .output()?;
    ensure!(output.status.success(), "{output:?}");
    Ok(())
}

#[test]
#[ignore = "starts several Kafka clients: make peers"]
fn records_are_counted_and_logged_and_denied_writes_roll_back() -> anyhow::Result<()> {
    let (kafka, gateway) = (Kafka::shared()?, Gateway::start()?);
    let system = &gateway.system;
    let mut api = NativeApi::open("orders", kafka.bootstrap(Listener::Plaintext));
    api.subscribe = vec![(
        "kafka-message-filtering",
        json!({"filter": "{#message.jsonContent.n > 1}", "excludeMessagesOnError": true}),
    )];
    gateway.deploy(&api)?;
    write_and_read(
        &gateway,
        &[r#"{"n": 1}"#, "classified", "classified", r#"{"n": 2}"#],
        1,
    )?;
    wait_for("the records to be counted", TEST_TIMEOUT, || {
        let total = &system.json(&["stats", "orders"])?["total"];
        let counts =
            ["recordsPassed", "recordsFiltered", "recordsUnreadable"].map(|name| &total[name]);
        ensure!(
            json!(counts) == json!([1, 1, 2]) && total["produceRequests"].as_u64() >= Some(4),
            "{total}"
        );
        Ok(Some(()))
    })?;
    let text = system.ok(&["stats", "orders"])?;
    assert!(
        text.contains("4 (1 passed, 1 filtered, 2 unreadable)"),
        "{text}"
    );
    let log = fs::read_to_string(system.data_dir().join("logs/edge-1.log"))?;
    let lines: Vec<_> = log
        .lines()
        .filter(|line| line.contains("withheld an unreadable Kafka record"))
        .collect();
    assert!(lines.len() == 1 && !log.contains("classified"), "{log}");
    for part in [
        "tidegate.api.id",
        "kafka-message-filtering",
        "-orders",
        "partition",
        "offset",
        "cause",
    ] {
        assert!(lines[0].contains(part), "{part}: {log}");
    }

    denied_writes_roll_back(&gateway, api)?;
    a_denied_group_stops_the_rollout(&gateway)
}

/// Rolls out the same ACL again, which allows no group.
fn a_denied_group_stops_the_rollout(gateway: &Gateway) -> anyhow::Result<()> {
    let system = &gateway.system;
    system.ok(&[
        "deploy",
        "orders",
        "--force",
        "--waves",
        "100%",
        "--soak",
        "1h",
        "--max-error-rate",
        "5%",
    ])?;
    wait_for("a rollback for denied groups", TEST_TIMEOUT, || {
        let status = system.json(&["rollout", "status", "orders"])?;
        if status["reason"].to_string().contains("Kafka groups") {
            return Ok(Some(()));
        }
        run(gateway, "denied_group.py", &[], 0)?;
        bail!("{status:#}")
    })
}

fn denied_writes_roll_back(gateway: &Gateway, mut api: NativeApi<'_>) -> anyhow::Result<()> {
    let system = &gateway.system;
    let read = json!({"type": "TOPIC", "resourcePatternType": "ANY", "operations": ["READ"]});
    api.interact = vec![(
        "kafka-acl",
        json!({"authorizations": [{"resources": [read]}]}),
    )];
    system.ok(&[
        "apply",
        "-f",
        &system.write("next.json", &api.definition())?,
    ])?;
    system.ok(&[
        "deploy",
        "orders",
        "--waves",
        "100%",
        "--soak",
        "1h",
        "--max-error-rate",
        "5%",
    ])?;
    let status = wait_for("the rollout to end", TEST_TIMEOUT, || {
        write_and_read(gateway, &["{}"; 10], 0)?;
        Ok(Some(system.json(&["rollout", "status", "orders"])?)
            .filter(|status| status["state"] != "running"))
    })?;
    let reason = status["reason"].to_string();
    assert!(
        status["state"] == "rolled-back"
            && reason.contains("produce requests")
            && reason.contains("KAFKA_TOPIC_AUTHORIZATION_FAILED"),
        "{status:#}"
    );
    Ok(())
}
