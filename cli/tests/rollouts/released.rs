//! An edge of the first release in a cluster that uses rollouts.

use super::fixture::{Fleet, shop};

#[test]
#[ignore = "builds the first release; run by make chaos"]
fn a_released_edge_changes_only_when_a_rollout_completes() -> anyhow::Result<()> {
    let program = tidegate_testkit::released::first_edge()?;
    let mut fleet = Fleet::start("1")?;
    fleet.join("current", &[])?;
    let bundle = fleet.bundle("released", &[])?;
    let edge = fleet
        .system
        .add_edge_of(&program, "released", &bundle, &[])?;
    assert_eq!(fleet.add("released", edge)?, "old");

    fleet.deploy(&shop("", 500, "broken"), "--waves 100% --max-error-rate 5%")?;
    fleet.until("rolled-back")?;
    fleet.until_changed(0)?;
    fleet.deploy(&shop("", 200, "new"), "--waves 50% --soak 1s --approval")?;
    fleet.until("paused")?;
    assert_eq!(fleet.changed()?, ["current"]);
    assert_eq!(fleet.seen["released"].len(), 1);

    fleet.system.ok(&["rollout", "resume", "Shop"])?;
    fleet.until("completed")?;
    fleet.until_changed(2)?;
    assert!(
        fleet.seen["released"]
            .iter()
            .all(|(status, _)| *status == 200)
    );
    Ok(())
}
