//! The status that operators see of the endpoints that an edge monitors.

use std::process::Command;

use anyhow::ensure;
use serde_json::Value;
use tidegate_testkit::{System, TEST_TIMEOUT, Upstream, eventually, http::get};

use crate::definitions::{TIDEGATE, keyless};

/// An API with a live endpoint, a dead one with a health check, and a group whose discovery source
/// is down.
fn definition(alive: std::net::SocketAddr, dead: std::net::SocketAddr) -> String {
    let definition = keyless("Watched", "/watched", alive).replace(
        "      endpoints:\n",
        "      services:
        healthCheck:
          type: http-health-check
          enabled: true
          configuration:
            schedule: '* * * * * *'
            target: /health
            successThreshold: 1
            failureThreshold: 1
      endpoints:
        - name: second
          type: http-proxy
          configuration:
            target: http://DEAD\n",
    );
    let found = "    - name: found
      type: http-proxy
      services:
        discovery:
          type: consul-service-discovery
          enabled: true
          configuration:
            url: http://DEAD
            service: web
  plans:\n";
    let definition = definition.replace("  plans:\n", found);
    definition.replace("DEAD", &dead.to_string())
}

/// Returns the description of an edge from one specific node.
fn described(system: &System, node: &Value) -> anyhow::Result<Value> {
    let text = std::fs::read_to_string(system.endpoints_file())?;
    let mut endpoints: Value = serde_json::from_str(&text)?;
    endpoints["control"] = serde_json::json!([node]);
    let file = system.write(&format!("node-{}.json", node["id"]), &endpoints.to_string())?;
    let command_output = Command::new(&*TIDEGATE)
        .args(["--endpoints", &file])
        .args(["edges", "describe", "edge-1", "-o", "json"])
        .output()?;
    let output_text = String::from_utf8_lossy(&command_output.stderr);
    ensure!(command_output.status.success(), "{node}: {output_text}");
    Ok(serde_json::from_slice(&command_output.stdout)?)
}

#[test]
fn every_node_knows_the_health_of_the_endpoints_of_an_edge() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--nodes", "3", "--no-sample"])?;
    let upstream = Upstream::start("alive")?;
    let dead = "127.0.0.1:1".parse()?;
    system.deploy("watched.yaml", &definition(upstream.address(), dead))?;
    eventually("the dead endpoint to be down", TEST_TIMEOUT, || {
        let edge = system.json(&["edges", "describe", "edge-1"])?;
        let endpoints = edge["endpoints"].as_array().cloned().unwrap_or_default();
        let is_down = endpoints.first().is_some_and(|worst| {
            worst["endpoint"] == "second" && worst["status"] == "DOWN" && worst["since"].is_string()
        });
        Ok(is_down && edge["discovery"][0]["failures"].as_u64() > Some(0))
    })?;
    let text = std::fs::read_to_string(system.endpoints_file())?;
    let endpoints: Value = serde_json::from_str(&text)?;
    let nodes = endpoints["control"].as_array().cloned().unwrap_or_default();
    ensure!(nodes.len() == 3, "{endpoints}");
    for node in &nodes {
        let edge = described(&system, node)?;
        let [down, up] = [&edge["endpoints"][0], &edge["endpoints"][1]];
        assert_eq!(down["api"], "Watched", "{edge}");
        assert_eq!(
            (&down["status"], &up["status"]),
            (&Value::from("DOWN"), &Value::from("UP")),
            "{edge}"
        );
        assert!(
            down["lastError"]
                .as_str()
                .is_some_and(|error| !error.is_empty())
        );
        assert_eq!(up["lastError"], Value::Null, "{edge}");
        let group = &edge["discovery"][0];
        assert_eq!(group["source"], "consul", "{edge}");
        assert_eq!(group["status"], "WAITING", "{edge}");
        assert!(group["lastError"].is_string(), "{edge}");
    }
    the_failing_discovery_is_named(&system)?;
    ejections_are_described(&system, dead)?;
    // Listing queries no edge.
    assert_eq!(system.json(&["edges"])?[0].get("endpoints"), None);
    system.kill("edge-1")?;
    let gone = system.json(&["edges", "describe", "edge-1"])?;
    assert_eq!(gone["endpoints"], Value::Null, "{gone}");
    assert_eq!(gone["queryError"], "it is not connected", "{gone}");
    Ok(())
}

fn the_failing_discovery_is_named(system: &System) -> anyhow::Result<()> {
    for (command, expected) in [
        (["cluster", "doctor"], "DISCOVERY_FAILING"),
        (["status", "Watched"], "the discovery of found fails"),
    ] {
        let arguments = [command, ["-o", "json"]].concat();
        eventually(expected, TEST_TIMEOUT, || {
            Ok(system.run(&arguments)?.stdout.contains(expected))
        })?;
    }
    Ok(())
}

fn ejections_are_described(system: &System, dead: std::net::SocketAddr) -> anyhow::Result<()> {
    let rule = "      loadBalancer: {ejection: {maxPercent: 100}}\n      endpoints:\n";
    let definition = keyless("Ejecting", "/ejecting", dead).replace("      endpoints:\n", rule);
    system.deploy("ejecting.yaml", &definition)?;
    eventually("the dead endpoint to be ejected", TEST_TIMEOUT, || {
        get(system.edge(0)?, "/ejecting")?;
        let ejected = &system.json(&["edges", "describe", "edge-1"])?["ejections"][0];
        Ok(ejected["api"] == "Ejecting"
            && ejected["lastError"] == "no response"
            && ejected["until"].is_string())
    })
}
