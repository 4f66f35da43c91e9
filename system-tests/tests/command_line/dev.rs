//! `tidegate dev`: starts all processes, persists their state and stops them.

use std::net::SocketAddr;

use crate::definitions::{TIDEGATE, keyless, without_health};
use serde_json::Value;
use tidegate_testkit::{System, TEST_TIMEOUT, Upstream, eventually, http};

#[test]
fn a_new_system_is_usable_and_owns_its_directory() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &[])?;
    a_first_start_serves_the_sample_and_says_how_to_use_it(&system)?;
    endpoints_file_has_documented_fields(&system)?;
    one_directory_holds_one_system(&system)?;
    exit_codes_distinguish_usage_failure_and_unreachable(&system)
}

fn a_first_start_serves_the_sample_and_says_how_to_use_it(system: &System) -> anyhow::Result<()> {
    let response = http::get(system.edge(0)?, "/echo/hello?a=1")?;
    assert_eq!(response.status, 200);
    assert_eq!(response.json()?["path"], "/hello");
    assert_eq!(response.json()?["query"], "a=1");

    let history = system.json(&["history", "Echo"])?;
    assert_eq!(history[0]["number"], 1);
    assert_eq!(history[0]["label"], "sample");
    let edges = system.json(&["edges"])?;
    assert_eq!(edges[0]["id"], "edge-1");
    assert_eq!(edges[0]["region"], "local");
    assert_eq!(edges[0]["lag"], 0);
    assert!(edges[0]["lastRejection"].is_null());

    let banner = std::fs::read_to_string(system.data_dir().join("dev.log"))?;
    assert!(banner.contains("Tidegate is ready."), "{banner}");
    assert!(banner.contains("curl http://"), "{banner}");
    Ok(())
}

fn endpoints_file_has_documented_fields(system: &System) -> anyhow::Result<()> {
    let endpoints: Value = serde_json::from_slice(&std::fs::read(system.endpoints_file())?)?;
    for member in ["id", "grpc", "raft", "rest"] {
        assert!(
            !endpoints["control"][0][member].is_null(),
            "control.{member}: {endpoints}"
        );
    }
    for member in ["id", "http", "https", "technical"] {
        assert!(
            !endpoints["edges"][0][member].is_null(),
            "edges.{member}: {endpoints}"
        );
    }
    for file in ["admin_token_file", "ca_file"] {
        let path = endpoints[file].as_str().unwrap_or_default();
        assert!(std::path::Path::new(path).exists(), "{file}: {endpoints}");
    }
    let token = endpoints["admin_token_file"].as_str().unwrap_or_default();
    let mode = std::os::unix::fs::PermissionsExt::mode(&std::fs::metadata(token)?.permissions());
    assert_eq!(mode & 0o777, 0o600);
    Ok(())
}

#[test]
fn restart_keeps_state() -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let upstream = Upstream::start("kept")?;
    let system = System::start_in(&TIDEGATE, folder.path(), &[])?;
    system.deploy("kept.yaml", &keyless("Kept", "/kept", upstream.address()))?;
    let before = without_health(system.json(&["get", "apis"])?);
    let control = system.address("control", 0, "grpc")?;
    system.stop()?;
    // Another process takes the control plane's port: the control plane moves, and its edges
    // follow.
    let _other = std::net::TcpListener::bind(control);
    assert!(
        !folder.path().join("endpoints.json").exists(),
        "stopped, but still announced"
    );
    let output = std::process::Command::new(&*TIDEGATE)
        .args(["dev", "--nodes", "3", "--data-dir"])
        .arg(folder.path())
        .output()?;
    assert_eq!(output.status.code(), Some(2));
    let output_text = String::from_utf8_lossy(&output.stderr);
    assert!(output_text.contains("give --nodes 1,"), "{output_text}");

    let system = System::start_in(&TIDEGATE, folder.path(), &[])?;
    assert_eq!(without_health(system.json(&["get", "apis"])?), before);
    eventually("the API to be served again", TEST_TIMEOUT, || {
        Ok(http::get(system.edge(0)?, "/kept")?.status == 200)
    })?;
    assert_eq!(http::get(system.edge(0)?, "/echo")?.status, 200);
    system.stop()
}

#[test]
fn a_sample_upstream_that_has_to_move_says_so() -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    System::start_in(&TIDEGATE, folder.path(), &["--edges", "0", "--no-sample"])?.stop()?;
    let plan: Value = serde_json::from_slice(&std::fs::read(folder.path().join("dev.json"))?)?;
    let upstream = plan["upstream"].as_str().unwrap_or_default();
    let _other = std::net::TcpListener::bind(upstream)?;
    let system = System::start_in(&TIDEGATE, folder.path(), &["--edges", "0", "--no-sample"])?;
    let output_text = std::fs::read_to_string(system.data_dir().join("dev.log"))?;
    assert!(
        output_text.contains(&format!("{upstream} is in use")),
        "{output_text}"
    );
    Ok(())
}

#[test]
fn three_nodes_and_two_edges_act_as_one_system() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--nodes", "3", "--edges", "2"])?;
    let status = system.json(&["cluster", "status"])?;
    let members = status["members"].as_array().cloned().unwrap_or_default();
    assert_eq!(
        members
            .iter()
            .filter(|member| member["role"] == "voter")
            .count(),
        3,
        "{status}"
    );

    let upstream = Upstream::start("everywhere")?;
    // Writes to any node reach the leader, and the edges of every node receive them.
    for node in 0..3 {
        let server = format!("https://{}", system.address("control", node, "grpc")?);
        let name = format!("Via-{node}");
        let file = system.write(
            "via.yaml",
            &keyless(&name, &format!("/via-{node}"), upstream.address()),
        )?;
        let ca = system.data_dir().join("pki/ca.pem").display().to_string();
        let token = system.data_dir().join("admin-token").display().to_string();
        let output = std::process::Command::new(&*TIDEGATE)
            .args(["--server", &server, "--ca", &ca, "--token-file", &token])
            .args(["apply", "-f", &file, "--deploy", "--wait"])
            .output()?;
        assert!(
            output.status.success(),
            "{}",
            String::from_utf8_lossy(&output.stderr)
        );
        for edge in 0..2 {
            let response = http::get(system.edge(edge)?, &format!("/via-{node}/x"))?;
            assert_eq!(response.status, 200, "edge {edge}, node {node}");
        }
    }
    system.stop()
}

#[test]
fn expose_accepts_remote_clients() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--expose"])?;
    let elsewhere = SocketAddr::from(([127, 0, 0, 2], system.edge(0)?.port()));
    assert_eq!(http::get(elsewhere, "/echo")?.status, 200);
    assert!(log_in_from_elsewhere(&system).is_err());
    Ok(())
}

#[test]
fn expose_console_accepts_a_published_port() -> anyhow::Result<()> {
    let system = System::start(
        &TIDEGATE,
        &["--expose-console", "--edges", "0", "--no-sample"],
    )?;
    assert_eq!(log_in_from_elsewhere(&system)?, 303);
    Ok(())
}

/// Opens the printed login link at another address, as a container engine forwards it, and returns the status.
fn log_in_from_elsewhere(system: &System) -> anyhow::Result<u16> {
    let endpoints: Value = serde_json::from_slice(&std::fs::read(system.endpoints_file())?)?;
    let link = url::Url::parse(endpoints["console_login"].as_str().unwrap_or_default())?;
    let at = |host: u8| SocketAddr::from(([127, 0, 0, host], link.port().unwrap_or_default()));
    let mut connection = http::Connection::open(at(2))?;
    connection.send_get(at(1), &link[url::Position::BeforePath..], &[])?;
    Ok(connection.receive("GET")?.status)
}

fn one_directory_holds_one_system(system: &System) -> anyhow::Result<()> {
    let output = std::process::Command::new(&*TIDEGATE)
        .args(["dev", "--data-dir"])
        .arg(system.data_dir())
        .output()?;
    assert_eq!(output.status.code(), Some(1));
    let output_text = String::from_utf8_lossy(&output.stderr);
    assert!(
        output_text.contains("another `tidegate dev` runs in"),
        "{output_text}"
    );
    Ok(())
}

fn exit_codes_distinguish_usage_failure_and_unreachable(system: &System) -> anyhow::Result<()> {
    assert_eq!(system.run(&["get", "apis"])?.code, 0);
    assert_eq!(system.run(&["get", "api", "Nobody"])?.code, 1);
    assert_eq!(system.run(&["get", "nonsense"])?.code, 2);
    system.kill("control-1")?;
    let ran = system.run(&["get", "apis"])?;
    assert_eq!(ran.code, 3, "{}", ran.stderr);
    Ok(())
}

#[test]
fn settings_files_and_variables_reach_the_processes() -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let (edge, control) = (
        folder.path().join("edge.toml"),
        folder.path().join("control.toml"),
    );
    let provider =
        "[[secret-providers]]\nid = \"env\"\ntype = \"env\"\nprefix = \"DEV_TEST_\"\nallow = []\n";
    let settings = format!("region = \"mars\"\ntenant = \"secret://env/TENANT\"\n{provider}");
    std::fs::write(&edge, settings)?;
    std::fs::write(&control, "\u{feff}log-format = \"json\"\r\n")?;
    let (edge, control) = (edge.display().to_string(), control.display().to_string());
    let arguments = [
        "--no-sample",
        "--edges",
        "2",
        "--edge-config",
        &edge,
        "--control-config",
        &control,
    ];
    let system = System::start_with(
        &TIDEGATE,
        &arguments,
        &[("DEV_TEST_TENANT", "acme-corporation")],
    )?;

    let log = std::fs::read_to_string(system.data_dir().join("logs/control-1.log"))?;
    assert!(log.starts_with('{'), "{log}");
    for name in ["edge-1", "edge-2"] {
        let described = system.json(&["edges", "describe", name])?;
        assert_eq!(described["region"], "local");
        assert_eq!(described["secrets"][0]["state"], "CURRENT", "{described}");
    }
    let described = system.ok(&["edges", "describe", "edge-1"])?;
    let table = "secrets:\n  REFERENCE    STATE    AGE";
    assert!(described.contains(table), "{described}");

    let output = || std::fs::read_to_string(system.data_dir().join("dev.log"));
    let warnings = output()?
        .matches("--edge-config: `region` is ignored")
        .count();
    assert_eq!(warnings, 1);
    system.kill("edge-1")?;
    eventually("the command to start it again", TEST_TIMEOUT, || {
        Ok(output()?.contains(&format!(" --config {edge}")))
    })
}

#[test]
fn bad_settings_file_names_flag_and_cause() -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    std::fs::write(folder.path().join("broken.toml"), "\nworkers = = 2")?;
    std::fs::write(folder.path().join("unknown.toml"), "colour = 2")?;
    for (flag, file, code, cause) in [
        ("--edge-config", "missing.toml", 2, "No such file"),
        ("--edge-config", ".", 2, "not a regular file"),
        ("--control-config", "broken.toml", 2, "line 2"),
        ("--control-config", "unknown.toml", 1, "colour"),
        ("--edge-config", "unknown.toml", 1, "colour"),
    ] {
        let output = std::process::Command::new(&*TIDEGATE)
            .args([
                "dev",
                "--parent-bound",
                "--free-ports",
                "--data-dir",
                "data",
                flag,
                file,
            ])
            .current_dir(folder.path())
            .output()?;
        let text = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(code), "{text}");
        for part in [flag, file, cause] {
            assert!(text.contains(part), "{part}: {text}");
        }
    }
    Ok(())
}
