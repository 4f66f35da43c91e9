//! Processes crash at the worst moment; no acknowledged write is lost and traffic continues.

use std::{
    fs,
    process::Command,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    thread,
    time::{Duration, Instant},
};

use crate::definitions::{TIDEGATE, keyless, keyless_with, without_health};
use nix::sys::signal::Signal;
use tidegate_testkit::{System, TEST_TIMEOUT, Traffic, Upstream, eventually, http};

/// Failover takes about a second on an idle machine; commands time out after 30.
const FAILOVER_MAX: Duration = Duration::from_secs(20);

/// Pause between the requests of a client, which shares the cores with the nodes.
const PAUSE: Duration = Duration::from_millis(5);

/// Waits until the control plane serves the edge again.
fn await_edge(system: &System) -> anyhow::Result<()> {
    eventually("the edge to be connected", TEST_TIMEOUT, || {
        let ran = system.run(&["edges", "-o", "json"])?;
        Ok(ran.code == 0 && ran.json()?[0]["connected"] == true)
    })
}

fn leader(system: &System) -> anyhow::Result<u64> {
    system.json(&["cluster", "status"])?["leaderId"]
        .as_u64()
        .ok_or_else(|| anyhow::anyhow!("no leader"))
}

#[test]
fn killing_the_leader_loses_no_acknowledged_write_and_no_request() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--nodes", "3", "--no-sample"])?;
    let upstream = Upstream::start("steady")?;
    system.deploy(
        "steady.yaml",
        &keyless("Steady", "/steady", upstream.address()),
    )?;
    let traffic = Traffic::start(system.edge(0)?, "/steady");

    let mut acknowledged = Vec::new();
    let mut killed = None;
    for number in 0..12 {
        let name = format!("app-{number}");
        if number == 4 {
            killed = Some(system.kill(&format!("control-{}", leader(&system)?))?);
        }
        let started = Instant::now();
        if system.run(&["app", "create", &name])?.code == 0 {
            acknowledged.push(name);
        }
        // The command that found no leader continues as soon as a new one is elected.
        let took = started.elapsed();
        assert!(took < FAILOVER_MAX, "write {number} took {took:?}");
    }
    assert!(
        acknowledged.len() >= 8,
        "writes did not resume: {acknowledged:?}"
    );
    let listed = system.json(&["app", "list"])?.to_string();
    for name in &acknowledged {
        assert!(
            listed.contains(&format!("\"{name}\"")),
            "{name} was lost: {listed}"
        );
    }
    // A deployment works without the dead node, and the edge moves to a live one.
    system.deploy(
        "later.yaml",
        &keyless("Later", "/later", upstream.address()),
    )?;
    eventually(
        "the edge to serve what was deployed while it moved",
        TEST_TIMEOUT,
        || Ok(http::get(system.edge(0)?, "/later")?.status == 200),
    )?;

    if let Some(killed) = killed {
        system.restart(&killed)?;
    }
    eventually("the old leader to follow", TEST_TIMEOUT, || {
        let members = system.json(&["cluster", "status"])?;
        Ok(members["leaderId"].as_u64().is_some())
    })?;
    let (sent, failed) = traffic.finish();
    assert!(sent > 10, "only {sent} requests");
    assert_eq!(failed, 0, "of {sent} requests");
    Ok(())
}

#[test]
fn a_node_that_hangs_holds_up_neither_commands_nor_edges() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--nodes", "3", "--edges", "2", "--no-sample"])?;
    let upstream = Upstream::start("steady")?;
    // The first node that commands try. Its kernel still accepts connections.
    system.signal("control-1", Signal::SIGSTOP)?;
    let definition = keyless("During", "/during", upstream.address());
    let file = system.write("during.yaml", &definition)?;
    eventually("a deployment without the node", TEST_TIMEOUT, || {
        Ok(system.run(&["apply", "-f", &file, "--deploy"])?.code == 0)
    })?;
    for edge in 0..2 {
        eventually("the edges to have it", TEST_TIMEOUT, || {
            Ok(http::get(system.edge(edge)?, "/during")?.status == 200)
        })?;
    }
    system.signal("control-1", Signal::SIGCONT)?;
    Ok(())
}

#[test]
fn the_edges_of_a_silent_node_are_still_listed_and_missed() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--nodes", "3", "--no-sample"])?;
    await_edge(&system)?;
    let node = format!("control-{}", system.json(&["edges"])?[0]["nodeId"]);
    for name in ["edge-1", &node] {
        system.signal(name, Signal::SIGSTOP)?;
    }
    eventually("no request to wait for the node", TEST_TIMEOUT, || {
        let ran = system.run(&["--timeout", "1900ms", "edges", "-o", "json"])?;
        Ok(ran.code == 0 && ran.json()?[0]["connected"] == false)
    })?;
    let doctor = system.run(&["cluster", "doctor"])?.stdout;
    assert!(doctor.contains("disconnected: edge-1"), "{doctor}");
    for name in ["edge-1", &node] {
        system.signal(name, Signal::SIGCONT)?;
    }
    eventually("the node to respond again", TEST_TIMEOUT, || {
        Ok(!system
            .run(&["cluster", "doctor"])?
            .stdout
            .contains("unreachable"))
    })
}

/// Waits until one node serves commands. The others can form a quorum while it is still starting.
fn await_node(system: &System, node: u64) -> anyhow::Result<()> {
    let mut endpoints: serde_json::Value =
        serde_json::from_slice(&fs::read(system.endpoints_file())?)?;
    let control = endpoints["control"][usize::try_from(node)? - 1].take();
    endpoints["control"] = vec![control].into();
    let file = system.write("one-node.json", &endpoints.to_string())?;
    eventually("the node to serve commands", TEST_TIMEOUT, || {
        let output = Command::new(&*TIDEGATE)
            .args(["--endpoints", &file, "app", "list"])
            .output()?;
        Ok(output.status.success())
    })
}

#[test]
#[ignore = "waits for the timeouts of a cluster: make peers"]
fn commands_fail_promptly_without_quorum() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--nodes", "3", "--edges", "0", "--no-sample"])?;
    let leader = leader(&system)?;
    let follower = 1 + leader % 3;
    // The surviving node still reports the last leader it knew, which may be itself.
    for left in [leader, follower] {
        let others = (1..=3).filter(|node| *node != left);
        let killed: Vec<_> = others
            .map(|node| system.kill(&format!("control-{node}")))
            .collect::<anyhow::Result<_>>()?;
        let ran = system.run(&["--timeout", "5s", "app", "list"])?;
        assert_eq!(ran.code, 3, "{}", ran.stderr);
        assert!(ran.stderr.contains("no leader"), "{}", ran.stderr);
        for command in [&["get", "apis"][..], &["status"], &["logs"], &["edges"]] {
            let local = system.run(command)?;
            assert!(
                local.code == 0 && local.stderr.contains("may be outdated"),
                "{command:?}: {local:?}"
            );
        }
        let doctor = system.run(&["cluster", "doctor", "-o", "json"])?;
        assert!(doctor.stdout.contains("NO_QUORUM"), "{doctor:?}");
        for node in &killed {
            system.restart(node)?;
        }
        await_node(&system, follower)?;
    }
    Ok(())
}

#[test]
fn interrupted_deployment_is_atomic() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--nodes", "3", "--no-sample"])?;
    let upstream = Upstream::start("cut")?;
    let version = |word: &str| {
        let flow = format!(
            "  flows:
    - name: word
      response:
        - policy: transform-headers
          configuration:
            addHeaders:
              - name: X-One
                value: {word}
              - name: X-Two
                value: {word}
"
        );
        keyless_with("Cut", "/cut", upstream.address(), &flow)
    };
    system.deploy("cut.yaml", &version("old"))?;
    let file = system.write("new.yaml", &version("new"))?;
    let edge = system.edge(0)?;
    let stop = Arc::new(AtomicBool::new(false));
    let ends = Arc::clone(&stop);
    let mixes = thread::spawn(move || -> anyhow::Result<u64> {
        let mut mixed = 0;
        while !ends.load(Ordering::Relaxed) {
            let response = http::get(edge, "/cut")?;
            mixed += u64::from(response.header("x-one") != response.header("x-two"));
            thread::sleep(PAUSE);
        }
        Ok(mixed)
    });

    let leader = format!("control-{}", leader(&system)?);
    let mut deploying = system
        .command(&["apply", "-f", &file, "--deploy"])
        .spawn()?;
    let killed = system.kill(&leader)?;
    let acknowledged = deploying.wait()?.success();
    let numbers = |system: &System| -> anyhow::Result<usize> {
        Ok(system
            .json(&["history", "Cut"])?
            .as_array()
            .map_or(0, Vec::len))
    };
    let before = numbers(&system)?;
    assert!(
        before == 2 || (before == 1 && !acknowledged),
        "{before}, acknowledged {acknowledged}"
    );
    // A retry is safe either way.
    system.ok(&["apply", "-f", &file, "--deploy", "--wait"])?;
    eventually("the new version", TEST_TIMEOUT, || {
        Ok(http::get(edge, "/cut")?.header("x-one") == Some("new"))
    })?;
    system.restart(&killed)?;
    stop.store(true, Ordering::Relaxed);
    let mixed = mixes
        .join()
        .map_err(|_panic| anyhow::anyhow!("the reader panicked"))??;
    assert_eq!(mixed, 0, "a request saw two versions");
    Ok(())
}

#[test]
fn killing_every_node_loses_nothing() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--nodes", "3", "--no-sample"])?;
    let upstream = Upstream::start("all")?;
    system.deploy("all.yaml", &keyless("All", "/all", upstream.address()))?;
    let before = without_health(system.json(&["get", "apis"])?);
    // Writes continue until all nodes are dead.
    let written = AtomicU64::new(0);
    let is_written = |name: &String| {
        let ran = system.run(&["--timeout", "5s", "app", "create", name]);
        let is_written = ran.is_ok_and(|ran| ran.code == 0);
        written.fetch_add(u64::from(is_written), Ordering::Relaxed);
        is_written
    };
    let (killed, acknowledged) = thread::scope(|scope| -> anyhow::Result<_> {
        let names = (0..1000).map(|number| format!("app-{number}"));
        let writer = scope.spawn(|| names.take_while(is_written).collect::<Vec<_>>());
        eventually("some writes", TEST_TIMEOUT, || {
            Ok(written.load(Ordering::Relaxed) >= 3)
        })?;
        let killed: Vec<_> = (1..=3)
            .map(|node| system.kill(&format!("control-{node}")))
            .collect::<anyhow::Result<_>>()?;
        let acknowledged = writer
            .join()
            .map_err(|_panic| anyhow::anyhow!("the writer panicked"))?;
        Ok((killed, acknowledged))
    })?;
    assert_eq!(
        http::get(system.edge(0)?, "/all")?.status,
        200,
        "traffic needs no control plane"
    );
    for node in &killed {
        system.restart(node)?;
    }
    eventually("the cluster to be back", TEST_TIMEOUT, || {
        Ok(system.run(&["app", "list"])?.code == 0)
    })?;
    assert_eq!(without_health(system.json(&["get", "apis"])?), before);
    let listed = system.json(&["app", "list"])?.to_string();
    for name in &acknowledged {
        assert!(
            listed.contains(&format!("\"{name}\"")),
            "{name} was lost: {listed}"
        );
    }
    await_edge(&system)?;
    system.deploy("more.yaml", &keyless("More", "/more", upstream.address()))?;
    assert_eq!(http::get(system.edge(0)?, "/more")?.status, 200);
    Ok(())
}

#[test]
fn an_edge_killed_again_and_again_always_comes_back() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample"])?;
    let upstream = Upstream::start("again")?;
    system.deploy(
        "again.yaml",
        &keyless("Again", "/again", upstream.address()),
    )?;
    for round in 0..5 {
        // Killed while a new view is in flight.
        let name = format!("Round{round}");
        let path = format!("/round-{round}");
        let file = system.write("round.yaml", &keyless(&name, &path, upstream.address()))?;
        system.ok(&["apply", "-f", &file, "--deploy"])?;
        let edge = system.kill("edge-1")?;
        system.restart(&edge)?;
        eventually("the edge to have it", TEST_TIMEOUT, || {
            Ok(http::get(system.edge(0)?, &path).is_ok_and(|response| response.status == 200))
        })?;
    }
    assert_eq!(http::get(system.edge(0)?, "/again")?.status, 200);
    Ok(())
}
