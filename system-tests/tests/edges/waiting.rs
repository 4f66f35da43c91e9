//! Tests of the output of `--wait`, and of which edges it waits for.

use nix::sys::signal::Signal;
use tidegate_testkit::{System, TEST_TIMEOUT, eventually};

use super::{fixtures::finding, fixtures::listed, fixtures::mock, fixtures::shop};
use crate::definitions::{TIDEGATE, keyed};

#[test]
fn waiting_reports_the_number_of_edges_and_explains_zero() -> anyhow::Result<()> {
    let edges = [
        "--no-sample",
        "--edges",
        "3",
        "--edge-tags",
        "eu;eu;us,!beta",
    ];
    let system = System::start(&TIDEGATE, &edges)?;
    let tagged = |tag: &str| format!("{}  tags: [{tag}]\n", shop(&mock("hello")));
    let file = system.write("shop.yaml", &tagged("ue"))?;
    let ran = system.run(&["apply", "-f", &file, "--deploy", "--wait"])?;
    let error = "error: deployment 1 is recorded, but Shop is active on no edge\n  its tags: ue\n  tags of connected edges: eu; us,!beta\n";
    assert_eq!((ran.code, ran.stderr.as_str()), (1, error));
    let output_text = system.fails(&["deploy", "Shop", "--min-edges", "1"])?;
    assert!(output_text.contains("its tags: ue"), "{output_text}");

    let file = system.write("shop.yaml", &tagged("eu"))?;
    let ran = system.run(&[
        "apply",
        "-f",
        &file,
        "--deploy",
        "--allow-breaking",
        "--min-edges",
        "2",
    ])?;
    let last = ran.stderr.lines().last();
    assert_eq!((ran.code, last), (0, Some("Shop is active on 2 edges")));
    assert_eq!(
        system.json(&["deploy", "Shop", "--wait"])?["activeEdges"],
        2
    );
    let output_text = system.fails(&["rollback", "Shop", "--to", "3", "--min-edges", "3"])?;
    assert!(
        output_text.contains("is 3: Shop is active on 2 edges"),
        "{output_text}"
    );
    assert_eq!(
        system
            .run(&["apply", "-f", &file, "--min-edges", "1"])?
            .code,
        2
    );

    system.ok(&["stop", "Shop"])?;
    let output_text = system.run(&["deploy", "Shop", "--wait"])?.stderr;
    assert_eq!(output_text, "Shop has reached 2 edges, but is stopped\n");
    Ok(())
}

#[test]
fn edges_that_left_are_not_waited_for_and_show_their_lag() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample", "--edges", "3"])?;
    system.deploy("shop.yaml", &shop(&mock("first")))?;
    system.signal("edge-3", Signal::SIGTERM)?;
    system.ok(&["edges", "revoke", "edge-3"])?;
    assert_eq!(
        system.json(&["deploy", "Shop", "--wait"])?["activeEdges"],
        2
    );
    assert_eq!(listed(&system, "edge-3")?["state"], "REVOKED");
    assert_eq!(finding(&system, "EDGES_GONE")?, None);

    // An edge that hangs is connected, and the only one that the timeout names.
    system.signal("edge-2", Signal::SIGSTOP)?;
    eventually("the timeout to name the edge", TEST_TIMEOUT, || {
        let output_text = system.run(&["deploy", "Shop", "--wait", "--timeout", "2s"])?;
        Ok(output_text.stderr.ends_with("waiting for edge-2\n"))
    })?;

    system.kill("edge-2")?;
    assert_eq!(
        system.json(&["deploy", "Shop", "--wait"])?["activeEdges"],
        1
    );
    let (current, gone) = (listed(&system, "edge-1")?, listed(&system, "edge-2")?);
    assert_eq!(gone["state"], "DISCONNECTED");
    let number = |value: &serde_json::Value| value.as_u64().unwrap_or_default();
    let behind = number(&current["revision"]) - number(&gone["revision"]);
    assert!(behind > 0 && gone["lag"] == behind, "{gone}");
    Ok(())
}

#[test]
fn an_unreached_edge_is_named_even_if_its_node_is_lost() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample", "--nodes", "3"])?;
    let run = |line: &str| system.run(&line.split(' ').collect::<Vec<_>>());
    system.deploy(
        "paid.yaml",
        &keyed("Paid", "/paid", ([127, 0, 0, 1], 9).into()),
    )?;
    run("app create shop")?;
    run("sub create --api Paid --plan Keyed --app shop --api-key key-12345678")?;
    let node = listed(&system, "edge-1")?["nodeId"].take();
    let names_edge = |line: &str| {
        eventually(line, TEST_TIMEOUT, || {
            let ran = run(line)?;
            Ok(ran.code == 0 && ran.stderr.contains("earlier configuration\n  edge-1 "))
        })
    };
    system.signal("edge-1", Signal::SIGSTOP)?;
    let revoked = system.json(&["key", "revoke", "key-12345678"])?;
    assert_eq!(revoked["unreachedEdges"]["edges"][0]["id"], "edge-1");
    system.kill("edge-1")?;
    system.kill(&format!("control-{node}"))?;
    names_edge("deploy Paid --min-edges 0")?;
    names_edge("stop Paid")
}
