//! What cannot be rolled out, and what a rollout blocks or does not survive.

use tidegate_testkit::{TEST_TIMEOUT, eventually, free_port};

use super::fixture::{Fleet, shop};
use crate::cluster::extra_node::{ExtraNode, restore};

const WAVES: &str = "--waves 100% --soak 1h";

#[test]
fn new_property_source_and_promotion_are_rejected() -> anyhow::Result<()> {
    let mut fleet = Fleet::start("1")?;
    fleet.join("one", &[])?;
    let system = &fleet.system;
    let source = "  services:\n    dynamicProperty:\n      type: http-dynamic-properties\n      \
                  configuration: {schedule: '0 0 0 1 1 *', url: 'http://127.0.0.1:9/'}\n  flows:";
    let definition = shop("", 200, "new").replace("  flows:", source);
    system.ok(&["apply", "-f", &system.write("shop.yaml", &definition)?])?;
    let rejected = system.fails(&["deploy", "Shop", "--waves", "100%"])?;
    assert!(
        rejected.contains("dynamicProperty has changed"),
        "{rejected}"
    );

    system.ok(&["environment", "create", "prod"])?;
    fleet.deploy(&shop("", 200, "new"), WAVES)?;
    let rejected = system.fails(&["promote", "Shop", "--to", "prod"])?;
    assert!(
        rejected.contains("after the rollout completes"),
        "{rejected}"
    );
    Ok(())
}

#[test]
fn restore_pauses_a_rollout() -> anyhow::Result<()> {
    let mut fleet = Fleet::start("1")?;
    fleet.join("one", &[])?;
    fleet.deploy(&shop("", 200, "new"), WAVES)?;
    fleet.until_changed(1)?;
    let system = &fleet.system;
    let path = |name: &str| system.data_dir().join(name).display().to_string();
    let backup = path("full.backup");
    system.ok(&["cluster", "backup", "--to", &backup])?;

    let ports = (free_port()?, free_port()?);
    let restored = restore(system, &[&backup], &path("control-1/root.key"), ports)?;
    assert!(restored.status.success(), "{restored:?}");
    let node = ExtraNode::start_as(system, 7, ports)?;
    let status = ["rollout", "status", "Shop"];
    eventually("the pause", TEST_TIMEOUT, || {
        let ran = node.run(system, &status)?;
        Ok(ran.stdout.contains("the cluster was recovered"))
    })?;
    assert_eq!(node.json(system, &status)?["state"], "paused");
    Ok(())
}
