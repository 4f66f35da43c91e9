//! Where a webhook starts, what blocks it, and how far it is behind.

use serde_json::json;
use tidegate_testkit::{
    TEST_TIMEOUT,
    callback::{Callback, Reply},
    eventually,
};

use super::{
    brokers::records,
    fixture::{Subscription, bodies, mock, on_kafka, start, with_dead_letters},
};
use crate::message_apis::{fixture::numbers_only, kafka::Cluster};

#[test]
fn a_webhook_starts_at_the_offsets_of_its_acceptance_whatever_the_timestamps() -> anyhow::Result<()>
{
    let (cluster, callback) = (
        Cluster::shared("webhook-start", 1)?,
        Callback::start(|_| Reply::Status(200))?,
    );
    let system = start(
        &[],
        &[],
        &[on_kafka("events", &cluster).shared("/consumer/autoOffsetReset", "latest")],
    )?;
    cluster.run(r#"produce_records {"value":"early","shift_ms":600000} {"value":"before"}"#)?;
    let subscription =
        Subscription::create(&system, "events", &["--callback-url", &callback.url("/")])?;
    assert_eq!(subscription.run("stop", &[])?["consumerStatus"], "STOPPED");
    cluster.run(r#"produce_records {"value":"late","shift_ms":-60000} {"value":"after"}"#)?;
    subscription.run("start", &[])?;
    assert_eq!(bodies(&callback.wait_for("/", 2)?), ["late", "after"]);
    subscription.run("replay", &[])?;
    assert_eq!(bodies(&callback.wait_for("/", 4)?[2..]), ["late", "after"]);
    Ok(())
}

#[test]
fn a_message_that_fails_its_steps_is_a_dead_letter_or_is_named_and_skipped_alone()
-> anyhow::Result<()> {
    let (cluster, dead) = (
        Cluster::shared("webhook-bad", 1)?,
        Cluster::shared("webhook-bad-letters", 1)?,
    );
    let callback = Callback::start(|_| Reply::Status(200))?;
    cluster.run(r#"produce_records {"value":"1"} {"value":"oops"} {"value":"2"}"#)?;
    let api = |name| on_kafka(name, &cluster).steps("subscribe", &[numbers_only()]);
    let system = start(
        &[],
        &[],
        &[
            api("blocked"),
            with_dead_letters(api("lettered"), &dead.servers, "webhook-bad-letters"),
        ],
    )?;
    let subscribe = |api: &str| {
        Subscription::create(
            &system,
            api,
            &["--callback-url", &callback.url(&format!("/{api}"))],
        )
    };

    subscribe("lettered")?;
    assert_eq!(bodies(&callback.wait_for("/lettered", 2)?), ["1", "2"]);
    let [(_, value, headers)] = &records(&dead)?[..] else {
        panic!("expected one dead letter")
    };
    assert_eq!((&**value, &*headers["tidegate-dlq-offset"]), ("oops", "1"));

    let blocked = subscribe("blocked")?;
    assert!(blocked.failure()?.contains("webhook-bad@0#1"));
    assert!(
        system
            .ok(&["subscription", "list", "--api", "blocked"])?
            .contains("FAILURE")
    );
    blocked.run("skip", &["--yes"])?;
    assert_eq!(bodies(&callback.wait_for("/blocked", 2)?), ["1", "2"]);
    assert!(
        system
            .fails(&["subscription", "skip", &blocked.id, "--yes"])?
            .contains("not in FAILURE")
    );
    Ok(())
}

#[test]
#[ignore = "waits for alerts: make peers"]
fn backlogs_and_failures_reach_metrics_and_alerts() -> anyhow::Result<()> {
    let cluster = Cluster::shared("webhook-backlog", 1)?;
    cluster.run("produce 0 20 1")?;
    let callback = Callback::start(|call| match &*call.target {
        "/busy" => Reply::Truncated("HTTP/1.1 503 Busy\r\nContent-Length: 11\r\n\r\nmaintenance"),
        _ => Reply::Status(400),
    })?;
    let system = start(&[], &[], &[on_kafka("orders", &cluster), mock("news", 1)])?;
    for (name, api, condition) in [
        (
            "behind",
            "orders",
            json!({"type": "WEBHOOK_BACKLOG", "above": 19}),
        ),
        ("failed", "news", json!({"type": "WEBHOOK_FAILED"})),
    ] {
        let alert = json!({"apiVersion": "tidegate/v1", "kind": "Alert", "metadata": {"name": name}, "spec": {"api": api, "condition": condition}});
        system.ok(&[
            "apply",
            "-f",
            &system.write("alert.json", &alert.to_string())?,
        ])?;
    }
    let busy = Subscription::create(
        &system,
        "orders",
        &["--callback-url", &callback.url("/busy")],
    )?;
    Subscription::create(
        &system,
        "news",
        &["--callback-url", &callback.url("/broken")],
    )?;
    eventually("both alerts", TEST_TIMEOUT, || {
        Ok(system.ok(&["alert", "list"])?.matches("FIRING").count() == 2)
    })?;
    let metrics = crate::operations::monitoring::metrics_of_node(&system, 0)?;
    for line in [
        r#"tidegate_control_webhook_backlog_messages{environment="DEFAULT",api="orders"} 20"#,
        r#"tidegate_control_webhooks_failed{environment="DEFAULT",api="news"} 1"#,
    ] {
        assert!(metrics.contains(line), "{metrics}");
    }
    assert_eq!(busy.run("deliveries", &[])?[0]["response"], "maintenance");
    Ok(())
}

#[test]
fn leases_spread_to_an_edge_that_joins() -> anyhow::Result<()> {
    let callback = Callback::start(|_| Reply::Status(200))?;
    let system = start(&["--edges", "2"], &[], &[mock("news", 1)])?;
    let late = system.kill("edge-2")?;
    let create = || Subscription::create(&system, "news", &["--callback-url", &callback.url("/")]);
    let both = [create()?, create()?];
    let holders = || Ok::<_, anyhow::Error>([both[0].holder()?, both[1].holder()?]);
    assert_eq!(holders()?, ["edge-1", "edge-1"]);
    system.restart(&late)?;
    eventually("one lease on each edge", TEST_TIMEOUT, || {
        holders().map(|[first, second]| first != second)
    })?;
    system.kill("edge-2").map(drop)
}
