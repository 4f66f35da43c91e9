//! The control plane changes under traffic: nodes come and go, lose their disks, and a cluster begins anew.

use std::{
    ffi::OsStr,
    fs,
    net::{SocketAddr, TcpListener},
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    process::{Child, Command, Output, Stdio},
};

use crate::definitions::{TIDEGATE, keyless};
use anyhow::{Context as _, ensure};
use serde_json::Value;
use tidegate_testkit::{PATIENCE, Ran, System, Upstream, eventually, http};
use tidegate_view::FileSigner;

fn control() -> PathBuf {
    Path::new(TIDEGATE).with_file_name("tidegate-control")
}

/// A free port below the range that outgoing connections take theirs from: nobody has it when the node starts.
fn free_port() -> anyhow::Result<u16> {
    let port = || rand::random_range(20_000..32_000_u16);
    let free = (0..100)
        .map(|_| port())
        .find(|port| TcpListener::bind(("127.0.0.1", *port)).is_ok());
    free.context("no free port")
}

/// A node beside those that `tidegate dev` runs.
struct Extra {
    child: Child,
    place: PathBuf,
    grpc: String,
    raft: String,
}

impl Extra {
    /// What every node of the system knows, and a number.
    fn settings(system: &System, id: u64) -> anyhow::Result<Vec<String>> {
        let plan: Value =
            serde_json::from_str(&fs::read_to_string(system.data_dir().join("dev.json"))?)?;
        let cluster = plan["cluster_id"]
            .as_str()
            .context("the cluster has an id")?;
        let pki = |name: &str| {
            system
                .data_dir()
                .join("pki")
                .join(name)
                .display()
                .to_string()
        };
        let pairs = [
            ("--node-id", id.to_string()),
            ("--cluster-id", cluster.to_owned()),
            ("--cluster-key", pki("cluster.key")),
        ];
        Ok(pairs
            .into_iter()
            .flat_map(|(flag, value)| [flag.to_owned(), value])
            .collect())
    }

    /// A node that knows everything without having joined.
    fn start_as(system: &System, id: u64, ports: (u16, u16)) -> anyhow::Result<Self> {
        let place = system.data_dir().join(format!("extra-{id}"));
        Self::spawn(place, ports.0, ports.1, &Self::settings(system, id)?)
    }

    /// A node that joins by a bundle; it is called by its region.
    fn join(system: &System, region: &str, bundle: &str) -> anyhow::Result<Self> {
        let place = system.data_dir().join(region);
        let settings = ["--join", bundle, "--region", region];
        Self::spawn(place, free_port()?, free_port()?, &settings)
    }

    fn spawn(
        place: PathBuf,
        grpc: u16,
        raft: u16,
        settings: &[impl AsRef<OsStr>],
    ) -> anyhow::Result<Self> {
        let (grpc, raft) = (format!("127.0.0.1:{grpc}"), format!("127.0.0.1:{raft}"));
        let child = Command::new(control())
            .args(["--grpc", &grpc, "--raft", &raft, "--data-dir"])
            .arg(&place)
            .args(settings)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(fs::File::create(place.with_extension("stderr"))?)
            .spawn()?;
        Ok(Self {
            child,
            place,
            grpc,
            raft,
        })
    }

    /// Starts a node that has joined again, without its bundle.
    fn restart(&mut self) -> anyhow::Result<()> {
        self.child.kill()?;
        self.child.wait()?;
        let port =
            |address: &str| -> anyhow::Result<u16> { Ok(address.parse::<SocketAddr>()?.port()) };
        let (grpc, raft) = (port(&self.grpc)?, port(&self.raft)?);
        let region = self.place.file_name().context("a place has a name")?;
        let settings = [OsStr::new("--region"), region];
        *self = Self::spawn(self.place.clone(), grpc, raft, &settings)?;
        Ok(())
    }

    /// The number that the cluster gave it.
    fn id(&self) -> anyhow::Result<String> {
        let node: Value = serde_json::from_slice(&fs::read(self.place.join("node.json"))?)?;
        Ok(node["id"].to_string())
    }

    fn said(&self) -> anyhow::Result<String> {
        Ok(fs::read_to_string(self.place.with_extension("stderr"))?)
    }

    /// Runs a command against this node.
    fn run(&self, system: &System, arguments: &[&str]) -> anyhow::Result<Ran> {
        let output = Command::new(TIDEGATE)
            .args(["--server", &self.grpc, "--ca"])
            .arg(system.data_dir().join("pki/ca.pem"))
            .arg("--token-file")
            .arg(system.data_dir().join("admin-token"))
            .args(arguments)
            .stdin(Stdio::null())
            .output()?;
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        Ok(Ran {
            code: output.status.code().unwrap_or(-1),
            stdout: text(&output.stdout),
            stderr: text(&output.stderr),
        })
    }

    fn ok(&self, system: &System, arguments: &[&str]) -> anyhow::Result<String> {
        let ran = self.run(system, arguments)?;
        ensure!(
            ran.code == 0,
            "{arguments:?} ended with {}: {}",
            ran.code,
            ran.stderr
        );
        Ok(ran.stdout)
    }

    fn json(&self, system: &System, arguments: &[&str]) -> anyhow::Result<Value> {
        let mut all = arguments.to_vec();
        all.extend(["-o", "json"]);
        Ok(serde_json::from_str(&self.ok(system, &all)?)?)
    }
}

impl Drop for Extra {
    fn drop(&mut self) {
        // Either may fail for a process that is gone, which is the goal.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Deploys through a node and waits until the edge serves it.
fn deploys(system: &System, node: &Extra, name: &str, upstream: &Upstream) -> anyhow::Result<()> {
    let path = format!("/{name}");
    let file = system.write(
        &format!("{name}.yaml"),
        &keyless(name, &path, upstream.address()),
    )?;
    node.ok(system, &["apply", "-f", &file, "--deploy"])?;
    serves(system, &path)
}

/// Waits until the edge serves something.
fn serves(system: &System, path: &str) -> anyhow::Result<()> {
    let edge = system.edge(0)?;
    eventually("the edge to serve it", PATIENCE, || {
        Ok(http::get(edge, path).is_ok_and(|answer| answer.status == 200))
    })
}

/// Makes a join bundle for nodes.
fn bundle(system: &System, uses: &str) -> anyhow::Result<String> {
    let create = ["token", "create", "--kind", "node", "--uses", uses];
    system.write(&format!("for-{uses}.join"), &system.ok(&create)?)
}

fn add(system: &System, node: &Extra) -> anyhow::Result<()> {
    eventually("the node to be added", PATIENCE, || {
        Ok(system.run(&["cluster", "add", &node.raft])?.code == 0)
    })
}

#[test]
fn a_cluster_grows_from_one_to_three_and_its_first_node_leaves() -> anyhow::Result<()> {
    let system = System::start(TIDEGATE, &["--no-sample"])?;
    let upstream = Upstream::start("grown")?;
    system.deploy(
        "first.yaml",
        &keyless("First", "/first", upstream.address()),
    )?;
    let bundle = bundle(&system, "2")?;
    let mut second = Extra::join(&system, "west", &bundle)?;
    let third = Extra::join(&system, "east", &bundle)?;
    add(&system, &second)?;
    add(&system, &third)?;
    // A learner serves reads.
    eventually("the learner to serve", PATIENCE, || {
        Ok(second
            .run(&system, &["get", "apis"])?
            .stdout
            .contains("First"))
    })?;
    system.ok(&["cluster", "promote", &second.id()?])?;
    system.ok(&["cluster", "promote", &third.id()?])?;
    // It needs no bundle again.
    second.restart()?;
    eventually("all to be voters that answer", PATIENCE, || {
        let status = system.json(&["cluster", "status"])?;
        let members = status["members"].as_array().context("members")?;
        let is_well = |member: &Value| member["role"] == "voter" && member["reachable"] == true;
        let is_there = |region: &str| members.iter().any(|member| member["region"] == region);
        Ok(members.iter().all(is_well) && is_there("west") && is_there("east"))
    })?;
    let doctor = system.json(&["cluster", "doctor"])?;
    ensure!(!doctor.to_string().contains("\"error\""), "{doctor}");

    eventually("the first node to leave", PATIENCE, || {
        // By way of the node that leaves; refused while the leader has not heard of the one that was away.
        Ok(system.run(&["cluster", "remove", "1"])?.code == 0)
    })?;
    eventually("the removed node to stop", PATIENCE, || {
        Ok(system.pid("control-1").is_err())
    })?;
    deploys(&system, &second, "second", &upstream)?;
    ensure!(http::get(system.edge(0)?, "/first")?.status == 200);
    let voters = second.json(&system, &["cluster", "members"])?;
    ensure!(voters.as_array().map(Vec::len) == Some(2), "{voters}");

    // Its id is spent, on its own disk and on any other.
    let again = Extra::start_as(&system, 1, (free_port()?, free_port()?))?;
    eventually("the spent id to be refused", PATIENCE, || {
        let refused = second.run(&system, &["cluster", "add", &again.raft])?;
        Ok(refused.code == 1 && refused.stderr.contains("never used again"))
    })
}

#[test]
fn nobody_becomes_a_node_without_a_token_for_it() -> anyhow::Result<()> {
    let system = System::start(TIDEGATE, &["--edges", "0", "--no-sample"])?;
    let bundle = bundle(&system, "1")?;
    let first = Extra::join(&system, "first", &bundle)?;
    eventually("it to join", PATIENCE, || {
        Ok(first.id().is_ok() && !first.place.join("join.key").exists())
    })?;
    for secret in ["cluster.key", "node.json"] {
        let mode = fs::metadata(first.place.join(secret))?.permissions().mode();
        ensure!(
            mode & 0o077 == 0,
            "{secret} is for its owner only: {mode:o}"
        );
    }

    let edges = system.ok(&["token", "create", "--kind", "edge"])?;
    let edges = system.write("edges.join", &edges)?;
    for (name, bundle, expected) in [
        ("late", &bundle, "let in all it was made for"),
        ("edge", &edges, "of kind edge"),
    ] {
        let mut refused = Extra::join(&system, name, bundle)?;
        eventually("it to give up", PATIENCE, || {
            Ok(refused.child.try_wait()?.is_some())
        })?;
        let said = refused.said()?;
        ensure!(said.contains(expected), "{said}");
        ensure!(!refused.place.join("cluster.key").exists());
    }
    Ok(())
}

#[test]
fn a_voter_with_an_empty_disk_stops_and_is_replaced() -> anyhow::Result<()> {
    let system = System::start(TIDEGATE, &["--nodes", "3", "--no-sample"])?;
    let killed = system.kill("control-3")?;
    fs::remove_dir_all(system.data_dir().join("control-3"))?;
    system.revive(&killed)?;
    let log = system.data_dir().join("logs/control-3.log");
    eventually("the wiped voter to stop", PATIENCE, || {
        let text = fs::read_to_string(&log)?;
        Ok(text.contains("tidegate cluster replace 3") && system.pid("control-3").is_err())
    })?;
    let doctor = system.json(&["cluster", "doctor"])?;
    ensure!(doctor.to_string().contains("QUORUM_AT_RISK"), "{doctor}");

    // At the same address, where the others still send messages for the lost node.
    let port = |name| anyhow::Ok(system.address("control", 2, name)?.port());
    let ports = (port("grpc")?, port("raft")?);
    let bundle = bundle(&system, "1")?;
    let settings = ["--join", bundle.as_str()];
    let fourth = Extra::spawn(system.data_dir().join("new"), ports.0, ports.1, &settings)?;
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

/// What a restore leaves that was killed in the middle.
fn half_restored(data_dir: &Path) -> anyhow::Result<()> {
    fs::create_dir_all(data_dir.join("state/0000000001"))?;
    fs::create_dir(data_dir.join("log"))?;
    let node =
        r#"{"id": 7, "incarnation": "00000000000000000000000000000007", "recovery": "restore"}"#;
    Ok(fs::write(data_dir.join("node.json"), node)?)
}

/// Makes node 7 of backups.
fn restore(
    system: &System,
    backups: &[&str],
    root_key: &str,
    ports: (u16, u16),
) -> anyhow::Result<Output> {
    let restored = Command::new(TIDEGATE)
        .args(["cluster", "restore"])
        .args(backups)
        .args(["--root-key", root_key, "--data-dir"])
        .arg(system.data_dir().join("extra-7"))
        .args(["--grpc", &format!("127.0.0.1:{}", ports.0)])
        .args(["--raft", &format!("127.0.0.1:{}", ports.1)])
        .args(Extra::settings(system, 7)?)
        // Left over in the settings of a node that joined a cluster.
        .env("TIDEGATE_JOIN", "used-up.join")
        .output()?;
    Ok(restored)
}

#[test]
fn a_backup_becomes_a_cluster_with_the_same_content() -> anyhow::Result<()> {
    let system = System::start(TIDEGATE, &["--edges", "0", "--no-sample"])?;
    let upstream = Upstream::start("kept")?;
    for name in ["one", "two"] {
        let definition = keyless(name, &format!("/{name}"), upstream.address());
        let file = system.write(&format!("{name}.yaml"), &definition)?;
        system.ok(&["apply", "-f", &file, "--deploy"])?;
    }
    let place = |name: &str| system.data_dir().join(name).display().to_string();
    let (full, later) = (place("full.backup"), place("later.backup"));
    // The same command works on the first day and later.
    for _day in 0..2 {
        system.ok(&["cluster", "backup", "--to", &place("daily/")])?;
    }
    let made = system.json(&["cluster", "backup", "--to", &full])?;
    system.ok(&["app", "create", "late"])?;
    let from = ["--incremental-from", &full];
    system.ok(&[&["cluster", "backup", "--to", &later][..], &from].concat())?;
    let verify = ["cluster", "backup", "verify"];
    let verified = system.json(&[&verify[..], &[&full]].concat())?;
    ensure!(verified["digest"] == made["digest"], "{verified}");
    let alone = system.refused(&[&verify[..], &[&later]].concat());
    // A small state may be one chunk, which is new as a whole.
    if let Ok(refusal) = alone {
        ensure!(refusal.contains("incremental"), "{refusal}");
    }
    let apis = system.json(&["get", "apis"])?;

    let ports = (free_port()?, free_port()?);
    let root_key = place("control-1/root.key");
    let restore = |root_key: &str| restore(&system, &[&later, &full], root_key, ports);
    // The key of another cluster changes nothing.
    fs::write(place("stranger.key"), FileSigner::generate()?)?;
    let refused = restore(&place("stranger.key"))?;
    let said = String::from_utf8_lossy(&refused.stderr);
    ensure!(
        !refused.status.success() && said.contains("root keys"),
        "{said}"
    );
    ensure!(!Path::new(&place("extra-7")).exists());
    // Neither does one that was cut off stand in the way.
    half_restored(Path::new(&place("extra-7")))?;
    let refused = Extra::start_as(&system, 7, ports)?;
    eventually("the node not to start", PATIENCE, || {
        Ok(refused.said()?.contains("Run the command again"))
    })?;
    drop(refused);
    let restored = restore(&root_key)?;
    let said = String::from_utf8_lossy(&restored.stdout);
    let errors = String::from_utf8_lossy(&restored.stderr);
    ensure!(
        restored.status.success() && said.contains("epoch 2"),
        "{said}{errors}"
    );
    let node = Extra::start_as(&system, 7, ports)?;
    eventually("the restored node to serve", PATIENCE, || {
        Ok(node.run(&system, &["get", "apis"])?.code == 0)
    })?;
    ensure!(node.json(&system, &["get", "apis"])? == apis);
    ensure!(node.ok(&system, &["app", "list"])?.contains("late"));
    node.ok(&system, &["app", "create", "later-still"])?;
    Ok(())
}

#[test]
fn an_edge_follows_a_restored_cluster_that_knows_nothing_of_newer_keys() -> anyhow::Result<()> {
    let system = System::start(TIDEGATE, &["--no-sample"])?;
    let upstream = Upstream::start("kept")?;
    let deploy = |name: &str| {
        let path = format!("/{name}");
        let definition = keyless(name, &path, upstream.address());
        system.deploy(&format!("{name}.yaml"), &definition)?;
        serves(&system, &path)
    };
    deploy("kept")?;
    let place = |name: &str| system.data_dir().join(name).display().to_string();
    let (backup, root_key) = (place("full.backup"), place("control-1/root.key"));
    system.ok(&["cluster", "backup", "--to", &backup])?;
    system.ok(&["cluster", "rotate", "ca"])?;
    system.ok(&["cluster", "rotate", "signing-key", "--root-key", &root_key])?;
    // The edge has learnt the new key: it believes what that has signed.
    deploy("lost")?;

    // The new cluster is where the edge looks for the old one.
    let ports = (system.address("control", 0, "grpc")?.port(), free_port()?);
    system.kill("control-1")?;
    let restored = restore(&system, &[&backup], &root_key, ports)?;
    let errors = String::from_utf8_lossy(&restored.stderr);
    ensure!(restored.status.success(), "{errors}");
    let node = Extra::start_as(&system, 7, ports)?;
    eventually("the restored node to serve", PATIENCE, || {
        Ok(node.run(&system, &["get", "apis"])?.code == 0)
    })?;
    deploys(&system, &node, "new", &upstream)?;
    let edge = system.edge(0)?;
    ensure!(http::get(edge, "/kept")?.status == 200);
    ensure!(http::get(edge, "/lost")?.status == 404);
    // The second one is in the file of the nodes alone, and all nodes go on from there.
    let rotated = node.ok(&system, &["cluster", "rotate", "ca"])?;
    ensure!(rotated.contains("authority 3 "), "{rotated}");
    Ok(())
}

#[test]
fn one_survivor_goes_on_and_the_edge_follows_it() -> anyhow::Result<()> {
    let system = System::start(TIDEGATE, &["--nodes", "3", "--no-sample"])?;
    let upstream = Upstream::start("left")?;
    system.deploy(
        "before.yaml",
        &keyless("Before", "/before", upstream.address()),
    )?;
    let nodes: Vec<_> = (1..=3)
        .map(|node| system.kill(&format!("control-{node}")))
        .collect::<anyhow::Result<_>>()?;
    ensure!(http::get(system.edge(0)?, "/before")?.status == 200);

    let settings = nodes[1].arguments();
    let settings = settings
        .iter()
        .filter(|word| !word.contains("parent-bound"))
        .skip(1);
    let recovered = Command::new(control())
        .args(["recover", "--force-new-cluster", "--root-key"])
        .arg(system.data_dir().join("control-1/root.key"))
        .args(settings)
        .output()?;
    let said = String::from_utf8_lossy(&recovered.stdout);
    let errors = String::from_utf8_lossy(&recovered.stderr);
    ensure!(recovered.status.success(), "{said}{errors}");
    ensure!(
        said.contains("epoch 2") && said.contains("node 1, node 3 left behind"),
        "{said}"
    );

    system.revive(&nodes[1])?;
    eventually("the survivor to serve", PATIENCE, || {
        Ok(system.run(&["get", "apis"])?.code == 0)
    })?;
    let after = system.write(
        "after.yaml",
        &keyless("After", "/after", upstream.address()),
    )?;
    system.ok(&["apply", "-f", &after, "--deploy"])?;
    let edge = system.edge(0)?;
    eventually("the edge to follow the new epoch", PATIENCE, || {
        Ok(http::get(edge, "/after").is_ok_and(|answer| answer.status == 200))
    })?;
    ensure!(http::get(edge, "/before")?.status == 200);

    // Who was left behind learns it, and stays away.
    system.revive(&nodes[0])?;
    let log = system.data_dir().join("logs/control-1.log");
    eventually("the old node to stop", PATIENCE, || {
        let text = fs::read_to_string(&log)?;
        Ok(text.contains("recovered without this node") && system.pid("control-1").is_err())
    })?;
    let status = system.json(&["cluster", "status"])?;
    ensure!(status["epoch"] == 2 && status["leaderId"] == 2, "{status}");
    Ok(())
}

#[test]
fn a_restored_node_starts_without_being_told_its_cluster_key_again() -> anyhow::Result<()> {
    let system = System::start(TIDEGATE, &["--edges", "0", "--no-sample"])?;
    let place = |name: &str| system.data_dir().join(name);
    let text = |name: &str| place(name).display().to_string();
    system.ok(&["cluster", "backup", "--to", &text("full.backup")])?;
    let ports = (free_port()?, free_port()?);
    let restored = restore(
        &system,
        &[&text("full.backup")],
        &text("control-1/root.key"),
        ports,
    )?;
    ensure!(restored.status.success(), "{restored:?}");
    let key = place("extra-7/cluster.key");
    ensure!(fs::metadata(&key)?.permissions().mode() & 0o777 == 0o600);

    let start = || {
        Extra::spawn(
            place("extra-7"),
            ports.0,
            ports.1,
            &["--region", "restored"],
        )
    };
    let node = start()?;
    eventually("the restored node to serve", PATIENCE, || {
        Ok(node.run(&system, &["get", "apis"])?.code == 0)
    })?;
    drop(node);
    fs::remove_file(key)?;
    let node = start()?;
    eventually("the node to name the flag", PATIENCE, || {
        Ok(node.said()?.contains("--cluster-key"))
    })?;
    ensure!(!node.said()?.contains("--bootstrap"));
    Ok(())
}

#[test]
fn without_a_majority_nobody_leads_and_the_remedy_is_recover() -> anyhow::Result<()> {
    // A follower remembers the dead leader, and a leader takes itself for one.
    for survivor_leads in [false, true] {
        let system = System::start(TIDEGATE, &["--nodes", "3", "--edges", "0", "--no-sample"])?;
        let leader = tidegate_testkit::wait_for("a leader", PATIENCE, || {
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
        let said = system.run(&["cluster", "doctor"])?.stdout;
        ensure!(
            said.contains("NO_LEADER") && said.contains("recover") && !said.contains("replace"),
            "{said}"
        );
    }
    Ok(())
}
