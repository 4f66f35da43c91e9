//! An edge of the latest release in a cluster at the highest feature level.

use tidegate_testkit::released::latest_programs;

use super::fixture::{Fleet, shop};

#[test]
#[ignore = "builds the latest release; run by make chaos"]
fn a_released_edge_follows_rollouts() -> anyhow::Result<()> {
    let program = latest_programs()?.join("tidegate-edge");
    let mut fleet = Fleet::start("1")?;
    fleet.join("current", &[])?;
    let bundle = fleet.bundle("released", &[])?;
    let edge = fleet
        .system
        .add_edge_of(&program, "released", &bundle, &["--region", "eu"])?;
    assert_eq!(fleet.add("released", edge)?, "old");

    let options = "--waves region=eu --soak 1s --approval";
    fleet.deploy(&shop("", 200, "new"), options)?;
    fleet.until("paused")?;
    assert_eq!(fleet.changed()?, ["released"]);
    fleet.system.ok(&["rollout", "resume", "Shop"])?;
    fleet.until("completed")?;
    fleet.until_changed(2)?;
    let mut responses = fleet.seen["released"].iter();
    assert!(responses.all(|(status, _)| *status == 200));
    Ok(())
}
