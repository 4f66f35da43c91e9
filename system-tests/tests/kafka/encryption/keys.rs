//! Rotation, outages of Vault, and who may use a key.

use std::thread;

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tidegate_testkit::{TEST_TIMEOUT, eventually, http, kafka::NativeApi};

use super::fixture::{Keys, Topic, api, is_encrypted, record, short_lived, topic_name};
use crate::{
    kafka::{clients::write_steadily, gateway::Gateway, login_client::LineProcess},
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

#[test]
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

    let rejected = (Vec::new(), Some("INVALID_RECORD".to_owned()));
    let as_previous = json!({"key": "/vault/transit/orders", "previousKeys": ["payroll"]});
    for configuration in [short_lived("payroll"), as_previous] {
        let reader = NativeApi {
            publish: Vec::new(),
            ..api("orders", &configuration)?
        };
        let file = gateway.system.write("reader.json", &reader.definition())?;
        let ran = gateway
            .system
            .run(&["apply", "-f", &file, "--deploy", "--wait"])?;
        let output = ran.stdout + &ran.stderr;
        assert!(
            ran.code != 0 && output.contains("transit/payroll"),
            "{output}"
        );
    }
    assert_eq!(topic.try_read(&orders)?, rejected);

    let allowed = json!({"deletion_allowed": true});
    keys.vault
        .call("POST", "transit/keys/payroll/config", &allowed)?;
    keys.vault
        .call("DELETE", "transit/keys/payroll", &Value::Null)?;
    eventually("the data key to expire", TEST_TIMEOUT, || {
        Ok(topic.try_read(&payroll)? == rejected)
    })?;
    let results = topic.run("write", &payroll, &json!([[record("bonus")], {}]))?;
    assert_eq!(results, json!(["INVALID_RECORD"]));
    assert_eq!(topic.stored()?.len(), 1);
    Ok(())
}

#[test]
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
    eventually("the new key to be used", TEST_TIMEOUT, || {
        Ok(topic.try_read(&edge)?.1.as_deref() == Some("INVALID_RECORD"))
    })?;
    eventually("the status to name both causes", TEST_TIMEOUT, || {
        let status = system.json(&["status", "orders"])?.to_string();
        Ok(status.contains("a record needs the key") && status.contains("consumers stop at"))
    })
}
