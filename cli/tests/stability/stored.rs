//! The data directory, edge cache and backup of each release in `releases/` are fully readable. See
//! `record.rs` for their contents.

use std::{
    ffi::OsStr,
    fs,
    net::{Ipv4Addr, SocketAddr, TcpListener},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    sync::{Mutex, PoisonError},
};

use anyhow::{Context as _, ensure};
use serde_json::Value;
use tempfile::TempDir;
use tidegate_testkit::{System, TEST_TIMEOUT, eventually, http, wait_for};

use super::record::{BACKUPS, KEYS, OUTPUTS, RESPONSE};
use crate::definitions::TIDEGATE;

const NODE_ONLY: &[&str] = &["--edges", "0", "--no-sample"];

/// Folder of the archives, one per release.
pub(crate) fn releases() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/stability/releases")
}

/// Unpacks each release's files, and runs `check` on them.
fn for_each_release(check: impl Fn(&Path) -> anyhow::Result<()>) -> anyhow::Result<()> {
    // Two copies of one cluster would treat each other's nodes as members.
    static ONE_AT_A_TIME: Mutex<()> = Mutex::new(());
    let _guard = ONE_AT_A_TIME.lock().unwrap_or_else(PoisonError::into_inner);
    let archives = fs::read_dir(releases())?.collect::<Result<Vec<_>, _>>()?;
    ensure!(!archives.is_empty(), "no release is recorded");
    for archive in archives.iter().map(fs::DirEntry::path) {
        let folder = TempDir::new()?;
        let mut tar = Command::new("tar");
        tar.arg("-xzf").arg(&archive).arg("-C").arg(folder.path());
        ensure!(tar.status()?.success(), "{tar:?}");
        check(folder.path()).with_context(|| archive.display().to_string())?;
    }
    Ok(())
}

#[test]
fn a_released_data_directory_opens_whole() -> anyhow::Result<()> {
    for_each_release(|folder| check_node(&System::start_in(TIDEGATE, folder, NODE_ONLY)?))
}

#[test]
fn released_apis_belong_to_the_administrator_until_they_are_transferred() -> anyhow::Result<()> {
    for_each_release(|folder| {
        let system = System::start_in(TIDEGATE, folder, NODE_ONLY)?;
        let owner = || anyhow::Ok(system.json(&["get", "api", "Orders"])?["primaryOwner"].take());
        assert_eq!(owner()?, "administrator");
        let create = ["user", "create", "ada", "--no-password"];
        assert!(system.fails(&create)?.contains("feature level"));
        system.ok(&["cluster", "raise-level"])?;
        system.ok(&create)?;
        system.ok(&["member", "transfer", "ada", "--api", "Orders"])?;
        assert_eq!(owner()?, "ada");
        Ok(())
    })
}

#[test]
fn scores_and_imports_with_documentation_work_before_the_level_is_raised() -> anyhow::Result<()> {
    for_each_release(|folder| {
        let system = System::start_in(TIDEGATE, folder, NODE_ONLY)?;
        let rest = crate::rest::client::Rest::admin(&system)?;
        assert!(rest.get("/apis/Orders/scoring")?.json(200)?["summary"]["score"].is_number());
        let payload = "{openapi: 3.1.0, info: {title: New, version: '1'}, servers: [{url: 'http://127.0.0.1:9/new'}]}";
        let import = serde_json::json!({"payload": payload, "withDocumentation": true});
        let imported = rest.post("/apis/_import/swagger", &import)?.json(201)?;
        assert!(imported["notice"].to_string().contains("feature level"));
        Ok(())
    })
}

#[test]
fn a_released_backup_restores_whole() -> anyhow::Result<()> {
    for_each_release(|folder| {
        // The restored node takes the addresses of the system's node, so that the system's commands reach it.
        let system = System::start_in(TIDEGATE, folder, NODE_ONLY)?;
        system.kill("control-1")?;
        let mut settings = vec![
            "--data-dir=restored".to_owned(),
            "--cluster-key=pki/cluster.key".to_owned(),
        ];
        for port in ["grpc", "raft", "rest"] {
            settings.push(format!("--{port}={}", system.address("control", 0, port)?));
        }
        let mut restore = Command::new(TIDEGATE);
        restore
            .current_dir(folder)
            .args(["cluster", "restore", "--root-key=control-1/root.key"]);
        let output = restore.args(BACKUPS).args(&settings).output()?;
        ensure!(output.status.success(), "{output:?}");
        let _node = Process::start("tidegate-control", folder, &settings)?;
        eventually("the restored node to serve", TEST_TIMEOUT, || {
            Ok(system.run(&["get", "apis"])?.code == 0)
        })?;
        check_node(&system)
    })
}

#[test]
fn an_edge_serves_from_a_released_cache_without_a_node() -> anyhow::Result<()> {
    for_each_release(|folder| {
        let silent_node = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let control = format!("--control=https://{}", silent_node.local_addr()?);
        let settings = [
            "--edge-id=edge-1",
            "--data-dir=edge-1",
            "--http=127.0.0.1:0",
            "--technical=127.0.0.1:0",
            &control,
        ];
        let _edge = Process::start("tidegate-edge", folder, &settings)?;
        let endpoints: Value = wait_for("the edge to listen", TEST_TIMEOUT, || {
            Ok(Some(serde_json::from_slice(&fs::read(
                folder.join("edge-1/endpoints.json"),
            )?)?))
        })?;
        check_traffic(endpoints["http"].as_str().context("an address")?.parse()?)
    })
}

/// A program that is killed when this is dropped.
struct Process(Child);

impl Process {
    fn start(program: &str, folder: &Path, settings: &[impl AsRef<OsStr>]) -> anyhow::Result<Self> {
        let mut command = Command::new(Path::new(TIDEGATE).with_file_name(program));
        command
            .current_dir(folder)
            .args(settings)
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        Ok(Self(command.spawn()?))
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // It may have exited already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Compares the node's state with the recorded outputs, and sends traffic through a new edge, which knows nothing but
/// what the node has read.
fn check_node(system: &System) -> anyhow::Result<()> {
    let folder = system.data_dir();
    let outputs: Vec<(Vec<String>, Value)> =
        serde_json::from_slice(&fs::read(folder.join(OUTPUTS))?)?;
    ensure!(
        outputs.len() > 10,
        "only {} commands are recorded",
        outputs.len()
    );
    for (command, released) in &outputs {
        let command: Vec<&str> = command.iter().map(String::as_str).collect();
        let current = system.json(&command)?;
        ensure!(
            contains(&current, released),
            "{command:?}\nreleased: {released}\nnow: {current}"
        );
    }
    let bundle = system.write(
        "new.join",
        &system.ok(&["token", "create", "--kind", "edge"])?,
    )?;
    // The bundle has the node's recorded address, but the node uses another if that port is taken.
    let control = format!(
        "--control=https://{}",
        system.address("control", 0, "grpc")?
    );
    let addresses = system.add_edge("new-edge", &bundle, &[&control])?;
    let (edge, technical) = (addresses.of("http")?, addresses.of("technical")?);
    eventually("the new edge to be ready", TEST_TIMEOUT, || {
        Ok(http::get(technical, "/health/ready")?.status == 200)
    })?;
    check_traffic(edge)?;
    system.ok(&["rollback", "Orders", "--to", "1"])?;
    eventually("the first deployment to be served", TEST_TIMEOUT, || {
        let response = http::get_with(edge, "/orders", &[("X-Gravitee-Api-Key", KEYS[0].0)])?;
        Ok(response.text() == RESPONSE.replace("second", "first"))
    })
}

fn check_traffic(edge: SocketAddr) -> anyhow::Result<()> {
    for (key, status) in KEYS {
        let response = http::get_with(edge, "/orders", &[("X-Gravitee-Api-Key", key)])?;
        ensure!(
            response.status == status,
            "{key}: {} {}",
            response.status,
            response.text()
        );
        if status == 200 {
            ensure!(response.text() == RESPONSE, "{}", response.text());
            ensure!(response.header("x-stamp") == Some("eu-1"));
        }
    }
    ensure!(
        http::get(edge, "/orders")?.status == 401,
        "the closed plan is served"
    );
    ensure!(
        http::get(edge, "/stopped")?.status == 404,
        "the stopped API is served"
    );
    Ok(())
}

/// True if `current` is `released`, apart from fields that were added.
fn contains(current: &Value, released: &Value) -> bool {
    match (current, released) {
        (Value::Object(current), Value::Object(released)) => released
            .iter()
            .all(|(name, value)| current.get(name).is_some_and(|it| contains(it, value))),
        (Value::Array(current), Value::Array(released)) => {
            current.len() == released.len()
                && current.iter().zip(released).all(|(a, b)| contains(a, b))
        }
        _ => current == released,
    }
}
