//! The default strategy of an environment, and the ways in which users end a rollout.

use serde_json::json;

use super::fixture::{Fleet, shop};

fn set_default(fleet: &Fleet, strategy: &serde_json::Value) -> anyhow::Result<(i32, String)> {
    let manifest = json!({
        "apiVersion": "tidegate/v1", "kind": "Environment", "metadata": {"name": "DEFAULT"}, "spec": {"rollout": strategy},
    });
    let file = fleet
        .system
        .write("environment.json", &manifest.to_string())?;
    let ran = fleet.system.run(&["apply", "-f", &file])?;
    Ok((ran.code, ran.stderr))
}

#[test]
#[ignore = "waits for the waves of a rollout: make peers"]
fn a_default_strategy_applies_and_users_can_end_a_rollout_at_once() -> anyhow::Result<()> {
    let mut fleet = Fleet::start("1")?;
    let tagged = |version| {
        shop("", 200, version).replace("  type: proxy\n", "  type: proxy\n  tags: [canary]\n")
    };
    let (code, message) = set_default(&fleet, &json!({"waves": ["half"]}))?;
    assert!(
        code != 0 && message.contains("rollout.waves[0]"),
        "{message}"
    );
    let strategy = json!({"waves": ["tag=canary"], "soak": "1h"});
    assert_eq!(set_default(&fleet, &strategy)?.0, 0);
    let file = fleet.system.write("shop.yaml", &tagged("old"))?;
    let options = ["--deploy", "--no-waves", "--allow-breaking"];
    fleet
        .system
        .ok(&[&["apply", "-f", &file][..], &options].concat())?;
    fleet.join("canary", &["--tags", "canary"])?;
    fleet.join("plain", &["--tags", "*"])?;

    let endings: [(&[&str], &str); 3] = [
        (&["rollout", "abort", "Shop"], "has aborted it in wave 1"),
        (
            &["rollback", "Shop", "--to", "2", "--wait"],
            "has rolled back to deployment 2",
        ),
        (&["stop", "Shop"], "has stopped the API"),
    ];
    for (command, reason) in endings {
        let file = fleet.system.write("shop.yaml", &tagged("new"))?;
        fleet.system.ok(&["apply", "-f", &file, "--deploy"])?;
        assert_eq!(fleet.until_changed(1)?, ["canary"]);
        fleet.system.ok(&["rollout", "pause", "Shop"])?;
        assert_eq!(fleet.status()?["state"], "paused");
        fleet.system.ok(command)?;
        fleet.system.ok(&["start", "Shop"])?;
        assert!(fleet.until_rolled_back()?.contains(reason), "{command:?}");
    }
    assert!(!fleet.seen["plain"].contains(&(200, "new".to_owned())));

    rolls_back_despite_a_new_subscription(&mut fleet, &tagged("new"))?;

    // An option replaces one field of the default.
    fleet.deploy(&tagged("new"), "--soak 0s --wait")?;
    assert_eq!(fleet.changed()?, ["canary", "plain"]);
    assert_eq!(fleet.status()?["state"], "completed");

    // A new API has no traffic to protect.
    let other = tagged("first")
        .replace("Shop", "Other")
        .replace("/shop", "/other");
    fleet.system.deploy("other.yaml", &other)?;

    // The default waves do not keep a keyless plan open.
    let closed = |version| tagged(version).replacen("status: published", "status: closed", 1);
    fleet.deploy(&closed("new"), "--wait")?;
    for edge in fleet.addresses()? {
        assert_eq!(tidegate_testkit::http::get(edge, "/shop")?.status, 401);
    }
    fleet.deploy(&closed("newer"), "")?;
    fleet
        .system
        .ok(&["delete", "api", "Shop", "--close-plans"])?;
    assert_eq!(fleet.system.json(&["rollout", "status"])?, json!([]));
    Ok(())
}

/// A rollback would close the new plan, which it cannot while that has a subscription.
fn rolls_back_despite_a_new_subscription(
    fleet: &mut Fleet,
    definition: &str,
) -> anyhow::Result<()> {
    let plan = "  plans:\n    - {name: Gold, status: published, security: {type: api-key}}\n";
    fleet.deploy(&definition.replace("  plans:\n", plan), "")?;
    fleet.until_changed(1)?;
    let (system, candidate) = (&fleet.system, fleet.status()?["deployment"].to_string());
    system.ok(&["app", "create", "buyer"])?;
    let create = "subscription create --api Shop --plan Gold --app buyer";
    let made = system.json(&create.split(' ').collect::<Vec<_>>())?;
    let rejected = system.fails(&["rollback", "Shop", "--to", &candidate])?;
    assert!(rejected.contains("would bypass its gates"), "{rejected}");
    let old = (candidate.parse::<u64>()? - 1).to_string();
    system.ok(&["rollback", "Shop", "--to", &old, "--wait"])?;
    system.ok(&[
        "subscription",
        "close",
        made["id"].as_str().unwrap_or_default(),
    ])?;
    assert!(fleet.changed()?.is_empty());
    Ok(())
}
