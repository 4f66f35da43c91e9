//! The short scenarios. `make chaos` runs all of them.

use std::process::Command;

use tidegate_chaos::scenarios::{SCENARIOS, by_name};

/// Runs the program and returns whether it passed, and its output.
fn run(argument: &str) -> anyhow::Result<(bool, String)> {
    let output = Command::new(env!("CARGO_BIN_EXE_tidegate-chaos"))
        .arg(argument)
        .env_remove("SCENARIO")
        .env_remove("MINUTES")
        .env_remove("SEED")
        .output()?;
    let stdout = String::from_utf8_lossy(&output.stdout).into_owned();
    // Shows the reason if this machine cannot run scenarios.
    print(&stdout);
    Ok((output.status.success(), stdout))
}

#[expect(clippy::print_stdout, reason = "shown with --nocapture")]
fn print(stdout: &str) {
    println!("{stdout}");
}

#[test]
fn guarantees_hold_when_nodes_crash() -> anyhow::Result<()> {
    let (passed, stdout) = run("--short")?;
    anyhow::ensure!(passed, "{stdout}");
    Ok(())
}

#[test]
fn detects_lost_writes() -> anyhow::Result<()> {
    let (passed, stdout) = run("forgotten-writes")?;
    let is_found = stdout.contains("has lost") && stdout.contains("is not linearizable");
    anyhow::ensure!(
        stdout.contains("skipped") || !passed && is_found,
        "{stdout}"
    );
    Ok(())
}

#[test]
fn readme_lists_all_scenarios() {
    let readme = include_str!("../../README.md");
    let named = readme.split("`process: ").skip(1);
    let named: Vec<&str> = named.filter_map(|rest| rest.split('`').next()).collect();
    for name in &named {
        assert!(by_name(name).is_some(), "there is no scenario {name}");
    }
    for scenario in SCENARIOS {
        let name = scenario.name;
        assert!(named.contains(&name), "{name} is not in the README");
    }
}
