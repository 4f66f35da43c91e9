//! Alerts on a running system, while its leader and its edges are killed.

use std::collections::BTreeSet;

use anyhow::ensure;
use serde_json::{Value, json};
use tidegate_testkit::{
    System, TEST_TIMEOUT, Traffic, Upstream,
    callback::{Callback, Reply},
    eventually, http,
};

use super::manifests::{alert, apply, manifest, notifier};
use crate::{
    definitions::{TIDEGATE, keyless, keyless_with},
    notifications::mail::MailServer,
};

/// Returns the items of `alert list` or `alert history`, oldest first, each as the text of two fields.
fn lines(system: &System, command: &str, fields: [&str; 2]) -> anyhow::Result<Vec<String>> {
    let listed = system.json(&["alert", command])?;
    let items = listed.as_array().into_iter().flatten().rev();
    let line = |item: &Value| {
        fields
            .map(|field| item[field].as_str().unwrap_or_default())
            .join(" ")
    };
    Ok(items.map(line).collect())
}

/// Waits until `alert list` has all of these lines, in which `field` follows the name.
fn until(system: &System, field: &str, expected: &[&str]) -> anyhow::Result<()> {
    eventually(&expected.join(", "), TEST_TIMEOUT, || {
        let found = lines(system, "list", ["name", field])?;
        let has_all = expected
            .iter()
            .all(|one| found.iter().any(|line| line == one));
        ensure!(has_all, "{}", system.ok(&["alert", "list"])?);
        Ok(true)
    })
}

fn history(system: &System) -> anyhow::Result<Vec<String>> {
    let mut events = lines(system, "history", ["alert", "event"])?;
    events.sort();
    Ok(events)
}

/// Returns the distinct notifications of a path. A leader change may repeat one under the same ID.
fn notifications(callback: &Callback, path: &str) -> anyhow::Result<Vec<Value>> {
    let (mut ids, mut calls) = (BTreeSet::new(), callback.calls(path));
    calls.retain(|call| ids.insert(call.header("webhook-id").to_owned()));
    let bodies = calls.iter().map(|call| serde_json::from_str(&call.body));
    Ok(bodies.collect::<Result<_, _>>()?)
}

/// Deploys `Orders` with a quota, and `Sick` with an endpoint that fails its health check.
fn deploy_apis(system: &System, upstream: &Upstream) -> anyhow::Result<()> {
    let quota = "  flows: [{name: all, request: [{policy: quota, configuration: \
                 {quota: {limit: 10, periodTime: 1, periodTimeUnit: DAYS}}}]}]\n";
    let orders = keyless_with("Orders", "/orders", upstream.address(), quota);
    system.deploy("orders.yaml", &orders)?;
    let check = "      services: {healthCheck: {type: http-health-check, configuration: {schedule: '* * * * * *', \
                 target: /, assertion: '{#response.status == 204}', failureThreshold: 1}}}\n      endpoints:";
    let sick = keyless("Sick", "/sick", upstream.address()).replace("      endpoints:", check);
    system.deploy("sick.yaml", &sick)
}

#[test]
fn an_alert_fires_once_and_resolves_once_across_a_killed_leader() -> anyhow::Result<()> {
    let (upstream, callback) = (
        Upstream::start("ok")?,
        Callback::start(|_| Reply::Status(200))?,
    );
    let system = System::start(&TIDEGATE, &["--no-sample", "--nodes", "3"])?;
    deploy_apis(&system, &upstream)?;
    let busy = "api: Orders, severity: CRITICAL, notifiers: [oncall], \
                condition: {type: REQUEST_COUNT, window: 10s, above: 2, statuses: [2xx]}";
    let manifests = [
        alert("busy", busy),
        alert(
            "quota",
            "api: Orders, condition: {type: QUOTA_USAGE, above: 80}",
        ),
        alert(
            "down",
            "condition: {type: ENDPOINT_DOWN}, dampening: {for: 10s}",
        ),
        alert("edges", "condition: {type: EDGE_OFFLINE}"),
        notifier("oncall", "onlyWhenNamed: true,", &callback.url("/oncall")),
        notifier("fired", "events: [ALERT_FIRED],", &callback.url("/fired")),
    ];
    apply(&system, &manifests)?;
    for _ in 0..10 {
        http::get(system.edge(0)?, "/orders")?;
    }
    callback.wait_for("/oncall", 1)?;

    let leader = system.json(&["cluster", "status"])?["leaderId"].clone();
    let killed = system.kill(&format!("control-{leader}"))?;
    eventually("another leader", TEST_TIMEOUT, || {
        let current = &system.json(&["cluster", "status"])?["leaderId"];
        Ok(current.as_u64() > Some(0) && *current != leader)
    })?;
    system.restart(&killed)?;
    callback.wait_for("/oncall", 2)?;
    until(
        &system,
        "state",
        &["busy OK", "quota FIRING", "down FIRING", "edges OK"],
    )?;
    let expected = ["busy FIRED", "busy RESOLVED", "down FIRED", "quota FIRED"];
    assert_eq!(history(&system)?, expected);

    eventually("empty outboxes", TEST_TIMEOUT, || {
        let notifiers = system.json(&["get", "notifiers"])?;
        Ok(notifiers[0]["pending"] == false && notifiers[1]["pending"] == false)
    })?;
    let fields = ["/event", "/alert/name", "/alert/severity", "/api/name"];
    let named = notifications(&callback, "/oncall")?.into_iter();
    assert_eq!(
        named
            .map(|event| json!(fields.map(|field| event.pointer(field))))
            .collect::<Vec<_>>(),
        ["ALERT_FIRED", "ALERT_RESOLVED"].map(|event| json!([event, "busy", "CRITICAL", "Orders"]))
    );
    let fired = notifications(&callback, "/fired")?;
    let of_environment = fired.iter().filter(|event| event["scope"] == "ENVIRONMENT");
    assert_eq!((fired.len(), of_environment.count()), (3, 1));
    assert!(!system.ok(&["audit", "list"])?.contains("ALERT_STATUS"));

    // An alert of the same ID inherits nothing.
    let exported = system.ok(&["export", "alert", "down"])?;
    system.ok(&["delete", "alert", "down"])?;
    apply(&system, &[exported.replace("10s", "1h")])?;
    system.ok(&["stop", "Orders"])?;
    system.ok(&["delete", "api", "Orders", "--close-plans"])?;
    assert_eq!(system.json(&["alert", "history"])?, json!([]));
    Ok(())
}

#[test]
#[ignore = "waits for alerts: make peers"]
fn a_silent_edge_is_offline_and_makes_its_traffic_unknown() -> anyhow::Result<()> {
    let upstream = Upstream::start("ok")?;
    let callback = Callback::start(|_| Reply::Status(200))?;
    let (mail, system) = MailServer::start_with_system(&["--no-sample", "--edges", "2"])?;
    system.deploy(
        "orders.yaml",
        &keyless("Orders", "/orders", upstream.address()),
    )?;
    let _traffic = Traffic::start(system.edge(1)?, "/orders");
    let manifests = [
        alert("errors", "condition: {type: ERROR_RATE, above: 50}"),
        alert(
            "statuses",
            "condition: {type: ERROR_RATE, above: 50, statuses: [200]}",
        ),
        alert(
            "slow",
            "api: Orders, condition: {type: LATENCY, above: 0, window: 10s}",
        ),
        alert("edges", "condition: {type: EDGE_OFFLINE}"),
        notifier("all", "", &callback.url("/")),
        manifest(
            "Notifier",
            "team",
            "api: Orders, email: {to: [team@example.org]}",
        ),
    ];
    apply(&system, &manifests)?;
    callback.wait_for("/", 2)?;
    until(
        &system,
        "state",
        &["errors OK", "statuses FIRING", "slow FIRING", "edges OK"],
    )?;

    system.kill("edge-2")?;
    let idle = "api: Orders, condition: {type: NO_TRAFFIC, window: 10s}";
    apply(&system, &[alert("idle", idle)])?;
    callback.wait_for("/", 3)?;
    let details = [
        "idle silent edges: edge-2",
        "errors silent edges: edge-2",
        "edges offline: edge-2",
    ];
    until(&system, "detail", &details)?;
    until(
        &system,
        "state",
        &["idle UNKNOWN", "errors UNKNOWN", "edges FIRING"],
    )?;
    assert_eq!(
        history(&system)?,
        ["edges FIRED", "slow FIRED", "statuses FIRED"]
    );
    // The silent edge hides no failure that the other has counted.
    apply(
        &system,
        &[alert(
            "known",
            "condition: {type: ERROR_RATE, above: 50, statuses: [200]}",
        )],
    )?;
    until(&system, "state", &["known FIRING"])?;
    check_only_own_alert_is_mailed(&system, &mail)
}

/// The notifier `team` of the API gets none of the alerts on the environment.
fn check_only_own_alert_is_mailed(system: &System, mail: &MailServer) -> anyhow::Result<()> {
    eventually("an empty outbox", TEST_TIMEOUT, || {
        Ok(system.json(&["get", "notifier", "team"])?["pending"] == false)
    })?;
    let message = &mail.wait_for(1)?[0];
    assert_eq!(message["Subject"], "[Tidegate] ALERT_FIRED: slow (WARNING)");
    assert_eq!(message["To"][0]["Address"], "team@example.org");
    let text = message["Text"].as_str().unwrap_or_default();
    for line in [
        "API: Orders",
        "Alert: slow",
        "Severity: WARNING",
        "Condition: ",
        "Detail: ",
    ] {
        assert!(text.contains(line), "{line}: {text}");
    }
    Ok(())
}
