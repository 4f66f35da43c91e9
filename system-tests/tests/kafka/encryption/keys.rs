//! Rotation, outages of Vault, and who may use a key.

use std::{io::Write as _, process::Stdio, thread};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tidegate_testkit::{TEST_TIMEOUT, eventually, http, kafka::NativeApi};

use super::fixture::{Keys, Topic, api, is_encrypted, record, short_lived, topic_name};
use crate::{
    kafka::{
        clients::{ClientSettings, write_steadily},
        gateway::Gateway,
        login_client::LineProcess,
    },
    secrets::fixture::deploy,
};

fn until_failed(gateway: &Gateway, request: &str) -> anyhow::Result<()> {
    let technical = gateway.system.address("edges", 0, "technical")?;
    let series = format!(r#"request="{request}",outcome="failed"}}"#);
    eventually(&series, TEST_TIMEOUT, || {
        let metrics = http::get(technical, "/metrics")?.text();
        Ok(metrics
            .lines()
            .any(|line| line.contains(&series) && !line.ends_with(" 0")))
    })
}

/// Runs kcat until `has_effect` holds, and returns what it has printed. Returns `None` if it ends before that.
fn retrying(
    arguments: &[&str],
    has_effect: impl Fn() -> anyhow::Result<bool>,
) -> anyhow::Result<Option<Vec<u8>>> {
    let mut kcat = ClientSettings::default().program_within("180", &["kcat"])?;
    let mut child = kcat
        .args(arguments)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()?;
    child
        .stdin
        .take()
        .context("it is piped")?
        .write_all(b"bonus\n")
        .ok();
    let waited = eventually("the client to retry", TEST_TIMEOUT, || {
        Ok(child.try_wait()?.is_some() || has_effect()?)
    });
    let has_ended = child.try_wait()?.is_some();
    if !has_ended {
        // `timeout` passes this signal on.
        std::process::Command::new("kill")
            .arg(child.id().to_string())
            .status()?;
    }
    let output = child.wait_with_output()?;
    waited.map(|()| (!has_ended).then_some(output.stdout))
}

/// Waits until a consumer of an API gets no record, and the status says that it retries.
fn until_deferred(gateway: &Gateway, api: &str, servers: &str, topic: &str) -> anyhow::Result<()> {
    let topic = topic_name(topic);
    let is_shown = || {
        let status = gateway.system.json(&["status", api])?.to_string();
        Ok(status.contains(&format!("clients retry records of {topic}")))
    };
    eventually("the consumer to be deferred", TEST_TIMEOUT, || {
        let printed = retrying(&["-b", servers, "-t", &topic, "-C", "-e", "-u"], is_shown)?;
        Ok(printed.is_some_and(|printed| printed.is_empty()))
    })
}

#[test]
#[ignore = "starts several Kafka clients: make peers"]
fn a_rotation_and_an_outage_under_traffic_store_no_plaintext_and_skip_nothing() -> anyhow::Result<()>
{
    let keys = Keys::start()?;
    let (gateway, edge) = keys.serve(&short_lived("orders"))?;
    let topic = Topic::create("steady", &json!({}))?;
    let mut producer = LineProcess::new(write_steadily(&gateway.plain(9092), &topic_name(""))?)?;
    producer.await_new_line()?;

    keys.vault
        .call("POST", "transit/keys/orders/rotate", &json!({}))?;
    eventually("the new version to be used", TEST_TIMEOUT, || {
        Ok(topic.stored()?.iter().any(|one| is_encrypted(one, 2)))
    })?;

    keys.vault.seal()?;
    until_failed(&gateway, "Produce")?;
    let stored_count = topic.stored()?.len();
    let read = thread::scope(|scope| {
        let consumer = scope.spawn(|| topic.read(&edge));
        until_failed(&gateway, "Fetch")?;
        keys.vault.unseal()?;
        producer.await_new_line()?;
        assert_eq!(producer.finish()?, "complete");
        consumer.join().ok().context("the consumer panicked")?
    })?;
    let numbers = (0..read.len().max(stored_count)).map(|number| record(&number.to_string()));
    ensure!(read.into_iter().eq(numbers), "the consumer missed records");

    let stored = topic.stored()?;
    assert!(stored.len() > stored_count && is_encrypted(&stored[0], 1));
    assert!(
        stored
            .iter()
            .all(|one| is_encrypted(one, 1) || is_encrypted(one, 2))
    );
    Ok(())
}

#[test]
fn access_rules_and_vault_govern_decryption() -> anyhow::Result<()> {
    let keys = Keys::start()?;
    let (gateway, orders) = keys.serve(&short_lived("orders"))?;
    let owner = NativeApi {
        port: Some(19092),
        ..api("payroll", &short_lived("payroll"))?
    };
    let mut owner: Value = serde_json::from_str(&owner.definition())?;
    owner["metadata"]["id"] = json!("payroll");
    deploy(&gateway.system, &owner)?;
    let payroll = gateway.plain(19092).servers;
    let topic = Topic::create("salaries", &json!({}))?;
    topic.write(&payroll, &[record("salary")], &json!({}))?;
    assert_eq!(topic.read(&payroll)?, [record("salary")]);

    let as_previous = json!({"key": "/vault/transit/orders", "previousKeys": ["payroll"]});
    for configuration in [short_lived("payroll"), as_previous] {
        let reader = NativeApi {
            publish: vec![(super::fixture::POLICY, short_lived("orders"))],
            ..api("orders", &configuration)?
        };
        let file = gateway.system.write("reader.json", &reader.definition())?;
        let ran = gateway.system.run(&[
            "apply",
            "-f",
            &file,
            "--deploy",
            "--wait",
            "--allow-breaking",
        ])?;
        let output = ran.stdout + &ran.stderr;
        assert!(
            ran.code != 0 && output.contains("transit/payroll"),
            "{output}"
        );
    }
    until_deferred(&gateway, "orders", &orders, "salaries")?;

    let allowed = json!({"deletion_allowed": true});
    keys.vault
        .call("POST", "transit/keys/payroll/config", &allowed)?;
    keys.vault
        .call("DELETE", "transit/keys/payroll", &Value::Null)?;
    until_deferred(&gateway, "payroll", &payroll, "salaries")?;
    let produce = ["-b", &payroll, "-t", &topic_name("salaries"), "-P"];
    let printed = retrying(&produce, || {
        until_failed(&gateway, "Produce").map(|()| true)
    })?;
    ensure!(printed.is_some(), "the producer has given up");
    assert_eq!(topic.stored()?.len(), 1);
    Ok(())
}

#[test]
#[ignore = "starts several Kafka clients: make peers"]
fn a_new_key_must_exist_and_consumers_that_lack_the_old_one_show_in_the_status()
-> anyhow::Result<()> {
    let keys = Keys::start()?;
    let (gateway, edge) = keys.serve(&short_lived("orders"))?;
    let (system, topic) = (&gateway.system, Topic::create("rekeyed", &json!({}))?);
    let next = api("orders", &short_lived("next"))?.definition();
    system.ok(&["apply", "-f", &system.write("next.json", &next)?])?;
    let error = system.fails(&["deploy", "orders", "--waves", "50%"])?;
    assert!(error.contains("could not decrypt"), "{error}");

    let ran = system.run(&["deploy", "orders", "--wait"])?;
    let output = ran.stdout + &ran.stderr;
    assert!(
        ran.code != 0 && output.contains("transit/next: not found"),
        "{output}"
    );
    topic.write(&edge, &[record("kept")], &json!({}))?;

    keys.vault.call("POST", "transit/keys/next", &json!({}))?;
    until_deferred(&gateway, "orders", &edge, "rekeyed")?;
    let status = system.json(&["status", "orders"])?.to_string();
    ensure!(status.contains("a record needs the key"), "{status}");
    Ok(())
}
