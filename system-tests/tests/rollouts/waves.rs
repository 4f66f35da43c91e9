//! A rollout that completes, while the cluster changes around it.

use std::time::Duration;

use anyhow::Context as _;
use nix::sys::signal::Signal;
use tidegate_testkit::{EdgeAddresses, TEST_TIMEOUT, eventually, http, wait_for, within};

use super::fixture::{Fleet, shop};

/// Starts `relay` and `us`, which syncs through it, and two edges in the region `eu`.
fn fleet() -> anyhow::Result<Fleet> {
    let mut fleet = Fleet::start("3")?;
    let bundle = fleet.bundle("relay", &["--relays"])?;
    let relay = fleet
        .system
        .add_edge("relay", &bundle, &["--relay", "127.0.0.1:0"])?;
    let via = format!("https://{}", relay.of("relay")?);
    fleet.add("relay", relay)?;
    fleet.join("us", &["--region", "us", "--via", &via])?;
    for name in ["eu-1", "eu-2"] {
        fleet.join(name, &["--region", "eu"])?;
    }
    Ok(fleet)
}

/// Checks that a new key works on every edge, and a revoked one on none.
fn keys_reach_all_edges(fleet: &Fleet) -> anyhow::Result<()> {
    let system = &fleet.system;
    system.ok(&["app", "create", "buyer"])?;
    let create = "subscription create --api Shop --plan Keyed --app buyer";
    let made = system.json(&create.split(' ').collect::<Vec<_>>())?;
    let key = [(
        "X-Gravitee-Api-Key",
        made["apiKey"].as_str().context("a key")?,
    )];
    let all_respond = |status| {
        for edge in fleet.addresses()? {
            if http::get_with(edge, "/shop", &key)?.status != status {
                return Ok(false);
            }
        }
        Ok(true)
    };
    eventually("the key to work", TEST_TIMEOUT, || all_respond(200))?;
    let subscription = made["id"].as_str().context("an id")?;
    let keys = system.json(&["key", "list", "--subscription", subscription])?;
    system.ok(&["key", "revoke", keys[0]["id"].as_str().context("a key")?])?;
    within("the key to be rejected", Duration::from_secs(1), || {
        all_respond(401)
    })
}

/// Stops an edge as an operator does, and returns the first version that it serves after its restart.
fn restart(fleet: &mut Fleet, name: &str) -> anyhow::Result<String> {
    let stopped = fleet.system.signal(name, Signal::SIGTERM)?;
    let file = fleet.system.data_dir().join(name).join("endpoints.json");
    if file.exists() {
        std::fs::remove_file(&file)?;
    }
    fleet.system.restart(&stopped)?;
    let edge = wait_for("the edge to listen", TEST_TIMEOUT, || {
        EdgeAddresses::read(&file).map(Some)
    })?;
    fleet.add(name, edge)
}

#[test]
#[ignore = "waits for the waves of a rollout: make peers"]
fn waves_advance_across_restarts_and_a_change_of_leader() -> anyhow::Result<()> {
    let mut fleet = fleet()?;
    let options = "--waves region=eu:50%,region=eu,region=us --soak 1s --approval";
    fleet.deploy(&shop("", 200, "new"), options)?;
    assert!(fleet.until("paused")?.contains("waits for approval"));
    let first = fleet.changed()?;
    assert!(first == ["eu-1"] || first == ["eu-2"], "{first:?}");
    keys_reach_all_edges(&fleet)?;
    assert_eq!(restart(&mut fleet, &first[0])?, "new");

    // Neither a second deployment nor a repeated apply gets past the waves.
    let system = &fleet.system;
    assert!(
        system
            .fails(&["deploy", "Shop"])?
            .contains("being rolled out")
    );
    let file = system.write("shop.yaml", &shop("", 200, "new"))?;
    system.ok(&["apply", "-f", &file, "--deploy"])?;
    let other = system.write("other.yaml", &shop("", 200, "other"))?;
    let rejected = system.fails(&["apply", "-f", &other, "--deploy"])?;
    assert!(rejected.contains("being rolled out"), "{rejected}");
    assert_eq!(fleet.changed()?, first);

    fleet.system.ok(&["rollout", "resume", "Shop"])?;
    let leader = &fleet.system.json(&["cluster", "status"])?["leaderId"];
    fleet.system.kill(&format!("control-{leader}"))?;
    assert!(fleet.until("paused")?.starts_with("wave 2 of 4"));
    assert_eq!(fleet.until_changed(2)?, ["eu-1", "eu-2"]);
    assert_eq!(fleet.join("eu-late", &["--region", "eu"])?, "new");
    assert_eq!(fleet.join("us-late", &["--region", "us"])?, "old");

    fleet.system.ok(&["rollout", "resume", "Shop"])?;
    assert!(fleet.until("paused")?.starts_with("wave 3 of 4"));
    assert_eq!(
        fleet.changed()?,
        ["eu-1", "eu-2", "eu-late", "us", "us-late"]
    );
    assert_eq!(fleet.seen["relay"].len(), 1);
    fleet.system.ok(&["rollout", "resume", "Shop"])?;
    fleet.until("completed")?;
    assert_eq!(fleet.changed()?.len(), 6);
    let mut responses = fleet.seen.values().flatten();
    assert!(
        responses.all(|(status, _)| *status == 200),
        "{:?}",
        fleet.seen
    );
    assert!(
        fleet
            .system
            .fails(&["rollout", "abort", "Shop"])?
            .contains("is not in progress")
    );
    Ok(())
}
