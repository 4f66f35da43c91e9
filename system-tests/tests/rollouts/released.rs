//! An edge of the latest release in a cluster at the highest feature level.

use tidegate_testkit::{http, released::latest_programs};

use super::fixture::{Fleet, shop};

/// Its condition fails to evaluate for a request with the header `X-Fail`. In `tidegate/v2` that request then fails.
const ORGANIZATION: &str = r#"
apiVersion: tidegate/v2
kind: Organization
metadata: {name: DEFAULT}
spec:
  flows:
    - request:
        - policy: policy-interrupt
          condition: "{#request.headers['X-Fail'] != null && #request.headers['X-Missing'][0] == 'a'}"
          configuration: {statusCode: 403}
"#;
/// A step with a setting that the latest release has added.
const STEP: &str = "{policy: rate-limit, configuration: {onUnreachable: local, rate: {limit: 100000, periodTime: 1, periodTimeUnit: SECONDS}}}, ";

#[test]
#[ignore = "builds the latest release; run by make chaos"]
fn a_released_edge_runs_the_settings_of_its_release_and_follows_rollouts() -> anyhow::Result<()> {
    let program = latest_programs()?.join("tidegate-edge");
    let mut fleet = Fleet::start("1")?;
    let file = fleet.system.write("organization.yaml", ORGANIZATION)?;
    fleet
        .system
        .ok(&["apply", "-f", &file, "--deploy", "--allow-breaking"])?;
    fleet.join("current", &[])?;
    let bundle = fleet.bundle("released", &[])?;
    let edge = fleet
        .system
        .add_edge_of(&program, "released", &bundle, &["--region", "eu"])?;
    let address = edge.of("http")?;
    assert_eq!(fleet.add("released", edge)?, "old");
    let failed = http::get_with(address, "/shop", &[("X-Fail", "yes")])?;
    assert_eq!(failed.status, 500);

    let options = "--waves region=eu --soak 1s --approval";
    fleet.deploy(&shop(STEP, 200, "new"), options)?;
    fleet.until("paused")?;
    assert_eq!(fleet.changed()?, ["released"]);
    fleet.system.ok(&["rollout", "resume", "Shop"])?;
    fleet.until("completed")?;
    fleet.until_changed(2)?;
    let mut responses = fleet.seen["released"].iter();
    assert!(responses.all(|(status, _)| *status == 200));
    Ok(())
}
