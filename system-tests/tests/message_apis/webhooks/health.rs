//! What `status` says of a webhook whose messages cannot be decrypted.

use serde_json::json;
use tidegate_testkit::{
    TEST_TIMEOUT,
    callback::{Callback, Reply},
    eventually,
};

use super::fixture::{Subscription, on_kafka, start};
use crate::{
    kafka::encryption::fixture::{Keys, POLICY, Topic, record},
    message_apis::kafka::Cluster,
    secrets::fixture::step,
};

#[test]
fn the_status_names_a_webhook_that_cannot_decrypt_until_it_skips() -> anyhow::Result<()> {
    let keys = Keys::start()?;
    let cluster = Cluster::shared("webhook-health", 1)?;
    let configuration = json!({"key": "/vault/transit/orders", "onUnencrypted": "REJECT"});
    let steps = [step(POLICY, &configuration)];
    let flows = json!([{"name": "all", "publish": steps, "subscribe": steps}]);
    let system = start(
        &["--edge-config", &keys.files.edge_config()],
        &[],
        &[on_kafka("orders", &cluster).set("/flows", flows)],
    )?;
    Topic(cluster.topic.clone()).write(&cluster.servers, &[record("plain")], &json!({}))?;
    let callback = Callback::start(|_| Reply::Status(200))?;
    let url = callback.url("/");
    let subscription = Subscription::create(&system, "orders", &["--callback-url", &url])?;
    let reason = format!("{}: ENCRYPTION_INVALID_MESSAGE", subscription.id);
    let is_shown = || -> anyhow::Result<bool> {
        Ok(system
            .json(&["status", "orders"])?
            .to_string()
            .contains(&reason))
    };
    eventually("the reason", TEST_TIMEOUT, is_shown)?;
    subscription.run("skip", &["--yes"])?;
    eventually("the reason to go", TEST_TIMEOUT, || Ok(!is_shown()?))
}
