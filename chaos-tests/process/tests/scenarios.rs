//! The short scenarios. `make chaos` runs all of them.

use std::process::Command;

use tidegate_chaos::scenarios::{SCENARIOS, by_name};

fn chaos(argument: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_tidegate-chaos"));
    command
        .arg(argument)
        .env_remove("SCENARIO")
        .env_remove("MINUTES")
        .env_remove("SEED");
    command
}

/// Returns whether the program passed, and its output.
fn run(command: &mut Command) -> anyhow::Result<(bool, String)> {
    let output = command.output()?;
    let stdout = String::from_utf8_lossy(&output.stdout).into_owned();
    Ok((output.status.success(), stdout))
}

#[test]
fn guarantees_hold_when_nodes_crash() -> anyhow::Result<()> {
    let (passed, stdout) = run(&mut chaos("--short"))?;
    anyhow::ensure!(passed, "{stdout}");
    Ok(())
}

#[test]
fn detects_lost_writes() -> anyhow::Result<()> {
    let (passed, stdout) = run(&mut chaos("forgotten-writes"))?;
    let is_found = stdout.contains("has lost") && stdout.contains("is not linearizable");
    anyhow::ensure!(!passed && is_found, "{stdout}");
    Ok(())
}

#[test]
fn fails_if_no_scenario_can_run() -> anyhow::Result<()> {
    let (passed, stdout) = run(chaos("killed").env("PATH", "/nonexistent"))?;
    anyhow::ensure!(!passed && stdout.contains("is missing"), "{stdout}");
    let (passed, stdout) = run(chaos("upgraded").env("SEED", "1"))?;
    anyhow::ensure!(!passed && stdout.contains("SEED"), "{stdout}");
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
