//! What releases store from feature level 7 on still does its job. `stored.rs` compares what commands print about it.

use std::{net::SocketAddr, path::Path};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tidegate_testkit::{
    System, TEST_TIMEOUT, eventually,
    gravitee::{ADMIN_TOKEN, ENCRYPTION_SECRET, Generated, Size, StandIn},
    http,
};

use super::{
    archive::{CALLBACK, GATEWAY_HOST, MANIFESTS, ROOTS},
    broker::Broker,
    level_6::{HOSTS, TERRAFORM, automate, curl},
    programs::Edge,
};
use crate::users::caller::succeeded;

/// The ports that the gateway binds.
pub(super) const HTTP_PORT: u16 = 9752;
pub(super) const HTTPS_PORT: u16 = 9753;
/// The server and the ID of the Kafka cluster to which the tenant `eu` has switched.
pub(super) const PARIS_SERVER: &str = "127.0.97.5:9754";
pub(super) const PARIS_ID: &str = "cluster-of-paris";
/// The ID that tests give the cluster at that server.
const REPLACING_ID: &str = "another-cluster";
/// A key of the API that routes run.
pub(super) const STOCK_KEY: &str = "stock-key-0005";
/// The collection of the Automation API whose subscription has an unlisted key.
pub(super) const SUBSCRIPTIONS: &str = "/apis/till/subscriptions";
/// The index of the migrated API that was deleted here.
pub(super) const DELETED_API: usize = 1;
/// The headers that the conditions of the organisation, the shared policy group and the API read.
const GUARD_HEADERS: [&str; 3] = ["X-Organization", "X-Group", "X-Api"];

/// Starts the Kafka broker that [`check_traffic`] needs.
pub(super) fn start_broker() -> anyhow::Result<Broker> {
    Broker::listen(PARIS_SERVER, REPLACING_ID)
}

/// Sends traffic through an edge of the region `eu`.
pub(super) fn check_traffic(folder: &Path, edge: &Edge) -> anyhow::Result<()> {
    check_routes(folder)?;
    check_edition_defaults(edge.address("http")?)?;
    check_kafka_cluster(edge)
}

pub(super) fn check(system: &System) -> anyhow::Result<()> {
    check_manifests(system)?;
    // Only the draft has closed it.
    system.ok(&["plan", "publish", "Trial", "--api", "Stock"])?;

    let listed = stall_subscription(true);
    let stored = automate(system, TERRAFORM, SUBSCRIPTIONS, Some(&listed))?.json(200)?;
    ensure!(
        stored["errors"].to_string().contains("keeps the expiry"),
        "{stored}"
    );

    let (model, report) = migrate(system)?;
    let mut entries = report["entries"].as_array().context("entries")?.iter();
    let deleted = entries.find(|entry| entry["key"]["id"] == model.apis[DELETED_API].id);
    ensure!(
        deleted.is_some_and(|entry| entry["outcome"] == "deleted-here"),
        "{deleted:?}"
    );
    Ok(())
}

/// The export of a route that was stored with the field `suspended` can be applied.
pub(super) fn check_exported_route(system: &System) -> anyhow::Result<()> {
    let export = system.ok(&["export", "--kind=route", "eu.suspended"])?;
    let file = system.write("exported-route.yaml", &export)?;
    system.ok(&["apply", "-f", &file, "--dry-run"]).map(drop)
}

pub(super) fn check_routes(folder: &Path) -> anyhow::Result<()> {
    let gateway = SocketAddr::new(GATEWAY_HOST.into(), HTTP_PORT);
    let host = ("Host", "www.shop.test");
    let page = post(gateway, "/pages/about", &[host])?;
    assert_eq!((page.status, page.header("x-rule")), (200, Some("pages")));
    assert_eq!(page.text(), "/site/about");
    for (path, status) in [
        ("/stock", 401),
        // A later route of another namespace matches this path exactly.
        ("/stock/7", 401),
        ("/posts/7", 301),
        // The API does not allow the namespace of this rule.
        ("/drafts", 500),
        ("/deleted", 404),
    ] {
        let response = post(gateway, path, &[host])?;
        assert_eq!(response.status, status, "{path}");
    }
    let protected = curl(&[
        "--data",
        "item",
        "--cacert",
        &folder.join(ROOTS).display().to_string(),
        "--connect-to",
        &format!("::{GATEWAY_HOST}:{HTTPS_PORT}"),
        "-H",
        &format!("X-Gravitee-Api-Key: {STOCK_KEY}"),
        &format!("https://{}/stock/7", HOSTS[0]),
    ])?;
    assert_eq!(protected, "/stock/7");
    Ok(())
}

/// A condition that cannot be evaluated fails the request. The release has marked each of the three objects for that setting.
pub(super) fn check_edition_defaults(edge: SocketAddr) -> anyhow::Result<()> {
    let all = GUARD_HEADERS.map(|name| (name, "staff"));
    let response = post(edge, "/guarded", &all)?;
    assert_eq!(response.status, 200, "{}", response.text());
    assert!(response.header("deprecation").is_some());
    for missing in GUARD_HEADERS {
        let others: Vec<_> = all
            .into_iter()
            .filter(|(name, _)| *name != missing)
            .collect();
        let response = post(edge, "/guarded", &others)?;
        assert_eq!(response.status, 500, "without {missing}");
    }
    Ok(())
}

/// The backend accepts no other method.
pub(super) fn post(
    edge: SocketAddr,
    path: &str,
    headers: &[(&str, &str)],
) -> anyhow::Result<http::Response> {
    http::request(edge, "POST", path, headers, b"item")
}

/// The edge uses the endpoint that a paused rollout has given its tenant, and notices that another cluster is there now.
/// It has the former ID from its own file, or else from the control plane.
fn check_kafka_cluster(edge: &Edge) -> anyhow::Result<()> {
    eventually("the edge to log the switch", TEST_TIMEOUT, || {
        let log = edge.process.log()?;
        let mut lines = log.lines();
        Ok(lines.any(|line| line.contains(PARIS_ID) && line.contains(REPLACING_ID)))
    })
}

/// After their upgrade step, released tests pass, released files apply, and their subscription still has its manager.
fn check_manifests(system: &System) -> anyhow::Result<()> {
    for (name, released, upgraded) in [
        (
            "guarded.yaml",
            "key-less, rate",
            "key-less, paths: [/], rate",
        ),
        // A missing header is now denied by the guard, instead of failing its condition.
        ("guarded.test.yaml", "status: 500", "status: 403"),
    ] {
        let file = system.data_dir().join(MANIFESTS).join(name);
        std::fs::write(
            &file,
            std::fs::read_to_string(&file)?.replace(released, upgraded),
        )?;
    }
    run_tests(system)?;
    let folder = system.data_dir().join(MANIFESTS).display().to_string();
    let applied = system.run(&[
        "apply",
        "-f",
        &folder,
        "--managed-by=shop",
        "--prune",
        "--dry-run",
    ])?;
    ensure!(
        applied.code == 0 && applied.stdout.contains("Subscription"),
        "{applied:?}"
    );
    system
        .json(&["apply", "-f", &folder, "--managed-by=shop"])
        .map(drop)
}

pub(super) fn run_tests(system: &System) -> anyhow::Result<()> {
    let folder = system.data_dir().join(MANIFESTS).display().to_string();
    let results = system.json(&["test", "-f", &folder])?;
    ensure!(results["passed"] == 2, "{results}");
    Ok(())
}

/// Returns a specification for [`SUBSCRIPTIONS`], with or without its key.
pub(super) fn stall_subscription(lists_key: bool) -> Value {
    let keys = Vec::from_iter(lists_key.then(|| json!({"key": "stall-key-0123456789"})));
    json!({"hrid": "stall-till", "applicationHrid": "stall", "planHrid": "silver", "apiKeys": keys})
}

/// Migrates a small installation to the environment `migrated`, and returns it with the report.
pub(super) fn migrate(system: &System) -> anyhow::Result<(Generated, Value)> {
    let size = Size {
        applications: 1,
        ..Size::SMALLEST
    };
    let mut model = Generated::new(size, CALLBACK.parse()?);
    model.apis.truncate(2);
    let gravitee = StandIn::start(model)?;
    let mut command = system.command(&["migrate", "--from", &gravitee.url()]);
    command
        .args([
            "--source-name=gravitee.test",
            "--environment=migrated",
            "-ojson",
        ])
        .env("GRAVITEE_TOKEN", ADMIN_TOKEN)
        .env("GRAVITEE_ENCRYPTION_SECRET", ENCRYPTION_SECRET);
    let report = succeeded("migrate", &command.output()?)?;
    Ok((gravitee.model(), serde_json::from_str(&report)?))
}
