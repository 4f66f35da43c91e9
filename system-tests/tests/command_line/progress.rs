//! What long commands show while they run: a progress display on a terminal, and plain lines elsewhere.

use std::{
    fs,
    process::{Child, Command, Stdio},
};

use anyhow::{bail, ensure};
use serde_json::{Value, json};
use tidegate_testkit::{System, TEST_TIMEOUT, Upstream, eventually};

use crate::definitions::{TIDEGATE, keyed, keyless};

/// Erases a line of the terminal.
const ERASE: &str = "\x1b[2K";

/// Runs a command line in a pseudo-terminal, in the system's directory, and returns all that the terminal received.
fn on_terminal(system: &System, line: &str) -> anyhow::Result<String> {
    let output = Command::new("script")
        .args(["--quiet", "--return", "--command"])
        .args([&format!("'{}' {line}", *TIDEGATE), "/dev/null"])
        .current_dir(system.data_dir())
        .env("TIDEGATE_ENDPOINTS", system.endpoints_file())
        .env("TERM", "xterm")
        .stdin(Stdio::null())
        .output()?;
    let text = String::from_utf8(output.stdout)?;
    ensure!(output.status.success(), "{line}: {text:?}");
    Ok(text)
}

/// Checks that `frames` were drawn, and that `result` was printed after the last of them was erased.
fn assert_drawn(text: &str, frames: &[&str], result: &str) -> anyhow::Result<()> {
    let (drawn, rest) = text.rsplit_once(ERASE).unwrap_or_default();
    for frame in frames {
        ensure!(drawn.contains(frame), "{frame}: {text:?}");
        ensure!(!rest.contains(frame), "{frame}: {text:?}");
    }
    ensure!(rest.contains(result), "{result}: {text:?}");
    Ok(())
}

fn assert_contains(text: &str, parts: &[&str]) -> anyhow::Result<()> {
    for part in parts {
        ensure!(text.contains(part), "{part}: {text}");
    }
    Ok(())
}

fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

#[test]
#[ignore = "waits for the waves of a rollout: make peers"]
fn a_terminal_shows_the_progress_of_rollout_import_backup_and_restore() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample"])?;
    let upstream = Upstream::start("orders")?;
    system.deploy("api.yaml", &keyed("Orders", "/orders", upstream.address()))?;

    let text = on_terminal(&system, "deploy Orders --waves 100% --soak 3s --wait")?;
    let frames = [
        "rollout [====================] 1/1 waves",
        "s left, on 1/1 edges",
    ];
    assert_drawn(&text, &frames, "Orders deployed as number 2")?;

    system.ok(&words("app create shop"))?;
    let entry = json!({"api": "Orders", "plan": "Keyed", "app": "shop"});
    let file = system.write("subscriptions.json", &entry.to_string())?;
    let text = on_terminal(&system, "subscription create -f subscriptions.json")?;
    assert_drawn(&text, &["importing [", "1/1 subscriptions"], "new: 1")?;
    let piped = system.run(&["subscription", "create", "-f", &file])?;
    ensure!(piped.code == 0 && !piped.stderr.contains("importing"));

    let text = on_terminal(
        &system,
        "cluster backup --to full.backup -o json > made.json",
    )?;
    assert_drawn(&text, &["backing up", "KiB", "verifying ["], "")?;
    let made: Value = serde_json::from_slice(&fs::read(system.data_dir().join("made.json"))?)?;
    ensure!(made["file"] == "full.backup", "{made}");
    let text = on_terminal(&system, "cluster backup verify full.backup 2> errors")?;
    let errors = fs::read_to_string(system.data_dir().join("errors"))?;
    ensure!(
        !format!("{text}{errors}").contains("verifying"),
        "{text}{errors}"
    );

    let keys = "--cluster-key pki/cluster.key --root-key control-1/root.key";
    let line = format!("cluster restore full.backup --data-dir restored {keys}");
    let text = on_terminal(&system, &line)?;
    assert_drawn(&text, &["restoring [", "checking the digest"], "epoch 2")
}

#[test]
#[ignore = "waits for the waves of a rollout: make peers"]
fn rollout_commands_report_each_step_and_the_ending() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--edges", "2", "--no-sample"])?;
    let (old, new) = (Upstream::start("old")?, Upstream::start("new")?);
    let definition = |upstream: &Upstream| keyless("Orders", "/orders", upstream.address());
    system.deploy("api.yaml", &definition(&old))?;
    assert_bad_options_are_named(&system)?;
    let environment = json!({
        "apiVersion": "tidegate/v1", "kind": "Environment", "metadata": {"name": "DEFAULT"},
        "spec": {"rollout": {"waves": ["50%"], "soak": "0s", "approval": true}},
    });
    let file = system.write("environment.json", &environment.to_string())?;
    system.ok(&["apply", "-f", &file])?;

    let file = system.write("api.yaml", &definition(&new))?;
    let waiting = until_paused(&system, &["apply", "-f", &file, "--deploy", "--wait"])?;
    assert_paused_rollout_is_shown(&system)?;
    system.ok(&words("rollout resume Orders"))?;
    let (code, stdout, stderr) = finish(&system, waiting)?;
    ensure!(code == Some(0), "{stderr}");
    assert_contains(&stdout, &["rolling out as number 2"])?;
    ensure!(stderr.matches("Orders: paused: ").count() == 1, "{stderr}");
    ensure!(
        stderr.ends_with("active on 2 edges\n") && !stderr.contains(ERASE),
        "{stderr}"
    );

    let waiting = until_paused(&system, &words("deploy Orders --wait -o json"))?;
    system.ok(&words("rollout abort Orders --wait"))?;
    let (code, stdout, stderr) = finish(&system, waiting)?;
    ensure!(code == Some(1), "{stderr}");
    assert_contains(
        &stderr,
        &[
            "3 of Orders was rolled back",
            "deployment 4: Orders is active on 2",
        ],
    )?;
    let reason = serde_json::from_str::<Value>(&stdout)?["withdrawnReason"].to_string();
    assert_contains(&reason, &["aborted"])?;
    assert_contains(&system.ok(&words("history Orders"))?, &["rolled back: "])?;
    assert_contains(
        &system.fails(&words("rollout status Orders --wait"))?,
        &["aborted"],
    )?;

    let started = system.run(&words("deploy Orders --no-approval --soak 1h"))?;
    assert_contains(
        &started.stderr,
        &["tidegate rollout status \"Orders\" --wait"],
    )?;
    let paused = system.json(&words("rollout pause Orders"))?;
    ensure!(
        paused["state"] == "paused" && paused["approval"] == false,
        "{paused}"
    );
    let late = system.fails(&words("rollout status Orders --wait --timeout 4s"))?;
    assert_contains(&late, &["has not ended after 4s"])?;
    system.ok(&words("rollback Orders --to 4 --wait"))?;
    let direct = system.json(&words("deploy Orders --no-waves"))?;
    ensure!(direct["rollingOut"] == false, "{direct}");
    ensure!(system.json(&words("rollout status"))? == json!([]));
    Ok(())
}

fn assert_bad_options_are_named(system: &System) -> anyhow::Result<()> {
    for (options, expected) in [
        ("--waves 10", "--waves: "),
        ("--waves 50%,25%", "adds edges to 50%"),
        ("--soak 8d", "--soak: "),
        ("--max-error-rate 0.05", "--max-error-rate: "),
        ("--max-p99-ratio NaN", "--max-p99-ratio: "),
        ("--min-requests 0", "--min-requests: "),
        ("--no-waves --soak 1s", "--no-waves"),
    ] {
        let ran = system.run(&words(&format!("deploy Orders {options}")))?;
        ensure!(
            ran.code == 2 && ran.stderr.contains(expected),
            "{options}: {ran:?}"
        );
    }
    // The environment has no default strategy yet.
    assert_contains(
        &system.fails(&words("deploy Orders --soak 1s"))?,
        &["--waves: "],
    )
}

fn assert_paused_rollout_is_shown(system: &System) -> anyhow::Result<()> {
    let status = system.ok(&words("rollout status Orders -o wide"))?;
    assert_contains(
        &status,
        &["paused", "1 of 2 (50%)", "REGION", "edge-1", "edge-2"],
    )?;
    assert_contains(&system.ok(&words("rollout status"))?, &["Orders", "paused"])?;
    assert_contains(&system.ok(&words("history Orders"))?, &["rolling out"])
}

/// Starts a command that waits, and returns once it has said how to resume the rollout.
fn until_paused(system: &System, arguments: &[&str]) -> anyhow::Result<Child> {
    let errors = system.data_dir().join("errors");
    let mut command = system.command(arguments);
    let command = command
        .stdout(Stdio::piped())
        .stderr(fs::File::create(&errors)?);
    let mut child = command.spawn()?;
    let paused = eventually("the rollout to pause", TEST_TIMEOUT, || {
        let text = fs::read_to_string(&errors)?;
        Ok(text.contains("tidegate rollout resume \"Orders\"") || child.try_wait()?.is_some())
    });
    if paused.is_err() || child.try_wait()?.is_some() {
        child.kill()?;
        let status = system.run(&words("rollout status Orders -o wide"))?;
        bail!("{arguments:?}: {:?}, {status:?}", finish(system, child)?);
    }
    Ok(child)
}

/// Returns the exit code, standard output and standard error of a command from [`until_paused`].
fn finish(system: &System, child: Child) -> anyhow::Result<(Option<i32>, String, String)> {
    let output = child.wait_with_output()?;
    let errors = fs::read_to_string(system.data_dir().join("errors"))?;
    Ok((
        output.status.code(),
        String::from_utf8(output.stdout)?,
        errors,
    ))
}
