//! Warnings about APIs that rely on a client address that can be forged.

use anyhow::Context as _;
use tidegate_testkit::System;

use super::{fixtures::finding, fixtures::join, fixtures::listed, fixtures::mock, fixtures::shop};
use crate::definitions::TIDEGATE;

const FILTER: &str = "{policy: ip-filtering, configuration: {whitelistIps: [192.0.2.1]}}";
const CODE: &str = "CLIENT_ADDRESS_UNTRUSTED";

#[test]
fn deploy_and_doctor_warn_while_an_entitled_edge_trusts_all_clients() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample", "--edges", "0"])?;
    join(&system, "careful", &[])?;
    join(
        &system,
        "open",
        &["--tags", "public", "--trusted-proxies", "0.0.0.0/0"],
    )?;
    assert_eq!(listed(&system, "open")?["trustsAllClients"], true);
    let apply = |step: &str, tag: &str| {
        let file = system.write("shop.yaml", &format!("{}  tags: [{tag}]\n", shop(step)))?;
        let ran = system.run(&["apply", "-f", &file, "--deploy"])?;
        anyhow::ensure!(ran.code == 0, "{}", ran.stderr);
        Ok(ran.stderr)
    };
    for (step, tag) in [(FILTER, "internal"), (&mock("hello"), "public")] {
        let notes = apply(step, tag)?;
        assert!(!notes.contains("client address"), "{notes}");
        assert_eq!(finding(&system, CODE)?, None);
    }

    let applied = apply(FILTER, "public")?;
    let deployed = system.run(&["deploy", "Shop"])?.stderr;
    let rolled_back = system.run(&["rollback", "Shop", "--to", "3"])?.stderr;
    for output_text in [applied, deployed, rolled_back] {
        assert!(
            output_text.contains("ip-filtering relies on the client address"),
            "{output_text}"
        );
        assert!(
            output_text.contains("on edge open [client-address-untrusted]")
                && output_text.matches("--trusted-proxies").count()
                    == output_text.matches("[client-address-untrusted]").count(),
            "{output_text}"
        );
    }
    let found = finding(&system, CODE)?.context("a finding")?;
    assert!(found.ends_with(": api \"Shop\""), "{found}");
    Ok(())
}

#[test]
fn a_filter_in_a_shared_policy_group_counts_for_its_apis() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample", "--edges", "0"])?;
    join(&system, "open", &["--trusted-proxies", "0.0.0.0/0"])?;
    let group = format!(
        "{{apiVersion: tidegate/v1, kind: SharedPolicyGroup, metadata: {{name: Office, id: office}},
          spec: {{apiType: proxy, phase: request, steps: [{FILTER}]}}}}"
    );
    system.deploy("group.yaml", &group)?;
    let step = "{policy: shared-policy-group-policy, configuration: {sharedPolicyGroupId: office}}";
    system.deploy("shop.yaml", &shop(step))?;
    for what in [["group", "Office"], ["api", "Shop"]] {
        let deployed = system.json(&["deploy", what[0], what[1]])?;
        assert_eq!(deployed["notices"][0]["code"], "client-address-untrusted");
    }
    Ok(())
}
