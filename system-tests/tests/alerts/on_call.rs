//! What reaches the on-call engineer: by region, while a part is away, and in the formats of other services.

use std::time::Duration;

use anyhow::Context as _;
use nix::sys::signal::Signal;
use serde_json::{Value, json};
use tidegate_testkit::{
    System, TEST_TIMEOUT, Traffic,
    callback::{Callback, Reply},
    eventually, http,
};

use super::manifests::{alert, apply, notifier};
use crate::{
    definitions::TIDEGATE, edges::fixtures::join, operations::monitoring::metrics_of_node,
    rollouts::fixture::shop,
};

const ERRORS: &str = "condition: {type: ERROR_RATE, above: 50, window: 10s}";

fn state(system: &System, name: &str) -> anyhow::Result<Value> {
    let alerts = system.json(&["alert", "list"])?;
    let found = alerts
        .as_array()
        .into_iter()
        .flatten()
        .find(|alert| alert["name"] == name);
    Ok(found.context("the alert")?["state"].clone())
}

/// Takes a part away, then fails all requests.
fn fires_without(take_away: impl FnOnce(&System) -> anyhow::Result<()>) -> anyhow::Result<()> {
    // Two intervals of 10 s and an evaluation are usual.
    const LIMIT: Duration = Duration::from_secs(25 + 30);
    let system = System::start(&TIDEGATE, &["--no-sample", "--nodes", "3", "--edges", "2"])?;
    system.deploy("shop.yaml", &shop("", 500, "broken"))?;
    apply(&system, &[alert("errors", ERRORS)])?;
    take_away(&system)?;
    let _traffic = Traffic::start(system.edge(0)?, "/shop");
    eventually("the alert to fire", LIMIT, || {
        Ok(state(&system, "errors")? == "FIRING")
    })
}

fn leader(system: &System) -> anyhow::Result<String> {
    Ok(system.json(&["cluster", "status"])?["leaderId"].to_string())
}

#[test]
#[ignore = "waits for alerts: make peers"]
fn an_error_alert_fires_in_time_with_an_edge_stopped_and_the_leader_killed() -> anyhow::Result<()> {
    fires_without(|system| {
        system.signal("edge-2", Signal::SIGTERM)?;
        system
            .kill(&format!("control-{}", leader(system)?))
            .map(drop)
    })
}

#[test]
#[ignore = "repeats the case above with other failures: make peers"]
fn an_error_alert_fires_in_time_with_an_edge_killed_and_a_node_removed() -> anyhow::Result<()> {
    fires_without(|system| {
        system.kill("edge-2")?;
        let follower = if leader(system)? == "3" { 2 } else { 3 };
        let removed = system.run(&["cluster", "remove", &follower.to_string()])?;
        assert!(
            removed.code == 0 && removed.stderr.contains("leave the cluster with it"),
            "{}",
            removed.stderr
        );
        eventually("results to name the node", TEST_TIMEOUT, || {
            Ok(system.json(&["stats"])?["missingNodes"] == json!([follower]))
        })
    })
}

#[test]
#[ignore = "waits for alerts: make peers"]
fn a_regional_alert_sees_its_region_alone_and_a_muted_one_is_not_sent() -> anyhow::Result<()> {
    let callback = Callback::start(|_| Reply::Status(200))?;
    let system = System::start(&TIDEGATE, &["--no-sample", "--edges", "0"])?;
    let (eu, us) = (
        join(&system, "fra", &["--region", "eu"])?,
        join(&system, "iad", &["--region", "us"])?,
    );
    system.deploy("shop.yaml", &shop("", 500, "broken"))?;
    let in_region = |name, region| alert(name, &format!("region: {region}, {ERRORS}"));
    let all = notifier("all", "events: [ALERT_FIRED],", &callback.url("/"));
    apply(
        &system,
        &[
            in_region("eu", "eu"),
            in_region("us", "us"),
            in_region("muted", "us"),
            all,
        ],
    )?;
    system.ok(&["alert", "mute", "muted", "--for", "1h"])?;
    let _traffic = (
        Traffic::start(eu, "/elsewhere"),
        Traffic::start(us, "/shop"),
    );

    eventually("both alerts to fire", TEST_TIMEOUT, || {
        Ok(state(&system, "muted")? == "FIRING" && state(&system, "us")? == "FIRING")
    })?;
    assert_ne!(state(&system, "eu")?, "FIRING");
    callback.wait_for("/", 1)?;
    eventually("an empty outbox", TEST_TIMEOUT, || {
        Ok(system.json(&["get", "notifier", "all"])?["pending"] == false)
    })?;
    assert!(
        callback
            .calls("/")
            .iter()
            .all(|call| !call.body.contains("muted"))
    );
    assert!(
        metrics_of_node(&system, 0)?
            .contains(r#"alert="muted",level="warning",muted="true",state="firing"} 1"#)
    );
    system.ok(&["alert", "unmute", "muted"])?;
    eventually("the withheld notification", TEST_TIMEOUT, || {
        Ok(callback
            .calls("/")
            .iter()
            .any(|call| call.body.contains("muted")))
    })?;

    let groups = system.json(&["stats", "Shop", "--by", "region"])?["by"]["region"]["top"].clone();
    assert!(groups[0]["key"] == "us" && groups[1].is_null(), "{groups}");
    for (region, has_records) in [("us", true), ("eu", false)] {
        let logs = system.ok(&["logs", "Shop", "--region", region, "-o", "json"])?;
        assert_eq!(logs.contains("/shop"), has_records, "{logs}");
    }
    Ok(())
}

/// Returns the example of the manual that calls `origin`, with that replaced.
fn example(origin: &str, callback: &Callback) -> anyhow::Result<String> {
    let mut blocks = include_str!("../../../docs/guides/notifications.md").split("```");
    let block = blocks.find_map(|block| {
        block
            .strip_prefix("yaml")
            .filter(|block| block.contains(origin))
    });
    Ok(format!(
        "\n---{}",
        block
            .context("the example")?
            .replace(origin, &callback.url(""))
    ))
}

#[test]
#[ignore = "waits for alerts: make peers"]
fn the_examples_for_slack_and_pagerduty_send_what_these_expect() -> anyhow::Result<()> {
    let callback = Callback::start(|_| Reply::Status(202))?;
    let system = System::start(&TIDEGATE, &["--no-sample"])?;
    system.deploy("shop.yaml", &shop("", 500, "broken"))?;
    let examples = [
        example("https://hooks.slack.com", &callback)?,
        example("https://events.pagerduty.com", &callback)?,
    ];
    apply(
        &system,
        &[
            examples.concat(),
            alert("errors", &format!("severity: CRITICAL, {ERRORS}")),
        ],
    )?;
    let exported = system.ok(&["export", "notifier", "slack"])?
        + &system.ok(&["export", "notifier", "pagerduty"])?;
    assert!(
        !exported.contains("XXXXXXXX") && !exported.contains("0123456789abcdef"),
        "{exported}"
    );
    http::get(system.edge(0)?, "/shop")?;

    let bodies = |path: &str, count: usize| -> anyhow::Result<Vec<Value>> {
        let calls = callback.wait_for(path, count)?;
        assert_eq!(calls[0].header("content-type"), "application/json");
        calls
            .iter()
            .map(|call| Ok(serde_json::from_str(&call.body)?))
            .collect()
    };
    let text = &bodies("/services/T00000000/B00000000/XXXXXXXX", 1)?[0]["blocks"][0]["text"];
    assert!(
        text["type"] == "plain_text" && text["text"].to_string().contains("errors (CRITICAL)"),
        "{text}"
    );
    let events = bodies("/v2/enqueue", 2)?;
    let fields = [
        "/routing_key",
        "/event_action",
        "/payload/severity",
        "/payload/source",
    ];
    for (event, action) in events.iter().zip(["trigger", "resolve"]) {
        let expected = json!([
            "0123456789abcdef0123456789abcdef",
            action,
            "critical",
            "tidegate/DEFAULT"
        ]);
        assert_eq!(json!(fields.map(|field| event.pointer(field))), expected);
        assert_eq!(event["dedup_key"], events[0]["dedup_key"]);
    }
    Ok(())
}
