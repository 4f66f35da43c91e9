//! Edges that sync from the control plane through a relay, using the real binaries.

use std::{fs, process::Command, time::Duration};

use super::fixtures::relay_url;
use crate::{
    cluster::{extra_node::ExtraNode, secrets_rotation::subscribe},
    definitions::{TIDEGATE, keyed, keyless},
};

use serde_json::Value;
use tidegate_testkit::{
    EdgeAddresses, System, TEST_TIMEOUT, Traffic, Upstream, eventually, free_port, http, wait_for,
    within,
};

/// Creates an edge token with extra settings, and returns the path of its bundle.
fn bundle(system: &System, name: &str, settings: &[&str]) -> anyhow::Result<String> {
    let file = system.data_dir().join(name).display().to_string();
    let create = ["token", "create", "--kind", "edge", "--write", &file];
    system.ok(&[&create, settings].concat())?;
    Ok(file)
}

/// Starts a system with no edges of its own, a relay, and an edge behind the relay.
fn relayed() -> anyhow::Result<(System, EdgeAddresses, EdgeAddresses)> {
    let system = System::start(&TIDEGATE, &["--edges", "0", "--no-sample"])?;
    let grant = bundle(&system, "relay.join", &["--relays"])?;
    let relay = system.add_edge("relay", &grant, &["--relay", "127.0.0.1:0"])?;
    let grant = bundle(&system, "leaf.join", &[])?;
    let via = relay_url(&relay)?;
    let leaf = system.add_edge("leaf", &grant, &["--via", &via])?;
    eventually("the edge to follow through the relay", TEST_TIMEOUT, || {
        Ok(listed(&system, "leaf")?["relay"] == "relay")
    })?;
    Ok((system, relay, leaf))
}

/// Returns an edge's entry in the edge list; null until it has connected.
fn listed(system: &System, edge: &str) -> anyhow::Result<Value> {
    let edges = system.json(&["edges"])?;
    let mut edges = edges.as_array().into_iter().flatten();
    let found = edges.find(|listed| listed["id"] == edge);
    Ok(found.cloned().unwrap_or_default())
}

/// Returns the status that an edge reports about itself.
fn node(edge: &EdgeAddresses) -> anyhow::Result<Value> {
    http::get(edge.of("technical")?, "/_node")?.json()
}

#[test]
fn an_edge_is_served_through_a_relay_until_it_is_revoked() -> anyhow::Result<()> {
    let (system, relay, leaf) = relayed()?;
    an_edge_behind_a_relay_is_as_good_as_any(&system, &relay, &leaf)?;
    a_revoked_edge_behind_a_relay_is_cut_off_within_a_second(&system, &leaf)
}

fn an_edge_behind_a_relay_is_as_good_as_any(
    system: &System,
    relay: &EdgeAddresses,
    leaf: &EdgeAddresses,
) -> anyhow::Result<()> {
    let upstream = Upstream::start("paid")?;
    // Waits for all edges that must serve the API, including those behind relays.
    system.deploy("paid.yaml", &keyed("Paid", "/paid", upstream.address()))?;
    assert_eq!(http::get(leaf.of("http")?, "/paid")?.status, 401);

    // Keys are hashed with a secret that relays do not forward.
    system.ok(&["app", "create", "shop"])?;
    let subscribe = [
        "subscription",
        "create",
        "--api",
        "Paid",
        "--plan",
        "Keyed",
        "--app",
        "shop",
    ];
    let made = system.json(&subscribe)?;
    let key = made["apiKey"].as_str().unwrap_or_default();
    let with_key = |edge: &EdgeAddresses| {
        let response = http::get_with(edge.of("http")?, "/paid", &[("X-Gravitee-Api-Key", key)]);
        anyhow::Ok(response?.status == 200)
    };
    eventually("the key to work", TEST_TIMEOUT, || {
        Ok(with_key(relay)? && with_key(leaf)?)
    })?;

    // Queries are routed through the relay.
    let described = system.json(&["edges", "describe", "leaf"])?;
    assert!(described["endpoints"].is_array(), "{described}");

    // The edge's rejection is reported to the deploying operator.
    let proxied = "          sharedConfigurationOverride:
            proxy:
              enabled: true
              useSystemProxy: true
          configuration:";
    let definition = keyless("Proxied", "/proxied", upstream.address());
    let definition = definition.replace("          configuration:", proxied);
    let file = system.write("proxied.yaml", &definition)?;
    system.fails(&["apply", "-f", &file, "--deploy", "--wait"])?;
    eventually("the rejection to be listed", TEST_TIMEOUT, || {
        Ok(listed(system, "leaf")?["lastRejection"].is_string())
    })?;
    Ok(())
}

#[test]
fn an_edge_behind_a_relay_gets_rotated_keys() -> anyhow::Result<()> {
    let (system, _relay, leaf) = relayed()?;
    let upstream = Upstream::start("paid")?;
    system.deploy("paid.yaml", &keyed("Paid", "/paid", upstream.address()))?;
    let old = subscribe(&system, "old")?;
    system.ok(&["cluster", "rotate", "secrets"])?;
    for key in [old, subscribe(&system, "new")?] {
        let headers = [("X-Gravitee-Api-Key", key.as_str())];
        eventually("the key to work", TEST_TIMEOUT, || {
            Ok(http::get_with(leaf.of("http")?, "/paid", &headers)?.status == 200)
        })?;
    }
    assert_eq!(listed(&system, "leaf")?["relay"], "relay");
    Ok(())
}

fn a_revoked_edge_behind_a_relay_is_cut_off_within_a_second(
    system: &System,
    leaf: &EdgeAddresses,
) -> anyhow::Result<()> {
    assert_eq!(node(leaf)?["connected"], true);
    system.ok(&["edges", "revoke", "leaf"])?;
    within("its stream to be cut", Duration::from_secs(1), || {
        Ok(node(leaf)?["connected"] == false)
    })
}

#[test]
fn edges_leave_a_relay_that_is_gone_and_lose_nothing() -> anyhow::Result<()> {
    let (system, _relay, leaf) = relayed()?;
    let upstream = Upstream::start("steady")?;
    system.deploy("a.yaml", &keyless("Steady", "/steady", upstream.address()))?;
    let traffic = Traffic::start(leaf.of("http")?, "/steady");
    let relay = system.kill("relay")?;
    eventually("the edge to follow a node", TEST_TIMEOUT, || {
        let leaf = listed(&system, "leaf")?;
        Ok(leaf["connected"] == true && leaf["relay"].is_null())
    })?;
    let file = system.write("b.yaml", &keyless("Later", "/later", upstream.address()))?;
    system.ok(&["apply", "-f", &file, "--deploy"])?;
    eventually("the change to arrive", TEST_TIMEOUT, || {
        Ok(http::get(leaf.of("http")?, "/later")?.status == 200)
    })?;
    system.restart(&relay)?;
    let (sent, failed) = traffic.finish();
    assert!(sent > 0 && failed == 0, "{failed} of {sent} failed");
    Ok(())
}

#[test]
fn relaying_requires_relay_token() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--edges", "0", "--no-sample"])?;
    let grant = bundle(&system, "plain.join", &["--uses", "2"])?;
    let plain = system.add_edge("plain", &grant, &["--relay", "127.0.0.1:0"])?;
    let via = format!("https://{}", plain.of("relay")?);
    system.add_edge("leaf", &grant, &["--via", &via])?;
    eventually("the edge to follow a node", TEST_TIMEOUT, || {
        let leaf = listed(&system, "leaf")?;
        Ok(leaf["connected"] == true && leaf["relay"].is_null())
    })
}

#[test]
#[ignore = "waits for the timeouts of a cluster: make peers"]
fn an_edge_that_reaches_only_its_relay_is_counted_and_named_when_that_is_gone() -> anyhow::Result<()>
{
    // The system only runs the edges. Their node announces an address on which it does not listen.
    let system = System::start(&TIDEGATE, &["--edges", "0", "--no-sample"])?;
    let (port, settings) = (
        free_port()?,
        [
            "--bootstrap",
            "--advertise",
            "127.0.0.2",
            "--rest",
            "127.0.0.1:0",
        ],
    );
    let node = ExtraNode::spawn(
        system.data_dir().join("node"),
        port,
        free_port()?,
        &settings,
    )?;
    let (address, grant) = (
        format!("127.0.0.1:{port}"),
        node.data_dir.join("edges.join").display().to_string(),
    );
    let run = |arguments: &str| {
        let options =
            format!("--server {address} --ca ca.pem --token-file admin-token {arguments} -o json");
        let output = Command::new(&*TIDEGATE)
            .current_dir(&node.data_dir)
            .args(options.split(' '))
            .output()?;
        anyhow::ensure!(output.status.success(), "{output:?}");
        Ok(serde_json::from_slice::<Value>(&output.stdout).unwrap_or_default())
    };
    let create = format!(
        "token create --kind edge --relays --uses 2 --control https://{address} --write edges.join"
    );
    wait_for("the node", TEST_TIMEOUT, || run(&create).map(Some))?;
    let relay = system.add_edge("relay", &grant, &["--relay", "127.0.0.1:0"])?;
    let via = ["--via", &relay_url(&relay)?];
    system.add_edge("leaf", &grant, &via)?;
    eventually("the edge to join", TEST_TIMEOUT, || {
        Ok(run("edges")?[0]["relay"] == "relay")
    })?;

    // It keeps its certificate, and forgets the address that works.
    system.kill("leaf")?;
    let (membership, endpoints) = (
        system.data_dir().join("leaf/membership.json"),
        system.data_dir().join("leaf/endpoints.json"),
    );
    fs::write(
        &membership,
        fs::read_to_string(&membership)?.replace(&address, "127.0.0.1:9"),
    )?;
    fs::remove_file(endpoints)?;
    run("token create --kind edge --control https://127.0.0.1:9 --write unreachable.join")?;
    let grant = grant.replace("edges.join", "unreachable.join");
    let leaf = system.add_edge("leaf", &grant, &via)?;

    (0..7).try_for_each(|_| http::get(leaf.of("http")?, "/unknown").map(drop))?;
    eventually("the requests to be counted", TEST_TIMEOUT, || {
        Ok(run("stats --edge leaf")?["total"]["requests"] == 7)
    })?;
    system.kill("relay")?;
    eventually("the edge to be named", TEST_TIMEOUT, || {
        Ok(run("stats --edge leaf")?["silentEdges"][0] == "leaf")
    })
}
