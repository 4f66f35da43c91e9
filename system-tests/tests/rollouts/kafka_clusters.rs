//! Which cluster each edge chooses during a switch. No broker is needed for that.

use serde_json::{Value, json};
use tidegate_testkit::{System, TEST_TIMEOUT, eventually, kafka::own_address};

use super::fixture::Fleet;

/// An API with the endpoints `a-VERSION` and `b-VERSION`, for the tenants `a` and `b`.
fn orders(version: &str) -> String {
    let endpoints = ["a", "b"].map(|tenant| {
        let name = format!("{tenant}-{version}");
        json!({"name": name, "tenants": [tenant], "configuration": {"bootstrapServers": format!("{name}.invalid:9092")}})
    });
    with_endpoints(&endpoints)
}

fn with_endpoints(endpoints: &[Value]) -> String {
    let spec = json!({
        "type": "native",
        "listeners": [{"host": "orders"}],
        "endpointGroups": [{"endpoints": endpoints}],
        "plans": [{"name": "Free", "security": "key-less"}],
    });
    json!({"apiVersion": "tidegate/v2", "kind": "Api", "metadata": {"name": "Orders"}, "spec": spec}).to_string()
}

fn join(fleet: &mut Fleet, region: &str, tenant: &str) -> anyhow::Result<String> {
    let settings = [
        "--region",
        region,
        "--tenant",
        tenant,
        "--kafka-plain",
        "127.0.0.1:0",
    ];
    fleet.join(&format!("edge-{region}"), &settings)
}

/// Waits until the regions, in their order, use these endpoints.
fn until_used(system: &System, endpoints: &[&str]) -> anyhow::Result<()> {
    eventually(
        &format!("the endpoints {endpoints:?}"),
        TEST_TIMEOUT,
        || {
            let status = system.json(&["status", "Orders"])?;
            let clusters = status[0]["clusters"].as_array().into_iter().flatten();
            Ok(clusters
                .filter_map(|cluster| cluster["endpoint"].as_str())
                .collect::<Vec<_>>()
                == endpoints)
        },
    )
}

#[test]
#[ignore = "waits for the waves of a rollout: make peers"]
fn a_tenant_switches_as_a_whole_and_its_disconnected_edges_are_named() -> anyhow::Result<()> {
    let mut fleet = Fleet::start("1")?;
    for (region, tenant) in [("r1", "a"), ("r2", "a"), ("r3", "b")] {
        join(&mut fleet, region, tenant)?;
    }
    fleet.system.deploy("orders.json", &orders("old"))?;
    let file = fleet.system.write("orders.json", &orders("new"))?;
    fleet.system.ok(&["apply", "-f", &file])?;
    fleet.system.ok(&[
        "deploy",
        "Orders",
        "--waves",
        "region=r1",
        "--soak",
        "1h",
        "--allow-failures",
    ])?;
    until_used(&fleet.system, &["a-new", "a-new", "b-old"])?;

    join(&mut fleet, "r4", "a")?;
    join(&mut fleet, "r5", "c")?;
    let system = &fleet.system;
    until_used(system, &["a-new", "a-new", "b-old", "a-new"])?;
    system.ok(&["rollout", "abort", "Orders"])?;
    until_used(system, &["a-old", "a-old", "b-old", "a-old"])?;
    eventually("the tenant without an endpoint", TEST_TIMEOUT, || {
        let status = system.json(&["status", "Orders"])?;
        let mut reasons = status[0]["reasons"].as_array().into_iter().flatten();
        Ok(reasons.any(|reason| reason["region"] == "r5" && reason["health"] == "down"))
    })?;

    let mistyped = orders("old")
        .replace(r#"["a"]"#, r#"["A"]"#)
        .replace(r#"["b"]"#, "[]");
    let file = system.write("orders.json", &mistyped)?;
    let preview = system.json(&["apply", "-f", &file, "--deploy", "--dry-run"])?;
    assert!(
        preview.to_string().contains("unreachable-endpoint"),
        "{preview}"
    );

    for edge in ["edge-r5", "edge-r2"] {
        system.kill(edge)?;
    }
    let file = system.write("orders.json", &orders("next"))?;
    eventually("the disconnected edge in the impact", TEST_TIMEOUT, || {
        let preview = system.json(&["apply", "-f", &file, "--dry-run"])?;
        Ok(preview.to_string().contains("until they return: edge-r2."))
    })
}

#[test]
fn waves_that_cannot_take_a_switching_edge_are_rejected() -> anyhow::Result<()> {
    let tagged = |version: &str| {
        orders(version).replace(
            r#""type":"native""#,
            &format!(r#""type":"native","tags":["{version}"]"#),
        )
    };
    let fleet = Fleet::start("1")?;
    let (system, bundle) = (&fleet.system, fleet.bundle("tagged", &[])?);
    system.add_edge(
        "tagged",
        &bundle,
        &["--tags", "old", "--kafka-plain", "127.0.0.1:0"],
    )?;
    system.deploy("orders.json", &tagged("old"))?;
    until_used(system, &["a-old"])?;
    let file = system.write("orders.json", &tagged("new"))?;
    system.ok(&["apply", "-f", &file, "--allow-breaking"])?;
    let error = system.fails(&["deploy", "Orders", "--waves", "50%", "--allow-breaking"])?;
    assert!(
        error.contains("would keep the old Kafka cluster"),
        "{error}"
    );
    Ok(())
}

#[test]
#[ignore = "waits for the waves of a rollout: make peers"]
fn a_switch_to_an_unreachable_cluster_is_rolled_back() -> anyhow::Result<()> {
    let mut fleet = Fleet::start("1")?;
    join(&mut fleet, "r1", "a")?;
    let system = &fleet.system;
    system.deploy("orders.json", &orders("old"))?;
    let closed = orders("new").replace("a-new.invalid", &own_address().to_string());
    system.ok(&["apply", "-f", &system.write("orders.json", &closed)?])?;
    system.ok(&["deploy", "Orders", "--waves", "region=r1", "--soak", "1h"])?;
    eventually("the rollback", TEST_TIMEOUT, || {
        let status = system.json(&["rollout", "status", "Orders"])?;
        Ok(status
            .to_string()
            .contains("cannot reach the new Kafka cluster"))
    })?;
    until_used(system, &["a-old"])
}
