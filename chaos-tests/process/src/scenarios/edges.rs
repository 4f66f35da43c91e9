//! Edge crashes, control-plane outages and invalid joins.

use std::{fs, time::Duration};

use anyhow::ensure;
use serde_json::json;
use tidegate_testkit::{CommandOutput, eventually, http};

use super::Scenario;
use crate::{
    cluster::{ClusterSpec, DEFAULT_CLUSTER},
    world::World,
};

const TIMEOUT: Duration = Duration::from_secs(60);

/// An edge killed while applying a new configuration restarts with a complete one.
pub(super) const KILLED_EDGES: Scenario = Scenario {
    name: "killed-edges",
    description: "SIGKILL of an edge, again and again, while deployments reach it",
    spec: DEFAULT_CLUSTER,
    is_short: false,
    run: |world| {
        for round in 0..6 {
            let edge = round % 2;
            world.cluster.kill_edge(edge)?;
            world.cluster.restart_edge(edge)?;
            world.sleep_secs(1);
        }
        world.workload.await_deployment()
    },
};

/// Traffic needs no control plane, even if edges restart and certificates expire meanwhile.
pub(super) const NO_CONTROL_PLANE: Scenario = Scenario {
    name: "no-control-plane",
    description: "all nodes are down for two certificate lifetimes, and an edge restarts",
    spec: ClusterSpec {
        // An edge can renew with its key for seven certificate lifetimes, which is longer than its
        // reconnect backoff.
        settings: &["--certificate-lifetime", "15s"],
        ..DEFAULT_CLUSTER
    },
    is_short: false,
    run: |world| {
        world.cluster.kill(&[1, 2, 3])?;
        world.sleep_secs(15);
        world.cluster.kill_edge(0)?;
        world.cluster.restart_edge(0)?;
        world.sleep_secs(15);
        world.cluster.restart(&[1, 2, 3])?;
        // Edges renew with the keys they joined with.
        world.workload.await_deployment()
    },
};

/// A join bundle admits only its number of uses, only until it expires, and never under another
/// edge's name.
pub(super) const REPLAYED_TOKENS: Scenario = Scenario {
    name: "replayed-tokens",
    description: "edges join with a used bundle, an expired one, or a valid one under another edge's name",
    spec: DEFAULT_CLUSTER,
    is_short: false,
    run: |world| {
        let cluster = &mut world.cluster;
        let used = cluster.run_path("edges.join");
        let (expired, good) = (
            cluster.run_path("expired.join"),
            cluster.run_path("good.join"),
        );
        let token = ["token", "create", "--kind", "edge", "--write"];
        cluster.ok(&[&token[..], &[&expired, "--ttl", "1s"]].concat())?;
        cluster.ok(&[&token[..], &[&good]].concat())?;
        world.sleep_secs(2);
        let cluster = &world.cluster;
        for (number, name, bundle) in [
            (3, "edge-3", &used),
            (4, "edge-4", &expired),
            (5, "edge-1", &good),
        ] {
            world
                .timeline
                .fault(format_args!("an impostor joins as {name} with {bundle}"));
            let thief = cluster.add_edge(number, name, bundle)?;
            eventually(&format!("{name} to be rejected"), TIMEOUT, || {
                Ok(thief.status()?["alarms"]["IDENTITY"].is_number())
            })?;
            let status = thief.status()?;
            ensure!(
                status["connected"] == false && status["active"].is_null(),
                "{name} was admitted: {status}"
            );
        }
        world.workload.await_deployment()
    },
};

/// An edge that cannot run an API rejects it by name and keeps the previous version, also after a
/// restart. Other deployments are not blocked.
pub(super) const REJECTED_OBJECT: Scenario = Scenario {
    name: "refused-object",
    description: "an API that one of two edges cannot run is deployed, that edge restarts, and the API is fixed",
    spec: DEFAULT_CLUSTER,
    is_short: false,
    run: |world| {
        // From now on edge-2 has a system proxy and edge-1 has none.
        world.cluster.kill_edge(1)?;
        let proxy = ["--system-proxy", "http://10.77.0.1:3128"];
        let edge = &mut world.cluster.edges[1].process;
        edge.arguments.extend(proxy.map(str::to_owned));
        world.cluster.restart_edge(1)?;

        let first = deploy_version(world, "1", false)?;
        ensure!(first.code == 0, "{}", first.stderr);
        world
            .timeline
            .fault("an API is deployed that edge-1 cannot run");
        let refused = deploy_version(world, "2", true)?.stderr;
        let is_explained = refused.contains("edge-1") && refused.contains("useSystemProxy");
        ensure!(is_explained && !refused.contains("edge-2"), "{refused}");
        assert_version(world, "1")?;
        world.workload.await_deployment()?;
        world.cluster.kill_edge(0)?;
        world.cluster.restart_edge(0)?;
        assert_version(world, "1")?;

        let mended = deploy_version(world, "3", false)?;
        ensure!(mended.code == 0, "{}", mended.stderr);
        assert_version(world, "3")
    },
};

/// Deploys an API that reports its version in a header and optionally requires a system proxy.
fn deploy_version(
    world: &World,
    version: &str,
    wants_proxy: bool,
) -> anyhow::Result<CommandOutput> {
    let upstream = world.cluster.upstream.address();
    let header = json!({"addHeaders": [{"name": "x-version", "value": version}]});
    let proxy = json!({"proxy": {"enabled": wants_proxy, "useSystemProxy": wants_proxy}});
    let definition = json!({
        "apiVersion": "tidegate/v1",
        "kind": "Api",
        "metadata": {"name": "Picky"},
        "spec": {
            "type": "proxy",
            "apiVersion": "1.0",
            "listeners": [{
                "type": "http",
                "paths": [{"path": "/picky"}],
                "entrypoints": [{"type": "http-proxy"}],
            }],
            "endpointGroups": [{
                "name": "default",
                "type": "http-proxy",
                "endpoints": [{
                    "name": "first",
                    "type": "http-proxy",
                    "configuration": {"target": format!("http://{upstream}")},
                    "sharedConfigurationOverride": proxy,
                }],
            }],
            "flows": [{
                "name": "version",
                "response": [{"policy": "transform-headers", "configuration": header}],
            }],
            "plans": [{
                "id": "picky-free",
                "name": "Free",
                "security": {"type": "key-less"},
                "status": "published",
            }],
        },
    });
    let file = world.cluster.run_path("picky.json");
    fs::write(&file, definition.to_string())?;
    let apply = ["apply", "-f", &file, "--deploy", "--wait"];
    world.cluster.run(&apply)
}

/// Asserts that edge-1 serves the given version.
fn assert_version(world: &World, version: &str) -> anyhow::Result<()> {
    let response = http::get(world.cluster.edges[0].target.address, "/picky")?;
    let found = response.header("x-version");
    ensure!(
        found == Some(version),
        "found {found:?}, expected {version}"
    );
    Ok(())
}
