//! Rollouts of shared policy groups, dictionaries and the organisation's flows.

use serde_json::Value;
use tidegate_testkit::{TEST_TIMEOUT, wait_for};

use super::fixture::{Fleet, shop_with};

/// An asset that `Shop` uses.
struct Asset {
    kind: &'static str,
    name: &'static str,
    /// The steps with which `Shop` uses it.
    steps: &'static str,
    /// Returns a version that makes `Shop` respond with this text, or fail if the text is `broken`.
    version: fn(&str) -> String,
}

fn mock(text: &str) -> String {
    let status = if text == "broken" { 500 } else { 200 };
    format!("{{policy: mock, configuration: {{status: '{status}', content: {text}}}}}")
}

fn manifest(kind: &str, name: &str, spec: &str) -> String {
    format!(
        "{{apiVersion: tidegate/v1, kind: {kind}, metadata: {{name: {name}, id: {name}}}, spec: {{{spec}}}}}"
    )
}

impl Asset {
    fn run(&self, fleet: &Fleet, command: &str) -> anyhow::Result<Value> {
        let mut words: Vec<_> = command.split(' ').collect();
        words.extend([self.name, "--kind", self.kind]);
        fleet.system.json(&words)
    }

    fn deploy(&self, fleet: &Fleet, text: &str, options: &str) -> anyhow::Result<Value> {
        let file = fleet.system.write("asset.yaml", &(self.version)(text))?;
        fleet.system.ok(&["apply", "-f", &file])?;
        self.run(fleet, &format!("deploy {options}"))
    }

    /// Sends requests until the rollout has left the state `running`, and returns its status.
    fn until_stopped(&self, fleet: &mut Fleet) -> anyhow::Result<Value> {
        wait_for("the rollout to pause or end", TEST_TIMEOUT, || {
            (0..10).try_for_each(|_| fleet.changed().map(drop))?;
            Ok(Some(self.run(fleet, "rollout status")?)
                .filter(|status| status["state"] != "running"))
        })
    }

    fn rolls_back_a_bad_version_and_completes_a_good_one(&self) -> anyhow::Result<()> {
        let mut fleet = Fleet::of_two()?;
        self.deploy(&fleet, "old", "--wait")?;
        fleet.deploy(&shop_with(self.steps), "--wait")?;

        self.deploy(&fleet, "broken", "--waves region=eu --soak 1h")?;
        let status = self.until_stopped(&mut fleet)?;
        assert!(
            status["state"] == "rolled-back" && status["reason"].to_string().contains("status 500"),
            "{status:#}"
        );
        fleet.until_changed(0)?;
        assert_eq!(fleet.seen["two"].len(), 1, "{:?}", fleet.seen);
        let again = format!("{:?}", self.run(&fleet, "deploy --wait").err());
        assert!(
            again.contains("status 500") && again.contains("--force"),
            "{again}"
        );

        self.deploy(&fleet, "new", "--waves region=eu --soak 0s --approval")?;
        assert_eq!(self.until_stopped(&mut fleet)?["state"], "paused");
        assert_eq!(fleet.changed()?, ["one"]);
        assert_eq!(fleet.join("late", &["--region", "eu"])?, "new");
        assert_eq!(
            fleet.system.json(&["rollout", "list"])?[0]["kind"],
            self.kind
        );
        let meanwhile = format!("{:?}", self.deploy(&fleet, "other", "--wait").err());
        assert!(meanwhile.contains("being rolled out"), "{meanwhile}");

        self.run(&fleet, "rollout resume")?;
        assert_eq!(self.until_stopped(&mut fleet)?["state"], "completed");
        assert_eq!(fleet.changed()?.len(), 3);
        assert!(
            fleet.seen["two"].contains(&(200, "new".to_owned())),
            "{:?}",
            fleet.seen
        );
        Ok(())
    }
}

const GROUP: Asset = Asset {
    kind: "shared-policy-group",
    name: "common",
    steps: "{policy: shared-policy-group-policy, configuration: {sharedPolicyGroupId: common}}",
    version: |text| {
        manifest(
            "SharedPolicyGroup",
            "common",
            &format!("apiType: proxy, phase: request, steps: [{}]", mock(text)),
        )
    },
};

#[test]
#[ignore = "waits for the waves of a rollout: make peers"]
fn a_default_strategy_can_include_shared_resources() -> anyhow::Result<()> {
    let mut fleet = Fleet::of_two()?;
    GROUP.deploy(&fleet, "old", "--wait")?;
    fleet.deploy(&shop_with(GROUP.steps), "--wait")?;
    let is_advised = |fleet: &Fleet| {
        anyhow::Ok(
            fleet
                .system
                .run(&["cluster", "doctor", "-o", "json"])?
                .stdout
                .contains("DEFAULT_STRATEGY_MISSING"),
        )
    };
    assert!(is_advised(&fleet)?);
    let set_default = |fleet: &Fleet, more: &str| {
        let spec = format!("rollout: {{waves: [region=eu], soak: 0s, approval: true{more}}}");
        let file = fleet.system.write(
            "environment.yaml",
            &manifest("Environment", "DEFAULT", &spec),
        )?;
        fleet.system.ok(&["apply", "-f", &file])
    };
    set_default(&fleet, "")?;
    assert!(is_advised(&fleet)?);
    assert_ne!(
        GROUP.deploy(&fleet, "second", "--wait")?["rollingOut"],
        true
    );

    set_default(&fleet, ", sharedResources: true")?;
    assert!(!is_advised(&fleet)?);
    assert_ne!(
        GROUP.deploy(&fleet, "old", "--no-waves --wait")?["rollingOut"],
        true
    );
    let file = fleet.system.write("asset.yaml", &(GROUP.version)("new"))?;
    let applied = fleet.system.run(&["apply", "-f", &file, "--deploy"])?;
    assert!(
        applied.stderr.contains("--kind shared-policy-group"),
        "{applied:?}"
    );
    assert_eq!(GROUP.until_stopped(&mut fleet)?["state"], "paused");
    assert_eq!(fleet.changed()?, ["one"]);
    Ok(())
}

#[test]
#[ignore = "waits for the waves of a rollout: make peers"]
fn a_shared_policy_group_rolls_out_in_waves() -> anyhow::Result<()> {
    GROUP.rolls_back_a_bad_version_and_completes_a_good_one()
}

#[test]
#[ignore = "repeats the case above with another kind: make peers"]
fn a_dictionary_rolls_out_in_waves() -> anyhow::Result<()> {
    Asset {
        kind: "dictionary",
        name: "texts",
        steps: r#"{policy: mock, configuration: {status: '200', content: "{#dictionaries['texts']['shop']}"}},
            {policy: mock, condition: "{#dictionaries['texts']['shop'] == 'broken'}", configuration: {status: '500'}}"#,
        version: |text| manifest("Dictionary", "texts", &format!("type: manual, properties: {{shop: {text}}}")),
    }
    .rolls_back_a_bad_version_and_completes_a_good_one()
}

#[test]
#[ignore = "repeats the case above with another kind: make peers"]
fn the_flows_of_the_organization_roll_out_in_waves() -> anyhow::Result<()> {
    Asset {
        kind: "organization",
        name: "DEFAULT",
        steps: "",
        version: |text| {
            manifest(
                "Organization",
                "DEFAULT",
                &format!("flows: [{{name: all, request: [{}]}}]", mock(text)),
            )
        },
    }
    .rolls_back_a_bad_version_and_completes_a_good_one()
}
