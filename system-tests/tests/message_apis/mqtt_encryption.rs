//! Pages of encrypted MQTT messages of QoS 0, which the broker never sends again.

use std::{fs, thread};

use anyhow::Context as _;
use serde_json::{Value, json};
use tidegate_testkit::{Broker, System, TEST_TIMEOUT, eventually, http};

use super::{
    fixture::{CLIENT, Edge, contents},
    mqtt::mqtt_api,
};
use crate::{
    definitions::TIDEGATE,
    kafka::encryption::fixture::{HEADER, Keys, POLICY},
    secrets::fixture::step,
};

const DURATION: &str = "/listeners/0/entrypoints/0/configuration/messagesLimitDurationMs";

/// Returns the payload that the topic `stored` retains.
fn retained(broker: &Broker) -> anyhow::Result<Vec<u8>> {
    let arguments = ["-t", "stored", "-C", "1", "-W", "120", "-F", "%x"];
    let hex = broker.mqtt_client("mosquitto_sub", &arguments)?;
    let starts = (0..hex.trim().len()).step_by(2);
    starts
        .map(|at| Ok(u8::from_str_radix(&hex[at..at + 2], 16)?))
        .collect()
}

/// Requests a page, and repeats `action` until it arrives.
fn page_during(
    edge: &Edge,
    target: &str,
    mut action: impl FnMut() -> anyhow::Result<()>,
) -> anyhow::Result<Value> {
    let address = edge.address;
    thread::scope(|scope| {
        let request = scope.spawn(|| http::get_with(address, target, &[(CLIENT, "me")]));
        eventually("the page", TEST_TIMEOUT, || {
            action()?;
            Ok(request.is_finished())
        })?;
        let response = request.join().ok().context("the client panicked")??;
        Ok(serde_json::from_str(&response.text())?)
    })
}

#[test]
fn a_page_waits_for_a_key_and_drops_only_the_messages_that_never_get_one() -> anyhow::Result<()> {
    let (keys, broker) = (Keys::start()?, Broker::mosquitto()?);
    let steps = [step(POLICY, &json!({"key": "/vault/transit/orders"}))];
    let mut disabled = steps.clone();
    disabled[0]["enabled"] = json!(false);
    let decrypting = |name| {
        let flows = json!([{"name": "all", "publish": disabled, "subscribe": steps}]);
        mqtt_api(name, &broker, false).set("/flows", flows)
    };
    let apis = [
        mqtt_api("stored", &broker, false)
            .steps("publish", &steps)
            .shared("/producer/retained", true),
        decrypting("brief").set(DURATION, 2000),
        decrypting("lasting"),
    ];
    let settings = keys.files.edge_config();
    let arguments = ["--no-sample", "--edge-config", &settings];
    let system = System::start_with(
        &TIDEGATE,
        &arguments,
        &[("TIDEGATE_REQUEST_TIMEOUT", "120s")],
    )?;
    let edge = Edge::of(system, &apis)?;
    edge.publish("/stored", "secret")?;
    let directory = tempfile::tempdir()?;
    let file = directory.path().join("payload").display().to_string();
    fs::write(&file, retained(&broker)?)?;
    let header = format!("{HEADER}-base64");
    let send = |topic: &str| {
        let property = ["-D", "publish", "user-property", &header, "Ag=="];
        let arguments = [&["-t", topic, "-f", &file][..], &property].concat();
        broker.mqtt_client("mosquitto_pub", &arguments)?;
        broker
            .mqtt_client("mosquitto_pub", &["-t", topic, "-m", "plain"])
            .map(drop)
    };

    keys.vault.seal()?;
    eventually("a page to pass an encrypted message", TEST_TIMEOUT, || {
        let page = page_during(&edge, "/brief?limit=2", || send("brief"))?;
        Ok(contents(&page) == ["plain", "plain"]
            && page["error"]["metadata"]["key"] == "ENCRYPTION_KEY_UNAVAILABLE")
    })?;
    assert!(edge.settled(&["brief", "dropped", "step-failed"])? > 0);

    let mut is_sealed = true;
    let page = page_during(&edge, "/lasting?limit=2", || {
        if is_sealed && edge.metric("tidegate_edge_messages_received_total", &["lasting"])? > 0 {
            // The edge may have got only a plain message so far.
            send("lasting")?;
            keys.vault.unseal()?;
            is_sealed = false;
        }
        send("lasting")
    })?;
    assert!(
        contents(&page).contains(&"secret") && page["error"].is_null(),
        "{page}"
    );
    Ok(())
}
