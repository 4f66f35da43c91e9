//! Membership changes, disk loss, restore and recovery under traffic.

use std::{fs, os::unix::fs::PermissionsExt as _, path::Path, process::Command};

use anyhow::{Context as _, ensure};
use serde_json::Value;
use tidegate_testkit::{System, TEST_TIMEOUT, Upstream, eventually, free_port, http};
use tidegate_view::FileSigner;

use crate::{
    cluster::extra_node::{ExtraNode, control, restore},
    definitions::{TIDEGATE, keyless, without_health},
};

/// Deploys through a node and waits until the edge serves it.
fn deploys(
    system: &System,
    node: &ExtraNode,
    name: &str,
    upstream: &Upstream,
) -> anyhow::Result<()> {
    let path = format!("/{name}");
    let file = system.write(
        &format!("{name}.yaml"),
        &keyless(name, &path, upstream.address()),
    )?;
    node.ok(system, &["apply", "-f", &file, "--deploy"])?;
    serves(system, &path)
}

/// Waits until the edge serves `path`.
fn serves(system: &System, path: &str) -> anyhow::Result<()> {
    let edge = system.edge(0)?;
    eventually("the edge to serve it", TEST_TIMEOUT, || {
        Ok(http::get(edge, path).is_ok_and(|response| response.status == 200))
    })
}

/// Creates a join bundle for nodes.
fn bundle(system: &System, uses: &str) -> anyhow::Result<String> {
    let create = ["token", "create", "--kind", "node", "--uses", uses];
    system.write(&format!("for-{uses}.join"), &system.ok(&create)?)
}

fn add(system: &System, node: &ExtraNode) -> anyhow::Result<()> {
    eventually("the node to be added", TEST_TIMEOUT, || {
        Ok(system.run(&["cluster", "add", &node.raft])?.code == 0)
    })
}

#[test]
fn a_cluster_grows_from_one_to_three_and_its_first_node_leaves() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample"])?;
    let upstream = Upstream::start("grown")?;
    system.deploy(
        "first.yaml",
        &keyless("First", "/first", upstream.address()),
    )?;
    let bundle = bundle(&system, "2")?;
    let mut second = ExtraNode::join(&system, "west", &bundle)?;
    let third = ExtraNode::join(&system, "east", &bundle)?;
    add(&system, &second)?;
    add(&system, &third)?;
    // A learner serves reads.
    eventually("the learner to serve", TEST_TIMEOUT, || {
        Ok(second
            .run(&system, &["get", "apis"])?
            .stdout
            .contains("First"))
    })?;
    system.ok(&["cluster", "promote", &second.id()?])?;
    // Promoting a voter changes nothing.
    for _ in 0..2 {
        system.ok(&["cluster", "promote", &third.id()?])?;
    }
    // It needs no bundle again.
    second.restart()?;
    eventually("all nodes to be responsive voters", TEST_TIMEOUT, || {
        let status = system.json(&["cluster", "status"])?;
        let members = status["members"].as_array().context("members")?;
        let is_healthy = |member: &Value| member["role"] == "voter" && member["reachable"] == true;
        let is_there = |region: &str| members.iter().any(|member| member["region"] == region);
        Ok(members.iter().all(is_healthy) && is_there("west") && is_there("east"))
    })?;
    let doctor = system.json(&["cluster", "doctor"])?;
    ensure!(!doctor.to_string().contains("\"error\""), "{doctor}");

    eventually("the first node to leave", TEST_TIMEOUT, || {
        // Sent through the leaving node; rejected until the leader has contact with the restarted
        // one.
        Ok(system.run(&["cluster", "remove", "1"])?.code == 0)
    })?;
    eventually("the removed node to stop", TEST_TIMEOUT, || {
        Ok(system.pid("control-1").is_err())
    })?;
    deploys(&system, &second, "second", &upstream)?;
    ensure!(http::get(system.edge(0)?, "/first")?.status == 200);
    let voters = second.json(&system, &["cluster", "members"])?;
    ensure!(voters.as_array().map(Vec::len) == Some(2), "{voters}");

    // Its ID cannot be reused, on its own disk or any other.
    let again = ExtraNode::start_as(&system, 1, (free_port()?, free_port()?))?;
    eventually("the spent id to be refused", TEST_TIMEOUT, || {
        let rejected = second.run(&system, &["cluster", "add", &again.raft])?;
        Ok(rejected.code == 1 && rejected.stderr.contains("never reused"))
    })
}

#[test]
fn node_join_requires_node_token() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--edges", "0", "--no-sample"])?;
    let bundle = bundle(&system, "1")?;
    let first = ExtraNode::join(&system, "first", &bundle)?;
    eventually("it to join", TEST_TIMEOUT, || {
        Ok(first.id().is_ok() && !first.data_dir.join("join.key").exists())
    })?;
    for secret in ["cluster.key", "node.json"] {
        let mode = fs::metadata(first.data_dir.join(secret))?
            .permissions()
            .mode();
        ensure!(
            mode & 0o077 == 0,
            "{secret} is for its owner only: {mode:o}"
        );
    }

    let edges = system.ok(&["token", "create", "--kind", "edge"])?;
    let edges = system.write("edges.join", &edges)?;
    for (name, bundle, expected) in [
        ("late", &bundle, "join token has no uses left"),
        ("edge", &edges, "of kind edge"),
    ] {
        let mut rejected = ExtraNode::join(&system, name, bundle)?;
        eventually("it to give up", TEST_TIMEOUT, || {
            Ok(rejected.child.try_wait()?.is_some())
        })?;
        let output_text = rejected.output_text()?;
        ensure!(output_text.contains(expected), "{output_text}");
        ensure!(!rejected.data_dir.join("cluster.key").exists());
    }
    Ok(())
}

#[test]
fn a_voter_with_an_empty_disk_stops_and_is_replaced() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--nodes", "3", "--no-sample"])?;
    let killed = system.kill("control-3")?;
    fs::remove_dir_all(system.data_dir().join("control-3"))?;
    system.restart(&killed)?;
    let log = system.data_dir().join("logs/control-3.log");
    eventually("the wiped voter to stop", TEST_TIMEOUT, || {
        let text = fs::read_to_string(&log)?;
        Ok(text.contains("tidegate cluster replace 3") && system.pid("control-3").is_err())
    })?;
    let doctor = system.json(&["cluster", "doctor"])?;
    ensure!(doctor.to_string().contains("QUORUM_AT_RISK"), "{doctor}");

    // Reuse the address to which the other nodes still send messages for the lost node.
    let port = |name| anyhow::Ok(system.address("control", 2, name)?.port());
    let ports = (port("grpc")?, port("raft")?);
    let bundle = bundle(&system, "1")?;
    let settings = ["--join", bundle.as_str()];
    let fourth = ExtraNode::spawn(system.data_dir().join("new"), ports.0, ports.1, &settings)?;
    add(&system, &fourth)?;
    let id = fourth.id()?;
    system.ok(&["cluster", "replace", "3", "--with", &id])?;
    let members = system.json(&["cluster", "members"])?;
    let voters: Vec<String> = members
        .as_array()
        .context("members")?
        .iter()
        .filter(|member| member["role"] == "voter")
        .map(|member| member["id"].to_string())
        .collect();
    ensure!(voters == ["1", "2", &id], "{members}");
    Ok(())
}

/// Creates the files that an interrupted restore leaves.
fn half_restored(data_dir: &Path) -> anyhow::Result<()> {
    fs::create_dir_all(data_dir.join("state/0000000001"))?;
    fs::create_dir(data_dir.join("log"))?;
    let node =
        r#"{"id": 7, "incarnation": "00000000000000000000000000000007", "recovery": "restore"}"#;
    Ok(fs::write(data_dir.join("node.json"), node)?)
}

#[test]
fn a_backup_becomes_a_cluster_with_the_same_content() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--edges", "0", "--no-sample"])?;
    let upstream = Upstream::start("kept")?;
    for name in ["one", "two"] {
        let definition = keyless(name, &format!("/{name}"), upstream.address());
        let file = system.write(&format!("{name}.yaml"), &definition)?;
        system.ok(&["apply", "-f", &file, "--deploy"])?;
    }
    let data_dir = |name: &str| system.data_dir().join(name).display().to_string();
    let (full, later) = (data_dir("full.backup"), data_dir("later.backup"));
    // The same command works on the first run and on later ones.
    for _day in 0..2 {
        system.ok(&["cluster", "backup", "--to", &data_dir("daily/")])?;
    }
    let made = system.json(&["cluster", "backup", "--to", &full])?;
    system.ok(&["app", "create", "late"])?;
    let hash = system.ok(&["media", "upload", &system.write("a.txt", "a file")?])?;
    let from = ["--incremental-from", &full];
    system.ok(&[&["cluster", "backup", "--to", &later][..], &from].concat())?;
    let verify = ["cluster", "backup", "verify"];
    let verified = system.json(&[&verify[..], &[&full]].concat())?;
    ensure!(verified["digest"] == made["digest"], "{verified}");
    let alone = system.fails(&[&verify[..], &[&later]].concat());
    // A small state may fit in one chunk, which then changes as a whole.
    if let Ok(rejection) = alone {
        ensure!(rejection.contains("incremental"), "{rejection}");
    }
    let apis = without_health(system.json(&["get", "apis"])?);

    let ports = (free_port()?, free_port()?);
    let root_key = data_dir("control-1/root.key");
    let restore = |root_key: &str| restore(&system, &[&later, &full], root_key, ports);
    // A restore with another cluster's key changes nothing.
    fs::write(data_dir("stranger.key"), FileSigner::generate()?)?;
    let rejected = restore(&data_dir("stranger.key"))?;
    let output_text = String::from_utf8_lossy(&rejected.stderr);
    ensure!(
        !rejected.status.success() && output_text.contains("root keys"),
        "{output_text}"
    );
    ensure!(!Path::new(&data_dir("extra-7")).exists());
    // An interrupted restore does not block the next one either.
    half_restored(Path::new(&data_dir("extra-7")))?;
    let rejected = ExtraNode::start_as(&system, 7, ports)?;
    eventually("the node not to start", TEST_TIMEOUT, || {
        Ok(rejected.output_text()?.contains("Run the command again"))
    })?;
    drop(rejected);
    let restored = restore(&root_key)?;
    let output_text = String::from_utf8_lossy(&restored.stdout);
    let errors = String::from_utf8_lossy(&restored.stderr);
    ensure!(
        restored.status.success() && output_text.contains("epoch 2"),
        "{output_text}{errors}"
    );
    let node = ExtraNode::start_as(&system, 7, ports)?;
    eventually("the restored node to serve", TEST_TIMEOUT, || {
        Ok(node.run(&system, &["app", "list"])?.code == 0)
    })?;
    ensure!(without_health(node.json(&system, &["get", "apis"])?) == apis);
    ensure!(node.ok(&system, &["app", "list"])?.contains("late"));
    ensure!(node.ok(&system, &["media", "download", hash.trim()])? == "a file");
    node.ok(&system, &["app", "create", "later-still"])?;
    Ok(())
}

#[test]
fn an_edge_follows_a_restored_cluster_that_knows_nothing_of_newer_keys() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample"])?;
    let upstream = Upstream::start("kept")?;
    let deploy = |name: &str| {
        let path = format!("/{name}");
        let definition = keyless(name, &path, upstream.address());
        system.deploy(&format!("{name}.yaml"), &definition)?;
        serves(&system, &path)
    };
    deploy("kept")?;
    let data_dir = |name: &str| system.data_dir().join(name).display().to_string();
    let (backup, root_key) = (data_dir("full.backup"), data_dir("control-1/root.key"));
    system.ok(&["cluster", "backup", "--to", &backup])?;
    system.ok(&["cluster", "rotate", "ca"])?;
    system.ok(&["cluster", "rotate", "signing-key", "--root-key", &root_key])?;
    // The edge has the new key and trusts its signatures.
    deploy("lost")?;

    // The new cluster listens on the old cluster's address, which the edge still uses.
    let ports = (system.address("control", 0, "grpc")?.port(), free_port()?);
    system.kill("control-1")?;
    let restored = restore(&system, &[&backup], &root_key, ports)?;
    let errors = String::from_utf8_lossy(&restored.stderr);
    ensure!(restored.status.success(), "{errors}");
    let node = ExtraNode::start_as(&system, 7, ports)?;
    eventually("the restored node to serve", TEST_TIMEOUT, || {
        Ok(node.run(&system, &["app", "list"])?.code == 0)
    })?;
    deploys(&system, &node, "new", &upstream)?;
    let edge = system.edge(0)?;
    ensure!(http::get(edge, "/kept")?.status == 200);
    ensure!(http::get(edge, "/lost")?.status == 404);
    // The second CA is stored only in the node file, and all nodes continue from it.
    let rotated = node.ok(&system, &["cluster", "rotate", "ca"])?;
    ensure!(rotated.contains("authority 3 "), "{rotated}");
    Ok(())
}

#[test]
fn an_edge_follows_the_second_of_two_restores_of_one_epoch() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample"])?;
    let upstream = Upstream::start("kept")?;
    let path = |name: &str| system.data_dir().join(name).display().to_string();
    for name in ["first", "second"] {
        let definition = keyless(name, &format!("/{name}"), upstream.address());
        system.deploy(&format!("{name}.yaml"), &definition)?;
        system.ok(&["cluster", "backup", "--to", &path(name)])?;
    }
    let ports = (system.address("control", 0, "grpc")?.port(), free_port()?);
    system.kill("control-1")?;
    let start_from = |backup: &str| {
        let restored = restore(
            &system,
            &[&path(backup)],
            &path("control-1/root.key"),
            ports,
        )?;
        ensure!(restored.status.success(), "{restored:?}");
        ExtraNode::start_as(&system, 7, ports)
    };
    let edge = system.edge(0)?;

    let mistaken = start_from("first")?;
    eventually("the edge to run the first backup", TEST_TIMEOUT, || {
        Ok(http::get(edge, "/second")?.status == 404)
    })?;
    deploys(&system, &mistaken, "meanwhile", &upstream)?;
    drop(mistaken);
    fs::remove_dir_all(path("extra-7"))?;

    let _node = start_from("second")?;
    serves(&system, "/second")?;
    ensure!(http::get(edge, "/meanwhile")?.status == 404);
    Ok(())
}

/// Makes the stopped node that had these `arguments` a cluster of its own, and returns the summary.
fn recover(system: &System, arguments: &[String]) -> anyhow::Result<String> {
    let settings = arguments
        .iter()
        .filter(|word| !word.contains("parent-bound"))
        .skip(1);
    let recovered = Command::new(control())
        .args(["recover", "--force-new-cluster", "--root-key"])
        .arg(system.data_dir().join("control-1/root.key"))
        .args(settings)
        .output()?;
    ensure!(recovered.status.success(), "{recovered:?}");
    Ok(String::from_utf8(recovered.stdout)?)
}

#[test]
fn an_edge_follows_a_recovery_after_a_restore_of_the_same_epoch() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample"])?;
    let upstream = Upstream::start("kept")?;
    let path = |name: &str| system.data_dir().join(name).display().to_string();
    system.ok(&["cluster", "backup", "--to", &path("empty")])?;
    system.deploy("late.yaml", &keyless("late", "/late", upstream.address()))?;
    let ports = (system.address("control", 0, "grpc")?.port(), free_port()?);
    let survivor = system.kill("control-1")?;
    let root_key = path("control-1/root.key");
    let restored = restore(&system, &[&path("empty")], &root_key, ports)?;
    ensure!(restored.status.success(), "{restored:?}");
    let mistaken = ExtraNode::start_as(&system, 7, ports)?;
    let edge = system.edge(0)?;
    eventually("the edge to run the backup", TEST_TIMEOUT, || {
        Ok(http::get(edge, "/late")?.status == 404)
    })?;
    drop(mistaken);

    recover(&system, survivor.arguments())?;
    system.restart(&survivor)?;
    serves(&system, "/late")
}

#[test]
fn edge_follows_recovered_survivor() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--nodes", "3", "--no-sample"])?;
    let upstream = Upstream::start("left")?;
    system.deploy(
        "before.yaml",
        &keyless("Before", "/before", upstream.address()),
    )?;
    let nodes: Vec<_> = (1..=3)
        .map(|node| system.kill(&format!("control-{node}")))
        .collect::<anyhow::Result<_>>()?;
    ensure!(http::get(system.edge(0)?, "/before")?.status == 200);

    let output_text = recover(&system, nodes[1].arguments())?;
    ensure!(
        output_text.contains("epoch 2") && output_text.contains("node 1, node 3 left behind"),
        "{output_text}"
    );

    system.restart(&nodes[1])?;
    eventually("the survivor to serve", TEST_TIMEOUT, || {
        Ok(system.run(&["app", "list"])?.code == 0)
    })?;
    let after = system.write(
        "after.yaml",
        &keyless("After", "/after", upstream.address()),
    )?;
    system.ok(&["apply", "-f", &after, "--deploy"])?;
    let edge = system.edge(0)?;
    eventually("the edge to follow the new epoch", TEST_TIMEOUT, || {
        Ok(http::get(edge, "/after").is_ok_and(|response| response.status == 200))
    })?;
    ensure!(http::get(edge, "/before")?.status == 200);

    // The node that was left behind detects this and does not rejoin.
    system.restart(&nodes[0])?;
    let log = system.data_dir().join("logs/control-1.log");
    eventually("the old node to stop", TEST_TIMEOUT, || {
        let text = fs::read_to_string(&log)?;
        Ok(text.contains("recovered without this node") && system.pid("control-1").is_err())
    })?;
    let status = system.json(&["cluster", "status"])?;
    ensure!(status["epoch"] == 2 && status["leaderId"] == 2, "{status}");

    // Another survivor gets the same epoch, and has fewer entries.
    system.kill("control-2")?;
    recover(&system, nodes[2].arguments())?;
    system.restart(&nodes[2])?;
    eventually("the edge to follow the last recovery", TEST_TIMEOUT, || {
        Ok(http::get(edge, "/after")?.status == 404)
    })
}

#[test]
fn every_reader_of_an_encrypted_backup_needs_its_identity() -> anyhow::Result<()> {
    // A pair that age-keygen made for this test.
    let encrypt = "--encrypt-to=age1dhgm35e3dxcx4tarhp8h63r26m009slkqxqnueknms38evued97q3f22c7";
    let private = "AGE-SECRET-KEY-1RCUTSWJLY4QGK209FQSUJ92340YDLZ8GLWHNQVW09F8EXC3EKSZSUWWS9E";
    let system = System::start(&TIDEGATE, &["--edges", "0", "--no-sample"])?;
    let identity = format!("--identity={}", system.write("backup.key", private)?);
    let path = |name: &str| system.data_dir().join(name).display().to_string();
    let (daily, full, later) = (path("daily/"), path("full.age"), path("later.age"));
    for target in [&daily, &daily, &full] {
        system.ok(&["cluster", "backup", encrypt, "--to", target])?;
    }
    ensure!(fs::read_dir(&daily)?.count() == 2);

    let base = format!("--incremental-from={full}");
    for mut command in [
        vec!["cluster", "backup", encrypt, "--to", &later, &base],
        vec!["cluster", "backup", "verify", &later, &full],
    ] {
        let rejection = system.fails(&command)?;
        ensure!(rejection.contains("--identity FILE"), "{rejection}");
        command.push(&identity);
        system.ok(&command)?;
    }
    let (root_key, ports) = (path("control-1/root.key"), (free_port()?, free_port()?));
    let rejected = restore(&system, &[&later, &full], &root_key, ports)?;
    ensure!(String::from_utf8_lossy(&rejected.stderr).contains("--identity FILE"));
    let restored = restore(&system, &[&later, &full, &identity], &root_key, ports)?;
    ensure!(restored.status.success(), "{restored:?}");
    Ok(())
}

#[test]
fn restored_node_keeps_cluster_key() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--edges", "0", "--no-sample"])?;
    let data_dir = |name: &str| system.data_dir().join(name);
    let text = |name: &str| data_dir(name).display().to_string();
    system.ok(&["cluster", "backup", "--to", &text("full.backup")])?;
    let ports = (free_port()?, free_port()?);
    let restored = restore(
        &system,
        &[&text("full.backup")],
        &text("control-1/root.key"),
        ports,
    )?;
    ensure!(restored.status.success(), "{restored:?}");
    let key = data_dir("extra-7/cluster.key");
    ensure!(fs::metadata(&key)?.permissions().mode() & 0o777 == 0o600);

    let start = || {
        ExtraNode::spawn(
            data_dir("extra-7"),
            ports.0,
            ports.1,
            &["--region", "restored"],
        )
    };
    let node = start()?;
    eventually("the restored node to serve", TEST_TIMEOUT, || {
        Ok(node.run(&system, &["app", "list"])?.code == 0)
    })?;
    drop(node);
    fs::remove_file(key)?;
    let node = start()?;
    eventually("the node to name the flag", TEST_TIMEOUT, || {
        Ok(node.output_text()?.contains("--cluster-key"))
    })?;
    ensure!(!node.output_text()?.contains("--bootstrap"));
    Ok(())
}

#[test]
fn quorum_loss_reports_no_leader_and_suggests_recover() -> anyhow::Result<()> {
    // A follower still reports the dead leader, and a leader still reports itself.
    for survivor_leads in [false, true] {
        let system = System::start(&TIDEGATE, &["--nodes", "3", "--edges", "0", "--no-sample"])?;
        let leader = tidegate_testkit::wait_for("a leader", TEST_TIMEOUT, || {
            Ok(system.json(&["cluster", "status"])?["leaderId"].as_u64())
        })?;
        let other = leader % 3 + 1;
        for node in [
            other,
            if survivor_leads {
                other % 3 + 1
            } else {
                leader
            },
        ] {
            system.kill(&format!("control-{node}"))?;
        }
        let status = system.run(&["cluster", "status"])?;
        ensure!(
            status.stdout.contains("no leader") && status.stderr.contains("recover"),
            "{status:?}"
        );
        let status = system.json(&["cluster", "status"])?;
        let mut members = status["members"].as_array().into_iter().flatten();
        ensure!(members.all(|member| member["leader"] == false), "{status}");
        let output_text = system.run(&["cluster", "doctor"])?.stdout;
        ensure!(
            output_text.contains("NO_LEADER")
                && output_text.contains("recover")
                && !output_text.contains("replace"),
            "{output_text}"
        );
    }
    Ok(())
}
