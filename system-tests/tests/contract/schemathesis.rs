//! The REST API conforms to its OpenAPI document for any input; schemathesis generates the
//! requests.

use std::{env, fs, path::Path, process::Command};

use crate::definitions::{TIDEGATE, keyless};
use anyhow::{Context as _, bail};
use tidegate_testkit::System;

/// With a bound on the number of requests instead of time, every machine tests the same cases.
const DETERMINISTIC: &str = "--generation-deterministic";

#[test]
#[ignore = "runs Schemathesis: make peers"]
fn operations_conform_to_the_document() -> anyhow::Result<()> {
    // The coverage phase, which tries every boundary value, takes most of a full run.
    let sample = [
        DETERMINISTIC,
        "--phases=examples,fuzzing",
        "--max-examples=2",
    ];
    schemathesis("operations.toml", &sample)
}

#[test]
#[ignore = "takes minutes: make chaos"]
fn soak_operations_and_sequences_conform_to_the_document() -> anyhow::Result<()> {
    schemathesis("operations.toml", &[DETERMINISTIC, "--max-examples=15"])?;
    schemathesis("sequences.toml", &[DETERMINISTIC, "--max-examples=30"])
}

#[test]
#[ignore = "takes twice MINUTES (default 1), with other requests each time: make fuzz"]
fn random_requests_find_nothing() -> anyhow::Result<()> {
    let minutes: u64 = env::var("MINUTES").map_or(Ok(1), |text| text.parse())?;
    let time = format!("--max-time={}", minutes.saturating_mul(60));
    schemathesis("operations.toml", &[&time])?;
    schemathesis("sequences.toml", &[&time])
}

/// Runs schemathesis against a new system, with a configuration from this directory and extra
/// arguments.
fn schemathesis(configuration: &str, arguments: &[&str]) -> anyhow::Result<()> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let program = tidegate_testkit::installed("schemathesis")?;

    let system = System::start(&TIDEGATE, &[])?;
    for application in ["shop", "spare"] {
        system.ok(&["app", "create", application])?;
    }
    system.ok(&["user", "create", "ada", "--no-password"])?;
    let resources = system.write("resources.yaml", include_str!("resources.yaml"))?;
    system.ok(&["apply", "-f", &resources])?;
    let nowhere = system.address("control", 0, "grpc")?;
    system.deploy("spare.yaml", &keyless("Spare", "/spare", nowhere))?;
    let subscribe = [
        "subscription",
        "create",
        "--api",
        "Echo",
        "--plan",
        "Registered",
    ];
    let subscription = system.json(&[&subscribe[..], &["--app", "shop"]].concat())?;
    let id = |member: &str| subscription[member].as_str().context("an id");
    let keys = system.json(&["key", "list", "--subscription", id("id")?])?;
    let address = system.address("control", 0, "rest")?;
    let token = fs::read_to_string(system.data_dir().join("admin-token"))?;
    let output = Command::new(program)
        .arg("--config-file")
        .arg(root.join("system-tests/tests/contract").join(configuration))
        .args([
            "run",
            "--no-color",
            "--continue-on-failure",
            "--warnings=off",
        ])
        .args(arguments)
        .arg("--tls-verify")
        .arg(system.data_dir().join("pki/ca.pem"))
        .args([
            "--header",
            &format!("Authorization: Bearer {}", token.trim()),
        ])
        .arg(format!("https://{address}/openapi.json"))
        .env("CONTRACT_API", id("api")?)
        .env("CONTRACT_PLAN", id("plan")?)
        .env("CONTRACT_APPLICATION", id("application")?)
        .env("CONTRACT_SUBSCRIPTION", id("id")?)
        .env("CONTRACT_KEY", keys[0]["id"].as_str().context("a key")?)
        .current_dir(system.data_dir())
        .output()
        .context("schemathesis does not run")?;
    if output.status.success() {
        return Ok(());
    }
    // Show the failures first: the node's own log, and the findings that follow the progress
    // report.
    let log = fs::read_to_string(system.data_dir().join("logs/control-1.log"))?;
    let errors: Vec<_> = log
        .lines()
        .filter(|line| line.contains(" ERROR "))
        .collect();
    let output_text = String::from_utf8_lossy(&output.stdout);
    let findings = output_text
        .find("\n=====")
        .map_or(&*output_text, |at| &output_text[at..]);
    let stderr = String::from_utf8_lossy(&output.stderr);
    bail!("{}{findings}{stderr}", errors.join("\n"))
}
